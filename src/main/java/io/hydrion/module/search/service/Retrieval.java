package io.hydrion.module.search.service;

import static io.hydrion.module.search.service.ResultPage.DISTANCE;
import static io.hydrion.module.search.service.ResultPage.KEY;
import static io.hydrion.module.search.service.ResultPage.SCORE;
import static io.hydrion.module.search.service.ResultPage.SORT_KEY;
import static io.hydrion.module.search.service.ResultPage.VALUES;
import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.aggregate.AggregatePlan;
import io.hydrion.module.search.aggregate.AggregatePlan.Load;
import io.hydrion.module.search.aggregate.AggregateSteps;
import io.hydrion.module.search.aggregate.DeferringSource;
import io.hydrion.module.search.aggregate.RowBatches;
import io.hydrion.module.search.aggregate.RowSource;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.index.AttributeReader;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSegment;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SearchIndex;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.Scorer;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.query.Searcher;
import io.hydrion.module.search.query.Shortlist;
import io.hydrion.module.search.query.VectorQuery;
import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Finds the matches of a query, sorts them, and loads the requested values of each. */
final class Retrieval {
  /*
   * Matches come from a snapshot, but their contents from the keys, later. A key that has changed in
   * between is matched again, alone and under its lock. If it no longer matches, it is dropped, and
   * the next match takes its place. But if a transaction has changed it and other documents, the
   * query starts over and holds all shards, since it may have read those before the change.
   *
   * Simply dropping a changed key would now and then miss a document that is often written.
   */

  /** The heap bytes per match kept in the top-N ranking. */
  private static final int HIT_BYTES = 64;

  /** The work charged to a query's budget for looking up and locking one key. */
  private static final int KEY_UNITS = 50;

  /**
   * Top-N selection with a {@link Shortlist} pays off once more than {@code 1/SHORTLIST_SHARE} of
   * the documents have matched.
   */
  private static final int SHORTLIST_SHARE = 1024;

  final QueryCall call;
  private final Budget budget;
  private final SearchQuery query;
  private final QueryOptions options;
  private final ResultOrder order;
  final List<Load> loads;

  /** The position of the score among the values to load, or -1 if the score is not requested. */
  final int scoreLoad;

  private final boolean needsScores;
  private final LongOpenHashSet dropped = new LongOpenHashSet(0);
  private SearchQuery.@Nullable WordTest queryWords;

  /**
   * A match in an index snapshot.
   *
   * @param sequence the match's position in indexing order, which breaks ties
   */
  private record Hit(
      IndexSegment segment, int document, long sequence, double score, SearchValue sortKey) {}

  /**
   * Prepares a query. A requested {@link Load.Kind#YIELD} value that the query does not produce is
   * loaded as missing.
   */
  Retrieval(
      QueryCall call,
      SearchQuery query,
      QueryOptions options,
      ResultOrder order,
      List<Load> loads,
      boolean needsScores) {
    this.call = call;
    this.query = query;
    this.options = options;
    this.order = order;
    this.loads = loads;
    this.needsScores = needsScores || order.kind() == ResultOrder.Kind.SCORE;
    budget = call.budget;
    scoreLoad = needsScores ? loads.indexOf(new Load(Load.Kind.YIELD, AggregateSteps.SCORE)) : -1;
    call.use(query);
    use(order.property());
    loads.forEach(load -> use(load.name()));
  }

  private void use(String name) {
    IndexField field = call.definition.field(name);
    if (field != null) {
      call.use(field.number());
    }
  }

  private Searcher searcher(IndexSnapshot snapshot) {
    return new Searcher(snapshot, call.definition, query, options, budget);
  }

  private Searcher.Scope scope() {
    return call.isPart() || !dropped.isEmpty() ? this::includes : Searcher.Scope.ALL;
  }

  /**
   * Returns the named attribute if sorting by it can use a {@link Shortlist} instead of visiting
   * all matches, or null otherwise.
   */
  private @Nullable IndexField shortlistField(String name) {
    boolean needsAll = needsScores || query.nearest() != null;
    IndexField field = !needsAll ? call.definition.field(name) : null;
    return field != null && field.type() == IndexField.Type.NUMERIC && hasColumn(field)
        ? field
        : null;
  }

  private boolean includes(DocumentTable documents, int document) {
    return call.includes(documents, document)
        && (dropped.isEmpty() || !dropped.contains(documents.label(document)));
  }

  // ---- pages

  /**
   * Computes this node's contribution to a result page. For a coordinating node, that is all local
   * matches up to the end of the page, or the local k nearest. Otherwise it is just the page.
   */
  ResultPage part(long offset, long count) {
    if (!call.isPart()) {
      return page(offset, count);
    }
    VectorQuery nearest = query.nearest();
    return page(0, nearest != null ? nearest.k() : offset + count);
  }

