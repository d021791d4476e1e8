package io.hydrion.module.event.store;

import static io.hydrion.module.event.group.EventGroups.Caller.INTERNAL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.group.EventGroups;
import io.hydrion.module.event.group.EventGroups.Delivery;
import io.hydrion.module.event.group.GroupSettings;
import io.hydrion.module.event.group.GroupStatus;
import io.hydrion.module.event.group.PassedVersions;
import io.hydrion.module.event.segment.EventRepair;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests consumer groups on a simulated disk: their order, their bounds, and their records. */
class EventGroupsTest {
  private static final long TIMEOUT = 1000;
  private static final long[] ALL = {};

  private final TestStore test = new TestStore(new Random(1));
  private EventGroups groups;
  private Thread appender;
  private long bytesMax = Long.MAX_VALUE;

  @BeforeEach
  void start() throws IOException {
    test.store =
        new EventStore(
            TestStore.DIR, SyncPolicy.everyWrite(), test.environment(test.disk, 16_000, 1000));
    groups = groupsOf(test);
    Appender running = test.store.appender;
    appender = Thread.ofPlatform().daemon().start(() -> running.run(() -> {}));
  }

  @AfterEach
  void stop() throws InterruptedException {
    test.store.appender.stop();
    appender.join();
  }

  private EventGroups groupsOf(TestStore of) {
    return new EventGroups(of.store, new ReadMemory(1 << 20, null), test.clock, () -> bytesMax);
  }

  private void cutPower() throws Exception {
    stop();
    test.disk = test.disk.afterPowerCut();
    start();
  }

  private void create(String stream, String prefix, int maxDeliveries) throws IOException {
    groups.create(INTERNAL, new GroupSettings("g", stream, prefix, TIMEOUT, maxDeliveries), 0);
  }

  private void append(String stream, int count) {
    test.store.append(stream, Collections.nCopies(count, TestStore.event("", "data")), -1).join();
  }

  private void create(String name, String prefix) throws IOException {
    groups.create(INTERNAL, new GroupSettings(name, null, prefix, TIMEOUT, 0), 0);
  }

  private Delivery deliver(String consumer, int count) throws IOException {
    return deliver("g", consumer, count);
  }

  private int nack(String consumer, Event event, long delayMillis) throws IOException {
    return groups.release(INTERNAL, "g", consumer, delayMillis, event.position());
  }

  private static long[] positions(List<Event> events) {
    return events.stream().mapToLong(Event::position).toArray();
  }

  private Delivery deliver(String group, String consumer, int count) throws IOException {
    try (ReadMemory.Held<Delivery> held = groups.read(INTERNAL, group, consumer, count)) {
      return held.value();
    }
  }

  private List<Event> read(String consumer, int count) throws IOException {
    return deliver(consumer, count).events();
  }

  private int ack(String consumer, List<Event> events) throws IOException {
    return groups.acknowledge(INTERNAL, "g", consumer, positions(events));
  }

  private static List<String> names(List<Event> events) {
    return events.stream().map(event -> event.stream() + event.version()).toList();
  }

  private List<String> drain() throws IOException {
    List<String> all = new ArrayList<>();
    for (List<Event> events; !(events = read("drain", 1000)).isEmpty(); ack("drain", events)) {
      all.addAll(names(events));
    }
    return all;
  }

  private GroupStatus status() throws IOException {
    return groups.status(INTERNAL, "g");
  }

  /** What the workers of the random test know of one event stream. */
  private static final class Known {
    long appended;
    long handled;
    String holder = "";
    long heldTo;
    long dueMillis;
  }

