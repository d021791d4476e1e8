package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.Codec;
import io.hydrion.module.table.format.TableCodec;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.NewerFormatException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the stored forms of tables that an earlier or a later build has written. */
class TableVersionsTest extends StoreServers {
  private static final Schema SCHEMA = Schema.builder().column("n", Type.I64).build();

  private static String refusal(String format) {
    int known = format.startsWith("table") ? TableLog.FORMAT.current() : 1;
    return "the format '%s' has version %s, and this build knows only up to %s"
        .formatted(format, known + 1, known);
  }

  private static String apply(HydrionClient client, String mode, byte[] part) {
    return String.valueOf(CommandTest.run(client, "TABLE.APPLY", "t", mode, Bytes.string(part)));
  }

  @Test
  void savedTable_ofANewerVersion_isRefusedByName() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    TableCodec.save(Table.empty(SCHEMA), out);
    byte[] bytes = out.toByteArray();
    assertThat(bytes).startsWith('H', 'Y', 'L', 1);
    bytes[3] = 3;
    assertThatThrownBy(() -> TableCodec.load(new ByteArrayInputStream(bytes), size -> {}))
        .isInstanceOf(NewerFormatException.class)
        .hasMessageStartingWith(refusal("table"));
  }

  @Test
  void loggedChange_ofANewerVersion_isRefusedByName() {
    HydrionClient client = start("primary").client();
    script(client, "TABLE.CREATE t SCHEMA 1 n I64");
    byte[] definition = TableLog.definition(new TableLog.Definition(SCHEMA));
    definition[3] = 3;
    for (String mode : List.of("NEW", "REPLACE", "APPEND")) {
      assertThat(apply(client, mode, definition)).startsWith("-ERR " + refusal("table"));
    }
    byte[] rows = TableLog.insertion(new Rows(SCHEMA));
    assertThat(rows).startsWith(1, 0, 0, 0);
    rows[0] = 3;
    assertThat(apply(client, "APPEND", rows)).startsWith("-ERR " + refusal("table rows"));
  }

  @Test
  void loggedChange_ofANewerVersion_isNotSkippedByAofLoadFailing() throws IOException {
    start("primary", "appendonly yes").close();
    Path log;
    try (Stream<Path> files = Files.list(directory.resolve("primary/appendonlydir"))) {
      log = files.filter(file -> file.toString().contains("incr")).findAny().orElseThrow();
    }
    String change = "*4\r\n$11\r\nTABLE.APPLY\r\n$1\r\nt\r\n$3\r\nNEW\r\n$4\r\nHYL\3\r\n";
    Files.write(log, Bytes.of(change), StandardOpenOption.APPEND);
    assertThatThrownBy(() -> start("primary", "appendonly yes", "aof-load-failing yes"))
        .hasStackTraceContaining(refusal("table"));
  }

  @Test
  void numericOfVersion1_becomesTheDecimalThatItShowed() {
    // Version 1 stored a NUMERIC like an F64, with the type id 12 instead of 5.
    Schema doubles = Schema.builder().nullable("n", Type.F64).build();
    byte[] definition = TableLog.definition(new TableLog.Definition(doubles));
    definition[Bytes.string(definition).indexOf("n\5") + 1] = 12;
    Rows rows = new Rows(doubles).add(0.1).add(1e20).add(Double.NaN).add(new Object[] {null});
    Hydrion server = start("primary", "appendonly yes");
    assertThat(apply(server.client(), "NEW", definition)).isEqualTo("OK");
    assertThat(apply(server.client(), "APPEND", TableLog.insertion(rows))).isEqualTo("OK");
    script(server.client(), "TABLE.INSERT t ROWS 1 0.30");
    server.close();

    String query =
        "TABLE.QUERY 1 t => [[n], [NUMERIC], [[0.1], [100000000000000000000], [NaN], [null],"
            + " [0.30]]]";
    script(start("primary", "appendonly yes").client(), query + "; DEBUG RELOAD; " + query);
  }

  @Test
  void onlyNewTypes_needVersion2() {
    for (Type type : List.of(Type.NUMERIC, Type.decimal(19, 0), Type.I16, Type.decimal(18, 0))) {
      Schema schema = Schema.builder().column("n", type).build();
      int version = type.kind() == Type.Kind.DECIMAL ? 1 : 2;
      assertThat(TableLog.definition(new TableLog.Definition(schema)))
          .startsWith('H', 'Y', 'L', version);
      assertThat(TableLog.insertion(new Rows(schema))).startsWith(version, 0, 0, 0);
    }
  }

  @Test
  void tableString_isConvertedOnRequest_unlessItIsIncomplete() {
    Hydrion server = start("primary", "appendonly yes");
    HydrionClient client = server.client();
    Rows rows = new Rows(SCHEMA);
    rows.column(0).appendValue(7L);
    String whole =
        sealed(TableLog.definition(new TableLog.Definition(SCHEMA)))
            + sealed(TableLog.insertion(rows));
    String cut = whole.substring(0, whole.length() - 1);
    CommandTest.run(client, "SET", "cut", cut);
    CommandTest.run(client, "SET", "t", whole, "EX", "100");

    assertThat(String.valueOf(run(client, "TABLE.OPTIMIZE cut"))).contains("is incomplete");
    check(client, "STRLEN cut", (long) cut.length());
    assertThat(String.valueOf(run(client, "TABLE.INFO t"))).contains("with TABLE.OPTIMIZE");
    check(client, "TABLE.OPTIMIZE t", "OK");
    server.close();

    client = start("primary", "appendonly yes").client();
    assertThat(String.valueOf(run(client, "TABLE.QUERY 1 t"))).endsWith("[[7]]]");
    check(client, "TTL t", 100L);
  }

  private static String sealed(byte[] part) {
    byte[] framed = new byte[Integer.BYTES + part.length + 20];
    Bytes.putInt(framed, 0, part.length);
    System.arraycopy(part, 0, framed, Integer.BYTES, part.length);
    return Bytes.string(framed);
  }

  @Test
  void packedIntegers_ofANewerVersion_areRefusedByName() {
    for (Codec codec : List.of(Codec.PACK, Codec.DELTA)) {
      byte[] bytes = {-2, -1, -1, -1};
      assertThatThrownBy(() -> codec.decode(bytes, 1024, Budget.NONE, () -> {}))
          .hasMessageStartingWith(refusal("packed integers"));
    }
  }
}
