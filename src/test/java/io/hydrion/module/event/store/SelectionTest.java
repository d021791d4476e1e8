package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests backward and filtered reads of events. */
class SelectionTest {
  private final TestStore test = TestStore.open();

  SelectionTest() throws IOException {}

  private List<String> events(Selection which) throws IOException {
    return test.read(which).stream().filter(text -> !text.startsWith("checkpoint")).toList();
  }

  @Test
  void anySelection_yieldsWhatAForwardReadHas() throws IOException {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int i = 0; i < 400; i++) {
      String stream = List.of("a1", "a2", "b").get(random.nextInt(3));
      long version =
          test.done(
                  test.store.append(
                      stream,
                      new NewEvent("", "t" + random.nextInt(4), new byte[random.nextInt(300)]),
                      -1))
              .version();
      for (int n = random.nextInt(20) == 0 ? 60 : random.nextInt(2); n > 0; n--) {
        // Snapshots leave gaps between event positions.
        test.done(test.store.saveSnapshot(stream, version, Bytes.EMPTY));
      }
      if (random.nextInt(150) == 0) {
        test.done(test.store.delete(stream, -1));
      }
    }
    test.done(test.store.scavenge());
    List<Event> all = test.store.read(Selection.all(0), 1000);
    for (int i = 0; i < 100; i++) {
      boolean isOfAll = random.nextBoolean();
      boolean isBackward = random.nextBoolean();
      long from =
          random.nextInt(5) == 0
              ? Selection.END
              : random.nextLong(isOfAll ? test.store.end() : 150);
      List<String> types = List.of("t1", "t2").subList(0, random.nextInt(3));
      String prefix = isOfAll && random.nextBoolean() ? "a" : "";
      Selection which =
          new Selection(isOfAll ? null : "a1", from, false).ofTypes(types).withPrefix(prefix);
      List<String> expected =
          all.stream()
              .filter(event -> event.stream().startsWith(isOfAll ? prefix : "a1"))
              .filter(event -> types.isEmpty() || types.contains(event.type()))
              .filter(
                  event ->
                      Long.compare(isOfAll ? event.position() : event.version(), from)
                          != (isBackward ? 1 : -1))
              .map(TestStore::text)
              .toList();
      assertThat(events(isBackward ? which.backward() : which))
          .as("seed %d: %s", seed, which)
          .isEqualTo(isBackward ? expected.reversed() : expected);
    }
  }

  @Test
  void filter_scansABoundedRange_andReturnsWhereToResume() throws IOException {
    TestStore large = new TestStore(new Random(1));
    large.openLarge();
    for (int i = 0; i < 4; i++) {
      large.done(
          large.store.append(
              "s", Collections.nCopies(5000, new NewEvent("", "", Bytes.EMPTY)), -1));
    }
    large.append("s", "x");
    for (Selection which : List.of(Selection.all(0), Selection.stream("s", 0))) {
      List<Event> page = large.store.read(which.ofTypes(List.of("type-x")), 10);
      assertThat(page).hasSize(1);
      assertThat(Long.parseLong(page.getFirst().checkpoint())).isBetween(1L, 16384L);
      assertThat(large.read(which.ofTypes(List.of("type-x")))).endsWith("20000 s/20000 x");
      assertThat(large.read(which.from(Selection.END).backward().ofTypes(List.of("type-x"))))
          .hasSize(2)
          .startsWith("20000 s/20000 x");
    }
  }

  @Test
  void subscriber_getsCheckpointsWhileNothingMatches_andNoMoreThanItAsksFor() {
    TestStore.Listener listener = new TestStore.Listener(2);
    test.store.subscribe(Selection.all(0).withPrefix("a")).subscribe(listener);
    test.append("b", "1");
    test.append("b", "2");
    test.append("a", "3");
    test.done(test.store.delete("b", -1));
    assertThat(listener.events).containsExactly("checkpoint 1", "checkpoint 2");
    listener.subscription.request(1);
    assertThat(listener.events).endsWith("2 a/0 3");
    listener.subscription.request(1);
    assertThat(listener.events).endsWith("checkpoint 4");
  }
}
