package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cli.Main;
import io.hydrion.module.table.postgres.PostgresFixture;
import io.hydrion.module.table.tool.TableTool;
import io.hydrion.testing.Integration;
import io.hydrion.testing.UnixPrintStream;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.postgresql.PGConnection;

/** Tests each way to load a file into a table with keys, defaults, CHAR, NUMERIC and SMALLINT. */
class ConstrainedLoadTest extends PostgresFixture {
  private static final String COLUMNS =
      "SCHEMA 5 id I16 code TEXT NULL price NUMERIC NULL land TEXT tax NUMERIC NULL TRIM code";

  private static final String CONSTRAINTS =
      " DEFAULT land Italy DEFAULT tax 0.20 PRIMARY t_pkey 1 id UNIQUE t_code 1 code UNIQUE t_price"
          + " 1 price";

  private enum Way {
    COMMAND,
    TOOL,
    COPY
  }

  @BeforeEach
  void create() {
    start();
    assertThat(command(("TABLE.CREATE t " + COLUMNS + CONSTRAINTS).split(" "))).isEqualTo("OK");
  }

  /** Returns the table as CSV, with underscores between its rows. */
  private String table() {
    String csv = command("TABLE.QUERY", "1", "t", "FORMAT", "CSV");
    return csv.substring(csv.indexOf('\n')).strip().replace('\n', '_');
  }

  /** Returns a file with the columns id, code and price. */
  private byte[] file(LoadOptions.Format format, String... rows) throws IOException, SQLException {
    String csv = "id,code,price\n" + String.join("\n", rows) + "\n";
    String lines = String.join("\n", rows);
    String row = "(.*),(.*),(.*)";
    return switch (format) {
      case CSV -> Bytes.of(csv);
      case JSONL -> Bytes.of(lines.replaceAll(row, "{\"id\":$1,\"code\":\"$2\",\"price\":$3}"));
      case PARQUET ->
          ParquetTest.write(
              "FROM (VALUES %s) t(id, code, price)"
                  .formatted(lines.replaceAll(row, "($1,'$2','$3'),")),
              "FORMAT parquet, DICTIONARY_SIZE_LIMIT 100");
      case ARROW -> {
        command("DEL", "source");
        command("TABLE.LOAD", "source", csv, "TYPE", "price", "TEXT");
        yield Bytes.of(command("TABLE.QUERY", "1", "source", "FORMAT", "ARROW"));
      }
    };
  }

  /** Returns the reply, the output or the error. */
  private String load(Way way, String mode, byte[] file) throws IOException {
    return switch (way) {
      case COMMAND -> command("TABLE.LOAD", "t", Bytes.string(file), mode);
      case TOOL -> {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream out = new UnixPrintStream(output);
        Main.run(
            new TableTool(out, out, new ByteArrayInputStream(file)),
            List.of("load", "-p", "" + server.port(), "-", "t", "--" + mode));
        yield Bytes.string(output.toByteArray());
      }
      case COPY -> {
        try (Connection client = jdbc("")) {
          yield "" + copy(client, file);
        } catch (SQLException e) {
          yield e.toString();
        }
      }
    };
  }

  private static long copy(Connection client, byte[] file) throws IOException, SQLException {
    return client
        .unwrap(PGConnection.class)
        .getCopyAPI()
        .copyIn("COPY t (id, code, price) FROM STDIN CSV HEADER", new ByteArrayInputStream(file));
  }

