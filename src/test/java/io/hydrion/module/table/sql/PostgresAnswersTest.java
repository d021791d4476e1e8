package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;

/** Compares chosen statements with a real PostgreSQL, in each of several time zones. */
@Integration
class PostgresAnswersTest extends SqlPortFixture {
  @Test
  void statements_haveTheSameAnswersOrAreRefused() throws Exception {
    Postgres postgres = postgres();
    for (String zone : Postgres.ZONES) {
      postgres.set("DateStyle = 'ISO, MDY'");
      postgres.set("TIME ZONE '" + zone + "'");
      runAll(postgres, "postgres-answers.sql");
    }
  }

  @Test
  void subqueries_haveTheSameAnswersOrAreRefused() throws Exception {
    runAll(postgres(), "postgres-subqueries.sql");
  }

  @Test
  void charValues_haveTheSameAnswersOrAreRefused() throws Exception {
    runAll(postgres(), "postgres-char.sql");
  }

  @Test
  void floats_haveTheSameAnswersOrErrors() throws Exception {
    runAll(postgres(), "postgres-floats.sql");
  }

  private void runAll(Postgres postgres, String file) throws IOException {
    SoftAssertions softly = new SoftAssertions();
    for (String line : Files.readAllLines(Path.of("src/test/resources/table", file))) {
      if (!line.isBlank() && !line.startsWith("--")) {
        softly.check(() -> run(postgres, line));
      }
    }
    softly.assertAll();
  }

  private void run(Postgres postgres, String line) throws SQLException {
    if (line.startsWith("SET ")) {
      postgres.set(line.substring("SET ".length()));
    } else if (line.endsWith("-- refused")) {
      assertThat(postgres.isRefused(line)).as(line).isTrue();
    } else if (line.endsWith("-- fails")) {
      assertThat(postgres.compare(line, false)).as(line).isEqualTo(Postgres.Verdict.INVALID);
      assertThat(postgres.isRefused(line)).as(line).isTrue();
    } else if (line.matches("\\(*(SELECT|VALUES|WITH|SHOW) .*")) {
      Postgres.Verdict verdict = postgres.compare(line, line.contains("ORDER BY"));
      assertThat(verdict).as("%s: %s", line, postgres.error).isEqualTo(Postgres.Verdict.SAME);
    } else {
      assertThat(port.change(line)).as(line).isEqualTo(postgres.change(line));
    }
  }
}
