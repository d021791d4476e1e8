package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.format.ArrowWriter;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.module.table.sql.text.TableName;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;

/** A server that the random tests reach through its PostgreSQL port, with pgJDBC. */
final class SqlPort implements AutoCloseable {
  final Hydrion server;

  /**
   * Connections that use simple queries, extended queries with text values, and prepared statements
   * with binary values.
   */
  private final List<Connection> connections = new ArrayList<>();

  private int statements;

  /** The setting that was changed last. */
  String setting = "";

  SqlPort(Path directory) throws SQLException {
    int port = TestPorts.free();
    server = TestServers.start(KeptServers.config(directory, "postgres-port", "" + port));
    for (String mode :
        List.of("preferQueryMode=simple", "binaryTransfer=false", "prepareThreshold=-1")) {
      connections.add(
          DriverManager.getConnection(
              "jdbc:postgresql://127.0.0.1:" + port + "/?user=default&" + mode));
    }
  }

  /** Changes a setting of all connections. */
  void set(String assignment) throws SQLException {
    setting = assignment;
    for (int i = 0; i < connections.size(); i++) {
      change("SET " + assignment);
    }
  }

  Statement statement() throws SQLException {
    Statement statement = connections.get(statements++ % connections.size()).createStatement();
    statement.setEscapeProcessing(false);
    return statement;
  }

  /** Returns a {@link Duck} that also runs each query through this port, and compares the rows. */
  Duck newDuck() throws SQLException {
    set("TIME ZONE 'UTC'");
    return new Duck() {
      @Override
      void add(String name, Table table) throws IOException, SQLException {
        super.add(name, table);
        SqlPort.this.add(name, table);
      }

      @Override
      List<String> actual(String sql) {
        List<String> received;
        try {
          received = SqlPort.this.rows(sql);
        } catch (SQLException e) {
          execute(sql); // throws if the engine refuses the query too
          throw new AssertionError("only the port refuses " + sql + ": " + e, e);
        }
        // With the same tables as the port, the query is not planned a second time.
        List<String> names = SqlStatements.tables(sql).stream().map(TableName::name).toList();
        assertThat(received.stream().sorted().toList())
            .as("through the port: %s", sql)
            .isEqualTo(rows(execute(sql, names)).stream().sorted().toList());
        return received;
      }
    };
  }

  /** Copies a table to the server. */
  void add(String name, Table table) throws IOException, SQLException {
    StringJoiner columns = new StringJoiner(", ", " (", ")");
    for (Column column : table.schema().columns()) {
      columns.add(
          Duck.quoted(column.name())
              + " "
              + column.type()
              + (column.nullable() ? "" : " NOT NULL"));
    }
    change("CREATE OR REPLACE TABLE " + name + columns);
    ByteArrayOutputStream rows = new ByteArrayOutputStream();
    ArrowWriter.write(CpuEngine.execute(new Scan(name, table), Query.unlimited()), rows);
    assertThat(
            CommandTest.run(
                server.client(), "TABLE.LOAD", name, Bytes.string(rows.toByteArray()), "APPEND"))
        .isEqualTo(table.snapshot().rows());
  }

  /** Runs a statement, and returns how many rows it has changed. */
  long change(String sql) throws SQLException {
    try (Statement change = statement()) {
      return change.executeUpdate(sql);
    }
  }

  /** Runs a query, and returns its rows in the form of {@link Duck#expected}. */
  List<String> rows(String sql) throws SQLException {
    try (Statement query = statement()) {
      return Duck.rows(query.executeQuery(sql), SqlPort::value);
    }
  }

  private static Object value(ResultSet row, int column) throws SQLException {
    return switch (row.getObject(column)) {
      case Timestamp time ->
          Timestamp.valueOf(
              row.getMetaData().getColumnTypeName(column).equals("timestamptz")
                  ? row.getObject(column, OffsetDateTime.class).toLocalDateTime()
                  : row.getObject(column, LocalDateTime.class));
      case byte[] bytes -> new String(bytes, StandardCharsets.UTF_8);
      case null, default -> row.getObject(column);
    };
  }

  @Override
  public void close() throws SQLException {
    try (server) {
      for (Connection connection : connections) {
        connection.close();
      }
    }
  }
}