  @ParameterizedTest
  @CsvSource({", ''", ", a", "a0, ''"})
  void randomWork_keepsEachStreamInOrderWithOneConsumer(String stream, String prefix)
      throws Exception {
    Random random = new Random(TestSeed.get());
    create(stream, prefix, 0);
    Map<String, Known> streams = new HashMap<>();
    Map<String, List<Event>> batches = new HashMap<>();
    for (int step = 0; step < TestEffort.times(600); step++) {
      String consumer = "c" + random.nextInt(3);
      List<Event> batch = batches.computeIfAbsent(consumer, none -> new ArrayList<>());
      int choice = random.nextInt(100);
      if (choice < 15) {
        String name = (random.nextBoolean() ? "a" : "b") + random.nextInt(3);
        int count = 1 + random.nextInt(4);
        append(name, count);
        if (name.startsWith(stream == null ? prefix : stream)) {
          streams.computeIfAbsent(name, none -> new Known()).appended += count;
        }
      } else if (choice < 22) {
        test.clock.advanceMillis(random.nextLong(TIMEOUT));
      } else if (choice < 24) {
        test.store.scavenge().join();
        cutPower();
      } else if (choice < 27) {
        batch.clear(); // the worker crashes
      } else if (batch.isEmpty()) {
        batch.addAll(read(consumer, 1 + random.nextInt(8)));
        checkDelivery(streams, consumer, batch);
      } else {
        answer(streams, consumer, batch.removeFirst(), choice < 33);
      }
      GroupStatus status = status();
      assertThat(status.lag() + status.pending())
          .isEqualTo(
              streams.values().stream().mapToLong(known -> known.appended - known.handled).sum());
    }
    test.clock.advanceMillis(TIMEOUT);
    drain();
    assertThat(status().acknowledged())
        .isEqualTo(streams.values().stream().mapToLong(known -> known.appended).sum());
    assertThat(groups.bytes()).isZero();
  }

  private void checkDelivery(Map<String, Known> streams, String consumer, List<Event> batch) {
    long now = test.clock.millis();
    Set<String> seen = new HashSet<>();
    for (Event event : batch) {
      Known known = streams.get(event.stream());
      if (seen.add(event.stream())) {
        assertThat(known.heldTo == known.handled || known.dueMillis <= now).isTrue();
        known.holder = consumer;
        known.heldTo = known.handled;
        known.dueMillis = now + TIMEOUT;
      }
      assertThat(event.version()).isEqualTo(known.heldTo++);
    }
    if (batch.isEmpty()) {
      assertThat(streams.values())
          .allMatch(
              known ->
                  known.handled == known.appended
                      || (known.heldTo > known.handled && known.dueMillis > now));
    }
  }

  private void answer(Map<String, Known> streams, String consumer, Event event, boolean fails)
      throws IOException {
    Known known = streams.get(event.stream());
    boolean holds = known.holder.equals(consumer) && event.version() < known.heldTo;
    assertThat(
            fails
                ? groups.release(INTERNAL, "g", consumer, 0, event.position())
                : ack(consumer, List.of(event)))
        .isEqualTo(holds ? 1 : 0);
    if (holds && fails) {
      known.heldTo = known.handled;
    } else if (holds) {
      known.handled++;
    }
  }

  /**
   * In each group, the first event of some streams always fails with a long delay, and other events
   * fail once or kill their worker once. A further group is abandoned with more than all the
   * memory.
   */
  @Test
  void handlersThatFailDelayAndDie_stopNoHealthyStreamOrGroup() throws Exception {
    Random random = new Random(TestSeed.get());
    bytesMax = 300_000;
    create("abandoned", "");
    List<String> working = List.of("g", "h");
    for (String group : working) {
      create(group, "");
    }
    for (int i = 0; i < 12; i++) {
      append("stuck" + i, 100);
    }
    deliver("abandoned", "gone", 1000);
    assertThat(groups.isThrottled()).isTrue();
    Map<String, Long> appended = new HashMap<>();
    Map<String, Long> handled = new HashMap<>();
    Set<String> failed = new HashSet<>();
    for (int round = 0; round < TestEffort.times(8); round++) {
      for (int i = 0; i < 6; i++) {
        String stream = "ok" + random.nextInt(5);
        int count = 1 + random.nextInt(10);
        append(stream, count);
        working.forEach(group -> appended.merge(group + stream, (long) count, Long::sum));
      }
      // Only a death may make a healthy stream wait, and only for one timeout.
      for (boolean hasDied = true; hasDied; test.clock.advanceMillis(TIMEOUT)) {
        hasDied = false;
        for (String group : working) {
          for (List<Event> batch;
              !(batch = deliver(group, "c", 1 + random.nextInt(100)).events()).isEmpty(); ) {
            hasDied |= !work(group, batch, random, handled, failed);
          }
        }
      }
      assertThat(handled).isEqualTo(appended);
      for (String group : working) {
        assertThat(groups.status(INTERNAL, group).pending()).isEqualTo(12);
      }
      if (random.nextInt(3) == 0) {
        cutPower();
      }
    }
  }

