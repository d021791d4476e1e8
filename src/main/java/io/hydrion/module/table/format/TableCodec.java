package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.ByteReader;
import io.hydrion.module.table.encoding.ByteWriter;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.encoding.Segment;
import io.hydrion.module.table.encoding.SegmentCodec;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Serializes whole tables: the definition, and the encoded columns of each row group. All numbers
 * are little-endian.
 */
public final class TableCodec {

  private static final int SAVE_BUFFER = 4096;
  private static final int NAME_BYTES_MAX = 4 * Schema.NAME_MAX;

  /** The flag bits in a serialized column definition. */
  private static final int NULLABLE = 1;

  private static final int DICTIONARY = 2;

  /** The maximum length of the values follows the flags. */
  private static final int LIMITED = 4;

  private static final int TRIMMED = 8;

  /** The default value is the last field of the column. */
  private static final int HAS_DEFAULT = 16;

  private TableCodec() {}

  private static void write(String text, ByteWriter out) throws IOException {
    byte[] bytes = Bytes.utf8(text);
    out.write(bytes.length);
    out.write(bytes, 0, bytes.length);
  }

  private static void write(Type type, ByteWriter out) throws IOException {
    out.write(type.kind().id());
    out.write(type.precision());
    out.write(type.scale());
  }

  static void write(Schema schema, ByteWriter out) throws IOException {
    out.write(schema.version());
    out.write(schema.nextId());
    out.write(schema.columns().size());
    for (Column column : schema.columns()) {
      out.write(column.id());
      write(column.name(), out);
      write(column.type(), out);
      out.write(
          (column.nullable() ? NULLABLE : 0)
              | (column.hasDictionary() ? DICTIONARY : 0)
              | (column.maxLength() > 0 ? LIMITED : 0)
              | (column.isTrimmed() ? TRIMMED : 0)
              | (column.defaultValue() != null ? HAS_DEFAULT : 0));
      if (column.maxLength() > 0) {
        out.write(column.maxLength());
      }
      out.write(column.added());
      out.write(column.retyped().size());
      for (Column.Retyped before : column.retyped()) {
        out.write(before.until());
        write(before.type(), out);
      }
      ColumnBuilder initial = new ColumnBuilder(column.typeIn(column.added()), Budget.NONE);
      initial.appendValue(column.initial());
      SegmentCodec.write(new OpenSegment(initial.view(), 0), out);
      if (column.defaultValue() != null) {
        SegmentCodec.write(new OpenSegment(column.defaultVector(), 0), out);
      }
    }
    if (TableLog.versionOf(schema) > 1) {
      writeKeys(schema.keys(), out);
    }
  }

  private static void writeKeys(List<UniqueKey> keys, ByteWriter out) throws IOException {
    out.write(keys.size());
    for (UniqueKey key : keys) {
      write(key.name(), out);
      out.write(key.isPrimary() ? 1 : 0);
      out.write(key.columns().size());
      for (int id : key.columns()) {
        out.write(id);
      }
    }
  }

  /** Serializes a row group, omitting dropped columns and the values of deleted rows. */
  private static void write(RowGroup group, Schema schema, ByteWriter out) throws IOException {
    out.write(group.size());
    out.write(group.version());
    out.write(group.deleted().length == 0 ? 0 : 1);
    out.write(group.deleted());
    for (Column column : schema.columns()) {
      int at = group.columns().indexOf(column.id());
      out.write(at < 0 ? 0 : 1);
      if (at >= 0) {
        Segment values = withoutDeleted(group, at, column.typeIn(group.version()));
        SegmentCodec.write(values, column.hasDictionary(), out);
      }
    }
  }

