package io.hydrion.event;

import io.hydrion.event.EventRecord.Kind;
import io.hydrion.util.Bytes;
import io.hydrion.util.Clock;
import io.hydrion.util.Disk;
import io.hydrion.util.FileDisk;
import io.hydrion.util.Uninterrupted;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Streams of events in a directory. Events are appended to a stream, where they have versions from
 * 0 on, and all of them have positions in one order. Thread-safe.
 *
 * <p>Appends, deletions and snapshots do not block: the future is completed when what the {@link
 * Durability} promises holds, or with an {@link AppendException}. Its callbacks run in a thread of
 * the store that all others wait for; they must not block. What was acknowledged is seen by every
 * read from then on, and nothing is seen before.
 *
 * <pre>{@code
 * try (EventStore store = EventStore.open(Path.of("events"))) {
 *   store.append("account-1", new NewEvent("id-1", "opened", data), EventStore.NO_STREAM).join();
 *   for (Event event : store.read(Selection.stream("account-1", 0), 100)) { … }
 * }
 * }</pre>
 */
public final class EventStore implements Closeable {
  /** Expects nothing of the stream. */
  public static final long ANY_VERSION = -1;

  /** Expects that there is no such stream, or that it was deleted. */
  public static final long NO_STREAM = 0;

  /** Expects that there is such a stream. */
  public static final long STREAM_EXISTS = -2;

  /** The longest data of an event or a snapshot, in bytes. */
  public static final int DATA_MAX = 16 << 20;

  private static final String LOCK = "events.lock";

  /**
   * What the store stands on, for tests to have their own.
   *
   * @param segmentBytes how long a file gets
   * @param recentMax how many events the index keeps in memory
   */
  record Environment(
      Disk disk,
      Clock clock,
      RandomGenerator random,
      EventStoreThreads threads,
      long segmentBytes,
      int recentMax) {
    private static final long SEGMENT_BYTES = 64L << 20;
    private static final int RECENT_MAX = 1 << 17;

    static Environment system(Clock clock) {
      return new Environment(
          new FileDisk(),
          clock,
          new SecureRandom(),
          EventStoreThreads.start(),
          SEGMENT_BYTES,
          RECENT_MAX);
    }
  }

  private final EventStoreThreads threads;
  private final Closeable lock;
  private final OpenFiles files;
  private final Index index;
  private final SegmentWriter writer;
  private final Subscriptions subscriptions = new Subscriptions();
  private final Appender appender;
  private final EventReader reader;
  private final Scavenger scavenger;
  private volatile @Nullable Router router;
  private @Nullable Thread thread;
  private boolean isClosed;

  /** Opens the store in a directory, which is created if need be, with each write synced. */
  public static EventStore open(Path directory) throws IOException {
    return open(directory, Durability.everyWrite());
  }

  /**
   * Opens the store in a directory, which is created if need be; not its parents.
   *
   * @throws io.hydrion.persistence.log.LogDamageException when the events are damaged; what a crash
   *     has torn off their end is cut off without a word
   * @throws java.nio.file.FileSystemException when another process uses the directory
   */
  public static EventStore open(Path directory, Durability durability) throws IOException {
    return open(directory, durability, Clock.system());
  }

  /** As above, with the caller's clock. */
  public static EventStore open(Path directory, Durability durability, Clock clock)
      throws IOException {
    Environment environment = Environment.system(clock);
    try {
      EventStore store = new EventStore(directory, durability, environment);
      store.thread = Thread.ofPlatform().daemon().name("event-appender").start(store.appender::run);
      return store;
    } catch (IOException | RuntimeException e) {
      environment.threads.stop();
      throw e;
    }
  }

