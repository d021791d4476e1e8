package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Samples in a growing array: a decoded chunk, or the result of a query. */
public final class SampleList {
  private static final int SAMPLE_BYTES = 16;
  private static final int SIZE_MAX = Integer.MAX_VALUE / SAMPLE_BYTES;
  private static final long[] NONE = {};

  private final Budget budget;

  /** Alternating timestamps and raw value bits. */
  private long[] pairs = NONE;

  private int size;

  public SampleList(Budget budget) {
    this.budget = budget;
  }

  /** Reads what {@link #toBytes} has written. */
  public static SampleList of(ByteBuffer bytes, Budget budget) {
    SampleList list = new SampleList(budget);
    list.expect(bytes.remaining() / SAMPLE_BYTES);
    list.size = bytes.remaining() / SAMPLE_BYTES;
    bytes.asLongBuffer().get(list.pairs, 0, 2 * list.size);
    return list;
  }

  /** Serializes the samples for another cluster node, using 16 bytes per sample. */
  public byte[] toBytes() {
    int length = size * SAMPLE_BYTES;
    budget.reserve(length);
    ByteBuffer bytes = Copies.make(length, () -> ByteBuffer.allocate(length));
    bytes.asLongBuffer().put(pairs, 0, 2 * size);
    return bytes.array();
  }

  public int size() {
    return size;
  }

  public long time(int i) {
    return pairs[2 * i];
  }

  public double value(int i) {
    return Double.longBitsToDouble(pairs[2 * i + 1]);
  }

  public void add(long time, double value) {
    if (2 * size == pairs.length) {
      expect(1);
    }
    pairs[2 * size] = time;
    pairs[2 * size + 1] = Double.doubleToRawLongBits(value);
    size++;
  }

  /**
   * Ensures capacity for {@code more} additional samples.
   *
   * @throws NoMemoryException if there is not enough memory
   */
  void expect(long more) {
    if (more > SIZE_MAX - size) {
      throw NoMemoryException.forWork(Integer.MAX_VALUE);
    } else if (2 * (size + more) > pairs.length) {
      int length = 2 * Math.clamp(2L * size, (int) (size + more), SIZE_MAX);
      budget.reserve(8L * (length - pairs.length));
      pairs = Copies.make(8L * length, () -> Arrays.copyOf(pairs, length));
    }
  }

  boolean hasSameTimes(SampleList other) {
    if (size != other.size) {
      return false;
    }
    for (int i = 0; i < size; i++) {
      if (time(i) != other.time(i)) {
        return false;
      }
    }
    return true;
  }

  /** Adds the samples of a chunk. */
  void add(SampleChunk chunk) {
    expect(chunk.count());
    SampleCodec.read(chunk, this);
  }

  /**
   * Binary-searches ascending samples for the first at or after {@code time}. Returns the list's
   * size if there is none.
   */
  int search(long time) {
    int low = 0;
    int high = size;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (time(middle) < time) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  void insert(int i, long time, double value) {
    add(time, value);
    System.arraycopy(pairs, 2 * i, pairs, 2 * i + 2, 2 * (size - 1 - i));
    pairs[2 * i] = time;
    pairs[2 * i + 1] = Double.doubleToRawLongBits(value);
  }

  /** Removes the samples from index {@code from} (inclusive) to {@code to} (exclusive). */
  void remove(int from, int to) {
    System.arraycopy(pairs, 2 * to, pairs, 2 * from, 2 * (size - to));
    size -= to - from;
  }

  void clear() {
    size = 0;
  }
}
