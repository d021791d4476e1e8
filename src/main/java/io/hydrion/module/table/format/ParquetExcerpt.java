package io.hydrion.module.table.format;

import dev.hardwood.metadata.ColumnChunk;
import dev.hardwood.metadata.ColumnMetaData;
import dev.hardwood.metadata.RowGroup;
import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Writes some row groups of a Parquet file as a file of their own. Their pages and the schema are
 * copied as they are. The numbers of the fields are those of parquet.thrift.
 */
final class ParquetExcerpt {
  // The types of Thrift's compact protocol.
  private static final int I32 = 5;
  private static final int I64 = 6;
  private static final int BINARY = 8;
  private static final int LIST = 9;
  private static final int STRUCT = 12;

  /** Physical types and codecs, in the order of their numbers. */
  private static final List<String> TYPES =
      List.of("BOOLEAN INT32 INT64 INT96 FLOAT DOUBLE BYTE_ARRAY FIXED_LEN_BYTE_ARRAY".split(" "));

  private static final List<String> CODECS =
      List.of("UNCOMPRESSED SNAPPY GZIP LZO BROTLI LZ4 ZSTD LZ4_RAW".split(" "));

  /** Early writers left the header of a dictionary page out of the size of its chunk. */
  private static final int UNCOUNTED_BYTES_MAX = 100;

  private static final int SCHEMA_FIELD = 2;

  private final ByteSource source;
  private final ByteArrayOutputStream footer = new ByteArrayOutputStream();
  private final List<ByteSource> parts = new ArrayList<>();
  private long position = ParquetReader.MAGIC.length();

  private ParquetExcerpt(ByteSource source) {
    this.source = source;
  }

  /** Returns the bytes of the list of schema elements in a file's footer. */
  static byte[] schema(ByteBuffer footer) throws IOException {
    ThriftReader in = new ThriftReader(footer, Budget.NONE);
    while (true) {
      var field = Objects.requireNonNull(in.readFieldHeader());
      int start = in.getBytesRead();
      in.skipField(field.type());
      if (field.fieldId() == SCHEMA_FIELD) {
        return Bytes.copy(footer.array(), footer.arrayOffset() + start, in.getBytesRead() - start);
      }
    }
  }

  /** Returns the number of bytes that a row group's pages take in an excerpt. */
  static long bytes(RowGroup group) {
    return group.columns().stream()
        .mapToLong(chunk -> Math.clamp(chunk.metaData().totalCompressedSize(), 0, 1L << 40))
        .map(size -> size + UNCOUNTED_BYTES_MAX)
        .sum();
  }

  static List<ByteSource> of(ByteSource source, byte[] schema, List<RowGroup> groups) {
    return new ParquetExcerpt(source).write(schema, groups);
  }

  private List<ByteSource> write(byte[] schema, List<RowGroup> groups) {
    number(1, I32, 1); // version
    field(1, LIST);
    footer.writeBytes(schema);
    number(1, I64, groups.stream().mapToLong(RowGroup::numRows).sum());
    list(1, STRUCT, groups.size());
    for (RowGroup group : groups) {
      list(1, STRUCT, group.columns().size());
      group.columns().forEach(this::write);
      number(1, I64, group.totalByteSize());
      number(1, I64, group.numRows());
      endStruct();
    }
    endStruct();
    byte[] magic = Bytes.of(ParquetReader.MAGIC);
    footer.writeBytes(
        ByteBuffer.allocate(Integer.BYTES)
            .order(ByteOrder.LITTLE_ENDIAN)
            .putInt(footer.size())
            .array());
    footer.writeBytes(magic);
    parts.addFirst(ByteSource.of(magic));
    parts.add(ByteSource.of(footer.toByteArray()));
    return parts;
  }

  private void write(ColumnChunk chunk) {
    ColumnMetaData of = chunk.metaData();
    long start = Math.clamp(chunk.chunkStartOffset(), 0, source.length());
    int length =
        (int)
            Math.clamp(of.totalCompressedSize() + UNCOUNTED_BYTES_MAX, 0, source.length() - start);
    number(2, I64, position); // file_offset
    field(1, STRUCT); // meta_data
    number(1, I32, TYPES.indexOf(of.type().name()));
    list(1, I32, 0); // encodings, which each page names again
    list(1, BINARY, 0); // path_in_schema, which follows from the order
    number(1, I32, CODECS.indexOf(of.codec().name()));
    number(1, I64, of.numValues());
    number(1, I64, of.totalUncompressedSize());
    number(1, I64, of.totalCompressedSize());
    number(2, I64, position); // data_page_offset
    endStruct();
    endStruct();
    parts.add(source.slice(start, length));
    position += length;
  }

  /** Begins a field, whose number is {@code step} higher than that of the one before. */
  private void field(int step, int type) {
    footer.write((step << 4) | type);
  }

  private void number(int step, int type, long value) {
    field(step, type);
    varint((value << 1) ^ (value >> 63));
  }

  private void list(int step, int elementType, int size) {
    field(step, LIST);
    footer.write(0xf0 | elementType);
    varint(size);
  }

  private void endStruct() {
    footer.write(0);
  }

  private void varint(long value) {
    long rest = value;
    for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
      footer.write((int) rest | 0x80);
    }
    footer.write((int) rest);
  }
}
