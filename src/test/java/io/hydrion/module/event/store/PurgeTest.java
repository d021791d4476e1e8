package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/**
 * Tests that after a purge, no file contains old data of event streams that were deleted, or were
 * migrated away and back.
 */
class PurgeTest {
  private final TestStore one = TestStore.open();

  PurgeTest() throws IOException {}

  private static byte[] export(TestStore from, String stream) throws IOException {
    return new StoreReplication(from.store)
        .export(0, name -> Bytes.string(name).equals(stream), ReadMemory.UNLIMITED)
        .bytes();
  }

  private static void move(String stream, TestStore from, TestStore to) throws IOException {
    byte[] records = export(from, stream);
    new StoreReplication(to.store).adopt(records);
    new StoreReplication(from.store).reset(records, name -> true);
  }

  private static String files(TestStore of) {
    StringBuilder all = new StringBuilder();
    for (String name : of.disk.list(TestStore.DIR)) {
      all.append(Bytes.string(of.disk.bytes(TestStore.DIR.resolve(name))));
    }
    return all.toString();
  }

  private static List<String> ids(TestStore of, Selection which) throws IOException {
    return of.read(which).stream().map(text -> text.substring(text.indexOf('/') + 1)).toList();
  }

  @Test
  void stream_movesBackAndForth_throughPurgesRestartsAndCopies() throws IOException {
    Random random = new Random(TestSeed.get());
    for (int round = 0; round < TestEffort.times(1); round++) {
      moveBackAndForth(TestStore.open(), TestStore.open(), random);
    }
  }

  /**
   * Moves an event stream back and forth. Each move copies its whole history, so a longer run would
   * take cubic time.
   */
  private static void moveBackAndForth(TestStore first, TestStore second, Random random)
      throws IOException {
    TestStore owner = first;
    TestStore away = second;
    List<String> live = new ArrayList<>();
    int version = 0;
    for (int i = 0; i < 200; i++) {
      switch (random.nextInt(12)) {
        case 0 -> {
          move("s", owner, away);
          TestStore old = owner;
          owner = away;
          away = old;
        }
        case 1 -> {
          away.done(away.store.purge());
          assertThat(files(away)).doesNotContain("data of", "type-", "state");
        }
        case 2 -> owner.done(owner.store.purge());
        case 3 -> restart(random.nextBoolean() ? first : second, random.nextBoolean());
        case 4 -> {
          owner.refusal(owner.store.delete("s", EventStore.ANY_VERSION));
          live.clear();
        }
        case 5 ->
            owner.refusal(
                owner.store.saveSnapshot("s", Math.max(0, version - 1), Bytes.of("state")));
        case 6 -> {
          TestStore copy = TestStore.open();
          owner.replicateTo(copy);
          assertThat(ids(copy, Selection.stream("s", 0))).isEqualTo(live);
          assertThat(copy.store.end()).isEqualTo(owner.store.end());
        }
        default -> {
          assertThat(owner.append("s", "id" + version).version()).isEqualTo(version);
          live.add(version + " id" + version);
          version++;
          assertThat(
                  owner.refusal(
                      owner.store.append("s", TestStore.event("id0", ""), EventStore.ANY_VERSION)))
              .isEqualTo(live.contains("0 id0") ? null : Reason.DUPLICATE_ID);
        }
      }
      assertThat(ids(owner, Selection.stream("s", 0))).isEqualTo(live);
      assertThat(ids(owner, Selection.all(0))).isEqualTo(live);
      assertThat(ids(away, Selection.all(0))).isEmpty();
      assertThat(away.store.versions("s").next()).isZero();
      assertThat(away.store.loadSnapshot("s")).isNull();
    }
  }

  private static void restart(TestStore store, boolean losesIndex) throws IOException {
    store.disk = store.disk.afterPowerCut();
    for (String name : store.disk.list(TestStore.DIR)) {
      if (losesIndex && name.endsWith(".index")) {
        store.disk.delete(TestStore.DIR.resolve(name));
      }
    }
    store.open(SyncPolicy.everyWrite());
  }

  private static CompletableFuture<Void> erase(TestStore test) {
    return new StoreReplication(test.store).erase(deletion -> true);
  }

