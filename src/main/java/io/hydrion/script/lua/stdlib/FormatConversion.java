package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.Numbers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DecimalText;
import java.util.Arrays;

/**
 * One conversion of a format, such as {@code %-5.2f}: writes numbers and texts as the GNU C
 * library's printf does.
 */
public final class FormatConversion {
  private static final int DEFAULT_PRECISION = 6;
  private static final int FLAGS_MAX = 5;

  private boolean left;
  private boolean plus;
  private boolean blank;
  private boolean alternate;
  private boolean zeros;
  private int width;

  /** The precision of the format specifier; negative if none is given. */
  private int precision;

  /** The conversion letter of the format specifier, or 0 if the format string ends before it. */
  private char type;

  /**
   * Parses a conversion, starting after its percent sign.
   *
   * @return the offset after its letter
   * @throws LuaError for one that Lua refuses
   */
  public int read(byte[] format, int from) {
    left = plus = blank = alternate = zeros = false;
    int at = from;
    while (readFlag(peek(format, at))) {
      at++;
    }
    if (at - from > FLAGS_MAX) {
      throw new LuaError("invalid format (repeated flags)");
    }
    int digits = twoDigits(format, at);
    width = number(format, at, digits);
    at += digits;
    precision = -1;
    if (peek(format, at) == '.') {
      at++;
      digits = twoDigits(format, at);
      precision = number(format, at, digits);
      at += digits;
    }
    type = peek(format, at);
    if (type >= '0' && type <= '9') {
      throw new LuaError("invalid format (width or precision too long)");
    }
    return at + 1;
  }

  private boolean readFlag(char c) {
    switch (c) {
      case '-' -> left = true;
      case '+' -> plus = true;
      case ' ' -> blank = true;
      case '#' -> alternate = true;
      case '0' -> zeros = true;
      default -> {
        return false;
      }
    }
    return true;
  }

  private static char peek(byte[] format, int at) {
    return at < format.length ? (char) (format[at] & 0xff) : 0;
  }

  private static int twoDigits(byte[] format, int at) {
    int count = 0;
    while (count < 2 && peek(format, at + count) >= '0' && peek(format, at + count) <= '9') {
      count++;
    }
    return count;
  }

  private static int number(byte[] format, int at, int digits) {
    return digits == 0 ? 0 : (int) Bytes.parseLong(format, at, digits);
  }

  char type() {
    return type;
  }

  int width() {
    return width;
  }

  boolean hasPrecision() {
    return precision >= 0;
  }

  /** Returns an upper bound on the formatted length of a number, in bytes. */
  public int lengthMax(double value) {
    return width + Math.max(precision, 0) + (Math.abs(value) < 0x1p64 ? 40 : 340);
  }

  /** Writes a number for {@code d, i, o, u, x, X, e, E, f, g} or {@code G}. */
  public int put(byte[] a, int at, double value) {
    return switch (type) {
      case 'd', 'i' -> putSigned(a, at, LuaArguments.toInteger(value));
      case 'o', 'u', 'x', 'X' -> putUnsigned(a, at, toUnsignedLong(value));
      default -> putDouble(a, at, value);
    };
  }

  private int putSigned(byte[] a, int from, long value) {
    int at = putSign(a, from, value < 0);
    return pad(a, from, at, putDigits(a, at, value < 0 ? -value : value), precision < 0);
  }

  private int putUnsigned(byte[] a, int from, long value) {
    int at = from;
    if (alternate && value != 0 && (type == 'x' || type == 'X')) {
      a[at++] = '0';
      a[at++] = (byte) type;
    }
    return pad(a, from, at, putDigits(a, at, value), precision < 0);
  }

