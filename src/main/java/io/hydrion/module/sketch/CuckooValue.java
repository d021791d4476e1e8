package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.CuckooTable;
import io.hydrion.util.algorithm.MurmurHash2;
import it.unimi.dsi.fastutil.HashCommon;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;

/**
 * A scalable cuckoo filter: a multiset stored in {@link CuckooTable}s with one-byte fingerprints.
 * It is deterministic.
 */
public final class CuckooValue extends ScalableFilter {
  /*
   * The bucket counts of the tables are ascending powers of two. A fingerprint can therefore move
   * to an older table without rehashing its item. Also, a removal that searches the newest table
   * first never causes a false negative for a colliding item.
   */
  public static final ObjectType TYPE = new ObjectType("MBbloomCF", 4, CuckooValue::load);

  public static final int BUCKET_SIZE_MAX = 255;
  public static final int KICKS_MAX = 65_535;
  public static final int EXPANSION_MAX = 32_768;

  private static final int TABLES_MAX = 65_535;
  private static final int HEADER_BYTES = 38;

  /**
   * The base number of slots that compacting a cuckoo filter may probe for free space. Each slot of
   * the filter adds one to the limit.
   */
  private static final long COMPACTION_STEPS = 1 << 27;

  private final class Table extends CuckooTable {
    final PagedBytes slots;
    final long buckets;

    Table(PagedBytes slots) {
      this.slots = slots;
      buckets = slots.length() / bucketSize;
    }

    @Override
    protected long bucket(long hash) {
      return hash & buckets - 1;
    }

    @Override
    protected long other(long bucket, int fingerprint) {
      return bucket(bucket ^ (long) fingerprint * MurmurHash2.FACTOR_32);
    }

    @Override
    protected int find(long bucket, int fingerprint) {
      for (int slot = 0; slot < bucketSize; slot++) {
        if (slots.get(bucket * bucketSize + slot) == fingerprint) {
          return slot;
        }
      }
      return -1;
    }

    @Override
    protected int swap(long bucket, int slot, int fingerprint) {
      int old = slots.get(bucket * bucketSize + slot);
      slots.set(bucket * bucketSize + slot, fingerprint);
      return old;
    }

    @Override
    protected int victim(long hash, int kick) {
      return kick % bucketSize;
    }

    int count(long bucket, int fingerprint) {
      int count = 0;
      for (int slot = 0; slot < bucketSize; slot++) {
        count += slots.get(bucket * bucketSize + slot) == fingerprint ? 1 : 0;
      }
      return count;
    }
  }

  private final List<Table> tables = new ArrayList<>(1);
  private final long firstBuckets;
  private final int bucketSize;
  private final int kicksMax;
  private final int expansion;
  private long size;
  private long deletions;

  private CuckooValue(long firstBuckets, int bucketSize, int kicksMax, int expansion) {
    this.firstBuckets = firstBuckets;
    this.bucketSize = bucketSize;
    this.kicksMax = kicksMax;
    this.expansion = expansion;
  }

  /**
   * Creates an empty cuckoo filter.
   *
   * @param expansion the ratio of the sizes of successive tables, which is rounded up to a power of
   *     two; 0 disables growth
   */
  public static CuckooValue create(
      long capacity, int bucketSize, int kicksMax, int expansion, Quota quota) {
    long buckets = HashCommon.nextPowerOfTwo(Math.max(2, capacity / bucketSize));
    int ratio = expansion == 0 ? 0 : HashCommon.nextPowerOfTwo(expansion);
    CuckooValue filter = new CuckooValue(buckets, bucketSize, kicksMax, ratio);
    filter.append(PagedBytes.allocate(filter.nextLength(), 0, quota));
    return filter;
  }

  private long nextLength() {
    return tables.isEmpty()
        ? product(firstBuckets, bucketSize)
        : product(tables.getLast().slots.length(), expansion);
  }

  private void append(PagedBytes slots) {
    tables.add(new Table(slots));
    addPart(slots);
  }

