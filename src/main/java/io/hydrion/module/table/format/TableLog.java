package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.Table.Successor;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.ByteReader;
import io.hydrion.module.table.encoding.ByteWriter;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Segment;
import io.hydrion.module.table.encoding.SegmentCodec;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.NewerFormatException;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Serializes table changes for the append log and for replicas. Each change record, called a part,
 * either defines the columns, or deletes and inserts rows. All numbers are little-endian.
 */
public final class TableLog {
  /*
   * part       := definition | rows
   * definition := "HYL" and the version of the format, schema, number of indexes, column ids,
   *               whether it is pinned
   * rows       := their version, deleted rows, number of groups, (number of rows, a segment per column)...
   *
   * Deleted rows are ranges: two segments with the distance of each from the one before, and its
   * length.
   */

  /** The format of a definition, and of the whole table that {@link TableCodec} writes after it. */
  public static final FormatVersion FORMAT = new FormatVersion("table", 2);

  /** The format of a part that deletes and inserts rows. Its version stays below 256. */
  public static final FormatVersion ROWS_FORMAT = new FormatVersion("table rows", 2);

  private static final int MAGIC = 0x4c_59_48;
  private static final int MAGIC_BITS = 24;

  private static final int ROWS = 1;

  private static final int BUFFER = 1024;

  private static final int LENGTH_MAX = Integer.MAX_VALUE - 64;

  private TableLog() {}

  /**
   * A table's schema and storage options.
   *
   * @param indexed the IDs of the indexed columns
   * @param isPinned whether the table is kept on the GPU; see {@link Table#isPinned}
   */
  public record Definition(Schema schema, Set<Integer> indexed, boolean isPinned) {
    public Definition(Schema schema) {
      this(schema, Set.of(), false);
    }

    public static Definition of(Table table) {
      return new Definition(table.schema(), table.indexed(), table.isPinned());
    }

    public Definition with(Schema other) {
      return new Definition(other, indexed, isPinned);
    }

    public Definition withIndexes(Set<Integer> others) {
      return new Definition(schema, others, isPinned);
    }

    public Definition pinned(boolean pinned) {
      return new Definition(schema, indexed, pinned);
    }
  }

  /**
   * Returns the oldest version of {@link #FORMAT} that can hold a schema. That one is written, so
   * that replicas of earlier builds get the tables that they can have.
   */
  public static int versionOf(Schema schema) {
    return schema.hasConstraints() ? 2 : version(schema);
  }

  // ---- writing

  /** Writes the body of a table change record. */
  private interface Body {
    void write(ByteWriter out) throws IOException;
  }

  /** An output buffer that checks for free heap before it grows or is copied. */
  private static final class PartBuffer extends ByteArrayOutputStream {
    @Override
    public synchronized void write(byte[] a, int off, int len) {
      if (len > buf.length - count) {
        int needed = checkLength((long) count + len);
        buf = Heap.copy(buf, 0, Math.clamp(buf.length * 3L / 2, needed, LENGTH_MAX));
      }
      super.write(a, off, len);
    }

    @Override
    public synchronized byte[] toByteArray() {
      return Heap.copy(buf, 0, count);
    }
  }

  private static int checkLength(long length) {
    if (length > LENGTH_MAX) {
      throw TableException.invalid("the rows are too large for a table");
    }
    return (int) length;
  }

