package io.hydrion.module.table.sql;

import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
import java.math.BigDecimal;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;

/**
 * Generates random queries that have one answer. PostgreSQL judges those that it accepts. For
 * DuckDB, casts bridge the intentional differences, and numbers stay small enough for both engines'
 * types.
 */
final class RandomSql {
  /**
   * An SQL column or expression.
   *
   * @param isExact false if the engines may differ in the last digit; such a value may be output,
   *     but must not affect filtering or ordering
   */
  private record Value(String sql, Kind kind, boolean isExact) {
    boolean isNumber() {
      return kind == Kind.I64 || kind == Kind.DECIMAL || kind == Kind.F64;
    }
  }

  /** A table expression for a FROM clause, and its columns. */
  private record Source(String sql, List<Value> columns) {}

  private static final String[] PATTERNS = {
    "'%a%'", "'a%'", "'%c'", "'_'", "'%r%n%'", "'_a%'", "''", "'日__'", "'%'", "'%b!%%' ESCAPE '!'"
  };

  /**
   * Awkward column names: names that Calcite generates internally, keywords, and names that need
   * quoting.
   */
  static final List<String> NAMES =
      List.of(
          "c",
          "d",
          "m",
          "i",
          "c0",
          "c1",
          "ck",
          "cs",
          "dd",
          "trueLiteral",
          "$f0",
          "$f1",
          "EXPR$0",
          "$cor0",
          "w0$o0",
          "rn",
          "day",
          "select",
          "a b",
          "a.b",
          "ü");

  private static final String[] DATE_UNITS = {"YEAR", "QUARTER", "MONTH", "WEEK", "DAY"};
  private static final String[] TIME_UNITS = {"HOUR", "MINUTE", "SECOND"};
  private static final String[] FRACTIONS = {"MILLISECOND", "MICROSECOND"};

  private static final String[] TRUTHS = {
    "(NOT %s)", "(%s IS TRUE)", "(%s IS NOT TRUE)", "(%s IS FALSE)", "(%s IS NOT FALSE)"
  };

  /** Abbreviations and alternative spellings of time units. */
  private static final String[] SHORT_UNITS =
      "y yr yrs years mon mons w d days h hr hrs m min mins s sec secs ms us".split(" ", -1);

  /** The SQL functions that extract a field from a timestamp. */
  private static final String[] FIELDS =
      "YEAR QUARTER MONTH WEEK DAY DAYOFMONTH DAYOFWEEK DAYOFYEAR HOUR MINUTE SECOND"
          .split(" ", -1);

  private static final String[] COMPARISONS = {" = ", " <> ", " < ", " <= ", " > ", " >= "};

  /**
   * Matches a query fragment that has two spellings, the first for our engine and the second for
   * DuckDB.
   */
  private static final Pattern DIALECTS = Pattern.compile("«([^¦]*)¦([^»]*)»");

  /** A placeholder for an OVER clause that is generated later. */
  private static final String OVER = "¶";

  private static final String[] REGEXES = {
    "'a'",
    "'^[a-c]+$'",
    "'(\\w)(\\d*)'",
    "'(.)(b|r)?'",
    "'x*'",
    "'(?i)ä|(Q)'",
    "'([a-z]{2,3}?)'",
    "'(-\\d)|$'",
    "'([^a-z ]+)'"
  };

  /**
   * Templates of SQL function calls. Each line has the type of the argument #, the result type, and
   * the call. N means any number, and ~ an inexact result. § is replaced with a small integer, and
   * ¤ with a string.
   */
  static final List<String[]> CALLS =
"""
N ~ SIN(#)
N ~ COS(#)
N ~ TAN(#)
N ~ COT(ABS(#) + 0.5)
N ~ ASIN(#::FLOAT8 % 7 / 7)
N ~ ACOS(#::FLOAT8 % 7 / 7)
N ~ ATAN(#)
N ~ ATAN2(# + 0.125, §)
N ~ SINH(# % 9)
N ~ COSH(# % 9)
N ~ TANH(# % 9)
N ~ CBRT(#)
N ~ DEGREES(#)
N ~ (RADIANS(#) + PI())
N ~ LOG(ABS(#) + 0.5)
N ~ LOG2(ABS(#) + 0.5)
N ~ LOG(3, ABS(#) + 0.5)
N ~ POW(ABS(#), 0.3)
N F64 LOG2(POWER(2, CAST(# AS BIGINT) % 60))
N BOOL (ISFINITE(#) AND NOT ISNAN(#) AND NOT ISINF(#))
N F64 CAST(CAST(CAST(CAST(# AS BIGINT) % 1000 || 'e' || (§ * 3) AS FLOAT8) AS TEXT) AS FLOAT8)
I64 I64 TRUNC(#)
I64 I64 GCD(#, §)
I64 I64 LCM(# % 100, §)
I64 TEXT CHR(CAST(ABS(# % 900) + 200 AS INTEGER))
I64 DATE MAKE_DATE(2000 + # % 500, 1 + ABS(# % 12), 20 + §)
I64 TIMESTAMP MAKE_TIMESTAMP(1970 + §, 2, 28, ABS(# % 24), 30 + §, 10.25 + §)
I64 TIMESTAMP «TO_TIMESTAMP(# / 8.0)¦MAKE_TIMESTAMP(#::BIGINT * 125000)»
I64 TIMESTAMP EPOCH_MS(#::BIGINT * 1001)
DECIMAL DECIMAL TRUNC(#)
DECIMAL DECIMAL TRUNC(#, 1)
F64 F64 TRUNC(#)
F64 ~ TRUNC(#::FLOAT8, 1)
TEXT TEXT LPAD(#, § + 3, 'xü')
TEXT TEXT RPAD(#, § + 3, ¤ || '.')
TEXT TEXT LPAD(#, 5«¦, ' '»)
TEXT TEXT REPEAT(#, §)
TEXT TEXT REVERSE(# || 'é')
TEXT TEXT TRANSLATE(#, 'aü1a', ¤)
TEXT TEXT CONCAT_WS(¤, #, NULL, §, ¤)
TEXT TEXT MD5(#)
TEXT TEXT SHA256(#)
I64 BOOL JSON_VALID('[' || # || REPEAT(']', §))
I64 TEXT CAST(JSON_EXTRACT('{"a":[1,"x",{"b":null},[]]}', '$.a[' || ABS(# % 5) || ']') AS TEXT)
I64 TEXT JSON_EXTRACT_STRING('{"a":[1,"x",null,true]}', '$.a[' || ABS(# % 5) || ']')
TEXT I64 ASCII(#)
TEXT I64 LEN(#)
TEXT I64 INSTR(#, LEFT(¤, 1))
TEXT TIMESTAMP TRY_STRPTIME(RIGHT(#, 2) || ' 2024', '%m %Y')
TIME TEXT STRFTIME(#, '%a %A %w %u %d %-d %b %h %B %m %-m %y %Y %G %j %-j %U %W %V %x %% ü')
TIME TEXT STRFTIME('%H %-H %I %-I %p %M %S %f %g %X %c', # + INTERVAL (§ * 9001) SECOND)
TIME TEXT «TO_CHAR¦STRFTIME»(#, «'YYYY-MM-DD"T"HH24:MI:SS.US'¦'%Y-%m-%dT%H:%M:%S.%f'»)
TIME TEXT «TO_CHAR¦STRFTIME»(#, «'Dy FMDD Mon yy, HH12 AM DDD'¦'%a %-d %b %y, %I %p %j'»)
TIME TEXT «TO_CHAR¦STRFTIME»(#, «'FMDay FMMonth IYYY IW ID MS'¦'%A %B %G %V %u %g'»)
TIME TEXT «TO_CHAR(#, 'MONTHQ')¦(RPAD(UPPER(MONTHNAME(#)), 9, ' ') || QUARTER(#))»
TIME TEXT DAYNAME(#)
TIME TEXT MONTHNAME(#)
TIME TIMESTAMP STRPTIME(STRFTIME(#, ' %-d/%-m/%y  %-H:7.25 '), '%d/%m/%y %H:%M.%f')
TIME TIMESTAMP STRPTIME(STRFTIME(#, '%a %B %Y%d %p %I'), '%a %B %Y%d %p %I')
TIME TIMESTAMP STRPTIME(STRFTIME(#, '%j %Y'), '%j %Y')
TIME TIMESTAMP TRY_STRPTIME(STRFTIME(#, '%d-%m-%Y %b'), '%m-%d-%Y May')
TIME TIMESTAMP TIME_BUCKET(INTERVAL '50 minutes', #::TIMESTAMP)
TIME TIMESTAMP DATE_ADD(#, INTERVAL (§) HOUR)
DATE DATE TIME_BUCKET(INTERVAL 2 WEEK, #)
TIME I64 (ISODOW(#) + 10 * WEEKDAY(#) + 100 * WEEKOFYEAR(#) + ISOYEAR(#))
TIME I64 (EPOCH_MS(#) % 1000003 + FLOOR(EPOCH(#))::BIGINT % 1009)
TIME I64 DATE_SUB('week', #, DATE '2000-01-01')
"""
          .lines()
          .map(line -> line.split(" ", 3))
          .toList();

