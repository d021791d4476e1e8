package io.hydrion.module.event.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import io.vertx.core.json.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the event store's HTTP API. */
@Timeout(60)
class EventHttpTest {
  private final HttpServerFixture http = new HttpServerFixture();

  @AfterEach
  void close() {
    http.close();
  }

  private String append(String stream, String fields) {
    return http.post("/streams/" + stream, "{" + fields + "}");
  }

  /** Returns the lines of an NDJSON response with their timestamps removed. */
  private List<String> lines(String path) {
    HttpResponse<String> response = http.send(http.request(path));
    assertThat(response.headers().firstValue("content-type")).hasValue("application/x-ndjson");
    return response.body().lines().map(EventHttpTest::withoutTime).toList();
  }

  private static String withoutTime(String line) {
    return line.replaceAll("\"time\":\\d+,", "");
  }

  @Test
  void append_returnsPositionAndVersion() {
    String event = "\"eventId\":\"1\",\"eventType\":\"t\",\"data\":\"aGk=\",\"expectedVersion\":0";
    assertThat(append("a", event)).isEqualTo("201 {\"position\":0,\"version\":0}");
    String other = "\"event_id\":\"2\",\"event_type\":\"t\",\"data\":\"aGk=\"";
    assertThat(append("a", other + ",\"expected_version\":1"))
        .isEqualTo("201 {\"position\":1,\"version\":1}");
  }

  @Test
  void append_needsNoEventId_andReadsNameTheStreamInSnakeCase() {
    String body = "{\"data\": \"aGk=\", \"expected_version\": 0}";
    assertThat(http.post("/streams/user-123", body, "content-type", "application/json"))
        .isEqualTo("201 {\"position\":0,\"version\":0}");
    for (String path : List.of("/streams/user-123", "/all")) {
      assertThat(new JsonObject(lines(path).getFirst()).getMap())
          .containsAllEntriesOf(
              Map.of("position", 0, "stream_id", "user-123", "version", 0, "data", "aGk="));
    }
    assertThat(http.get("/health")).startsWith("200 ");
  }

  @Test
  void append_badJson_isRefused() {
    assertThat(append("a", "\"eventId\":")).startsWith("400 {\"error\":\"ERR invalid JSON");
    assertThat(http.post("/streams/a", "[]")).startsWith("400 ");
    assertThat(append("a", "\"eventId\":7")).startsWith("400 ");
    assertThat(append("a", "\"metadata\":{}")).startsWith("400 {\"error\":\"ERR metadata must");
    for (String events :
        List.of("{}", "[]", "[1]", "[{\"expectedVersion\":0}]", "[{}],\"data\":\"\"")) {
      assertThat(append("a", "\"events\":" + events)).as(events).startsWith("400 ");
    }
    assertThat(append("a", "\"data\":\"§\"")).startsWith("400 {\"error\":\"ERR data must be");
    assertThat(append("a", "\"expectedVersion\":\"1\"")).startsWith("400 ");
    assertThat(append("a", "\"expectedVersion\":-3")).startsWith("400 ");
  }

  @Test
  void expectedVersion_wrong_isAConflictWithTheCurrentOne() {
    assertThat(append("a", "\"expectedVersion\":-2"))
        .isEqualTo("404 {\"error\":\"stream not found\"}");
    append("a", "\"data\":\"\"");
    assertThat(append("a", "\"expectedVersion\":5"))
        .isEqualTo("409 {\"error\":\"wrong expected version\",\"currentVersion\":1}");
    assertThat(append("a", "\"expectedVersion\":0"))
        .isEqualTo("409 {\"error\":\"stream already exists\",\"currentVersion\":1}");
  }

  @Test
  void duplicateAppend_returnsTheOriginalPosition() {
    append("a", "\"eventId\":\"1\"");
    append("a", "\"eventId\":\"2\"");
    assertThat(append("a", "\"eventId\":\"1\",\"expectedVersion\":0"))
        .isEqualTo("201 {\"position\":0,\"version\":0}");
  }

