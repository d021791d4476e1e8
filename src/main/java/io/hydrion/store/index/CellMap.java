package io.hydrion.store.index;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator.Promise;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * A collection of keyed entries, called cells, that are either packed in insertion order or stored
 * in a {@link HashTable}. Subclasses define the payload of a cell.
 */
public abstract class CellMap extends AggregateValue {
  /*
   * A packed value consists of the cell count (2 bytes) and the cells in HashTable's format, all
   * inline. The root of a LINKED value has the fields of OverflowBlocks, then those of HashTable,
   * then those of the subclass.
   */
  static final int TABLE_FIELDS = OverflowBlocks.ROOT;
  public static final int OWN_FIELDS = TABLE_FIELDS + HashTable.ROOT_BYTES;

  private static final int HEAD = 2;
  private static final int PACKED_CELLS_MAX = 0xffff;
  private static final int PACKED_BYTES_MAX = 1 << 20;

  private final HashTable table;

  // The location of the entry (cell) last found or added. In the packed encoding, offsets are
  // relative to the value's start, since the key's record may move in memory.
  private int cell;
  private int payload;
  private int length;

  public CellMap(ValueType type, Owner owner, Partition partition, Entry entry) {
    super(type, owner, partition, entry);
    table = new Table(overflow);
  }

