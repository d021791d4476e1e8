package io.hydrion.module.table.format;

import dev.hardwood.internal.encoding.DeltaBinaryPackedDecoder;
import dev.hardwood.internal.encoding.RleBitPackingHybridDecoder;
import dev.hardwood.internal.encoding.simd.VectorSupport;
import dev.hardwood.internal.metadata.DataPageHeaderV2;
import dev.hardwood.internal.metadata.PageHeader;
import dev.hardwood.internal.thrift.PageHeaderReader;
import dev.hardwood.metadata.ColumnChunk;
import dev.hardwood.metadata.CompressionCodec;
import dev.hardwood.metadata.Encoding;
import dev.hardwood.metadata.PhysicalType;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** Reads one column of a Parquet row group, a page at a time. */
final class ParquetChunk implements RowAssembler.Values {
  /**
   * The number of bytes first read for a Parquet page header. This suffices unless the page's
   * statistics contain long strings.
   */
  private static final int HEADER_USUAL = 4 << 10;

  private static final int HEADER_MAX = 16 << 20;

  /**
   * The logger on which Hardwood, the Parquet library, would report running without SIMD. This
   * strong reference keeps its raised log level from being lost to garbage collection.
   */
  private static final Logger SIMD_LOG = Logger.getLogger(VectorSupport.class.getName());

  static {
    SIMD_LOG.setLevel(Level.WARNING);
  }

  private final ByteSource source;
  private final ParquetColumn column;
  private final CompressionCodec codec;
  private final Budget chunkMemory;
  private final Budget pageMemory;
  private final Runnable check;
  private final Scratch scratch;
  private long position;

  /** The number of rows in the Parquet pages not yet read. */
  private int rowsLeft;

  private @Nullable Vector dictionary;

  /**
   * The current Parquet page: its definition levels (0 for NULL), its non-NULL values, and its
   * dictionary codes, if any.
   */
  private int @Nullable [] levels;

  private Vector values;
  private int @Nullable [] codes;
  private int pageRows;
  private int nextRow;
  private int nextValue;

  ParquetChunk(
      ByteSource source,
      ParquetColumn column,
      ColumnChunk chunk,
      int rows,
      Budget memory,
      Scratch scratch,
      Runnable check) {
    TableException.checkFormat(
        chunk.metaData().numValues() == rows && chunk.metaData().type() == column.physicalType(),
        "a Parquet column does not match its row group");
    this.source = source;
    this.column = column;
    this.check = check;
    this.scratch = scratch;
    codec = chunk.metaData().codec();
    position = chunk.chunkStartOffset();
    rowsLeft = rows;
    chunkMemory = memory;
    pageMemory = memory.child();
    values = new ColumnBuilder(column.storedType(), memory).view();
  }

  @Override
  public void read(int start, int n, ColumnBuilder to) {
    ParquetReader.guarded(() -> readRows(n, to));
  }

  private ColumnBuilder readRows(int n, ColumnBuilder to) throws IOException {
    for (int left = n; left > 0; ) {
      while (nextRow == pageRows) {
        readPage();
      }
      int count = Math.min(Math.min(left, pageRows - nextRow), Scratch.ROWS);
      Scratch.Mark mark = scratch.mark();
      column.append(values, nextEntries(count), count, to, scratch);
      scratch.release(mark);
      left -= count;
    }
    return to;
  }

  /** Returns the value index for each of the page's next rows, or -1 for NULL. */
  private int[] nextEntries(int count) {
    int[] entries = scratch.ints();
    int size = values.size();
    int next = nextValue;
    for (int i = 0; i < count; i++) {
      if (levels != null && levels[nextRow + i] == 0) {
        entries[i] = -1;
      } else {
        entries[i] = Objects.checkIndex(codes == null ? next : codes[next], size);
        next++;
      }
    }
    nextValue = next;
    nextRow += count;
    return entries;
  }

  // ---- pages

