package io.hydrion.module.table;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.encoding.Segment;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One version of a table's contents. Each change produces a new version. Rows, including deleted
 * ones, are numbered from 0 in insertion order, so replaying the same changes yields the same
 * numbers. Immutable to readers.
 */
public final class Table {
  /*
   * Versions share their append-only structures: the unencoded tail rows and the indexes. The first
   * Successor of a version appends to them in place, beyond the part that the version sees. Any
   * later Successor, including one after a failure, starts with copies.
   *
   * A fork leaves those structures alone. It has the row groups of its origin, and numbers its own
   * rows from FORK_ROW, so they never collide with those that the origin's successors get. Its
   * indexes have only its own rows, and a lookup also asks the origin.
   */

  /** The number of the first row that is inserted into a fork. */
  public static final long FORK_ROW = 1L << 61;

  /** Row groups smaller than this are merged. */
  private static final int SMALL = RowGroup.ROWS / 4;

  /**
   * Inserts with fewer rows than this are stored with high overhead. A table that consists mostly
   * of such rows is worth compacting.
   */
  private static final int FEW = 256;

  /** The estimated object overhead per column and row group, in bytes. */
  private static final int SEGMENT_BYTES = 160;

  private static final int UNCHECKED_MAX = 1 << 20;

  /** The worst-case bytes per row in a hash index, reached just after the index has grown. */
  public static final int INDEXED_ROW_BYTES = 40;

  private final Schema schema;
  private final List<RowGroup> closed;
  private final Tail tail;

  /** The rows that the tail has in this version. The snapshot lacks them if all are deleted. */
  private final RowGroup last;

  private final Set<Integer> indexed;

  /** The indexes of the keys and of the {@link #indexed} columns, by the ids of their columns. */
  private final Map<List<Integer>, HashIndex> indexes;

  private final @Nullable Table origin;
  private final boolean isPinned;
  private final long rows;
  private final long liveRows;
  private final long loose;
  private final TableSnapshot snapshot;
  private final AtomicBoolean continued = new AtomicBoolean();
  private final Map<Object, Object> derived = new ConcurrentHashMap<>();

  private Table(Successor from) {
    schema = from.schema;
    closed = List.copyOf(from.closed);
    tail = from.tail;
    last = tail.view(schema);
    indexed = from.indexed;
    indexes = Map.copyOf(from.indexes);
    origin = from.origin;
    isPinned = from.isPinned;
    rows = last.endRow();
    loose = from.loose;
    List<RowGroup> groups = new ArrayList<>(closed);
    if (last.live() > 0) {
      groups.add(last);
    }
    snapshot = new TableSnapshot(schema, List.copyOf(groups));
    liveRows = snapshot.rows();
  }

  /** The last rows, which are not encoded yet, and how many of them are deleted. */
  private static final class Tail {
    final long first;
    final List<ColumnBuilder> columns = new ArrayList<>();
    private long[] deleted = RowGroup.NONE_DELETED;
    private int gone;

    Tail(Schema schema, long first) {
      this.first = first;
      for (Column column : schema.columns()) {
        columns.add(new ColumnBuilder(column.type(), Budget.NONE));
      }
    }

    /** Copies the rows of a view into new arrays. */
    Tail(Schema schema, RowGroup view) {
      this(schema, view.firstRow());
      for (int i = 0; i < columns.size(); i++) {
        columns.get(i).append(((OpenSegment) view.segments().get(i)).values());
      }
      deleted = view.deleted();
      gone = view.size() - view.live();
    }

    int size() {
      return columns.getFirst().size();
    }

    RowGroup view(Schema schema) {
      int size = size();
      List<Segment> segments = new ArrayList<>();
      for (ColumnBuilder column : columns) {
        segments.add(new OpenSegment(column.view(), column.memoryBytes()));
      }
      if (gone > 0) {
        deleted = Arrays.copyOf(deleted, (size + 63) / 64);
      }
      List<Integer> ids = schema.columns().stream().map(Column::id).toList();
      return new RowGroup(first, size, schema.version(), ids, segments, deleted, size - gone);
    }

    void delete(Schema schema, int[] rows) {
      RowGroup left = view(schema).delete(rows, rows.length);
      deleted = left.deleted();
      gone = left.size() - left.live();
    }
  }