  @Test
  void idOfADeletedEvent_isAConflict() {
    append("a", "\"eventId\":\"1\"");
    http.server.client().call("EVENT.DELETE", "a");
    assertThat(append("a", "\"eventId\":\"1\",\"expectedVersion\":0")).startsWith("409 ");
  }

  @Test
  void json_isStoredAndReturnedAsItWasSent() {
    for (String value :
        List.of(
            "{\"n\": 1.10,\r\n\"json\":[\"é\\n\"]}",
            "[{}]",
            "\"a\\\"\"",
            "-1e400",
            "0",
            "12",
            "true",
            "null")) {
      append("a", "\"json\":" + value);
      append("a", "\"events\":[{\"json\" : " + value + " ,\"eventType\":\"t\"}]");
      assertThat(lines("/streams/a?backward=true&count=2&format=json"))
          .hasSize(2)
          .allSatisfy(
              line -> assertThat(line).endsWith("\"json\":" + value.replace("\r\n", "  ") + "}"));
    }
    assertThat(lines("/all").getLast()).endsWith("\"data\":\"bnVsbA==\"}");
    assertThat(append("a", "\"json\":1,\"data\":\"\"")).startsWith("400 ");
    assertThat(append("a", "\"json\":{1}")).startsWith("400 ");
    assertThat(http.get("/all?format=xml")).startsWith("400 ");
  }

  @Test
  void dataThatIsNotJson_staysInBase64() {
    for (String data :
        List.of(
            "",
            "text",
            "1 2",
            "1,\"deleted\":true",
            "{",
            "\"a",
            "\"\n\"",
            "\"\300\200\"",
            "1\0",
            "\357\273\2771",
            "[".repeat(5000))) {
      String field = "\"data\":\"" + Base64.getEncoder().encodeToString(Bytes.of(data)) + "\"";
      append("a", field);
      assertThat(lines("/all?format=json").getLast()).endsWith(field + "}");
    }
  }

  @Test
  void subscription_sendsJson_andSaysWhenItHasCaughtUp() throws Exception {
    append("a", "\"json\":[1]");
    try (BufferedReader all = subscribe("/subscribe/all?format=json&withCaughtUp=true")) {
      assertThat(all.lines().takeWhile(line -> !line.equals("event: caughtup")))
          .anyMatch(line -> line.endsWith("\"json\":[1]}"));
      assertThat(all.readLine()).isEqualTo("data: {\"caughtUp\":true}");
    }
  }

  @Test
  void poll_waitsForAnEvent_orUntilItsClientLeaves() throws Exception {
    assertThat(http.get("/poll/streams/a?blockMillis=1"))
        .isEqualTo("200 {\"checkpoint\":\"0\",\"events\":[]}");
    var poll =
        http.http.sendAsync(
            http.request("/poll/all?blockMillis=0&format=json").build(),
            HttpResponse.BodyHandlers.ofString());
    try (Socket leaving = http.getWithoutReading("/poll/streams/b?blockMillis=0", 1)) {
      Awaitility.await().until(() -> http.info("blocked_clients") == 2);
    }
    Awaitility.await().until(() -> http.info("blocked_clients") == 1);
    append("a", "\"json\":[1]");
    assertThat(poll.join().body())
        .contains("\"checkpoint\":\"1\"", "\"streamId\":\"a\"", "\"json\":[1]");
    assertThat(http.get("/streams?prefix=a"))
        .isEqualTo("200 {\"cursor\":\"0\",\"streams\":[\"a\"]}");
    assertThat(http.get("/streams?cursor=x")).startsWith("400 ");
    assertThat(http.get("/poll/all?block=1"))
        .startsWith("400 ")
        .contains("unknown fields: [block]");
  }

