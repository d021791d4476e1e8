package io.hydrion.module.search.index;

import java.util.Arrays;

/** A growing array of bytes. */
final class ByteSink {
  private byte[] bytes = new byte[32];
  private int length;

  byte[] bytes() {
    return bytes;
  }

  int length() {
    return length;
  }

  void clear() {
    length = 0;
  }

  void write(byte[] from, int offset, int count) {
    ensure(count);
    System.arraycopy(from, offset, bytes, length, count);
    length += count;
  }

  void write(ByteSink other) {
    write(other.bytes, 0, other.length);
  }

  /** Writes a number that is not negative, seven bits at a time, the lowest first. */
  void varint(int number) {
    ensure(5);
    int rest = number;
    for (; rest >= 0x80; rest >>>= 7) {
      bytes[length++] = (byte) (rest | 0x80);
    }
    bytes[length++] = (byte) rest;
  }

  private void ensure(int more) {
    if (length + more > bytes.length) {
      bytes = Arrays.copyOf(bytes, Math.max(length + more, 2 * bytes.length));
    }
  }
}
