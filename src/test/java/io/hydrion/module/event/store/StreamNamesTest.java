package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.event.Retention;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the listing of event streams. */
class StreamNamesTest {
  private static StreamNames page(TestStore test, String cursor, String prefix, int count)
      throws IOException {
    return StreamNames.ofStore(test.store.reader, cursor, prefix, count, Long.MAX_VALUE);
  }

  @Test
  void listing_hasEachExistingStreamOnce() throws IOException {
    Random random = new Random(TestSeed.get());
    TestStore test = TestStore.open();
    Set<String> existing = new HashSet<>();
    for (int i = 0; i < TestEffort.times(300); i++) {
      String stream = "s" + random.nextInt(30);
      switch (random.nextInt(12)) {
        case 0, 1 -> {
          test.refusal(test.store.delete(stream, EventStore.ANY_VERSION));
          existing.remove(stream);
        }
        case 2 -> test.done(test.store.setRetention(stream, new Retention(1, 0)));
        case 3 -> test.refusal(test.store.saveSnapshot(stream, 0, Bytes.EMPTY));
        case 4 -> test.done(test.store.purge());
        default -> {
          test.append(stream, "");
          existing.add(stream);
        }
      }
      String prefix = stream.substring(0, random.nextInt(3));
      List<String> listed = new ArrayList<>();
      String cursor = "0";
      do {
        StreamNames page = page(test, cursor, prefix, 1 + random.nextInt(9));
        listed.addAll(page.names());
        cursor = page.cursor();
      } while (!cursor.equals("0"));
      assertThat(listed)
          .containsExactlyInAnyOrderElementsOf(
              existing.stream().filter(name -> name.startsWith(prefix)).toList());
    }
    TestStore replica = TestStore.open();
    test.replicateTo(replica);
    byte[] records =
        new StoreReplication(test.store).export(0, any -> true, ReadMemory.UNLIMITED).bytes();
    TestStore restored = TestStore.open();
    new StoreReplication(restored.store).restore(records);
    // The streams move away and come back.
    new StoreReplication(test.store).reset(records, any -> true);
    assertThat(page(test, "0", "", 100).names()).isEmpty();
    new StoreReplication(test.store).adopt(records);
    for (TestStore copy : List.of(replica, restored, test)) {
      assertThat(page(copy, "0", "", 100).names()).containsExactlyInAnyOrderElementsOf(existing);
    }
  }

  @Test
  void call_scansABoundedRange_andSkipsWhatIndexFilesRuleOut() throws IOException {
    TestStore test = new TestStore(new Random(1));
    test.openLarge();
    for (String stream : List.of("a", "b", "c")) {
      test.done(
          test.store.append(
              stream,
              Collections.nCopies(10_000, TestStore.event("", "")),
              EventStore.ANY_VERSION));
    }
    StreamNames first = page(test, "0", "c", 10);
    assertThat(first.names()).isEmpty();
    test.store.close();
    test.openLarge();
    assertThat(page(test, first.cursor(), "", 10))
        .isEqualTo(page(test, "0", "c", 10))
        .isEqualTo(new StreamNames(List.of("c"), "0"));
  }
}