  /** Handles a reply, and checks each stream's order. Returns false if the worker dies. */
  private boolean work(
      String group, List<Event> batch, Random random, Map<String, Long> handled, Set<String> failed)
      throws IOException {
    Set<String> givenBack = new HashSet<>();
    for (Event event : batch) {
      String key = group + event.stream();
      boolean isStuck = event.stream().startsWith("stuck");
      boolean fails = random.nextInt(10) == 0 && failed.add(key + ":" + event.version());
      if (givenBack.contains(key)) {
        continue;
      }
      assertThat(event.version()).isEqualTo(handled.getOrDefault(key, 0L));
      if (fails && random.nextInt(4) == 0) {
        return false;
      } else if (fails || isStuck) {
        givenBack.add(key);
        long delay = isStuck ? GroupSettings.MILLIS_MAX : 0;
        assertThat(groups.release(INTERNAL, group, "c", delay, event.position())).isOne();
      } else {
        assertThat(groups.acknowledge(INTERNAL, group, "c", positions(List.of(event)))).isOne();
        handled.merge(key, 1L, Long::sum);
      }
    }
    return true;
  }

  @Test
  void eventsBehindADelayedOne_takeNoMemory_andKeepTheirDeliveries() throws Exception {
    create(null, "", 0);
    for (int i = 0; i < 10; i++) {
      append("s" + i + "-", 1000);
      nack("c", read("c", 1000).getFirst(), TIMEOUT);
    }
    append("healthy", 1);
    assertThat(drain()).containsExactly("healthy0");
    assertThat(groups.bytes()).isLessThan(10_000);
    cutPower();
    assertThat(List.of(status().pending(), status().lag())).containsExactly(10L, 9990L);
    test.clock.advanceMillis(TIMEOUT);
    Delivery again = deliver("c", 12);
    assertThat(names(again.events()).subList(9, 12)).containsExactly("s9-0", "s0-1", "s0-2");
    assertThat(again.deliveries().subList(9, 12)).containsExactly(2L, 1L, 1L);
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void eventsFinishedOutOfOrder_areNotDeliveredAgain(boolean hasMemory) throws Exception {
    create(null, "", 0);
    append("a", 40);
    List<Event> batch = read("c", 40);
    bytesMax = hasMemory ? Long.MAX_VALUE : 0;
    groups.park(INTERNAL, "g", "c", batch.get(1).position());
    ack("c", batch.stream().filter(event -> event.version() % 2 == 1).toList());
    nack("c", batch.get(4), TIMEOUT);
    nack("c", batch.get(0), 0);
    assertThat(status().pending()).isEqualTo(hasMemory ? 1 : 10);
    cutPower();
    assertThat(drain())
        .isEqualTo(names(batch.stream().filter(event -> event.version() % 2 == 0).toList()));
  }

  @Test
  void replayedEvents_waitInTheBacklog() throws IOException {
    create(null, "", 0);
    append("a", 50);
    for (Event event : read("c", 49)) {
      groups.park(INTERNAL, "g", "c", event.position());
    }
    groups.unpark(INTERNAL, "g", ALL, true);
    assertThat(groups.bytes()).isLessThan(1000);
    assertThat(status().position()).isOne();
    assertThat(drain()).hasSize(50).startsWith("a0").endsWith("a49");
  }

  /** The rate is counted in calls, each of which is a round trip and waits for the disk. */
  @ParameterizedTest
  @ValueSource(ints = {100, 1000})
  void onePercentOfTransientFailures_costsLessThanHalfOfTheRate(int count) throws IOException {
    int events = 10_000;
    create(null, "", 10);
    for (int i = 0; i < events / 10; i++) {
      append("s" + i % 500, 10);
    }
    int calls = 0;
    for (Delivery each; !(each = deliver("c", count)).events().isEmpty(); calls += 2) {
      Delivery reply = each;
      long[] failed =
          IntStream.range(0, reply.events().size())
              .filter(i -> reply.deliveries().get(i) == 1)
              .mapToLong(i -> reply.events().get(i).position())
              .filter(position -> position % 100 == 42)
              .toArray();
      if (failed.length > 0) {
        assertThat(groups.release(INTERNAL, "g", "c", 0, failed)).isPositive();
        calls++;
      }
      ack("c", reply.events());
    }
    assertThat(status().acknowledged()).isEqualTo(events);
    int callsWithoutFailures = 2 * events / count;
    assertThat(calls).isBetween(callsWithoutFailures + events / count, 2 * callsWithoutFailures);
  }

  @Test
  void afterAFailure_aStreamGetsGrowingPartsOfAReply() throws IOException {
    create(null, "", 0);
    append("a", 1000);
    nack("c", read("c", 500).getFirst(), 0);
    append("b", 1);
    List<Event> first = read("c", 500);
    assertThat(names(first)).hasSize(66).startsWith("a0", "a1").endsWith("a64", "b0");
    ack("c", first);
    assertThat(names(read("c", 500))).hasSize(128).startsWith("a65");
  }

  @Test
  void lastDelivery_comesAlone_evenAfterANack() throws IOException {
    create(null, "", 2);
    append("a", 2);
    nack("c", read("c", 2).getFirst(), 0);
    assertThat(names(read("c", 2))).containsExactly("a0");
  }

  @Test
  void limitOnMemory_fallsOnTheGroupThatUsesIt() throws IOException {
    bytesMax = 300_000;
    create("abandoned", "");
    create("g", "");
    append("a", 1000);
    assertThat(deliver("abandoned", "gone", 1000).events()).hasSizeBetween(900, 999);
    append("b", 1000);
    assertThat(read("dead", 100)).hasSize(100);
    assertThat(read("c", 100)).hasSize(100);
    assertThat(deliver("abandoned", "other", 100).events()).isEmpty();
  }

  @Test
  void newTimeout_appliesToHeldEvents_andOutlastsARestart() throws Exception {
    create(null, "", 5);
    append("a", 1);
    append("b", 1);
    nack("dead", read("dead", 2).getLast(), TIMEOUT);
    groups.alter(INTERNAL, "g", 10, GroupSettings.UNCHANGED);
    cutPower();
    assertThat(status().settings()).isEqualTo(new GroupSettings("g", null, "", 10, 5));
    test.clock.advanceMillis(10);
    assertThat(drain()).containsExactly("a0");
  }

  @Test
  void slowWorker_extendsItsTimeForAStream() throws Exception {
    create(null, "", 0);
    append("a", 2);
    append("b", 1);
    List<Event> held = read("slow", 3);
    long[] first = positions(held.subList(0, 1));
    test.clock.advanceMillis(TIMEOUT - 1);
    assertThat(groups.extend(INTERNAL, "g", "other", first)).isZero();
    assertThat(groups.extend(INTERNAL, "g", "slow", first)).isOne();
    ack("slow", held.subList(0, 1));
    cutPower();
    test.clock.advanceMillis(TIMEOUT - 1);
    assertThat(drain()).containsExactly("b0");
    test.clock.advanceMillis(1);
    assertThat(drain()).containsExactly("a1");
  }

  @ParameterizedTest
  @CsvSource({"a, 0", ", 1"})
  void movedGroup_goesOnFromThere(String stream, long first) throws Exception {
    create(stream, "", 0);
    append("a", 5);
    List<Event> held = read("c", 4);
    groups.park(INTERNAL, "g", "c", held.get(0).position());
    groups.park(INTERNAL, "g", "c", held.get(3).position());
    ack("c", held.subList(1, 2));
    assertThat(status().position()).isEqualTo(first + 2);
    groups.move(INTERNAL, "g", first + 1);
    assertThat(ack("c", held)).isZero();
    cutPower();
    assertThat(status()).isEqualTo(new GroupStatus(status().settings(), first + 1, 4, 0, 1, 1, 0));
    assertThat(names(read("c", 2))).containsExactly("a1", "a2");
    groups.move(INTERNAL, "g", EventGroups.NEW_ONLY);
    append("a", 1);
    assertThat(drain()).containsExactly("a5");
  }

  @ParameterizedTest
  @CsvSource({"its-consumer, true", "its-name, false"})
  void damagedRecord_failsOnlyItsOwnGroup(String text, boolean hasName) throws Exception {
    create("its-name", "");
    create("g", "");
    append("a", 1);
    deliver("its-name", "its-consumer", 1);
    append("a", 1);
    test.store.appender.closeSegment();
    stop();
    test.store.close();
    Path file = test.store.segments.list().getFirst().file();
    byte[] bytes = test.disk.bytes(file);
    bytes[Bytes.string(bytes).indexOf(text)]++;
    test.disk.put(file, bytes);
    start();

    assertThatThrownBy(() -> deliver("its-name", "c", 1)).hasMessageContaining("is damaged");
    assertThat(groups.isDamaged()).isTrue();
    assertThat(drain()).containsExactly("a0", "a1");
    create("new", "");
    assertThat(deliver("new", "c", 9).events()).hasSize(2);
    assertThat(groups.list(INTERNAL))
        .map(each -> each.settings().name())
        .containsExactly("g", "new");
    assertThat(groups.destroy(INTERNAL, "its-name")).isEqualTo(hasName);
    assertThat(groups.isDamaged()).isEqualTo(!hasName);
  }

  @Test
  void eventThatCrashesWorkers_isParkedAlone_andCanBeReplayed() throws Exception {
    create(null, "", 2);
    append("a", 3);
    append("b", 1);
    List<String> handled = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      List<Event> events = read("c", 10);
      if (!names(events).contains("a1")) {
        handled.addAll(names(events));
        ack("c", events);
      }
      test.clock.advanceMillis(TIMEOUT);
    }
    assertThat(handled).containsExactlyInAnyOrder("a0", "a2", "b0");
    cutPower();
    assertThat(groups.unpark(INTERNAL, "g", ALL, true)).isOne();
    assertThat(drain()).containsExactly("a1");
  }

