package io.hydrion.module.timeseries;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.LongSummaryStatistics;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CompactionRuleTest {
  private static final long BUCKET = 10_000;

  private final SplittableRandom random = new SplittableRandom(TestSeed.get());

  /**
   * A source and a destination time series linked by one compaction rule. Counts how much of the
   * source is read.
   */
  private static final class Pair implements TimeSeries.Destinations {
    final TimeSeries source;
    final TimeSeries destination = new TimeSeries(SeriesOptions.DEFAULT, Labels.NONE);
    final CompactionRule rule;
    long samplesRead;

    Pair(String aggregator, long retention) {
      source =
          new TimeSeries(
              new SeriesOptions(retention, 4096, true, DuplicatePolicy.BLOCK, 0, 0), Labels.NONE);
      rule =
          new CompactionRule(
              new ByteKey(Bytes.of("d")), Aggregator.named(aggregator), new TimeBuckets(BUCKET, 0));
      source.addRule(rule);
    }

    void add(long time, double value) {
      source.add(time, value, DuplicatePolicy.SUM, this);
    }

    @Override
    public TimeSeries open(CompactionRule unused) {
      return destination;
    }

    @Override
    public void reserve(long bytes) {}

    @Override
    public void checkReads(LongSummaryStatistics samples) {
      samplesRead += samples.getSum();
    }
  }

  @Test
  void backfillAndCounter_doNotReadTheirWholeBuckets() {
    Pair pair = new Pair("count", 0);
    for (long time = 0; time < BUCKET - 500; time++) {
      pair.add(time, 1);
    }
    for (long time = BUCKET; time < 2 * BUCKET - 500; time++) {
      pair.add(time, 1);
    }
    for (long time = BUCKET - 500; time < BUCKET; time++) {
      pair.add(time, 1);
    }
    for (long time = 2 * BUCKET - 500; time < 2 * BUCKET; time++) {
      pair.add(time, 1);
      pair.add(time, 1);
    }
    assertThat(pair.destination.last()).isEqualTo(new Sample(0, BUCKET));
    assertThat(pair.rule.latest(pair.source)).isEqualTo(new Sample(BUCKET, BUCKET));
    assertThat(pair.samplesRead)
        // Each time bucket spans 20 chunks of samples.
        .isLessThan(5 * 1000 * SampleChunk.COUNT_MAX);
  }

  @Integration
  @ParameterizedTest
  @CsvSource({"sum, 0", "twa, 0", "twa, 12000", "first, 7000"})
  void checkpoints_changeNoBit(String aggregator, long retention) {
    Pair with = new Pair(aggregator, retention);
    Pair without = new Pair(aggregator, retention);
    for (long now = 0; now < 4 * BUCKET; now += random.nextInt(1, 8)) {
      boolean isLate = random.nextInt(20) == 0;
      long time = Math.max(0, now - (isLate ? random.nextLong(1L << random.nextInt(15)) : 0));
      double value = random.nextGaussian();
      with.add(time, value);
      without.rule.dropCheckpoint();
      without.add(time, value);
      if (isLate) {
        assertThat(with.rule.latest(with.source)).isEqualTo(without.rule.latest(without.source));
        assertThat(with.destination.last()).isEqualTo(without.destination.last());
      }
    }
  }
}
