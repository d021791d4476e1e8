package io.hydrion.util.algorithm.regex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RegexTest {
  private static boolean matches(String expression, String text) {
    return matches(expression, text, false);
  }

  private static boolean matches(String expression, String text, boolean ignoresCase) {
    byte[] a = Bytes.of(expression);
    return Regex.compile(a, 0, a.length, ignoresCase).isIn(Bytes.of(text), 0, text.length());
  }

  /** The expected results are those of Redis's ARGREP command. */
  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '"',
      value = {
        "b, abc, true",
        "^b, abc, false",
        "^(foo|bar)$, bar, true",
        "^(foo|bar)$, foobar, false",
        "a{2}b, xaab, true",
        "^a{2}$, aaa, false",
        "\"^a{1,2}$\", aa, true",
        "[[:digit:]]+-\\d, x12-3, true",
        "[^a-c], abc, false",
        "[]a], ], true",
        "\\bbar\\b, foo bar, true",
        "\\<ar, foo bar, false",
        "\\Qa.b\\E., a.bc, true",
        "\\Qa.b\\E, axb, false",
        "(?i)ab, xAB, true",
        "a), a), true",
        "\\x61\\x{62}, ab, true",
        "a**, a, false"
      })
  void expression_matchesAsInRedis(String expression, String text, boolean expected) {
    if (expression.equals("a**")) {
      assertThatThrownBy(() -> matches(expression, text))
          .hasMessage("invalid regular expression: Invalid use of repetition operators");
    } else {
      assertThat(matches(expression, text)).isEqualTo(expected);
    }
  }

  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '"',
      value = {
        "(a, Missing ')'",
        "[a, Missing ']'",
        "a{1, Missing '}'",
        "a{}, Invalid contents of {}",
        "a{256}, Maximum repetition in {} larger than 255",
        "[b-a], Invalid character range",
        "[[:x:]], Unknown character class name",
        "[[.a.]], Unknown collating element",
        "a\\, Trailing backslash",
        "(?x), Invalid regexp",
        "\\2(a), Invalid back reference"
      })
  void expression_refusedAsInRedis(String expression, String reason) {
    assertThatThrownBy(() -> matches(expression, ""))
        .isInstanceOf(RegexException.class)
        .hasMessage("invalid regular expression: " + reason);
  }

  /**
   * Tests regular expressions that cause catastrophic backtracking in other engines, or that would
   * compile to a huge size.
   */
  @Test
  void hostileExpression_endsSoon() {
    assertThat(matches("^(a*)*(a|aa)*$", "a".repeat(100_000) + "b")).isFalse();
    assertThat(matches("(((){255}){255}){255}", "")).isTrue();
    assertThatThrownBy(() -> matches("((a{255}){255}){255}", "")).hasMessageContaining("memory");
    assertThatThrownBy(() -> matches("(".repeat(2000), "")).hasMessageContaining("memory");
  }

  /**
   * Compares random regular expressions with java.util.regex, using only syntax that means the same
   * in both.
   */
  @Test
  @Integration
  void randomExpression_matchesAsInJava() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int i = 0; i < TestEffort.times(20_000); i++) {
      Expression drawn = expression(random, 0);
      String expression = drawn.text;
      boolean ignoresCase = random.nextBoolean();
      Pattern java = Pattern.compile(drawn.forJava, ignoresCase ? Pattern.CASE_INSENSITIVE : 0);
      for (int j = 0; j < 5; j++) {
        String text = text(random);
        assertThat(matches(expression, text, ignoresCase))
            .as("%s in %s", expression, text)
            .isEqualTo(java.matcher(text).find());
      }
    }
  }

  /**
   * A generated regular expression.
   *
   * @param forJava the same expression with some counted repetitions expanded. Java ends a
   *     repetition at an empty match, even below its minimum, and so misses a match if the group
   *     has an anchor.
   */
  private record Expression(String text, String forJava) {
    static Expression of(String text) {
      return new Expression(text, text);
    }

    Expression between(String before, String after) {
      return new Expression(before + text + after, before + forJava + after);
    }

    Expression followedBy(String operator) {
      return text.contains("(^") && operator.startsWith("{2")
          ? new Expression(text + operator, forJava + forJava + (operator.equals("{2}") ? "" : "+"))
          : between("", operator);
    }
  }

  private static Expression expression(Random random, int depth) {
    Expression out = Expression.of("");
    for (int i = 1 + random.nextInt(4); i > 0; i--) {
      String[] atoms = {"a", "b", "B", "[ab]", "[^a]", ".", "\\d", "\\w", "\\S", "c", "1", "a"};
      boolean isGroup = depth < 3 && random.nextInt(5) == 0;
      Expression atom =
          isGroup
              ? expression(random, depth + 1).between("(", ")")
              : Expression.of(atoms[random.nextInt(12)]);
      String[] operators = {"", "", "", "*", "+", "?", "{2}", "{1,3}", "{2,}", "|"};
      String operator = operators[random.nextInt(operators.length)];
      Expression piece = atom.followedBy(operator.equals("|") && i == 1 ? "" : operator);
      out = new Expression(out.text + piece.text, out.forJava + piece.forJava);
    }
    return random.nextInt(8) == 0 ? out.between("^", "c") : out;
  }

  private static String text(Random random) {
    StringBuilder out = new StringBuilder();
    for (int i = random.nextInt(9); i > 0; i--) {
      out.append("aabbcABC1 ".charAt(random.nextInt(10)));
    }
    return out.toString();
  }
}
