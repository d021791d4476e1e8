package io.hydrion.module.table.sql;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.CsvWriter;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Blob;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * The same tables in our engine and in DuckDB, which judges the SQL that PostgreSQL lacks, and the
 * tests that may not start a program.
 */
public class Duck implements AutoCloseable {
  private final Connection connection = DriverManager.getConnection("jdbc:duckdb:");
  private final Statement duck = connection.createStatement();
  final Map<String, Table> tables = new TreeMap<>();

  public Duck() throws SQLException {
    duck.execute("SET threads = 1");
    duck.execute("SET integer_division = true");
    duck.execute("SET ieee_floating_point_ops = false");
    duck.execute("SET default_null_order = 'nulls_last_on_asc_first_on_desc'");
  }

  void add(String name, Table table) throws IOException, SQLException {
    tables.put(name, table);
    StringBuilder columns = new StringBuilder();
    for (Column column : table.schema().columns()) {
      columns.append(columns.isEmpty() ? "" : ", ").append(quoted(column.name())).append(' ');
      columns.append(
          switch (column.type().kind()) {
            case I16 -> "SMALLINT";
            case I32 -> "INTEGER";
            case I64 -> "BIGINT";
            case F32 -> "REAL";
            case F64, NUMERIC -> "DOUBLE";
            case BYTES -> "TEXT";
            case BOOL, DECIMAL, DATE, TIMESTAMP, TIMESTAMPTZ, TEXT -> column.type().toString();
          });
    }
    duck.execute("CREATE OR REPLACE TABLE " + name + " (" + columns + ")");
    Path file = Files.createTempFile(name, ".csv");
    try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(file))) {
      CsvWriter.write(CpuEngine.execute(new Scan(name, table), Query.unlimited()), out);
    }
    duck.execute("COPY " + name + " FROM '" + file + "' (HEADER, ALLOW_QUOTED_NULLS false)");
    Files.delete(file);
    for (Column column : table.schema().columns()) {
      if (column.type().kind() == Type.Kind.BYTES) {
        String of = quoted(column.name());
        duck.execute(
            "ALTER TABLE " + name + " ALTER " + of + " TYPE BLOB USING encode(" + of + ")");
      }
    }
  }

  static String quoted(String name) {
    return '"' + name + '"';
  }

  /** Runs a query in DuckDB and returns the number of rows. */
  public int count(String sql) throws SQLException {
    int rows = 0;
    try (Statement query = connection.createStatement();
        ResultSet answer = query.executeQuery(sql)) {
      while (answer.next()) {
        rows++;
      }
    }
    return rows;
  }

  /** Runs a statement in DuckDB, and returns how many rows it has changed. */
  int change(String sql) throws SQLException {
    try (Statement change = connection.createStatement()) {
      return change.executeUpdate(sql);
    }
  }

  /** Runs a query in DuckDB and returns the rows as strings. */
  public List<String> expected(String sql) throws SQLException {
    // Use a new JDBC statement, because DuckDB closes a statement when its query fails.
    try (Statement query = connection.createStatement()) {
      return rows(query.executeQuery(sql), ResultSet::getObject);
    }
  }

  /** Reads a value of the current row. */
  interface ValueReader {
    Object read(ResultSet row, int column) throws SQLException;
  }

  static List<String> rows(ResultSet answer, ValueReader reader) throws SQLException {
    List<String> rows = new ArrayList<>();
    try (answer) {
      while (answer.next()) {
        StringBuilder row = new StringBuilder();
        for (int i = 1; i <= answer.getMetaData().getColumnCount(); i++) {
          Object value = reader.read(answer, i);
          String plain =
              switch (value) {
                case BigDecimal number -> number.toPlainString();
                case Timestamp time -> text(time);
                case Blob bytes ->
                    new String(bytes.getBytes(1, (int) bytes.length()), StandardCharsets.UTF_8);
                case null, default -> String.valueOf(value);
              };
          row.append(text(plain, value instanceof Number)).append('|');
        }
        rows.add(row.toString());
      }
    }
    return rows;
  }

  /** Runs a query in our engine and returns the rows as strings. */
  List<String> actual(String sql) {
    return rows(execute(sql));
  }

  /** Runs a query in our engine and returns the raw result. */
  public Result execute(String sql) {
    return execute(sql, tables.keySet());
  }

  Result execute(String sql, Collection<String> names) {
    return CpuEngine.execute(plan(sql, names), Query.unlimited());
  }

  Plan plan(String sql, Collection<String> names) {
    List<Scan> scans = names.stream().map(name -> new Scan(name, tables.get(name))).toList();
    return Sql.plan(sql, scans, List.of(), 0, new Budget());
  }

  public static List<String> rows(Result result) {
    List<String> rows = new ArrayList<>();
    for (Result.Page page : result.pages()) {
      for (int i = 0; i < page.size(); i++) {
        StringBuilder row = new StringBuilder();
        for (Vector column : page.columns()) {
          boolean isNull = column.isNull(i);
          // DuckDB gives no zone to some results that have one in PostgreSQL.
          Vector plain =
              column.type().equals(Type.TIMESTAMPTZ) ? column.as(Type.TIMESTAMP) : column;
          String value =
              isNull ? "null" : new String(ValueText.format(plain, i), StandardCharsets.UTF_8);
          row.append(text(value, !isNull && column.type().isNumber())).append('|');
        }
        rows.add(row.toString());
      }
    }
    return rows;
  }

  /** Formats a timestamp as our engine does, without trailing zeros. */
  private static String text(Timestamp time) {
    return time.toString().replaceFirst("\\.0$", "");
  }

  /**
   * Rounds a number of any type to the precision on which our engine and DuckDB agree. Other values
   * are returned unchanged.
   */
  static String text(String value, boolean number) {
    return number ? String.format(Locale.ROOT, "%.6e", Double.parseDouble(value) + 0.0) : value;
  }

  @Override
  public void close() throws SQLException {
    duck.close();
    connection.close();
  }
}
