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
import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.module.search.aggregate.DeferringSource;
import io.hydrion.module.search.aggregate.RowBatches;
import io.hydrion.module.search.aggregate.RowSource;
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
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Finds the matches of a query, puts them in order, and loads what is wanted of each. */
final class Retrieval {
  /*
   * Matches come from a snapshot, but their contents from the keys, later. A key that has changed in
   * between is matched again, alone and under its lock. If it no longer matches, it is dropped, and
   * the next match takes its place.
   */

  /** What a match takes while it is among the best, in bytes. */
  private static final int HIT_BYTES = 64;

  /** The units of work for finding and locking a key. */
  private static final int KEY_UNITS = 50;

  /** A {@link Shortlist} pays once more than one in so many documents has matched. */
  private static final int SHORTLIST_SHARE = 1024;

  final QueryCall call;
  private final Budget budget;
  private final SearchQuery query;
  private final QueryOptions options;
  private final ResultOrder order;
  final List<Load> loads;

  /** The index of the score among the loads, or -1. */
  final int scoreLoad;

  private final boolean needsScores;
  private final LongOpenHashSet dropped = new LongOpenHashSet(0);
  private @Nullable Predicate<String> queryWords;

  /**
   * A match in a snapshot.
   *
   * @param sequence how many matches were written before it
   */
  private record Hit(
      IndexSegment segment, int document, long sequence, double score, Datum sortKey) {}

  /** Prepares a query; a {@link Load.Kind#YIELD} that it does not have is loaded as missing. */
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
    call.use(query.lastField(call.definition));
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

  /** The attribute with a name, if a {@link Shortlist} by it can replace all matches; else null. */
  private @Nullable IndexField shortlistField(String name) {
    boolean needsAll = needsScores || query.nearest() != null || call.hasSharedSlots();
    IndexField field = !needsAll ? call.definition.field(name) : null;
    return field != null && field.type() == IndexField.Type.NUMERIC ? field : null;
  }

  private boolean includes(DocumentTable documents, int document) {
    return call.includes(documents, document)
        && (dropped.isEmpty() || !dropped.contains(documents.label(document)));
  }

  // ---- pages

  /**
   * What this node adds to a page. As a part, it gives all its matches up to the page's end, or all
   * its k nearest; else just the page.
   */
  ResultPage part(long offset, long count) {
    if (!call.isPart()) {
      return page(offset, count);
    }
    VectorQuery nearest = query.nearest();
    return page(0, nearest != null ? nearest.k() : offset + count);
  }

