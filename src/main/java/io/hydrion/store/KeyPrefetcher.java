package io.hydrion.store;

import io.hydrion.store.arena.Arena;
import io.hydrion.util.Blocks;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Prefetches into the CPU cache the memory that upcoming key lookups will read: first all buckets,
 * then the start of all records, so that the cache misses overlap. Takes no locks. Confined to one
 * thread.
 */
public final class KeyPrefetcher {
  /*
   * Each prefetch step first computes all addresses, and then reads them in a tight loop, so that
   * the CPU can run ahead over many keys. A key without an address gets a dummy read instead of a
   * branch. Otherwise the JIT compiler would learn from an empty server that the reads are rare,
   * and not inline them.
   */

  private static final int CACHE_LINE = 64;
  private static final ByteBuffer NOWHERE = ByteBuffer.allocateDirect(Long.BYTES);

  private final Keyspace keyspace;
  private final ByteBuffer[] buffers;
  private final int[] offsets;

  @SuppressWarnings("unused") // keeps the JIT compiler from eliminating the prefetch reads
  private int sum;

  /** Creates a prefetcher for at most {@code keysMax} keys at a time. */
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

  /**
   * Resolves an address to a buffer and offset. The address may be stale, so it is bounds-checked.
   */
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
    // Skip the assignment if the buffer is unchanged, because storing a reference costs a GC write
    // barrier.
    if (buffers[i] != buffer) {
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
    // Clear the references, so that they do not keep the heap buffers of freed spans alive.
    if (!keyspace.slabs().isNative()) {
      Arrays.fill(buffers, 0, count, NOWHERE);
    }
  }
}
