package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Content;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that a replica event store has the same contents as its source, whatever happens to either.
 */
class StoreCopyTest {
  /**
   * A batch of records that the source store has published for replication, and the position after
   * them.
   */
  private record Piece(long end, byte[] bytes) {}

  private final TestStore original;
  private final TestStore copy;
  private final List<Piece> told = new ArrayList<>();

  StoreCopyTest() throws IOException {
    original = TestStore.open();
    copy = TestStore.open();
    listen();
  }

  private void listen() {
    new StoreReplication(original.store)
        .setListener((end, a, off, len) -> told.add(new Piece(end, Bytes.copy(a, off, len))));
  }

  private static void follow(TestStore to, byte[] records, boolean mayLeaveOut) throws IOException {
    new StoreReplication(to.store).applyRecords(records, 0, records.length, mayLeaveOut);
  }

  /** Applies all pending batches to the replica event store and clears the list. */
  private void catchUp() throws IOException {
    for (Piece piece : told) {
      follow(copy, piece.bytes, false);
      assertThat(copy.store.end()).isEqualTo(piece.end);
    }
    told.clear();
  }

  private static void copyAll(TestStore from, TestStore to) throws IOException {
    long next = 0;
    for (StoreReplication.Records page = new StoreReplication(from.store).records(0);
        page.bytes().length > 0;
        page = new StoreReplication(from.store).records(next)) {
      follow(to, page.bytes(), true);
      next = page.next();
    }
    assertThat(to.store.end()).isEqualTo(from.store.end());
  }

  private static void assertSame(TestStore one, TestStore other) throws IOException {
    assertThat(other.read(Selection.all(0))).isEqualTo(one.read(Selection.all(0)));
    for (int i = 0; i < 5; i++) {
      String stream = "s" + i;
      Selection all = Selection.stream(stream, 0);
      assertThat(other.read(all)).isEqualTo(one.read(all));
      assertThat(other.store.versions(stream)).isEqualTo(one.store.versions(stream));
      StoredSnapshot snapshot = one.store.loadSnapshot(stream);
      StoredSnapshot copied = other.store.loadSnapshot(stream);
      assertThat(copied == null ? null : Bytes.string(copied.data()))
          .isEqualTo(snapshot == null ? null : Bytes.string(snapshot.data()));
    }
  }