  /** Opens a store without a thread: somebody has to call {@link #turn}. */
  EventStore(Path directory, Durability durability, Environment environment) throws IOException {
    Disk disk = environment.disk;
    threads = environment.threads;
    disk.createDirectory(directory);
    lock = disk.lock(directory.resolve(LOCK));
    files = new OpenFiles(disk);
    try {
      Segments segments = new Segments(disk, directory, files);
      long end = segments.open();
      index = new Index(disk, directory, files, environment.random, end, environment.recentMax);
      writer =
          new SegmentWriter(segments, end, environment.segmentBytes, durability.isSyncedEach());
      fillIndex(segments, end);
      appender =
          new Appender(
              index, segments, writer, end, durability, environment.clock, threads, subscriptions);
      reader = new EventReader(index, segments, appender::end);
      scavenger = new Scavenger(segments, reader, writer, index.seed());
    } catch (IOException | RuntimeException e) {
      files.close();
      lock.close();
      throw e;
    }
  }

  /** Adds what the files of the index do not know yet. */
  private void fillIndex(Segments segments, long end) throws IOException {
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(index.end());
    while (cursor.next()) {
      EventRecord record = cursor.record();
      if (index.added(record.position())) { // also when many in front of it were scavenged
        index.flush();
      }
      Digest stream = record.stream(index.seed());
      switch (record.kind()) {
        case EVENT, ERASED -> {
          index.recent().add(stream, record.version(), record.position());
          if (record.hasId()) {
            Appended where = new Appended(record.position(), record.version(), false);
            index.recent().addId(record.id(stream), where);
          }
        }
        case DELETION -> index.delete(stream, record.version());
        case SNAPSHOT, NO_SNAPSHOT -> {
          Digest snapshots = stream.ofSnapshots();
          index.recent().add(snapshots, index.nextVersion(snapshots), record.position());
        }
      }
    }
    if (index.added(end)) {
      index.flush();
    }
  }

  // ---- appending

  /**
   * Appends an event to a stream.
   *
   * <p>If the stream has had an event with this id, ever, nothing is appended, and the result is
   * that event's place, whatever version is expected.
   *
   * @param expectedVersion how many events the stream must have had; or {@link #ANY_VERSION},
   *     {@link #NO_STREAM}, {@link #STREAM_EXISTS}
   * @throws IllegalArgumentException for a stream without a name, what is too long, and a version
   *     below -2
   */
  public CompletableFuture<Appended> append(String stream, NewEvent event, long expectedVersion) {
    byte[] name = name(stream);
    byte[] id = text(event.id());
    byte[] type = text(event.type());
    checkVersion(expectedVersion);
    checkData(event.data());
    return appender.submit(
        new Request(
            Kind.EVENT, reader.digest(name), name, id, type, event.data(), expectedVersion));
  }

  /**
   * Deletes a stream: nobody reads its events from then on, and {@link #scavenge} takes them off
   * the disk. An event that is appended later begins the stream anew, and versions go on.
   *
   * @param expectedVersion as for {@link #append}
   */
  public CompletableFuture<Appended> delete(String stream, long expectedVersion) {
    byte[] name = name(stream);
    checkVersion(expectedVersion);
    return appender.submit(
        new Request(Kind.DELETION, reader.digest(name), name, Bytes.EMPTY, expectedVersion));
  }

  private static byte[] name(String stream) {
    byte[] name = text(stream);
    if (name.length == 0) {
      throw new IllegalArgumentException("a stream must have a name");
    }
    return name;
  }