  @Test
  void group_deliversParksAndReplays() {
    append("a", "\"json\":[1]");
    var create =
        http.request("/groups/g").PUT(HttpRequest.BodyPublishers.ofString("{\"streamId\":\"a\"}"));
    assertThat(http.send(create).statusCode()).isEqualTo(200);
    assertThat(http.send(create).statusCode()).isEqualTo(409);
    assertThat(http.get("/groups/other")).startsWith("404 ");
    String worker = "{\"consumer\":\"w\"";
    assertThat(http.post("/groups/g/read?format=json", worker + "}"))
        .contains("\"json\":[1]", "\"deliveries\":1");
    assertThat(http.post("/groups/g/nack", worker + ",\"positions\":[0],\"park\":true}"))
        .isEqualTo("200 {\"count\":1}");
    assertThat(http.post("/groups/g/discard", "{\"all\":true}", "origin", "https://example.com"))
        .startsWith("403 ");
    for (String unclear :
        List.of(
            "{}",
            "{\"positions\":[]}",
            "{\"all\":true,\"position\":0}",
            "{\"all\":true,\"positions\":[0]}")) {
      assertThat(http.post("/groups/g/discard", unclear)).startsWith("400 ");
    }
    assertThat(http.post("/groups/g/replay", "{\"all\":true}")).isEqualTo("200 {\"count\":1}");
    http.post("/groups/g/read", worker + "}");
    for (String path : List.of("/groups/g/extend", "/groups/g/ack")) {
      assertThat(http.post(path, worker + ",\"positions\":[0]}")).isEqualTo("200 {\"count\":1}");
    }
    assertThat(http.post("/groups/g/settings", "{\"timeoutMillis\":7}")).isEqualTo("200 {}");
    assertThat(http.post("/groups/g/position", "{\"from\":0}")).isEqualTo("200 {}");
    assertThat(http.get("/groups/g")).contains("\"timeoutMillis\":7", "\"position\":0");
    assertThat(http.post("/groups/g/settings", "{\"timeoutMillis\":8,\"timeoutMillis\":9}"))
        .startsWith("400 ");
    assertThat(http.post("/groups/g/settings?timeoutMillis=8", "{\"timeoutMillis\":9}"))
        .startsWith("400 ");
    assertThat(http.get("/streams")).endsWith("[\"a\"]}");

    http.server.client().call("ACL", "SETUSER", "default", "resetkeys", "~g", "~b*");
    assertThat(http.post("/groups/g/read", worker + "}")).startsWith("403 ");
    assertThat(http.get("/all?prefix=a")).startsWith("403 ");
    assertThat(http.get("/all?prefix=b")).startsWith("200");
  }

  @Test
  void read_streamAndAll_asLines() {
    append("a%2Fb", "\"eventId\":\"1\",\"eventType\":\"t\",\"data\":\"aGk=\"");
    append("c", "\"eventId\":\"2\"");
    append("a%2Fb", "\"eventId\":\"3\"");
    String first =
        "{\"position\":0,\"streamId\":\"a/b\",\"stream_id\":\"a/b\","
            + "\"version\":0,\"eventId\":\"1\",\"eventType\":\"t\","
            + "\"data\":\"aGk=\"}";
    String last =
        "{\"position\":2,\"streamId\":\"a/b\",\"stream_id\":\"a/b\","
            + "\"version\":1,\"eventId\":\"3\",\"eventType\":\"\","
            + "\"data\":\"\"}";
    assertThat(lines("/streams/a%2Fb")).containsExactly(first, last);
    assertThat(lines("/streams/a%2Fb?from=1")).containsExactly(last);
    assertThat(lines("/all")).hasSize(3);
    assertThat(lines("/all?from=2")).containsExactly(last);
    assertThat(http.get("/streams/never")).isEqualTo("404 {\"error\":\"stream not found\"}");
    assertThat(http.get("/all?from=x")).startsWith("400 ");
    assertThat(http.get("/all?from=-1")).startsWith("400 ");
  }

  @Test
  void read_manyEvents_givesEachOnce() {
    http.server.client().call("PING");
    for (int i = 0; i < 700; i++) {
      http.server.client().call("EVENT.APPEND", "a", "" + i, "ID", "" + i);
    }
    List<String> lines = lines("/streams/a");
    assertThat(lines).hasSize(700).doesNotHaveDuplicates();
    assertThat(lines.getLast()).contains("\"eventId\":\"699\"");
  }

