package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.ArrowNested.Bounds;
import io.hydrion.module.table.format.ArrowNested.Child;
import io.hydrion.module.table.format.RowAssembler.Values;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.util.List;
import java.util.Map;
import java.util.function.IntToLongFunction;
import org.apache.arrow.flatbuf.CompressionType;
import org.apache.arrow.flatbuf.RecordBatch;
import org.jspecify.annotations.Nullable;

/** Reads the columns of one Arrow record batch. They must be opened in order. */
final class ArrowBatch {
  /** A column that has only NULLs. */
  static final Values NULLS = byRow(ByteBuffer.allocate(0), (row, to) -> to.appendNull());

  private static final long NOT_COMPRESSED = -1;
  private static final int VIEW_BYTES = 16;
  private static final int SHORT_VIEW = 12;

  private final RecordBatch batch;
  private final Body body;
  private final @Nullable Compression compression;
  private final Map<Long, ColumnBuilder> dictionaries;
  private int node;
  private int buffer;
  private int views;

  /** The location of an Arrow record batch's buffers, with the budget for decompressing them. */
  record Body(ByteSource source, long offset, long length, Budget memory) {}

  ArrowBatch(RecordBatch batch, Body body, Map<Long, ColumnBuilder> dictionaries) {
    this.dictionaries = dictionaries;
    this.batch = batch;
    this.body = body;
    compression =
        batch.compression() == null
            ? null
            : switch (batch.compression().codec()) {
              case CompressionType.LZ4_FRAME -> Compression.LZ4_FRAME;
              case CompressionType.ZSTD -> Compression.ZSTD;
              default -> throw TableException.format("the Arrow stream has an unknown codec");
            };
  }

  int size() {
    return checkSize(batch.length());
  }

  private static int checkSize(long rows) {
    if (rows < 0 || rows > Integer.MAX_VALUE - 8) {
      throw TableException.format("an Arrow batch of %d rows", rows);
    }
    return (int) rows;
  }

  /** Reads the record batch's next buffer, which must hold at least the given number of bytes. */
  private ByteBuffer next(long bytes) {
    var of = batch.buffers(buffer++);
    TableException.checkFormat(
        of.offset() >= 0 && of.length() <= body.length - of.offset(),
        "an Arrow column is too short");
    ByteBuffer data = body.source.read(body.offset + of.offset(), of.length());
    if (compression != null && data.hasRemaining()) {
      TableException.checkFormat(data.remaining() >= Long.BYTES, "an Arrow column is too short");
      long length = data.getLong();
      data =
          length == NOT_COMPRESSED
              ? data.slice()
              : length == 0
                  ? ByteBuffer.wrap(Bytes.EMPTY)
                  : compression.decompress(data, length, body.memory, body.memory::allocate);
    }
    TableException.checkFormat(data.capacity() >= bytes, "an Arrow column is too short");
    return data.order(ByteOrder.LITTLE_ENDIAN);
  }

  /** The validity bitmap; empty if no value is NULL. */
  private ByteBuffer validity(int size) {
    var of = batch.nodes(node++);
    if (of.length() != size) {
      throw TableException.format("an Arrow column has %d rows, not %d", of.length(), size);
    }
    return of.nullCount() == 0 ? next(0).slice(0, 0) : next((size + 7L) / 8);
  }

  private static boolean isSet(ByteBuffer bits, int row) {
    return bits.capacity() == 0 || (bits.get(row / 8) >> row % 8 & 1) != 0;
  }

  /** Opens the next column, which has this many rows. */
  Values open(ArrowColumn column, int size) {
    if (column.dictionary() == ArrowColumn.NO_DICTIONARY) {
      return values(column, size);
    }
    ColumnBuilder dictionary = dictionaries.get(column.dictionary());
    if (dictionary == null) {
      throw TableException.format("an Arrow column without its dictionary");
    }
    return codes(column, size, dictionary.view());
  }