  /**
   * Merges the nodes' results from {@link #part} into one page.
   *
   * @param index which page of each node's result to merge
   * @param offset the number of merged rows to skip
   */
  ResultPage merge(List<List<SearchValue[]>> parts, int index, long offset, long count) {
    ResultPage all =
        ResultPage.concat(parts.stream().map(part -> ResultPage.of(part, index)).toList());
    if (all.isPartial()) {
      call.acceptPartialResult();
    }
    List<SearchValue[]> rows = all.rows();
    long total = all.total();
    VectorQuery nearest = query.nearest();
    if (nearest != null && total > nearest.k()) {
      total = nearest.k();
      rows.sort(Comparator.comparingDouble(row -> row[DISTANCE].toNumber()));
      rows = rows.subList(0, Math.min(rows.size(), nearest.k()));
    }
    budget.spend(4L * rows.size());
    rows.sort(
        (a, b) ->
            order.compare(a[SCORE].toNumber(), a[SORT_KEY], b[SCORE].toNumber(), b[SORT_KEY]));
    rows =
        rows.subList(
            (int) Math.min(offset, rows.size()), (int) Math.min(offset + count, rows.size()));
    if (options.scorer() == Scorer.BM25STD_NORM && all.bestScore() > 0) {
      rows.forEach(row -> row[SCORE] = SearchValue.of(row[SCORE].toNumber() / all.bestScore()));
    }
    return new ResultPage(total, all.bestScore(), all.isPartial(), rows);
  }

  private ResultPage page(long offset, long count) {
    Searcher searcher = searcher(call.snapshot());
    long held = budget.bytes();
    for (long spare = 0; ; spare = 16 + 4L * dropped.size()) {
      Ranking ranking = new Ranking(searcher, count == 0 ? 0 : offset + count + spare);
      List<Hit> hits = ranking.sorted();
      int droppedBefore = dropped.size();
      List<SearchValue[]> rows = new ArrayList<>();
      for (long i = offset; i < hits.size() && rows.size() < count; i++) {
        Hit hit = hits.get((int) i);
        SearchValue[] row = row(searcher, hit, loads, false);
        if (row != null) {
          rows.add(row);
        } else {
          dropped.add(hit.segment.documents().label(hit.document));
        }
      }
      int lost = dropped.size() - droppedBefore;
      if (lost == 0
          || call.isPartial()
          || (query.nearest() == null && (rows.size() == count || hits.size() == ranking.total))) {
        return new ResultPage(ranking.total - lost, ranking.bestScore, call.isPartial(), rows);
      }
      budget.release(budget.bytes() - held);
    }
  }

  /** Collects the top N matches of a query, and counts all matches. */
  private final class Ranking {
    long total;
    double bestScore;

    /** The best matches so far, with the lowest-ranked at the head of the queue. */
    private final PriorityQueue<Hit> best =
        new PriorityQueue<>((a, b) -> compare(b.score, b.sortKey, b.sequence, a));

    Ranking(Searcher searcher, long count) {
      IndexField field =
          count > 0 && order.kind() == ResultOrder.Kind.PROPERTY
              ? shortlistField(order.property())
              : null;
      long many =
          field == null ? Long.MAX_VALUE : 4 * count + call.snapshot().count() / SHORTLIST_SHARE;
      long held = budget.bytes();
      add(searcher, searcher.matches(scope()), count, many);
      if (field != null && total == many) {
        best.clear();
        total = 0;
        budget.release(budget.bytes() - held);
        Shortlist list =
            new Shortlist(searcher, scope(), field, order.isDescending(), count, budget);
        add(searcher, list.best(), count, Long.MAX_VALUE);
        if (total < count) {
          add(searcher, list.rest(), count, Long.MAX_VALUE);
        } else {
          total += list.restCount();
        }
      }
    }

    private void add(Searcher searcher, Searcher.Matches matches, long count, long totalMax) {
      while (total < totalMax && matches.next() && call.hasTimeAfter(1)) {
        IndexSegment segment = matches.segment();
        int document = matches.document();
        double score = needsScores && count > 0 ? matches.score() : 0;
        SearchValue sortKey =
            count > 0 ? sortKey(searcher, segment, document) : SearchValue.None.MISSING;
        if (sortKey == null) {
          continue;
        }
        total++;
        bestScore = Math.max(bestScore, score);
        if (best.size() < count
            || (count > 0 && compare(score, sortKey, total, best.element()) < 0)) {
          budget.spend(10);
          budget.reserve(HIT_BYTES + sortKey.heapBytes());
          best.add(new Hit(segment, document, total, score, sortKey));
          if (best.size() > count) {
            budget.release(HIT_BYTES + best.remove().sortKey.heapBytes());
          }
        }
      }
    }

