package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.calcite.sql.parser.SqlParser;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares our engine with PostgreSQL on random queries written as people would, without
 * parentheses or quotes and with colliding names. Either engine may reject a query, but if both
 * accept it, the results must match.
 */
@NightlyRandom
class RandomDialectTest extends SqlPortFixture {
  /**
   * The grammar of the random queries. Each line adds alternatives to a rule. The first alternative
   * of a rule ends the recursion. Ties in an ORDER BY are broken by all columns, so that a LIMIT
   * has one answer.
   */
  private static final String GRAMMAR =
      """
      operators: SELECT a, {bool} FROM t ; SELECT a, {int} FROM t ; SELECT a, {text} FROM t
      operators: SELECT a FROM t WHERE {bool} ; SELECT a, {truth} {link} {link} FROM t
      operators: SELECT a, {bool} {link} FROM t ; SELECT a, NOT {truth} {link} {link} {link} FROM t
      int: {atom} ; {int} + {int} ; {int} - {int} ; {int} * {int} ; {int} % {int} ; {int} / {int} ; - {int}
      int: + {int} ; ({int}) ; {atom}::BIGINT ; {truth}::INT ; {int} {comment} ; LENGTH({text})
      int: CASE WHEN {bool} THEN {int} ELSE {int} END ; CASE {int} WHEN {int} THEN {int} END
      int: IFNULL({int}, {int}) ; SIGN({int})::INT ; ROUND({int} * 5, -1) ; NULLIF({int}, {int})
      int: COALESCE({int}, '10') ; POSITION({text} IN {text}) ; CASE WHEN p THEN '10' ELSE b END
      atom: a ; b ; B ; t.a ; 0 ; 1 ; 2 ; -3
      comment: /* a */ ; /**/ ; /***/ ; /* /* ' */ + 1 */ ; /*+ a */ ; /* -- */
      text: {string} ; {text} || {text} ; {text} || {int} ; {int} || {text} ; {atom}::TEXT
      text: UPPER({text}) ; LOWER({text}) ; LTRIM({text}) ; RTRIM({text}, {text})
      text: TRIM({side} {text} FROM {text}) ; SUBSTRING({text} FROM 1 + 1 FOR 2 * 1)
      text: FORMAT('%s:%s', {text}, {bool}) ; PRINTF('%03d%s', {int}, {text}) ; $$'$$ ; E'\\t'
      side: BOTH ; LEADING ; TRAILING
      string: s ; S ; '1' ; '%' ; ' a ' ; '' ; 'ßİΣ' ; '--' ; '/*'
      truth: p ; q ; p ; q ; TRUE ; FALSE
      bool: {truth} ; NOT {bool} ; {bool} {link} ; {bool} AND {bool} ; {bool} OR {bool} ; ({bool})
      bool: {int} {compare} {int} ; {int} / {int} {compare} {int} ; {text} {compare} {text}
      bool: {int} {not} BETWEEN {int} AND {int} ; {int} {not} IN ({int}, {int}) ; {int} {null}
      bool: {text} {not} LIKE {text} ; {text} {not} ILIKE {text} ESCAPE '!' ; {text} {null}
      bool: {int} IS {not} DISTINCT FROM {int} ; {int} {compare} {any} (SELECT c FROM u)
      bool: {not} EXISTS (SELECT 1 FROM u WHERE c = b) ; {int} {not} IN (SELECT c FROM u)
      bool: {string} ~ '^1.*$' ; {string} !~ '^[0-5]$' ; ({int} = ANY (ARRAY[{atom}, 2]))
      bool: RANDOM() < 1 ; {atom}::int8 {compare} {atom}::float8
      link: {null} ; IS {not} TRUE ; IS {not} FALSE ; IS {not} UNKNOWN ; {compare} {not} {truth}
      link: {compare} {truth} ; IS {not} DISTINCT FROM {truth} ; AND {not} {truth} ; OR {truth}
      link: {not} BETWEEN {truth} AND {truth} ; {not} IN ({truth}, {truth})
      link: {compare} {any} (SELECT c > 1 FROM u)
      null: IS NULL ; IS NOT NULL ; ISNULL ; NOTNULL
      compare: = ; <> ; != ; < ; <= ; > ; >=
      not: ; NOT
      any: ANY ; ALL ; SOME

      subqueries: SELECT a, {test} FROM t ; SELECT a FROM t WHERE {test}
      subqueries: SELECT a, m {link} FROM (SELECT a, p, q, {test} AS m FROM t) d WHERE m {link}
      subqueries: SELECT a, p, {test} FROM (SELECT q, b, {member} AS p, a + 1 AS a FROM t) t
      subqueries: SELECT a, z FROM t LEFT JOIN {other} ON z = b AND {test}
      subqueries: SELECT a, z FROM t {join} {other} ON {on}
      subqueries: SELECT a, z FROM t {join} {other} ON z {compare} b AND {on}
      on: {key} {not} IN ({keys}) ; {not} EXISTS ({keys}) ; {key} {compare} {any} ({keys})
      on: {key} {compare} (SELECT MAX(c) FROM u WHERE u.a {compare} {key}) ; {on} OR {on}
      keys: SELECT c FROM u ; SELECT c FROM u WHERE u.a {compare} {key}
      key: b ; z ; b ; z ; 1 ; b + z
      test: {member} ; {not} {member} {link} ; NOT ({test}) ; ({test}) {link} {link}
      test: {test} OR {test} ; {test} AND {test} ; IFNULL({test}, {truth})
      test: CASE WHEN {test} THEN {truth} ELSE {truth} END ; {member} IS {not} FALSE
      member: {atom} {not} IN ({rows}) ; ({atom} {compare} {any} ({rows}))
      rows: SELECT c FROM u {where} ; SELECT c FROM u WHERE u.a {compare} t.a ; SELECT c FROM u

      derived: SELECT {distinct} {own}, {scalar} FROM {source} x
      derived: SELECT {own} FROM {source} x WHERE {filter} ; SELECT {filter} FROM {source} x
      derived: WITH x AS (SELECT * FROM {source} x) SELECT {scalar}, {scalar} FROM x WHERE {filter}
      derived: SELECT {own}, SUM({scalar}) FROM {source} x GROUP BY 1
      derived: SELECT {own} FROM {source} x ORDER BY {scalar} NULLS LAST, 1 NULLS LAST LIMIT 3
      derived: SELECT c, {scalar} FROM u {join} {source} x ON c = {own}
      derived: SELECT {scalar}, SUM({own}) OVER (PARTITION BY {own}) FROM {source} x
      source: t ; (SELECT {distinct} {own} AS b, {own} AS a FROM {source} x)
      source: (SELECT 7 AS k, b, {scalar} AS a FROM {source} x)
      source: (SELECT b, a FROM {source} x WHERE {filter})
      source: (SELECT COUNT(*) AS a, b FROM {source} x GROUP BY b)
      source: (SELECT b, a FROM {source} x UNION ALL SELECT a, c FROM u)
      source: (SELECT b, a FROM {source} x ORDER BY a NULLS LAST, b NULLS LAST LIMIT 5)
      source: (SELECT b, COUNT(*) OVER (PARTITION BY a) AS a FROM {source} x)
      source: (SELECT c AS b, x.a FROM u LEFT JOIN {source} x ON c = b) ; (SELECT 1 AS b, 2 AS a)
      source: (SELECT b, a FROM {source} y TABLESAMPLE 1000 ROWS)
      source: (SELECT b, a + FLOOR(RANDOM())::INT AS a FROM {source} x)
      own: x.a ; x.b ; x.a + 1 ; x.b - x.a
      scalar: (SELECT COUNT(*) {matches}) ; (SELECT MAX(y.a) {matches}) + {own}
      filter: {not} EXISTS (SELECT 1 {matches}) ; {own} {not} IN (SELECT y.a {matches})
      filter: {own} {compare} {scalar}
      matches: FROM {inner} y WHERE y.b {compare} {own}
      inner: t ; (SELECT c AS b, a FROM u) ; (SELECT b, MIN(a) + 1 AS a FROM t GROUP BY b)

      grouped: SELECT x.b, {scalar}, COUNT(*) {groups} ; SELECT x.b, COUNT(*) {groups} HAVING {filter}
      grouped: SELECT {scalar}, {scalar} {groups} HAVING {filter}
      grouped: SELECT x.b, SUM({scalar}) {groups} HAVING {filter} OR COUNT(*) < {scalar}
      grouped: SELECT x.b {groups} ORDER BY {scalar} NULLS LAST, 1 NULLS LAST LIMIT 3
      grouped: SELECT DISTINCT {scalar}, SUM(COUNT(*)) OVER (PARTITION BY x.a) {groups}
      grouped: SELECT x.b, (SELECT COUNT(*) FROM u w WHERE w.c <> x.a AND {filter}) {groups}
      grouped: SELECT c FROM u w WHERE c IN (SELECT {scalar} {groups} HAVING {filter})
      grouped: SELECT x.a, x.b {groups} QUALIFY COUNT(*) OVER (PARTITION BY x.a) < {scalar}
      groups: FROM {outer} GROUP BY {both}
      outer: t x ; {source} x ; u JOIN t x ON c <= b ; (SELECT s, p, a, b::BIGINT AS b FROM t) x
      both: x.a, x.b ; x.b, x.a ; x.b % 2, x.a, x.b ; ROLLUP(x.b, x.a) ; x.a, CUBE(x.b)

      nested: SELECT {distinct} {far}, {deep}, {deep} {from} ; SELECT {far} {from} WHERE {holds}
      nested: SELECT {deep}, COUNT(*) {from} GROUP BY w.c, x.b, x.a
      nested: SELECT {far}, COUNT(*) {from} WHERE {holds} GROUP BY x.b, w.c, x.a HAVING {holds}
      nested: SELECT {deep}, COUNT(*) {from} GROUP BY 1 ; SELECT SUM({deep}), MAX({deep}) {from}
      nested: SELECT {far} {from} QUALIFY COUNT(*) OVER (PARTITION BY {far}) {compare} {deep}
      nested: SELECT {far}, v {from}, LATERAL ({middle}) l
      nested: WITH k AS (SELECT {deep} AS d {from}) SELECT k.d, COUNT(*) FROM k, k j WHERE k.d <= j.d GROUP BY 1
      from: FROM u w {join} t x ON c = b ; FROM t x, u w ; FROM t x JOIN u w USING (a)
      from: FROM u w {join} t x ON c + 1 = b * 2 ; FROM u w JOIN u z ON w.a = -z.a + 3, t x
      far: x.a ; x.b ; w.c ; w.c - x.b
      deep: (SELECT SUM(v) FROM ({middle}) d) ; ({middle} ORDER BY v NULLS LAST LIMIT 1)
      holds: {not} EXISTS ({middle}) ; {far} {not} IN ({middle}) ; {deep} {compare} {far}
      middle: SELECT m.a + {far} AS v FROM t m WHERE m.b {compare} {far}
      middle: SELECT m.a AS v FROM t m WHERE {not} EXISTS (SELECT 1 {inmost})
      middle: SELECT (SELECT COUNT(*) {inmost}) AS v FROM t m WHERE m.a {compare} {far}
      middle: SELECT COUNT(*) AS v FROM t m GROUP BY m.b, m.a HAVING EXISTS (SELECT 1 {inmost})
      middle: SELECT n.c AS v FROM u n JOIN (SELECT b FROM t m WHERE m.a {compare} {far}) j ON j.b = n.c
      middle: SELECT n.c AS v FROM u n JOIN t m ON m.b = n.c AND m.a {compare} {far}
      middle: SELECT n.c AS v FROM u n WHERE n.a {compare} {far} UNION ALL SELECT {far}
      inmost: FROM u n WHERE n.c {compare} m.b - m.a AND n.a {compare} {far}

      names: SELECT {distinct} {item}, {item} FROM t {where} {order}
      names: SELECT {item}, {total} {alias} FROM t {where} GROUP BY {group} {having} {order}
      names: SELECT b {alias}, {total} {alias} FROM t GROUP BY b {having} {order}
      names: SELECT {item}, {window} {alias} FROM t {qualify} {order}
      names: SELECT {item}, {item} FROM (SELECT -a {alias}, b + 1 {alias} FROM t) {table} {order}
      names: WITH {table}(b, a) AS (SELECT a, c FROM u) SELECT {item}, {item} FROM {table} {order}
      names: SELECT {item}, (SELECT MAX(c + {value}) FROM u {table} {where}) FROM t {order}
      names: SELECT {word}, {word} + 1 FROM (SELECT a AS {word} FROM t) d WHERE {word} > 0
      names: SELECT {value} n, {item} FROM t WHERE n {compare} {value} {order}
      table: t ; T ; u ; t
      name: a ; b ; A ; B
      alias: ; n ; AS {name} ; {name}
      value: {name} ; {name} ; -{name} ; {name} % 2 ; {name} - {name} ; t.a ; t.b ; ({name})
      item: {value} {alias}
      total: COUNT(*) ; SUM({distinct} {value}) ; MIN({value}) FILTER (WHERE {value} > 0)
      total: MAX({value}) ; BOOL_OR({value} > 1)::INT ; BOOL_AND({value} > 0)::INT
      total: COUNT(DISTINCT ({value}, {value}))
      group: 1 ; {value} ; a, b ; ROLLUP(a, b) ; 1, {name} ; CUBE({name}) ; (a, b) ; ROLLUP(1)
      group: GROUPING SETS ((a, b), {name}, ())
      where: ; WHERE {value} {compare} 1
      having: ; HAVING {value} {compare} 1 ; HAVING {total} {compare} {value}
      qualify: ; QUALIFY {window} > 1 ; QUALIFY {value} {compare} {window}
      window: RANK() OVER (ORDER BY {value} {direction}) ; SUM({value}) OVER (PARTITION BY {value})
      window: COUNT({distinct} {value}) OVER (ORDER BY {value} {direction} RANGE {frame})
      window: (BOOL_OR(p) OVER (ORDER BY {value} RANGE {frame}))::INT
      frame: 1 PRECEDING ; CURRENT ROW ; BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING
      order: ORDER BY n + 0, 1, 2 {limit}
      order: ; ORDER BY {value} {direction}, 1, 2 {limit} ; {positions}
      positions: ORDER BY 2 {direction}, 1 {direction} {limit}
      direction: ; ASC ; DESC ; NULLS FIRST ; DESC NULLS LAST
      limit: LIMIT 2 ; LIMIT 3 OFFSET 1 ; OFFSET 2 ; OFFSET 1 ROW FETCH NEXT 2 ROWS ONLY
      limit: OFFSET 1 LIMIT 2 ; LIMIT ALL OFFSET 1 ; FETCH FIRST 1 ROW ONLY
      distinct: ; ; DISTINCT ; ALL

      clauses: {set} ; {set} {positions} ; SELECT {columns} FROM {joins} {where}
      clauses: SELECT a {alias}, {total} FROM {joins} {where} GROUP BY {group} {having} {order}
      clauses: SELECT {item}, c FROM t {join} u USING (a) {where} {order}
      clauses: SELECT {item}, {window} FROM t NATURAL {join} u {qualify}
      set: {select} ; {set} {combine} {distinct} {set} ; {set} {combine} {set} ; ({set} {positions})
      select: SELECT a, b FROM t ; SELECT {distinct} a, c FROM u ; SELECT b, a FROM t {where}
      select: SELECT 1, 2 ; VALUES (1, 1), (2, 0)
      combine: UNION ; EXCEPT ; INTERSECT
      columns: * ; COUNT(*) ; a, b, c ; t.a, u.* ; a + 1, c ; b, c ; c, * ; u.*, *, b
      joins: {pair} ; {pair} {third} ; {other}, {pair} ; {other} {join} ({pair}) ON z = c
      joins: {other} {join} {pair} ON z = b ; t, u {third}
      pair: t {join} u ON b {compare} c ; t {join} u USING (a) ; t NATURAL {join} u ; t CROSS JOIN u
      third: {join} {other} ON z = c ; , {other} ; {join} u v(a, z) USING (a)
      third: {join} {other} ON z = a ; , LATERAL (SELECT b + c AS z) v
      other: u v(y, z) ; (SELECT c AS z FROM u) v
      join: JOIN ; INNER JOIN ; LEFT JOIN ; RIGHT OUTER JOIN ; FULL JOIN
      """;

