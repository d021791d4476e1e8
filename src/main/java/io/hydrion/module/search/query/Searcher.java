package io.hydrion.module.search.query;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSegment;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.vectorset.LabelFilter;
import io.hydrion.module.vectorset.VectorIndex;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import it.unimi.dsi.fastutil.longs.LongSet;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Runs a query on a snapshot. */
public final class Searcher {
  /**
   * The approximate number of vectors that a vector search compares between two progress callbacks.
   */
  private static final int VECTORS_PER_CHECK = 256;

  /** The heap bytes that a query uses per vector candidate or result. */
  private static final int CANDIDATE_BYTES = 64;

  /** Restricts which documents a search may return, independently of the query. */
  public interface Scope {
    Scope ALL = (documents, document) -> true;

    boolean includes(DocumentTable documents, int document);
  }

  private final IndexSnapshot snapshot;
  private final IndexDefinition definition;
  private final SearchQuery query;
  private final QueryOptions options;
  private final Budget budget;
  private final ClauseCompiler compiler;
  private final ClauseCompiler.Source filter;

  /**
   * The distances found by each named vector query: a map from document label (key hash) to the
   * bits of a double.
   */
  private final Map<String, Long2LongOpenHashMap> distances = new HashMap<>();

  /** Prepares a search by looking up the query's terms and running its vector range clauses. */
  public Searcher(
      IndexSnapshot snapshot,
      IndexDefinition definition,
      SearchQuery query,
      QueryOptions options,
      Budget budget) {
    this.snapshot = snapshot;
    this.definition = definition;
    this.query = query;
    this.options = options;
    this.budget = budget;
    compiler = new ClauseCompiler(snapshot, definition, options, budget, this::within);
    filter = compiler.compile(query.filter(), false);
  }

  /** The documents that match, in the order in which they were written. */
  public Matches matches(Scope scope) {
    if (query.nearest() == null) {
      return new Matches(filter, scope);
    }
    Clause labels = new Clause.Labels(nearest(query.nearest(), scope));
    Clause.And both = new Clause.And(List.of(labels, query.filter()));
    return new Matches(compiler.and(both, List.of(compiler.compile(labels, false), filter)), scope);
  }

  List<SegmentView> segments() {
    return snapshot.segments();
  }

  /** The documents of each segment that pass the query's filter. */
  List<BitSet> matchSets(Scope scope) {
    List<BitSet> sets = new ArrayList<>();
    for (int segment = 0; segment < segments().size(); segment++) {
      sets.add(matchSet(segment, scope));
    }
    return sets;
  }

  private BitSet matchSet(int segment, Scope scope) {
    SegmentView view = segments().get(segment);
    budget.reserve(view.size() / Byte.SIZE);
    if (query.filter() == Clause.Constant.ALL && scope.equals(Scope.ALL)) {
      budget.spend(view.deletions() > 0 ? view.size() / 16 : 0);
      return view.liveDocuments();
    }
    long held = budget.bytes();
    ClauseMatcher matcher = filter.open(segment);
    BitSet found = matcher == null ? new BitSet(0) : matcher.toSet(view.size(), budget);
    budget.release(budget.bytes() - held);
    if (view.deletions() > 0 || !scope.equals(Scope.ALL)) {
      for (int document = -1; (document = found.nextSetBit(document + 1)) >= 0; ) {
        budget.spend(1);
        if (!view.isLive(document) || !scope.includes(view.segment().documents(), document)) {
          found.clear(document);
        }
      }
    }
    return found;
  }

  /** The ranges of a NUMERIC field that all matches must satisfy. */
  List<Clause.Range> requiredRanges(IndexField field) {
    List<Clause.Range> ranges = new ArrayList<>();
    addRequiredRanges(query.filter(), field, ranges);
    return ranges;
  }

  private static void addRequiredRanges(Clause clause, IndexField field, List<Clause.Range> to) {
    if (clause instanceof Clause.Range range && range.field().number() == field.number()) {
      to.add(range);
    } else if (clause instanceof Clause.And and) {
      and.clauses().forEach(each -> addRequiredRanges(each, field, to));
    }
  }

  /** Returns a cursor over the given documents, specified as one bit set per segment. */
  Matches matchesIn(List<BitSet> sets) {
    return new Matches(segment -> ClauseMatcher.of(sets.get(segment), 0), Scope.ALL);
  }

  /**
   * Returns the distance that the named vector query found for a document, or MISSING if it found
   * none.
   */
  public SearchValue distance(String name, long label) {
    Long2LongOpenHashMap found = distances.get(name);
    return found != null && found.containsKey(label)
        ? SearchValue.of(Double.longBitsToDouble(found.get(label)))
        : SearchValue.None.MISSING;
  }

  // ---- vectors

  private LongSet nearest(VectorQuery nearest, Scope scope) {
    BiFunction<@Nullable LabelFilter, Runnable, List<VectorIndex.Match>> search =
        (among, check) ->
            vectors(nearest).nearest(nearest.vector, nearest.k, nearest.ef, among, check);
    // Try an unfiltered KNN search first: its results are usually all in scope.
    if (query.filter() == Clause.Constant.ALL) {
      LongSet found = run(nearest, null, search);
      if (found
          .longStream()
          .allMatch(
              label ->
                  locate(label, (segment, document) -> scope.includes(table(segment), document)))) {
        return found;
      }
    }
    return run(nearest, new Allowed(new Matches(filter, scope)), search);
  }

