package io.hydrion.module.table.postgres;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import org.junit.jupiter.api.Test;
import org.postgresql.PGConnection;

/** Tests COPY FROM with files that Windows has written. */
class CopyEncodingTest extends PostgresFixture {
  private static long copy(Connection to, String options, byte[] file) throws Exception {
    return to.unwrap(PGConnection.class)
        .getCopyAPI()
        .copyIn("COPY t FROM STDIN CSV " + options, new ByteArrayInputStream(file));
  }

  @Test
  @Integration
  void text_isDecodedByItsByteOrderMarkOrTheOption() throws Exception {
    start();
    command("TABLE.CREATE t SCHEMA 2 city TEXT NULL n I32 NULL".split(" "));
    String row = "\"Zürich\",1\r\n";
    try (Connection client = jdbc("")) {
      assertThatThrownBy(() -> copy(client, "", Bytes.of(row)))
          .hasMessageContainingAll("line 1", "ENCODING 'windows-1252'");
      assertThatThrownBy(() -> copy(client, "", row.getBytes(StandardCharsets.UTF_16)))
          .hasMessageContaining("UTF-16");
      assertThatThrownBy(() -> copy(client, "", Bytes.of("a,\"1,200\"\n")))
          .hasMessageContaining("not a valid I32");
      assertThat(copy(client, "ENCODING 'windows-1252'", Bytes.of(row))).isOne();
      assertThat(copy(client, "ENCODING 'latin1'", Bytes.of(row))).isOne();
      assertThat(copy(client, "", Bytes.utf8("\ufeff" + row + ",\n"))).isEqualTo(2);
      try (var rows =
          client.createStatement().executeQuery("SELECT count(*) FROM t WHERE city = 'Zürich'")) {
        assertThat(rows.next()).isTrue();
        assertThat(rows.getInt(1)).isEqualTo(3);
      }
    }
  }
}
