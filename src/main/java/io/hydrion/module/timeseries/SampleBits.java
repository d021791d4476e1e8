package io.hydrion.module.timeseries;

import java.util.Arrays;

/** A sequence of bits in 64-bit words, the lowest bit first. */
final class SampleBits {
  private long[] words;
  private int length;

  SampleBits() {
    words = new long[2];
  }

  SampleBits(SampleBits other) {
    words = other.words.clone();
    length = other.length;
  }

  /** Appends the lowest 0 to 64 bits of a number. */
  void write(long value, int bits) {
    int at = length >>> 6;
    int used = length & 63;
    if (at + 1 >= words.length) {
      words = Arrays.copyOf(words, words.length + Math.max(2, words.length / 2));
    }
    long kept = lowest(value, bits);
    words[at] |= kept << used;
    if (used + bits > Long.SIZE) {
      words[at + 1] = kept >>> -used;
    }
    length += bits;
  }

  /** Returns the number of bits written. */
  int length() {
    return length;
  }

  /** Returns a copy of the written bits as 64-bit words. */
  long[] toWords() {
    return Arrays.copyOf(words, (length + 63) >>> 6);
  }

  long bytes() {
    return 40 + 8L * words.length;
  }

  private static long lowest(long value, int bits) {
    return bits == Long.SIZE ? value : value & ((1L << bits) - 1);
  }

  /** Reads bits sequentially from an array of 64-bit words. Reading past the end gives zeros. */
  static final class Reader {
    private final long[] words;
    private long position;

    Reader(long[] words) {
      this.words = words;
    }

    /** How many bits have been read. */
    long position() {
      return position;
    }

    /** Reads the next 0 to 64 bits. */
    long read(int bits) {
      long value = lowest(peek(), bits);
      position += bits;
      return value;
    }

    void skip(int bits) {
      position += bits;
    }

    /** Returns the next 64 bits without consuming them. */
    long peek() {
      int at = (int) (position >>> 6);
      int used = (int) position & 63;
      long low = at < words.length ? words[at] >>> used : 0;
      return used == 0 || at + 1 >= words.length ? low : low | (words[at + 1] << -used);
    }
  }
}
