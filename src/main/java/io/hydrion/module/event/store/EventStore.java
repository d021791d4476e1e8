package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.DiskReserve;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Content;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.module.event.segment.SegmentWriter;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.Bytes;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionException;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Stores event streams in a directory. Each event has a version within its stream, starting at 0,
 * and a position in the global order of all events. Thread-safe.
 *
 * <p>Appends, deletions and snapshots do not block: the future completes once the {@link
 * SyncPolicy} guarantee is met, or fails with an {@link AppendException}. Callbacks run on a store
 * thread that all other callers depend on, so they must not block. A write is visible to every read
 * once it is acknowledged, and never before.
 *
 * <pre>{@code
 * try (EventStore store = EventStore.open(Path.of("events"))) {
 *   store.append("account-1", new NewEvent("id-1", "opened", data), EventStore.NO_STREAM).join();
 *   for (Event event : store.read(Selection.stream("account-1", 0), 100)) { … }
 * }
 * }</pre>
 */
public final class EventStore implements Closeable {
  /** Skips the version check. */
  public static final long ANY_VERSION = -1;

  /** An expected version that requires the event stream not to exist, or to have been deleted. */
  public static final long NO_STREAM = 0;

  /** An expected version that requires the event stream to exist. */
  public static final long STREAM_EXISTS = -2;

  /**
   * The maximum number of events indexed in memory after corruption has been found, when the index
   * can no longer be flushed.
   */
  private static final int UNFLUSHED_MAX = 1 << 20;

  /**
   * The store's dependencies, which tests can replace.
   *
   * @param segmentBytes the target size of a segment file
   * @param recentMax how many events the index keeps in memory
   * @param recentBytesMax how much memory they may take
   */
  record Environment(
      Disk disk,
      Clock clock,
      RandomGenerator random,
      EventStoreThreads threads,
      long segmentBytes,
      int recentMax,
      LongSupplier recentBytesMax) {
    private static final long SEGMENT_BYTES = 64L << 20;
    private static final int RECENT_MAX = 1 << 17;

    static Environment system(Clock clock, Disk disk, LongSupplier recentBytesMax) {
      return new Environment(
          disk,
          clock,
          new SecureRandom(),
          EventStoreThreads.start(),
          SEGMENT_BYTES,
          RECENT_MAX,
          recentBytesMax);
    }
  }

  private final EventStoreThreads threads;
  private final Closeable lock;
  private final OpenFiles files;
  private final DiskHealth health;
  private final DiskReserve reserve;
  final EventSegments segments;
  final EventIndex index;
  final GroupIndex groups;
  final SegmentWriter writer;
  final Subscriptions subscriptions = new Subscriptions();
  final Appender appender;
  final EventReader reader;
  final Scavenger scavenger;
  final StreamEraser eraser;
  volatile @Nullable StreamRouter router;
  private @Nullable Thread thread;
  private boolean isClosed;

  /** Opens the store in a directory, which is created if necessary, with each write synced. */
  public static EventStore open(Path directory) throws IOException {
    return open(directory, SyncPolicy.everyWrite());
  }

  /**
   * Opens the store in a directory, creating the directory (but not its parents) if necessary.
   *
   * @throws LogDamageException when files of events are missing; a torn tail left by a crash is
   *     silently truncated
   * @throws IOException when a later version of Hydrion wrote the files
   * @throws java.nio.file.FileSystemException when another process uses the directory
   */
  public static EventStore open(Path directory, SyncPolicy durability) throws IOException {
    return open(directory, durability, Clock.system());
  }

  /** Opens the event store in a directory, using the given clock. */
  public static EventStore open(Path directory, SyncPolicy durability, Clock clock)
      throws IOException {
    Disk disk = new FileDisk();
    requirePlaintext(disk, directory);
    return open(directory, durability, clock, disk, () -> Long.MAX_VALUE);
  }

  /** Encrypted events would be taken for damage, and plain files would be written beside them. */
  private static void requirePlaintext(Disk disk, Path directory) throws IOException {
    disk.createDirectory(directory);
    for (String name : disk.list(directory)) {
      Path file = directory.resolve(name);
      if (EventSegments.isSegment(name) && EncryptedDisk.isEncrypted(disk, file)) {
        throw new EncryptionException(
            file + " is encrypted: only a server with its key can open it");
      }
    }
  }

