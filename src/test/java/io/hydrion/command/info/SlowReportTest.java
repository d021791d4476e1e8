package io.hydrion.command.info;

import static io.hydrion.cluster.TwoNodes.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.metrics.PauseLog;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;

/** Tests INFO.SLOW and the counts by user on a single server. */
class SlowReportTest {
  private final ManualClock clock = new ManualClock();
  private final Hydrion server = Hydrion.start(Config.builder().port(0).build(), clock);
  private final Jedis admin = connect();

  @AfterEach
  void stop() {
    admin.close();
    server.close();
  }

  private Jedis connect() {
    return new Jedis("127.0.0.1", server.port(), 60_000);
  }

  private Jedis login(String user, String rules) {
    assertThat(call(admin, "ACL SETUSER " + user + " on nopass " + rules)).isEqualTo("OK");
    Jedis client = connect();
    client.auth(user, "x");
    return client;
  }

  private String users() {
    return call(admin, "INFO.SLOW USERS ROWS COUNT 200");
  }

  @Test
  void pauses_areInLatency_andLongOnesAreWarnings() {
    PauseLog pauses = TestServers.engine(server).context().telemetry().pauses();
    pauses.add(PauseLog.Kind.COLLECTION, 200_000_000, "young");
    assertThat(call(admin, "INFO.WARNINGS")).doesNotContain("latency");
    clock.advanceMillis(10_000);
    pauses.add(PauseLog.Kind.COLLECTION, 1_500_000_000, "old");

    assertThat(call(admin, "INFO.WARNINGS")).contains("gc-pause took 1500 ms, 0s ago: old.");
    assertThat(call(admin, "LATENCY DOCTOR")).contains("200 ms, 10s ago: young.", "heap_used");
    assertThat(call(admin, "LATENCY LATEST")).matches("\\[\\[gc-pause, \\d+, 1500, 1500]]");
    assertThat(call(admin, "INFO.SLOW PAUSES")).containsSubsequence("1500.0 ms", "200.0 ms");
    assertThat(call(admin, "INFO.SLOW PAUSES LAST 5")).contains("old").doesNotContain("young");
    assertThat(call(admin, "INFO.SLOW PAUSES COUNT 1")).contains("old").doesNotContain("young");
    assertThat(call(admin, "LATENCY RESET")).isEqualTo("1");
    assertThat(call(admin, "INFO.SLOW PAUSES")).isEqualTo("# Pauses\nnone\n");
  }

  @Test
  void usage_followsTheUser_withinAPipeline_andOutlivesTheConnection() {
    call(admin, "ACL SETUSER b on nopass +@all ~*");
    try (Jedis client = login("a", "+@all ~*")) {
      client.getConnection().sendCommand(Protocol.Command.SET, "k", "v");
      client.getConnection().sendCommand(Protocol.Command.INCR, "k");
      client.getConnection().sendCommand(Protocol.Command.AUTH, "b", "x");
      client.getConnection().sendCommand(Protocol.Command.GET, "k");
      client.getConnection().getMany(4);
      client.set("big", "x".repeat(50_000));
      client.get("big");
    }
    await().until(() -> call(admin, "CLIENT LIST").lines().count() == 1);
    // AUTH counts for the user that it logs in.
    await()
        .untilAsserted(
            () ->
                assertThat(users())
                    .containsPattern("user, a, commands, 3, [^]]*errors, 1]")
                    .containsPattern(
                        "user, b, commands, 4, cpu_us, 0, bytes_in, 500\\d\\d, bytes_out,"
                            + " 500\\d\\d, errors, 0]"));
    call(admin, "CONFIG RESETSTAT");
    assertThat(users()).doesNotContain("user, a,", "user, b,");
  }

  @Test
  void usersBeyondTheBound_shareARow_untilOthersAreDeleted() {
    try (Jedis client = connect()) {
      for (int i = 0; i < 110; i++) {
        call(admin, "ACL SETUSER u" + i + " on nopass +ping");
        client.auth("u" + i, "x");
      }
      assertThat(users().split("user, ", -1)).hasSize(1 + 101);
      assertThat(users()).contains("user, (other users), commands, 11,").doesNotContain("u109");
      call(admin, "ACL DELUSER u0");
      client.ping();
      await().untilAsserted(() -> assertThat(users()).contains("u109").doesNotContain("u0,"));
    }
  }

