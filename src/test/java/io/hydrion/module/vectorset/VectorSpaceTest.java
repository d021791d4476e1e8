package io.hydrion.module.vectorset;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.within;

import io.hydrion.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class VectorSpaceTest {
  @ParameterizedTest
  @EnumSource(VectorType.class)
  void distances_equalTheirDefinitions(VectorType type) {
    Random random = new Random(TestSeed.get());
    for (int dimensions : new int[] {1, 3, 16, 33, 64, 131}) {
      VectorSpace l2 = new VectorSpace(type, dimensions, VectorMetric.L2);
      byte[] a = l2.fromNumbers(numbers(type, dimensions, random));
      byte[] b = l2.fromNumbers(numbers(type, dimensions, random));
      double[] sums = new double[3];
      for (int i = 0; i < dimensions; i++) {
        sums[0] += type.get(a, i) * type.get(b, i);
        sums[1] += type.get(a, i) * type.get(a, i);
        sums[2] += type.get(b, i) * type.get(b, i);
      }
      double error = 1e-5 * (1 + sums[1] + sums[2]);
      double cosine = sums[0] == 0 ? 0 : sums[0] / Math.sqrt(sums[1] * sums[2]);
      assertThat(distance(l2, VectorMetric.L2, a, b))
          .isCloseTo(sums[1] + sums[2] - 2 * sums[0], within(error));
      assertThat(distance(l2, VectorMetric.IP, a, b)).isCloseTo(1 - sums[0], within(error));
      assertThat(distance(l2, VectorMetric.COSINE, a, b)).isCloseTo(1 - cosine, within(1e-5));
      assertThat(l2.fromBlob(ByteBuffer.wrap(a, 0, l2.blobBytes()))).isEqualTo(a);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"FLOAT32", "FLOAT16", "BFLOAT16", "INT8"})
  void vectorApi_givesTheSameBitsAsPlainLoops(VectorType type) {
    Random random = new Random(TestSeed.get());
    DistanceKernels plain = new DistanceKernels();
    DistanceKernels simd = KernelChoice.load();
    assertThat(simd.getClass() != plain.getClass()).isEqualTo(KernelChoice.mayLoad());
    for (int n : new int[] {1, 16, 31, 32, 33, 64, 131, 384}) {
      VectorSpace space = new VectorSpace(type, n, VectorMetric.L2);
      byte[] a = space.fromNumbers(numbers(type, n, random));
      byte[] b = space.fromNumbers(numbers(type, n, random));
      assertThat(simd.sum(true, type, a, b, n)).isEqualTo(plain.sum(true, type, a, b, n));
      assertThat(simd.sum(false, type, a, b, n)).isEqualTo(plain.sum(false, type, a, b, n));
      assertThat(simd.dotOfBytes(a, b, 0, n)).isEqualTo(plain.dotOfBytes(a, b, 0, n));
    }
    byte[] least = new byte[72];
    Arrays.fill(least, Byte.MIN_VALUE);
    assertThat(simd.dotOfBytes(least, least, 0, 64)).isEqualTo(64 * 128 * 128);
  }

  private static double distance(VectorSpace like, VectorMetric metric, byte[] a, byte[] b) {
    return new VectorSpace(like.type(), like.dimensions(), metric).distance(a, b);
  }

  private static double[] numbers(VectorType type, int count, Random random) {
    return switch (type) {
      case INT8 -> random.ints(count, -128, 128).asDoubleStream().toArray();
      case UINT8 -> random.ints(count, 0, 256).asDoubleStream().toArray();
      default -> random.doubles(count, -3, 3).toArray();
    };
  }

  @Test
  void extremeBytes_doNotOverflow() {
    VectorSpace space = new VectorSpace(VectorType.INT8, 65_536, VectorMetric.L2);
    double[] numbers = new double[space.dimensions()];
    Arrays.fill(numbers, -128);
    byte[] low = space.fromNumbers(numbers);
    Arrays.fill(numbers, 127);
    assertThat(space.distance(low, low)).isZero();
    assertThat(space.distance(low, space.fromNumbers(numbers))).isEqualTo(65_536f * 255 * 255);
  }

  @ParameterizedTest
  @CsvSource({"FLOAT16, 0.1, 0.0999755859375", "BFLOAT16, 0.1, 0.10009765625", "BIT, 0, -1"})
  void numbers_areRounded(VectorType type, double number, double rounded) {
    byte[] vector = new VectorSpace(type, 1, VectorMetric.L2).fromNumbers(number);
    assertThat(type.get(vector, 0)).isEqualTo(rounded);
  }

  @ParameterizedTest
  @CsvSource({"FLOAT32, NaN", "FLOAT32, 1e39", "FLOAT16, 70000", "INT8, 128", "UINT8, 0.5"})
  void numbers_thatTheTypeCannotHold_areRefused(VectorType type, double number) {
    VectorSpace space = new VectorSpace(type, 1, VectorMetric.L2);
    assertThatIllegalArgumentException().isThrownBy(() -> space.fromNumbers(number));
    assertThatIllegalArgumentException().isThrownBy(() -> space.fromBlob(ByteBuffer.allocate(9)));
  }

  @Test
  void zeroAndOverflow_giveNoNaN() {
    VectorSpace space = new VectorSpace(VectorType.FLOAT32, 16, VectorMetric.COSINE);
    double[] numbers = new double[16];
    byte[] zero = space.fromNumbers(numbers);
    Arrays.fill(numbers, 3e38);
    byte[] huge = space.fromNumbers(numbers);
    numbers[0] = -3e38;
    assertThat(space.distance(zero, huge)).isEqualTo(1);
    assertThat(distance(space, VectorMetric.IP, huge, space.fromNumbers(numbers))).isInfinite();
  }
}
