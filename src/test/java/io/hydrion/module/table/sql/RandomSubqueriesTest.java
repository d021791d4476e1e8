package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Compares random statements with PostgreSQL, each of which has several correlated subqueries over
 * keys that may be NULL. None that PostgreSQL answers may be refused.
 */
@Integration
class RandomSubqueriesTest extends SqlPortFixture {
  private static final int QUERIES = 60;

  /** The tables and their sizes. Each has the columns id, k and w. */
  private static final List<String> TABLES = List.of("o", "r", "s", "o", "r", "s", "one", "empty");

  private static final List<Integer> SIZES = List.of(7, 6, 4, 7, 6, 4, 1, 0);

  @Test
  void statements_haveTheAnswersOfPostgres() throws Exception {
    List<String> wrong = new ArrayList<>();
    int same = 0;
    for (int round = 0; round < TestEffort.times(1); round++) {
      long seed = TestSeed.get() + round;
      Random random = new Random(seed);
      Postgres postgres = postgres();
      for (String name : TABLES.stream().distinct().toList()) {
        postgres.add(name, table(random, SIZES.get(TABLES.indexOf(name))));
      }
      for (int i = 0; i < QUERIES; i++) {
        String sql = new Generator(random).statement();
        try {
          switch (postgres.compare(sql, false)) {
            case SAME -> same++;
            case REFUSED -> wrong.add("seed " + seed + ": " + postgres.error + ": " + sql);
            case INVALID -> {} // such as a FULL JOIN that PostgreSQL cannot hash
          }
        } catch (AssertionError e) {
          wrong.add("seed " + seed + ": " + e.getMessage());
        }
      }
    }
    assertThat(wrong).isEmpty();
    assertThat(same).isGreaterThan(TestEffort.times(QUERIES) * 9 / 10);
  }

  /** Creates a table with few values, so that a row may match none, one or several others. */
  private static Table table(Random random, int size) {
    Schema schema =
        Schema.builder()
            .column("id", Type.I32)
            .nullable("k", random.nextBoolean() ? Type.I32 : Type.I64)
            .nullable("w", Type.I32)
            .build();
    Rows rows = new Rows(schema);
    for (long id = 0; id < size; id++) {
      rows.column(0).appendValue(id);
      for (int column = 1; column <= 2; column++) {
        rows.column(column)
            .appendValue(random.nextInt(4) == 0 ? null : (Object) random.nextLong(4));
      }
    }
    return Table.empty(schema).with(rows);
  }

  /** The columns that an expression may use: those of its own query, and those of outer ones. */
  private record Scope(List<String> own, List<String> outer) {
    Scope inner(List<String> columns) {
      return new Scope(columns, all());
    }

    List<String> all() {
      return both(own, outer);
    }
  }

  private static List<String> both(List<String> first, List<String> second) {
    List<String> all = new ArrayList<>(first);
    all.addAll(second);
    return all;
  }

  /** An item of FROM, and its columns. */
  private record From(String sql, List<String> columns) {}

  /** Writes one statement. Every LIMIT and window has an order that leaves only one answer. */
  private static final class Generator {
    private static final Scope TOP = new Scope(List.of(), List.of());

    private final Random random;
    private int subqueriesLeft;
    private int aliases;

    Generator(Random random) {
      this.random = random;
    }

    String statement() {
      while (true) {
        subqueriesLeft = 2 + random.nextInt(4);
        String sql = query(TOP, 3);
        if (subqueriesLeft <= 0) {
          return sql;
        }
      }
    }

    private String pick(String... choices) {
      return pick(List.of(choices));
    }

    private String pick(List<String> choices) {
      return choices.get(random.nextInt(choices.size()));
    }

    private boolean oneIn(int n) {
      return random.nextInt(n) == 0;
    }

    private boolean takesSubquery(int oneIn) {
      return subqueriesLeft > 0 && oneIn(oneIn) && subqueriesLeft-- > 0;
    }

    // ---- queries, whose columns are named id, k and w

