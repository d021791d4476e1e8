package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.TableException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.arrow.flatbuf.Block;
import org.apache.arrow.flatbuf.DictionaryBatch;
import org.apache.arrow.flatbuf.Endianness;
import org.apache.arrow.flatbuf.Footer;
import org.apache.arrow.flatbuf.Message;
import org.apache.arrow.flatbuf.MessageHeader;
import org.apache.arrow.flatbuf.RecordBatch;
import org.jspecify.annotations.Nullable;

/**
 * Reads streams and files of Apache Arrow's IPC format, as pandas, Polars and DuckDB write them:
 * flat columns, dictionaries, views, and compressed buffers.
 */
final class ArrowReader implements TableFile {
  static final String FILE_MAGIC = "ARROW1";

  private static final int CONTINUATION = -1;
  private static final int METADATA_MAX = 64 << 20;

  private final ByteSource source;
  private final Budget memory;
  private final Runnable check;
  private final List<ArrowColumn> columns = new ArrayList<>();
  private final Map<Long, ColumnBuilder> dictionaries = new HashMap<>();
  private final Schema schema;

  /** The Arrow file's footer, which lists its messages. Null for the Arrow streaming format. */
  private @Nullable Footer footer;

  private long position;
  private final long firstBatch;

  ArrowReader(ByteSource source, Budget memory, Runnable check) {
    this.source = source;
    this.memory = memory;
    this.check = check;
    guarded(() -> readColumns(source.has(0, FILE_MAGIC) ? readFooter() : readHead()));
    firstBatch = position;
    Schema.Builder builder = Schema.builder();
    columns.forEach(column -> builder.add(column.name(), column.type(), column.isNullable()));
    schema = builder.build();
  }

  /**
   * Runs a parsing step, converting runtime exceptions into a format error. Arrow metadata is
   * decoded lazily, so corrupt offsets fail only when accessed.
   */
  private static void guarded(Runnable step) {
    try {
      step.run();
    } catch (IndexOutOfBoundsException | IllegalArgumentException | NullPointerException e) {
      throw TableException.format("the Arrow stream is damaged");
    }
  }

  private org.apache.arrow.flatbuf.Schema readHead() {
    Message message = readMessage();
    if (message == null || message.headerType() != MessageHeader.Schema) {
      throw TableException.format("not an Arrow stream");
    }
    var head = new org.apache.arrow.flatbuf.Schema();
    message.header(head);
    return head;
  }

  private org.apache.arrow.flatbuf.Schema readFooter() {
    long end = source.length() - FILE_MAGIC.length();
    TableException.checkFormat(source.has(end, FILE_MAGIC), "the Arrow file ends too early");
    int length = source.read(end - 4, 4).getInt();
    TableException.checkFormat(length <= METADATA_MAX, "the Arrow file is damaged");
    Footer found = Footer.getRootAsFooter(source.read(end - 4 - length, length));
    footer = found;
    return found.schema();
  }

  private void readColumns(org.apache.arrow.flatbuf.Schema head) {
    int n = head.fieldsLength();
    if (head.endianness() != Endianness.Little || n < 1 || n > Schema.COLUMNS_MAX) {
      throw TableException.format("an Arrow stream with %d columns", n);
    }
    for (int i = 0; i < n; i++) {
      columns.add(new ArrowColumn(head.fields(i)));
    }
  }

  /** A message's metadata, or null at the end of the stream. */
  private @Nullable Message readMessage() {
    int length = position == source.length() ? 0 : readBytes(4).getInt();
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

  private ByteBuffer readBytes(int n) {
    return source.read(skip(n), n);
  }

  /** Skips {@code n} bytes, and returns the offset where they begin. */
  private long skip(long n) {
    if (n < 0 || n > source.length() - position) {
      throw TableException.format("the Arrow stream ends too early");
    }
    position += n;
    return position - n;
  }

  @Override
  public Schema schema() {
    return WideNumbers.narrow(
        this, schema, columns.stream().<@Nullable WideNumbers>map(ArrowColumn::wide).toList());
  }

  @Override
  public void read(Schema table, Consumer<Rows> to) {
    try (RowAssembler rows = new RowAssembler(schema, table, memory, to)) {
      guarded(() -> readBatches(rows));
      rows.flush();
    } finally {
      dictionaries.values().forEach(ColumnBuilder::release);
      dictionaries.clear();
    }
  }

  private void readBatches(RowAssembler rows) {
    Footer blocks = footer;
    if (blocks == null) {
      position = firstBatch;
      while (next(rows)) {}
      return;
    }
    long bytes = 0;
    int first = blocks.dictionariesLength();
    for (int i = 0; i < first + (long) blocks.recordBatchesLength(); i++) {
      Block block = i < first ? blocks.dictionaries(i) : blocks.recordBatches(i - first);
      position = block.offset();
      TableException.checkFormat(position > 0 && next(rows), "the Arrow file is damaged");
      bytes += position - block.offset();
      TableException.checkFormat(bytes <= source.length(), "the Arrow file's batches overlap");
    }
  }

  /** Reads the next message; false at the end. */
  private boolean next(RowAssembler rows) {
    check.run();
    Message message = readMessage();
    if (message == null) {
      return false;
    }
    Budget buffers = memory.child();
    long length = message.bodyLength();
    ArrowBatch.Body body = new ArrowBatch.Body(source, skip(length), length, buffers, check);
    if (message.headerType() == MessageHeader.DictionaryBatch) {
      var batch = new DictionaryBatch();
      message.header(batch);
      readDictionary(batch, body);
    } else if (message.headerType() == MessageHeader.RecordBatch) {
      var batch = new RecordBatch();
      message.header(batch);
      ArrowBatch from = new ArrowBatch(batch, body);
      rows.add(columns.stream().map(column -> values(from, column)).toList(), from.size());
    } else {
      throw TableException.format("an Arrow message of kind %d", message.headerType());
    }
    buffers.releaseAll();
    return true;
  }

  private void readDictionary(DictionaryBatch batch, ArrowBatch.Body body) {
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

  private RowAssembler.Values values(ArrowBatch from, ArrowColumn column) {
    if (column.dictionary() == ArrowColumn.NO_DICTIONARY) {
      return from.values(column);
    }
    ColumnBuilder dictionary = dictionaries.get(column.dictionary());
    if (dictionary == null) {
      throw TableException.format("an Arrow column without its dictionary");
    }
    return from.codes(column, dictionary.view());
  }
}