  /** A table without rows. */
  public static Table empty(Schema schema) {
    return new Successor(schema).finish();
  }

  public Schema schema() {
    return snapshot.schema();
  }

  public TableSnapshot snapshot() {
    return snapshot;
  }

  /**
   * Returns something small that is computed from this version, such as statistics, and is kept for
   * as long as the version is. Concurrent callers may each compute it, but get the same object.
   */
  public <T> T derived(Class<T> type, int column, Supplier<T> compute) {
    List<Object> key = List.of(type, column);
    if (!derived.containsKey(key)) {
      derived.putIfAbsent(key, compute.get());
    }
    return type.cast(Objects.requireNonNull(derived.get(key)));
  }

  /** The number of rows that are not deleted. */
  public long liveRows() {
    return liveRows;
  }

  /** The number that the next row will get. */
  public long nextRow() {
    return rows;
  }

  /** The ids of the columns that have an index, apart from those of keys. */
  public Set<Integer> indexed() {
    return indexed;
  }

  /** The names of the columns that have an index. */
  public List<String> indexedColumns() {
    return schema.columns().stream()
        .filter(column -> indexed.contains(column.id()))
        .map(Column::name)
        .toList();
  }

  /** Whether the table should be kept and queried on a GPU regardless of its size. */
  public boolean isPinned() {
    return isPinned;
  }

  /** Creates a table from the row groups of a snapshot. */
  public static Table of(TableSnapshot snapshot) {
    Successor table = new Successor(snapshot.schema());
    snapshot.groups().forEach(table::append);
    return table.finish();
  }

  /**
   * Returns a new version of this table with the given rows appended.
   *
   * @throws TableException if a value does not fit its column
   */
  public Table with(Rows added) {
    added.check();
    Successor next = next();
    for (int from = 0; from < added.size(); from += RowGroup.ROWS) {
      int size = Math.min(RowGroup.ROWS, added.size() - from);
      List<Segment> segments = new ArrayList<>();
      for (Column column : schema.columns()) {
        ColumnBuilder part = new ColumnBuilder(column.type(), Budget.NONE);
        part.append(added.column(segments.size()).view(), from, size);
        segments.add(new OpenSegment(part.view(), 0).encoded(column.hasDictionary()));
      }
      next.insert(size, segments);
    }
    return next.finish();
  }

  /**
   * Whether the table would be much smaller if it were rewritten: most of its rows are deleted or
   * were inserted a few at a time.
   */
  public boolean isLoose() {
    return rows - snapshot.rows() + loose > Math.max(FEW, rows / 2);
  }

  /**
   * A snapshot of only the rows that an index returns for values of a column, possibly including
   * false positives. Null if the column has no index.
   */
  public @Nullable TableSnapshot find(Column column, Vector values) {
    List<Integer> ids = List.of(column.id());
    if (!indexes.containsKey(ids) || (origin != null && !origin.indexes.containsKey(ids))) {
      return null;
    }
    LongArrayList found = new LongArrayList();
    Vector[] wanted = {values};
    // A key's one row is usually its newest, while the index also has all of the row's old
    // versions.
    KeyLookup lookup =
        schema.keys().stream()
            .filter(key -> key.columns().equals(ids))
            .findAny()
            .map(key -> new KeyLookup(this, key))
            .orElse(null);
    for (int i = 0; i < values.size(); i++) {
      if (lookup == null) {
        find(ids, wanted, i, row -> !found.add(row));
      } else {
        found.add(lookup.find(wanted, i));
      }
    }
    if (lookup != null && origin != null) {
      // A fork may have reused the key of a row that has been deleted since its origin.
      KeyLookup inOrigin = new KeyLookup(origin, lookup.key());
      for (int i = 0; i < values.size(); i++) {
        found.add(inOrigin.find(wanted, i));
      }
    }
    return snapshot.only(found);
  }

  /** Calls {@link HashIndex#find} for the index on some columns, and then for the origin's. */
  long find(List<Integer> ids, Vector[] values, int position, LongPredicate isWanted) {
    long row = findOwn(ids, values, position, isWanted);
    return row >= 0 || origin == null ? row : origin.find(ids, values, position, isWanted);
  }

