package io.hydrion.module.search.query;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.query.Clause.Constant;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.schema.IndexField.Flag;
import io.hydrion.module.search.schema.IndexField.Type;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.module.search.text.Phonetics;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads a query by recursive descent. From dialect 2 on, the grammar is
 *
 * <pre>
 * query = any ["=&gt;" "[" "KNN" k field vector {option value} "]" attributes]
 * any   = all {"|" all}
 * all   = unary {unary}
 * unary = ("-" | "~") unary | atom attributes
 * atom  = "(" query ")" | "*" | word | phrase | pattern | "@" field (":" unary | filter)
 * </pre>
 *
 * <p>In dialect 1, a run of plain words is one atom, and "|" binds more tightly than a blank.
 * Methods return null for a clause that has only stop words.
 */
public final class QueryParser {
  private static final int DEPTH_MAX = 128;
  private static final int CLAUSES_MAX = 32_768;

  /** The estimated heap bytes that each clause uses until the query ends. */
  private static final int CLAUSE_BYTES = 256;

  private final QueryText in;
  private final IndexDefinition definition;
  private final QueryOptions options;
  private final Budget budget;
  private final FieldFilters filters;
  private final List<VectorQuery> vectorQueries = new ArrayList<>();
  private final boolean isLegacy;
  private final BitSet unstemmed = new BitSet();
  private final BitSet phonetic = new BitSet();

  /**
   * A word of the query, to which the attribute {@code $phonetic} may apply.
   *
   * @param withoutSound the clause without the phonetic code; null if none of the word's fields is
   *     PHONETIC
   */
  private record ExpandedWord(Clause clause, @Nullable Clause withoutSound) {}

  private @Nullable ExpandedWord lastWord;

  /** The TEXT fields that words are looked for in; null: all. */
  private @Nullable BitSet fields;

  private boolean isAfterField;
  private @Nullable VectorQuery nearest;
  private @Nullable Clause nearestAmong;
  private int depth;
  private int clauses;

  private QueryParser(
      String text, IndexDefinition definition, QueryOptions options, Budget budget) {
    this.definition = definition;
    this.options = options;
    this.budget = budget;
    in = new QueryText(text, options, budget);
    filters = new FieldFilters(in, options, budget, this::count, vectorQueries);
    isLegacy = options.dialect == 1;
    for (IndexField field : definition.fields()) {
      unstemmed.set(field.number(), field.has(Flag.NOSTEM));
      phonetic.set(field.number(), field.has(Flag.PHONETIC));
    }
    List<String> names = options.inFields;
    if (names != null && !names.isEmpty()) {
      fields =
          numbers(
              names.stream().flatMap(name -> Stream.ofNullable(definition.field(name))).toList());
    }
  }

  /**
   * Parses a query for an index.
   *
   * @throws CommandError when it is malformed, too large, or does not fit the schema
   */
  public static SearchQuery parse(
      String text, IndexDefinition definition, QueryOptions options, Budget budget) {
    budget.reserve(8L * text.length());
    budget.spend(text.length());
    return text.trim().equals("*")
        ? new SearchQuery(Constant.ALL, null, List.of())
        : new QueryParser(text, definition, options, budget).whole();
  }

  private SearchQuery whole() {
    Clause root = in.peekOperator() == QueryText.END ? null : query();
    if (in.peekOperator() != QueryText.END) {
      throw in.syntaxError();
    } else if (nearest != null && !Objects.equals(root, nearestAmong)) {
      throw new CommandError("Syntax error: KNN must follow the whole query");
    }
    List<VectorQuery> yields = vectorQueries.stream().filter(each -> !each.name.isEmpty()).toList();
    Set<String> names = new HashSet<>();
    for (VectorQuery each : yields) {
      if (definition.field(each.name) != null) {
        throw new CommandError("Property `%s` already exists in schema".formatted(each.name));
      } else if (!names.add(each.name)) {
        throw new CommandError("Property `%s` specified more than once".formatted(each.name));
      }
    }
    return new SearchQuery(root == null ? Constant.NOTHING : root, nearest, yields);
  }

  private void count() {
    budget.reserve(CLAUSE_BYTES);
    if (++clauses > CLAUSES_MAX) {
      throw new CommandError("The query has more than " + CLAUSES_MAX + " clauses");
    }
  }

  // ---- operators

