package io.hydrion.persistence.rdb.encoding;

import io.hydrion.util.Bytes;

/**
 * A listpack: total length (4 bytes), number of elements (2), the elements, each followed by its
 * length, 0xff.
 */
public final class Listpack implements PackedInput {
  private static final int HEAD = 6;
  private static final int END = 0xff;
  private static final int MANY = 0xffff;

  private final byte[] a;
  private final int last;
  private final int declared;
  private int at;
  private int read;

  public Listpack(RdbString s) {
    a = s.bytes();
    at = s.offset() + HEAD;
    last = s.offset() + s.length() - 1;
    if (s.length() < HEAD + 1
        || Bytes.getInt(a, s.offset()) != s.length()
        || (a[last] & 0xff) != END) {
      throw corrupt();
    }
    declared = Bytes.getShort(a, s.offset() + 4);
  }

  private static RdbFormatException corrupt() {
    return new RdbFormatException("Listpack integrity check failed");
  }

  public boolean isEmpty() {
    return at == last;
  }

  /** The number of unread bytes, which is at least the number of elements left. */
  public int rest() {
    return last - at;
  }

  @Override
  public boolean next(RdbString s) {
    if (at == last) {
      if (declared != MANY && declared != read) {
        throw corrupt();
      }
      return false;
    }
    int from = at;
    int b = a[at] & 0xff;
    if (b < 0x80) {
      number(s, b, 1);
    } else if (b < 0xc0) {
      text(s, 1, b & 0x3f);
    } else if (b < 0xe0) {
      take(2);
      int n = (b & 0x1f) << 8 | a[from + 1] & 0xff;
      s.set(n >= 1 << 12 ? n - (1 << 13) : n);
    } else if (b < 0xf0) {
      check(2);
      text(s, 2, (b & 0xf) << 8 | a[from + 1] & 0xff);
    } else {
      wide(s, b);
    }
    skipLength(at - from);
    read++;
    return true;
  }

  private void wide(RdbString s, int b) {
    int from = at + 1;
    switch (b) {
      case 0xf0 -> {
        check(5);
        text(s, 5, Bytes.getInt(a, from) & 0xffffffffL);
      }
      case 0xf1 -> {
        check(3);
        number(s, (short) Bytes.getShort(a, from), 3);
      }
      case 0xf2 -> {
        check(4);
        number(s, Bytes.getShort(a, from) | a[from + 2] << 16, 4);
      }
      case 0xf3 -> {
        check(5);
        number(s, Bytes.getInt(a, from), 5);
      }
      case 0xf4 -> {
        check(9);
        number(s, Bytes.getLong(a, from), 9);
      }
      default -> throw corrupt();
    }
  }

  private void number(RdbString s, long value, int bytes) {
    take(bytes);
    s.set(value);
  }

  private void text(RdbString s, int head, long length) {
    check(head + length);
    s.set(a, at + head, (int) length);
    at += head + (int) length;
  }

  private void take(int n) {
    check(n);
    at += n;
  }

  private void check(long n) {
    if (n > last - at) {
      throw corrupt();
    }
  }

  /**
   * How many bytes an element's trailing length takes, at seven bits each.
   *
   * @param isPadded whether the largest number that fits in two or more bytes takes one more, as it
   *     does before Redis 8.8 and Valkey 9.1
   */
  static int lengthBytes(int length, boolean isPadded) {
    if (length < 1 << 7) {
      return 1;
    }
    long n = isPadded ? length + 1L : length;
    return n < 1 << 14 ? 2 : n < 1 << 21 ? 3 : n < 1 << 28 ? 4 : 5;
  }

  /** Each element is followed by its length, to be read backwards, seven bits per byte. */
  private void skipLength(int length) {
    // Older servers may pad a listpack element's trailing length with a leading zero byte.
    int bytes = lengthBytes(length, a[at] == 0);
    int from = at;
    take(bytes);
    long n = 0;
    for (int i = 0; i < bytes; i++) {
      int b = a[from + i];
      if (b < 0 != i > 0) {
        throw corrupt();
      }
      n = n << 7 | b & 0x7f;
    }
    if (n != length) {
      throw corrupt();
    }
  }
}
