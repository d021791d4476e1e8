package io.hydrion.store;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Span;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.Buffers;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Places the records of a {@link Partition}'s large strings around their values, so that storing,
 * renaming, expiring and sending them copies nothing. Guarded by the shard's lock.
 */
public final class LargeStrings {
  private record Offer(Span span, int offset, int length) {}

  /** How many {@link BeforeImage}s read the header and key of a string in the partition's arena. */
  final AtomicInteger sharedRecords = new AtomicInteger();

  private final Partition partition;
  private @Nullable Offer offered;

  LargeStrings(Partition partition) {
    this.partition = partition;
  }

  /**
   * Runs a task that {@linkplain Partition#store stores} a string of this length. If possible, the
   * new record adopts the given range of a memory span as its value, which avoids a copy.
   *
   * @param offset the start of the range in the span's buffer
   */
  public void offering(Span span, int offset, int length, Runnable step) {
    offered = partition.cold() == null ? new Offer(span, offset, length) : null;
    try {
      step.run();
    } finally {
      offered = null;
    }
  }

  /**
   * Returns the memory span of a large string that is never changed in place, so that a reply or
   * snapshot can reference it without a copy, or else null. Editing a string first stores it as
   * {@link Encoding#EDITED}, which copies it if it is shared.
   */
  public @Nullable Span shareableSpan(Entry entry) {
    // The entry may point at a decompressed copy outside the arena, which cannot be shared.
    boolean isInArena = entry.chunk == partition.arena().chunkOrNull(entry.address);
    return isInArena && entry.valueLength >= Arena.SHARED_MIN && entry.encoding() == Encoding.RAW
        ? partition.arena().spanOf(entry.address)
        : null;
  }

  /**
   * Returns the memory span of a large string if a record of the target partition, with a key of
   * this length, can be {@linkplain #storeAround stored around it}, or else null. Snapshots must
   * have been told of the change.
   */
  @Nullable Span spanToKeep(Entry entry, Partition target, int keyLength) {
    if (entry.valueLength < Span.STATIONARY_MIN
        || !entry.isString()
        || !entry.isPlain()
        || entry.chunk != partition.arena().chunkOrNull(entry.address)
        || target.cold() != null
        || target.size() >= KeyIndex.SLOT_KEYS_MAX // storing it must not fail
        || sharedRecords.get() > 0) {
      return null;
    }
    Span span = partition.arena().spanOf(entry.address);
    int head = Entry.recordBytes(Entry.WIDE | Entry.TTL, keyLength, 0);
    return span != null && entry.valueOffset - head >= span.offset() ? span : null;
  }

  /**
   * Stores a record whose value is that of {@code from}, by overwriting the header and key before
   * it. {@code from} is the same entry as {@code to}, or a record that has been freed.
   */
  void storeAround(Entry to, Entry from, Span span, long expireAt) {
    int oldBase = from.base;
    int offset = from.valueOffset;
    byte[] unused = to.keyBytes(); // copies a key that is only in the record
    offering(
        span,
        offset,
        from.valueBytes(),
        () -> partition.storeLike(to, from, expireAt, Partition.NEVER, from.access(), false));
    assert to.chunk == span.buffer() && to.valueOffset == offset;
    span.setUse(Span.Use.DATA); // freeing the old record has counted it as deleted
    if (oldBase < to.base) {
      Buffers.fill(to.chunk, oldBase, to.base, (byte) 0);
    }
  }

  boolean hasOffer() {
    return offered != null;
  }

  /** Returns the address of a record that ends with the offered value, or 0 if there is none. */
  int adoptOffered(int recordBytes) {
    Offer offer = offered;
    if (offer == null) {
      return 0;
    }
    offered = null;
    return partition
        .arena()
        .adopt(offer.span, offer.offset + offer.length - recordBytes, recordBytes);
  }

  /**
   * Allocates the record of a long string.
   *
   * @throws NoMemoryException when it does not fit
   */
  int allocate(int bytes) {
    boolean hasHeadroom =
        bytes >= Span.STATIONARY_MIN
            && Arena.blockBytes(bytes) < Arena.BLOCK_MAX - Span.RECORD_HEAD;
    Span span =
        hasHeadroom
            ? partition.shard().slabs().tryAllocate(Span.RECORD_HEAD + Arena.blockBytes(bytes))
            : null;
    int address = 0;
    if (span != null) {
      address = partition.arena().adopt(span, span.offset() + Span.RECORD_HEAD, bytes);
      span.release();
    }
    address = address != 0 ? address : partition.arena().tryAllocate(bytes);
    if (address == 0) {
      throw NoMemoryException.forData(bytes);
    }
    return address;
  }
}