  /** Whether the key in a cell's payload equals the given key. */
  public abstract boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len);

  /** Returns the hash of the key in a cell's payload. */
  public abstract long hashOf(ByteBuffer a, int at, int n);

  /** The maximum number of cells in a packed value. */
  public abstract long packedMax();

  private final class Table extends HashTable {
    Table(OverflowBlocks overflow) {
      super(overflow, TABLE_FIELDS);
    }

    @Override
    public boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len) {
      return CellMap.this.hasKey(a, at, n, key, off, len);
    }

    @Override
    public long hashOf(ByteBuffer a, int at, int n) {
      return CellMap.this.hashOf(a, at, n);
    }
  }

  public final long hash(ByteBuffer key, int off, int len) {
    return SeededHash.of(key, off, len, partition.seed());
  }

  @Override
  public long size() {
    return !keyEntry.exists() ? 0 : isLinked() ? table.size() : count();
  }

  private int count() {
    return Buffers.getShort(record(), keyEntry.valueOffset);
  }

  private void setCount(int n) {
    Buffers.putShort(record(), keyEntry.valueOffset, n);
  }

  /**
   * The buffer that contains the payload of the cell last found or added. Valid until the next
   * change.
   */
  public final ByteBuffer payloadBytes() {
    return isLinked() ? table.bytes() : record();
  }

  public final int payloadOffset() {
    return isLinked() ? table.offset() : keyEntry.valueOffset + payload;
  }

  public final int payloadLength() {
    return isLinked() ? table.length() : length;
  }

  /**
   * Returns an identifier for the cell last found or randomly selected, valid until the collection
   * changes.
   */
  public final long cellPlace() {
    return isLinked() ? table.place() : cell;
  }

  /** Looks up a key's cell. */
  public final boolean findCell(ByteBuffer key, int off, int len) {
    if (!keyEntry.exists()) {
      return false;
    }
    if (isLinked()) {
      return table.find(hash(key, off, len), key, off, len);
    }
    ByteBuffer a = record();
    int end = keyEntry.valueOffset + keyEntry.valueLength;
    for (int at = keyEntry.valueOffset + HEAD; at < end; ) {
      int n = (int) (Varint.get(a, at) >>> 1);
      int body = at + Varint.size((long) n << 1);
      if (hasKey(a, body, n, key, off, len)) {
        pointAt(at, body, n);
        return true;
      }
      at = body + n;
    }
    return false;
  }

  private void pointAt(int at, int body, int n) {
    cell = at - keyEntry.valueOffset;
    payload = body - keyEntry.valueOffset;
    length = n;
  }

  /**
   * Adds a cell for a key known to be absent; the caller must write the payload at once.
   *
   * @param isSmall whether the cell may be in a packed value
   */
  public final void insertCell(ByteBuffer key, int off, int len, int n, boolean isSmall) {
    if (!isLinked()) {
      int bytes = packedCellBytes(n);
      int old = keyEntry.exists() ? keyEntry.valueLength : HEAD;
      int count = keyEntry.exists() ? count() : 0;
      if (isSmall && count < maxPacked() && old + bytes <= PACKED_BYTES_MAX) {
        resize(Encoding.PACKED, old + bytes);
        setCount(count + 1);
        grew(1);
        int at = keyEntry.valueOffset + old;
        pointAt(at, Varint.put(keyEntry.chunk, at, (long) n << 1), n);
        return;
      }
      unpack();
    }
    settle();
    table.insert(hash(key, off, len), n);
    grew(1);
  }

  /** Like {@link #insertCell}, for the key that {@link #findCell} has just failed to find. */
  public final void insertMissedCell(ByteBuffer key, int off, int len, int n, boolean isSmall) {
    if (isLinked() && table.tryInsertMissed(n)) {
      grew(1);
    } else {
      insertCell(key, off, len, n, isSmall);
    }
  }

  private int maxPacked() {
    return (int) Math.min(packedMax(), PACKED_CELLS_MAX);
  }

  /**
   * Changes the payload length of the cell last found. The caller must write the new payload
   * immediately.
   */
  public final void resizeCell(ByteBuffer key, int off, int len, int n, boolean isSmall) {
    if (n == payloadLength() && (isSmall || isLinked())) {
      return;
    }
    if (!isLinked()) {
      int grows = Varint.size((long) n << 1) + n - (payload - cell) - length;
      if (isSmall && keyEntry.valueLength + grows <= PACKED_BYTES_MAX) {
        resizePacked(n, grows);
        return;
      }
      unpack();
    }
    table.resize(hash(key, off, len), key, off, len, n);
  }

  private void resizePacked(int n, int grows) {
    int behind = payload + length;
    int tail = keyEntry.valueLength - behind;
    if (grows > 0) {
      resize(Encoding.PACKED, keyEntry.valueLength + grows);
    }
    ByteBuffer a = record();
    int value = keyEntry.valueOffset;
    Buffers.copy(a, value + behind, a, value + behind + grows, tail);
    if (grows < 0) {
      resize(Encoding.PACKED, keyEntry.valueLength + grows);
    }
    int at = keyEntry.valueOffset + cell;
    pointAt(at, Varint.put(record(), at, (long) n << 1), n);
  }

  /** Removes the cell last found. Removing the last one leaves an empty value. */
  public final void removeCell() {
    if (isLinked()) {
      table.remove();
      grew(-1);
      settle();
      return;
    }
    ByteBuffer a = record();
    int behind = payload + length;
    int value = keyEntry.valueOffset;
    Buffers.copy(a, value + behind, a, value + cell, keyEntry.valueLength - behind);
    setCount(count() - 1);
    grew(-1);
    resize(Encoding.PACKED, keyEntry.valueLength - (behind - cell));
  }

  /** Decides which entries of a packed collection to keep, given each entry's bytes. */
  @FunctionalInterface
  public interface Filter {
    boolean keeps(ByteBuffer a, int at, int n);
  }

  /** Removes all cells of a packed value that a filter rejects, and returns how many. */
  public final int retainPacked(Filter filter) {
    ByteBuffer a = record();
    int value = keyEntry.valueOffset;
    int end = value + keyEntry.valueLength;
    int to = value + HEAD;
    int removed = 0;
    for (int at = to; at < end; ) {
      int n = (int) (Varint.get(a, at) >>> 1);
      int body = at + Varint.size((long) n << 1);
      int next = body + n;
      if (filter.keeps(a, body, n)) {
        Buffers.copy(a, at, a, to, next - at);
        to += next - at;
      } else {
        removed++;
      }
      at = next;
    }
    if (removed > 0) {
      setCount(count() - removed);
      grew(-removed);
      resize(Encoding.PACKED, to - value);
    }
    return removed;
  }

  /** Converts the collection from the packed encoding to a hash table. */
  private void unpack() {
    toTable(
        into -> {
          int cells = keyEntry.exists() ? count() : 0;
          int at = HEAD;
          for (int i = 0; i < cells; i++) {
            ByteBuffer a = record();
            int n = (int) (Varint.get(a, keyEntry.valueOffset + at) >>> 1);
            at += Varint.size((long) n << 1);
            copyCell(a, keyEntry.valueOffset + at, n, into);
            at += n;
          }
        });
  }

  /** Replaces the record's value with a new hash table, which {@code fill} populates. */
  public final void toTable(Consumer<HashTable> fill) {
    OverflowBlocks built = newBlocks(0);
    fill.accept(new Table(built));
    link(built);
  }

  /**
   * Makes this value, which has no record, a copy of one with the LINKED encoding.
   *
   * @throws NoMemoryException when there is no room for it; nothing has changed then
   */
  protected final void copyTable(CellMap from) {
    long bytes = from.overflow.bytes();
    try (Promise promise = overflow.slabs().promise(bytes)) {
      OverflowBlocks built = newBlocks(bytes);
      from.copyTo(built);
      link(built);
      grew(size());
    }
  }

  /** Whether a packed value may have this many cells and bytes. */
  public final boolean canPack(int cells, int bytes) {
    return cells <= maxPacked() && HEAD + bytes <= PACKED_BYTES_MAX;
  }

  /** The size of a cell in a packed value. */
  public static int packedCellBytes(int n) {
    return Varint.size((long) n << 1) + n;
  }

  /**
   * Replaces the record's value by packed cells of the given total size, which the caller must
   * write at once with {@link #appendPacked}.
   */
  public final void toPackedCells(int cells, int bytes) {
    resize(Encoding.PACKED, HEAD + bytes);
    setCount(cells);
    cell = 0;
    payload = HEAD;
    length = 0;
  }

  /** Starts the next cell of a packed value. The caller writes its payload. */
  public final void appendPacked(int n) {
    int at = keyEntry.valueOffset + payload + length;
    pointAt(at, Varint.put(record(), at, (long) n << 1), n);
  }

  /**
   * Inserts a copy of an entry (cell) into a hash table. If the source bytes are in this value's
   * record, the insertion may move that record in memory.
   */
  private void copyCell(ByteBuffer a, int at, int n, HashTable into) {
    into.insert(hashOf(a, at, n), n);
    Buffers.copy(a, at, into.bytes(), into.offset(), n);
  }

  @Override
  public void copyTo(OverflowBlocks to) {
    table.copyTo(new Table(to));
    int fields = rootBytes() - OWN_FIELDS;
    Buffers.copy(record(), keyEntry.valueOffset + OWN_FIELDS, to.root(), OWN_FIELDS, fields);
  }

  @Override
  public void freeParts() {
    table.freeAll();
  }

  @Override
  public boolean relocateParts(DefragCursor from) {
    return table.relocate(from);
  }

  /** Passes all payloads to the visitor, which must not change the value. */
  public final void forEachCell(ElementVisitor visitor) {
    if (!keyEntry.exists()) {
      return;
    }
    if (isLinked()) {
      table.forEach(visitor);
      return;
    }
    ByteBuffer a = record();
    int end = keyEntry.valueOffset + keyEntry.valueLength;
    for (int at = keyEntry.valueOffset + HEAD; at < end; ) {
      int n = (int) (Varint.get(a, at) >>> 1);
      int body = at + Varint.size((long) n << 1);
      visitor.visit(a, body, n);
      at = body + n;
    }
  }

  /** As {@link HashTable#scan}; a packed value is returned in one step. */
  public final long scanCells(long cursor, long count, ElementVisitor visitor) {
    if (isLinked()) {
      return table.scan(cursor, count, visitor);
    }
    forEachCell(visitor);
    return 0;
  }

  /** Points at a random cell, with equal probability; the value must not be empty. */
  public final void randomCell(RandomGenerator random) {
    if (isLinked()) {
      table.random(random);
    } else {
      cellAt(random.nextInt(count()));
    }
  }

  /** Selects the n-th cell of a packed value, counting from 0. */
  private void cellAt(int rank) {
    ByteBuffer a = record();
    int at = keyEntry.valueOffset + HEAD;
    for (int i = 0; ; i++) {
      int n = (int) (Varint.get(a, at) >>> 1);
      int body = at + Varint.size((long) n << 1);
      if (i == rank) {
        pointAt(at, body, n);
        return;
      }
      at = body + n;
    }
  }
}