  private static byte[] text(String text) {
    byte[] bytes = Bytes.utf8(Bytes.requireUnicode(text));
    if (bytes.length > EventRecord.TEXT_MAX) {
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
    if (data.length > DATA_MAX) {
      throw new IllegalArgumentException("data of more than " + DATA_MAX + " bytes");
    }
  }

  // ---- reading

  /**
   * Reads events in order; blocks while the disk is read.
   *
   * @param most how many at the most; fewer come when they have more than about 1 MiB
   * @return at least one event, if there is any
   */
  public List<Event> read(Selection which, int most) throws IOException {
    return source(which, false).page(which, most).events();
  }

  /** Positions belong to one store, so a subscription to all events stays with this one. */
  private Feed.Source source(Selection which, boolean isLive) {
    Router current = router;
    return current == null || (isLive && which.stream() == null)
        ? reader::page
        : current.source(which.stream());
  }

  /**
   * Reads events to the end, at the pace of the subscriber; the end is found when it is reached.
   */
  public Flow.Publisher<Event> publish(Selection which) {
    return subscriber -> feed(which, subscriber, Feed.events(subscriber), false);
  }

  /**
   * Reads events, and goes on with those that will be appended, each once and in order, at the pace
   * of the subscriber, which may block. Completes when the store is closed.
   */
  public Flow.Publisher<Event> subscribe(Selection which) {
    return subscriber -> feed(which, subscriber, Feed.events(subscriber), true);
  }

  /**
   * As {@link #publish} and {@link #subscribe}, with events in pages, of which the subscriber asks
   * for one at a time: of 256 events at the most, fewer when they have more than about 1 MiB. So
   * who sends them on has a bound for what is on its way.
   *
   * @param isLive whether to go on with events that will be appended
   */
  public Flow.Publisher<List<Event>> pages(Selection which, boolean isLive) {
    return subscriber -> feed(which, subscriber, Feed.pages(subscriber), isLive);
  }

  private void feed(
      Selection which, Flow.Subscriber<?> subscriber, Feed.Taker taker, boolean isLive) {
    String name = which.stream();
    Digest stream = name == null ? null : reader.digest(Bytes.utf8(name));
    new Feed(
            source(which, isLive),
            subscriptions,
            stream,
            which,
            subscriber,
            taker,
            isLive,
            threads.deliveries())
        .start();
  }

  /** What there is of a stream; of one that has never been, nothing. Blocks as {@link #read}. */
  public StreamVersions versions(String stream) throws IOException {
    Router current = router;
    return current == null ? reader.versions(stream) : current.versions(stream);
  }

  /** The position that the next event will get, or a later one. */
  public long end() {
    return appender.end();
  }

  // ---- snapshots

  /**
   * Saves a snapshot of a stream in place of the last one.
   *
   * @param version of the last event that is in it; the stream must have that event
   */
  public CompletableFuture<Appended> saveSnapshot(String stream, long version, byte[] data) {
    byte[] name = name(stream);
    if (version < 0) {
      throw new IllegalArgumentException("version: " + version);
    }
    checkData(data);
    return appender.submit(new Request(Kind.SNAPSHOT, reader.digest(name), name, data, version));
  }

  /** The snapshot of a stream that was saved last; null without one, and when it was deleted. */
  public @Nullable StoredSnapshot loadSnapshot(String stream) throws IOException {
    Router current = router;
    return current == null ? reader.snapshot(stream) : current.snapshot(stream);
  }

  /** Deletes a stream's snapshot, if there is one. */
  public CompletableFuture<Appended> deleteSnapshot(String stream) {
    byte[] name = name(stream);
    return appender.submit(
        new Request(Kind.NO_SNAPSHOT, reader.digest(name), name, Bytes.EMPTY, 0));
  }

  // ---- copies of the store

  /** Is told of everything that is appended. */
  @FunctionalInterface
  public interface RecordListener {
    /**
     * Takes records, which are valid only during the call; must be quick.
     *
     * @param end the position behind them
     */
    void appended(long end, byte[] a, int off, int len);
  }

  /**
   * Records of several events, deletions and snapshots.
   *
   * @param bytes what {@link #follow} takes
   * @param next the position behind them
   */
  @SuppressWarnings("ArrayRecordComponent") // not compared
  public record Records(byte[] bytes, long next) {}

  /** Sets who is told of what is appended, in order and before those who have asked for it. */
  public void setListener(RecordListener listener) {
    appender.setListener(listener);
  }

  /**
   * Sets what else a write waits for, such as copies of the store. The function gets the result of
   * each write, and returns the one for its caller.
   */
  public void confirm(UnaryOperator<CompletableFuture<Appended>> confirmation) {
    appender.confirm(confirmation);
  }

  /**
   * Sets why nothing may be appended now but what another store has: null while all may be. It is
   * asked for each event.
   */
  public void refuse(Supplier<@Nullable AppendException> why) {
    appender.refuse(why);
  }

  /** Reads some records from a position on; none at the end. Blocks as {@link #read}. */
  public Records records(long from) throws IOException {
    return reader.records(from);
  }

  /**
   * Appends records of another store, of which this is a copy: they get the same positions,
   * versions and times. What is here already is passed over. They are written when this returns,
   * but not synced: what a power cut takes is still there.
   *
   * @param mayLeaveOut whether positions may be missing, because the other store was scavenged
   * @throws AppendException when they are not what follows here, or can't be written
   * @throws IOException when these are no records
   */
  public void follow(byte[] a, int off, int len, boolean mayLeaveOut) throws IOException {
    appender.follow(requests(a, off, len), mayLeaveOut);
  }

  private List<Request> requests(byte[] a, int off, int len) throws IOException {
    List<Request> requests = new ArrayList<>();
    EventRecord record = new EventRecord();
    int end = off + len;
    for (int at = off; at < end; at += record.size()) {
      record.read(a, at, end);
      requests.add(Request.of(record, record.stream(index.seed())));
    }
    return requests;
  }

  // ---- stores that divide the streams among them

  /** Passes reads and appends on to the owners of their streams from now on. */
  public void join(Peers peers) {
    Router joined = new Router(peers, appender, reader);
    appender.setRouter(joined);
    router = joined;
  }

  /** Answers the question of one of the {@link Peers}; blocks. */
  public byte[] answer(byte[] question) throws IOException {
    return Objects.requireNonNull(router, "the store has no peers").answer(question);
  }

  /** Lets subscribers look for events that other stores have appended to their streams. */
  public void poll() {
    subscriptions.wakeStreams();
  }

  /** As {@link #end}, after the appends that are being written. */
  public long awaitEnd() {
    return appender.awaitEnd();
  }

  /** As {@link #records}, but keeps only those of some streams, and no outdated snapshots. */
  public Records export(long from, Predicate<byte[]> streams) throws IOException {
    Records all = records(from);
    ByteArrayOutputStream kept = new ByteArrayOutputStream();
    EventRecord record = new EventRecord();
    for (int at = 0; at < all.bytes.length; at += record.size()) {
      record.read(all.bytes, at, all.bytes.length);
      if (streams.test(record.streamBytes())
          && (!record.kind().isOfSnapshots()
              || OpenFiles.read(() -> reader.lastSnapshot(record.stream(index.seed())))
                  == record.position())) {
        kept.write(all.bytes, at, record.size());
      }
    }
    return new Records(kept.toByteArray(), all.next);
  }

  /**
   * Appends and syncs what another store has {@link #export exported}. Events keep their versions,
   * ids and times, and get new positions. Those that are here already are skipped.
   *
   * @throws AppendException when a stream has other events here, or they can't be written
   */
  public void adopt(byte[] records) throws IOException {
    List<Request> requests = requests(records, 0, records.length);
    requests.forEach(request -> request.isMoved = true);
    appender.follow(requests, false);
    writer.sync();
  }

  // ---- keeping it

  /**
   * Takes events of deleted streams and old snapshots off the disk, in the background. Their ids
   * stay taken and no position changes. What is in the file that is written to now stays until a
   * later time.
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

  /** How many bytes of memory the index takes for events that it has in files. */
  long indexBytes() {
    return index.filterBytes();
  }

  /** Does what the appending thread would do now; for a store without one. */
  boolean turn() {
    return appender.turn();
  }

  /** Appends what was submitted, makes it survive a power cut, and ends subscriptions. */
  @Override
  public synchronized void close() throws IOException {
    if (isClosed) {
      return;
    }
    isClosed = true;
    Thread running = thread;
    if (running != null) {
      appender.stop();
      Uninterrupted.run(running::join);
    }
    try (lock;
        files) {
      appender.close();
      subscriptions.close();
      threads.stop();
      writer.close();
    }
  }
}
