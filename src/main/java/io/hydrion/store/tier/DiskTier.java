package io.hydrion.store.tier;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An open {@link StorageEngine} whose values are checksummed and encrypted, and whose deletions
 * never fail. Thread-safe, as long as only one thread at a time writes a key. Failures are {@link
 * TierException}s.
 */
public final class DiskTier {
  /** The disk tier's statistics counters. */
  public enum Count {
    READS,
    WRITES,
    ERRORS
  }

  private static final Logger LOG = LoggerFactory.getLogger(DiskTier.class);

  private static final int SCAN_BATCH = 32;
  private static final int SALVAGE_BATCH = 1024;
  private static final int TOMBSTONE_BYTES = 96;
  private static final int BYTES_PER_CHECK = 256 * 1024;

  /**
   * The disk space kept free for the append log, snapshots, and the compactions that deletions
   * need.
   */
  private static final long RESERVE_MIN = 256L << 20;

  private static final long RESERVE_MAX = 4L << 30;

  private volatile StorageEngine engine;
  private final Path directory;
  private final FileStore volume;
  private final @Nullable EncryptionKeys keys;
  private final AtomicLong lastId = new AtomicLong();
  private final LongAdder[] counts = {new LongAdder(), new LongAdder(), new LongAdder()};

  /**
   * Keys that the storage engine failed to delete. They are hidden from reads until a retry
   * succeeds.
   */
  private final Set<ByteKey> tombstones = ConcurrentHashMap.newKeySet();

  /**
   * The ids of dropped partitions whose entries are still to be deleted from disk. Nothing reads
   * them any more.
   */
  private final Set<Long> droppedIds = ConcurrentHashMap.newKeySet();

  private volatile View current;
  private final AtomicInteger writtenSinceCheck = new AtomicInteger();
  private volatile boolean isBehind;
  private volatile boolean isFull;
  private volatile @Nullable TierException writeFailure;
  private volatile @Nullable TierException readFailure;

  /**
   * @param keys the encryption keys, or null to store values in plaintext
   */
  public DiskTier(StorageEngine engine, Path directory, @Nullable EncryptionKeys keys)
      throws IOException {
    this.engine = engine;
    this.directory = directory;
    this.keys = keys;
    volume = Files.getFileStore(directory);
    current = new View(engine.current(), tombstones, false);
    checkDisk();
  }

  /** Allocates an id for a partition. All of that partition's keys on disk are prefixed with it. */
  public long newId() {
    return lastId.incrementAndGet();
  }

  /**
   * Prevents {@link #newId} from returning a partition id that is already on disk from a previous
   * run.
   */
  public void reserveIds(long upTo) {
    lastId.accumulateAndGet(upTo, Math::max);
  }

  /**
   * Returns a partition's key prefix on disk, which is also the exclusive end of the previous
   * partition's key range.
   */
  public static byte[] prefix(long id) {
    return ByteBuffer.allocate(Long.BYTES).putLong(id).array();
  }

  /** A view of the disk tier's entries, either live or a point-in-time snapshot. */
  public final class View implements AutoCloseable {
    private final StorageEngine.Reader reader;
    private final Set<ByteKey> hidden;
    private final boolean isSnapshot;

    private View(StorageEngine.Reader reader, Set<ByteKey> hidden, boolean isSnapshot) {
      this.isSnapshot = isSnapshot;
      this.reader = reader;
      this.hidden = hidden;
    }

    /**
     * Returns the value stored for a key, or null if there is none. The array still has the
     * checksum after the value.
     */
    public byte @Nullable [] get(byte[] key) {
      try {
        count(Count.READS);
        byte[] stored = isHidden(key) ? null : reader.get(key);
        return stored == null ? null : unseal(key, stored);
      } catch (IOException e) {
        throw readFailure(e);
      }
    }

    private boolean isHidden(byte[] key) {
      return !hidden.isEmpty() && hidden.contains(new ByteKey(key));
    }

    /** Passes the entries of a range to a visitor, in order, while that returns true. */
    public void scan(byte[] from, byte[] below, BiPredicate<byte[], byte[]> visitor) {
      try {
        int limit = SCAN_BATCH;
        for (byte[] next = from; ; ) {
          List<Map.Entry<byte[], byte[]>> batch;
          try {
            batch = reader.scan(next, below, limit);
          } catch (IOException e) {
            if (limit == 1) {
              throw e;
            }
            limit = 1; // retry one entry at a time, to read those before the corrupt one
            continue;
          }
          for (Map.Entry<byte[], byte[]> entry : batch) {
            byte[] key = entry.getKey();
            if (!isHidden(key) && !visitor.test(key, unseal(key, entry.getValue()))) {
              return;
            }
            next = key;
          }
          if (!StorageEngine.Reader.isFull(batch, limit)) {
            return;
          }
          next = Arrays.copyOf(next, next.length + 1);
        }
      } catch (IOException e) {
        throw readFailure(e);
      }
    }

