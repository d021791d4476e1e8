package io.hydrion.util;

import io.netty.util.internal.PlatformDependent;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.MappedByteBuffer;
import java.util.Arrays;
import java.util.Objects;

/**
 * As {@link Bytes}, for ranges of buffers, which may be native memory. Positions are absolute: a
 * buffer's own position and byte order are neither used nor changed.
 */
public final class Buffers {
  /*
   * A direct buffer's own methods check its memory session, byte order and read-only flag at each
   * access, which makes commands a sixth to a third slower (decision 8). Where the JVM allows it,
   * only the bounds are checked here. So the caller must keep a direct buffer alive, and writable;
   * slabs are never freed. The accessors have at most 35 bytes of bytecode, so that the JIT
   * compiler inlines them anywhere.
   *
   * VarHandle views are slower still: commands took up to 1.68 times the CPU that they take with
   * heap arrays.
   */
  static final boolean HAS_RAW_ACCESS =
      PlatformDependent.hasUnsafe()
          && PlatformDependent.isUnaligned()
          && ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;

  private static final VarHandle LONG =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  /** Longer ranges are compared by the JDK, which uses vector instructions. */
  private static final int SHORT_MAX = 128;

  private static final int FILLED_MIN = 512;

  public static final ByteBuffer EMPTY = ByteBuffer.wrap(Bytes.EMPTY);

  private Buffers() {}

  private static boolean isRaw(ByteBuffer a) {
    return HAS_RAW_ACCESS && a instanceof MappedByteBuffer;
  }

  private static long address(ByteBuffer a, int at, int len) {
    if ((at | len) < 0 || at > a.limit() - len) {
      throw new IndexOutOfBoundsException(at);
    }
    return PlatformDependent.directBufferAddress(a) + at;
  }

  public static byte get(ByteBuffer a, int at) {
    return isRaw(a) ? PlatformDependent.getByte(address(a, at, 1)) : a.get(at);
  }

  public static void put(ByteBuffer a, int at, byte value) {
    if (isRaw(a)) {
      PlatformDependent.putByte(address(a, at, 1), value);
    } else {
      a.put(at, value);
    }
  }

  public static long getLong(ByteBuffer a, int at) {
    return isRaw(a) ? PlatformDependent.getLong(address(a, at, Long.BYTES)) : viewLong(a, at);
  }

  private static long viewLong(ByteBuffer a, int at) {
    return a.hasArray() ? Bytes.getLong(a.array(), a.arrayOffset() + at) : (long) LONG.get(a, at);
  }

  public static void putLong(ByteBuffer a, int at, long value) {
    if (isRaw(a)) {
      PlatformDependent.putLong(address(a, at, Long.BYTES), value);
    } else {
      putViewLong(a, at, value);
    }
  }

  private static void putViewLong(ByteBuffer a, int at, long value) {
    if (a.hasArray()) {
      Bytes.putLong(a.array(), a.arrayOffset() + at, value);
    } else {
      LONG.set(a, at, value);
    }
  }

  public static int getInt(ByteBuffer a, int at) {
    return isRaw(a) ? PlatformDependent.getInt(address(a, at, Integer.BYTES)) : viewInt(a, at);
  }

  private static int viewInt(ByteBuffer a, int at) {
    return a.hasArray() ? Bytes.getInt(a.array(), a.arrayOffset() + at) : (int) INT.get(a, at);
  }

  public static void putInt(ByteBuffer a, int at, int value) {
    if (isRaw(a)) {
      PlatformDependent.putInt(address(a, at, Integer.BYTES), value);
    } else {
      putViewInt(a, at, value);
    }
  }

  private static void putViewInt(ByteBuffer a, int at, int value) {
    if (a.hasArray()) {
      Bytes.putInt(a.array(), a.arrayOffset() + at, value);
    } else {
      INT.set(a, at, value);
    }
  }

  /** Reads two bytes as an unsigned number. */
  public static int getShort(ByteBuffer a, int at) {
    return isRaw(a)
        ? PlatformDependent.getShort(address(a, at, Short.BYTES)) & 0xffff
        : a.get(at) & 0xff | (a.get(at + 1) & 0xff) << 8;
  }

  public static void putShort(ByteBuffer a, int at, int value) {
    if (isRaw(a)) {
      PlatformDependent.putShort(address(a, at, Short.BYTES), (short) value);
    } else {
      a.put(at, (byte) value).put(at + 1, (byte) (value >> 8));
    }
  }

  /** As {@link System#arraycopy}: the ranges may overlap. */
  public static void copy(ByteBuffer from, int off, ByteBuffer to, int at, int len) {
    if (from.hasArray()) {
      copy(from.array(), from.arrayOffset() + off, to, at, len);
    } else if (isRaw(from) && isRaw(to)) {
      PlatformDependent.copyMemory(address(from, off, len), address(to, at, len), len);
    } else {
      to.put(at, from, off, len);
    }
  }

  public static void copy(byte[] from, int off, ByteBuffer to, int at, int len) {
    if (isRaw(to)) {
      PlatformDependent.copyMemory(
          from, Objects.checkFromIndexSize(off, len, from.length), address(to, at, len), len);
    } else {
      to.put(at, from, off, len);
    }
  }

  public static void copy(ByteBuffer from, int off, byte[] to, int at, int len) {
    if (isRaw(from)) {
      PlatformDependent.copyMemory(
          address(from, off, len), to, Objects.checkFromIndexSize(at, len, to.length), len);
    } else {
      from.get(off, to, at, len);
    }
  }

