package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.Program;
import io.hydrion.util.io.SocketNetwork;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.params.SetParams;

/** Tests what an import does before and at the switch, while clients write to its source. */
class ImportSwitchTest extends Imports {
  private static void assertPaused(int port) {
    try (Jedis client = new Jedis("127.0.0.1", port, 100)) {
      assertThatThrownBy(() -> client.set("late", "1"))
          .isInstanceOf(JedisConnectionException.class);
    }
  }

  /** Returns a deployment that counts its writes to sockets that contain a text. */
  private static Deployment counting(int port, String text, AtomicInteger count) {
    return new Deployment(
        intercepting(
            (to, written) -> {
              count.addAndGet(written.contains(text) ? 1 : 0);
              return true;
            }),
        "127.0.0.1",
        port,
        null,
        null);
  }

  @Test
  @Integration
  @NeedsPosix
  void switchUnderWrites_losesNone_andLeavesTheSourcePaused() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    int replica = real(Program.REDIS_SERVER, false);
    run(replica, "REPLICAOF 127.0.0.1 " + source);
    run(source, "DEBUG POPULATE 3000", "SETRANGE large 100000 x");
    soon().until(() -> direct(source, "INFO replication").contains("state=online"));
    AtomicLong acknowledged = new AtomicLong();
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(
            () -> {
              try (Jedis client = new Jedis("127.0.0.1", source, 60_000)) {
                for (int i = 0; ; i++) {
                  client.set("brief" + i % 500, "v", SetParams.setParams().px(1 + i % 3000));
                  client.append("large", "x");
                  client.sendCommand(
                      "HSETEX"::getBytes,
                      "fields",
                      "PX",
                      "" + (1 + i % 3000),
                      "FIELDS",
                      "1",
                      "f" + i,
                      "v".repeat(200));
                  acknowledged.set(client.incr("count"));
                  Thread.sleep(1);
                }
              } catch (InterruptedException e) {
                throw new IllegalStateException(e);
              }
            },
            Thread::startVirtualThread);
    Hydrion target = cluster(2).getFirst();
    Path switched = directory.resolve("switched");
    Running running =
        follow(deployment(source), deployment(target.port()), switching("touch", "" + switched));
    soon().until(() -> acknowledged.get() > 500);
    running.finish();

