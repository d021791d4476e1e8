package io.hydrion.module.json;

/**
 * A Bloom filter of the names in an object, with 16 bits for each. A name sets four bits in each of
 * two words, so most absent names cost one load.
 */
final class NameFilter {
  private static final int NAMES_PER_WORD = 4;

  private NameFilter() {}

  static int words(int names) {
    return Math.ceilDiv(names, NAMES_PER_WORD);
  }

  static void add(long[] filter, long hash) {
    long second = rehash(hash);
    filter[word(filter, hash)] |= bits(hash);
    filter[word(filter, second)] |= bits(second);
  }

  static boolean mayContain(long[] filter, long hash) {
    return hasBits(filter, hash) && hasBits(filter, rehash(hash));
  }

  private static boolean hasBits(long[] filter, long hash) {
    return (~filter[word(filter, hash)] & bits(hash)) == 0;
  }

  private static long rehash(long hash) {
    return Long.rotateLeft(hash, 40) * 0x9e3779b97f4a7c15L;
  }

  private static int word(long[] filter, long hash) {
    return (int) (((hash >>> 32) * filter.length) >>> 32);
  }

  private static long bits(long hash) {
    return (1L << hash) | (1L << (hash >>> 6)) | (1L << (hash >>> 12)) | (1L << (hash >>> 18));
  }
}