  /** Copies a range of a buffer into a new array. */
  public static byte[] copy(ByteBuffer a, int off, int len) {
    byte[] out = new byte[len];
    a.get(off, out);
    return out;
  }

  /** Sets all bytes in {@code [from, to)}. */
  public static void fill(ByteBuffer a, int from, int to, byte value) {
    if (a.hasArray()) {
      Arrays.fill(a.array(), a.arrayOffset() + from, a.arrayOffset() + to, value);
      return;
    }
    long word = (value & 0xffL) * 0x0101010101010101L;
    int end = from + Math.min(to - from, FILLED_MIN);
    int at = from;
    for (; at <= end - 8; at += 8) {
      putLong(a, at, word);
    }
    for (; at < end; at++) {
      put(a, at, value);
    }
    // Fill the rest by copying from the already filled start, which stays in the CPU cache.
    for (int n; at < to; at += n) {
      n = Math.min(Math.min(at - from, 32 * FILLED_MIN), to - at);
      copy(a, from, a, at, n);
    }
  }

  /**
   * Whether {@code n} bytes of {@code a} from {@code ao} equal those of {@code b} from {@code bo}.
   */
  public static boolean equal(ByteBuffer a, int ao, ByteBuffer b, int bo, int n) {
    return b.hasArray() && n <= SHORT_MAX
        ? equal(a, ao, b.array(), b.arrayOffset() + bo, n)
        : mismatch(a, ao, b, bo, n) < 0;
  }

  /** Whether {@code n} bytes of a buffer equal those of an array. Optimized for key lookups. */
  public static boolean equal(ByteBuffer a, int ao, byte[] b, int bo, int n) {
    if (n < 8 && ao <= a.limit() - 8 && bo <= b.length - 8) {
      return Long.numberOfTrailingZeros(getLong(a, ao) ^ Bytes.getLong(b, bo)) >>> 3 >= n;
    } else if (n < 8) {
      int i = 0;
      while (i < n && get(a, ao + i) == b[bo + i]) {
        i++;
      }
      return i == n;
    }
    for (int i = 0; i < n - 8; i += 8) {
      if (getLong(a, ao + i) != Bytes.getLong(b, bo + i)) {
        return false;
      }
    }
    return getLong(a, ao + n - 8) == Bytes.getLong(b, bo + n - 8);
  }

  /** Compares two ranges as sequences of unsigned bytes; a proper prefix comes first. */
  public static int compare(ByteBuffer a, int ao, int an, ByteBuffer b, int bo, int bn) {
    int i = mismatch(a, ao, b, bo, Math.min(an, bn));
    return i < 0 ? an - bn : Byte.compareUnsigned(get(a, ao + i), get(b, bo + i));
  }

  /** Returns the index of the first byte at which two ranges differ, or -1 if they are equal. */
  private static int mismatch(ByteBuffer a, int ao, ByteBuffer b, int bo, int n) {
    if (n > SHORT_MAX) {
      return a.slice(ao, n).mismatch(b.slice(bo, n));
    } else if (n < 8 && ao <= a.limit() - 8 && bo <= b.limit() - 8) {
      int same = Long.numberOfTrailingZeros(getLong(a, ao) ^ getLong(b, bo)) >>> 3;
      return same < n ? same : -1;
    } else if (n < 8) {
      int i = 0;
      while (i < n && get(a, ao + i) == get(b, bo + i)) {
        i++;
      }
      return i == n ? -1 : i;
    }
    for (int i = 0; ; i = Math.min(i + 8, n - 8)) {
      long difference = getLong(a, ao + i) ^ getLong(b, bo + i);
      if (difference != 0) {
        return i + (Long.numberOfTrailingZeros(difference) >>> 3);
      } else if (i == n - 8) {
        return -1;
      }
    }
  }

  /** The range as a string with one character per byte. */
  public static String string(ByteBuffer a, int off, int len) {
    return Bytes.string(copy(a, off, len));
  }

  /**
   * Whether the range is a signed 64-bit integer in canonical decimal form. See {@link
   * Bytes#isLong}.
   */
  public static boolean isLong(ByteBuffer a, int off, int len) {
    if (len == 0 || len > Bytes.LONG_TEXT_MAX) {
      return false;
    }
    boolean negative = get(a, off) == '-';
    int first = negative ? off + 1 : off;
    int end = off + len;
    if (first == end || end - first > 19 || get(a, first) == '0') {
      return len == 1 && !negative;
    }
    long value = 0;
    for (int i = first; i < end; i++) {
      int digit = get(a, i) - '0';
      if (digit < 0 || digit > 9) {
        return false;
      }
      value = value * 10 + digit;
    }
    return value >= 0 || (negative && value == Long.MIN_VALUE);
  }

  /** The value of a range for which {@link #isLong} holds. */
  public static long parseLong(ByteBuffer a, int off, int len) {
    boolean negative = get(a, off) == '-';
    long value = 0;
    for (int i = negative ? off + 1 : off, end = off + len; i < end; i++) {
      value = value * 10 + (get(a, i) - '0');
    }
    return negative ? -value : value;
  }

  /**
   * Writes a number in decimal, and returns the offset after its last digit. See {@link
   * Bytes#putDecimal}.
   */
  public static int putDecimal(ByteBuffer a, int at, long value) {
    int end = at + Bytes.decimalLength(value);
    if (value < 0) {
      put(a, at, (byte) '-');
    }
    long rest = value < 0 ? value : -value;
    int i = end;
    do {
      put(a, --i, (byte) ('0' - rest % 10));
      rest /= 10;
    } while (rest != 0);
    return end;
  }
}