    private String query(Scope around, int width) {
      String rows = select(around, width);
      if (oneIn(8)) {
        rows =
            "%s %s %s %s"
                .formatted(
                    rows,
                    pick("UNION", "EXCEPT", "INTERSECT"),
                    pick("ALL", ""),
                    select(around, width));
      }
      if (!oneIn(6)) {
        return rows;
      }
      List<String> keys = new ArrayList<>();
      for (int i = 1; i <= width; i++) {
        keys.add(i + pick("", " DESC", " NULLS FIRST"));
      }
      return "%s ORDER BY %s %s"
          .formatted(
              rows, String.join(", ", keys), pick("LIMIT 1", "LIMIT 3", "LIMIT 2 OFFSET 1", ""));
    }

    private String select(Scope around, int width) {
      From from = from(around);
      Scope scope = around.inner(from.columns);
      String clauses = " FROM " + from.sql + where(scope);
      boolean isGrouped = oneIn(4);
      List<String> keys = List.of(pick(scope.own), pick(scope.own)).stream().distinct().toList();
      Scope output = isGrouped ? around.inner(keys) : scope;
      if (isGrouped) {
        clauses += " GROUP BY " + pick("%s", "%s", "ROLLUP(%s)").formatted(String.join(", ", keys));
        clauses += oneIn(2) ? "" : " HAVING " + (oneIn(3) ? "COUNT(*) < 2" : having(output));
      }
      boolean isDistinct = oneIn(5);
      List<String> items = new ArrayList<>();
      for (String name : List.of("id", "k", "w").subList(0, width)) {
        String item =
            isGrouped && oneIn(2)
                ? aggregate(scope)
                : !isDistinct && oneIn(12) ? window(output) : value(output);
        items.add(item + " AS " + name);
      }
      return "SELECT " + (isDistinct ? "DISTINCT " : "") + String.join(", ", items) + clauses;
    }

    /** A window function is refused anywhere in HAVING. */
    private String having(Scope scope) {
      String condition = condition(scope);
      return condition.contains(" OVER ") ? "COUNT(*) > 0" : condition;
    }

    private String where(Scope scope) {
      List<String> terms = new ArrayList<>();
      for (int n = scope.outer.isEmpty() || oneIn(6) ? 0 : oneIn(4) ? 2 : 1; n > 0; n--) {
        terms.add(comparison(pick(scope.own), pick(scope.outer)));
      }
      if (oneIn(2)) {
        terms.add(condition(scope));
      }
      return terms.isEmpty() ? "" : " WHERE " + String.join(" AND ", terms);
    }

    private From from(Scope around) {
      From left = table(around);
      if (!oneIn(around.own.isEmpty() ? 2 : 5)) {
        return left;
      }
      boolean isLateral = takesSubquery(4);
      From right = isLateral ? derived(around.inner(left.columns)) : table(around);
      List<String> columns = both(left.columns, right.columns);
      String kind = isLateral ? pick("", "LEFT") : pick("", "LEFT", "LEFT", "RIGHT", "FULL");
      String on =
          kind.equals("FULL")
              ? pick(left.columns) + " = " + pick(right.columns)
              : oneIn(4) ? "TRUE" : comparison(pick(left.columns), pick(right.columns));
      if (oneIn(2)) {
        on += " AND " + condition(around.inner(oneIn(2) ? columns : right.columns));
      }
      return new From(
          "%s %s JOIN %s%s ON %s"
              .formatted(left.sql, kind, isLateral ? "LATERAL " : "", right.sql, on),
          columns);
    }

    private From table(Scope around) {
      if (takesSubquery(8)) {
        return derived(around);
      }
      return aliased(
          oneIn(8)
              ? "(SELECT DISTINCT k AS id, k, k AS w FROM " + pick(TABLES) + ")"
              : pick(TABLES));
    }

    private From derived(Scope around) {
      return aliased("(" + query(around, 3) + ")");
    }

    private From aliased(String rows) {
      String alias = "t" + aliases++;
      return new From(
          rows + " " + alias, List.of(alias + ".id", alias + ".k", alias + ".k", alias + ".w"));
    }

