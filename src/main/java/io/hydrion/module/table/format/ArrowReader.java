package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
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
 * nested columns, dictionaries, views, and compressed buffers.
 */
final class ArrowReader extends TableFile implements TableFile.Split {
  static final String FILE_MAGIC = "ARROW1";

  private static final int CONTINUATION = -1;
  private static final int METADATA_MAX = 64 << 20;

  private final ByteSource source;
  private final Budget memory;
  private final List<ArrowColumn> columns = new ArrayList<>();

  /** The columns together with those nested in them. */
  private final List<ArrowColumn> allColumns = new ArrayList<>();

  private final Map<Long, ColumnBuilder> dictionaries = new HashMap<>();
  private final Schema schema;

  /** The Arrow file's footer, which lists its messages. Null for the Arrow streaming format. */
  private @Nullable Footer footer;

  private long position;
  private final long firstBatch;

  ArrowReader(ByteSource source, Query query) {
    super(query);
    this.source = source;
    memory = query.budget();
    guarded(() -> readColumns(source.has(0, FILE_MAGIC) ? readFooter() : readHead()));
    firstBatch = position;
    Schema.Builder builder = Schema.builder();
    List<String> names = columnNames(columns.stream().map(ArrowColumn::name).toList());
    for (int i = 0; i < names.size(); i++) {
      builder.add(names.get(i), columns.get(i).type(), columns.get(i).isNullable());
    }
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
    TableException.checkFormat(
        head.endianness() == Endianness.Little,
        "the Arrow stream is big-endian, which is not supported");
    if (n < 1 || n > Schema.COLUMNS_MAX) {
      throw TableException.format("an Arrow stream with %d columns", n);
    }
    for (int i = 0; i < n; i++) {
      columns.add(new ArrowColumn(head.fields(i), 1, allColumns));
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
  public List<Split> splits(Schema table) {
    return List.of(this);
  }

  @Override
  public long bytes() {
    return source.length();
  }

  @Override
  public void read(Rows buffer, Consumer<Rows> to) {
    try {
      RowAssembler rows = new RowAssembler(this, schema, 0, RowGroup.ROWS, buffer, to);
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
    memory.check();
    Message message = readMessage();
    if (message == null) {
      return false;
    }
    Budget buffers = memory.child();
    long length = message.bodyLength();
    ArrowBatch.Body body = new ArrowBatch.Body(source, skip(length), length, buffers);
    if (message.headerType() == MessageHeader.DictionaryBatch) {
      var batch = new DictionaryBatch();
      message.header(batch);
      readDictionary(batch, body);
    } else if (message.headerType() == MessageHeader.RecordBatch) {
      var batch = new RecordBatch();
      message.header(batch);
      ArrowBatch from = new ArrowBatch(batch, body, dictionaries);
      rows.add(
          columns.stream().map(column -> from.open(column, from.size())).toList(), from.size());
    } else {
      throw TableException.format("an Arrow message of kind %d", message.headerType());
    }
    buffers.releaseAll();
    return true;
  }

  private void readDictionary(DictionaryBatch batch, ArrowBatch.Body body) {
    for (ArrowColumn column : allColumns) {
      if (column.dictionary() == batch.id()) {
        ColumnBuilder old = dictionaries.get(batch.id());
        ColumnBuilder values =
            batch.isDelta() && old != null ? old : new ColumnBuilder(column.type(), memory);
        ArrowBatch from = new ArrowBatch(batch.data(), body, dictionaries);
        from.values(column, from.size()).read(0, from.size(), values);
        if (old != null && !batch.isDelta()) {
          old.release();
        }
        dictionaries.put(batch.id(), values);
        return;
      }
    }
    throw TableException.format("an Arrow dictionary that no column has");
  }
}
