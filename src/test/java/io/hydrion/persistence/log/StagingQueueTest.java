package io.hydrion.persistence.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StagingQueueTest {
  private final StagingQueue queue = new StagingQueue();
  private final List<String> taken = new ArrayList<>();

  private void add(String text, boolean isGroup, int database, int targets) {
    queue.add(Bytes.of("-" + text), 1, text.length(), isGroup, database, targets);
  }

  private void take(byte[] a, int len, int records, boolean isGroup, int database, int targets) {
    assertThat(queue.isDrained()).isFalse();
    String text = Bytes.string(a, Journal.HEAD, len);
    if (text.equals("fails")) {
      throw new IllegalStateException();
    }
    taken.add(text);
  }

  @Test
  void drain_joinsOnlySingleCommandsWithTheSameDatabaseAndTargets() {
    add("a", false, 0, Journal.ALL);
    add("b", false, 0, Journal.ALL);
    add("c", true, 0, Journal.ALL);
    add("d", true, 0, Journal.ALL);
    add("e", false, 0, Journal.ALL);
    add("f", false, 1, Journal.ALL);
    add("g", false, 1, Journal.LOG);
    queue.drain(this::take);
    assertThat(taken).containsExactly("ab", "c", "d", "e", "f", "g");
    assertThat(queue.isDrained()).isTrue();
  }

  @Test
  void drain_afterAFailureOfTheSink_keepsTheOtherRecordsInOrder() {
    add("fails", true, 0, Journal.ALL);
    add("a", true, 0, Journal.ALL);
    assertThatIllegalStateException().isThrownBy(() -> queue.drain(this::take));
    assertThat(queue.isDrained()).isFalse();
    add("b", true, 0, Journal.ALL);
    queue.drain(this::take);
    assertThat(taken).containsExactly("a", "b");
  }
}