  /**
   * Returns a column segment in which the values of deleted rows are overwritten with a live row's
   * value.
   */
  private static Segment withoutDeleted(RowGroup group, int at, Type type) {
    Segment segment = group.segments().get(at);
    if (group.live() == group.size() || group.live() == 0) {
      return segment;
    } else if (type.storage() == Type.Storage.BYTES) {
      return stringsWithoutDeleted(group, segment, type);
    }
    int live = 0;
    while (group.isDeleted(live)) {
      live++;
    }
    Object filler = segment.get(live);
    ColumnBuilder kept = new ColumnBuilder(type, Budget.NONE);
    Scratch scratch = new Scratch();
    for (int from = 0; from < group.size(); from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      Vector values = segment.read(from, Math.min(Scratch.ROWS, group.size() - from), scratch);
      for (int i = 0; i < values.size(); i++) {
        if (group.isDeleted(from + i)) {
          kept.appendValue(filler);
        } else {
          kept.append(values, i, 1);
        }
      }
      scratch.release(mark);
    }
    return new OpenSegment(kept.view(), 0);
  }

  /**
   * Overwrites the strings of deleted rows with the shortest live string. No strings are copied,
   * because a few dictionary entries may expand to gigabytes.
   */
  private static Segment stringsWithoutDeleted(RowGroup group, Segment segment, Type type) {
    int[] entries = new int[group.size()];
    boolean[] nulls = new boolean[group.size()];
    StringPool pool = StringPool.EMPTY;
    int shortest = 0;
    int leastLength = Integer.MAX_VALUE;
    Scratch scratch = new Scratch();
    for (int from = 0; from < group.size(); from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      Vector values = segment.read(from, Math.min(Scratch.ROWS, group.size() - from), scratch);
      pool = values.pool();
      for (int i = 0; i < values.size(); i++) {
        entries[from + i] = values.entry(i);
        nulls[from + i] = values.isNull(i);
        int length = values.isNull(i) ? 0 : pool.length(values.entry(i));
        if (!group.isDeleted(from + i) && length < leastLength) {
          shortest = from + i;
          leastLength = length;
        }
      }
      scratch.release(mark);
    }
    for (int row = 0; row < group.size(); row++) {
      if (group.isDeleted(row)) {
        entries[row] = entries[shortest];
        nulls[row] = nulls[shortest];
      }
    }
    return new OpenSegment(Vector.ofStrings(type, group.size(), pool, entries, nulls), 0);
  }

  /**
   * Serializes a table including its row numbers, because later {@link TableLog} changes refer to
   * rows by number.
   */
  public static void save(Table table, OutputStream to) throws IOException {
    to.write(TableLog.definition(TableLog.Definition.of(table)));
    ByteWriter out = new ByteWriter(to, SAVE_BUFFER);
    out.write(table.snapshot().groups().size());
    for (RowGroup group : table.snapshot().groups()) {
      out.write(group.firstRow());
      write(group, table.schema(), out);
    }
    out.write(table.nextRow());
    out.flush();
  }

  /**
   * Reads what {@link #save} has written.
   *
   * @param checkSize receives an estimated upper bound of the table's size in bytes, before its
   *     indexes are built; may throw to abort
   * @throws TableException if the bytes are invalid, or the heap is full
   * @throws io.hydrion.util.io.NewerFormatException if a later build has written them
   */
  public static Table load(InputStream from, LongConsumer checkSize) throws IOException {
    ByteReader in = new ByteReader(from);
    Table empty = TableLog.begin(in).finish();
    List<RowGroup> groups = new ArrayList<>();
    long rows = 0;
    long bytes = 0;
    for (int i = in.readInt(0, Integer.MAX_VALUE); i > 0; i--) {
      long firstRow = in.readLong();
      RowGroup group = readGroup(empty.schema(), in).withFirstRow(firstRow);
      groups.add(group);
      rows += group.size();
      bytes += group.memoryBytes();
      Heap.require(1 << 20); // keep heap headroom for the next row groups
    }
    checkSize.accept(empty.memoryBytesWith(rows, bytes));
    Table.Successor table = empty.next();
    for (RowGroup group : groups) {
      table.skipTo(group.firstRow());
      table.append(group);
    }
    table.skipTo(in.readLong());
    return table.finish();
  }

  private static String readText(ByteReader in) throws IOException {
    return new String(in.bytes(in.readInt(0, NAME_BYTES_MAX)), StandardCharsets.UTF_8);
  }

  private static Type readType(ByteReader in) throws IOException {
    return Type.of(in.readInt(), in.readInt(), in.readInt());
  }

