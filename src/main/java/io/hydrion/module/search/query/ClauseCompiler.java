package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.DictionaryColumn;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSegment;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.NumberColumn;
import io.hydrion.module.search.index.Postings;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.index.TermDictionary;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.geo.GeoHash;
import io.hydrion.util.algorithm.geo.GeoShape;
import it.unimi.dsi.fastutil.longs.LongIterator;
import it.unimi.dsi.fastutil.longs.LongSet;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Looks the terms of clauses up in a snapshot, and makes their matchers for each segment. */
final class ClauseCompiler {
  /** A compiled query clause, which creates a matcher for each index segment. */
  interface Source {
    /**
     * Creates a matcher for the segment at the given position in the snapshot, or returns null if
     * nothing in it can match.
     */
    @Nullable ClauseMatcher open(int segment);
  }

  /**
   * For posting lists up to this length, deleted documents are counted exactly rather than
   * estimated.
   */
  private static final int COUNTED_MAX = 64;

  /**
   * A numeric range that matches at least {@code 1/WIDE_RANGE} of the documents is tested per
   * candidate, instead of being materialized as a set.
   */
  private static final int WIDE_RANGE = 8;

  private final List<SegmentView> views;
  private final IndexDefinition definition;
  private final QueryOptions options;
  private final Budget budget;
  private final Function<VectorQuery, LongSet> vectorsWithin;
  private final long count;
  private final double averageLength;

  ClauseCompiler(
      IndexSnapshot snapshot,
      IndexDefinition definition,
      QueryOptions options,
      Budget budget,
      Function<VectorQuery, LongSet> vectorsWithin) {
    this.definition = definition;
    this.options = options;
    this.budget = budget;
    this.vectorsWithin = vectorsWithin;
    views = snapshot.segments();
    count = snapshot.count();
    averageLength = snapshot.averageLength();
  }

  /**
   * Compiles a query clause.
   *
   * @param needsPositions whether word positions are needed, because the clause is inside a phrase
   *     or a SLOP constraint
   */
  Source compile(Clause clause, boolean needsPositions) {
    budget.spend(views.size());
    return switch (clause) {
      case Clause.Constant constant ->
          constant == Clause.Constant.ALL ? this::all : segment -> null;
      case Clause.Term term -> term(Bytes.of(term.term()), term.fields());
      case Clause.Synonyms synonyms -> synonyms(synonyms);
      case Clause.Expansion expansion -> expansion(expansion, needsPositions);
      case Clause.And and ->
          and(and, compile(and.clauses(), needsPositions || and.needsPositions()));
      case Clause.Or or -> or(compile(or.clauses(), needsPositions));
      case Clause.Not not -> not(compile(not.clause(), false));
      case Clause.Maybe maybe ->
          or(List.of(compile(maybe.clause(), needsPositions), not(segment -> null)));
      case Clause.Boost boost -> {
        Source inner = compile(boost.clause(), needsPositions);
        yield segment -> {
          ClauseMatcher found = inner.open(segment);
          return found != null ? found.times(boost.weight()) : null;
        };
      }
      case Clause.Range range ->
          numbers(range.field(), (column, size) -> range(range, column, size));
      case Clause.Circle circle ->
          numbers(circle.field(), (column, size) -> circle(circle, column, size));
      case Clause.Spatial spatial -> segment -> shapes(spatial, views.get(segment));
      case Clause.Labels keys -> labels(keys.labels());
      case Clause.Within within -> labels(vectorsWithin.apply(within.query()));
    };
  }

  private List<Source> compile(List<Clause> clauses, boolean needsPositions) {
    List<Source> sources = new ArrayList<>(clauses.size());
    clauses.forEach(clause -> sources.add(compile(clause, needsPositions)));
    return sources;
  }

  /**
   * Creates a matcher for all documents of a segment. Each is scored as if it contained one query
   * term once.
   */
  private ClauseMatcher all(int segment) {
    DocumentTable table = views.get(segment).segment().documents();
    return ClauseMatcher.scan(
        table.size(),
        document -> true,
        document -> options.scorer.weigh(1, table, document, averageLength),
        budget);
  }

