package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests transactions over the HTTP route {@code POST /v1/execute}. */
@Timeout(120)
class HttpTransactionsTest {
  private static final HttpServerFixture HTTP = new HttpServerFixture();

  @BeforeEach
  void empty() {
    HTTP.server.client().call("FLUSHALL");
  }

  @AfterAll
  static void stop() {
    HTTP.close();
  }

  private static String execute(String commands) {
    return HTTP.post("/v1/execute", "{\"commands\":[" + commands + "]}");
  }

  private static String set(String key, String value) {
    return "{\"cmd_type\":\"SET\",\"key\":\"" + key + "\",\"value\":\"" + value + "\"}";
  }

  private static String get(String key) {
    return "{\"cmd_type\":\"GET\",\"key\":\"" + key + "\"}";
  }

  // ---- POST /v1/execute

  @Test
  void execute_returnsWhatItReadsAndWrites() {
    assertThat(execute(set("a", "1") + "," + get("a") + "," + get("none")))
        .isEqualTo("200 {\"results\":[\"1\",\"1\",\"\"]}");
    assertThat(execute(get("a") + "," + set("a", "") + "," + get("a")))
        .isEqualTo("200 {\"results\":[\"1\",\"\",\"\"]}");
    assertThat(execute("")).isEqualTo("200 {\"results\":[]}");
  }

  @Test
  void execute_decodesValues() {
    String commands =
        set("a", "\\\"\\u00e9\\ud83d\\ude00é")
            + ", {\"value\": \"x\", \"key\": \"b\", \"cmd_type\": \"SET\"}, {\"value\": 7, \"key\":"
            + " \"c\", \"cmd_type\": \"SET\"}";
    for (String byteOrderMark : List.of("", "\ufeff")) {
      assertThat(HTTP.post("/v1/execute", byteOrderMark + "{\"commands\":[" + commands + "]}"))
          .isEqualTo("200 {\"results\":[\"\\\"é😀é\",\"x\",\"7\"]}");
    }
    assertThat(execute(set("a", "\\ud83d"))).startsWith("400 ");
  }

  @Test
  void execute_takesNamesInLowerCase() {
    String sets = set("foo", "bar") + "," + set("foo2", "bar2");
    assertThat(execute(sets.replace("SET", "set")))
        .isEqualTo("200 {\"results\":[\"bar\",\"bar2\"]}");
    assertThat(execute(get("foo").replace("GET", "get"))).isEqualTo("200 {\"results\":[\"bar\"]}");
    assertThat(execute(set("any", "literally").replace("SET", "will_cause_error")))
        .isEqualTo("400 {\"error\":\"unknown command\"}");
  }

  @Test
  void execute_unknownCommand_appliesNothing() {
    String unknown = "{\"cmd_type\":\"DROP\",\"key\":\"a\"}";
    assertThat(execute(set("a", "1") + "," + unknown))
        .isEqualTo("400 {\"error\":\"unknown command\"}");
    assertThat(HTTP.server.client().get("a")).isNull();
    assertThat(execute("{\"cmd_type\":\"SET\",\"key\":\"a\"}"))
        .isEqualTo("400 {\"error\":\"ERR value must be a string\"}");
    assertThat(execute("{\"cmd_type\":\"GET\"}"))
        .isEqualTo("400 {\"error\":\"ERR key must be a string\"}");
  }

  // ---- transactions

  @Test
  void transactions_thatFail_changeNothing() {
    HTTP.server.client().call("LPUSH", "list", "x");
    assertThat(execute(set("a", "1") + "," + get("list")))
        .startsWith("409 {\"error\":\"WRONGTYPE ");
    assertThat(HTTP.server.client().get("a")).isNull();
    assertThat(execute(set("list", "1") + "," + get("list")))
        .isEqualTo("200 {\"results\":[\"1\",\"1\"]}");
  }

