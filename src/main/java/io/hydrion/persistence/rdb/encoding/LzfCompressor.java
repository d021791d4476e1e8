package io.hydrion.persistence.rdb.encoding;

import io.hydrion.memory.BufferPool;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Compresses strings into the {@link Lzf} format, reusing one table. For one thread. */
final class LzfCompressor {
  /*
   * The search for repetitions is that of LZ4. The hash table holds the last position of each
   * five-byte sequence. The longer no repetition is found, the more bytes are skipped between two
   * lookups, and literals are copied only once their end is known. So a string that does not compress
   * costs few lookups and no output.
   *
   * A string is copied to an array one block at a time, because arrays are read faster than buffers.
   * Positions keep increasing across blocks, and those at or below `base` belong to earlier blocks, so
   * the table never needs clearing.
   */

  private static final int LITERALS_MAX = 32;
  private static final int REFERENCE_MAX = 264;
  private static final int REFERENCE_BYTES_MAX = 3;

  /** How many bytes shorter a result must be, to pay for its longer header in an RDB file. */
  private static final int OVERHEAD = 4;

  private static final int DISTANCE_MAX = 8192;
  private static final int HASH_BITS_MAX = 13;

  /**
   * Shorter repetitions are not looked for: they save little, and each takes as long as a long one.
   */
  private static final int HASHED_BYTES = 5;

  /** After each 2^4 failed lookups in a row, one more byte is skipped between two lookups. */
  private static final int SKIP_BITS = 4;

  /** The number of bytes that may be read or overwritten after the end of a block or its result. */
  private static final int SLACK = 2 * Long.BYTES;

  private static final int KEPT_MAX = 64 * 1024;

  /** A sample is long enough to contain the most distant reference. */
  private static final int SAMPLE_BYTES = 2 * DISTANCE_MAX;

  private static final int SAMPLE_SPACING_MAX = 16 * SAMPLE_BYTES;

  private int[] last = {};
  private int hashBits;
  private int base;
  private byte[] block = Bytes.EMPTY;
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
    int o = 0;
    for (int done = 0, n; done < len && o >= 0; done += n) {
      n = Math.min(len - done, KEPT_MAX);
      Buffers.copy(in, off + done, block, 0, n);
      o = encodeBlock(n, o, len - OVERHEAD);
    }
    return Math.max(o, 0);
  }

  /**
   * Appends the compressed block to the output.
   *
   * @return the new length of the output; -1 if it would exceed {@code limit}
   */
  private int encodeBlock(int end, int at, int limit) {
    byte[] in = block;
    byte[] to = out;
    int[] table = last;
    int dropped = Long.SIZE - hashBits;
    int shift = base + 1;
    base += end;
    int o = at;
    int literalsFrom = 0;
    int misses = 0;
    for (int i = 0; i <= end - Long.BYTES; ) {
      long word = Bytes.getLong(in, i);
      int h = (int) ((word << 64 - 8 * HASHED_BYTES) * 0x9e3779b97f4a7c15L >>> dropped);
      int from = table[h] - shift;
      table[h] = i + shift;
      if ((from | DISTANCE_MAX - (i - from)) < 0 || Bytes.getInt(in, from) != (int) word) {
        i += 1 + (misses++ >> SKIP_BITS);
        continue;
      }
      int literals = i - literalsFrom;
      if (literals <= SLACK && o + 1 + SLACK + REFERENCE_BYTES_MAX <= limit) {
        // The usual case has no branch that depends on the data.
        to[o] = (byte) (literals - 1);
        Bytes.putLong(to, o + 1, Bytes.getLong(in, literalsFrom));
        Bytes.putLong(to, o + 1 + Long.BYTES, Bytes.getLong(in, literalsFrom + Long.BYTES));
        o += literals + (-literals >>> 31);
      } else if ((o = putLiterals(literalsFrom, i, o, limit - REFERENCE_BYTES_MAX)) < 0) {
        return -1;
      }
      int n = matching(in, from, i, Math.min(REFERENCE_MAX, end - i));
      o = putReference(to, o, i - from - 1, n - 2);
      i += n;
      literalsFrom = i;
      misses = 0;
    }
    return putLiterals(literalsFrom, end, o, limit);
  }

  /**
   * Appends a range of the block as it is. Returns the length of the output, as {@link
   * #encodeBlock} does.
   */
  private int putLiterals(int from, int to, int at, int limit) {
    if (to - from + (to - from + LITERALS_MAX - 1) / LITERALS_MAX > limit - at) {
      return -1;
    }
    int o = at;
    for (int i = from, n; i < to; i += n) {
      n = Math.min(to - i, LITERALS_MAX);
      out[o++] = (byte) (n - 1);
      System.arraycopy(block, i, out, o, n);
      o += n;
    }
    return o;
  }

  private boolean prepare(int len) {
    // A short string gets a small table, because each DUMP has a new compressor.
    hashBits = Math.min(Integer.SIZE - Integer.numberOfLeadingZeros(len) + 2, HASH_BITS_MAX);
    if (last.length < 1 << hashBits) {
      last = new int[1 << hashBits];
    }
    if (len > Integer.MAX_VALUE - 64 - base) {
      Arrays.fill(last, 0);
      base = 0;
    }
    if (len > Integer.MAX_VALUE - 64) {
      return false;
    }
    int kept = (int) Math.min(KEPT_MAX, 2L * len) + SLACK;
    if (block.length < Math.min(len, KEPT_MAX) + SLACK) {
      block = new byte[kept];
    }
    if (out.length < len + SLACK) {
      byte[] larger = BufferPool.tryTake(Math.max(len + SLACK, kept));
      if (larger == null) {
        return false;
      }
      BufferPool.release(out);
      out = larger;
    }
    return true;
  }

  private static int putReference(byte[] out, int at, int distance, int n) {
    int isLong = 6 - n >>> 31;
    out[at] = (byte) (Math.min(n, 7) << 5 | distance >> 8);
    out[at + 1] = (byte) (n - 7); // overwritten if the length fits into the first byte
    out[at + 1 + isLong] = (byte) distance;
    return at + 2 + isLong;
  }

  /** Returns how many bytes are equal from two positions on, up to {@code most}. */
  private static int matching(byte[] in, int from, int at, int most) {
    for (int n = Integer.BYTES; n < most; n += Long.BYTES) {
      long difference = Bytes.getLong(in, from + n) ^ Bytes.getLong(in, at + n);
      if (difference != 0) {
        return Math.min(most, n + (Long.numberOfTrailingZeros(difference) >>> 3));
      }
    }
    return most;
  }
}