  /** Opens the next column, which holds values rather than codes. */
  Values values(ArrowColumn column, int size) {
    // Limit the row count explicitly for columns whose values take no bytes, because the input size
    // does not bound it.
    if (column.takesNoBytes() && size > Math.max(body.length, 1 << 20)) {
      throw TableException.format("an Arrow batch of %d rows without values", size);
    }
    if (column.layout() == ArrowColumn.Layout.NOTHING) {
      node++;
      return NULLS;
    }
    ByteBuffer valid = validity(size);
    long width = column.bytes();
    return switch (column.layout()) {
      case NOTHING -> throw new IllegalStateException();
      case BITS -> {
        ByteBuffer bits = next((size + 7L) / 8);
        yield byRow(valid, (row, to) -> to.append((long) (bits.get(row / 8) >> row % 8 & 1)));
      }
      case INTEGERS -> integers(column, valid, next(width * size));
      case FLOATS -> floats(column, valid, next(width * size));
      case STRINGS -> {
        IntBuffer ends = next(size == 0 ? 0 : 4 * (size + 1L)).asIntBuffer();
        ByteBuffer from = next(0);
        yield valid.capacity() == 0 && size > 0
            ? (start, n, to) -> to.append(from, ends, start, n)
            : byRow(valid, (row, to) -> append(from, ends.get(row), ends.get(row + 1), to));
      }
      case LARGE_STRINGS -> {
        ByteBuffer ends = next(size == 0 ? 0 : 8 * (size + 1L));
        ByteBuffer from = next(0);
        yield byRow(
            valid, (row, to) -> append(from, ends.getLong(8 * row), ends.getLong(8 * row + 8), to));
      }
      case VIEWS -> views(valid, size);
      case FIXED_STRINGS -> {
        ByteBuffer from = next(width * size);
        yield byRow(valid, (row, to) -> append(from, row * width, (row + 1) * width, to));
      }
      case TIMES -> {
        ByteBuffer from = next(width * size);
        yield byRow(
            valid,
            (row, to) -> to.appendValue(column.timeFormat().format(from, row * column.bytes())));
      }
      case LISTS, LIST_VIEWS, FIXED_LISTS -> {
        Bounds bounds = bounds(column, size);
        yield asJson(valid, ArrowNested.list(bounds, child(column.children().getFirst())));
      }
      case MAPS -> {
        Bounds bounds = bounds(column, size);
        validity(nextSize()); // of the entries, which are never NULL
        yield asJson(valid, ArrowNested.map(bounds, children(column.children().getFirst())));
      }
      case STRUCTS -> asJson(valid, ArrowNested.struct(children(column)));
    };
  }

  // ---- nested columns

  private Bounds bounds(ArrowColumn column, int size) {
    long width = column.bytes();
    if (column.layout() == ArrowColumn.Layout.FIXED_LISTS) {
      return new Bounds(row -> row * width, row -> (row + 1) * width);
    } else if (column.layout() == ArrowColumn.Layout.LIST_VIEWS) {
      IntToLongFunction starts = offsets(width, size);
      IntToLongFunction sizes = offsets(width, size);
      return new Bounds(starts, row -> starts.applyAsLong(row) + sizes.applyAsLong(row));
    }
    IntToLongFunction starts = offsets(width, size == 0 ? 0 : size + 1);
    return new Bounds(starts, row -> starts.applyAsLong(row + 1));
  }

  private IntToLongFunction offsets(long width, int count) {
    ByteBuffer from = next(width * count);
    return i -> width == Long.BYTES ? from.getLong(8 * i) : from.getInt(4 * i);
  }

  private int nextSize() {
    return checkSize(batch.nodes(node).length());
  }

  private List<Child> children(ArrowColumn column) {
    return column.children().stream().map(this::child).toList();
  }

  /** Reads all values of the next column. */
  private Child child(ArrowColumn column) {
    int size = nextSize();
    ColumnBuilder all = new ColumnBuilder(column.type(), body.memory);
    open(column, size).read(0, size, all);
    return new Child(column, all.view());
  }

  private static Values asJson(ByteBuffer valid, JsonText.Row content) {
    return (start, n, to) ->
        JsonText.append(start, n, (row, json) -> isSet(valid, row) && content.write(row, json), to);
  }

  // ---- flat columns

