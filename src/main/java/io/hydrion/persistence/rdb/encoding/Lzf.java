package io.hydrion.persistence.rdb.encoding;

import io.hydrion.util.Buffers;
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
    expand(in, off, len, ByteBuffer.wrap(out, 0, outLength), true);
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
