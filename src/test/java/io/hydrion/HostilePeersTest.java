package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.protocol.RespWriter;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawHttp2;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests how a server handles clients that try to fill its heap, and how many keys it evicts as a
 * result.
 */
@Nightly
class HostilePeersTest extends HostilePeersFixture {
  private void assertOnlyUnauthenticatedClientsAreClosed() {
    await().until(() -> info("evicted_unauthenticated_clients") > 0);
    assertThat(info("evicted_clients")).isZero();
    assertThat(info("evicted_keys")).isZero();
  }

  private void assertClientsAreClosed() {
    await().until(() -> info("evicted_clients") > 0);
  }

  // ---- attacks by unauthenticated clients

  @Test
  void thousandsOfHeadersThatNeverEnd() throws IOException {
    start(512);
    attack(httpPort, 2500, send("GET / HTTP/1.1\r\n" + "a:b\r\n".repeat(5000)));
    assertThat(info("evicted_clients")).isZero();
  }

  @Test
  void longRequestLinesThatNeverEnd() throws IOException {
    start(128);
    attack(httpPort, 2500, send("GET /" + "x".repeat(65_000)));
    assertOnlyUnauthenticatedClientsAreClosed();
  }

  @Test
  void pipelinesWhoseResponsesAreNotRead() throws IOException {
    start(128);
    attack(httpPort, 150, send(("GET /openapi.json" + HEAD + "\r\n").repeat(3000)));
    assertOnlyUnauthenticatedClientsAreClosed();
  }

  @Test
  void http2RequestsWithAWindowOfZero() throws IOException {
    start(512);
    attack(httpPort, 300, socket -> request100(socket, "/openapi.json"));
    assertOnlyUnauthenticatedClientsAreClosed();
  }

