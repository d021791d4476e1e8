package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.engine.Modules;
import io.hydrion.testing.Integration;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Simulates a replication chain of three servers whose connections break, stall and drop data in
 * every phase. A replica must always hold some earlier state of the primary, and all servers must
 * converge once the network recovers.
 */
@Integration
class ReplicationSimulationTest {
  private final int seedCount = TestEffort.times(1_000);
  private static final int STEPS = 5;

  /** The number of keys that record the most recent writes, in round-robin order. */
  private static final int SLOTS = 8;

  private static final int PRIMARY = 7001;
  private static final int MIDDLE = 7002;
  private static final int LAST = 7003;
  private static final long AWAIT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final long CHECK_MILLIS = 3000;
  private static final long POLL_NANOS = 300_000;

  private final SimulatedNetwork network = new SimulatedNetwork();
  private final Server primary = new Server(PRIMARY);
  private final Server middle = new Server(MIDDLE);
  private final Server last = new Server(LAST);
  private long changes;
  private long seed;

  private final class Server {
    final Engine engine;
    final TestClient client;

    Server(int port) {
      Config config =
          Config.builder()
              .port(port)
              .set("enable-debug-command", "yes")
              .set("databases", "1")
              .set("shards-max", "2")
              .set("repl-timeout", "2")
              .set("repl-backlog-size", "16kb")
              .set("replica-read-only", "no")
              .build();
      engine =
          new Engine(
              new Settings(config),
              Modules.ALL,
              Commands::all,
              Map.of(),
              network,
              new SplittableRandom(port),
              new SimulatedDisk(new Random(port)),
              null);
      engine.setNetwork(network);
      network.add(port, engine);
      client = new TestClient(engine);
    }

    Replication replication() {
      return engine.backend().replication();
    }

    boolean isUp() {
      PrimaryLink link = replication().link();
      return link != null && link.isUp();
    }

    String digest() {
      return String.valueOf(client.call("DEBUG", "DIGEST"));
    }

    /**
     * Returns how many of the primary's writes this server has, and asserts that they form a prefix
     * without gaps.
     */
    long prefix() {
      List<String> command = new ArrayList<>(List.of("MGET", "changes"));
      for (int i = 0; i < SLOTS; i++) {
        command.add("slot" + i);
      }
      List<?> values = (List<?>) client.call(command.toArray(String[]::new));
      assertThat(values).as("seed %d", seed).isNotNull();
      long count = number(values.getFirst());
      for (int i = 0; i < SLOTS; i++) {
        long latest = count - Math.floorMod(count - i, SLOTS);
        assertThat(number(values.get(i + 1)))
            .as("seed %d: slot %d after %d changes", seed, i, count)
            .isEqualTo(Math.max(0, latest));
      }
      assertThat(count).as("seed %d", seed).isLessThanOrEqualTo(changes);
      return count;
    }

    private static long number(@Nullable Object value) {
      return value == null ? 0 : Long.parseLong((String) value);
    }
  }

  @Test
  void replicas_haveWhatThePrimaryHad() {
    long first = TestSeed.get();
    try (network) {
      for (int i = 0; i < seedCount; i++) {
        seed = first + i;
        run(new SplittableRandom(seed));
      }
      Replicas replicas = primary.replication().replicas();
      assertThat(replicas.copied()).isGreaterThan(seedCount / 10);
      assertThat(replicas.resumed()).isGreaterThan(seedCount / 10);
    }
  }

  private void run(SplittableRandom random) {
    network.disturb(random.split());
    for (int step = 0; step < STEPS; step++) {
      change();
      switch (random.nextInt(10)) {
        case 0 -> middle.replication().replicaOf("primary", PRIMARY);
        case 1 -> last.replication().replicaOf("primary", PRIMARY);
        case 2 -> last.replication().replicaOf("middle", MIDDLE);
        case 3 -> {
          middle.replication().lead();
          // Must vanish when this server becomes a replica again.
          middle.client.call("SET", "own", "" + step);
        }
        case 4 -> last.replication().lead();
        default -> change();
      }
      if (random.nextBoolean()) {
        settle();
      }
      pass(random.nextInt(1500));
      middle.prefix();
      last.prefix();
    }
    network.work();
    middle.replication().replicaOf("primary", PRIMARY);
    boolean isChain = random.nextBoolean();
    last.replication().replicaOf(isChain ? "middle" : "primary", isChain ? MIDDLE : PRIMARY);
    awaitSame();
  }

  private void change() {
    changes++;
    primary.client.pipeline(
        new String[] {"MULTI"},
        new String[] {"SET", "slot" + changes % SLOTS, "" + changes},
        new String[] {"INCR", "changes"},
        new String[] {"EXEC"});
  }

  /** Advances the simulated time and runs the servers' periodic replication checks. */
  private void pass(long millis) {
    long before = network.millis();
    network.advanceMillis(millis);
    if (network.millis() / CHECK_MILLIS != before / CHECK_MILLIS) {
      primary.replication().check();
      middle.replication().check();
    }
  }

  private void awaitSame() {
    long until = System.nanoTime() + AWAIT_TIMEOUT_NANOS;
    while (!isSame()) {
      assertThat(System.nanoTime() - until)
          .as(() -> "seed " + seed + ": " + state(middle) + ", " + state(last))
          .isNegative();
      settle();
      pass(1000);
    }
  }

  /** Waits until all servers are idle, so that only advancing the clock can cause more activity. */
  private void settle() {
    int replicas = 0;
    for (Server server : List.of(middle, last)) {
      replicas += server.replication().link() == null ? 0 : 1;
    }
    long until = System.nanoTime() + AWAIT_TIMEOUT_NANOS;
    while (!network.isIdle(replicas)) {
      assertThat(System.nanoTime() - until).as("seed %d", seed).isNegative();
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  private boolean isSame() {
    if (!middle.isUp() || !last.isUp() || middle.prefix() < changes || last.prefix() < changes) {
      return false;
    }
    String digest = primary.digest();
    return middle.digest().equals(digest) && last.digest().equals(digest);
  }

  private static String state(Server server) {
    return server.prefix() + " changes, " + server.client.call("INFO", "replication");
  }
}