  private static final Pattern RULE = Pattern.compile("\\{(\\w+)}");
  private static final int DEPTH_MAX = 4;
  private static final int QUERIES = 60;

  private final Map<String, List<String>> rules = new HashMap<>();
  private final Random random = new Random(TestSeed.get());

  RandomDialectTest() {
    for (String line : GRAMMAR.lines().filter(line -> !line.isEmpty()).toList()) {
      String[] rule = line.split(":", 2);
      rules
          .computeIfAbsent(rule[0], name -> new ArrayList<>())
          .addAll(List.of(rule[1].split(";", -1)));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"operators", "subqueries", "derived", "grouped", "nested", "names", "clauses"})
  void queries_haveTheAnswersOfPostgresOrNone(String rule) throws Exception {
    long seed = TestSeed.get();
    List<String> words =
        SqlParser.create("").getMetadata().getTokens().stream()
            .filter(word -> word.matches("(?!CURRENT_|LOCALTIME)[A-Z_]+"))
            .toList();
    List<String> wrong = new ArrayList<>();
    int equal = 0;
    int refused = 0;
    int invalid = 0;
    for (int round = 0; round < TestEffort.times(1); round++) {
      random.setSeed(seed + round);
      Postgres postgres = postgres();
      addTables(postgres);
      for (int accepted = 0;
          accepted < QUERIES && invalid < 100 * QUERIES * (round + 1);
          accepted++) {
        rules.put("word", List.of(words.get(random.nextInt(words.size()))));

        String sql = expand(rule, 0);
        try {
          switch (postgres.compare(sql, false)) {
            case SAME -> equal++;
            case REFUSED -> refused++;
            case INVALID -> {
              invalid++;
              accepted--;
            }
          }
        } catch (AssertionError e) {
          wrong.add("seed " + (seed + round) + ": " + e.getMessage());
        }
      }
    }
    System.out.printf("%s: %d equal, %d refused, %d invalid%n", rule, equal, refused, invalid);
    assertThat(wrong).isEmpty();
    assertThat(equal).isGreaterThan(2 * refused).isGreaterThan(TestEffort.times(QUERIES) / 2);
  }

