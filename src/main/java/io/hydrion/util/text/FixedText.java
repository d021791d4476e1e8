package io.hydrion.util.text;

import io.hydrion.util.Bytes;

/** Doubles as text with a fixed number of decimals. */
public final class FixedText {
  /** The maximum length of a formatted number, in bytes. */
  public static final int LENGTH_MAX = 40;

  private static final long FOUR = 10_000;

  private FixedText() {}

  /**
   * Writes a non-negative number with four decimals.
   *
   * @return the offset after its last character
   */
  public static int putFour(byte[] a, int at, double value) {
    assert value >= 0;
    long scaled = (long) Math.rint(value * FOUR);
    int to = Bytes.putDecimal(a, at, scaled / FOUR);
    a[to] = '.';
    long rest = scaled % FOUR;
    for (int i = to + 4; i > to; i--) {
      a[i] = (byte) ('0' + rest % 10);
      rest /= 10;
    }
    return to + 5;
  }
}
