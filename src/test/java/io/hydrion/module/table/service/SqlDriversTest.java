package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests what PostgreSQL's drivers need of TABLE.SQL: parameters, descriptions, spellings and error
 * codes.
 */
class SqlDriversTest extends StoreServers {
  private HydrionClient client;

  @BeforeEach
  void create() {
    client = start("primary").client();
    assertThat(
            run(
                "CREATE TABLE public.t (i int4 NOT NULL, s character varying(9), b bytea, n"
                    + " numeric(9, 5), f FLOAT(53), d date, at timestamp(6) with time zone, ok"
                    + " bool)",
                ""))
        .isEqualTo("OK");
    assertThat(
            run(
                "INSERT INTO t VALUES (1, 'a', '\\x41', 1.23456, 0.5, '2026-01-02', '2026-01-02"
                    + " 03:00+02', 't')",
                ""))
        .isEqualTo(1L);
  }

  private Object run(String statement, String options) {
    List<String> command = new ArrayList<>(List.of("TABLE.SQL", "1", "t", statement));
    command.addAll(options.isEmpty() ? List.of() : List.of(options.split(" ")));
    return CommandTest.run(client, command.toArray(String[]::new));
  }

  /**
   * Runs lines of the form {@code statement [@ options] => reply}. Of an error, only the SQLSTATE
   * is compared.
   */
  private void check(String transcript) {
    List<String> wrong = new ArrayList<>();
    for (String line : transcript.lines().toList()) {
      String[] parts = line.split(" @ | => ", -1);
      Object reply = run(parts[0], parts.length > 2 ? parts[1] : "");
      String text =
          String.valueOf(
              reply instanceof List<?> all && !line.contains("DESCRIBE") ? all.get(2) : reply);
      if (!parts[parts.length - 1].equals(text.replaceAll("(?s).*SQLSTATE (\\w+).*", "$1"))) {
        wrong.add(line + ", but got " + text);
      }
    }
    assertThat(wrong).isEmpty();
  }

  @Test
  void parameters() {
    check(
        """
        SELECT $2, i + $1, $2 FROM t WHERE i<$1 @ PARAMS 2 5 x => [[x, 6, x]]
        SELECT i + $1 FROM t GROUP BY i + $1 ORDER BY i + $1 LIMIT $1 @ PARAMS 1 5 => [[6]]
        SELECT i FROM t LIMIT $2::INTEGER OFFSET ($1) @ PARAMS 2 0 - NULLS 1 2 => [[1]]
        SELECT i FROM t OFFSET $1 ROWS FETCH FIRST ($2::INTEGER) ROWS ONLY @ PARAMS 2 0 1 TYPES I32 I64 => [[1]]
        SELECT i FROM t WHERE $1 IS NULL OR i = $1 @ PARAMS 1 - NULLS 1 1 => [[1]]
        SELECT $1::INT IS NULL, i + $1 IS NULL, COALESCE($1, i), (i = $1) IS NULL, UPPER($1) IS NULL, s || $1 IS NULL FROM t @ PARAMS 1 - NULLS 1 1 => [[1, 1, 1, 1, 1, 1]]
        SELECT COUNT($1::INT), COUNT(i + $1), COUNT(CASE WHEN ok THEN $1 ELSE 1 END), COUNT(LENGTH($1)), COUNT('a' || $1), COUNT(1 IN ($1, 2)) FROM t @ PARAMS 1 - NULLS 1 1 => [[0, 0, 0, 0, 0, 0]]
        SELECT COUNT(x), COUNT(y) FROM (SELECT $1::INT x, $1 y) WHERE 1 NOT IN (SELECT $1::INT) IS NULL @ PARAMS 1 - NULLS 1 1 => [[0, 0]]
        SELECT $1 + $2, $3 * 2, $4::DATE + 1 @ PARAMS 4 1 2 1.25 2026-01-01 TYPES I32 I64 DECIMAL TEXT => [[3, 2.50, 2026-01-02]]
        SELECT i FROM t WHERE n = $1 AND i < $1 AND d < $2 AND i = $3 @ PARAMS 3 1.23456 2026-01-02T00:01 1 TYPES DECIMAL TIMESTAMP TEXT => [[1]]
        SELECT i, $2 FROM t WHERE b = $1 @ PARAMS 2 \\x41 \\x41 TYPES ANY BYTES => [[1, \\x41]]
        INSERT INTO t (i, s, n) VALUES ($2::INTEGER, $1::VARCHAR, $3::NUMERIC(9, 2)), ($2 + 1, $1, $3) @ PARAMS 3 - 2 0.125 NULLS 1 1 => 2
        UPDATE t SET s = $2, f = $1 WHERE i=$1 @ PARAMS 2 3 x TYPES I64 ANY => 1
        SELECT i, s, n, f FROM t WHERE i > 1 ORDER BY 1 => [[2, null, 0.13000, null], [3, x, 0.12500, 3]]
        SELECT $1, ? @ PARAMS 2 1 2 => 42601
        SELECT LEFT('abc', $1), SUBSTR('abc', $1), SUBSTRING('abc', $1, 2), ABS($1), POWER(2, $1), NULLIF(i, $1), COALESCE(f, $1), -$1 FROM t WHERE i = 1 @ PARAMS 1 2 => [[ab, bc, bc, 2, 4, 1, 0.5, -2]]
        SELECT $0 => 42601
        SELECT i FROM t WHERE at = $1 AND at > $2 @ PARAMS 2 2026-01-02-01 2026-01-02+05:30 => [[1]]
        """);
  }

