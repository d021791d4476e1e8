package io.hydrion.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.SlotExport;
import io.hydrion.config.Config;
import io.hydrion.engine.EngineParts;
import io.hydrion.engine.Server;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.protocol.RespWriter;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The simulated {@link Server} on one host, across all its restarts. Also reports which writes it
 * has in memory and on disk.
 */
final class SimulatedNode {
  private static final Pattern BATCH_MARK =
      Pattern.compile(
          "\\*2\r\n"
              + "\\$4\r\n"
              + "PING\r\n"
              + "\\$43\r\n"
              + "CRC(?<sum>[0-9a-f]{8})(?<length>[0-9a-f]{8})[0-9a-f]{24}\r\n");
  private static final Pattern CLUSTER_ID = Pattern.compile("\"cluster\":\"([^\"]*)");

  final Host host;
  private final Timeline timeline;
  private final Config.Builder config;
  private final boolean hasLog;
  private @Nullable Server server;
  private boolean isStopping;

  SimulatedNode(Host host, Timeline timeline, Config.Builder config, boolean hasLog) {
    this.host = host;
    this.timeline = timeline;
    this.config = config;
    this.hasLog = hasLog;
  }

  SimulatedProcess process() {
    return requireNonNull(host.process);
  }

  boolean isAlive() {
    return host.process != null && host.process.isAlive();
  }

  void start() {
    if (!isAlive()) {
      SimulatedProcess process = new SimulatedProcess(timeline, host);
      host.process = process;
      SplittableRandom random = new SplittableRandom(timeline.random.nextLong());
      process.spawn(() -> server = Server.start(config.build(), process, random, host.disk, null));
    }
  }

  /** Sets how many seeds must answer before this node founds a cluster; 0 means all. */
  void expectSeeds(int count) {
    config.set("cluster-bootstrap-expect", Integer.toString(count));
  }

  void startWithoutSeeds() {
    config.set("cluster-seeds", "");
    start();
  }

  /** Changes {@code cluster-node-timeout} on this node alone, now and for its next starts. */
  void setTimeout(long millis) {
    set("cluster-node-timeout", millis);
  }

  /** Changes a setting on this node alone, now and for its next starts. */
  void set(String name, long value) {
    config.set(name, Long.toString(value));
    if (isAlive()) {
      var _ = call("CONFIG", "SET", name, Long.toString(value));
    }
  }

  /**
   * Shuts the server down as SIGTERM would, unless it has not started yet or cannot save on a full
   * disk. {@code exit} must end the simulated process.
   */
  void stop(Runnable exit) {
    Server running = server;
    if (running != null && !isStopping) {
      isStopping = true;
      process()
          .spawn(
              () -> {
                boolean wasFull = host.isDiskFull;
                if (running.requestStop(Set.of())) {
                  running.close();
                } else if (!wasFull && !host.isDiskFull) {
                  throw new AssertionError(this + " cannot stop");
                }
                exit.run();
              });
    }
  }

  boolean isStopping() {
    return isStopping;
  }

  void kill() {
    Backend backend = process().sockets.backend();
    if (backend != null) {
      // The global list of budgets would otherwise leak the server.
      backend.context().budget().close();
    }
    process().kill();
    server = null;
    isStopping = false;
  }

  /** Returns this node's cluster state, or null if the server has not started. */
  @Nullable Cluster cluster() {
    return server == null ? null : EngineParts.cluster(server.engine());
  }

  /** Returns the cluster ID that this node has saved on disk, or null if it has none yet. */
  @Nullable String clusterId() {
    Path file =
        host.disk.files().stream()
            .filter(path -> path.endsWith("node.json"))
            .findAny()
            .orElseThrow();
    Matcher id = CLUSTER_ID.matcher(new String(host.disk.bytes(file), ISO_8859_1));
    return id.find() ? id.group(1) : null;
  }

  /** Returns whether this node has a lease and all slots have an owner. */
  boolean isUp() {
    Cluster cluster = cluster();
    return cluster != null && cluster.isUp();
  }

  /**
   * Sends a command as a client on the same host. The reply is RESP, and may never come. It is
   * empty if the connection is refused or closed.
   */
  CompletableFuture<String> call(String... command) {
    return call(0, command);
  }

  CompletableFuture<String> call(int database, String... command) {
    return call(anyLoop(), database, true, command);
  }

  /** Sends a command as a client of the proxy port. */
  CompletableFuture<String> callProxy(int database, String... command) {
    return call(anyLoop(), database, false, command);
  }

  /** Sends a command to the event loop that does not serve the replicas, which may be blocked. */
  CompletableFuture<String> callBesideReplicas(String... command) {
    return call(1 - SimulatedSockets.REPLICAS_LOOP, 0, true, command);
  }

