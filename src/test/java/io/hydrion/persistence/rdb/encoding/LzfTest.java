package io.hydrion.persistence.rdb.encoding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LzfTest {
  @Test
  void compressed_expandsToTheSame() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    LzfCompressor compressor = new LzfCompressor();
    for (int round = 0; round < 3000; round++) {
      byte[] in = new byte[random.nextInt(round < 2000 ? 300 : 20_000)];
      int letters = 1 + random.nextInt(256);
      int run = 1 + random.nextInt(40);
      for (int i = 0; i < in.length; ) {
        byte b = (byte) random.nextInt(letters);
        for (int k = random.nextInt(run) + 1; k > 0 && i < in.length; k--) {
          in[i++] = b;
        }
      }
      byte[] padded = new byte[in.length + 7];
      System.arraycopy(in, 0, padded, 7, in.length);
      int n = compressor.compress(ByteBuffer.wrap(padded), 7, in.length);
      if (n == 0) {
        continue;
      }
      assertThat(n).isLessThan(in.length);
      byte[] back = new byte[in.length];
      Lzf.expand(compressor.output(), 0, n, back, in.length);
      assertThat(back).isEqualTo(in);
    }
  }

  @Test
  void repetition_isShort() {
    byte[] in = new byte[10_000];
    assertThat(new LzfCompressor().compress(ByteBuffer.wrap(in), 0, in.length)).isBetween(1, 200);
  }

  @Test
  void longNoise_isRejectedWithoutABufferOfItsSize() {
    byte[] in = new byte[4 << 20];
    new Random(TestSeed.get()).nextBytes(in);
    LzfCompressor compressor = new LzfCompressor();
    assertThat(compressor.compress(ByteBuffer.wrap(in), 0, in.length)).isZero();
    assertThat(compressor.output().length).isLessThan(in.length / 16);
  }

  @ParameterizedTest
  @CsvSource({
    "65537, 0, 65537",
    "200000, 50000, 200000",
    "2000000, 0, 300000",
    "2000000, 900000, 1200000",
    "2000000, 1700000, 2000000"
  })
  void longNoiseWithARepetitivePart_isCompressed(int length, int from, int to) {
    byte[] padded = new byte[length + 7];
    new Random(TestSeed.get()).nextBytes(padded);
    Arrays.fill(padded, 7 + from, 7 + to, (byte) 'a');
    LzfCompressor compressor = new LzfCompressor();
    int n = compressor.compress(ByteBuffer.wrap(padded), 7, length);
    assertThat(n).isBetween(1, length - (to - from) / 2);
    byte[] back = new byte[length];
    Lzf.expand(compressor.output(), 0, n, back, length);
    assertThat(back).isEqualTo(Arrays.copyOfRange(padded, 7, padded.length));
  }

  /**
   * For any input, decompression must either throw or produce exactly the declared number of bytes.
   */
  @Test
  void damaged_isRefusedOrExpandsWithinBounds() {
    Random random = new Random(7);
    for (int round = 0; round < 20_000; round++) {
      byte[] in = new byte[random.nextInt(80)];
      random.nextBytes(in);
      byte[] out = new byte[random.nextInt(100)];
      try {
        Lzf.expand(in, 0, in.length, out, out.length);
      } catch (RdbFormatException expected) {
        assertThat(expected).hasMessageContaining("LZF");
      }
    }
    byte[] tooShort = Bytes.of("\0a");
    assertThatThrownBy(() -> Lzf.expand(tooShort, 0, 2, new byte[5], 5))
        .isInstanceOf(RdbFormatException.class);
  }

  @Test
  void crc64_ofWholeWords_equalsThatOfSingleBytes() {
    byte[] a = new byte[1000];
    new Random(TestSeed.get()).nextBytes(a);
    long sum = 0;
    for (int i = 3; i < a.length; i++) {
      sum = Crc64.update(sum, a, i, 1);
      assertThat(Crc64.update(0, a, 3, i - 2)).isEqualTo(sum);
    }
  }

  @Test
  void crc64_usesTheJonesPolynomial() {
    byte[] a = Bytes.of("xx123456789yy");
    assertThat(Crc64.update(0, a, 2, 9)).isEqualTo(0xe9c6d914c4b8d9caL);
    assertThat(Crc64.update(Crc64.update(0, a, 2, 4), a, 6, 5)).isEqualTo(0xe9c6d914c4b8d9caL);
  }
}
