package io.hydrion.module.event.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespReader;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the BLOCK option of EVENT.READ and EVENT.READALL. */
class BlockingEventReadsTest {
  @TempDir Path directory;
  private Hydrion server;
  private RawSocket admin;
  private RawSocket reader;

  @BeforeEach
  void start() throws IOException {
    server =
        Hydrion.start(
            Config.builder()
                .port(0)
                .bind("127.0.0.1")
                .set("dir", directory.toString())
                .set("save", "")
                .set("events-durability", "async")
                .build());
    admin = new RawSocket(server.port());
    reader = new RawSocket(server.port());
  }

  @AfterEach
  void stop() throws IOException {
    admin.close();
    reader.close();
    server.close();
  }

  private static String reply(RawSocket from) throws IOException {
    byte[] bytes = Bytes.of(from.reply(20_000));
    return String.valueOf(CommandTest.plain(new RespReader(bytes, bytes.length).next()));
  }

  private static String call(RawSocket client, String command) throws IOException {
    client.send(command.split(" "));
    return reply(client);
  }

  private void awaitBlocked(int clients) {
    await()
        .pollInterval(Duration.ofMillis(1))
        .until(() -> call(admin, "INFO clients").contains("blocked_clients:" + clients));
  }

  private void block(String command) throws IOException {
    reader.send(command.split(" "));
    awaitBlocked(1);
  }

  @Test
  void read_behindPipelinedAppends_findsThoseThatWereAllowed() throws IOException {
    call(admin, "ACL SETUSER u on nopass +@all ~a");
    call(reader, "AUTH u any");
    reader.send(
        Bytes.of(
            """
            EVENT.APPEND a one
            EVENT.APPEND a two NX
            EVENT.APPEND b three
            EVENT.APPEND a four VERSION 1
            EVENT.APPEND a five ID
            EVENT.READ a FROM 1 BLOCK 0
            """));
    assertThat(reply(reader)).isEqualTo("[0, 0]");
    assertThat(reply(reader)).startsWith("-STREAMEXISTS");
    assertThat(reply(reader)).startsWith("-NOPERM");
    assertThat(reply(reader)).isEqualTo("[1, 1]");
    assertThat(reply(reader)).isEqualTo("-ERR syntax error");
    assertThat(reply(reader)).contains("four");
    assertThat(call(admin, "INFO commandstats"))
        .containsPattern("event.append:calls=4,.*rejected_calls=1,failed_calls=2");
  }

  @Test
  void read_waitsOnlyForItsOwnEvents_andHoldsBackThePipeline() throws IOException {
    call(admin, "EVENT.APPEND a old TYPE t");
    assertThat(call(reader, "EVENT.READ a BLOCK 0")).contains("old");
    block("EVENT.READ a FROM $ TYPE t BLOCK 0");
    reader.send("PING");
    for (String other :
        List.of(
            "RPUSH a x",
            "FLUSHALL",
            "EVENT.APPEND b x TYPE t",
            "EVENT.APPEND a x",
            "EVENT.DELETE a")) {
      call(admin, other);
    }
    call(admin, "EVENT.APPEND a new TYPE t");
    assertThat(reply(reader)).contains("version, 2").endsWith("data, new]]");
    assertThat(reply(reader)).contains("PONG");

    block("EVENT.READALL FROM $ PREFIX order- BLOCK 0 WITHCHECKPOINT");
    call(admin, "EVENT.APPEND other x");
    call(admin, "EVENT.APPEND order-1 y");
    assertThat(reply(reader)).doesNotContain("other").endsWith("data, y], [checkpoint, 7]]");
  }

  @Test
  void timeout_saysWhereToContinue() throws IOException {
    call(admin, "EVENT.APPEND a x EVENT y");
    assertThat(call(reader, "EVENT.READ a FROM 2 BLOCK 1")).isEqualTo("[]");
    assertThat(call(reader, "EVENT.READ a FROM $ BLOCK 1 WITHCHECKPOINT"))
        .isEqualTo("[[checkpoint, 2]]");
    assertThat(call(reader, "EVENT.READALL TYPE t BLOCK 1")).isEqualTo("[[checkpoint, 2]]");
    assertThat(call(reader, "EVENT.READALL BLOCK -1")).contains("timeout is negative");
    assertThat(call(reader, "EVENT.READALL BLOCK 1 REV")).contains("cannot go backward");
    assertThat(call(reader, "EVENT.READALL CLUSTER BLOCK 1")).contains("not a cluster");
  }