    /**
     * Like {@link #scan}, for a range where that has failed. It skips the entries that cannot be
     * read, and those for which the visitor throws a {@link TierException}.
     */
    public void salvage(byte[] from, byte[] below, BiPredicate<byte[], byte[]> visitor) {
      try {
        List<byte[]> keys = reader.salvageKeys(from, below, SALVAGE_BATCH);
        while (!keys.isEmpty() && keys.stream().allMatch(key -> visitIfIntact(key, visitor))) {
          byte[] last = keys.getLast();
          keys = reader.salvageKeys(Arrays.copyOf(last, last.length + 1), below, SALVAGE_BATCH);
        }
      } catch (IOException e) {
        throw readFailure(e);
      }
    }

    private boolean visitIfIntact(byte[] key, BiPredicate<byte[], byte[]> visitor) {
      try {
        byte[] value = get(key);
        return value == null || visitor.test(key, value);
      } catch (TierException damaged) {
        return true;
      }
    }

    @Override
    public void close() {
      if (isSnapshot && reader instanceof StorageEngine.Snapshot snapshot) {
        snapshot.close();
      }
    }
  }

  public View current() {
    return current;
  }

  /** Takes a point-in-time snapshot of the disk tier. No thread may write during this call. */
  public View snapshot() {
    try {
      // Copy the tombstones (keys whose deletion failed) before taking the engine's snapshot.
      // Otherwise a concurrent retry could delete a key and its tombstone in between, leaving the
      // key visible in the snapshot.
      Set<ByteKey> hidden = Set.copyOf(tombstones);
      return new View(engine.snapshot(), hidden, true);
    } catch (IOException e) {
      throw readFailure(e);
    }
  }

  private TierException readFailure(IOException e) {
    count(Count.ERRORS);
    TierException failure = new TierException("cannot be read: " + OsErrors.text(e), e);
    readFailure = failure;
    return failure;
  }

  /** The last failure of a read since the start; null if there was none. */
  public @Nullable TierException readFailure() {
    return readFailure;
  }

  /**
   * Computes a checksum over both key and value, so that one key's value cannot be mistaken for
   * another's.
   */
  private static int checksum(byte[] key, byte[] value, int length) {
    CRC32C sum = new CRC32C();
    sum.update(key);
    sum.update(value, 0, length);
    return (int) sum.getValue();
  }

  private byte[] unseal(byte[] key, byte[] stored) throws IOException {
    byte[] value = keys == null ? stored : keys.decrypt(stored, "a value");
    int length = value.length - Integer.BYTES;
    if (length < 0 || Bytes.getInt(value, length) != checksum(key, value, length)) {
      throw new IOException("a value has the wrong checksum");
    }
    return value;
  }

  /**
   * Stores {@code head} followed by a range of {@code rest} as a key's value. After a failure, the
   * key has no value.
   */
  public void put(byte[] key, byte[] head, byte[] rest, int off, int len) {
    TierException failure = writeFailure();
    if (failure != null) {
      throw failure;
    }
    int length = head.length + len;
    byte[] value = Arrays.copyOf(head, length + Integer.BYTES);
    System.arraycopy(rest, off, value, head.length, len);
    Bytes.putInt(value, length, checksum(key, value, length));
    try {
      if (!tombstones.isEmpty()) {
        // Cancel any pending retry of a failed deletion of this key, which would delete the new
        // value.
        synchronized (tombstones) {
          tombstones.remove(new ByteKey(key));
        }
      }
      engine.put(key, keys == null ? value : keys.encrypt(value));
      count(Count.WRITES);
    } catch (IOException e) {
      tombstones.add(new ByteKey(key));
      throw failed(e);
    }
    if (writtenSinceCheck.addAndGet(length) >= BYTES_PER_CHECK) {
      checkDisk();
    }
  }

  public void delete(byte[] key) {
    try {
      engine.delete(key);
    } catch (IOException e) {
      tombstones.add(new ByteKey(key));
      failed(e);
    }
  }