  @Test
  void read_count_limitsWhatComes() {
    for (int i = 0; i < 5; i++) {
      append("a", "\"eventId\":\"" + i + "\"");
    }
    assertThat(http.get("/streams/a?from=1&count=2").lines()).hasSize(2);
    assertThat(http.get("/all?count=9").lines()).hasSize(5);
    for (String wrong : List.of("-1", "x", "9999999999")) {
      assertThat(http.get("/streams/a?count=" + wrong)).startsWith("400 {\"error\":\"ERR count ");
      assertThat(http.get("/all?count=" + wrong)).startsWith("400 {\"error\":\"ERR count ");
    }
  }

  @Test
  void snapshot_isSavedLoadedAndDeleted() {
    append("a", "\"eventId\":\"1\"");
    String path = "/streams/a/snapshot";
    assertThat(http.get(path)).isEqualTo("404 {\"error\":\"no snapshot\"}");
    var save = http.request(path).PUT(BodyPublishers.ofString("{\"version\":0,\"data\":\"aGk=\"}"));
    assertThat(http.send(save).statusCode()).isEqualTo(204);
    assertThat(http.get(path)).matches("200 .\"version\":0,\"time\":\\d+,\"data\":\"aGk=\".");
    assertThat(http.send(http.request(path).PUT(BodyPublishers.ofString("{}"))).statusCode())
        .isEqualTo(400);
    assertThat(http.send(http.request(path).DELETE()).statusCode()).isEqualTo(204);
    assertThat(http.get(path)).startsWith("404 ");
  }

  @Test
  void delete_hidesTheStream() {
    append("a", "\"eventId\":\"1\"");
    HttpRequest.Builder delete = http.request("/streams/a?expectedVersion=1").DELETE();
    assertThat(HttpServerFixture.text(http.send(delete)))
        .isEqualTo("200 {\"position\":1,\"version\":1}");
    assertThat(http.get("/streams/a")).startsWith("404 ");
    assertThat(http.get("/all")).isEqualTo("200 ");
    assertThat(lines("/streams/a?includeDeleted=true")).hasSize(1);
    assertThat(HttpServerFixture.text(http.send(delete))).startsWith("404 ");
  }

  private BufferedReader subscribe(String path, String... headers)
      throws IOException, InterruptedException {
    HttpRequest.Builder request = http.request(path);
    var response =
        http.http.send(
            (headers.length == 0 ? request : request.headers(headers)).build(),
            BodyHandlers.ofInputStream());
    assertThat(response.headers().firstValue("content-type")).hasValue("text/event-stream");
    return new BufferedReader(new InputStreamReader(response.body(), StandardCharsets.UTF_8));
  }

  /**
   * Reads the next server-sent event, and returns its SSE ID and the ID of the stored event that it
   * carries.
   */
  private static String next(BufferedReader stream) throws IOException {
    String line = stream.readLine();
    while (!line.startsWith("id: ")) {
      line = stream.readLine();
    }
    return line.substring(4) + stream.readLine().replaceAll(".*\"eventId\":(\"\\w+\").*", " $1");
  }

  @Test
  void subscribe_catchesUpAndGoesOnLive() throws Exception {
    append("a", "\"eventId\":\"1\"");
    append("b", "\"eventId\":\"2\"");
    try (BufferedReader all = subscribe("/subscribe/all?from=1");
        BufferedReader one = subscribe("/subscribe/streams/a")) {
      assertThat(next(all)).isEqualTo("1 \"2\"");
      assertThat(next(one)).isEqualTo("0 \"1\"");
      append("a", "\"eventId\":\"3\"");
      assertThat(next(all)).isEqualTo("2 \"3\"");
      assertThat(next(one)).isEqualTo("1 \"3\"");
    }
  }

  @Test
  void subscribe_withLastEventId_resumesAfterIt() throws Exception {
    for (int i = 0; i < 3; i++) {
      append("a", "\"eventId\":\"" + i + "\"");
    }
    try (BufferedReader all = subscribe("/subscribe/all?from=0", "last-event-id", "1")) {
      assertThat(next(all)).isEqualTo("2 \"2\"");
    }
    assertThat(http.get("/subscribe/all", "last-event-id", "x")).startsWith("400 ");
  }

