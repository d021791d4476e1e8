package io.hydrion.util.algorithm;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * Appleby's MurmurHash2, which some of Redis's data formats require. Clients can craft collisions
 * for it.
 */
public final class MurmurHash2 {
  public static final int FACTOR_32 = 0x5bd1e995;
  public static final long FACTOR_64 = 0xc6a4a7935bd1e995L;

  private MurmurHash2() {}

  public static int hash32(byte[] a, int off, int len, int seed) {
    int h = seed ^ len;
    int end = off + (len & ~3);
    for (int at = off; at < end; at += 4) {
      int k = Bytes.getInt(a, at) * FACTOR_32;
      h = h * FACTOR_32 ^ (k ^ k >>> 24) * FACTOR_32;
    }
    if ((len & 3) > 0) {
      h = (h ^ (int) tail(ByteBuffer.wrap(a), end, len & 3)) * FACTOR_32;
    }
    h = (h ^ h >>> 13) * FACTOR_32;
    return h ^ h >>> 15;
  }

  /** The variant MurmurHash64A. */
  public static long hash64(ByteBuffer a, int off, int len, long seed) {
    long h = seed ^ len * FACTOR_64;
    int end = off + (len & ~7);
    for (int at = off; at < end; at += 8) {
      long k = Buffers.getLong(a, at) * FACTOR_64;
      h = (h ^ (k ^ k >>> 47) * FACTOR_64) * FACTOR_64;
    }
    if ((len & 7) > 0) {
      h = (h ^ tail(a, end, len & 7)) * FACTOR_64;
    }
    h = (h ^ h >>> 47) * FACTOR_64;
    return h ^ h >>> 47;
  }

  private static long tail(ByteBuffer a, int at, int n) {
    long k = 0;
    for (int i = n - 1; i >= 0; i--) {
      k = k << 8 | a.get(at + i) & 0xff;
    }
    return k;
  }
}
