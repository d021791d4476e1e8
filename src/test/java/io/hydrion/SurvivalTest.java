package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawHttp2;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs one short test for each known way to crash the server by filling its heap. Each test checks
 * that its attack reached the targeted limit and that the server still responds. The nightly load
 * tests check how well the server copes.
 */
@Integration
class SurvivalTest extends HostilePeersFixture {
  private static final String LOGIN = "AUTH secret\r\n";

  private static final String NO_WORK_MEMORY = "-" + NoMemoryException.WORK_ERROR;

  /**
   * A placeholder for the replies of a client that the server has disconnected for using too much
   * memory.
   */
  private static final String EVICTED = "evicted";

  /**
   * An attack and its expected outcome.
   *
   * @param replies text that the replies contain if the attack reaches the targeted limit
   */
  private record Case(Attack commands, String replies) {}

  /**
   * Fills three quarters of the memory limit for data. An attack then needs little to fill the
   * heap, but its first writes are not refused.
   */
  private void fillMost() {
    long limit = info("maxmemory_effective");
    fill((int) (limit / 4 * 3 / MB));
    assertThat(info("used_memory_dataset")).isBetween(limit / 10 * 7, limit / 10 * 8);
  }

  private void startMostlyFull() throws IOException {
    start(128);
    fillMost();
  }

  private void awaitPositive(String... fields) {
    await().until(() -> Stream.of(fields).anyMatch(field -> info(field) > 0));
  }

  private static String resp(String... words) {
    RespWriter command = new RespWriter();
    command.array(words.length);
    List.of(words).forEach(command::bulk);
    return Bytes.string(command.toBytes());
  }

  private static String repeat(int times, IntFunction<String> text) {
    return IntStream.range(0, times).mapToObj(text).collect(Collectors.joining());
  }

  private static String split(String words) {
    return resp(words.split(" "));
  }

  private static String script(String text) {
    return resp("EVAL", text, "0");
  }

  /**
   * Returns an attack that sends the given number of commands, generating each just before it is
   * sent.
   */
  private static Attack each(int times, IntFunction<String> command) {
    return socket -> {
      for (int i = 0; i < times; i++) {
        send(command.apply(i)).run(socket);
      }
    };
  }

  private static Named<Case> once(String name, String commands, String replies) {
    return named(name, send(commands), replies);
  }

  private static Named<Case> named(String name, Attack commands, String replies) {
    return Named.of(name, new Case(commands, replies));
  }