  private void readPage() throws IOException {
    check.run();
    pageMemory.releaseAll();
    PageHeader header;
    try {
      header = readHeader(HEADER_USUAL);
    } catch (EOFException e) {
      header = readHeader(HEADER_MAX);
    }
    ByteBuffer page = source.read(position, header.compressedPageSize());
    position += page.capacity();
    if (header.crc() != null) {
      CRC32 crc = new CRC32();
      crc.update(page.duplicate());
      TableException.checkFormat(
          header.crc() == (int) crc.getValue(), "a Parquet page has a wrong checksum");
    }
    int size = header.uncompressedPageSize();
    switch (header.type()) {
      case DICTIONARY_PAGE -> {
        require(dictionary == null);
        int count = header.dictionaryPageHeader().numValues();
        dictionary = plain(decompress(page, size), count, chunkMemory);
      }
      case DATA_PAGE -> {
        ByteBuffer data = decompress(page, size);
        require(
            !column.isNullable()
                || header.dataPageHeader().definitionLevelEncoding() == Encoding.RLE);
        ByteBuffer levelBytes = take(data, column.isNullable() ? data.getInt() : 0);
        int count = startPage(header.dataPageHeader().numValues(), levelBytes);
        decode(header.dataPageHeader().encoding(), data, count);
      }
      case DATA_PAGE_V2 -> {
        DataPageHeaderV2 of = header.dataPageHeaderV2();
        page.position(of.repetitionLevelsByteLength());
        int count = startPage(of.numValues(), take(page, of.definitionLevelsByteLength()));
        boolean isCompressed = of.isCompressed() && page.hasRemaining();
        decode(
            of.encoding(), isCompressed ? decompress(page, size - page.position()) : page, count);
      }
      case INDEX_PAGE -> {}
    }
  }

  private PageHeader readHeader(int lengthMax) throws IOException {
    ByteBuffer bytes = source.read(position, Math.min(lengthMax, source.length() - position));
    ThriftReader in = new ThriftReader(bytes, pageMemory);
    PageHeader header = PageHeaderReader.read(in);
    position += in.getBytesRead();
    return header;
  }

  private ByteBuffer decompress(ByteBuffer page, int size) {
    Compression compression =
        switch (codec) {
          case UNCOMPRESSED -> null;
          case SNAPPY -> Compression.SNAPPY;
          case GZIP -> Compression.GZIP;
          case ZSTD -> Compression.ZSTD;
          case BROTLI -> Compression.BROTLI;
          case LZ4_RAW -> Compression.LZ4_RAW;
          case LZ4, LZO ->
              throw TableException.invalid("Parquet's old codec %s is not supported", codec);
        };
    return compression == null
        ? page
        : ByteBuffer.wrap(compression.decompress(page, size, pageMemory, check))
            .order(ByteOrder.LITTLE_ENDIAN);
  }

  /**
   * Starts a data page by decoding its definition levels, and returns the number of non-NULL
   * values.
   */
  private int startPage(int rows, ByteBuffer levelBytes) throws IOException {
    require(rows >= 0 && rows <= rowsLeft);
    rowsLeft -= rows;
    pageRows = rows;
    nextRow = 0;
    nextValue = 0;
    levels = column.isNullable() ? runs(levelBytes, 1, rows) : null;
    return levels == null ? rows : (int) Arrays.stream(levels).filter(level -> level != 0).count();
  }

  // ---- encodings

  private void decode(Encoding encoding, ByteBuffer data, int count) throws IOException {
    codes = null;
    if (count == 0) {
      return;
    }
    ColumnBuilder to = new ColumnBuilder(column.storedType(), pageMemory);
    values =
        switch (encoding) {
          case PLAIN -> plain(data, count, pageMemory);
          case PLAIN_DICTIONARY, RLE_DICTIONARY -> {
            int bits = data.get();
            codes = runs(data, bits, count);
            yield Objects.requireNonNull(dictionary);
          }
          case RLE -> {
            require(column.physicalType() == PhysicalType.BOOLEAN);
            codes = runs(take(data, data.getInt()), 1, count);
            yield Vector.ofLongs(Type.BOOL, 2, new long[] {0, 1}, null);
          }
          case DELTA_BINARY_PACKED -> {
            require(to.type().isInteger());
            long[] numbers = deltas(data, count);
            if (to.type().equals(Type.I32)) { // 32-bit deltas wrap around on overflow
              Arrays.setAll(numbers, i -> (int) numbers[i]);
            }
            yield Vector.ofLongs(to.type(), count, numbers, null);
          }
          case DELTA_LENGTH_BYTE_ARRAY -> strings(null, data, count, to);
          case DELTA_BYTE_ARRAY -> strings(deltas(data, count), data, count, to);
          case BYTE_STREAM_SPLIT -> plain(interleave(data, count), count, pageMemory);
          default ->
              throw TableException.invalid("Parquet's encoding %s is not supported", encoding);
        };
  }

