package io.hydrion.module.timeseries;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SamplesTest {
  private static final double[] ODD = {
    0.0,
    -0.0,
    Double.MIN_VALUE,
    -Double.MAX_VALUE,
    Double.POSITIVE_INFINITY,
    Double.NaN,
    0x1p47,
    49.013999999999996,
    1e-14,
    1e22
  };

  private final SplittableRandom random = new SplittableRandom(TestSeed.get());

  private double value(int kind) {
    return switch (random.nextInt(50) == 0 ? random.nextInt(5) : kind) {
      case 0 -> random.nextInt(-10_000, 10_000) / 100.0;
      case 1 -> random.nextInt(1000) * 0.1 * 3;
      case 2 -> random.nextDouble();
      case 3 -> ODD[random.nextInt(ODD.length)];
      default -> (double) (random.nextLong() >> random.nextInt(64));
    };
  }

  private static List<Sample> read(Samples samples, long from, long to, boolean isReverse) {
    List<Sample> read = new ArrayList<>();
    SampleView view = new SampleView(samples.around(from, to), 0, from, to);
    for (SampleView.Cursor cursor = view.cursor(isReverse, Budget.NONE); cursor.next(); ) {
      read.add(cursor.sample());
    }
    assertThat(view.count()).isEqualTo(read.size());
    return read;
  }

  @Test
  void anyTimesAndValues_comeBackBitForBit() {
    for (int round = 0; round < TestEffort.times(50); round++) {
      int kind = round % 5;
      int bits = random.nextInt(1, 64);
      List<Sample> expected =
          random
              .longs(700)
              .map(time -> time >>> (64 - bits))
              .sorted()
              .distinct()
              .mapToObj(time -> new Sample(time, value(kind)))
              .collect(Collectors.toCollection(ArrayList::new));
      expected.add(new Sample(Long.MAX_VALUE, 1));
      Samples samples = new Samples(round % 7 != 0);
      expected.forEach(sample -> samples.append(sample.time(), sample.value()));
      assertThat(read(samples, 0, Long.MAX_VALUE, false)).isEqualTo(expected);
    }
  }

  @Test
  void insertsAndDeletions_matchASortedMap_andLeaveCopiesAlone() {
    Samples samples = new Samples(true);
    NavigableMap<Long, Sample> model = new TreeMap<>();
    for (int round = 0; round < TestEffort.times(60); round++) {
      Samples copy = samples.copy();
      List<Sample> copied = List.copyOf(model.values());
      for (int i = 0; i < 240; i++) {
        long time = i % 8 == 0 ? random.nextLong(samples.lastTime() + 1) : samples.lastTime() + 3;
        double value = value(0);
        assertThat(samples.put(time, value, DuplicatePolicy.LAST)).isTrue();
        // As in Redis 8.6, NaN does not replace an existing sample.
        model.merge(time, new Sample(time, value), (old, next) -> Double.isNaN(value) ? old : next);
      }
      long from = random.nextLong(samples.lastTime());
      long to = from + random.nextLong(1L << random.nextInt(13));
      Map<Long, Sample> range = model.subMap(from, true, to, true);
      assertThat(read(samples, from, to, true)).isEqualTo(List.copyOf(range.values()).reversed());
      SampleView view = new SampleView(samples.around(from, to), 0, from, to);
      assertThat(view.before()).isEqualTo(valueOf(model.lowerEntry(from)));
      assertThat(view.after()).isEqualTo(valueOf(model.higherEntry(to)));
      assertThat(samples.delete(from, to)).isEqualTo(range.size());
      range.clear();
      assertThat(read(samples, 0, Long.MAX_VALUE, false)).isEqualTo(List.copyOf(model.values()));
      assertThat(read(copy, 0, Long.MAX_VALUE, false)).isEqualTo(copied);
    }
    assertThat(samples.delete(0, Long.MAX_VALUE)).isEqualTo(model.size());
    assertThat(samples.bytes()).isEqualTo(new Samples(true).bytes());
  }

  private static @Nullable Sample valueOf(Map.@Nullable Entry<Long, Sample> entry) {
    return entry == null ? null : entry.getValue();
  }

  @Test
  void twoDecimals_takeUnderTwoAndAHalfBytes_alsoInReverseOrder() {
    int count = 4000;
    Samples forward = new Samples(true);
    Samples backward = new Samples(true);
    for (int i = 0; i < count; i++) {
      forward.append(1000L * i, random.nextInt(10_000) / 100.0);
      backward.put(1000L * (count - i), random.nextInt(10_000) / 100.0, DuplicatePolicy.BLOCK);
    }
    assertThat(forward.bytes()).isLessThan(count * 5L / 2);
    assertThat(backward.bytes()).isLessThan(count * 5L / 2);
    assertThat(backward.around(0, Long.MAX_VALUE))
        .allMatch(chunk -> chunk.count() <= SampleChunk.COUNT_MAX);
  }
}
