package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.data.TableException;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

public class CodecTest {
  private static final long MAX = 1 << 20;

  private static byte[] decode(Codec codec, byte[] data) {
    return codec.decode(data, MAX, Budget.NONE, () -> {});
  }

  public static byte[] longs(int n, java.util.function.IntToLongFunction value) {
    ByteBuffer bytes = ByteBuffer.allocate(8 * n).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < n; i++) {
      bytes.putLong(value.applyAsLong(i));
    }
    return bytes.array();
  }

  @ParameterizedTest
  @EnumSource
  void whatWasEncoded_isGivenBack(Codec codec) {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int n : new int[] {0, 1, 2, 2047, 2048, 2049, 20_000}) {
      long bound = 1L << random.nextInt(63);
      byte[] data = longs(n, i -> random.nextLong(bound) - bound / 2 + 1000L * i);
      assertThat(decode(codec, codec.encode(data))).as("seed %d, %d", seed, n).isEqualTo(data);
      byte[] extremes = longs(n, i -> random.nextBoolean() ? Long.MIN_VALUE : Long.MAX_VALUE);
      assertThat(decode(codec, codec.encode(extremes))).as("seed %d", seed).isEqualTo(extremes);
    }
  }

  @ParameterizedTest
  @EnumSource
  void regularData_becomeMuchShorter(Codec codec) {
    byte[] data = longs(10_000, i -> i % 10);
    assertThat(codec.encode(data).length).isLessThan(data.length / 7);
  }

  @ParameterizedTest
  @EnumSource
  @Integration
  void damagedData_areErrors_orOtherData(Codec codec) {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    byte[] encoded = codec.encode(longs(100, i -> random.nextInt(1000)));
    for (int end = 1; end < encoded.length; end++) {
      byte[] cut = Arrays.copyOf(encoded, end);
      assertThatThrownBy(() -> decode(codec, cut))
          .as("seed %d, %d bytes", seed, end)
          .isInstanceOf(TableException.class);
    }
    for (int i = 0; i < TestEffort.times(120); i++) {
      byte[] damaged = encoded.clone();
      damaged[random.nextInt(damaged.length)] ^= (byte) (1 + random.nextInt(255));
      try {
        assertThat(decode(codec, damaged).length).isLessThanOrEqualTo((int) MAX);
      } catch (TableException e) {
        assertThat(e).as("seed %d", seed).hasMessageNotContaining("null");
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void dataThatGrowBeyondTheLimit_areRefused(Codec codec) {
    byte[] encoded = codec.encode(longs((int) MAX / 8 + 1, i -> 7));
    assertThat(encoded.length).isLessThan(20_000);
    assertThatThrownBy(() -> decode(codec, encoded))
        .isInstanceOfAny(TableException.class, NoMemoryException.class);
  }

  @Test
  void delta_isNotWidenedByALargeFirstValue() {
    byte[] times = longs(10_000, i -> 1_700_000_000_000_000L + 1000L * i + i * i % 997);
    byte[] encoded = Codec.DELTA.encode(times);
    assertThat(encoded.length).isLessThan(times.length / 3);
    assertThat(decode(Codec.DELTA, encoded)).isEqualTo(times);
  }

  /** The file was written by {@code lz4 -BD -B4 -BX --content-size}. */
  @Test
  void lz4_readsLinkedBlocks_andSeveralFrames() throws IOException {
    try (InputStream file = CodecTest.class.getResourceAsStream("/table/linked.lz4")) {
      byte[] frames = Bytes.concat(file.readAllBytes(), Codec.LZ4.encode(Bytes.utf8("end")));
      assertThat(decode(Codec.LZ4, frames)).isEqualTo(Bytes.utf8("abcdefg".repeat(40_000) + "end"));
    }
  }
}