  static EventStore open(
      Path directory, SyncPolicy durability, Clock clock, Disk disk, LongSupplier recentBytesMax)
      throws IOException {
    Environment environment = Environment.system(clock, disk, recentBytesMax);
    try {
      EventStore store = new EventStore(directory, durability, environment);
      if (store.isWritable()) {
        store.health.probe();
      }
      store.thread =
          EventStoreThreads.newThread(
              "event-appender", () -> store.appender.run(store.scavenger::sweepIfDue));
      store.thread.start();
      return store;
    } catch (IOException | RuntimeException e) {
      environment.threads.stop();
      throw e;
    }
  }

  /** Opens a store without a thread: the caller must call {@link #runOnce}. */
  EventStore(Path directory, SyncPolicy durability, Environment environment) throws IOException {
    Disk disk = environment.disk;
    threads = environment.threads;
    disk.createDirectory(directory);
    lock = EventSegments.lock(disk, directory);
    files = new OpenFiles(disk);
    try {
      EventStores.checkFormats(disk, directory);
      segments = new EventSegments(disk, directory, files);
      health = segments.health();
      long end = segments.open();
      reserve = new DiskReserve(segments, environment.segmentBytes);
      index =
          new EventIndex(
              disk,
              directory,
              files,
              environment.random,
              end,
              environment.recentMax,
              environment.recentBytesMax);
      writer =
          new SegmentWriter(segments, end, environment.segmentBytes, durability.isSyncedEach());
      Retentions retentions =
          new Retentions(index, segments, environment.clock, index::deletedBefore);
      fillIndex(segments, retentions, end);
      appender =
          new Appender(
              index,
              segments,
              writer,
              reserve,
              end,
              durability,
              environment.clock,
              threads,
              subscriptions);
      reader = new EventReader(index, segments, retentions, appender::end);
      groups = new GroupIndex(index, appender::end);
      scavenger =
          new Scavenger(
              segments, reader, groups, writer, reserve, appender, threads, environment.clock);
      eraser = new StreamEraser(segments, index, reader, groups, appender, reserve, scavenger);
      reserve.fill(writer.size());
    } catch (IOException | RuntimeException e) {
      files.close();
      lock.close();
      throw e;
    }
  }

  /**
   * Indexes the events that the index files do not cover yet. If some were lost to corruption, the
   * incomplete index stays in memory and the store becomes read-only.
   */
  private void fillIndex(EventSegments segments, Retentions retentions, long end)
      throws IOException {
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(index.end());
    LogDamageException loss = null;
    boolean isUnfinished = false;
    while (true) {
      try {
        if (!cursor.next()) {
          break;
        }
      } catch (LogDamageException e) {
        loss = e;
        continue;
      }
      EventRecord record = cursor.record();
      isUnfinished = record.isContinued();
      if (loss != null && record.position() - index.end() > UNFLUSHED_MAX) {
        throw loss;
      }
      // Flush the in-memory index when it is full. Its limit counts event positions, including
      // those of scavenged records.
      if (loss == null && index.added(record.position())) {
        flushIfPossible();
      }
      Digest name = record.stream(index.seed());
      Digest stream = index.current(name);
      switch (record.kind()) {
        case EVENT, ERASED -> {
          if (loss != null) {
            indexLost(stream, record, loss);
          }
          index.recent().add(stream, record.version(), record.position());
          if (record.hasId()) {
            AppendResult where = new AppendResult(record.position(), record.version(), false);
            index.recent().addId(record.id(stream), where);
          }
        }
        case DELETION -> index.delete(stream, record.version());
        case RESET -> index.delete(name.ofGenerations(), record.position() + 1);
        case GROUP ->
            GroupIndex.add(index, name, record.position(), record.version(), index::delete);
        case RETENTION ->
            retentions.index(
                stream, record.position(), record.version(), record.data(), index::delete);
        case SNAPSHOT, NO_SNAPSHOT -> {
          Digest snapshots = stream.ofSnapshots();
          index.recent().add(snapshots, index.nextVersion(snapshots), record.position());
        }
      }
    }
    if (loss == null && index.added(end)) {
      flushIfPossible();
    }
    LogDamageException damage = loss == null ? segments.damageAtEnd() : loss;
    // If the index already covers all damaged events, continue appending in a new segment.
    // Otherwise refuse writes.
    if (damage != null
        && (loss != null
            || isUnfinished
            || end == writer.segment().first()
            || !writer.rotateNow(end))) {
      writer.refuse(damage);
    }
  }

