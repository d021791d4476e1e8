package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.TestServers;
import io.hydrion.module.table.service.TableModule;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Tests that the statements of several sessions, interleaved at random, have the results that they
 * have in PostgreSQL. Where that would wait for a lock, the statement fails in both.
 */
@Integration
class RandomTransactionsTest extends SqlPortFixture {
  private static final String WOULD_WAIT = "55P03";
  private static final String CONFLICT = "40001";
  private static final String TABLES =
      """
      DROP TABLE IF EXISTS keyed; DROP TABLE IF EXISTS plain;
      CREATE TABLE keyed (id int PRIMARY KEY, tag char(2), part int, n int NOT NULL DEFAULT 7, UNIQUE (tag, part));
      CREATE TABLE plain (id int, n int DEFAULT 0)
      """;

  /** Each # stands for a small number. */
  private static final List<String> ANY_LEVEL =
      List.of(
          "SELECT id, tag::text, part, n FROM keyed",
          "SELECT n FROM keyed WHERE id = #",
          "SELECT * FROM plain",
          "SELECT count(*), sum(keyed.n + plain.n) FROM keyed JOIN plain USING (id)",
          "UPDATE keyed SET n = n + # WHERE id = #",
          "UPDATE plain SET n = n + 1 WHERE id = #",
          "DELETE FROM keyed WHERE id = #",
          "DELETE FROM plain WHERE id = #",
          "INSERT INTO plain (id) VALUES (#), (#)",
          "INSERT INTO plain SELECT id, n FROM keyed WHERE id = #",
          "SAVEPOINT a",
          "SAVEPOINT b",
          "ROLLBACK TO a",
          "RELEASE b");

  /**
   * With a snapshot, PostgreSQL looks for duplicates among rows that the transaction cannot see.
   */
  private static final List<String> READ_COMMITTED =
      List.of(
          "INSERT INTO keyed (id, tag) VALUES (#, '# ')",
          "INSERT INTO keyed VALUES (#, 'a', #, #), (#, 'a', NULL, DEFAULT) ON CONFLICT DO NOTHING",
          "INSERT INTO keyed (id, n) VALUES (#, #), (#, 1) ON CONFLICT (id) DO UPDATE SET n ="
              + " keyed.n + excluded.n",
          "INSERT INTO keyed AS k VALUES (#, 'a', #, 1) ON CONFLICT (part, tag) DO UPDATE SET n = 0"
              + " WHERE k.n > #",
          "UPDATE keyed SET id = #, part = # WHERE id = #");

  /** The same session in both servers. */
  private final class Pair implements AutoCloseable {
    private final Connection theirs;
    private final Connection ours;
    private final Random random;
    private final StringBuilder history;
    private boolean isOpen;
    private boolean hasFailed;
    private boolean hasSnapshot;

    Pair(Postgres postgres, Random random, StringBuilder history) throws SQLException {
      this.random = random;
      this.history = history;
      theirs = postgres.connect();
      int number = TestServers.settings(port.server).get(TableModule.POSTGRES_PORT);
      ours =
          DriverManager.getConnection(
              "jdbc:postgresql://127.0.0.1:"
                  + number
                  + "/?user=default&preferQueryMode="
                  + (random.nextBoolean() ? "simple" : "extended"));
      run(theirs, "SET lock_timeout = 1");
    }

    /** Runs a random statement, and returns its outcome. */
    String step() {
      if (!isOpen && random.nextInt(4) > 0) {
        isOpen = true;
        hasSnapshot = random.nextInt(4) == 0;
        return compare(
            hasSnapshot
                ? "BEGIN ISOLATION LEVEL REPEATABLE READ; SAVEPOINT a"
                : "BEGIN; SAVEPOINT a");
      } else if (hasFailed && random.nextBoolean()) {
        return compare("ROLLBACK TO a");
      } else if (isOpen && random.nextInt(hasFailed ? 2 : 7) == 0) {
        isOpen = false;
        return compare(hasFailed || random.nextInt(4) == 0 ? "ROLLBACK" : "COMMIT");
      }
      List<String> choice =
          (isOpen && hasSnapshot) || random.nextInt(3) > 0 ? ANY_LEVEL : READ_COMMITTED;
      return compare(
          Pattern.compile("#")
              .matcher(choice.get(random.nextInt(choice.size())))
              .replaceAll(any -> "" + random.nextInt(12)));
    }

    String compare(String sql) {
      String expected = run(theirs, sql);
      history.append("%n%x: %s -> %s".formatted(hashCode(), sql, expected));
      if (expected.equals(WOULD_WAIT)) {
        run(ours, "SELECT 1 / 0");
      } else if (expected.equals(CONFLICT)) {
        // PostgreSQL refuses the statement, and Hydrion the commit.
        run(ours, sql);
        assertThat(run(ours, "COMMIT")).as("%s", history).isEqualTo(CONFLICT);
        run(theirs, "ROLLBACK");
        isOpen = false;
      } else {
        assertThat(run(ours, sql)).as("%s", history).isEqualTo(expected);
      }
      hasFailed = isOpen && expected.matches("\\w{5}");
      return expected;
    }

    @Override
    public void close() throws SQLException {
      try (ours) {
        theirs.close();
      }
    }
  }

  /** Returns the sorted rows, the number of changed rows, or the SQLSTATE of an error. */
  private static String run(Connection connection, String sql) {
    try (Statement statement = connection.createStatement()) {
      if (!statement.execute(sql)) {
        return statement.getUpdateCount() + " changed";
      }
      return Duck.rows(statement.getResultSet(), ResultSet::getString).stream()
          .sorted()
          .toList()
          .toString();
    } catch (SQLException e) {
      return e.getSQLState();
    }
  }

  @Test
  void interleavedTransactions_haveTheResultsOfPostgres() throws Exception {
    Set<String> outcomes = new HashSet<>();
    for (int round = 0; round < TestEffort.times(1); round++) {
      Random random = new Random(TestSeed.get() + round);
      StringBuilder history = new StringBuilder();
      Postgres postgres = postgres();
      try (Pair a = new Pair(postgres, random, history);
          Pair b = new Pair(postgres, random, history);
          Pair c = new Pair(postgres, random, history)) {
        a.compare(TABLES);
        for (int i = 0; i < 700; i++) {
          outcomes.add(List.of(a, b, c).get(random.nextInt(3)).step());
          if (random.nextInt(25) == 0) {
            port.server.client().call("TABLE.OPTIMIZE", random.nextBoolean() ? "keyed" : "plain");
          }
        }
      }
    }
    assertThat(outcomes).contains("2 changed", "23505", "25P02", WOULD_WAIT).hasSizeGreaterThan(40);
  }
}
