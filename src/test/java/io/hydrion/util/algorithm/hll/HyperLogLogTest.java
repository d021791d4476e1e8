package io.hydrion.util.algorithm.hll;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Compares the sparse and dense HyperLogLog encodings with a plain array of one byte per register.
 */
class HyperLogLogTest {
  private static final int HEADROOM = 64 * 1024;

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);

  @Test
  void hash_knownElements_asMurmurHash64A() {
    byte[] text = Bytes.of("xabcdefghijklmnop");
    // The expected values come from the HyperLogLog registers of a real Redis for these elements.
    assertThat(HyperLogLog.index(HyperLogLog.hash(ByteBuffer.wrap(Bytes.of("1")), 0, 1)))
        .isEqualTo(7527);
    assertThat(HyperLogLog.rank(HyperLogLog.hash(ByteBuffer.wrap(Bytes.of("1")), 0, 1)))
        .isEqualTo(1);
    for (int n = 0; n < text.length - 1; n++) {
      byte[] alone = Arrays.copyOfRange(text, 1, 1 + n);
      assertThat(HyperLogLog.hash(ByteBuffer.wrap(text), 1, n))
          .isEqualTo(HyperLogLog.hash(ByteBuffer.wrap(alone), 0, n));
    }
  }

  @Test
  void dense_randomRegisters_asBytes() {
    byte[] a = new byte[HyperLogLog.DENSE_LENGTH + 7];
    byte[] model = new byte[HyperLogLog.REGISTERS];
    int off = random.nextInt(8);
    for (int i = 0; i < 1_000_000; i++) {
      int index = random.nextInt(model.length);
      int rank = random.nextInt(64);
      boolean raises = rank > model[index];
      assertThat(HyperLogLog.denseRaise(ByteBuffer.wrap(a), off, index, rank))
          .as("seed %d", seed)
          .isEqualTo(raises);
      model[index] = (byte) Math.max(model[index], rank);
    }
    for (int i = 0; i < model.length; i++) {
      assertThat(HyperLogLog.denseGet(ByteBuffer.wrap(a), off, i))
          .as("seed %d", seed)
          .isEqualTo(model[i]);
    }
    byte[] packed = new byte[a.length];
    HyperLogLog.densePut(ByteBuffer.wrap(packed), off, model);
    assertThat(packed).as("seed %d", seed).isEqualTo(a);
    assertThat(HyperLogLog.registers(ByteBuffer.wrap(a), off, HyperLogLog.DENSE_LENGTH))
        .isEqualTo(model);
  }

  @Test
  void merge_denseOnes_largerOfEachRegister() {
    byte[] model = new byte[HyperLogLog.REGISTERS];
    byte[] merged = new byte[HyperLogLog.REGISTERS];
    byte[] a = new byte[HyperLogLog.DENSE_LENGTH];
    for (int round = 0; round < 50; round++) {
      byte[] registers = new byte[HyperLogLog.REGISTERS];
      for (int i = 0; i < registers.length; i++) {
        registers[i] = (byte) random.nextInt(1 + random.nextInt(64));
        model[i] = (byte) Math.max(model[i], registers[i]);
      }
      HyperLogLog.densePut(ByteBuffer.wrap(a), 0, registers);
      assertThat(HyperLogLog.merge(merged, ByteBuffer.wrap(a), 0, a.length)).isTrue();
      assertThat(merged).as("seed %d", seed).isEqualTo(model);
    }
  }

  @Test
  @Integration
  void sparse_randomRegisters_asBytesAndDense() {
    for (int round = 0; round < 20; round++) {
      byte[] a = new byte[HEADROOM];
      HyperLogLog.putEmpty(ByteBuffer.wrap(a), 0);
      int end = HyperLogLog.EMPTY_LENGTH;
      byte[] model = new byte[HyperLogLog.REGISTERS];
      int within = 1 + random.nextInt(model.length);
      int most = 1 + random.nextInt(SparseRegisters.VALUE_MAX);
      for (int i = 0; i < 3000; i++) {
        int index = random.nextInt(within);
        int rank = 1 + random.nextInt(most);
        long place = SparseRegisters.find(ByteBuffer.wrap(a), HyperLogLog.HEADER, end, index, 0);
        assertThat(SparseRegisters.valueAt(ByteBuffer.wrap(a), HyperLogLog.HEADER, place))
            .as("seed %d", seed)
            .isEqualTo(model[index]);
        if (rank > model[index]) {
          model[index] = (byte) rank;
          end =
              SparseRegisters.set(ByteBuffer.wrap(a), HyperLogLog.HEADER, end, place, index, rank);
        }
      }
      assertThat(HyperLogLog.registers(ByteBuffer.wrap(a), 0, end))
          .as("seed %d", seed)
          .isEqualTo(model);
      byte[] dense = new byte[HyperLogLog.DENSE_LENGTH];
      HyperLogLog.densePut(ByteBuffer.wrap(dense), 0, model);
      long estimate = HyperLogLog.estimate(ByteBuffer.wrap(dense), 0, dense.length);
      assertThat(HyperLogLog.estimate(ByteBuffer.wrap(a), 0, end)).isEqualTo(estimate);
      assertThat(HyperLogLog.estimate(model)).isEqualTo(estimate);
      assertPlacesHold(a, end);
    }
  }

  /**
   * Asserts that searching the sparse registers finds the same position from any earlier starting
   * point.
   */
  private void assertPlacesHold(byte[] a, int end) {
    for (int i = 0; i < 1000; i++) {
      int index = random.nextInt(HyperLogLog.REGISTERS);
      int earlier = random.nextInt(index + 1);
      long place = SparseRegisters.find(ByteBuffer.wrap(a), HyperLogLog.HEADER, end, index, 0);
      long start = SparseRegisters.find(ByteBuffer.wrap(a), HyperLogLog.HEADER, end, earlier, 0);
      assertThat(SparseRegisters.find(ByteBuffer.wrap(a), HyperLogLog.HEADER, end, index, start))
          .as("seed %d", seed)
          .isEqualTo(place);
    }
  }

  @Test
  void sparse_anyBytes_noException() {
    for (int round = 0; round < 20_000; round++) {
      int length = random.nextInt(200);
      byte[] a = new byte[length + 3];
      for (int i = 0; i < length; i++) {
        a[i] = (byte) random.nextInt(256);
      }
      byte[] registers = new byte[HyperLogLog.REGISTERS];
      SparseRegisters.merge(registers, ByteBuffer.wrap(a), 0, length);
      SparseRegisters.count(new int[256], ByteBuffer.wrap(a), 0, length);
      SparseRegisters.describe(ByteBuffer.wrap(a), 0, length);
      int index = random.nextInt(HyperLogLog.REGISTERS);
      long place =
          SparseRegisters.find(ByteBuffer.wrap(a), 0, length, index, SparseRegisters.START);
      if (place != SparseRegisters.NONE) {
        int growth = SparseRegisters.growth(ByteBuffer.wrap(a), 0, length, place, index);
        int end =
            SparseRegisters.set(
                ByteBuffer.wrap(a), 0, length, place, index, 1 + random.nextInt(32));
        assertThat(end).as("seed %d", seed).isLessThanOrEqualTo(length + growth);
      }
    }
  }

  @Test
  void estimate_countedElements_nearTheTruth() {
    byte[] a = new byte[HyperLogLog.DENSE_LENGTH];
    byte[] element = new byte[8];
    for (int n = 1; n <= 1_000_000; n++) {
      Bytes.putLong(element, 0, n * 0x9e3779b97f4a7c15L);
      long hash = HyperLogLog.hash(ByteBuffer.wrap(element), 0, 8);
      HyperLogLog.denseRaise(
          ByteBuffer.wrap(a), 0, HyperLogLog.index(hash), HyperLogLog.rank(hash));
      if (n % 50_000 == 0) {
        double error =
            Math.abs(HyperLogLog.estimate(ByteBuffer.wrap(a), 0, a.length) - n) / (double) n;
        assertThat(error).isLessThan(0.05);
      }
    }
  }

  @Test
  void estimate_emptyAndFull_asByC() {
    byte[] registers = new byte[HyperLogLog.REGISTERS];
    assertThat(HyperLogLog.estimate(registers)).isZero();
    Arrays.fill(registers, (byte) 63);
    assertThat(HyperLogLog.estimate(registers)).isEqualTo(Long.MIN_VALUE);
  }
}
