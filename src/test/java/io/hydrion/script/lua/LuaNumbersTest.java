package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.script.lua.stdlib.FormatConversion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares conversions between numbers and strings with those of {@code lua5.1}. */
@Integration
class LuaNumbersTest {
  @ParameterizedTest
  @CsvSource({
    "%.14g, 0.1, 0.1",
    "%.14g, 1e15, 1e+15",
    "%.14g, 99999999999999, 99999999999999",
    "%.14g, 123456789012345, 1.2345678901234e+14",
    "%.14g, 123456789012355, 1.2345678901236e+14",
    "%.14g, 1e-5, 1e-05",
    "%.14g, 0.0001, 0.0001",
    "%.14g, -0.0, -0",
    "%.14g, 4.9e-324, 4.9406564584125e-324",
    "%.17g, 0.1, 0.10000000000000001",
    "%.0f, 0.5, 0",
    "%.0f, 1.5, 2",
    "%.2f, 2.675, 2.67",
    "%5.1f|, -0.05, ' -0.1|'",
    "%05d, -42, -0042",
    "%+.3d, 7, +007",
    "%-6x|, 255, 'ff    |'",
    "%#o, 8, 010",
    "%#X, 255, 0XFF",
    "%u, -1, 18446744073709551615",
    "%d, 1e300, -9223372036854775808",
    "%e, 0, 0.000000e+00",
    "%G, 1e-10, 1E-10",
    "%#.3g, 1, 1.00",
    "%010.3f, -3.14159, -00003.142",
    "%f, Infinity, inf",
    "%05f, -Infinity, ' -inf'",
  })
  void put_writesWhatPrintfWrites(String format, double value, String text) {
    assertThat(format(format, value)).isEqualTo(text);
  }

  private static String format(String format, double value) {
    byte[] bytes = Bytes.of(format);
    FormatConversion conversion = new FormatConversion();
    int rest = conversion.read(bytes, 1);
    byte[] a = new byte[conversion.lengthMax(value)];
    int end = conversion.put(a, 0, value);
    return Bytes.string(a, 0, end) + format.substring(rest);
  }

  @Test
  void put_isWhatRealLuaSays() throws Exception {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    List<String> questions = new ArrayList<>();
    List<String> answers = new ArrayList<>();
    for (int i = 0; i < 200_000; i++) {
      String format = randomFormat(random);
      double value = randomNumber(random);
      questions.add(format);
      questions.add(literal(value));
      answers.add(format(format, value));
    }
    String program =
        """
        for format in io.lines() do
          print(string.format(format, tonumber(io.read())))
        end
        """;
    List<String> expected = RealLua.run(program, questions);
    for (int i = 0; i < answers.size(); i++) {
      assertThat(answers.get(i))
          .as("%s of %s", questions.get(2 * i), questions.get(2 * i + 1))
          .isEqualTo(expected.get(i));
    }
  }

  private static String literal(double value) {
    return Double.isNaN(value) ? "nan" : Double.isInfinite(value) ? "inf" : "" + value;
  }

  private static String randomFormat(Random random) {
    if (random.nextInt(3) == 0) {
      return random.nextBoolean() ? "%.14g" : "%.17g";
    }
    StringBuilder format = new StringBuilder("%");
    for (int i = random.nextInt(3); i > 0; i--) {
      format.append("-+ #0".charAt(random.nextInt(5)));
    }
    if (random.nextInt(3) == 0) {
      format.append(1 + random.nextInt(random.nextBoolean() ? 99 : 12));
    }
    if (random.nextBoolean()) {
      format.append('.').append(random.nextInt(random.nextInt(4) == 0 ? 100 : 20));
    }
    return format.append("diouxXeEfgG".charAt(random.nextInt(11))).toString();
  }

  private static double randomNumber(Random random) {
    double value =
        switch (random.nextInt(8)) {
          case 0 -> Double.longBitsToDouble(random.nextLong());
          case 1 -> random.nextDouble() * Math.pow(10, random.nextInt(30) - 10);
          case 2 -> random.nextInt(1 << 20) / (double) (1 << random.nextInt(30));
          case 3 -> random.nextInt(100_000_000) / 1000.0;
          case 4 -> Math.pow(10, random.nextInt(40) - 20);
          case 5 -> Double.MIN_VALUE * random.nextInt(1000);
          default -> random.nextLong() >> random.nextInt(64);
        };
    if (Double.isNaN(value)) {
      return Double.NaN;
    }
    return random.nextInt(4) == 0 && Double.isFinite(value) ? -value : value;
  }

  @Test
  void parse_readsWhatRealLuaReads() throws Exception {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    String[] parts = {
      "0",
      "1",
      "12",
      "007",
      ".",
      "e",
      "E",
      "-",
      "+",
      "0x",
      "0X",
      "f",
      "p",
      "p-3",
      "e5",
      " ",
      "\t",
      "inf",
      "INFINITY",
      "nan",
      "nan(1)",
      "(",
      "9007199254740993",
      "1e999",
      "1e-400",
      "a",
      "x"
    };
    List<String> questions = new ArrayList<>();
    List<String> answers = new ArrayList<>();
    for (int i = 0; i < 200_000; i++) {
      StringBuilder text = new StringBuilder();
      for (int n = random.nextInt(6); n > 0; n--) {
        text.append(parts[random.nextInt(parts.length)]);
      }
      int base = random.nextInt(4) == 0 ? 2 + random.nextInt(35) : 10;
      byte[] bytes = Bytes.of(text.toString());
      Double value =
          base == 10
              ? Numbers.parse(bytes, 0, bytes.length)
              : Numbers.parseInteger(bytes, 0, bytes.length, base);
      questions.add(text.toString());
      questions.add("" + base);
      answers.add(value == null ? "nil" : format("%.17g", value));
    }
    String program =
        """
        for text in io.lines() do
          local value = tonumber(text, tonumber(io.read()))
          print(value and string.format("%.17g", value))
        end
        """;
    List<String> expected = RealLua.run(program, questions);
    for (int i = 0; i < answers.size(); i++) {
      assertThat(answers.get(i))
          .as("'%s' in base %s", questions.get(2 * i), questions.get(2 * i + 1))
          .isEqualTo(expected.get(i));
    }
  }
}
