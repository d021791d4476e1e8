package io.hydrion.store.set;

import static io.hydrion.config.Directives.SET_MAX_INTSET_ENTRIES;
import static io.hydrion.config.Directives.SET_MAX_LISTPACK_ENTRIES;
import static io.hydrion.config.Directives.SET_MAX_LISTPACK_VALUE;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.index.CellMap;
import io.hydrion.store.index.HashTable;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/**
 * A set. A small set of integers is stored as a sorted array, and any other set as the cells of a
 * {@link CellMap}.
 */
public final class SetValue extends CellMap {
  /*
   * A cell's payload is the set member. The integer encoding consists of the width (1 byte),
   * followed by the integers in ascending order, 2, 4 or 8 bytes each.
   */
  private static final int INTEGERS_HEAD = 1;
  private static final int INTEGERS_MAX = 1 << 17;

  private final ByteBuffer text = ByteBuffer.allocate(Bytes.LONG_TEXT_MAX);
  private int textLength;
  private int found;

  public SetValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.SET, owner, partition, entry);
  }

  @Override
  public boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len) {
    return n == len && Buffers.equal(a, at, key, off, n);
  }

  @Override
  public long hashOf(ByteBuffer a, int at, int n) {
    return hash(a, at, n);
  }

  @Override
  public long packedMax() {
    return owner.limits().get(SET_MAX_LISTPACK_ENTRIES);
  }

  @Override
  public int rootBytes() {
    return OWN_FIELDS;
  }

  /** Whether the set is stored as sorted integers. */
  public boolean isIntegers() {
    return keyEntry.exists() && keyEntry.encoding() == Encoding.INTEGERS;
  }

  @Override
  public long size() {
    return isIntegers() ? integers() : super.size();
  }

  private boolean isSmall(int len) {
    return len <= owner.limits().get(SET_MAX_LISTPACK_VALUE);
  }

  private static boolean isInteger(ByteBuffer a, int off, int len) {
    return len <= Bytes.LONG_TEXT_MAX && Buffers.isLong(a, off, len);
  }

  /** Looks up a member and makes it the current one. */
  public boolean contains(ByteBuffer a, int off, int len) {
    if (isIntegers()) {
      return isInteger(a, off, len) && findInteger(Buffers.parseLong(a, off, len));
    }
    return findCell(a, off, len);
  }

  /** Adds a member; false when it already exists. */
  public boolean add(ByteBuffer a, int off, int len) {
    if (!keyEntry.exists() || isIntegers()) {
      if (isInteger(a, off, len)) {
        return addInteger(Buffers.parseLong(a, off, len));
      }
      if (keyEntry.exists()) {
        convertToCells();
      }
    }
    if (findCell(a, off, len)) {
      return false;
    }
    insertMissedCell(a, off, len, len, !isLinked() && isSmall(len));
    Buffers.copy(a, off, payloadBytes(), payloadOffset(), len);
    return true;
  }

  /** Adds a member known to be absent. */
  public void addAbsent(ByteBuffer a, int off, int len) {
    if (!keyEntry.exists() || isIntegers()) {
      add(a, off, len);
    } else {
      addCell(a, off, len);
    }
  }

  /**
   * Fills this set, which must be empty and without a record, with the members of another.
   *
   * @throws NoMemoryException when there is no room for them
   */
  public void copyFrom(SetValue from) {
    long compactMax = Math.max(packedMax(), owner.limits().get(SET_MAX_INTSET_ENTRIES));
    if (from.isLinked() && from.size() > compactMax) {
      copyTable(from);
    } else {
      // The members may fit a more compact encoding than they have.
      from.forEach(
          (a, at, n) -> {
            overflow.slabs().requireRoom(n);
            addAbsent(a, at, n);
          });
    }
  }

  private void addCell(ByteBuffer a, int off, int len) {
    insertCell(a, off, len, len, isSmall(len));
    Buffers.copy(a, off, payloadBytes(), payloadOffset(), len);
  }

  /**
   * Removes a member; false when it does not exist. Removing the last one leaves an empty value.
   */
  public boolean remove(ByteBuffer a, int off, int len) {
    if (!contains(a, off, len)) {
      return false;
    }
    removeFound();
    return true;
  }

  /** Removes the current member. */
  public void removeFound() {
    if (isIntegers()) {
      removeInteger();
    } else {
      removeCell();
    }
  }

  /**
   * Selects a random member, with equal probability, as the current one; the set must not be empty.
   */
  public void random(RandomGenerator random) {
    if (isIntegers()) {
      found = random.nextInt(integers());
    } else {
      randomCell(random);
    }
  }

  /** Returns an identifier for the current member, valid until the set changes. */
  public long place() {
    return isIntegers() ? found : cellPlace();
  }

  /** Whether this flyweight and the other point at the same key's set. */
  public boolean isSameAs(SetValue other) {
    return partition == other.partition && keyEntry.place() == other.keyEntry.place();
  }

  /** The buffer that contains the current member. Valid until the next change. */
  public ByteBuffer bytes() {
    if (isIntegers()) {
      textLength = Buffers.putDecimal(text, 0, integer(found));
      return text;
    }
    return payloadBytes();
  }

  /** The start of the current member in {@link #bytes}. */
  public int offset() {
    return isIntegers() ? 0 : payloadOffset();
  }

  /** The length of the current member; call {@link #bytes} first. */
  public int length() {
    return isIntegers() ? textLength : payloadLength();
  }

  /** Passes all members to the visitor. */
  public void forEach(ElementVisitor visitor) {
    if (!isIntegers()) {
      forEachCell(visitor);
      return;
    }
    int n = integers();
    for (int i = 0; i < n; i++) {
      visitor.visit(text, 0, Buffers.putDecimal(text, 0, integer(i)));
    }
  }

  /** Passes members from a cursor on to the visitor, as {@link HashTable#scan} does. */
  public long scan(long cursor, long count, ElementVisitor visitor) {
    if (isIntegers()) {
      forEach(visitor);
      return 0;
    }
    return scanCells(cursor, count, visitor);
  }

  // ---- integers

  private int width() {
    return record().get(keyEntry.valueOffset);
  }

  private int integers() {
    return integers(record(), keyEntry.valueOffset, keyEntry.valueLength);
  }

  /** The number of members of a set that is encoded as a sorted integer array. */
  private static int integers(ByteBuffer a, int at, int n) {
    return (n - INTEGERS_HEAD) / Buffers.get(a, at);
  }

  private long integer(int index) {
    int width = width();
    return get(record(), keyEntry.valueOffset + INTEGERS_HEAD + index * width, width);
  }

  private static long get(ByteBuffer a, int at, int width) {
    return switch (width) {
      case 2 -> (short) Buffers.getShort(a, at);
      case 4 -> Buffers.getInt(a, at);
      default -> Buffers.getLong(a, at);
    };
  }

  private static void put(ByteBuffer a, int at, int width, long value) {
    switch (width) {
      case 2 -> Buffers.putShort(a, at, (int) value);
      case 4 -> Buffers.putInt(a, at, (int) value);
      default -> Buffers.putLong(a, at, value);
    }
  }

  private static int widthOf(long value) {
    return value == (short) value ? 2 : value == (int) value ? 4 : 8;
  }

  /** Finds an integer, or the position where it belongs. */
  private boolean findInteger(long value) {
    int low = 0;
    int high = integers();
    while (low < high) {
      int middle = (low + high) >>> 1;
      long there = integer(middle);
      if (there == value) {
        found = middle;
        return true;
      }
      if (there < value) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    found = low;
    return false;
  }

  private boolean addInteger(long value) {
    int count = 0;
    int width = widthOf(value);
    found = 0;
    if (keyEntry.exists()) {
      if (findInteger(value)) {
        return false;
      }
      count = integers();
      if (width > width()) {
        widen(count, width);
      }
      width = width();
    }
    if (count >= Math.min(owner.limits().get(SET_MAX_INTSET_ENTRIES), INTEGERS_MAX)) {
      if (count > 0) {
        convertToCells();
      }
      insertText(Buffers.putDecimal(text, 0, value));
      return true;
    }
    resize(Encoding.INTEGERS, INTEGERS_HEAD + (count + 1) * width);
    ByteBuffer a = record();
    Buffers.put(a, keyEntry.valueOffset, (byte) width);
    int at = keyEntry.valueOffset + INTEGERS_HEAD + found * width;
    Buffers.copy(a, at, a, at + width, (count - found) * width);
    put(a, at, width, value);
    grew(1);
    return true;
  }

  private void widen(int count, int width) {
    int old = width();
    resize(Encoding.INTEGERS, INTEGERS_HEAD + count * width);
    ByteBuffer a = record();
    int base = keyEntry.valueOffset + INTEGERS_HEAD;
    for (int i = count - 1; i >= 0; i--) {
      put(a, base + i * width, width, get(a, base + i * old, old));
    }
    Buffers.put(a, keyEntry.valueOffset, (byte) width);
  }

  private void removeInteger() {
    int width = width();
    ByteBuffer a = record();
    int at = keyEntry.valueOffset + INTEGERS_HEAD + found * width;
    Buffers.copy(a, at + width, a, at, keyEntry.valueOffset + keyEntry.valueLength - at - width);
    resize(Encoding.INTEGERS, keyEntry.valueLength - width);
    grew(-1);
  }

  /** Converts the set from sorted integers to the packed or hash table encoding. */
  private void convertToCells() {
    int n = integers();
    long[] values = new long[n];
    for (int i = 0; i < n; i++) {
      values[i] = integer(i);
    }
    int longest = Math.max(Bytes.decimalLength(values[0]), Bytes.decimalLength(values[n - 1]));
    int bytes = 0;
    for (long value : values) {
      bytes += packedCellBytes(Bytes.decimalLength(value));
    }
    if (!isSmall(longest) || !canPack(n, bytes)) {
      toTable(into -> insertAll(values, into));
      return;
    }
    toPackedCells(n, bytes);
    for (long value : values) {
      int length = Buffers.putDecimal(text, 0, value);
      appendPacked(length);
      Buffers.copy(text, 0, payloadBytes(), payloadOffset(), length);
    }
  }

  private void insertAll(long[] values, HashTable into) {
    for (long value : values) {
      int n = Buffers.putDecimal(text, 0, value);
      into.insert(hash(text, 0, n), n);
      Buffers.copy(text, 0, into.bytes(), into.offset(), n);
    }
  }

  private void insertText(int n) {
    insertCell(text, 0, n, n, isSmall(n));
    Buffers.copy(text, 0, payloadBytes(), payloadOffset(), n);
  }
}
