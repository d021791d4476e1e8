package io.hydrion.execution;

import static io.hydrion.execution.GatedServer.WAIT;
import static io.hydrion.execution.GatedServer.eventually;
import static io.hydrion.execution.GatedServer.words;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a primary, its replica and its append log have the same data after transfers, queues
 * and counters on four threads, whose clients are killed or leave without reading their replies.
 */
class CopiesAgreeTest {
  private static final int ROUNDS = 3;
  private static final int CLIENTS = 8;
  private static final int CONNECTIONS = 10;
  private static final int PIPELINES = 5;
  private static final int OPERATIONS_MAX = 20;
  private static final int KEYS = 16;
  private static final int BALANCE = 1000;
  private static final int JOBS = 5;

  /** The scripts have no spaces, because commands are split at them. */
  private static final String DECLARED =
      "redis.call('decrby',KEYS[1],ARGV[1])redis.call('incrby',KEYS[2],ARGV[1])";

  private static final String UNDECLARED =
      "redis.call('decrby',ARGV[2],ARGV[1])redis.call('incrby',ARGV[3],ARGV[1])";

  private static final String LOOP = GatedServer.LOOP.replace(' ', '\t');

  @TempDir Path directory;

  private final AtomicLong sentIncrements = new AtomicLong();
  private final AtomicLong answeredIncrements = new AtomicLong();

  /** So a digest is final only when the server has also ended the commands of former clients. */
  @Test
  void writeOfAClientThatHasLeft_mayFollowADigest_andIsLogged() throws Exception {
    try (GatedServer server = new GatedServer(directory, "appendonly", "yes")) {
      server.run("SET counter 0");
      Gate gate = server.closeScriptGate();
      try (TestSocket client = server.connect()) {
        client.send(new String[] {"EVAL", WAIT, "0"}, new String[] {"INCR", "counter"});
        gate.awaitReached();
      }
      server.awaitLoop();
      String early = server.run("DEBUG DIGEST");
      gate.open();
      eventually(() -> assertThat(server.run("GET counter")).isEqualTo("1"));

      String last = server.run("DEBUG DIGEST");
      assertThat(server.run("DEBUG LOADAOF")).isEqualTo("OK");
      assertThat(server.run("DEBUG DIGEST")).isEqualTo(last).isNotEqualTo(early);
    }
  }

  @Test
  @Integration
  void oneRun() throws Exception {
    run(new SplittableRandom(TestSeed.get()));
  }

  @Test
  @NightlyRandom
  void manyRuns() throws Exception {
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    for (int i = 0; i < TestEffort.times(6); i++) {
      run(random);
    }
  }

  private Hydrion start(String name, String... settings) throws IOException {
    Path own = Files.createTempDirectory(directory, name);
    String[] common = {"io-threads", "4", "repl-diskless-sync-delay", "0"};
    return Hydrion.start(KeptServers.config(own, common, settings));
  }

