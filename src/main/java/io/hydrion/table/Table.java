package io.hydrion.table;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.table.data.Casts;
import io.hydrion.table.data.Casts.OnError;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.data.ValueText;
import io.hydrion.table.data.Vector;
import io.hydrion.table.encoding.OpenSegment;
import io.hydrion.table.encoding.Segment;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Rows in typed columns. Thread-safe: writers take the table's lock, readers take a {@link
 * #snapshot} and need no lock while they work on it.
 */
public final class Table {
  /*
   * Rows are appended to the open group; when that is full it is closed, and encoded later by
   * maintain(). A delete marks the row; an update marks it and appends a new one. Each group
   * reserves RowGroup.ROWS row numbers, so the groups may be filled in any order.
   */

  /** Groups with fewer live rows are dissolved: their rows are appended again. */
  private static final int SPARSE = RowGroup.ROWS / 4;

  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private Schema schema;

  /** The closed groups in the order of their numbers. */
  @GuardedBy("lock")
  private List<RowGroup> closed = List.of();

  @GuardedBy("lock")
  private List<ColumnBuilder> open;

  @GuardedBy("lock")
  private long openFirst;

  @GuardedBy("lock")
  private long[] openDeleted = RowGroup.NONE_DELETED;

  @GuardedBy("lock")
  private int openLive;

  @GuardedBy("lock")
  private long nextGroup = RowGroup.ROWS;

  @GuardedBy("lock")
  private final Map<Integer, HashIndex> indexes = new HashMap<>();

  /** The cached snapshot, or null if the table has changed since it was taken. */
  private volatile @Nullable TableSnapshot current;

  private final @Nullable TableVersion origin;

  public Table(Schema schema) {
    this.origin = null;
    this.schema = schema;
    this.open = builders(schema);
  }

  /** Creates a table from a version. It shares that version's indexes until it is modified. */
  Table(TableVersion version) {
    schema = version.schema();
    open = List.of();
    closed = version.snapshot().groups();
    nextGroup = closed.isEmpty() ? 0 : closed.getLast().firstRow() + RowGroup.ROWS;
    open(schema);
    current = version.snapshot();
    origin = version;
  }

  /** A table that holds the rows of a snapshot. */
  public static Table of(TableSnapshot snapshot) {
    Table table = new Table(snapshot.schema());
    table.adopt(snapshot.groups());
    return table;
  }

  /** Adds whole groups unchanged. Their rows must match the current schema. */
  public void adopt(List<RowGroup> groups) {
    lock.lock();
    try {
      List<RowGroup> renumbered = new ArrayList<>(closed);
      for (RowGroup group : groups) {
        renumbered.add(group.withFirstRow(nextGroup));
        nextGroup += RowGroup.ROWS;
      }
      closed = List.copyOf(renumbered);
      if (open.getFirst().size() == 0) {
        open(schema); // after them, to preserve insertion order
      }
      current = null;
    } finally {
      lock.unlock();
    }
  }

  private static List<ColumnBuilder> builders(Schema schema) {
    List<ColumnBuilder> builders = new ArrayList<>();
    for (Column column : schema.columns()) {
      builders.add(new ColumnBuilder(column.type(), MemoryTracker.unlimited()));
    }
    return builders;
  }

  public Schema schema() {
    return snapshot().schema();
  }

  /** As {@link TableVersion#isPinned}. */
  public boolean isPinned() {
    return origin != null && origin.isPinned();
  }

