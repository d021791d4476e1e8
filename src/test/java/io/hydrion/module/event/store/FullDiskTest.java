package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that an event store recovers from a full disk by itself, and reports when it cannot free
 * space.
 */
class FullDiskTest {
  private static final String SECRET = "secret".repeat(40);

  private final TestStore test = TestStore.open();

  FullDiskTest() throws IOException {}

  private Reason append() {
    return test.refusal(test.store.append("big", TestStore.event("", SECRET), -1));
  }

  private void fill(long capacity) {
    test.disk.setCapacity(capacity);
    test.append("kept", "k");
    while (append() == null) {
      // Keep appending until the disk is full.
    }
    test.disk.setCapacity(test.disk.used()); // another process uses up the remaining space
    assertThat(test.store.isWritable()).isFalse();
  }

  private static boolean hasSecret(TestStore in) {
    return in.disk.files().stream()
        .anyMatch(file -> Bytes.string(in.disk.bytes(file)).contains(SECRET));
  }

  @ParameterizedTest
  @CsvSource({
    "5000, delete", "5000, purge", "5000, sweep", "5000, restart",
    "60000, delete", "60000, purge", "60000, sweep", "60000, restart"
  })
  void fullDisk_isFreed_withoutExtraSpace(int capacity, String way) throws IOException {
    test.done(test.store.setRetention("big", new Retention(0, 1000)));
    fill(capacity);
    if (way.equals("restart")) {
      test.disk = test.disk.afterKill();
      test.disk.setCapacity(test.disk.used());
      test.open(SyncPolicy.everyWrite());
      assertThat(append()).isEqualTo(Reason.NOT_WRITTEN);
    }
    switch (way) {
      case "purge" -> {
        test.clock.advanceMillis(1000);
        test.done(test.store.purge());
      }
      case "sweep" -> {
        test.clock.advanceMillis(Scavenger.SWEEP_NANOS / 1_000_000);
        test.store.runOnce();
      }
      default -> {
        test.done(test.store.delete("big", -1));
        assertThat(append()).as("events do not get the reserve").isEqualTo(Reason.NOT_WRITTEN);
        assertThat(test.done(test.store.scavenge()).bytes()).isPositive();
      }
    }

    assertThat(hasSecret(test)).isFalse();
    assertThat(test.append("kept", "l").version()).isOne();
    assertThat(test.read(Selection.stream("kept", 0))).hasSize(2);
  }

  @Test
  void diskWithoutAnySpace_failsScavengeAndPurge_andLeavesNoTemporaryFile() {
    test.done(test.store.setRetention("big", new Retention(0, 1000)));
    fill(20_000);
    test.clock.advanceMillis(1000);
    test.disk.setCapacity(0);
    for (CompletableFuture<?> each : List.of(test.store.scavenge(), test.store.purge())) {
      assertThatThrownBy(() -> test.done(each)).hasMessageContaining("Not all could be removed");
    }

    test.disk.setCapacity(Long.MAX_VALUE);
    test.done(test.store.delete("big", -1));
    test.clock.advanceMillis(1000);
    test.store.runOnce(); // the store now has space, so it leaves its last file alone
    test.disk.setCapacity(0);
    assertThatThrownBy(() -> test.done(test.store.scavenge())).hasMessageContaining("No space");
    assertThat(test.disk.list(TestStore.DIR)).doesNotContain("events.temp");
  }

  @Test
  void purgeOfAReplica_fails_untilItsPrimaryHasGivenUpTheExpiredEvents() throws IOException {
    TestStore replica = TestStore.open();
    new StoreReplication(replica.store).refuse(() -> new AppendException(Reason.READ_ONLY, "", -1));
    test.done(test.store.setRetention("big", new Retention(0, 1000)));
    append();
    test.replicateTo(replica);
    test.clock.advanceMillis(1000);
    replica.clock.advanceMillis(1000);

    assertThatThrownBy(() -> replica.done(replica.store.purge())).hasMessageContaining("primary");
    test.done(test.store.purge());
    test.replicateTo(replica);
    replica.done(replica.store.purge());
    assertThat(hasSecret(replica)).isFalse();
  }
}