  private static Stream<Named<Case>> commands() {
    String longText = "x".repeat(MB);
    String endless = " for i = 1, 1e9 do ";
    return Stream.of(
        once(
            "a script that keeps all",
            script("local t = {}" + endless + "t[i] = ('x'):rep(1e3) .. i end"),
            "-ERR not enough memory"),
        once(
            "a script whose changes outgrow the log",
            script("local v = ('x'):rep(1e3)" + endless + "redis.call('set', 'k', v) end"),
            NO_WORK_MEMORY),
        once(
            "a script that publishes without end",
            script("local m = ('x'):rep(1e5)" + endless + "redis.call('publish', 'c', m) end"),
            NO_WORK_MEMORY),
        once(
            "a long reply to a script",
            resp("SADD", "s", "x".repeat(1000))
                + script("return #redis.call('srandmember', 's', -400000)"),
            ":1 " + NO_WORK_MEMORY),
        once(
            "a frame that inflates",
            resp("CODEC.DECODE", "ZSTD", "(\265/\375\0X" + "\2\0\20x".repeat(3199) + "\3\0\20x"),
            NO_WORK_MEMORY),
        once(
            "a sort by long weights",
            split("RPUSH l" + " 1".repeat(1000))
                + resp("SET", "w1", longText)
                + split("SORT l BY w* ALPHA"),
            ":1000 +OK " + NO_WORK_MEMORY),
        once(
            "a filter that grows",
            split("BF.RESERVE f 0.01 1000 EXPANSION 32768")
                + split("BF.MADD f" + repeat(1500, i -> " " + i)),
            ":1 -OOM"),
        once(
            "a path with a million matches",
            split("JSON.SET j $ [" + "1,".repeat(1_000_000) + "1]") + split("JSON.SET j $[*] [7]"),
            "+OK +OK +OK +OK"),
        once(
            "a table that decodes to more than the heap",
            split("TABLE.CREATE t SCHEMA 1 id I64")
                + split("TABLE.LOAD t FORMAT CSV id" + "\n1".repeat(2000))
                + split("TABLE.ALTER t ADD s TEXT DEFAULT " + "x".repeat(200_000))
                + split("TABLE.OPTIMIZE t"),
            "+OK :2000 +OK +OK +OK"),
        once(
            "a large result in Arrow's format",
            split("TABLE.CREATE t SCHEMA 1 a TEXT")
                + split("TABLE.INSERT t ROWS 2500" + " a".repeat(2499) + " " + "x".repeat(20_000))
                + resp("TABLE.SQL", "1", "t", "SELECT x.a FROM t x, t y", "FORMAT", "ARROW"),
            ":2500 " + NO_WORK_MEMORY),
        once(
            "a long name in each row of a search",
            split("FT.CREATE i PREFIX 1 d SCHEMA n NUMERIC")
                + script("for i = 1, 1000 do redis.call('hset', 'd' .. i, 'n', i) end")
                + split(
                    "FT.SEARCH i * TIMEOUT 0 LIMIT 0 1000 RETURN 3 n AS " + "x".repeat(500_000)),
            "+OK $-1 " + NO_WORK_MEMORY),
        once(
            "a large document in many indexes",
            repeat(100, i -> split("FT.CREATE i" + i + " SCHEMA t TAG SORTABLE"))
                + resp("HSET", "d", "t", "x".repeat(2_000_000)),
            "because its key is in many indexes +OK"),
        once(
            "many documents in many indexes, in one command",
            repeat(32, i -> split("FT.CREATE i" + i + " ON JSON SCHEMA $.t AS t TAG SORTABLE"))
                + split(
                    "JSON.MSET"
                        + repeat(
                            400, i -> " " + i + " $ {\"t\":\"" + i + "x".repeat(10_000) + "\"}"))
                + split("FT.SEARCH i31 * LIMIT 0 0")
                + split("FT.SEARCH i0 * LIMIT 0 0"),
            "-OOM there is not enough memory for the index"),
        named(
            "indexes with long filters",
            each(
                300,
                i ->
                    resp(
                        "FT.CREATE",
                        "i" + i,
                        "PREFIX",
                        "1",
                        i + ":",
                        "FILTER",
                        "@a" + "+1".repeat(30_000),
                        "SCHEMA",
                        "a",
                        "TAG")),
            "+OK -OOM"),
        once(
            "pending entries with a long consumer's name",
            script("for i = 1, 3000 do redis.call('xadd', 's', '*', 'a', 1) end")
                + split("XGROUP CREATE s g 0")
                + split("XREADGROUP GROUP g " + "c".repeat(200_000) + " STREAMS s >"),
            "$-1 +OK *1 *2 $1 s *"),
        named(
            "a string that outgrows the heap",
            each(12, i -> resp("SETRANGE", "a", "" + i * 10 * MB, "x")),
            ":1 :10485761"),
        named(
            "a very long name",
            each(2, i -> resp("CONFIG", i == 0 ? "GET" : "SET", longText.repeat(20), "1")),
            NO_WORK_MEMORY + " " + NO_WORK_MEMORY),
        named(
            "many long names",
            each(1, _ -> split("DEL" + repeat(48, i -> " " + i + "n".repeat(530_000)))),
            ":0"),
        named(
            "half a million tiny names",
            each(1, _ -> split("WATCH" + repeat(500_000, i -> " " + i))),
            EVICTED),
        named(
            "long names that a client keeps",
            socket -> {
              each(80, i -> resp("WATCH", i + longText)).run(socket);
              socket.getInputStream().transferTo(OutputStream.nullOutputStream());
            },
            EVICTED),
        named(
            "long client names in the slow log",
            each(80, i -> resp("CLIENT", "SETNAME", i + longText)),
            "+OK ".repeat(82)),
        named(
            "large scripts",
            each(400, i -> resp("SCRIPT", "LOAD", "return " + i + " --" + "x".repeat(200_000))),
            "-OOM loaded scripts take a quarter of the memory"),
        named(
            "long keys in the log of denials",
            each(
                80,
                i ->
                    i == 0
                        ? "ACL SETUSER nobody +get\r\nAUTH nobody x\r\n"
                        : resp("GET", i + longText)),
            "-NOPERM No permissions to access a key ".repeat(79)),
        named(
            "millions of empty arguments",
            each(2, i -> i == 0 ? "*5000000\r\n" : "$0\r\n\r\n".repeat(5_000_000)),
            EVICTED),
        // The ACL users come last, because they are not cleaned up between cases.
        named(
            "large users",
            each(800, i -> resp("ACL", "SETUSER", "u" + i, "~" + "x".repeat(100_000))),
            "-OOM users may take at most a quarter"));
  }

