package io.hydrion.store.tier;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.hydrion.util.NativeLibraries;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.ProcessStats;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.StampedLock;
import org.jspecify.annotations.Nullable;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompactRangeOptions;
import org.rocksdb.CompressionType;
import org.rocksdb.FlushOptions;
import org.rocksdb.IndexType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.LiveFileMetaData;
import org.rocksdb.MutableColumnFamilyOptions;
import org.rocksdb.NativeLibraryLoader;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.ReadTier;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.SstFileReader;
import org.rocksdb.SstFileReaderIterator;
import org.rocksdb.Status;
import org.rocksdb.WriteOptions;

/**
 * A storage engine on RocksDB, with its write-ahead log and compression disabled. Large values are
 * in blob files.
 */
final class RocksEngine implements StorageEngine {
  /*
   * RocksDB's compression has no Brotli, and would come too late for encrypted values.
   */

  private static final int BLOB_MIN = 16 * 1024;
  private static final int MEMTABLES = 6;

  /**
   * The backlog of memtables or level-0 files at which clients get backpressure. RocksDB's own
   * write stall comes much later, and would block a thread that holds shard locks.
   */
  private static final int BEHIND_MEMTABLES = 2;

  private static final int BEHIND_FILES = 24;
  private static final int STALL_FILES = 200;

  private static boolean isLoaded;

  private final LRUCache cache;
  private final BloomFilter bloom = new BloomFilter(10);
  private final Options options;
  private final WriteOptions writing = new WriteOptions().setDisableWAL(true);
  private final CompactRangeOptions compacting =
      new CompactRangeOptions()
          .setExclusiveManualCompaction(false)
          .setBottommostLevelCompaction(CompactRangeOptions.BottommostLevelCompaction.kForce);
  private final RocksDB db;
  private final View current = new View(null);
  private final Set<View> snapshots = ConcurrentHashMap.newKeySet();

  /**
   * Read-locked during each RocksDB call, because a native call after {@link #close} would crash
   * the process.
   */
  private final StampedLock inUse = new StampedLock();

  private boolean isClosed;
  private volatile boolean isBroken;

