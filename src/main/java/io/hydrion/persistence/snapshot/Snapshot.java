package io.hydrion.persistence.snapshot;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.persistence.rdb.RdbDialect;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.persistence.rdb.RdbKeyWriter;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.ColdEntries;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Uninterruptibles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A consistent snapshot of all keys, or of those in some slots, written to a file while the keys
 * keep changing. Use once: begin, then write.
 */
public final class Snapshot {
  /*
   * At the moment of the snapshot, under the locks of all shards, the snapshot registers with each
   * shard and notes the existing partitions. From then on two kinds of threads take records that
   * have not been taken yet: one that is about to change a record (Partition.beforeChange), and the
   * walker, which goes through all slots, a few records at a time under the lock of their shard.
   * Both encode records into the shard's buffer, which the lock guards, and move full buffers to a
   * queue. The thread that writes the file takes no shard's lock, so a thread that finds the queue
   * full waits only for the disk, even under a lock. The walker waits for space in the queue before
   * it locks. So the memory of a snapshot is bounded: the queue and a buffer per shard.
   *
   * Buffers hold whole keys and go into the file in any order. The exception is a key larger than a
   * buffer: the encoding thread holds `order` until all of it is in the queue. Keys that take long
   * are left to LargeRecords.
   *
   * The walker and the file's thread pause for as long as they work: without a spare core, the
   * scheduler then runs them promptly, and does not preempt them in the middle of a step while they
   * hold a lock. That only matters to clients, so they do not pause while no key is being accessed.
   *
   * Up to Keyspace.SNAPSHOTS_MAX snapshots can be made at the same time; each has a bit of its own
   * in every record.
   *
   * Records whose current version is in the disk tier count as taken. They are read from a snapshot
   * of the tier, after all others.
   *
   * After a failure, records are still marked as taken, since the next snapshot relies on the
   * marks, but no longer encoded.
   *
   * Lower priorities for the snapshot's threads do not help: clients' waits rose to 130 ms.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Snapshot.class);

  private static final int BUFFER = SnapshotQueue.PIECE_MAX;
  private static final int HANDED_FROM = BUFFER - 4 * 1024;

  /**
   * When this many bytes are queued, the snapshot's scan pauses, leaving queue space for threads
   * that change keys.
   */
  private static final int QUEUED_BUSY = 2 << 20;

  /** The maximum bytes encoded and hash buckets scanned per acquisition of a shard lock. */
  private static final int STEP_BYTES = 16 * 1024;

  private static final int STEP_BUCKETS = 64;
  private static final long WAIT_NANOS = 200_000;

  /**
   * The maximum time for which the snapshot sleeps before it rereads the per-key delay set by
   * {@link #delayKeys}.
   */
  private static final long DELAY_NANOS_MAX = 10_000_000;

  /**
   * The minimum time for which a snapshot thread works before it pauses to leave the CPU to other
   * threads.
   */
  private static final long WORK_NANOS = 200_000;

  private static final long REST_NANOS_MAX = 1_000_000;

  /** For how long after the last access to a key the snapshot's threads keep pausing. */
  private static final long ACTIVE_NANOS = 100_000_000;

  /**
   * What a snapshot is made for.
   *
   * @param isDurable whether it stays on disk, and so leaves out the stores that are not persisted
   * @param dialect the RDB dialect of the server that will load it
   */
  public record Purpose(boolean isDurable, RdbDialect dialect) {
    public static final Purpose FILE = new Purpose(true, RdbDialect.REDIS);
    public static final Purpose TRANSFER = new Purpose(false, RdbDialect.REDIS);
  }

  /** Access statistics of keys, if they are to be saved. */
  public interface Usage {
    /** A key's idle time in seconds; -1: not saved. */
    long idleSeconds(int database, Entry entry);

    /** A key's LFU counter, 0 to 255; -1: not saved. */
    int frequency(int database, Entry entry);
  }

  private final Keyspace keyspace;
  private final int number;
  private final Usage usage;
  private final boolean compresses;

  /** The slots whose keys are wanted; null: all. */
  private final @Nullable BitSet slots;

  private final List<Part> parts = new ArrayList<>();

