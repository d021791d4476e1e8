package io.hydrion.persistence.rdb.encoding;

import io.hydrion.memory.Copies;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** A string that has been read: a range of an array, valid until the next one is read into it. */
public final class RdbString {
  private static final int KEPT_MAX = 64 * 1024;

  private final byte[] number = new byte[Bytes.LONG_TEXT_MAX];
  private byte[] expanded = Bytes.EMPTY;
  private byte[] bytes = Bytes.EMPTY;
  private int offset;
  private int length;

  public byte[] bytes() {
    return bytes;
  }

  public int offset() {
    return offset;
  }

  public int length() {
    return length;
  }

  public byte[] copy() {
    return Copies.of(bytes, offset, length);
  }

  /** The string as Latin-1 text. */
  public String text() {
    return Bytes.string(bytes, offset, length);
  }

  public void set(byte[] a, int off, int len) {
    bytes = a;
    offset = off;
    length = len;
  }

  /** Sets the string to a number in decimal. */
  public void set(long value) {
    set(number, 0, Bytes.putDecimal(number, 0, value));
  }

  /** A reused array of at least this length for a short string; null for a long one. */
  byte @Nullable [] prepare(int n) {
    if (n > KEPT_MAX) {
      return null;
    }
    if (n > expanded.length) {
      expanded = new byte[Math.min(KEPT_MAX, Math.max(2 * n, 256))];
    }
    return expanded;
  }
}