  /** The worker acknowledges whole replies, so the group cannot tell how far it came. */
  @ParameterizedTest
  @CsvSource({"0", "1", "50", "99"})
  void eventThatCrashesWorkers_costsFewCrashes_whereverItIsInItsReply(int version)
      throws IOException {
    int maxDeliveries = 3;
    create(null, "", maxDeliveries);
    append("a", 100);
    int crashes = 0;
    for (List<Event> batch; !(batch = read("c", 100)).isEmpty(); ) {
      if (names(batch).contains("a" + version)) {
        crashes++;
        test.clock.advanceMillis(TIMEOUT);
      } else {
        ack("c", batch);
      }
    }
    assertThat(List.of(status().acknowledged(), status().parked())).containsExactly(99L, 1L);
    assertThat(crashes).isEqualTo(version == 0 ? maxDeliveries : maxDeliveries + 1);
  }

  @Test
  void workerThatIsTooSlowForAReply_getsItsEventsOneAtATime_andThenMoreAgain() throws IOException {
    create(null, "", 0);
    append("a", 200);
    read("c", 100);
    test.clock.advanceMillis(TIMEOUT);
    for (int i = 0; i < 100; i++) {
      List<Event> batch = read("c", 100);
      assertThat(names(batch)).containsExactly("a" + i);
      ack("c", batch);
    }
    assertThat(read("c", 100)).hasSize(64);
  }