  @Test
  void operatorsAndCasts_areThoseOfPostgreSql() {
    check(
        """
        SELECT 'abc' ~ 'b', 'abc' ~ 'B', 'abc' ~* 'B', 'abc' !~ 'b', 'abc' !~* 'X', E'a\\nb' ~ 'a.b', NULL ~ 'a' => [[1, 0, 1, 0, 1, 1, null]]
        SELECT i FROM t WHERE NOT s || 'b' ~ $1 AND s ~ '^a' OR FALSE @ PARAMS 1 ^b => [[1]]
        SELECT i = ANY(ARRAY[2, 1]), i <> ALL(ARRAY[1]), d = ANY(ARRAY['2026-01-02'::date]), i = ANY('{}'), i = ANY('{2,NULL}'), i != ALL('{2, 3}'::int[]) FROM t => [[1, 0, 1, 0, null, 1]]
        SELECT s = ANY($1), 'b",' = ANY($1::text[]), 'NULL' = ANY($1), 'b' = ANY($1) FROM t @ PARAMS 1 {a,"b\\",","NULL"} => [[1, 1, 1, 0]]
        DELETE FROM t WHERE i = ANY(ARRAY[5, 6]) OR i = ANY($1) @ PARAMS 1 {7} => 0
        SELECT 1 = ANY('{{1}}') => 22P02
        SELECT n::numeric, ROUND((1.0 / 3)::numeric, 5), CAST('0.12345' AS numeric) + 1, $1::NUMERIC, n::decimal, n = '1.23456'::numeric, TRY_CAST('x' AS numeric) FROM t @ PARAMS 1 0.00001 => [[1.23456, 0.33333, 1.12345, 0.00001, 1.23456, 1, null]]
        SELECT length('\\xff00'::bytea), octet_length('ab'), '\\xff'::bytea <> 'a' => [[2, 2, 1]]
        SELECT time_bucket('7200.000s', t.at AT TIME ZONE 'utc') FROM t => [[2026-01-02 00:00:00]]
        SELECT t.at AT TIME ZONE 'Asia/Tokyo' FROM t => [[2026-01-02 10:00:00]]
        ALTER TABLE t ADD x INT => 0A000
        SELECT printf(repeat('%1$.0s', 101), 'a') => 22000
        SELECT ROUND(f::numeric, 2), ROUND(CAST(f AS numeric)), ROUND((1.0 / 3)::numeric, 8) FROM t => [[0.50, 1, 0.33333333]]
        SELECT s || '_' LIKE 'a\\_', s || 'b' LIKE 'a\\_' FROM t => [[1, 0]]
        SELECT s NOT ILIKE '%' || $1 FROM t @ PARAMS 1 \\% => [[1]]
        SELECT 'a_' LIKE 'a\\_' ESCAPE '\\', 'a\\b' LIKE 'a\\_' ESCAPE '', 'a\\' LIKE 'a\\' ESCAPE '' => [[1, 1, 1]]
        CREATE OR REPLACE TABLE t (n money) => 0A000
        SELECT substring('a12' from '2') => 0A000
        SELECT at - $1 * INTERVAL '1 second' FROM t @ PARAMS 1 60 => [[2026-01-02 00:59:00+00]]
        selec 1 => 42601
        SELECT $1 @ PARAMS 1 9223372036854775808 TYPES DECIMAL => [[9223372036854775808]]
        SELECT '12345678901234567890.12'::numeric => [[12345678901234567890.12]]
        SELECT 0.1234567890123456789012 => [[0.1234567890123456789012]]
        SELECT $1 @ PARAMS 1 1e1000 TYPES DECIMAL => 22003
        SELECT CAST(-0.5000000000000000000001 AS DOUBLE PRECISION) + 0.5000000000000000000001::float8 = 0 => [[1]]
        SELECT '0.1234567890123456789012'::float8 > 0.000010000000000000001 => [[1]]
        SELECT format('%d', 1) => 22000
        """);
  }

