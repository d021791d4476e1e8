package io.hydrion.replication;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol.Command;

/** Tests that an append log has its exact replication offset wherever a power cut ends it. */
@Integration
class CrashRecoveryTest {
  private final Random random = new Random(TestSeed.get());
  @TempDir Path directory;

  private Hydrion start(SimulatedDisk disk, String[] settings, String... more) {
    return TestServers.start(KeptServers.config(directory, settings, more), disk);
  }

  /** Sends writes that give a wrong result if they are repeated, skipped or in another database. */
  private void write(Jedis client) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 1 + random.nextInt(30); i > 0; i--) {
        switch (random.nextInt(8)) {
          case 0 -> pipeline.sendCommand(Command.SELECT, "" + random.nextInt(3));
          case 1 -> {
            pipeline.sendCommand(Command.MULTI, new String[0]);
            pipeline.sendCommand(Command.INCR, "a");
            pipeline.sendCommand(Command.PUBLISH, "channel", "only for replicas");
            pipeline.sendCommand(Command.SELECT, "" + random.nextInt(3));
            pipeline.sendCommand(Command.INCR, "b");
            pipeline.sendCommand(Command.EXEC, new String[0]);
          }
          case 2 -> pipeline.publish("channel", "only for replicas");
          case 3 -> pipeline.append("text", "x".repeat(random.nextInt(2000)));
          default -> pipeline.rpush("list", "" + random.nextInt());
        }
      }
    }
  }

  private static void awaitSame(HydrionClient primary, HydrionClient replica) {
    await()
        .pollInterval(Duration.ofMillis(2))
        .atMost(Duration.ofSeconds(60))
        .until(
            () ->
                info(replica, "master_link_status").equals("up")
                    && info(replica, "master_repl_offset")
                        .equals(info(primary, "master_repl_offset")));
    assertThat(run(replica, "DEBUG", "DIGEST")).isEqualTo(run(primary, "DEBUG", "DIGEST"));
  }

  @ParameterizedTest
  @CsvSource({"aof, yes", "aof, no", "wal, yes"})
  void filesAfterAPowerCut_resumeExactly(String format, String preamble) {
    String[] settings = {
      "appendonly",
      "yes",
      "appendfsync",
      "no",
      "log-format",
      format,
      "aof-use-rdb-preamble",
      preamble
    };
    SimulatedDisk primaryDisk = new SimulatedDisk(new Random(random.nextLong()));
    SimulatedDisk replicaDisk = new SimulatedDisk(new Random(random.nextLong()));
    try (Hydrion primary = start(primaryDisk, settings, "repl-backlog-size", "100mb");
        Hydrion replica = start(replicaDisk, settings, "replicaof", "127.0.0.1 " + primary.port());
        Jedis client = new Jedis("127.0.0.1", primary.port(), 60_000)) {
      awaitSame(primary.client(), replica.client());
      List<SimulatedDisk> crashed = new ArrayList<>();
      for (int round = 0; round < TestEffort.times(3); round++) {
        for (Hydrion node : List.of(primary, replica)) {
          rewriteAndSync(node);
        }
        for (int i = 0; i < 10; i++) {
          write(client);
        }
        crashed.add(primaryDisk.afterPowerCut());
        crashed.add(replicaDisk.afterPowerCut());
      }
      for (SimulatedDisk disk : crashed) {
        try (Hydrion back = start(disk, settings, "replicaof", "127.0.0.1 " + primary.port())) {
          awaitSame(primary.client(), back.client());
          assertThat(info(primary.client(), "sync_full")).isEqualTo("1");
          assertThat(info(back.client(), "aof_rewrites")).isEqualTo("0");
        }
      }
    }
  }

  private static void rewriteAndSync(Hydrion node) {
    awaitRewrite(node.client());
    run(node.client(), "BGREWRITEAOF");
    awaitRewrite(node.client());
    assertThat(TestServers.journal(node).log().sync()).isTrue();
  }

  private static void awaitRewrite(HydrionClient client) {
    await()
        .pollInterval(Duration.ofMillis(2))
        .atMost(Duration.ofSeconds(60))
        .until(() -> info(client, "aof_rewrite_in_progress").equals("0"));
  }
}