  static StorageEngine open(Path directory, long memoryBytes) throws IOException {
    try {
      if (NativeLibraries.loadUnpacked("rocksdbjni")) {
        RocksDB.loadLibrary();
      } else {
        loadLibrary();
      }
    } catch (IOException e) {
      throw new IOException(NativeLibraries.explain("ROCKSDB", e), e);
    }
    try {
      return new RocksEngine(directory, memoryBytes);
    } catch (RocksDBException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /**
   * Loads the native library through a temporary directory that is deleted right away. RocksDB's
   * default loader would leave a copy behind after each crash.
   */
  private static synchronized void loadLibrary() throws IOException {
    if (!isLoaded) {
      Path temporary = Files.createTempDirectory("hydrion-rocksdb");
      try {
        NativeLibraryLoader.getInstance().loadLibrary(temporary.toString());
        RocksDB.loadLibrary();
        isLoaded = true;
      } finally {
        FileDisk.deleteTemporary(temporary); // Windows cannot delete a loaded library
      }
    }
  }

  private RocksEngine(Path directory, long memoryBytes) throws RocksDBException {
    long memtable = memoryBytes / 5;
    cache = new LRUCache(memoryBytes - BEHIND_MEMTABLES * memtable, 4, false, 0.8);
    BlockBasedTableConfig tables =
        new BlockBasedTableConfig()
            .setBlockCache(cache)
            .setFilterPolicy(bloom)
            .setIndexType(IndexType.kTwoLevelIndexSearch)
            .setPartitionFilters(true)
            .setCacheIndexAndFilterBlocks(true)
            .setCacheIndexAndFilterBlocksWithHighPriority(true)
            .setPinTopLevelIndexAndFilter(true);
    options =
        new Options()
            .setCreateIfMissing(true)
            .setTableFormatConfig(tables)
            .setCompressionType(CompressionType.NO_COMPRESSION)
            .setWriteBufferSize(memtable)
            .setMaxWriteBufferNumber(MEMTABLES)
            .setLevel0FileNumCompactionTrigger(8)
            .setLevel0SlowdownWritesTrigger(STALL_FILES)
            .setLevel0StopWritesTrigger(2 * STALL_FILES)
            .setSoftPendingCompactionBytesLimit(0)
            .setHardPendingCompactionBytesLimit(0)
            .setMaxBytesForLevelBase(8 * memtable)
            .setEnableBlobFiles(true)
            .setMinBlobSize(BLOB_MIN)
            .setEnableBlobGarbageCollection(true)
            .setBlobGarbageCollectionForceThreshold(0.5)
            .setMaxBackgroundJobs(Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 2, 8))
            .setMaxOpenFiles(Math.clamp(ProcessStats.openFilesMax() / 32, 20, 512))
            .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
            .setMaxLogFileSize(1 << 20)
            .setKeepLogFileNum(2)
            .setStatsDumpPeriodSec(0);
    try {
      db = RocksDB.open(options, directory.toString());
    } catch (RocksDBException e) {
      closeOptions();
      throw e;
    }
  }

  private interface Call<T extends @Nullable Object> {
    T run() throws RocksDBException;
  }

  private interface Step {
    void run() throws RocksDBException;
  }

  private <T extends @Nullable Object> T call(Call<T> call) throws IOException {
    long stamp = inUse.readLock();
    try {
      if (isClosed) {
        throw new IOException("the server is closed");
      }
      return call.run();
    } catch (RocksDBException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      inUse.unlockRead(stamp);
    }
  }

  private void run(Step step) throws IOException {
    call(
        () -> {
          step.run();
          return true;
        });
  }

  /** RocksDB recovers from a full disk by itself, but not from damage or other errors of I/O. */
  private void write(Step step) throws IOException {
    try {
      run(step);
    } catch (IOException e) {
      if (e.getCause() instanceof RocksDBException cause
          && cause.getStatus() != null
          && cause.getStatus().getSubCode() != Status.SubCode.NoSpace
          && (cause.getStatus().getCode() == Status.Code.Corruption
              || cause.getStatus().getCode() == Status.Code.IOError)) {
        isBroken = true;
      }
      throw e;
    }
  }

  private final class View implements Snapshot {
    private final org.rocksdb.@Nullable Snapshot moment;
    private final ReadOptions reading;

    View(org.rocksdb.@Nullable Snapshot moment) {
      this.moment = moment;
      reading = new ReadOptions().setSnapshot(moment);
    }

    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      return RocksEngine.this.<byte @Nullable []>call(() -> db.get(reading, key));
    }

    @Override
    public List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] below, int limit)
        throws IOException {
      return call(
          () -> {
            List<Map.Entry<byte[], byte[]>> found = new ArrayList<>();
            try (Slice end = new Slice(below);
                ReadOptions range =
                    new ReadOptions().setSnapshot(moment).setIterateUpperBound(end);
                RocksIterator at = db.newIterator(range)) {
              for (at.seek(from); !Reader.isFull(found, limit) && at.isValid(); at.next()) {
                found.add(Map.entry(at.key(), at.value()));
              }
              at.status();
            }
            return found;
          });
    }

    /**
     * Reads each file by itself. An iterator over all of them fails wherever one of them is
     * damaged, and one block of a small file spans many blocks of the others.
     */
    @Override
    public List<byte[]> salvageKeys(byte[] from, byte[] below, int limit) throws IOException {
      NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
      run(
          () -> {
            db.disableFileDeletions();
            try (Slice start = new Slice(from);
                Slice end = new Slice(below);
                ReadOptions range =
                    new ReadOptions().setIterateLowerBound(start).setIterateUpperBound(end);
                ReadOptions inMemory =
                    new ReadOptions()
                        .setSnapshot(moment)
                        .setIterateUpperBound(end)
                        .setReadTier(ReadTier.MEMTABLE_TIER);
                RocksIterator unflushed = db.newIterator(inMemory)) {
              for (unflushed.seek(from);
                  unflushed.isValid() && keys.size() < limit;
                  unflushed.next()) {
                keys.add(unflushed.key());
              }
              for (LiveFileMetaData file : db.getLiveFilesMetaData()) {
                addKeysOfFile(file.path() + file.fileName(), range, limit, keys);
              }
            } finally {
              db.enableFileDeletions();
            }
          });
      return List.copyOf(keys);
    }

    @Override
    public void close() {
      long stamp = inUse.readLock();
      try {
        release();
      } finally {
        inUse.unlockRead(stamp);
      }
    }

    void release() {
      if (snapshots.remove(this)) {
        reading.close();
        db.releaseSnapshot(moment);
      }
    }
  }

  /** Adds the keys before and after a file's damage to a set that keeps the lowest keys. */
  private void addKeysOfFile(String path, ReadOptions range, int limit, NavigableSet<byte[]> keys) {
    try (SstFileReader file = new SstFileReader(options)) {
      file.open(path);
      try (SstFileReaderIterator at = file.newIterator(range)) {
        for (at.seekToFirst(); at.isValid(); at.next()) {
          if (!addIfAmongLowest(at.key(), limit, keys)) {
            return;
          }
        }
      }
      try (SstFileReaderIterator at = file.newIterator(range)) {
        for (at.seekToLast(); at.isValid(); at.prev()) {
          addIfAmongLowest(at.key(), limit, keys);
        }
      }
    } catch (RocksDBException damaged) {
      // The file's index is damaged, so none of its keys can be read.
    }
  }

  @CanIgnoreReturnValue
  private static boolean addIfAmongLowest(byte[] key, int limit, NavigableSet<byte[]> keys) {
    keys.add(key);
    return keys.size() <= limit || !Arrays.equals(keys.pollLast(), key);
  }

  @Override
  public Reader current() {
    return current;
  }

  @Override
  public Snapshot snapshot() throws IOException {
    return call(
        () -> {
          View view = new View(db.getSnapshot());
          snapshots.add(view);
          return view;
        });
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    write(() -> db.put(writing, key, value));
  }

  @Override
  public void delete(byte[] key) throws IOException {
    write(() -> db.delete(writing, key));
  }

  @Override
  public void deleteRange(byte[] from, byte[] below) throws IOException {
    write(() -> db.deleteRange(writing, from, below));
  }

  @Override
  public synchronized void compact() throws IOException {
    run(
        () -> {
          collectBlobs(1.0);
          try {
            db.compactRange(db.getDefaultColumnFamily(), null, null, compacting);
          } finally {
            collectBlobs(options.blobGarbageCollectionAgeCutoff());
          }
        });
  }

  /** Sets the fraction of blob files, oldest first, that compactions rewrite. */
  private void collectBlobs(double share) throws RocksDBException {
    db.setOptions(
        MutableColumnFamilyOptions.builder().setBlobGarbageCollectionAgeCutoff(share).build());
  }

  @Override
  public boolean isBehind() {
    return property("num-immutable-mem-table") >= BEHIND_MEMTABLES
        || property("num-files-at-level0") >= BEHIND_FILES;
  }

  @Override
  public boolean isBroken() {
    return isBroken;
  }

  @Override
  public long memory() {
    return property("block-cache-usage") + property("size-all-mem-tables");
  }

  private long property(String name) {
    try {
      return call(() -> Long.parseLong(db.getProperty("rocksdb." + name)));
    } catch (IOException closed) {
      return 0;
    }
  }

  @Override
  public void close() throws IOException {
    if (compacting.isOwningHandle()) {
      compacting.setCanceled(true);
    }
    long stamp = inUse.writeLock();
    try {
      if (!isClosed) {
        isClosed = true;
        flushAndClose();
      }
    } catch (RocksDBException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      inUse.unlockWrite(stamp);
    }
  }

  private void flushAndClose() throws RocksDBException {
    snapshots.forEach(View::release);
    try (FlushOptions all = new FlushOptions().setAllowWriteStall(true)) {
      db.flush(all);
    } finally {
      db.close();
      closeOptions();
    }
  }

  private void closeOptions() {
    current.reading.close();
    writing.close();
    compacting.close();
    options.close();
    bloom.close();
    cache.close();
  }
}
