package io.hydrion.module.table.sql;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Gives the tests of a class one server with a PostgreSQL port, and a real PostgreSQL to those that
 * ask.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SqlPortFixture {
  SqlPort port;
  private Postgres postgres;

  @BeforeAll
  void start(@TempDir Path directory) throws SQLException {
    port = new SqlPort(directory);
  }

  /** Returns the judge, without tables and with the default settings. */
  Postgres postgres() throws IOException, InterruptedException, SQLException {
    if (postgres == null) {
      postgres = new Postgres(port);
    }
    postgres.tables.clear();
    postgres.set("DateStyle = 'ISO, MDY'");
    postgres.set("TIME ZONE 'UTC'");
    return postgres;
  }

  @AfterAll
  void stop() throws IOException, SQLException {
    try {
      port.close();
    } finally {
      if (postgres != null) {
        postgres.close();
      }
    }
  }
}