  private static byte[] part(Body body) {
    ByteArrayOutputStream bytes = new PartBuffer();
    ByteWriter out = new ByteWriter(bytes, BUFFER);
    try {
      body.write(out);
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  /**
   * Returns the lowest version of both formats that has a schema's types, so that older replicas
   * can follow as long as possible. Version 2 adds I16, and makes NUMERIC exact.
   */
  private static int version(Schema schema) {
    for (Column column : schema.columns()) {
      if (isOfVersion2(column.type())
          || column.retyped().stream().anyMatch(old -> isOfVersion2(old.type()))) {
        return 2;
      }
    }
    return 1;
  }

  private static boolean isOfVersion2(Type type) {
    return type.isNumeric() || type.equals(Type.I16);
  }

  /** Encodes a change record that redefines a table's columns. */
  public static byte[] definition(Definition definition) {
    return part(
        out -> {
          out.write(versionOf(definition.schema) << MAGIC_BITS | MAGIC);
          TableCodec.write(definition.schema, out);
          out.write(definition.indexed.size());
          for (int id : new TreeSet<>(definition.indexed)) {
            out.write(id);
          }
          out.write(definition.isPinned ? 1 : 0);
        });
  }

  /**
   * Encodes a change record that inserts rows.
   *
   * @throws TableException for rows that don't fit their schema
   */
  public static byte[] insertion(Rows rows) {
    return change(new long[0], rows);
  }

  /**
   * Encodes a change record that deletes rows and inserts others in one step.
   *
   * @param deleted the row numbers, in ascending order
   * @throws TableException for rows that don't fit their schema
   */
  public static byte[] change(long[] deleted, Rows rows) {
    rows.check();
    return part(
        out -> {
          out.write(version(rows.schema()));
          writeRanges(deleted, out);
          out.write((rows.size() + RowGroup.ROWS - 1) / RowGroup.ROWS);
          for (int from = 0; from < rows.size(); from += RowGroup.ROWS) {
            writeGroup(rows, from, out);
          }
        });
  }

  /**
   * Encodes a change record that deletes rows, and inserts the live rows of another table with the
   * same schema.
   *
   * @param deleted the row numbers, in ascending order
   */
  public static byte[] change(long[] deleted, TableSnapshot inserted, Budget memory) {
    return part(
        out -> {
          out.write(version(inserted.schema()));
          writeRanges(deleted, out);
          out.write(inserted.groups().size());
          for (RowGroup group : inserted.groups()) {
            memory.check();
            memory.reserve(2 * group.memoryBytes()); // for the record, and its decoded form
            writeGroup(group, inserted.schema(), memory.child(), out);
          }
        });
  }

  private static void writeGroup(RowGroup group, Schema schema, Budget memory, ByteWriter out)
      throws IOException {
    if (group.live() < group.size()) {
      writeGroup(liveRows(group, schema, memory), 0, out);
      memory.releaseAll();
      return;
    }
    out.write(group.size());
    for (Column column : schema.columns()) {
      SegmentCodec.write(group.segment(column), out);
    }
  }

  private static Rows liveRows(RowGroup group, Schema schema, Budget memory) {
    Rows rows = new Rows(schema, memory);
    Scratch scratch = new Scratch();
    for (int from = 0; from < group.size(); from += Scratch.ROWS) {
      copy(group, from, 0, rows, scratch);
    }
    return rows;
  }

  private static void writeGroup(Rows rows, int from, ByteWriter out) throws IOException {
    int size = Math.min(RowGroup.ROWS, rows.size() - from);
    out.write(size);
    for (int i = 0; i < rows.schema().columns().size(); i++) {
      Vector values = rows.column(i).view();
      if (size < rows.size()) {
        ColumnBuilder some = new ColumnBuilder(values.type(), Budget.NONE);
        some.append(values, from, size);
        values = some.view();
      }
      SegmentCodec.write(
          Segment.encode(values, rows.schema().columns().get(i).hasDictionary()), out);
    }
  }

  /**
   * Builds a change record that inserts rows, one row group at a time, and keeps only the encoded
   * form.
   */
  public static final class Insertion {
    private static final int HEADER_BYTES = 3 * Integer.BYTES;

    /** The most that a segment's flags and counts take in the record, with its group's size. */
    private static final int SEGMENT_HEADER_MAX = 32;

    private final Query query;
    private final List<Group> groups = new ArrayList<>();

    /** An array for each thread that encodes. As garbage, they would cause most collections. */
    private final Queue<long[]> spareArrays = new ConcurrentLinkedQueue<>();

    private int length = HEADER_BYTES;
    private long rows;
    private int version = ROWS;

    /** An encoded row group, and the most bytes that it takes in the record. */
    public record Group(Schema schema, List<Segment> segments, int length) {}

    /** Creates an empty insertion, subject to the query's time and memory limits. */
    public Insertion(Query query) {
      this.query = query;
    }

    /** Creates an insertion, and lets {@code source} add its rows. */
    public static Insertion of(Query query, Consumer<Insertion> source) {
      Insertion insertion = new Insertion(query);
      source.accept(insertion);
      return insertion;
    }

    /**
     * Adds 1 to {@link RowGroup#ROWS} rows.
     *
     * @throws TableException for rows that don't fit their schema, or if a limit is exceeded
     */
    public void add(Rows group) {
      add(encode(group, false));
    }

    /** Encodes rows for {@link #add(Group)}, on the query's threads. Thread-safe. */
    public Group encode(Rows group) {
      return encode(group, group.size() > Scratch.ROWS);
    }

    private Group encode(Rows group, boolean isParallel) {
      query.check();
      group.check();
      List<Column> columns = group.schema().columns();
      Segment[] segments = new Segment[columns.size()];
      IntConsumer encode = i -> segments[i] = encode(group.vector(i), columns.get(i));
      if (isParallel) {
        query.forEach(segments.length, encode);
      } else {
        IntStream.range(0, segments.length).forEach(encode);
      }
      return group(group.schema(), List.of(segments));
    }

    private Segment encode(Vector values, Column column) {
      long[][] work = {Objects.requireNonNullElse(spareArrays.poll(), new long[0])};
      Segment segment =
          Segment.encode(
              values,
              column.hasDictionary(),
              length -> work[0] = work[0].length < length ? new long[length] : work[0]);
      spareArrays.add(work[0]);
      return segment;
    }

    private Group group(Schema schema, List<Segment> segments) {
      long bytes = 0;
      for (Segment segment : segments) {
        bytes += segment.memoryBytes() + SEGMENT_HEADER_MAX;
      }
      // Reserve twice the encoded size, because the segments may be copied into the record.
      query.budget().reserve(2 * bytes);
      return new Group(schema, segments, checkLength(bytes));
    }

    /** Adds a row group that has the columns of the table. */
    public void add(Group group) {
      length = checkLength((long) length + group.length);
      rows += group.segments.getFirst().size();
      version = version(group.schema);
      groups.add(group);
    }

    /** Adds the live rows of a table with the same columns. Whole groups keep their encoding. */
    public void add(TableSnapshot table) {
      Schema schema = table.schema();
      for (RowGroup group : table.groups()) {
        query.check();
        if (group.live() == group.size()) {
          add(group(schema, schema.columns().stream().map(group::segment).toList()));
        } else if (group.live() > 0) {
          Budget memory = query.budget().child();
          add(liveRows(group, schema, memory));
          memory.releaseAll();
        }
      }
    }

    public long rows() {
      return rows;
    }

    /** Returns the change record, which shares the segments instead of decoding them again. */
    public Part finish() {
      spareArrays.clear();
      List<List<Segment>> all = groups.stream().map(Group::segments).toList();
      return new Part(
          length,
          () -> record(all),
          true,
          table -> all.forEach(group -> table.insert(group.getFirst().size(), group)));
    }

    private byte[] record(List<List<Segment>> all) {
      int[] exact = {HEADER_BYTES};
      all.forEach(segments -> write(segments, (from, at, n) -> exact[0] += n));
      byte[] part = Heap.newBytes(exact[0]);
      ByteBuffer body = ByteBuffer.wrap(part).order(ByteOrder.LITTLE_ENDIAN);
      int deletedRanges = 0;
      body.putInt(version).putInt(deletedRanges).putInt(all.size());
      all.forEach(segments -> write(segments, body::put));
      return part;
    }

    /** Receives a range of an array. */
    private interface Sink {
      void put(byte[] from, int at, int n);
    }

    private static void write(List<Segment> group, Sink to) {
      OutputStream stream =
          new OutputStream() {
            @Override
            public void write(int b) {
              to.put(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] from, int at, int n) {
              to.put(from, at, n);
            }
          };
      ByteWriter out = new ByteWriter(stream, 16 * BUFFER);
      try {
        out.write(group.getFirst().size());
        for (Segment segment : group) {
          SegmentCodec.write(segment, out);
        }
        out.flush();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static void writeRanges(long[] rows, ByteWriter out) throws IOException {
    ColumnBuilder gaps = new ColumnBuilder(Type.I64, Budget.NONE);
    ColumnBuilder lengths = new ColumnBuilder(Type.I64, Budget.NONE);
    long end = 0;
    for (int i = 0; i < rows.length; ) {
      long first = rows[i];
      gaps.append(first - end);
      for (end = first; i < rows.length && rows[i] == end; i++) {
        end++;
      }
      lengths.append(end - first);
    }
    out.write(gaps.size());
    if (gaps.size() > 0) {
      Heap.require(2 * gaps.memoryBytes()); // temporary memory for encoding the ranges
      SegmentCodec.write(Segment.encode(gaps.view()), out);
      SegmentCodec.write(Segment.encode(lengths.view()), out);
    }
  }

  /**
   * Encodes change records that reinsert a table's live rows in large row groups.
   *
   * @param firstRow rows with lower numbers are left out
   * @param check called periodically; may throw to abort
   */
  public static List<byte[]> insertions(
      TableSnapshot table, long firstRow, Budget memory, Runnable check) {
    Schema schema = table.schema();
    List<byte[]> parts = new ArrayList<>();
    Budget buffered = memory.child();
    Rows rows = new Rows(schema, buffered);
    Scratch scratch = new Scratch();
    for (RowGroup group : table.groups()) {
      int skipped = Math.clamp(firstRow - group.firstRow(), 0, group.size());
      for (int from = skipped / Scratch.ROWS * Scratch.ROWS;
          from < group.size();
          from += Scratch.ROWS) {
        check.run();
        if (rows.size() + Scratch.ROWS > RowGroup.ROWS) {
          parts.add(insertion(rows));
          // Reserve twice the encoded size, to cover the decoded rows too.
          memory.reserve(2L * parts.getLast().length);
          buffered.releaseAll();
          rows = new Rows(schema, buffered);
        }
        copy(group, from, skipped, rows, scratch);
      }
    }
    if (rows.size() > 0) {
      parts.add(insertion(rows));
    }
    return parts;
  }

  /**
   * Copies the live rows of one batch of a row group, omitting the group's first {@code skipped}
   * rows.
   */
  private static void copy(RowGroup group, int from, int skipped, Rows rows, Scratch scratch) {
    Schema schema = rows.schema();
    Scratch.Mark mark = scratch.mark();
    int n = Math.min(Scratch.ROWS, group.size() - from);
    int[] places = scratch.ints();
    int live = 0;
    int found = group.live(from, n, places);
    for (int i = 0; i < found; i++) {
      if (from + places[i] >= skipped) {
        places[live++] = places[i];
      }
    }
    for (int i = 0; live > 0 && i < schema.columns().size(); i++) {
      Vector values = group.read(schema.columns().get(i), from, n, scratch);
      rows.column(i).append(live == n ? values : values.gather(places, live, false, scratch));
    }
    scratch.release(mark);
  }

  /**
   * Encodes a change record that deletes and reinserts a row group's live rows, so that the old
   * group can be freed.
   */
  public static byte[] relocation(RowGroup group, Schema schema, Budget memory) {
    return change(
        IntStream.range(0, group.size())
            .filter(row -> !group.isDeleted(row))
            .mapToLong(row -> group.firstRow() + row)
            .toArray(),
        liveRows(group, schema, memory));
  }

  // ---- reading

  /**
   * Reads the first word of a part, and returns that of rows as in version 1. Refuses a version
   * that only a later build knows.
   */
  private static int readKind(ByteReader in) throws IOException {
    int kind = in.readInt();
    if (isDefinition(kind)) {
      FORMAT.check(kind >>> MAGIC_BITS);

    } else if ((kind >>> Byte.SIZE) == 0) {
      ROWS_FORMAT.check(kind);
      return Math.min(kind, ROWS);
    }
    return kind;
  }

  private static boolean isDefinition(int kind) {
    return (kind & ((1 << MAGIC_BITS) - 1)) == MAGIC && kind != MAGIC;
  }

  private static Definition readDefinition(int kind, ByteReader in) throws IOException {
    Schema schema = TableCodec.readSchema(kind >>> MAGIC_BITS, in);
    Set<Integer> indexed = new HashSet<>();
    for (int i = in.readInt(0, schema.columns().size()); i > 0; i--) {
      int id = in.readInt();
      if (schema.columns().stream().noneMatch(column -> column.id() == id)) {
        throw TableException.format("the table is damaged: an index has no column");
      }
      indexed.add(id);
    }
    return new Definition(schema, indexed, in.readInt(0, 1) == 1);
  }

  /** A table change record, whose bytes are made only if the log or a replica needs them. */
  public static final class Part {
    private final int length;
    private final Supplier<byte[]> encoder;
    private final boolean onlyInserts;
    private final Consumer<Successor> change;
    private byte @Nullable [] bytes;

    private Part(
        int length, Supplier<byte[]> encoder, boolean onlyInserts, Consumer<Successor> change) {
      this.length = length;
      this.encoder = encoder;
      this.onlyInserts = onlyInserts;
      this.change = change;
    }

    private Part(byte[] bytes, boolean onlyInserts, Consumer<Successor> change) {
      this(bytes.length, () -> bytes, onlyInserts, change);
    }

    /** Returns the encoded form. The first call may have to copy all rows. */
    public synchronized byte[] bytes() {
      if (bytes == null) {
        bytes = encoder.get();
      }
      return bytes;
    }

    /** Returns the length of {@link #bytes}, or slightly more. */
    public int length() {
      return length;
    }

    public boolean onlyInserts() {
      return onlyInserts;
    }

    /** Applies the change, or throws a {@link TableException} if it is invalid for the table. */
    public Consumer<Successor> change() {
      return change;
    }

    public boolean isDefinition() {
      // An insertion need not be encoded to tell.
      return !onlyInserts
          && TableLog.isDefinition(
              ByteBuffer.wrap(bytes()).order(ByteOrder.LITTLE_ENDIAN).getInt());
    }
  }

  /**
   * Decodes a change record for a table with this schema and at most this many rows.
   *
   * @throws TableException if it is invalid
   */
  public static Part decode(byte[] bytes, Schema schema, long rows) {
    ByteReader in = new ByteReader(new ByteArrayInputStream(bytes));
    try {
      int kind = readKind(in);
      if (isDefinition(kind)) {
        Definition definition = readDefinition(kind, in);
        return new Part(bytes, false, table -> define(table, definition));
      }
      TableException.checkFormat(kind == ROWS, "a part is unknown");
      int ranges = in.readInt(0, (int) Math.min(Integer.MAX_VALUE, rows));
      List<Segment> deleted =
          ranges == 0
              ? List.of()
              : List.of(
                  SegmentCodec.read(Type.I64, ranges, in), SegmentCodec.read(Type.I64, ranges, in));
      List<List<Segment>> groups = new ArrayList<>();
      for (int i = in.readInt(0, Integer.MAX_VALUE); i > 0; i--) {
        int size = in.readInt(1, RowGroup.ROWS);
        groups.add(new ArrayList<>());
        for (Column column : schema.columns()) {
          groups.getLast().add(SegmentCodec.read(column.type(), size, in));
        }
      }
      return new Part(
          bytes,
          ranges == 0,
          table -> {
            if (ranges > 0) {
              delete(table, deleted.getFirst(), deleted.getLast());
            }
            groups.forEach(segments -> table.insert(segments.getFirst().size(), segments));
          });
    } catch (IOException e) {
      throw unchecked(e);
    }
  }

  private static RuntimeException unchecked(IOException e) {
    return e instanceof NewerFormatException newer
        ? TableException.of(newer)
        : new UncheckedIOException(e);
  }

  /**
   * Builds a table by applying change records, the first of which must be a table definition.
   *
   * @param check called periodically; may throw to abort
   * @throws TableException if they are invalid
   */
  public static Table read(Iterable<byte[]> parts, Runnable check) {
    Iterator<byte[]> each = parts.iterator();
    Successor table;
    try {
      table = begin(new ByteReader(new ByteArrayInputStream(each.next())));
    } catch (IOException e) {
      throw unchecked(e);
    }
    while (each.hasNext()) {
      check.run();
      decode(each.next(), table.schema(), table.rows()).change.accept(table);
    }
    return table.finish();
  }

  /**
   * Reads a table definition record, and returns a builder for an empty table with that definition.
   */
  static Successor begin(ByteReader in) throws IOException {
    int kind = readKind(in);
    TableException.checkFormat(isDefinition(kind), "its columns are not defined");
    Definition definition = readDefinition(kind, in);
    Successor table = Table.empty(definition.schema).next();
    define(table, definition);
    return table;
  }

  private static void define(Successor table, Definition definition) {
    table.define(definition.schema, definition.indexed);
    table.pin(definition.isPinned);
  }

  private static void delete(Successor table, Segment gaps, Segment lengths) {
    Scratch scratch = new Scratch(Budget.NONE, Longs.batchLength(gaps.size()));
    LongArrayList rows = new LongArrayList();
    long at = 0;
    for (int from = 0; from < gaps.size(); from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      int size = Math.min(Scratch.ROWS, gaps.size() - from);
      long[] gap = gaps.read(from, size, scratch).longs();
      long[] length = lengths.read(from, size, scratch).longs();
      for (int i = 0; i < size; i++) {
        at += gap[i];
        if (gap[i] < 0 || at < 0 || length[i] < 1 || length[i] > table.rows() - at) {
          throw TableException.format("the table is damaged: rows to delete are not there");
        }
        for (long end = at + length[i]; at < end; at++) {
          if (rows.size() == Scratch.ROWS) {
            table.delete(rows.elements(), rows.size());
            rows.clear();
          }
          rows.add(at);
        }
      }
      scratch.release(mark);
    }
    table.delete(rows.elements(), rows.size());
  }
}
