package io.hydrion.util.algorithm.hll;

import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * The registers of a sparse {@link HyperLogLog}: runs of equal ones, in order. All methods work on
 * a range of a byte array, and do not trust its content.
 */
public final class SparseRegisters {
  /*
   * A run is one of
   *   00nnnnnn            n + 1 registers of value 0
   *   01nnnnnn nnnnnnnn   the same, for longer runs
   *   1vvvvvnn            n + 1 registers of value v + 1
   * A long run at the very end whose second byte is missing is counted as if that were 0, as in
   * Redis, but not changed.
   *
   * Which run has a register is found by adding up the lengths of all runs before it. That is done
   * for eight bytes at a time where none of them begins a long run.
   *
   * A place is a long that locates a run: its offset from the first run (upper half), its first
   * register (24 bits), and the distance in bytes back to the previous run (8 bits; 0: it is the
   * first).
   */

  /** The encoded position of the first run in a sparse HyperLogLog. */
  public static final long START = 0;

  /** The position returned when the runs end before the requested register. */
  public static final long NONE = -1;

  /** The highest register value that the sparse encoding can represent. */
  public static final int VALUE_MAX = 32;

  /**
   * The size in bytes of a sparse HyperLogLog's run-length encoded registers when all of them are
   * 0.
   */
  public static final int EMPTY_LENGTH = 2;

  private static final int SHORT_ZEROS_MAX = 64;
  private static final int VALUES_MAX = 4;

  /**
   * How many runs of a sparse HyperLogLog to check for merging with an adjacent run of the same
   * value.
   */
  private static final int JOIN_STEPS = 5;

  private static final long BYTES = 0x0101010101010101L;
  private static final long SHORTS_LOW = 0x00ff00ff00ff00ffL;
  private static final long SHORTS = 0x0001000100010001L;

  private SparseRegisters() {}

  /** Writes the registers of an empty sparse HyperLogLog, as a single run of zeros. */
  static void putEmpty(ByteBuffer a, int at) {
    putZeros(a, at, HyperLogLog.REGISTERS);
  }

  // ---- one run

  private static boolean isValue(int run) {
    return (run & 0x80) != 0;
  }

  private static boolean isLong(int run) {
    return (run & 0xc0) == 0x40;
  }

  private static int value(int run) {
    return isValue(run) ? (run >>> 2 & 0x1f) + 1 : 0;
  }

  /** The length of a run in bytes. */
  private static int width(int run) {
    return isLong(run) ? 2 : 1;
  }

  /** The number of registers covered by the run at a buffer offset. */
  private static int span(ByteBuffer a, int at, int end) {
    return span(Buffers.get(a, at), a, at, end);
  }

  /** The same, when the run's first byte has been read. */
  private static int span(int run, ByteBuffer a, int at, int end) {
    if (isValue(run)) {
      return (run & 3) + 1;
    }
    if (isLong(run)) {
      int low = at + 1 < end ? Buffers.get(a, at + 1) & 0xff : 0;
      return ((run & 0x3f) << 8 | low) + 1;
    }
    return (run & 0x3f) + 1;
  }

  private static int putZeros(ByteBuffer a, int at, int n) {
    if (n > SHORT_ZEROS_MAX) {
      Buffers.put(a, at, (byte) (n - 1 >>> 8 | 0x40));
      Buffers.put(a, at + 1, (byte) (n - 1));
      return at + 2;
    }
    Buffers.put(a, at, (byte) (n - 1));
    return at + 1;
  }

  private static byte values(int value, int n) {
    return (byte) (0x80 | value - 1 << 2 | n - 1);
  }

  // ---- one register

  /**
   * Returns the encoded position of the run that contains a register, or {@link #NONE}.
   *
   * @param start the position to search from, at or before that run
   */
  public static long find(ByteBuffer a, int from, int end, int index, long start) {
    int at = from + (int) (start >>> 32);
    int first = (int) start >>> 8;
    int back = (int) start & 0xff;
    while (at < end) {
      while (at + 8 <= end) {
        long runs = Buffers.getLong(a, at);
        if ((runs & ~(runs >>> 1) & 0x40 * BYTES) != 0) {
          break; // the eight-bytes-at-once fast path cannot decode a two-byte run
        }
        long values = runs >>> 7 & BYTES;
        long lengths = runs & (0x3f * BYTES ^ values * 0x3c);
        long pairs = (lengths & SHORTS_LOW) + (lengths >>> 8 & SHORTS_LOW);
        int next = first + 8 + (int) (pairs * SHORTS >>> 48);
        if (next > index) {
          break;
        }
        first = next;
        at += 8;
        back = 1;
      }
      for (int i = 0; i < 8 && at < end; i++) {
        int span = span(a, at, end);
        if (first + span > index) {
          boolean whole = at + width(Buffers.get(a, at)) <= end;
          return whole ? (long) (at - from) << 32 | (long) first << 8 | back : NONE;
        }
        first += span;
        back = width(Buffers.get(a, at));
        at += back;
      }
    }
    return NONE;
  }