  static Schema readSchema(int format, ByteReader in) throws IOException {
    int version = in.readInt(1, Integer.MAX_VALUE);
    int nextId = in.readInt(0, Integer.MAX_VALUE);
    List<Column> columns = new ArrayList<>();
    for (int i = in.readInt(1, Schema.COLUMNS_MAX); i > 0; i--) {
      int id = in.readInt(0, nextId - 1);
      for (Column other : columns) {
        if (other.id() == id) {
          throw TableException.format("two columns have the same id");
        }
      }
      columns.add(readColumn(id, version, in));
    }
    return new Schema(version, nextId, columns, format > 1 ? readKeys(in) : List.of());
  }

  private static List<UniqueKey> readKeys(ByteReader in) throws IOException {
    List<UniqueKey> keys = new ArrayList<>();
    for (int i = in.readInt(0, UniqueKey.COUNT_MAX); i > 0; i--) {
      String name = readText(in);
      boolean isPrimary = in.readInt(0, 1) == 1;
      List<Integer> ids = new ArrayList<>();
      for (int j = in.readInt(1, UniqueKey.COUNT_MAX); j > 0; j--) {
        ids.add(in.readInt());
      }
      keys.add(new UniqueKey(name, isPrimary, ids));
    }
    return keys;
  }

  private static Column readColumn(int id, int version, ByteReader in) throws IOException {
    String name = readText(in);
    Type type = readType(in);
    int flags = in.readInt(0, NULLABLE | DICTIONARY | LIMITED | TRIMMED | HAS_DEFAULT);
    boolean nullable = (flags & NULLABLE) != 0;
    boolean hasDictionary = (flags & DICTIONARY) != 0;
    int maxLength = (flags & LIMITED) == 0 ? 0 : in.readInt(1, Integer.MAX_VALUE);
    int added = in.readInt(1, version);
    List<Column.Retyped> retyped = new ArrayList<>();
    for (int i = in.readInt(0, Schema.RETYPED_MAX); i > 0; i--) {
      int after = retyped.isEmpty() ? added : retyped.getLast().until();
      retyped.add(new Column.Retyped(in.readInt(after, version), readType(in)));
    }
    for (int i = 0; i < retyped.size(); i++) {
      Type next = i + 1 < retyped.size() ? retyped.get(i + 1).type() : type;
      if (!Casts.exists(retyped.get(i).type(), next)) {
        throw TableException.format("a column was retyped in a way that is not possible");
      }
    }
    Column column =
        new Column(id, name, type, nullable, hasDictionary, maxLength, added, null, retyped);
    Segment initial = SegmentCodec.read(column.typeIn(added), 1, in);
    boolean isTrimmed = (flags & TRIMMED) != 0;
    TableException.checkFormat(!isTrimmed || type.equals(Type.TEXT), "only a TEXT can be trimmed");
    Object defaultValue = (flags & HAS_DEFAULT) == 0 ? null : SegmentCodec.read(type, 1, in).get(0);
    return new Column(
        id,
        name,
        type,
        nullable,
        hasDictionary,
        maxLength,
        added,
        initial.get(0),
        retyped,
        isTrimmed,
        defaultValue);
  }

  private static RowGroup readGroup(Schema schema, ByteReader in) throws IOException {
    int size = in.readInt(1, RowGroup.ROWS);
    int version = in.readInt(1, schema.version());
    long[] deleted = in.readInt(0, 1) == 0 ? new long[0] : in.longs((size + 63) / 64);
    int live = size;
    for (int i = 0; i < deleted.length; i++) {
      // Ignore the deletion bitmap's bits beyond the last row.
      long rows = size - 64L * i < 64 ? (1L << size) - 1 : -1;
      live -= Long.bitCount(deleted[i] & rows);
    }
    List<Integer> ids = new ArrayList<>();
    List<Segment> segments = new ArrayList<>();
    for (Column column : schema.columns()) {
      if (in.readInt(0, 1) == 1) {
        ids.add(column.id());
        segments.add(SegmentCodec.read(column.typeIn(version), size, in));
      }
    }
    return new RowGroup(0, size, version, List.copyOf(ids), segments, deleted, live);
  }
}
