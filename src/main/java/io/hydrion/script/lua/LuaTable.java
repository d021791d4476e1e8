package io.hydrion.script.lua;

import io.hydrion.util.SeededHash;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A table. {@link LuaState#newTable} creates tables. Nothing here runs metamethods; {@link
 * Operations} does.
 *
 * <p>To iterate over a table, use positions: {@code for (int p = t.next(0); p != 0; p = t.next(p))}
 * with {@link #keyAt} and {@link #valueAt}. During iteration, existing fields may be assigned any
 * value, including nil; new ones may not be added.
 */
public final class LuaTable {
  /*
   * The structure is that of Lua 5.1, so that `next` returns the fields in the same order and `#`
   * finds the same border: an array part, of which more than half is in use whenever its size is
   * chosen, and a hash part with chained collisions, in which a new key that finds its main
   * position taken by a displaced key moves that key to a free node (Brent's variation). Free nodes
   * are searched from the end; when there is none, both parts are resized.
   *
   * Nodes are stored as key-value pairs in one array; a chain is linked by 1-based indexes.
   *
   * Lua's hash functions have no secret. A table in which a chain grows far longer than by chance
   * switches to seeded ones, and then has another order.
   */
  static final String READ_ONLY = "Attempt to modify a readonly table";

  private static final @Nullable Object[] EMPTY = {};
  private static final int[] NO_LINKS = {};
  private static final int ARRAY_BITS_MAX = 26;
  private static final int ARRAY_MAX = 1 << ARRAY_BITS_MAX;
  private static final int TABLE_BYTES = 40;

  private static final int CHAIN_MAX = 64;

  /**
   * The accounted sizes of an array slot and a hash node. They include 16 bytes for each boxed
   * number that they may hold, because numbers are not charged separately.
   */
  private static final int SLOT_BYTES = 4 + 16;

  private static final int NODE_BYTES = 12 + 2 * 16;

  private final MemoryAccount account;
  private @Nullable Object[] array = EMPTY;
  private @Nullable Object[] nodes = EMPTY;
  private int[] links = NO_LINKS;

  /** The object to which both parts are charged. Replacing it releases that charge. */
  private @Nullable Object storage;

  /** All hash nodes at or above this index are occupied. */
  private int free;

  private @Nullable LuaTable metatable;
  private boolean isReadOnly;
  private boolean isSeeded;

  /**
   * A bit set that caches which {@link Metamethod}s are absent when this table is used as a
   * metatable.
   */
  private int absent;

  /** A table with space for elements 1 to {@code elements}, and for other fields. */
  LuaTable(MemoryAccount account, int elements, int fields) {
    this.account = account;
    account.charge(this, TABLE_BYTES);
    if (elements > 0 || fields > 0) {
      resize(elements, fields);
    }
  }

  // ---- reading

  /** The value of any key, nil if there is none. */
  public @Nullable Object get(@Nullable Object key) {
    if (key instanceof LuaString s) {
      return get(s);
    } else if (key instanceof Double d) {
      return get(d.doubleValue());
    }
    int node = find(key);
    return node < 0 ? null : nodes[node + 1];
  }

  public @Nullable Object get(LuaString key) {
    @Nullable Object[] n = nodes;
    if (n.length == 0) {
      return null;
    }
    int at = hash(key) & links.length - 1;
    while (true) {
      Object k = n[2 * at];
      if (k == key || (k instanceof LuaString s && s.equals(key))) {
        return n[2 * at + 1];
      }
      at = links[at] - 1;
      if (at < 0) {
        return null;
      }
    }
  }

  public @Nullable Object get(double key) {
    int index = (int) key;
    return index == key ? get(index) : getHashed(key);
  }

  public @Nullable Object get(int index) {
    @Nullable Object[] a = array;
    // Overflow is harmless: an index of Integer.MIN_VALUE wraps to MAX_VALUE, which fails the array
    // bounds check.
    int at = index - 1;
    return at >= 0 && at < a.length ? a[at] : getHashed(index);
  }

  private @Nullable Object getHashed(double key) {
    int node = find(key);
    return node < 0 ? null : nodes[node + 1];
  }

  /** The node of a numeric key outside the array part, or -1. */
  private int find(double key) {
    if (nodes.length == 0) {
      return -1;
    }
    int at = place(key);
    do {
      if (nodes[2 * at] instanceof Double d && d == key) {
        return 2 * at;
      }
      at = links[at] - 1;
    } while (at >= 0);
    return -1;
  }

  private int find(@Nullable Object key) {
    if (nodes.length == 0 || key == null) {
      return -1;
    }
    int at = place(key);
    do {
      if (Values.rawEqual(nodes[2 * at], key)) {
        return 2 * at;
      }
      at = links[at] - 1;
    } while (at >= 0);
    return -1;
  }

  /**
   * Implements Lua's {@code #} operator: returns an n for which {@code t[n]} is not nil and {@code
   * t[n+1]} is nil, or 0.
   */
  public int length() {
    int high = array.length;
    if (high > 0 && array[high - 1] == null) {
      int low = 0;
      while (high - low > 1) {
        int middle = (low + high) >>> 1;
        if (array[middle - 1] == null) {
          high = middle;
        } else {
          low = middle;
        }
      }
      return low;
    }
    return nodes.length == 0 ? high : searchBorder(high);
  }

  private int searchBorder(int from) {
    int low = from;
    int high = from + 1;
    while (get(high) != null) {
      low = high;
      if (high > Integer.MAX_VALUE / 2) {
        int i = 1;
        while (get(i) != null) {
          i++;
        }
        return i - 1;
      }
      high *= 2;
    }
    while (high - low > 1) {
      int middle = (low + high) >>> 1;
      if (get(middle) == null) {
        high = middle;
      } else {
        low = middle;
      }
    }
    return low;
  }

  // ---- writing

  /**
   * Sets the value of any key; nil removes it.
   *
   * @throws LuaError if the key is nil or NaN, or the table is read-only
   */
  public void put(@Nullable Object key, @Nullable Object value) {
    if (key instanceof LuaString s) {
      put(s, value);
    } else if (key instanceof Double d) {
      put(d.doubleValue(), value);
    } else if (key == null) {
      throw LuaError.of(LuaString.of("table index is nil"), 0);
    } else {
      checkWritable();
      putAt(find(key), key, value);
    }
  }

  public void put(LuaString key, @Nullable Object value) {
    checkWritable();
    absent = 0;
    @Nullable Object[] n = nodes;
    if (n.length != 0) {
      int at = hash(key) & links.length - 1;
      do {
        Object k = n[2 * at];
        if (k == key || (k instanceof LuaString s && s.equals(key))) {
          n[2 * at + 1] = value;
          return;
        }
        at = links[at] - 1;
      } while (at >= 0);
    }
    putAt(-1, key, value);
  }

  public void put(double key, @Nullable Object value) {
    int index = (int) key;
    if (index == key) {
      put(index, value);
    } else if (Double.isNaN(key)) {
      throw LuaError.of(LuaString.of("table index is NaN"), 0);
    } else {
      checkWritable();
      putAt(find(key), key, value);
    }
  }

  public void put(int index, @Nullable Object value) {
    checkWritable();
    @Nullable Object[] a = array;
    if (index > 0 && index <= a.length) {
      a[index - 1] = value;
    } else {
      int node = find((double) index);
      putAt(node, node < 0 ? (Double) (double) index : nodes[node], value);
    }
  }

  private void putAt(int node, Object key, @Nullable Object value) {
    if (node >= 0) {
      nodes[node + 1] = value;
    } else {
      insert(key, value); // as in Lua 5.1, even assigning nil to a new key occupies a hash node
    }
  }

  private void insert(Object key, @Nullable Object value) {
    if (!isSeeded && links.length > CHAIN_MAX && isLongChain(place(key))) {
      isSeeded = true;
      resize(array.length, links.length);
    }
    int at = nodes.length == 0 ? -1 : place(key);
    if (at < 0 || nodes[2 * at + 1] != null) {
      int empty = takeFree();
      if (empty < 0) {
        rehash(key);
        put(key, value);
        return;
      }
      int other = place(nodes[2 * at]);
      if (other == at) {
        links[empty] = links[at];
        links[at] = empty + 1;
        at = empty;
      } else {
        while (links[other] - 1 != at) {
          other = links[other] - 1;
        }
        links[other] = empty + 1;
        nodes[2 * empty] = nodes[2 * at];
        nodes[2 * empty + 1] = nodes[2 * at + 1];
        links[empty] = links[at];
        links[at] = 0;
      }
    }
    nodes[2 * at] = key;
    nodes[2 * at + 1] = value;
  }

  private int takeFree() {
    while (free > 0) {
      if (nodes[2 * --free] == null) {
        return free;
      }
    }
    return -1;
  }

  private boolean isLongChain(int from) {
    int length = 0;
    for (int at = from; at >= 0; at = links[at] - 1) {
      length++;
    }
    return length > CHAIN_MAX;
  }

  private int hash(LuaString key) {
    return isSeeded ? (int) SeededHash.of(key.bytes()) : key.hashCode();
  }

  /** The node at which the search for a key begins. */
  private int place(Object key) {
    if (key instanceof Double d) {
      return place(d.doubleValue());
    }
    int mask = links.length - 1;
    if (key instanceof LuaString s) {
      return hash(s) & mask;
    } else if (key instanceof Boolean b) {
      return (b ? 1 : 0) & mask;
    }
    return Integer.remainderUnsigned(System.identityHashCode(key), mask | 1);
  }

  private int place(double key) {
    if (key == 0) {
      return 0;
    }
    long bits = Double.doubleToRawLongBits(key);
    if (isSeeded) {
      return (int) SeededHash.of(bits) & links.length - 1;
    }
    return Integer.remainderUnsigned((int) bits + (int) (bits >>> 32), links.length - 1 | 1);
  }

  // ---- resizing

  private void rehash(Object added) {
    int[] counts = new int[ARRAY_BITS_MAX + 1];
    int total = 1;
    int indexes = countIndex(added, counts);
    for (int i = 0; i < array.length; i++) {
      if (array[i] != null) {
        counts[ceilLog2(i + 1)]++;
        indexes++;
        total++;
      }
    }
    for (int i = 0; i < nodes.length; i += 2) {
      if (nodes[i + 1] != null) {
        indexes += countIndex(nodes[i], counts);
        total++;
      }
    }
    int size = 0;
    int inArray = 0;
    int sum = 0;
    for (int bits = 0; bits <= ARRAY_BITS_MAX && (1 << bits) / 2 < indexes; bits++) {
      sum += counts[bits];
      if (counts[bits] > 0 && sum > (1 << bits) / 2) {
        size = 1 << bits;
        inArray = sum;
      }
      if (sum == indexes) {
        break;
      }
    }
    resize(size, total - inArray);
  }

  /**
   * Adds a key to the power-of-two histogram if it is an integer that the table's array part could
   * hold. Returns 1 if so, otherwise 0.
   */
  private static int countIndex(@Nullable Object key, int[] counts) {
    if (key instanceof Double d && d >= 1 && d <= ARRAY_MAX && d.intValue() == d) {
      counts[ceilLog2(d.intValue())]++;
      return 1;
    }
    return 0;
  }

  private static int ceilLog2(int n) {
    return Integer.SIZE - Integer.numberOfLeadingZeros(n - 1);
  }

  /** Reserves space for elements 1 to {@code elements}. */
  void reserve(int elements) {
    if (elements > array.length) {
      resize(elements, links.length);
    }
  }

  private void resize(int arraySize, int nodeCount) {
    @Nullable Object[] oldArray = array;
    @Nullable Object[] oldNodes = nodes;
    int size = nodeCount == 0 ? 0 : 1 << ceilLog2(nodeCount);
    charge(bytes(oldArray.length, links.length), bytes(arraySize, size));
    if (arraySize != oldArray.length) {
      array = arraySize == 0 ? EMPTY : Arrays.copyOf(oldArray, arraySize);
    }
    nodes = size == 0 ? EMPTY : new Object[2 * size];
    links = size == 0 ? NO_LINKS : new int[size];
    free = size;
    for (int i = arraySize; i < oldArray.length; i++) {
      if (oldArray[i] != null) {
        put(i + 1, oldArray[i]);
      }
    }
    for (int i = oldNodes.length - 2; i >= 0; i -= 2) {
      if (oldNodes[i + 1] != null) {
        put(oldNodes[i], oldNodes[i + 1]);
      }
    }
  }

  private static long bytes(int arraySize, int nodeCount) {
    return (long) arraySize * SLOT_BYTES + (long) nodeCount * NODE_BYTES;
  }

  private void charge(long oldBytes, long newBytes) {
    if (storage != null && newBytes >= oldBytes) {
      account.charge(storage, newBytes - oldBytes);
    } else {
      Object replacement = new Object();
      account.charge(replacement, newBytes);
      storage = replacement;
    }
  }

  // ---- iteration

  /** The position of the next field after a position. Pass 0 to start; returns 0 at the end. */
  public int next(int position) {
    int at = position;
    for (; at < array.length; at++) {
      if (array[at] != null) {
        return at + 1;
      }
    }
    for (int node = 2 * (at - array.length); node < nodes.length; node += 2, at++) {
      if (nodes[node + 1] != null) {
        return at + 1;
      }
    }
    return 0;
  }

  /** Returns the size of the table's array part, in which iteration positions equal the keys. */
  public int arraySize() {
    return array.length;
  }

  public Object keyAt(int position) {
    if (position <= array.length) {
      return (double) position;
    }
    Object key = nodes[2 * (position - array.length - 1)];
    assert key != null;
    return key;
  }

  public @Nullable Object valueAt(int position) {
    return position <= array.length
        ? array[position - 1]
        : nodes[2 * (position - array.length - 1) + 1];
  }

  /**
   * The position of a key, 0 for nil.
   *
   * @throws LuaError if the table never had this key, as {@code next} does
   */
  public int positionOf(@Nullable Object key) {
    if (key == null) {
      return 0;
    }
    if (key instanceof Double d && d >= 1 && d <= array.length && d.intValue() == d) {
      return d.intValue();
    }
    int node = find(key);
    if (node < 0) {
      throw LuaError.of(LuaString.of("invalid key to 'next'"), 0);
    }
    return array.length + node / 2 + 1;
  }

  // ---- metatable

  public @Nullable LuaTable metatable() {
    return metatable;
  }

  public void setMetatable(@Nullable LuaTable metatable) {
    checkWritable();
    this.metatable = metatable;
  }

  /** Whether every change fails, as with tables that Redis protects. */
  public boolean isReadOnly() {
    return isReadOnly;
  }

  /** Sets or clears write protection. The host clears it before changing the table. */
  public void setReadOnly(boolean isReadOnly) {
    this.isReadOnly = isReadOnly;
  }

  /**
   * Returns whether the table is writable and has no metatable, so that assignments need no further
   * checks.
   */
  boolean isPlain() {
    return metatable == null && !isReadOnly;
  }

  private void checkWritable() {
    if (isReadOnly) {
      throw LuaError.of(LuaString.of(READ_ONLY), 0);
    }
  }

  /** Looks up an event's metamethod in this metatable. Its absence is cached. */
  public @Nullable Object metamethod(Metamethod event) {
    if ((absent & event.bit) != 0) {
      return null;
    }
    Object method = get(event.key);
    if (method == null) {
      absent |= event.bit;
    }
    return method;
  }
}
