package io.hydrion.module.table.postgres;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.sql.Connection;
import java.sql.Date;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.time.LocalDateTime;
import java.util.Calendar;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.TimeZone;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Real clients write and read every type of column. */
@Integration
class PostgresClientsTest extends PostgresFixture {
  @BeforeEach
  void startServer() {
    start();
  }

  @Test
  void psql_printsWhatPostgresPrints() throws Exception {
    assertThat(runScript("values.sql")).isEqualTo(Files.readString(script("values.out")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"values.py", "values.cjs"})
  void script_readsWhatItWrote(String name) throws Exception {
    runScript(name);
  }

  /** With a threshold of -1, the driver uses binary values at once. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "prepareThreshold=0",
        "prepareThreshold=-1",
        "reWriteBatchedInserts=true",
        "preferQueryMode=simple"
      })
  void jdbc_readsWhatItWrote(String options) throws SQLException {
    Object[][] rows = {
      {
        1,
        true,
        Long.MIN_VALUE,
        1.1f,
        0.1,
        new BigDecimal("-999999999999999.999"),
        Date.valueOf("2026-01-05"),
        Timestamp.valueOf("2026-01-05 10:00:00.00025"),
        "Zürich, 'a'\\",
        new byte[] {0, -1, '\\'}
      },
      {
        2,
        false,
        0L,
        Float.NaN,
        1e300,
        new BigDecimal("0.000"),
        Date.valueOf("1969-12-31"),
        new Timestamp(-1),
        "",
        new byte[0]
      },
      {3, null, null, null, null, null, null, null, null, null}
    };
    try (Connection db = jdbc(options)) {
      db.setAutoCommit(false);
      db.createStatement()
          .execute(
              "CREATE TABLE items (n int, b boolean, l bigint, f real, d double precision, m"
                  + " numeric(18,3), dt date, ts timestamptz, s text, y bytea)");
      PreparedStatement insert =
          db.prepareStatement("INSERT INTO items VALUES (?" + ", ?".repeat(9) + ")");
      for (Object[] row : rows) {
        for (int i = 0; i < row.length; i++) {
          insert.setObject(i + 1, row[i]);
        }
        insert.setTimestamp(
            8,
            (Timestamp) row[7],
            Calendar.getInstance(TimeZone.getTimeZone("Asia/Kolkata"), Locale.ROOT));
        insert.addBatch();
      }
      insert.executeBatch();
      db.commit();

      PreparedStatement select = db.prepareStatement("SELECT * FROM items WHERE n > ? ORDER BY n");
      select.setInt(1, 0);
      select.setFetchSize(2);
      ResultSet result = select.executeQuery();
      assertThat(result.getMetaData().getScale(6)).isEqualTo(3);
      for (Object[] row : rows) {
        assertThat(result.next()).isTrue();
        for (int i = 0; i < row.length; i++) {
          assertThat(result.getObject(i + 1)).isEqualTo(row[i]);
        }
      }
      assertThat(result.next()).isFalse();
    }
  }

  /**
   * Hibernate writes a LocalDateTime as a Timestamp, which the driver sends with the JVM's offset.
   */
  @ParameterizedTest
  @ValueSource(strings = {"prepareThreshold=0", "prepareThreshold=-1", "preferQueryMode=simple"})
  void jdbc_inTokyo_keepsALocalTime(String options) throws SQLException {
    LocalDateTime local = LocalDateTime.of(2026, 1, 5, 0, 30);
    TimeZone tokyo = TimeZone.getTimeZone("Asia/Tokyo");
    Calendar calendar = Calendar.getInstance(tokyo, Locale.ROOT);
    Timestamp instant = Timestamp.from(local.atZone(tokyo.toZoneId()).toInstant());
    try (Connection db = jdbc(options);
        Statement statement = db.createStatement()) {
      statement.execute("SET TIME ZONE 'Asia/Tokyo'");
      statement.execute("CREATE TABLE t (a timestamp, b timestamp)");
      PreparedStatement insert = db.prepareStatement("INSERT INTO t VALUES (?, ?)");
      insert.setObject(1, local);
      insert.setTimestamp(2, instant, calendar);
      insert.execute();
      ResultSet row = db.prepareStatement("SELECT a, b FROM t").executeQuery();
      row.next();
      for (int column = 1; column <= 2; column++) {
        assertThat(row.getObject(column, LocalDateTime.class)).isEqualTo(local);
        assertThat(row.getTimestamp(column, calendar)).isEqualTo(instant);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"prepareThreshold=0", "prepareThreshold=-1"})
  void jdbc_randomNumbers_keepAllDigits(String options) throws SQLException {
    Random random = new Random(TestSeed.get());
    try (Connection db = jdbc(options)) {
      for (int scale : new int[] {0, 1, 2, 3, 4, 17, 18}) {
        PreparedStatement select =
            db.prepareStatement("SELECT ?::numeric(18," + scale + "), ?::float8, ?::float4");
        for (int digits = 0; digits <= 18; digits++) {
          long bound = Decimals.power(digits);
          List<Object> values =
              List.of(
                  BigDecimal.valueOf(random.nextLong(1 - bound, bound), scale),
                  Double.longBitsToDouble(random.nextLong()),
                  Float.intBitsToFloat(random.nextInt()));
          for (int i = 0; i < values.size(); i++) {
            select.setObject(i + 1, values.get(i));
          }
          ResultSet result = select.executeQuery();
          result.next();
          assertThat(List.of(result.getObject(1), result.getObject(2), result.getObject(3)))
              .isEqualTo(values);
        }
      }
    }
  }

  @Test
  void jdbc_afterTheTableHasChanged_preparesAgain() throws SQLException {
    try (Connection db = jdbc("prepareThreshold=1");
        Statement statement = db.createStatement()) {
      PreparedStatement select = db.prepareStatement("SELECT * FROM t");
      for (String value : List.of("1", "2", "3", "'text'", "1.5")) {
        command("TABLE.SQL", "1", "t", "CREATE OR REPLACE TABLE t AS SELECT " + value + " AS a");
        ResultSet result = select.executeQuery();
        result.next();
        assertThat(result.getString(1)).isEqualTo(value.replace("'", ""));
      }
      assertThat(statement.executeUpdate("DELETE FROM t")).isOne();
      assertThat(db.isValid(0)).isTrue();
    }
  }
}
