package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.TableTest;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests reading Parquet files written by DuckDB. */
class ParquetTest {
  static final String ALL_TYPES =
      """
      SELECT i % 3 = 0 AS b, (i * 7919 - 500)::INT AS i32, NULLIF(i % 5, 2) * -10000000000 AS i64,
        (4294967295 - i)::UINTEGER AS u32, (i % 9 / 4)::FLOAT AS f32, i / 8 AS f64,
        (i / -4)::DECIMAL(9,2) AS small, (i * -1e9)::DECIMAL(30,3) AS wide,
        DATE '1969-12-25' + i::INT AS day, make_timestamp(i * 1000000)::TIMESTAMP_MS AS ms,
        make_timestamp(i * -1000000)::TIMESTAMP_NS AS ns, NULLIF('é' || i % 4, 'é1') AS coded,
        md5(i::TEXT) AS distinct_, md5(i::TEXT)::UUID AS id, NULL::INT AS nothing
      """;

  static byte[] write(String query, String options) throws IOException, SQLException {
    Path file = Files.createTempFile("hydrion", ".parquet");
    try (Connection duck = DriverManager.getConnection("jdbc:duckdb:");
        Statement statement = duck.createStatement()) {
      statement.execute("COPY (" + query + ") TO '" + file + "' (" + options + ")");
      return Files.readAllBytes(file);
    } finally {
      Files.delete(file);
    }
  }

  private static void load(byte[] bytes) {
    Query query = new Query(Runnable::run, 1, 16 << 20, Long.MAX_VALUE / 2, Clock.system());
    TableFile file = TestFiles.open(bytes, query);
    file.read(file.schema(), Rows::check);
  }

  @ParameterizedTest
  @CsvSource({
    "snappy, V1, 70000",
    "zstd, V2, 5000",
    "gzip, V1, 1",
    "lz4_raw, V2, 300",
    "brotli, V1, 300",
    "uncompressed, V2, 0"
  })
  @Integration
  void file_hasTheValuesOfItsCsv(String codec, String version, int rows) throws Exception {
    String query = ALL_TYPES + " FROM range(" + rows + ") t(i)";
    String options = "ROW_GROUP_SIZE 20000, COMPRESSION " + codec + ", PARQUET_VERSION " + version;
    TableFile file = TestFiles.open(write(query, options));

    assertThat(file.schema().columns().stream().map(Column::type).toList())
        .hasToString(
            "[BOOL, I32, I64, I64, F32, F64, DECIMAL(9,2), DECIMAL(18,3), DATE, TIMESTAMP,"
                + " TIMESTAMP, TEXT, TEXT, TEXT, I32]");
    assertThat(TestFiles.csv(file))
        .isEqualTo(new String(write(query, "FORMAT csv"), StandardCharsets.UTF_8));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      textBlock =
          """
          TIME '10:00:00.25'                            > 10:00:00.25
          INTERVAL '1 month 2 days 3 hours'             > P1M2DT3H
          [[1], [], NULL, [NULL, i]]                    > [[1],[],null,[null,2]]
          {a: [DATE '2026-01-05'], b: {c: 'x"'}, d: 1.5} > {"a":["2026-01-05"],"b":{"c":"x\\""},"d":1.5}
          MAP {1: {x: 'a'::BLOB}, 2: NULL}              > {"1":{"x":"\\\\x61"},"2":null}
          """)
  void whatTablesHaveNoTypeFor_isText(String value, String text) throws Exception {
    TableFile file =
        TestFiles.open(
            write(
                "SELECT IF(i = 2, " + value + ", NULL) AS v, i FROM range(1, 4) t(i)",
                "FORMAT parquet"));
    assertThat(TableTest.all(file.schema(), to -> file.read(file.schema(), to)))
        .containsExactly(Arrays.asList(null, 1L), List.of(text, 2L), Arrays.asList(null, 3L));
  }