  @Test
  void filteredRead_scansMoreThanOnePage() throws IOException {
    call(admin, "EVENT.APPEND a x" + " EVENT x".repeat(9999));
    call(admin, "EVENT.APPEND a x" + " EVENT x".repeat(9999) + " TYPE t");
    assertThat(call(reader, "EVENT.READALL TYPE t BLOCK 0")).contains("version, 19999");
  }

  @Test
  void wait_endsByUnblock_demotion_andDisconnection() throws IOException {
    String id = call(reader, "CLIENT ID");
    block("EVENT.READ a BLOCK 0");
    assertThat(call(admin, "CLIENT UNBLOCK " + id)).isEqualTo("1");
    assertThat(reply(reader)).isEqualTo("[]");
    block("EVENT.READALL BLOCK 0");
    call(admin, "CLIENT UNBLOCK " + id + " ERROR");
    assertThat(reply(reader)).contains("UNBLOCKED");
    block("EVENT.READ a BLOCK 0");
    call(admin, "REPLICAOF 127.0.0.1 " + TestPorts.free());
    assertThat(reply(reader)).contains("UNBLOCKED");
    block("EVENT.READ a BLOCK 0");
    reader.close();
    awaitBlocked(0);
  }

  @Test
  void commandsBehindTheRead_ofAClientThatLeavesAtOnce_doNotRun() throws IOException {
    for (int i = 0; i < 20; i++) {
      try (RawSocket leaving = new RawSocket(server.port())) {
        leaving.send(Bytes.of("EVENT.READ a BLOCK 0\r\nINCR n\r\n"));
        leaving.awaitClose();
      }
    }
    assertThat(call(admin, "EXISTS n")).isEqualTo("0");
    awaitBlocked(0);
  }

  @Test
  void permissions_areCheckedAgainAfterTheWait() throws IOException {
    for (String read : List.of("EVENT.READ a", "EVENT.READALL")) {
      call(admin, "ACL SETUSER u on nopass +@all allkeys");
      call(reader, "AUTH u any");
      block(read + " FROM $ BLOCK 0");
      call(admin, "ACL SETUSER u resetkeys ~b");
      call(admin, "EVENT.APPEND a secret");
      assertThat(reply(reader)).contains("NOPERM");
    }
  }

  @Test
  void restrictedUser_readsAndListsOnlyItsPrefix() throws IOException {
    call(admin, "ACL SETUSER u on nopass +@all ~order-*");
    call(reader, "AUTH u any");
    assertThat(call(reader, "EVENT.READALL PREFIX order BLOCK 0")).contains("NOPERM");
    block("EVENT.READALL PREFIX order- BLOCK 0");
    call(admin, "EVENT.APPEND secret x");
    call(admin, "EVENT.APPEND order-1 x");
    assertThat(reply(reader)).contains("order-1").doesNotContain("secret");
    assertThat(call(reader, "EVENT.SCAN 0")).isEqualTo("[0, [order-1]]");
    assertThat(call(reader, "EVENT.SCAN 0 PREFIX s")).isEqualTo("[0, []]");
    assertThat(call(reader, "EVENT.SCAN 0 PREFIX s COUNT 1"))
        .as("the cursor reveals no hidden name")
        .isEqualTo(call(reader, "EVENT.SCAN 0 PREFIX x COUNT 1"));
  }

  @Test
  void append_thatRacesWithTheRead_wakesIt() throws IOException {
    for (int i = 0; i < 300; i++) {
      reader.send(
          ((i % 2 == 0 ? "EVENT.READ a" : "EVENT.READALL PREFIX a") + " BLOCK 0 FROM " + i)
              .split(" "));
      call(admin, "EVENT.APPEND a x");
      assertThat(reply(reader)).contains("version, " + i + ",");
    }
  }
}
