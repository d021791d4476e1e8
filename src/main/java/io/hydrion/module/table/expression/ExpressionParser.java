package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses scalar expressions in SQL syntax: {@code price * (1 - discount) > 10 AND name LIKE 'a%'}.
 * Supports arithmetic, comparisons, AND, OR, NOT, BETWEEN, IN, LIKE, IS NULL, CASE, CAST, and the
 * functions of {@link Function} and {@link RowFunctions}, and COALESCE, by their names.
 */
public final class ExpressionParser {
  /** The maximum nesting depth of parentheses, CASEs and signs. */
  private static final int DEPTH_MAX = 100;

  /**
   * The maximum number of operators and function calls in an expression. It bounds stack depth,
   * because the optimizer and the engines traverse expressions recursively.
   */
  private static final int OPERATIONS_MAX = 1000;

  private static final int TOKENS_MAX = 1 << 20;

  private static final Pattern TOKEN =
      Pattern.compile(
          "\\d+(?:\\.\\d*)?(?:[eE][+-]?\\d+)?|\\.\\d+"
              + "|\"[^\"]+\"|[\\p{L}_][\\p{L}\\p{N}_.]*"
              + "|\\|\\||<=|>=|<>|!=|[-+*/%=<>(),]");

  private static final Map<String, Comparison> COMPARISONS =
      Map.of(
          "=", Comparison.EQUAL,
          "<>", Comparison.NOT_EQUAL,
          "!=", Comparison.NOT_EQUAL,
          "<", Comparison.LESS,
          "<=", Comparison.LESS_OR_EQUAL,
          ">", Comparison.GREATER,
          ">=", Comparison.GREATER_OR_EQUAL);

  /** Resolves column names; fails for unknown ones. */
  public interface Columns {
    Expression get(String name);
  }

  private final List<String> tokens = new ArrayList<>();
  private final Columns columns;
  private int at;
  private int depth;
  private int operations;

  private ExpressionParser(String text, Columns columns) {
    this.columns = columns;
    Matcher matcher = TOKEN.matcher(text);
    int end = 0;
    while (end < text.length()) {
      int start = end;
      if (Character.isWhitespace(text.charAt(start))) {
        end++;
        continue;
      }
      if (text.charAt(start) == '\'') {
        end = endOfText(text, start);
      } else if (matcher.region(start, text.length()).lookingAt()) {
        end = matcher.end();
      }
      if (end <= start) {
        throw TableException.invalid("can't read '%s'", text.substring(start));
      }
      if (tokens.size() == TOKENS_MAX) {
        throw TableException.invalid("an expression can't have more than %d tokens", TOKENS_MAX);
      }
      tokens.add(text.substring(start, end));
    }
  }

  /** The index after a string's closing quote, or -1. A doubled quote is part of the string. */
  private static int endOfText(String text, int open) {
    int at = text.indexOf('\'', open + 1);
    while (at >= 0 && at + 1 < text.length() && text.charAt(at + 1) == '\'') {
      at = text.indexOf('\'', at + 2);
    }
    return at < 0 ? -1 : at + 1;
  }

  /**
   * Reads an expression.
   *
   * @throws TableException for syntax and type errors
   */
  public static Expression parse(String text, Columns columns) {
    ExpressionParser parser = new ExpressionParser(text, columns);
    Expression e = parser.or();
    if (parser.at < parser.tokens.size()) {
      throw TableException.invalid("'%s' is not expected here", parser.tokens.get(parser.at));
    }
    return e;
  }

  private boolean is(String token) {
    return at < tokens.size() && tokens.get(at).equalsIgnoreCase(token);
  }

  private boolean accept(String token) {
    boolean is = is(token);
    at += is ? 1 : 0;
    return is;
  }

  private void expect(String token) {
    if (!accept(token)) {
      throw TableException.invalid(
          "%s is expected, not %s", token, at < tokens.size() ? tokens.get(at) : "the end");
    }
  }

  private Expression call(Function function, List<Expression> arguments) {
    countOperation();
    return Expressions.call(function, arguments);
  }

  private void countOperation() {
    if (++operations > OPERATIONS_MAX) {
      throw TableException.invalid(
          "an expression can't have more than %d operations", OPERATIONS_MAX);
    }
  }

  private String next() {
    if (at == tokens.size()) {
      throw TableException.invalid("the expression ends too early");
    }
    return tokens.get(at++);
  }

  private Expression or() {
    if (++depth > DEPTH_MAX) {
      throw TableException.invalid("an expression can't be deeper than %d", DEPTH_MAX);
    }
    List<Expression> terms = new ArrayList<>();
    do {
      terms.add(and());
    } while (accept("OR"));
    depth--;
    return terms.size() == 1 ? terms.getFirst() : Expressions.or(terms.toArray(Expression[]::new));
  }

  private Expression and() {
    List<Expression> terms = new ArrayList<>();
    do {
      terms.add(not());
    } while (accept("AND"));
    return terms.size() == 1 ? terms.getFirst() : Expressions.and(terms);
  }

  private Expression not() {
    boolean negated = false;
    while (accept("NOT")) {
      negated = !negated;
    }
    Expression e = predicate();
    return negated ? Expressions.not(e) : e;
  }

  private Expression predicate() {
    Expression left = concatenation();
    Comparison comparison = at < tokens.size() ? COMPARISONS.get(tokens.get(at)) : null;
    if (comparison != null) {
      at++;
      return Expressions.compare(comparison, left, concatenation());
    }
    if (accept("IS")) {
      boolean negated = accept("NOT");
      expect("NULL");
      Expression isNull = Expressions.isNull(left);
      return negated ? Expressions.not(isNull) : isNull;
    }
    boolean negated = accept("NOT");
    Expression found = search(left);
    if (found == null && negated) {
      throw TableException.invalid("BETWEEN, IN or LIKE is expected after NOT");
    }
    return found == null ? left : negated ? Expressions.not(found) : found;
  }