    private int compare(double score, SearchValue sortKey, long sequence, Hit other) {
      int byOrder = order.compare(score, sortKey, other.score, other.sortKey);
      return byOrder != 0
          ? byOrder
          : Long.compare(sequence, other.sequence) * (order.isDescending() ? -1 : 1);
    }

    List<Hit> sorted() {
      Hit[] hits = new Hit[best.size()];
      for (int i = hits.length - 1; i >= 0; i--) {
        budget.spend(10);
        hits[i] = best.remove();
      }
      return Arrays.asList(hits);
    }
  }

  /**
   * Returns a match's sort key, loading it from the document's key if necessary. Returns null if
   * the loaded document no longer matches.
   */
  private @Nullable SearchValue sortKey(Searcher searcher, IndexSegment segment, int document) {
    SearchValue key = indexedSortKey(searcher, segment, document);
    if (key != null) {
      return key;
    }
    long held = budget.bytes();
    SearchValue[] row =
        row(searcher, new Hit(segment, document, 0, 0, SearchValue.None.MISSING), List.of(), false);
    budget.release(budget.bytes() - held);
    return row == null ? null : row[SORT_KEY];
  }

  /** Returns a match's sort key from the index, or null if the index does not store it. */
  private @Nullable SearchValue indexedSortKey(
      Searcher searcher, IndexSegment segment, int document) {
    if (order.kind() != ResultOrder.Kind.PROPERTY) {
      return SearchValue.None.MISSING;
    }
    budget.spend(2);
    IndexField field = call.definition.field(order.property());
    if (field == null) {
      return searcher.distance(order.property(), segment.documents().label(document));
    } else if (field.type() == IndexField.Type.NUMERIC && hasColumn(field)) {
      double number = segment.number(field.column(), document);
      return Double.isNaN(number) ? SearchValue.None.MISSING : SearchValue.of(number);
    }
    SearchValue value = hasColumn(field) ? AttributeReader.valueOf(segment, field, document) : null;
    return field.isFolded() && value instanceof SearchValue.Text text
        ? SearchValue.of(TextTokenizer.fold(text.toString()))
        : value;
  }

  // ---- streaming all matches

  /**
   * Returns whether {@link #stream} can be used, which requires that no match's inclusion or score
   * depends on other matches.
   */
  boolean canStream() {
    return query.nearest() == null && !(needsScores && options.scorer() == Scorer.BM25STD_NORM);
  }

  /**
   * Streams the {@link #values} of all matches, unsorted. Each row is loaded on demand, and is no
   * longer charged to the budget once returned.
   *
   * @param sort the sort that the consumer applies first, if any; rows that it would drop may be
   *     skipped
   */
  RowSource stream(AggregatePlan.@Nullable LeadingSort sort) {
    return stream(searcher(call.snapshot()), sort, load -> false);
  }

  private RowSource stream(
      Searcher searcher, AggregatePlan.@Nullable LeadingSort sort, IntPredicate isDeferred) {
    IndexSnapshot snapshot = call.snapshot();
    IndexField field =
        sort != null && sort.count() < snapshot.count() / 2
            ? columnField(loads.get(sort.load()))
            : null;
    if (sort != null
        && field != null
        && shortlistField(field.name()) != null
        && !snapshot.omitsNumbers(field)) {
      Shortlist list =
          new Shortlist(
              searcher,
              scope(),
              field,
              sort.isDescending(),
              sort.count() + ShortlistRows.SPARE,
              budget);
      return new ShortlistRows(
          list, sort, matches -> new MatchRows(this, searcher, matches, isDeferred));
    }
    return new MatchRows(this, searcher, searcher.matches(scope()), isDeferred);
  }

  /**
   * Returns whether reading the documents' keys can be deferred, because the aggregation needs them
   * only for values that none of its steps uses.
   */
  boolean canDefer(AggregatePlan plan) {
    int[] fromKeys = IntStream.range(0, loads.size()).filter(i -> needsKey(loads.get(i))).toArray();
    return fromKeys.length > 0
        && Arrays.stream(fromKeys).allMatch(plan::isDeferrable)
        && query.yieldNames().isEmpty();
  }

  private boolean needsKey(Load load) {
    return load.kind() != Load.Kind.KEY
        && load.kind() != Load.Kind.YIELD
        && columnField(load) == null;
  }

