package io.hydrion.module.table.catalog;

import static io.hydrion.module.table.catalog.CatalogSyntax.NULL;
import static io.hydrion.module.table.catalog.CatalogSyntax.TRUE;

import io.hydrion.module.table.catalog.CatalogSyntax.Aggregate;
import io.hydrion.module.table.catalog.CatalogSyntax.Call;
import io.hydrion.module.table.catalog.CatalogSyntax.Cast;
import io.hydrion.module.table.catalog.CatalogSyntax.Constant;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.catalog.CatalogSyntax.Parameter;
import io.hydrion.module.table.catalog.CatalogSyntax.Quantified;
import io.hydrion.module.table.catalog.CatalogSyntax.Query;
import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.catalog.CatalogSyntax.RowNumber;
import io.hydrion.module.table.catalog.CatalogSyntax.SortKey;
import io.hydrion.module.table.catalog.CatalogSyntax.Star;
import io.hydrion.module.table.catalog.CatalogSyntax.Subquery;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Parses the scalar expressions of a catalog query by precedence climbing. IN, BETWEEN, LIKE and
 * other special syntax become calls.
 */
final class TermParser {
  /** The functions that are written without parentheses. */
  static final Set<String> KEYWORD_FUNCTIONS =
      Set.of(
          "user",
          "current_user",
          "session_user",
          "current_role",
          "current_schema",
          "current_catalog",
          "current_timestamp");

  private static final Set<String> AGGREGATES =
      Set.of("count", "sum", "avg", "min", "max", "bool_and", "bool_or", "array_agg", "string_agg");

  private static final Term ONE = new Constant(1L, CatalogType.INT4);

  /** A row is a call with this name, which can only be compared. */
  private static final String ROW = "row";

  /** PostgreSQL's levels of operator precedence, from the lowest. */
  private enum Level {
    NONE,
    OR,
    AND,
    IS,
    COMPARISON,
    PREDICATE,
    OTHER,
    SUM,
    PRODUCT,
    SUFFIX
  }

  private final CatalogTokens in;
  private final Supplier<Query> query;
  private final NestingLimit nesting;

  TermParser(CatalogTokens in, Supplier<Query> query, NestingLimit nesting) {
    this.in = in;
    this.query = query;
    this.nesting = nesting;
  }

  Term term() {
    return above(Level.NONE);
  }

  List<SortKey> orderBy() {
    return in.accept("order", "by") ? in.list(this::sortKey) : List.of();
  }

  private SortKey sortKey() {
    Term term = term();
    boolean isDescending = in.acceptAny("asc", "desc").equals("desc");
    return new SortKey(
        term,
        isDescending,
        in.accept("nulls", "first") || (!in.accept("nulls", "last") && isDescending));
  }

  /** Whether the parenthesis that has just been opened contains a query. */
  boolean isAtQuery() {
    int ahead = 0;
    for (int depth = 0;
        (depth > 0 || (ahead == 0 && in.isAt("("))) && in.peek(ahead).kind() != SqlToken.Kind.END;
        ahead++) {
      depth += in.peek(ahead).is("(") ? 1 : in.peek(ahead).is(")") ? -1 : 0;
    }
    return Stream.of("select", "with", "values", "union", "except", "intersect")
        .anyMatch(in.peek(ahead)::is);
  }

  private Level nextLevel() {
    return switch (in.peekOperator()) {
      case "or" -> Level.OR;
      case "and" -> Level.AND;
      case "is", "isnull", "notnull" -> Level.IS;
      case "=", "<>", "!=", "<", "<=", ">", ">=" -> Level.COMPARISON;
      case "not", "in", "between", "like", "ilike" -> Level.PREDICATE;
      case "~", "~*", "!~", "!~*", "~~", "~~*", "!~~", "!~~*" -> Level.OTHER;
      case "||", "&", "|", "<<", ">>", "&&", "@>", "<@" -> Level.OTHER;
      case "operator" -> in.peek(1).is("(") ? Level.OTHER : Level.NONE;
      case "+", "-" -> Level.SUM;
      case "*", "/", "%" -> Level.PRODUCT;
      case "::", "[", ".", "collate" -> Level.SUFFIX;
      default -> Level.NONE;
    };
  }

  /** Parses a term whose operators bind more tightly than the given level. */
  private Term above(Level lowest) {
    nesting.enter();
    Term term = primary();
    for (Level level = nextLevel(); level.compareTo(lowest) > 0; level = nextLevel()) {
      term =
          switch (level) {
            case OR, AND -> junction(term, level);
            case IS -> test(term);
            case PREDICATE -> predicate(term);
            case SUFFIX -> suffix(term);
            case NONE, COMPARISON, OTHER, SUM, PRODUCT -> binary(term, operator(), level);
          };
    }
    nesting.leave();
    return term;
  }

