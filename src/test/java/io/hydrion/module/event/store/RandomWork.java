package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.store.EventModel.Action;
import io.hydrion.module.event.store.EventModel.Outcome;
import io.hydrion.module.event.store.EventModel.Step;
import io.hydrion.module.event.store.TestStore.Listener;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.SimulatedDisk.PowerCut;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.EncryptionException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Runs random operations on an event store, and compares the results and the state after a crash
 * with a model.
 */
final class RandomWork {
  private static final Duration INTERVAL = Duration.ofMillis(100);

  /** The number of entries that had been acknowledged at a given time. */
  private record Acknowledged(long millis, int count) {}

  private final Random random;
  private final TestStore test;
  private final EventModel model = new EventModel();
  private final List<Acknowledged> acknowledged = new ArrayList<>();
  private SyncPolicy durability = SyncPolicy.everyWrite();
  private Listener listener;
  private int listenedFrom;

  /**
   * Whether a failure has left the disk in an unknown state, so that the event store must be
   * reopened.
   */
  private boolean hasFailed;

  /** The last disk operation that failed before the most recent restart. */
  private String lastFailed = "";

  /**
   * The time at which an fsync failed, after which durability is no longer guaranteed, or 0 if none
   * has failed.
   */
  private long syncFailedMillis;

  RandomWork(long seed, boolean isEncrypted) {
    random = new Random(seed);
    test = new TestStore(random);
    test.isEncrypted = isEncrypted;
  }

  @Override
  public String toString() {
    return durability + ", last failure: " + lastFailed;
  }

  /**
   * Opens the event store from disk and runs random operations until it is closed, is killed or
   * loses power.
   */
  void live(boolean hasCuts, boolean hasFaults) throws IOException {
    durability =
        switch (random.nextInt(3)) {
          case 0 -> SyncPolicy.everyWrite();
          case 1 -> SyncPolicy.async(INTERVAL, 5000);
          default -> SyncPolicy.everySecond();
        };
    boolean isKill = random.nextInt(3) == 0;
    boolean isClosed = false;
    if (hasCuts && !isKill) {
      test.disk.cutAfter(1 + random.nextInt(300));
    }
    if (hasFaults) {
      boolean isFull = random.nextBoolean();
      String text = isFull ? "No space left on device" : "Input/output error";
      test.disk.failAfter(1 + random.nextInt(200), text);
    }
    boolean hasStarted = false;
    try {
      test.open(durability);
      hasStarted = true;
      begin();
      for (int i = random.nextInt(60); i > 0 && !hasFailed; i--) {
        step();
      }
      if (random.nextInt(3) == 0) {
        test.store.close();
        isClosed = !hasFailed;
      }
    } catch (PowerCut e) {
      // The simulated power cut ends this run of the event store.
    } catch (IOException e) {
      if (test.disk.lastFailed().isEmpty()
          || e instanceof LogDamageException
          || e instanceof EncryptionException) {
        throw e;
      }
    }
    SimulatedDisk old = test.disk;
    lastFailed = old.lastFailed();
    test.disk = isKill || !hasCuts ? old.afterKill() : old.afterPowerCut();
    check(isKill || !hasCuts || isClosed, hasStarted);
  }

  private void begin() throws IOException {
    hasFailed = false;
    syncFailedMillis = 0;
    listenedFrom = random.nextInt(model.entries.size() + 1);
    listener = new Listener(Long.MAX_VALUE);
    test.store.subscribe(Selection.all(listenedFrom)).subscribe(listener);
  }

  // ---- random operations

  private void step() throws IOException {
    if (test.disk.lastFailed().startsWith("SYNC ") && syncFailedMillis == 0) {
      syncFailedMillis = test.clock.millis();
    }
    switch (random.nextInt(12)) {
      case 0 -> {
        test.clock.advanceMillis(random.nextInt(50));
        test.store.runOnce();
      }
      case 1 -> scavenge();
      case 2, 3 -> read();
      default -> append();
    }
  }

  private void scavenge() throws IOException {
    CompletableFuture<ScavengeReport> report = test.store.scavenge();
    if (report.isCompletedExceptionally()) {
      if (report.exceptionNow() instanceof PowerCut cut) {
        throw cut;
      }
      assertThat(test.disk.lastFailed()).isNotEmpty();
    }
  }

  private String stream() {
    return "s" + random.nextInt(4);
  }

  private void read() throws IOException {
    String stream = random.nextBoolean() ? null : stream();
    Selection which = new Selection(stream, random.nextInt(model.entries.size() + 1), false);
    List<String> found;
    String snapshot;
    String name = stream();
    try {
      found = test.read(which);
      StoredSnapshot loaded = test.store.loadSnapshot(name);
      snapshot = loaded == null ? null : Bytes.string(loaded.data());
    } catch (LogDamageException e) {
      throw e;
    } catch (IOException e) {
      assertThat(test.disk.lastFailed()).isNotEmpty();
      return;
    }
    assertThat(found).isEqualTo(model.read(which));
    assertThat(snapshot).isEqualTo(model.snapshot(name));
  }

