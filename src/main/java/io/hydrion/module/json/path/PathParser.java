package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.json.JsonTextReader;
import io.hydrion.module.json.path.PathCondition.Operand;
import io.hydrion.module.json.path.PathCondition.Relation;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Parses a path by recursive descent; docs/guides/json.md has the syntax. */
final class PathParser {
  /** How deep filters and parentheses may be nested. */
  private static final int NESTING_MAX = 16;

  /**
   * The characters that end an unquoted name inside a JSONPath filter. Outside filters, only dots
   * and brackets end a name.
   */
  private static final String DELIMITERS = ".[]()=!<>&|, \t\r\n";

  private final String text;
  private int at;
  private int nesting;

  /**
   * The number of path steps that enclose the current position. Each of them uses stack space when
   * the path is evaluated.
   */
  private int openSteps;

  private PathParser(String text) {
    this.text = text;
  }

  static List<PathSelector> parse(String text, boolean isLegacy) {
    PathParser parser = new PathParser(text);
    List<PathSelector> steps = new ArrayList<>();
    if (!isLegacy) {
      parser.at++;
    } else if (!parser.isAt(".[")) {
      steps.add(parser.afterDot());
    }
    parser.steps(steps);
    if (parser.at < text.length()) {
      throw parser.expected("'.' or '['");
    }
    return steps;
  }

  private void steps(List<PathSelector> to) {
    while (isAt(".[")) {
      if (++openSteps > Json.ARGUMENT_DEPTH_MAX) {
        throw new JsonException("the path has too many steps");
      } else if (take("..")) {
        to.add(new PathSelector.Descendants(afterDot()));
      } else {
        take(".");
        to.add(afterDot());
      }
    }
  }

  private PathSelector afterDot() {
    if (take("*")) {
      return PathSelector.Filter.WILDCARD;
    } else if (!take("[")) {
      return new PathSelector.Name(
          JsonStrings.name(word(nesting > 0 ? DELIMITERS : ".[]", "a name")));
    }
    List<PathSelector> selectors = separated(",", this::selector);
    expect("]");
    return selectors.size() == 1 ? selectors.getFirst() : new PathSelector.Union(selectors);
  }

  private PathSelector selector() {
    if (token("*")) {
      return PathSelector.Filter.WILDCARD;
    } else if (token("?")) {
      return new PathSelector.Filter(disjunction());
    } else if (isAt("'\"")) {
      return new PathSelector.Name(JsonStrings.name(quoted()));
    } else if (!isAt("-0123456789:")) {
      throw expected("an index, a name in quotes, '*' or '?'");
    }
    int start = integer(0);
    if (!token(":")) {
      return new PathSelector.Index(start);
    }
    int end = integer(Integer.MAX_VALUE);
    int step = token(":") ? integer(1) : 1;
    if (step < 1) {
      throw expected("a positive step");
    }
    return new PathSelector.Slice(start, end, step);
  }

  /** Parses an optional integer, clamped to the range of an array index. */
  private int integer(int ifAbsent) {
    boolean isNegative = token("-");
    int start = at;
    int value = 0;
    while (isAt("0123456789")) {
      value = (int) Math.min(10L * value + text.charAt(at++) - '0', Integer.MAX_VALUE);
    }
    if (at == start && isNegative) {
      throw expected("a digit");
    }
    return at == start ? ifAbsent : isNegative ? -value : value;
  }

  /**
   * Parses a quoted string. A backslash that does not start a known escape is kept, as in {@code
   * '\d'}.
   */
  private String quoted() {
    String quote = text.substring(at, ++at);
    StringBuilder content = new StringBuilder();
    while (!take(quote)) {
      if (at == text.length()) {
        throw expected("a closing quote");
      }
      content.append(take("\\") ? escaped() : text.charAt(at++));
    }
    return content.toString();
  }

