package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.algorithm.MurmurHash2;
import java.io.IOException;
import java.util.Map;

/**
 * A count-min sketch (Cormode and Muthukrishnan, Journal of Algorithms 55, 2005). An item has a
 * counter in each row, and the least of them is never below its true count.
 */
public final class CountMinValue extends Sketch {
  public static final ObjectType TYPE = new ObjectType("CMSk-TYPE", 0, CountMinValue::load);

  /** The value at which counters saturate. */
  public static final long COUNT_MAX = 0xffff_ffffL;

  private final long width;
  private final long depth;
  private final PagedBytes counters;
  private long total;

  private CountMinValue(long width, long depth, long total, PagedBytes counters) {
    this.width = width;
    this.depth = depth;
    this.total = total;
    this.counters = counters;
  }

  public static CountMinValue create(long width, long depth, Quota quota) {
    return new CountMinValue(width, depth, 0, PagedBytes.allocate(length(width, depth), 0, quota));
  }

  private static long length(long width, long depth) {
    return product(product(width, depth), Integer.BYTES);
  }

  /**
   * Returns the work steps needed to hash an item of this length once for each of {@code depth}
   * rows.
   */
  public static long steps(long depth, int length) {
    return product(depth, 2L + length / 8);
  }

  /** Returns the index of an item's counter for one row, within the flat array of all rows. */
  static long cell(long row, long width, byte[] a, int off, int len) {
    return row * width + Integer.toUnsignedLong(MurmurHash2.hash32(a, off, len, (int) row)) % width;
  }

  /** Adds to an item's count, and returns the new estimate. The increment is not negative. */
  public long add(byte[] a, int off, int len, long increment) {
    long least = COUNT_MAX;
    for (long row = 0; row < depth; row++) {
      long cell = cell(row, width, a, off, len);
      long count = counters.word(cell);
      count += Math.min(increment, COUNT_MAX - count);
      counters.setWord(cell, count);
      least = Math.min(least, count);
    }
    total += increment;
    return least;
  }

  public long estimate(byte[] a, int off, int len) {
    long least = COUNT_MAX;
    for (long row = 0; row < depth; row++) {
      least = Math.min(least, counters.word(cell(row, width, a, off, len)));
    }
    return least;
  }

  /**
   * Replaces this sketch with the weighted sum of sketches of the same dimensions, which may
   * include this one.
   *
   * @throws ArithmeticException if a count would be negative or too large; the sketch is then
   *     unchanged
   */
  public void setToSum(Map<CountMinValue, Long> weighted) {
    CountMinValue[] sources = weighted.keySet().toArray(CountMinValue[]::new);
    long[] weights = weighted.values().stream().mapToLong(Long::longValue).toArray();
    long newTotal = 0;
    for (int i = 0; i < sources.length; i++) {
      newTotal = Math.addExact(newTotal, Math.multiplyExact(sources[i].total, weights[i]));
    }
    for (long cell = 0; cell < width * depth; cell++) {
      if (Long.compareUnsigned(sum(sources, weights, cell), COUNT_MAX) > 0) {
        throw new ArithmeticException("a counter is out of range");
      }
    }
    for (long cell = 0; cell < width * depth; cell++) {
      counters.setWord(cell, sum(sources, weights, cell));
    }
    total = newTotal;
  }

  private static long sum(CountMinValue[] sources, long[] weights, long cell) {
    long sum = 0;
    for (int i = 0; i < sources.length; i++) {
      sum = Math.addExact(sum, Math.multiplyExact(sources[i].counters.word(cell), weights[i]));
    }
    return sum;
  }

  public long width() {
    return width;
  }

  public long depth() {
    return depth;
  }

  /** The sum of all increments. */
  public long total() {
    return total;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return counters.heapBytes();
  }

  @Override
  CountMinValue duplicate() {
    return new CountMinValue(width, depth, total, counters.duplicate());
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.unsigned(width);
    out.unsigned(depth);
    out.unsigned(total);
    counters.save(out);
  }

  private static CountMinValue load(ModuleInput in, long bytesMax) throws IOException {
    long width = in.unsigned();
    long depth = in.unsigned();
    check(width > 0 && depth > 0, "width or depth");
    return new CountMinValue(
        width,
        depth,
        in.unsigned(),
        PagedBytes.load(in, length(width, depth), 0, Quota.ofBytes(bytesMax)));
  }
}
