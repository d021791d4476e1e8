package io.hydrion.module.table.postgres;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LoggedFaults;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test a server with a PostgreSQL port, and fails it if that logs an internal error. */
public abstract class PostgresFixture {
  @TempDir protected Path directory;
  protected final int port = TestPorts.free();
  protected Hydrion server;
  private final LoggedFaults faults = new LoggedFaults();

  /** Starts the server, with further directives as alternating names and values. */
  protected void start(String... settings) {
    server = TestServers.start(KeptServers.config(directory, settings, "postgres-port", "" + port));
  }

  @AfterEach
  void stop() {
    try (faults) {
      if (server != null) {
        server.close();
      }
      faults.requireNone();
    }
  }

  protected String command(String... words) {
    return KeptServers.run(server.client(), words);
  }

  /** Connects with pgJDBC. The options are the query of its URL. */
  protected Connection jdbc(String options) throws SQLException {
    return DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + port + "/?" + options);
  }

  /**
   * Runs a file of {@code src/test/postgres} with its client, which must succeed, and returns the
   * output.
   */
  protected String runScript(String name) throws IOException, InterruptedException {
    String file = script(name).toString();
    ProcessBuilder client =
        switch (name.substring(name.indexOf('.'))) {
          case ".sql" -> Program.PSQL.command("-XA", "-v", "ON_ERROR_STOP=1", "-f", file);
          case ".py" -> Program.DEBIAN_PYTHON.command(file);
          default -> Program.NODE.command(file);
        };
    Map<String, String> environment = client.environment();
    environment.keySet().removeIf(variable -> variable.startsWith("PG"));
    environment.putAll(
        Map.of(
            "PGHOST", "127.0.0.1", "PGPORT", "" + port, "PGUSER", "default", "TZ", "Asia/Kolkata"));
    // src/test/postgres/install fills this folder.
    environment.put(
        "NODE_PATH", Program.referenceFolder().resolve("node-postgres/node_modules").toString());
    Process process = client.directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  protected static Path script(String name) {
    return Path.of("src/test/postgres", name).toAbsolutePath();
  }
}