  @TestFactory
  @Nightly
  Stream<DynamicTest> commandsOfOneClient() throws IOException {
    String options =
        "--appendonly yes --appendfsync no --busy-reply-threshold 0 --notify-keyspace-events KEA"
            + " --slowlog-log-slower-than 0 --slowlog-max-len 1000";
    start(128, options.split(" "));
    return DynamicTest.stream(commands(), this::survive);
  }

  private void survive(Case attack) throws IOException {
    // A rewrite of the log keeps the flushed keys of the previous case in memory until it ends.
    await().until(() -> info("aof_rewrite_in_progress") == 0);
    fillMost();
    long collectionsBefore = requestedCollections();
    long evictedBefore = info("evicted_clients");
    ByteArrayOutputStream replies = new ByteArrayOutputStream();
    attack(
        port,
        1,
        socket -> {
          send(LOGIN).run(socket);
          attack.commands.run(socket);
          send("QUIT\r\n").run(socket);
          socket.getInputStream().transferTo(replies);
        });
    boolean isEvicted = info("evicted_clients") > evictedBefore;
    assertThat(client.ping()).isEqualTo("PONG");
    List.of("FLUSHALL", "SCRIPT FLUSH", "SLOWLOG RESET", "ACL LOG RESET").forEach(this::command);
    assertThat(isEvicted ? EVICTED : Bytes.string(replies.toByteArray()).replace("\r\n", " "))
        .as("the server's log:%n%s", Bytes.string(Files.readAllBytes(directory.resolve("out"))))
        .contains(attack.replies);
    // A client waits for each forced garbage collection, so hundreds of them would stall the
    // server.
    assertThat(requestedCollections() - collectionsBefore).isLessThan(100);
  }

  @Test
  void oneClient_listedOverAndOver() throws IOException {
    startMostlyFull();
    String ids = (" " + client.clientId()).repeat(500_000);
    attack(port, 1, send(LOGIN + split("CLIENT LIST ID" + ids) + "QUIT\r\n"));
    assertThat(Bytes.string(sockets.getFirst().getInputStream().readAllBytes()))
        .contains(NO_WORK_MEMORY);
  }

  @Test
  void requestsThatNeverEnd() throws IOException {
    startMostlyFull();
    attack(httpPort, 500, send("GET / HTTP/1.1\r\n" + "a:b\r\n".repeat(5000)));
    attack(httpPort, 1200, send("GET /" + "x".repeat(65_000)));
    attack(port, 600, send("*10\r\n" + ("$16000\r\n" + "x".repeat(16_000) + "\r\n").repeat(9)));
    awaitPositive("evicted_unauthenticated_clients");
  }

  @Test
  void tlsHandshakesThatNeverEnd() throws Exception {
    int tlsPort = TestPorts.free();
    List<String> options = new ArrayList<>(words("--http-tls no --auth-timeout 0"));
    new TestAuthority(directory)
        .directives(tlsPort)
        .forEach((name, value) -> options.addAll(List.of("--" + name, value)));
    start(64, options.toArray(String[]::new));
    attack(tlsPort, 3000, send("\026\003\001\100\000\001")); // the start of a 16 KB TLS record
    awaitPositive("evicted_unauthenticated_clients");
  }

