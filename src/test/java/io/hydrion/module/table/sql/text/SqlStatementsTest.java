package io.hydrion.module.table.sql.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.data.TableException;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SqlStatementsTest {
  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '`',
      textBlock =
          """
          SELECT 1 => ``
          SELECT a, b FROM T, "U" u, public.v JOIN "public"."w""w" ON a IN (1, b), x ORDER BY a, b => t U v w"w x
          SELECT EXTRACT(DAY FROM d), TRIM('a' FROM s), a IS DISTINCT FROM b, c FROM t => t
          SELECT 'FROM a', $x$ FROM b $$ $x$, t.from /* FROM c */ FROM t -- , d => t
          SELECT (SELECT 1 FROM a), MODE() WITHIN GROUP (ORDER BY x) FROM ((b JOIN c USING (i, j)) JOIN (TABLE d) e (k, l) ON TRUE) => a b c d
          SELECT * FROM (VALUES (x), (y)) v, range(n), LATERAL (SELECT p, q FROM a) z, hashes('u:*') AS u (n TEXT, m INT) => a
          WITH t (x) AS (SELECT * FROM t), "U" AS (SELECT * FROM t, v) SELECT * FROM u => t v
          WITH t AS (SELECT 1) SELECT * FROM t, public.t => t
          SELECT * FROM (WITH a AS (SELECT 1), b AS (SELECT 2) SELECT * FROM a) x, b => b
          WITH RECURSIVE r AS (SELECT * FROM r) SELECT * FROM r => ``
          SELECT * EXCEPT (x) FROM a UNION SELECT 1 UNION ALL TABLE b => a b
          INSERT INTO t (a, b) WITH w AS (SELECT * FROM u) SELECT * FROM w, t => t u
          UPDATE t SET a = b::TIMESTAMP WITH TIME ZONE, c = (SELECT 1 FROM c) => t c
          DELETE FROM public.t x WHERE a IN (SELECT a FROM u) => t u
          CREATE TABLE IF NOT EXISTS t AS SELECT * FROM u => t u
          CREATE OR REPLACE VIEW v AS SELECT * FROM u => v u
          CREATE INDEX i ON t (a) => t
          DROP TABLE IF EXISTS t => t
          TRUNCATE TABLE t => t
          DESCRIBE t => t
          EXPLAIN SELECT * FROM pg_catalog.pg_class => pg_catalog.pg_class
          """)
  void tables_areFound(String statement, String names) {
    assertThat(
            SqlStatements.tables(statement).stream()
                .map(t -> (t.schema() == null ? "" : t.schema() + ".") + t.name())
                .collect(Collectors.joining(" ")))
        .isEqualTo(names);
  }

  @Test
  void split_ignoresQuotedSemicolons() {
    assertThat(SqlStatements.split(";a ';'';' \";\" /* ; */ b; -- ;\n;E'\\';' $$;$$ a$$;c"))
        .containsExactly("a ';'';' \";\" /* ; */ b", "E'\\';' $$;$$ a$$", "c");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/* /* */ ; DROP TABLE t; */", "a; 'b", "\"", "E'\\", "$a$ $b$", "/*/"})
  void split_refusesWhatIsNotClosed(String text) {
    assertThatThrownBy(() -> SqlStatements.split(text)).isInstanceOf(TableException.class);
  }

  @Test
  void parameterCount_isTheHighestNumber() {
    assertThat(SqlStatements.parameterCount("$3 + $1 + $3 + '$4' + a$5")).isEqualTo(3);
  }
}