  private char escaped() {
    String names = "'\"\\/bfnrt";
    if (isAt(names)) {
      return "'\"\\/\b\f\n\r\t".charAt(names.indexOf(text.charAt(at++)));
    } else if (!take("u")) {
      return '\\';
    }
    for (int i = 0; i < 4; i++, at++) {
      if (!isAt("0123456789abcdefABCDEF")) {
        throw expected("a hexadecimal digit");
      }
    }
    return (char) HexFormat.fromHexDigits(text, at - 4, at);
  }

  // ---- filters

  private PathCondition disjunction() {
    if (++nesting > NESTING_MAX) {
      throw new JsonException("the filters of the path are nested too deeply");
    }
    PathCondition any =
        junction(separated("||", () -> junction(separated("&&", this::term), false)), true);
    nesting--;
    return any;
  }

  /**
   * Combines conditions with short-circuit OR if {@code decisive} is true, or short-circuit AND if
   * it is false.
   */
  private static PathCondition junction(List<PathCondition> terms, boolean decisive) {
    if (terms.size() == 1) {
      return terms.getFirst();
    }
    return (current, search) -> {
      for (PathCondition term : terms) {
        if (term.holds(current, search) == decisive) {
          return decisive;
        }
      }
      return !decisive;
    };
  }

  private PathCondition term() {
    boolean isNegated = token("!");
    int outerSteps = openSteps;
    PathCondition condition;
    if (token("(")) {
      condition = disjunction();
      expect(")");
    } else {
      condition = comparison();
    }
    openSteps = outerSteps;
    return isNegated ? condition.negate() : condition;
  }

  private PathCondition comparison() {
    boolean isPath = isAt("@$");
    Operand left = operand();
    if (token("!=")) {
      return Relation.comparing(order -> order == 0).between(left, operand()).negate();
    }
    Relation relation = relation();
    if (relation != null) {
      return relation.between(left, operand());
    }
    return (current, search) ->
        left.anyMatch(current, search, value -> isPath || !value.equals(Json.of(false)));
  }

  private @Nullable Relation relation() {
    if (token("==")) {
      return Relation.comparing(order -> order == 0);
    } else if (token("<")) {
      return Relation.comparing(take("=") ? order -> order <= 0 : order -> order < 0);
    } else if (token(">")) {
      return Relation.comparing(take("=") ? order -> order >= 0 : order -> order > 0);
    }
    return token("=~") ? new PathCondition.RegexRelation() : null;
  }

  private Operand operand() {
    boolean isRelative = token("@");
    if (isRelative || token("$")) {
      List<PathSelector> steps = new ArrayList<>();
      steps(steps);
      return Operand.path(isRelative, steps);
    } else if (isAt("'\"")) {
      return Operand.literal(JsonStrings.of(quoted(), Budget.NONE));
    }
    int start = at;
    byte[] word = Bytes.utf8(word(DELIMITERS.replace(".", ""), "a path or a value"));
    try {
      return Operand.literal(JsonTextReader.read(word, 0, word.length, Budget.NONE));
    } catch (JsonException e) {
      at = start;
      throw expected("a path or a value");
    }
  }

  // ---- scanning characters

  private <T> List<T> separated(String separator, Supplier<T> item) {
    List<T> items = new ArrayList<>();
    do {
      items.add(item.get());
    } while (token(separator));
    return items;
  }

  private String word(String delimiters, String what) {
    int start = at;
    while (at < text.length() && !isAt(delimiters)) {
      at++;
    }
    if (at == start) {
      throw expected(what);
    }
    return text.substring(start, at);
  }

  private boolean isAt(String anyOf) {
    return at < text.length() && anyOf.indexOf(text.charAt(at)) >= 0;
  }

  private boolean take(String wanted) {
    boolean isThere = text.startsWith(wanted, at);
    at += isThere ? wanted.length() : 0;
    return isThere;
  }

  /** Skips whitespace, then consumes the given text if it comes next. */
  private boolean token(String wanted) {
    while (isAt(" \t\r\n")) {
      at++;
    }
    return take(wanted);
  }

  private void expect(String wanted) {
    if (!token(wanted)) {
      throw expected("'" + wanted + "'");
    }
  }

  private JsonException expected(String what) {
    return new JsonException("invalid path: expected " + what + " at position " + (at + 1));
  }
}
