package io.hydrion.store;

import io.hydrion.memory.Span;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Copies or moves values from other records to the keys of a {@link Partition}. Guarded by the
 * shard's lock.
 */
public final class PartitionCopier {
  private final Partition partition;

  PartitionCopier(Partition partition) {
    this.partition = partition;
  }

  /**
   * Copies the value and expiry of a record to the entry's key, with {@code access} as its access
   * bits. The record may be in another partition, whose lock is then held too.
   */
  public void storeCopy(Entry to, Partition fromPartition, Entry from, int access) {
    inheritConsumers(fromPartition, from);
    if (from.isObject()) {
      partition.storeObject(to, fromPartition.object(from).copy(), from.expireAt(), access);
      to.setAccess(access);
      return;
    }
    if (!from.isLinked()) {
      ByteBuffer value = from.chunk;
      int offset = from.valueOffset;
      int n = from.valueLength;
      partition.storeLike(to, from, from.expireAt(), from.fieldsExpireAt(), access, false);
      Buffers.copy(value, offset, to.chunk, to.valueOffset, n);
      to.setAccess(access);
      if (!to.isString()) {
        partition
            .sizes()
            .change(to.type(), SizeHistogram.NONE, SizeHistogram.sizeOf(partition, to));
      } else if (!to.isPlain()) {
        partition.sizes().change(ValueType.STRING, n, ColdRecord.size(to));
      }
      partition.setRequiresRedis88(to, from.requiresRedis88());
      return;
    }
    AggregateValue value = AggregateValue.of(fromPartition, from);
    OverflowBlocks built = new OverflowBlocks(partition, to);
    built.build(
        partition,
        value.overflow.isOwn() ? partition.newArena() : partition.arena(),
        value.rootBytes());
    value.copyTo(built);
    int n = value.rootBytes();
    long fieldsAt = from.fieldsExpireAt();
    partition
        .writer()
        .store(
            to,
            from.type(),
            Encoding.LINKED,
            n,
            from.expireAt(),
            fieldsAt,
            access,
            false,
            Bytes.EMPTY);
    putRoot(to, built.root(), built.isOwn() ? built.arena() : null);
    to.setAccess(access);
    partition.setRequiresRedis88(to, from.requiresRedis88());
  }

  /**
   * As {@link #storeCopy}, for a record that is deleted next: large values are transferred instead
   * of copied.
   */
  public void storeMoved(Entry to, Partition fromPartition, Entry from) {
    inheritConsumers(fromPartition, from);
    fromPartition.beforeChange(from);
    if (from.isObject()) {
      partition.storeObject(to, fromPartition.object(from), from.expireAt(), from.access());
      to.setAccess(from.access());
      fromPartition.takeObject(from);
      return;
    }
    Span span = fromPartition.largeStrings().spanToKeep(from, partition, to.keyLength);
    if (span != null) {
      moveString(to, fromPartition, from, span);
      return;
    }
    if (!from.isLinked()
        || (fromPartition != partition && fromPartition.arenaOf(from) == fromPartition.arena())) {
      storeCopy(to, fromPartition, from, from.access());
      return;
    }
    byte[] root = Buffers.copy(from.chunk, from.valueOffset, from.valueLength);
    int own = OverflowBlocks.ownArena(ByteBuffer.wrap(root), 0);
    partition.storeLike(to, from, from.expireAt(), from.fieldsExpireAt(), from.access(), false);
    fromPartition
        .sizes()
        .change(from.type(), SizeHistogram.sizeOf(fromPartition, from), SizeHistogram.NONE);
    // Turn the source value into an empty packed collection, so that deleting its key does not free
    // the transferred blocks.
    Buffers.putShort(from.chunk, from.valueOffset, 0);
    from.reshape(from.type().id() | Encoding.PACKED.id() << 4, from.valueLength);
    Arena handedOver = own == 0 ? null : fromPartition.ownArenas().remove(own);
    if (handedOver != null) {
      handedOver.moveTo(partition::addMemory);
    }
    putRoot(to, ByteBuffer.wrap(root), handedOver);
    to.setAccess(from.access());
    partition.setRequiresRedis88(to, from.requiresRedis88());
  }

  /** Hands a large string's memory over to another key, and leaves the source an empty string. */
  private void moveString(Entry to, Partition fromPartition, Entry from, Span span) {
    Entry old = fromPartition.load(new Entry(), from.slot, from.element());
    long expireAt = old.expireAt();
    span.retain();
    try {
      fromPartition.store(from, ValueType.STRING, Encoding.RAW, 0, expireAt, old.access(), false);
      partition.largeStrings().storeAround(to, old, span, expireAt);
      to.setAccess(old.access());
    } finally {
      span.release();
    }
  }

  private void putRoot(Entry entry, ByteBuffer root, @Nullable Arena own) {
    ByteBuffer chunk = entry.chunk;
    Buffers.copy(root, 0, chunk, entry.valueOffset, root.capacity());
    OverflowBlocks.setOwnArena(
        chunk, entry.valueOffset, own == null ? 0 : partition.addOwnArena(own));
    partition
        .sizes()
        .change(entry.type(), SizeHistogram.NONE, SizeHistogram.sizeOf(partition, entry));
  }

  private void inheritConsumers(Partition fromPartition, Entry from) {
    if (fromPartition.mayHaveConsumers() && from.type() == ValueType.STREAM) {
      partition.markConsumers();
    }
  }
}
