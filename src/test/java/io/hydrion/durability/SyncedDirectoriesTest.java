package io.hydrion.durability;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.testing.ForgetfulDisk;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A power cut that takes all unsynced directory entries loses nothing that was acknowledged. */
@NeedsPosix
class SyncedDirectoriesTest {
  @TempDir Path scratch;
  private ForgetfulDisk disk;
  private Path data;
  private int cuts;

  @BeforeEach
  void createDisk() throws IOException {
    disk = new ForgetfulDisk(scratch);
    data = Files.createDirectory(scratch.resolve("data"));
  }

  private Hydrion start(String... settings) {
    return TestServers.start(KeptServers.config(data, settings), disk);
  }

  private void cutPower() throws IOException {
    data = disk.copyAfterPowerCut(data, scratch.resolve("cut" + cuts++));
  }

  private static String run(Hydrion server, String command) {
    return KeptServers.run(server.client(), command.split(" "));
  }

  private static void awaitReply(Hydrion server, String command, String part) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(run(server, command)).contains(part));
  }

  @Test
  void firstEvent() throws IOException {
    try (Hydrion server = start()) {
      assertThat(run(server, "EVENT.APPEND s kept")).isEqualTo("[0, 0]");
      cutPower();
    }
    try (Hydrion server = start()) {
      assertThat(run(server, "EVENT.READ s")).contains("kept");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void acknowledgementWithItsKeys(String format) throws IOException {
    try (Hydrion server = start("log-format", format)) {
      run(server, "EVENT.APPEND s x");
      run(server, "EVENT.GROUP CREATE g");
      run(server, "EVENT.READGROUP g worker");
      run(server, "SET done 1");
      assertThat(run(server, "EVENT.ACK g worker 0")).isEqualTo("1");
      cutPower();
    }
    try (Hydrion server = start("log-format", format)) {
      assertThat(run(server, "GET done")).isEqualTo("1");
      assertThat(run(server, "EVENT.GROUP PENDING g")).isEqualTo("[]");
    }
  }

  @Test
  void eventsOfAFullSync() throws IOException {
    Path other = Files.createDirectory(scratch.resolve("primary"));
    try (Hydrion primary =
            TestServers.start(KeptServers.config(other, "repl-diskless-sync-delay", "0"));
        Hydrion replica = start()) {
      run(replica, "EVENT.APPEND s replaced");
      run(primary, "EVENT.APPEND s kept");
      run(replica, "REPLICAOF 127.0.0.1 " + primary.port());
      awaitReply(replica, "EVENT.READ s", "kept");
      cutPower();
    }
    try (Hydrion server = start()) {
      assertThat(run(server, "EVENT.READ s")).contains("kept");
    }
  }

  @Test
  @Integration
  void clusterNodeWithItsSlotsAndUsers() throws IOException {
    String[] node = {
      "cluster-enabled",
      "yes",
      "cluster-secret",
      "s3cret",
      "cluster-port",
      "" + TestPorts.free(),
      "port",
      "" + TestPorts.free()
    };
    String id;
    try (Hydrion server = start(node)) {
      id = run(server, "CLUSTER MYID");
      awaitReply(server, "CLUSTER ADDSLOTSRANGE 0 16383", "OK");
      awaitReply(server, "EVENT.APPEND s kept", "[0, 0]");
      assertThat(run(server, "ACL SETUSER app on nopass")).isEqualTo("OK");
      cutPower();
    }
    try (Hydrion server = start(node)) {
      assertThat(run(server, "CLUSTER MYID")).isEqualTo(id);
      awaitReply(server, "ACL SETUSER later", "OK");
      awaitReply(server, "EVENT.READ s", "kept");
      assertThat(run(server, "ACL USERS")).contains("app");
    }
  }
}
