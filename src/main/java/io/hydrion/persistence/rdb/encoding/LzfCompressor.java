package io.hydrion.persistence.rdb.encoding;

import io.hydrion.memory.BufferPool;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Compresses strings into the {@link Lzf} format, reusing one table. For one thread. */
final class LzfCompressor {
  /*
   * The hash table holds the last position of each three-byte sequence. Positions keep increasing
   * across strings, and those at or below `base` belong to earlier strings, so the table never
   * needs clearing.
   */
  private static final int LITERALS_MAX = 32;
  private static final int REFERENCE_MAX = 264;
  private static final int DISTANCE_MAX = 8192;
  private static final int HASH_BITS = 13;
  private static final int KEPT_MAX = 64 * 1024;

  /** A sample is long enough to contain the most distant reference. */
  private static final int SAMPLE_BYTES = 2 * DISTANCE_MAX;

  private static final int SAMPLE_SPACING_MAX = 16 * SAMPLE_BYTES;

  private int[] last = {};
  private int base;
  private byte[] out = Bytes.EMPTY;

  /** The result of the last compression. */
  byte[] output() {
    return out;
  }

  /** Releases the output buffer if a long string has made it large. */
  void release() {
    if (out.length > 2 * KEPT_MAX) {
      out = BufferPool.release(out);
    }
  }

  /**
   * Compresses a string. A long one is sampled first, because many, such as images, are already
   * compressed, and a client that changes a key during a snapshot may have to wait for this.
   *
   * @return the length of the result in {@link #output}; 0 when the string or all of its samples
   *     would not become shorter, or when there is no memory for the result
   */
  int compress(ByteBuffer in, int off, int len) {
    return len <= KEPT_MAX || hasCompressibleSample(in, off, len) ? encode(in, off, len) : 0;
  }

  /** Divides a long string into equal parts, and tries to compress the middle of each. */
  private boolean hasCompressibleSample(ByteBuffer in, int off, int len) {
    int samples = Math.ceilDiv(len, SAMPLE_SPACING_MAX);
    int spacing = len / samples;
    for (int i = 0; i < samples; i++) {
      if (encode(in, off + i * spacing + (spacing - SAMPLE_BYTES) / 2, SAMPLE_BYTES) > 0) {
        return true;
      }
    }
    return false;
  }

  private int encode(ByteBuffer in, int off, int len) {
    if (!prepare(len)) {
      return 0;
    }
    int shift = base + 1 - off;
    base += len;
    int end = off + len;
    int i = off;
    int o = 1; // Reserve output byte 0 for the control byte of the first LZF literal run.
    int literals = 0;
    while (i < end) {
      int n = 0;
      int from = 0;
      if (i + 2 < end) {
        int h = hash(in, i);
        from = last[h] - shift;
        last[h] = i + shift;
        if (from >= off && i - from <= DISTANCE_MAX) {
          n = matching(in, from, i, Math.min(REFERENCE_MAX, end - i));
        }
      }
      if (o + 4 >= len) {
        return 0;
      }
      if (n < 3) {
        out[o++] = Buffers.get(in, i++);
        if (++literals == LITERALS_MAX) {
          out[o - literals - 1] = LITERALS_MAX - 1;
          literals = 0;
          o++;
        }
        continue;
      }
      if (literals > 0) {
        out[o - literals - 1] = (byte) (literals - 1);
        literals = 0;
      } else {
        o--;
      }
      o = putReference(out, o, i - from - 1, n - 2) + 1;
      i += n;
    }
    if (literals == 0) {
      return o - 1;
    }
    out[o - literals - 1] = (byte) (literals - 1);
    return o;
  }

  private boolean prepare(int len) {
    if (last.length == 0) {
      last = new int[1 << HASH_BITS];
    } else if (len > Integer.MAX_VALUE - 64 - base) {
      Arrays.fill(last, 0);
      base = 0;
    }
    if (len > Integer.MAX_VALUE - 64) {
      return false;
    }
    if (out.length < len) {
      byte[] larger = BufferPool.tryTake(len > KEPT_MAX ? len : Math.min(KEPT_MAX, 2 * len));
      if (larger == null) {
        return false;
      }
      BufferPool.release(out);
      out = larger;
    }
    return true;
  }

  private static int putReference(byte[] out, int at, int distance, int n) {
    int o = at;
    if (n < 7) {
      out[o++] = (byte) (n << 5 | distance >> 8);
    } else {
      out[o++] = (byte) (7 << 5 | distance >> 8);
      out[o++] = (byte) (n - 7);
    }
    out[o++] = (byte) distance;
    return o;
  }

  private static int hash(ByteBuffer in, int at) {
    int firstTwo = Integer.reverseBytes(Buffers.getShort(in, at)) >>> 16;
    int three = firstTwo << 8 | Buffers.get(in, at + 2) & 0xff;
    return three * 0x9e3779b1 >>> 32 - HASH_BITS;
  }

  /** Returns how many bytes are equal from two positions on, up to {@code most}. */
  private static int matching(ByteBuffer in, int from, int at, int most) {
    int n = 0;
    while (n < most && Buffers.get(in, from + n) == Buffers.get(in, at + n)) {
      n++;
      // Skip through a long match eight bytes at a time.
      while (n <= most - 8 && Buffers.getLong(in, from + n) == Buffers.getLong(in, at + n)) {
        n += 8;
      }
    }
    return n;
  }
}
