package io.hydrion.module.table.format;

import dev.hardwood.internal.encoding.DeltaBinaryPackedDecoder;
import dev.hardwood.internal.metadata.DataPageHeader;
import dev.hardwood.internal.metadata.DataPageHeaderV2;
import dev.hardwood.internal.metadata.PageHeader;
import dev.hardwood.internal.thrift.PageHeaderReader;
import dev.hardwood.metadata.ColumnChunk;
import dev.hardwood.metadata.CompressionCodec;
import dev.hardwood.metadata.Encoding;
import dev.hardwood.metadata.PhysicalType;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * Reads one column of a Parquet row group, a page at a time. The common encodings are decoded in
 * batches that stay in the CPU's cache.
 */
final class ParquetChunk implements RowAssembler.Values {
  /**
   * The number of bytes first read for a Parquet page header. This suffices unless the page's
   * statistics contain long strings.
   */
  private static final int HEADER_USUAL = 4 << 10;

  private static final int HEADER_MAX = 16 << 20;

  /** The number of PLAIN strings that are copied together. */
  private static final int STRINGS_MAX = 256;

  private final ByteSource source;
  private final ParquetColumn column;
  private final CompressionCodec codec;
  private final Budget chunkMemory;
  private final Budget pageMemory;
  private final PooledArrays pageArrays;
  private long position;

  /**
   * The number of entries in the pages not yet read. An entry is a value or a NULL, and in a nested
   * column also an empty list.
   */
  private long entriesLeft;

  private @Nullable Vector dictionary;

  /** The current page's definition levels, or null if all its entries are values. */
  private int @Nullable [] definitions;

  /** Its repetition levels, or null if the column is in no list. */
  private int @Nullable [] repetitions;

  /** Its codes that are not decoded yet, or null if it has none. */
  private @Nullable ParquetRuns runs;

  /** Its values that are not decoded yet, if they are PLAIN. */
  private @Nullable ByteBuffer plainData;

  /** The dictionary for the codes, a batch of PLAIN values, or else all values of the page. */
  private Vector values;

  private int[] codes = {};
  private final ColumnBuilder batch;

  /** Where some PLAIN strings begin, and their lengths. */
  private int[] starts = {};

  private int[] lengths = {};

  /** Whether the values are those of the table's type as they are. */
  private boolean isUnchanged;

  private int pageEntries;
  private int nextEntry;
  private int nextValue;

  ParquetChunk(ByteSource source, ParquetColumn column, ColumnChunk chunk, Budget memory) {
    this.source = source;
    this.column = column;
    codec = chunk.metaData().codec();
    position = chunk.chunkStartOffset();
    entriesLeft = chunk.metaData().numValues();
    chunkMemory = memory;
    pageMemory = memory.child();
    pageArrays = new PooledArrays(memory);
    batch = new ColumnBuilder(column.storedType(), memory);
    values = batch.view();
  }

  /** Gives back the arrays of the last page. */
  void close() {
    pageArrays.releaseAll();
  }

  // ---- a flat column

  @Override
  public void read(int start, int n, ColumnBuilder to) {
    ParquetReader.guarded(() -> readRows(n, to));
  }

  private ColumnBuilder readRows(int n, ColumnBuilder to) throws IOException {
    Scratch scratch = new Scratch();
    to.reserve(n);
    for (int left = n; left > 0; ) {
      require(hasNext());
      int count = Math.min(Math.min(left, pageEntries - nextEntry), Scratch.ROWS);
      decodeNext(count);
      if (isUnchanged && definitions == null && runs == null) {
        appendRange(count, to);
      } else {
        Scratch.Mark mark = scratch.mark();
        int[] indexes = scratch.ints();
        nextIndexes(indexes, 0, count);
        if (isUnchanged) {
          to.append(values.gather(indexes, count, definitions != null, scratch));
        } else {
          IntStream.range(0, count).forEach(i -> column.append(values, indexes[i], to));
        }
        scratch.release(mark);
      }
      left -= count;
    }
    return to;
  }

  private void appendRange(int count, ColumnBuilder to) {
    if (to.type().isString()) {
      StringPool pool = values.pool();
      to.append(ByteBuffer.wrap(pool.bytes()), IntBuffer.wrap(pool.offsets()), nextValue, count);
    } else {
      to.append(values, nextValue, count);
    }
    nextValue += count;
    nextEntry += count;
  }

  @Override
  public @Nullable Vector readCoded(int start, int n, ColumnBuilder to, IntFunction<int[]> arrays) {
    Vector coded = ParquetReader.guarded(() -> readCodes(n, arrays));
    if (coded.size() == n) {
      return coded;
    } else if (coded.size() > 0) {
      to.append(coded);
    }
    read(start, n - coded.size(), to);
    return null;
  }

