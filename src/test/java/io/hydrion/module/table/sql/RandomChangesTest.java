package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import org.junit.jupiter.api.Test;

/** Tests that random SQL statements modify the server's tables in the same way as DuckDB's. */
@Integration
class RandomChangesTest extends SqlPortFixture {
  private static final List<String> TYPES =
      List.of(
          "INTEGER", "BIGINT", "DECIMAL(12,2)", "DOUBLE", "VARCHAR", "DATE", "TIMESTAMP", "BOOL");

  private static Object sql(Hydrion server, String first, String statement) {
    String second = first.equals("a") ? "b" : "a";
    String bytes = Bytes.string(Bytes.utf8(statement));
    return CommandTest.run(server.client(), "TABLE.SQL", "2", first, second, bytes);
  }

  /**
   * Runs about half of the changes through the PostgreSQL port. Returns the number of rows, or the
   * error.
   */
  private Object change(String table, String statement) {
    try {
      return statement.length() % 2 == 0
          ? port.change(statement)
          : sql(port.server, table, statement);
    } catch (SQLException e) {
      return e.getMessage();
    }
  }

  private static void create(Hydrion server, Duck duck, String name, Random random)
      throws IOException, SQLException {
    List<String> names = new ArrayList<>(RandomSql.NAMES);
    Collections.shuffle(names, random);
    StringJoiner columns = new StringJoiner(", ", " (", ")");
    for (int i = 2 + random.nextInt(5); i > 0; i--) {
      String type = TYPES.get(random.nextInt(TYPES.size()));
      columns.add(Duck.quoted(names.get(i)) + " " + type + (i == 4 ? " NOT NULL" : ""));
    }
    String statement = "CREATE OR REPLACE TABLE " + name + columns;
    assertThat(sql(server, name, statement)).isEqualTo("OK");
    var reply = (List<?>) server.client().call("TABLE.QUERY", "1", name);
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < ((List<?>) reply.get(0)).size(); i++) {
      schema.nullable(cell(reply.get(0), i), Type.parse(cell(reply.get(1), i)));
    }
    duck.add(name, Table.empty(schema.build()));
    duck.change(statement);
    if (random.nextBoolean()) {
      server.client().call("TABLE.INDEX", name, names.get(1));
    }
  }

  private static String cell(Object row, int i) {
    Object value = ((List<?>) row).get(i);
    return value instanceof byte[] text ? new String(text, StandardCharsets.UTF_8) : "" + value;
  }

  private static List<String> rows(Hydrion server, String name) {
    var reply = (List<?>) server.client().call("TABLE.QUERY", "1", name);
    List<String> rows = new ArrayList<>();
    for (Object row : (List<?>) reply.get(2)) {
      StringBuilder text = new StringBuilder();
      for (int i = 0; i < ((List<?>) row).size(); i++) {
        Type type = Type.parse(cell(reply.get(1), i));
        String value = cell(row, i);
        boolean isNull = value.equals("null");
        if (type.equals(Type.BOOL) && !isNull) {
          value = "" + value.equals("1");
        }
        text.append(Duck.text(value, !isNull && type.isNumber())).append('|');
      }
      rows.add(text.toString());
    }
    return rows.stream().sorted().toList();
  }

  @Test
  void changes_areThoseOfDuckDb() throws IOException, SQLException {
    long seed = TestSeed.get();
    Hydrion server = port.server;
    port.change("CREATE TABLE b (x INTEGER)");
    long changed = 0;
    for (int round = 0; round < TestEffort.times(2); round++) {
      Random random = new Random(seed + round);
      try (Duck duck = new Duck()) {
        create(server, duck, "a", random);
        create(server, duck, "b", random);
        RandomSql generator = new RandomSql(random, duck.tables);
        for (int i = 0; i < 50; i++) {
          changed += compare(server, duck, generator.change(), seed + round);
        }
      }
    }
    assertThat(changed).isGreaterThan(200);
  }

  private long compare(Hydrion server, Duck duck, RandomSql.Query change, long seed)
      throws SQLException {
    String table = change.ours().replaceFirst("^(INSERT INTO|UPDATE|DELETE FROM) (.).*", "$2");
    String which = "seed " + seed + ": " + change.ours();
    long rows = 0;
    try {
      rows = duck.change(change.theirs());
      assertThat(change(table, change.ours())).as("%s", which).isEqualTo(rows);
    } catch (SQLException e) {
      // DuckDB's narrower types may overflow where ours do not.
      if (!e.getMessage().contains("Out of Range")) {
        assertThat(e.getMessage()).as("%s", which).contains("NOT NULL constraint");
        assertThat(change(table, change.ours())).asString().contains("can't be NULL");
      }
    }
    assertThat(rows(server, table))
        .as("%s", which)
        .isEqualTo(duck.expected("SELECT * FROM " + table).stream().sorted().toList());
    return rows;
  }
}