  /** Starts new servers, so that the log, which is loaded after each round, stays short. */
  private void run(SplittableRandom random) throws Exception {
    sentIncrements.set(0);
    answeredIncrements.set(0);
    try (Hydrion primary = start("primary", "appendonly", "yes");
        Hydrion replica = start("replica", "replicaof", "127.0.0.1 " + primary.port());
        TestSocket control = new TestSocket(primary.port());
        TestSocket copy = new TestSocket(replica.port());
        ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
      eventually(() -> assertThat(call(copy, "INFO replication")).contains("link_status:up"));
      for (int i = 0; i < KEYS; i++) {
        call(control, "SET account" + i + " " + BALANCE);
        call(control, "SET counter" + i + " 0");
      }
      for (int i = 0; i < JOBS; i++) {
        call(control, "RPUSH ring0 job" + i);
      }
      int sessions = TestServers.engine(primary).context().sessions().all().size();
      for (int round = 0; round < ROUNDS; round++) {
        List<Callable<Void>> clients = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
          SplittableRandom own = random.split();
          clients.add(() -> work(primary.port(), own));
        }
        for (Future<Void> client : threads.invokeAll(clients)) {
          client.get();
        }
        awaitQuiet(TestServers.engine(primary), sessions, control);
        compare(control, copy);
        assertThat(call(control, "CLIENT UNPAUSE")).isEqualTo("OK");
      }
      assertThat(call(control, "INFO stats")).as("no repair").contains("sync_full:1\r");
    }
  }

  /**
   * Waits until the commands of all former clients have ended. A killed client has no session while
   * its last command runs, but the pause waits for that command.
   */
  private static void awaitQuiet(Engine primary, int sessions, TestSocket control)
      throws IOException {
    eventually(
        () -> {
          assertThat(primary.context().sessions().all()).hasSize(sessions);
          assertThat(EngineParts.executor(primary).hasLongCommands()).isFalse();
        });
    assertThat(call(control, "CLIENT PAUSE 600000 WRITE")).isEqualTo("OK");
  }

  private void compare(TestSocket primary, TestSocket replica) throws IOException {
    assertThat(sum(primary, "GET account", KEYS)).isEqualTo(KEYS * BALANCE);
    assertThat(sum(primary, "LLEN ring", 2)).isEqualTo(JOBS);
    assertThat(sum(primary, "GET counter", KEYS))
        .isBetween(answeredIncrements.get(), sentIncrements.get());

    String digest = call(primary, "DEBUG DIGEST");
    long offset = offset(primary);
    eventually(() -> assertThat(offset(replica)).isGreaterThanOrEqualTo(offset));
    assertThat(call(replica, "DEBUG DIGEST")).as("the replica").isEqualTo(digest);
    assertThat(call(primary, "DEBUG LOADAOF")).isEqualTo("OK");
    assertThat(call(primary, "DEBUG DIGEST")).as("the append log").isEqualTo(digest);
  }

  private static String call(TestSocket server, String command) throws IOException {
    return String.valueOf(server.call(command.split(" ")));
  }

  private static long sum(TestSocket server, String command, int keys) throws IOException {
    long sum = 0;
    for (int i = 0; i < keys; i++) {
      sum += Long.parseLong(call(server, command + i));
    }
    return sum;
  }

  private static long offset(TestSocket server) throws IOException {
    return Long.parseLong(
        call(server, "INFO replication").replaceAll("(?s).*master_repl_offset:(\\d+).*", "$1"));
  }

  /** Each connection ends in the middle of a pipeline: it leaves, or another one kills it. */
  private Void work(int port, SplittableRandom random) throws IOException {
    try (TestSocket killer = new TestSocket(port)) {
      for (int i = 0; i < CONNECTIONS; i++) {
        try (TestSocket client = new TestSocket(port)) {
          String id = call(client, "CLIENT ID");
          for (int j = 0; j < PIPELINES; j++) {
            for (String command : send(client, random)) {
              assertThat(String.valueOf(client.read())).as(command).doesNotStartWith("-");
              answeredIncrements.addAndGet(command.startsWith("INCR ") ? 1 : 0);
            }
          }
          send(client, random);
          if (random.nextBoolean()) {
            assertThat(call(killer, "CLIENT KILL ID " + id)).isEqualTo("1");
          }
        }
      }
    }
    return null;
  }

  /** Sends a pipeline of random operations, and returns its commands. */
  private List<String> send(TestSocket client, SplittableRandom random) throws IOException {
    List<String> commands = new ArrayList<>();
    for (int i = random.nextInt(OPERATIONS_MAX); i >= 0; i--) {
      commands.addAll(operation(random));
    }
    sentIncrements.addAndGet(commands.stream().filter(each -> each.startsWith("INCR ")).count());
    client.send(words(commands.toArray(String[]::new)));
    return commands;
  }

  private static List<String> operation(SplittableRandom random) {
    String from = "account" + random.nextInt(KEYS);
    String to = "account" + random.nextInt(KEYS);
    int amount = random.nextInt(100);
    int side = random.nextInt(2);
    String eval = "EVAL " + (random.nextBoolean() ? LOOP : "");
    return switch (random.nextInt(8)) {
      case 0 ->
          List.of("MULTI", "DECRBY " + from + " " + amount, "INCRBY " + to + " " + amount, "EXEC");
      case 1 -> List.of(eval + "%s 2 %s %s %s".formatted(DECLARED, from, to, amount));
      case 2 -> List.of(eval + "%s 0 %s %s %s".formatted(UNDECLARED, amount, from, to));
      case 3 -> List.of("BLMOVE ring%s ring%s LEFT RIGHT 0.005".formatted(side, 1 - side));
      case 4 -> List.of("RPUSH queue%s %s".formatted(side, amount));
      case 5 -> List.of("BLPOP queue0 queue1 0.005");
      default -> List.of("INCR counter" + random.nextInt(KEYS));
    };
  }
}