  /** Hashes an item, and charges the quota for probing its buckets. */
  private long hash(byte[] a, int off, int len, Quota quota) {
    quota.spend(2L * bucketSize * tables.size());
    return MurmurHash2.hash64(ByteBuffer.wrap(a), off, len, 0);
  }

  private static int fingerprint(long hash) {
    return 1 + (int) Long.remainderUnsigned(hash, 255);
  }

  @Override
  public boolean mayContain(byte[] a, int off, int len, Quota quota) {
    long hash = hash(a, off, len, quota);
    for (Table table : tables) {
      if (table.contains(hash, fingerprint(hash))) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns how many times an item is in the filter. Fingerprint collisions may make this an
   * overestimate.
   */
  public long count(byte[] a, int off, int len, Quota quota) {
    long hash = hash(a, off, len, quota);
    int fingerprint = fingerprint(hash);
    long count = 0;
    for (Table table : tables) {
      long first = table.bucket(hash);
      count += table.count(first, fingerprint);
      count += table.count(table.other(first, fingerprint), fingerprint);
    }
    return count;
  }

  /**
   * Adds an item, even if the filter already reports it as present. The filter is unchanged if this
   * throws.
   */
  public Addition add(byte[] a, int off, int len, Quota quota) {
    long hash = hash(a, off, len, quota);
    // Loops at most once, since the item always fits into a new cuckoo table.
    while (!place(hash, quota)) {
      if (expansion == 0 || tables.size() == TABLES_MAX) {
        return Addition.FULL;
      }
      append(PagedBytes.allocate(nextLength(), bytes(), quota));
    }
    size++;
    return Addition.ADDED;
  }

  private boolean place(long hash, Quota quota) {
    for (Table table : tables.reversed()) {
      if (table.offer(hash, fingerprint(hash))) {
        return true;
      }
    }
    quota.expect((bucketSize + 4L) * kicksMax);
    int kicks = tables.getLast().displace(hash, fingerprint(hash), kicksMax);
    quota.charge((bucketSize + 4L) * (kicks == 0 ? kicksMax : kicks));
    return kicks > 0;
  }

  /**
   * Removes one occurrence of an item's fingerprint, which may belong to a colliding item. Returns
   * false if none is found.
   */
  public boolean remove(byte[] a, int off, int len, Quota quota) {
    long hash = hash(a, off, len, quota);
    boolean compacts = deletions + 1 > (size - 1) / 10 && tables.size() > 1;
    quota.expect(compacts ? compactionSteps() : 0);
    for (Table table : tables.reversed()) {
      if (table.remove(hash, fingerprint(hash))) {
        size--;
        deletions++;
        if (compacts) {
          compact(false);
        }
        return true;
      }
    }
    return false;
  }

  /** Estimates the work of {@link #compact}, which offers each fingerprint to the older tables. */
  public long compactionSteps() {
    return dataLength() * (tables.size() - 1);
  }

  /**
   * Moves fingerprints to free slots of older tables, and drops the newest ones if they get empty.
   *
   * @param isThorough whether to continue after reaching a table that cannot be emptied
   */
  public void compact(boolean isThorough) {
    deletions = 0;
    long offersLeft = (COMPACTION_STEPS + dataLength()) / (2L * bucketSize);
    for (int from = tables.size() - 1; from > 0; from--) {
      PagedBytes slots = tables.get(from).slots;
      boolean isEmpty = true;
      for (long at = 0; at < slots.length(); at++) {
        for (int to = 0; to < from && slots.get(at) != 0; to++) {
          if (--offersLeft < 0) {
            return;
          } else if (tables.get(to).offer(at / bucketSize, slots.get(at))) {
            slots.set(at, 0);
          }
        }
        isEmpty &= slots.get(at) == 0;
      }
      if (isEmpty && from == tables.size() - 1) {
        tables.removeLast();
        removeLastPart();
      } else if (!isThorough) {
        return;
      }
    }
  }

  @Override
  public long size() {
    return size;
  }

  /** How many items have been removed since the last compaction. */
  public long deletions() {
    return deletions;
  }

  /** How many buckets the first table has. */
  public long firstBuckets() {
    return firstBuckets;
  }

  public int bucketSize() {
    return bucketSize;
  }

  public int kicksMax() {
    return kicksMax;
  }

  public int expansion() {
    return expansion;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  CuckooValue duplicate() {
    CuckooValue copy = new CuckooValue(firstBuckets, bucketSize, kicksMax, expansion);
    tables.forEach(table -> copy.append(table.slots.duplicate()));
    copy.size = size;
    copy.deletions = deletions;
    return copy;
  }

  // ---- serialization

  @Override
  public void save(ModuleOutput out) throws IOException {
    for (long number :
        new long[] {
          tables.size(), firstBuckets, size, deletions, bucketSize, kicksMax, expansion
        }) {
      out.unsigned(number);
    }
    for (Table table : tables) {
      out.unsigned(table.buckets);
      table.slots.save(out);
    }
  }

  /** Validates deserialized parameters, and creates a cuckoo filter that has no tables yet. */
  private static CuckooValue validated(
      long tables,
      long buckets,
      long size,
      long deletions,
      long bucketSize,
      long kicksMax,
      long expansion)
      throws IOException {
    check(tables > 0 && tables <= (expansion == 0 ? 1 : TABLES_MAX), "number of sub-filters");
    check(buckets > 0 && Long.bitCount(buckets) == 1, "number of buckets");
    check(Long.bitCount(expansion) <= 1, "expansion");
    CuckooValue filter =
        new CuckooValue(
            buckets,
            within(bucketSize, 1, BUCKET_SIZE_MAX, "bucket size"),
            within(kicksMax, 1, KICKS_MAX, "number of iterations"),
            within(expansion, 0, EXPANSION_MAX, "expansion"));
    filter.size = size;
    filter.deletions = deletions;
    return filter;
  }

  private static CuckooValue load(ModuleInput in, long bytesMax) throws IOException {
    check(in.version() == TYPE.version(), "encoding version");
    Quota quota = Quota.ofBytes(bytesMax);
    long count = in.unsigned();
    CuckooValue filter =
        validated(
            count,
            in.unsigned(),
            in.unsigned(),
            in.unsigned(),
            in.unsigned(),
            in.unsigned(),
            in.unsigned());
    while (filter.tables.size() < count) {
      check(in.unsigned() == filter.nextLength() / filter.bucketSize, "number of buckets");
      filter.append(PagedBytes.load(in, filter.nextLength(), filter.bytes(), quota));
    }
    return filter;
  }

  @Override
  public byte[] header() {
    ByteBuffer out = littleEndian(HEADER_BYTES);
    out.putLong(size).putLong(firstBuckets).putLong(deletions).putLong(tables.size());
    out.putChar((char) bucketSize).putChar((char) kicksMax).putChar((char) expansion);
    return out.array();
  }

  /**
   * Creates a cuckoo filter with zeroed tables from a SCANDUMP {@link #header}.
   *
   * @throws IOException if the header is invalid
   */
  public static CuckooValue ofHeader(ByteBuffer in, Quota quota) throws IOException {
    check(in.order(ByteOrder.LITTLE_ENDIAN).remaining() == HEADER_BYTES, "length");
    long size = in.getLong();
    long buckets = in.getLong();
    long deletions = in.getLong();
    long count = in.getLong();
    CuckooValue filter =
        validated(count, buckets, size, deletions, in.getChar(), in.getChar(), in.getChar());
    long heapBytes =
        LongStream.iterate(
                filter.nextLength(), length -> product(length, Math.max(1, filter.expansion)))
            .limit(count)
            .map(PagedBytes::heapBytes)
            .sum();
    return quota.allocate(
        0,
        heapBytes,
        () -> {
          while (filter.tables.size() < count) {
            filter.append(new PagedBytes(filter.nextLength()));
          }
          return filter;
        });
  }
}