  private Term junction(Term first, Level level) {
    List<Term> terms = new ArrayList<>(List.of(first));
    while (in.accept(Bytes.lower(level.name()))) {
      terms.add(above(level));
    }
    return new Call(level.name(), terms);
  }

  private String operator() {
    return in.accept("operator", "(", "pg_catalog", ".") ? in.close(in.operator()) : in.operator();
  }

  private Term binary(Term left, String operator, Level level) {
    String quantifier = in.acceptAny("any", "some", "all");
    if (quantifier.isEmpty()) {
      Term right = above(level);
      return apply(
          operator,
          left,
          level == Level.PREDICATE && in.accept("escape")
              ? new Call("like_escape", right, above(level))
              : right);
    }
    in.expect("(");
    return new Quantified(
        operator,
        quantifier.equals("all"),
        left,
        isAtQuery() ? subquery(Subquery.Use.ARRAY) : in.close(term()));
  }

  private static Term notIf(boolean isNegated, Term term) {
    return isNegated ? new Call("NOT", term) : term;
  }

  private Term test(Term left) {
    if (!in.accept("is")) {
      return notIf(in.next().is("notnull"), new Call("IS", left, NULL));
    }
    boolean isNegated = in.accept("not") != in.accept("distinct", "from");
    return notIf(isNegated, new Call("IS", left, above(Level.COMPARISON)));
  }

  private Term predicate(Term left) {
    boolean isNegated = in.accept("not");
    if (in.isAt("like") || in.isAt("ilike")) {
      return binary(
          left, (isNegated ? "!" : "") + (in.next().is("like") ? "~~" : "~~*"), Level.PREDICATE);
    } else if (in.accept("between")) {
      Term low = new Call(">=", left, above(Level.PREDICATE));
      in.expect("and");
      return notIf(isNegated, new Call("AND", low, new Call("<=", left, above(Level.PREDICATE))));
    }
    in.expect("in", "(");
    if (isAtQuery()) {
      return notIf(isNegated, new Quantified("=", false, left, subquery(Subquery.Use.ARRAY)));
    }
    List<Term> tests = in.close(in.list(() -> apply("=", left, term())));
    return notIf(isNegated, tests.size() == 1 ? tests.getFirst() : new Call("OR", tests));
  }

  private Term suffix(Term left) {
    if (in.accept("::")) {
      return cast(left);
    } else if (in.accept(".")) {
      return new Call("." + in.name(), left);
    } else if (in.accept("collate")) {
      in.qualifiedName();
      return left;
    }
    in.expect("[");
    Term index = term();
    in.expect("]");
    return new Call("[]", left, index);
  }

  private Term cast(Term value) {
    // These two spellings stand for character(1).
    boolean isOneCharacter = in.isAt("char") || in.isAt("character");
    CatalogType type = in.type();
    List<Term> implied = isOneCharacter && type.name().equals("bpchar") ? List.of(ONE) : List.of();
    return new Cast(value, type, in.accept("(") ? in.close(in.list(this::term)) : implied);
  }

  private Term subquery(Subquery.Use use) {
    return new Subquery(use, in.close(query.get()));
  }

  private Term primary() {
    if (in.isAt(SqlToken.Kind.STRING)) {
      return new Constant(in.next().value(), CatalogType.UNKNOWN);
    } else if (in.isAt(SqlToken.Kind.NUMBER)) {
      String text = in.next().text();
      CatalogType type =
          !text.matches("\\d+")
              ? CatalogType.NUMERIC
              : text.length() < 10 ? CatalogType.INT4 : CatalogType.INT8;
      return new Constant(CatalogValues.parse(text, type), type);
    } else if (in.isAt(SqlToken.Kind.PARAMETER) && in.peek(0).text().matches("\\$[1-9]\\d{0,4}")) {
      return new Parameter(Integer.parseInt(in.next().text().substring(1)));
    } else if (in.accept("exists", "(")) {
      return subquery(Subquery.Use.EXISTS);
    }
    return switch (in.acceptAny("(", "*", "-", "not", "null", "true", "false", "case", "array")) {
      case "(" -> isAtQuery() ? subquery(Subquery.Use.SCALAR) : parenthesized();
      case "*" -> new Star(null);
      case "-" -> new Call("-", new Constant(0L, CatalogType.INT4), above(Level.PRODUCT));
      case "not" -> new Call("NOT", above(Level.AND));
      case "null" -> NULL;
      case "true" -> TRUE;
      case "false" -> new Constant(false, CatalogType.BOOL);
      case "case" -> choice();
      case "array" -> in.accept("(") ? subquery(Subquery.Use.ARRAY) : array();
      default -> named();
    };
  }