  private static Values integers(ArrowColumn column, ByteBuffer valid, ByteBuffer from) {
    WideNumbers wide = column.wide();
    if (wide != null) {
      byte[] number = new byte[column.bytes()];
      return byRow(
          valid,
          (row, to) -> {
            for (int i = 0; i < number.length; i++) {
              number[i] = from.get((row + 1) * number.length - 1 - i);
            }
            wide.append(number, to);
          });
    }
    boolean isPlain = valid.capacity() == 0 && column.isSigned() && !column.isScaled();
    if (isPlain && column.bytes() == Long.BYTES) {
      return (start, n, to) -> to.append(from.asLongBuffer(), start, n);
    }
    if (isPlain && column.bytes() == Integer.BYTES) {
      return (start, n, to) -> to.append(from.asIntBuffer(), start, n);
    }
    return byRow(valid, (row, to) -> to.append(column.convert(integer(from, column, row))));
  }

  private static Values floats(ArrowColumn column, ByteBuffer valid, ByteBuffer from) {
    if (valid.capacity() == 0 && column.bytes() == Double.BYTES) {
      return (start, n, to) -> to.append(from.asDoubleBuffer(), start, n);
    }
    return byRow(
        valid,
        switch (column.bytes()) {
          case Double.BYTES -> (row, to) -> to.append(from.getDouble(8 * row));
          case Float.BYTES -> (row, to) -> to.append(from.getFloat(4 * row));
          default -> (row, to) -> to.append(Float.float16ToFloat(from.getShort(2 * row)));
        });
  }

  private interface RowReader {
    void read(int row, ColumnBuilder to);
  }

  private static Values byRow(ByteBuffer valid, RowReader reader) {
    return (start, n, to) -> {
      for (int row = start; row < start + n; row++) {
        if (isSet(valid, row)) {
          reader.read(row, to);
        } else {
          to.appendNull();
        }
      }
    };
  }

  private static void append(ByteBuffer from, long start, long end, ColumnBuilder to) {
    if (start < 0 || end < start || end > from.capacity()) {
      throw TableException.format("an Arrow string lies outside of its buffer");
    }
    to.append(from.array(), from.arrayOffset() + (int) start, (int) (end - start));
  }

  private static long integer(ByteBuffer from, ArrowColumn column, int row) {
    int at = row * column.bytes();
    switch (column.bytes()) {
      case 1:
        return column.isSigned() ? from.get(at) : from.get(at) & 0xff;
      case 2:
        return column.isSigned() ? from.getShort(at) : from.getChar(at);
      case 4:
        return column.isSigned() ? from.getInt(at) : from.getInt(at) & 0xffff_ffffL;
      default:
        long value = from.getLong(at);
        boolean fits = true;
        for (int i = 8; i < column.bytes(); i += 8) {
          fits &= from.getLong(at + i) == value >> 63;
        }
        if (!fits) {
          throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
              "a value in column '%s' is out of range", column.name());
        }
        return value;
    }
  }

  private Values views(ByteBuffer valid, int size) {
    ByteBuffer from = next((long) VIEW_BYTES * size);
    long count = batch.variadicBufferCounts(views++);
    if (count < 0 || count > batch.buffersLength() - buffer) {
      throw TableException.format("an Arrow column with %d buffers", count);
    }
    ByteBuffer[] data = new ByteBuffer[(int) count];
    for (int i = 0; i < data.length; i++) {
      data[i] = next(0);
    }
    return byRow(
        valid,
        (row, to) -> {
          int at = VIEW_BYTES * row;
          int length = from.getInt(at);
          if (length <= SHORT_VIEW) {
            append(from, at + 4L, at + 4L + length, to);
          } else {
            long start = from.getInt(at + 12);
            append(data[from.getInt(at + 8)], start, start + length, to);
          }
        });
  }

  /** Opens the next column, which holds codes of the values in a dictionary. */
  private Values codes(ArrowColumn column, int size, Vector dictionary) {
    ByteBuffer valid = validity(size);
    int bytes = column.codeBytes();
    ByteBuffer from = next((long) bytes * size);
    return byRow(
        valid,
        (row, to) -> {
          long code =
              bytes == 1
                  ? from.get(row) & 0xff
                  : bytes == 2
                      ? from.getChar(2 * row)
                      : bytes == 4 ? from.getInt(4 * row) : from.getLong(8 * row);
          if (code < 0 || code >= dictionary.size()) {
            throw TableException.format("an Arrow code has no value");
          }
          to.append(dictionary, (int) code, 1);
        });
  }
}