  /** Schedules the deletion of all of a partition's keys from disk. */
  public void drop(long id) {
    droppedIds.add(id);
  }

  private TierException failed(IOException e) {
    count(Count.ERRORS);
    TierException failure = new TierException("cannot be written: " + OsErrors.text(e), e);
    if (writeFailure == null) {
      LOG.error("{}. Full stores refuse writes until it works again.", failure.getMessage());
    }
    writeFailure = failure;
    return failure;
  }

  /** Why the disk tier cannot be written, or null if it can. */
  public @Nullable TierException writeFailure() {
    return isFull
        ? new TierException("cannot be written: the disk is nearly full", null)
        : writeFailure;
  }

  /**
   * Whether writes arrive faster than the disk can absorb them. See {@link StorageEngine#isBehind}.
   */
  public boolean isBehind() {
    return isBehind;
  }

  /** Checks whether the disk is falling behind on writes or is nearly full. */
  public void checkDisk() {
    writtenSinceCheck.set(0);
    isBehind = writeFailure == null && engine.isBehind();
    try {
      long total = volume.getTotalSpace();
      long reserve = Math.min(total / 4, Math.clamp(total / 50, RESERVE_MIN, RESERVE_MAX));
      boolean wasFull = isFull;
      isFull = volume.getUsableSpace() < reserve;
      if (isFull && !wasFull) {
        LOG.error(
            "Less than {} bytes are free for {}. Full stores refuse writes.", reserve, directory);
      }
    } catch (IOException e) {
      // Failing to read the free disk space is harmless: a full disk is still detected when a write
      // fails.
      LOG.debug("Cannot tell the free space of {}", directory, e);
    }
  }

  /**
   * Performs the pending deletions, and checks whether the disk has recovered from a write failure.
   */
  public void catchUp() {
    try {
      for (Long id : droppedIds) {
        engine.deleteRange(prefix(id), prefix(id + 1));
        droppedIds.remove(id);
      }
      for (ByteKey key : tombstones) {
        synchronized (tombstones) {
          if (tombstones.contains(key)) {
            engine.delete(key.bytes());
            tombstones.remove(key);
          }
        }
      }
      if (writeFailure != null) {
        engine.delete(prefix(0));
        writeFailure = null;
        LOG.warn("The disk tier can be written again");
      }
    } catch (IOException e) {
      failed(e);
    }
    checkDisk();
  }

  /**
   * Whether the storage engine is permanently unable to write. See {@link StorageEngine#isBroken}.
   */
  public boolean isBroken() {
    return engine.isBroken();
  }

  /**
   * Layers an empty storage engine over the broken one to take all new writes. The next {@link
   * #catchUp} clears the write failure.
   */
  public void overlay(StorageEngine empty) {
    StorageEngine both = new OverlayEngine(empty, engine);
    // Switch reads to the overlay engine before writes, so that no read misses a value written to
    // it.
    current = new View(both.current(), tombstones, false);
    engine = both;
    TierException failure =
        new TierException(
            "has files that are damaged or gone, and goes on in new ones: a restart repairs it",
            null);
    readFailure = failure;
    LOG.error(failure.getMessage());
  }

  /** Compacts the disk tier's files to physically remove deleted data. */
  public void compact() throws IOException {
    requireCaughtUp();
    engine.compact();
  }

  private void requireCaughtUp() throws IOException {
    catchUp();
    TierException failure = writeFailure;
    if (failure != null) {
      throw new IOException(failure.getMessage(), failure);
    }
  }

  /** The engine's memory in bytes. */
  public long engineMemory() {
    return engine.memory();
  }

  /** The heap bytes used to remember the deletions that failed and must be retried. */
  public long tombstoneMemory() {
    return (long) TOMBSTONE_BYTES * tombstones.size();
  }

  /** The size of the engine's files in bytes. */
  public long fileBytes() {
    return fileBytes(directory);
  }

  private static long fileBytes(Path directory) {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .mapToLong(file -> Files.isDirectory(file) ? fileBytes(file) : file.toFile().length())
          .sum();
    } catch (IOException e) {
      return 0;
    }
  }

  private void count(Count what) {
    counts[what.ordinal()].increment();
  }

  public long counted(Count what) {
    return counts[what.ordinal()].sum();
  }

  /** Closes the engine; fails if its files may lack a change. */
  public void close() throws IOException {
    StorageEngine last = engine;
    try (last) {
      requireCaughtUp();
    }
  }
}