  @Test
  void erasedStream_beginsAgain_throughFaultsRestartsAndCopies() throws IOException {
    for (long n = 1, calls = 1; n <= calls; n += 3) {
      TestStore test = TestStore.open();
      for (int i = 0; i < 12; i++) {
        test.append("kept", "k" + i);
        test.append("secret", "gone" + i);
      }
      test.done(test.store.delete("secret", EventStore.ANY_VERSION));
      long before = test.disk.calls();
      test.disk.failAfter(n, "Input/output error");
      boolean hasFailed = erase(test).isCompletedExceptionally();
      calls = test.disk.calls() - before + (hasFailed ? 3 : 0);
      test.disk.failAfter(Long.MAX_VALUE, "");
      restart(test, n % 2 == 0);
      assertThat(ids(test, Selection.stream("secret", 0))).as("call " + n).isEmpty();
      if (hasFailed) {
        test.done(erase(test));
      }
      assertThat(files(test)).as("call " + n).doesNotContain("secret", "gone");

      TestStore copy = TestStore.open();
      test.replicateTo(copy);
      assertThat(copy.store.end()).isEqualTo(test.store.end());
      for (TestStore each : List.of(test, copy)) {
        assertThat(each.append("secret", "gone0").version()).isZero();
        restart(each, n % 4 < 2);
        assertThat(ids(each, Selection.stream("secret", 0))).containsExactly("0 gone0");
        assertThat(ids(each, Selection.all(0))).hasSize(13);
      }
    }
  }

  @Test
  void erase_onAPrimary_doesNotSetItApartFromItsReplica_butEndsACopy() throws IOException {
    one.append("again", "gone");
    one.append("secret", "a");
    one.done(one.store.delete("again", EventStore.ANY_VERSION));
    one.append("again", "kept");
    one.done(one.store.delete("secret", EventStore.ANY_VERSION));
    TestStore replica = TestStore.open();
    one.replicateTo(replica);
    BooleanSupplier isIntact = new StoreReplication(one.store).watchErasures();

    one.done(erase(one));

    assertThat(files(one)).doesNotContain("secret", "gone");
    assertThat(isIntact.getAsBoolean()).isFalse();
    assertThat(new StoreReplication(replica.store).firstLackingIn(one.store, () -> false))
        .isEqualTo(-1);
  }

  @Test
  void erase_keepsAStreamThatIsWrittenMeanwhile() throws IOException {
    one.append("s", "old");
    one.done(one.store.delete("s", EventStore.ANY_VERSION));
    one.store.append("s", TestStore.event("new", ""), EventStore.ANY_VERSION);
    one.done(erase(one));
    assertThat(ids(one, Selection.stream("s", 0))).containsExactly("1 new");
  }

  @Test
  void reset_thatIsNotAllowed_changesNothing() throws IOException {
    one.append("s", "a");
    byte[] records = export(one, "s");
    assertThatThrownBy(() -> new StoreReplication(one.store).reset(records, name -> false))
        .isInstanceOf(AppendException.class);
    assertThat(ids(one, Selection.stream("s", 0))).containsExactly("0 a");
  }

  @Test
  void faultAnywhere_givesNoFalseSuccess_andLosesNothing() throws IOException {
    for (long n = 1, calls = 1; n <= calls; n++) {
      TestStore store = TestStore.open();
      for (int i = 0; i < 20; i++) {
        store.append("kept", "k" + i);
        store.append("deleted", "gone" + i);
      }
      store.done(store.store.delete("deleted", EventStore.ANY_VERSION));
      assertThat(files(store)).contains("data of gone");
      long before = store.disk.calls();
      store.disk.failAfter(n, "No space left on device");
      CompletableFuture<Void> purged = store.store.purge();
      calls = store.disk.calls() - before + (purged.isCompletedExceptionally() ? 1 : 0);
      store.disk.failAfter(Long.MAX_VALUE, "");
      restart(store, false);
      if (purged.isCompletedExceptionally()) {
        store.done(store.store.purge());
      }
      assertThat(files(store)).as("call " + n).doesNotContain("data of gone");
      assertThat(ids(store, Selection.all(0))).hasSize(20);
    }
  }
}
