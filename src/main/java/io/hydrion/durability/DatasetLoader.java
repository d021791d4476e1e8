package io.hydrion.durability;

import static io.hydrion.config.Directives.LOADING_PROCESS_EVENTS_INTERVAL_BYTES;
import static io.hydrion.config.Directives.RDBCHECKSUM;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.log.ReplicationOffsetMarker;
import io.hydrion.persistence.rdb.KeyspaceLoader;
import io.hydrion.persistence.rdb.RdbFileReader;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.script.Functions;
import io.hydrion.script.Functions.Policy;
import io.hydrion.script.InvalidScriptException;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Coordinates loading the dataset and tracks the progress. During the load at startup, most
 * commands are refused. During later loads, the loading thread holds all shard locks, and clients
 * wait. Thread-safe.
 */
public final class DatasetLoader {
  private static final Logger LOG = LoggerFactory.getLogger(DatasetLoader.class);
  private static final long REPORTED_BYTES_MIN = 1L << 30;

  private final ServerContext context;
  private final Functions functions;
  private volatile boolean running;
  private volatile long beganSeconds;
  private volatile long total;
  private volatile long done;
  private long reported;
  private volatile long keysLoaded;
  private volatile long keysExpired;
  private volatile Runnable onBegin = () -> {};
  private volatile boolean isStopped;
  private volatile boolean isCopying;
  private volatile @Nullable ReplicationOffsetMarker replicationOffset;
  private volatile Map<String, Long> earlierOffsets = Map.of();
  private volatile @Nullable KeyspaceLoader loader;

  /**
   * @param functions receives the function libraries of each loaded file
   */
  public DatasetLoader(ServerContext context, Functions functions) {
    this.functions = functions;
    this.context = context;
  }

  private long seconds() {
    return context.clock().millis() / 1000;
  }

  /** Enters the LOADING state, in which commands are refused until {@link #end} is called. */
  public void begin() {
    running = true;
    context.flags().restrict(ServerFlags.LOADING, true);
    context.budget().setLoading(true);
    context.flags().restrict(ServerFlags.KEEPS_EXPIRED, true);
  }

  /** Resets the progress counters for a load of {@code totalBytes} bytes. */
  void begin(long totalBytes) {
    beganSeconds = seconds();
    total = totalBytes;
    done = 0;
    reported = 0;
    keysLoaded = 0;
    keysExpired = 0;
    onBegin.run();
  }

  /** Sets the task to run whenever loading of the dataset begins. */
  public void onBegin(Runnable task) {
    onBegin = task;
  }

  /** Reports how many bytes have been read. */
  void progress(long read, long of) {
    total = of;
    progress(read);
  }

  private void progress(long read) {
    if (isStopped) {
      throw new UncheckedIOException(new InterruptedIOException("the server is shutting down"));
    }
    done = read;
    if (read - reported >= Math.max(REPORTED_BYTES_MIN, total / 10)) {
      reported = read;
      LOG.info("Loaded {} of {} bytes", read, total);
    }
  }

  /** Makes the current loading fail soon, for shutdown. */
  public void stop() {
    isStopped = true;
  }

  /**
   * Leaves the LOADING state.
   *
   * @param before runs after key expiry is re-enabled and before commands are accepted
   */
  public void end(Runnable before) {
    running = false;
    context.flags().restrict(ServerFlags.KEEPS_EXPIRED, false);
    before.run();
    context.budget().setLoading(false);
    context.flags().restrict(ServerFlags.LOADING, false);
  }

  private interface PartitionTask {
    void run(int shard, int database, Partition partition);
  }