    assertThat(switched).exists();
    soon().until(writer::isDone);
    assertThatThrownBy(writer::join).hasCauseInstanceOf(JedisConnectionException.class);
    assertThat(call(target, "GET count")).isEqualTo("" + acknowledged);
    assertThat(call(target, "STRLEN large")).isEqualTo(direct(source, "STRLEN large"));
    assertPaused(source);
    run(replica, "REPLICAOF NO ONE");
    assertPaused(replica);
  }

  @Test
  void switch_readsNoUnchangedKey_andNoLargeOneInFull() throws Exception {
    Hydrion source = server();
    run(source.port(), "SET same 1", "SETRANGE large 100000 x");
    Hydrion target = server();
    AtomicInteger dumps = new AtomicInteger();
    Running running =
        follow(counting(source.port(), "DUMP\r\n$", dumps), deployment(target.port()), switching());
    dumps.set(0);
    run(source.port(), "APPEND large y");
    running.finish();
    assertThat(dumps).hasValue(0);
    assertThat(call(target, "GETRANGE large -2 -1")).isEqualTo("xy");
    assertPaused(source.port());
  }

  /** The write waits until the first pause ends by itself, as it would if the tool had died. */
  @Test
  @Integration
  void writeAfterThePauseHasRunOut_repeatsTheSwitch() throws Exception {
    Hydrion source = server();
    Hydrion target = server();
    Deployment slow = intercepted(source.port(), "FUNCTION", 2, () -> run(source.port(), "INCR a"));
    follow(slow, deployment(target.port()), switching()).finish();
    assertThat(output()).contains("Trying again");
    assertThat(call(target, "GET a")).isEqualTo("1");
  }

  @Test
  @Integration
  @NeedsPosix
  void commandThatFails_leavesTheSourcePaused_unlessItHasNotRun() throws Exception {
    Hydrion source = server();
    Deployment target = deployment(server().port());
    Running running = follow(deployment(source.port()), target, switching("no-such-program"));
    running.tool().finish();
    running.assertFailsWith("no-such-program");
    run(source.port(), "SET a 1");

    running = follow(deployment(source.port()), target, switching("false"));
    running.tool().finish();
    running.assertFailsWith("the command has exited with 1");
    assertPaused(source.port());
  }

  @Test
  void userWhoCouldNotEndThePause_isRefusedAtTheStart() throws Exception {
    Hydrion source = server();
    run(source.port(), "ACL SETUSER default -client|unpause");
    follow(deployment(source.port()), deployment(server().port()), switching())
        .assertFailsWith("client|unpause");
    assertThat(output()).doesNotContain("Copied");
    run(source.port(), "SET a 1");
  }

  @Test
  @Integration
  void primaryThatHasBecomeAReplica_cannotBeSwitchedFrom() throws Exception {
    int old = real(Program.REDIS_SERVER, false);
    int next = real(Program.REDIS_SERVER, false);
    run(next, "REPLICAOF 127.0.0.1 " + old);
    soon().until(() -> direct(next, "INFO replication").contains("master_link_status:up"));
    Hydrion target = server();
    Running running = follow(deployment(old), deployment(target.port()), switching());
    run(next, "REPLICAOF NO ONE");
    run(old, "REPLICAOF 127.0.0.1 " + next);
    run(next, "SET a 1");
    soon().until(() -> call(target, "GET a").equals("1"));
    running.tool().finish();
    running.assertFailsWith("--switch needs the primary");
    run(next, "SET a 2");
    soon().until(() -> direct(old, "GET a").equals("2"));
  }

  @Test
  @Integration
  @NeedsPosix
  void replicas_arePausedWhileASlowCommandRuns() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    int replica = real(Program.REDIS_SERVER, false);
    run(replica, "REPLICAOF 127.0.0.1 " + source);
    soon().until(() -> direct(source, "INFO replication").contains("state=online"));
    Path done = directory.resolve("done");
    String script = "for i in $(seq 600); do [ -e \"$0\" ] && exit; sleep 0.1; done";
    Running running =
        follow(
            deployment(source),
            deployment(server().port()),
            switching("sh", "-c", script, "" + done));
    running.tool().finish();
    soon().until(() -> direct(replica, "INFO commandstats").contains("cmdstat_client|pause"));
    assertThat(running.result()).isNotDone();
    Files.createFile(done);
    running.finish();
    run(replica, "REPLICAOF NO ONE");
    assertPaused(replica);
  }

  @Test
  void replica_cannotBeSwitchedFrom() throws Exception {
    Hydrion replica = server("replicaof", "127.0.0.1 " + server().port());
    follow(deployment(replica.port()), deployment(server().port()), switching())
        .assertFailsWith("--switch needs the primary");
  }

  @Test
  @Integration
  void largeVectorSet_isUpdatedByElement() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    try (Jedis client = new Jedis("127.0.0.1", source, 60_000);
        Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 1000; i++) {
        pipeline.sendCommand("VADD"::getBytes, "big", "VALUES", "2", "1", "" + i, "e" + i);
      }
    }
    Hydrion target = server();
    AtomicInteger dumps = new AtomicInteger();
    Running running =
        follow(counting(source, "DUMP\r\n$", dumps), deployment(target.port()), switching());
    // The first update is found by a second scan, and the next makes the import identify the set.
    run(source, "VADD big VALUES 2 -1 0 e1");
    soon().until(() -> call(target, "VEMB big e1").equals("[-1, 0]"));
    dumps.set(0);
    run(source, "VADD big VALUES 2 -1 0 e2");
    soon().until(() -> dumps.get() > 0);

    dumps.set(0);
    run(
        source,
        "VADD big VALUES 2 0 -1 e3 SETATTR \"\u00e4\\",
        "VADD big VALUES 2 0 -1 e4",
        "VREM big e4");
    run(source, "VADD big VALUES 2 0 -1 e5 SETATTR 1", "VSETATTR big e5 2");
    direct(source, "VADD big VALUES 3 0 0 1 e6");
    running.finish();
    assertThat(dumps).hasValue(0);
    for (String read :
        List.of(
            "VEMB big e2", "VEMB big e3", "VGETATTR big e3", "VEMB big e4", "VGETATTR big e5")) {
      assertThat(direct(target.port(), read)).as(read).isEqualTo(direct(source, read));
    }
  }

  @Test
  void settingsAndUsers_comeBeforeTheSwitch_andUsersAreKeptInStep() throws Exception {
    Hydrion source =
        server(
            "maxmemory",
            "100mb",
            "maxmemory-policy",
            "allkeys-lru",
            "notify-keyspace-events",
            "Ex");
    run(source.port(), "ACL SETUSER app on >old +get", "ACL SETUSER gone on");
    Hydrion target = server("maxmemory", "50mb");
    Running running = follow(deployment(source.port()), deployment(target.port()), switching());
    assertThat(
            output()
                .substring(0, output().indexOf("Copied"))
                .lines()
                .filter(line -> line.startsWith("The setting")))
        .containsExactly(
            "The setting maxmemory is 104857600 bytes in all on the source, but 52428800 bytes in"
                + " all on the target.",
            "The setting maxmemory-policy is \"allkeys-lru\" on the source, but \"noeviction\" on"
                + " the target.",
            "The setting notify-keyspace-events is \"xE\" on the source, but \"\" on the target.");
    assertThat(call(target, "ACL USERS")).isEqualTo("[app, default, gone]");
    run(source.port(), "ACL SETUSER app resetpass >new", "ACL DELUSER gone", "ACL SETUSER late on");
    running.finish();
    assertThat(call(target, "ACL LIST")).isEqualTo(call(source, "ACL LIST"));
  }

  @Test
  void ownUserOfTheTool_isReplacedLast() throws Exception {
    Hydrion source = server("requirepass", "secret");
    Hydrion target = server();
    Running running =
        follow(
            new Deployment(new SocketNetwork(), "127.0.0.1", source.port(), null, "secret"),
            deployment(target.port()),
            new LiveImport.Options(UserRules.Mode.REPLACE, 0, true, List.of(), false, directory));
    assertThat(direct(target.port(), "PING")).isEqualTo("PONG");
    running.finish();
    assertThat(direct(target.port(), "PING")).startsWith("NOAUTH");
  }

  /** The target stands still until the source has seen the tool for longer than its timeout. */
  @Test
  @Integration
  void slowTarget_breaksNoTimeoutOfTheSource() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    run(source, "CONFIG SET repl-timeout 1 rdbcompression no", "DEBUG POPULATE 200 key 100000");
    Runnable stall =
        () -> {
          soon().until(() -> direct(source, "INFO replication").contains("state=online"));
          run(source, "SET during 1");
          soon()
              .during(Duration.ofMillis(2500))
              .until(() -> direct(source, "INFO replication").contains("state=online"));
        };
    Hydrion target = server();
    follow(deployment(source), intercepted(target.port(), "RESTORE", 1, stall), plain()).finish();
    assertThat(output()).contains("all 201 keys").doesNotContain("Resumed");
  }
}
