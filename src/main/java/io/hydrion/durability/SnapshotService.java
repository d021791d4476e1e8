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
import io.hydrion.protocol.RespWriter;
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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Makes snapshots of all keys. Only one at a time, by the holder of the right that {@link #acquire}
 * gives, goes into the RDB file or the append log; copies for other servers are made in parallel.
 * Thread-safe; there is no lock, since some callers hold those of all shards.
 */
public final class SnapshotService {
  private static final Logger LOG = LogManager.getLogger(SnapshotService.class);

  private static final long CLOSE_MILLIS_MAX = 10_000;
  private static final long WAIT_NANOS = 1_000_000;

  /** How many characters follow a copy of unknown length. */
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
   * Limits concurrent copies for other servers; the snapshot for the server's own files comes on
   * top. Its monitor guards the choice of a copy.
   */
  private final Semaphore copies = new Semaphore(Keyspace.SNAPSHOTS_MAX - 1);

  /** The files of the copies that exist, named or not, each by a token of its own. */
  private final Map<Object, Path> copyFiles = new ConcurrentHashMap<>();

  /** The latest copy for each kind of other server, which may be gone. */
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
   * Sets what tells the current replication offset, which every file contains. It is called while
   * nothing can change.
   */
  public void setReplicationOffset(Supplier<Replication> value) {
    replicationOffset = value;
  }

  /** Adds a task that runs when a snapshot for the server's own files has been written. */
  public void onSave(Runnable task) {
    afterSave.add(task);
  }

  /** The current replication offset; none if nobody follows it. */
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

  /** See {@link Snapshot#bytesBeforeChanges}, of the current snapshot. */
  public long bytesBeforeChanges() {
    Snapshot snapshot = running;
    return snapshot == null ? 0 : snapshot.bytesBeforeChanges();
  }

  /** Whether a snapshot for other servers is being written. */
  public boolean isCopying() {
    return copies.availablePermits() < Keyspace.SNAPSHOTS_MAX - 1;
  }

  /** Tells whether any of the copies for other servers that exist at this moment still does. */
  BooleanSupplier currentCopies() {
    List<Object> tokens = List.copyOf(copyFiles.keySet());
    return () -> tokens.stream().anyMatch(copyFiles::containsKey);
  }

  /** Whether a file belongs to a copy for other servers that still exists. */
  boolean isOfCopy(Path file) {
    return copyFiles.containsValue(file);
  }

  /** Acquires the right to make a snapshot; false when another thread has it. */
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
   * Acquires the right to make a snapshot, waiting while another thread has it.
   *
   * @return false when the caller holds locks that the other thread may need
   */
  boolean await() {
    return await(() -> context.keyspace().shard(0).isHeld());
  }

  /** Waits for the right, and takes it; false when the caller has given up. */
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
   * Releases the right before the end of the snapshot is reported, so that a caller who reacts to
   * the report can acquire it.
   */
  void ending() {
    ending = true;
  }

  /** Releases the right. */
  void release() {
    running = null;
    busy.set(false);
    ending = false;
  }

  /** How many background snapshots have been made, for each of which Redis would have forked. */
  public long begunInBackground() {
    return begunInBackground.get();
  }

  /** Runs the rest of a snapshot in a thread of its own, which then releases the right. */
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
    assert snapshot != null : "more snapshots than there are rights to";
    snapshot.setReplicationOffset(at[0]);
    snapshot.setFunctions(libraries);
    snapshot.delayKeys(() -> settings.get(RDB_KEY_SAVE_DELAY));
    return snapshot;
  }

  /** Idle times or frequencies of keys, whichever the eviction policy uses. */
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

  /** A server that wants a copy of all keys. */
  public interface Taker {
    Session session();

    Snapshot.Purpose purpose();

    /** Whether there are not only functions in it. */
    boolean wantsKeys();

    /** Whether its copy also has what {@link #writeRest} writes behind the keys. */
    boolean wantsRest();

    void writeRest(RdbFileWriter to) throws IOException;

    /** Whether it takes a copy whose length is not known yet. */
    boolean findsEnd();

    /** Runs at the moment of a snapshot for this server, while nothing can change. */
    void atMoment();

    /**
     * Whether the server can do with a snapshot that another one has asked for.
     *
     * @param isWhole whether all of it has been written: it may be old
     */
    boolean accepts(Replication earlier, boolean isWhole);

    /** Called with the place of its copy in the replication stream. */
    void begun(Replication at);

    /** Called before the copy is sent. */
    void sending();
  }

  /**
   * Sends a database file to another server while it is written. Several that ask at nearly the
   * same time share one. Waits while too many copies are being made, and while the client does not
   * read.
   *
   * @return the size of the file in bytes
   * @throws IOException when the file could not be written or the client has disconnected; the
   *     caller must close the connection, since part of the file may have been sent
   */
  public long send(Taker to) throws IOException {
    try (FullSyncSnapshot.Reader copy = copyFor(to)) {
      to.begun(copy.replicationOffset());
      long timeoutNanos = TimeUnit.SECONDS.toNanos(settings.get(REPL_TIMEOUT));
      return copy.sendTo(to.session(), to::sending, timeoutNanos);
    }
  }

  /**
   * Writes commands that create the keys of some slots as they are at this moment. They wait in a
   * file, so that clients need not wait for whoever takes them.
   *
   * @param atMoment runs at the moment of the snapshot, while nothing can change
   * @param isAborted checked repeatedly; if true, this fails
   */
  public void writeSlots(BitSet slots, Runnable atMoment, Disk.Output to, BooleanSupplier isAborted)
      throws IOException {
    acquireCopy(isAborted);
    Path file = settings.resolve("temp-slots-" + runId + "-" + slots.nextSetBit(0) + ".rdb");
    Object token = new Object();
    copyFiles.put(token, file);
    try {
      writeKeys(newSnapshot(slots, Snapshot.Purpose.TRANSFER, atMoment), file);
      try (Disk.Input input = disk.open(file)) {
        RdbToCommands.convert(input, to, -1, isAborted);
      }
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
   * Writes and syncs an RDB file beside the server's own, and returns how many keys it has.
   *
   * @param slots whose keys it gets; null: all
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
        snapshot.setReplicationOffset(Replication.NONE); // nobody may continue from it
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

  /** Writes commands that load the function libraries, in place of those with the same names. */
  public void writeFunctions(Disk.Output to) throws IOException {
    for (byte[] code : functions.codes()) {
      RespWriter command = new RespWriter();
      command.array(4);
      command.bulk("FUNCTION");
      command.bulk("LOAD");
      command.bulk("REPLACE");
      command.bulk(code);
      to.write(command.bytes(), 0, command.length());
    }
  }

  /**
   * Writes a snapshot to a file that is needed for a moment: without auxiliary fields, functions,
   * syncs.
   */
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
      if (!begun) { // records must still be marked as taken
        snapshot.drop();
      }
    }
  }

  private FullSyncSnapshot.Reader copyFor(Taker to) throws IOException {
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

  /** Begins to write a copy in a thread of its own, which gives the right to do so back. */
  private FullSyncSnapshot.Reader beginCopy(Taker to) throws IOException {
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
      Thread thread = new Thread(() -> write(snapshot, copy, to::writeRest), "hydrion-copy-" + id);
      thread.setDaemon(true);
      thread.start();
      isBegun = true;
      return reader;
    } catch (IOException e) {
      to.session().output().send(Bytes.of("-ERR BGSAVE failed, replication can't continue\r\n"));
      throw e;
    } finally {
      if (!isBegun) {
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
   * @param snapshot null: only functions are wanted
   */
  private void write(@Nullable Snapshot snapshot, FullSyncSnapshot copy, RdbFileWriter.Part rest) {
    IOException failure = null;
    try (Disk.Output output = copy.output()) {
      write(snapshot, output, false, copy.hasRest() ? rest : nothing -> {});
    } catch (IOException e) {
      failure = e;
    } catch (RuntimeException | Error e) {
      LOG.error("A copy for other servers has failed", e);
      failure = new IOException(e);
    }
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
      if (!begun && snapshot != null) { // records must still be marked as taken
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
      try (Disk.Input input = disk.open(rdb);
          Disk.Output output = disk.create(to)) {
        RdbToCommands.convert(input, output, logTimestamp(), snapshot::isAborted);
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

  /** The timestamp to write before commands; -1: none. */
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
