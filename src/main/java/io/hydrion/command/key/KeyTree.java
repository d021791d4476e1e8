package io.hydrion.command.key;

import io.hydrion.command.KeyWalk;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Builds one page of KEYS.TREE, grouping key counts and sizes by the name segment that follows a
 * prefix.
 */
final class KeyTree extends KeyWalk.Reader {
  /**
   * Only this many leading bytes of a key name are searched for a delimiter, used for sorting, and
   * returned.
   */
  static final int NAME_MAX = 1024;

  /** A KEYS.TREE page ends once its prefixes use this much memory. */
  private static final int PREFIXES_BYTES_MAX = 1 << 20;

  /** The memory overhead per prefix, excluding its name. */
  private static final int PREFIX_BYTES = 112;

  /**
   * The number of scan steps between short sleeps. Without them, an event loop that wakes up on the
   * same core would wait for a whole OS time slice.
   */
  private static final int STEPS_PER_PAUSE = 4;

  private static final long PAUSE_NANOS = 50_000;

  /** The sort order of the individual keys (leaves) in a KEYS.TREE reply. */
  enum Order {
    NAME,
    BYTES,
    TTL
  }

  /** The parsed options of KEYS.TREE. */
  static final class Options {
    byte[] prefix = Bytes.EMPTY;
    byte[] delimiter = {':'};
    @Nullable String type;
    Order order = Order.NAME;
    int limit = 100;
  }

  /**
   * A prefix or a single key, with its key count and size. When used as a lookup probe, it refers
   * to the current key's name instead of owning a copy.
   */
  private static final class Item {
    byte[] name = Bytes.EMPTY;
    int from;
    int to;
    int hash;
    long keys;
    long bytes;

    // The following fields are set only for a single key (a leaf).
    String type = "";
    long expireAt;
    long ttl;
    int nameLength;

    Item copy() {
      Item copy = new Item();
      copy.name = Arrays.copyOfRange(name, from, to);
      copy.to = to - from;
      copy.hash = hash;
      return copy;
    }

    void add(long size) {
      keys++;
      bytes += size;
    }

    int compareName(Item other) {
      return Arrays.compareUnsigned(name, from, to, other.name, other.from, other.to);
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Item that && compareName(that) == 0;
    }

    @Override
    public int hashCode() {
      return hash;
    }
  }

  private static final Comparator<Item> LARGEST = Comparator.comparingLong(item -> -item.bytes);
  private static final Comparator<Item> MOST_KEYS = Comparator.comparingLong(item -> -item.keys);
  private static final Comparator<Item> SOONEST = Comparator.comparingLong(item -> item.expireAt);

  private final Options options;
  private final long seed = SeededHash.newSeed();
  private final Item probe = new Item();
  private final Item all = new Item();
  private final Item allLeaves = new Item();
  private final Map<Item, Item> prefixes = new HashMap<>();
  private final Comparator<Item> leafOrder;

  /** The top-ranked individual keys so far, in a heap whose head is the lowest-ranked of them. */
  private final PriorityQueue<Item> leaves;

  private long prefixesBytes;
  private int steps;

  KeyTree(Options options) {
    this.options = options;
    leafOrder =
        switch (options.order) {
          case NAME -> Item::compareName;
          case BYTES -> LARGEST.thenComparing(Item::compareName);
          case TTL -> SOONEST.thenComparing(Item::compareName);
        };
    leaves = new PriorityQueue<>(leafOrder.reversed());
  }

