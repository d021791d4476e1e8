package io.hydrion.persistence.rdb.encoding;

import io.hydrion.util.Bytes;

/** The CRC-64 (Jones, reflected) that Redis appends to its files and payloads. */
public final class Crc64 {
  private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;
  private static final int SLICES = 16;

  /** For each n below {@link #SLICES}, the checksums of all bytes that are followed by n zeros. */
  private static final long[] TABLE = new long[SLICES * 256];

  static {
    for (int i = 0; i < 256; i++) {
      long crc = i;
      for (int bit = 0; bit < 8; bit++) {
        crc = crc >>> 1 ^ (crc & 1) * POLYNOMIAL;
      }
      TABLE[i] = crc;
    }
    for (int i = 256; i < TABLE.length; i++) {
      long crc = TABLE[i - 256];
      TABLE[i] = crc >>> 8 ^ TABLE[(int) crc & 0xff];
    }
  }

  private Crc64() {}

  /** Updates a running checksum with more bytes. The initial checksum is 0. */
  public static long update(long crc, byte[] a, int off, int len) {
    long sum = crc;
    int i = off;
    int end = off + len;
    for (; end - i >= SLICES; i += SLICES) {
      // The second word does not depend on the running checksum, so the CPU works on it meanwhile.
      sum = ofWord(Bytes.getLong(a, i + 8), 0) ^ ofWord(sum ^ Bytes.getLong(a, i), 8);
    }
    for (; i < end; i++) {
      sum = sum >>> 8 ^ TABLE[(int) (sum ^ a[i]) & 0xff];
    }
    return sum;
  }

  /** Returns the checksum of eight bytes that are followed by a number of zeros. */
  private static long ofWord(long word, int zeros) {
    return ofInt((int) word, zeros + 4) ^ ofInt((int) (word >>> 32), zeros);
  }

  private static long ofInt(int word, int zeros) {
    return (TABLE[(zeros + 3) * 256 + (word & 0xff)]
            ^ TABLE[(zeros + 2) * 256 + (word >>> 8 & 0xff)])
        ^ (TABLE[(zeros + 1) * 256 + (word >>> 16 & 0xff)] ^ TABLE[zeros * 256 + (word >>> 24)]);
  }
}