  /**
   * Flushes the index, but tolerates a full disk, since the store must open before space can be
   * freed. Still fails if too much of the index would stay in memory.
   */
  private void flushIfPossible() throws IOException {
    try {
      index.flush();
    } catch (IOException e) {
      if (DiskHealth.isDamage(e) || index.isBehind()) {
        throw e;
      }
      health.writeFailed(e);
    }
  }

  /**
   * Adds index entries for an event stream's versions that were lost to corruption. They point to
   * the next surviving record, so that readers detect the loss.
   */
  private void indexLost(Digest stream, EventRecord record, LogDamageException loss)
      throws IOException {
    long expected = index.nextVersion(stream);
    if (expected > record.version() || record.version() - expected > UNFLUSHED_MAX) {
      throw loss;
    }
    for (long version = expected; version < record.version(); version++) {
      index.recent().add(stream, version, record.position());
    }
  }

  // ---- appending

  /**
   * Appends an event to a stream.
   *
   * <p>If the stream has ever had an event with this id, nothing is appended and the result is that
   * event's location, regardless of the expected version. If that event was deleted or has expired,
   * the append fails.
   *
   * @param expectedVersion the stream's {@link StreamVersions#expected}; or {@link #ANY_VERSION},
   *     {@link #NO_STREAM}, {@link #STREAM_EXISTS}
   * @throws IllegalArgumentException if the stream name is empty, a field is too long, or the
   *     version is below -2
   */
  public CompletableFuture<AppendResult> append(
      String stream, NewEvent event, long expectedVersion) {
    return append(stream, List.of(event), expectedVersion);
  }

  /**
   * Appends several events to a stream atomically: readers, replicas and a restart after a crash
   * find all of them or none. The result is the location of the last one.
   *
   * <p>If the stream has had all of their ids, nothing is appended, as for one event. If it has had
   * only some, the append fails.
   *
   * @param events 1 to {@link NewEvent#COUNT_MAX}; several may have {@link Event#DATA_MAX} bytes
   *     together, with their texts
   * @param expectedVersion the version that the first one must get, or a constant as for one event
   */
  public CompletableFuture<AppendResult> append(
      String stream, List<NewEvent> events, long expectedVersion) {
    byte[] name = name(stream);
    checkVersion(expectedVersion);
    if (events.isEmpty() || events.size() > NewEvent.COUNT_MAX) {
      throw new IllegalArgumentException("an append has 1 to " + NewEvent.COUNT_MAX + " events");
    }
    Digest digest = reader.digest(name);
    List<AppendRequest> parts = new ArrayList<>(events.size());
    long bytes = 0;
    for (NewEvent event : events) {
      checkData(event.data());
      Content content =
          new Content(
              name, text(event.id()), text(event.type()), text(event.metadata()), event.data());
      bytes += content.size();
      if (events.size() > 1 && bytes > Event.DATA_MAX) {
        throw new IllegalArgumentException("events of more than " + Event.DATA_MAX + " bytes");
      }
      long expected = parts.isEmpty() ? expectedVersion : ANY_VERSION;
      parts.add(new AppendRequest(Kind.EVENT, digest, content, expected));
    }
    return appender.submit(AppendRequest.link(parts));
  }

  /** As {@link #append}, but completes only when the event is synced, whatever the policy. */
  public CompletableFuture<AppendResult> appendSync(
      String stream, NewEvent event, long expectedVersion) {
    return append(stream, event, expectedVersion).thenApplyAsync(this::synced, threads::sync);
  }