  @Test
  void replica_matchesItsSource_afterRandomOperations() throws IOException {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int i = 0; i < TestEffort.times(600); i++) {
      String stream = "s" + random.nextInt(5);
      switch (random.nextInt(20)) {
        case 0 -> original.refusal(original.store.delete(stream, -1));
        case 1, 2 ->
            original.refusal(
                original.store.saveSnapshot(
                    stream, original.store.versions(stream).first(), Bytes.of("" + i)));
        case 3 -> original.done(original.store.deleteSnapshot(stream));
        case 4 -> original.done(original.store.scavenge());
        case 5 -> copy.done(copy.store.scavenge());
        case 6 -> {
          catchUp();
          assertSame(original, copy);
        }
        case 7 -> {
          catchUp();
          copy.kill(SyncPolicy.everyWrite());
        }
        case 8 -> {
          original.kill(SyncPolicy.everyWrite());
          listen();
        }
        default -> {
          NewEvent event = TestStore.event("" + random.nextInt(500), "data " + i);
          assertThat(original.refusal(original.store.append(stream, event, -1)))
              .isIn(null, Reason.DUPLICATE_ID);
          original.clock.advanceMillis(1);
        }
      }
    }
    catchUp();
    TestStore whole = TestStore.open();
    copyAll(original, whole);
    assertSame(original, copy);
    assertSame(original, whole);
    original.append("s1", "last");
    whole.kill(SyncPolicy.everyWrite());
    follow(whole, told.getFirst().bytes, false);
    assertSame(original, whole);
  }

  /** Removing a file that contains only obsolete snapshots leaves a gap in the event positions. */
  @Test
  @Integration
  void copy_ofWhatWasScavenged_mayHaveLongHoles() throws IOException {
    TestStore first = new TestStore(new Random(1));
    first.openLarge();
    first.append("s1", "before");
    int snapshots = 320_000; // 300,000 snapshots fill a segment file
    for (int i = 0; i < snapshots; i++) {
      first.store.saveSnapshot("s1", 0, Bytes.EMPTY);
      if (i % 10_000 == 0) {
        first.store.runOnce();
      }
    }
    first.append("s1", "after");
    assertThat(first.done(first.store.scavenge()).events()).isGreaterThan(1 << 18);
    TestStore second = new TestStore(new Random(1));
    second.openLarge();
    copyAll(first, second);
    for (String name : first.disk.list(TestStore.DIR)) {
      if (name.endsWith(".index")) {
        first.disk.delete(TestStore.DIR.resolve(name));
      }
    }
    for (TestStore store : List.of(first, second)) {
      store.disk = store.disk.afterKill();
      store.openLarge();
      store.store.close();
      store.openLarge();
      assertThat(store.append("s1", "before").isDuplicate()).isTrue();
      assertThat(store.append("s1", "after")).isEqualTo(new AppendResult(snapshots + 1, 1, true));
    }
    assertSame(first, second);
  }

  @Test
  void copy_thatIsPromoted_goesOn() throws IOException {
    original.append("s1", "1");
    original.append("s1", "2");
    catchUp();
    assertThat(copy.append("s1", "1")).isEqualTo(new AppendResult(0, 0, true));
    assertThat(copy.append("s1", "3", 2)).isEqualTo(new AppendResult(2, 2, false));
  }

  @Test
  void existingRecords_areSkipped_unlessTheyDiffer() throws IOException {
    original.append("s1", "1");
    original.append("s1", "2");
    List<Piece> all = List.copyOf(told);
    catchUp();
    follow(copy, all.getFirst().bytes, false);
    follow(copy, all.getLast().bytes, false);
    assertSame(original, copy);
    TestStore other = TestStore.open();
    other.append("s1", "another");
    assertDiverged(other, all.getFirst().bytes);
  }

  private static void assertDiverged(TestStore copy, byte[] records) {
    assertThatThrownBy(() -> follow(copy, records, false))
        .isInstanceOfSatisfying(
            AppendException.class, e -> assertThat(e.reason()).isEqualTo(Reason.DIVERGED));
  }

  @Test
  void missingRecords_areDetected() throws IOException {
    original.append("s1", "1");
    original.append("s1", "2");
    assertDiverged(copy, told.getLast().bytes);
    assertThat(copy.store.end()).isZero();
    catchUp();
    assertSame(original, copy);
  }

  @Test
  void damagedRecords_areRefused() {
    original.append("s1", "1");
    byte[] record = told.getFirst().bytes;
    for (int i = 0; i < record.length; i++) {
      byte[] damaged = record.clone();
      damaged[i] ^= 1;
      assertThatThrownBy(() -> follow(copy, damaged, false)).isInstanceOf(IOException.class);
      byte[] cut = Bytes.copy(record, 0, i);
      if (i > 0) {
        assertThatThrownBy(() -> follow(copy, cut, false)).isInstanceOf(IOException.class);
      }
    }
    assertThat(copy.store.end()).isZero();
  }

  @Test
  void replica_refusesAppends() {
    AppendException no = new AppendException(Reason.READ_ONLY, "a copy", -1);
    boolean[] isCopy = {true};
    new StoreReplication(copy.store).refuse(() -> isCopy[0] ? no : null);
    assertThat(copy.refusal(copy.store.append("a", TestStore.event("1", ""), -1)))
        .isEqualTo(Reason.READ_ONLY);
    assertThat(copy.refusal(copy.store.delete("a", -1))).isEqualTo(Reason.READ_ONLY);
    isCopy[0] = false;
    assertThat(copy.append("a", "1").position()).isZero();
  }

  /** Scavenged records of consumer groups and snapshots leave such gaps. */
  @ParameterizedTest
  @CsvSource({"300000, false", "300000, true", "25000000, false", "25000000, true"})
  void copy_withLongGapsInThePositions_findsEachEventAndId(long gap, boolean isRestored)
      throws IOException {
    int count = 200;
    byte[] records = new byte[count * 500];
    int length = 0;
    for (int i = 0; i < count; i++) {
      Content content =
          new Content(Bytes.of("a"), Bytes.of("id" + i), Bytes.EMPTY, Bytes.EMPTY, new byte[300]);
      AppendResult where = new AppendResult(i * gap, i, false);
      length = EventRecord.put(records, length, EventRecord.Kind.EVENT, where, 1, content, false);
    }
    TestStore large = new TestStore(new Random(1));
    large.openLarge();
    if (isRestored) {
      new StoreReplication(large.store).restore(Bytes.copy(records, 0, length));
    } else {
      follow(large, Bytes.copy(records, 0, length), true);
    }

    for (int i = 0; i < count; i++) {
      assertThat(large.store.read(Selection.all(i * gap), 1).getFirst().version()).isEqualTo(i);
      assertThat(large.store.read(Selection.stream("a", i), 1).getFirst().position())
          .isEqualTo(i * gap);
      assertThat(large.append("a", "id" + i)).isEqualTo(new AppendResult(i * gap, i, true));
    }
  }
}