  @Test
  void subscribe_heartbeats_comeBetweenEvents() throws Exception {
    http.server.client().call("CONFIG", "SET", "http-heartbeat-interval", "5");
    try (BufferedReader all = subscribe("/subscribe/all")) {
      assertThat(all.lines().limit(4)).containsExactly(":", "", ":", "");
      append("a", "\"eventId\":\"1\"");
      assertThat(next(all)).isEqualTo("0 \"1\"");
      assertThat(all.lines().limit(3)).containsExactly("", ":", "");
    }
  }

  @Test
  @Integration
  void subscribe_outlastsTheTimeoutOfIdleClients() throws Exception {
    try (BufferedReader all = subscribe("/subscribe/all");
        Socket idle = new Socket("127.0.0.1", http.server.port())) {
      idle.getOutputStream().write(Bytes.of("CONFIG SET timeout 1\r\n"));
      assertThat(idle.getInputStream().readAllBytes()).asString().isEqualTo("+OK\r\n");
      append("a", "\"eventId\":\"1\"");
      assertThat(next(all)).isEqualTo("0 \"1\"");
    }
  }

  @Test
  void subscribe_fromDollar_getsOnlyNewEvents() throws Exception {
    append("a", "\"eventId\":\"1\"");
    try (BufferedReader one = subscribe("/subscribe/streams/a?from=$");
        BufferedReader none = subscribe("/subscribe/streams/b?from=$")) {
      assertThat(one.lines().limit(2)).containsExactly("id: 0", "");
      assertThat(none.lines().limit(2)).containsExactly("id: -1", "");
      append("a", "\"eventId\":\"2\"");
      assertThat(next(one)).isEqualTo("1 \"2\"");
    }
    append("b", "\"eventId\":\"3\"");
    try (BufferedReader again = subscribe("/subscribe/streams/b?from=$", "last-event-id", "-1")) {
      assertThat(next(again)).isEqualTo("0 \"3\"");
    }
  }

  @Test
  void subscribe_stuckSubscribers_shareTheMemoryLimitOfClients() throws Exception {
    http.server.client().call("CONFIG", "SET", "maxmemory-clients", "30mb");
    http.server.client().call("EVENT.APPEND", "large", "x".repeat(15 << 20));
    try (Socket first = http.getWithoutReading("/subscribe/all", 1);
        Socket second = http.getWithoutReading("/subscribe/all", 1);
        BufferedReader healthy = subscribe("/subscribe/streams/a")) {
      await().atMost(Duration.ofMinutes(1)).until(() -> http.info("evicted_clients") == 1);
      append("a", "\"eventId\":\"1\"");
      assertThat(next(healthy)).isEqualTo("0 \"1\"");
    }
  }

  @Test
  void append_takesNullForMissing_andRefusesNamesThatWouldCollide() {
    assertThat(append("a", "\"eventId\":null,\"expectedVersion\":null")).startsWith("201 ");
    assertThat(append("%ff", "\"eventId\":\"1\"")).startsWith("400 ");
    assertThat(append("a", "\"eventId\":\"\\ud800\"")).startsWith("400 ");
    assertThat(http.post("/streams/a", "{} {}")).startsWith("400 ");
  }

  @Test
  void read_onAStaleReplica_isRefused() {
    http.server.client().call("CONFIG", "SET", "replica-serve-stale-data", "no");
    http.server.client().call("REPLICAOF", "127.0.0.1", "1");
    assertThat(http.get("/all")).startsWith("503 {\"error\":\"MASTERDOWN ");
  }