  /** psycopg2 writes floats into the statement, with up to 17 digits. */
  @Test
  void floatLiterals_keepTheirValue() {
    check(
        """
        SELECT 9391.670189485865::float8, (-956.0342718892493)::float8 => [[9391.670189485865, -956.0342718892493]]
        INSERT INTO t (i, f) VALUES (2, 123456789.12345679), (3, 956.0342718892493) => 2
        SELECT f, f = 123456789.12345679 FROM t WHERE i = 2 => [[1.2345678912345679e+8, 1]]
        SELECT COUNT(*) FROM t WHERE f = '956.0342718892493' AND f + 0 = 956.0342718892493 => [[1]]
        """);
  }

  @Test
  void describe_runsNothing() {
    check(
        """
        SELECT i, ROUND(f, $3) r FROM t WHERE $1 IS NULL OR d = $1 LIMIT $2 @ PARAMS 3 - - - NULLS 3 1 2 3 DESCRIBE => [[i, r], [I32, F64], [DATE, I64, I32]]
        SELECT $1 a, $2 b @ PARAMS 2 - - TYPES F64 ANY NULLS 2 1 2 DESCRIBE => [[a, b], [F64, TEXT], [F64, TEXT]]
        SELECT i, i, 1, s AS i FROM t @ DESCRIBE => [[i, i, ?column?, i], [I32, I32, I32, TEXT], []]
        INSERT INTO t (b, i) VALUES ($2, 1 + $1) @ PARAMS 2 - - NULLS 2 1 2 DESCRIBE => [[], [], [I32, BYTES]]
        UPDATE t SET at = $1 WHERE ok = $2 @ PARAMS 2 - - NULLS 2 1 2 DESCRIBE => [[], [], [TIMESTAMPTZ, BOOL]]
        SELECT date_trunc($1, d) x, string_agg(s, $2) y, quantile_cont(f, $3) z FROM t GROUP BY 1 @ PARAMS 3 - - - NULLS 3 1 2 3 DESCRIBE => [[x, y, z], [TIMESTAMPTZ, TEXT, F64], [TEXT, TEXT, F64]]
        SELECT $1::numeric(2,2) x, $2::date y @ PARAMS 2 - - TYPES DECIMAL TEXT NULLS 2 1 2 DESCRIBE => [[x, y], [DECIMAL(2,2), DATE], [NUMERIC, TEXT]]
        DELETE FROM t @ DESCRIBE => [[], [], []]
        DROP TABLE t @ DESCRIBE => [[], [], []]
        SELECT COUNT(*) FROM t => [[1]]
        """);
  }