  /** Writes an unsigned number with as many leading zeros as the precision requires. */
  private int putDigits(byte[] a, int at, long value) {
    int end = at;
    if (value != 0 || precision != 0) {
      if (type == 'x' || type == 'X' || type == 'o') {
        int bits = type == 'o' ? 3 : 4;
        int count = Math.max(1, (Long.SIZE - Long.numberOfLeadingZeros(value) + bits - 1) / bits);
        end = at + count;
        for (int i = end - 1; i >= at; i--) {
          int digit = Character.forDigit((int) value & (1 << bits) - 1, 16);
          a[i] = (byte) (type == 'X' ? Character.toUpperCase(digit) : digit);
          value >>>= bits;
        }
      } else {
        end = Bytes.putUnsigned(a, at, value);
      }
    }
    int least = precision;
    if (alternate && type == 'o' && (end == at || a[at] != '0')) {
      least = Math.max(precision, end - at + 1);
    }
    return end + insert(a, at, end, least - (end - at), '0');
  }

  private int putDouble(byte[] a, int from, double value) {
    boolean negative = Double.doubleToRawLongBits(value) < 0;
    boolean finite = Double.isFinite(value);
    int at = putSign(a, from, negative);
    int end;
    if (!finite) {
      end = at + 3;
      System.arraycopy(Double.isNaN(value) ? Numbers.NAN : Numbers.INFINITY, 0, a, at, 3);
    } else {
      int digits = precision < 0 ? DEFAULT_PRECISION : precision;
      double size = Math.abs(value);
      end =
          switch (type) {
            case 'e', 'E' -> DecimalText.scientific(a, at, size, digits, alternate);
            case 'f' -> DecimalText.fixed(a, at, size, digits, alternate);
            default -> DecimalText.general(a, at, size, digits, alternate);
          };
    }
    if (type == 'E' || type == 'G') {
      for (int i = at; i < end; i++) {
        a[i] = (byte) Character.toUpperCase(a[i]);
      }
    }
    return pad(a, from, at, end, finite);
  }

  private int putSign(byte[] a, int at, boolean negative) {
    if (!negative && !plus && !blank) {
      return at;
    }
    a[at] = (byte) (negative ? '-' : plus ? '+' : ' ');
    return at + 1;
  }

  /**
   * Pads a range to the field width.
   *
   * @param digits where zeros go, after any sign
   * @param takesZeros whether the zero flag applies
   */
  private int pad(byte[] a, int from, int digits, int end, boolean takesZeros) {
    int missing = width - (end - from);
    if (missing <= 0) {
      return end;
    }
    if (left) {
      Arrays.fill(a, end, end + missing, (byte) ' ');
    } else if (zeros && takesZeros) {
      insert(a, digits, end, missing, '0');
    } else {
      insert(a, from, end, missing, ' ');
    }
    return end + missing;
  }

  private static int insert(byte[] a, int at, int end, int count, char filler) {
    if (count <= 0) {
      return 0;
    }
    System.arraycopy(a, at, a, at + count, end - at);
    Arrays.fill(a, at, at + count, (byte) filler);
    return count;
  }

  /**
   * Writes a text, up to its first zero byte and no longer than the precision.
   *
   * @param a has space for the text and the width
   */
  int put(byte[] a, int at, byte[] text) {
    int length = 0;
    int max = precision < 0 ? text.length : Math.min(precision, text.length);
    while (length < max && text[length] != 0) {
      length++;
    }
    System.arraycopy(text, 0, a, at, length);
    return pad(a, at, at, at + length, false);
  }

  /**
   * Writes one byte for {@code %c}, padded to the field width, and returns the end offset. As in
   * Lua 5.1, a zero byte is dropped together with any padding after it.
   */
  int putByte(byte[] a, int at, int value) {
    a[at] = (byte) value;
    int end = pad(a, at, at, at + 1, false);
    int zero = at;
    while (zero < end && a[zero] != 0) {
      zero++;
    }
    return zero;
  }

  /** A number as C converts it to an unsigned 64-bit integer on x86-64. */
  public static long toUnsignedLong(double value) {
    return value >= 0x1p63
        ? LuaArguments.toInteger(value - 0x1p63) ^ Long.MIN_VALUE
        : LuaArguments.toInteger(value);
  }
}