  /** Reads up to {@code n} rows, for as long as they are strings from a small dictionary. */
  private Vector readCodes(int n, IntFunction<int[]> arrays) throws IOException {
    boolean isString = column.type().isString();
    int[] indexes = {};
    int size = 0;
    StringPool pool = StringPool.EMPTY;
    boolean hasNulls = false;
    while (isString
        && size < n
        && hasNext()
        && isUnchanged
        && runs != null
        && values.size() <= RowGroup.ROWS) {
      indexes = size == 0 ? arrays.apply(n) : indexes;
      int count = Math.min(Math.min(n - size, pageEntries - nextEntry), Scratch.ROWS);
      decodeNext(count);
      nextIndexes(indexes, size, count);
      size += count;
      pool = values.pool();
      hasNulls |= definitions != null;
    }
    boolean[] nulls = hasNulls ? new boolean[size] : null;
    for (int i = 0; nulls != null && i < size; i++) {
      nulls[i] = indexes[i] < 0;
      indexes[i] = Math.max(0, indexes[i]);
    }
    return Vector.ofStrings(column.type(), size, pool, indexes, nulls);
  }

  /** Finds the index in {@link #values} for each of the page's next entries, or -1 for NULL. */
  private void nextIndexes(int[] to, int at, int count) {
    if (definitions == null && runs != null) {
      System.arraycopy(codes, nextValue, to, at, count);
      nextValue += count;
      nextEntry += count;
    } else {
      for (int i = at; i < at + count; i++) {
        to[i] = nextIndex();
      }
    }
  }

  private int nextIndex() {
    boolean isValue = definition() == column.definitionMax();
    nextEntry++;
    return !isValue ? -1 : runs == null ? nextValue++ : codes[nextValue++];
  }

  // ---- a column within lists or structs

  /** Whether there is another entry. The following methods refer to it. */
  boolean hasNext() throws IOException {
    while (nextEntry == pageEntries && entriesLeft > 0) {
      readPage();
    }
    return nextEntry < pageEntries;
  }

  /** How many of the optional and repeated fields on the entry's path are present. */
  int definition() {
    return definitions == null ? column.definitionMax() : definitions[nextEntry];
  }

  /** The depth of the list that the entry continues, or 0 if it begins a row. */
  int repetition() {
    return repetitions == null ? 0 : repetitions[nextEntry];
  }

  /** Appends the entry's value, or NULL if it has none, and goes past it. */
  void next(ColumnBuilder to) throws IOException {
    decodeNext(1);
    column.append(values, nextIndex(), to);
  }

  // ---- pages

