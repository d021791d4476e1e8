package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Runs random operations on an event store under disk errors, power cuts and process kills. */
class EventStoreModelTest {
  private final int runCount = TestEffort.times(15);
  private static final int LIVES = 4;

  @Test
  void randomWork_isAsTheModelSays() {
    run(false, false, false);
  }

  @Test
  void powerCutsAndKills_loseNothingThatWasPromised() {
    run(true, false, false);
  }

  @Test
  void failingDisk_losesNothingThatWasPromised() {
    run(true, true, false);
  }

  @Test
  @Integration
  void encrypted_losesNothingThatWasPromised() {
    run(true, false, true);
    run(true, true, true);
  }

  private void run(boolean hasCuts, boolean hasFaults, boolean isEncrypted) {
    for (long seed = TestSeed.get(); seed < TestSeed.get() + runCount; seed++) {
      RandomWork work = new RandomWork(seed, isEncrypted);
      try {
        for (int life = 1; life <= LIVES; life++) {
          work.live(hasCuts, hasFaults && life < LIVES);
        }
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("seed " + seed + ", " + work, e);
      }
    }
  }

  @Test
  void deletedStreams_takeLittleMemory_andStayDeleted() throws IOException {
    TestStore test = TestStore.open();
    int streams = 2000;
    for (int i = 0; i < streams; i++) {
      test.append("s" + i, "e" + i);
      test.done(test.store.delete("s" + i, EventStore.ANY_VERSION));
    }
    assertThat(test.store.memory()).isLessThan(32L * streams);
    test.kill(SyncPolicy.everyWrite());
    assertThat(test.store.read(Selection.all(0), 10)).isEmpty();
  }
}