  @Test
  void skippedEvents_areCountedOnce_alsoIfNothingWasDelivered() throws Exception {
    create(null, "", 0);
    append("a", 3);
    test.store.delete("a", -1).join();
    assertThat(drain()).isEmpty();
    cutPower();
    assertThat(List.of(status().skipped(), status().lag())).containsExactly(3L, 0L);
  }

  @Test
  void eventThatAlwaysFails_doesNotStarveOtherStreams() throws IOException {
    create(null, "", 0);
    append("a", 1);
    append("b", 1);
    for (int i = 0; i < 2; i++) {
      groups.release(INTERNAL, "g", "c", 0, read("c", 1).getFirst().position());
    }
    assertThat(names(read("c", 1))).containsExactly("b0");
  }

  @Test
  void stuckStream_takesConstantMemory_andHoldsUpNoOther() throws IOException {
    create(null, "", 0);
    append("hot", 10_000);
    append("hot", 10_000);
    append("b", 1);
    assertThat(status().lag()).isEqualTo(20_001);
    assertThat(groups.bytes()).isZero();
    read("stalled", 1);
    assertThat(drain()).containsExactly("b0");
    assertThat(groups.bytes()).isLessThan(1000);
    assertThat(status().lag()).isEqualTo(19_999);
  }

  @ParameterizedTest
  @CsvSource({"1, 10000", "6350, 100"})
  void consumerThatNeverAcknowledges_isStoppedAtTheLimit(int nameLength, int limit)
      throws IOException {
    create(null, "", 0);
    for (int i = 0; i < 12; i++) {
      append("s".repeat(nameLength) + i, limit / 10);
    }
    List<Event> held = new ArrayList<>();
    while (held.addAll(read("c", limit / 10))) {
      assertThat(groups.bytes()).isLessThan(4 << 20);
    }
    assertThat(held).hasSize(limit);
    CompletableFuture<Void> signal = deliver("other", 1).signal();
    assertThat(signal).isNotDone();
    ack("c", held.subList(0, 1));
    assertThat(signal).isDone();
  }

