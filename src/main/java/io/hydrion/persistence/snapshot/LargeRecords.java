package io.hydrion.persistence.snapshot;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.RdbDialect;
import io.hydrion.persistence.rdb.RdbKeyWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.BeforeImage;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.object.Value;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.util.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Handles the keys of a snapshot that take long to encode. They are written after all other keys,
 * so that no client waits for them. Except for {@link #take}, only the walker (the thread that
 * scans the keyspace) uses this class.
 */
final class LargeRecords {
  /*
   * The walker (the snapshot's scanning thread) skips large records and returns to them at the end,
   * one by one. It reads them in place; only when a thread starts to change the record that is
   * being read does the value move to other memory. If a record changes before that, the changing
   * thread first takes a copy-on-write image of it. The walker soon copies the image, since until
   * then each page must be saved before it is written to. So only values that change are in memory
   * twice.
   *
   * Only one snapshot at a time may take images. A concurrent one encodes a large record at once
   * when it is about to change, and the others after the first snapshot has ended. But a walker
   * that holds shard locks throughout, as in DEBUG RELOAD, cannot wait for a snapshot that needs
   * them. It encodes all records under its locks, where they cannot change.
   */

  private static final long WAIT_NANOS = 1_000_000;

  /**
   * A snapshot may copy this many bytes, or a sixteenth of the dataset if that is more, of large
   * strings and objects that are about to change. Beyond that, they are encoded immediately
   * instead.
   */
  private static final int STRING_COPIES_MAX = 16 << 20;

  /** A large key that the snapshot's scan skipped, to be written at the end. */
  private record DeferredKey(Shard shard, Partition partition, byte[] key, int slot, int hash) {}

  private final Snapshot snapshot;
  private final int number;
  private final AtomicBoolean imaging;
  private final RdbOutput out;
  private final RdbKeyWriter keys;
  private final Snapshot.Pace pace;
  private final Entry lookup = new Entry();
  private final List<DeferredKey> deferredKeys = new ArrayList<>();
  private final AtomicLong stringCopiesLeft;

  /**
   * How many more bytes of old collection and table values the snapshot may keep in memory after
   * their keys change. Applies only to databases with eviction.
   */
  private final AtomicLong sharedBytesLeft;

  private final Stores stores;
  private boolean isLast;

  /** The name of the deferred large key that the snapshot is now writing. */
  private byte[] wantedKey = Bytes.EMPTY;

  /**
   * Whether this snapshot may take copy-on-write images of large values. Only one snapshot at a
   * time may.
   */
  private volatile boolean mayImage;

  /**
   * The image of the large key that the snapshot is now writing directly from the live value, or
   * null. Set under the lock of the key's shard.
   */
  private volatile @Nullable BeforeImage current;

  /** Copy-on-write images that still share memory blocks with the live values. */
  private final Queue<BeforeImage> taken = new ConcurrentLinkedQueue<>();

  /** Images of large values that are fully copied, and share no memory with the live values. */
  private final Queue<BeforeImage> copied = new ArrayDeque<>();

  LargeRecords(Snapshot snapshot, Keyspace keyspace, int number, boolean compresses) {
    this.snapshot = snapshot;
    pace = snapshot.pace();
    this.number = number;
    stringCopiesLeft =
        new AtomicLong(
            Math.min(
                Math.max(STRING_COPIES_MAX, keyspace.memory() / 16),
                keyspace.slabs().availableBytes() / 4));
    sharedBytesLeft = new AtomicLong(Math.max(1, keyspace.slabs().availableBytes() / 4));
    stores = keyspace.stores();
    imaging = keyspace.imaging();
    mayImage = imaging.compareAndSet(false, true);
    out = new RdbOutput(compresses, SnapshotQueue.PIECE_MAX, this::drain);
    keys = new RdbKeyWriter(out);
  }

  void setDialect(RdbDialect dialect) {
    keys.setDialect(dialect);
  }

  /**
   * Captures a large key for the snapshot, or defers it until the end. Called with the shard lock
   * held, by the snapshot's scan or by a thread that is about to change the key.
   *
   * @return false if the key is not fully captured yet, so that this method must be called again
   *     before it changes
   */
  boolean take(int database, Shard shard, Partition partition, Entry of) {
    if (snapshot.isWalker() && !isLast) {
      byte[] key = of.tryCopyKey();
      if (key == null) {
        // There is no memory to remember the key's name for later, so write the large value to the
        // snapshot now instead of deferring it.
        encode(database, of, partition.valueOf(of));
        return true;
      }
      deferredKeys.add(new DeferredKey(shard, partition, key, of.slot(), of.hash()));
      return false;
    }
    BeforeImage now = current;
    boolean isNew = now == null || !now.isOf(partition, of);
    BeforeImage image = isNew ? imageOf(database, partition, of) : now;
    if (image == null) {
      encode(database, of, partition.valueOf(of));
    } else if (!snapshot.isWalker()) {
      snapshot.copied(image.bytes());
      if (isNew) {
        taken.add(image);
      } else {
        image.release(of);
      }
    } else if (isNew) {
      current = image;
      return false;
    }
    return true;
  }