  /**
   * Each transaction sets keys in several shards to the same value, so no reader may ever see two
   * different values.
   */
  @Integration
  @Test
  void transactions_areAtomicAndSerializable_acrossShards() throws Exception {
    List<String> keys = List.of("a", "b", "c", "d", "e");
    List<Callable<Void>> clients = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      int client = i;
      clients.add(
          () -> {
            long seed = TestSeed.get() + client;
            Random random = new Random(seed);
            for (int n = 0; n < 150; n++) {
              String value = client + "-" + n;
              List<String> commands = new ArrayList<>();
              boolean isWriter = random.nextBoolean();
              keys.forEach(key -> commands.add(isWriter ? set(key, value) : get(key)));
              Collections.shuffle(commands, random);
              String reply = execute(String.join(",", commands));
              String results = reply.substring(reply.indexOf('[') + 1, reply.indexOf(']'));
              List<String> values = List.of(results.split(","));
              assertThat(values).as("seed %d: %s", seed, reply).hasSize(keys.size());
              assertThat(values).as("seed %d: %s", seed, reply).containsOnly(values.getFirst());
            }
            return null;
          });
    }
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Void> client : threads.invokeAll(clients)) {
        client.get();
      }
    }
  }

  @Test
  void transactions_areAppliedWhenTheReplyComes() {
    for (int i = 0; i < 100; i++) {
      execute(set("a", "" + i));
      assertThat(HTTP.server.client().get("a")).isEqualTo("" + i);
    }
  }

  // ---- shard count and persistence

  @Test
  void sharding_numberOfShards_mayChangeAtARestart(@TempDir Path directory) {
    for (int shards : new int[] {1, 64, 7}) {
      Config config =
          Config.builder()
              .port(0)
              .set("dir", directory.toString())
              .set("appendonly", "yes")
              .set("shards", "" + shards)
              .build();
      try (Hydrion server = Hydrion.start(config)) {
        for (int i = 0; i < 200; i++) {
          if (shards == 1) {
            server.client().call("SET", "key" + i, "" + i);
          }
          assertThat(server.client().get("key" + i)).isEqualTo("" + i);
        }
      }
    }
  }

  @Test
  void execute_numbers_keepTheirDigits() {
    for (String number : List.of("19.90", "12345678901234567890.12", "1e400", "-0")) {
      execute("{\"cmd_type\":\"SET\",\"key\":%s,\"value\":%s}".formatted(number, number));
      assertThat(HTTP.server.client().get(number)).isEqualTo(number);
    }
  }

  @Test
  void execute_keysThatOverrunTheStore_appliesNothing() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      var client = http.server.client();
      client.call("STORE.CREATE", "small", "MAXMEMORY", "1mb", "POLICY", "noeviction");
      StringJoiner body = new StringJoiner(",", "{\"commands\":[", "]}");
      for (int i = 0; i < 3000; i++) {
        body.add(set(i + "k".repeat(1000), "1"));
      }
      assertThat(http.post("/v1/execute?store=small", body.toString())).startsWith("503 ");
      assertThat(http.get("/cache/0" + "k".repeat(1000) + "?store=small")).startsWith("404 ");
    }
  }

  @Test
  void execute_writesThatMightExhaustWorkMemory_areRefusedBeforeTheFirst() {
    try (HttpServerFixture http = new HttpServerFixture("work-memory", "16mb")) {
      String value = "v".repeat(3 << 20);
      String body = "{\"commands\":[" + set("a", value) + "," + set("b", value) + "]}";
      assertThat(http.post("/v1/execute", body).substring(0, 20)).startsWith("503 ");
      assertThat(http.server.client().call("DBSIZE")).isEqualTo(0L);
    }
  }

  @Test
  void execute_laterWriteThatIsRefused_appliesNothing() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("STORE.CREATE", "small", "MAXMEMORY", "1mb");
      String body = "{\"commands\":[" + set("a", "1") + "," + set("b", "x".repeat(2 << 20)) + "]}";
      assertThat(http.post("/v1/execute?store=small", body)).startsWith("503 {\"error\":\"OOM");
      assertThat(http.get("/cache/a?store=small")).startsWith("404 ");
      http.server.client().call("ACL", "SETUSER", "default", "-@write", "(+@write ~a)");
      assertThat(http.post("/v1/execute", body)).startsWith("403 ");
      assertThat(http.get("/cache/a")).startsWith("404 ");
    }
  }
}