  @Test
  void blockedConsumer_isWokenWhenOtherGroupsHaveFreedTheirMemory() throws IOException {
    bytesMax = 0;
    create(null, "", 0);
    append("a", 10);
    append("b", 1);
    assertThat(read("slow", 100)).hasSize(10);
    Delivery blocked = deliver("c", 1);
    groups.wakeDue();
    assertThat(blocked.signal()).isNotDone();
    bytesMax = Long.MAX_VALUE;
    groups.wakeDue();
    assertThat(blocked.signal()).isDone();
    assertThat(names(read("c", 1))).containsExactly("b0");
  }

  @Test
  void atTheLimitOfParkedEvents_aFailingEventIsRetried() throws IOException {
    bytesMax = 0;
    create("a", "", 2);
    append("a", 11);
    for (Event event : read("c", 100)) {
      groups.park(INTERNAL, "g", "c", event.position());
    }
    for (int i = 1; i < 5; i++) {
      Delivery delivery = deliver("c", 1);
      assertThat(delivery.deliveries()).containsExactly((long) i);
      assertThatThrownBy(
              () -> groups.park(INTERNAL, "g", "c", delivery.events().getFirst().position()))
          .hasMessageContaining("too many");
      test.clock.advanceMillis(TIMEOUT);
    }
    assertThat(groups.unpark(INTERNAL, "g", ALL, false)).isEqualTo(10);
    assertThat(drain()).isEmpty();
    assertThat(status().parked()).isOne();
  }

  @ParameterizedTest
  @CsvSource({"a, true", "a, false", ", true", ", false"})
  void removedEvents_areSkippedAndCounted_whereverTheyWait(String stream, boolean deletes)
      throws IOException {
    create(stream, "", 0);
    append("a", 4);
    groups.park(INTERNAL, "g", "c", read("c", 2).getFirst().position());
    assertThat(drain()).isEmpty();
    append("a", 2);
    (deletes ? test.store.delete("a", -1) : test.store.setRetention("a", new Retention(1, 0)))
        .join();
    append("a", 1);
    if (stream == null) {
      test.store.purge().join();
    }
    groups.unpark(INTERNAL, "g", ALL, true);
    test.clock.advanceMillis(TIMEOUT);
    assertThat(drain()).containsExactly("a6");
    assertThat(status())
        .isEqualTo(new GroupStatus(status().settings(), status().position(), 0, 0, 0, 1, 6));
    assertThat(groups.skipped()).isEqualTo(6);
  }

