package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.RawHttp2;
import io.hydrion.testing.VertxClient;
import io.vertx.core.http.HttpVersion;
import java.net.Socket;
import java.net.http.HttpClient;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests Redis commands over HTTP against the behavior that Upstash documents for its REST API. */
@Timeout(60)
class RedisRoutesTest {
  private static final HttpServerFixture HTTP = new HttpServerFixture("io-threads", "2");

  @BeforeEach
  void empty() {
    HTTP.server.client().call("FLUSHALL");
  }

  @AfterAll
  static void stop() {
    HTTP.close();
  }

  @Test
  void csv_isLoadedAndReturnedAsItIs() {
    assertThat(HTTP.post("/table.load/t?NULL=x", "a;b\n1;x\n")).isEqualTo("200 {\"result\":1}");
    String query = "[\"TABLE.QUERY\", 1, \"t\", \"FORMAT\", \"CSV\"]";
    assertThat(HTTP.post("/", query, "accept", "text/csv")).isEqualTo("200 a,b\n1,\n");
    assertThat(HTTP.post("/", query.replace("1", "9"), "accept", "text/csv")).startsWith("400 {");
  }

  @Test
  void commandInTheBody_isAnsweredWithAResultOrAnError() {
    assertThat(HTTP.post("/", "[\"SET\", \"foo\", \"bar\", \"EX\", 100]"))
        .isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.post("/", "[\"GET\",\"foo\"]")).isEqualTo("200 {\"result\":\"bar\"}");
    assertThat(HTTP.post("/", "[\"TTL\",\"foo\"]")).isEqualTo("200 {\"result\":100}");
    assertThat(HTTP.post("/", "[\"GET\",\"none\"]")).isEqualTo("200 {\"result\":null}");
    assertThat(HTTP.post("/", "[\"MGET\",\"none\",\"foo\"]"))
        .isEqualTo("200 {\"result\":[null,\"bar\"]}");
    assertThat(HTTP.post("/", "[\"GET\"]"))
        .isEqualTo("400 {\"error\":\"ERR wrong number of arguments for 'get' command\"}");
  }

  @Test
  void commandAsPath_takesItsValueFromTheBody_andOptionsFromTheQuery() {
    assertThat(HTTP.post("/set/foo/a%20b%2Fc", "")).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.get("/get/foo")).isEqualTo("200 {\"result\":\"a b/c\"}");
    assertThat(HTTP.post("/set/foo?EX=100&_token=any", "{\"x\":\"ü\"}"))
        .isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.get("/get/foo")).isEqualTo("200 {\"result\":\"{\\\"x\\\":\\\"ü\\\"}\"}");
    assertThat(HTTP.get("/ttl/foo")).isEqualTo("200 {\"result\":100}");
    assertThat(HTTP.post("/set/foo?NX", "other")).isEqualTo("200 {\"result\":null}");
    assertThat(HTTP.post("/hset/h/%ff/1", "")).isEqualTo("200 {\"result\":1}");
    assertThat(HTTP.get("/hkeys/h")).isEqualTo("200 {\"result\":[\"\ufffd\"]}");
  }

  @Test
  void storeBehindManyParameters_isSelected() {
    assertThat(HTTP.post("/rpush/list?" + "a&".repeat(1100) + "store=3", "")).startsWith("200 ");
    assertThat(HTTP.get("/llen/list?store=3")).isEqualTo("200 {\"result\":1100}");
  }

  @Test
  void connectionCommands_areRefused_beforeAnythingRuns() {
    for (String name : List.of("exec", "DISCARD", "Reset", "QUIT", "SYNC", "POST", "UNSUBSCRIBE")) {
      String commands = "[[\"INCR\",\"a\"],[\"" + name + "\"],[\"INCR\",\"b\"]]";
      assertThat(HTTP.post("/multi-exec", commands)).startsWith("400 ");
    }
    assertThat(HTTP.post("/pipeline", "[[\"INCR\",\"a\"],[\"SYNC\"]]")).startsWith("400 ");
    assertThat(HTTP.server.store().size()).isZero();
  }

  @Test
  void otherMethods_areRefused() {
    for (String path : List.of("/health", "/all", "/streams/a", "/v1/execute")) {
      assertThat(HTTP.send(HTTP.request(path).PUT(BodyPublishers.noBody())).statusCode())
          .isEqualTo(405);
    }
    for (String path : List.of("/", "/health", "/ready", "/metrics")) {
      assertThat(HTTP.send(HTTP.request(path).HEAD()).statusCode()).isEqualTo(200);
    }
    assertThat(HTTP.send(HTTP.request("/subscribe/all").DELETE()).statusCode()).isEqualTo(405);
    assertThat(HTTP.send(HTTP.request("/get/foo").DELETE()).statusCode()).isEqualTo(405);
    assertThat(HTTP.send(HTTP.request("/get/foo").HEAD()).statusCode()).isEqualTo(200);
    assertThat(HTTP.send(HTTP.request("/set/foo").PUT(BodyPublishers.ofString("v"))).statusCode())
        .isEqualTo(200);
    assertThat(HTTP.server.client().get("foo")).isEqualTo("v");
  }

  @Test
  void pipeline_isAnsweredInOrder_andErrorsDoNotEndIt() {
    String commands =
        """
        [
          ["SET", "key1", "valuex"],
          ["SETEX", "key2", 13, "valuez"],
          ["INCR", "key1"],
          ["ZADD", "myset", 11, "item1", 22, "item2"]
        ]
        """;
    String replies =
        "[{\"result\":\"OK\"},{\"result\":\"OK\"},"
            + "{\"error\":\"ERR value is not an integer or out of range\"},{\"result\":2}]";
    assertThat(HTTP.post("/pipeline", commands)).isEqualTo("200 " + replies);
    HTTP.server.client().call("FLUSHALL");
    assertThat(HTTP.post("/multi-exec", commands)).isEqualTo("200 " + replies);
    assertThat(HTTP.post("/pipeline", "[]")).isEqualTo("200 []");
    assertThat(HTTP.post("/multi-exec", "[]")).isEqualTo("200 []");
  }

  @Test
  void discardedTransaction_isOneError_andChangesNothing() {
    assertThat(HTTP.post("/multi-exec", "[[\"SET\",\"a\",1],[\"NÖSUCH\"]]"))
        .startsWith("400 {\"error\":\"ERR unknown command 'NÖSUCH'");
    assertThat(HTTP.post("/multi-exec", "[[\"SET\",\"a\",1],[\"MULTI\"]]"))
        .startsWith("400 {\"error\":\"ERR MULTI calls can not be nested");
    assertThat(HTTP.server.client().get("a")).isNull();
    assertThat(HTTP.post("/multi-exec", "[[\"EXEC\"],[\"PING\"]]")).startsWith("400 ");
  }

  @Test
  void formats_areBase64AndResp() {
    HTTP.post("/", "[\"SET\",\"foo\",\"bar\"]");
    String[] base64 = {"Upstash-Encoding", "base64"};
    assertThat(HTTP.get("/get/foo", base64)).isEqualTo("200 {\"result\":\"YmFy\"}");
    assertThat(HTTP.post("/set/foo/bar", "", base64)).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.get("/mget/foo/none", base64)).isEqualTo("200 {\"result\":[\"YmFy\",null]}");
    String[] resp = {"Upstash-Response-Format", "resp2"};
    assertThat(HTTP.get("/get/foo", resp)).isEqualTo("200 $3\r\nbar\r\n");
    assertThat(HTTP.post("/pipeline", "[[\"PING\"],[\"GET\",\"foo\"]]", resp))
        .isEqualTo("200 +PONG\r\n$3\r\nbar\r\n");
    assertThat(HTTP.get("/get/foo", "Upstash-Response-Format", "xml")).startsWith("400 ");
    assertThat(
            HTTP.get("/get/foo", "Upstash-Response-Format", "resp2", "Upstash-Encoding", "base64"))
        .startsWith("400 ");
  }

  @Test
  void nestedReplies_areNestedArrays() {
    assertThat(HTTP.post("/", "[\"EVAL\",\"return {1,{},{'a',{'b'}},{{}},false}\",0]"))
        .isEqualTo("200 {\"result\":[1,[],[\"a\",[\"b\"]],[[]],null]}");
    assertThat(HTTP.post("/", "[\"EVAL\",\"return {{err='MINE text'},{ok='fine'}}\",0]"))
        .isEqualTo("200 {\"result\":[\"MINE text\",\"fine\"]}");
    assertThat(HTTP.post("/pipeline", "[[\"HELLO\",3],[\"HGETALL\",\"none\"]]"))
        .endsWith("{\"result\":[]}]");
  }

  @Test
  void requests_doNotNoticeEachOther() {
    assertThat(HTTP.post("/", "[\"SELECT\",5]")).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.post("/", "[\"MULTI\"]")).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.post("/", "[\"SET\",\"a\",1]")).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.post("/", "[\"QUIT\"]")).isEqualTo("200 {\"result\":\"OK\"}");
    assertThat(HTTP.server.client().get("a")).isEqualTo("1");
    String clients = HTTP.post("/", "[\"CLIENT\",\"LIST\"]");
    assertThat(Pattern.compile(" addr=127\\S+").matcher(clients).results().map(MatchResult::group))
        .as("one session for each connection of the pool: %s", clients)
        .isNotEmpty()
        .doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @ValueSource(strings = {"_token", "_TOKEN", "%5Ftoken"})
  void passwordInTheQuery_isNoArgument_howeverItIsSpelled(String name) {
    HTTP.post("/del/queue", "");
    assertThat(HTTP.post("/rpush/queue?" + name + "=secret", "v")).isEqualTo("200 {\"result\":1}");
  }

  @Test
  void commandsWithoutOneReplyEach_areRefused() {
    for (String command :
        new String[] {
          "[\"SUBSCRIBE\",\"a\",\"b\"]",
          "[\"EVENT.SUBSCRIBE\",\"s\"]",
          "[\"EVENT.SUBSCRIBEALL\"]",
          "[\"CLIENT\",\"REPLY\",\"OFF\"]"
        }) {
      assertThat(HTTP.post("/", command)).startsWith("400 {\"error\":\"ERR subscriptions need ");
      assertThat(HTTP.post("/pipeline", "[" + command + ",[\"PING\"]]")).startsWith("400 ");
    }
    assertThat(HTTP.post("/", "[\"PING\"]")).isEqualTo("200 {\"result\":\"PONG\"}");
  }

  @Test
  void blockedCommand_waitsWithoutHoldingUpOthers() throws Exception {
    CompletableFuture<String> waiting =
        CompletableFuture.supplyAsync(() -> HTTP.post("/", "[\"BLPOP\",\"list\",0]"));
    await().until(() -> HTTP.get("/info/clients").contains("blocked_clients:1"));
    HTTP.post("/", "[\"RPUSH\",\"list\",\"x\"]");
    assertThat(waiting.get(10, TimeUnit.SECONDS)).isEqualTo("200 {\"result\":[\"list\",\"x\"]}");
  }

  @Test
  void clientThatLeavesWhileItWaits_takesNothing() throws Exception {
    CompletableFuture<HttpResponse<String>> waiting;
    try (HttpClient client = HttpClient.newHttpClient()) {
      waiting =
          client.sendAsync(
              HTTP.request("/").POST(BodyPublishers.ofString("[\"BLPOP\",\"list\",0]")).build(),
              BodyHandlers.ofString());
      await().until(() -> HTTP.get("/info/clients").contains("blocked_clients:1"));
      client.shutdownNow();
    }
    await().until(() -> HTTP.get("/info/clients").contains("blocked_clients:0"));
    HTTP.post("/", "[\"RPUSH\",\"list\",\"x\"]");
    assertThat(HTTP.get("/llen/list")).isEqualTo("200 {\"result\":1}");
    assertThat(waiting).isCompletedExceptionally();
  }

  @Test
  void replies_waitForTheLog(@TempDir Path directory) {
    String[] directives = {
      "dir", directory.toString(), "appendonly", "yes", "appendfsync", "always"
    };
    try (HttpServerFixture first = new HttpServerFixture(directives)) {
      assertThat(first.post("/set/a/1", "")).isEqualTo("200 {\"result\":\"OK\"}");
      assertThat(first.post("/pipeline", "[[\"INCR\",\"a\"],[\"INCR\",\"a\"]]"))
          .isEqualTo("200 [{\"result\":2},{\"result\":3}]");
    }
    try (HttpServerFixture second = new HttpServerFixture(directives)) {
      assertThat(second.get("/get/a")).isEqualTo("200 {\"result\":\"3\"}");
    }
  }

  @Test
  void http2_cancelledWait_leavesTheOtherRequests() throws Exception {
    try (Socket socket = HTTP.connect()) {
      RawHttp2 client = new RawHttp2(socket, 65_535);
      int cancelled = client.request("POST", "/blpop/other/0", false);
      int kept = client.request("POST", "/blpop/list/0", false);
      client.flush();
      await().until(() -> HTTP.info("blocked_clients") == 2);
      client.cancel(cancelled);
      client.flush();
      await().until(() -> HTTP.info("blocked_clients") <= 1);
      client.sync();
      HTTP.server.client().call("RPUSH", "list", "x");
      assertThat(client.response(kept, false)).containsEntry(":status", "200");
    }
  }

  @Test
  void http2_idleConnection_endsUpWithOneSession() throws Exception {
    try (Socket socket = HTTP.connect()) {
      RawHttp2 client = new RawHttp2(socket, 65_535);
      client.request("POST", "/blpop/list/0", false, "x-client-name", "burst");
      client.request("POST", "/blpop/list/0", false, "x-client-name", "burst");
      client.flush();
      await().until(() -> HTTP.info("blocked_clients") == 2);
      HTTP.server.client().call("RPUSH", "list", "x", "y");
      await().until(() -> HTTP.post("/client/list", "").split("name=burst", -1).length == 2);
      client.sync();
    }
  }

  @Test
  void http2_head_getsNoBody() {
    HTTP.post("/set/long", "x".repeat(100_000));
    try (VertxClient client = new VertxClient(HTTP.server.httpPort(), HttpVersion.HTTP_2)) {
      for (String path : "/ /health /console/app.js /ping /cache/long /cache/none".split(" ")) {
        assertThat(client.send("HEAD", path, 0).join()).as(path).isEmpty();
      }
    }
  }

  @Test
  void http2_servesRequestsSideBySide() {
    try (VertxClient client = new VertxClient(HTTP.server.httpPort(), HttpVersion.HTTP_2)) {
      var waiting = client.send("POST", "/blpop/list/0", 0);
      await().until(() -> HTTP.get("/info/clients").contains("blocked_clients:1"));
      assertThat(client.send("POST", "/rpush/list/x", 0).join()).isEqualTo("{\"result\":1}");
      assertThat(waiting.join()).isEqualTo("{\"result\":[\"list\",\"x\"]}");
    }
  }
}
