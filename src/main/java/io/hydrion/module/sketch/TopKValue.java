package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.MurmurHash2;
import java.io.IOException;
import java.util.Objects;
import java.util.function.LongConsumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A Top-K sketch, which tracks the most frequent items (Gong et al., "HeavyKeeper", USENIX ATC
 * 2018). An item has a bucket in each row, with a fingerprint and a count. Each occurrence of
 * another item lowers that count with probability decay^count, and takes the bucket once it is 0.
 *
 * <p>The random numbers are seeded by the item and by a counter that is saved with the value.
 */
public final class TopKValue extends Sketch {
  public static final ObjectType TYPE = new ObjectType("TopK-TYPE", 0, TopKValue::load);

  public static final int K_MAX = 1 << 30;

  private static final int FINGERPRINT_SEED = 1919;
  private static final int STEPS_PER_DECAY = 16;

  /**
   * Items longer than this are copied before the sketch is modified, because the allocation may
   * fail.
   */
  private static final int SHORT_ITEM_MAX = 1024;

  private final long width;
  private final long depth;
  private final double decay;

  /** The sketch's buckets, each with a 32-bit fingerprint and a 32-bit count. */
  private final PagedBytes buckets;

  private final TopKHeap heap;

  private TopKValue(long width, long depth, double decay, PagedBytes buckets, TopKHeap heap) {
    this.width = width;
    this.depth = depth;
    this.decay = decay;
    this.buckets = buckets;
    this.heap = heap;
  }

  /**
   * Creates an empty Top-K sketch.
   *
   * @param decay above 0, at most 1
   */
  public static TopKValue create(int k, long width, long depth, double decay, Quota quota) {
    long length = length(width, depth);
    return quota.allocate(
        0,
        PagedBytes.heapBytes(length) + TopKHeap.bytes(k),
        () -> new TopKValue(width, depth, decay, new PagedBytes(length), new TopKHeap(k)));
  }

  private static long length(long width, long depth) {
    return product(product(width, depth), 2 * Integer.BYTES);
  }

  /** Hashes an item, and charges the quota for probing its buckets. */
  private long fingerprint(byte[] a, int off, int len, Quota quota) {
    quota.spend(CountMinValue.steps(depth, len));
    quota.expect(heap.searchSteps());
    return Integer.toUnsignedLong(MurmurHash2.hash32(a, off, len, FINGERPRINT_SEED));
  }

  /**
   * Adds occurrences of an item. The sketch is unchanged if this throws.
   *
   * @return the item expelled from the top k, or null if there is none
   */
  public byte @Nullable [] add(byte[] a, int off, int len, int occurrences, Quota quota) {
    long fingerprint = fingerprint(a, off, len, quota);
    quota.requireSteps(depth * occurrences * STEPS_PER_DECAY);
    quota.requireBytes(bytes(), len);
    byte[] copy =
        len > SHORT_ITEM_MAX ? quota.allocate(bytes(), len, () -> Bytes.copy(a, off, len)) : null;
    long seed = heap.tick() << Integer.SIZE | fingerprint;
    long most = 0;
    for (long row = 0; row < depth; row++) {
      long at = 2 * CountMinValue.cell(row, width, a, off, len);
      seed = nextRandom(seed ^ row);
      most = Math.max(most, addToBucket(at, fingerprint, occurrences, seed, quota));
    }
    if (most < heap.count(0)) {
      return null;
    }
    int place = heap.find(fingerprint, a, off, len, quota);
    if (place >= 0) {
      heap.replace(place, fingerprint, heap.item(place), most);
      return null;
    }
    byte[] expelled = heap.item(0);
    heap.replace(0, fingerprint, copy == null ? Bytes.copy(a, off, len) : copy, most);
    return expelled;
  }

