package io.hydrion.cluster.gossip;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.testing.TestNodes;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.ThreadFactory;
import java.util.function.Predicate;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Runs {@link Gossip} and its library on a simulated clock and network, and counts the bytes. The
 * library picks its peers with random numbers of its own, so runs differ a little.
 */
public final class GossipSimulation {
  private static final int FRAME_BYTES = 13;
  private static final long AWAIT_TIMEOUT_MILLIS = 120_000;

  /** A time longer than any gossip message keeps circulating. */
  private static final long RUMOR_MILLIS = 6000;

  /**
   * The gossip cost of a membership change.
   *
   * @param millis the time until all nodes know of the change
   * @param bytesPerSecond the average rate at which a node sends until gossip about the change has
   *     ended
   */
  record Cost(long millis, long bytesPerSecond) {}

  private final VirtualTime time = new VirtualTime();
  private final SplittableRandom random = new SplittableRandom(1);
  private final Map<String, Gossip> nodes = new LinkedHashMap<>();
  private final MemberMetadata seed = card(0);
  private String dropped = "";
  private long latencyMillis;
  private long bytes;

  /**
   * Sets up a simulated cluster. To save time, each node gets the full member list instead of
   * learning of the joins by gossip.
   */
  GossipSimulation(int size) {
    for (int i = 0; i < size; i++) {
      start(card(i));
    }
    for (String kind : List.of("sc/membership/syncAck", "sc/gossip/req")) {
      dropped = kind;
      for (Gossip node : nodes.values()) {
        node.greet(seed.id(), seed.address());
        time.advance(0);
      }
    }
    latencyMillis = 1;
    measure(node -> node.others().size() == size - 1);
    dropped = "";
  }

  private static MemberMetadata card(int number) {
    String host = "10.0." + number / 250 + "." + (1 + number % 250);
    NodeInfo info = TestNodes.info(host, 6379, 16379, "", "", 1);
    return new MemberMetadata(
        "%040x".formatted(number), info, new UUID(0, 0).toString(), false, false, false);
  }

  private Gossip start(MemberMetadata metadata) {
    Gossip node = new Gossip((to, message) -> send(metadata.address(), to, message), metadata);
    nodes.put(metadata.address(), node);
    Thread simulating = Thread.currentThread();
    Schedulers.Snapshot before =
        Schedulers.setFactoryWithSnapshot(
            new Schedulers.Factory() {
              @Override
              public Scheduler newSingle(ThreadFactory threads) {
                return Thread.currentThread() == simulating
                    ? time.scheduler(random.nextDouble())
                    : Schedulers.Factory.super.newSingle(threads);
              }
            });
    try {
      node.start();
    } finally {
      Schedulers.resetFrom(before);
    }
    return node;
  }

  private void send(String from, String to, byte[] message) {
    if (nodes.containsKey(from)
        && (dropped.isEmpty() || !new String(message, ISO_8859_1).contains(dropped))) {
      bytes += FRAME_BYTES + message.length;
      Gossip receiver = nodes.get(to);
      if (receiver != null) {
        time.after(latencyMillis, () -> receiver.receive(message).join());
      }
    }
  }

  /** How many bytes a node sends per second while nothing happens. */
  long rest() {
    bytes = 0;
    time.advance(Gossip.SYNC_MILLIS);
    return bytes * 1000 / Gossip.SYNC_MILLIS / nodes.size();
  }

  /** Adds a node, which has to learn of all others too. */
  Cost join() {
    int size = nodes.size();
    MemberMetadata metadata = card(size);
    Gossip joining = start(metadata);
    joining.greet(seed.id(), seed.address());
    return measure(
        node -> node == joining ? node.others().size() == size : node.find(metadata.id()) != null);
  }

  /** Simulates a crash of the newest node, and measures the cost until all others have noticed. */
  Cost crash() {
    MemberMetadata metadata = card(nodes.size() - 1);
    nodes.remove(metadata.address());
    return measure(node -> node.find(metadata.id()) == null);
  }

  private Cost measure(Predicate<Gossip> knows) {
    long began = time.millis();
    bytes = 0;
    while (!nodes.values().stream().allMatch(knows)) {
      if (time.millis() - began > AWAIT_TIMEOUT_MILLIS) {
        throw new AssertionError("some nodes never find out");
      }
      time.advance(10);
    }
    long took = time.millis() - began;
    time.advance(RUMOR_MILLIS);
    return new Cost(took, bytes * 1000 / (took + RUMOR_MILLIS) / nodes.size());
  }

  /** Prints one table row of gossip costs for each cluster size given as an argument. */
  public static void main(String[] sizes) {
    Configurator.setRootLevel(Level.ERROR);
    for (String size : sizes) {
      GossipSimulation cluster = new GossipSimulation(Integer.parseInt(size));
      long rest = cluster.rest();
      Cost join = cluster.join();
      Cost crash = cluster.crash();
      System.out.printf(
          Locale.ROOT,
          "| %s | %.1f kB/s | %.1f s | %.1f kB/s | %.1f s | %.1f kB/s |%n",
          size,
          rest / 1e3,
          join.millis / 1e3,
          join.bytesPerSecond / 1e3,
          crash.millis / 1e3,
          crash.bytesPerSecond / 1e3);
    }
  }
}
