package io.hydrion.util;

import java.nio.ByteBuffer;
import java.security.SecureRandom;

/**
 * A keyed 64-bit hash of byte ranges for tables in memory: each word is folded in by a 64×64→128
 * bit multiplication, as wyhash does. The seed is secret, so that nobody can choose keys that
 * collide. Code that persists these hashes must detect changes to this function.
 */
public final class SeededHash {
  private static final long P0 = 0xa0761d6478bd642fL;
  private static final long P1 = 0xe7037ed1a0b428dbL;

  private static final SecureRandom SEEDS = new SecureRandom();
  private static final long PROCESS_SEED = newSeed();

  private SeededHash() {}

  /** A seed that clients cannot guess. */
  public static long newSeed() {
    return SEEDS.nextLong();
  }

  /** Hashes an array with the process-wide secret seed. */
  public static long of(byte[] a) {
    return of(a, 0, a.length, PROCESS_SEED);
  }

  /** Hashes a number with the process-wide secret seed. */
  public static long of(long value) {
    return fold(fold(value ^ PROCESS_SEED, P0), P1);
  }

  public static long of(byte[] a, int off, int len, long seed) {
    // Both factors of each multiplication are XORed with a secret, so an attacker cannot make one
    // zero. The difference between the secrets is unknown, so an attacker cannot swap the factors
    // either.
    long h = seed ^ P0;
    long secret = fold(h, seed ^ P1);
    int i = off;
    int rest = len;
    for (; rest > 16; rest -= 16, i += 16) {
      h = fold(Bytes.getLong(a, i) ^ secret, Bytes.getLong(a, i + 8) ^ h);
    }
    long x;
    long y;
    if (rest >= 8) {
      x = Bytes.getLong(a, i);
      y = Bytes.getLong(a, i + rest - 8);
    } else if (rest >= 4) {
      x = Bytes.getInt(a, i);
      y = Bytes.getInt(a, i + rest - 4);
    } else if (rest > 0) {
      x = (a[i] & 0xff) << 16 | (a[i + (rest >> 1)] & 0xff) << 8 | (a[i + rest - 1] & 0xff);
      y = 0;
    } else {
      x = 0;
      y = 0;
    }
    return fold(P1 ^ len, fold(x ^ secret, y ^ h));
  }

  /** Hashes a range of a buffer. The result is the same as for an array with the same bytes. */
  public static long of(ByteBuffer a, int off, int len, long seed) {
    if (a.hasArray()) {
      return of(a.array(), a.arrayOffset() + off, len, seed);
    }
    long h = seed ^ P0;
    long secret = fold(h, seed ^ P1);
    int i = off;
    int rest = len;
    for (; rest > 16; rest -= 16, i += 16) {
      h = fold(Blocks.getLong(a, i) ^ secret, Blocks.getLong(a, i + 8) ^ h);
    }
    long x = 0;
    long y = 0;
    if (rest >= 8) {
      x = Blocks.getLong(a, i);
      y = Blocks.getLong(a, i + rest - 8);
    } else if (rest >= 4) {
      x = Blocks.getInt(a, i);
      y = Blocks.getInt(a, i + rest - 4);
    } else if (rest > 0) {
      x =
          (a.get(i) & 0xff) << 16
              | (a.get(i + (rest >> 1)) & 0xff) << 8
              | (a.get(i + rest - 1) & 0xff);
    }
    return fold(P1 ^ len, fold(x ^ secret, y ^ h));
  }

  private static long fold(long x, long y) {
    return Math.multiplyHigh(x, y) ^ (x * y);
  }
}
