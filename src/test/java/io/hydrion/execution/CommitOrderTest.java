package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LoggedCommands;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that subscribers learn of each key's changes in the order of the append log. */
@Timeout(120)
class CommitOrderTest {
  private static final int ROUNDS = TestEffort.times(500);
  private static final int KEYS = 2;

  /** A prefix that makes a script run on a thread of its own. */
  private static final String LONG = "while false do end ";

  @TempDir Path directory;
  private Hydrion server;

  @BeforeEach
  void start() {
    server =
        Hydrion.start(
            KeptServers.config(
                directory,
                "io-threads",
                "4",
                "appendonly",
                "yes",
                "appendfsync",
                "no",
                "hz",
                "500"));
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private static <T> List<T> inParallel(List<Callable<T>> tasks) throws Exception {
    List<T> results = new ArrayList<>();
    try (ExecutorService threads = Executors.newFixedThreadPool(tasks.size())) {
      for (Future<T> result : threads.invokeAll(tasks)) {
        results.add(result.get());
      }
    }
    return results;
  }

  /** Returns a client that repeats some commands, with each key in turn in place of "@". */
  private Callable<Object> writer(String... commands) {
    return () -> {
      try (TestSocket client = new TestSocket(server.port())) {
        for (int round = 0; round < ROUNDS; round++) {
          for (String command : commands) {
            client.send(command.replace("@", "key" + round % KEYS).split("\\|"));
          }
          client.read(commands.length);
        }
      }
      return commands;
    };
  }

  @Test
  void keyspaceEvents_followTheAppendLog() throws Exception {
    KeptServers.run(server.client(), "CONFIG", "SET", "notify-keyspace-events", "K$x");
    Map<String, List<String>> received = new TreeMap<>();
    try (TestSocket subscriber = new TestSocket(server.port())) {
      subscriber.call("PSUBSCRIBE", "*");
      inParallel(
          List.of(
              writer("SET|@|1|PX|1"),
              writer("MULTI", "APPEND|@|a", "SETRANGE|@|0|b", "EXEC"),
              writer("EVAL|return redis.call('setrange', KEYS[1], 0, 'c')|1|@"),
              writer("EVAL|" + LONG + "return redis.call('append', KEYS[1], 'd')|1|@"),
              writer("EVAL|" + LONG + "return redis.call('setrange', ARGV[1], 0, 'e')|0|@"),
              () -> {
                for (int round = 0; round < ROUNDS; round++) {
                  server.store().set(Bytes.of("key" + round % KEYS), Bytes.of("f"));
                }
                return ROUNDS;
              }));
      for (int i = 0; i < KEYS; i++) {
        KeptServers.run(server.client(), "SET", "key" + i, "1", "PX", "1");
      }
      await().until(() -> KeptServers.run(server.client(), "DBSIZE").equals("0"));
      KeptServers.run(server.client(), "SET", "end", "1");
      while (!received.containsKey("end")) {
        List<?> message = (List<?>) subscriber.read();
        String key = message.get(2).toString().split(":")[1];
        received.computeIfAbsent(key, any -> new ArrayList<>()).add(message.get(3).toString());
      }
    }
    server.close();
    assertThat(received).isEqualTo(loggedEvents());
    assertThat(received.get("key0")).contains("set", "append", "setrange", "expired");
  }

  private Map<String, List<String>> loggedEvents() throws IOException {
    Map<String, List<String>> events = new TreeMap<>();
    for (List<String> command : LoggedCommands.in(directory)) {
      String name = Bytes.lower(command.getFirst());
      if (!List.of("select", "multi", "exec", "ping").contains(name)) {
        events
            .computeIfAbsent(command.get(1), any -> new ArrayList<>())
            .add(name.equals("del") ? "expired" : name);
      }
    }
    return events;
  }

  /** Each writer is also a subscriber, so it gets its own messages between those of the others. */
  @Test
  void messagesOfScripts_followTheirWrites() throws Exception {
    int writers = 4;
    String source = "return redis.call('publish', 'ch', redis.call('incr', KEYS[1]))";
    List<Callable<List<Long>>> tasks = new ArrayList<>();
    for (int i = 0; i < writers; i++) {
      TestSocket client = new TestSocket(server.port());
      client.call("HELLO", "3");
      client.call("SUBSCRIBE", "ch");
      String[] call = {"EVAL", (i % 2 == 0 ? "" : LONG) + source, "1", "counter"};
      tasks.add(
          () -> {
            try (client) {
              client.send(IntStream.range(0, ROUNDS).mapToObj(n -> call).toArray(String[][]::new));
              return client.read(ROUNDS + writers * ROUNDS).stream()
                  .filter(List.class::isInstance)
                  .map(message -> Long.valueOf(((List<?>) message).get(2).toString()))
                  .toList();
            }
          });
    }
    List<Long> expected = LongStream.rangeClosed(1, writers * ROUNDS).boxed().toList();
    assertThat(inParallel(tasks)).containsOnly(expected);
  }

  /** The scripts share no key, so they run in parallel. */
  @Test
  void messagesOfAScript_arriveWithNoOtherMessageBetweenThem() throws Exception {
    int parts = 20;
    String script =
        LONG + "for i = 1, " + parts + " do redis.call('publish', 'ch' .. i % 2, i) end";
    try (TestSocket subscriber = new TestSocket(server.port())) {
      subscriber.call("PSUBSCRIBE", "ch*");
      inParallel(
          List.of(
              writer("EVAL|" + script + "|1|a"),
              writer("EVAL|" + script + "|1|b"),
              writer("PUBLISH|ch0|0")));
      int next = 1;
      for (Object message : subscriber.read(ROUNDS * (2 * parts + 1))) {
        int part = Integer.parseInt(((List<?>) message).get(3).toString());
        if (part != 0 || next != 1) {
          assertThat(part).isEqualTo(next);
          next = next % parts + 1;
        }
      }
    }
  }

  @Test
  void ownMessage_followsTheReply_ofALongScript() throws IOException {
    try (TestSocket client = new TestSocket(server.port())) {
      client.call("HELLO", "3");
      client.call("SUBSCRIBE", "ch");
      assertThat(client.call("EVAL", LONG + "redis.call('publish', 'ch', 'm') return 7", "0"))
          .isEqualTo(7L);
      assertThat(client.read()).isEqualTo(List.of("message", "ch", "m"));
    }
  }
}
