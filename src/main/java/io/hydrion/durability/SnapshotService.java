package io.hydrion.durability;

import static io.hydrion.config.Directives.AOF_REWRITE_INCREMENTAL_FSYNC;
import static io.hydrion.config.Directives.AOF_TIMESTAMP_ENABLED;
import static io.hydrion.config.Directives.AOF_USE_RDB_PREAMBLE;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.RDBCHECKSUM;
import static io.hydrion.config.Directives.RDBCOMPRESSION;
import static io.hydrion.config.Directives.RDB_KEY_SAVE_DELAY;
import static io.hydrion.config.Directives.RDB_SAVE_INCREMENTAL_FSYNC;
import static io.hydrion.config.Directives.REPL_TIMEOUT;
import static io.hydrion.config.Directives.TIER_SKIP_DAMAGED;

import io.hydrion.config.Settings;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.persistence.log.SnapshotWriter;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.persistence.rdb.RdbToCommands;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.script.Functions;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Stores;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.util.Bytes;
import io.hydrion.util.Version;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes snapshots of the dataset. Snapshots for the RDB file or the append log run one at a time,
 * under the snapshot permit ({@link #acquire}); snapshots for other servers run in parallel.
 * Thread-safe without a lock, because some callers hold all shard locks.
 */
public final class SnapshotService {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotService.class);

  private static final long CLOSE_MILLIS_MAX = 10_000;
  private static final long WAIT_NANOS = 1_000_000;

  /** The length of the EOF marker that ends an RDB transfer of unknown length. */
  private static final int MARK_LENGTH = 40;

  private final ServerContext context;
  private final Functions functions;
  private final LongSupplier usedMemory;
  private final String runId;
  private final Settings settings;
  private final Disk disk;
  private final AtomicBoolean busy = new AtomicBoolean();
  private final AtomicLong begunInBackground = new AtomicLong();

  /**
   * Limits the number of concurrent snapshots for other servers, leaving one for this server's own
   * files. Its monitor guards the decision to join an existing snapshot or start a new one.
   */
  private final Semaphore copies = new Semaphore(Keyspace.SNAPSHOTS_MAX - 1);

  /**
   * The temporary files of the snapshots being transferred, including files that are already
   * unlinked. Each is keyed by a unique token.
   */
  private final Map<Object, Path> copyFiles = new ConcurrentHashMap<>();

  /** The latest full sync snapshot for each kind of receiver. An entry may already be closed. */
  private final Map<Snapshot.Purpose, FullSyncSnapshot> shared = new ConcurrentHashMap<>();

  private final List<Runnable> afterSave = new CopyOnWriteArrayList<>();
  private volatile Supplier<Replication> replicationOffset = () -> Replication.NONE;
  private volatile @Nullable Snapshot running;
  private volatile @Nullable Thread background;
  private volatile boolean ending;

  /**
   * @param loading knows the function libraries, which every file contains
   * @param usedMemory the memory use to be noted in the files, in bytes
   * @param runId identifies this run of the server in the names of temporary files
   */
  public SnapshotService(
      ServerContext context, DatasetLoader loading, LongSupplier usedMemory, String runId) {
    disk = context.disk();
    this.context = context;
    this.usedMemory = usedMemory;
    this.runId = runId;
    functions = loading.functions();
    settings = context.settings();
  }

  /**
   * Sets the supplier of the replication offset that is stored in each snapshot. It is called while
   * all writes are blocked.
   */
  public void setReplicationOffset(Supplier<Replication> value) {
    replicationOffset = value;
  }

  /** Adds a task that runs when a snapshot for the server's own files has been written. */
  public void onSave(Runnable task) {
    afterSave.add(task);
  }

  /**
   * Returns the current replication offset, or {@link Replication#NONE} if replication is not in
   * use.
   */
  Replication replicationOffset() {
    return replicationOffset.get();
  }

  /** Whether a snapshot is being made for the server's own files. */
  public boolean isBusy() {
    return busy.get() && !ending;
  }

  /** How many keys the current snapshot has processed; 0 without one. */
  public long keysTaken() {
    Snapshot snapshot = running;
    return snapshot == null ? 0 : snapshot.taken();
  }

  /** How many keys the current snapshot will have; 0 without one. */
  public long keysToTake() {
    Snapshot snapshot = running;
    return snapshot == null ? 0 : snapshot.size();
  }

  /**
   * Returns the copy-on-write bytes of the running snapshot, or 0 if there is none; see {@link
   * Snapshot#bytesBeforeChanges}.
   */
  public long bytesBeforeChanges() {
    Snapshot snapshot = running;
    return snapshot == null ? 0 : snapshot.bytesBeforeChanges();
  }

  /** Whether a snapshot for other servers is being written. */
  public boolean isCopying() {
    return copies.availablePermits() < Keyspace.SNAPSHOTS_MAX - 1;
  }

  /**
   * Returns a condition that stays true until all snapshots that now exist for other servers have
   * been deleted.
   */
  BooleanSupplier currentCopies() {
    List<Object> tokens = List.copyOf(copyFiles.keySet());
    return () -> tokens.stream().anyMatch(copyFiles::containsKey);
  }

  /**
   * Returns whether a file holds a snapshot that is still in use for a transfer to another server.
   */
  boolean isOfCopy(Path file) {
    return copyFiles.containsValue(file);
  }

  /** Tries to acquire the permit to make a snapshot. Returns false if another thread holds it. */
  boolean acquire() {
    while (!busy.compareAndSet(false, true)) {
      if (!ending) {
        return false;
      }
      LockSupport.parkNanos(WAIT_NANOS / 100);
    }
    return true;
  }

  /**
   * Acquires the permit to make a snapshot, waiting while another thread has it.
   *
   * @return false when the caller holds locks that the other thread may need
   */
  boolean await() {
    return await(() -> context.keyspace().shard(0).isHeld());
  }

  /**
   * Waits for the snapshot permit and acquires it. Returns false if {@code givesUp} becomes true
   * first.
   */
  boolean await(BooleanSupplier givesUp) {
    while (!acquire()) {
      if (givesUp.getAsBoolean()) {
        return false;
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
    return true;
  }

  /**
   * Marks the snapshot permit as about to be released. Called before the snapshot's end is
   * reported, so that a caller who reacts to the report can acquire the permit.
   */
  void ending() {
    ending = true;
  }

  /** Releases the permit to make a snapshot. */
  void release() {
    running = null;
    busy.set(false);
    ending = false;
  }

  /** How many background snapshots have been made, for each of which Redis would have forked. */
  public long begunInBackground() {
    return begunInBackground.get();
  }

  /** Finishes a snapshot on a new thread, which then releases the snapshot permit. */
  void finishInBackground(String name, Runnable task) {
    begunInBackground.incrementAndGet();
    Thread thread =
        new Thread(
            () -> {
              try {
                task.run();
              } finally {
                background = null;
                release();
              }
            },
            name);
    thread.setDaemon(true);
    background = thread;
    thread.start();
  }

  private Usage usage() {
    return new Usage(settings.get(MAXMEMORY_POLICY), context.clock().millis());
  }

  /** Begins a snapshot for the server's own files; {@link #write} must follow. */
  Snapshot begin(Runnable atMoment) {
    Snapshot snapshot = newSnapshot(null, Snapshot.Purpose.FILE, atMoment);
    if (settings.get(TIER_SKIP_DAMAGED)) {
      snapshot.skipDamage();
    }
    running = snapshot;
    return snapshot;
  }

  /** As {@link #begin}, for the base of the append log. It never has half of a script's writes. */
  Snapshot beginLogBase(Runnable atMoment) {
    Snapshot snapshot = begin(atMoment);
    if (context.journal().isIncomplete()) {
      snapshot.abort();
    }
    return snapshot;
  }

  private Snapshot newSnapshot(
      @Nullable BitSet slots, Snapshot.Purpose purpose, Runnable atMoment) {
    Replication[] at = {Replication.NONE};
    List<byte[]> libraries = new ArrayList<>();
    Snapshot snapshot =
        Snapshot.begin(
            context.keyspace(),
            settings.get(RDBCOMPRESSION),
            usage(),
            slots,
            purpose,
            () -> {
              atMoment.run();
              at[0] = replicationOffset.get();
              libraries.addAll(functions.codes());
            });
    assert snapshot != null : "more snapshots than permits";
    snapshot.setReplicationOffset(at[0]);
    snapshot.setFunctions(libraries);
    snapshot.yieldTo(this::keyAccesses);
    snapshot.delayKeys(() -> settings.get(RDB_KEY_SAVE_DELAY));
    return snapshot;
  }

  private long keyAccesses() {
    return context
        .telemetry()
        .counters()
        .sinceStart(of -> of.keyspaceHits + of.keyspaceMisses + of.dirty);
  }

  /**
   * Supplies each key's idle time or access frequency for an RDB snapshot, depending on the
   * eviction policy.
   */
  private final class Usage implements Snapshot.Usage {
    private final Stores stores = context.keyspace().stores();
    private final MaxmemoryPolicy policy;
    private final long now;

    Usage(MaxmemoryPolicy policy, long now) {
      this.policy = policy;
      this.now = now;
    }

    @Override
    public long idleSeconds(int database, Entry entry) {
      EvictionPolicy of = stores.policy(database);
      return policy.lru() || of != stores.serverPolicy() ? of.idleSeconds(entry.access(), now) : -1;
    }

    @Override
    public int frequency(int database, Entry entry) {
      return stores.policy(database).frequency(entry.access(), now);
    }
  }

  /** Writes a snapshot to a file, replacing it, and syncs it; on failure the file is deleted. */
  void write(Snapshot snapshot, Path to, boolean isLogBase) throws IOException {
    boolean begun = false;
    boolean worked = false;
    try {
      disk.delete(to);
      try (Disk.Output output = disk.create(to)) {
        begun = true;
        write(snapshot, output, isLogBase, nothing -> {});
      }
      afterSave.forEach(Runnable::run);
      worked = true;
    } finally {
      if (!begun) {
        snapshot.drop();
      }
      if (!worked) {
        deleteQuietly(to);
      }
    }
  }

  /** Gives a complete file its final name. */
  interface Installation {
    void run() throws IOException;
  }

  /**
   * Writes and installs the RDB file of a server that has just been flushed. This needs no permit.
   * The file has no replication offset: the flush is not in the replication stream yet, so a
   * replica at the current offset still has the old keys.
   */
  void writeEmpty(Path temporary, Installation installation) throws IOException {
    Object token = new Object();
    copyFiles.put(token, temporary);
    try {
      disk.delete(temporary);
      try (Disk.Output output = disk.create(temporary)) {
        RdbFileWriter writer =
            begin(output, RdbWriter.VERSION, false, Replication.NONE, functions.codes());
        for (StoreDefinition store : context.keyspace().stores().definitions()) {
          writer.writeAuxField(RdbFileWriter.STORE_FIELD, store.text());
        }
        writer.finish();
        writer.sync();
      }
      installation.run();
    } finally {
      deleteQuietly(temporary);
      copyFiles.remove(token);
    }
  }

  /** A server that receives a snapshot of the dataset, such as a replica in a full sync. */
  public interface Receiver {
    Session session();

    Snapshot.Purpose purpose();

    /** Returns whether the receiver wants keys in its snapshot, rather than only functions. */
    boolean wantsKeys();

    /**
     * Returns whether the receiver wants the additional data that {@link #writeRest} writes after
     * the keys.
     */
    boolean wantsRest();

    void writeRest(RdbFileWriter to) throws IOException;

    /** Called when a snapshot that was started for this receiver is written, or has failed. */
    void ended();

    /**
     * Returns whether the receiver accepts an RDB transfer of unknown length, terminated by an EOF
     * marker.
     */
    boolean findsEnd();

    /**
     * Called at the instant when a snapshot is taken for this receiver, while all writes are
     * blocked.
     */
    void atMoment();

    /**
     * Returns whether this receiver can share a snapshot that was started for another receiver.
     *
     * @param isWhole whether that snapshot is completely written, and so may be old
     */
    boolean accepts(Replication earlier, boolean isWhole);

    /** Called with the replication offset of the snapshot that this receiver will get. */
    void begun(Replication at);

    /** Called just before the snapshot is sent to the receiver. */
    void sending();
  }

  /**
   * Sends an RDB snapshot to another server while it is written. Servers that ask at nearly the
   * same time share one. Waits while too many snapshots are being made, and while the client does
   * not read.
   *
   * @return the size of the file in bytes
   * @throws IOException when the file could not be written or the client has disconnected; the
   *     caller must close the connection, since part of the file may have been sent
   */
  public long send(Receiver to) throws IOException {
    try (FullSyncSnapshot.Reader copy = copyFor(to)) {
      to.begun(copy.replicationOffset());
      long timeoutNanos = TimeUnit.SECONDS.toNanos(settings.get(REPL_TIMEOUT));
      return copy.sendTo(to.session(), to::sending, timeoutNanos);
    }
  }

  /** Reads an RDB file. */
  public interface Reader {
    void read(RdbToCommands.Source rdb) throws IOException;
  }

  /**
   * Passes a snapshot of the keys of the given slots to a reader. The snapshot is spooled to a
   * file, so that a slow reader does not block clients.
   *
   * @param atMoment runs at the instant of the snapshot, while all writes are blocked
   * @param isAborted polled repeatedly; true makes this method fail
   */
  public void readSlots(BitSet slots, Runnable atMoment, Reader reader, BooleanSupplier isAborted)
      throws IOException {
    acquireCopy(isAborted);
    Path file = settings.resolve("temp-slots-" + runId + "-" + slots.nextSetBit(0) + ".rdb");
    Object token = new Object();
    copyFiles.put(token, file);
    try {
      writeKeys(newSnapshot(slots, Snapshot.Purpose.TRANSFER, atMoment), file);
      reader.read(() -> disk.open(file));
    } finally {
      deleteQuietly(file);
      copyFiles.remove(token);
      copies.release();
    }
  }

  private void acquireCopy(BooleanSupplier isAborted) throws IOException {
    while (!copies.tryAcquire()) {
      LockSupport.parkNanos(WAIT_NANOS);
      if (isAborted.getAsBoolean() || context.keyspace().shard(0).isHeld()) {
        throw new IOException("aborted");
      }
    }
  }

  /**
   * Writes and syncs an RDB file other than the server's regular one, and returns its key count.
   *
   * @param slots the slots whose keys are saved, or null for all
   */
  long writeCopy(
      @Nullable BitSet slots, RdbFileWriter.Part rest, Path to, BooleanSupplier isAborted)
      throws IOException {
    acquireCopy(isAborted);
    Object token = new Object();
    copyFiles.put(token, to);
    try {
      disk.delete(to);
      try (Disk.Output output = disk.create(to)) {
        Snapshot snapshot = newSnapshot(slots, Snapshot.Purpose.FILE, () -> {});
        // This file must not be used as the basis of a partial resync.
        snapshot.setReplicationOffset(Replication.NONE);
        snapshot.delayKeys(
            () -> {
              if (isAborted.getAsBoolean()) {
                snapshot.abort();
              }
              return 0;
            });
        write(snapshot, output, false, rest);
        return snapshot.size();
      }
    } finally {
      copyFiles.remove(token);
      copies.release();
    }
  }

  /** Writes an RDB snapshot for a checkpoint. It includes the stores that are not persisted. */
  public void writeCheckpoint(Disk.Output to, Runnable atMoment, RdbFileWriter.Part rest)
      throws IOException {
    acquireCopy(() -> false);
    try {
      write(newSnapshot(null, Snapshot.Purpose.TRANSFER, atMoment), to, false, rest);
    } finally {
      copies.release();
    }
  }

  /** Writes a snapshot to a short-lived file, omitting auxiliary fields, functions and fsync. */
  private void writeKeys(Snapshot snapshot, Path to) throws IOException {
    boolean begun = false;
    try {
      disk.delete(to);
      try (Disk.Output output = disk.create(to)) {
        RdbFileWriter writer = new RdbFileWriter(output, false);
        writer.head(snapshot.version());
        begun = true;
        snapshot.write(writer);
        writer.finish();
      }
    } finally {
      // If writing never began, drop the snapshot explicitly: it must still scan the keyspace to
      // mark its keys as visited.
      if (!begun) {
        snapshot.drop();
      }
    }
  }

  private FullSyncSnapshot.Reader copyFor(Receiver to) throws IOException {
    while (true) {
      synchronized (copies) {
        FullSyncSnapshot current = shared.get(to.purpose());
        if (current != null && to.wantsKeys() && to.wantsRest() == current.hasRest()) {
          FullSyncSnapshot.Reader reader = current.join(to.findsEnd());
          if (reader != null) {
            if (to.accepts(current.replicationOffset(), current.isWhole())) {
              return reader;
            }
            reader.close();
          }
        }
        if (copies.tryAcquire()) {
          return beginCopy(to);
        }
      }
      FullSyncSnapshot.awaitMore(to.session());
    }
  }

  /**
   * Starts writing a full sync snapshot on a new thread, which releases the {@link #copies} permit
   * when done.
   */
  private FullSyncSnapshot.Reader beginCopy(Receiver to) throws IOException {
    long id = to.session().id();
    Path path = settings.resolve("temp-sync-" + runId + "-" + id + ".rdb");
    Object token = new Object();
    copyFiles.put(token, path);
    boolean isBegun = false;
    try {
      FullSyncSnapshot copy =
          new FullSyncSnapshot(
              disk,
              context.clock(),
              path,
              newMark(),
              to.wantsRest(),
              () -> copyFiles.remove(token));
      FullSyncSnapshot.Reader reader = copy.open(to.findsEnd());
      Snapshot snapshot = to.wantsKeys() ? newSnapshot(null, to.purpose(), to::atMoment) : null;
      if (snapshot != null) {
        copy.begin(snapshot.replicationOffset(), snapshot::abort);
        snapshot.delayKeys(
            () -> {
              copy.awaitReaders();
              return settings.get(RDB_KEY_SAVE_DELAY);
            });
        shared.put(to.purpose(), copy);
      }
      Thread thread = new Thread(() -> write(snapshot, copy, to), "hydrion-copy-" + id);
      thread.setDaemon(true);
      thread.start();
      isBegun = true;
      return reader;
    } catch (IOException e) {
      to.session().output().send(Bytes.of("-ERR BGSAVE failed, replication can't continue\r\n"));
      throw e;
    } finally {
      if (!isBegun) {
        to.ended();
        copyFiles.remove(token);
        copies.release();
      }
    }
  }

  private String newMark() {
    StringBuilder mark = new StringBuilder(MARK_LENGTH);
    while (mark.length() < MARK_LENGTH) {
      mark.append(Character.forDigit(context.random().nextInt(16), 16));
    }
    return mark.toString();
  }

  /**
   * Writes the RDB file for a full sync.
   *
   * @param snapshot the keys to write, or null to write only functions
   */
  private void write(@Nullable Snapshot snapshot, FullSyncSnapshot copy, Receiver to) {
    IOException failure = null;
    try (Disk.Output output = copy.output()) {
      write(snapshot, output, false, copy.hasRest() ? to::writeRest : nothing -> {});
    } catch (IOException e) {
      failure = e;
    } catch (RuntimeException | Error e) {
      LOG.error("A snapshot for a full sync has failed", e);
      failure = new IOException(e);
    }
    to.ended();
    copy.end(failure);
    copies.release();
  }

  /** Writes a snapshot as an RDB file, or only the functions when there is none. */
  private void write(
      @Nullable Snapshot snapshot, Disk.Output output, boolean isLogBase, RdbFileWriter.Part rest)
      throws IOException {
    boolean begun = false;
    try {
      int version = snapshot == null ? RdbWriter.VERSION : snapshot.version();
      Replication at = snapshot == null ? Replication.NONE : snapshot.replicationOffset();
      RdbFileWriter writer =
          begin(
              output,
              version,
              isLogBase,
              at,
              snapshot == null ? functions.codes() : snapshot.functions());
      if (snapshot != null) {
        for (StoreDefinition store : snapshot.stores()) {
          writer.writeAuxField(RdbFileWriter.STORE_FIELD, store.text());
        }
        for (CatalogEntry entry : snapshot.catalog()) {
          writer.catalogEntry(entry);
        }
        begun = true;
        snapshot.write(writer);
      }
      rest.write(writer);
      writer.finish();
      writer.sync();
    } finally {
      // If writing never began, drop the snapshot explicitly: it must still scan the keyspace to
      // mark its keys as visited.
      if (!begun && snapshot != null) {
        snapshot.drop();
      }
    }
  }

  /**
   * Writes a snapshot as the base of an append log: as commands if aof-use-rdb-preamble is off,
   * else as {@link #write} does.
   *
   * @return whether it is an RDB file
   */
  boolean writeLogBase(Snapshot snapshot, Path to, boolean mayBeCommands) throws IOException {
    if (!mayBeCommands || settings.get(AOF_USE_RDB_PREAMBLE)) {
      write(snapshot, to, true);
      return true;
    }
    Path rdb = to.resolveSibling(to.getFileName() + ".rdb");
    write(snapshot, rdb, true);
    boolean worked = false;
    try {
      disk.delete(to);
      try (Disk.Output output = disk.create(to)) {
        RdbToCommands.convert(() -> disk.open(rdb), output, logTimestamp(), snapshot::isAborted);
        output.sync();
      }
      worked = true;
    } finally {
      deleteQuietly(rdb);
      if (!worked) {
        deleteQuietly(to);
      }
    }
    return false;
  }

  /**
   * Returns the time in seconds for an AOF timestamp annotation, or -1 if annotations are disabled.
   */
  private long logTimestamp() {
    return settings.get(AOF_TIMESTAMP_ENABLED) ? context.clock().millis() / 1000 : -1;
  }

  /** Writes the base of the append log of a server without keys. */
  SnapshotWriter emptyLogBase() {
    boolean isRdb = settings.get(AOF_USE_RDB_PREAMBLE);
    return new SnapshotWriter() {
      @Override
      public void write(Disk.Output output) throws IOException {
        if (isRdb) {
          begin(output, RdbWriter.VERSION, true, Replication.NONE, functions.codes()).finish();
        } else {
          RdbToCommands.writeEmpty(output, logTimestamp(), functions.codes());
        }
      }

      @Override
      public boolean isRdb() {
        return isRdb;
      }
    };
  }

  private RdbFileWriter begin(
      Disk.Output output,
      int version,
      boolean isLogBase,
      Replication replicationOffset,
      List<byte[]> libraries)
      throws IOException {
    RdbFileWriter writer = new RdbFileWriter(output, settings.get(RDBCHECKSUM));
    if (settings.get(isLogBase ? AOF_REWRITE_INCREMENTAL_FSYNC : RDB_SAVE_INCREMENTAL_FSYNC)) {
      writer.syncIncrementally();
    }
    writer.head(version);
    writer.writeAuxFields(
        Version.REDIS,
        context.clock().millis() / 1000,
        usedMemory.getAsLong(),
        replicationOffset,
        isLogBase);
    for (byte[] function : libraries) {
      writer.function(function);
    }
    return writer;
  }

  void deleteQuietly(Path file) {
    try {
      disk.delete(file);
    } catch (IOException e) {
      LOG.warn("Cannot delete {}: {}", file, e.toString());
    }
  }

  /** Makes the current snapshot fail, if there is one. */
  public void abort() {
    Snapshot snapshot = running;
    if (snapshot != null) {
      snapshot.abort();
    }
  }

  /** Makes the current background snapshot fail, if there is one, and waits for its end. */
  void stopBackground() {
    Thread thread = background;
    if (thread != null) {
      abort();
      try {
        thread.join(CLOSE_MILLIS_MAX);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