  private Step randomStep() {
    String data = "x".repeat(random.nextInt(10) == 0 ? random.nextInt(3000) : random.nextInt(50));
    String id = "" + random.nextInt(400);
    int version = random.nextInt(-2, 12);
    return switch (random.nextInt(20)) {
      case 0 -> new Step(Action.DELETE, stream(), "", random.nextInt(-2, 0), "");
      case 1, 2 -> new Step(Action.SNAPSHOT, stream(), "", random.nextInt(20), data);
      default -> new Step(Action.APPEND, stream(), id, random.nextInt(3) == 0 ? version : -1, data);
    };
  }

  private CompletableFuture<AppendResult> submit(Step step) {
    byte[] data = Bytes.of(step.data());
    return switch (step.action()) {
      case APPEND ->
          test.store.append(step.stream(), new NewEvent(step.id(), "", data), step.version());
      case DELETE -> test.store.delete(step.stream(), step.version());
      case SNAPSHOT -> test.store.saveSnapshot(step.stream(), step.version(), data);
    };
  }

  /** Submits a few random write operations as one batch. */
  private void append() {
    List<Step> steps = new ArrayList<>();
    List<CompletableFuture<AppendResult>> futures = new ArrayList<>();
    for (int i = random.nextInt(4); i >= 0; i--) {
      steps.add(randomStep());
      futures.add(submit(steps.getLast()));
    }
    try {
      test.store.runOnce();
    } finally {
      for (int i = 0; i < steps.size(); i++) {
        compare(steps.get(i), futures.get(i));
      }
    }
  }

  /**
   * Compares an operation's outcome with the model. An unacknowledged operation may or may not be
   * on disk, so it goes at the end of the model.
   */
  private void compare(Step step, CompletableFuture<AppendResult> future) {
    Outcome outcome = future.isDone() ? outcome(future) : null;
    if (outcome != null && outcome.reason() == Reason.NOT_WRITTEN) {
      assertThat(test.disk.lastFailed()).isNotEmpty();
      return;
    }
    Outcome expected = model.take(step);
    if (outcome == null || outcome.reason() == Reason.FAILED) {
      hasFailed = true;
    } else {
      assertThat(outcome).describedAs("%s", step).isEqualTo(expected);
      acknowledged.add(new Acknowledged(test.clock.millis(), model.entries.size()));
    }
  }

  private static Outcome outcome(CompletableFuture<AppendResult> future) {
    try {
      return new Outcome(future.getNow(null), null);
    } catch (CompletionException e) {
      return new Outcome(null, ((AppendException) e.getCause()).reason());
    }
  }

  // ---- comparing with the model

  /** Opens the event store on a fault-free copy of the disk and verifies its contents. */
  private void check(boolean keepsAll, boolean hasStarted) throws IOException {
    if (hasStarted) {
      checkListener();
    }
    long lastMillis = syncFailedMillis == 0 ? test.clock.millis() : syncFailedMillis;
    long promised = keepsAll ? Long.MAX_VALUE : lastMillis - lossMillis();
    int least = 0;
    for (Acknowledged then : acknowledged) {
      least = then.millis < promised || durability.isSyncedEach() ? then.count : least;
    }
    test.disk.failAfter(Long.MAX_VALUE / 2, "");
    test.open(durability);
    int found = (int) test.store.end();
    assertThat(found).describedAs("events found").isBetween(least, model.entries.size());
    model.entries.subList(found, model.entries.size()).clear();
    assertThat(test.read(Selection.all(0))).isEqualTo(model.read(Selection.all(0)));
    for (int i = 0; i < 4; i++) {
      Selection stream = Selection.stream("s" + i, 0);
      assertThat(test.read(stream)).isEqualTo(model.read(stream));
    }
    acknowledged.clear();
    acknowledged.add(new Acknowledged(0, found));
    test.disk = test.disk.afterKill();
  }

  private long lossMillis() {
    return 2 * durability.interval().toMillis();
  }

  /**
   * Asserts that the subscriber received each event exactly once and in order, and received no
   * unacknowledged event.
   */
  private void checkListener() {
    if (listener.error != null && !(listener.error instanceof PowerCut)) {
      assertThat(lastFailed).isNotEmpty();
    }
    List<String> all = new ArrayList<>();
    for (int i = 0; i < model.entries.size(); i++) {
      EventModel.Entry entry = model.entries.get(i);
      if (entry.step().action() == Action.APPEND && i >= listenedFrom) {
        all.add(i + " " + entry.step().stream() + "/" + entry.version() + " " + entry.step().id());
      } else if (entry.step().action() == Action.DELETE && i >= listenedFrom) {
        all.add(i + " " + entry.step().stream() + "/" + entry.version() + " deleted");
      }
    }
    if (!listener.events.isEmpty()) {
      assertThat(all).containsSubsequence(listener.events);
    }
    assertThat(listener.events).doesNotHaveDuplicates();
  }
}
