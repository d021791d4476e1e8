package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares random Lua library calls, including invalid ones, with real Lua. */
@Integration
class RandomExpressionsTest {
  private static final int COUNT = 20_000;

  private static final String[] PATTERN_PARTS = {
    "a", "b", "c", "%a", "%d", "%s", "%w", "%A", "%D", ".", "[ab]", "[^a]", "[a-c]", "[%d_]",
    "[]a]", "[^]]", "[%]]", "(", ")", "()", "%1", "%2", "%0", "%b()", "%bab", "%f[a]", "%f[%w]",
    "^", "$", "*", "+", "-", "?", "*", "+", "-", "?", "1", "%", "[", "%%", "%-", "]", "[a-]",
    "[-a]", "[%a-z]", "%z", "%Z", "%p", "%x"
  };

  private static final String[] JSON_PARTS = {
    "[",
    "]",
    "{",
    "}",
    ",",
    ":",
    "1",
    "-2.5e3",
    "\"a\"",
    "\"",
    "true",
    "false",
    "null",
    "\\u0041",
    "\\n",
    " ",
    "\"k\":",
    "[1,2]",
    "{\"a\":1}",
    "nan",
    "inf",
    "0x1F",
    "x",
    "\0",
    "é",
    "\\",
    "\\ud83d"
  };

  private static final String[] STRUCT_PARTS = {
    "b", "B", "h", "H", "i", "I", "l", "L", "T", "f", "d", "s", "x", "c0", "c2", "c", "i3", "I16",
    "i0", ">", "<", "!", "!4", "!2", " ", "!3", "z", "i40"
  };

  private static final String[] NUMBERS = {
    "0",
    "1",
    "-1",
    "1.5",
    "127",
    "128",
    "-128",
    "-129",
    "65536",
    "2^31",
    "-2^31",
    "2^53",
    "1e300",
    "0.1",
    "1/0",
    "-2^63",
    "3.0000001"
  };

  private final Random random;

  RandomExpressionsTest() {
    long seed = TestSeed.get();
    random = new Random(seed);
  }

  private List<String> generate(Supplier<String> expression) {
    List<String> all = new ArrayList<>();
    for (int i = 0; i < COUNT; i++) {
      all.add(expression.get());
    }
    return all;
  }

  private static void compare(List<String> expressions, List<String> expected) {
    List<String> ours = ExpressionGenerator.ours(expressions);
    List<String> differences = new ArrayList<>();
    for (int i = 0; i < ours.size(); i++) {
      // The order is undefined when keys are tables.
      boolean hasOrder = !expected.get(i).contains("[{");
      if (hasOrder && !ours.get(i).equals(expected.get(i))) {
        differences.add(expressions.get(i) + "\n is " + ours.get(i) + "\n not " + expected.get(i));
      }
    }
    assertThat(differences).isEmpty();
  }

  @Test
  void searches_areThoseOfRealLua() throws Exception {
    List<String> expressions = generate(this::search);
    compare(expressions, ExpressionGenerator.realLua(expressions));
  }

  @Test
  void sorts_areThoseOfRealLua() throws Exception {
    List<String> expressions = generate(this::sort);
    compare(expressions, ExpressionGenerator.realLua(expressions));
  }

  @Test
  void conversions_areThoseOfRealRedis(@TempDir Path directory) throws Exception {
    List<String> expressions = generate(this::conversion);
    compare(expressions, ExpressionGenerator.realRedis(directory, expressions));
  }

  private String search() {
    String text = quote(join("aabbc1 ()-_%]^$\0é".split(""), 12));
    String pattern = quote(join(PATTERN_PARTS, 8));
    return switch (random.nextInt(4)) {
      case 0 -> "string.find(" + text + ", " + pattern + ", " + (random.nextInt(8) - 3) + ")";
      case 1 -> "string.match(" + text + ", " + pattern + ")";
      case 2 -> "string.gsub(" + text + ", " + pattern + ", \"<%0%1>\")";
      default -> "string.gsub(" + text + ", " + pattern + ", {a = 1, b = \"x\", [3] = \"y\"})";
    };
  }

  private String sort() {
    StringBuilder elements = new StringBuilder();
    for (int n = random.nextInt(20); n > 0; n--) {
      elements.append(random.nextInt(12)).append(", ");
    }
    String order =
        choose("nil", "function(a, b) return a > b end", "function(a, b) return a <= b end");
    return "(function() local t = {"
        + elements
        + "} local ok = pcall(table.sort, t, "
        + order
        + ") return ok, t end)()";
  }

  private String conversion() {
    return switch (random.nextInt(6)) {
      case 0 -> "cjson.encode(" + value(3) + ")";
      case 1 -> "cjson.decode(" + quote(join(JSON_PARTS, 9)) + ")";
      case 2 -> "cmsgpack.pack(" + value(3) + ")";
      case 3 -> "cmsgpack.unpack(" + quote(bytes()) + ")";
      case 4 -> "struct.pack(" + quote(join(STRUCT_PARTS, 5)) + ", 1, 2, \"abc\", -4, 5.5)";
      default -> "struct.unpack(" + quote(join(STRUCT_PARTS, 5)) + ", " + quote(bytes()) + ")";
    };
  }

  private String bytes() {
    StringBuilder bytes = new StringBuilder();
    for (int n = random.nextInt(24); n > 0; n--) {
      int kind = random.nextInt(4);
      bytes.append((char) (kind == 0 ? random.nextInt(256) : kind == 1 ? 0x90 : random.nextInt(4)));
    }
    return bytes.toString();
  }

  /** Generates a Lua expression for a random value, with tables nested up to the given depth. */
  private String value(int depth) {
    int kind = random.nextInt(depth == 0 ? 4 : 7);
    if (kind < 2) {
      return choose(NUMBERS);
    } else if (kind == 2) {
      return quote(bytes());
    } else if (kind == 3) {
      return choose("true", "false", "nil", "cjson.null", "{}");
    }
    StringBuilder table = new StringBuilder("{");
    for (int n = random.nextInt(6); n > 0; n--) {
      if (kind == 5) {
        table.append("k").append(random.nextInt(30)).append(" = ");
      } else if (kind == 6) {
        table.append("[").append(random.nextInt(16)).append("] = ");
      }
      table.append(value(depth - 1)).append(", ");
    }
    return table.append("}").toString();
  }

  private String choose(String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private String join(String[] parts, int max) {
    StringBuilder text = new StringBuilder();
    for (int n = random.nextInt(max + 1); n > 0; n--) {
      text.append(choose(parts));
    }
    return text.toString();
  }

  /** Quotes text as a Lua string literal that uses only printable ASCII. */
  private static String quote(String text) {
    StringBuilder literal = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c < ' ' || c > '~' || c == '"' || c == '\\') {
        literal.append(String.format("\\%03d", (int) c));
      } else {
        literal.append(c);
      }
    }
    return literal.append('"').toString();
  }
}