  private AppendResult synced(AppendResult result) {
    try {
      writer.sync();
      return result;
    } catch (IOException e) {
      throw new AppendException(AppendException.Reason.FAILED, e);
    }
  }

  /**
   * Deletes a stream: its events are hidden from readers, and {@link #scavenge} removes them from
   * disk. A later append recreates the stream, and version numbering continues.
   *
   * @param expectedVersion as for {@link #append}
   */
  public CompletableFuture<AppendResult> delete(String stream, long expectedVersion) {
    byte[] name = name(stream);
    checkVersion(expectedVersion);
    return appender.submit(
        new AppendRequest(Kind.DELETION, reader.digest(name), name, Bytes.EMPTY, expectedVersion));
  }

  /**
   * Sets which events an event stream keeps, even before it has any. Expired events are hidden
   * immediately and removed from disk later. Version numbering continues, and extending the
   * retention does not restore expired events.
   */
  public CompletableFuture<AppendResult> setRetention(String stream, Retention retention) {
    byte[] name = name(stream);
    byte[] data = new byte[Retentions.BYTES];
    Retentions.encode(retention, data);
    return appender.submit(new AppendRequest(Kind.RETENTION, reader.digest(name), name, data, 0));
  }

  private static byte[] name(String stream) {
    byte[] name = text(stream);
    if (name.length == 0) {
      throw new IllegalArgumentException("a stream must have a name");
    }
    return name;
  }

  private static byte[] text(String text) {
    byte[] bytes =
        text.length() > EventRecord.TEXT_MAX ? null : Bytes.utf8(Bytes.requireUnicode(text));
    if (bytes == null || bytes.length > EventRecord.TEXT_MAX) {
      throw new IllegalArgumentException("longer than " + EventRecord.TEXT_MAX + " bytes");
    }
    return bytes;
  }

  private static void checkVersion(long expected) {
    if (expected < STREAM_EXISTS) {
      throw new IllegalArgumentException("expected version: " + expected);
    }
  }

  private static void checkData(byte[] data) {
    if (data.length > Event.DATA_MAX) {
      throw new IllegalArgumentException("data of more than " + Event.DATA_MAX + " bytes");
    }
  }

  // ---- reading

  /**
   * Reads events in order; blocks while the disk is read.
   *
   * @param most the maximum number of events; fewer are returned if they exceed about 1 MiB
   * @return at least one event, if there is any
   */
  public List<Event> read(Selection which, int most) throws IOException {
    return reads().read(which, most).value();
  }

  private StoreReads reads() {
    return new StoreReads(this, ReadMemory.UNLIMITED, ReadMemory.Reader.INTERNAL);
  }

  /**
   * Publishes events at the subscriber's pace until it reaches the end, which is not fixed in
   * advance. Fails if the store is closed before that.
   */
  public Flow.Publisher<Event> publish(Selection which) {
    return events(which, false);
  }

  /**
   * Publishes existing events and then new ones, each once and in order, at the subscriber's pace.
   * The subscriber may block. It also gets {@link Event#isDeletion deletions}. Completes when the
   * store is closed.
   */
  public Flow.Publisher<Event> subscribe(Selection which) {
    return events(which, true);
  }

  private Flow.Publisher<Event> events(Selection which, boolean isLive) {
    return subscriber ->
        feed(
            reads().source(new StoreReads.Start(which, 0), isLive),
            which,
            subscriber,
            EventFeed.events(subscriber),
            isLive);
  }

  /**
   * Like {@link #publish} and {@link #subscribe}, but the subscriber requests one page at a time. A
   * page has at most 256 events, or fewer if they exceed about 1 MiB. This bounds the data in
   * flight for a subscriber that forwards events.
   *
   * @param isLive whether to continue with new events
   */
  public Flow.Publisher<List<Event>> pages(Selection which, boolean isLive) {
    return reads().pages(which, isLive);
  }

  void feed(
      EventFeed.Source source,
      Selection which,
      Flow.Subscriber<?> subscriber,
      EventFeed.Taker taker,
      boolean isLive) {
    String name = which.stream();
    Digest stream = name == null ? null : reader.digest(Bytes.utf8(name));
    new EventFeed(
            source, subscriptions, stream, which, subscriber, taker, isLive, threads.deliveries())
        .start();
  }

