package io.hydrion.durability;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a server keeps although nobody has configured its persistence. */
class DurableByDefaultTest {
  @TempDir Path directory;
  private SimulatedDisk disk = new SimulatedDisk(new Random(1));
  private final int port = TestPorts.free();

  private Hydrion start(String... settings) {
    return TestServers.start(
        KeptServers.config(directory, settings, "postgres-port", "" + port), disk);
  }

  private static String run(Hydrion server, String command) {
    return KeptServers.run(server.client(), command.split(" "));
  }

  /** Lets a worker add an event to a set, and returns the reply to its acknowledgement. */
  private static String work(Hydrion server, int position) {
    run(server, "EVENT.READGROUP g worker COUNT 1");
    run(server, "SADD done " + position);
    return run(server, "EVENT.ACK g worker " + position);
  }

  @Test
  void acknowledgement_forAMissingGroup_leavesTheLogOff() {
    try (Hydrion server = start()) {
      assertThat(run(server, "EVENT.ACK missing worker 1")).contains("NOGROUP");
      assertThat(run(server, "INFO persistence")).contains("aof_enabled:0");
    }
  }

  private static void createGroup(Hydrion server) {
    run(server, "EVENT.APPEND s a EVENT b EVENT c");
    run(server, "EVENT.GROUP CREATE g");
  }

  private Connection connect() throws SQLException {
    return DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + port + "/?user=default");
  }

  @Test
  void keysOfAcknowledgedEvents_surviveEachPowerCut() {
    for (int position = 0; position < 3; position++) {
      try (Hydrion server = start()) {
        if (position == 0) {
          createGroup(server);
        }
        assertThat(run(server, "SCARD done")).isEqualTo("" + position);
        assertThat(work(server, position)).isEqualTo("1");
        disk = disk.afterPowerCut();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void commit_survivesAPowerCut(boolean isAutomatic) throws SQLException {
    try (Hydrion server = start();
        Connection client = connect();
        Statement sql = client.createStatement()) {
      client.setAutoCommit(isAutomatic);
      sql.execute("SELECT 1");
      assertThat(run(server, "CONFIG GET appendonly")).contains("no");
      sql.execute("CREATE TABLE t (n int)");
      sql.execute("INSERT INTO t VALUES (7)");
      if (!isAutomatic) {
        client.commit();
      }
      disk = disk.afterPowerCut();
    }
    try (Hydrion server = start()) {
      assertThat(run(server, "TABLE.QUERY 1 t")).contains("[7]");
    }
  }

  @Test
  void diskThatFails_failsTheCommitAndTheAcknowledgement() throws SQLException {
    try (Hydrion server = start();
        Connection client = connect();
        Statement sql = client.createStatement()) {
      createGroup(server);
      disk.failAll("Input/output error");
      assertThat(work(server, 0)).startsWith("-IOERR");
      assertThat(run(server, "EVENT.GROUP PENDING g")).contains("worker");
      assertThatThrownBy(() -> sql.execute("CREATE TABLE t (n int)"))
          .hasMessageContaining("not on the disk");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void appendonlyNo_keepsTheLogOff(boolean isAtRuntime) {
    try (Hydrion server = isAtRuntime ? start() : start("appendonly", "no")) {
      if (isAtRuntime) {
        run(server, "CONFIG SET appendonly no");
      }
      createGroup(server);
      assertThat(work(server, 0)).isEqualTo("1");
      assertThat(disk.files()).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void logThatWasTurnedOff_isNotLoadedAgain(boolean isAtRuntime) {
    try (Hydrion server = start()) {
      createGroup(server);
      work(server, 0);
    }
    try (Hydrion server = isAtRuntime ? start() : start("appendonly", "no")) {
      if (isAtRuntime) {
        run(server, "CONFIG SET appendonly no");
      }
      run(server, "SET later 1");
      run(server, "SAVE");
    }
    try (Hydrion server = start()) {
      assertThat(run(server, "GET later")).isEqualTo("1");
    }
  }

  @Test
  void clusterNodeWithAPostgresPort_logsFromItsStart() {
    Config config =
        KeptServers.config(directory, "cluster-enabled", "yes", "postgres-port", "" + port);
    try (Hydrion node = TestServers.start(config, new LocalQuorum())) {
      assertThat(KeptServers.info(node.client(), "aof_enabled")).isEqualTo("1");
    }
  }

  @Test
  void logOfAMissingPlugIn_stopsTheStart() throws IOException {
    PersistenceBackend plugIn =
        new PersistenceBackend() {
          @Override
          public String name() {
            return "deflate";
          }

          @Override
          public LogDirectory directory(Disk disk, SettingsView settings) {
            throw new AssertionError("a mark needs no log");
          }
        };
    PlugInLogs.mark(disk, new Settings(KeptServers.config(directory)), plugIn);
    disk = disk.afterPowerCut();

    assertThatThrownBy(() -> start("appendonly", "yes").close())
        .hasMessageContainingAll("'deflate'", "deflate.log-format");
  }

  @Test
  void embeddedServerWithADirectory_savesWhenItIsClosed() {
    Config config = Config.builder().port(0).dir(directory).build();
    try (Hydrion server = TestServers.start(config, disk)) {
      run(server, "SET a 1");
    }
    try (Hydrion server = TestServers.start(config, disk.afterPowerCut())) {
      assertThat(run(server, "GET a")).isEqualTo("1");
    }
  }
}