  private LongSet within(VectorQuery range) {
    return run(
        range,
        null,
        (among, check) ->
            vectors(range).within(range.vector, (float) range.radius, range.epsilon, among, check));
  }

  private VectorIndex.View vectors(VectorQuery of) {
    return requireNonNull(snapshot.vectors().get(of.field.number()));
  }

  private LongSet run(
      VectorQuery of,
      @Nullable LabelFilter among,
      BiFunction<@Nullable LabelFilter, Runnable, List<VectorIndex.Match>> search) {
    long held = budget.bytes();
    long units = VECTORS_PER_CHECK * (4L + of.vector.length / 256);
    long keptMax = CANDIDATE_BYTES * (of.k == 0 ? Integer.MAX_VALUE : 32L * Math.max(of.k, of.ef));
    List<VectorIndex.Match> matches =
        search.apply(
            among,
            () -> {
              budget.spend(units);
              budget.reserve(
                  budget.bytes() - held < keptMax ? VECTORS_PER_CHECK * CANDIDATE_BYTES : 0);
            });
    budget.release(budget.bytes() - held);
    budget.reserve((long) CANDIDATE_BYTES * matches.size());
    Long2LongOpenHashMap found = new Long2LongOpenHashMap(matches.size());
    matches.forEach(match -> found.put(match.label(), Double.doubleToLongBits(match.distance())));
    distances.put(of.name, found);
    return found.keySet();
  }

  private DocumentTable table(int segment) {
    return snapshot.segments().get(segment).segment().documents();
  }

  private interface Located {
    boolean test(int segment, int document);
  }

  /**
   * Returns whether the snapshot has a document with this label (key hash) that passes the test.
   */
  private boolean locate(long label, Located located) {
    for (int segment = 0; segment < snapshot.segments().size(); segment++) {
      int document = snapshot.segments().get(segment).find(label);
      if (document >= 0) {
        return located.test(segment, document);
      }
    }
    return false;
  }

  /** The set of documents that a filtered vector search may return. */
  private final class Allowed implements LabelFilter {
    private final List<BitSet> bySegment = new ArrayList<>();
    private long count;

    Allowed(Matches matches) {
      for (SegmentView view : snapshot.segments()) {
        budget.reserve(view.size() / Byte.SIZE);
        bySegment.add(new BitSet(view.size()));
      }
      for (; matches.next(); count++) {
        bySegment.get(matches.segment).set(matches.document());
      }
    }

    @Override
    public boolean contains(long label) {
      return locate(label, (segment, document) -> bySegment.get(segment).get(document));
    }

    @Override
    public long count() {
      return count;
    }

    @Override
    public void forEach(LongConsumer action) {
      for (int segment = 0; segment < bySegment.size(); segment++) {
        DocumentTable table = table(segment);
        bySegment.get(segment).stream().forEach(document -> action.accept(table.label(document)));
      }
    }
  }

  /** A cursor over the live documents that match. */
  public final class Matches {
    private final ClauseCompiler.Source source;
    private final Scope scope;
    private int segment = -1;
    private @Nullable SegmentView view;
    private @Nullable ClauseMatcher matcher;
    private long matcherBytes;

    private Matches(ClauseCompiler.Source source, Scope scope) {
      this.source = source;
      this.scope = scope;
    }

    /** Moves to the next match; false if there is none. */
    public boolean next() {
      while (true) {
        if (nextInSegment()) {
          return true;
        }
        matcher = null;
        budget.release(matcherBytes);
        matcherBytes = 0;
        if (segment + 1 == snapshot.segments().size()) {
          return false;
        }
        long held = budget.bytes();
        view = snapshot.segments().get(++segment);
        matcher = source.open(segment);
        matcherBytes = budget.bytes() - held;
      }
    }

    /**
     * Fills an array with the next matches, all of one segment, and returns how many; 0 at the end.
     */
    public int next(int[] documents) {
      int count = 0;
      for (boolean found = next(); found; found = count < documents.length && nextInSegment()) {
        documents[count++] = document();
      }
      return count;
    }

    private boolean nextInSegment() {
      while (matcher != null
          && matcher.document != ClauseMatcher.END
          && matcher.seek(matcher.document + 1) != ClauseMatcher.END) {
        budget.spend(1);
        if (requireNonNull(view).isLive(matcher.document)
            && scope.includes(segment().documents(), matcher.document)) {
          return true;
        }
      }
      return false;
    }

    public IndexSegment segment() {
      return requireNonNull(view).segment();
    }

    /** Returns the position in the snapshot of the current match's segment. */
    public int segmentIndex() {
      return segment;
    }

    /** Returns the current match's document number within its segment. */
    public int document() {
      return requireNonNull(matcher).document;
    }

    public double score() {
      ClauseMatcher at = requireNonNull(matcher);
      double own = segment().number(DocumentAnalysis.SCORE_COLUMN, at.document);
      own = Double.isNaN(own) ? definition.options().score() : own;
      budget.spend(1);
      return switch (options.scorer) {
        case DOCSCORE -> own;
        case HAMMING ->
            Scorer.hamming(
                segment().sortKey(DocumentAnalysis.PAYLOAD_COLUMN, at.document), options.payload);
        case DISMAX -> at.score();
        case BM25STD, BM25STD_NORM -> own * at.score();
        case BM25STD_TANH -> Math.tanh(own * at.score() / options.tanhFactor);
        case BM25, TFIDF, TFIDF_DOCNORM -> own * at.score() / at.spread();
      };
    }
  }
}
