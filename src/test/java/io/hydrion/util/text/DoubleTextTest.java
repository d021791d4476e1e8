package io.hydrion.util.text;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests conversions between doubles and text against the results of the GNU C library. */
class DoubleTextTest {
  @ParameterizedTest
  @CsvSource({
    "0.1, 0.1",
    "-0.0, -0",
    "0, 0",
    "1e16, 10000000000000000",
    "99999999999999984, 99999999999999984",
    "4611686018427387904, 4611686018427387904",
    "-1e17, -100000000000000000",
    "123456789012345680000, 123456789012345680000",
    "-12345678901234567e7, -123456789012345670000000",
    "12345678901234567e10, 1.2345678901234568e+26",
    "1e19, 1e+19",
    "1.5, 1.5",
    "3.0000000000000004, 3.0000000000000004",
    "0.00012345, 1.2345e-4",
    "0.000001, 0.000001",
    "0.0000001, 1e-7",
    "1.2345e-5, 1.2345e-5",
    "1e-300, 1e-300",
    "4.9e-324, 5e-324",
    "1.7976931348623157e308, 1.7976931348623157e+308",
    "-1.7976931348623157e308, -1.7976931348623157e+308",
    "0.99999999999999989, 0.9999999999999999",
    "4503599627370495.5, 4503599627370495.5",
    "Infinity, inf",
    "-Infinity, -inf",
  })
  void put_writesAsRedis(String number, String text) {
    assertThat(text(Double.parseDouble(number))).isEqualTo(text);
  }

  private static String text(double value) {
    byte[] a = new byte[DoubleText.LENGTH_MAX];
    return Bytes.string(a, 0, DoubleText.put(a, 0, value));
  }

  @Integration
  @Test
  void put_hasTheFewestDigitsThatReadBack() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    int longer = 0;
    for (int i = 0; i < TestEffort.times(80_000); i++) {
      double value =
          switch (i % 5) {
            case 0 -> Double.longBitsToDouble(random.nextLong());
            case 1 -> random.nextDouble() * Math.pow(10, random.nextInt(20) - 4);
            case 2 -> random.nextInt(1 << 20) / (double) (1 << random.nextInt(30));
            case 3 -> random.nextInt(100_000_000) / 1000.0;
            default -> (random.nextLong() >> 11) * Math.pow(10, random.nextInt(100));
          };
      if (Double.isNaN(value) || Double.isInfinite(value) || value == 0) {
        continue;
      }
      String text = text(value);
      assertThat(Double.parseDouble(text)).isEqualTo(value);
      longer += digits(text) > digits(Double.toString(value)) ? 1 : 0;
      byte[] bytes = Bytes.of(text);
      assertThat(DoubleText.parse(bytes, 0, bytes.length)).isEqualTo(value);
    }
    assertThat(longer)
        .isLessThan(10_000); // integers are printed in full, and Grisu2 is not always shortest
  }

  /** Counts a number's significant digits, ignoring leading and trailing zeros. */
  private static int digits(String number) {
    String digits = new BigDecimal(number).unscaledValue().abs().toString();
    return digits.replaceAll("0+$", "").length();
  }

  @ParameterizedTest
  @CsvSource({
    "1, 1",
    "+1, 1",
    "-0, -0.0",
    "000012, 12",
    "5., 5",
    ".5, 0.5",
    "1e3, 1000",
    "1E-2, 0.01",
    "0.1, 0.1",
    "9007199254740993, 9007199254740992",
    "123456789012345678901234567890, 1.2345678901234568e29",
    "5e-324, 4.9e-324",
    "0e999999999999, 0",
    "inf, Infinity",
    "-INFINITY, -Infinity",
  })
  void parse_readsAsTheLibrary(String text, double value) {
    byte[] bytes = Bytes.of(text);
    assertThat(DoubleText.parse(bytes, 0, bytes.length)).isEqualTo(value);
    assertThat(DoubleText.parseBound(bytes, 0, bytes.length)).isEqualTo(value);
  }

  @ParameterizedTest
  @CsvSource({"0x10, 16", "0X.8p1, 1", "0x1p-1074, 4.9e-324"})
  void parse_readsHexadecimal_parseBoundDoesNot(String text, double value) {
    byte[] bytes = Bytes.of(text);
    assertThat(DoubleText.parse(bytes, 0, bytes.length)).isEqualTo(value);
    assertThat(DoubleText.parseBound(bytes, 0, bytes.length)).isNaN();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "x", ".", "-", "+", "e5", "1e", "1e+", "0x", "0xg", "0x1p", "1p3", "nan", "-nan", "1d",
        "1f", "--1", "1.2.3", "1,5", "infx", "1 ", "1_0", "0x1.p", "NaN(1)"
      })
  void parse_refuses(String text) {
    byte[] bytes = Bytes.of(text);
    assertThat(DoubleText.parse(bytes, 0, bytes.length)).isNaN();
    assertThat(DoubleText.parseBound(bytes, 0, bytes.length)).isNaN();
  }

  @Test
  void parse_isStricterThanParseBound() {
    checkBoth("", 0);
    checkBoth(" 1", Double.NaN);
    checkBoth("1e999", Double.POSITIVE_INFINITY);
    checkBoth("-1e999", Double.NEGATIVE_INFINITY);
    checkBoth("1e-999", 0);
    checkBoth("1\0x", 1);
    checkBoth("\0x", 0);
    checkBoth(" ", Double.NaN);
  }

  private static void checkBoth(String text, double bound) {
    byte[] bytes = Bytes.of("<" + text + ">");
    assertThat(DoubleText.parse(bytes, 1, bytes.length - 2)).isNaN();
    assertThat(DoubleText.parseBound(bytes, 1, bytes.length - 2)).isEqualTo(Double.valueOf(bound));
  }
}
