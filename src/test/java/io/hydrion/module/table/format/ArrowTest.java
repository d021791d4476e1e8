package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableTest;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.apache.arrow.memory.ArrowBuf;
import org.apache.arrow.memory.BufferAllocator;
import org.apache.arrow.memory.RootAllocator;
import org.apache.arrow.vector.BigIntVector;
import org.apache.arrow.vector.DecimalVector;
import org.apache.arrow.vector.FieldVector;
import org.apache.arrow.vector.LargeVarCharVector;
import org.apache.arrow.vector.SmallIntVector;
import org.apache.arrow.vector.TimeSecVector;
import org.apache.arrow.vector.TimeStampNanoVector;
import org.apache.arrow.vector.UInt4Vector;
import org.apache.arrow.vector.UInt8Vector;
import org.apache.arrow.vector.VarCharVector;
import org.apache.arrow.vector.VectorSchemaRoot;
import org.apache.arrow.vector.ViewVarCharVector;
import org.apache.arrow.vector.complex.ListVector;
import org.apache.arrow.vector.complex.impl.UnionListWriter;
import org.apache.arrow.vector.compression.CompressionCodec;
import org.apache.arrow.vector.compression.CompressionUtil.CodecType;
import org.apache.arrow.vector.compression.NoCompressionCodec;
import org.apache.arrow.vector.dictionary.Dictionary;
import org.apache.arrow.vector.dictionary.DictionaryEncoder;
import org.apache.arrow.vector.dictionary.DictionaryProvider.MapDictionaryProvider;
import org.apache.arrow.vector.ipc.ArrowFileWriter;
import org.apache.arrow.vector.ipc.ArrowStreamReader;
import org.apache.arrow.vector.ipc.ArrowStreamWriter;
import org.apache.arrow.vector.ipc.WriteChannel;
import org.apache.arrow.vector.ipc.message.ArrowFieldNode;
import org.apache.arrow.vector.ipc.message.ArrowRecordBatch;
import org.apache.arrow.vector.ipc.message.IpcOption;
import org.apache.arrow.vector.ipc.message.MessageSerializer;
import org.apache.arrow.vector.types.pojo.ArrowType;
import org.apache.arrow.vector.types.pojo.DictionaryEncoding;
import org.apache.arrow.vector.types.pojo.Field;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests compatibility with the Arrow streams that the official Arrow library reads and writes. */
class ArrowTest {
  static byte[] write(Table table) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ArrowWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), out);
    return out.toByteArray();
  }

  private static List<List<Object>> read(byte[] stream, Schema schema) throws IOException {
    return TableTest.all(schema, to -> TestFiles.open(stream).read(schema, to));
  }

  static Table random(long seed, int rows) {
    Schema.Builder schema = Schema.builder();
    for (Type type : RandomTables.TYPES) {
      schema.nullable("c" + type.kind(), type);
    }
    Table table = Table.empty(schema.build());
    table = new RandomTables(new Random(seed)).fill(table, new ArrayList<>(), rows);
    return table;
  }

  @Test
  void ownStream_isReadBack() throws IOException {
    long seed = TestSeed.get();
    for (int rows : new int[] {0, 1, 70_000}) {
      Table table = random(seed, rows);
      assertThat(read(write(table), table.schema()))
          .as("seed %d", seed)
          .isEqualTo(TableTest.all(table));
    }
    Table table = random(seed, 5);
    Schema seen = TestFiles.open(write(table)).schema();
    assertThat(seen).isEqualTo(table.schema());
  }

  @Test
  void ownStream_isReadByArrow() throws IOException {
    Schema schema =
        Schema.builder()
            .nullable("i", Type.I32)
            .nullable("d", Type.decimal(9, 2))
            .nullable("t", Type.TEXT)
            .nullable("day", Type.DATE)
            .nullable("b", Type.BOOL)
            .nullable("f", Type.F32)
            .build();
    Table table = Table.empty(schema);
    table =
        table.with(
            new Rows(schema)
                .addTexts(
                    Bytes.of("-7"),
                    Bytes.of("-1.50"),
                    Bytes.utf8("grün"),
                    Bytes.of("2026-12-18"),
                    Bytes.of("true"),
                    Bytes.of("0.5"))
                .add(null, null, null, null, null, null));
    try (BufferAllocator allocator = new RootAllocator();
        ArrowStreamReader reader =
            new ArrowStreamReader(new ByteArrayInputStream(write(table)), allocator)) {
      assertThat(reader.loadNextBatch()).isTrue();
      VectorSchemaRoot root = reader.getVectorSchemaRoot();
      assertThat(root.getSchema().toString())
          .isEqualTo(
              "Schema<i: Int(32, true), d: Decimal(9, 2, 128), t: Utf8, day: Date(DAY),"
                  + " b: Bool, f: FloatingPoint(SINGLE)>");
      List<String> first = new ArrayList<>();
      for (FieldVector column : root.getFieldVectors()) {
        first.add(column.getObject(0).toString());
        assertThat(column.getObject(1)).isNull();
      }
      assertThat(first).containsExactly("-7", "-1.50", "grün", "20805", "true", "0.5");
      assertThat(reader.loadNextBatch()).isFalse();
    }
  }

  /** Returns a two-row Arrow stream with column layouts that our own writer does not produce. */
  static byte[] streamOfArrow() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        SmallIntVector small = new SmallIntVector("small", allocator);
        UInt4Vector unsigned = new UInt4Vector("unsigned", allocator);
        TimeStampNanoVector time = new TimeStampNanoVector("time", allocator);
        LargeVarCharVector large = new LargeVarCharVector("large", allocator);
        ViewVarCharVector view = new ViewVarCharVector("view", allocator);
        VarCharVector words = new VarCharVector("word", allocator);
        VarCharVector dictionary = new VarCharVector("dictionary", allocator)) {
      small.setSafe(0, -3);
      unsigned.setSafe(0, -1);
      time.setSafe(0, 1_500);
      large.setSafe(0, Bytes.of("large"));
      view.setSafe(0, Bytes.of("longer than twelve bytes"));
      view.setSafe(1, Bytes.of("short"));
      words.setSafe(0, Bytes.of("two"));
      words.setSafe(1, Bytes.of("one"));
      dictionary.setSafe(0, Bytes.of("one"));
      dictionary.setSafe(1, Bytes.of("two"));
      dictionary.setValueCount(2);
      List<FieldVector> columns = new ArrayList<>(List.of(small, unsigned, time, large, view));
      columns.forEach(column -> column.setValueCount(2));
      words.setValueCount(2);
      Dictionary known = new Dictionary(dictionary, new DictionaryEncoding(4, false, null));
      try (FieldVector encoded = (FieldVector) DictionaryEncoder.encode(words, known)) {
        columns.add(encoded);
        VectorSchemaRoot root = new VectorSchemaRoot(columns);
        root.setRowCount(2);
        try (ArrowStreamWriter writer =
            new ArrowStreamWriter(root, new MapDictionaryProvider(known), out)) {
          writer.writeBatch();
        }
      }
    }
    return out.toByteArray();
  }

  @Test
  void streamOfArrow_isRead() throws IOException {
    byte[] stream = streamOfArrow();
    List<List<Object>> rows = read(stream, TestFiles.open(stream).schema());
    assertThat(rows.get(0))
        .containsExactly(-3L, 4294967295L, 1L, "large", "longer than twelve bytes", "two");
    assertThat(rows.get(1)).containsExactly(null, null, null, null, "short", "one");
  }

  @Test
  void wideNumbers_getATypeThatKeepsThem() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        UInt8Vector unsigned = new UInt8Vector("u", allocator);
        DecimalVector decimal = new DecimalVector("d", allocator, 38, 18)) {
      unsigned.setSafe(0, -1);
      decimal.setSafe(0, new BigDecimal("-123.25").setScale(18));
      VectorSchemaRoot root = VectorSchemaRoot.of(unsigned, decimal);
      root.setRowCount(2);
      try (ArrowStreamWriter writer = new ArrowStreamWriter(root, null, out)) {
        writer.writeBatch();
      }
    }
    assertThat(TestFiles.csv(TestFiles.open(out.toByteArray())))
        .isEqualTo("u,d\n18446744073709551615,-123.250000000000000000\n,\n");
  }

  @Test
  void numerics_areWrittenAsDecimalsThatHoldThemAll() throws IOException {
    Schema schema =
        Schema.builder()
            .nullable("n", Type.NUMERIC)
            .column("wide", Type.NUMERIC)
            .column("s", Type.I16)
            .build();
    String wide = "-" + "9".repeat(75);
    Rows rows =
        new Rows(schema)
            .addTexts(null, Bytes.of(wide), Bytes.of("-32768"))
            .addTexts(Bytes.of("-1.5"), Bytes.of("0.5"), Bytes.of("1"))
            .addTexts(Bytes.of("0.125"), Bytes.of("0"), Bytes.of("2"));
    try (BufferAllocator allocator = new RootAllocator();
        ArrowStreamReader in =
            new ArrowStreamReader(new ByteArrayInputStream(written(rows)), allocator)) {
      in.loadNextBatch();
      assertThat(in.getVectorSchemaRoot().contentToTSVString().lines())
          .containsExactly(
              "n\twide\ts", "null\t" + wide + ".0\t-32768", "-1.500\t0.5\t1", "0.125\t0.0\t2");
    }
    rows.addTexts(Bytes.of("1"), Bytes.of("0.25"), Bytes.of("3"));
    assertThatThrownBy(() -> written(rows)).hasMessageContaining("more than Arrow's 76 digits");
  }

  private static byte[] written(Rows rows) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ArrowWriter.write(
        CpuEngine.execute(
            new Plan.Scan("t", Table.empty(rows.schema()).with(rows)), Query.unlimited()),
        out);
    return out.toByteArray();
  }

  @Test
  void nestedColumnsAndTimes_areText() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        ListVector lists = ListVector.empty("l", allocator);
        TimeSecVector times = new TimeSecVector("t", allocator)) {
      UnionListWriter list = lists.getWriter();
      list.startList();
      list.struct().start();
      list.struct().integer("a").writeInt(7);
      list.struct().end();
      list.endList();
      times.setSafe(1, 3601);
      VectorSchemaRoot root = VectorSchemaRoot.of(lists, times);
      root.setRowCount(2);
      try (ArrowStreamWriter writer = new ArrowStreamWriter(root, null, out)) {
        writer.writeBatch();
      }
    }
    assertThat(read(out.toByteArray(), TestFiles.open(out.toByteArray()).schema()))
        .containsExactly(Arrays.asList("[{\"a\":7}]", null), Arrays.asList(null, "01:00:01"));
  }

  /** Returns an Arrow file of two batches, each with dictionary-encoded and plain text columns. */
  private static byte[] fileOfArrow(CodecType type) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        ArrowStreamReader in =
            new ArrowStreamReader(new ByteArrayInputStream(streamOfArrow()), allocator)) {
      in.loadNextBatch();
      try (ArrowFileWriter writer =
          new ArrowFileWriter(
              in.getVectorSchemaRoot(),
              in,
              Channels.newChannel(out),
              null,
              IpcOption.DEFAULT,
              new Codecs(),
              type)) {
        writer.writeBatch();
        writer.writeBatch();
      }
    }
    return out.toByteArray();
  }

  private static final class Codecs implements CompressionCodec.Factory {
    @Override
    public CompressionCodec createCodec(CodecType type, int level) {
      return createCodec(type);
    }

    @Override
    public CompressionCodec createCodec(CodecType type) {
      if (type == CodecType.NO_COMPRESSION) {
        return NoCompressionCodec.INSTANCE;
      }
      return new CompressionCodec() {
        @Override
        public ArrowBuf compress(BufferAllocator allocator, ArrowBuf plain) {
          byte[] bytes = new byte[(int) plain.writerIndex()];
          plain.getBytes(0, bytes);
          plain.close();
          // Arrow writers skip compression when it gains nothing.
          boolean isKept = bytes.length == 1;
          byte[] packed =
              isKept ? bytes : (type == CodecType.ZSTD ? Codec.ZSTD : Codec.LZ4).encode(bytes);
          ArrowBuf buffer = allocator.buffer(Long.BYTES + (long) packed.length);
          buffer.writeLong(isKept ? -1 : bytes.length);
          buffer.writeBytes(packed);
          return buffer;
        }

        @Override
        public ArrowBuf decompress(BufferAllocator allocator, ArrowBuf packed) {
          throw new AssertionError();
        }

        @Override
        public CodecType getCodecType() {
          return type;
        }
      };
    }
  }

  @ParameterizedTest
  @EnumSource
  void fileOfArrow_isRead(CodecType codec) throws IOException {
    byte[] file = fileOfArrow(codec);
    Schema schema = TestFiles.open(file).schema();
    List<List<Object>> rows = read(streamOfArrow(), schema);
    assertThat(read(file, schema))
        .containsExactly(rows.get(0), rows.get(1), rows.get(0), rows.get(1));
    assertThatThrownBy(() -> read(Arrays.copyOf(file, file.length - 1), schema))
        .hasMessage("the Arrow file ends too early");
  }

  @Test
  void valuesOfOtherTypes_areConverted() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        BigIntVector numbers = new BigIntVector("n", allocator)) {
      numbers.setSafe(0, 1L << 40);
      numbers.setValueCount(1);
      VectorSchemaRoot root = new VectorSchemaRoot(List.of(numbers));
      try (ArrowStreamWriter writer = new ArrowStreamWriter(root, null, out)) {
        writer.writeBatch();
      }
    }
    Schema texts = Schema.builder().column("N", Type.TEXT).nullable("other", Type.I32).build();
    assertThat(read(out.toByteArray(), texts).getFirst()).containsExactly("1099511627776", null);
    Schema small = Schema.builder().column("n", Type.I32).build();
    assertThatThrownBy(() -> read(out.toByteArray(), small))
        .hasMessageContaining("out of range for I32");
  }

  @Test
  void millionsOfRowsThatTakeNoBytes_areRefused() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (BufferAllocator allocator = new RootAllocator();
        ArrowRecordBatch batch =
            new ArrowRecordBatch(
                1 << 24,
                List.of(new ArrowFieldNode(1 << 24, 0)),
                List.of(allocator.getEmpty(), allocator.getEmpty()))) {
      Field empty = Field.nullable("empty", new ArrowType.FixedSizeBinary(0));
      WriteChannel to = new WriteChannel(Channels.newChannel(out));
      MessageSerializer.serialize(
          to, new org.apache.arrow.vector.types.pojo.Schema(List.of(empty)));
      MessageSerializer.serialize(to, batch);
    }
    byte[] stream = out.toByteArray();
    Schema schema = TestFiles.open(stream).schema();
    assertThatThrownBy(() -> TestFiles.open(stream).read(schema, rows -> {}))
        .hasMessageContaining("rows without values");
  }

  @Test
  @Integration
  void damagedStream_isRefusedOrHarmless() throws IOException {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    List<byte[]> wholes = List.of(write(random(seed, 40)), fileOfArrow(CodecType.ZSTD));
    for (int i = 0; i < TestEffort.times(800); i++) {
      byte[] whole = wholes.get(i % 2);
      byte[] bytes = whole.clone();
      for (int flips = random.nextInt(3); flips >= 0; flips--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      try {
        read(bytes, TestFiles.open(whole).schema());
      } catch (TableException refused) {
        // Rejecting the damaged file is correct, whereas a NoMemoryException would be a bug.
      } catch (RuntimeException | OutOfMemoryError e) {
        throw new AssertionError("seed " + seed + ", change " + i, e);
      }
    }
  }

  @Test
  void columnsWithoutNulls_areEncodedOneRowGroupAtATime() throws IOException {
    Schema schema =
        Schema.builder()
            .column("a", Type.I64)
            .column("b", Type.I32)
            .column("c", Type.F64)
            .column("d", Type.TEXT)
            .build();
    Table table = Table.empty(schema);
    Rows rows = new Rows(schema);
    for (long i = 0; i <= RowGroup.ROWS; i++) {
      rows.add(i << 20, -i, i / 8.0, Bytes.utf8("é" + i % 1000));
    }
    table = table.with(rows);
    TableLog.Insertion insertion = new TableLog.Insertion(Query.unlimited());
    TestFiles.open(write(table)).read(schema, insertion::add);
    byte[] head = TableLog.definition(new TableLog.Definition(schema));
    byte[] part = insertion.finish().bytes();

    Table copy = TableLog.read(List.of(head, part), () -> {});
    assertThat(TableTest.all(copy)).isEqualTo(TableTest.all(table));
  }
}