  long findOwn(List<Integer> ids, Vector[] values, int position, LongPredicate isWanted) {
    HashIndex index = Objects.requireNonNull(indexes.get(ids));
    synchronized (index) {
      return index.find(values, position, isWanted);
    }
  }

  /** Returns the group that holds a row's values, which may outlast the row's deletion, or null. */
  @Nullable RowGroup groupOf(long row) {
    return row >= last.firstRow() && row < rows ? last : snapshot.groupOf(row);
  }

  /** The memory of the rows and indexes, in bytes. */
  public long memoryBytes() {
    long overhead = (long) SEGMENT_BYTES * (schema.columns().size() + 1);
    long bytes = 2 * overhead;
    for (RowGroup group : snapshot.groups()) {
      bytes += overhead + group.memoryBytes();
    }
    return bytes + indexBytes();
  }

  /** The memory of the indexes, in bytes. Those of a fork have only its own rows. */
  public long indexBytes() {
    long bytes = 0;
    for (HashIndex index : indexes.values()) {
      bytes += index.memoryBytes();
    }
    return bytes;
  }

  /**
   * Estimates an upper bound for {@link #memoryBytes} after adding rows with the given count and
   * encoded size.
   */
  public long memoryBytesWith(long addedRows, long addedBytes) {
    long bytes = memoryBytes() + addedBytes;
    for (HashIndex index : indexes.values()) {
      bytes += Math.max(0, INDEXED_ROW_BYTES * (snapshot.rows() + addedRows) - index.memoryBytes());
    }
    return bytes;
  }

  /** Fails when an existing value can't be converted to a column's new type. */
  public void checkRetype(String name, Schema next, Runnable check) {
    Column old = schema.column(name);
    Column column =
        next.columns().stream().filter(one -> one.id() == old.id()).findFirst().orElseThrow();
    if (Casts.isLossless(old.type(), column.type())) {
      return;
    }
    Scratch scratch = new Scratch();
    for (RowGroup group : snapshot.groups()) {
      for (int from = 0; from < group.size(); from += Scratch.ROWS) {
        check.run();
        Scratch.Mark mark = scratch.mark();
        int n = Math.min(Scratch.ROWS, group.size() - from);
        int[] places = scratch.ints();
        int live = group.live(from, n, places);
        if (live > 0) {
          Vector values = group.read(old, from, n, scratch).gather(places, live, false, scratch);
          Casts.cast(values, column.type(), Casts.OnError.FAIL, scratch);
        }
        scratch.release(mark);
      }
    }
  }

  /** Returns a builder for the next version of this table. */
  public Successor next() {
    return new Successor(this);
  }

  /**
   * Returns a version with the same rows, whose changes do not slow down those of this table. It
   * cannot be redefined or stored.
   */
  public Table fork() {
    return new Successor(this, new Tail(schema, FORK_ROW)).finish();
  }

  /** The table of which this is a fork, or null. */
  public @Nullable Table origin() {
    return origin;
  }

  /**
   * Moves the rows that were inserted into this fork to a fork of another table with the same
   * schema.
   *
   * @param deleted the rows of that table to delete, in ascending order
   */
  public Table rebase(Table onto, long[] deleted) {
    Successor next = next();
    next.origin = onto;
    next.closed.removeIf(group -> group.firstRow() < FORK_ROW);
    next.closed.addAll(0, onto.snapshot.groups());
    next.delete(deleted, deleted.length);
    return next.finish();
  }

  /** Builds a version by applying changes to the previous one. Not thread-safe. */
  public static final class Successor {
    private Schema schema;
    private final List<RowGroup> closed;
    private Tail tail;
    private Set<Integer> indexed = Set.of();
    private final Map<List<Integer>, HashIndex> indexes;
    private @Nullable Table origin;
    private boolean isPinned;
    private long loose;
    private long reserved;

    private Successor(Schema schema) {
      this.schema = schema;
      closed = new ArrayList<>();
      tail = new Tail(schema, 0);
      indexes = new HashMap<>();
      schema.keys().forEach(key -> indexes.put(key.columns(), new HashIndex()));
    }

