package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.RowFunctions;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares the results of random queries on random tables with those of DuckDB. */
class RandomSqlTest extends SqlPortFixture {
  /**
   * The names of the test tables, which collide with the aliases that Calcite generates for
   * subqueries.
   */
  private static final List<String> TABLES = List.of("q", "q1", "dt", "dt1", "ct1");

  @Test
  @Integration
  void queries_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(30, RandomSql::query, random -> anyTypes(random, 0, 1, 40, 150, 2500));
  }

  @Test
  @Integration
  void functions_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(40, RandomSql::functions, random -> anyTypes(random, 20, 20, 20));
  }

  @Test
  @Integration
  void eachFunctionOfTheList_hasTheAnswersOfDuckDb() throws IOException, SQLException {
    AtomicInteger next = new AtomicInteger();
    compare(
        RandomSql.CALLS.size() / 2,
        sql -> sql.calls(next.getAndAdd(4), 4),
        random -> List.of(allTypes(random)));
  }

  @Test
  void rowFunctions_areAllInTheList() {
    for (RowFunction function : RowFunctions.ALL) {
      assertThat(RandomSql.CALLS)
          .as(function.name())
          .anyMatch(call -> call[2].matches(".*\\b" + function.name() + "[(¦].*"));
    }
  }

  @Test
  void shorthandsAndSeries_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(30, RandomSql::shorthands, random -> anyTypes(random, 1, 9, 40));
  }

  /** Query plans cannot be compared with DuckDB's, but their output columns can. */
  @Integration
  @Test
  void describeAndExplain_takeAnyQuery() throws IOException, SQLException {
    Random random = new Random(TestSeed.get());
    try (Duck duck = port.newDuck()) {
      duck.add("q", allTypes(random));
      RandomSql generator = new RandomSql(random, duck.tables);
      for (int i = TestEffort.times(5); i > 0; i--) {
        RandomSql.Query query = generator.query();
        assertThat(duck.actual("DESCRIBE " + query.ours()))
            .map(row -> row.substring(0, row.indexOf('|') + 1))
            .as(query.ours())
            .isEqualTo(duck.expected("SELECT column_name FROM (DESCRIBE " + query.theirs() + ")"));
        assertThat(duck.actual("EXPLAIN " + query.ours())).anyMatch(line -> line.contains("Scan "));
      }
    }
  }

  /**
   * Each test string is built by picking one of the comma-separated choices from each part of the
   * pattern.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      textBlock =
          """
          INT;BIGINT;DOUBLE;REAL;DECIMAL(9,2) > ,,␣,␣␣ ,,+,- ,0,7,007,2_5,1__0,2147483647,x ,,.,.5,.49,.995,._5 ,,,e2,E-1,e ,,␣,d
          INT;BIGINT > 0x,0X,0b,-0x,␣0x ,1,1_0,1F,_1,1_,FFFFFFFF,FFFFFFFFFFFFFFFF
          DOUBLE > ,␣,-,+ inf,Infinity,NaN,infin,1e400,1e-400 ,␣
          BOOLEAN > true,T,Yes,y,1,FALSE,f,no,N,0,on,2,01 ,,␣
          DATE;TIMESTAMP > ,␣ 2024-02-29,2023-02-29,2024/1/5,24-1-5,2024␣1␣5,2024.1.5,2024-1/5,20240105 ,x,T,␣10,␣1:2,T10:05:06,␣␣23:59:59.1234567,␣24:00:00,␣24:00:01,␣10:60,␣1:2:3Z,␣1:2:3.␣UTC,T1:2:3+00:00␣
          """)
  @Integration
  void castsOfTexts_haveTheAnswersOfDuckDb(String types, String form)
      throws IOException, SQLException {
    Random random = new Random(TestSeed.get());
    Rows rows = new Rows(Schema.builder().column("s", Type.TEXT).build());
    for (int i = TestEffort.times(500); i > 0; i--) {
      StringBuilder text = new StringBuilder();
      for (String part : form.split(" ", -1)) {
        String[] choices = part.split(",", -1);
        text.append(choices[random.nextInt(choices.length)].replace('␣', ' '));
      }
      rows.column(0).appendValue(Bytes.utf8(text.toString()));
    }
    try (Duck duck = port.newDuck()) {
      duck.add("t", Table.empty(rows.schema()).with(rows));
      for (String type : types.split(";", -1)) {
        String cast = "CAST(s AS " + type + ")";
        for (String sql :
            List.of(
                "SELECT DISTINCT s, TRY_" + cast + " FROM t",
                "SELECT DISTINCT s, " + cast + " FROM t WHERE TRY_" + cast + " IS NOT NULL")) {
          assertThat(duck.actual(sql))
              .as(sql)
              .containsExactlyInAnyOrderElementsOf(duck.expected(sql));
        }
      }
    }
  }

  private static Table allTypes(Random random) {
    return new RandomTables(random).fill(Table.empty(schema(random, RandomTables.TYPES)), 60);
  }

  @Test
  @Integration
  void framesAndStatistics_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    compare(30, RandomSql::analytics, random -> anyTypes(random, 1, 9, 60, 400));
  }

  @Test
  @Integration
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

  /**
   * Generates integer tables with few distinct values, so that a row may match zero, one or several
   * others.
   */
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

  private void compare(
      int count, Function<RandomSql, RandomSql.Query> queries, Function<Random, List<Table>> tables)
      throws IOException, SQLException {
    long seed = TestSeed.get();
    List<String> wrong = new ArrayList<>();
    int rounds = TestEffort.times(1);
    int compared = 0;
    for (int round = 0; round < rounds; round++) {
      // Seed each round separately, so that a failing round can be rerun on its own.
      Random random = new Random(seed + round);
      try (Duck duck = port.newDuck()) {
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

  /**
   * Compares a query's result with DuckDB's. Returns false if that was impossible because DuckDB
   * overflowed or crashed.
   */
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
