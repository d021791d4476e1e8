package io.hydrion.util.text;

import io.hydrion.util.Bytes;
import java.math.BigInteger;
import java.util.OptionalLong;

/** Parses numbers as the C library and Redis do, including on overflow. */
public final class CNumbers {
  private static final BigInteger UNSIGNED_MAX = BigInteger.TWO.pow(64).subtract(BigInteger.ONE);
  private static final int DIGITS_MAX = 127;

  private CNumbers() {}

  /**
   * The result of strtoll at the start of a string.
   *
   * @param value clamped to a long
   * @param whole whether nothing follows the number (also true for an empty string: 0)
   * @param overflow whether {@code value} was clamped
   */
  public record Scanned(long value, boolean whole, boolean overflow) {}

  public static Scanned scanLong(String text, int radix) {
    int at = 0;
    while (at < text.length() && QuotedWords.isSpace(text.charAt(at))) {
      at++;
    }
    boolean negative = at < text.length() && text.charAt(at) == '-';
    if (negative || (at < text.length() && text.charAt(at) == '+')) {
      at++;
    }
    int digits = at;
    while (at < text.length() && digit(text.charAt(at), radix) >= 0) {
      at++;
    }
    if (at == digits) {
      return new Scanned(0, text.isEmpty(), false);
    }
    BigInteger magnitude = new BigInteger(text.substring(digits, at), radix);
    BigInteger exact = negative ? magnitude.negate() : magnitude;
    boolean overflow = exact.bitLength() > 63;
    long value = !overflow ? exact.longValue() : negative ? Long.MIN_VALUE : Long.MAX_VALUE;
    return new Scanned(value, at == text.length(), overflow);
  }

  /**
   * A decimal integer in canonical form, as Redis prints it: no plus, no leading zeros, no spaces.
   */
  public static OptionalLong parseLong(String text) {
    int start = text.startsWith("-") ? 1 : 0;
    if (text.length() == start || text.length() > 20) {
      return OptionalLong.empty();
    }
    if (text.charAt(start) == '0' && text.length() > 1) {
      return OptionalLong.empty();
    }
    for (int i = start; i < text.length(); i++) {
      if (digit(text.charAt(i), 10) < 0) {
        return OptionalLong.empty();
      }
    }
    BigInteger value = new BigInteger(text);
    return value.bitLength() > 63 ? OptionalLong.empty() : OptionalLong.of(value.longValue());
  }

  /**
   * An amount of memory in bytes: digits, then b, k, kb, m, mb, g or gb in any case. No digits mean
   * zero; a number of more than 64 unsigned bits is clamped before it is multiplied by the unit,
   * modulo 2^64.
   */
  public static OptionalLong parseMemory(String text) {
    int at = 0;
    while (at < text.length() && digit(text.charAt(at), 10) >= 0) {
      at++;
    }
    long unit =
        switch (Bytes.lower(text.substring(at))) {
          case "", "b" -> 1L;
          case "k" -> 1000L;
          case "kb" -> 1L << 10;
          case "m" -> 1000_000L;
          case "mb" -> 1L << 20;
          case "g" -> 1000_000_000L;
          case "gb" -> 1L << 30;
          default -> 0L;
        };
    if (unit == 0 || at > DIGITS_MAX) {
      return OptionalLong.empty();
    }
    BigInteger amount = at == 0 ? BigInteger.ZERO : new BigInteger(text.substring(0, at));
    return OptionalLong.of(amount.min(UNSIGNED_MAX).longValue() * unit);
  }

  /** Formats bytes in the largest unit of gb, mb and kb that divides them. */
  public static String formatMemory(long bytes) {
    if (bytes != 0 && bytes % (1L << 30) == 0) {
      return (bytes >> 30) + "gb";
    } else if (bytes != 0 && bytes % (1L << 20) == 0) {
      return (bytes >> 20) + "mb";
    } else if (bytes != 0 && bytes % (1L << 10) == 0) {
      return (bytes >> 10) + "kb";
    }
    return Long.toString(bytes);
  }

  private static int digit(char c, int radix) {
    return c < 0x80 ? Character.digit(c, radix) : -1;
  }
}
