package io.hydrion.module.event.index;

/**
 * A set of hashes without false negatives, and with about one false positive in a thousand. All
 * bits of a hash lie in one cache line (Putze, Sanders, Singler: Cache-, Hash- and Space-Efficient
 * Bloom Filters, 2007).
 */
final class BloomFilter {
  private static final int BITS_PER_HASH = 16;
  private static final int BLOCK_WORDS = 8;
  private static final int PROBES = 6;

  final long[] words;

  BloomFilter(long[] words) {
    this.words = words;
  }

  /** Creates an empty filter sized for the given number of hashes. */
  static BloomFilter forHashes(long count) {
    long blocks = count * BITS_PER_HASH / (BLOCK_WORDS * Long.SIZE) + 1;
    return new BloomFilter(new long[Math.toIntExact(blocks * BLOCK_WORDS)]);
  }

  void add(long hash) {
    int block = block(hash);
    long bits = bits(hash);
    for (int i = 0; i < PROBES; i++, bits >>>= 9) {
      words[block + (int) (bits >>> 6 & 7)] |= 1L << bits;
    }
  }

  /**
   * Tests whether the filter may contain a hash. It is branch-free, so that the cache misses of
   * several filters overlap.
   */
  boolean mayContain(long hash) {
    int block = block(hash);
    long bits = bits(hash);
    long found = 1;
    for (int i = 0; i < PROBES; i++, bits >>>= 9) {
      found &= words[block + (int) (bits >>> 6 & 7)] >>> bits;
    }
    return found != 0;
  }

  private int block(long hash) {
    return (int) (((hash >>> 32) * (words.length / BLOCK_WORDS)) >>> 32) * BLOCK_WORDS;
  }

  /**
   * Remixes a hash into the Bloom filter's bit positions, nine bits per probe. No probe depends
   * only on the upper half of the hash, which selects the block.
   */
  private static long bits(long hash) {
    return (hash * 0xbf58476d1ce4e5b9L) >>> 10;
  }
}