    // ---- expressions

    private String column(Scope scope) {
      return pick(oneIn(4) ? scope.all() : scope.own);
    }

    private String value(Scope scope) {
      if (takesSubquery(4)) {
        return scalar(scope);
      }
      return switch (random.nextInt(20)) {
        case 0 -> column(scope) + " + " + column(scope);
        case 1 -> "COALESCE(" + value(scope) + ", 1)";
        case 2 -> "(" + condition(scope) + ")::INT";
        case 3 -> "CASE WHEN %s THEN %s ELSE 2 END".formatted(condition(scope), value(scope));
        default -> column(scope);
      };
    }

    /** The argument has an own column, or PostgreSQL would aggregate it in the outer query. */
    private String aggregate(Scope scope) {
      return pick(
              "COUNT(*)",
              "COUNT(*)::INT",
              "COUNT(%s)",
              "COUNT(DISTINCT %s)",
              "SUM(%s)::INT",
              "MAX(%s)")
          .formatted(pick(scope.own) + (oneIn(4) ? " + " + value(scope) : ""));
    }

    private String window(Scope scope) {
      return pick("COUNT(%s) OVER (PARTITION BY %s)", "MAX(%s) OVER (ORDER BY %s)")
          .formatted(value(scope), column(scope));
    }

    private String scalar(Scope around) {
      From from = from(around);
      Scope scope = around.inner(from.columns);
      String rows = "FROM " + from.sql + where(scope);
      return switch (random.nextInt(7)) {
        case 0 -> "(SELECT %s %s ORDER BY 1 LIMIT 1)".formatted(value(scope), rows);
        case 1 -> "(SELECT %s %s HAVING COUNT(*) < 2)".formatted(aggregate(scope), rows);
        case 2 -> "(SELECT %s + %s %s)".formatted(aggregate(scope), column(around), rows);
        // This subquery has several rows only for outer rows that do not ask for it.
        case 3 ->
            "CASE WHEN (SELECT COUNT(*) %s) < 2 THEN (SELECT %s %1$s) END"
                .formatted(rows, column(scope));
        default -> "(SELECT %s %s)".formatted(aggregate(scope), rows);
      };
    }

    private String comparison(String left, String right) {
      String operator =
          pick("=", "=", "=", "=", "IS NOT DISTINCT FROM", "IS DISTINCT FROM", "<", ">=", "<>");
      return oneIn(2)
          ? "(%s %s %s)".formatted(left, operator, right)
          : "(%s %s %s)".formatted(right, operator, left);
    }

    private String condition(Scope scope) {
      if (takesSubquery(2)) {
        return "(" + test(scope) + ")";
      }
      return switch (random.nextInt(subqueriesLeft > 0 ? 6 : 16)) {
        case 0, 1 -> "(%s %s %s)".formatted(condition(scope), pick("AND", "OR"), condition(scope));
        case 2 ->
            "(%s IS %s)"
                .formatted(condition(scope), pick("NULL", "NOT TRUE", "NOT FALSE", "FALSE"));
        case 3 -> "(%s IS %s)".formatted(value(scope), pick("NULL", "NOT NULL"));
        default -> comparison(value(scope), oneIn(2) ? column(scope) : "" + random.nextInt(4));
      };
    }

    private String test(Scope scope) {
      String not = pick("", "NOT ");
      return switch (random.nextInt(8)) {
        case 0, 1 -> "%s %sIN (%s)".formatted(value(scope), not, query(scope, 1));
        case 2 -> "(%s, %s) %sIN (%s)".formatted(value(scope), column(scope), not, query(scope, 2));
        case 3, 4 ->
            "%s %s %s (%s)"
                .formatted(
                    value(scope),
                    pick("=", "<>", "<", "<=", ">", ">="),
                    pick("ANY", "ALL"),
                    query(scope, 1));
        default -> "%sEXISTS (%s)".formatted(not, query(scope, 1));
      };
    }
  }
}