  Source and(Clause.And clause, List<Source> sources) {
    return segment -> {
      List<ClauseMatcher> parts = new ArrayList<>(sources.size());
      for (Source source : sources) {
        ClauseMatcher part = source.open(segment);
        if (part == null) {
          return null;
        }
        parts.add(part);
      }
      return new IntersectionMatcher(parts, clause, budget);
    };
  }

  private Source or(List<Source> sources) {
    return segment -> {
      budget.spend(sources.size());
      List<ClauseMatcher> parts = new ArrayList<>();
      for (Source source : sources) {
        ClauseMatcher part = source.open(segment);
        if (part != null) {
          parts.add(part);
        }
      }
      return UnionMatcher.of(parts, options.scorer == Scorer.DISMAX);
    };
  }

  private Source not(Source source) {
    return segment -> {
      ClauseMatcher unwanted = source.open(segment);
      return ClauseMatcher.scan(
          views.get(segment).size(),
          document -> unwanted == null || unwanted.seek(document) != document,
          document -> 0,
          budget);
    };
  }

  // ---- terms

  private Source term(byte[] term, @Nullable BitSet fields) {
    budget.reserve(256L + (long) Integer.BYTES * views.size());
    budget.spend(20L * views.size());
    int[] places = new int[views.size()];
    double having = 0;
    for (int i = 0; i < places.length; i++) {
      places[i] = views.get(i).segment().dictionary().find(term);
      having += places[i] < 0 ? 0 : liveCount(views.get(i), places[i]);
    }
    double idf = options.scorer.idf(having, count);
    return segment -> {
      if (places[segment] < 0) {
        return null;
      }
      IndexSegment in = views.get(segment).segment();
      return new TermMatcher(
          in.postings(places[segment]),
          fields,
          definition,
          (document, frequency) ->
              idf * options.scorer.weigh(frequency, in.documents(), document, averageLength),
          budget);
    };
  }

  private static double liveCount(SegmentView view, int term) {
    Postings postings = view.segment().postings(term);
    if (view.deletions() == 0 || postings.count() > COUNTED_MAX) {
      return postings.count() * (1 - (double) view.deletions() / view.size());
    }
    int live = 0;
    for (int document = -1; (document = postings.advance(document + 1)) != Postings.END; ) {
      live += view.isLive(document) ? 1 : 0;
    }
    return live;
  }

  private Source synonyms(Clause.Synonyms clause) {
    budget.reserve(256L * clause.words().size());
    long having = 0;
    for (SegmentView view : views) {
      ClauseMatcher any = anyWord(view.segment(), clause.words(), null);
      while (any != null && any.seek(any.document + 1) != ClauseMatcher.END) {
        having += view.isLive(any.document) ? 1 : 0;
      }
    }
    double idf = options.scorer.idf((double) having, count);
    return segment -> {
      IndexSegment in = views.get(segment).segment();
      ClauseMatcher any = anyWord(in, clause.words(), clause.fields());
      return any == null
          ? null
          : any.rescored(
              (document, frequency) ->
                  frequency > 0
                      ? idf
                          * options.scorer.weigh(frequency, in.documents(), document, averageLength)
                      : 0);
    };
  }

  /**
   * Creates a matcher for documents that contain any of the given words, scored by the sum of the
   * words' frequencies.
   */
  private @Nullable ClauseMatcher anyWord(
      IndexSegment in, List<String> words, @Nullable BitSet fields) {
    List<ClauseMatcher> parts = new ArrayList<>();
    for (String word : words) {
      budget.spend(20L + word.length());
      int term = word.isEmpty() ? -1 : in.dictionary().find(Bytes.of(IndexTerms.word(word)));
      if (term >= 0) {
        parts.add(
            new TermMatcher(
                in.postings(term), fields, definition, (document, frequency) -> frequency, budget));
      }
    }
    return UnionMatcher.of(parts, false);
  }

