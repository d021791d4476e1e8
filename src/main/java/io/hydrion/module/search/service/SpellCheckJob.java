package io.hydrion.module.search.service;

import io.hydrion.execution.Authorization;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.index.Postings;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.query.Clause;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.QueryParser;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.query.TermPattern;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.CNumbers;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Implements FT.SPELLCHECK. A word is misspelled if no document has it. The score of a suggestion
 * is the share of the documents that have it.
 *
 * <p>A part begins with a row that holds its number of documents. Each other row has the position
 * of a word in the query, a similar word of one segment, and its {@link Usage} there.
 */
final class SpellCheckJob implements QueryJob {
  private static final int DISTANCE_MAX = 4;

  /** The heap overhead of one suggestion, in bytes. */
  private static final int SUGGESTION_BYTES = 320;

  /** How many documents have a word, and whether any has it in a field that the query names. */
  private record Usage(double documents, boolean isInFields) {
    Usage plus(Usage other) {
      return new Usage(documents + other.documents, isInFields || other.isInFields);
    }
  }

  private record Correction(String word, double score) {}

  private record Misspelling(String word, List<Correction> corrections) {}

  private final QueryCall call;
  private final QueryOptions options;
  private final List<Clause.Term> terms;
  private final List<List<String>> included = new ArrayList<>();
  private final List<List<String>> excluded = new ArrayList<>();
  private int distance = 1;

  SpellCheckJob(QueryCall call) {
    this.call = call;
    options = call.newOptions(1);
    options.setVerbatim();
    for (StepArguments in = new StepArguments(call.words, 3); in.hasNext(); ) {
      if (in.accept("DISTANCE")) {
        parseDistance(in);
      } else if (in.accept("TERMS")) {
        parseDictionary(in);
      } else if (!options.parse(in) && !call.parseTimeout(in)) {
        in.next("FT.SPELLCHECK"); // Redis ignores other arguments, and clients send some
      }
    }
    SearchQuery query = QueryParser.parse(call.words.get(2), call.definition, options, call.budget);
    terms =
        query
            .leaves(Clause.Term.class, true)
            .filter(term -> term.term().startsWith(IndexTerms.WORDS))
            .toList();
    call.use(call.definition.fields().size() - 1);
  }

  private void parseDistance(StepArguments in) {
    if (!in.hasNext()) {
      throw new CommandError("DISTANCE arg is given but no DISTANCE comes after");
    }
    long number = CNumbers.parseLong(in.next("DISTANCE")).orElse(0);
    if (number < 1 || number > DISTANCE_MAX) {
      throw new CommandError(
          "bad distance given, distance must be a natural number between 1 to " + DISTANCE_MAX);
    }
    distance = (int) number;
  }

  private void parseDictionary(StepArguments in) {
    if (in.position() + 2 > call.words.size()) {
      throw new CommandError("TERM arg is given but no TERM params comes after");
    }
    boolean includes = in.accept("INCLUDE");
    if (!includes && !in.accept("EXCLUDE")) {
      throw new CommandError("bad format, exclude/include operation was not given");
    }
    String name = in.next("TERMS");
    Authorization.requireKey(call.readable, Bytes.of(name));
    call.budget.spend(call.catalog().size());
    List<String> words =
        SpellingDictionary.find(call.catalog(), call.live.database(), name).terms();
    if (words.isEmpty()) {
      throw new CommandError("Dict does not exist: " + Printable.abbreviate(name, 200));
    }
    (includes ? included : excluded).add(words);
  }

  private static String wordOf(String term) {
    return term.substring(IndexTerms.WORDS.length());
  }

  @Override
  public List<String> defaults() {
    return List.of("DIALECT", Integer.toString(options.dialect()));
  }

  @Override
  public List<SearchValue[]> part() {
    List<SearchValue[]> rows = new ArrayList<>();
    List<SegmentView> views = call.snapshot().segments();
    rows.add(new SearchValue[] {SearchValue.of((double) call.documentCount())});
    for (int position = 0; position < terms.size(); position++) {
      if (!addExact(position, views, rows)) {
        addSimilar(position, views, rows);
      }
    }
    return rows;
  }

  /** Adds a row for the query's word itself, and returns whether some document has that word. */
  private boolean addExact(int position, List<SegmentView> views, List<SearchValue[]> rows) {
    byte[] term = Bytes.of(terms.get(position).term());
    for (SegmentView view : views) {
      call.budget.spend(20);
      int found = view.segment().dictionary().find(term);
      if (found >= 0 && addRow(position, view, found, 1, rows)) {
        return true;
      }
    }
    return false;
  }

