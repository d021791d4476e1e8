package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LatencyHistogramTest {
  @Test
  void bucket_anyLatency_isAtMostAThirtySecondAboveIt() {
    long previous = 0;
    for (long ns = 1; ns <= 1_000_000_000; ns += 1 + ns / 100) {
      int bucket = LatencyHistogram.bucket(ns);
      long max = LatencyHistogram.bucketMaxNanos(bucket);
      assertThat(max).isBetween(ns, ns + ns / 32);
      assertThat(LatencyHistogram.bucket(max)).isEqualTo(bucket);
      assertThat(max).isGreaterThanOrEqualTo(previous);
      previous = max;
    }
  }

  @Test
  void bucket_beyondBothEnds_isTheFirstOrTheLast() {
    assertThat(LatencyHistogram.bucket(-5)).isEqualTo(LatencyHistogram.bucket(1));
    assertThat(LatencyHistogram.bucket(Long.MAX_VALUE)).isEqualTo(LatencyHistogram.BUCKETS - 1);
  }

  @Test
  void percentile_ofKnownCounts_isTheBucketThatReachesIt() {
    long[] counts = new long[LatencyHistogram.BUCKETS];
    counts[LatencyHistogram.bucket(1000)] = 99;
    counts[LatencyHistogram.bucket(1_000_000)] = 1;
    LatencyHistogram latencies = new LatencyHistogram(counts);
    assertThat(latencies.percentileNanos(0)).isBetween(1000L, 1032L);
    assertThat(latencies.percentileNanos(50)).isBetween(1000L, 1032L);
    assertThat(latencies.percentileNanos(99)).isBetween(1000L, 1032L);
    assertThat(latencies.percentileNanos(100)).isBetween(1_000_000L, 1_032_000L);
  }

  @Test
  void cumulative_givesOnlyStepsThatGrow() {
    long[] counts = new long[LatencyHistogram.BUCKETS];
    counts[LatencyHistogram.bucket(500)] = 3;
    counts[LatencyHistogram.bucket(20_000)] = 2;
    counts[LatencyHistogram.bucket(60_000)] = 1;
    List<String> steps = new ArrayList<>();
    new LatencyHistogram(counts).cumulative((micros, calls) -> steps.add(micros + ":" + calls));
    assertThat(steps).containsExactly("1:3", "33:5", "66:6");
  }
}
