package io.hydrion.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.StoreServers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The test acts as a primary that sends writes that fail on its replica. The replica's clock is
 * frozen.
 */
class DivergenceTest extends StoreServers {
  private static final String ID = "0123456789012345678901234567890123456789";
  private static final String EMPTY_COPY =
      "+FULLRESYNC " + ID + " 0\r\n$18\r\nREDIS0011\377\0\0\0\0\0\0\0\0";
  private static final int AWAIT_TIMEOUT_MILLIS = 60_000;

  private ServerSocket primary;
  private Socket link;
  private HydrionClient replica;

  @BeforeEach
  void listen() throws IOException {
    primary = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    primary.setSoTimeout(AWAIT_TIMEOUT_MILLIS);
  }

  @AfterEach
  void close() throws IOException {
    primary.close();
    link.close();
  }

  private void follow(String directive) throws IOException {
    replica = start("replica", directive, "replicaof 127.0.0.1 " + primary.getLocalPort()).client();
    fullSync();
  }

  /**
   * Accepts the replica's next connection, sends it an empty full sync, and returns its PSYNC
   * command.
   */
  private String fullSync() throws IOException {
    if (link != null) {
      link.close();
    }
    link = primary.accept();
    link.setSoTimeout(AWAIT_TIMEOUT_MILLIS);
    String request;
    while (!(request = receive()).startsWith("PSYNC")) {
      link.getOutputStream().write("+OK\r\n".getBytes(ISO_8859_1));
    }
    link.getOutputStream().write(EMPTY_COPY.getBytes(ISO_8859_1));
    assertThat(receive()).isEqualTo("REPLCONF ACK 0");
    return request;
  }

  /**
   * Reads the replica's next command, or returns an empty string if the replica has disconnected.
   */
  private String receive() throws IOException {
    String count = line();
    StringBuilder words = new StringBuilder();
    for (int i = count.isEmpty() ? 0 : Integer.parseInt(count.substring(1)); i > 0; i--) {
      line();
      words.append(line()).append(' ');
    }
    return words.toString().strip();
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (int b; (b = link.getInputStream().read()) >= 0 && b != '\n'; ) {
      line.append((char) b);
    }
    return line.toString().strip();
  }

  /**
   * Sends commands to the replica, followed by REPLCONF GETACK, and returns its acknowledgement.
   */
  private String replicate(String commands) throws IOException {
    link.getOutputStream().write(encode(commands + "; REPLCONF GETACK *"));
    return receive();
  }

  private static byte[] encode(String commands) {
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    for (String command : commands.split("; ", -1)) {
      stream.writeBytes(RawSocket.encode(command.split(" ", -1)));
    }
    return stream.toByteArray();
  }

  /** Waits until the replica backs off before reconnecting, and returns the length of the delay. */
  private long awaitPause(LogLines log, int count) {
    await().until(() -> pauses(log).size() == count);
    await().until(() -> String.valueOf(run(replica, "ROLE")).contains("connect,"));
    return pauses(log).getLast();
  }

