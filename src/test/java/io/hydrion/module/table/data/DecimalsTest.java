package io.hydrion.module.table.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class DecimalsTest {
  private static Double parseShort(String text) {
    return Decimals.parseShort(Bytes.of("x" + text + "1"), 1, text.length());
  }

  @Test
  void parseShort_agreesWithTheJdk() {
    Random random = new Random(TestSeed.get());
    for (int i = 0; i < 10_000; i++) {
      long bound = Decimals.power(random.nextInt(16));
      String text =
          BigDecimal.valueOf(random.nextLong(1 - bound, bound), random.nextInt(16)).toPlainString();
      assertThat(parseShort(text)).as(text).isEqualTo(Double.valueOf(text));
    }
    assertThat(parseShort("-0.0")).isEqualTo(Double.valueOf("-0.0"));
  }

  @Test
  void parseShort_leavesOtherTextsAlone() {
    for (String text :
        List.of("", "-", ".", "1.2.3", "1e3", "1-", "9007199254740993", "9".repeat(20))) {
      assertThat(parseShort(text)).as(text).isNaN();
    }
  }
}