  /**
   * Streams the matches, deferring key reads until the returned rows are known. {@link #canDefer}
   * must be true for the plan.
   */
  DeferringSource streamDeferred(AggregatePlan plan) {
    Searcher searcher = searcher(call.snapshot());
    RowSource rows = stream(searcher, plan.leadingSort(), plan::isDeferrable);
    return new DeferringSource() {
      @Override
      public SearchValue @Nullable [] next() {
        return rows.next();
      }

      @Override
      public long skipped() {
        return rows.skipped();
      }

      @Override
      public @Nullable RowBatches batches() {
        return rows.batches();
      }

      @Override
      public SearchValue @Nullable [] load(SearchValue reference) {
        long place = (long) reference.toNumber();
        IndexSegment segment =
            call.snapshot().segments().get((int) (place >> Integer.SIZE)).segment();
        return valuesOf(searcher, segment, (int) place);
      }
    };
  }

  /** The values of a match, without its score; null if its document no longer matches. */
  SearchValue @Nullable [] valuesOf(Searcher searcher, IndexSegment segment, int document) {
    long held = budget.bytes();
    SearchValue[] row =
        row(
            searcher,
            new Hit(segment, document, 0, 0, SearchValue.None.MISSING),
            loads,
            call.isResumed());
    budget.release(budget.bytes() - held);
    return row == null ? null : values(row);
  }

  /** Extracts the values that an aggregation requested from a {@link ResultPage} row. */
  SearchValue[] values(SearchValue[] row) {
    SearchValue[] values = Arrays.copyOfRange(row, VALUES, row.length);
    if (scoreLoad >= 0) {
      values[scoreLoad] = row[SCORE];
    }
    return values;
  }

  /**
   * Wraps an aggregation's values in a {@link ResultPage} row without a key. This is the inverse of
   * {@link #values}.
   */
  SearchValue[] pageRow(SearchValue[] values) {
    SearchValue[] row = new SearchValue[VALUES + values.length];
    Arrays.fill(row, SearchValue.None.MISSING);
    System.arraycopy(values, 0, row, VALUES, values.length);
    if (scoreLoad >= 0) {
      row[SCORE] = values[scoreLoad];
    }
    return row;
  }

  // ---- rows

  /**
   * Builds the result row for a match, reading the document's key if necessary. Returns null if the
   * document no longer matches.
   */
  private SearchValue @Nullable [] row(
      Searcher searcher, Hit hit, List<Load> wanted, boolean checksKey) {
    @Nullable SearchValue[] row = fromIndex(searcher, hit.segment, hit.document, hit.score, wanted);
    boolean[] matches = {true};
    if (checksKey || Arrays.asList(row).contains(null)) {
      budget.spend(KEY_UNITS);
      byte[] key = requireNonNull(row[KEY]).toBytes();
      call.underLock(
          hit.segment.documents().slot(hit.document),
          shard -> {
            call.requireIsolation(key);
            if (hit.segment.number(DocumentAnalysis.EXPIRY_COLUMN, hit.document)
                <= (double) call.now()) {
              call.live.update(key, shard, call.now());
            }
            call.live.read(
                key,
                shard,
                call.now(),
                content -> matches[0] = content != null && complete(row, hit, wanted, content));
            call.requireOpen();
          });
    }
    if (!matches[0]) {
      return null;
    }
    SearchValue[] whole = new SearchValue[row.length];
    Arrays.setAll(whole, i -> requireNonNull(row[i]));
    return whole;
  }

  /**
   * Builds a result row from the index alone, leaving null for values that must be read from the
   * document's key.
   */
  private @Nullable SearchValue[] fromIndex(
      Searcher searcher, IndexSegment segment, int document, double score, List<Load> wanted) {
    DocumentTable documents = segment.documents();
    budget.reserve(4L * HIT_BYTES + documents.keys().length(document) + 32L * wanted.size());
    @Nullable SearchValue[] row = new SearchValue[VALUES + wanted.size()];
    row[KEY] = new SearchValue.Text(documents.keys().copy(document));
    row[SCORE] = SearchValue.of(score);
    VectorQuery nearest = query.nearest();
    row[DISTANCE] =
        nearest != null
            ? searcher.distance(nearest.name(), documents.label(document))
            : SearchValue.None.MISSING;
    row[SORT_KEY] = indexedSortKey(searcher, segment, document);
    for (int i = 0; i < wanted.size(); i++) {
      SearchValue value = indexedValue(searcher, segment, document, wanted.get(i));
      row[VALUES + i] = value;
      budget.reserve(value == null ? 0 : value.heapBytes());
    }
    return row;
  }

