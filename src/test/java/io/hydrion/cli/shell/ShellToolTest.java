package io.hydrion.cli.shell;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cli.Main;
import io.hydrion.cli.ShellTool;
import io.hydrion.config.Config;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.UnixPrintStream;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code hydrion cli} without a terminal. */
@Timeout(120)
class ShellToolTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  @TempDir Path directory;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();
  private final List<ServerSocket> impostors = new ArrayList<>();
  private Hydrion server;

  @BeforeEach
  void start() {
    server = Hydrion.start(Config.builder().port(0).set("dir", directory.toString()).build());
  }

  @AfterEach
  void stop() throws IOException {
    server.close();
    for (ServerSocket each : impostors) {
      each.close();
    }
  }

  private int run(int port, OutputStream to, String input, String... arguments) {
    out.reset();
    err.reset();
    List<String> all = new ArrayList<>(List.of("-p", "" + port));
    all.addAll(List.of(arguments));
    return Main.run(
        new ShellTool(
            new UnixPrintStream(to),
            new UnixPrintStream(err),
            new ByteArrayInputStream(input.getBytes(ISO_8859_1))),
        all);
  }

  private int run(String input, String... arguments) {
    return run(server.port(), out, input, arguments);
  }

  @Test
  void host_isNamedAsForRedisCli() {
    assertThat(run("", "-n", "0", "-h", "127.0.0.1", "MSET", "k", "-h", "l", "1")).isZero();
    assertThat(server.client().get("k")).isEqualTo("-h");
  }

  @Test
  void scan_listsTheMatchingKeysOfAllPages() {
    for (int i = 0; i < 300; i++) {
      server.client().call("MSET", "é:" + i, "1", "other:" + i, "1");
    }
    assertThat(run("", "--scan", "--pattern", "é:*", "--count", "7")).isZero();
    assertThat(out().lines())
        .hasSize(300)
        .doesNotHaveDuplicates()
        .allMatch(key -> key.startsWith("é:"));
    assertThat(run("", "--scan", "--count", "0")).isOne();
    assertThat(err()).contains("ERR syntax error");
    assertThat(run("", "--scan", "PING")).isNotZero();
    assertThat(run("", "--pattern", "a", "PING")).isNotZero();
  }

  @Test
  void bigkeys_namesTheBiggestKeyOfEachType() {
    run("MSET a 1 \"b\\n\" 123\nHSET h a 1 b 2\nHSET g a 1\nJSON.SET j $ 1\n");
    assertThat(run("", "--bigkeys")).isZero();
    assertThat(out())
        .contains("Sampled 5 keys", "Biggest string found \"b\\n\" has 3 bytes")
        .contains("Biggest   hash found \"h\" has 2 fields", "Biggest ReJSON-RL found \"j\"")
        .contains("2 strings with 4 bytes (40.00% of keys, avg size 2.00)");
  }

  @Test
  void latency_printsOneLine_unlessTheOutputIsATerminal() {
    assertThat(run("", "--latency", "-i", "0.05")).isZero();
    assertThat(out()).matches("\\d+ \\d+ \\d+\\.\\d\\d [1-9]\\d*\n");
  }

  @Test
  void argumentThatWasNoText_isRefused() {
    assertThat(run("", "SET", "k", "\ufffd")).isOne();
    assertThat(server.client().get("k")).isNull();
  }

  @Test
  void outputThatCannotBeWritten_isAnError() throws IOException {
    OutputStream closed = OutputStream.nullOutputStream();
    closed.close();
    assertThat(run(server.port(), closed, "", "PING")).isOne();
  }

  private String out() {
    return out.toString(UTF_8);
  }

  private String err() {
    return err.toString(UTF_8);
  }

  /**
   * Starts a fake server that maps the text of each command to a reply with the given function. A
   * null reply closes the connection.
   */
  private int impostor(UnaryOperator<String> replies) throws IOException {
    ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    impostors.add(listener);
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              while (!listener.isClosed()) {
                try (Socket client = listener.accept()) {
                  answer(client, replies);
                } catch (IOException e) {
                  // The client has disconnected, or the test has ended.
                }
              }
            });
    return listener.getLocalPort();
  }

  private static void answer(Socket client, UnaryOperator<String> replies) throws IOException {
    var lines = new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8));
    for (String header; (header = lines.readLine()) != null; ) {
      List<String> words = new ArrayList<>();
      for (int left = Integer.parseInt(header.substring(1)); left > 0; left--) {
        var _ = lines.readLine();
        words.add(lines.readLine());
      }
      String reply = replies.apply(String.join(" ", words));
      if (reply == null) {
        return;
      }
      client.getOutputStream().write(reply.getBytes(UTF_8));
    }
  }

  @Test
  void oneCommand_printsRawValues_andItsArgumentsAreNoOptions() {
    assertThat(run("", "RPUSH", "l", "-p", "größe", "--help", "@file", "")).isZero();
    assertThat(run("", "LRANGE", "l", "0", "-1")).isZero();
    assertThat(out()).isEqualTo("-p\ngröße\n--help\n@file\n\n");
    assertThat(run("", "GET", "l")).isOne();
    assertThat(out()).isEmpty();
    assertThat(err()).startsWith("(error) WRONGTYPE");
  }

  @Test
  void largeBinaryValue_goesInAndOutUnchanged() {
    String value = "\0\r\n\377".repeat(500_000);
    assertThat(run(value, "-x", "SET", "k")).isZero();
    assertThat(run("", "GET", "k")).isZero();
    assertThat(out.toByteArray()).isEqualTo((value + "\n").getBytes(ISO_8859_1));
  }

  @Test
  void pipedLines_allRun_andAnErrorSetsTheStatus() {
    String lines =
        "SET a \"x y\\x21\"\n\nSET 'open\nHELLO 3\nCLIENT REPLY OFF\nUNSUBSCRIBE b c\nGET a";
    assertThat(run(lines)).isOne();
    assertThat(out()).isEqualTo("OK\nunsubscribe\nb\n0\nunsubscribe\nc\n0\nx y!\n");
    assertThat(err().lines()).hasSize(3);
  }

  @Test
  void pipedLines_endOnlyAtALineFeed() {
    assertThat(run("SET a \"x\rFLUSHALL\ry\"\r\nGET a\r\n")).isZero();
    assertThat(out()).isEqualTo("OK\nx\rFLUSHALL\ry\n");
  }

  @Test
  void forPeople_repliesAreNumberedAndEscaped() {
    run("MULTI\nSET k \"\\x1b[2J\"\nMGET k none\nINCR n\nKEYS x\nINCR k\nEXEC", "--no-raw");
    assertThat(out())
        .endsWith(
            """
            1) OK
            2) 1) "\\x1b[2J"
               2) (nil)
            3) (integer) 1
            4) (empty array)
            5) (error) ERR value is not an integer or out of range
            """);
    run("", "--no-raw", "ECHO", "\"größe\"");
    assertThat(out()).isEqualTo("\"\\\"größe\\\"\"\n");
    run("", "--no-raw", "INFO", "cluster");
    assertThat(out()).startsWith("# Cluster\ncluster_enabled:0\n");
  }

  @Test
  void numbersOfAllTypes_areAlignedRight() {
    server.client().call("TABLE.CREATE t SCHEMA 2 small I16 large NUMERIC(30,1)".split(" "));
    server.client().call("TABLE.INSERT t ROWS 1 1 2".split(" "));
    run("TABLE.QUERY 1 t", "--no-raw");
    assertThat(out()).contains("│     1 │   2.0 │");
  }

  @Test
  void queryResults_areTables() {
    server.client().call("TABLE.CREATE t SCHEMA 2 id I64 city TEXT NULL".split(" "));
    server.client().call("TABLE.INSERT t NULL - ROWS 3 1 東京都 200 - 3 a\nb".split(" "));
    run("TABLE.QUERY 1 t SORTBY 1 id", "--no-raw");
    assertThat(out())
        .isEqualTo(
            """
            ┌─────┬────────┐
            │  id │ city   │
            ├─────┼────────┤
            │   1 │ 東京都 │
            │   3 │ "a\\nb" │
            │ 200 │ NULL   │
            └─────┴────────┘
            3 rows
            """);
    run("TABLE.QUERY 1 t WITHCURSOR COUNT 1", "--no-raw");
    assertThat(out()).containsPattern("┘\n1 row\ncursor [1-9]");
    run("TABLE.QUERY 1 t LIMIT 0 2 FORMAT COLUMNS", "--no-raw");
    assertThat(out()).startsWith("1) 1) \"id\"");
  }

  @Test
  void loginAndDatabase_outliveTheConnection() {
    server.client().call("ACL SETUSER ann on >wörd ~* +@all".split(" "));
    server.client().call("CONFIG", "SET", "requirepass", "other");
    assertThat(run("", "-a", "wrong", "PING")).isOne();
    assertThat(err()).contains("WRONGPASS");
    assertThat(run("", "--user", "ann", "-a", "wörd", "-n", "3", "SET", "k", "v")).isZero();
    for (String login : List.of("AUTH", "HELLO 2 SETNAME auth AUTH")) {
      assertThat(run(login + " ann \"w\\xc3\\xb6rd\"\nSELECT 3\nQUIT\nACL WHOAMI\nGET k")).isZero();
      assertThat(out()).endsWith("ann\nv\n");
    }
  }

  @Test
  void redirects_areFollowed_withTheLogin() throws IOException {
    server.client().call("CONFIG", "SET", "requirepass", "word");
    List<String> asked = new CopyOnWriteArrayList<>();
    int second =
        impostor(
            request -> {
              asked.add(request);
              return request.startsWith("A") ? "+OK\r\n" : "-MOVED 1 :" + server.port() + "\r\n";
            });
    int first =
        impostor(r -> r.startsWith("A") ? "+OK\r\n" : "-ASK 1 127.0.0.1:" + second + "\r\n");
    assertThat(run(first, out, "INCR n\nINCR n", "-a", "word")).isZero();
    assertThat(out()).isEqualTo("1\n2\n");
    assertThat(asked).containsExactly("AUTH word", "ASKING", "INCR n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"MULTI", "WATCH w"})
  void commandOfATransaction_neverRunsOutsideOfIt(String begin) throws IOException {
    String moved = "-MOVED 1 127.0.0.1:" + server.port() + "\r\n";
    int port = impostor(request -> request.equals(begin) ? "+OK\r\n" : moved);
    assertThat(run(port, out, begin + "\nSET k v")).isOne();
    assertThat(err()).contains("MOVED");
    assertThat(server.client().call("EXISTS", "k")).isEqualTo(0L);
  }

  @Test
  void lostConnection_endsTheInput() throws IOException {
    int port = impostor(request -> request.equals("PING") ? "+PONG\r\n" : null);
    assertThat(run(port, out, "PING\nINCR n\nPING")).isOne();
    assertThat(out()).isEqualTo("PONG\n");
    assertThat(err()).contains("closed the connection");
    assertThat(run(port, out, "", "SHUTDOWN")).isZero();
  }

  @Test
  void hostileReplies_endInAnError_orAreHarmless() throws IOException {
    for (String reply :
        List.of(
            "*1\r\n".repeat(100_000),
            "$2147483648\r\n",
            "$-7\r\n",
            ":x\r\n",
            "%1\r\n",
            "HTTP/1.1 400 Bad Request\r\n",
            "-MOVED 1 :99999\r\n",
            "-ERR \033[2J\r\n")) {
      assertThat(run(impostor(request -> reply), out, "PING", "--no-raw")).as(reply).isOne();
      assertThat(err()).startsWith("(error) ").doesNotContain("\033");
    }
    int[] port = new int[1];
    port[0] = impostor(request -> "-MOVED 1 :" + port[0] + "\r\n");
    assertThat(run(port[0], out, "PING")).isOne();

    String ragged = "*3\r\n*1\r\n+a\033\r\n*1\r\n+I64\r\n*1\r\n*2\r\n:1\r\n:2\r\n";
    assertThat(run(impostor(request -> ragged), out, "TABLE.QUERY", "--no-raw")).isZero();
    assertThat(out()).startsWith("1) 1) a?\n");
  }

  @ParameterizedTest
  @CsvSource({
    "SUBSCRIBE c, subscribe, PUBLISH c news",
    "PSUBSCRIBE *, psubscribe, PUBLISH c news",
    "EVENT.SUBSCRIBE s, subscribe, EVENT.APPEND s news",
    "MONITOR, OK, SET k news"
  })
  void messages_arePrinted_untilTheServerGoes(String command, String confirmation, String cause) {
    CompletableFuture<Integer> status = CompletableFuture.supplyAsync(() -> run(command));
    await().atMost(AWAIT_TIMEOUT).until(() -> out().contains(confirmation));
    server.client().call(cause.split(" "));
    await().atMost(AWAIT_TIMEOUT).until(() -> out().contains("news"));
    server.close();
    assertThat(status.join()).isOne();
  }

  @Test
  void subscription_ends_whenNobodyReads() throws IOException {
    OutputStream closed = OutputStream.nullOutputStream();
    closed.close();
    assertThat(run(server.port(), closed, "SUBSCRIBE c")).isZero();
  }

  @Test
  @Integration
  void tls_checksBothSides() throws Exception {
    TestAuthority ours = new TestAuthority(directory.resolve("ours"));
    int port = TestPorts.free();
    Config.Builder config = Config.builder().port(0);
    ours.directives(port).forEach(config::set);
    server.close();
    server = Hydrion.start(config.build());
    String trust = "--cacert=" + ours.file("ca.crt");
    String certificate = "--cert=" + ours.file("alice.crt");
    String key = "--key=" + ours.file("alice.key");
    assertThat(run(port, out, "PING", "--tls", trust, certificate, key)).isZero();
    assertThat(out()).isEqualTo("PONG\n");
    assertThat(run(port, out, "PING", "--tls", certificate, key)).isOne();
    assertThat(run(port, out, "PING", "--tls", trust)).isOne();
  }

  @Test
  void csv_quotesStrings_andFlattensArrays() {
    String lines = "MULTI\nSET k \"a,\\\"\\xff\"\nMGET k none\nINCR n\nINCR k\nEXEC";

    assertThat(run(lines, "-c", "-e", "--csv")).isZero();

    assertThat(out())
        .endsWith(
"""
"QUEUED"
"OK","a,\\"\\xff",NULL,1,ERROR,"ERR value is not an integer or out of range"
""");
  }

  @Test
  void csv_hasALineForAnErrorToo() {
    assertThat(run("EXEC\nPING", "--csv")).isOne();
    assertThat(out()).isEqualTo("ERROR,\"ERR EXEC without MULTI\"\n\"PONG\"\n");
  }

  @Test
  void pipe_sendsLinesAndResp_withTheLoginAndTheDatabase() {
    server.client().call("CONFIG", "SET", "requirepass", "word");
    String input = "INCR n\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n".repeat(5000) + "INCR n";

    assertThat(run(input, "-a", "word", "-n", "3", "--pipe")).isZero();

    assertThat(out()).isEqualTo("errors: 0, replies: 10001\n");
    run("GET n", "-a", "word", "-n", "3");
    assertThat(out()).isEqualTo("10001\n");
  }

  @Test
  void pipe_reportsErrors_andALostConnection() {
    assertThat(run("SET k v\nINCR k\nGET k\n", "--pipe")).isOne();
    assertThat(out()).isEqualTo("errors: 1, replies: 3\n");
    assertThat(err()).contains("not an integer");

    assertThat(run("QUIT\nPING\n", "--pipe")).isOne();
    assertThat(run("", "--pipe", "PING")).isOne();
  }

  @Test
  @Integration
  void pipe_withAnIncompleteCommand_timesOut() {
    assertThat(run("*2\r\n$3\r\nGET\r\n$1000\r\n", "--pipe", "--pipe-timeout", "1")).isOne();
    assertThat(err()).contains("no reply for 1 s");
  }
}
