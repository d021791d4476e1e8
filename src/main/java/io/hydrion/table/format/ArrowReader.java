package io.hydrion.table.format;

import io.hydrion.table.RowGroup;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.data.Casts;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Vector;
import io.hydrion.table.encoding.OpenSegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.arrow.flatbuf.DictionaryBatch;
import org.apache.arrow.flatbuf.Endianness;
import org.apache.arrow.flatbuf.Message;
import org.apache.arrow.flatbuf.MessageHeader;
import org.apache.arrow.flatbuf.RecordBatch;
import org.jspecify.annotations.Nullable;

/**
 * Reads streams of Apache Arrow's IPC format, as pandas, Polars and DuckDB write them: flat
 * columns, dictionaries, views; not compressed.
 */
public final class ArrowReader {
  private static final int CONTINUATION = -1;
  private static final int METADATA_MAX = 64 << 20;

  private final ByteBuffer in;
  private final MemoryTracker memory;
  private final List<ArrowColumn> columns = new ArrayList<>();
  private final Map<Long, ColumnBuilder> dictionaries = new HashMap<>();

  private ArrowReader(byte[] stream, MemoryTracker memory) {
    this.in = ByteBuffer.wrap(stream);
    this.memory = memory;
  }

  /** Returns the columns of a stream as a table schema. */
  public static Schema readSchema(byte[] stream) {
    ArrowReader reader = new ArrowReader(stream, MemoryTracker.unlimited());
    reader.open();
    Schema.Builder schema = Schema.builder();
    for (ArrowColumn column : reader.columns) {
      schema.add(column.name(), column.type(), column.isNullable());
    }
    return schema.build();
  }

  /**
   * Reads all rows of a stream for a table. Columns are found by their names and converted; those
   * that the stream lacks are NULL.
   *
   * @param to receives one row group at a time, which is valid only during the call
   * @throws TableException for an invalid stream, unknown columns, and values that don't fit
   */
  public static void read(byte[] stream, Schema schema, MemoryTracker memory, Consumer<Rows> to) {
    ArrowReader reader = new ArrowReader(stream, memory);
    reader.open();
    int[] targets =
        reader.columns.stream().mapToInt(column -> schema.indexOf(column.name())).toArray();
    Rows rows = new Rows(schema, memory);
    while (reader.next(rows, targets, to)) {}
    if (rows.size() > 0) {
      to.accept(rows);
    }
  }

  /** A message's metadata, or null at the end of the stream. */
  private @Nullable Message readMessage() {
    int length = in.hasRemaining() ? readBytes(4).getInt() : 0;
    if (length == CONTINUATION) {
      length = readBytes(4).getInt();
    }
    if (length == 0) {
      return null;
    }
    if (length < 0 || length > METADATA_MAX) {
      throw TableException.format("not an Arrow stream");
    }
    return Message.getRootAsMessage(readBytes(length));
  }

  private ByteBuffer readBytes(long n) {
    if (n < 0 || n > in.remaining()) {
      throw TableException.format("the Arrow stream ends too early");
    }
    ByteBuffer bytes = in.slice(in.position(), (int) n).order(ByteOrder.LITTLE_ENDIAN);
    in.position(in.position() + (int) n);
    return bytes;
  }

  private void open() {
    guarded(
        () -> {
          Message message = readMessage();
          if (message == null || message.headerType() != MessageHeader.Schema) {
            throw TableException.format("not an Arrow stream");
          }
          var schema = new org.apache.arrow.flatbuf.Schema();
          message.header(schema);
          int n = schema.fieldsLength();
          if (schema.endianness() != Endianness.Little || n < 1 || n > Schema.COLUMNS_MAX) {
            throw TableException.format("an Arrow stream with %d columns", n);
          }
          for (int i = 0; i < n; i++) {
            columns.add(new ArrowColumn(schema.fields(i)));
          }
          return true;
        });
  }

  /** Metadata is read only on use; corrupt metadata points outside the message. */
  private static boolean guarded(BooleanSupplier step) {
    try {
      return step.getAsBoolean();
    } catch (IndexOutOfBoundsException | IllegalArgumentException | NullPointerException e) {
      throw TableException.format("the Arrow stream is damaged");
    }
  }