  private void forEachPartition(PartitionTask task) {
    Keyspace keyspace = context.keyspace();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      shard.lock();
      try {
        for (int database = 0; database < keyspace.databases(); database++) {
          Partition partition = shard.partition(database);
          if (partition != null) {
            task.run(i, database, partition);
          }
        }
      } finally {
        shard.unlock();
      }
    }
  }

  /**
   * Adds to the keyspace the keys of disk stores whose existing files were reopened instead of
   * being reloaded.
   */
  public void adoptReopened() {
    context.keyspace().stores().adoptReopened(() -> signal(true));
  }

  /**
   * Notifies the key listeners that all keys have been loaded or, if {@code haveCome} is false, are
   * about to be removed.
   */
  private void signal(boolean haveCome) {
    KeyListeners listeners = context.keyListeners();
    ChangeOrigin origin = new ChangeOrigin.Loader(context.clock().millis());
    forEachPartition(
        (shard, database, keys) ->
            listeners.partitionReplaced(
                shard, database, haveCome ? null : keys, haveCome ? keys : null, origin));
    listeners.keysReplaced(KeyListener.Replacement.LOAD, origin);
  }

  /**
   * Creates a loader for an RDB file.
   *
   * @param keepsExpired whether expired keys are loaded too, because commands may follow
   * @param replaces whether a key may replace an existing one; otherwise that is an error
   */
  KeyspaceLoader newLoader(boolean keepsExpired, boolean replaces) {
    long now = context.clock().millis();
    KeyspaceLoader made =
        new KeyspaceLoader(
            context.keyspace(),
            context.settings(),
            keepsExpired ? Long.MIN_VALUE : now,
            now,
            this::progress,
            context.keyspace().shard(0).isHeld(),
            replaces);
    loader = made;
    return made;
  }

  /**
   * Creates a reader for an RDB file, which reports its progress as often as the settings demand.
   */
  RdbFileReader newReader(Disk.Input file) {
    long step = context.settings().get(LOADING_PROCESS_EVENTS_INTERVAL_BYTES);
    return new RdbFileReader(
        file, context.settings().get(RDBCHECKSUM), (int) Math.min(step, RdbFileReader.WINDOW_MAX));
  }

  /** Removes all keys and functions before another dataset is loaded. */
  void clear() {
    signal(false);
    context.keyspace().clear();
    functions.flush();
  }

  /**
   * Completes loading an RDB file: installs its functions, catalog entries and replication offset,
   * and records the key counts.
   *
   * @param replaces whether its functions may replace existing ones; otherwise a conflict is an
   *     error
   * @throws RdbFormatException if its functions are invalid
   */
  void loaded(KeyspaceLoader by, boolean replaces) {
    finish(by);
    restore(by, replaces ? Policy.REPLACE : Policy.APPEND);
    Catalog catalog = context.keyspace().catalog();
    catalog.replace(Stream.concat(catalog.entries().stream(), by.catalog().stream()).toList());
    signal(true);
    Replication place = by.place();
    replicationOffset =
        place.id().isEmpty()
            ? null
            : new ReplicationOffsetMarker(place.id(), place.offset(), place.database(), 0);
  }

  private void restore(KeyspaceLoader by, Policy policy) {
    try {
      functions.restore(by.functions(), policy);
    } catch (InvalidScriptException e) {
      throw new RdbFormatException("Failed loading functions: " + e.getMessage());
    }
  }

  private void finish(KeyspaceLoader by) {
    by.finish();
    loader = null;
    keysLoaded = by.loaded();
    keysExpired = by.expired();
    LOG.info(
        "Done loading RDB, keys loaded: {}, keys expired: {}, empty keys skipped: {}.",
        keysLoaded,
        keysExpired,
        by.skipped());
  }

  /**
   * Loads another server's RDB snapshot while the current dataset is still served. The caller must
   * then swap the loaded dataset in or drop it.
   *
   * @param total the size in bytes, or 0 if unknown
   * @param notes receives the snapshot's auxiliary fields as names and values
   * @throws IOException if the snapshot is unreadable or damaged
   */
  public Copy loadInBackground(Disk.Input in, long total, BiConsumer<RdbString, RdbString> notes)
      throws IOException {
    begin(total);
    isCopying = true;
    try (KeyspaceLoader by = newLoader(true, false)) {
      by.loadInBackground(notes);
      RdbFileReader reader = newReader(in);
      reader.read(by);
      finish(by);
      return new Copy(by, reader.rest());
    } catch (RdbFormatException | NoMemoryException | TierException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      isCopying = false;
      loader = null;
    }
  }

  /** Another server's dataset, loaded in the background alongside the current one. */
  public final class Copy {
    private final KeyspaceLoader by;
    private final Disk.Input rest;

    private Copy(KeyspaceLoader by, Disk.Input rest) {
      this.by = by;
      this.rest = rest;
    }

    /**
     * Returns the database that was selected in the replication stream when the snapshot was taken.
     */
    public int database() {
      return Math.max(0, by.place().database());
    }

    /** Returns the input that follows the RDB snapshot. */
    public Disk.Input rest() {
      return rest;
    }

    /**
     * Returns whether this server has a function library that is missing or different in the
     * received snapshot.
     */
    public boolean lacksFunctions() {
      Set<ByteBuffer> theirs =
          by.functions().stream().map(ByteBuffer::wrap).collect(Collectors.toSet());
      return !functions.isShared()
          && !functions.codes().stream().map(ByteBuffer::wrap).allMatch(theirs::contains);
    }

    /**
     * Replaces all functions and catalog entries with those of the received snapshot. No command
     * may run meanwhile.
     *
     * @throws RdbFormatException if the new ones are invalid; the old ones then remain
     */
    public void replaceDefinitions() {
      restore(by, Policy.FLUSH);
      context.keyspace().catalog().replace(by.catalog());
    }
  }

  /** The replication offset at which the loaded files end; null if it is unknown. */
  public @Nullable ReplicationOffsetMarker replicationOffset() {
    return replicationOffset;
  }

  /** The offsets that the loaded append log has passed, by replication ID, oldest first. */
  public Map<String, Long> earlierOffsets() {
    return earlierOffsets;
  }

  /** Updates the loaded replication offset after replaying changes that follow the RDB snapshot. */
  void setReplicationOffsets(@Nullable ReplicationOffsetMarker last, Map<String, Long> earlier) {
    replicationOffset = last;
    earlierOffsets = earlier;
  }

  /** Whether another server's keys are being loaded while this one's are served. */
  public boolean isCopying() {
    return isCopying;
  }

  /** Whether most commands are refused because the dataset is being loaded. */
  public boolean isRunning() {
    return running;
  }

  /** How many bytes have been loaded. */
  public long loadedBytes() {
    return done;
  }

  /** How many bytes there are to load. */
  public long totalBytes() {
    return total;
  }

  /**
   * Returns the memory usage of the server that wrote the RDB file being loaded; see {@link
   * KeyspaceLoader#writerMemory}.
   */
  public long writerMemory() {
    KeyspaceLoader current = loader;
    return current == null ? 0 : current.writerMemory();
  }

  /** When loading began, in s since the epoch. */
  public long beganSeconds() {
    return beganSeconds;
  }

  /** The estimated remaining time in seconds; 1 until it is known. */
  public long secondsLeft() {
    long took = seconds() - beganSeconds;
    return took <= 0 || done == 0 ? 1 : took * (total - done) / done;
  }

  /** How many keys the last loaded RDB file had. */
  public long keysLoaded() {
    return keysLoaded;
  }

  /** How many expired keys the last loaded RDB file had. */
  public long keysExpired() {
    return keysExpired;
  }

  /** Whether this server has any functions. */
  public boolean hasFunctions() {
    return functions.count() > 0;
  }

  /** Returns the function libraries, which are saved in every snapshot. */
  Functions functions() {
    return functions;
  }
}
