package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Random queries of random tables, whose answers DuckDB gives on the same rows. */
class RandomSqlTest {
  /** Calcite gives these names to subqueries. */
  private static final List<String> TABLES = List.of("q", "q1", "dt", "dt1", "ct1");

  @Test
  void queries_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(30, RandomSql::query, random -> anyTypes(random, 0, 1, 40, 150, 2500));
  }

  @Test
  void functions_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(40, RandomSql::functions, random -> anyTypes(random, 20, 20, 20));
  }

  @Test
  void framesAndStatistics_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(30, RandomSql::analytics, random -> anyTypes(random, 1, 9, 60, 400));
  }

  @Test
  void correlatedSubqueries_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(50, RandomSql::correlated, random -> integers(random, 0, 1, 4, 7, 9));
  }

  private static Schema schema(Random random, List<Type> types) {
    List<String> names = new ArrayList<>(RandomSql.NAMES);
    Collections.shuffle(names, random);
    Schema.Builder schema = Schema.builder();
    types.forEach(type -> schema.add(names.removeLast(), type, random.nextBoolean()));
    return schema.build();
  }

  private static List<Table> anyTypes(Random random, int... sizes) {
    RandomTables values = new RandomTables(random);
    List<Table> tables = new ArrayList<>();
    for (int size : sizes) {
      List<Type> types =
          values.schema(2 + random.nextInt(7)).columns().stream().map(Column::type).toList();
      tables.add(values.fill(Table.empty(schema(random, types)), size));
    }
    return tables;
  }

  /** Few distinct values, so that rows have none, one or several matches. */
  private static List<Table> integers(Random random, int... sizes) {
    List<Table> tables = new ArrayList<>();
    for (int size : sizes) {
      Schema schema = schema(random, List.of(Type.I64, Type.I64, Type.I32));
      Rows rows = new Rows(schema);
      for (int cell = 0; cell < 3 * size; cell++) {
        boolean isNull = schema.columns().get(cell % 3).nullable() && random.nextInt(4) == 0;
        rows.column(cell % 3).appendValue(isNull ? null : (Object) random.nextLong(5));
      }
      tables.add(Table.empty(schema).with(rows));
    }
    return tables;
  }

  private static void compare(
      int count, Function<RandomSql, RandomSql.Query> queries, Function<Random, List<Table>> tables)
      throws IOException, SQLException {
    long seed = TestSeed.get();
    List<String> wrong = new ArrayList<>();
    int rounds = TestEffort.times(1);
    int compared = 0;
    for (int round = 0; round < rounds; round++) {
      // So that a failure of any round can be repeated as the first one.
      Random random = new Random(seed + round);
      try (Duck duck = new Duck()) {
        for (Table table : tables.apply(random)) {
          duck.add(TABLES.get(duck.tables.size()), table);
        }
        RandomSql generator = new RandomSql(random, duck.tables);
        for (int i = 0; i < count; i++) {
          RandomSql.Query query = queries.apply(generator);
          try {
            compared += isCompared(duck, query) ? 1 : 0;
          } catch (AssertionError | TableException e) {
            wrong.add("seed " + (seed + round) + ": " + query.ours() + "\n" + e.getMessage());
          }
        }
      }
    }
    assertThat(wrong).isEmpty();
    assertThat(compared).isGreaterThan(rounds * count * 9 / 10);
  }

  /** False: a number was beyond DuckDB's types, or DuckDB has crashed. */
  private static boolean isCompared(Duck duck, RandomSql.Query query) {
    List<String> expected;
    List<String> actual;
    try {
      expected = new ArrayList<>(duck.expected(query.theirs()));
      actual = new ArrayList<>(duck.actual(query.ours()));
    } catch (SQLException e) {
      assertThat(e.getMessage()).containsAnyOf("Out of Range", "INTERNAL Error", "FATAL Error");
      return false;
    }
    if (!query.isSorted()) {
      Collections.sort(expected);
      Collections.sort(actual);
    }
    assertThat(actual).isEqualTo(expected);
    return true;
  }
}