  private @Nullable Clause query() {
    Clause clause = isLegacy ? all(() -> any(this::unary)) : any(() -> all(this::unary));
    if (in.peekOperator() != '=') {
      return clause;
    } else if (isLegacy || nearest != null) {
      throw in.syntaxError();
    }
    in.expect("=>");
    in.expect("[");
    in.expect("KNN");
    String k = in.argument();
    in.expect("@");
    VectorQuery query =
        filters.vector(require(in.offset() - 1, in.until(" \t\r\n$]"), Type.VECTOR));
    query.set("K", k);
    query.name = "__" + query.field.name() + "_score";
    while (!in.accept("]")) {
      query.set(in.argument(), in.argument());
    }
    attributes().forEach(query::set);
    nearest = query;
    nearestAmong = clause == null ? Constant.NOTHING : clause;
    return nearestAmong;
  }

  private @Nullable Clause any(Supplier<@Nullable Clause> operand) {
    List<@Nullable Clause> parts = new ArrayList<>();
    do {
      parts.add(operand.get());
    } while (in.peekOperator() == '|' && in.accept("|"));
    return join(parts, Clause.Or::new);
  }

  private @Nullable Clause all(Supplier<@Nullable Clause> operand) {
    List<@Nullable Clause> parts = new ArrayList<>();
    do {
      parts.add(operand.get());
    } while (in.peekOperator() != QueryText.END && ")|=".indexOf(in.peek()) < 0);
    return join(parts, this::near);
  }

  private Clause near(List<Clause> parts) {
    return new Clause.And(parts, options.slop, options.isInOrder);
  }

  private static @Nullable Clause join(
      List<@Nullable Clause> parts, Function<List<Clause>, Clause> joiner) {
    List<Clause> present = new ArrayList<>(parts.size());
    for (Clause part : parts) {
      if (part != null) {
        present.add(part);
      }
    }
    return present.isEmpty()
        ? null
        : present.size() == 1 ? present.getFirst() : joiner.apply(present);
  }

  private @Nullable Clause unary() {
    count();
    if (++depth > DEPTH_MAX) {
      throw new CommandError("The query is nested more than " + DEPTH_MAX + " deep");
    }
    Clause clause;
    if (in.peekOperator() == '-' && in.numberLength() == 0 && in.accept("-")) {
      Clause operand = unary();
      clause = operand != null ? new Clause.Not(operand) : null;
    } else if (in.accept("~")) {
      Clause operand = unary();
      clause = operand != null ? new Clause.Maybe(operand) : null;
    } else {
      clause = atom();
      Map<String, String> attributes = attributes();
      clause = clause == null ? null : apply(attributes, clause);
    }
    depth--;
    return clause;
  }

  /** Reads {@code =>{$name: value; ...}}, if that follows. */
  private Map<String, String> attributes() {
    int start = in.offset();
    if (!in.accept("=>") || !in.accept("{")) {
      in.moveTo(start);
      return Map.of();
    }
    Map<String, String> attributes = new LinkedHashMap<>();
    while (!in.accept("}")) {
      count();
      in.expect("$");
      String name = Bytes.lower(in.name());
      in.expect(":");
      attributes.put(name, in.argument());
      in.accept(";");
    }
    return attributes;
  }

  private Clause apply(Map<String, String> attributes, Clause to) {
    Clause clause = to;
    double weight = 1;
    for (Map.Entry<String, String> attribute : attributes.entrySet()) {
      String name = attribute.getKey();
      String value = attribute.getValue();
      switch (name) {
        case "weight" -> weight = number(name, value, 0);
        case "slop" -> {
          int slop = QueryOptions.slop(number(name, value, -1));
          clause =
              clause instanceof Clause.And and
                  ? new Clause.And(and.clauses(), slop, and.isInOrder())
                  : clause;
        }
        case "inorder" -> {
          boolean isInOrder = truth(name, value);
          clause =
              clause instanceof Clause.And and
                  ? new Clause.And(and.clauses(), and.slop(), isInOrder)
                  : clause;
        }
        case "phonetic" -> clause = applyPhonetic(truth(name, value), clause);
        default -> {
          if (!(clause instanceof Clause.Within within)) {
            throw new CommandError("Invalid attribute " + StepArguments.quote(name));
          }
          within.query().set(name, value);
        }
      }
    }
    return weight == 1 ? clause : new Clause.Boost(clause, weight);
  }

  /** Applies {@code $phonetic}. As in Redis, it affects only a clause that is a single word. */
  private Clause applyPhonetic(boolean isOn, Clause clause) {
    if (lastWord == null || !lastWord.clause.equals(clause)) {
      return clause;
    } else if (lastWord.withoutSound == null) {
      throw new CommandError("field does not support phonetics");
    }
    return isOn ? clause : lastWord.withoutSound;
  }

  private static double number(String name, String value, double min) {
    double number = SearchValue.of(value).toNumber();
    if (!Double.isFinite(number) || number < min) {
      throw invalid(name, value);
    }
    return number;
  }