  private int anyLoop() {
    return timeline.random.nextInt(2);
  }

  private CompletableFuture<String> call(
      int loop, int database, boolean isDirect, String[] command) {
    CompletableFuture<String> reply = new CompletableFuture<>();
    RespWriter request = new RespWriter();
    request.array(command.length);
    Arrays.stream(command).forEach(request::bulk);
    process()
        .spawn(
            () -> {
              LocalConnection client = process().sockets.accept(loop, pushed -> {});
              if (client != null) {
                client.session().cluster().setDirect(isDirect);
                client.session().selectDatabase(database);
                var _ =
                    client
                        .call(request.toBytes())
                        .thenAccept(bytes -> reply.complete(Bytes.string(bytes)))
                        .whenComplete(
                            (done, failure) -> {
                              reply.complete("");
                              client.close();
                            });
              } else {
                reply.complete("");
              }
            });
    return reply;
  }

  /** Returns the move of slots away from this node, or null. */
  @Nullable SlotExport export() {
    return server == null ? null : EngineParts.migrations(server.engine()).export();
  }

  boolean exports(int slot) {
    SlotExport export = export();
    return export != null && export.slots().get(slot);
  }

  /** Whether a client is blocked on a key of database 0. */
  boolean hasWaiter(String key) {
    return server != null
        && !server
            .engine()
            .context()
            .waiters()
            .of(new DatabaseKey(0, new ByteKey(Bytes.of(key))))
            .isEmpty();
  }

  /** Returns the slots in which this node has keys. */
  BitSet slotsWithKeys() {
    BitSet slots = new BitSet();
    if (server != null) {
      Keyspace keyspace = server.engine().context().keyspace();
      IntStream.range(0, Slots.COUNT)
          .filter(slot -> keyspace.slotSize(slot) > 0)
          .forEach(slots::set);
    }
    return slots;
  }

  /**
   * Returns the writes in this node's memory, or null if a thread is suspended in the middle of a
   * change.
   */
  @Nullable BitSet inMemory() {
    BitSet found = new BitSet();
    for (int i = 0; server != null && i < History.SLOTS.size(); i++) {
      int slot = History.SLOTS.get(i);
      Shard shard = server.engine().context().keyspace().shardOfSlot(slot);
      if (!shard.tryLock()) {
        return null;
      }
      for (int database : new int[] {0, SimulatedCluster.STORE}) {
        Partition partition = shard.partition(database);
        if (partition != null && partition.slotSize(slot) > 0) {
          long cursor = 0;
          do {
            cursor =
                partition
                    .scanner()
                    .scan(
                        slot,
                        cursor,
                        new Entry(),
                        key -> History.find(Bytes.string(key.copyKey()), found));
          } while (cursor != 0);
        }
      }
      shard.unlock();
    }
    return found;
  }

  /** Returns the writes in the files that this node would load at startup. */
  BitSet onDisk() {
    return inFiles(path -> hasLog ? isIn(path, "appendonlydir") : path.endsWith("dump.rdb"));
  }

  BitSet quarantine() {
    return inFiles(path -> isIn(path, "quarantine"));
  }

  private static boolean isIn(Path file, String directory) {
    return file.getParent().endsWith(directory)
        && !file.getFileName().toString().startsWith("temp-");
  }

  private BitSet inFiles(Predicate<Path> which) {
    BitSet found = new BitSet();
    host.disk.files().stream()
        .filter(which)
        .forEach(file -> History.find(withoutTornTail(host.disk.bytes(file)), found));
    return found;
  }

  /**
   * Returns a file's contents up to the first batch torn by a power cut, since a key in or after
   * that batch does not count as persisted even if it is readable. This does not use the server's
   * reader, whose bugs would then go unnoticed.
   */
  private static String withoutTornTail(byte[] file) {
    String text = new String(file, ISO_8859_1);
    if (text.startsWith("REDIS")) {
      return text;
    }
    int whole = 0;
    for (Matcher mark = BATCH_MARK.matcher(text); mark.region(whole, file.length).lookingAt(); ) {
      long end = Math.min(file.length, mark.end() + Long.parseLong(mark.group("length"), 16));
      CRC32C checksum = new CRC32C();
      checksum.update(file, mark.end("sum"), (int) end - mark.end("sum"));
      if (checksum.getValue() != Long.parseLong(mark.group("sum"), 16)) {
        break;
      }
      whole = (int) end;
    }
    return text.substring(0, whole);
  }

  @Override
  public String toString() {
    return host.ip;
  }
}
