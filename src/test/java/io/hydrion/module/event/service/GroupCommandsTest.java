package io.hydrion.module.event.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespReader;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands of consumer groups: their replies, blocking and permissions. */
class GroupCommandsTest {
  @TempDir Path directory;
  private Hydrion server;
  private RawSocket admin;
  private RawSocket worker;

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
    worker = new RawSocket(server.port());
  }

  @AfterEach
  void stop() throws IOException {
    admin.close();
    worker.close();
    server.close();
  }

  private static String reply(RawSocket from) throws IOException {
    byte[] bytes = Bytes.of(from.reply(20_000));
    Object reply = new RespReader(bytes, bytes.length).next();
    return reply instanceof RespReader.ReplyError error
        ? error.message()
        : String.valueOf(CommandTest.plain(reply));
  }

  private static String call(RawSocket client, String command) throws IOException {
    client.send(command.split(" "));
    return reply(client);
  }

  private String run(String command) throws IOException {
    return call(admin, command);
  }

  private void awaitInfo(String text) {
    await()
        .pollInterval(Duration.ofMillis(1))
        .until(() -> run("INFO clients stats").contains(text));
  }

  /** Returns the reply of a blocked worker after another client's commands. */
  private String wokenBy(String... commands) throws IOException {
    worker.send("EVENT.READGROUP g w COUNT 1 BLOCK 0".split(" "));
    awaitInfo("blocked_clients:1");
    for (String command : commands) {
      run(command);
    }
    return reply(worker);
  }

  @Test
  void blockedWorker_isWokenByAllThatFreesAnEvent() throws IOException {
    run("EVENT.GROUP CREATE g PREFIX a TIMEOUT 600000");
    assertThat(run("EVENT.READGROUP g w BLOCK 1")).isEqualTo("[]");
    assertThat(wokenBy("EVENT.APPEND a x TYPE t ID i METADATA m EVENT y"))
        .matches("\\[\\[1, a, 0, t, x, i, m, \\d+, 1]]");
    assertThat(wokenBy("EVENT.ACK g w 1")).startsWith("[[2, a, 1");
    assertThat(wokenBy("EVENT.NACK g w 2 DELAY 600000", "EVENT.NACK g w 2")).endsWith(" 2]]");
    assertThat(wokenBy("EVENT.NACK g w 2 DELAY 30")).endsWith(" 3]]");
    assertThat(wokenBy("EVENT.NACK g w 2 PARK", "EVENT.GROUP REPLAY g 2")).endsWith(" 1]]");
    assertThat(run("EVENT.EXTEND g w 1 2")).isEqualTo("1");
    assertThat(wokenBy("EVENT.GROUP ALTER g TIMEOUT 1")).endsWith(" 2]]");
    run("EVENT.GROUP ALTER g MAXDELIVERIES 3 TIMEOUT 600000");
    assertThat(run("EVENT.GROUP INFO g"))
        .contains("timeout, 600000, max-deliveries, 3, position, 2");
    assertThat(wokenBy("EVENT.GROUP SETID g 0")).startsWith("[[1, a, 0");
    assertThat(wokenBy("EVENT.GROUP DESTROY g")).startsWith("NOGROUP");
    run("EVENT.GROUP CREATE g STREAM a FROM 1 TIMEOUT 30");
    run("EVENT.READGROUP g crashed");
    assertThat(run("EVENT.READGROUP g w BLOCK 0")).startsWith("[[2, a, 1").endsWith(" 2]]");
    assertThat(run("EVENT.ACK g crashed 2")).isEqualTo("0");
  }

  @Test
  void group_outlastsFlushAllAndARestart_andWorksOnAFullServer() throws IOException {
    run("EVENT.APPEND a old");
    run("EVENT.GROUP CREATE g FROM $");
    run("EVENT.APPEND a x EVENT y EVENT z");
    run("EVENT.READGROUP g w COUNT 2");
    run("FLUSHALL");
    stop();
    start();
    run("CONFIG SET maxmemory 1 maxmemory-policy noeviction");
    assertThat(run("EVENT.GROUP PENDING g FROM 3"))
        .matches(
            "\\[\\[position, 3, stream, a, version, 2, consumer, w, idle, \\d+, deliveries, 1]]");
    assertThat(run("EVENT.ACK g w 2 3 3 4")).isEqualTo("2");
    assertThat(run("EVENT.READGROUP g w")).contains("z");
  }

  @Test
  void lag_forgetsEventsThatAPurgeHasDropped() throws IOException {
    run("EVENT.GROUP CREATE g");
    run("EVENT.APPEND a x EVENT y");
    assertThat(run("EVENT.GROUP INFO g")).contains("lag, 2");
    run("EVENT.DELETE a");
    assertThat(run("DISK.PURGE")).isEqualTo("OK");
    assertThat(run("EVENT.READGROUP g w")).isEqualTo("[]");
    assertThat(run("EVENT.GROUP INFO g")).contains("lag, 0");
  }

  @Test
  void permissions_coverTheNameAndAllStreamsOfAGroup() throws IOException {
    run("ACL SETUSER u on nopass +@all ~g* %R~order-* %R~one");
    call(worker, "AUTH u any");
    for (String scope : List.of("", " PREFIX order", " PREFIX one", " STREAM two")) {
      assertThat(call(worker, "EVENT.GROUP CREATE g" + scope)).startsWith("NOPERM");
      run("EVENT.GROUP CREATE g" + scope);
      for (String command :
          "READGROUP g w,ACK g w 1,EXTEND g w 1,GROUP ALTER g TIMEOUT 1,GROUP SETID g 0,NACK g w 1,NACK g w 1 PARK,GROUP INFO g,GROUP PENDING g,GROUP PARKED g,GROUP REPLAY g,GROUP DISCARD g,GROUP DESTROY g"
              .split(",")) {
        assertThat(call(worker, "EVENT." + command)).as(command).startsWith("NOPERM");
      }
      assertThat(call(worker, "EVENT.GROUP LIST")).isEqualTo("[]");
      assertThat(run("EVENT.GROUP DESTROY g")).isEqualTo("1");
    }
    run("EVENT.GROUP CREATE foreign PREFIX order-");
    assertThat(call(worker, "EVENT.READGROUP foreign w")).startsWith("NOPERM");
    assertThat(call(worker, "EVENT.GROUP CREATE g1 STREAM one")).contains("OK");
    assertThat(call(worker, "EVENT.GROUP CREATE g PREFIX order-1")).contains("OK");
    assertThat(call(worker, "EVENT.GROUP LIST")).contains("g1").doesNotContain("foreign");
    assertThat(wokenBy("ACL SETUSER u resetkeys ~g", "EVENT.APPEND order-1 x"))
        .startsWith("NOPERM");
  }

  @Test
  void groupsAtTheirMemoryLimit_causeAWarning_whoseRemedyWorks() throws IOException {
    run("EVENT.GROUP CREATE g TIMEOUT 600000");
    for (int i = 0; i < 5; i++) {
      run("EVENT.APPEND b" + i + " x" + " EVENT x".repeat(999));
      run("EVENT.READGROUP g w COUNT 1000");
    }
    assertThat(run("INFO.WARNINGS")).doesNotContain("event-groups-memory");
    run("CONFIG SET maxmemory 20mb");
    assertThat(run("INFO.WARNINGS")).contains("event-groups-memory", "EVENT.GROUP LIST");
    assertThat(run("EVENT.GROUP LIST")).contains("pending, 5000");
    run("EVENT.GROUP DESTROY g");
    assertThat(run("INFO.WARNINGS")).doesNotContain("event-groups-memory");
  }

  @Test
  void skippedEvents_stayCountedWhenTheirGroupIsDestroyed() throws IOException {
    run("EVENT.GROUP CREATE g");
    run("EVENT.APPEND a x EVENT y EVENT z");
    run("EVENT.RETAIN a MAXCOUNT 1");
    run("EVENT.READGROUP g w");
    run("EVENT.GROUP DESTROY g");
    assertThat(run("INFO stats")).contains("event_groups_skipped:2\r");
  }

  @Test
  void wrongArguments_areRefused() throws IOException {
    for (String options :
        List.of(
            "FROM",
            "FROM 1",
            "FROM -1",
            "TIMEOUT 0",
            "MAXDELIVERIES 1",
            "STREAM a PREFIX b",
            "PREFIX \u00ff",
            "COUNT 1")) {
      assertThat(run("EVENT.GROUP CREATE g " + options)).as(options).startsWith("ERR");
    }
    assertThat(run("EVENT.ACK g w 1")).startsWith("NOGROUP");
    assertThat(run("EVENT.GROUP DESTROY g")).isEqualTo("0");
    run("EVENT.GROUP CREATE g");
    assertThat(run("EVENT.GROUP CREATE g")).startsWith("BUSYGROUP");
    for (String change :
        List.of(
            "ALTER g PREFIX a",
            "ALTER g MAXDELIVERIES 1",
            "ALTER g TIMEOUT -1",
            "SETID g -1",
            "SETID g 99")) {
      assertThat(run("EVENT.GROUP " + change)).as(change).startsWith("ERR");
    }
    assertThat(run("EVENT.READGROUP g " + "w".repeat(129))).contains("1 to 128 bytes");
    assertThat(run("EVENT.NACK g w 1 PARK DELAY 1")).isEqualTo("ERR syntax error");
  }

  @Test
  void nack_takesSeveralPositions_andCountsTheFirstOfEachStream() throws IOException {
    run("EVENT.APPEND a x EVENT x");
    run("EVENT.APPEND b x EVENT x");
    run("EVENT.APPEND c x EVENT x");
    run("EVENT.GROUP CREATE g");
    run("EVENT.READGROUP g w");
    assertThat(run("EVENT.NACK g w 3 1 0 0 99 DELAY 600000")).isEqualTo("2");
    assertThat(run("EVENT.NACK g w 5 4 PARK")).isEqualTo("2");
    assertThat(run("EVENT.GROUP INFO g")).contains("lag, 1, pending, 3, parked, 2");
    assertThat(run("EVENT.NACK g w PARK")).startsWith("ERR value is not an integer");
  }

  @Test
  @Integration
  void info_reportsLagAndParkedEvents_evenIfNoWorkerReturnsAfterARestart() throws IOException {
    run("EVENT.APPEND a x" + " EVENT x".repeat(5));
    run("EVENT.APPEND b x");
    run("EVENT.GROUP CREATE g PREFIX a");
    run("EVENT.READGROUP g w COUNT 3");
    run("EVENT.NACK g w 0 PARK");
    stop();
    start();
    awaitInfo(
        "event_groups:1\r\nevent_groups_lag:3\r\nevent_groups_pending:2\r\nevent_groups_parked:1");
  }
}