  @Test
  @Integration
  void excerpts_haveTheRowsOfTheirFile() throws Exception {
    String query =
        "SELECT i, range(i % 3) AS list, NULLIF('s' || IF(i < 90000, i % 5, i), 's1') AS s FROM"
            + " range(130000) t(i)";
    TableFile file = TestFiles.open(write(query, "ROW_GROUP_SIZE 16000"));
    StringBuilder rows = new StringBuilder("i,list,s\n");
    int splits = file.splits(file.schema()).size();
    for (int i = 0; i < splits; i++) {
      byte[] excerpt = Objects.requireNonNull(file.excerpt(i, i + 1)).stream().readAllBytes();
      rows.append(TestFiles.csv(TestFiles.open(excerpt)).replace("i,list,s\n", ""));
    }
    assertThat(splits).isGreaterThan(1);
    assertThat(rows.toString().replace("\"", "").replace(",", ", "))
        .isEqualTo(
            Bytes.string(write(query, "FORMAT csv, QUOTE '', DELIMITER '|'")).replace("|", ", "));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      textBlock =
          """
          i::UBIGINT                  > I64            > 2
          i::UBIGINT << 62            > NUMERIC(38,0)  > 9223372036854775808
          (i * 1e18)::DECIMAL(30,0)   > I64            > 2000000000000000000
          (i * -1e20)::DECIMAL(30,0)  > NUMERIC(38,0)  > -200000000000000000000
          (i * 1.23)::DECIMAL(38,2)   > DECIMAL(18,2)  > 2.46
          (i * 1.23)::DECIMAL(38,18)  > NUMERIC(38,18) > 2.460000000000000000
          """)
  void wideNumbers_getATypeThatKeepsThem(String value, String type, String last) throws Exception {
    TableFile file =
        TestFiles.open(write("SELECT " + value + " AS v FROM range(3) t(i)", "FORMAT parquet"));
    assertThat(file.schema().column("v").type()).hasToString(type);
    assertThat(TestFiles.csv(file)).endsWith("\n" + last + "\n");
  }

  @Test
  void valueThatCannotBeConverted_isNamedByItsRow() throws Exception {
    TableFile file =
        TestFiles.open(write("SELECT i * 60000 AS v FROM range(40000) t(i)", "FORMAT parquet"));
    assertThatThrownBy(() -> file.read(Schema.builder().column("v", Type.I32).build(), rows -> {}))
        .hasMessage("row 35793, column 1 (v): 2147520000 is out of range for I32");
  }

  /**
   * Injects bogus lengths of 2^31 - 1, or half of that, into a Parquet file, as varints and as
   * plain integers.
   */
  @ParameterizedTest
  @ValueSource(strings = {"\376\377\377\377\17", "\377\377\377\377\7", "\377\377\377\177", "\377"})
  @Integration
  void lyingLength_neverAllocates(String lie) throws Exception {
    for (String options : List.of("uncompressed, PARQUET_VERSION V2", "snappy")) {
      byte[] whole =
          write(ALL_TYPES + ", [{a: i}] AS l FROM range(5) t(i)", "COMPRESSION " + options);
      for (int at = 0; at + lie.length() <= whole.length; at++) {
        byte[] bytes = whole.clone();
        System.arraycopy(Bytes.of(lie), 0, bytes, at, lie.length());
        try {
          load(bytes);
        } catch (TableException refused) {
          // Rejecting the damaged file is correct, whereas a NoMemoryException would be a bug.
        }
      }
    }
  }

  @Test
  @Integration
  void bomb_isStoppedByTheMemoryOfQueries() throws Exception {
    byte[] file = write("SELECT repeat('x', 20000000) AS v", "COMPRESSION zstd");
    assertThat(file.length).isLessThan(10_000);
    assertThatThrownBy(() -> load(file)).hasMessageStartingWith("the query needs more than");
  }

  @Test
  void truncatedFile_isNotTakenForCsv() throws Exception {
    byte[] file = write("SELECT 1 AS v", "FORMAT parquet");
    assertThatThrownBy(() -> load(Arrays.copyOf(file, file.length - 1)))
        .hasMessageContaining("ends too early");
  }
}