  private @Nullable Expression search(Expression left) {
    if (accept("BETWEEN")) {
      Expression low = concatenation();
      expect("AND");
      return Expressions.between(left, low, concatenation());
    }
    if (accept("LIKE")) {
      return call(Function.LIKE, List.of(left, concatenation()));
    }
    if (!accept("IN")) {
      return null;
    }
    List<Literal> list = new ArrayList<>();
    for (Expression e : arguments()) {
      if (!(Rewriter.fold(e) instanceof Literal literal)) {
        throw TableException.invalid("IN takes constants only");
      }
      list.add(literal);
    }
    return Expressions.in(left, list);
  }

  /** Parses a comma-separated list of expressions in parentheses. */
  private List<Expression> arguments() {
    expect("(");
    List<Expression> list = new ArrayList<>();
    if (!accept(")")) {
      do {
        list.add(or());
      } while (accept(","));
      expect(")");
    }
    return list;
  }

  private Expression concatenation() {
    List<Expression> parts = new ArrayList<>();
    do {
      parts.add(sum());
    } while (accept("||"));
    return parts.size() == 1 ? parts.getFirst() : Expressions.concat(parts);
  }

  private Expression sum() {
    Expression e = product();
    while (is("+") || is("-")) {
      Function function = next().equals("+") ? Function.ADD : Function.SUBTRACT;
      e = call(function, List.of(e, product()));
    }
    return e;
  }

  private Expression product() {
    Expression e = factor();
    while (is("*") || is("/") || is("%")) {
      String sign = next();
      Function function =
          sign.equals("*")
              ? Function.MULTIPLY
              : sign.equals("/") ? Function.DIVIDE : Function.MODULO;
      e = call(function, List.of(e, factor()));
    }
    return e;
  }

  private Expression factor() {
    boolean negative = false;
    while (is("-") || is("+")) {
      negative ^= next().equals("-");
    }
    Expression e = primary();
    return negative ? Rewriter.fold(call(Function.NEGATE, List.of(e))) : e;
  }

  private Expression primary() {
    if (is("(")) {
      at++;
      Expression e = or();
      expect(")");
      return e;
    }
    String token = next();
    char first = token.charAt(0);
    if (first == '\'') {
      return Expressions.literal(unquoted(token));
    }
    if (first == '.' || Character.isDigit(first)) {
      return number(token);
    }
    if (first == '"') {
      return columns.get(token.substring(1, token.length() - 1));
    }
    if (!Character.isLetter(first) && first != '_') {
      throw TableException.invalid("'%s' is not expected here", token);
    }
    return word(token);
  }

  private static String unquoted(String token) {
    return token.substring(1, token.length() - 1).replace("''", "'");
  }

  private static Expression number(String token) {
    try {
      if (token.matches("\\d+")) {
        return Expressions.literal(Long.parseLong(token));
      }
      return token.matches("[\\d.]+")
          ? Expressions.literal(new BigDecimal(token))
          : Expressions.literal(Double.parseDouble(token));
    } catch (NumberFormatException e) {
      throw TableException.invalid("%s is out of range for I64", token);
    }
  }

  private Expression word(String token) {
    String word = Bytes.upper(token);
    boolean beforeText = at < tokens.size() && tokens.get(at).startsWith("'");
    switch (word) {
      case "NULL" -> {
        return new Literal(Type.TEXT, null);
      }
      case "TRUE", "FALSE" -> {
        return word.equals("TRUE") ? Expressions.TRUE : Expressions.FALSE;
      }
      case "CASE" -> {
        return choice();
      }
      case "CAST" -> {
        return cast();
      }
      case "DATE", "TIMESTAMP" -> {
        if (beforeText) {
          return Expressions.literal(Type.parse(word), unquoted(next()));
        }
      }
      default -> {}
    }
    if (!is("(")) {
      return columns.get(token);
    }
    return switch (word) {
      case "COALESCE" -> Expressions.coalesce(arguments());
      case "GREATEST" -> Expressions.greatest(arguments());
      case "LEAST" -> Expressions.least(arguments());
      default -> namedCall(word);
    };
  }

  private Expression namedCall(String word) {
    for (var function : Function.values()) {
      if (function.name().equals(word)) {
        return call(function, arguments());
      }
    }
    countOperation();
    return RowFunctions.find(word)
        .orElseThrow(() -> TableException.invalid("there is no function %s", word))
        .call(arguments());
  }

  private Expression choice() {
    List<Branch> branches = new ArrayList<>();
    while (accept("WHEN")) {
      Expression condition = or();
      expect("THEN");
      branches.add(new Branch(condition, or()));
    }
    if (branches.isEmpty()) {
      throw TableException.invalid("WHEN is expected after CASE");
    }
    Expression otherwise = accept("ELSE") ? or() : null;
    expect("END");
    return Expressions.choose(branches, otherwise);
  }

  private Expression cast() {
    expect("(");
    Expression value = or();
    expect("AS");
    StringBuilder type = new StringBuilder(next());
    if (is("(")) {
      while (!is(")")) {
        type.append(next());
      }
      type.append(next());
    }
    expect(")");
    return Expressions.cast(
        value,
        switch (Bytes.upper(type.toString())) {
          case "BOOLEAN" -> Type.BOOL;
          case "INT", "INTEGER" -> Type.I32;
          case "BIGINT" -> Type.I64;
          case "REAL" -> Type.F32;
          case "DOUBLE" -> Type.F64;
          case "VARCHAR" -> Type.TEXT;
          case "VARBINARY" -> Type.BYTES;
          default -> Type.parse(type.toString());
        });
  }
}