  private void addSimilar(int position, List<SegmentView> views, List<SearchValue[]> rows) {
    TermPattern pattern = TermPattern.near(wordOf(terms.get(position).term()), distance);
    for (SegmentView view : views) {
      pattern.forEachMatch(
          view.segment().dictionary(),
          call.budget,
          found -> {
            addRow(position, view, found, Integer.MAX_VALUE, rows);
            return true;
          });
    }
  }

  /**
   * Counts up to {@code countMax} documents with a term. If there are any, adds a row and returns
   * true.
   */
  private boolean addRow(
      int position, SegmentView view, int term, int countMax, List<SearchValue[]> rows) {
    Postings postings = view.segment().postings(term);
    int count = 0;
    boolean isInFields = false;
    for (int document = -1;
        count < countMax && (document = postings.advance(document + 1)) != Postings.END; ) {
      call.budget.spend(2);
      if (view.isLive(document) && call.includes(view.segment().documents(), document)) {
        count++;
        isInFields = isInFields || occursIn(postings, terms.get(position).fields());
      }
    }
    if (count > 0) {
      String word = wordOf(Bytes.string(view.segment().dictionary().terms().copy(term)));
      call.budget.reserve(SUGGESTION_BYTES + 2L * word.length());
      rows.add(
          new SearchValue[] {
            SearchValue.of(position),
            SearchValue.of(word),
            SearchValue.of(count),
            SearchValue.of(isInFields)
          });
    }
    return count > 0;
  }

  private boolean occursIn(Postings postings, @Nullable BitSet fields) {
    call.budget.spend(postings.rewind() / 4);
    while (postings.nextOccurrence()) {
      if (fields == null || fields.get(postings.field())) {
        return true;
      }
    }
    return false;
  }

  @Override
  public Reply finish(List<List<SearchValue[]>> parts) {
    List<Map<String, Usage>> similar =
        Stream.<Map<String, Usage>>generate(TreeMap::new).limit(terms.size()).toList();
    double documents = 0;
    for (List<SearchValue[]> part : parts) {
      documents += part.getFirst()[0].toNumber();
      for (SearchValue[] row : part.subList(1, part.size())) {
        call.budget.spend(50);
        similar
            .get((int) row[0].toNumber())
            .merge(row[1].toString(), new Usage(row[2].toNumber(), row[3].isTrue()), Usage::plus);
      }
    }
    List<Misspelling> found = new ArrayList<>();
    for (int position = 0; position < terms.size(); position++) {
      String word = wordOf(terms.get(position).term());
      Map<String, Usage> usages = similar.get(position);
      if (!usages.containsKey(word) && lookUp(excluded, word, 0).isEmpty()) {
        lookUp(included, word, distance)
            .forEach(each -> usages.putIfAbsent(each, new Usage(0, true)));
        found.add(new Misspelling(word, ranked(usages, Math.max(1, documents))));
      }
    }
    return out -> {
      if (out.isResp3()) {
        writeMaps(found, out);
      } else {
        writeArrays(found, out);
      }
    };
  }

  /** Returns the dictionaries' terms within a distance of a word, ignoring case. */
  private List<String> lookUp(List<List<String>> dictionaries, String word, int distanceMax) {
    TermPattern pattern = TermPattern.near(word, distanceMax);
    List<String> found = new ArrayList<>();
    for (List<String> dictionary : dictionaries) {
      for (String term : dictionary) {
        call.budget.spend(5);
        if (pattern.matchesWord(TextTokenizer.fold(term), call.budget)) {
          call.budget.reserve(SUGGESTION_BYTES);
          found.add(term);
        }
      }
    }
    return found;
  }

  private static List<Correction> ranked(Map<String, Usage> usages, double documents) {
    return usages.entrySet().stream()
        .filter(each -> each.getValue().isInFields && !each.getKey().isEmpty())
        .map(each -> new Correction(each.getKey(), each.getValue().documents / documents))
        .sorted(Comparator.comparingDouble(Correction::score).reversed())
        .toList();
  }

  private static void writeArrays(List<Misspelling> found, RespWriter out) {
    out.array(found.size());
    for (Misspelling each : found) {
      out.array(3);
      out.simple("TERM");
      out.bulk(Bytes.of(each.word));
      out.array(each.corrections.size());
      for (Correction correction : each.corrections) {
        out.array(2);
        out.real(correction.score);
        out.bulk(Bytes.of(correction.word));
      }
    }
  }

  private static void writeMaps(List<Misspelling> found, RespWriter out) {
    out.map(1);
    out.simple("results");
    out.map(found.size());
    for (Misspelling each : found) {
      out.bulk(Bytes.of(each.word));
      out.array(each.corrections.size());
      for (Correction correction : each.corrections) {
        out.map(1);
        out.bulk(Bytes.of(correction.word));
        out.real(correction.score);
      }
    }
  }
}
