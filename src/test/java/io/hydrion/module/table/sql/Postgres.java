package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvWriter;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.sql.Types;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.postgresql.PGConnection;

/**
 * A real PostgreSQL with the same tables as a {@link SqlPort}, which judges that port's answers.
 */
final class Postgres implements AutoCloseable {
  /**
   * Zones with summer time in each hemisphere, one whose clocks changed at midnight, and odd
   * offsets.
   */
  static final List<String> ZONES =
      List.of(
          "UTC", "Europe/Berlin", "America/Sao_Paulo", "Asia/Kolkata", "Australia/Lord_Howe", "-7");

  /** What became of a statement. If both accept it and the answers differ, the test fails. */
  enum Verdict {
    SAME,
    REFUSED,
    INVALID
  }

  final Map<String, Table> tables = new TreeMap<>();

  /** The last error of either server. */
  String error = "";

  private final SqlPort port;
  private final Path directory;
  private final Process process;
  private final Connection connection;

  Postgres(SqlPort port) throws IOException, InterruptedException, SQLException {
    this.port = port;
    directory = Files.createTempDirectory("postgres");
    if (isRoot()) {
      Files.setOwner(
          directory,
          directory
              .getFileSystem()
              .getUserPrincipalLookupService()
              .lookupPrincipalByName("nobody"));
    }
    Process init =
        start(Program.INITDB, "-U", "judge", "--no-sync", "--locale=C.UTF-8", "--lc-collate=C");
    String output = new String(init.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(init.waitFor()).as(output).isZero();
    int number = TestPorts.free();
    process =
        start(
            Program.POSTGRES,
            "-F",
            "-p",
            "" + number,
            "-k",
            "",
            "-h",
            "127.0.0.1",
            "--jit=off",
            "--log_min_messages=log",
            "--log_min_error_statement=panic");
    BufferedReader log = process.inputReader(StandardCharsets.UTF_8);
    assertThat(log.lines().anyMatch(line -> line.contains("ready to accept connections")))
        .as("PostgreSQL has started")
        .isTrue();
    connection =
        DriverManager.getConnection(
            "jdbc:postgresql://127.0.0.1:"
                + number
                + "/postgres?user=judge&preferQueryMode=simple");
  }

  private static boolean isRoot() {
    return System.getProperty("user.name").equals("root");
  }

  /** Starts a program of PostgreSQL, which refuses to run as root. */
  private Process start(Program program, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    if (isRoot()) {
      command.addAll(
          Program.SETPRIV.command("--reuid=nobody", "--regid=nogroup", "--clear-groups").command());
    }
    command.addAll(program.command("-D", directory.toString()).command());
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command)
        .directory(directory.toFile())
        .redirectErrorStream(true)
        .start();
  }

  /** Opens another session of PostgreSQL. */
  Connection connect() throws SQLException {
    return DriverManager.getConnection(connection.getMetaData().getURL());
  }