  @Test
  void respCommandsThatNeverEnd_evictNeitherClientsNorKeys() throws IOException {
    start(128, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru");
    fill(17);
    client.clientSetname("x".repeat(MB)); // makes this client use the most memory
    attack(port, 600, send("*10\r\n" + ("$16000\r\n" + "x".repeat(16_000) + "\r\n").repeat(9)));
    assertOnlyUnauthenticatedClientsAreClosed();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void tlsHandshakesThatNeverEnd(boolean hasPassword) throws Exception {
    int tlsPort = TestPorts.free();
    List<String> options = new ArrayList<>(words("--http-tls no --auth-timeout 0"));
    new TestAuthority(directory)
        .directives(tlsPort)
        .forEach((name, value) -> options.addAll(List.of("--" + name, value)));
    start(64, options.toArray(String[]::new));
    client.configSet("requirepass", hasPassword ? "secret" : "");
    attack(tlsPort, 3000, send("\026\003\001\100\000\001")); // the start of a 16 KB TLS record
    assertOnlyUnauthenticatedClientsAreClosed();
    client.configSet("requirepass", "secret");
  }

  @Test
  void silentConnections_doNotUseUpMaxclients() throws IOException {
    start(128, "--maxclients", "20");
    attack(port, 50, socket -> {});
    attack(httpPort, 50, socket -> {});
    await().until(() -> info("total_connections_received") > 100);
    assertOnlyUnauthenticatedClientsAreClosed();
  }

  @Test
  void unauthenticatedClients_areNotLoggedPerConnection() throws IOException {
    start(128);
    attack(port, 20, send("a\r\n".repeat(5000)));
    attack(port, 20, send("POST / HTTP/1.1\r\n"));
    for (Socket socket : sockets.subList(20, 40)) {
      assertThat(socket.getInputStream().read()).isEqualTo(-1);
    }
    await().until(() -> info("client_output_buffer_limit_disconnections") == 20);
    String log = wholeLog();
    assertThat(log).containsOnlyOnce("SECURITY ATTACK").doesNotContain("output buffer limits");
  }

  /** Returns the server log after waiting until all queued lines have been written. */
  private String wholeLog() throws IOException {
    client.eval("redis.log(redis.LOG_WARNING, 'the end')");
    Path out = directory.resolve("out");
    await().untilAsserted(() -> assertThat(out).content().contains("the end"));
    return Files.readString(out);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void debugLog_hasNoPasswordKeyOrValue(boolean isFromTheStart) throws IOException {
    start(128, "--loglevel", isFromTheStart ? "debug" : "notice");
    client.configSet("loglevel", "debug");
    assertThat(http("POST /set/private-key/private-value?_token=secret", Bytes.EMPTY))
        .contains("OK");
    request100(connect(httpPort), "/get/private-key", "authorization", "Bearer secret");
    command("TABLE.CREATE private SCHEMA 1 a TEXT");
    command("TABLE.SQL 1 private", Bytes.of("SELECT a FROM private WHERE a = 'private-value'"));
    assertThat(wholeLog()).contains("HTTP POST 200").doesNotContain("secret", "private");
  }

  // ---- large HTTP request bodies

  @ParameterizedTest
  @ValueSource(ints = {196, 330})
  void largeDocumentOnAFullCache_isStoredAndRead(int maxmemoryMb) throws IOException {
    start(
        512,
        "--work-memory",
        "140mb",
        "--maxmemory",
        maxmemoryMb + "mb",
        "--maxmemory-policy",
        "allkeys-lru");
    fill(maxmemoryMb + 20);
    assertThat(http("PUT /cache/a", new byte[60 * MB])).startsWith("HTTP/1.1 204 ");
    assertThat(client.strlen("a")).isEqualTo(60 * MB);
    assertThat(http("GET /cache/a", Bytes.EMPTY).substring(0, 13)).matches(".* (200|503) ");
  }

  @Test
  void largeBodiesOnAFullServer_areRefused() throws IOException {
    start(256);
    fill(150);
    String text = "x".repeat(20 * MB);
    for (int i = 0; i < 2; i++) {
      assertThat(http("POST /streams/a", Bytes.of("{\"data\":\"" + text + "\"}")))
          .contains(" 503 ", "OOM");
      // If the request fits but its reply does not, the client is closed without a response.
      String echo = http("POST /", Bytes.of("[\"ECHO\",\"" + text + "\"]"));
      assertThat(echo.substring(0, Math.min(13, echo.length()))).matches("|.* (200|503) ");
    }
  }

  // ---- attacks by authenticated users with few permissions

  @ParameterizedTest
  @ValueSource(strings = {"/eventstore.EventStore/Append", "/grpc.health.v1.Health/Check"})
  void grpcMessagesWithoutTheirLastByte(String method) throws IOException {
    start(512);
    byte[] message = message(false, 16 * MB, new byte[16 * MB - 1]);
    attack(
        httpPort,
        30,
        socket -> {
          RawHttp2 http2 = new RawHttp2(socket, MB);
          http2.sync();
          http2.data(call(http2, method, "identity"), message, MB);
          http2.sync();
        });
    assertClientsAreClosed();
  }

  @Test
  void grpcMessagesInFramesOfOneByte_whileTheCallIsPaused() throws IOException {
    start(128);
    attack(httpPort, 3, framesOfOneByte());
    assertClientsAreClosed();
  }

  @Test
  void compressedGrpcMessages_onAFullServer() throws IOException {
    start(128);
    fill(70);
    byte[] message = compressedField(15, 16 * MB); // field 15 is not in the protobuf schema
    RawHttp2 http2 = new RawHttp2(connect(httpPort), 0);
    for (int i = 0; i < 5; i++) {
      http2.data(call(http2, "/eventstore.EventStore/AppendMany", "gzip"), message, MB);
    }
    http2.sync();
  }

  @Test
  void compressedStreamNames_costNoKeys() throws IOException {
    start(256, "--maxmemory", "150mb", "--maxmemory-policy", "allkeys-lru");
    fill(160);
    client.aclSetUser("nobody", "+@all", "~*");
    long keys = client.dbSize();
    attackAtOnce(httpPort, 10, calls("ReadStream", 3, compressedField(1, 15 * MB)));
    assertThat(client.dbSize()).isGreaterThan(keys * 94 / 100);
    assertThat(info("evicted_clients")).isZero();
  }

  /**
   * The number of ACL denials shows how many gRPC messages the server decompressed before it
   * answered the PING.
   */
  @Test
  void compressedAppends_letOthersBeServed_andEndWithTheirClient() throws IOException {
    start(512);
    byte[] message = compressedField(3, 15 * MB);
    attack(httpPort, 1, calls("Append", 60, message));
    sockets.getFirst().close();
    await().until(() -> info("connected_clients") == 1);
    assertThat(info("acl_access_denied_cmd")).isLessThan(60);
  }

  @Test
  void reflectionResponsesThatAreNotRead() throws IOException {
    start(128, "--maxmemory", "1mb"); // leaves no unused data memory for clients to borrow
    attack(httpPort, 40, reflectionCalls());
    assertClientsAreClosed();
  }

  /**
   * The server is stopped while the requests are sent, so that its event loops read all of them
   * before they run any of the work that the requests cause.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          /get/a                            | secret | true  |
          /get/a                            | secret | false |
          /get/a                            | wrong  | true  |
          /get/a                            | wrong  | false |
          /blpop/b/0                        | secret | true  |
          /blpop/b/0                        | secret | false |
          /subscribe/a                      | secret | true  |
          /subscribe/a                      | secret | false |
          /metrics                          | secret | false |
          /pipeline                         | secret | false | [["GET","a"],["BLPOP","b",0]]
          /pipeline                         | secret | false | [["INCR","n"],["GET","a"]]
          /pipeline                         | secret | false | [["INCR","n"],["MGET","a","a","a"]]
          /eventstore.EventStore/ReadStream | secret | true  | e
          /eventstore.EventStore/ReadStream | secret | false | e
          """)
  void burstsOfHttp2Requests(String path, String password, boolean isCancelled, String body)
      throws Exception {
    start(128, "--appendonly", "yes", "--appendfsync", "always");
    client.set("a", "x".repeat(60_000));
    command("EVENT.APPEND e", new byte[60_000]);
    boolean isGrpc = path.contains("EventStore");
    String[] headers = {
      "authorization", "Bearer " + password, "content-type", isGrpc ? "application/grpc" : "*/*"
    };
    List<RawHttp2> clients = new ArrayList<>();
    attack(
        httpPort,
        500,
        socket -> {
          RawHttp2 http2 = new RawHttp2(socket, 0);
          http2.request("GET", "/ping", false, "authorization", "Bearer " + password);
          http2.sync();
          clients.add(http2);
        });

    signal("STOP");
    for (RawHttp2 http2 : clients) {
      for (int i = 0; i < (isCancelled ? 300 : 99); i++) {
        int stream = http2.request(body == null ? "GET" : "POST", path, body != null, headers);
        if (body != null) {
          http2.lastData(
              stream, isGrpc ? message(false, 3, Bytes.of("\n\1" + body)) : Bytes.of(body));
        }
        if (isCancelled) {
          http2.cancel(stream);
        }
      }
      unlessClosed(http2::flush);
    }
    signal("CONT");

    for (RawHttp2 http2 : clients) {
      unlessClosed(http2::sync);
    }
    for (Socket socket : sockets) {
      socket.close();
    }
    await().until(() -> info("connected_clients") == 1);
  }

  /**
   * The replica never acknowledges anything, so each write waits long after its client has left.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          /streams/e                        | {"data":"eA=="}
          /eventstore.EventStore/Append     | 0a01651a0178
          /eventstore.EventStore/AppendMany | 0a060a01651a0178
          """)
  void cancelledWritesThatWaitForAReplica(String path, String body) throws Exception {
    start(64, "--min-replicas-sync-timeout", "600000", "--repl-timeout", "600");
    command("EVENT.APPEND e", new byte[1]);
    Socket replica = connect(port);
    send("AUTH secret\r\nPSYNC ? -1\r\n").run(replica);
    await()
        .until(
            () -> {
              send("REPLCONF ACK 0\r\n").run(replica);
              return client.info("replication").contains("state=online");
            });
    client.configSet("min-replicas-sync", "1");
    boolean isGrpc = path.contains("EventStore");
    byte[] bytes = isGrpc ? HexFormat.of().parseHex(body) : Bytes.of(body);
    String[] headers = new String[90]; // the padding makes each request hold more memory
    Arrays.setAll(headers, i -> i % 2 == 0 ? "x-padding" : "x".repeat(120));
    headers[0] = "authorization";
    headers[1] = "Bearer secret";
    headers[2] = "content-type";
    headers[3] = isGrpc ? "application/grpc" : "application/json";

    for (int round = 0; round < 25; round++) {
      try (Socket socket = connect(httpPort)) {
        socket.setTcpNoDelay(true);
        RawHttp2 http2 = new RawHttp2(socket, MB);
        int[] streams = new int[99];
        for (int i = 0; i < streams.length; i++) {
          streams[i] = http2.request("POST", path, true, headers);
          http2.lastData(streams[i], isGrpc ? message(false, bytes.length, bytes) : bytes);
        }
        http2.sync();
        Arrays.stream(streams).forEach(http2::cancel);
        http2.sync();
      }
    }
  }

  @Test
  void smallResponsesWithAWindowOfZero() throws IOException {
    start(128);
    client.set("a", "x".repeat(60_000));
    attack(httpPort, 50, socket -> request100(socket, "/get/a", "authorization", "Bearer secret"));
    assertClientsAreClosed();
  }

  // ---- large replies that are not read

  private void startFullCache() throws IOException {
    start(256, "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru");
    fill(110);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "resp EVENT.READ e",
        "resp EVENT.SUBSCRIBE e",
        "resp EVENT.SNAPSHOT LOAD e",
        "http1 /streams/e?count=1",
        "http1 /event.readall",
        "http2 /subscribe/all",
        "http2 /streams/e/snapshot",
        "grpc ReadStream",
        "grpc LoadSnapshot"
      })
  void largeEventsOnAFullCache_areStillReadByOthers(String request) throws IOException {
    startFullCache();
    client.configSet("work-memory", "100mb");
    byte[] data = Bytes.of("x".repeat(15 * MB));
    command("EVENT.APPEND e", data);
    command("EVENT.SNAPSHOT SAVE e 0", data);
    long keys = client.dbSize();
    askWithoutReading(request, 40);
    assertClientsAreClosed();
    for (Socket socket : sockets) {
      socket.close();
    }
    // Wait until the server has noticed the disconnects. Before that, a client that reads 15 MB
    // could be evicted as the largest one.
    await().until(() -> info("connected_clients") == 1);
    List<?> event = (List<?>) ((List<?>) command("EVENT.READ e")).getFirst();
    assertThat((byte[]) event.getLast()).hasSize(15 * MB);
    assertThat(http("GET /streams/e", Bytes.EMPTY).length()).isGreaterThan(19 * MB);
    assertMostKeysAreLeft(keys);
  }

  /**
   * Regression test: an idle thread used to retain memory from its last command, which the memory
   * budget did not account for.
   */
  @Test
  void largeCommandsThatHaveEnded_leaveNothingOnTheHeap() throws IOException {
    start(512);
    byte[] data = Bytes.of("x".repeat(15 * MB));
    command("EVENT.APPEND e", data);
    assertThat(http("GET /streams/e?count=1", Bytes.EMPTY).length()).isGreaterThan(15 * MB);
    command("MULTI");
    command("SET a", data);
    command("EXEC");
    client.eval(Bytes.of("redis.call('set', 'b', ARGV[1])"), 0, data);
    try (Socket blocked = connect(port)) {
      send("AUTH secret\r\nBLPOP list 0\r\n").run(blocked);
      await().until(() -> info("blocked_clients") == 1);
      command("RPUSH list", data);
    }
    command("EVENT.READ e");
    client.flushAll();
    await()
        .untilAsserted(
            () -> {
              client.memoryPurge();
              assertThat(info("heap_used")).isLessThan(45 * MB);
            });
  }

  @ParameterizedTest
  @ValueSource(strings = {"http1 /cache/a", "http2 /get/a"})
  void largeResponses_displaceFewKeys(String request) throws IOException {
    startFullCache();
    client.set("a", "x".repeat(5 * MB));
    long before = info("keyspace_hits");
    long keys = client.dbSize();
    askWithoutReading(request, 200);
    if (request.startsWith("http1")) {
      awaitFirstBytes();
    } else { // each connection gets its 100 responses, or is closed before that
      await().until(() -> info("keyspace_hits") >= before + 100 || info("connected_clients") == 1);
    }
    assertThat(info("keyspace_hits")).isGreaterThan(before);
    assertMostKeysAreLeft(keys);
  }

  /**
   * Asserts that over 85 % of the keys are left. Temporary memory use may evict 5 %, and eviction
   * works in whole batches. The original bug evicted half of the keys.
   */
  private void assertMostKeysAreLeft(long before) {
    assertThat(client.dbSize()).isGreaterThan(before * 85 / 100);
  }

  private void awaitFirstBytes() throws IOException {
    for (Socket socket : sockets) {
      try {
        socket.getInputStream().read();
      } catch (SocketException closedByTheServer) {
        socket.close();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void clientsThatDisconnectWhileWaitingForMemory_doNotEmptyTheCache(boolean isHttp)
      throws IOException {
    startFullCache();
    long keys = client.dbSize();
    beginWrites(isHttp, 600, 250_000, 240_000);
    for (Socket socket : sockets) {
      socket.close();
    }
    await().until(() -> info("connected_clients") == 1);
    assertThat(client.dbSize()).isGreaterThan(keys / 3); // usually 95 % of the keys remain
  }

  /**
   * If the server waited for the stalled clients to time out one after another, the large write
   * would take minutes.
   */
  @ParameterizedTest
  @CsvSource({"256, false", "2048, false", "256, true"})
  void manyStalledClients_delayTheSameUsersLargeWriteOnlyBriefly(int heapMb, boolean isHttp)
      throws IOException {
    start(heapMb, "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru");
    fill(110);
    beginWrites(isHttp, 200, 1_000_000, 300_000);
    await().until(() -> info("clients_waiting_for_memory") > 0);
    assertThat(client.set("large", "x".repeat(400_000))).isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"WATCH", "SUBSCRIBE"})
  void longNamesThatClientsKeep_onAFullCache(String command) throws IOException {
    start(256, "--maxmemory", "128mb", "--maxmemory-policy", "allkeys-lru");
    fill(140);
    StringBuilder commands = new StringBuilder("AUTH secret\r\n");
    for (int i = 0; i < 50; i++) {
      commands.append(command + " " + i + "x".repeat(20_000) + "\r\n");
    }
    attack(port, 300, send(commands.toString()));
    assertClientsAreClosed();
    assertThat(info("used_memory")).isLessThan(info("heap_max") - 56 * MB);
  }

  @ParameterizedTest
  @ValueSource(strings = {"WATCH", "SUBSCRIBE", "BLPOP"})
  void halfAMillionTinyNamesInOneCommand_onAFullHeap(String name) throws IOException {
    start(256, "--maxmemory", "100%", "--maxmemory-policy", "allkeys-lru");
    fill(200);
    RespWriter command = new RespWriter();
    command.array(500_001);
    command.bulk(name);
    for (int i = 500_000; i > 0; i--) {
      command.bulk(Integer.toString(i));
    }
    String text = "AUTH secret\r\n" + Bytes.string(command.toBytes());
    attack(port, 3, send(text));
    await()
        .pollInterval(Duration.ofMillis(1))
        .until(
            () -> {
              fill(5); // a normal client is still served during the attack
              return info("evicted_clients") + info("total_error_replies") >= 3;
            });
    fill(50);
  }

  @Test
  void clientListThatNamesOneIdOverAndOver() throws IOException {
    startFullCache();
    long[] ids = new long[500_000];
    Arrays.fill(ids, client.clientId());
    assertThatThrownBy(() -> client.clientList(ids)).hasMessageStartingWith("OOM");
  }

  @Test
  void largeAppendsAtOnce_overResp() throws IOException {
    startFullCache();
    long keys = client.dbSize();
    String head = "AUTH secret\r\n*3\r\n$12\r\nEVENT.APPEND\r\n$1\r\ne\r\n$" + 15 * MB + "\r\n";
    attack(port, 30, send(head + "x".repeat(15 * MB) + "\r\nQUIT\r\n"));
    awaitResponses();
    // Only one append at a time may evict keys.
    assertThat(client.dbSize()).isGreaterThan(keys * 2 / 3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void concurrentLargeDocuments_onAFullHeap_areQueued(boolean isChunked) throws Exception {
    start(256, "--maxmemory", "100%", "--maxmemory-policy", "allkeys-lru");
    fill(200);
    String text = "x".repeat(3 * MB);
    byte[] document = Bytes.of(isChunked ? "300000\r\n" + text + "\r\n0\r\n\r\n" : text);
    String head =
        "PUT /cache/a"
            + HEAD
            + PASSWORD
            + (isChunked ? "Transfer-Encoding: chunked" : "Content-Length: " + document.length);
    attack(httpPort, 40, send(head + "\r\n\r\n"));
    List<Callable<String>> writes = new ArrayList<>();
    for (Socket socket : sockets) {
      writes.add(
          () -> {
            socket.getOutputStream().write(document);
            return Bytes.string(socket.getInputStream().readNBytes(12));
          });
    }
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<String> status : threads.invokeAll(writes)) {
        assertThat(status.get()).isEqualTo("HTTP/1.1 204");
      }
    }
    assertThat(info("used_memory_dataset")).isGreaterThan(120L * MB);
  }

  @Test
  void chunksOfOneByte_whileTheirBodiesArePaused() throws IOException {
    start(256, "--maxmemory", "100%", "--maxmemory-policy", "allkeys-lru");
    fill(200);
    String head = "PUT /cache/a" + HEAD + PASSWORD + "Transfer-Encoding: chunked\r\n\r\n";
    Attack body =
        send(head + "8000\r\n" + "x".repeat(0x8000) + "\r\n" + "1\r\nx\r\n".repeat(40_000));
    beginWrites(true, 100, MB, 240_000);
    attack(httpPort, 150, body);
    for (Socket socket : sockets) {
      socket.close();
    }
    await().until(() -> info("connected_clients") == 1);
  }

  @Test
  void largeAppendsAtOnce_overHttp() throws IOException {
    startFullCache();
    String body = "{\"data\":\"" + "x".repeat(20 * MB) + "\"}";
    String head = HEAD + PASSWORD + "Connection: close\r\nContent-Length: " + body.length();
    attack(httpPort, 8, send("POST /streams/e" + head + "\r\n\r\n" + body));
    awaitResponses();
  }

  @Test
  void renamedSlowlog_isNotReadAsACommandLog() throws IOException {
    start(128, "--rename-command", "slowlog", "hidden");
    assertThatThrownBy(() -> command("COMMANDLOG GET 5 slow")).hasMessageContaining("is hidden");
    assertThat((List<?>) command("COMMANDLOG GET 5 large-reply")).isEmpty();
  }

  @Test
  void largeResultsOfQueries() throws IOException {
    startFullCache();
    command("TABLE.CREATE t SCHEMA 1 a TEXT");
    command("TABLE.INSERT t ROWS 2500" + " a".repeat(2499), new byte[20_000]);
    String query = "'SELECT x.a FROM t x, t y' FORMAT ARROW";
    attackAtOnce(port, 2, send("AUTH secret\r\nTABLE.SQL 1 t " + query + "\r\nQUIT\r\n"));
    awaitResponses();
  }

  @Test
  void forbiddenKeysWithLongNames() throws IOException {
    start(512);
    client.aclSetUser("limited", "on", ">x", "+get", "~allowed");
    try (Jedis limited = login("limited", "x")) {
      for (int i = 0; i < 70; i++) {
        String key = i + "x".repeat(8 * MB);
        assertThatThrownBy(() -> limited.get(key)).hasMessageStartingWith("NOPERM");
      }
    }
    assertThat(client.aclLog(1).getFirst().getObject()).startsWith("69xx").endsWith("x...");
  }

  @Test
  void longClientNames_inTheLogsOfSlowAndRefusedCommands() throws IOException {
    start(128, "--slowlog-log-slower-than", "0", "--slowlog-max-len", "1000");
    client.aclSetUser("limited", "on", ">x", "+get", "+client", "~allowed");
    try (Jedis limited = login("limited", "x")) {
      for (int i = 0; i < 100; i++) {
        String key = "key" + i;
        limited.clientSetname(i + "x".repeat(2 * MB));
        assertThatThrownBy(() -> limited.get(key)).hasMessageStartingWith("NOPERM");
      }
    }
  }

  @Test
  void millionsOfEmptyArguments() throws IOException {
    start(128);
    attack(port, 3, send("AUTH nobody x\r\n*2000000000\r\n" + "$0\r\n\r\n".repeat(5_000_000)));
    assertClientsAreClosed();
  }
}