  /**
   * Adds an item's occurrences to one bucket. Returns the item's new count there, or 0 if another
   * item still owns the bucket.
   */
  private long addToBucket(long at, long fingerprint, int occurrences, long seed, Quota quota) {
    long count = buckets.word(at + 1);
    long left = occurrences;
    if (count > 0 && buckets.word(at) != fingerprint) {
      for (long random = seed; count > 0; count--, random = nextRandom(~random)) {
        quota.charge(STEPS_PER_DECAY);
        left -= failures(chanceOfDecay(count), random, left) + 1;
        if (left < 0) {
          buckets.setWord(at + 1, count);
          return 0;
        }
      }
      left++; // the occurrence that takes over the bucket also counts for the new item
    }
    buckets.setWord(at, fingerprint);
    buckets.setWord(at + 1, Math.min(count + left, CountMinValue.COUNT_MAX));
    return buckets.word(at + 1);
  }

  /**
   * Returns the next SplitMix64 value. It is implemented here rather than taken from a library,
   * because AOF replay depends on the exact sequence.
   */
  private static long nextRandom(long last) {
    long z = last + 0x9e3779b97f4a7c15L;
    z = (z ^ z >>> 30) * 0xbf58476d1ce4e5b9L;
    z = (z ^ z >>> 27) * 0x94d049bb133111ebL;
    return z ^ z >>> 31;
  }

  /** Computes decay^count by repeated squaring, which gives the same result on every machine. */
  private double chanceOfDecay(long count) {
    double chance = 1;
    double square = decay;
    for (long bits = count; bits > 0; bits >>>= 1, square *= square) {
      chance *= (bits & 1) == 0 ? 1 : square;
    }
    return chance;
  }

  /**
   * Samples the number of failures before the first success from a geometric distribution, capped
   * at {@code trials}.
   */
  private static long failures(double chance, long random, long trials) {
    double uniform = (random >>> 11) * 0x1p-53;
    if (uniform < chance) {
      return 0;
    } else if (uniform >= chance * trials) {
      return trials;
    }
    return Math.min(trials, (long) (StrictMath.log1p(-uniform) / StrictMath.log1p(-chance)));
  }

  /** Whether an item is among the top k. */
  public boolean contains(byte[] a, int off, int len, Quota quota) {
    return heap.find(fingerprint(a, off, len, quota), a, off, len, quota) >= 0;
  }

  /**
   * Estimates an item's count from the buckets, rarely overestimating. As in Redis, returns 0 for a
   * top-k item whose count has decayed below the smallest count in the heap.
   */
  public long estimate(byte[] a, int off, int len, Quota quota) {
    long fingerprint = fingerprint(a, off, len, quota);
    long most = 0;
    for (long row = 0; row < depth; row++) {
      long at = 2 * CountMinValue.cell(row, width, a, off, len);
      most = Math.max(most, buckets.word(at) == fingerprint ? buckets.word(at + 1) : 0);
    }
    boolean hasDecayed = most < heap.count(0) && heap.find(fingerprint, a, off, len, quota) >= 0;
    return hasDecayed ? 0 : most;
  }

  /** Reports the number of top items, and then each item with its count, highest first. */
  public void list(LongConsumer size, ObjLongConsumer<byte[]> items) {
    int[] ranking = heap.ranking();
    size.accept(ranking.length);
    for (int place : ranking) {
      items.accept(Objects.requireNonNull(heap.item(place)), heap.count(place));
    }
  }

  public int k() {
    return heap.k();
  }

  public long width() {
    return width;
  }

  public long depth() {
    return depth;
  }

  public double decay() {
    return decay;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return buckets.heapBytes() + heap.bytes();
  }

  @Override
  TopKValue duplicate() {
    return new TopKValue(width, depth, decay, buckets.duplicate(), heap.duplicate());
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.unsigned(k());
    out.unsigned(width);
    out.unsigned(depth);
    out.real(decay);
    buckets.save(out);
    heap.save(out);
  }

  private static TopKValue load(ModuleInput in, long bytesMax) throws IOException {
    int k = within(in.unsigned(), 1, K_MAX, "k");
    long width = in.unsigned();
    long depth = in.unsigned();
    double decay = in.real();
    check(width > 0 && depth > 0 && decay > 0 && decay <= 1, "width, depth or decay");
    Quota quota = Quota.ofBytes(bytesMax);
    PagedBytes buckets = PagedBytes.load(in, length(width, depth), 0, quota);
    return new TopKValue(
        width, depth, decay, buckets, TopKHeap.load(in, k, buckets.heapBytes(), quota));
  }
}