    private Successor(Table origin, Tail tail) {
      this.origin = origin;
      this.tail = tail;
      schema = origin.schema;
      closed = new ArrayList<>(origin.snapshot.groups());
      indexed = origin.indexed;
      indexes = new HashMap<>();
      origin.indexes.keySet().forEach(ids -> indexes.put(ids, new HashIndex()));
      isPinned = origin.isPinned;
    }

    private Successor(Table before) {
      schema = before.schema;
      closed = new ArrayList<>(before.closed);
      isPinned = before.isPinned;
      loose = before.loose;
      origin = before.origin;
      indexed = before.indexed;
      indexes = new HashMap<>(before.indexes);
      if (!before.continued.getAndSet(true)) {
        tail = before.tail;
        return;
      }
      tail = before.last.live() > 0 ? new Tail(schema, before.last) : new Tail(schema, before.rows);
      // The entries of the other successor are only false positives. A fork is short-lived, and
      // keeps them.
      if (origin == null) {
        indexes.replaceAll((ids, shared) -> index(ids));
      }
    }

    public Schema schema() {
      return schema;
    }

    /** The count of rows ever inserted, which is also the next row number. */
    public long rows() {
      return tail.first + tail.size();
    }

    /**
     * Changes the columns, or which of them have an index.
     *
     * @throws TableException if the schema cannot be derived from the previous one
     */
    public void define(Schema next, Set<Integer> indexedIds) {
      if (!next.equals(schema)) {
        next.checkFollows(schema);
        close();
        for (Column column : next.columns()) {
          if (!column.typeIn(schema.version()).equals(column.type())) {
            indexes.keySet().removeIf(ids -> ids.contains(column.id()));
          }
        }
        schema = next;
        tail = new Tail(next, tail.first);
      }
      indexed = Set.copyOf(indexedIds);
      Set<List<Integer>> wanted = new HashSet<>();
      indexed.forEach(id -> wanted.add(List.of(id)));
      schema.keys().forEach(key -> wanted.add(key.columns()));
      indexes.keySet().retainAll(wanted);
      wanted.forEach(ids -> indexes.computeIfAbsent(ids, this::index));
    }

    public void pin(boolean pinned) {
      isPinned = pinned;
    }

    private HashIndex index(List<Integer> ids) {
      HashIndex index = new HashIndex();
      closed.forEach(group -> add(group, ids, index));
      add(tail.view(schema), ids, index);
      return index;
    }

    /** Indexes a group's live rows. In a loaded table, the others have the values of a live one. */
    private void add(RowGroup group, List<Integer> ids, HashIndex index) {
      List<Column> columns = schema.columns(ids);
      Scratch scratch = new Scratch();
      for (int from = 0; from < group.size(); from += Scratch.ROWS) {
        Scratch.Mark mark = scratch.mark();
        int n = Math.min(Scratch.ROWS, group.size() - from);
        int start = from;
        reserve((long) INDEXED_ROW_BYTES * n);
        Vector[] values = group.read(columns, from, n, scratch);
        synchronized (index) {
          index.add(values, 0, group.firstRow() + from, i -> !group.isDeleted(start + i));
        }
        scratch.release(mark);
      }
    }

    /** Indexes the tail's rows from a position on. */
    private void addTail(int from, List<Integer> ids, HashIndex index) {
      List<Column> columns = schema.columns(ids);
      Vector[] values = new Vector[columns.size()];
      Arrays.setAll(values, i -> tail.columns.get(schema.columns().indexOf(columns.get(i))).view());
      reserve((long) INDEXED_ROW_BYTES * (tail.size() - from));
      synchronized (index) {
        index.add(values, from, tail.first, i -> true);
      }
    }

    /**
     * Inserts rows.
     *
     * @param segments one per column, in schema order
     */
    public void insert(int size, List<Segment> segments) {
      loose += size < FEW ? size : 0;
      if (size >= SMALL) {
        List<Integer> ids = schema.columns().stream().map(Column::id).toList();
        append(new RowGroup(0, size, schema.version(), ids, segments, RowGroup.NONE_DELETED, size));
        return;
      }
      for (int i = 0; i < segments.size(); i++) {
        checkNulls(schema.columns().get(i), segments.get(i));
      }
      if (tail.size() + size > RowGroup.ROWS) {
        close();
      }
      int before = tail.size();
      Scratch batch = new Scratch(Budget.NONE, Longs.batchLength(size));
      for (int from = 0; from < size; from += Scratch.ROWS) {
        int n = Math.min(Scratch.ROWS, size - from);
        for (int i = 0; i < segments.size(); i++) {
          Scratch.Mark mark = batch.mark();
          Vector values = segments.get(i).read(from, n, batch);
          reserve(2 * plainBytes(values));
          tail.columns.get(i).append(values);
          batch.release(mark);
        }
      }
      indexes.forEach((ids, index) -> addTail(before, ids, index));
    }