  private static boolean truth(String name, String value) {
    return switch (Bytes.lower(value)) {
      case "true", "1" -> true;
      case "false", "0" -> false;
      default -> throw invalid(name, value);
    };
  }

  private static CommandError invalid(String name, String value) {
    return new CommandError(
        "Invalid value (%s) for `%s`".formatted(Printable.abbreviate(value, 100), name));
  }

  // ---- atoms

  private @Nullable Clause atom() {
    char next = in.peekOperator();
    if (in.accept("(")) {
      Clause clause = query();
      if (in.peekOperator() != ')' || !in.accept(")")) {
        throw in.syntaxError();
      }
      return clause;
    } else if (in.accept("@")) {
      return field();
    } else if (next == '"' || next == '\'') {
      return phrase(in.quoted());
    } else if (next == '%') {
      return fuzzy();
    } else if (next == '*' && !in.isWordAt(1) && in.peek(1) != '$' && !isLegacy) {
      in.expect("*");
      return Constant.ALL;
    } else if (!isLegacy && next == 'w' && in.peek(1) == '\'' && in.accept("w")) {
      return words(TermPattern.Kind.WILDCARD, in.wildcard(), 0);
    } else if (!isLegacy && in.accept("ismissing(")) {
      return missing();
    }
    boolean isSuffix = in.acceptHere("*");
    String word = in.word();
    boolean isPrefix = in.acceptHere("*");
    if (isPrefix || isSuffix) {
      return words(FieldFilters.affix(isPrefix, isSuffix), word, 0);
    }
    return isLegacy ? run(word) : word(word);
  }

  /** Parses a sequence of plain words, whose first word has already been read. */
  private @Nullable Clause run(String first) {
    List<@Nullable Clause> parts = new ArrayList<>();
    parts.add(word(first));
    while (in.peekOperator() != QueryText.END && in.isWordAt(0)) {
      int start = in.offset();
      String word = in.word();
      if (in.peek(0) == '*') {
        in.moveTo(start);
        break;
      }
      count();
      parts.add(word(word));
    }
    return join(parts, this::near);
  }

  /** Builds a clause that matches a word, its stem, its synonyms or its sound. */
  private @Nullable Clause word(String written) {
    String word = TextTokenizer.fold(written);
    if (isStopWord(word)) {
      return null;
    } else if (word.isEmpty()) {
      return emptyText();
    }
    Clause exact = new Clause.Term(IndexTerms.word(word), fields);
    if (options.isVerbatim) {
      return exact;
    }
    List<@Nullable Clause> forms = new ArrayList<>();
    forms.add(exact);
    String stem = options.language(definition).stem(word);
    BitSet stemmed = stemmedFields();
    if (stemmed == null || !stemmed.isEmpty()) {
      forms.add(new Clause.Term(IndexTerms.stem(stem), stemmed));
      forms.add(stem.equals(word) ? null : new Clause.Term(IndexTerms.word(stem), stemmed));
    }
    for (String group : definition.synonyms().getOrDefault(word, List.of())) {
      count();
      forms.add(new Clause.Synonyms(group, definition.wordsOf(group), fields));
    }
    Clause withoutSound = null;
    if (fields == null ? !phonetic.isEmpty() : phonetic.intersects(fields)) {
      withoutSound = join(forms, Clause.Or::new);
      String code = Phonetics.code(word);
      forms.add(code.isEmpty() ? null : new Clause.Term(IndexTerms.phonetic(code), fields));
    }
    lastWord = new ExpandedWord(requireNonNull(join(forms, Clause.Or::new)), withoutSound);
    return lastWord.clause;
  }

  private @Nullable BitSet stemmedFields() {
    if (unstemmed.isEmpty()) {
      return fields;
    }
    BitSet stemmed = fields == null ? numbers(definition.fields()) : (BitSet) fields.clone();
    stemmed.andNot(unstemmed);
    return stemmed;
  }

  private boolean isStopWord(String word) {
    return !options.keepsStopWords && definition.options().stopWords().contains(word);
  }

  private Clause emptyText() {
    BitSet within = fields;
    if (within != null
        && within.stream().noneMatch(i -> definition.fields().get(i).has(Flag.INDEXEMPTY))) {
      throw FieldFilters.emptyNotIndexed();
    }
    return new Clause.Term(IndexTerms.word(""), within);
  }

  /** Builds a clause that matches an exact phrase. */
  private @Nullable Clause phrase(String text) {
    if (text.isEmpty()) {
      return emptyText();
    }
    List<@Nullable Clause> parts = new ArrayList<>();
    for (TextTokenizer words = new TextTokenizer(text); words.next(); ) {
      count();
      String word = words.word();
      parts.add(isStopWord(word) ? null : new Clause.Term(IndexTerms.word(word), fields));
    }
    return join(parts, terms -> new Clause.And(terms, 0, true));
  }

