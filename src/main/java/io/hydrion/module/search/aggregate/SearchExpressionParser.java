package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;
import static io.hydrion.module.search.aggregate.SearchValue.None.NULL;

import io.hydrion.module.search.aggregate.SearchExpression.Node;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses an expression by precedence climbing. A sign binds more tightly than any operator, and
 * {@code !} less tightly than a comparison. Powers group from the right; comparisons do not chain.
 */
final class SearchExpressionParser {
  private static final int LENGTH_MAX = 64 * 1024;
  private static final int DEPTH_MAX = 64;
  private static final Pattern NUMBER =
      Pattern.compile("(?:\\d++\\.?+\\d*+|\\.\\d++)(?:[eE][-+]?+\\d++)?+");
  private static final List<SearchExpressionOperator> OPERATORS =
      List.of(SearchExpressionOperator.values());

  private final String text;
  private final Map<String, Integer> properties = new LinkedHashMap<>();
  private int at;
  private int depth;

  SearchExpressionParser(String text) {
    this.text = text;
  }

  SearchExpression parse() {
    if (text.length() > LENGTH_MAX) {
      throw new CommandError("Expression is longer than " + LENGTH_MAX + " bytes");
    }
    Node root = expression(0);
    if (at < text.length()) {
      throw syntaxError();
    }
    return new SearchExpression(root, List.copyOf(properties.keySet()), text.length());
  }

  /**
   * Parses an expression whose operators have at least the given precedence. Operator chains are
   * evaluated iteratively, so a long chain cannot overflow the stack.
   */
  private Node expression(int precedence) {
    if (++depth > DEPTH_MAX) {
      throw new CommandError("Expression is nested more than " + DEPTH_MAX + " deep");
    }
    Node first = operand();
    List<SearchExpressionOperator> operators = new ArrayList<>();
    List<Node> operands = new ArrayList<>();
    for (SearchExpressionOperator next;
        (next = operator()) != null && next.precedence >= precedence; ) {
      if (next.precedence == SearchExpressionOperator.EQUAL.precedence
          && !operators.isEmpty()
          && operators.getLast().precedence == next.precedence) {
        throw syntaxError();
      }
      at += next.symbol.length();
      operators.add(next);
      operands.add(expression(next.precedence + (next == SearchExpressionOperator.POWER ? 0 : 1)));
    }
    depth--;
    if (operators.isEmpty()) {
      return first;
    }
    return frame -> {
      SearchValue value = first.evaluate(frame);
      for (int i = 0; i < operators.size(); i++) {
        value = operators.get(i).apply(value, operands.get(i), frame);
      }
      return value;
    };
  }

  private @Nullable SearchExpressionOperator operator() {
    skipBlanks();
    for (SearchExpressionOperator operator : OPERATORS) {
      if (text.startsWith(operator.symbol, at)) {
        return operator;
      }
    }
    return null;
  }

  private Node operand() {
    if (accept('(')) {
      Node inner = expression(0);
      expect(')');
      return inner;
    } else if (accept('!')) {
      Node negated = expression(SearchExpressionOperator.EQUAL.precedence);
      return frame -> SearchValue.of(!negated.evaluate(frame).isTrue());
    } else if (accept('-') || accept('+')) {
      int sign = text.charAt(at - 1) == '-' ? -1 : 1;
      Node signed = expression(Integer.MAX_VALUE);
      return frame ->
          SearchValue.of(sign * SearchExpressionOperator.number(signed.evaluate(frame)));
    } else if (accept('"') || accept('\'')) {
      return constant(SearchValue.of(string(text.charAt(at - 1))));
    } else if (accept('@')) {
      return property(name());
    }
    Matcher number = NUMBER.matcher(text).region(at, text.length());
    if (number.lookingAt()) {
      at = number.end();
      return constant(SearchValue.of(Double.parseDouble(number.group())));
    }
    return symbol(name());
  }

  private static Node constant(SearchValue value) {
    return frame -> value;
  }

  private int index(String property) {
    return properties.computeIfAbsent(property, name -> properties.size());
  }

  private Node property(String name) {
    int index = index(name);
    return frame -> {
      SearchValue value = frame.row()[frame.slots()[index]].operand();
      frame.context().work(value.heapBytes());
      if (value == MISSING && !frame.isLenient() && !name.equals(SearchExpression.TERMS)) {
        throw new CommandError(
            "Could not find the value for a parameter name, consider using EXISTS if applicable"
                + " for "
                + name);
      }
      return value == MISSING ? NULL : value;
    };
  }

  private Node symbol(String name) {
    if (accept('(')) {
      List<Node> arguments = new ArrayList<>();
      if (!accept(')')) {
        do {
          arguments.add(expression(0));
        } while (accept(','));
        expect(')');
      }
      return SearchExpressionFunctions.call(
          name, arguments, () -> property(SearchExpression.TERMS));
    } else if (name.equals("inf")) {
      return constant(SearchValue.of(Double.POSITIVE_INFINITY));
    } else if (name.equals("NULL")) {
      return constant(NULL);
    } else if (at < text.length() && isNameCharacter(text.charAt(at))) {
      throw syntaxError();
    }
    throw new CommandError("Unknown symbol '" + Printable.abbreviate(name, 200) + "'");
  }

  private String name() {
    StringBuilder name = new StringBuilder();
    while (at < text.length() && (skipEscape() || isNameCharacter(text.charAt(at)))) {
      name.append(text.charAt(at++));
    }
    if (name.isEmpty()) {
      throw syntaxError();
    }
    return name.toString();
  }

  private String string(char quote) {
    StringBuilder string = new StringBuilder();
    while (at < text.length() && (skipEscape() || text.charAt(at) != quote)) {
      string.append(text.charAt(at++));
    }
    expect(quote);
    return string.toString();
  }

  /** Skips a backslash that escapes whitespace or punctuation. Any other backslash is literal. */
  private boolean skipEscape() {
    boolean isEscape =
        text.charAt(at) == '\\'
            && at + 1 < text.length()
            && (text.charAt(at + 1) == '_' || !isNameCharacter(text.charAt(at + 1)));
    at += isEscape ? 1 : 0;
    return isEscape;
  }

  private static boolean isNameCharacter(char c) {
    return c >= 0x80 || c == '_' || Character.isLetterOrDigit(c);
  }

  private void skipBlanks() {
    while (at < text.length() && text.charAt(at) <= ' ') {
      at++;
    }
  }

  private boolean accept(char c) {
    skipBlanks();
    boolean isNext = at < text.length() && text.charAt(at) == c;
    at += isNext ? 1 : 0;
    return isNext;
  }

  private void expect(char c) {
    if (!accept(c)) {
      throw syntaxError();
    }
  }

  private CommandError syntaxError() {
    String near = text.substring(at, Math.min(text.length(), at + 20));
    return new CommandError("Syntax error at offset " + at + " near '" + near + "'");
  }
}
