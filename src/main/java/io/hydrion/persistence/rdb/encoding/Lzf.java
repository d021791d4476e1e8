package io.hydrion.persistence.rdb.encoding;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * The LZF compression format: literal runs, and references to earlier output. {@link LzfCompressor}
 * writes it.
 */
final class Lzf {
  /** The maximum compression ratio: output bytes per input byte. */
  static final int RATIO_MAX = 264 / 3 + 1;

  /** The maximum distance of an LZF back-reference. */
  static final int DISTANCE_MAX = 8192;

  private static final int LITERALS_MAX = 32;

  private Lzf() {}

  /**
   * Expands exactly {@code outLength} bytes.
   *
   * @throws RdbFormatException when the input does not yield them
   */
  static void expand(byte[] in, int off, int len, byte[] out, int outLength) {
    int end = off + len;
    int i = off;
    int o = 0;
    // Most runs and references are short. While there is room behind them, copy whole words.
    while (i < end - LITERALS_MAX && o <= outLength - LITERALS_MAX) {
      int control = in[i] & 0xff;
      if (control < LITERALS_MAX) {
        copyWords(in, i + 1, out, o, control + 1);
        i += control + 2;
        o += control + 1;
        continue;
      }
      int n = (control >> 5) + 2;
      if (control >= 7 << 5) {
        n += in[++i] & 0xff;
      }
      int from = o - ((control & 0x1f) << 8 | in[i + 1] & 0xff) - 1;
      i += 2;
      check(from >= 0 && n <= outLength - o);
      if (n <= LITERALS_MAX && o - from >= Long.BYTES) {
        copyWords(out, from, out, o, n);
        o += n;
      } else {
        for (int last = o + n, piece; o < last; o += piece) {
          piece = Math.min(last - o, o - from);
          System.arraycopy(out, from, out, o, piece);
        }
      }
    }
    expand(in, i, end - i, ByteBuffer.wrap(out, o, outLength - o), true);
  }

  /** Copies at least {@code n} bytes and at most {@link #LITERALS_MAX}, eight at a time. */
  private static void copyWords(byte[] from, int off, byte[] to, int at, int n) {
    Bytes.putLong(to, at, Bytes.getLong(from, off));
    Bytes.putLong(to, at + 8, Bytes.getLong(from, off + 8));
    if (n > 16) {
      Bytes.putLong(to, at + 16, Bytes.getLong(from, off + 16));
      Bytes.putLong(to, at + 24, Bytes.getLong(from, off + 24));
    }
  }

  /**
   * Expands a piece of the input into a buffer, whose position is the length of the output so far.
   *
   * @param isLast whether the input ends here, and so must fill the buffer
   * @return the number of unconsumed input bytes, which must be passed again with the next piece
   * @throws RdbFormatException when the input is invalid
   */
  static int expand(byte[] in, int off, int len, ByteBuffer to, boolean isLast) {
    int outEnd = to.limit();
    int o = to.position();
    int i = off;
    int end = off + len;
    while (i < (isLast ? end : end - LITERALS_MAX)) {
      int control = in[i++] & 0xff;
      if (control < LITERALS_MAX) {
        int n = control + 1;
        check(n <= end - i && n <= outEnd - o);
        Buffers.copy(in, i, to, o, n);
        i += n;
        o += n;
        continue;
      }
      int n = control >> 5;
      if (n == 7) {
        check(i < end);
        n += in[i++] & 0xff;
      }
      n += 2;
      check(i < end);
      int from = o - ((control & 0x1f) << 8 | in[i++] & 0xff) - 1;
      check(from >= 0 && n <= outEnd - o);
      // Copy in steps, because a back-reference may overlap its own output.
      for (int last = o + n, piece; o < last; o += piece) {
        piece = Math.min(last - o, o - from);
        Buffers.copy(to, from, to, o, piece);
      }
    }
    check(!isLast || o == outEnd);
    to.position(o);
    return end - i;
  }

  private static void check(boolean holds) {
    if (!holds) {
      throw new RdbFormatException("invalid LZF compressed string");
    }
  }
}
