package io.hydrion.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.table.RandomTables;
import io.hydrion.table.Table;
import io.hydrion.table.data.TableException;
import io.hydrion.testing.TestEffort;
import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Random queries of random tables, whose answers DuckDB gives on the same rows. */
class RandomSqlTest {
  private static final int[] SIZES = {0, 1, 40, 150, 2500};
  private static final int QUERIES = 30;

  @Test
  void randomQueries_haveTheAnswersOfDuckDb() throws IOException, SQLException {
    // The build always asks the same; whoever wants more effort also wants other queries.
    long first = TestEffort.times(1) == 1 ? 1 : System.nanoTime();
    long seed = Long.getLong("hydrion.table.seed", first);
    System.out.println("RandomSqlTest seed " + seed);
    int compared = 0;
    int all = 0;
    for (int round = 0; round < TestEffort.times(3); round++) {
      // So that a failure of any round can be repeated as the first one.
      Random random = new Random(seed + round);
      try (Duck duck = new Duck()) {
        RandomTables tables = new RandomTables(random);
        for (int i = 0; i < SIZES.length; i++) {
          Table table = Table.empty(tables.schema(2 + random.nextInt(7)));
          table = tables.fill(table, SIZES[i]);
          duck.add("t" + i, table);
        }
        RandomSql queries = new RandomSql(random, duck.tables);
        for (int i = 0; i < QUERIES; i++) {
          all++;
          compared += compare(duck, queries.query(), "seed " + (seed + round) + ", ");
        }
      }
    }
    assertThat(compared).isGreaterThan(all * 9 / 10);
  }

  /** Compares two answers; 0: a number was beyond DuckDB's types. */
  private static int compare(Duck duck, RandomSql.Query query, String seed) {
    String what = seed + query.sql();
    List<String> expected;
    try {
      expected = new ArrayList<>(duck.expected(query.sql()));
    } catch (SQLException e) {
      assertThat(e.getMessage()).as(what).contains("Out of Range");
      return 0;
    }
    List<String> actual;
    try {
      actual = new ArrayList<>(duck.actual(query.sql()));
    } catch (TableException e) {
      throw new AssertionError(what, e);
    }
    if (!query.isSorted()) {
      Collections.sort(expected);
      Collections.sort(actual);
    }
    assertThat(actual).as(what).isEqualTo(expected);
    return 1;
  }
}