  @Test
  @Nightly
  void smallResponsesThatAreNotRead() throws IOException {
    startMostlyFull();
    attack(httpPort, 75, send(("GET /openapi.json" + HEAD + "\r\n").repeat(3000)));
    attack(httpPort, 50, socket -> request100(socket, "/openapi.json"));
    attack(httpPort, 40, reflectionCalls());
    awaitPositive("evicted_unauthenticated_clients");
    awaitPositive("evicted_clients");
  }

  @ParameterizedTest
  @ValueSource(strings = {"resp EVENT.READ e", "http1 /streams/e?count=1", "grpc ReadStream"})
  @Nightly
  void largeResponsesThatAreNotRead(String request) throws IOException {
    startMostlyFull();
    command("EVENT.APPEND e", new byte[6 * MB]); // larger than the kernel's socket buffers
    askWithoutReading(request, 40);
    awaitPositive("clients_waiting_for_memory", "evicted_clients");
  }

  /**
   * The smaller write must not be queued for memory, because it would then wait until one of the
   * stalled writers timed out.
   */
  @ParameterizedTest
  @CsvSource({"1, 12000000, 500000", "8, 8000000, 0", "40, 2000000, 100000"})
  @Nightly
  void writersThatHoldMemory_doNotHoldUpASmallerWrite(int writers, int length, int sent)
      throws IOException {
    start(128, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru");
    fill(22);
    beginWrites(false, writers, length, sent);
    await().until(() -> info("mem_clients_normal") > length);
    assertThat(client.set("small", "x".repeat(100_000))).isEqualTo("OK");
    assertThat(info("evicted_clients")).isZero();
  }

  @Test
  void idleClientThatHoldsMostOfTheMemory_isClosedWhenAWriteNeedsIt() throws IOException {
    start(128, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru", "--work-memory", "20mb");
    fill(22);
    String name = "x".repeat(20_000);
    attack(port, 1, send(LOGIN + repeat(840, i -> resp("WATCH", i + name))));
    // Stay below 17.5 MB, at which the client would be evicted even if nothing else needed the
    // memory.
    await().until(() -> info("mem_clients_normal") > 16 * MB);
    assertThat(info("evicted_clients")).isZero();
    assertThat(client.set("large", "x".repeat(3 * MB))).isEqualTo("OK");
    assertThat(info("evicted_clients")).isOne();
  }

  @Test
  void largeWritesAtOnce() throws IOException {
    startMostlyFull();
    String text = "x".repeat(5 * MB);
    attack(port, 15, send(LOGIN + resp("EVENT.APPEND", "e", text) + "QUIT\r\n"));
    String body = "{\"data\":\"" + text + "\"}";
    String head = HEAD + PASSWORD + "Connection: close\r\nContent-Length: " + body.length();
    attack(httpPort, 8, send("POST /streams/e" + head + "\r\n\r\n" + body));
    List<String> responses = awaitResponses();
    assertThat(command("EVENT.APPEND e last"))
        .as("the version and the position after the responses %s", responses)
        .isEqualTo(List.of(23L, 23L));
  }

  @Test
  @Nightly
  void grpcMessagesThatNeverEnd_orInflate() throws IOException {
    startMostlyFull();
    byte[] incomplete = message(false, 16 * MB, new byte[16 * MB - 1]);
    attack(
        httpPort,
        6,
        socket -> {
          RawHttp2 http2 = new RawHttp2(socket, MB);
          http2.sync();
          http2.data(call(http2, "/eventstore.EventStore/Append", "identity"), incomplete, MB);
          http2.sync();
        });
    attack(httpPort, 1, calls("AppendMany", 5, compressedField(15, 16 * MB)));
    awaitPositive("evicted_clients");
  }

  @Test
  @Nightly
  void bodiesInPiecesOfOneByte() throws IOException {
    startMostlyFull();
    attack(httpPort, 3, framesOfOneByte());
    String head = "PUT /cache/a" + HEAD + PASSWORD + "Transfer-Encoding: chunked\r\n\r\n";
    beginWrites(true, 50, MB, 240_000);
    attack(
        httpPort,
        50,
        send(head + "8000\r\n" + "x".repeat(0x8000) + "\r\n" + "1\r\nx\r\n".repeat(40_000)));
    awaitPositive("evicted_clients");
  }
}