  private static List<Long> pauses(LogLines log) {
    return log.lines().stream()
        .filter(line -> line.contains("asks for a full sync in"))
        .map(line -> Long.valueOf(line.replaceAll(".* in (\\d+) ms.*", "$1")))
        .toList();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SET a x; INCR a",
        "SET a x; MULTI; LPUSH a 1; SET b 1; EXEC",
        "JSON.SET a $ [1]; JSON.SET a $[5] 2",
        "GRAPH.QUERY a b",
        "MULTI; SET a; EXEC"
      })
  void failedWrite_isNotAcknowledged_butShown_andRepaired(String commands) throws IOException {
    try (LogLines log = new LogLines(PrimaryLink.class.getName())) {
      follow("replica-read-only yes");
      assertThat(replicate(commands + "; SET later 1")).isEmpty();
      long pause = awaitPause(log, 1);
      check(replica, "EXISTS later", 0L);
      assertThat(KeptServers.info(replica, "master_link_status")).isEqualTo("down");
      assertThat(KeptServers.info(replica, "unexpected_error_replies")).isEqualTo("1");
      assertThat(run(replica, "INFO.WARNINGS")).asString().contains("replica-diverged");

      clock.advanceMillis(pause);
      assertThat(fullSync()).doesNotContain(ID);
      check(replica, "DBSIZE", 0L);
      assertThat(run(replica, "INFO.WARNINGS"))
          .asString()
          .contains("replica-resynced")
          .doesNotContain("replica-diverged");
    }
  }

  @Test
  @Integration
  void fullSyncs_getRarer_untilOneLasts() throws IOException {
    try (LogLines log = new LogLines(PrimaryLink.class.getName())) {
      follow("repl-timeout 3600");
      for (int i = 1; i <= 9; i++) {
        assertThat(replicate("NOTHING")).isEmpty();
        clock.advanceMillis(awaitPause(log, i));
        fullSync();
      }
      clock.advanceMillis(60_000);
      assertThat(receive()).isEqualTo("REPLCONF ACK 0");
      assertThat(replicate("NOTHING")).isEmpty();
      awaitPause(log, 10);
      assertThat(pauses(log))
          .containsExactly(
              50L, 1000L, 2000L, 4000L, 8000L, 16_000L, 32_000L, 60_000L, 60_000L, 50L);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "replica-read-only no, SET a x; INCR a, 1",
    "rdb-skip-unknown-types yes, GRAPH.QUERY a b, 1",
    "replica-read-only yes, BF.RESERVE f 0.01 1 NONSCALING; BF.MADD f a b c; BF.ADD f d, 0"
  })
  void errorThatIsToBeExpected_keepsTheLink(String directive, String commands, String errors)
      throws IOException {
    follow(directive);
    assertThat(replicate(commands + "; SET later 1")).matches("REPLCONF ACK [1-9].*");
    check(replica, "EXISTS later", 1L);
    assertThat(KeptServers.info(replica, "unexpected_error_replies")).isEqualTo(errors);
  }

  @Test
  void limitsOfClients_doNotApplyToThePrimary() throws IOException {
    follow("client-query-buffer-limit 1mb");
    check(replica, "CONFIG SET proto-max-bulk-len 1mb", "OK");
    String appends = ("APPEND a " + "x".repeat(50_000) + "; ").repeat(60);
    String large = "SET b " + "x".repeat(2_000_000);
    assertThat(replicate("MULTI; " + appends + "EXEC; " + large)).startsWith("REPLCONF ACK");
    await().until(() -> Long.valueOf(2_000_000).equals(run(replica, "STRLEN b")));
    check(replica, "STRLEN a", 3_000_000L);
  }

  /** Sends commands in the form in which Redis's modules replicate them. */
  @Test
  void writesOfRedisModules_areAcknowledged_andLoadFromTheLog() throws IOException {
    String commands =
        """
        FT.DICTADD d a b; _FT.DICTADD d c; MULTI; FT.DICTDEL d a; _FT.DICTDEL d b; EXEC; \
        _FT._CREATEIFNX i ON JSON INDEXALL ENABLE SCHEMA $.v AS v NUMERIC; \
        JSON.SET j $ {"v":[1.5]} FPHA FP16; TS.ADD s 1 nan; TS.CREATE t; \
        TS.CREATERULE s t AGGREGATION countall 10; TS.MADD s 2 NaN s 10 1\
        """;
    follow("replica-read-only yes");
    assertThat(replicate(commands)).startsWith("REPLCONF ACK");
    Path log = Files.createDirectory(directory.resolve("loaded")).resolve("appendonly.aof");
    Files.write(log, encode(commands));
    HydrionClient loaded = start("loaded", "appendonly yes").client();
    for (HydrionClient client : List.of(replica, loaded)) {
      check(client, "FT.SEARCH i @v:[1,2] NOCONTENT", List.of(1L, "j"));
      check(client, "TS.GET t", List.of(0L, "1"));
      check(client, "FT.DICTDUMP d", List.of("c"));
    }

    check(loaded, "JSON.SET j $ 1 FPHA FP8", "-ERR syntax error");
  }
}