  @Test
  void deletedUsers_leaveNeitherCountsNorTakenPlaces_evenIfNobodyHasAsked() {
    for (int i = 0; i < 110; i++) {
      try (Jedis client = login("u" + i, "+ping")) {
        client.auth("default", "x"); // which collects the counts
      }
      call(admin, "ACL DELUSER u" + i);
    }
    try (Jedis client = login("u0", "+ping")) {
      client.ping();
      admin.getConnection().sendCommand(Protocol.Command.ACL, "DELUSER", "u0");
      admin.getConnection().sendCommand(Protocol.Command.ACL, "SETUSER", "u0");
      admin.getConnection().getMany(2);
    }
    try (Jedis client = login("last", "+ping")) {
      client.auth("default", "x");
    }
    await().until(() -> call(admin, "CLIENT LIST").lines().count() == 1);
    assertThat(users()).contains("user, last,").doesNotContain("user, u0,");
  }

  @Test
  void otherUsersNamesKeysAndArguments_needTheirPermissions() {
    call(admin, "CONFIG SET slowlog-log-slower-than 0");
    admin.set("secret", "x".repeat(1000));
    admin.set("mine:\n\u001b", "1");
    admin.select(1);
    admin.set("mine:elsewhere", "1");
    try (Jedis client = login("u", "+info.slow ~mine:* db=0")) {
      for (String section : new String[] {"PAUSES", "COMMANDS", "HOTKEYS", "BIGKEYS"}) {
        assertThat(call(client, "INFO.SLOW " + section)).startsWith("NOPERM " + section + " needs");
      }
      assertThat(call(client, "INFO.SLOW"))
          .contains("\nu  ", "COMMANDS needs the permission +slowlog|get")
          .doesNotContain("default", "secret", "mine");
      call(admin, "ACL SETUSER u +keys.tree +scan +pttl");
      assertThat(call(client, "INFO.SLOW BIGKEYS"))
          .contains("\"mine:\\n\\x1b\"")
          .doesNotContain("secret", "elsewhere");
      call(admin, "ACL SETUSER u +slowlog|get");
      assertThat(call(client, "INFO.SLOW COMMANDS COUNT 99"))
          .contains("SET secret")
          .doesNotContain("default");
      call(admin, "ACL SETUSER u +acl|users");
      assertThat(call(client, "INFO.SLOW COMMANDS COUNT 99"))
          .containsPattern("default .* SET secret");
    }
    assertThat(call(admin, "INFO.SLOW BIGKEYS")).containsSubsequence("0   secret", "1   mine:else");
  }

  @Test
  @Integration
  void hotKeys_areThoseThatTheUserMayAccess_andLeaveTrackingAlone() {
    call(admin, "HOTKEYS START METRICS 1 NET");
    try (Jedis client = login("u", "+info.slow +hotkeys|get ~mine:*")) {
      var report = CompletableFuture.supplyAsync(() -> call(client, "INFO.SLOW HOTKEYS"));
      await().until(() -> admin.mget("secret", "mine:1") != null && report.isDone());
      assertThat(report.join()).contains("mine:1").doesNotContain("secret");
    }
    admin.get("afterwards");
    assertThat(call(admin, "HOTKEYS GET")).contains("tracking-active, 1", "afterwards");
  }

  @Test
  void search_holdsUpAnotherOnlyBriefly_andEndsWhenItsClientLeaves() {
    try (Jedis client = connect()) {
      client.getConnection().sendCommand(() -> Bytes.of("INFO.SLOW"), "HOTKEYS", "SAMPLE", "60");
      client.getConnection().getMany(0);
      await().until(() -> TestServers.engine(server).context().flags().timesEachCommand());
      var report = CompletableFuture.supplyAsync(() -> call(admin, "INFO.SLOW"));
      await()
          .until(
              () -> {
                clock.advanceMillis(1000);
                return report.isDone();
              });
      assertThat(report.join()).contains("\ndefault ", "another INFO.SLOW is looking");
    }
    await().until(() -> !TestServers.engine(server).context().flags().timesEachCommand());
  }

  @Test
  void badArguments_areRefused() {
    for (String arguments :
        new String[] {"NOTES", "COUNT", "COUNT 201", "SAMPLE 0", "LAST x", "ROWS ROWS"}) {
      assertThat(call(admin, "INFO.SLOW " + arguments)).startsWith("ERR");
    }
  }
}