  /**
   * Returns the position of the run before the one at {@code place}, or {@link #START} for the
   * first run. The result stays valid when a register in the run at {@code place} is set.
   *
   * @param start the position to search from, at or before that run
   */
  public static long before(ByteBuffer a, int from, int end, long place, long start) {
    int first = firstOf(place);
    return first == 0 || place == start ? start : find(a, from, end, first - 1, start);
  }

  /** The register value of the run at an encoded position. */
  public static int valueAt(ByteBuffer a, int from, long place) {
    return value(Buffers.get(a, at(from, place)));
  }

  private static int at(int from, long place) {
    return from + (int) (place >>> 32);
  }

  private static int firstOf(long place) {
    return (int) place >>> 8;
  }

  /**
   * The number of bytes by which the sparse encoding grows when one register of the given run
   * changes.
   */
  public static int growth(ByteBuffer a, int from, int end, long place, int index) {
    int at = at(from, place);
    int run = Buffers.get(a, at);
    int before = index - firstOf(place);
    int after = span(a, at, end) - 1 - before;
    return 1 + restWidth(run, before) + restWidth(run, after) - width(run);
  }

  private static int restWidth(int run, int n) {
    if (n == 0) {
      return 0;
    }
    return !isValue(run) && n > SHORT_ZEROS_MAX ? 2 : 1;
  }

  /**
   * Changes a register of the given run to a value of at most 32.
   *
   * @param end the end of the runs, which must be followed by space for {@link #growth}
   * @return the new end of the runs
   */
  public static int set(ByteBuffer a, int from, int end, long place, int index, int value) {
    int at = at(from, place);
    int run = Buffers.get(a, at);
    int before = index - firstOf(place);
    int after = span(a, at, end) - 1 - before;
    int next = at + width(run);
    int growth = growth(a, from, end, place, index);
    if (growth != 0 && next < end) {
      Buffers.copy(a, next, a, next + growth, end - next);
    }
    int to = at;
    if (isValue(run)) {
      if (before > 0) {
        Buffers.put(a, to++, values(value(run), before));
      }
      Buffers.put(a, to++, values(value, 1));
      if (after > 0) {
        Buffers.put(a, to, values(value(run), after));
      }
    } else {
      if (before > 0) {
        to = putZeros(a, to, before);
      }
      Buffers.put(a, to++, values(value, 1));
      if (after > 0) {
        putZeros(a, to, after);
      }
    }
    return join(a, at - ((int) place & 0xff), end + growth);
  }

  /**
   * Merges adjacent runs with the same value, starting at an offset. Returns the new end of the
   * runs.
   */
  private static int join(ByteBuffer a, int from, int end) {
    int newEnd = end;
    int at = from;
    for (int steps = JOIN_STEPS; at < newEnd && steps > 0; steps--) {
      int run = Buffers.get(a, at);
      if (!isValue(run)) {
        at += width(run);
        continue;
      }
      int next = at + 1 < newEnd ? Buffers.get(a, at + 1) : 0;
      int length = (run & 3) + (next & 3) + 2;
      if (isValue(next) && value(run) == value(next) && length <= VALUES_MAX) {
        Buffers.copy(a, at + 1, a, at, newEnd - at - 1);
        newEnd--;
        Buffers.put(a, at, values(value(run), length));
      } else {
        at++;
      }
    }
    return newEnd;
  }

  // ---- all registers

  /**
   * Merges the sparse registers into an array of one-byte registers, keeping the maximum of each.
   * Returns false if the runs do not cover exactly 16,384 registers.
   */
  static boolean merge(byte[] registers, ByteBuffer a, int from, int end) {
    int index = 0;
    for (int at = from, run; at < end; at += width(run)) {
      run = Buffers.get(a, at);
      int span = span(run, a, at, end);
      if (index + span > HyperLogLog.REGISTERS) {
        return false;
      }
      if (isValue(run)) {
        // Nearly all such runs have one register, and entering a loop would cost more than it.
        registers[index] = (byte) Math.max(registers[index], value(run));
        for (int i = index + 1; i < index + span; i++) {
          registers[i] = (byte) Math.max(registers[i], value(run));
        }
      }
      index += span;
    }
    return index == HyperLogLog.REGISTERS;
  }

  /** Counts registers by value; returns false when the runs have the wrong total length. */
  static boolean count(int[] counts, ByteBuffer a, int from, int end) {
    int index = 0;
    for (int at = from, run; at < end; at += width(run)) {
      run = Buffers.get(a, at);
      int span = span(run, a, at, end);
      if (index + span > HyperLogLog.REGISTERS) {
        return false;
      }
      counts[value(run)] += span;
      index += span;
    }
    return index == HyperLogLog.REGISTERS;
  }

  /** The runs as text: z and Z are short and long runs of zeros, v is a value with its length. */
  public static String describe(ByteBuffer a, int from, int end) {
    StringBuilder text = new StringBuilder();
    for (int at = from; at < end; at += width(Buffers.get(a, at))) {
      text.append(at == from ? "" : " ");
      if (isValue(Buffers.get(a, at))) {
        text.append("v:").append(value(Buffers.get(a, at))).append(',');
      } else {
        text.append(isLong(Buffers.get(a, at)) ? "Z:" : "z:");
      }
      text.append(span(a, at, end));
    }
    return text.toString();
  }
}