  @Test
  void callsThatChangeNothing_writeNothing() throws IOException {
    create(null, "a", 0);
    append("a", 2);
    append("b", 1);
    List<Event> held = read("stalled", 1);
    long end = test.store.end();
    assertThat(read("c", 1)).isEmpty();
    assertThat(ack("c", held)).isZero();
    assertThat(status().lag()).isOne();
    assertThat(test.store.end()).isEqualTo(end);
  }

  @Test
  void largeEvents_comeInSmallerReplies() throws IOException {
    create(null, "", 0);
    for (int size : new int[] {1, 100_000, 100_000, 500_000, 1}) {
      test.store.append("a", new NewEvent("", "", new byte[size]), -1).join();
    }
    assertThat(ack("c", read("c", 10))).isEqualTo(2);
    assertThat(drain()).containsExactly("a2", "a3", "a4");
  }

  @Test
  void fullDisk_takesAcknowledgements_andARefusedReadSkipsNothing() throws IOException {
    create(null, "", 0);
    append("a", 3);
    List<Event> first = read("c", 1);
    test.store.appender.closeSegment();
    test.disk.setCapacity(test.disk.used());
    assertThat(ack("c", first)).isOne();
    assertThatThrownBy(() -> read("c", 1)).hasCauseInstanceOf(AppendException.class);
    test.disk.setCapacity(Long.MAX_VALUE);
    assertThat(drain()).containsExactly("a1", "a2");
  }

  @Test
  void recordAfterARefusedOne_isRefusedToo() throws IOException {
    GroupLog log = new GroupLog(test.store, 0);
    AtomicInteger calls = new AtomicInteger();
    test.store.appender.refuse(
        () ->
            calls.incrementAndGet() == 2
                ? new AppendException(AppendException.Reason.BUSY, "", -1)
                : null);
    for (int i = 0; i < 3; i++) {
      log.write(new byte[1], i == 0, false);
    }
    assertThatThrownBy(log.confirmation()::run).hasMessageContaining("could not be saved");
    assertThat(new GroupLog(test.store, 0).load()).hasSize(1);
  }

  @Test
  void obsoleteRecords_areSwept_butNotDuringACopy() throws Exception {
    create(null, "", 0);
    append("stuck", 4);
    groups.park(INTERNAL, "g", "stalled", read("stalled", 3).getFirst().position());
    append("a", 500);
    for (int i = 0; i < 499; i++) {
      ack("c", read("c", 1));
    }
    ReadMemory.Held<Long> copy = new StoreReplication(test.store).beginCopy();
    assertThat(test.store.scavenge().join().bytes()).isZero();
    copy.close();
    long used = test.disk.used();
    GroupStatus before = status();
    test.clock.advanceMillis(61_000);
    test.store.runOnce();
    assertThat(test.disk.used()).isLessThan(used - 30_000);
    TestStore replica = TestStore.open();
    test.replicateTo(replica);
    assertThat(groupsOf(replica).list(INTERNAL)).containsExactly(before);
    TestStore restored = TestStore.open();
    new StoreReplication(restored.store)
        .restore(new StoreReplication(test.store).records(0).bytes());
    assertThat(groupsOf(restored).list(INTERNAL)).containsExactly(before);
    cutPower();
    assertThat(drain()).containsExactly("stuck1", "stuck2", "a499", "stuck3");
  }

  @Test
  void afterARepairLostAChange_theGroupRepeatsEvents() throws Exception {
    create(null, "", 0);
    append("a", 2);
    ack("victim", read("victim", 1));
    stop();
    test.store.close();
    Path file = test.store.segments.list().getFirst().file();
    byte[] bytes = test.disk.bytes(file);
    bytes[Bytes.string(bytes).indexOf("victim")]++;
    test.disk.put(file, bytes);
    try (EventRepair repair =
        new EventRepair(test.disk, TestStore.DIR, new PassedVersions(), line -> {})) {
      assertThat(repair.check()).isFalse();
      repair.repair();
    }
    start();
    assertThat(drain()).containsExactly("a0", "a1");
    cutPower();
    assertThat(drain()).isEmpty();
  }
}
