package io.hydrion.util.text;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Compares fixed-point formatting with exact decimal arithmetic. */
class FixedTextTest {
  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final byte[] text = new byte[FixedText.LENGTH_MAX];

  private String four(double x) {
    return Bytes.string(text, 0, FixedText.putFour(text, 0, x));
  }

  @Test
  void putFour_anyDistance_fourDigits() {
    assertThat(four(0)).isEqualTo("0.0000");
    assertThat(four(0.00004)).isEqualTo("0.0000");
    assertThat(four(0.00006)).isEqualTo("0.0001");
    assertThat(four(0.775)).isEqualTo("0.7750");
    assertThat(four(166274.15156960033)).isEqualTo("166274.1516");
    for (int round = 0; round < 100_000; round++) {
      double x = Math.pow(10, random.nextDouble(-5, 8));
      String expected = BigDecimal.valueOf((long) Math.rint(x * 10_000), 4).toPlainString();
      assertThat(four(x)).as("seed %d: %s", seed, x).isEqualTo(expected);
    }
  }
}
