package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/** Tests event streams with a retention limit. */
class RetentionTest {
  private final TestStore test = TestStore.open();

  RetentionTest() throws IOException {}

  private void retain(long count, long age) {
    test.done(test.store.setRetention("s", new Retention(count, age)));
  }

  private void append(int from, int to) {
    for (int i = from; i < to; i++) {
      test.append("s", "e" + i, i);
    }
  }

  /** The events of the stream, without their positions. */
  private static List<String> read(TestStore from) throws IOException {
    return from.read(Selection.stream("s", 0)).stream()
        .map(text -> text.substring(text.indexOf(' ') + 1))
        .toList();
  }

  private static boolean hasOnDisk(TestStore in, String text) {
    return in.disk.files().stream()
        .anyMatch(file -> Bytes.string(in.disk.bytes(file)).contains(text));
  }

  private static void sweep(TestStore in) {
    in.clock.advanceMillis(Scavenger.SWEEP_NANOS / 1_000_000);
    in.store.runOnce();
  }

  @Test
  void count_hidesOlderEventsFromEveryReader_andTellsIt() throws IOException {
    retain(2, 0);
    TestStore.Listener slow = new TestStore.Listener(1);
    test.store.subscribe(Selection.stream("s", 0)).subscribe(slow);
    append(0, 5);
    slow.subscription.request(10);
    assertThat(slow.events).containsExactly("1 s/0 e0", "-1 s/3 truncated", "4 s/3 e3", "5 s/4 e4");
    assertThat(test.read(Selection.all(0)))
        .containsExactly("3 s/3 truncated", "4 s/3 e3", "5 s/4 e4");
    assertThat(test.read(Selection.stream("s", 3))).containsExactly("4 s/3 e3", "5 s/4 e4");
    assertThat(test.read(Selection.stream("s", Selection.END).backward()))
        .containsExactly("5 s/4 e4", "4 s/3 e3");
  }

  @Test
  void age_mayTakeAllEvents_butNotTheVersion_theIdsOrTheSnapshot() throws IOException {
    retain(0, 1000);
    for (int i = 0; i < 10; i++) {
      append(i, i + 1);
      test.clock.advanceMillis(100);
    }
    test.done(test.store.saveSnapshot("s", 3, Bytes.of("state")));
    for (int i = 1; i <= 10; i++) {
      assertThat(test.store.versions("s").first()).isEqualTo(i);
      test.clock.advanceMillis(100);
    }
    test.done(test.store.purge());
    assertThat(hasOnDisk(test, "data of")).isFalse();
    assertThat(read(test)).containsExactly("s/10 truncated");
    assertThat(test.store.versions("s").expected()).isEqualTo(10);
    assertThatThrownBy(() -> test.append("s", "new", EventStore.NO_STREAM))
        .hasMessageContaining("exists");
    assertThatThrownBy(() -> test.append("s", "e0")).hasMessageContaining("has expired");
    assertThat(test.append("s", "new", 10).version()).isEqualTo(10);
    assertThat(test.store.loadSnapshot("s")).isNotNull();
  }

  @Test
  void longerRetention_bringsNothingBack_andAllSurvivesRestarts() throws IOException {
    retain(5, 0);
    append(0, 80);
    retain(6, 0);
    assertThat(read(test)).hasSize(6).startsWith("s/75 truncated");
    append(80, 82);
    test.kill(SyncPolicy.everyWrite());
    assertThat(read(test)).hasSize(7).startsWith("s/76 truncated");
    retain(0, 0);
    append(82, 160);
    test.store.close();
    test.open(SyncPolicy.everyWrite());
    assertThat(test.store.versions("s").first()).isEqualTo(76);
    test.store.close();
    for (Path file : test.disk.files()) {
      if (file.toString().endsWith(".index")) {
        test.disk.delete(file);
      }
    }
    test.open(SyncPolicy.everyWrite());
    assertThat(test.store.versions("s").first()).isEqualTo(76);
  }

  @Test
  void sweep_erasesExpiredEventsOnly_andAReplicaOnlyWhatItsPrimaryHas() throws IOException {
    TestStore replica = TestStore.open();
    new StoreReplication(replica.store)
        .refuse(() -> new AppendException(AppendException.Reason.READ_ONLY, "", -1));
    test.append("deleted", "hidden");
    test.done(test.store.delete("deleted", -1));
    retain(0, 1000);
    for (int i = 0; i < 100; i++) {
      append(i, i + 1);
      test.replicateTo(replica);
    }
    sweep(replica);
    assertThat(read(replica)).containsExactly("s/100 truncated");
    assertThat(hasOnDisk(replica, "data of e0")).isTrue();

    long end = test.store.end();
    new StoreReplication(test.store).holdBackSweeps(() -> true);
    sweep(test);
    assertThat(test.store.end()).isEqualTo(end);

    new StoreReplication(test.store).holdBackSweeps(() -> false);
    sweep(test);
    test.replicateTo(replica);
    sweep(replica);
    for (TestStore each : List.of(test, replica)) {
      assertThat(hasOnDisk(each, "data of e0")).isFalse();
      assertThat(hasOnDisk(each, "data of hidden")).isTrue();
      assertThat(each.store.versions("s").retention()).isEqualTo(new Retention(0, 1000));
    }
  }

  @Test
  void retention_movesWithItsStream_inOneRecord() throws IOException {
    TestStore other = TestStore.open();
    retain(9, 0);
    retain(2, 0);
    append(0, 50);
    test.done(test.store.purge());
    test.moveTo(other, "s");
    assertThat(other.store.end()).isEqualTo(51);
    other.append("s", "e50", 50);
    other.done(other.store.setRetention("s", Retention.NONE));
    other.append("s", "e51", 51);
    other.moveTo(test, "s");
    assertThat(read(test))
        .isEqualTo(read(other))
        .containsExactly("s/49 truncated", "s/49 e49", "s/50 e50", "s/51 e51");
  }

  @Test
  void age_isFoundDespiteADamagedEvent() throws IOException {
    retain(0, 1000);
    append(0, 50);
    test.store.close();
    for (Path file : test.disk.files()) {
      byte[] bytes = test.disk.bytes(file);
      int at = Bytes.string(bytes).indexOf("data of e0");
      if (at >= 0) {
        bytes[at]++;
        test.disk.put(file, bytes);
      }
    }
    test.open(SyncPolicy.everyWrite());
    assertThat(test.read(Selection.all(50))).containsExactly("50 s/49 e49");
  }

  @Test
  void readerOfAll_isToldOfEventsThatAreErasedWhileItReads() throws IOException {
    retain(0, 1000);
    append(0, 1);
    for (int i = 0; i < 30; i++) {
      test.append("other", "o" + i); // live events keep the first file from being deleted
    }
    append(1, 50);
    Predicate<EventRecord> erasing =
        record -> {
          if (record.position() == 2) {
            sweep(test);
          }
          return true;
        };
    assertThat(test.store.reader.page(Selection.all(0), 100, Long.MAX_VALUE, erasing).events())
        .map(TestStore::text)
        .contains("80 s/50 truncated");
  }
}