  /** The table's current contents. Waits for a writer only when the table has just changed. */
  public TableSnapshot snapshot() {
    TableSnapshot known = current;
    if (known != null) {
      return known;
    }
    lock.lock();
    try {
      return locked();
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private TableSnapshot locked() {
    TableSnapshot known = current;
    if (known == null) {
      List<RowGroup> groups = new ArrayList<>(closed);
      if (openLive > 0) {
        groups.add(openGroup());
      }
      known = new TableSnapshot(schema, List.copyOf(groups));
      current = known;
    }
    return known;
  }

  @GuardedBy("lock")
  private RowGroup openGroup() {
    int size = open.getFirst().size();
    List<Segment> segments = new ArrayList<>();
    for (ColumnBuilder column : open) {
      segments.add(new OpenSegment(column.view(), column.memoryBytes()));
    }
    int words = (size + 63) / 64;
    if (openDeleted.length > 0 && openDeleted.length < words) {
      openDeleted = Arrays.copyOf(openDeleted, words);
    }
    List<Integer> ids = schema.columns().stream().map(Column::id).toList();
    return new RowGroup(openFirst, size, schema.version(), ids, segments, openDeleted, openLive);
  }

  /** Appends rows, all or none; they must match the current schema. */
  public void insert(Rows rows) {
    change((now, changes) -> changes.insert(rows));
  }

  /** Collects the effects of a change. They are applied only after the change returns. */
  public static final class Changes {
    private record Deleted(RowGroup group, int[] rows) {}

    private final List<Deleted> deleted = new ArrayList<>();
    private final List<Rows> inserted = new ArrayList<>();

    /** Deletes rows of a group of the snapshot that the change was given. */
    public void delete(RowGroup group, int[] rows) {
      deleted.add(new Deleted(group, rows));
    }

    public void insert(Rows rows) {
      inserted.add(rows);
    }
  }

  /** Computes changes from the table's contents. */
  @FunctionalInterface
  public interface Change {
    void decide(TableSnapshot now, Changes changes);
  }

  /**
   * Changes the table atomically: no other writer runs between the snapshot and the changes, and no
   * reader sees a partial result. Readers continue while the change is computed.
   */
  public void change(Change change) {
    lock.lock();
    try {
      Changes changes = new Changes();
      change.decide(locked(), changes);
      for (Rows rows : changes.inserted) {
        if (rows.schema().version() != schema.version()) {
          throw new TableException(
              TableException.Reason.SCHEMA_CHANGED, "the table's schema has changed meanwhile");
        }
        rows.check();
      }
      for (Changes.Deleted deleted : changes.deleted) {
        delete(deleted.group.firstRow(), deleted.rows);
      }
      for (Rows rows : changes.inserted) {
        append(rows);
      }
      current = null;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void delete(long firstRow, int[] rows) {
    if (firstRow == openFirst) {
      RowGroup left = openGroup().delete(rows, rows.length);
      openDeleted = left.deleted();
      openLive = left.live();
    } else {
      RowGroup group = closed.get(find(firstRow));
      RowGroup left = group.delete(rows, rows.length);
      replace(group, left.live() == 0 ? null : left);
    }
  }

  @GuardedBy("lock")
  private void replace(RowGroup old, @Nullable RowGroup by) {
    List<RowGroup> groups = new ArrayList<>(closed);
    int at = find(old.firstRow());
    if (by == null) {
      groups.remove(at);
    } else {
      groups.set(at, by);
    }
    closed = List.copyOf(groups);
  }

  /** The index of the closed group that covers a row number, or a negative number. */
  @GuardedBy("lock")
  private int find(long row) {
    int low = 0;
    int high = closed.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      long first = closed.get(middle).firstRow();
      if (row < first) {
        high = middle - 1;
      } else if (row >= first + closed.get(middle).size()) {
        low = middle + 1;
      } else {
        return middle;
      }
    }
    return -low - 1;
  }

  @GuardedBy("lock")
  private void append(Rows rows) {
    List<Vector> values = new ArrayList<>();
    for (int i = 0; i < schema.columns().size(); i++) {
      values.add(rows.column(i).view());
    }
    append(values, rows.size());
  }

  @GuardedBy("lock")
  private void append(List<Vector> values, int n) {
    for (int from = 0; from < n; ) {
      int size = open.getFirst().size();
      if (size == RowGroup.ROWS) {
        close();
        open(schema);
        size = 0;
      }
      int part = Math.min(n - from, RowGroup.ROWS - size);
      for (int i = 0; i < values.size(); i++) {
        open.get(i).append(values.get(i), from, part);
      }
      openLive += part;
      for (Map.Entry<Integer, HashIndex> index : indexes.entrySet()) {
        for (int i = 0; i < schema.columns().size(); i++) {
          if (schema.columns().get(i).id() == index.getKey()) {
            index.getValue().add(values.get(i), from, part, openFirst + size, this::isLive);
          }
        }
      }
      from += part;
    }
  }

  /** Called by indexes, which are only used under the lock. */
  @SuppressWarnings("GuardedBy")
  private boolean isLive(long row) {
    assert lock.isHeldByCurrentThread();
    if (row >= openFirst && row < openFirst + RowGroup.ROWS) {
      int at = (int) (row - openFirst);
      return at >>> 6 >= openDeleted.length || (openDeleted[at >>> 6] >>> at & 1) == 0;
    }
    int group = find(row);
    return group >= 0 && !closed.get(group).isDeleted((int) (row - closed.get(group).firstRow()));
  }

  /** Closes the open group. The caller must then open a new one. */
  @GuardedBy("lock")
  private void close() {
    if (openLive > 0) {
      List<RowGroup> groups = new ArrayList<>(closed);
      groups.add(-find(openFirst) - 1, openGroup());
      closed = List.copyOf(groups);
    }
  }

  @GuardedBy("lock")
  private void open(Schema next) {
    schema = next;
    open = builders(next);
    openFirst = nextGroup;
    openDeleted = RowGroup.NONE_DELETED;
    openLive = 0;
    nextGroup += RowGroup.ROWS;
  }

  /**
   * Encodes a closed group, or dissolves one that has few rows left. Most of the work is done
   * without the lock.
   *
   * @return whether there may be more to do
   */
  public boolean maintain() {
    List<RowGroup> groups = snapshot().groups();
    for (int i = 0; i < groups.size(); i++) {
      RowGroup group = groups.get(i);
      // The last one may be the open group.
      boolean mayGrow = i == groups.size() - 1 && group.size() < RowGroup.ROWS;
      if (!mayGrow && group.segments().getFirst() instanceof OpenSegment) {
        return replace(group.encoded(schema()));
      }
      if (group.live() < SPARSE && dissolve(group.firstRow())) {
        return true;
      }
    }
    return false;
  }

  private boolean replace(RowGroup encoded) {
    lock.lock();
    try {
      if (encoded.firstRow() == openFirst) {
        close();
        open(schema);
      }
      int at = find(encoded.firstRow());
      if (at >= 0) {
        RowGroup now = closed.get(at);
        replace(now, encoded.withDeleted(now.deleted(), now.live()));
        current = null;
      }
      return true;
    } finally {
      lock.unlock();
    }
  }

  private boolean dissolve(long firstRow) {
    lock.lock();
    try {
      int at = find(firstRow);
      if (at < 0 || firstRow == openFirst || closed.get(at).live() >= SPARSE) {
        return false;
      }
      RowGroup group = closed.get(at);
      replace(group, null);
      copy(group);
      current = null;
      return true;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void copy(RowGroup group) {
    Scratch scratch = new Scratch();
    for (int from = 0; from < group.size(); from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      int[] rows = scratch.ints();
      int size = Math.min(Scratch.ROWS, group.size() - from);
      int n = group.live(from, size, rows);
      List<Vector> values = new ArrayList<>();
      for (Column column : n == 0 ? List.<Column>of() : schema.columns()) {
        values.add(group.read(column, from, size, scratch).gather(rows, n, false, scratch));
      }
      append(values, n);
      scratch.release(mark);
    }
  }

  /**
   * Adds a column.
   *
   * @param initial the value for existing rows, as text, or null for NULL
   */
  public void addColumn(String name, Type type, boolean nullable, byte @Nullable [] initial) {
    ColumnBuilder value = new ColumnBuilder(type, MemoryTracker.unlimited());
    if (initial == null) {
      value.appendNull();
    } else {
      ValueText.append(value, initial, 0, initial.length);
    }
    alter(old -> old.add(name, type, nullable, value.view().get(0)));
  }

  public void dropColumn(String name) {
    alter(old -> old.drop(name));
  }

  public void renameColumn(String name, String to) {
    alter(old -> old.rename(name, to));
  }

  /** Changes a column's type; fails when an existing value can't be converted. */
  public void retypeColumn(String name, Type type) {
    alter(old -> old.retype(name, type));
  }

  private void alter(UnaryOperator<Schema> change) {
    lock.lock();
    try {
      Schema next = change.apply(schema);
      List<Integer> indexed = new ArrayList<>();
      for (Column column : next.columns()) {
        for (Column old : schema.columns()) {
          if (old.id() == column.id() && !Casts.isLossless(old.type(), column.type())) {
            forEachBatch(
                old,
                (values, row) -> Casts.cast(values, column.type(), OnError.FAIL, new Scratch()));
          }
        }
        if (indexes.containsKey(column.id())) {
          indexed.add(column.id());
        }
      }
      close();
      open(next);
      indexes.keySet().retainAll(indexed);
      for (Column column : next.columns()) {
        if (!column.retyped().isEmpty() && column.retyped().getLast().until() == next.version()) {
          if (indexes.containsKey(column.id())) {
            indexes.put(column.id(), index(column));
          }
        }
      }
      current = null;
    } finally {
      lock.unlock();
    }
  }

  /** Creates a hash index on a column. All later changes keep it up to date. */
  public void createIndex(String column) {
    lock.lock();
    try {
      Column indexed = schema.column(column);
      if (!indexes.containsKey(indexed.id())) {
        indexes.put(indexed.id(), index(indexed));
      }
    } finally {
      lock.unlock();
    }
  }

  public void dropIndex(String column) {
    lock.lock();
    try {
      indexes.remove(schema.column(column).id());
    } finally {
      lock.unlock();
    }
  }

  /** The names of the columns that have an index. */
  public List<String> indexedColumns() {
    lock.lock();
    try {
      List<String> names = new ArrayList<>();
      for (Column column : schema.columns()) {
        if (indexes.containsKey(column.id())) {
          names.add(column.name());
        }
      }
      return names;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private HashIndex index(Column column) {
    HashIndex index = new HashIndex();
    forEachBatch(column, (values, row) -> index.add(values, 0, values.size(), row, this::isLive));
    return index;
  }

  private interface BatchConsumer {
    /** Receives the values of consecutive live rows. */
    void accept(Vector values, long firstRow);
  }

  /** Reads a whole column, one run of live rows at a time. */
  @GuardedBy("lock")
  private void forEachBatch(Column column, BatchConsumer consumer) {
    Scratch scratch = new Scratch();
    for (RowGroup group : locked().groups()) {
      for (int from = 0; from < group.size(); from += Scratch.ROWS) {
        Scratch.Mark mark = scratch.mark();
        int size = Math.min(Scratch.ROWS, group.size() - from);
        int[] rows = scratch.ints();
        int n = group.live(from, size, rows);
        Vector values = n == 0 ? null : group.read(column, from, size, scratch);
        for (int i = 0; values != null && i < n; ) {
          int end = i + 1;
          while (end < n && rows[end] == rows[end - 1] + 1) {
            end++;
          }
          int[] stretch = Arrays.copyOfRange(rows, i, end);
          consumer.accept(
              values.gather(stretch, end - i, false, scratch), group.firstRow() + from + rows[i]);
          i = end;
        }
        scratch.release(mark);
      }
    }
  }

  /**
   * A snapshot of only the rows that an index returns for the given values, possibly including
   * false positives. Null if the column has no index.
   *
   * @param values of the column's type
   */
  public @Nullable TableSnapshot find(Column column, Vector values) {
    lock.lock();
    try {
      if (origin != null && current == origin.snapshot()) {
        return origin.find(column, values);
      }
      HashIndex index = indexes.get(column.id());
      if (index == null) {
        return null;
      }
      LongArrayList rows = new LongArrayList();
      index.find(values, rows);
      return locked().only(rows);
    } finally {
      lock.unlock();
    }
  }

  /** The memory used by the column and index arrays. */
  public long memoryBytes() {
    lock.lock();
    try {
      long bytes = 0;
      for (RowGroup group : closed) {
        bytes += group.memoryBytes();
      }
      for (ColumnBuilder column : open) {
        bytes += column.memoryBytes();
      }
      for (HashIndex index : indexes.values()) {
        bytes += index.memoryBytes();
      }
      return bytes + 8L * openDeleted.length;
    } finally {
      lock.unlock();
    }
  }
}
