package io.hydrion.module.event.store;

import static io.hydrion.module.event.store.EventStore.ANY_VERSION;
import static io.hydrion.module.event.store.EventStore.NO_STREAM;
import static io.hydrion.module.event.store.EventStore.STREAM_EXISTS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SnapshotStrategy;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.store.TestStore.Listener;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.testing.Nightly;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the features of the embedded event store. {@code EventHttpTest} and {@code EventGrpcTest}
 * cover its network APIs, {@code EventClientTest} its client, {@code BankAccountTest} its example,
 * and {@code StressTest} its tools.
 */
class EventStoreTest {
  private final TestStore test;

  EventStoreTest() throws IOException {
    test = TestStore.open();
  }

  // ---- appending events

  @Test
  void append_returnsPositionAndVersion() {
    assertThat(test.append("a", "1")).isEqualTo(new AppendResult(0, 0, false));
    assertThat(test.append("b", "1")).isEqualTo(new AppendResult(1, 0, false));
    assertThat(test.append("a", "2")).isEqualTo(new AppendResult(2, 1, false));
  }

  @Test
  void append_refusesWhatIsTooLong() {
    NewEvent large = new NewEvent("", "", new byte[Event.DATA_MAX + 1]);
    NewEvent named = new NewEvent("i".repeat(70_000), "", Bytes.EMPTY);
    assertThatThrownBy(() -> test.store.append("a", large, ANY_VERSION))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> test.store.append("a", named, ANY_VERSION))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> test.append("", "1")).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> test.append("a", "1", -3))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void append_takesTheLongestEvent() throws IOException {
    byte[] data = new byte[Event.DATA_MAX];
    new Random(1).nextBytes(data);
    test.done(test.store.append("a", new NewEvent("1", "", data), ANY_VERSION));
    test.append("a", "2");
    assertThat(test.store.read(Selection.stream("a", 0), 2).getFirst().data()).isEqualTo(data);
  }

  // ---- appends with an expected version

  @Test
  void expectedVersion_any_isNeverWrong() {
    assertThat(test.append("a", "1", ANY_VERSION).version()).isEqualTo(0);
    assertThat(test.append("a", "2", ANY_VERSION).version()).isEqualTo(1);
  }

  @Test
  void expectedVersion_noStream_refusesOneThatExists() {
    assertThat(test.append("a", "1", NO_STREAM).version()).isEqualTo(0);
    AppendException refusal = refusal("a", "2", NO_STREAM);
    assertThat(refusal.reason()).isEqualTo(Reason.STREAM_EXISTS);
    assertThat(refusal).hasMessage("stream already exists");
  }

  @Test
  void expectedVersion_streamExists_refusesOneThatDoesNot() {
    assertThat(refusal("a", "1", STREAM_EXISTS).reason()).isEqualTo(Reason.STREAM_NOT_FOUND);
    test.append("a", "1");
    assertThat(test.append("a", "2", STREAM_EXISTS).version()).isEqualTo(1);
  }

  @Test
  void expectedVersion_number_mustEqualTheEventCount() {
    AppendException none = refusal("a", "1", 1);
    assertThat(none.reason()).isEqualTo(Reason.WRONG_VERSION);
    assertThat(none.currentVersion()).isEqualTo(0);
    test.append("a", "1", NO_STREAM);
    assertThat(test.append("a", "2", 1).version()).isEqualTo(1);
    AppendException late = refusal("a", "3", 1);
    assertThat(late.reason()).isEqualTo(Reason.WRONG_VERSION);
    assertThat(late.currentVersion()).isEqualTo(2);
    assertThat(late).hasMessage("wrong expected version");
  }

  @Test
  void expectedVersion_ofTwoConcurrentAppends_admitsOne() {
    CompletableFuture<AppendResult> first = test.store.append("a", TestStore.event("1", ""), 0);
    CompletableFuture<AppendResult> second = test.store.append("a", TestStore.event("2", ""), 0);
    assertThat(test.refusal(second)).isEqualTo(Reason.STREAM_EXISTS);
    assertThat(test.done(first).version()).isEqualTo(0);
  }

  private AppendException refusal(String stream, String id, long expected) {
    return catchThrowableOfType(AppendException.class, () -> test.append(stream, id, expected));
  }

  // ---- idempotent appends

  @Test
  void duplicateAppend_returnsTheOriginalPosition_beforeTheVersionIsChecked() {
    AppendResult first = test.append("a", "1", NO_STREAM);
    test.append("a", "2");
    AppendResult again = test.append("a", "1", NO_STREAM);
    assertThat(again).isEqualTo(new AppendResult(first.position(), first.version(), true));
  }

  @Test
  void idempotency_isPerStream() {
    test.append("a", "1");
    assertThat(test.append("b", "1").isDuplicate()).isFalse();
  }

  @Test
  void idempotency_ofTwoAtOnce_appendsOne() throws IOException {
    test.store.append("a", TestStore.event("1", ""), ANY_VERSION);
    assertThat(test.append("a", "1").isDuplicate()).isTrue();
    assertThat(test.read(Selection.all(0))).hasSize(1);
  }

  @Test
  void idempotency_holdsForEver() throws IOException {
    int count = 300;
    for (int i = 0; i < count; i++) {
      test.append("s" + i % 7, "id" + i);
    }
    test.done(test.store.delete("s3", ANY_VERSION));
    test.done(test.store.scavenge());
    test.store.close();
    test.open(SyncPolicy.everyWrite());
    for (int i = 0; i < count; i++) {
      if (i % 7 == 3) {
        assertThat(
                test.refusal(test.store.append("s3", TestStore.event("id" + i, ""), ANY_VERSION)))
            .isEqualTo(Reason.DUPLICATE_ID);
      } else {
        assertThat(test.append("s" + i % 7, "id" + i)).isEqualTo(new AppendResult(i, i / 7, true));
      }
    }
  }

  @Test
  void appendWithoutId_isNeverADuplicate() {
    test.append("a", "");
    assertThat(test.append("a", "")).isEqualTo(new AppendResult(1, 1, false));
  }

  // ---- reading events

  @Test
  void read_givesWhatWasAppended() throws IOException {
    long time = test.clock.millis();
    test.done(test.store.append("ä", new NewEvent("id", "käse", new byte[] {0, -1}), 0));
    Event event = test.store.read(Selection.all(0), 1).getFirst();
    assertThat(event)
        .usingRecursiveComparison()
        .isEqualTo(new Event(0, "ä", 0, "id", "käse", time, new byte[] {0, -1}, "", false));
  }

  @Test
  void read_streamAndAll_fromAnyPlace() throws IOException {
    for (int i = 0; i < 100; i++) {
      test.append(i % 10 == 0 ? "rare" : "often", "" + i);
    }
    assertThat(test.read(Selection.stream("rare", 0))).hasSize(10).contains("90 rare/9 90");
    assertThat(test.read(Selection.stream("rare", 8)))
        .containsExactly("80 rare/8 80", "90 rare/9 90");
    assertThat(test.read(Selection.all(98))).containsExactly("98 often/88 98", "99 often/89 99");
    assertThat(test.read(Selection.all(1000))).isEmpty();
    assertThat(test.read(Selection.stream("rare", 10))).isEmpty();
    assertThat(test.read(Selection.stream("none", 0))).isEmpty();
  }

  @Test
  void read_publisher_completesAtTheEnd() {
    for (int i = 0; i < 10; i++) {
      test.append("a", "" + i);
    }
    Listener listener = new Listener(4);
    test.store.publish(Selection.all(2)).subscribe(listener);
    assertThat(listener.events).hasSize(4);
    assertThat(listener.isComplete).isFalse();
    listener.subscription.request(100);
    assertThat(listener.events).hasSize(8);
    assertThat(listener.isComplete).isTrue();
  }

  // ---- subscriptions

  @Test
  void subscribe_catchesUp_andGoesOnLive() {
    test.append("a", "1");
    test.append("b", "1");
    Listener all = new Listener(Long.MAX_VALUE);
    Listener one = new Listener(Long.MAX_VALUE);
    test.store.subscribe(Selection.all(1)).subscribe(all);
    test.store.subscribe(Selection.stream("a", 0)).subscribe(one);
    test.append("a", "2");
    test.append("b", "2");
    assertThat(all.events).containsExactly("1 b/0 1", "2 a/1 2", "3 b/1 2");
    assertThat(one.events).containsExactly("0 a/0 1", "2 a/1 2");
  }

  @Test
  void subscribe_slowSubscriber_losesAndDoublesNothing() {
    Listener listener = new Listener(0);
    test.store.subscribe(Selection.all(0)).subscribe(listener);
    for (int i = 0; i < 500; i++) {
      test.append("a", "" + i);
      if (i % 50 == 0) {
        listener.subscription.request(7);
      }
    }
    assertThat(listener.events).hasSize(70);
    listener.subscription.request(Long.MAX_VALUE);
    assertThat(listener.events)
        .hasSize(500)
        .doesNotHaveDuplicates()
        .last()
        .isEqualTo("499 a/499 499");
  }

  @Test
  void subscribe_cancelled_isToldNothingMore() {
    Listener listener = new Listener(Long.MAX_VALUE);
    test.store.subscribe(Selection.all(0)).subscribe(listener);
    test.append("a", "1");
    listener.subscription.cancel();
    test.append("a", "2");
    assertThat(listener.events).hasSize(1);
  }

  @Test
  void subscribe_completes_whenTheStoreIsClosed() throws IOException {
    Listener listener = new Listener(1);
    test.store.subscribe(Selection.stream("a", 0)).subscribe(listener);
    test.store.close();
    assertThat(listener.isComplete).isTrue();
    assertThat(listener.error).isNull();
  }

  @Test
  void publish_fails_whenTheStoreIsClosedBeforeTheEnd() throws IOException {
    test.append("a", "1");
    test.append("a", "2");
    Listener listener = new Listener(1);
    test.store.publish(Selection.stream("a", 0)).subscribe(listener);
    test.store.close();
    assertThat(listener.isComplete).isFalse();
    assertThat(listener.error).hasMessage("the event store is closed");
  }

  @Test
  void subscriptions_thatStartAfterTheStoreWasClosed_end(@TempDir Path directory) throws Exception {
    EventStore store = EventStore.open(directory);
    store.close();
    for (long demand = 0; demand <= 1; demand++) {
      Listener live = new Listener(demand);
      store.subscribe(Selection.all(0)).subscribe(live);
      Listener finite = new Listener(demand);
      store.publish(Selection.all(0)).subscribe(finite);
      assertThat(live.ended.await(1, TimeUnit.MINUTES)).isTrue();
      assertThat(live.isComplete).isTrue();
      assertThat(finite.ended.await(1, TimeUnit.MINUTES)).isTrue();
      assertThat(finite.error).hasMessage("the event store is closed");
    }
  }

  @Test
  void subscribe_askingForNothing_isAnError() {
    Listener listener = new Listener(0);
    test.store.subscribe(Selection.all(0)).subscribe(listener);
    listener.subscription.request(0);
    assertThat(listener.error).isInstanceOf(IllegalArgumentException.class);
  }

  // ---- deleting event streams

  @Test
  void delete_hidesTheStreamAtOnce() throws IOException {
    test.append("a", "1");
    test.append("b", "1");
    assertThat(test.done(test.store.delete("a", 1))).isEqualTo(new AppendResult(2, 1, false));
    Listener listener = new Listener(Long.MAX_VALUE);
    test.store.subscribe(Selection.all(0)).subscribe(listener);
    assertThat(test.read(Selection.stream("a", 0))).isEmpty();
    assertThat(test.read(Selection.all(0))).containsExactly("1 b/0 1");
    assertThat(listener.events).containsExactly("1 b/0 1", "2 a/1 deleted");
    assertThat(test.read(Selection.stream("a", 0).withDeleted())).containsExactly("0 a/0 1");
    assertThat(test.read(Selection.all(0).withDeleted()))
        .containsExactly("0 a/0 1", "1 b/0 1", "2 a/1 deleted");
  }

  @Test
  void delete_refusesWhatIsNotThere() {
    assertThat(test.refusal(test.store.delete("a", ANY_VERSION)))
        .isEqualTo(Reason.STREAM_NOT_FOUND);
    test.append("a", "1");
    assertThat(test.refusal(test.store.delete("a", 2))).isEqualTo(Reason.WRONG_VERSION);
    test.done(test.store.delete("a", ANY_VERSION));
    assertThat(test.refusal(test.store.delete("a", ANY_VERSION)))
        .isEqualTo(Reason.STREAM_NOT_FOUND);
  }

  @Test
  void delete_thenAppend_beginsAnewAndVersionsGoOn() throws IOException {
    test.append("a", "1");
    test.append("a", "2");
    test.done(test.store.delete("a", ANY_VERSION));
    assertThat(refusal("a", "3", STREAM_EXISTS).reason()).isEqualTo(Reason.STREAM_NOT_FOUND);
    assertThat(refusal("a", "3", 2).reason()).isEqualTo(Reason.WRONG_VERSION);
    assertThat(test.append("a", "3", NO_STREAM).version()).isEqualTo(2);
    assertThat(test.append("a", "4", 3).version()).isEqualTo(3);
    assertThat(test.read(Selection.stream("a", 0))).containsExactly("3 a/2 3", "4 a/3 4");
  }

  @Test
  void delete_scavenging_makesFilesSmallerAndMovesNothing() throws IOException {
    for (int i = 0; i < 200; i++) {
      test.append(i % 2 == 0 ? "gone" : "kept", "" + i);
    }
    test.done(test.store.delete("gone", ANY_VERSION));
    List<String> before = test.read(Selection.all(0));
    Listener slow = new Listener(10);
    test.store.publish(Selection.all(0)).subscribe(slow);
    ScavengeReport report = test.done(test.store.scavenge());
    assertThat(report.events()).isBetween(80L, 100L);
    assertThat(report.segments()).isGreaterThan(5);
    assertThat(report.bytes()).isGreaterThan(report.events() * 10);
    slow.subscription.request(1000);
    assertThat(slow.events).isEqualTo(before).hasSize(100);
    assertThat(test.read(Selection.all(0))).isEqualTo(before);
    assertThat(test.done(test.store.scavenge())).isEqualTo(new ScavengeReport(0, 0, 0));
    test.kill(SyncPolicy.everyWrite());
    assertThat(test.read(Selection.all(0))).isEqualTo(before);
    assertThat(test.read(Selection.stream("gone", 0))).isEmpty();
    assertThat(test.append("gone", "new")).isEqualTo(new AppendResult(201, 100, false));
  }

  // ---- snapshots

  @Test
  void snapshots_areSavedLoadedAndDeleted() throws IOException {
    assertThat(test.store.loadSnapshot("a")).isNull();
    test.append("a", "1");
    test.done(test.store.saveSnapshot("a", 0, Bytes.of("one")));
    test.append("a", "2");
    test.done(test.store.saveSnapshot("a", 1, Bytes.of("two")));
    test.kill(SyncPolicy.everyWrite());
    StoredSnapshot last = test.store.loadSnapshot("a");
    assertThat(last.version()).isEqualTo(1);
    assertThat(last.data()).isEqualTo(Bytes.of("two"));
    assertThat(test.store.loadSnapshot("b")).isNull();
    assertThat(test.read(Selection.all(0))).containsExactly("0 a/0 1", "2 a/1 2");
    test.done(test.store.deleteSnapshot("a"));
    assertThat(test.store.loadSnapshot("a")).isNull();
  }

  @Test
  void snapshots_ofVersionsThatDoNotExist_areRefused() {
    assertThat(test.refusal(test.store.saveSnapshot("a", 0, Bytes.EMPTY)))
        .isEqualTo(Reason.STREAM_NOT_FOUND);
    test.append("a", "1");
    assertThat(test.refusal(test.store.saveSnapshot("a", 1, Bytes.EMPTY)))
        .isEqualTo(Reason.WRONG_VERSION);
  }

  @Test
  void snapshots_goWithTheirStream() throws IOException {
    test.append("a", "1");
    test.done(test.store.saveSnapshot("a", 0, Bytes.of("one")));
    test.done(test.store.delete("a", ANY_VERSION));
    assertThat(test.store.loadSnapshot("a")).isNull();
  }

  @Test
  void snapshots_scavenging_keepsTheLast() throws IOException {
    for (int i = 0; i < 100; i++) {
      test.append("a", "" + i);
      test.done(test.store.saveSnapshot("a", i, Bytes.of("state " + i)));
    }
    List<String> before = test.read(Selection.all(0));
    assertThat(test.done(test.store.scavenge()).events()).isBetween(80L, 99L);
    assertThat(test.store.loadSnapshot("a").version()).isEqualTo(99);
    test.kill(SyncPolicy.everyWrite());
    assertThat(test.store.loadSnapshot("a").version()).isEqualTo(99);
    assertThat(test.read(Selection.all(0))).isEqualTo(before);
  }

  @Test
  void snapshots_strategies() {
    StoredSnapshot last = new StoredSnapshot("a", 4, 1000, Bytes.EMPTY);
    Event event = new Event(9, "a", 7, "", "closed", 3000, Bytes.EMPTY, "", false);
    assertThat(SnapshotStrategy.everyEvents(3).isDue(event, last)).isTrue();
    assertThat(SnapshotStrategy.everyEvents(4).isDue(event, last)).isFalse();
    assertThat(SnapshotStrategy.everyEvents(8).isDue(event, null)).isTrue();
    assertThat(SnapshotStrategy.onTypes("opened", "closed").isDue(event, last)).isTrue();
    assertThat(SnapshotStrategy.onTypes("opened").isDue(event, last)).isFalse();
    assertThat(SnapshotStrategy.every(Duration.ofSeconds(2)).isDue(event, last)).isTrue();
    assertThat(SnapshotStrategy.every(Duration.ofSeconds(3)).isDue(event, last)).isFalse();
    assertThat(SnapshotStrategy.never().isDue(event, null)).isFalse();
    SnapshotStrategy any =
        SnapshotStrategy.anyOf(SnapshotStrategy.never(), SnapshotStrategy.everyEvents(3));
    assertThat(any.isDue(event, last)).isTrue();
  }

  // ---- durability: EventStoreModelTest cuts the power, and checks what each mode promises

  @Test
  void durability_everyWrite_acknowledgesWhatIsSynced() throws IOException {
    boolean[] isSynced = new boolean[1];
    test.append("a", "1");
    test.disk.beforeSync(() -> isSynced[0] = true);
    CompletableFuture<AppendResult> append = test.store.append("a", TestStore.event("2", ""), -1);
    CompletableFuture<Boolean> seen = append.thenApply(where -> isSynced[0]);
    assertThat(test.done(seen)).isTrue();
  }

  @Test
  void durability_async_syncsByIntervalAndSize() throws IOException {
    test.store.close();
    test.open(SyncPolicy.async(Duration.ofMillis(10), 1000));
    int[] syncs = new int[1];
    test.disk.beforeSync(() -> syncs[0]++);
    test.append("a", "1");
    test.clock.advanceMillis(9);
    test.append("a", "2");
    assertThat(syncs[0]).isZero();
    test.clock.advanceMillis(1);
    test.store.runOnce();
    assertThat(syncs[0]).isEqualTo(1);
    test.store.runOnce();
    test.done(test.store.append("a", TestStore.event("3", "x".repeat(1000)), -1));
    assertThat(syncs[0]).isGreaterThan(1);
  }

  @Test
  void durability_appendSync_syncsAtOnce_alsoADuplicate() throws IOException {
    test.store.close();
    test.open(SyncPolicy.everySecond());
    int[] syncs = new int[1];
    test.disk.beforeSync(() -> syncs[0]++);
    test.done(test.store.appendSync("a", TestStore.event("1", ""), 0));
    assertThat(syncs[0]).isEqualTo(1);
    test.append("a", "2");
    assertThat(test.done(test.store.appendSync("a", TestStore.event("2", ""), 0)).isDuplicate())
        .isTrue();
    assertThat(syncs[0]).isEqualTo(2);
  }

  @Test
  void durability_everySecond_syncsAfterASecond() throws IOException {
    test.store.close();
    test.open(SyncPolicy.everySecond());
    int[] syncs = new int[1];
    test.disk.beforeSync(() -> syncs[0]++);
    test.append("a", "1");
    test.clock.advanceMillis(999);
    test.store.runOnce();
    assertThat(syncs[0]).isZero();
    test.clock.advanceMillis(1);
    test.store.runOnce();
    assertThat(syncs[0]).isEqualTo(1);
  }

  // ---- file format

  @Test
  void format_tornTail_isCutOffAndAppendingGoesOn() throws IOException {
    test.append("a", "1");
    Path file = TestStore.DIR.resolve("00000000000000000000.0.events");
    byte[] whole = test.disk.bytes(file);
    int end = whole.length;
    while (whole[end - 1] == 0) {
      end--;
    }
    for (int size = end - 1; size > end - 40; size--) {
      test.disk.put(file, Bytes.copy(whole, 0, size));
      test.kill(SyncPolicy.everyWrite());
      assertThat(test.read(Selection.all(0))).isEmpty();
      assertThat(test.append("a", "2")).isEqualTo(new AppendResult(0, 0, false));
    }
  }

  @Test
  void format_damageInTheMiddle_isAnErrorThatSaysWhere() throws IOException {
    test.append("a", "1");
    test.append("a", "2");
    test.append("a", "3");
    Path file = TestStore.DIR.resolve("00000000000000000000.0.events");
    byte[] bytes = test.disk.bytes(file);
    bytes[80] ^= 1;
    test.disk.put(file, bytes);
    test.kill(SyncPolicy.everyWrite());
    assertThatThrownBy(() -> test.read(Selection.all(0)))
        .isInstanceOf(LogDamageException.class)
        .hasMessageContaining("00000000000000000000.0.events are damaged at offset 32");
  }

  @Test
  void format_damageInAClosedSegment_isFoundWhenItIsRead() throws IOException {
    for (int i = 0; i < 100; i++) {
      test.append("a", "" + i);
    }
    test.store.close();
    Path file = TestStore.DIR.resolve("00000000000000000000.0.events");
    byte[] bytes = test.disk.bytes(file);
    bytes[80] ^= 1;
    test.disk.put(file, bytes);
    test.open(SyncPolicy.everyWrite());
    assertThat(test.read(Selection.all(90))).hasSize(10);
    assertThatThrownBy(() -> test.read(Selection.all(0))).isInstanceOf(LogDamageException.class);
  }

  @Test
  void format_missingSegment_isAnError() throws IOException {
    for (int i = 0; i < 100; i++) {
      test.append("a", "" + i);
    }
    test.store.close();
    List<String> segments =
        test.disk.list(TestStore.DIR).stream().filter(n -> n.endsWith(".events")).sorted().toList();
    test.disk.delete(TestStore.DIR.resolve(segments.get(1)));
    assertThatThrownBy(() -> test.open(SyncPolicy.everyWrite()))
        .isInstanceOf(LogDamageException.class)
        .hasMessageContaining("are missing");
  }

  @Test
  void format_damagedIndex_isMadeAnew() throws IOException {
    for (int i = 0; i < 100; i++) {
      test.append("s" + i % 5, "" + i);
    }
    test.done(test.store.delete("s1", ANY_VERSION));
    List<String> before = test.read(Selection.stream("s2", 0));
    test.store.close();
    for (String name : test.disk.list(TestStore.DIR)) {
      if (name.endsWith(".index")) {
        byte[] bytes = test.disk.bytes(TestStore.DIR.resolve(name));
        bytes[bytes.length - 4000] ^= 1;
        test.disk.put(TestStore.DIR.resolve(name), bytes);
      }
    }
    test.open(SyncPolicy.everyWrite());
    assertThat(test.read(Selection.stream("s2", 0))).isEqualTo(before).hasSize(20);
    assertThat(test.read(Selection.stream("s1", 0))).isEmpty();
    assertThat(test.append("s3", "3").isDuplicate()).isTrue();
  }

  // ---- throughput

  /**
   * Requires only a tenth of the target append rates, so that a busy machine passes. See
   * benchmarks/events for real measurements.
   */
  @Test
  @Nightly
  void appends_meetTheMinimumRate(@TempDir Path directory) throws IOException {
    try (EventStore store = EventStore.open(directory.resolve("synced"))) {
      assertThat(bestRate(store, 100)).isGreaterThan(50);
    }
    SyncPolicy often = SyncPolicy.async(Duration.ofMillis(10), 1 << 20);
    try (EventStore store = EventStore.open(directory.resolve("often"), often)) {
      assertThat(bestRate(store, 10_000)).isGreaterThan(5_000);
    }
    SyncPolicy seldom = SyncPolicy.async(Duration.ofMillis(100), 1 << 20);
    try (EventStore store = EventStore.open(directory.resolve("seldom"), seldom)) {
      assertThat(bestRate(store, 10_000)).isGreaterThan(10_000);
    }
  }

  /**
   * Runs several rounds of {@code count} concurrent appends, and returns the best rate in events
   * per second.
   */
  private static double bestRate(EventStore store, int count) {
    double best = 0;
    for (int round = 0; round < 5; round++) {
      List<CompletableFuture<AppendResult>> all = new ArrayList<>();
      long begin = System.nanoTime();
      for (int i = 0; i < count; i++) {
        all.add(store.append("s" + i % 10, TestStore.event(round + "-" + i, "data"), ANY_VERSION));
      }
      all.forEach(CompletableFuture::join);
      best = Math.max(best, count / ((System.nanoTime() - begin) / 1e9));
    }
    return best;
  }

  // ---- use as a standalone library

  @Test
  void library_opensADirectory_andFindsItsEventsAgain(@TempDir Path directory) throws IOException {
    Path events = directory.resolve("events");
    try (EventStore store = EventStore.open(events)) {
      assertThat(store.append("a", TestStore.event("1", "x"), 0).join().position()).isEqualTo(0);
      assertThatThrownBy(() -> EventStore.open(events)).isInstanceOf(IOException.class);
    }
    try (EventStore store = EventStore.open(events, SyncPolicy.everySecond())) {
      assertThat(store.append("a", TestStore.event("2", "x"), 1).join().version()).isEqualTo(1);
      assertThat(store.read(Selection.stream("a", 0), 10)).hasSize(2);
    }
  }

  @Test
  void library_closeOnAnInterruptedThread_syncsAndAnswersAllAppends(@TempDir Path directory)
      throws IOException {
    for (int synced : new int[] {0, 100}) {
      EventStore store = EventStore.open(directory, SyncPolicy.async(Duration.ofHours(1), 1 << 20));
      List<CompletableFuture<AppendResult>> appends = new ArrayList<>();
      for (int i = 0; i < synced; i++) {
        appends.add(store.appendSync("a", TestStore.event("", "x"), ANY_VERSION));
      }
      store.append("a", TestStore.event("", "x"), ANY_VERSION).join();

      Thread.currentThread().interrupt();
      try {
        store.close();
      } finally {
        assertThat(Thread.interrupted()).isTrue();
      }

      assertThat(appends).allSatisfy(append -> assertThat(append).isCompleted());
    }
  }

  @Test
  void library_closeInTheCallbackOfAnAppend_isRefused(@TempDir Path directory) throws Exception {
    EventStore store = EventStore.open(directory, SyncPolicy.async(Duration.ofHours(1), 1 << 20));
    Thread caller = Thread.currentThread();
    Throwable refusal = null;
    // The callback runs on the caller's thread if the append has completed already.
    for (int i = 0; i < 1000 && refusal == null; i++) {
      refusal =
          store
              .appendSync("a", TestStore.event("", "x"), ANY_VERSION)
              .thenApply(
                  any ->
                      caller.equals(Thread.currentThread()) ? null : catchThrowable(store::close))
              .get(10, TimeUnit.SECONDS);
    }
    assertThat(refusal).hasMessageContaining("cannot close the event store");
    store.close();
  }

  @Test
  void library_closedStore_appendsNothing() throws IOException {
    test.store.close();
    assertThat(test.refusal(test.store.append("a", TestStore.event("1", ""), -1)))
        .isEqualTo(Reason.CLOSED);
  }
}
