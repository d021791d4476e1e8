package io.hydrion.persistence.log;

import io.hydrion.testing.Nightly;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jetbrains.lincheck.datastructures.BooleanGen;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.jetbrains.lincheck.datastructures.ThreadIdGen;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that staged and directly appended journal records form a single sequence in call order. */
@Tag("lincheck")
@Nightly
@Param(name = "value", gen = IntGen.class, conf = "1:9")
@Param(name = "commits", gen = BooleanGen.class)
public class JournalLincheckTest {
  private final Journal journal = new Journal();

  /** A buffer for each thread, so small that it constantly fills up and is reused. */
  private final List<StagingBuffer> buffers =
      Stream.generate(() -> new StagingBuffer(12)).limit(5).toList();

  private volatile String stream = "";

  public JournalLincheckTest() {
    journal.add((a, off, len, offset) -> stream = stream.concat(Bytes.string(a, off, len)));
  }

  private static byte[] record(int value) {
    byte[] a = new byte[Journal.HEAD + value + Journal.TAIL];
    Arrays.fill(a, (byte) ('0' + value));
    return a;
  }

  @Operation
  public void append(int value) {
    journal.append(
        record(value), value, Inserts.NONE, false, value == 9, value / 8, value / 8, Journal.ALL);
  }

  @Operation
  public void stage(
      @Param(gen = ThreadIdGen.class) int thread,
      @Param(name = "value") int value,
      @Param(name = "commits") boolean commits) {
    journal.tryStage(buffers.get(thread), record(value), value, value == 9, value / 8, Journal.ALL);
    if (commits) {
      journal.commit(buffers.get(thread));
    }
  }

  @Operation
  public String read() {
    int end = (int) journal.takenOffset();
    return stream.substring(0, end);
  }

  @Operation
  public long offset() {
    return journal.offset();
  }

  /** The sequential specification, which appends records directly instead of staging them. */
  public static class Unstaged extends JournalLincheckTest {
    @Override
    public void stage(int thread, int value, boolean commits) {
      append(value);
    }
  }

  @Test
  void records_inAnyInterleaving() {
    new ModelCheckingOptions()
        .iterations(10)
        .invocationsPerIteration(100)
        .threads(2)
        .actorsPerThread(2)
        .actorsBefore(2)
        .sequentialSpecification(Unstaged.class)
        .check(JournalLincheckTest.class);
  }

  @Test
  void records_underStress() {
    new StressOptions()
        .iterations(15)
        .invocationsPerIteration(500)
        .threads(3)
        .actorsPerThread(3)
        .sequentialSpecification(Unstaged.class)
        .check(JournalLincheckTest.class);
  }
}