  private String expand(String rule, int depth) {
    List<String> choices = rules.get(rule);
    boolean isRecursive = choices.stream().anyMatch(choice -> choice.contains("{" + rule + "}"));
    boolean ends = isRecursive && random.nextInt(DEPTH_MAX - 1) < depth - 1;
    return RULE.matcher(choices.get(ends ? 0 : random.nextInt(choices.size())).strip())
        .replaceAll(part -> Matcher.quoteReplacement(expand(part.group(1), depth + 1)));
  }

  /** Creates the test tables. Table t contains every combination of two boolean values. */
  private void addTables(Postgres postgres) throws IOException, SQLException {
    Rows t =
        new Rows(
            Schema.builder()
                .nullable("a", Type.I64)
                .nullable("b", Type.I32)
                .nullable("p", Type.BOOL)
                .nullable("q", Type.BOOL)
                .nullable("s", Type.TEXT)
                .build());
    Rows u = new Rows(Schema.builder().nullable("a", Type.I64).nullable("c", Type.I64).build());
    Long[] truths = {0L, 1L, null};
    for (int row = 0; row < 9; row++) {
      t.column(0).appendValue(number());
      t.column(1).appendValue(number());
      t.column(2).appendValue(truths[row % 3]);
      t.column(3).appendValue(truths[row / 3]);
      t.column(4).appendValue(row == 4 ? null : Bytes.utf8(Integer.toString(random.nextInt(12))));
    }
    for (int cell = 0; cell < 10; cell++) {
      u.column(cell % 2).appendValue(number());
    }
    postgres.add("t", Table.empty(t.schema()).with(t));
    postgres.add("u", Table.empty(u.schema()).with(u));
  }

  private Long number() {
    return random.nextInt(7) == 0 ? null : Long.valueOf(random.nextLong(-1, 5));
  }
}
