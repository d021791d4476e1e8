package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.StringPool;
import org.jspecify.annotations.Nullable;

/**
 * The arrays of an encoded column, exposed so that the GPU engine can copy and decode them. They
 * must not be modified.
 *
 * @param bits the width of each offset, or the number of runs; otherwise unused
 * @param base the value that offsets are added to
 * @param data an array of primitive values, as the encoding says
 * @param more the second array of an encoding that has one
 * @param nulls a bit for each row, or empty if none is NULL
 * @param low the smallest value that is not NULL, above {@code high} when there is none; for
 *     floating-point numbers in the {@link Doubles#order order} of longs, for texts a code
 * @param dictionary the strings that the codes refer to, or null when values are numbers
 */
public record Layout(
    Encoding encoding,
    int bits,
    long base,
    Object data,
    @Nullable Object more,
    long[] nulls,
    long low,
    long high,
    @Nullable StringPool dictionary) {
  /** The column encodings, which {@link Longs} describes. */
  public enum Encoding {
    /** Uncompressed longs or doubles. */
    PLAIN,
    NARROW8,
    NARROW16,
    NARROW32,
    PACKED,
    /**
     * Run-length encoding: {@code data} holds each run's value, and {@code more} the row where it
     * ends.
     */
    RUNS,
    /**
     * Dictionary encoding: {@code data} holds one-byte indexes into the value table in {@code
     * more}.
     */
    INDEXED,
    /** Floating-point values stored as 32-bit floats. */
    FLOATS
  }

  /**
   * The layout of a segment, or null for strings without a dictionary, which are mostly distinct.
   */
  public static @Nullable Layout of(Segment segment) {
    return switch (segment) {
      case OpenSegment open -> of(Segment.encode(open.values()));
      case LongSegment s -> of(s.values(), s.nulls(), s.low(), s.high(), null);
      case DoubleSegment s -> {
        long low = Doubles.order(s.low());
        long high = Doubles.order(s.high());
        if (s.bits().size() > 0) {
          yield of(s.bits(), s.nulls(), low, high, null);
        }
        boolean single = s.floats().length > 0;
        yield new Layout(
            single ? Encoding.FLOATS : Encoding.PLAIN,
            0,
            0,
            single ? s.floats() : s.doubles(),
            null,
            s.nulls(),
            low,
            high,
            null);
      }
      case StringSegment s -> {
        boolean coded = s.codes().size() > 0 || s.size() == 0;
        yield coded ? of(s.codes(), s.nulls(), 0, s.pool().size() - 1L, s.pool()) : null;
      }
    };
  }

  /** The layout of integers without NULLs whose bounds are unknown. */
  public static Layout of(Longs values) {
    return of(values, NullBits.NONE, Long.MIN_VALUE, Long.MAX_VALUE, null);
  }

  private static Layout of(
      Longs values, long[] nulls, long low, long high, @Nullable StringPool dictionary) {
    record Arrays(Encoding encoding, int bits, long base, Object data, @Nullable Object more) {}
    Arrays a =
        switch (values) {
          case Longs.Plain v -> new Arrays(Encoding.PLAIN, 0, 0, v.values(), null);
          case Longs.Narrow8 v -> new Arrays(Encoding.NARROW8, 0, v.base(), v.distances(), null);
          case Longs.Narrow16 v -> new Arrays(Encoding.NARROW16, 0, v.base(), v.distances(), null);
          case Longs.Narrow32 v -> new Arrays(Encoding.NARROW32, 0, v.base(), v.distances(), null);
          case Packed v -> new Arrays(Encoding.PACKED, v.bits(), v.base(), v.words(), null);
          case Longs.Runs v -> new Arrays(Encoding.RUNS, v.ends().length, 0, v.values(), v.ends());
          case Longs.Indexed v -> new Arrays(Encoding.INDEXED, 0, 0, v.codes(), v.table());
        };
    return new Layout(a.encoding, a.bits, a.base, a.data, a.more, nulls, low, high, dictionary);
  }
}
