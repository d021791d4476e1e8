package io.hydrion.module.event.service;

import static io.hydrion.config.Directives.DIR;
import static io.hydrion.module.event.service.EventDirectives.EVENTS_DIRNAME;
import static io.hydrion.module.event.service.EventDirectives.EVENTS_DURABILITY;
import static io.hydrion.module.event.service.EventDirectives.EVENTS_SYNC_BYTES;
import static io.hydrion.module.event.service.EventDirectives.EVENTS_SYNC_INTERVAL;

import io.hydrion.config.Settings;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.EventStores;
import io.hydrion.module.event.store.ReadMemory;
import io.hydrion.module.event.store.StorePeers;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.module.event.store.StoreReplication;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import io.hydrion.util.time.LogThrottle;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server's event store, opened on first use, so that it costs nothing until then. Thread-safe.
 */
public final class EventService implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(EventService.class);

  /** The live subscriptions of RESP, HTTP and gRPC clients. */
  final Set<ResumableSubscription> live = ConcurrentHashMap.newKeySet();

  private final Settings settings;
  private final Clock clock;
  private final EventSubscriptions subscriptions;
  private final ReadMemory readMemory;
  private final LongSupplier recentBytesMax;
  private final LogThrottle warnings;
  private final Disk disk;
  private final EventReplication replication;

  /**
   * Guards opening and replacing the store. Not a monitor, so that a waiting virtual thread does
   * not pin its carrier.
   */
  private final ReentrantLock lock = new ReentrantLock();

  private volatile @Nullable EventStore store;
  private volatile @Nullable StorePeers peers;
  private volatile @Nullable IOException openFailure;

  /**
   * Whether damage markers were found in the directory at startup. Used until the store is opened.
   */
  private volatile boolean wasDamaged;

  private boolean isClosed;

  /** Whether a copy of the primary's store is being built or installed. */
  private boolean isCopying;

  public EventService(ModuleContext context) {
    disk = context.environment().disk().onFileSystem(); // a full sync renames directories
    settings = context.environment().settings();
    clock = context.environment().clock();
    readMemory = new ReadMemory(context.data().budget().work());
    // The limit is halved, because one index part fills in memory while another is flushed.
    recentBytesMax = () -> context.data().budget().smallShare() / 2;
    warnings = new LogThrottle(clock);
    subscriptions = new EventSubscriptions(this, context.controls().clientMemory());
    replication =
        new EventReplication(
            this, context.data().journal(), context.replication(), context.controls());
    checkDirectory();
    boolean hadEvents = exists();
    settings.onChange(
        DIR,
        now ->
            hadEvents || store != null
                ? "Changing directory: the events are in the current directory"
                : null);
  }

  /** Finds the faults that have outlasted a restart, without opening the store. */
  private void checkDirectory() {
    Path directory = directory("");
    try {
      if (Files.isDirectory(directory)) {
        wasDamaged = EventSegments.hasMarks(disk, directory);
        if (directory.toFile().getUsableSpace() < DiskHealth.PROBE_BYTES) {
          openFailure = new IOException("the disk is full");
        }
      }
    } catch (IOException e) {
      openFailure = e;
    }
  }

  /** Returns the memory limiter for event reads by clients and other nodes. */
  public ReadMemory readMemory() {
    return readMemory;
  }

  /** Returns the component that replicates the event store. */
  public EventReplication replication() {
    return replication;
  }

  /**
   * The store. The first call opens it, which takes seconds when there are many events.
   *
   * @throws IOException when it can't be opened; the next call tries again
   */
  public EventStore store() throws IOException {
    EventStore open = store;
    return open == null ? open() : open;
  }

  /** An operation on the store that may block. */
  @FunctionalInterface
  public interface Operation<T> {
    T run(EventStore store) throws IOException;
  }

  /** Runs an operation on the store in a separate thread. */
  public <T> CompletableFuture<T> call(Operation<T> operation) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Thread.ofVirtual()
        .name("hydrion-events")
        .start(
            () -> {
              try {
                result.complete(operation.run(store()));
              } catch (IOException | RuntimeException e) {
                result.completeExceptionally(e);
              }
            });
    return result;
  }

  /** Logs that a client's operation failed because of a disk error or a corrupt file. */
  public void warn(IOException failure) {
    // CLIENT KILL and a shutdown interrupt a read, which says nothing about the store.
    if (!(failure instanceof ClosedByInterruptException) && warnings.admits()) {
      LOG.warn(
          "The event store has failed: {}. This is logged at most once a minute.",
          OsErrors.textWithFile(failure));
    }
  }

  /** Returns the store without blocking; the future is already complete if the store is open. */
  public CompletableFuture<EventStore> whenOpen() {
    EventStore open = store;
    return open == null ? call(opened -> opened) : CompletableFuture.completedFuture(open);
  }

  /**
   * Retries opening an event store that has reported a fault. A server that reports not ready may
   * get no requests that would open it.
   */
  public void retryOpen() {
    IOException failure = openFailure;
    if ((failure == null ? wasDamaged : !DiskHealth.isDamage(failure)) && !lock.isLocked()) {
      whenOpen();
    }
  }

  /** Whether damage has been found in the store's files. */
  public boolean isDamaged() {
    EventStore open = store;
    IOException failure = openFailure;
    return open != null
        ? open.isDamaged()
        : wasDamaged || (failure != null && DiskHealth.isDamage(failure));
  }

  /** False if the last attempt to write to the store, or to open it, has failed. */
  public boolean isWritable() {
    EventStore open = store;
    return open != null ? open.isWritable() : openFailure == null;
  }

  /**
   * Returns the error for health checks, without details since it is public, or null if the store
   * is healthy.
   */
  public @Nullable String fault() {
    if (isDamaged()) {
      return "IOERR events are damaged; see the log";
    }
    return isWritable() ? null : "IOERR events can't be written; see the log";
  }

  /** Scavenges the store, including the streams that have moved to other nodes. Blocks. */
  public ScavengeReport scavenge(EventStore store) {
    StorePeers others = peers;
    if (others != null) {
      others.dropMovedStreams();
    }
    return store.scavenge().join();
  }

  /** Sets the store's peers. Call before it is opened. */
  public void setPeers(StorePeers value) {
    peers = value;
  }

  /** Whether event streams are divided among primaries, each with its own positions. */
  boolean hasPositionsPerShard() {
    return peers != null && !settings.isReplicationGroup();
  }

  /** The store; null when it is not open. */
  @Nullable EventStore ifOpen() {
    return store;
  }

  /**
   * Returns the sequence number of the batch of appends being written, or 0 if there is none. Takes
   * no lock.
   */
  public long currentBatch() {
    EventStore open = ifOpen();
    return open != null ? new StoreReplication(open).currentBatch() : 0;
  }

  private EventStore open() throws IOException {
    lock.lock();
    try {
      EventStore open = store;
      if (open != null) {
        return open;
      }
      if (isClosed) {
        throw new IOException("the server is shutting down");
      }
      try {
        restoreOld();
        open = EventStores.open(directory(""), durability(), clock, disk, recentBytesMax);
        openFailure = null;
      } catch (IOException e) {
        warn(e);
        // If the directory does not exist, there are no events, so the failure does not make the
        // server unhealthy.
        openFailure = Files.isDirectory(directory("")) ? e : null;
        throw e;
      }
      replication.opened(open);
      StorePeers others = peers;
      if (others != null) {
        new StoreReplication(open).join(others);
      }
      LOG.info("The event store is open, with {} positions", open.end());
      store = open;
      wasDamaged = false;
      return open;
    } finally {
      lock.unlock();
    }
  }

  // ---- store directories

  /*
   * A copy of a primary's store is built in a separate directory. To install it, the old directory
   * is renamed aside, the new one is renamed into place, and the old one is deleted. If startup
   * finds only the old directory, it renames it back.
   */
  private static final String COPY = ".copy";
  private static final String OLD = ".old";

  private Path directory(String suffix) {
    return settings.resolve(settings.get(EVENTS_DIRNAME) + suffix);
  }

  /** Whether there has ever been a store, open or not. */
  boolean exists() {
    return store != null || Files.exists(directory("")) || Files.exists(directory(OLD));
  }

  private void restoreOld() throws IOException {
    if (disk.exists(directory(OLD)) && !disk.exists(directory(""))) {
      disk.rename(directory(OLD), directory(""));
    }
  }

  /** The names of all directories that may hold events. */
  public static List<String> directoryNames(Settings settings) {
    String name = settings.get(EVENTS_DIRNAME);
    return List.of(name, name + COPY, name + OLD);
  }

  /** Opens an empty event store to receive the primary's events in a full sync. */
  EventStore newCopy() throws IOException {
    setCopying(true);
    dropCopy();
    return EventStores.open(
        directory(COPY), SyncPolicy.everySecond(), Clock.system(), disk, recentBytesMax);
  }

  void setCopying(boolean value) {
    lock.lock();
    try {
      isCopying = value;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Removes deleted events from the disk, along with leftover store directories from a full sync.
   * Blocks.
   *
   * @param groups rewrites the consumer groups, and returns the event streams that they refer to
   * @see StoreReplication#erase
   */
  public void purge(Operation<Set<String>> groups) throws IOException {
    EventStore purged = exists() ? store() : null;
    try {
      if (purged != null) {
        StorePeers others = peers;
        long end = purged.end();
        Set<String> used = groups.run(purged);
        new StoreReplication(purged)
            .erase(
                deletion ->
                    deletion.position() < end
                        && !used.contains(deletion.streamName())
                        && (others == null || others.mayForget(deletion.streamBytes())))
            .join();
      }
    } catch (CompletionException | RejectedExecutionException | AppendException e) {
      throw e.getCause() instanceof UncheckedIOException io ? io.getCause() : new IOException(e);
    }
    lock.lock();
    try {
      if (isCopying || (purged != null && purged != store)) {
        throw new IOException("a full sync is replacing the events; try again");
      }
      boolean hasOthers = disk.exists(directory(COPY)) || disk.exists(directory(OLD));
      if (purged != null) {
        // Without a current store, the old directory could be the only copy of the events.
        delete(directory(OLD));
      }
      dropCopy();
      if (purged != null || hasOthers) {
        disk.syncDirectory(settings.get(DIR));
      }
    } finally {
      lock.unlock();
    }
  }

  void dropCopy() throws IOException {
    delete(directory(COPY));
  }

  private void delete(Path directory) throws IOException {
    for (String name : disk.list(directory)) {
      disk.delete(directory.resolve(name));
    }
    disk.delete(directory);
  }

  /** Replaces the current store, if any, with the copy. Subscriptions to the old store end. */
  void useCopy() throws IOException {
    lock.lock();
    try {
      EventStore old = store;
      store = null;
      wasDamaged = false;
      openFailure = null;
      if (old != null) {
        old.close();
      }
      restoreOld();
      delete(directory(OLD));
      if (disk.exists(directory(""))) {
        disk.rename(directory(""), directory(OLD));
      }
      if (disk.exists(directory(COPY))) {
        disk.rename(directory(COPY), directory(""));
      }
      disk.syncDirectory(directory("").resolveSibling("."));
      delete(directory(OLD));
    } finally {
      lock.unlock();
    }
  }

  private SyncPolicy durability() {
    return switch (settings.get(EVENTS_DURABILITY)) {
      case "async" ->
          SyncPolicy.async(
              Duration.ofMillis(settings.get(EVENTS_SYNC_INTERVAL)),
              settings.get(EVENTS_SYNC_BYTES));
      case "everysec" -> SyncPolicy.everySecond();
      default -> SyncPolicy.everyWrite();
    };
  }

  /**
   * Sends a client existing events and then new ones, also after a checkpoint has been restored.
   */
  public void subscribe(
      EventStore from,
      StoreReads.Start start,
      ReadMemory.Reader reader,
      Flow.Subscriber<List<Event>> subscriber) {
    ResumableSubscription subscription =
        new ResumableSubscription(this, reader, start.which(), subscriber);
    live.add(subscription);
    subscriber.onSubscribe(subscription);
    subscription.attach(from, start);
  }

  /** The subscriptions of clients. */
  public EventSubscriptions subscriptions() {
    return subscriptions;
  }

  /** Appends what was submitted, and closes the store if it was ever opened. */
  @Override
  public void close() {
    lock.lock();
    try {
      isClosed = true;
      EventStore open = store;
      if (open != null) {
        open.close();
      }
    } catch (IOException e) {
      LOG.warn("The event store did not close cleanly, and will be repaired: {}", e.toString());
    } finally {
      lock.unlock();
    }
  }

  /** The memory of the store's index in bytes; 0 before it is opened. */
  public long indexMemory() {
    EventStore opened = store;
    return opened == null ? 0 : new StoreReplication(opened).indexBytes();
  }

  /** The memory of the appends that wait, in bytes. */
  public long appendsMemory() {
    EventStore opened = store;
    return opened == null ? 0 : new StoreReplication(opened).waitingBytes();
  }
}
