package io.hydrion.module.sketch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that each probabilistic sketch stays within its theoretical error bounds, and errs only in
 * the permitted direction.
 */
class ErrorRatesTest {
  private static final int ITEMS = 50_000;

  private final Quota any = Quota.ofBytes(Long.MAX_VALUE);
  private final Random random = new Random(1);

  private static byte[] item(int number) {
    return ByteBuffer.allocate(4).putInt(number).array();
  }

  private double found(ScalableFilter filter, int from, int to) {
    return IntStream.range(from, to).filter(i -> filter.mayContain(item(i), 0, 4, any)).count()
        / (double) (to - from);
  }

  /** Draws a random item number, where item i has a probability roughly proportional to 1 / i. */
  private int skewed() {
    return (int) Math.pow(ITEMS, random.nextDouble());
  }

  @ParameterizedTest
  @CsvSource({"0.1, 50000, false", "0.01, 50000, false", "0.001, 50000, false", "0.01, 1000, true"})
  void bloomFilter_keepsItsRate(double rate, int capacity, boolean isScaling) {
    BloomValue filter = BloomValue.create(capacity, rate, isScaling, 2, any);
    IntStream.range(0, ITEMS).forEach(i -> filter.add(item(i), 0, 4, any));
    assertThat(found(filter, 0, ITEMS)).isOne();
    assertThat(found(filter, ITEMS, 5 * ITEMS)).isBetween(0.7 * rate, 1.2 * rate);
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 1", "4, 2"})
  void cuckooFilter_keepsItsRate_andItsItemsWhileItShrinks(int bucketSize, int expansion) {
    CuckooValue filter = CuckooValue.create(ITEMS / 4, bucketSize, 20, expansion, any);
    IntStream.range(0, ITEMS).forEach(i -> filter.add(item(i), 0, 4, any));
    assertThat(found(filter, ITEMS, 2 * ITEMS))
        .isLessThan(filter.subFilterCount() * 2.0 * bucketSize / 255);
    long bytes = filter.bytes();
    assertThat(IntStream.range(500, ITEMS).allMatch(i -> filter.remove(item(i), 0, 4, any)))
        .isTrue();
    assertThat(found(filter, 0, 500)).isOne();
    assertThat(filter.bytes()).isLessThan(bytes / 2);
  }

  @Test
  void countMin_neverCountsTooFew_andSeldomFarTooMany() {
    // At most 1 % of items are overcounted by 0.1 % of the total.
    CountMinValue sketch = CountMinValue.create(2000, 7, any);
    int[] counts = new int[ITEMS];
    IntStream.generate(this::skewed)
        .limit(200_000)
        .forEach(
            i -> {
              counts[i]++;
              sketch.add(item(i), 0, 4, 1);
            });
    long[] errors =
        IntStream.range(0, ITEMS)
            .mapToLong(i -> sketch.estimate(item(i), 0, 4) - counts[i])
            .sorted()
            .toArray();
    assertThat(errors[0]).isNotNegative();
    assertThat(errors[ITEMS * 99 / 100]).isLessThan(200);
  }

  @Test
  void topK_findsTheFrequentItems() {
    TopKValue sketch = TopKValue.create(20, 200, 5, 0.9, any);
    int[] counts = new int[ITEMS];
    IntStream.generate(this::skewed)
        .limit(200_000)
        .forEach(
            i -> {
              counts[i]++;
              sketch.add(item(i), 0, 4, 1, any);
            });
    for (int i = 1; i <= 18; i++) {
      assertThat(sketch.contains(item(i), 0, 4, any)).isTrue();
      assertThat((int) sketch.estimate(item(i), 0, 4, any))
          .isBetween(counts[i] * 95 / 100, counts[i]);
    }
  }

  /**
   * With a decay of 0.9, displacing a Top-K count of 20 takes 72.25 occurrences on average: the sum
   * of 0.9^-c for c = 1 to 20.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 5, 200})
  void topK_decaysAtItsRate_whateverTheIncrement(int increment) {
    double sum = 0;
    for (int round = 1; round <= 1000; round++) {
      TopKValue sketch = TopKValue.create(1, 1, 1, 0.9, any);
      sketch.add(item(0), 0, 4, 20, any);
      for (int n = 0; n < 200; n += increment) {
        sketch.add(item(round), 0, 4, increment, any);
      }
      sum += 201 - sketch.estimate(item(round), 0, 4, any);
    }
    assertThat(sum / 1000).isCloseTo(72.25, within(2.0));
  }

  @ParameterizedTest
  @CsvSource({"1, false", "1000, false", "1, true"})
  void tDigest_isClose_andCloserAtTheEnds(int batch, boolean isAscending) {
    double[] values =
        IntStream.range(0, ITEMS).mapToDouble(i -> Math.exp(random.nextGaussian())).toArray();
    double[] sorted = Arrays.stream(values).sorted().toArray();
    TDigestValue digest = new TDigestValue(100);
    for (int i = 0; i < ITEMS; i += batch) {
      digest.add(Arrays.copyOfRange(isAscending ? sorted : values, i, i + batch), any);
    }
    for (double q : new double[] {0.001, 0.01, 0.1, 0.5, 0.9, 0.99, 0.999}) {
      double rank = Math.abs((double) Arrays.binarySearch(sorted, digest.quantile(q)));
      double error = 0.0002 + 0.06 * q * (1 - q);
      assertThat(rank / ITEMS).isCloseTo(q, within(error));
      assertThat(digest.cdf(sorted[(int) (q * ITEMS)])).isCloseTo(q, within(error));
    }
    assertThat(digest.centroids()).isLessThan(100);
  }

  @Test
  void tDigest_ofTheLargestDoubles_staysFinite() {
    TDigestValue digest = new TDigestValue(5);
    digest.add(
        random.doubles(1000, -1, 1).map(x -> Math.signum(x) * Double.MAX_VALUE).toArray(), any);
    assertThat(digest.quantile(0.5)).isFinite();
    assertThat(digest.cdf(0)).isBetween(0.3, 0.7);
  }
}
