package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Scratch;
import it.unimi.dsi.fastutil.longs.Long2IntMap;
import it.unimi.dsi.fastutil.longs.Long2IntOpenHashMap;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An immutable sequence of integers in one of several encodings, all of them plain arrays.
 *
 * <ul>
 *   <li>{@link Plain}: as they are.
 *   <li>{@link Narrow8}, {@link Narrow16}, {@link Narrow32}: the offset from the smallest one, in
 *       whole bytes.
 *   <li>{@link Packed}: the same offset in slightly more bits than the largest one needs.
 *   <li>{@link Runs}: each value once, with the row where its run ends.
 *   <li>{@link Indexed}: an entry of a small table of values.
 * </ul>
 */
public sealed interface Longs
    permits Longs.Plain,
        Longs.Narrow8,
        Longs.Narrow16,
        Longs.Narrow32,
        Packed,
        Longs.Runs,
        Longs.Indexed {
  /** Bit packing is slower to read, so it is used only below this fraction of the unpacked size. */
  double PACK_BELOW = 0.67;

  /** The maximum number of values in a lookup table. */
  int TABLE_MAX = 256;

  int size();

  /**
   * Decodes values starting at a multiple of {@link Scratch#ROWS}.
   *
   * @param to has at least the {@link #batchLength} of {@code n}
   */
  void read(int from, int n, long[] to);

  /**
   * Decodes some rows of the batch that starts at {@code from}. They are in order and may repeat.
   * Each encoding has its own loop, so that the JIT compiler inlines {@link #get} into it.
   */
  void gather(int from, int[] rows, int n, long[] to);

  /** Returns the length of an array into which so many values can be decoded, a batch at a time. */
  static int batchLength(int values) {
    return Math.ceilDiv(Math.min(values, Scratch.ROWS), Packed.LANES) * Packed.LANES;
  }

  long get(int i);

  long memoryBytes();

  /** Chooses the smallest encoding, unless another is much faster and only slightly larger. */
  static Longs encode(long[] values, int n) {
    if (n == 0) {
      return new Plain(new long[0]);
    }
    long low = values[0];
    long high = values[0];
    for (int i = 1; i < n; i++) {
      // The branches are rarely taken, and so are faster than Math.min and Math.max.
      if (values[i] < low) {
        low = values[i];
      } else if (values[i] > high) {
        high = values[i];
      }
    }
    return encode(values, n, low, high);
  }

  /** Encodes at least one value, given the smallest and the largest. */
  static Longs encode(long[] values, int n, long low, long high) {
    // If high - low overflows, the difference is negative, which correctly gives a width of 64
    // bits.
    int bits = 64 - Long.numberOfLeadingZeros(high - low);
    long runBytesMax = (long) n * bits / 8 / 4;
    int runs = 1;
    for (int i = 1; i < n && 12L * runs < runBytesMax; i++) {
      runs += values[i] == values[i - 1] ? 0 : 1;
    }
    if (12L * runs < runBytesMax || bits == 0) {
      return runs(values, n, runs);
    }
    if (bits > 16) {
      Longs indexed = indexed(values, n);
      if (indexed != null) {
        return indexed;
      }
    }
    int whole = bits <= 8 ? 8 : bits <= 16 ? 16 : bits <= 32 ? 32 : 64;
    int packed = Packed.bits(low, high);
    if (n >= Scratch.ROWS && packed < whole * PACK_BELOW) {
      return Packed.of(values, n, low, packed);
    }
    return switch (whole) {
      case 8 -> {
        byte[] to = new byte[n];
        for (int i = 0; i < n; i++) {
          to[i] = (byte) (values[i] - low);
        }
        yield new Narrow8(low, to);
      }
      case 16 -> {
        char[] to = new char[n];
        for (int i = 0; i < n; i++) {
          to[i] = (char) (values[i] - low);
        }
        yield new Narrow16(low, to);
      }
      case 32 -> {
        int[] to = new int[n];
        for (int i = 0; i < n; i++) {
          to[i] = (int) (values[i] - low);
        }
        yield new Narrow32(low, to);
      }
      default -> new Plain(Arrays.copyOf(values, n));
    };
  }

  private static Longs runs(long[] values, int n, int runs) {
    int[] ends = new int[runs];
    long[] of = new long[runs];
    int run = 0;
    for (int i = 0; i < n; i++) {
      if (i + 1 == n || values[i + 1] != values[i]) {
        of[run] = values[i];
        ends[run++] = i + 1;
      }
    }
    return new Runs(ends, of);
  }

  /** Dictionary-encodes the values, or returns null if too many are distinct. */
  private static @Nullable Longs indexed(long[] values, int n) {
    Long2IntMap numbers = new Long2IntOpenHashMap(2 * TABLE_MAX);
    numbers.defaultReturnValue(-1);
    byte[] codes = new byte[n];
    for (int i = 0; i < n; i++) {
      int number = numbers.get(values[i]);
      if (number < 0) {
        number = numbers.size();
        if (number == TABLE_MAX) {
          return null;
        }
        numbers.put(values[i], number);
      }
      codes[i] = (byte) number;
    }
    long[] table = numbers.keySet().toLongArray();
    Arrays.sort(table);
    byte[] ranks = new byte[TABLE_MAX];
    for (int rank = 0; rank < table.length; rank++) {
      ranks[numbers.get(table[rank])] = (byte) rank;
    }
    for (int i = 0; i < n; i++) {
      codes[i] = ranks[codes[i] & 0xff];
    }
    return new Indexed(table, codes);
  }

  /**
   * Returns a mask of the lowest {@code bits} bits, computed so that the C2 JIT compiler cannot
   * fold it to a constant. With a constant mask, C2 uses unsigned loads, which it does not
   * vectorise, and widening values to longs takes three times as long.
   */
  private static long mask(int bits, int nonNegative) {
    return ((1L << bits) - 1) | (nonNegative >> 31);
  }

  /** Uncompressed long values. */
  record Plain(long[] values) implements Longs {
    @Override
    public int size() {
      return values.length;
    }

    @Override
    public void read(int from, int n, long[] to) {
      System.arraycopy(values, from, to, 0, n);
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = get(from + rows[i]);
      }
    }

    @Override
    public long get(int i) {
      return values[i];
    }

    @Override
    public long memoryBytes() {
      return 8L * values.length;
    }
  }

  /** One-byte offsets from a base. */
  record Narrow8(long base, byte[] distances) implements Longs {
    @Override
    public int size() {
      return distances.length;
    }

    @Override
    public void read(int from, int n, long[] to) {
      long mask = mask(Byte.SIZE, from);
      for (int i = 0; i < n; i++) {
        to[i] = (distances[from + i] & mask) + base;
      }
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = get(from + rows[i]);
      }
    }

    @Override
    public long get(int i) {
      return (distances[i] & 0xff) + base;
    }

    @Override
    public long memoryBytes() {
      return distances.length;
    }
  }

  /** Two-byte offsets from a base. */
  record Narrow16(long base, char[] distances) implements Longs {
    @Override
    public int size() {
      return distances.length;
    }

    @Override
    public void read(int from, int n, long[] to) {
      long mask = mask(Short.SIZE, from);
      for (int i = 0; i < n; i++) {
        to[i] = ((short) distances[from + i] & mask) + base;
      }
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = get(from + rows[i]);
      }
    }

    @Override
    public long get(int i) {
      return distances[i] + base;
    }

    @Override
    public long memoryBytes() {
      return 2L * distances.length;
    }
  }

  /** Four-byte offsets from a base. */
  record Narrow32(long base, int[] distances) implements Longs {
    @Override
    public int size() {
      return distances.length;
    }

    @Override
    public void read(int from, int n, long[] to) {
      long mask = mask(Integer.SIZE, from);
      for (int i = 0; i < n; i++) {
        to[i] = (distances[from + i] & mask) + base;
      }
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = get(from + rows[i]);
      }
    }

    @Override
    public long get(int i) {
      return (distances[i] & 0xffff_ffffL) + base;
    }

    @Override
    public long memoryBytes() {
      return 4L * distances.length;
    }
  }

  /** Runs of equal values: run {@code r} ends before row {@code ends[r]}. */
  record Runs(int[] ends, long[] values) implements Longs {
    @Override
    public int size() {
      return ends[ends.length - 1];
    }

    @Override
    public void read(int from, int n, long[] to) {
      int run = find(from);
      int at = from;
      while (at < from + n) {
        int end = Math.min(ends[run], from + n);
        Arrays.fill(to, at - from, end - from, values[run++]);
        at = end;
      }
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      int run = find(from);
      for (int i = 0; i < n; i++) {
        while (ends[run] <= from + rows[i]) {
          run++;
        }
        to[i] = values[run];
      }
    }

    @Override
    public long get(int i) {
      return values[find(i)];
    }

    private int find(int row) {
      int at = Arrays.binarySearch(ends, row);
      return at >= 0 ? at + 1 : -at - 1;
    }

    @Override
    public long memoryBytes() {
      return 12L * ends.length;
    }
  }

  /** Dictionary encoding for columns with few distinct values, using a one-byte code per row. */
  record Indexed(long[] table, byte[] codes) implements Longs {
    @Override
    public int size() {
      return codes.length;
    }

    @Override
    public void read(int from, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = table[codes[from + i] & 0xff];
      }
    }

    @Override
    public void gather(int from, int[] rows, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = get(from + rows[i]);
      }
    }

    @Override
    public long get(int i) {
      return table[codes[i] & 0xff];
    }

    @Override
    public long memoryBytes() {
      return 8L * table.length + codes.length;
    }
  }
}