    private static long plainBytes(Vector values) {
      long bytes = (long) Long.BYTES * values.size();
      for (int i = 0; i < values.size() && values.type().storage() == Type.Storage.BYTES; i++) {
        bytes += values.isNull(i) ? 0 : values.pool().length(values.entry(i));
      }
      return bytes;
    }

    /**
     * Rejects NULLs in a NOT NULL column. Queries rely on the constraint, and RESTORE payloads are
     * untrusted.
     *
     * @param values null if the rows have the column's default value
     */
    private static void checkNulls(Column column, @Nullable Segment values) {
      TableException.checkFormat(
          column.nullable() || (values == null ? column.initial() != null : !values.hasNulls()),
          "a column that is NOT NULL has a NULL");
    }

    /** Appends an encoded row group, assigning it the next row numbers. */
    public void append(RowGroup rows) {
      for (Column column : schema.columns()) {
        int at = rows.columns().indexOf(column.id());
        checkNulls(column, at < 0 ? null : rows.segments().get(at));
      }
      close();
      RowGroup group = rows.withFirstRow(tail.first);
      reserve(group.memoryBytes());
      closed.add(group);
      indexes.forEach((ids, index) -> add(group, ids, index));
      tail = new Tail(schema, group.firstRow() + group.size());
    }

    /** Advances the next row number to {@code row}, skipping the numbers of deleted rows. */
    public void skipTo(long row) {
      TableException.checkFormat(
          row >= rows() && row < Long.MAX_VALUE / 2, "rows are out of order");
      close();
      tail = new Tail(schema, row);
    }

    /**
     * Checks that the heap can hold more data, because a few encoded bytes can expand into many
     * rows or long strings.
     */
    private void reserve(long bytes) {
      reserved += bytes;
      if (reserved >= UNCHECKED_MAX) {
        Heap.require(reserved);
        reserved = 0;
      }
    }

    /** Encodes the unencoded rows at the end of the table into a new row group. */
    private void close() {
      RowGroup last = tail.view(schema);
      if (last.live() > 0) {
        closed.add(last.encoded(schema));
      }
      tail = new Tail(schema, last.firstRow() + last.size());
    }

    /**
     * Deletes rows by their numbers, which must be ascending.
     *
     * @throws TableException for rows that do not exist
     */
    public void delete(long[] rows, int n) {
      int at = 0;
      while (at < n && rows[at] < tail.first) {
        int place = TableSnapshot.find(closed, rows[at]);
        if (place < 0) {
          throw noRow(rows[at]);
        }
        RowGroup group = closed.get(place);
        int start = at;
        while (at < n && rows[at] < group.firstRow() + group.size()) {
          at++;
        }
        RowGroup left = group.delete(places(rows, start, at, group.firstRow()), at - start);
        if (left.live() == 0) {
          closed.remove(place);
        } else {
          closed.set(place, left);
        }
      }
      if (at < n) {
        if (rows[n - 1] >= tail.first + tail.size()) {
          throw noRow(rows[n - 1]);
        }
        tail.delete(schema, places(rows, at, n, tail.first));
      }
      if (closed.isEmpty() && tail.gone == tail.size()) {
        close();
        indexes.replaceAll((ids, index) -> new HashIndex());
      }
    }

    private static TableException noRow(long row) {
      return TableException.format("there is no row %d to delete", row);
    }

    private static int[] places(long[] rows, int from, int to, long first) {
      int[] places = new int[to - from];
      for (int i = 0; i < places.length; i++) {
        places[i] = (int) (rows[from + i] - first);
      }
      return places;
    }

    public Table finish() {
      return new Table(this);
    }
  }
}
