package io.hydrion.module.vectorset;

import io.hydrion.module.vectorset.AttributeFilter.Term;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Compiles one {@link AttributeFilter}, by precedence climbing. */
final class AttributeFilterParser {
  /**
   * The maximum number of operators in a filter, including parentheses. This also bounds the
   * recursion depth of parsing and evaluation.
   */
  private static final int OPERATORS_MAX = 500;

  private static final Pattern NUMBER = Pattern.compile("-?\\d++(\\.\\d*+)?+([eE][-+]?\\d++)?+");
  private static final Pattern FIELD = Pattern.compile("\\.[\\w-]*+");

  private final String text;
  private final Map<String, Integer> fields = new HashMap<>();
  private int at;
  private int operators;

  AttributeFilterParser(String text) {
    this.text = text;
  }

  AttributeFilter parse() {
    Term root = expression(0);
    if (at < text.length()) {
      throw errorNear(0);
    }
    return new AttributeFilter(root, fields, text.length(), operators);
  }

  /** Parses operands joined by operators whose precedence is at least {@code precedenceMin}. */
  private Term expression(int precedenceMin) {
    Term left = operand();
    for (FilterOperator next; (next = operator(precedenceMin)) != null; ) {
      FilterOperator operator = next;
      Term first = left;
      Term second = expression(operator.precedence + (operator == FilterOperator.POWER ? 0 : 1));
      left = values -> operator.apply(first.evaluate(values), second.evaluate(values));
    }
    return left;
  }

  private @Nullable FilterOperator operator(int precedenceMin) {
    skipBlanks();
    int from = at;
    for (FilterOperator operator : FilterOperator.values()) {
      if (operator.spellings.stream().anyMatch(this::skip)) {
        if (operator.precedence < precedenceMin) {
          at = from;
          return null;
        }
        countOperator();
        return operator;
      }
    }
    return null;
  }

  private Term operand() {
    if (skip("not") || skip("!")) {
      countOperator();
      Term negated = operand();
      return values -> FilterOperator.truth(!FilterOperator.isTrue(negated.evaluate(values)));
    } else if (skip("(")) {
      countOperator();
      Term inner = expression(0);
      if (!skip(")")) {
        throw errorNear(0);
      }
      return inner;
    }
    String field = match(FIELD);
    if (field != null) {
      fields.putIfAbsent(field.substring(1), fields.size());
      int index = fields.getOrDefault(field.substring(1), 0);
      return values -> values[index];
    }
    Object constant = skip("[") ? list() : scalar();
    if (constant == null) {
      throw errorNear(0);
    }
    return values -> constant;
  }

  private List<Object> list() {
    List<Object> list = new ArrayList<>();
    boolean mayGoOn = true;
    while (!skip("]")) {
      Object element = mayGoOn ? scalar() : null;
      if (element == null) {
        throw errorNear(at < text.length() ? at : 0);
      }
      list.add(element);
      mayGoOn = skip(",");
    }
    return list;
  }

  private @Nullable Object scalar() {
    String number = match(NUMBER);
    if (number != null) {
      return Double.valueOf(number);
    }
    return skip("\"") ? string('"') : skip("'") ? string('\'') : null;
  }

  /**
   * Parses a string literal after its opening quote. A backslash escapes the next character; n, r
   * and t then mean newline, carriage return and tab.
   */
  private String string(char quote) {
    int from = at - 1;
    StringBuilder string = new StringBuilder();
    while (at < text.length()) {
      char c = text.charAt(at++);
      if (c == quote) {
        return string.toString();
      } else if (c == '\\' && at < text.length()) {
        c = text.charAt(at++);
        c = c == 'n' ? '\n' : c == 'r' ? '\r' : c == 't' ? '\t' : c;
      }
      string.append(c);
    }
    throw errorNear(from);
  }

  private void skipBlanks() {
    while (at < text.length() && Character.isWhitespace(text.charAt(at))) {
      at++;
    }
  }

  /** Skips blanks, and then a token if it comes next. */
  private boolean skip(String token) {
    skipBlanks();
    int end = at + token.length();
    boolean comes =
        text.startsWith(token, at)
            // The token must not be the prefix of a longer word.
            && !(isLetterAt(at) && isLetterAt(end));
    at = comes ? end : at;
    return comes;
  }

  private boolean isLetterAt(int i) {
    return i < text.length() && Character.isLetter(text.charAt(i));
  }

  private @Nullable String match(Pattern pattern) {
    Matcher matcher = pattern.matcher(text).region(at, text.length());
    if (!matcher.lookingAt()) {
      return null;
    }
    at = matcher.end();
    return matcher.group();
  }

  private void countOperator() {
    if (++operators > OPERATORS_MAX) {
      throw new IllegalArgumentException(
          "FILTER expression has more than " + OPERATORS_MAX + " operators");
    }
  }

  private IllegalArgumentException errorNear(int from) {
    return new IllegalArgumentException(
        "syntax error in FILTER expression near: " + text.substring(from));
  }
}