  @Override
  protected boolean beforeStep() {
    if (++steps % STEPS_PER_PAUSE == 0) {
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    return prefixesBytes < PREFIXES_BYTES_MAX;
  }

  @Override
  protected void visit(Partition partition, Entry key) {
    probe.name = key.keyBytes();
    probe.from = key.keyOffset();
    probe.to = probe.from + Math.min(key.keyLength(), NAME_MAX);
    if (!hasAt(probe.from, options.prefix)
        || (options.type != null && !options.type.equalsIgnoreCase(key.typeName()))) {
      return;
    }
    long bytes = partition.bytesOf(key);
    all.add(bytes);
    int end = afterDelimiter();
    if (end < 0) {
      addLeaf(key, bytes);
    } else if (options.limit > 0) {
      probe.to = end;
      prefix().add(bytes);
    }
  }

  private boolean hasAt(int at, byte[] part) {
    return part.length <= probe.to - at && Bytes.equal(probe.name, at, part, 0, part.length);
  }

  /**
   * Returns the offset just past the first delimiter after the prefix in the current key name, or
   * -1 if there is none.
   */
  private int afterDelimiter() {
    byte[] delimiter = options.delimiter;
    for (int at = probe.from + options.prefix.length; delimiter.length > 0 && at < probe.to; at++) {
      if (probe.name[at] == delimiter[0] && hasAt(at, delimiter)) {
        return at + delimiter.length;
      }
    }
    return -1;
  }

  private Item prefix() {
    probe.hash = (int) SeededHash.of(probe.name, probe.from, probe.to - probe.from, seed);
    Item known = prefixes.get(probe);
    if (known == null) {
      known = probe.copy();
      prefixes.put(known, known);
      prefixesBytes += PREFIX_BYTES + known.name.length;
    }
    return known;
  }

  private void addLeaf(Entry key, long bytes) {
    allLeaves.add(bytes);
    probe.bytes = bytes;
    probe.expireAt = key.expireAt();
    if (leaves.size() == options.limit) {
      if (leaves.isEmpty() || leafOrder.compare(probe, leaves.element()) >= 0) {
        return;
      }
      leaves.remove();
    }
    Item leaf = probe.copy();
    leaf.add(bytes);
    leaf.type = key.typeName();
    leaf.expireAt = key.expireAt();
    leaf.ttl = key.hasExpiry() ? key.expireAt() - now() : -1;
    leaf.nameLength = key.keyLength();
    leaves.add(leaf);
  }

  /** Returns the top-ranked keys so far, in no order. */
  List<LargestKeys.Key> leaves(int database) {
    return leaves.stream()
        .map(leaf -> new LargestKeys.Key(database, leaf.name, leaf.type, leaf.bytes))
        .toList();
  }

  /** Writes the reply of KEYS.TREE. */
  void writeTo(RespWriter out, long cursor, int slots) {
    Comparator<Item> order = options.order == Order.BYTES ? LARGEST : MOST_KEYS;
    List<Item> shown =
        prefixes.values().stream()
            .sorted(order.thenComparing(Item::compareName))
            .limit(options.limit)
            .toList();
    Item others = new Item();
    others.keys = all.keys - allLeaves.keys;
    others.bytes = all.bytes - allLeaves.bytes;
    out.map(10);
    out.bulk("cursor");
    out.bulkLong(cursor);
    out.bulk("slots");
    out.integer(slots);
    sums(out, "", all);
    out.bulk("prefixes");
    out.array(shown.size());
    for (Item prefix : shown) {
      out.array(3);
      out.bulk(prefix.name);
      out.integer(prefix.keys);
      out.integer(prefix.bytes);
      others.keys -= prefix.keys;
      others.bytes -= prefix.bytes;
    }
    sums(out, "other_", others);
    sums(out, "leaf_", allLeaves);
    out.bulk("leaves");
    out.array(leaves.size());
    for (Item leaf : leaves.stream().sorted(leafOrder).toList()) {
      out.array(5);
      out.bulk(leaf.name);
      out.bulk(leaf.type);
      out.integer(leaf.bytes);
      out.integer(leaf.ttl);
      out.integer(leaf.nameLength);
    }
  }

  private static void sums(RespWriter out, String start, Item of) {
    out.bulk(start + "keys");
    out.integer(of.keys);
    out.bulk(start + "bytes");
    out.integer(of.bytes);
  }
}
