package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Replies to blocked clients, scripts and HTTP requests are built on the heap. When the heap is
 * full, a server with an eviction policy must evict keys, and any other server must refuse the
 * command before changing anything.
 */
class FullCacheReplyTest extends FullCacheFixture {
  private static final int VALUE_MB = 22;
  private static final String CACHE =
      "--maxmemory 100% --maxmemory-policy volatile-lru --work-memory 140mb ";
  private static final String STREAM = "XGROUP CREATE a g 0 MKSTREAM; XADD a * f @";

  /** A command that stores a large value in the key "a", and a command that returns that value. */
  private record Case(String store, String take) {}

  private static final List<Case> BLOCKING =
      List.of(
          new Case("RPUSH a @", "BLPOP b 0"),
          new Case("RPUSH a @", "BLMOVE b c LEFT LEFT 0"),
          new Case("ZADD a 1 @", "BZPOPMIN b 0"),
          new Case(STREAM, "XREAD BLOCK 0 STREAMS b 0"));

  private static final List<Case> TAKING =
      List.of(
          new Case("SET a @", "GETDEL a"),
          new Case("RPUSH a @", "LMOVE a b LEFT LEFT"),
          new Case("HSET a f @", "HGETDEL a FIELDS 1 f"),
          new Case("HSET a f @", "HGETEX a PXAT 1 FIELDS 1 f"),
          new Case("SADD a @", "SPOP a"),
          new Case(STREAM, "XREADGROUP GROUP g c NOACK STREAMS a >"));

  private int httpPort;

  @Test
  void blockedClient_getsItsElement() throws Exception {
    start(true, CACHE + LOGGED);
    assertReplies(BLOCKING, this::afterBlocking);

    String digest = digest();
    restart(LOGGED);
    assertThat(digest()).as("the evictions have been logged").isEqualTo(digest);
  }

  @Test
  void script_getsAndStoresLargeValues() throws IOException {
    start(true, CACHE);
    assertReplies(TAKING, this::inScript);

    fill();
    run("EVAL redis.call('set',KEYS[1],ARGV[1]) 1 a @", VALUE_MB);
    assertThat(client.strlen("a")).isEqualTo(VALUE_MB * MB);
  }

  @Test
  void httpClient_getsLargeValues() throws IOException {
    startWithHttp();
    assertReplies(TAKING, this::overHttp);
    assertReplies(List.of(new Case("SET a @", "GET a")), this::overHttp);

    client.set("a", "a \"quoted\" word. ".repeat(MB));
    fill();
    assertThat(overHttp("GET a") / MB).isEqualTo(19);
  }

  @Test
  void popsOfManyElements_getAll() throws IOException {
    startWithHttp();
    for (int i = 0; i < 200; i++) {
      client.rpush(Bytes.of("l"), Bytes.of("x".repeat(100_000)));
      client.zadd("z", i, i + "x".repeat(100_000));
      client.sadd("s", i + "x".repeat(100_000));
    }
    for (String pop : List.of("RPOP l 200", "ZPOPMAX z 200", "SPOP s 200")) {
      fill();
      assertThat(overHttp(pop) / 100_000).as(pop).isEqualTo(200);
    }
  }

  @Test
  void beyondWorkMemory_aRefusedCommandChangesNothing() throws IOException {
    startWithHttp();
    for (Case each : TAKING) {
      prepare(each);
      client.configSet(
          Map.of("maxmemory", "" + info("maxmemory_effective"), "work-memory", "16mb"));
      Object before = call("DEBUG DIGEST-VALUE a b");
      assertThat(overHttp(each.take)).as(each.take).isLessThan(MB);
      assertThat(call("DEBUG DIGEST-VALUE a b"))
          .as(each.take)
          .usingRecursiveComparison()
          .isEqualTo(before);
      client.configSet("work-memory", "140mb");
    }
  }

  private static List<CompletableFuture<Long>> atOnce(int count, IntFunction<Long> each) {
    return IntStream.range(0, count)
        .mapToObj(
            i -> CompletableFuture.supplyAsync(() -> each.apply(i), Thread::startVirtualThread))
        .toList();
  }

  private void startWithHttp() throws IOException {
    httpPort = TestPorts.free();
    start(true, CACHE + "--enable-debug-command yes --http-port " + httpPort);
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(directory.resolve("out")).content().contains("HTTP port"));
  }

  private void assertReplies(List<Case> cases, ToLongFunction<String> replyBytes) {
    for (Case each : cases) {
      prepare(each);
      assertThat(replyBytes.applyAsLong(each.take) / MB).as(each.take).isEqualTo(VALUE_MB);
      if (each.take.contains("LMOVE")) {
        assertThat(client.llen("a") + client.llen("b") + client.llen("c")).isOne();
      }
    }
  }

  private void prepare(Case each) {
    client.del("a", "b", "c");
    run(each.store, VALUE_MB);
    fill();
  }

  private long afterBlocking(String command) {
    CompletableFuture<Long> reply = atOnce(1, i -> overResp(command)).getFirst();
    await().atMost(TIMEOUT).until(() -> info("blocked_clients") == 1);
    client.rename("a", "b");
    return reply.join();
  }

  private long overResp(String command) {
    List<String> words = words(command);
    try (Jedis other = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis())) {
      return bytesOf(
          other.sendCommand(
              () -> Bytes.of(words.getFirst()), words.stream().skip(1).toArray(String[]::new)));
    }
  }

  /** The loop makes the script run on a thread of its own. */
  private long inScript(String command) {
    String script = "while true do return redis.call(unpack(ARGV)) end";
    try {
      return bytesOf(client.eval(script, List.of("a", "b"), words(command)));
    } catch (JedisDataException e) {
      throw new AssertionError(command, e);
    }
  }

  private long overHttp(String command) {
    return post(command.replace(' ', '/').replace(">", "%3E"), "");
  }

  private long post(String path, String content) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + httpPort + "/" + path))
            .POST(BodyPublishers.ofString(content))
            .build();
    try (HttpClient http = HttpClient.newHttpClient()) {
      String body = http.sendAsync(request, BodyHandlers.ofString()).join().body();
      if (body.length() < MB) {
        assertThat(body).as(path).contains("OOM");
      }
      return body.length();
    }
  }

  private static long bytesOf(Object reply) {
    return switch (reply) {
      case byte[] bytes -> bytes.length;
      case List<?> parts -> parts.stream().mapToLong(FullCacheReplyTest::bytesOf).sum();
      default -> reply.toString().length();
    };
  }
}