  /**
   * Makes a page of the results of {@link #part}.
   *
   * @param index which of each part's pages
   * @param offset how many of their rows to skip
   */
  ResultPage merge(List<List<Datum[]>> parts, int index, long offset, long count) {
    ResultPage all =
        ResultPage.concat(parts.stream().map(part -> ResultPage.of(part, index)).toList());
    if (all.isPartial()) {
      call.acceptPartialResult();
    }
    List<Datum[]> rows = all.rows();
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
      rows.forEach(row -> row[SCORE] = Datum.of(row[SCORE].toNumber() / all.bestScore()));
    }
    return new ResultPage(total, all.bestScore(), List.of(), all.isPartial(), rows);
  }

  private ResultPage page(long offset, long count) {
    Searcher searcher = searcher(call.snapshot());
    long held = budget.bytes();
    for (long spare = 0; ; spare = 16 + 4L * dropped.size()) {
      Ranking ranking = new Ranking(searcher, count == 0 ? 0 : offset + count + spare);
      List<Hit> hits = ranking.sorted();
      int droppedBefore = dropped.size();
      List<Datum[]> rows = new ArrayList<>();
      for (long i = offset; i < hits.size() && rows.size() < count; i++) {
        Hit hit = hits.get((int) i);
        Datum[] row = row(searcher, hit, loads, false);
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
        return new ResultPage(
            ranking.total - lost, ranking.bestScore, ranking.sharedKeys, call.isPartial(), rows);
      }
      budget.release(budget.bytes() - held);
    }
  }

  /** The first so many of all matches. */
  private final class Ranking {
    final List<Datum> sharedKeys = new ArrayList<>();
    long total;
    double bestScore;

    /** The last one on top. */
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
        Datum sortKey = count > 0 ? sortKey(searcher, segment, document) : Datum.None.MISSING;
        if (sortKey == null) {
          continue;
        } else if (call.isShared(segment.documents(), document)) {
          sharedKeys.add(new Datum.Text(segment.documents().keys().copy(document)));
          budget.reserve(sharedKeys.getLast().heapBytes());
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

    private int compare(double score, Datum sortKey, long sequence, Hit other) {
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

  /** Null if it has to be loaded, and the document no longer matches. */
  private @Nullable Datum sortKey(Searcher searcher, IndexSegment segment, int document) {
    Datum key = indexedSortKey(searcher, segment, document);
    if (key != null) {
      return key;
    }
    long held = budget.bytes();
    Datum[] row =
        row(searcher, new Hit(segment, document, 0, 0, Datum.None.MISSING), List.of(), false);
    budget.release(budget.bytes() - held);
    return row == null ? null : row[SORT_KEY];
  }

  /** Null if the index does not have it. */
  private @Nullable Datum indexedSortKey(Searcher searcher, IndexSegment segment, int document) {
    if (order.kind() != ResultOrder.Kind.PROPERTY) {
      return Datum.None.MISSING;
    }
    budget.spend(2);
    IndexField field = call.definition.field(order.property());
    if (field == null) {
      return searcher.distance(order.property(), segment.documents().label(document));
    } else if (field.type() == IndexField.Type.NUMERIC) {
      double number = segment.number(field.column(), document);
      return Double.isNaN(number) ? Datum.None.MISSING : Datum.of(number);
    }
    Datum value = hasColumn(field) ? AttributeReader.valueOf(segment, field, document) : null;
    return field.isFolded() && value instanceof Datum.Text text
        ? Datum.of(TextTokenizer.fold(text.toString()))
        : value;
  }

  // ---- all matches

  /** Whether {@link #stream} will do, because no match depends on others. */
  boolean canStream() {
    return query.nearest() == null
        && !call.hasSharedSlots()
        && !(needsScores && options.scorer() == Scorer.BM25STD_NORM);
  }

  /**
   * The {@link #values} of all matches, in no order. Each is loaded when it is asked for, and no
   * longer counted afterwards.
   *
   * @param sort what will be done with the rows first; those that it would drop may be skipped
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
    if (field != null && shortlistField(field.name()) != null && !snapshot.omitsNumbers(field)) {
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

  /** Whether a plan needs the keys, but only for values that none of its steps reads. */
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

  /** Streams the matches for a plan that {@link #canDefer} accepts. */
  DeferringSource streamDeferred(AggregatePlan plan) {
    Searcher searcher = searcher(call.snapshot());
    RowSource rows = stream(searcher, plan.leadingSort(), plan::isDeferrable);
    return new DeferringSource() {
      @Override
      public Datum @Nullable [] next() {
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
      public Datum @Nullable [] load(Datum reference) {
        long place = (long) reference.toNumber();
        IndexSegment segment =
            call.snapshot().segments().get((int) (place >> Integer.SIZE)).segment();
        return valuesOf(searcher, segment, (int) place);
      }
    };
  }

  /** The values of a match, without its score; null if its document no longer matches. */
  Datum @Nullable [] valuesOf(Searcher searcher, IndexSegment segment, int document) {
    long held = budget.bytes();
    Datum[] row =
        row(
            searcher,
            new Hit(segment, document, 0, 0, Datum.None.MISSING),
            loads,
            call.isResumed());
    budget.release(budget.bytes() - held);
    return row == null ? null : values(row);
  }

  /** What an aggregation has asked for, out of a row of a page. */
  Datum[] values(Datum[] row) {
    Datum[] values = Arrays.copyOfRange(row, VALUES, row.length);
    if (scoreLoad >= 0) {
      values[scoreLoad] = row[SCORE];
    }
    return values;
  }

  /** The inverse of {@link #values}. The row has no key. */
  Datum[] pageRow(Datum[] values) {
    Datum[] row = new Datum[VALUES + values.length];
    Arrays.fill(row, Datum.None.MISSING);
    System.arraycopy(values, 0, row, VALUES, values.length);
    if (scoreLoad >= 0) {
      row[SCORE] = values[scoreLoad];
    }
    return row;
  }

  // ---- rows

  /** Null if the document no longer matches. */
  private Datum @Nullable [] row(Searcher searcher, Hit hit, List<Load> wanted, boolean checksKey) {
    @Nullable Datum[] row = fromIndex(searcher, hit.segment, hit.document, hit.score, wanted);
    boolean[] matches = {true};
    if (checksKey || Arrays.asList(row).contains(null)) {
      budget.spend(KEY_UNITS);
      byte[] key = requireNonNull(row[KEY]).toBytes();
      call.underLock(
          hit.segment.documents().slot(hit.document),
          shard -> {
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
    Datum[] whole = new Datum[row.length];
    Arrays.setAll(whole, i -> requireNonNull(row[i]));
    return whole;
  }

  /** A row with nulls for what only the key has. */
  private @Nullable Datum[] fromIndex(
      Searcher searcher, IndexSegment segment, int document, double score, List<Load> wanted) {
    DocumentTable documents = segment.documents();
    budget.reserve(4L * HIT_BYTES + documents.keys().length(document) + 32L * wanted.size());
    @Nullable Datum[] row = new Datum[VALUES + wanted.size()];
    row[KEY] = new Datum.Text(documents.keys().copy(document));
    row[SCORE] = Datum.of(score);
    VectorQuery nearest = query.nearest();
    row[DISTANCE] =
        nearest != null
            ? searcher.distance(nearest.name(), documents.label(document))
            : Datum.None.MISSING;
    row[SORT_KEY] = indexedSortKey(searcher, segment, document);
    for (int i = 0; i < wanted.size(); i++) {
      Datum value = indexedValue(searcher, segment, document, wanted.get(i));
      row[VALUES + i] = value;
      budget.reserve(value == null ? 0 : value.heapBytes());
    }
    return row;
  }

  /** Null if only the key has it. */
  @Nullable Datum indexedValue(Searcher searcher, IndexSegment segment, int document, Load load) {
    return switch (load.kind()) {
      case KEY -> new Datum.Text(segment.documents().keys().copy(document));
      case YIELD -> searcher.distance(load.name(), segment.documents().label(document));
      case FIELD -> {
        IndexField field = columnField(load);
        yield field != null ? AttributeReader.valueOf(segment, field, document) : null;
      }
      case ALL, TERMS -> null;
    };
  }

  /** The attribute whose column has what a reply shows of a load; null if there is none. */
  @Nullable IndexField columnField(Load load) {
    IndexField field = load.kind() == Load.Kind.FIELD ? call.definition.field(load.name()) : null;
    if (field == null || !hasColumn(field) || showsAllMatches()) {
      return null;
    }
    // Aggregations, whose matches have no order, compute with numbers; searches show their texts.
    return field.type() != IndexField.Type.NUMERIC || order.kind() == ResultOrder.Kind.ANY
        ? field
        : null;
  }

  private boolean hasColumn(IndexField field) {
    return field.has(IndexField.Flag.SORTABLE)
        || switch (field.type()) {
          case TAG -> call.isScanned(field);
          case NUMERIC -> call.isScanned(field) || !call.definition.options().isJson();
          case TEXT, GEO, VECTOR -> false;
        };
  }

  private boolean showsAllMatches() {
    return options.dialect() >= 3 && call.definition.options().isJson();
  }

  /** Fills a row in, under its key's lock; false if the document no longer matches. */
  private boolean complete(
      @Nullable Datum[] row, Hit hit, List<Load> wanted, DocumentContent content) {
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
      row[SORT_KEY] =
          content.load(call.definition.pathOf(order.property()), false, budget::reserve);
    }
    for (int i = 0; i < wanted.size(); i++) {
      if (row[VALUES + i] == null) {
        row[VALUES + i] = load(wanted.get(i), content);
      }
    }
    return true;
  }

  private Datum load(Load load, DocumentContent content) {
    budget.spend(KEY_UNITS / 5);
    return switch (load.kind()) {
      case FIELD ->
          content.load(call.definition.pathOf(load.name()), showsAllMatches(), budget::reserve);
      case ALL -> new Datum.Items(content.loadAll(showsAllMatches(), budget::reserve));
      case TERMS -> matchedTerms(content);
      case KEY, YIELD -> throw new IllegalStateException("the index has " + load);
    };
  }

  /** Tells whether the query looks for a word. */
  Predicate<String> queryWords() {
    if (queryWords == null) {
      queryWords = query.words(call.definition, options, budget);
    }
    return queryWords;
  }

  private Datum matchedTerms(DocumentContent content) {
    Set<Datum> found = new LinkedHashSet<>();
    for (IndexField field : call.definition.fields()) {
      if (field.type() == IndexField.Type.TEXT) {
        String text = Bytes.string(content.load(field.path(), true, budget::reserve).toBytes());
        for (TextTokenizer words = new TextTokenizer(text); words.next(); ) {
          if (queryWords().test(words.word())) {
            found.add(Datum.of(words.word()));
          }
        }
      }
    }
    return new Datum.Items(List.copyOf(found));
  }
}