  private Vector plain(ByteBuffer data, int count, Budget memory) throws IOException {
    require(
        count >= 0
            && count <= 8L * data.remaining()
            && (long) count * column.width() <= data.remaining());
    ColumnBuilder to = new ColumnBuilder(column.storedType(), memory);
    switch (column.physicalType()) {
      case INT32 -> to.append(data.asIntBuffer(), 0, count);
      case INT64 -> to.append(data.asLongBuffer(), 0, count);
      case DOUBLE -> to.append(data.asDoubleBuffer(), 0, count);
      case FLOAT -> IntStream.range(0, count).forEach(i -> to.append((double) data.getFloat()));
      case BOOLEAN ->
          IntStream.range(0, count)
              .forEach(i -> to.append((data.get(data.position() + i / 8) >> (i % 8)) & 1L));
      case BYTE_ARRAY, INT96, FIXED_LEN_BYTE_ARRAY -> {
        boolean hasLengths = column.physicalType() == PhysicalType.BYTE_ARRAY;
        for (int i = 0; i < count; i++) {
          int length = hasLengths ? data.getInt() : column.width();
          require(length >= 0 && length <= data.remaining());
          to.append(data.array(), data.arrayOffset() + data.position(), length);
          data.position(data.position() + length);
        }
      }
    }
    return to.view();
  }

  /**
   * Decodes Parquet's delta string encodings, in which the lengths precede the data. With {@code
   * prefixes}, each string shares a prefix with the previous one.
   */
  private Vector strings(long @Nullable [] prefixes, ByteBuffer data, int count, ColumnBuilder to)
      throws IOException {
    require(to.type().equals(Type.BYTES));
    long[] lengths = deltas(data, count);
    pageMemory.reserve(data.remaining());
    ByteBuffer value = ByteBuffer.wrap(Heap.newBytes(data.remaining())).limit(0);
    long total = 0;
    for (int i = 0; i < count; i++) {
      int prefix = prefixes == null ? 0 : (int) prefixes[i];
      value.position(prefix).limit(value.capacity()).put(take(data, (int) lengths[i])).flip();
      total += value.limit();
      TableException.checkFormat(total <= Compression.BYTES_MAX, "a Parquet page exceeds 1 GiB");
      to.append(value.array(), 0, value.limit());
    }
    return to.view();
  }

  private ByteBuffer interleave(ByteBuffer data, int count) throws IOException {
    int width = column.width();
    require(width > 0 && (long) width * count == data.remaining());
    pageMemory.reserve(data.remaining());
    byte[] plain = Heap.newBytes(data.remaining());
    for (int stream = 0; stream < width; stream++) {
      for (int i = 0; i < count; i++) {
        plain[i * width + stream] = data.get();
      }
    }
    return ByteBuffer.wrap(plain).order(ByteOrder.LITTLE_ENDIAN);
  }

  private int[] runs(ByteBuffer data, int bits, int count) throws IOException {
    require(count == 0 || bits == 0 || data.hasRemaining());
    pageMemory.reserve((long) Integer.BYTES * count);
    int[] numbers = Heap.allocate((long) Integer.BYTES * count, () -> new int[count]);
    int start = data.arrayOffset() + data.position();
    new RleBitPackingHybridDecoder(data.array(), start, data.remaining(), bits)
        .readInts(numbers, 0, count);
    return numbers;
  }

  private long[] deltas(ByteBuffer data, int count) throws IOException {
    // Validate the block size and miniblock count first, because the Parquet library (Hardwood)
    // allocates memory based on them.
    ThriftReader header = new ThriftReader(data, pageMemory);
    long blockSize = header.readVarint();
    long miniblocks = header.readVarint();
    require(miniblocks > 0 && miniblocks <= blockSize && blockSize <= 1 << 16);
    pageMemory.reserve((long) Long.BYTES * count);
    long[] numbers = Heap.allocate((long) Long.BYTES * count, () -> new long[count]);
    var decoder = new DeltaBinaryPackedDecoder(data.array(), data.arrayOffset() + data.position());
    decoder.readLongs(numbers, null, 0);
    data.position(decoder.getPos() - data.arrayOffset());
    return numbers;
  }

  private static ByteBuffer take(ByteBuffer data, int length) {
    ByteBuffer part = data.slice(data.position(), length);
    data.position(data.position() + length);
    return part;
  }

  private static void require(boolean isValid) throws IOException {
    if (!isValid) {
      throw new IOException("invalid page");
    }
  }
}