  private @Nullable BeforeImage imageOf(int database, Partition partition, Entry of) {
    if (!mayImage || (!snapshot.isWalker() && !mayKeep(database, partition, of))) {
      return null;
    }
    return snapshot.isWalker()
        ? BeforeImage.ofUnchanged(database, partition, of, wantedKey)
        : BeforeImage.of(database, partition, of);
  }

  /**
   * Returns whether the snapshot's memory budget allows keeping the old version of a large value. A
   * cache may replace all its values during a snapshot, and its memory use must not double.
   */
  private boolean mayKeep(int database, Partition partition, Entry of) {
    long copiedAtOnce =
        of.isObject() ? partition.object(of).captureBytes() : of.isString() ? of.valueLength() : 0;
    if (copiedAtOnce > 0) {
      return stringCopiesLeft.getAndAdd(-copiedAtOnce) > 0;
    }
    return stores.policy(database).scope() == EvictionPolicy.Scope.NONE
        || sharedBytesLeft.getAndAdd(-BeforeImage.sharedBytes(partition, of)) > 0;
  }

  /** Makes full copies of the copy-on-write images taken since the last call. */
  void copyTaken() {
    for (BeforeImage image; (image = taken.poll()) != null; ) {
      copied.add(image);
      if (!image.copy(pace::pauseIfDue)) {
        snapshot.fail(new NoMemoryException("the heap is too full for a copy of a large value"));
      }
    }
  }

  /**
   * Writes the deferred large records, after all other records have been captured.
   *
   * @param mayWait false if the caller holds a shard's lock
   */
  void writeAll(boolean mayWait) {
    while (mayWait && !mayImage && !deferredKeys.isEmpty() && !snapshot.isAborted()) {
      LockSupport.parkNanos(WAIT_NANOS);
      mayImage = imaging.compareAndSet(false, true);
    }
    isLast = true;
    writeTaken();
    for (DeferredKey record : deferredKeys) {
      wantedKey = record.key;
      capture(record);
      BeforeImage image = current;
      if (image != null) {
        write(image);
        capture(record);
        current = null;
      }
      writeTaken();
    }
  }

  private void capture(DeferredKey record) {
    record.shard.lock();
    try {
      record.partition.captureKey(
          number, lookup.key(record.key, 0, record.key.length, record.slot, record.hash));
    } finally {
      record.shard.unlock();
    }
  }

  private void writeTaken() {
    copyTaken();
    for (BeforeImage image; (image = copied.poll()) != null; ) {
      write(image);
    }
  }

  private void write(BeforeImage image) {
    if (!snapshot.isAborted()) {
      encode(image.database(), image.entry(), image.value());
    }
    image.close();
  }

  /** Releases the value images left after a failure. No further records may be passed in. */
  void close() {
    copied.addAll(taken);
    copied.forEach(BeforeImage::close);
    BeforeImage unfinished = current;
    if (unfinished != null) {
      unfinished.close();
    }
    if (mayImage) {
      mayImage = false;
      imaging.set(false);
    }
  }

  private void encode(int database, Entry of, @Nullable Value value) {
    snapshot.order().lock();
    try {
      keys.begin();
      Snapshot.Usage usage = snapshot.usage();
      keys.write(
          database, of, value, usage.idleSeconds(database, of), usage.frequency(database, of));
      out.drain();
    } catch (CancellationException e) {
      // the snapshot was aborted, so the rest of the value is not needed
    } catch (RuntimeException | Error failed) {
      snapshot.fail(failed);
    } finally {
      snapshot.order().unlock();
    }
  }

  private void drain(byte[] a, int length) {
    if (!snapshot.queue().put(a, length)) {
      throw new CancellationException();
    }
    // The pauses are for the clients' sake, so skip them while a client waits for this value to
    // end.
    if (snapshot.isWalker() && !snapshot.order().hasQueuedThreads()) {
      pace.pauseIfDue();
    }
  }
}
