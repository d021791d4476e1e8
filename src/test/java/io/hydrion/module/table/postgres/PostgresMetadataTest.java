package io.hydrion.module.table.postgres;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.nio.file.Files;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Lets real clients list tables, views and columns. */
@Integration
class PostgresMetadataTest extends PostgresFixture {
  @BeforeEach
  void createTables() throws SQLException {
    start();
    try (Connection db = jdbc("")) {
      db.createStatement()
          .execute(
              """
              CREATE TABLE items (n int NOT NULL, b boolean, l bigint, f real, d double precision,
                m numeric(18,3), dt date, ts timestamptz, s text, y bytea);
              CREATE INDEX items_n_idx ON items (n);
              CREATE TABLE "Shop:1" (a int);
              CREATE VIEW names AS SELECT n, s FROM items
              """);
    }
  }

  private static List<String> rows(ResultSet result, String... columns) throws SQLException {
    List<String> rows = new ArrayList<>();
    while (result.next()) {
      List<String> values = new ArrayList<>();
      for (String column : columns) {
        values.add(result.getString(column));
      }
      rows.add(String.join(" ", values));
    }
    return rows;
  }

  /** The titles of lists differ between the versions of psql. */
  @Test
  void psql_describesTablesAndViews() throws Exception {
    assertThat(runScript("metadata.sql").replaceAll("List of .*\\n", ""))
        .isEqualTo(Files.readString(script("metadata.out")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"metadata.py", "metadata.cjs"})
  void script_findsTheTables(String name) throws Exception {
    runScript(name);
  }

  @ParameterizedTest
  @ValueSource(strings = {"prepareThreshold=0", "prepareThreshold=-1", "preferQueryMode=simple"})
  void jdbc_readsTheMetadata(String options) throws SQLException {
    try (Connection db = jdbc(options)) {
      DatabaseMetaData meta = db.getMetaData();
      assertThat(db.getSchema()).isEqualTo("public");
      assertThat(rows(meta.getCatalogs(), "TABLE_CAT")).contains("default", db.getCatalog());
      assertThat(rows(meta.getSchemas(), "TABLE_SCHEM")).contains("public");
      assertThat(rows(meta.getTables(null, "public", "%", null), "TABLE_TYPE", "TABLE_NAME"))
          .containsExactly("INDEX items_n_idx", "TABLE Shop:1", "TABLE items", "VIEW names");
      assertThat(
              rows(
                  meta.getColumns(null, null, "items", "m"),
                  "COLUMN_SIZE",
                  "DECIMAL_DIGITS",
                  "IS_NULLABLE"))
          .containsExactly("18 3 YES");
      assertThat(rows(meta.getIndexInfo(null, null, "items", false, false), "COLUMN_NAME"))
          .containsExactly("n");
      assertThat(rows(meta.getPrimaryKeys(null, null, "items"))).isEmpty();
      assertThat(rows(meta.getImportedKeys(null, null, "items"))).isEmpty();

      ResultSetMetaData result =
          db.createStatement().executeQuery("SELECT * FROM items").getMetaData();
      List<String> types = new ArrayList<>();
      for (int i = 1; i <= result.getColumnCount(); i++) {
        types.add(result.getColumnTypeName(i) + " " + result.getColumnType(i));
      }
      assertThat(rows(meta.getColumns(null, null, "items", "%"), "TYPE_NAME", "DATA_TYPE"))
          .isEqualTo(types);
      assertThat(rows(meta.getTypeInfo(), "TYPE_NAME", "DATA_TYPE")).containsAll(types);
    }
  }

  @Test
  void restrictedUser_seesNeitherOtherTablesNorViewsOfThem() throws SQLException {
    command("STORE.CREATE", "hidden");
    command("ACL", "SETUSER", "u", "on", ">secret", "+@read", "~Shop:*", "~names", "db=0");
    try (Connection db = jdbc("user=u&password=secret")) {
      DatabaseMetaData meta = db.getMetaData();
      assertThat(
              rows(meta.getTablePrivileges(null, null, "%"), "TABLE_NAME", "GRANTEE", "PRIVILEGE"))
          .containsExactly("Shop:1 u SELECT");
      assertThat(rows(meta.getCatalogs(), "TABLE_CAT")).doesNotContain("hidden");
    }
  }
}