  @ParameterizedTest
  @CsvSource({
    "COMMAND, CSV",
    "COMMAND, JSONL",
    "COMMAND, ARROW",
    "COMMAND, PARQUET",
    "TOOL, CSV",
    "TOOL, JSONL",
    "TOOL, ARROW",
    "TOOL, PARQUET",
    "COPY, CSV"
  })
  @Integration
  void load_keepsTheRulesOfTheTable(Way way, LoadOptions.Format format) throws Exception {
    String wide = "123456789012345678901234567890.5";
    String loaded = "1,a,1.50,Italy,0.20_-32768,b," + wide + ",Italy,0.20";
    String reply = load(way, "append", file(format, "1,a  ,1.50", "-32768,b," + wide));
    assertThat(table()).as(reply).isEqualTo(loaded);

    assertThat(load(way, "append", file(format, "2,c,2", "1,d,3"))).contains("t_pkey");
    assertThat(load(way, "append", file(format, "2,c,2", "3,a ,3"))).contains("t_code");
    assertThat(load(way, "append", file(format, "2,c,2", "3,d,1.5"))).contains("t_price");
    assertThat(load(way, "append", file(format, "2,c,2", "3,d,2.0"))).contains("t_price");
    assertThat(load(way, "append", file(format, "2,c,2", "32768,d,3"))).contains("32768", "I16");
    assertThat(table()).isEqualTo(loaded);

    if (way != Way.COPY) {
      assertThat(load(way, "replace", file(format, "2,c,2", "2,d,3"))).contains("t_pkey");
      assertThat(table()).isEqualTo(loaded);
      load(way, "replace", file(format, "1,c ,2.0"));
      assertThat(table()).isEqualTo("1,c,2.0,Italy,0.20");
      assertThat(load(way, "append", file(format, "1,d,3"))).contains("t_pkey");
    }
    assertThat(command("KEYS", "t*")).isEqualTo("[t]");
  }

  @Test
  void nullInTheFile_isNotReplacedByTheDefault() {
    command("TABLE.LOAD", "t", "{\"id\": 1, \"tax\": null}\n{\"id\": 2, \"land\": \"Peru\"}");
    command("TABLE.LOAD", "t", "id,tax\n3,\n4,NA\n");
    assertThat(command("TABLE.LOAD", "t", "{\"id\": 5, \"land\": null}")).contains("can't be NULL");
    assertThat(table()).isEqualTo("1,,,Italy,_2,,,Peru,0.20_3,,,Italy,_4,,,Italy,");
  }

  @Test
  void numeric_isReadInTheNotationOfTheFile() {
    command("TABLE.LOAD", "t", "id;price\n1.001;1.234,50\n");
    assertThat(table()).isEqualTo("1001,,1234.50,Italy,0.20");
  }

  @Test
  void merge_needsTheSameTrimming_andChecksTheKeysOfItsDestination() {
    command(("TABLE.CREATE untrimmed " + COLUMNS.replace(" TRIM code", "")).split(" "));
    command(("TABLE.CREATE more " + COLUMNS).split(" "));
    command("TABLE.LOAD", "more", "id,land\n1,Peru\n1,Chile\n");

    assertThat(command("TABLE.MERGE", "t", "untrimmed")).contains("the same columns");
    assertThat(command("TABLE.MERGE", "t", "more")).contains("t_pkey");
    assertThat(command("EXISTS", "more")).isEqualTo("1");
    assertThat(table()).isEmpty();
  }

  @Test
  @Integration
  void transactions_keepTheirViewOfMergesAndCopies() throws Exception {
    command(("TABLE.CREATE more " + COLUMNS).split(" "));
    command("TABLE.LOAD", "more", "id,land\n1,Peru\n");
    try (Connection client = jdbc("");
        Statement statement = client.createStatement()) {
      statement.execute("BEGIN ISOLATION LEVEL REPEATABLE READ");
      statement.execute("SELECT * FROM t");
      assertThat(command("TABLE.MERGE", "t", "more")).isEqualTo("1");
      try (ResultSet counts =
          statement.executeQuery("SELECT (SELECT count(*) FROM t), count(*) FROM more")) {
        assertThat(counts.next()).isTrue();
        assertThat(List.of(counts.getInt(1), counts.getInt(2))).containsExactly(0, 1);
      }
      assertThat(copy(client, file(LoadOptions.Format.CSV, "2,a,1"))).isOne();
      statement.execute("ROLLBACK");
    }
    assertThat(table()).isEqualTo("1,,,Peru,");
  }
}
