package io.hydrion.util;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that each ByteBuffer helper returns the same result as its byte array counterpart. */
class BuffersTest {
  private static ByteBuffer direct(byte[] a) {
    return ByteBuffer.allocateDirect(a.length).put(0, a);
  }

  @Test
  void comparisonsAndHashes() {
    Random random = new Random(TestSeed.get());
    for (int n = 0; n < 200; n++) {
      byte[] a = new byte[n + 3];
      random.nextBytes(a);
      assertThat(SeededHash.of(direct(a), 3, n, 7)).isEqualTo(SeededHash.of(a, 3, n, 7));
      for (int changed = -1; changed < n; changed++) {
        byte[] b = Arrays.copyOfRange(a, 3, n + 3);
        if (changed >= 0) {
          b[changed] ^= (byte) (1 << random.nextInt(8));
        }
        ByteBuffer first = ByteBuffer.wrap(a);
        int m = random.nextBoolean() ? n : random.nextInt(n + 1);
        assertThat(Buffers.equal(first, 3, b, 0, n)).isEqualTo(changed < 0);
        assertThat(Buffers.equal(first, 3, ByteBuffer.wrap(b), 0, n)).isEqualTo(changed < 0);
        assertThat(Integer.signum(Buffers.compare(first, 3, n, ByteBuffer.wrap(b), 0, m)))
            .isEqualTo(Integer.signum(Bytes.compare(a, 3, n, b, 0, m)));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "-",
        "0",
        "-0",
        "00",
        "01",
        "7",
        "-7",
        "+7",
        "x",
        "1x",
        " 1",
        "9223372036854775807",
        "9223372036854775808",
        "-9223372036854775808",
        "-9223372036854775809",
        "18446744073709551617"
      })
  void numbers(String text) {
    byte[] a = Bytes.of(text);
    assertThat(Buffers.isLong(direct(a), 0, a.length)).isEqualTo(Bytes.isLong(a, 0, a.length));
    if (Bytes.isLong(a, 0, a.length)) {
      ByteBuffer written = ByteBuffer.allocateDirect(a.length);
      int end = Buffers.putDecimal(written, 0, Buffers.parseLong(direct(a), 0, a.length));
      assertThat(Buffers.string(written, 0, end)).isEqualTo(text);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 7, 8, 9, 511, 512, 513, 1500, 100_001})
  void fill_changesOnlyItsRange(int length) {
    byte[] expected = new byte[length + 6];
    ByteBuffer buffer = direct(expected);
    Arrays.fill(expected, 3, 3 + length, (byte) -5);
    Buffers.fill(buffer, 3, 3 + length, (byte) -5);
    assertThat(Buffers.copy(buffer, 0, expected.length)).isEqualTo(expected);
  }
}
