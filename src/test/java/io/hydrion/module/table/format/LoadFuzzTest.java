package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/** Fuzzes TABLE.LOAD. Any input must yield either a readable table or an error reply. */
@Tag("fuzz")
class LoadFuzzTest {
  /** The memory limit for one load, far more than a fuzz input of a few kilobytes should need. */
  private static final long MEMORY_MAX = 64 << 20;

  private static final long NANOS_MAX = 10_000_000_000L;
  private static final Table TABLE = ArrowTest.random(1, 3);

  static Stream<byte[]> csvSeeds() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CsvWriter.write(CpuEngine.execute(new Scan("t", TABLE), Query.unlimited()), out);
    return Stream.of(
        out.toByteArray(),
        Bytes.utf8("\ufeffcTEXT,cI32\r\n\"a \"\"b\"\",\n\",-1.00\r\n,\r\n"),
        Bytes.of("Sales;\ncF64;cDATE;\n1.200,5;05.01.2026;\n;;\n"),
        Bytes.of("{\"cI32\": 1, \"cTEXT\": [{}]}\n{\"cF64\": null}\n"),
        Bytes.of("cDECIMAL,cF64,cTIMESTAMP\n1e2,-inf,2026-01-02T03:04:05.678+01:00\n"));
  }

  @MethodSource("csvSeeds")
  @FuzzTest(maxDuration = "10m")
  void csv(byte[] text) {
    loadAsItIs(text);
    Schema schema = TABLE.schema();
    load(schema, (query, to) -> TestFiles.open(text, query).read(schema, to::add));
  }

  static Stream<byte[]> arrowSeeds() throws IOException {
    return Stream.of(
        ArrowTest.write(TABLE), ArrowTest.write(ArrowTest.random(2, 1)), ArrowTest.streamOfArrow());
  }

  @MethodSource("arrowSeeds")
  @FuzzTest(maxDuration = "10m")
  void arrow(byte[] stream) {
    loadAsItIs(stream);
  }

  static Stream<byte[]> parquetSeeds() throws Exception {
    return Stream.of(
        ParquetTest.write(
            ParquetTest.ALL_TYPES + ", [{a: i}] AS l FROM range(20) t(i)",
            "COMPRESSION uncompressed"));
  }

  @MethodSource("parquetSeeds")
  @FuzzTest(maxDuration = "10m")
  void parquet(byte[] file) {
    loadAsItIs(file);
  }

  /** Loads the input into a new table, and into an existing table with different column types. */
  private static void loadAsItIs(byte[] stream) {
    Schema own;
    try {
      own = TestFiles.open(stream).schema();
    } catch (TableException refused) {
      return;
    }
    Schema.Builder other = Schema.builder();
    for (var column : own.columns()) {
      int type = Math.floorMod(column.name().hashCode(), RandomTables.TYPES.size());
      other.nullable(column.name(), RandomTables.TYPES.get(type));
    }
    for (Schema schema : List.of(own, other.build())) {
      load(schema, (query, to) -> TestFiles.open(stream, query).read(schema, to::add));
    }
  }

  private static void load(Schema schema, BiConsumer<Query, TableLog.Insertion> reader) {
    Query query = new Query(Runnable::run, 1, MEMORY_MAX, NANOS_MAX, Clock.system());
    TableLog.Insertion insertion = new TableLog.Insertion(query);
    try {
      reader.accept(query, insertion);
    } catch (TableException e) {
      return;
    }
    // Check that the logged form of the rows is readable, since replicas and restarts depend on it.
    byte[] head = TableLog.definition(new TableLog.Definition(schema));
    Table table = TableLog.read(List.of(head, insertion.finish().bytes()), query::check);
    assertThat(table.nextRow()).isEqualTo(insertion.rows());
  }
}
