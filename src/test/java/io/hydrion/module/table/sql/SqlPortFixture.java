package io.hydrion.module.table.sql;

import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives the tests of a class one server with a PostgreSQL port. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SqlPortFixture {
  SqlPort port;

  @BeforeAll
  void start(@TempDir Path directory) throws SQLException {
    port = new SqlPort(directory);
  }

  @AfterAll
  void stop() throws SQLException {
    port.close();
  }
}