  private void readPage() throws IOException {
    pageMemory.check();
    pageMemory.releaseAll();
    pageArrays.releaseAll();
    PageHeader header;
    try {
      header = readHeader(HEADER_USUAL);
    } catch (EOFException e) {
      header = readHeader(HEADER_MAX);
    }
    ByteBuffer page = source.read(position, header.compressedPageSize(), pageArrays::take);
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
        dictionary =
            plain(
                decompress(page, size), count, new ColumnBuilder(column.storedType(), chunkMemory));
      }
      case DATA_PAGE -> {
        ByteBuffer data = decompress(page, size);
        DataPageHeader of = header.dataPageHeader();
        ByteBuffer repeated =
            takeLevels(data, column.repetitionMax(), of.repetitionLevelEncoding());
        ByteBuffer defined = takeLevels(data, column.definitionMax(), of.definitionLevelEncoding());
        int count = startPage(of.numValues(), repeated, defined);
        decode(of.encoding(), data, count);
      }
      case DATA_PAGE_V2 -> {
        DataPageHeaderV2 of = header.dataPageHeaderV2();
        ByteBuffer repeated = take(page, of.repetitionLevelsByteLength());
        int count =
            startPage(of.numValues(), repeated, take(page, of.definitionLevelsByteLength()));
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
          case LZ4 -> Compression.LZ4_HADOOP;
          case LZO ->
              throw TableException.invalid("Parquet's old codec %s is not supported", codec);
        };
    return compression == null
        ? page
        : compression.decompress(page, size, pageMemory, pageArrays::take);
  }

  private static ByteBuffer takeLevels(ByteBuffer data, int max, Encoding encoding) {
    if (max > 0 && encoding != Encoding.RLE) {
      throw TableException.invalid("Parquet's encoding %s of levels is not supported", encoding);
    }
    return take(data, max == 0 ? 0 : data.getInt());
  }

  /** Starts a data page by decoding its levels, and returns the number of its values. */
  private int startPage(int entries, ByteBuffer repeated, ByteBuffer defined) throws IOException {
    require(entries >= 0 && entries <= entriesLeft);
    entriesLeft -= entries;
    pageEntries = entries;
    nextEntry = 0;
    nextValue = 0;
    repetitions = column.repetitionMax() == 0 ? null : levels(repeated, column.repetitionMax());
    int max = column.definitionMax();
    if (max == 0 || ParquetRuns.isConstant(defined, max, entries)) {
      definitions = null;
      return entries;
    }
    int[] levels = levels(defined, max);
    int count = countValues(levels, 0, entries);
    definitions = count == entries ? null : levels;
    return count;
  }

  private int countValues(int[] levels, int from, int entries) {
    int max = column.definitionMax();
    int count = 0;
    for (int i = from; i < from + entries; i++) {
      count += levels[i] == max ? 1 : 0;
    }
    return count;
  }

  private int[] levels(ByteBuffer data, int max) throws IOException {
    int bits = Integer.SIZE - Integer.numberOfLeadingZeros(max);
    int[] levels = newInts(pageEntries, pageMemory);
    new ParquetRuns(data, bits, max + 1).read(levels, levels.length);
    return levels;
  }

  private static int[] newInts(int length, Budget memory) {
    memory.reserve((long) Integer.BYTES * length);
    return Heap.allocate((long) Integer.BYTES * length, () -> new int[length]);
  }

  // ---- encodings

  private void decode(Encoding encoding, ByteBuffer data, int count) throws IOException {
    runs = null;
    plainData = null;
    if (count == 0) {
      return;
    }
    ColumnBuilder to = new ColumnBuilder(column.storedType(), pageMemory);
    Vector decoded =
        switch (encoding) {
          case PLAIN -> {
            if (column.physicalType() == PhysicalType.BOOLEAN) { // a batch may end within a byte
              yield plain(data, count, to);
            }
            plainData = data;
            yield values;
          }
          case PLAIN_DICTIONARY, RLE_DICTIONARY -> {
            int bits = data.get();
            Vector entries = Objects.requireNonNull(dictionary);
            runs = new ParquetRuns(data, bits, entries.size());
            yield entries;
          }
          case RLE -> {
            require(column.physicalType() == PhysicalType.BOOLEAN);
            runs = new ParquetRuns(take(data, data.getInt()), 1, 2);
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
          case BYTE_STREAM_SPLIT -> plain(interleave(data, count), count, to);
          default ->
              throw TableException.invalid("Parquet's encoding %s is not supported", encoding);
        };
    use(decoded);
  }

  /** Decodes the codes or PLAIN values for the page's next entries. */
  private void decodeNext(int entries) throws IOException {
    int count = definitions == null ? entries : countValues(definitions, nextEntry, entries);
    if (runs != null) {
      if (codes.length < count) {
        codes = newInts(Math.clamp(2L * codes.length, count, Scratch.ROWS), chunkMemory);
      }
      runs.read(codes, count);
      nextValue = 0;
    } else if (plainData != null) {
      batch.clear();
      use(plain(plainData, count, batch));
      nextValue = 0;
    }
  }

  // A dictionary serves many pages, and is checked only once.
  @SuppressWarnings("ReferenceEquality")
  private void use(Vector decoded) {
    if (decoded != values) {
      values = decoded;
      isUnchanged = column.keeps(decoded);
    }
  }

  /** Decodes PLAIN values into an empty column, and goes past them. */
  private Vector plain(ByteBuffer data, int count, ColumnBuilder to) throws IOException {
    require(
        count >= 0
            && count <= 8L * data.remaining()
            && (long) count * column.width() <= data.remaining());
    ByteBuffer fixed = take(data, count * column.width()).order(ByteOrder.LITTLE_ENDIAN);
    switch (column.physicalType()) {
      case INT32 -> to.append(fixed.asIntBuffer(), 0, count);
      case INT64 -> to.append(fixed.asLongBuffer(), 0, count);
      case DOUBLE -> to.append(fixed.asDoubleBuffer(), 0, count);
      case FLOAT -> IntStream.range(0, count).forEach(i -> to.append((double) fixed.getFloat()));
      case BOOLEAN ->
          IntStream.range(0, count)
              .forEach(i -> to.append((data.get(data.position() + i / 8) >> (i % 8)) & 1L));
      case INT96, FIXED_LEN_BYTE_ARRAY -> {
        for (int i = 0; i < count; i++) {
          to.append(fixed.array(), fixed.arrayOffset() + i * column.width(), column.width());
        }
      }
      case BYTE_ARRAY -> plainStrings(data, count, to);
    }
    return to.view();
  }

  private void plainStrings(ByteBuffer data, int count, ColumnBuilder to) throws IOException {
    byte[] from = data.array();
    int at = data.arrayOffset() + data.position();
    int end = at + data.remaining();
    if (starts.length < Math.min(count, STRINGS_MAX)) {
      starts = newInts(Math.min(count, STRINGS_MAX), chunkMemory);
      lengths = newInts(starts.length, chunkMemory);
    }
    for (int left = count; left > 0; left -= starts.length) {
      int n = Math.min(left, starts.length);
      for (int i = 0; i < n; i++) {
        int length = Bytes.getInt(from, at);
        at += Integer.BYTES;
        require(length >= 0 && length <= end - at);
        starts[i] = at;
        lengths[i] = length;
        at += length;
      }
      to.append(from, starts, lengths, n);
    }
    data.position(at - data.arrayOffset());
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

  static void require(boolean isValid) throws IOException {
    if (!isValid) {
      throw new IOException("invalid page");
    }
  }
}