  private Term parenthesized() {
    List<Term> terms = in.close(in.list(this::term));
    return terms.size() == 1 ? terms.getFirst() : new Call(ROW, terms);
  }

  /** Applies a binary operator. Two rows are equal if all their fields are. */
  private static Term apply(String operator, Term left, Term right) {
    List<Term> first = rowFields(left);
    List<Term> second = rowFields(right);
    if (first == null || second == null || !(operator.equals("=") || operator.equals("<>"))) {
      return new Call(operator, left, right);
    } else if (first.size() != second.size()) {
      throw SqlState.SYNTAX_ERROR.error("the compared rows must have the same number of fields");
    }
    List<Term> tests = new ArrayList<>();
    for (int i = 0; i < first.size(); i++) {
      tests.add(new Call("=", first.get(i), second.get(i)));
    }
    return notIf(operator.equals("<>"), new Call("AND", tests));
  }

  /** Returns the fields of a row such as {@code (a, b)}, or null for any other term. */
  static @Nullable List<Term> rowFields(Term term) {
    return term instanceof Call call && call.name().equals(ROW) ? call.arguments() : null;
  }

  /** Parses CASE into a call with alternating conditions and results. */
  private Term choice() {
    Term subject = in.isAt("when") ? null : term();
    List<Term> terms = new ArrayList<>();
    while (in.accept("when")) {
      terms.add(subject == null ? term() : new Call("=", subject, term()));
      in.expect("then");
      terms.add(term());
    }
    terms.addAll(List.of(TRUE, in.accept("else") ? term() : NULL));
    in.expect("end");
    return new Call("case", terms);
  }

  private Term array() {
    in.expect("[");
    List<Term> elements = in.isAt("]") ? List.of() : in.list(this::term);
    in.expect("]");
    return new Call("array", elements);
  }

  private Term named() {
    if (!in.peek(1).is("(") && KEYWORD_FUNCTIONS.contains(in.peekOperator())) {
      return new Call(in.name());
    } else if (!in.peek(1).is("(") && !in.isAtUnreservedName()) {
      throw in.unexpected();
    }
    RelationName name = in.qualifiedName();
    if (in.accept("(")) {
      return call(name.name());
    }
    return in.accept(".", "*") ? new Star(name.name()) : new Name(name.schema(), name.name());
  }

  private Term call(String name) {
    switch (name) {
      case "cast" -> {
        Term value = term();
        in.expect("as");
        return in.close(cast(value));
      }
      case "position" -> {
        Term part = above(Level.PREDICATE);
        in.expect("in");
        return new Call(name, in.close(term()), part);
      }
      case "trim" -> {
        String side = in.acceptAny("leading", "trailing", "both");
        in.accept("from");
        List<Term> arguments = in.list(this::term);
        if (in.accept("from")) {
          arguments.addFirst(term());
        }
        return new Call(
            side.equals("leading") ? "ltrim" : side.equals("trailing") ? "rtrim" : "btrim",
            in.close(arguments));
      }
      case "row_number" -> {
        in.expect(")", "over", "(");
        return in.close(
            new RowNumber(
                in.accept("partition", "by") ? in.list(this::term) : List.of(), orderBy()));
      }
      default -> {
        return AGGREGATES.contains(name) ? aggregate(name) : new Call(name, in.close(arguments()));
      }
    }
  }

  List<Term> arguments() {
    List<Term> arguments = in.isAt(")") ? new ArrayList<>() : in.list(this::term);
    if (in.accept("from")) {
      arguments.add(term());
      if (in.accept("for")) {
        arguments.add(term());
      }
    } else if (in.accept("for")) {
      Term length = term();
      arguments.add(in.accept("from") ? term() : ONE);
      arguments.add(length);
    }
    return arguments;
  }

  private Term aggregate(String name) {
    boolean isDistinct = in.accept("distinct");
    Call call = new Call(name, in.accept("*") ? List.of(TRUE) : in.list(this::term));
    return new Aggregate(
        call,
        isDistinct,
        in.close(orderBy()),
        in.accept("filter", "(", "where") ? in.close(term()) : TRUE);
  }
}