  @Test
  void spellings() {
    check(
        """
        SELECT public.t.i, "public"."t"."s", t.i FROM "public"."t" ORDER BY public.t.i => [[1, a, 1]]
        WITH t AS (SELECT 2 i) SELECT a.i, b.i FROM t a, public.t b => [[2, 1]]
        UPDATE public.t SET i = public.t.i WHERE public.t.s = $$a$$ => 1
        SELECT $q$'$$$q$, E'\\\\x41'::bytea, 'NaN'::float, '1'::int2, 1::character varying, 't'::boolean => [['$$, A, nan, 1, 1, 1]]
        SELECT i FROM t WHERE b = '\\x41' AND b IN ('\\x41', '\\x42') AND ok = 't' AND d = ('2026-01-02 +02'::date) LIMIT ('1'::int4) => [[1]]
        SELECT i FROM t WHERE d = ('2026-01-02 +02') => [[1]]
        SELECT i FROM t WHERE at = ('2026-01-02 -01') => [[1]]
        SELECT i FROM t WHERE at = '2026-01-02T02:00:00+01:00'::timestamptz AND at = TIMESTAMP WITH TIME ZONE '2026-01-02 00:00-01' AND at = CAST(at AS timestamp without time zone) => [[1]]
        SELECT floor(extract(epoch from at)/300)*300 AS "time" FROM t WHERE at BETWEEN '2026-01-02T00:59:59.5Z' AND '2026-01-02T03:00:00+02:00' GROUP BY 1 ORDER BY 1 => [[1767315600]]
        SELECT to_timestamp(0) + interval '5 minutes', stream, version, position, time, type, data, value, index FROM (VALUES (1, 2, 3, 4, 5, 6, 7, 8)) v (stream, version, position, time, type, data, value, index) => [[1970-01-01 00:05:00+00, 1, 2, 3, 4, 5, 6, 7, 8]]
        SELECT TO_TIMESTAMP('2026-03-01 13:04:05.250000', 'YYYY-MM-DD HH24:MI:SS.US') = TIMESTAMP '2026-03-01 13:04:05.25', TO_DATE('01/03/2026', 'dd/mm/yyyy') => [[1, 2026-03-01]]
        SELECT at + INTERVAL '5 minutes' * FLOOR(i * 12 / 5) FROM t => [[2026-01-02 01:10:00+00]]
        CREATE INDEX ix_t_i ON public.t (i) => OK
        TRUNCATE TABLE t => 1
        INSERT INTO t VALUES ( -1, E'a\\'', '\\x42'::bytea, NULL::numeric, '-Infinity'::float, ('2026-01-02 -08'), '2026-01-02T03:00:00+02:00'::timestamptz, ('FALSE'::boolean)) => 1
        SELECT * FROM t => [[-1, a', B, null, -inf, 2026-01-02, 2026-01-02 01:00:00+00, 0]]
        """);
  }

  @Test
  void errors_haveTheirSqlState() {
    check(
        """
        SELECT FROM WHERE => 42601
        INSERT INTO t (i) VALUES (1), (2) (3) => 42601
        SELECT * FROM public.u => 42P01
        SELECT x FROM t => 42703
        UPDATE t SET i = x => 42703
        INSERT INTO t (x) VALUES (1) => 42703
        SELECT i FROM t, t u => 42702
        SELECT i, COUNT(*) FROM t => 42803
        SELECT nothing(1) => 42883
        SELECT s::INT FROM t => 22P02
        INSERT INTO t (s) VALUES ('a') => 23502
        INSERT INTO t (i) VALUES (3000000000) => 22003
        INSERT INTO t (i) VALUES (1) ON CONFLICT (i) DO NOTHING => 42P10
        DELETE FROM t WHERE i = 1 RETURNING i => 0A000
        CREATE TABLE t (i INT CHECK (i > 0)) => 0A000
        CREATE TABLE t (i INT, FOREIGN KEY (i) REFERENCES u) => 0A000
        CREATE UNIQUE INDEX u ON t (i) => 0A000
        DROP TABLE other.t => 0A000
        SELECT COUNT(*) FROM t => [[1]]
        """);
  }

  @Test
  @Integration
  void insert_mayBeLongerThanAQuery() {
    String rows =
        IntStream.range(0, 20_000)
            .mapToObj(i -> "(" + i + (i % 5000 == 0 ? " + 1" : "") + ", '2026-01-01'::date)")
            .collect(Collectors.joining(", "));
    assertThat(run("INSERT INTO t (i, d) VALUES " + rows + ", ('x', NULL)", ""))
        .asString()
        .contains("22P02");
    assertThat(run("INSERT INTO t (i, d) VALUES " + rows, "")).isEqualTo(20_000L);
    check("SELECT SUM(i) FROM t => [[199990005]]");
  }

  @Test
  void repeatedParameters_areBounded() {
    String array = "PARAMS 1 {" + "1,".repeat(60_000) + "1}";
    assertThat(run("SELECT 1" + ", $1".repeat(100), array)).asString().endsWith("too large");
    assertThat(run("SELECT 1" + ", 1 = ANY($1)".repeat(3), array)).asString().endsWith("too large");
  }
}
