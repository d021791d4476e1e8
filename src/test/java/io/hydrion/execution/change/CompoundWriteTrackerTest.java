package io.hydrion.execution.change;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import org.junit.jupiter.api.Test;

class CompoundWriteTrackerTest {
  private final CompoundWriteTracker tracker = new CompoundWriteTracker();

  private static DatabaseKey key(String name) {
    return new DatabaseKey(0, new ByteKey(Bytes.of(name)));
  }

  @Test
  void writesOfOneDocumentEach_markNoKey() {
    assertThat(tracker.add(1, key("a"))).isEmpty();
    assertThat(tracker.add(1, key("a"))).isEmpty();
    assertThat(tracker.add(2, key("b"))).isEmpty();
  }

  @Test
  void writeOfSeveralDocuments_marksAllOfThem() {
    assertThat(tracker.add(1, key("a"))).isEmpty();
    assertThat(tracker.add(1, key("b"))).containsExactly(key("a"), key("b"));
    assertThat(tracker.add(1, key("c"))).containsExactly(key("c"));
    assertThat(tracker.add(2, key("c"))).isEmpty();
  }
}