  /** Runs a statement in PostgreSQL alone, and returns how many rows it has changed. */
  long change(String sql) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.setEscapeProcessing(false);
      return statement.executeUpdate(sql);
    }
  }

  /** Changes a setting in both servers. */
  void set(String setting) throws SQLException {
    change("SET " + setting);
    port.set(setting);
  }

  void setZone(Random random) throws SQLException {
    set("TIME ZONE '" + ZONES.get(random.nextInt(ZONES.size())) + "'");
  }

  /** Copies a table to both servers. */
  void add(String name, Table table) throws IOException, SQLException {
    tables.put(name, table);
    port.add(name, table);
    StringJoiner columns = new StringJoiner(", ", " (", ")");
    for (Column column : table.schema().columns()) {
      Type type = column.type().equals(Type.BYTES) ? Type.TEXT : column.type();
      columns.add(
          Duck.quoted(column.name())
              + " "
              + (type.isDecimal() ? type : PostgresType.of(type).typeName()));
    }
    change("DROP TABLE IF EXISTS " + name + "; CREATE TABLE " + name + columns);
    ByteArrayOutputStream csv = new ByteArrayOutputStream();
    CsvWriter.write(CpuEngine.execute(new Plan.Scan(name, table), Query.unlimited()), csv);
    connection
        .unwrap(PGConnection.class)
        .getCopyAPI()
        .copyIn(
            "COPY " + name + " FROM STDIN CSV HEADER", new ByteArrayInputStream(csv.toByteArray()));
    for (Column column : table.schema().columns()) {
      if (column.type().equals(Type.BYTES)) {
        change(
            "ALTER TABLE %s ALTER %s TYPE bytea USING convert_to(%<s, 'UTF8')"
                .formatted(name, Duck.quoted(column.name())));
      }
    }
  }

  /** Runs a query in both servers, and compares the names of its columns and its rows. */
  Verdict compare(String sql, boolean isSorted) {
    List<String> expected;
    try (Statement query = connection.createStatement()) {
      query.setEscapeProcessing(false);
      expected = answer(query.executeQuery(sql), isSorted);
    } catch (SQLException e) {
      error = e.getMessage();
      return Verdict.INVALID;
    }
    try (Statement query = port.statement()) {
      assertThat(answer(query.executeQuery(sql), isSorted))
          .as("%s, %s", port.setting, sql)
          .isEqualTo(expected);
      return Verdict.SAME;
    } catch (SQLException e) {
      assertThat(e.getSQLState()).as("%s: %s", sql, e).doesNotStartWith("08");
      error = e.getMessage();
      return Verdict.REFUSED;
    }
  }

  /** Whether the port refuses a query. */
  boolean isRefused(String sql) {
    try (Statement query = port.statement()) {
      query.executeQuery(sql).close();
      return false;
    } catch (SQLException e) {
      return true;
    }
  }

  /** Returns the names of the columns, with a mark for a CHAR, and then the rows. */
  private static List<String> answer(ResultSet result, boolean isSorted) throws SQLException {
    ResultSetMetaData columns = result.getMetaData();
    List<String> rows = new ArrayList<>();
    while (result.next()) {
      StringJoiner row = new StringJoiner("|");
      for (int i = 1; i <= columns.getColumnCount(); i++) {
        row.add(String.valueOf(value(result, i, columns.getColumnTypeName(i))));
      }
      rows.add(row.toString());
    }
    if (!isSorted) {
      Collections.sort(rows);
    }
    StringJoiner names = new StringJoiner("|");
    for (int i = 1; i <= columns.getColumnCount(); i++) {
      names.add(
          columns.getColumnLabel(i) + (columns.getColumnType(i) == Types.CHAR ? " CHAR" : ""));
    }
    rows.addFirst(names.toString());
    return rows;
  }

  private static Object value(ResultSet row, int column, String type) throws SQLException {
    return switch (row.getObject(column)) {
      case Timestamp time ->
          type.equals("timestamptz")
              ? row.getObject(column, OffsetDateTime.class).toInstant()
              : row.getObject(column, LocalDateTime.class);
      case byte[] bytes -> HexFormat.of().formatHex(bytes);
      case BigDecimal number -> number.toPlainString();
      case Integer number -> number.toString();
      case Long number -> number.toString();
      // Floats may differ in their last digits. The factor moves round numbers off the edges of
      // rounding.
      case Number number -> {
        double value = number.doubleValue();
        yield String.format(
            Locale.ROOT,
            Math.abs(value) < 1e6 ? "%.6e" : "%.10e",
            Math.abs(value) < 1e-9 ? 0 : value * (1 + Math.PI / 1e12));
      }
      case null, default -> row.getObject(column);
    };
  }

  @Override
  public void close() throws IOException, SQLException {
    try (connection) {
      process.toHandle().destroy(); // it shuts down once its last client has left
    }
    process.onExit().join();
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
