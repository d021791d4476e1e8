package io.hydrion.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.table.RandomTables;
import io.hydrion.table.RowGroup;
import io.hydrion.table.Schema;
import io.hydrion.table.Table;
import io.hydrion.table.TableTest;
import io.hydrion.table.cpu.CpuEngine;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.Type;
import io.hydrion.table.plan.Plan.Scan;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CsvTest {
  private static final Schema SCHEMA =
      Schema.builder().nullable("a", Type.I32).nullable("b", Type.TEXT).build();

  private static List<List<Object>> read(String csv) {
    return TableTest.all(
        SCHEMA, to -> CsvReader.read(Bytes.utf8(csv), SCHEMA, MemoryTracker.unlimited(), to));
  }

  private static List<Object> row(Object... values) {
    List<Object> row = new ArrayList<>();
    for (Object value : values) {
      row.add(value);
    }
    return row;
  }

  @Test
  void read_takesQuotesAndLineEndsOfAllKinds() {
    assertThat(read("b,a\r\n\"x \"\"y\"\", \r\nz\",1\r\n,2\n\"\",\nlast,3"))
        .containsExactly(row(1L, "x \"y\", \r\nz"), row(2L, null), row(null, ""), row(3L, "last"));
    assertThat(read("a\n1\n\n")).containsExactly(row(1L, null), row(null, null));
  }

  @Test
  void read_tellsTheLineOfAnError() {
    assertThatThrownBy(() -> read("a,b\n1,x\nz,y\n")).hasMessage("line 3: 'z' is not a valid I32");
    assertThatThrownBy(() -> read("a,b\n1\n")).hasMessage("line 2 has more or fewer than 2 fields");
    assertThatThrownBy(() -> read("a,b\n1,2,3\n")).hasMessageContaining("line 2 has more");
    assertThatThrownBy(() -> read("a,b\n1,\"2\n")).hasMessageContaining("not closed");
    assertThatThrownBy(() -> read("a,c\n")).hasMessage("there is no column 'c'");
  }

  @Test
  void written_isReadBack() throws IOException {
    long seed = System.nanoTime();
    Schema.Builder schema = Schema.builder();
    for (Type type : RandomTables.TYPES) {
      schema.nullable("c" + type.kind(), type);
    }
    Table table = Table.empty(schema.build());
    table = new RandomTables(new Random(seed)).fill(table, new ArrayList<>(), 3000);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CsvWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), out);
    Schema all = table.schema();
    assertThat(
            TableTest.all(
                all, to -> CsvReader.read(out.toByteArray(), all, MemoryTracker.unlimited(), to)))
        .as("seed %d", seed)
        .isEqualTo(TableTest.all(table));
  }

  @Test
  void read_skipsAByteOrderMark_andAcceptsAZeroFraction() {
    assertThat(read("\ufeffa,b\r\n-1.00,x\r\n")).containsExactly(row(-1L, "x"));
    assertThatThrownBy(() -> read("a\n1.50\n")).hasMessageContaining("not a valid I32");
  }

  @Test
  void read_startsEachRowGroupEmpty() {
    List<List<Object>> rows = read("a,b\n" + ",\n".repeat(RowGroup.ROWS) + "1,x\n");
    assertThat(rows).hasSize(RowGroup.ROWS + 1);
    assertThat(rows.getLast()).isEqualTo(row(1L, "x"));
  }
}