  /**
   * Expands a pattern into its matching terms. If they exceed the expansion limit, all matching
   * documents are still found, but get a constant score.
   */
  private Source expansion(Clause.Expansion clause, boolean needsPositions) {
    TermPattern pattern = clause.pattern();
    Set<String> terms = new TreeSet<>();
    for (int i = 0;
        i < views.size() && terms.size() <= options.expansionsMax && pattern.isText();
        i++) {
      TermDictionary dictionary = views.get(i).segment().dictionary();
      pattern.forEachMatch(
          dictionary,
          budget,
          term -> {
            budget.reserve(64L + dictionary.terms().length(term));
            terms.add(Bytes.string(dictionary.terms().copy(term)));
            return terms.size() <= options.expansionsMax;
          });
    }
    if (pattern.isText() && terms.size() <= options.expansionsMax) {
      return or(terms.stream().map(term -> term(Bytes.of(term), clause.fields())).toList());
    } else if (pattern.isText() && needsPositions) {
      throw new CommandError("Max prefix expansions limit was reached within SLOP or INORDER");
    }
    return segment -> {
      IndexSegment in = views.get(segment).segment();
      BitSet found = newSet(in.documents().size());
      pattern.forEachMatch(
          in.dictionary(),
          budget,
          term -> {
            ClauseMatcher having =
                new TermMatcher(
                    in.postings(term), clause.fields(), definition, (d, f) -> 0, budget);
            while (having.seek(having.document + 1) != ClauseMatcher.END) {
              found.set(having.document);
            }
            return true;
          });
      return ClauseMatcher.of(found, pattern.isText() ? 1 : 0);
    };
  }

  // ---- sets of documents

  private BitSet newSet(int size) {
    budget.reserve(64L + size / Byte.SIZE);
    return new BitSet(size);
  }

  private Source labels(LongSet labels) {
    return segment -> {
      budget.spend(2L * labels.size());
      SegmentView view = views.get(segment);
      BitSet found = null;
      for (LongIterator each = labels.iterator(); each.hasNext(); ) {
        int document = view.find(each.nextLong());
        if (document >= 0) {
          found = found == null ? newSet(view.size()) : found;
          found.set(document);
        }
      }
      return found == null ? null : ClauseMatcher.of(found, 0);
    };
  }

  private Source numbers(
      IndexField field, BiFunction<NumberColumn, Integer, ClauseMatcher> matcher) {
    return segment -> {
      NumberColumn column =
          !field.has(IndexField.Flag.NOINDEX)
              ? views.get(segment).segment().numbers(field.column())
              : null;
      return column != null ? matcher.apply(column, views.get(segment).size()) : null;
    };
  }

  private ClauseMatcher range(Clause.Range range, NumberColumn column, int size) {
    int from = range.firstRank(column);
    int to = range.endRank(column);
    budget.spend(40);
    if (column.isDense() && to - from > size / WIDE_RANGE) {
      return new WideRangeMatcher(column, from, to, budget);
    }
    budget.reserve(64L + size / Byte.SIZE);
    return ClauseMatcher.of(column.documentsAt(from, to, size, budget), 0);
  }

  private ClauseMatcher circle(Clause.Circle circle, NumberColumn column, int size) {
    GeoShape shape = new GeoShape();
    shape.center(GeoHash.withinGrid(circle.longitude()), circle.latitude());
    shape.circle(circle.meters(), 1);
    shape.cover();
    BitSet found = newSet(size);
    for (int cell = 0; cell < shape.cells(); cell++) {
      int end = column.rankOf((double) shape.end(cell));
      for (int rank = column.rankOf((double) shape.first(cell)); rank < end; rank++) {
        budget.spend(5);
        if (shape.contains((long) column.valueAt(rank))) {
          found.set(column.documentAt(rank));
        }
      }
    }
    return ClauseMatcher.of(found, 0);
  }

  private @Nullable ClauseMatcher shapes(Clause.Spatial clause, SegmentView view) {
    NumberColumn keys = view.segment().numbers(clause.field().column());
    DictionaryColumn shapes = view.segment().sortKeys(clause.field().column());
    return keys == null || shapes == null
        ? null
        : ClauseMatcher.of(clause.query().find(keys, shapes, newSet(view.size()), budget), 0);
  }
}