  /**
   * The keys of a partition that were in the disk tier when the snapshot began, and their count.
   */
  private record ColdPart(Shard shard, int database, ColdEntries keys, int count) {}

  private final List<ColdPart> coldParts = new ArrayList<>();
  private DiskTier.@Nullable View disk;
  private boolean skipsDamage;

  private long[] keysOf = {};
  private long[] expiringOf = {};
  private List<StoreDefinition> stores = List.of();
  private List<CatalogEntry> catalog = List.of();

  /** The databases whose keys are left out. */
  private final BitSet omitted = new BitSet();

  private long size;
  private RdbDialect dialect = RdbDialect.REDIS;
  private int version;
  private Replication replicationOffset = Replication.NONE;
  private List<byte[]> functions = List.of();
  private final SnapshotQueue queue;
  private final ReentrantLock order = new ReentrantLock(/* fair= */ true);
  private final LargeRecords large;
  private final AtomicLong taken = new AtomicLong();
  private final AtomicLong bytesBeforeChanges = new AtomicLong();
  private volatile @Nullable Throwable failure;
  private volatile @Nullable Thread walker;
  private LongSupplier keyDelayMicros = () -> 0;
  private LongSupplier accesses = () -> 0;

  /** The pace of the walker. */
  private final Pace pace = new Pace();

  private Snapshot(
      Keyspace keyspace, int number, boolean compresses, Usage usage, @Nullable BitSet slots) {
    this.keyspace = keyspace;
    this.slots = slots;
    this.number = number;
    this.compresses = compresses;
    this.usage = usage;
    queue = new SnapshotQueue(keyspace.memory());
    large = new LargeRecords(this, keyspace, number, compresses);
    for (int i = 0; i < keyspace.shardCount(); i++) {
      if (isWanted(keyspace.shard(i))) {
        parts.add(new Part(keyspace.shard(i)));
      }
    }
  }

  private boolean isWanted(Shard shard) {
    int next = slots == null ? 0 : slots.nextSetBit(shard.firstSlot());
    return slots == null || (next >= 0 && next < shard.firstSlot() + shard.slots());
  }

  private boolean isWanted(Entry entry) {
    return slots == null || slots.get(entry.slot());
  }

  private long wantedKeys(Shard shard, Partition partition) {
    if (slots == null) {
      return partition.size();
    }
    long keys = 0;
    int end = shard.firstSlot() + shard.slots();
    for (int slot = slots.nextSetBit(shard.firstSlot());
        slot >= 0 && slot < end;
        slot = slots.nextSetBit(slot + 1)) {
      keys += partition.slotSize(slot);
    }
    return keys;
  }

  /** Starts the snapshot at this moment: the locks of all shards are held. */
  private void begin(Purpose purpose) {
    keysOf = new long[keyspace.databases()];
    expiringOf = new long[keyspace.databases()];
    stores = keyspace.stores().definitions();
    for (StoreDefinition store : stores) {
      omitted.set(store.number(), purpose.isDurable() && !store.options().persists());
    }
    catalog =
        keyspace.catalog().entries().stream()
            .filter(
                entry ->
                    keyspace.stores().exists(entry.database()) && !omitted.get(entry.database()))
            .toList();
    int needed = RdbWriter.VERSION;
    for (Part part : parts) {
      for (int db = 0; db < keysOf.length; db++) {
        Partition partition = part.shard.partition(db);
        part.partitions.add(partition);
        if (partition != null && !omitted.get(db)) {
          long keys = wantedKeys(part.shard, partition);
          keysOf[db] += keys;
          size += keys;
          expiringOf[db] += partition.expiring();
          needed = Math.max(needed, RdbWriter.versionFor(partition));
          ColdKeys cold = partition.cold();
          if (cold != null && cold.onDisk() > 0) {
            coldParts.add(new ColdPart(part.shard, db, cold.entries(), cold.onDisk()));
          }
        }
      }
      part.shard.beginSnapshot(number, part);
    }
    dialect = purpose.dialect().forData(needed);
    version = dialect.fileVersion(needed);
    parts.forEach(part -> part.keys.setDialect(dialect));
    large.setDialect(dialect);
    try {
      disk = coldParts.isEmpty() ? null : keyspace.stores().openTier().disk().snapshot();
    } catch (TierException e) {
      fail(e);
    }
  }