  /** Reads the next message; false at the end. */
  private boolean next(Rows rows, int[] targets, Consumer<Rows> to) {
    return guarded(
        () -> {
          Message message = readMessage();
          if (message == null) {
            return false;
          }
          ByteBuffer body = readBytes(message.bodyLength());
          if (message.headerType() == MessageHeader.DictionaryBatch) {
            var batch = new DictionaryBatch();
            message.header(batch);
            readDictionary(batch, body);
          } else if (message.headerType() == MessageHeader.RecordBatch) {
            var batch = new RecordBatch();
            message.header(batch);
            readRows(batch, body, rows, targets, to);
          } else {
            throw TableException.format("an Arrow message of kind %d", message.headerType());
          }
          return true;
        });
  }

  private void readDictionary(DictionaryBatch batch, ByteBuffer body) {
    for (ArrowColumn column : columns) {
      if (column.dictionary() == batch.id()) {
        ColumnBuilder old = dictionaries.get(batch.id());
        ColumnBuilder values =
            batch.isDelta() && old != null ? old : new ColumnBuilder(column.type(), memory);
        ArrowBatch from = new ArrowBatch(batch.data(), body);
        from.values(column).read(0, from.size(), values);
        if (old != null && !batch.isDelta()) {
          old.release();
        }
        dictionaries.put(batch.id(), values);
        return;
      }
    }
    throw TableException.format("an Arrow dictionary that no column has");
  }

  private void readRows(
      RecordBatch batch, ByteBuffer body, Rows rows, int[] targets, Consumer<Rows> to) {
    ArrowBatch from = new ArrowBatch(batch, body);
    ArrowBatch.@Nullable Values[] readers = new ArrowBatch.Values[rows.schema().columns().size()];
    for (int i = 0; i < targets.length; i++) {
      ArrowColumn column = columns.get(i);
      if (readers[targets[i]] != null) {
        throw TableException.format("the Arrow stream has column '%s' twice", column.name());
      }
      ArrowBatch.Values values = values(from, column);
      boolean isSameType = column.type().equals(rows.column(targets[i]).type());
      readers[targets[i]] = isSameType ? values : converting(values, column);
    }
    for (int start = 0; start < from.size(); ) {
      int n = Math.min(from.size() - start, RowGroup.ROWS - rows.size());
      for (int i = 0; i < readers.length; i++) {
        Objects.requireNonNullElse(readers[i], ArrowBatch.NULLS).read(start, n, rows.column(i));
      }
      start += n;
      if (rows.size() == RowGroup.ROWS) {
        to.accept(rows);
        rows.clear();
      }
    }
  }

  private ArrowBatch.Values values(ArrowBatch from, ArrowColumn column) {
    if (column.dictionary() == ArrowColumn.NO_DICTIONARY) {
      return from.values(column);
    }
    ColumnBuilder dictionary = dictionaries.get(column.dictionary());
    if (dictionary == null) {
      throw TableException.format("an Arrow column without its dictionary");
    }
    return from.codes(column, dictionary.view());
  }

  private ArrowBatch.Values converting(ArrowBatch.Values values, ArrowColumn column) {
    if (column.layout() == ArrowColumn.Layout.NOTHING) {
      return values;
    }
    return (start, n, to) -> {
      ColumnBuilder original = new ColumnBuilder(column.type(), memory);
      values.read(start, n, original);
      convert(original, to);
      original.release();
    };
  }

  private static void convert(ColumnBuilder from, ColumnBuilder to) {
    OpenSegment all = new OpenSegment(from.view(), 0);
    Scratch scratch = new Scratch();
    for (int start = 0; start < all.size(); start += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      Vector batch = all.read(start, Math.min(Scratch.ROWS, all.size() - start), scratch);
      if (!Casts.exists(batch.type(), to.type())) {
        throw TableException.invalid("%s can't be converted to %s", batch.type(), to.type());
      }
      to.append(Casts.cast(batch, to.type(), Casts.OnError.FAIL, scratch));
      scratch.release(mark);
    }
  }
}
