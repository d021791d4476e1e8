package io.hydrion.durability;

import static io.hydrion.config.Directives.LOADING_PROCESS_EVENTS_INTERVAL_BYTES;
import static io.hydrion.config.Directives.RDBCHECKSUM;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.NoMemoryException;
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
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The progress of loading. At startup most commands are refused meanwhile; later the loading thread
 * holds the locks of all shards, and clients wait. Thread-safe.
 */
public final class DatasetLoader {
  private static final Logger LOG = LogManager.getLogger(DatasetLoader.class);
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
  private volatile Replication replicationOffset = Replication.NONE;
  private volatile @Nullable KeyspaceLoader loader;

  /**
   * @param functions get those of each file that is loaded
   */
  public DatasetLoader(ServerContext context, Functions functions) {
    this.functions = functions;
    this.context = context;
  }

  private long seconds() {
    return context.clock().millis() / 1000;
  }

  /** Refuses commands until {@link #end}. */
  public void begin() {
    running = true;
    context.flags().restrict(ServerFlags.LOADING, true);
    context.budget().setLoading(true);
    context.flags().restrict(ServerFlags.KEEPS_EXPIRED, true);
  }

  /** Begins loading this many bytes. */
  void begin(long totalBytes) {
    beganSeconds = seconds();
    total = totalBytes;
    done = 0;
    reported = 0;
    keysLoaded = 0;
    keysExpired = 0;
    onBegin.run();
  }

  /** Adds a task to run whenever loading begins. */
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
   * Lets commands run again.
   *
   * @param before runs before the first of them, when keys expire again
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

  /** Adds the keys of the stores on disk that have been opened in place. */
  public void adoptReopened() {
    context.keyspace().stores().adoptReopened(() -> signal(true));
  }

  /** Tells the listeners that all keys are about to go, or that all have come. */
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

  /** Removes all keys and functions, in whose place others will be loaded. */
  void clear() {
    signal(false);
    context.keyspace().clear();
    functions.flush();
  }

  /**
   * Takes over what a file had besides its keys, and counts these.
   *
   * @param replaces whether its functions take the place of others, which is an error else
   * @throws RdbFormatException when there is something wrong with its functions
   */
  void loaded(KeyspaceLoader by, boolean replaces) {
    finish(by);
    restore(by, replaces ? Policy.REPLACE : Policy.APPEND);
    Catalog catalog = context.keyspace().catalog();
    catalog.replace(Stream.concat(catalog.entries().stream(), by.catalog().stream()).toList());
    signal(true);
    replicationOffset = by.place();
  }

  private void restore(KeyspaceLoader by, Policy policy) {
    try {
      functions.restore(by.functions(), policy, () -> {});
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
   * Loads the keys of another server beside this one's, which are served meanwhile. What has been
   * loaded must then replace them or be dropped.
   *
   * @param total how many bytes there are; 0: not known
   * @param notes gets what the copy has besides keys and functions, as names and values
   * @throws IOException when it cannot be read, or is damaged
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

  /** Another server's keys, which have been loaded beside this one's. */
  public final class Copy {
    private final KeyspaceLoader by;
    private final Disk.Input rest;

    private Copy(KeyspaceLoader by, Disk.Input rest) {
      this.by = by;
      this.rest = rest;
    }

    /** The database that the other server's last command has used. */
    public int database() {
      return Math.max(0, by.place().database());
    }

    /** What follows the copy. */
    public Disk.Input rest() {
      return rest;
    }

    /** Whether this server has a library of functions that the copy has not, or has otherwise. */
    public boolean lacksFunctions() {
      Set<ByteBuffer> theirs =
          by.functions().stream().map(ByteBuffer::wrap).collect(Collectors.toSet());
      return !functions.codes().stream().map(ByteBuffer::wrap).allMatch(theirs::contains);
    }

    /**
     * Replaces all functions and definitions by those of the copy, while no command runs.
     *
     * @throws RdbFormatException when there is something wrong with them; the old ones stay
     */
    public void replaceDefinitions() {
      restore(by, Policy.FLUSH);
      context.keyspace().catalog().replace(by.catalog());
    }
  }

  /** The replication offset at which the loaded files end. */
  public Replication replicationOffset() {
    return replicationOffset;
  }

  /** Sets it after changes that are not in the file. */
  void setReplicationOffset(Replication value) {
    replicationOffset = value;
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

  /** See {@link KeyspaceLoader#writerMemory}, of the file being loaded. */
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

  /** The libraries of functions, which every file contains. */
  Functions functions() {
    return functions;
  }
}
