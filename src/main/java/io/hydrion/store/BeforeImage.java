package io.hydrion.store;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Span;
import io.hydrion.store.arena.ArenaImage;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.object.Value;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time view of a large record and its value, which a snapshot can write without blocking
 * clients while the key keeps changing. Created under the lock of the key's shard; one thread reads
 * and closes it.
 */
public final class BeforeImage {
  /*
   * Each 4 KiB page is saved before it is written to. Nearly every operation touches a new chunk,
   * so saving whole chunks stalled a writer for 557 ms.
   */

  private final int database;
  private final Partition partition;
  private final Entry imageEntry = new Entry();
  private byte[] key = Bytes.EMPTY;

  /** A copy of the record. Unused for a large string, whose memory span is shared instead. */
  private byte[] copy = Bytes.EMPTY;

  private @Nullable Span span;
  private final long bytes;
  private @Nullable ArenaImage blocks;
  private @Nullable Value value;
  private boolean isClosed;

  private BeforeImage(int database, Partition partition, Entry of) {
    this.database = database;
    this.partition = partition;
    int bytes = of.recordBytes();
    Span shared = of.isString() ? partition.largeStrings().shareableSpan(of) : null;
    if (shared != null) {
      span = shared.retain();
      partition.largeStrings().sharedRecords.incrementAndGet();
      imageEntry.load(of.chunk, of.base, of.element());
    } else {
      byte[] taken = BufferPool.tryTake(bytes);
      if (taken == null) {
        throw NoMemoryException.forWork(bytes);
      }
      copy = taken;
      Buffers.copy(of.chunk, of.base, copy, 0, bytes);
      imageEntry.load(ByteBuffer.wrap(copy), 0, of.element());
    }
    value = of.isObject() ? partition.object(of).capture() : null;
    this.bytes =
        bytes
            + captureBytes(partition, of)
            + (of.isLinked() ? partition.arenaOf(of).reservedBytes() : 0);
  }

  /**
   * Returns how many bytes of a large collection or object a snapshot's point-in-time image would
   * keep in memory if the key were deleted.
   */
  public static long sharedBytes(Partition partition, Entry of) {
    return of.isObject() ? partition.object(of).bytes() : partition.arenaOf(of).reservedBytes();
  }

  private static long captureBytes(Partition partition, Entry entry) {
    return entry.isObject() ? partition.object(entry).captureBytes() : 0;
  }

  private static @Nullable BeforeImage ofRecord(int database, Partition partition, Entry entry) {
    try {
      return Heap.fits(captureBytes(partition, entry))
          ? new BeforeImage(database, partition, entry)
          : null;
    } catch (NoMemoryException e) {
      return null;
    }
  }

  /**
   * Returns an immediately readable image of a {@linkplain Partition#isLarge large} record, or null
   * if there is no memory. The record must not change before {@link #release}.
   *
   * @param key a copy of the key name, for {@link #isOf}
   */
  public static @Nullable BeforeImage ofUnchanged(
      int database, Partition partition, Entry entry, byte[] key) {
    BeforeImage image = ofRecord(database, partition, entry);
    if (image != null) {
      image.key = key;
    }
    if (image != null && entry.isLinked()) {
      image.blocks = partition.arenaOf(entry).newImage(true);
      image.value = AggregateValue.of(partition, image.imageEntry, image.blocks.blocks());
    }
    return image;
  }

  /**
   * Turns on copy-on-write for the value's blocks. Must be called before the record that this image
   * shares is changed.
   */
  public synchronized void release(Entry of) {
    if (of.isLinked() && !isClosed) {
      partition.arenaOf(of).protect();
    }
  }

  /**
   * Returns a point-in-time image of a large record, or null if there is no memory. The record may
   * change immediately, but the image is readable only after {@link #copy}.
   */
  public static @Nullable BeforeImage of(int database, Partition partition, Entry entry) {
    if (entry.isLinked()
        && partition.arenaOf(entry).reservedBytes() > partition.shard().slabs().availableBytes()) {
      return null;
    }
    BeforeImage image = ofRecord(database, partition, entry);
    if (image != null && entry.isLinked()) {
      image.blocks = partition.arenaOf(entry).newImage(false);
      partition.arenaOf(entry).protect();
    }
    return image;
  }

  /**
   * Copies the blocks that this image still shares with the live value, which may take a long time.
   *
   * @param between called repeatedly during the copy
   * @return false if memory ran out, which leaves the image unusable
   */
  public boolean copy(Runnable between) {
    if (blocks != null) {
      if (!blocks.copyAll(between)) {
        return false;
      }
      value = AggregateValue.of(partition, imageEntry, blocks.blocks());
    }
    return true;
  }

  /** The number of the database that the key was in. */
  public int database() {
    return database;
  }

  /** The key with its expiry and access data; for a string also the value. */
  public Entry entry() {
    return imageEntry;
  }

  /** Returns the captured collection or object, or null if the value is a string. */
  public @Nullable Value value() {
    return value;
  }

  /**
   * Returns whether this image was created by {@link #ofUnchanged} for the given key in the given
   * partition.
   */
  public boolean isOf(Partition ofPartition, Entry of) {
    return partition == ofPartition
        && key.length == of.keyLength
        && Bytes.equal(key, 0, of.keyBytes(), of.keyOffset, key.length);
  }

  /** The size of the record and its value in bytes. */
  public long bytes() {
    return bytes;
  }

  /** Releases all memory once the image has been read. */
  public synchronized void close() {
    isClosed = true;
    if (value instanceof ObjectValue captured) {
      captured.endCapture();
    }
    value = null;
    imageEntry.clear();
    copy = BufferPool.release(copy);
    if (span != null) {
      partition.largeStrings().sharedRecords.decrementAndGet();
      span.release();
      span = null;
    }
    if (blocks != null) {
      blocks.close();
    }
  }
}