  /**
   * Begins a snapshot of this moment; {@link #write} must follow. Returns null when {@link
   * Keyspace#SNAPSHOTS_MAX} are already being made.
   *
   * @param compresses whether long strings are compressed
   * @param atMoment runs at the moment of the snapshot, while nothing can change
   */
  public static @Nullable Snapshot begin(
      Keyspace keyspace, boolean compresses, Usage usage, Runnable atMoment) {
    return begin(keyspace, compresses, usage, null, Purpose.TRANSFER, atMoment);
  }

  /**
   * Begins a snapshot of the keys in the given slots. Returns null if too many snapshots are
   * running.
   *
   * @param slots the slots to include, or null for all
   */
  public static @Nullable Snapshot begin(
      Keyspace keyspace,
      boolean compresses,
      Usage usage,
      @Nullable BitSet slots,
      Purpose purpose,
      Runnable atMoment) {
    int number = keyspace.acquireSnapshotNumber();
    if (number < 0) {
      return null;
    }
    Snapshot snapshot = new Snapshot(keyspace, number, compresses, usage, slots);
    keyspace.locks().lock(keyspace.allShards());
    try {
      snapshot.begin(purpose);
      atMoment.run();
      return snapshot;
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
  }

  /** Returns the definitions of the named stores at the time of the snapshot. */
  public List<StoreDefinition> stores() {
    return stores;
  }

  /** Returns the catalog entries, such as search index definitions, at the time of the snapshot. */
  public List<CatalogEntry> catalog() {
    return catalog;
  }

  /** Returns the source code of the function libraries at the time of the snapshot. */
  public List<byte[]> functions() {
    return functions;
  }

  public void setFunctions(List<byte[]> value) {
    functions = value;
  }

  /** The RDB version that the file needs. */
  public int version() {
    return version;
  }

  /** The snapshot's replication offset. */
  public Replication replicationOffset() {
    return replicationOffset;
  }

  public void setReplicationOffset(Replication value) {
    replicationOffset = value;
  }

  /** Returns the total number of keys in the snapshot. */
  public long size() {
    return size;
  }

  /** Returns the number of keys that the snapshot has captured so far. */
  public long taken() {
    return taken.get();
  }

  /** How many bytes were encoded early because of a change: what fork would have copied. */
  public long bytesBeforeChanges() {
    return bytesBeforeChanges.get();
  }

  /**
   * Delays {@link #write} by the supplied number of microseconds per key. The supplier is called
   * between batches of keys, after the scan has released the shard lock, and may block.
   */
  public void delayKeys(LongSupplier micros) {
    keyDelayMicros = micros;
  }

  /**
   * Makes {@link #write} leave half of the time to clients while this count of key accesses grows.
   */
  public void yieldTo(LongSupplier keyAccesses) {
    accesses = keyAccesses;
  }

  /** Makes {@link #write} leave out what the disk tier cannot read, instead of failing. */
  public void skipDamage() {
    skipsDamage = true;
  }

  /** Makes {@link #write} fail soon. */
  public void abort() {
    fail(new IOException("the snapshot was aborted"));
  }

  /** Returns whether the snapshot has failed or been aborted. */
  public synchronized boolean isAborted() {
    return failure != null;
  }

  /** Ends a snapshot of which nothing has been written; call it instead of {@link #write}. */
  public void drop() {
    abort();
    walk();
    queue.release();
  }

  synchronized void fail(Throwable e) {
    if (failure == null) {
      failure = e;
      queue.close();
    }
  }

  // ---- internals used by LargeRecords

  Usage usage() {
    return usage;
  }

  Pace pace() {
    return pace;
  }

  SnapshotQueue queue() {
    return queue;
  }

  /** Returns the lock that keeps the chunks of one key contiguous in the write queue. */
  ReentrantLock order() {
    return order;
  }

  /** Returns whether the current thread is the one that scans the keyspace for this snapshot. */
  boolean isWalker() {
    return Thread.currentThread() == walker;
  }

  /**
   * Counts bytes that the snapshot had to copy or encode early because a key was about to change.
   */
  void copied(long bytes) {
    bytesBeforeChanges.addAndGet(bytes);
  }

  /**
   * Appends all keys to the file, and returns when they have been written. The caller may hold
   * shard locks.
   *
   * @throws IOException on failure; the file is then useless
   */
  public void write(RdbFileWriter file) throws IOException {
    Thread writer = new Thread(() -> append(file), "hydrion-snapshot-file");
    writer.setDaemon(true);
    walker = Thread.currentThread();
    writer.start();
    walk();
    queue.end();
    Uninterruptibles.run(writer::join);
    queue.release();
    Throwable failed = failure;
    if (failed != null) {
      throw new IOException("the snapshot failed: " + failed.getMessage(), failed);
    }
  }

  /**
   * Scans the keyspace, capturing every record that was not already captured before a write, and
   * then ends the snapshot in all shards.
   */
  private void walk() {
    try {
      for (Part part : parts) {
        part.walk();
      }
      large.writeAll(parts.stream().noneMatch(part -> part.shard.isHeld()));
      parts.forEach(Part::end);
      coldParts.forEach(this::writeCold);
    } catch (RuntimeException | Error e) {
      fail(e);
    } finally {
      for (Part part : parts) {
        part.end();
      }
      keyspace.releaseSnapshotNumber(number);
      large.close();
      if (disk != null) {
        disk.close();
      }
    }
  }

  /** Writes keys from the snapshot of the disk tier, without any lock. */
  private void writeCold(ColdPart cold) {
    if (disk == null || failure != null) {
      return;
    }
    Part writer = new Part(cold.shard);
    writer.keys.setDialect(dialect);
    try {
      cold.keys.forEach(
          disk,
          slots,
          skipsDamage,
          (partition, record) -> {
            writer.encode(cold.database, partition, record);
            taken.incrementAndGet();
            writer.delay(1);
            pace.pauseIfDue();
            return failure == null;
          });
      long missing = failure == null && slots == null ? cold.count - writer.walked : 0;
      if (missing != 0 && !skipsDamage) {
        throw TierException.damaged("it lacks " + missing + " keys");
      } else if (missing != 0) {
        LOG.error("The snapshot lacks {} damaged keys of database {}", missing, cold.database);
      }
    } catch (TierException e) {
      fail(new IOException("database " + cold.database + ": " + e.getMessage(), e));
    }
    if (failure == null && writer.out.size() > 0) {
      writer.enqueueBuffer();
    }
  }

  /** The loop of the thread that writes the file. */
  private void append(RdbFileWriter file) {
    Pace filePace = new Pace();
    try {
      for (int db = 0; db < keysOf.length; db++) {
        if (keysOf[db] > 0) {
          file.sizes(db, keysOf[db], expiringOf[db]);
        }
      }
      for (SnapshotQueue.Chunk chunk; (chunk = queue.take()) != null; ) {
        file.append(chunk.bytes, 0, chunk.length());
        queue.recycle(chunk);
        if (queue.size() < QUEUED_BUSY) {
          filePace.pauseIfDue();
        }
      }
    } catch (IOException | RuntimeException | Error e) {
      fail(e);
    }
  }

  /** Makes a thread pause for about half of its time while clients are active. */
  final class Pace {
    private long began = System.nanoTime();
    private long seen = accesses.getAsLong();
    private long activeUntil = began + ACTIVE_NANOS;

    /**
     * Pauses for as long as the thread has worked since its last pause, once that reaches {@code
     * WORK_NANOS}.
     */
    void pauseIfDue() {
      long now = System.nanoTime();
      long worked = now - began;
      if (worked >= WORK_NANOS) {
        long count = accesses.getAsLong();
        if (count != seen) {
          seen = count;
          activeUntil = now + ACTIVE_NANOS;
        }
        if (activeUntil - now > 0) {
          LockSupport.parkNanos(Math.min(worked, REST_NANOS_MAX));
        }
        began = System.nanoTime();
      }
    }
  }

  /** The snapshot of one shard, under its lock. */
  private final class Part implements Shard.SnapshotListener {
    private final Shard shard;

    /** The partition of each database, or null. */
    private final List<@Nullable Partition> partitions = new ArrayList<>();

    private final RdbOutput out = new RdbOutput(compresses, BUFFER, this::drain);
    private final RdbKeyWriter keys = new RdbKeyWriter(out);
    private final Entry current = new Entry();
    private long bytes;
    private long walked;
    private long stepUntil;
    private int stepBuckets;
    private boolean ended;

    /** Whether the scan of this shard has deferred any large keys to the end of the snapshot. */
    private boolean hasDeferredKeys;

    Part(Shard shard) {
      this.shard = shard;
    }

    @Override
    public boolean take(Partition partition, Entry entry) {
      int database = partitions.indexOf(partition);
      if (!isWanted(entry) || omitted.get(database)) {
        return true;
      }
      if (failure == null) {
        if (!partition.isLarge(entry)) {
          encode(database, partition, entry);
        } else if (!large.take(database, shard, partition, entry)) {
          hasDeferredKeys = true;
          return false;
        }
      }
      taken.incrementAndGet();
      return true;
    }

    private void encode(int database, Partition partition, Entry entry) {
      long before = bytes + out.size();
      try {
        keys.write(
            database,
            partition,
            entry,
            usage.idleSeconds(database, entry),
            usage.frequency(database, entry));
        if (order.isHeldByCurrentThread() || out.size() >= HANDED_FROM) {
          enqueueBuffer();
        }
      } catch (RuntimeException | Error failed) {
        fail(failed); // fail the snapshot, not the command that is changing the key
      } finally {
        if (order.isHeldByCurrentThread()) {
          order.unlock();
        }
      }
      if (isWalker()) {
        walked++;
      } else {
        copied(bytes + out.size() - before);
      }
    }

    /**
     * Queues the encoded bytes for the file. They may end in the middle of a key, so this takes the
     * {@code order} lock to keep the key contiguous.
     */
    private void drain(byte[] a, int length) {
      if (!order.isHeldByCurrentThread()) {
        order.lock();
      }
      bytes += length;
      queue.put(a, length);
    }

    /** Moves the buffer, which ends with a whole key, to the queue. */
    private void enqueueBuffer() {
      boolean isAlone = !order.isHeldByCurrentThread();
      try {
        out.drain();
        keys.begin();
      } finally {
        if (isAlone && order.isHeldByCurrentThread()) {
          order.unlock();
        }
      }
    }

    /** Scans this shard, capturing every record that was not already captured before a write. */
    void walk() {
      for (Partition partition : partitions) {
        if (partition != null) {
          walk(partition);
        }
      }
      if (!hasDeferredKeys) {
        end();
      }
    }

    private void walk(Partition partition) {
      int slot = shard.firstSlot();
      int end = slot + shard.slots();
      long cursor = 0;
      while (slot < end) {
        while (queue.size() > QUEUED_BUSY) {
          LockSupport.parkNanos(WAIT_NANOS);
        }
        long before = walked;
        boolean othersWait = shard.isHeld();
        shard.lock();
        try {
          stepUntil = bytes + out.size() + STEP_BYTES;
          stepBuckets = STEP_BUCKETS;
          do {
            cursor =
                partition.scanner().captureSome(number, slot, cursor, current, this::wantsMore);
            if (cursor == 0) {
              slot++;
            }
          } while (slot < end && wantsMore());
        } finally {
          shard.unlock();
        }
        large.copyTaken();
        delay(walked - before);
        // Do not throttle if other threads are blocked until the whole snapshot is done.
        if (!othersWait) {
          pace.pauseIfDue();
        }
      }
    }

    /**
     * Returns whether the scan may process another hash bucket before it releases the shard lock.
     */
    private boolean wantsMore() {
      return --stepBuckets > 0 && bytes + out.size() < stepUntil;
    }

    private void delay(long keys) {
      long began = System.nanoTime();
      while (failure == null) {
        long left = keys * keyDelayMicros.getAsLong() * 1000 - (System.nanoTime() - began);
        if (left <= 0) {
          return;
        }
        LockSupport.parkNanos(Math.min(left, DELAY_NANOS_MAX));
      }
    }

    /** Ends the snapshot in this shard. */
    void end() {
      shard.lock();
      try {
        if (!ended) {
          ended = true;
          if (out.size() > 0 && failure == null) {
            enqueueBuffer();
          }
          shard.endSnapshot(number);
        }
      } finally {
        shard.unlock();
      }
    }
  }
}
