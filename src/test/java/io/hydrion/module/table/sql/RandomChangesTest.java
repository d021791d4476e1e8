package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.TypeNames;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import org.junit.jupiter.api.Test;

/**
 * Tests that random SQL statements, in random zones, change our tables as they change PostgreSQL's.
 */
@Integration
class RandomChangesTest extends SqlPortFixture {
  private static final List<String> TYPES =
      List.of(
          "INTEGER",
          "BIGINT",
          "DECIMAL(12,2)",
          "FLOAT8",
          "VARCHAR",
          "DATE",
          "TIMESTAMP",
          "TIMESTAMPTZ",
          "BOOL");

  private void create(Postgres postgres, String name, Random random) throws SQLException {
    List<String> names = new ArrayList<>(RandomSql.NAMES);
    Collections.shuffle(names, random);
    StringJoiner columns = new StringJoiner(", ", " (", ")");
    Schema.Builder schema = Schema.builder();
    for (int i = 2 + random.nextInt(5); i > 0; i--) {
      String type = TYPES.get(random.nextInt(TYPES.size()));
      columns.add(Duck.quoted(names.get(i)) + " " + type + (i == 4 ? " NOT NULL" : ""));
      schema.nullable(names.get(i), TypeNames.parse(new SqlLexer(type)));
    }
    for (String sql : List.of("DROP TABLE IF EXISTS " + name, "CREATE TABLE " + name + columns)) {
      port.change(sql);
      postgres.change(sql);
    }
    postgres.tables.put(name, Table.empty(schema.build()));
    if (random.nextBoolean()) {
      port.server.client().call("TABLE.INDEX", name, names.get(1));
    }
  }

  @Test
  void changes_areThoseOfPostgres() throws Exception {
    long changed = 0;
    for (int round = 0; round < TestEffort.times(2); round++) {
      Random random = new Random(TestSeed.get() + round);
      Postgres postgres = postgres();
      create(postgres, "a", random);
      create(postgres, "b", random);
      RandomSql generator = new RandomSql(random, postgres.tables);
      for (int i = 0; i < 70; i++) {
        postgres.setZone(random);
        changed += compare(postgres, generator.change().ours());
      }
    }
    assertThat(changed).isGreaterThan(200);
  }

  private long compare(Postgres postgres, String change) throws SQLException {
    String table = change.replaceFirst("(?s)^(INSERT INTO|UPDATE|DELETE FROM) (.).*", "$2");
    long rows;
    try {
      rows = postgres.change(change);
    } catch (SQLException e) {
      // Any other error is about SQL that PostgreSQL lacks, or an overflow of its narrower types.
      if (e.getSQLState().equals("23502")) {
        assertThatThrownBy(() -> port.change(change), "%s", change)
            .hasMessageContaining("can't be NULL");
      }
      return 0;
    }
    assertThatCode(() -> assertThat(port.change(change)).isEqualTo(rows))
        .as(change)
        .doesNotThrowAnyException();
    assertThat(postgres.compare("SELECT * FROM " + table + " /* after " + change + " */", false))
        .isEqualTo(Postgres.Verdict.SAME);
    return rows;
  }
}