  /**
   * Returns an event stream's version range, which is empty if the stream never existed. Blocks
   * like {@link #read}.
   */
  public StreamVersions versions(String stream) throws IOException {
    StreamRouter current = router;
    return current == null ? reader.versions(stream) : current.versions(stream);
  }

  /** The position that the next event will get, or a later one. */
  public long end() {
    return appender.end();
  }

  // ---- snapshots

  /**
   * Saves a snapshot of a stream, replacing the previous one.
   *
   * @param version the version of the last event it covers; the stream must contain that event
   */
  public CompletableFuture<AppendResult> saveSnapshot(String stream, long version, byte[] data) {
    byte[] name = name(stream);
    if (version < 0) {
      throw new IllegalArgumentException("version: " + version);
    }
    checkData(data);
    return appender.submit(
        new AppendRequest(Kind.SNAPSHOT, reader.digest(name), name, data, version));
  }

  /** Loads an event stream's latest snapshot; null if there is none or it was deleted. */
  public @Nullable StoredSnapshot loadSnapshot(String stream) throws IOException {
    return reads().snapshot(stream).value().orElse(null);
  }

  /** Deletes an event stream's snapshot, if there is one. */
  public CompletableFuture<AppendResult> deleteSnapshot(String stream) {
    byte[] name = name(stream);
    return appender.submit(
        new AppendRequest(Kind.NO_SNAPSHOT, reader.digest(name), name, Bytes.EMPTY, 0));
  }

  // ---- maintenance

  /**
   * Removes old snapshots, expired events and those of deleted streams from disk, in the
   * background. Their ids stay reserved and no position changes. The active segment is left for a
   * later run, unless the disk is full. If some records cannot be removed, the future fails after
   * the others have been.
   */
  public CompletableFuture<ScavengeReport> scavenge() {
    CompletableFuture<ScavengeReport> report = new CompletableFuture<>();
    threads.maintain(
        () -> {
          try {
            report.complete(scavenger.scavenge());
          } catch (IOException | RuntimeException e) {
            report.completeExceptionally(e);
          }
        });
    return report;
  }

  /**
   * As {@link #scavenge}, including the active segment: afterwards no file has the type or data of
   * an event or snapshot that was deleted before the call.
   */
  public CompletableFuture<Void> purge() {
    return maintain(scavenger::purge);
  }

  /** Work on the store's files. */
  interface Maintenance {
    void run() throws IOException;
  }

  CompletableFuture<Void> maintain(Maintenance work) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            work.run();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        threads.maintenance());
  }

  /** Runs one cycle of the appender, for a store that was opened without its own thread. */
  boolean runOnce() {
    scavenger.sweepIfDue();
    return appender.runOnce();
  }

  /**
   * Appends and syncs the submitted requests, and ends subscriptions. This waits for the callbacks
   * of their futures.
   *
   * @throws IllegalStateException if such a callback calls it
   */
  @Override
  public void close() throws IOException {
    if (EventStoreThreads.isCurrent()) {
      throw new IllegalStateException("the callback of an append cannot close the event store");
    }
    closeOnce();
  }

  private synchronized void closeOnce() throws IOException {
    if (isClosed) {
      return;
    }
    isClosed = true;
    try {
      Uninterruptibles.runOnNewThread("event-close", this::closeParts);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private void closeParts() {
    Thread running = thread;
    if (running != null) {
      appender.stop();
      Uninterruptibles.run(running::join);
    }
    try (lock;
        files;
        reserve) {
      appender.close();
      subscriptions.close();
      threads.stop();
      writer.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Whether a file is known to be damaged. */
  public boolean isDamaged() {
    return health.isDamaged();
  }

  @Nullable IOException loss() {
    return health.loss();
  }

  /** False while the disk is full or failing, or damage keeps the store from appending. */
  public boolean isWritable() {
    return health.isWritable() && writer.failure() == null;
  }

  /** The estimated memory of the index and of appends that wait, in bytes. */
  public long memory() {
    return index.memory() + appender.waitingBytes();
  }
}
