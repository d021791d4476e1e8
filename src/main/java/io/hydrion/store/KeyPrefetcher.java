package io.hydrion.store;

import io.hydrion.store.arena.Arena;
import io.hydrion.util.Blocks;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Reads, without any lock, what lookups of keys are about to read: first all buckets, then the
 * start of all records, so that the waits for memory overlap instead of adding up. For one thread.
 */
public final class KeyPrefetcher {
  /*
   * Each step first finds all places, and then reads them in a loop that does nothing else: so the
   * processor runs ahead over many keys. A key without a place gets a dummy, not a branch. The
   * compiler would learn from an empty server that the reads are rare, and not inline them.
   */

  private static final int CACHE_LINE = 64;
  private static final ByteBuffer NOWHERE = ByteBuffer.allocateDirect(Long.BYTES);

  private final Keyspace keyspace;
  private final ByteBuffer[] buffers;
  private final int[] offsets;

  @SuppressWarnings("unused") // so that the compiler keeps the reads
  private int sum;

  /** For at most this many keys at a time. */
  public KeyPrefetcher(Keyspace keyspace, int keysMax) {
    this.keyspace = keyspace;
    buffers = new ByteBuffer[keysMax];
    offsets = new int[keysMax];
    Arrays.fill(buffers, NOWHERE);
  }

  /**
   * Prefetches these keys.
   *
   * @param elements gets the index element that each lookup will probably find, or 0
   */
  public void prefetch(int database, int[] slots, int[] hashes, long[] elements, int count) {
    for (int i = 0; i < count; i++) {
      Partition partition = keyspace.shardOfSlot(slots[i]).partition(database);
      locate(i, partition, partition == null ? 0 : partition.homeAddress(slots[i], hashes[i]));
    }
    readBuckets(elements, count);
    for (int i = 0; i < count; i++) {
      Partition partition = keyspace.shardOfSlot(slots[i]).partition(database);
      long element = elements[i];
      if (partition != null && element != 0 && (int) (element >>> 32) != hashes[i]) {
        element = partition.prefetchIndex(slots[i], hashes[i]);
        elements[i] = element;
      }
      locate(i, partition, KeyIndex.address(element));
    }
    readRecords(count);
  }

  /** The address may be outdated, so its place is checked. */
  private void locate(int i, @Nullable Partition partition, int address) {
    ByteBuffer buffer = NOWHERE;
    int at = 0;
    if (partition != null) {
      Arena arena = partition.arena();
      ByteBuffer chunk = arena.chunkOrNull(address);
      int offset = arena.offsetOrAny(address);
      if (chunk != null && offset <= chunk.capacity() - Long.BYTES) {
        buffer = chunk;
        at = offset;
      }
    }
    if (buffers[i] != buffer) { // storing a reference costs a write barrier
      buffers[i] = buffer;
    }
    offsets[i] = at;
  }

  private void readBuckets(long[] elements, int count) {
    for (int i = 0; i < count; i++) {
      elements[i] = Blocks.getLong(buffers[i], offsets[i]);
    }
  }

  private void readRecords(int count) {
    int read = 0;
    for (int i = 0; i < count; i++) {
      ByteBuffer buffer = buffers[i];
      read +=
          Blocks.get(buffer, offsets[i])
              + Blocks.get(
                  buffer, Math.min(offsets[i], buffer.capacity() - 1 - CACHE_LINE) + CACHE_LINE);
    }
    sum = read;
    if (!keyspace.slabs().isNative()) { // a buffer on the heap must not outlive its span
      Arrays.fill(buffers, 0, count, NOWHERE);
    }
  }
}