  private final Random random;
  private final Map<String, Table> tables;
  private int names;

  RandomSql(Random random, Map<String, Table> tables) {
    this.random = random;
    this.tables = tables;
  }

  /**
   * A generated SQL query.
   *
   * @param isSorted whether every engine must return its rows in the same order
   */
  record Query(String sql, boolean isSorted) {
    String ours() {
      return DIALECTS.matcher(sql).replaceAll("$1");
    }

    String theirs() {
      return DIALECTS.matcher(sql).replaceAll("$2");
    }
  }

  private static String either(String ours, String theirs) {
    return "«" + ours + "¦" + theirs + "»";
  }

  /** Generates a query with nested function calls. */
  Query functions() {
    names = 0;
    Source from = table();
    List<String> items = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      items.add(value(from.columns, 1 + random.nextInt(3)).sql);
    }
    return new Query("SELECT " + String.join(", ", items) + " FROM " + from.sql, false);
  }

  /**
   * Generates a query from consecutive function call templates in {@link #CALLS}, with or without a
   * table.
   */
  Query calls(int first, int count) {
    names = 0;
    Source from = oneIn(4) ? new Source("", List.of()) : table();
    List<String> items = new ArrayList<>();
    for (int i = first; i < first + count; i++) {
      String[] call = CALLS.get(i % CALLS.size());
      Kind kind = any(Arrays.stream(Kind.values()).filter(k -> takes(call, k)).toList());
      items.add(call(call, from.columns, ofKind(from.columns, kind)).sql);
    }
    return new Query(
        "SELECT " + String.join(", ", items) + (from.sql.isEmpty() ? "" : " FROM " + from.sql),
        false);
  }

  private static boolean takes(String[] call, Kind kind) {
    return switch (call[0]) {
      case "N" -> kind == Kind.I64 || kind == Kind.DECIMAL || kind == Kind.F64;
      case "TIME" -> kind == Kind.DATE || kind == Kind.TIMESTAMP;
      default -> kind == Kind.valueOf(call[0]);
    };
  }

  private Value call(String[] call, List<Value> columns, String argument) {
    String sql =
        call[2]
            .replace("§", "CAST(" + ofKind(columns, Kind.I64) + " % 8 AS INTEGER)")
            .replace("¤", ofKind(columns, Kind.TEXT))
            .replace("#", "(" + argument + ")");
    boolean isExact = !call[1].equals("~");
    return new Value(sql, isExact ? Kind.valueOf(call[1]) : Kind.F64, isExact);
  }

  /** Generates a query with DISTINCT ON, ORDER BY ALL or a generated series. */
  Query shorthands() {
    names = 0;
    Source from = oneIn(2) ? table() : oneIn(2) ? series() : cross(table(), series());
    List<String> all = from.columns.stream().map(Value::sql).toList();
    String key = exact(from.columns, 1).sql;
    String select = key + " AS k, " + any(all) + " AS v FROM " + from.sql;
    if (oneIn(3)) {
      return new Query(
          "SELECT " + select + " ORDER BY ALL" + any("", " DESC", " NULLS FIRST"), true);
    }
    String on = any("k", "1", "k, " + any(all), any(all));
    String order =
        any("k", "2 DESC", "v NULLS FIRST", any(all) + " DESC") + ", " + String.join(", ", all);
    return new Query(
        "SELECT DISTINCT ON (" + on + ") " + select + " ORDER BY " + order + any("", " LIMIT 3"),
        true);
  }

  private Source series() {
    String alias = name();
    boolean isTime = oneIn(2);
    String sign = any("", "", "-");
    String arguments =
        isTime
            ? "%s '2020-02-%d', TIMESTAMP '%s', INTERVAL '%s%s'"
                .formatted(
                    any("DATE", "TIMESTAMP"),
                    random.nextInt(10, 29),
                    any("2019-11-10", "2020-02-20", "2020-05-15 12:00:00", "2021-02-20"),
                    sign,
                    any("1 month", "5 months", "1 year", "1 week", "5 days", "100 hours"))
            : random.nextInt(-9, 9)
                + any(
                    "",
                    ", " + random.nextInt(-9, 30),
                    ", 2 * " + random.nextInt(-9, 9) + ", " + sign + random.nextInt(1, 5));
    return new Source(
        any("GENERATE_SERIES(", "RANGE(") + arguments + ") " + alias + any("(n)", "(N)"),
        List.of(new Value(alias + ".n", isTime ? Kind.TIMESTAMP : Kind.I64, true)));
  }

  /** Generates a query with window functions or with statistical aggregates per group. */
  Query analytics() {
    names = 0;
    Source from = table();
    List<String> items = new ArrayList<>();
    boolean isGrouped = oneIn(4);
    String key = any(from.columns).sql;
    for (int i = 0; i < 3; i++) {
      items.add(
          orElse(isGrouped ? statistic(from.columns, false) : framed(from.columns, i == 0)).sql);
    }
    String rest = " FROM " + from.sql + (isGrouped ? " GROUP BY " + key : "");
    return new Query("SELECT " + key + ", " + String.join(", ", items) + rest, false);
  }

  /** Generates a query with correlated subqueries. The tables must contain only integers. */
  Query correlated() {
    names = 0;
    Source from = oneIn(4) ? cross(table(), table()) : table();
    String select = "SELECT " + any(from.columns).sql;
    String rest = " FROM " + from.sql;
    List<Value> outer = from.columns;
    String sql =
        switch (random.nextInt(6)) {
          case 0 -> select + ", " + scalar(outer) + rest;
          case 1 -> select + ", " + predicate(outer) + ", " + predicate(outer) + rest;
          case 2 ->
              select
                  + rest
                  + " WHERE "
                  + predicate(outer)
                  + any(" AND ", " OR ")
                  + predicate(outer);
          case 3 -> select + ", z.v" + rest + ", LATERAL (" + rows(outer) + ") z";
          default -> select + rest + " WHERE " + predicate(outer);
        };
    return new Query(sql, false);
  }

  /** Generates a random INSERT, UPDATE or DELETE statement. */
  Query change() {
    names = 0;
    Source target = table();
    String table = target.sql.substring(0, target.sql.indexOf(' '));
    List<Value> some = new ArrayList<>(target.columns);
    Collections.shuffle(some, random);
    some = some.subList(0, oneIn(2) ? some.size() : 1 + random.nextInt(some.size()));
    List<String> columns = some.stream().map(c -> c.sql.substring(c.sql.indexOf('"'))).toList();
    String into = "INSERT INTO " + table + " (" + String.join(", ", columns) + ") ";
    String where =
        oneIn(8)
            ? ""
            : " WHERE " + (oneIn(3) ? subquery(target.columns) : condition(target.columns, 2, 0));
    List<String> items = new ArrayList<>();
    switch (random.nextInt(6)) {
      case 0 -> {
        return new Query("DELETE FROM " + target.sql + where, false);
      }
      case 1 -> {
        Source from = table();
        some.forEach(column -> items.add(assigned(column.kind, from.columns)));
        String rest = " FROM " + from.sql + " WHERE " + condition(from.columns, 1, 1);
        return new Query(into + "SELECT " + String.join(", ", items) + rest, false);
      }
      case 2, 3 -> {
        for (int rows = 1 + random.nextInt(6); rows > 0; rows--) {
          List<String> row = some.stream().map(c -> assigned(c.kind, List.of())).toList();
          items.add("(" + String.join(", ", row) + ")");
        }
        return new Query(into + "VALUES " + String.join(", ", items), false);
      }
      default -> {
        for (int i = 0; i < Math.min(3, some.size()); i++) {
          items.add(columns.get(i) + " = " + assigned(some.get(i).kind, target.columns));
        }
        return new Query(
            "UPDATE " + target.sql + " SET " + String.join(", ", items) + where, false);
      }
    }
  }

  /** Generates an expression to assign to a column of the given type. */
  private String assigned(Kind kind, List<Value> columns) {
    Source other = table();
    return switch (random.nextInt(12)) {
      case 0 -> oneIn(3) ? "NULL" : literal(kind);
      case 1 -> literal(kind == Kind.I64 ? Kind.DECIMAL : kind);
      case 2 -> "(SELECT MAX(" + ofKind(other.columns, kind) + ") FROM " + other.sql + ")";
      case 3, 4 ->
          ofKind(columns, kind)
              + switch (kind) {
                case I64, DECIMAL, F64 -> " + " + literal(kind);
                case TEXT -> " || ', it''s where'";
                default -> "";
              };
      case 5, 6 -> {
        // Do not compute numeric values here, because they might overflow their columns.
        Value old = new Value(ofKind(columns, kind), kind, true);
        Value computed = old.isNumber() ? old : value(columns, old, 1, true);
        yield computed.kind == kind ? computed.sql : old.sql;
      }
      default -> ofKind(columns, kind);
    };
  }

  private static Source cross(Source a, Source b) {
    List<Value> both = new ArrayList<>(a.columns);
    both.addAll(b.columns);
    return new Source(a.sql + " CROSS JOIN " + b.sql, both);
  }

  private String predicate(List<Value> outer) {
    String value = oneIn(8) ? "" + random.nextInt(3) : any(outer).sql;
    return switch (random.nextInt(5)) {
      case 0 -> any("EXISTS (", "NOT EXISTS (") + rows(outer) + ")";
      case 1 -> value + any(" IN (", " NOT IN (") + rows(outer) + ")";
      case 2 -> scalar(outer) + (oneIn(3) ? " IS NULL" : any(COMPARISONS) + value);
      default -> value + any(COMPARISONS) + any("ANY (", "ALL (") + rows(outer) + ")";
    };
  }

  private String scalar(List<Value> outer) {
    if (oneIn(2)) {
      return "(SELECT " + total("v") + " FROM (" + rows(outer) + ") " + name() + ")";
    }
    Source inner = table();
    String select = "(SELECT " + total(any(inner.columns).sql) + " FROM " + inner.sql;
    return select + " WHERE " + tie(inner, outer) + having() + ")";
  }

  private String total(String of) {
    return any(
            "COUNT(*)",
            "COUNT(%s)",
            "COUNT(DISTINCT %s)",
            "MIN(%s)",
            "MAX(%s)",
            "SUM(%s)",
            "COALESCE(MAX(%s), 1)",
            "PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY %s DESC)",
            "COUNT(*) + 1")
        .formatted(of);
  }

  private String having() {
    return oneIn(4) ? " HAVING COUNT(*)" + any(COMPARISONS) + random.nextInt(3) : "";
  }

  private String tie(Source inner, List<Value> outer) {
    String own = any(inner.columns).sql;
    return switch (random.nextInt(9)) {
      case 0 -> own + any(COMPARISONS) + any(outer).sql;
      case 1 -> own + " IS NOT DISTINCT FROM " + any(outer).sql;
      case 2 -> "(" + tie(inner, outer) + any(" AND ", " OR ") + tie(inner, outer) + ")";
      case 3 -> own + " > " + random.nextInt(3);
      case 4 -> oneIn(2) ? predicate(cross(inner, new Source("", outer)).columns) : "TRUE";
      default -> own + " = " + any(outer).sql;
    };
  }

  /** Generates a subquery that returns the column v and uses a random kind of grouping. */
  private String rows(List<Value> outer) {
    Source inner = table();
    if (oneIn(6)) {
      Source other = table();
      String on = " ON " + any(inner.columns).sql + " = " + any(other.columns).sql;
      String join = any(" JOIN ", " LEFT JOIN ", " FULL JOIN ") + other.sql + on;
      inner = new Source(inner.sql + join, cross(inner, other).columns);
    }
    String a = any(inner.columns).sql;
    String b = any(inner.columns.stream().filter(other -> !other.sql.equals(a)).toList()).sql;
    String rest = " AS v FROM " + inner.sql + " WHERE " + tie(inner, outer);
    String total = "SELECT " + total(any(inner.columns).sql) + rest;
    return switch (random.nextInt(12)) {
      case 0 -> "SELECT DISTINCT " + a + rest;
      case 1 -> "SELECT " + a + " + " + any(outer).sql + rest;
      case 2 -> "SELECT " + a + rest + " ORDER BY v LIMIT " + (1 + random.nextInt(2));
      case 3 -> {
        Source other = table();
        String second = "SELECT " + any(other.columns).sql + " FROM " + other.sql;
        String operation = any(" UNION ", " UNION ALL ", " EXCEPT ", " INTERSECT ");
        yield "SELECT " + a + rest + operation + second + " WHERE " + tie(other, outer);
      }
      case 4 ->
          "SELECT "
              + any("RANK() OVER (ORDER BY ", "COUNT(*) OVER (PARTITION BY ")
              + a
              + ")"
              + rest;
      case 5, 6 -> total + any("", "", " GROUP BY ()") + having();
      case 7, 8 -> (oneIn(3) ? "SELECT " + a + rest : total) + " GROUP BY " + a + having();
      case 9 ->
          (oneIn(3) ? "SELECT " + a + rest : total) + " GROUP BY " + groupings(a, b) + having();
      default -> "SELECT " + a + rest;
    };
  }

  private String groupings(String a, String b) {
    return any(
            "ROLLUP(%s, %s)",
            "CUBE(%s, %s)",
            "GROUPING SETS ((%s), (%s))",
            "GROUPING SETS ((%s, %s), ())",
            "%s, ROLLUP(%s)")
        .formatted(a, b);
  }

  Query query() {
    names = 0;
    Source query = query(2);
    String order = oneIn(2) ? order(query.columns) : "";
    return new Query(query.sql + order, !order.isEmpty());
  }

  private boolean oneIn(int n) {
    return random.nextInt(n) == 0;
  }

  private <T> T any(List<T> list) {
    return list.get(random.nextInt(list.size()));
  }

  private String any(String... list) {
    return list[random.nextInt(list.length)];
  }

  private String name() {
    return "x" + names++;
  }

  // ---- queries

  private Source query(int depth) {
    Source from = from(depth);
    String where = oneIn(3) ? "" : " WHERE " + condition(from.columns, 2, depth);
    List<Value> items = new ArrayList<>();
    String rest = "";
    int shape = random.nextInt(8);
    if (shape < 3) {
      rest = group(from.columns, items);
    } else if (shape == 3) {
      for (int i = 1 + random.nextInt(3); i > 0; i--) {
        items.add(aggregate(from.columns));
      }
    } else {
      for (int i = 1 + random.nextInt(4); i > 0; i--) {
        items.add(oneIn(6) ? orElse(window(from.columns)) : value(from.columns, random.nextInt(3)));
      }
    }
    boolean isDistinct =
        shape == 4 && items.stream().allMatch(item -> item.isExact && !item.sql.contains(" OVER "));
    List<Value> columns = new ArrayList<>();
    List<String> selected = new ArrayList<>();
    List<String> free = new ArrayList<>(NAMES);
    Collections.shuffle(free, random);
    for (Value item : items) {
      String name = Duck.quoted(free.removeLast());
      selected.add(item.sql + " AS " + name);
      columns.add(new Value(name, item.kind, item.isExact));
    }
    String sql =
        (isDistinct ? "SELECT DISTINCT " : "SELECT ")
            + String.join(", ", selected)
            + " FROM "
            + from.sql
            + where
            + rest;
    if (depth > 0 && oneIn(10)) {
      String operation = any("UNION", "INTERSECT", "EXCEPT") + any("", " ALL");
      boolean isExact = columns.stream().allMatch(Value::isExact);
      sql += " " + (isExact ? operation : "UNION ALL") + " " + sql(columns);
    }
    return new Source(sql, columns);
  }

  /** Generates a simple query whose columns have the same types as the given ones. */
  private String sql(List<Value> like) {
    Source from = table();
    List<String> items = new ArrayList<>();
    for (Value column : like) {
      items.add(ofKind(from.columns, column.kind));
    }
    return "SELECT " + String.join(", ", items) + " FROM " + from.sql;
  }

  /** Generates an ORDER BY over all columns, so that the row order is deterministic. */
  private String order(List<Value> columns) {
    List<String> keys = new ArrayList<>();
    for (int i = 0; i < columns.size(); i++) {
      String by = oneIn(2) ? "" + (i + 1) : columns.get(i).sql;
      by += any("", " ASC", " DESC") + any("", "", " NULLS FIRST", " NULLS LAST");
      // Sort by inexact columns last, so that rounding differences do not affect the order of the
      // other columns.
      keys.add(columns.get(i).isExact ? 0 : keys.size(), by);
    }
    String order = " ORDER BY " + String.join(", ", keys);
    if (columns.stream().allMatch(Value::isExact) && oneIn(2)) {
      order += " LIMIT " + random.nextInt(20) + (oneIn(2) ? " OFFSET " + random.nextInt(10) : "");
    }
    return order;
  }

  private Source table() {
    String name = any(List.copyOf(tables.keySet()));
    String alias = name();
    List<Value> columns = new ArrayList<>();
    for (var column : tables.get(name).schema().columns()) {
      columns.add(new Value(alias + "." + Duck.quoted(column.name()), kind(column.type()), true));
    }
    return new Source(name + " AS " + alias, columns);
  }

  private static Kind kind(Type type) {
    return type.isInteger()
        ? Kind.I64
        : type.isFloat() ? Kind.F64 : type.equals(Type.TIMESTAMPTZ) ? Kind.TIMESTAMP : type.kind();
  }

  private Source from(int depth) {
    Source first = part(depth);
    if (depth == 0 || oneIn(2)) {
      return first;
    }
    Source second = part(depth - 1);
    List<Value> both = new ArrayList<>(first.columns);
    both.addAll(second.columns);
    List<String> on = new ArrayList<>();
    for (Value a : first.columns) {
      for (Value b : second.columns) {
        boolean isPair =
            a.isExact && b.isExact && (a.kind == b.kind || a.isNumber() && b.isNumber());
        if (isPair && (on.isEmpty() ? oneIn(3) : oneIn(30))) {
          on.add(a.sql + (oneIn(8) ? " IS NOT DISTINCT FROM " : " = ") + b.sql);
        }
      }
    }
    if (on.isEmpty()) {
      return cross(first, second);
    }
    if (oneIn(4)) {
      on.add(condition(both, 1, 0));
    }
    String join = any(" JOIN ", " JOIN ", " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN ");
    return new Source(first.sql + join + second.sql + " ON " + String.join(" AND ", on), both);
  }

  private Source part(int depth) {
    if (depth == 0 || !oneIn(4)) {
      return table();
    }
    Source inner = query(depth - 1);
    String alias = name();
    List<Value> columns =
        inner.columns.stream()
            .map(column -> new Value(alias + "." + column.sql, column.kind, column.isExact))
            .toList();
    return new Source("(" + inner.sql + ") AS " + alias, columns);
  }

  // ---- GROUP BY and aggregates

  /**
   * Adds grouping keys and aggregates to the select list, and returns the clauses that follow
   * WHERE.
   */
  private String group(List<Value> columns, List<Value> items) {
    List<String> keys = new ArrayList<>();
    for (int i = 1 + random.nextInt(2); i > 0; i--) {
      Value key = exact(columns, random.nextInt(2));
      items.add(key);
      keys.add(key.sql);
    }
    for (int i = random.nextInt(4); i > 0; i--) {
      items.add(orElse(aggregate(columns)));
    }
    String having = "";
    if (oneIn(3)) {
      having = " HAVING COUNT(*) " + any(">", "<=", "<>") + " " + random.nextInt(5);
    } else if (oneIn(4)) {
      having = " HAVING MAX(" + exact(columns, 0).sql + ") IS NOT NULL";
    }
    if (keys.size() == 2 && !keys.getFirst().equals(keys.getLast()) && oneIn(3)) {
      items.add(new Value("GROUPING(" + String.join(", ", keys) + ")", Kind.I64, true));
      return " GROUP BY " + groupings(keys.getFirst(), keys.getLast()) + having;
    }
    boolean areColumns =
        keys.stream().allMatch(key -> columns.stream().anyMatch(c -> c.sql.equals(key)));
    return " GROUP BY " + (areColumns && oneIn(2) ? "ALL" : String.join(", ", keys)) + having;
  }

  private Value aggregate(List<Value> columns) {
    if (oneIn(5)) {
      return statistic(columns, false);
    }
    Value of = exact(columns, random.nextInt(2));
    String filter = oneIn(8) ? " FILTER (WHERE " + condition(columns, 1, 0) + ")" : "";
    String distinct = oneIn(6) ? "DISTINCT " : "";
    return switch (random.nextInt(6)) {
      case 0 -> new Value("COUNT(*)" + filter, Kind.I64, true);
      case 1 -> new Value("COUNT(" + distinct + of.sql + ")" + filter, Kind.I64, true);
      case 2 -> new Value("MIN(" + of.sql + ")" + filter, of.kind, true);
      case 3 -> new Value("MAX(" + of.sql + ")" + filter, of.kind, true);
      case 4 -> {
        Value number = number(columns, random.nextInt(2));
        yield new Value("AVG(" + distinct + number.sql + ")" + filter, Kind.F64, false);
      }
      default -> {
        Value number = number(columns, random.nextInt(2));
        yield new Value("SUM(" + distinct + number.sql + ")" + filter, number.kind, true);
      }
    };
  }

  /**
   * Generates a statistical aggregate such as a variance or a percentile. Outside a window, it may
   * also be a list aggregate.
   */
  private Value statistic(List<Value> columns, boolean isOfFrame) {
    if (oneIn(3)) {
      return summary(
          columns,
          isOfFrame ? OVER : oneIn(4) ? " FILTER (WHERE " + condition(columns, 1, 0) + ")" : "");
    }
    Value of = exact(columns, 0);
    // Cast to FLOAT8 for DuckDB, which interpolates percentiles in the type of the argument.
    String number = either("", "CAST(") + number(columns, 0).sql + either("", " AS FLOAT8)");
    String distinct = oneIn(5) ? "DISTINCT " : "";
    String filter =
        !isOfFrame && oneIn(5) ? " FILTER (WHERE " + condition(columns, 1, 0) + ")" : "";
    String within = "(" + any("0", "0.25", "0.5", "0.75", "1") + ") WITHIN GROUP (ORDER BY ";
    String direction = any(")", " DESC)", " NULLS FIRST)") + filter;
    return switch (random.nextInt(isOfFrame ? 4 : 8)) {
      case 0, 1 -> {
        String name = any("STDDEV", "STDDEV_SAMP", "STDDEV_POP", "VARIANCE", "VAR_SAMP", "VAR_POP");
        // Divide by 7.13, because statistics of multiples of 0.25 often fall exactly on a rounding
        // boundary.
        yield new Value(
            "(" + name + "(" + distinct + number + ")" + (isOfFrame ? OVER : filter) + " / 7.13)",
            Kind.F64,
            false);
      }
      case 2 -> {
        String call =
            oneIn(2) ? "MEDIAN(" + distinct + number : "QUANTILE_CONT(" + number + ", 0.25";
        yield new Value(
            "(" + call + ")" + (isOfFrame ? OVER : filter) + " / 7.13)", Kind.F64, false);
      }
      case 3 ->
          new Value(
              "QUANTILE_DISC(" + of.sql + any(", 0.3)", ", 0.9)") + (isOfFrame ? OVER : filter),
              of.kind,
              true);
      case 4 ->
          new Value("(PERCENTILE_CONT" + within + number + direction + " / 7.13)", Kind.F64, false);
      case 5 -> new Value("PERCENTILE_DISC" + within + of.sql + direction, of.kind, true);
      default -> {
        String text = "CAST(" + ofKind(columns, oneIn(3) ? Kind.I64 : Kind.TEXT) + " AS VARCHAR)";
        String first = distinct.isEmpty() ? of.sql + any(", ", " DESC, ", " NULLS FIRST, ") : "";
        String order = " ORDER BY " + first + text + direction;
        String start = oneIn(3) ? either("LISTAGG(", "STRING_AGG(") : "STRING_AGG(";
        String end = start.equals("STRING_AGG(") ? "" : either(") WITHIN GROUP (", "");
        String separator = any("", ", ''", ", ' ü '");
        yield new Value(start + distinct + text + separator + end + order, Kind.TEXT, true);
      }
    };
  }

  /** Generates an aggregate such as CORR, MODE or ARG_MAX, or one that counts true values. */
  private Value summary(List<Value> columns, String end) {
    Value of = exact(columns, 0);
    String pair = "(" + number(columns, 0).sql + ", " + number(columns, 0).sql + ")";
    return switch (random.nextInt(5)) {
      case 0, 1 -> {
        String call =
            any("CORR", "COVAR_POP", "COVAR_SAMP", "REGR_SLOPE", "REGR_INTERCEPT", "REGR_R2")
                + pair
                + end;
        // Turn DuckDB's NaN for 0 / 0 into NULL, and add PI to hide rounding errors in results that
        // should be zero.
        yield new Value(
            "(" + either("", "NULLIF(") + call + either("", ", 'NaN')") + " / 7.13 + PI())",
            Kind.F64,
            false);
      }
      case 2 -> {
        // Emulate MODE for DuckDB, which would break ties by taking the first value that it sees.
        String list =
            "LIST_MIN([{n: -e.value::BIGINT, v: e.key} FOR e IN MAP_ENTRIES(HISTOGRAM(%s)%s)]).v"
                .formatted(of.sql, end);
        yield new Value(either("MODE(" + of.sql + ")" + end, list), of.kind, true);
      }
      case 3 -> {
        // Derive the ARG_MAX key from the value, so that ties cannot change the result.
        String key =
            of.kind == Kind.I64
                ? "-(" + of.sql + ")"
                : of.kind == Kind.TEXT ? "MD5(" + of.sql + ")" : of.sql;
        String name = any("ARG_MAX", "ARG_MIN", "ARGMAX", "ARGMIN", "MAX_BY", "MIN_BY");
        yield new Value(name + "(" + of.sql + ", " + key + ")" + end, of.kind, true);
      }
      default ->
          new Value(
              (end.equals(OVER) ? "COUNT_IF" : any("COUNT_IF", "COUNTIF", "SUM"))
                  + "("
                  + condition(columns, 0, 0)
                  + ")"
                  + end,
              Kind.I64,
              true);
    };
  }

  // ---- window functions

  /**
   * Generates a window function over a sliding frame or of a row's position.
   *
   * @param isRows whether to use a ROWS frame; at most one function per query may, because two
   *     might order tied rows differently
   */
  private Value framed(List<Value> columns, boolean isRows) {
    Value of = exact(columns, 0);
    Value number = number(columns, 0);
    List<Value> exact = columns.stream().filter(Value::isExact).toList();
    String window = " OVER (" + (oneIn(2) ? "" : "PARTITION BY " + of.sql) + " ORDER BY ";
    String total = String.join(", ", exact.stream().map(Value::sql).toList());
    Value by = any(exact);
    String order = by.sql + any("", " DESC", " NULLS FIRST", " DESC NULLS LAST");
    String frame = isRows ? total + " ROWS " + frame(Kind.I64) : order + " RANGE " + frame(by.kind);
    Value shown = exact(columns, 0);
    Value call =
        switch (random.nextInt(isRows ? 11 : 7)) {
          case 0 ->
              new Value(
                  "COUNT(" + any("*", shown.sql, "DISTINCT " + shown.sql) + ")" + OVER,
                  Kind.I64,
                  true);
          case 1 -> new Value(any("MIN(", "MAX(") + shown.sql + ")" + OVER, shown.kind, true);
          case 2 ->
              new Value(
                  any("SUM(", "SUM(", "SUM(DISTINCT ") + number.sql + ")" + OVER,
                  number.kind,
                  true);
          case 3 -> new Value("(AVG(" + number.sql + ")" + OVER + " / 7.13)", Kind.F64, false);
          case 4, 5 -> statistic(columns, true);
          case 6 ->
              new Value(
                  any("PERCENT_RANK()", "CUME_DIST()") + window + order + ")", Kind.F64, false);
          case 7 ->
              new Value(
                  "NTILE(" + any("1", "3", "7", "1000") + ")" + window + total + ")",
                  Kind.I64,
                  true);
          case 8 ->
              new Value(
                  "STRING_AGG(" + ofKind(columns, Kind.TEXT) + ", '+')" + OVER, Kind.TEXT, true);
          default -> {
            String name = any("FIRST_VALUE(%s", "LAST_VALUE(%s", "NTH_VALUE(%s, 2");
            String end =
                any(")", ")", " IGNORE NULLS)", either(") IGNORE NULLS", " IGNORE NULLS)"));
            yield new Value(name.formatted(shown.sql) + end + OVER, shown.kind, true);
          }
        };
    return new Value(call.sql.replace(OVER, window + frame + ")"), call.kind, call.isExact);
  }

  /** Generates the two bounds of a window frame for a sort key of the given type. */
  private String frame(Kind kind) {
    List<String> bounds =
        new ArrayList<>(
            List.of("UNBOUNDED PRECEDING", "CURRENT ROW", "CURRENT ROW", "UNBOUNDED FOLLOWING"));
    if (kind != Kind.BOOL && kind != Kind.TEXT && kind != Kind.BYTES) {
      bounds.addAll(1, List.of(distance(kind) + " PRECEDING", distance(kind) + " PRECEDING"));
      bounds.addAll(5, List.of(distance(kind) + " FOLLOWING", distance(kind) + " FOLLOWING"));
    }
    int start = random.nextInt(bounds.size() - 1);
    return "BETWEEN "
        + bounds.get(start)
        + " AND "
        + bounds.get(random.nextInt(start + 1, bounds.size()));
  }

  private String distance(Kind kind) {
    String n = any("0", "1", "2", "5", "30");
    return switch (kind) {
      case DATE, TIMESTAMP -> "INTERVAL '" + n + any("' DAY", "' HOUR", " weeks'", " months'");
      case DECIMAL, F64 -> n + any("", ".25");
      default -> n;
    };
  }

  /**
   * Randomly wraps a value in COALESCE, which reveals whether the planner wrongly assumes that it
   * is never NULL.
   */
  private Value orElse(Value value) {
    String fallback = literal(value.kind);
    if (value.kind == Kind.DECIMAL) {
      // DuckDB gives a sum all 38 digits, and so would round a fraction to the scale of the sum.
      fallback = fallback.replaceFirst("\\.\\d+", ".00");
    }
    String other = "COALESCE(" + value.sql + ", " + fallback + ")";
    return oneIn(2) ? value : new Value(other, value.kind, value.isExact);
  }

  /** Generates a window function whose result does not depend on the order of tied rows. */
  private Value window(List<Value> columns) {
    if (oneIn(3) && columns.stream().anyMatch(Value::isExact)) {
      return framed(columns, false);
    }
    String partition = oneIn(3) ? "" : "PARTITION BY " + exact(columns, 0).sql;
    String by = exact(columns, 0).sql + any("", " DESC", " NULLS FIRST", " DESC NULLS LAST");
    String order = " ORDER BY " + by;
    Value of = exact(columns, 0);
    Value number = number(columns, 0);
    List<String> all = new ArrayList<>();
    columns.stream().filter(Value::isExact).forEach(column -> all.add(column.sql));
    String total = " ORDER BY " + String.join(", ", all);
    String frame = oneIn(3) ? " ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW" : "";
    String some = oneIn(3) ? "" : frame.isEmpty() ? order : total;
    frame = some.isEmpty() ? "" : frame;
    String over = " OVER (" + partition + some + frame + ")";
    return switch (random.nextInt(9)) {
      case 0 -> new Value("RANK() OVER (" + partition + order + ")", Kind.I64, true);
      case 1 -> new Value("DENSE_RANK() OVER (" + partition + order + ")", Kind.I64, true);
      case 2 -> new Value("COUNT(*)" + over, Kind.I64, true);
      case 3 -> new Value("MIN(" + of.sql + ")" + over, of.kind, true);
      case 4 -> new Value("MAX(" + of.sql + ")" + over, of.kind, true);
      case 5 -> new Value("SUM(" + number.sql + ")" + over, number.kind, true);
      case 6 -> new Value("AVG(" + number.sql + ")" + over, Kind.F64, false);
      case 7 -> new Value("ROW_NUMBER() OVER (" + partition + total + ")", Kind.I64, true);
      default -> {
        String more = oneIn(2) ? "" : ", " + (1 + random.nextInt(3));
        more += more.isEmpty() || oneIn(2) ? "" : ", " + literal(of.kind);
        yield new Value(
            any("LAG(", "LEAD(") + of.sql + more + ") OVER (" + partition + total + ")",
            of.kind,
            true);
      }
    };
  }

  // ---- conditions

  private String condition(List<Value> columns, int depth, int subqueries) {
    if (subqueries > 0 && oneIn(8)) {
      return subquery(columns);
    }
    Value value = exact(columns, Math.max(0, depth - 1));
    return switch (depth == 0 ? 9 : random.nextInt(14)) {
      case 0, 1 ->
          "(" + condition(columns, depth - 1, 0) + " AND " + condition(columns, depth - 1, 0) + ")";
      case 2, 3 ->
          "(" + condition(columns, depth - 1, 0) + " OR " + condition(columns, depth - 1, 0) + ")";
      case 4 -> "NOT (" + condition(columns, depth - 1, 0) + ")";
      case 5 -> value.sql + any(" IS NULL", " IS NOT NULL");
      case 6 -> {
        List<String> list = new ArrayList<>();
        for (int i = random.nextInt(5); i >= 0; i--) {
          list.add(oneIn(8) ? "NULL" : literal(value.kind));
        }
        yield value.sql + any(" IN (", " NOT IN (") + String.join(", ", list) + ")";
      }
      case 7 -> {
        String text = ofKind(columns, Kind.TEXT);
        yield oneIn(4)
            ? any("STARTS_WITH(", "ENDS_WITH(") + text + ", " + literal(Kind.TEXT) + ")"
            : text + any("", " NOT") + any(" LIKE ", " ILIKE ") + any(PATTERNS);
      }
      case 8 -> value.sql + " BETWEEN " + literal(value.kind) + " AND " + literal(value.kind);
      default -> {
        String with = oneIn(3) ? ofKind(columns, value.kind) : literal(value.kind);
        yield value.sql
            + any(" = ", " <> ", " < ", " <= ", " > ", " >= ", " IS DISTINCT FROM ")
            + with;
      }
    };
  }

  private String subquery(List<Value> columns) {
    Source inner = table();
    Value outer = exact(columns, 0);
    String column = ofKind(inner.columns, outer.kind);
    String tie = ofKind(inner.columns, outer.kind) + " = " + outer.sql;
    return switch (random.nextInt(5)) {
      case 0 ->
          outer.sql + any(" IN ", " NOT IN ") + "(SELECT " + column + " FROM " + inner.sql + ")";
      case 1 ->
          any("EXISTS ", "NOT EXISTS ")
              + "(SELECT 1 FROM "
              + inner.sql
              + " WHERE "
              + tie
              + " AND "
              + condition(inner.columns, 1, 0)
              + ")";
      case 2 -> outer.sql + " > (SELECT MIN(" + column + ") FROM " + inner.sql + ")";
      case 3 ->
          outer.sql + " >= (SELECT MAX(" + column + ") FROM " + inner.sql + " WHERE " + tie + ")";
      default ->
          "(SELECT COUNT(*) FROM " + inner.sql + " WHERE " + tie + ") " + any("> 1", "= 0", "<> 1");
    };
  }

  // ---- value expressions

  /** Picks a random column of the given type, or a constant if there is no such column. */
  private String ofKind(List<Value> columns, Kind kind) {
    List<Value> found =
        columns.stream().filter(column -> column.isExact && column.kind == kind).toList();
    return found.isEmpty() ? literal(kind) : any(found).sql;
  }

  private String literal(Kind kind) {
    int n = oneIn(3) ? random.nextInt(20_000) - 10_000 : random.nextInt(10);
    String date = LocalDate.ofEpochDay(9000 + n).toString();
    return switch (kind) {
      case BOOL -> any("TRUE", "FALSE");
      case I16, I32, I64 -> "" + n;
      case F32, F64, NUMERIC -> "(" + n / 4.0 + ")::FLOAT8";
      case DECIMAL -> BigDecimal.valueOf(n, 2).toPlainString();
      case DATE -> "DATE '" + date + "'";
      case TIMESTAMP, TIMESTAMPTZ -> "TIMESTAMP '" + date + " 0" + (n & 3) + ":00:00'";

      case TEXT ->
          any("'a'", "'abc'", "''", "'grün'", "'zebra'", "'the quick brown fox'", "'a '", "' '");
      case BYTES -> "CAST(" + any("'a'", "'abc'", "'zebra'") + " AS BYTEA)";
    };
  }

  private Value number(List<Value> columns, int depth) {
    List<Value> found =
        columns.stream().filter(column -> column.isExact && column.isNumber()).toList();
    if (found.isEmpty()) {
      return constant();
    }
    Value column = any(found);
    Value value = value(found, column, depth, true);
    return value.isNumber() ? value : column;
  }

  /** Generates an integer constant with a cast, so that it is not mistaken for a column ordinal. */
  private Value constant() {
    return new Value("CAST(" + literal(Kind.I64) + " AS BIGINT)", Kind.I64, true);
  }

  private Value exact(List<Value> columns, int depth) {
    List<Value> found = columns.stream().filter(Value::isExact).toList();
    return found.isEmpty() ? constant() : value(found, any(found), depth, true);
  }

  private Value value(List<Value> columns, int depth) {
    return value(columns, any(columns), depth, false);
  }

  /**
   * Generates a random expression over a column.
   *
   * @param isExact whether the result must be free of rounding differences
   */
  private Value value(List<Value> columns, Value of, int depth, boolean isExact) {
    if (depth == 0) {
      return of;
    }
    if (depth > 1 && of.isExact) {
      return value(columns, value(columns, of, depth - 1, true), 1, isExact);
    }
    String a = of.sql;
    if (of.isNumber() && of.isExact && oneIn(5)) {
      return math(a, isExact);
    }
    List<String[]> calls =
        CALLS.stream()
            .filter(call -> takes(call, of.kind) && !call[1].equals("~") && !call[2].contains("«"))
            .toList();
    if (of.isExact && !of.isNumber() && !calls.isEmpty() && oneIn(8)) {
      return call(any(calls), columns, a);
    }
    if (of.kind == Kind.TEXT && oneIn(2)) {
      return search(columns, a);
    }
    if (of.kind != Kind.BYTES && of.kind != Kind.BOOL && of.isExact && oneIn(10)) {
      return conversion(of);
    }
    if (oneIn(6)) {
      String other = oneIn(2) ? literal(of.kind) : ofKind(columns, of.kind);
      String[] choices = {
        "CASE WHEN " + condition(columns, depth - 1, 0) + " THEN " + a + " ELSE " + other + " END",
        "CASE WHEN " + condition(columns, depth - 1, 0) + " THEN " + a + " END",
        "COALESCE(" + a + ", " + other + ")",
        "IF(" + condition(columns, depth - 1, 0) + ", " + a + ", " + other + ")",
        "NULLIF(" + a + ", " + other + ")",
        any("GREATEST(", "LEAST(") + a + ", " + other + ")",
      };
      return new Value(any(choices), of.kind, of.isExact);
    }
    return switch (of.kind) {
      case I16, I32, I64 ->
          switch (random.nextInt(8)) {
            case 0 -> new Value("(" + a + " + " + random.nextInt(100) + ")", of.kind, true);
            case 1 -> new Value("(" + a + " - " + ofKind(columns, of.kind) + ")", of.kind, true);
            case 2 -> new Value("(" + a + " * " + random.nextInt(10) + ")", of.kind, true);
            case 3 ->
                new Value(
                    any("(%s %% %d)", "MOD(%s, %d)").formatted(a, 1 + random.nextInt(7)),
                    of.kind,
                    true);
            case 4 -> new Value("(-" + a + ")", of.kind, true);
            case 5 -> new Value("ABS(" + a + ")", of.kind, true);
            case 6 -> new Value("CAST(" + a + " AS VARCHAR)", Kind.TEXT, true);
            default ->
                isExact
                    ? new Value("CAST(" + a + " AS FLOAT8)", Kind.F64, true)
                    : new Value(
                        "(" + a + " / NULLIF(" + ofKind(columns, of.kind) + ", 0))",
                        Kind.F64,
                        false);
          };
      case DECIMAL ->
          switch (random.nextInt(7)) {
            case 0 -> new Value("(" + a + " + 1.5)", of.kind, true);
            case 1 -> new Value("(" + a + " - " + ofKind(columns, Kind.I64) + ")", of.kind, true);
            case 2 -> new Value("(" + a + " * " + random.nextInt(10) + ")", of.kind, true);
            case 3 -> new Value("ROUND(" + a + ", 1)", of.kind, true);
            case 4 -> new Value("CAST(" + a + " AS BIGINT)", Kind.I64, true);
            case 5 -> new Value(any("FLOOR(", "CEIL(") + a + ")", of.kind, true);
            default ->
                isExact
                    ? new Value("(-" + a + ")", of.kind, true)
                    : new Value("(" + a + " / 7)", Kind.F64, false);
          };
      case F32, F64, NUMERIC ->
          switch (random.nextInt(6)) {
            case 0 -> new Value("(" + a + " + 0.25)", of.kind, of.isExact);
            case 1 -> new Value("(" + a + " * 2)", of.kind, of.isExact);
            case 2 -> new Value(any("FLOOR(", "CEIL(", "ROUND(") + a + ")", of.kind, of.isExact);
            case 3 -> new Value("ABS(" + a + ")", of.kind, of.isExact);
            case 4 ->
                of.isExact
                    ? new Value("CAST(" + a + " AS BIGINT)", Kind.I64, true)
                    : new Value("(-" + a + ")", of.kind, false);
            default ->
                isExact
                    ? new Value("(-" + a + ")", of.kind, of.isExact)
                    : new Value("SQRT(ABS(" + a + "))", Kind.F64, false);
          };
      case TEXT ->
          switch (random.nextInt(9)) {
            case 5 -> new Value("TRIM(" + a + ")", of.kind, true);
            case 6 ->
                new Value(
                    "CONCAT(" + a + ", " + ofKind(columns, of.kind) + ", ' ')", of.kind, true);
            case 7 ->
                new Value(
                    any("LEFT(", "RIGHT(") + a + ", " + (random.nextInt(9) - 4) + ")",
                    of.kind,
                    true);
            case 0 -> new Value("UPPER(" + a + ")", of.kind, true);
            case 1 -> new Value("LOWER(" + a + ")", of.kind, true);
            case 2 ->
                new Value(
                    any("CHAR_LENGTH(", "CHARACTER_LENGTH(", "LENGTH(") + a + ")", Kind.I64, true);
            case 3 -> new Value("(" + a + " || " + ofKind(columns, of.kind) + ")", of.kind, true);
            case 4 -> new Value("REPLACE(" + a + ", 'a', 'oo')", of.kind, true);
            default -> {
              String places = random.nextInt(4) + any("", ", " + random.nextInt(4));
              yield new Value(
                  any("SUBSTRING(", "SUBSTR(") + a + ", " + places + ")", of.kind, true);
            }
          };
      case DATE, TIMESTAMP, TIMESTAMPTZ -> oneIn(2) ? time(columns, of) : calendar(columns, of);
      case BOOL ->
          oneIn(2)
              ? oneIn(3)
                  ? new Value(a + any("::INT", "::BIGINT"), Kind.I64, true)
                  : new Value(any(TRUTHS).formatted(a), of.kind, true)
              : new Value("(" + condition(columns, depth - 1, 0) + ")", of.kind, true);
      case BYTES -> of;
    };
  }

  /**
   * Generates an expression that searches a string for a literal or computed substring or pattern.
   */
  private Value search(List<Value> columns, String a) {
    String part =
        oneIn(2)
            ? any("'a'", "''", "' '", "'1'", "'ü'")
            : any("LEFT(", "RIGHT(") + ofKind(columns, Kind.TEXT) + ", " + random.nextInt(3) + ")";
    String regex =
        oneIn(4)
            ? "CASE WHEN LENGTH(" + a + ") > 2 THEN " + any(REGEXES) + " ELSE 'a.' END"
            : any(REGEXES);
    String group = regex.startsWith("'") && regex.contains("(") ? "1" : "0";
    return switch (random.nextInt(9)) {
      case 0 ->
          new Value(
              oneIn(2) ? "POSITION(" + part + " IN " + a + ")" : "STRPOS(" + a + ", " + part + ")",
              Kind.I64,
              true);
      case 1, 2 ->
          new Value(
              "SPLIT_PART(" + a + ", " + part + ", " + random.nextInt(-3, 4) + ")",
              Kind.TEXT,
              true);
      case 3 ->
          new Value(
              any("CONTAINS(", "STARTS_WITH(", "ENDS_WITH(") + a + ", " + part + ")",
              Kind.BOOL,
              true);
      case 4 -> {
        String pattern =
            any("'%' || ", "'_' || ", "") + part + any(" || '%')", " || '%!_%') ESCAPE '!'");
        yield new Value("(" + a + any(" LIKE (", " NOT ILIKE (") + pattern + ")", Kind.BOOL, true);
      }
      case 5 ->
          new Value(
              any("REGEXP_FULL_MATCH(", either("REGEXP_LIKE(", "REGEXP_MATCHES("))
                  + a
                  + ", "
                  + regex
                  + any(")", ", 'i')", ", 's')"),
              Kind.BOOL,
              true);
      case 6 ->
          new Value(
              "REGEXP_EXTRACT(" + a + ", " + regex + any(")", ", " + group + any(")", ", 'i')")),
              Kind.TEXT,
              true);
      case 7 ->
          new Value(
              "REGEXP_REPLACE("
                  + a
                  + ", "
                  + regex
                  + any(", ''", ", '<\\" + group + "\\\\>'")
                  + any(")", ", 'g')", ", 'gi')"),
              Kind.TEXT,
              true);
      default -> new Value("STRLEN(" + a + ")", Kind.I64, true);
    };
  }

  private Value conversion(Value of) {
    String a = of.sql;
    if (of.isNumber()) {
      return oneIn(2)
          ? oneIn(2)
              ? new Value("(" + a + ")::FLOAT8", Kind.F64, true)
              : new Value("(" + a + " % 1000)::DECIMAL", Kind.DECIMAL, true)
          : new Value("TRY_CAST(" + a + "::BIGINT AS DECIMAL(3, 1))", Kind.DECIMAL, true);
    }
    return of.kind == Kind.TEXT
        ? new Value("TRY_CAST(RIGHT(" + a + ", 2) AS INTEGER)", Kind.I64, true)
        : new Value(
            "TRY_CAST(REPLACE(" + a + "::DATE::TEXT, '-1', '-3') AS DATE)", Kind.DATE, true);
  }

  /** Generates date arithmetic, using every spelling of intervals. */
  private Value calendar(List<Value> columns, Value of) {
    String a = of.sql;
    String other = ofKind(columns, of.kind);
    String unit = any(oneIn(2) ? DATE_UNITS : oneIn(2) ? TIME_UNITS : FRACTIONS);
    String count = "CAST(" + ofKind(columns, Kind.I64) + " % 90 AS INTEGER)";
    String elapsed = "(" + a + "::TIMESTAMP - " + other + "::TIMESTAMP)";
    String word = oneIn(2) ? unit : any(SHORT_UNITS);
    int n = random.nextInt(200);
    return switch (random.nextInt(13)) {
      case 10 -> new Value(any(FIELDS) + "(" + a + ")", Kind.I64, true);
      case 11 -> typed("DATE_TRUNC('" + word + "', " + a + ")", Kind.TIMESTAMP);
      case 12 -> new Value("DATE_PART('" + word + "', " + a + ")", Kind.I64, true);
      case 0, 1, 2 -> {
        String interval =
            any(
                "INTERVAL " + n + " " + unit,
                "INTERVAL '-" + n + " " + unit + "s'",
                "'" + n + " " + word + "'::INTERVAL",
                "CAST('" + n + " " + word + "' AS INTERVAL)",
                either("INTERVAL '2:03:04.5' HOUR TO SECOND", "INTERVAL '7384.5 seconds'"),
                "INTERVAL (" + count + ") " + any(oneIn(2) ? DATE_UNITS : TIME_UNITS),
                "INTERVAL '1 year " + n + " mons -3 days 04:05:06.000007'",
                "INTERVAL '1.5 days 0.25 seconds'",
                either("INTERVAL '1-2' YEAR TO MONTH", "INTERVAL '14 months'"),
                either("INTERVAL '-1 2:03' DAY TO MINUTE", "INTERVAL '-1563 minutes'"),
                "(INTERVAL '1' MONTH - INTERVAL '" + n + "' HOUR) * " + count);
        String sum = oneIn(4) ? interval + " + " + a : a + any(" + ", " - ") + interval;
        yield new Value("CAST(" + sum + " AS TIMESTAMP)", Kind.TIMESTAMP, true);
      }
      case 3 ->
          new Value(
              any("(%s::DATE + %s)", "(%s::DATE - %s)", "(%2$s + %1$s::DATE)").formatted(a, count),
              Kind.DATE,
              true);
      case 4 ->
          oneIn(2)
              ? new Value("(" + a + "::DATE - " + other + "::DATE)", Kind.I64, true)
              : new Value(any("LAST_DAY(", "DATE(") + a + ")", Kind.DATE, true);
      case 5, 6 -> {
        String start =
            oneIn(2)
                ? any("DATE_DIFF('", "DATEDIFF('") + word + "'"
                : either("TIMESTAMPDIFF(" + unit, "DATE_SUB('" + unit + "'");
        yield new Value("(" + start + ", " + a + ", " + other + ") % 100003)", Kind.I64, true);
      }
      case 7 ->
          new Value(
              "(" + elapsed + any(COMPARISONS) + "INTERVAL '" + n + " days 1 hour')",
              Kind.BOOL,
              true);
      case 8 ->
          new Value(
              any("(FLOOR(EXTRACT(EPOCH FROM ", "(FLOOR(DATE_PART('epoch', ")
                  + any(a, elapsed)
                  + "))::BIGINT % 100003)",
              Kind.I64,
              true);
      default -> {
        String field = oneIn(2) ? unit : any("DOW", "DOY", "ISODOW", "ISOYEAR");
        yield new Value(
            any("EXTRACT(%s FROM %s)", "DATE_PART('%s', %s)").formatted(field, a), Kind.I64, true);
      }
    };
  }

  /**
   * Generates a call of a floating-point function. Results that are mathematically integers must be
   * exact.
   */
  private Value math(String a, boolean isExact) {
    String digit = "ABS(CAST(" + a + " AS BIGINT) % 16)";
    if (isExact || oneIn(2)) {
      String whole = any("LOG10(POWER(10, %s))", "SQRT(POWER(%s, 2))", "LN(EXP(0 * %s))");
      return new Value(any("FLOOR(", "CEIL(") + whole.formatted(digit) + ")", Kind.F64, true);
    }
    String call = any("SQRT(%s)", "EXP(%s)", "LN(%s)", "LOG10(%s)", "POWER(%s, -1.5)");
    return new Value(call.formatted(digit + " + 0.5"), Kind.F64, false);
  }

  private Value time(List<Value> columns, Value of) {
    String a = of.sql;
    boolean isWithinDay = oneIn(2);
    String unit = any(isWithinDay ? TIME_UNITS : DATE_UNITS);
    String anyUnit = isWithinDay && oneIn(3) ? any(FRACTIONS) : unit;
    Kind kind = isWithinDay ? Kind.TIMESTAMP : of.kind;
    String count = "(" + ofKind(columns, Kind.I64) + " % 90)";
    return switch (random.nextInt(9)) {
      case 0 -> {
        String time = isWithinDay ? "CAST(" + a + " AS TIMESTAMP)" : a;
        String interval = either("INTERVAL '%d' %s", "INTERVAL '%d %s'");
        int n = random.nextInt(90);
        String by =
            interval.formatted(n, unit, n, unit) + (isWithinDay ? any("", " * " + count) : "");
        yield shifted("(" + time + any(" + ", " - ") + by + ")", kind);
      }
      case 1, 2 -> {
        String start = either("TIMESTAMPADD(" + anyUnit + ", ", "(INTERVAL '1 " + anyUnit + "' * ");
        yield shifted(start + count + either(", ", " + ") + a + ")", kind);
      }
      case 3 -> {
        String fixed = isWithinDay ? anyUnit : any("DAY", "WEEK");
        String start = either("TIMESTAMPDIFF(" + fixed, "DATE_SUB('" + fixed + "'");
        String other = ofKind(columns, oneIn(2) ? Kind.DATE : Kind.TIMESTAMP);
        yield new Value("(" + start + ", " + a + ", " + other + ") % 100000)", Kind.I64, true);
      }
      case 4 -> typed("DATE_TRUNC('" + unit + "', " + a + ")", Kind.TIMESTAMP);
      case 5 -> {
        String day = of.kind == Kind.DATE ? any(DATE_UNITS) : anyUnit;
        String start = either("FLOOR(", "DATE_TRUNC('" + day + "', ");
        yield typed(start + a + either(" TO " + day, "") + ")", of.kind);
      }
      case 6 -> {
        Kind other = of.kind == Kind.DATE ? any(List.of(Kind.TIMESTAMP, Kind.TEXT)) : Kind.DATE;
        yield new Value("CAST(" + a + " AS " + other + ")", other, true);
      }
      default -> {
        String field = unit.equals("WEEK") ? "ISODOW" : unit;
        yield new Value("EXTRACT(" + field + " FROM " + a + ")", Kind.I64, true);
      }
    };
  }

  /**
   * Wraps a date or time expression in a cast for DuckDB, which may infer a different type than our
   * engine.
   */
  private static Value typed(String sql, Kind kind) {
    return new Value(either("", "CAST(") + sql + either("", " AS " + kind + ")"), kind, true);
  }

  /** A date plus an interval is a timestamp in both databases, so both must convert it back. */
  private static Value shifted(String sql, Kind kind) {
    return kind == Kind.DATE
        ? new Value("CAST(" + sql + " AS DATE)", kind, true)
        : typed(sql, kind);
  }
}
