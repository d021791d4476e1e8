package io.hydrion.persistence.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.store.Entry;
import io.hydrion.testing.Integration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

@Integration
class SnapshotWarmUpTest {
  @Test
  void allKeys_areInEachSnapshot() throws Exception {
    AtomicInteger shown = new AtomicInteger();
    SnapshotWarmUp.run(
        new Snapshot.Usage() {
          @Override
          public long idleSeconds(int database, Entry entry) {
            shown.incrementAndGet();
            return -1;
          }

          @Override
          public int frequency(int database, Entry entry) {
            return -1;
          }
        },
        new Settings(Config.defaults()));
    assertThat(shown).hasValue(6 * WarmUpKeys.count());
  }
}