  /**
   * Returns a requested value from the index, or null if it must be read from the document's key.
   */
  @Nullable SearchValue indexedValue(
      Searcher searcher, IndexSegment segment, int document, Load load) {
    return switch (load.kind()) {
      case KEY -> new SearchValue.Text(segment.documents().keys().copy(document));
      case YIELD -> searcher.distance(load.name(), segment.documents().label(document));
      case FIELD -> {
        IndexField field = columnField(load);
        yield field != null ? AttributeReader.valueOf(segment, field, document) : null;
      }
      case ALL, TERMS -> null;
    };
  }

  /**
   * Returns the attribute whose index column can supply a requested value exactly as replies show
   * it, or null if there is none.
   */
  @Nullable IndexField columnField(Load load) {
    IndexField field = load.kind() == Load.Kind.FIELD ? call.definition.field(load.name()) : null;
    if (field == null || !hasColumn(field) || showsAllMatches()) {
      return null;
    }
    // Only aggregations (which retrieve matches unordered) can use a numeric column. FT.SEARCH
    // needs the number's original text.
    return field.type() != IndexField.Type.NUMERIC || order.kind() == ResultOrder.Kind.ANY
        ? field
        : null;
  }

  private boolean hasColumn(IndexField field) {
    boolean isSortable = field.has(IndexField.Flag.SORTABLE);
    return switch (field.type()) {
      case TAG, NUMERIC -> isSortable || call.isScanned(field);
      case TEXT, GEO, VECTOR -> isSortable;
      case GEOSHAPE -> false; // its column has the geometry, not the text
    };
  }

  private boolean showsAllMatches() {
    return options.dialect() >= 3 && call.definition.options().isJson();
  }

  /**
   * Fills in the remaining values of a row while its key is locked. Returns false if the document
   * no longer matches.
   */
  private boolean complete(
      @Nullable SearchValue[] row, Hit hit, List<Load> wanted, DocumentContent content) {
    SearchIndex index = call.live.index();
    if (!index.isCurrent(hit.segment, hit.document)) {
      budget.spend(40L * KEY_UNITS);
      IndexSnapshot alone = index.snapshotOf(requireNonNull(row[KEY]).toBytes(), content);
      if (alone.count() == 0 || index.isClosed()) {
        return false;
      }
      Searcher searcher = searcher(alone);
      Searcher.Matches again = searcher.matches(Searcher.Scope.ALL);
      if (!again.next()) {
        return false;
      }
      System.arraycopy(
          fromIndex(searcher, again.segment(), again.document(), hit.score, wanted),
          0,
          row,
          0,
          row.length);
    }
    if (row[SORT_KEY] == null) {
      row[SORT_KEY] = loadSortKey(content);
    }
    for (int i = 0; i < wanted.size(); i++) {
      if (row[VALUES + i] == null) {
        row[VALUES + i] = load(wanted.get(i), content);
      }
    }
    return true;
  }

  private SearchValue loadSortKey(DocumentContent content) {
    IndexField field = requireNonNull(call.definition.field(order.property()));
    SearchValue value = content.load(field.path(), false, budget::reserve);
    return field.type() == IndexField.Type.NUMERIC && value.isNumeric()
        ? SearchValue.of(value.toNumber())
        : value;
  }

  private SearchValue load(Load load, DocumentContent content) {
    budget.spend(KEY_UNITS / 5);
    return switch (load.kind()) {
      case FIELD ->
          content.load(call.definition.pathOf(load.name()), showsAllMatches(), budget::reserve);
      case ALL -> new SearchValue.Items(content.loadAll(showsAllMatches(), budget::reserve));
      case TERMS -> matchedTerms(content);
      case KEY, YIELD -> throw new IllegalStateException("the index has " + load);
    };
  }

  /** Returns a predicate that tests whether the query searches for a given word. */
  SearchQuery.WordTest queryWords() {
    if (queryWords == null) {
      queryWords = query.words(call.definition, options, budget);
    }
    return queryWords;
  }

  private SearchValue matchedTerms(DocumentContent content) {
    Set<SearchValue> found = new LinkedHashSet<>();
    for (IndexField field : call.definition.fields()) {
      if (field.type() == IndexField.Type.TEXT) {
        String text = Bytes.string(content.load(field.path(), true, budget::reserve).toBytes());
        for (TextTokenizer words = new TextTokenizer(text); words.next(); ) {
          if (queryWords().matches(words.word(), field.has(IndexField.Flag.PHONETIC))) {
            found.add(SearchValue.of(words.word()));
          }
        }
      }
    }
    return new SearchValue.Items(List.copyOf(found));
  }
}