  private Clause fuzzy() {
    int distance = 0;
    while (distance < 3 && in.acceptHere("%")) {
      distance++;
    }
    String word = in.acceptHere("''") || in.acceptHere("\"\"") ? "" : in.word();
    in.expect("%".repeat(distance));
    // In fuzzy matching, reducing a word to its stem counts as one edit.
    Clause stems =
        distance == 1
            ? new Clause.Term(IndexTerms.stem(TextTokenizer.fold(word)), fields)
            : filters.pattern(
                TermPattern.Kind.FUZZY,
                IndexTerms.STEMS,
                TextTokenizer.fold(word),
                distance - 1,
                true,
                fields);
    return new Clause.Or(List.of(words(TermPattern.Kind.FUZZY, word, distance), stems));
  }

  private Clause words(TermPattern.Kind kind, String text, int distance) {
    return filters.pattern(
        kind, IndexTerms.WORDS, TextTokenizer.fold(text), distance, true, fields);
  }

  private Clause missing() {
    in.expect("@");
    IndexField field = require(in.offset() - 1, in.name(), null);
    in.expect(")");
    if (!field.has(Flag.INDEXMISSING)) {
      throw new CommandError(
          "'ismissing' requires field '%s' to be defined with 'INDEXMISSING'"
              .formatted(field.name()));
    }
    return new Clause.Term(IndexTerms.missing(field), null);
  }

  // ---- fields

  /** Parses a field-restricted clause, starting after its at sign. */
  private @Nullable Clause field() {
    int offset = in.offset() - 1;
    List<String> names = new ArrayList<>();
    do {
      count();
      names.add(in.name());
    } while (in.acceptHere("|"));
    if (isAfterField && !isLegacy) {
      throw in.syntaxError();
    } else if (!isLegacy && names.size() == 1 && "=!<>".indexOf(in.peek()) >= 0) {
      return filters.comparison(require(offset, names.getFirst(), Type.NUMERIC));
    }
    in.expect(":");
    if (names.size() == 1 && (in.peek() == '{' || in.peek() == '[')) {
      return filters.parse(type -> find(offset, names.getFirst(), type));
    } else if (!isLegacy && hasOwnField()) {
      throw in.syntaxError();
    }
    BitSet outer = fields;
    BitSet named =
        numbers(
            names.stream()
                .flatMap(name -> Stream.ofNullable(find(offset, name, Type.TEXT)))
                .toList());
    if (outer != null) {
      named.and(outer);
    }
    boolean wasAfterField = isAfterField;
    fields = named;
    isAfterField = true;
    Clause clause = isLegacy ? alternatives() : unary();
    isAfterField = wasAfterField;
    fields = outer;
    return clause;
  }

  /**
   * Parses the "|"-separated alternatives after a field name. In dialect 1, the field applies to
   * all of them, until an alternative names its own field.
   */
  private @Nullable Clause alternatives() {
    List<@Nullable Clause> parts = new ArrayList<>();
    int end;
    do {
      parts.add(unary());
      end = in.offset();
    } while (in.accept("|") && !hasOwnField());
    in.moveTo(end);
    return join(parts, Clause.Or::new);
  }

  private boolean hasOwnField() {
    int ahead = 0;
    while (ahead < DEPTH_MAX && "(-~ ".indexOf(in.peek(ahead)) >= 0) {
      ahead++;
    }
    return in.peek(ahead) == '@';
  }

  private static BitSet numbers(List<IndexField> fields) {
    BitSet numbers = new BitSet();
    fields.forEach(field -> numbers.set(field.number(), field.type() == Type.TEXT));
    return numbers;
  }

  /**
   * Looks up a field of the given type. An unknown or mistyped field is an error, except in dialect
   * 1, where this returns null and the clause matches nothing.
   */
  private @Nullable IndexField find(int offset, String name, Type type) {
    if (!isLegacy) {
      return require(offset, name, type);
    }
    IndexField field = definition.field(name);
    return field != null && field.type() == type ? field : null;
  }

  private IndexField require(int offset, String name, @Nullable Type type) {
    IndexField field = definition.field(name);
    field = field == null ? definition.field(TextTokenizer.unescape(name)) : field;
    if (field == null) {
      throw QueryText.error("Unknown field", offset, name);
    } else if (type != null && field.type() != type) {
      throw QueryText.error("Expected a " + type + " field", offset, name);
    }
    return field;
  }
}
