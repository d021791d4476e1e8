package io.hydrion.module.search.query;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.query.Clause.Bound;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.schema.IndexField.Flag;
import io.hydrion.module.search.schema.IndexField.Type;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Parses the tag, numeric, geo, shape and vector clauses of a search query. */
final class FieldFilters {
  private static final Bound LOWEST = new Bound(Double.NEGATIVE_INFINITY, false);
  private static final Bound HIGHEST = new Bound(Double.POSITIVE_INFINITY, false);

  private final QueryText in;
  private final QueryOptions options;
  private final Budget budget;
  private final Runnable counter;
  private final List<VectorQuery> vectorQueries;

  /**
   * Creates a parser over the query text.
   *
   * @param counter called once for each tag parsed
   * @param vectorQueries collects the vector queries parsed
   */
  FieldFilters(
      QueryText in,
      QueryOptions options,
      Budget budget,
      Runnable counter,
      List<VectorQuery> vectorQueries) {
    this.in = in;
    this.options = options;
    this.budget = budget;
    this.counter = counter;
    this.vectorQueries = vectorQueries;
  }

  /**
   * Parses a field filter in braces or brackets.
   *
   * @param field resolves the field once the filter's type is known; if it returns null, the clause
   *     matches nothing
   */
  Clause parse(Function<Type, @Nullable IndexField> field) {
    if (in.accept("{")) {
      return tags(field.apply(Type.TAG));
    }
    in.expect("[");
    if (options.dialect > 1 && in.accept("VECTOR_RANGE")) {
      String radius = in.argument();
      VectorQuery query = vector(requireNonNull(field.apply(Type.VECTOR)));
      query.set("RADIUS", radius);
      in.expect("]");
      return new Clause.Within(query);
    }
    for (ShapeQuery.Relation relation : ShapeQuery.Relation.values()) {
      if (options.dialect > 1 && in.accept(relation.name())) {
        return shape(requireNonNull(field.apply(Type.GEOSHAPE)), relation);
      }
    }
    List<String> words = new ArrayList<>();
    while (words.size() <= 4 && !in.accept("]")) {
      // The first three arguments are numbers. A fourth is a geo filter's distance unit.
      words.add(words.size() < 3 ? in.numericArgument() : in.argument());
      bound(words.getFirst()); // an unknown keyword is a syntax error, whatever follows it
    }
    if (words.size() == 4) {
      IndexField geo = field.apply(Type.GEO);
      return geo != null ? Clause.Circle.of(geo, words) : Clause.Constant.NOTHING;
    } else if (words.size() != 2 && (words.size() != 1 || words.getFirst().startsWith("("))) {
      throw in.syntaxError();
    }
    Bound min = bound(words.getFirst());
    Bound max = bound(words.getLast());
    IndexField numeric = field.apply(Type.NUMERIC);
    return numeric != null ? new Clause.Range(numeric, min, max) : Clause.Constant.NOTHING;
  }

  private Clause shape(IndexField field, ShapeQuery.Relation relation) {
    in.expect("$");
    String text = in.parameter();
    in.expect("]");
    try {
      return new Clause.Spatial(
          field, ShapeQuery.parse(relation, text, field.has(Flag.FLAT), budget));
    } catch (IllegalArgumentException e) {
      throw new CommandError("Error querying geoshape index: " + e.getMessage());
    }
  }

  private Bound bound(String text) {
    Bound bound = Bound.of(text);
    if (bound != null) {
      return bound;
    }
    throw in.syntaxError();
  }

  /** Reads an operator such as {@code >=}, and a number. */
  Clause comparison(IndexField field) {
    for (String operator : List.of("==", "!=", ">=", "<=", ">", "<")) {
      if (in.accept(operator)) {
        Bound bound = new Bound(bound(in.numericArgument()).value(), operator.length() == 1);
        Clause range =
            new Clause.Range(
                field,
                operator.startsWith("<") ? LOWEST : bound,
                operator.startsWith(">") ? HIGHEST : bound);
        return operator.equals("!=") ? new Clause.Not(range) : range;
      }
    }
    throw in.syntaxError();
  }

  /**
   * Parses the {@code $parameter} that holds the query vector, and registers a vector query for the
   * field.
   */
  VectorQuery vector(IndexField field) {
    in.expect("$");
    vectorQueries.add(new VectorQuery(field, in.parameter()));
    return vectorQueries.getLast();
  }

  private Clause tags(@Nullable IndexField field) {
    List<Clause> tags = new ArrayList<>();
    do {
      counter.run();
      tags.add(tag(field));
    } while (in.accept("|"));
    in.expect("}");
    while (options.dialect == 1 && in.peek() == '}') {
      in.expect("}");
    }
    return tags.size() == 1 ? tags.getFirst() : new Clause.Or(tags);
  }

  /**
   * Parses one tag of a tag filter. Unlike in Redis, most punctuation is part of the tag even
   * without a backslash.
   */
  private Clause tag(@Nullable IndexField field) {
    boolean isWildcard = in.peek() == 'w' && in.peek(1) == '\'' && in.accept("w");
    boolean isSuffix = !isWildcard && in.accept("*");
    String tag;
    boolean isQuoted = in.peek(0) == '"' || in.peek(0) == '\'';
    if (isQuoted) {
      tag = isWildcard ? in.wildcard() : TextTokenizer.unescape(in.quoted());
    } else {
      List<String> words = new ArrayList<>();
      do {
        boolean isParameter = options.dialect > 1 && in.acceptHere("$");
        words.add(TextTokenizer.unescape(isParameter ? in.parameter() : in.until(" \t\r\n|{}*")));
        if (!isParameter && words.getLast().isEmpty()) {
          throw in.syntaxError();
        }
      } while (in.peek(0) <= ' ' && "|{}*".indexOf(in.peek()) < 0);
      tag = String.join(" ", words);
    }
    boolean isPrefix = !isWildcard && in.acceptHere("*");
    if (field == null) {
      return Clause.Constant.NOTHING;
    } else if (isWildcard || isPrefix || isSuffix) {
      TermPattern.Kind kind = isWildcard ? TermPattern.Kind.WILDCARD : affix(isPrefix, isSuffix);
      boolean ignoresCase = !field.has(Flag.CASESENSITIVE);
      return pattern(kind, IndexTerms.tags(field), field.normalize(tag), 0, ignoresCase, null);
    } else if (isQuoted && tag.isEmpty() && !field.has(Flag.INDEXEMPTY)) {
      throw emptyNotIndexed();
    }
    return new Clause.Term(IndexTerms.tags(field) + field.normalize(tag), null);
  }

  static TermPattern.Kind affix(boolean isPrefix, boolean isSuffix) {
    return !isSuffix
        ? TermPattern.Kind.PREFIX
        : isPrefix ? TermPattern.Kind.INFIX : TermPattern.Kind.SUFFIX;
  }

  Clause pattern(
      TermPattern.Kind kind,
      String space,
      String text,
      int distance,
      boolean ignoresCase,
      @Nullable BitSet fields) {
    boolean isAffix = kind != TermPattern.Kind.WILDCARD && kind != TermPattern.Kind.FUZZY;
    return isAffix && text.length() < options.prefixLengthMin
        ? Clause.Constant.NOTHING
        : new Clause.Expansion(new TermPattern(kind, space, text, distance, ignoresCase), fields);
  }

  static CommandError emptyNotIndexed() {
    return new CommandError(
        "Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
  }
}
