package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.LocalDate;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the queries in {@code analyst-queries.sql} unchanged in our engine and in DuckDB, and
 * compares the results.
 */
@Integration
class AnalystQueriesTest {
  private static final long NEW_YEAR = LocalDate.of(2024, 1, 1).toEpochDay();
  private static final int CUSTOMERS = 30;

  private static Duck duck;

  @BeforeAll
  static void open() throws IOException, SQLException {
    duck = shop();
  }

  static Duck shop() throws IOException, SQLException {
    Duck shop = new Duck();
    Random random = new Random(1);
    shop.add("customers", customers(random));
    shop.add("orders", orders(random));
    return shop;
  }

  @AfterAll
  static void close() throws SQLException {
    duck.close();
  }

  private static byte[] any(Random random, String... texts) {
    return Bytes.utf8(texts[random.nextInt(texts.length)]);
  }

  private static Table customers(Random random) {
    Rows rows =
        new Rows(
            Schema.builder()
                .column("id", Type.I64)
                .column("name", Type.TEXT)
                .nullable("email", Type.TEXT)
                .nullable("country", Type.TEXT)
                .column("joined", Type.DATE)
                .column("born", Type.TEXT)
                .build());
    for (long id = 1; id <= CUSTOMERS; id++) {
      rows.add(
          id,
          any(random, "Ada King", " bo li", "Émile Roux ", "CY"),
          id % 7 == 0 ? null : any(random, id + "@example.com", id + "@Example.org"),
          id % 9 == 0 ? null : any(random, "DE", "FR", "US"),
          NEW_YEAR - random.nextInt(400),
          any(random, "31/01/1990", "5/7/1985", "29/02/2000", "unknown"));
    }
    return Table.empty(rows.schema()).with(rows);
  }

  private static Table orders(Random random) {
    Rows rows =
        new Rows(
            Schema.builder()
                .column("id", Type.I64)
                .column("customer", Type.I64)
                .column("placed", Type.TIMESTAMP)
                .column("status", Type.TEXT)
                .column("quantity", Type.I32)
                .column("price", Type.decimal(9, 2))
                .nullable("weight", Type.F64)
                .column("paid", Type.BOOL)
                .column("listed", Type.TEXT)
                .build());
    for (long id = 1; id <= 400; id++) {
      rows.add(
          id,
          random.nextLong(1, CUSTOMERS - 2),
          NEW_YEAR * Times.DAY_MICROS + random.nextLong(200 * 86_400) * 1_000_000,
          any(random, "sent", "sent", "sent", "open", "returned"),
          random.nextLong(1, 6),
          random.nextLong(100, 20_000),
          id % 11 == 0 ? null : (Object) random.nextDouble(0.1, 30),
          random.nextLong(2),
          any(random, "$2.39 ", "$10.98", " $1,250.00", "n/a"));
    }
    return Table.empty(rows.schema()).with(rows);
  }

  static List<String> queries() throws IOException {
    try (InputStream in =
        AnalystQueriesTest.class.getResourceAsStream("/table/analyst-queries.sql")) {
      return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .toList();
    }
  }

  @ParameterizedTest
  @MethodSource("queries")
  void query_hasTheAnswerOfDuckDb(String sql) throws SQLException {
    assertThat(duck.actual(sql)).isNotEmpty().isEqualTo(duck.expected(sql));
  }
}
