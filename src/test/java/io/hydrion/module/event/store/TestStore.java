package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestKeys;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Flow;

/**
 * An event store on a simulated disk, without background threads. Each call is executed
 * synchronously.
 */
final class TestStore {
  static final Path DIR = Path.of("/events").toAbsolutePath();

  /** Small sizes for segment files and index parts, so that a few events produce many of each. */
  static final int SEGMENT = 2000;

  private static final int RECENT = 7;

  final ManualClock clock = new ManualClock();
  private final Random random;
  SimulatedDisk disk;
  boolean isEncrypted;
  EventStore store;

  TestStore(Random random) {
    this.random = random;
    disk = new SimulatedDisk(random);
  }

  /** Opens a test event store that syncs after every write. */
  static TestStore open() throws IOException {
    TestStore made = new TestStore(new Random(1));
    made.open(SyncPolicy.everyWrite());
    return made;
  }

  void open(SyncPolicy durability) throws IOException {
    store = new EventStore(DIR, durability, environment(disk, SEGMENT, RECENT));
  }

  /**
   * Opens the event store with large segment files and index parts, for tests with many events.
   * Every write is synced.
   */
  void openLarge() throws IOException {
    store = new EventStore(DIR, SyncPolicy.everyWrite(), environment(disk, 12 << 20, 1 << 17));
  }

  EventStore.Environment environment(SimulatedDisk on, long segment, int recent) {
    return new EventStore.Environment(
        TestKeys.encryptedIf(isEncrypted, on),
        clock,
        random,
        EventStoreThreads.none(),
        segment,
        recent,
        () -> Long.MAX_VALUE);
  }

  /** Simulates killing the process, and then reopens the event store. */
  void kill(SyncPolicy durability) throws IOException {
    disk = disk.afterKill();
    open(durability);
  }

  static NewEvent event(String id, String data) {
    return new NewEvent(id, "type-" + id, Bytes.of(data));
  }

  AppendResult append(String stream, String id, long expected) {
    return done(store.append(stream, event(id, "data of " + id), expected));
  }

  AppendResult append(String stream, String id) {
    return append(stream, id, EventStore.ANY_VERSION);
  }

  /** Runs the event store's pending work and returns the future's result. */
  <T> T done(CompletableFuture<T> future) {
    while (store.runOnce()) {
      // Keep going until no work is pending.
    }
    try {
      return future.getNow(null);
    } catch (CompletionException e) {
      throw e.getCause() instanceof AppendException cause ? cause : e;
    }
  }

  /** Copies the missing records to another event store, as replication would. */
  void replicateTo(TestStore replica) throws IOException {
    StoreReplication source = new StoreReplication(store);
    for (StoreReplication.Records page = source.records(replica.store.end());
        page.bytes().length > 0;
        page = source.records(page.next())) {
      new StoreReplication(replica.store).applyRecords(page.bytes(), 0, page.bytes().length, true);
    }
  }

  /** Transfers an event stream to another event store, as a slot migration would. */
  void moveTo(TestStore owner, String stream) throws IOException {
    new StoreReplication(owner.store)
        .adopt(
            new StoreReplication(store)
                .export(0, name -> Bytes.string(name).equals(stream), ReadMemory.UNLIMITED)
                .bytes());
  }

  /** Returns the reason why an append was rejected, or null if it succeeded. */
  Reason refusal(CompletableFuture<AppendResult> future) {
    try {
      done(future);
      return null;
    } catch (AppendException e) {
      return e.reason();
    }
  }

  /** All events, read a few at a time, each as "position stream/version id". */
  List<String> read(Selection from) throws IOException {
    List<String> all = new ArrayList<>();
    Selection next = from;
    List<Event> page = store.read(next, 3);
    while (!page.isEmpty()) {
      page.forEach(event -> all.add(text(event)));
      next = next.after(page.getLast());
      page = store.read(next, 3);
    }
    return all;
  }

  static String text(Event event) {
    if (event.isCheckpoint()) {
      return "checkpoint " + event.checkpoint();
    }
    return event.position()
        + " "
        + event.stream()
        + "/"
        + event.version()
        + " "
        + (event.isDeletion() ? "deleted" : event.isTruncation() ? "truncated" : event.id());
  }

  /** A subscriber that records the events, error and completion that it receives. */
  static final class Listener implements Flow.Subscriber<Event> {
    final List<String> events = new ArrayList<>();
    final CountDownLatch ended = new CountDownLatch(1);
    Flow.Subscription subscription;
    Throwable error;
    boolean isComplete;
    private final long first;

    /**
     * @param first how many events to ask for at the start
     */
    Listener(long first) {
      this.first = first;
    }

    @Override
    public void onSubscribe(Flow.Subscription made) {
      subscription = made;
      if (first > 0) {
        made.request(first);
      }
    }

    @Override
    public void onNext(Event event) {
      events.add(text(event));
    }

    @Override
    public void onError(Throwable thrown) {
      error = thrown;
      ended.countDown();
    }

    @Override
    public void onComplete() {
      isComplete = true;
      ended.countDown();
    }
  }
}
