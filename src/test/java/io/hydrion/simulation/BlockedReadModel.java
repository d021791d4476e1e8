package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.concurrent.CompletableFuture;

/**
 * Blocks a reader at a proxy, and writes to its key: as soon as the slot has moved, or after a
 * while. The reader must get that write, or an error.
 */
final class BlockedReadModel implements Workload.Model {
  private static final long MOVE_MILLIS_MAX = 3000;
  private static final long REPLY_MILLIS_MAX = 60_000;

  /** A blocking read and the write that ends it, with {@code KEY} for the key. */
  enum Type {
    STREAM("XREAD BLOCK 0 STREAMS KEY $", "XADD KEY * f awaited"),
    LIST("BLPOP KEY 0", "RPUSH KEY awaited"),
    SORTED_SET("BZPOPMIN KEY 0", "ZADD KEY 1 awaited"),
    EVENTS("EVENT.READ KEY FROM 0 BLOCK 0", "EVENT.APPEND KEY awaited");

    private final String read;
    private final String write;

    Type(String read, String write) {
      this.read = read;
      this.write = write;
    }
  }

  private final SimulatedCluster cluster;
  private final Client client;
  private final Type type;
  private final int tag;
  private int rounds;

  BlockedReadModel(SimulatedCluster cluster, Client client, Type type, int tag) {
    this.cluster = cluster;
    this.client = client;
    this.type = type;
    this.tag = tag;
  }

  @Override
  public void step() {
    readAndWrite(MOVE_MILLIS_MAX);
  }

  @Override
  public boolean check() {
    return readAndWrite(0);
  }

  private boolean readAndWrite(long moveMillisMax) {
    SimulatedNode proxy = client.anyNode();
    if (proxy == null) {
      return false;
    }
    String key = Workload.tag(tag) + "awaited" + type + rounds++;
    int slot = History.SLOTS.get(tag);
    SimulatedProcess process = proxy.process();
    CompletableFuture<String> reply = proxy.callProxy(0, type.read.replace("KEY", key).split(" "));
    // A write that precedes the reader's arrival would not be new to it.
    if (type == Type.STREAM
        && !cluster.await(() -> cluster.nodeOf(cluster.owner(slot)).hasWaiter(key), 2000)) {
      return false;
    }
    cluster.awaitNewOwner(slot, moveMillisMax);
    String[] write = type.write.replace("KEY", key).split(" ");
    if (Client.valid(client.callDirectly(cluster.nodeOf(cluster.owner(slot)), write), write)
        == null) {
      return false;
    }
    require(
        cluster.awaitReply(reply, process, REPLY_MILLIS_MAX),
        () -> "The reader of " + key + " at " + proxy + " misses a write");
    String got = Client.known(reply.getNow(null));
    require(got == null || got.contains("\r\nawaited\r\n"), () -> key + " has given " + got);
    return got != null;
  }

  @Override
  public String toString() {
    return "the blocked read of " + type;
  }
}
