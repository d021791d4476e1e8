package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.util.SeededHash;

/**
 * The arithmetic of group and join keys. The columns of a key are the digits of one unsigned 64-bit
 * number in a mixed radix, with the first column as the lowest digit.
 */
final class Keys {
  /** It is secret, so that nobody can choose keys that collide. */
  private static final long SEED = SeededHash.newSeed() | 1;

  private static final long MIXER = 0x9e3779b97f4a7c15L;

  private Keys() {}

  /**
   * Returns the number of possible keys after a digit has been added, as an unsigned number.
   *
   * @param range the distance between the digit's smallest and largest value, unsigned
   * @param isNullable whether the digit needs one more value, for NULL
   */
  static long withDigit(long keys, long range, boolean isNullable) throws UnsupportedException {
    long radix = range + (isNullable ? 2 : 1);
    if (Long.compareUnsigned(radix, range) < 0 || Math.unsignedMultiplyHigh(keys, radix) != 0) {
      throw new UnsupportedException("keys that need more than 64 bits together");
    }
    return keys * radix;
  }

  static boolean areAtMost(long keys, long limit) {
    return Long.compareUnsigned(keys, limit) <= 0;
  }

  /**
   * Returns the slots for a hash table that this many keys fill at most to half: a power of two.
   */
  static long slots(long keys) {
    return 4 * Long.highestOneBit(Math.max(16, keys - 1));
  }

  /** Returns the first slot at which a hash table with linear probing looks for a key. */
  static int slot(long key, long slots) {
    long hash = key * SEED;
    return (int) ((((hash ^ (hash >>> 32)) * MIXER) >>> 32) & (slots - 1));
  }

  /** Emits the same computation. The mask is the number of slots less one. */
  static Register slot(Kernel kernel, PtxCode code, Register key, Register mask) {
    Register hash = code.b64("mul.lo.s64", key, kernel.constant(SEED));
    Register mixed = code.b64("xor.b64", hash, code.b64("shr.u64", hash, 32));
    return code.b64("and.b64", code.b64("shr.u64", code.b64("mul.lo.s64", mixed, MIXER), 32), mask);
  }

  /** Emits the step to the next slot. */
  static void advance(PtxCode code, Register slot, Register mask) {
    code.emit("and.b64", slot, code.b64("add.s64", slot, 1), mask);
  }
}