  @Test
  void eventSource_isToldToRetryWhileTheServerIsNotReady() {
    http.server.client().call("CONFIG", "SET", "replica-serve-stale-data", "no");
    http.server.client().call("REPLICAOF", "127.0.0.1", "1");
    for (String path : List.of("/subscribe/all", "/subscribe/streams/a")) {
      HttpResponse<String> response =
          http.send(http.request(path).header("accept", "text/event-stream"));
      assertThat(response.statusCode()).isEqualTo(200);
      assertThat(response.headers().firstValue("content-type")).hasValue("text/event-stream");
      assertThat(response.body()).contains("event: error\n", "MASTERDOWN", "\"final\":false");
      assertThat(http.get(path)).startsWith("503 ");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ACL DELUSER x", "ACL SETUSER x resetkeys", "CLIENT KILL USER x"})
  void access_thatIsRevoked_endsSubscriptions(String revocation) throws Exception {
    http.server.client().call("ACL", "SETUSER", "x", "on", ">p", "+@all", "~*", "&*");
    String login = "Basic " + Base64.getEncoder().encodeToString(Bytes.of("x:p"));
    try (BufferedReader one = subscribe("/subscribe/streams/a", "authorization", login)) {
      http.server.client().call(revocation.split(" "));
      http.server.client().call("EVENT.APPEND", "a", "secret");
      if (revocation.contains("resetkeys")) {
        assertThat(one.lines())
            .contains("event: error")
            .filteredOn(line -> line.startsWith("data:"))
            .singleElement()
            .asString()
            .contains("NOPERM", "\"final\":true");
      } else {
        assertThatThrownBy(() -> next(one)).isInstanceOf(IOException.class);
      }
    }
  }

  @Test
  void access_needsThePassword() {
    try (HttpServerFixture guarded = new HttpServerFixture("requirepass", "secret")) {
      assertThat(guarded.get("/all")).startsWith("401 ");
      assertThat(guarded.post("/streams/a", "{}")).startsWith("401 ");
      assertThat(guarded.post("/streams/a", "{}", "authorization", "Bearer secret"))
          .startsWith("201 ");
    }
  }

  @Test
  void write_withAnUnknownField_isRefused() {
    append("a", "");
    assertThat(append("a", "\"expectedVerison\":7"))
        .startsWith("400 {\"error\":\"ERR unknown field 'expectedVerison'");
    assertThat(append("a", "\"events\":[{\"payload\":1}]")).startsWith("400 ");
    assertThat(append("a?version=7", "")).startsWith("400 ");
    assertThat(http.send(http.request("/streams/a?version=7").DELETE()).statusCode())
        .isEqualTo(400);
    HttpRequest.BodyPublisher snapshot = BodyPublishers.ofString("{\"version\":0,\"state\":1}");
    assertThat(http.send(http.request("/streams/a/snapshot").PUT(snapshot)).statusCode())
        .isEqualTo(400);
    assertThat(lines("/streams/a")).hasSize(1);
  }

  @Test
  void expectedVersion_inAnotherPlace_isNeverIgnored() {
    append("a", "");
    for (String name : List.of("expectedVersion", "expected_version")) {
      assertThat(append("a?" + name + "=7", "")).startsWith("400 ");
      assertThat(http.send(http.request("/streams/a?" + name + "=7").DELETE()).statusCode())
          .isEqualTo(409);
      HttpRequest.BodyPublisher body = BodyPublishers.ofString("{\"" + name + "\":7}");
      assertThat(http.send(http.request("/streams/a").method("DELETE", body)).statusCode())
          .isEqualTo(400);
    }
    assertThat(lines("/streams/a")).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"POST /streams/a", "PUT /streams/a/retention", "PUT /streams/a/snapshot"})
  void permission_revokedWhileTheBodyArrives_stopsTheWrite(String request) throws IOException {
    append("a", "");
    http.server.client().call("ACL", "SETUSER", "late", "on", "nopass", "~*", "+@all");
    String body = request.endsWith("snapshot") ? "{\"version\":0}" : "{}";
    String head =
        "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic %s\r\nContent-Length: %d\r\n\r\n"
            .formatted(
                request, Base64.getEncoder().encodeToString(Bytes.of("late:")), body.length());
    try (Socket socket = http.connect()) {
      socket.getOutputStream().write(Bytes.of(head));
      await()
          .until(
              () ->
                  Bytes.string((byte[]) http.server.client().call("CLIENT", "LIST"))
                      .contains("user=late"));
      http.server.client().call("ACL", "SETUSER", "late", "-@all");
      socket.getOutputStream().write(Bytes.of(body));
      assertThat(Bytes.string(socket.getInputStream().readNBytes(12))).isEqualTo("HTTP/1.1 403");
    }
  }
}
