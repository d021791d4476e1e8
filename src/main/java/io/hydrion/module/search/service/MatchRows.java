package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.module.search.aggregate.RowBatches;
import io.hydrion.module.search.aggregate.RowSource;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.index.AttributeReader;
import io.hydrion.module.search.query.Searcher;
import io.hydrion.module.search.schema.IndexField;
import java.util.Arrays;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Produces an aggregation's input rows from query matches. It reads a document's key only if the
 * index columns lack some of the required values.
 */
final class MatchRows implements RowSource {
  /** The bytes of strings that one row may hold without a memory reservation. */
  private static final int UNRESERVED_BYTES_MAX = 16 * 1024;

  /** The maximum total size in bytes of the decoded strings cached by all attribute readers. */
  private static final int SHARED_BYTES_MAX = 2 << 20;

  private final Retrieval retrieval;
  private final QueryCall call;
  private final Searcher searcher;
  private final Searcher.Matches matches;

  /** The positions of the row values that are loaded immediately. */
  private final int[] immediate;

  /**
   * The positions of the row values whose loading is deferred. The row holds a document reference
   * in their place.
   */
  private final int[] deferred;

  /**
   * The column reader for each row value that is loaded immediately from an index column; null for
   * other values.
   */
  private final @Nullable AttributeReader[] readers;

  private int openSegment = -1;

  MatchRows(
      Retrieval retrieval, Searcher searcher, Searcher.Matches matches, IntPredicate isDeferred) {
    this.retrieval = retrieval;
    this.searcher = searcher;
    this.matches = matches;
    call = retrieval.call;
    readers = new AttributeReader[retrieval.loads.size()];
    immediate = IntStream.range(0, readers.length).filter(isDeferred.negate()).toArray();
    deferred = IntStream.range(0, readers.length).filter(isDeferred).toArray();
    for (int i : immediate) {
      IndexField field = retrieval.columnField(retrieval.loads.get(i));
      if (field != null) {
        readers[i] = new AttributeReader(field, call.budget, SHARED_BYTES_MAX / immediate.length);
      }
    }
  }

  @Override
  public SearchValue @Nullable [] next() {
    while (advance()) {
      SearchValue[] row = read(matches.document());
      if (row != null) {
        return row;
      }
    }
    return null;
  }

  /** Moves to the next match; false at the end. */
  boolean advance() {
    return matches.next() && call.hasTimeAfter(1);
  }

  /**
   * Returns the row for the current match, or for a match in the current batch. Returns null if the
   * document no longer matches the query.
   */
  SearchValue @Nullable [] read(int document) {
    SearchValue[] values = call.isResumed() ? null : fromColumns(document);
    if (values == null) {
      values = retrieval.valuesOf(searcher, matches.segment(), document);
    }
    if (values == null) {
      return null;
    }
    if (retrieval.scoreLoad >= 0) {
      values[retrieval.scoreLoad] = SearchValue.of(matches.score());
    }
    for (int i : deferred) {
      values[i] =
          SearchValue.of((double) ((long) matches.segmentIndex() << Integer.SIZE | document));
    }
    return values;
  }

  private SearchValue @Nullable [] fromColumns(int document) {
    openReaders();
    SearchValue[] values = new SearchValue[readers.length];
    int bytes = 0;
    for (int i : immediate) {
      AttributeReader reader = readers[i];
      SearchValue value =
          reader != null
              ? reader.read(document)
              : retrieval.indexedValue(
                  searcher, matches.segment(), document, retrieval.loads.get(i));
      bytes += value instanceof SearchValue.Text text ? text.bytes().length : 0;
      if (value == null || bytes > UNRESERVED_BYTES_MAX) {
        return null;
      }
      values[i] = value;
    }
    call.budget.spend(readers.length + bytes / 64L);
    return values;
  }

  private void openReaders() {
    if (openSegment != matches.segmentIndex()) {
      openSegment = matches.segmentIndex();
      for (AttributeReader reader : readers) {
        if (reader != null) {
          reader.open(matches.segment());
        }
      }
    }
  }

  @Override
  public @Nullable RowBatches batches() {
    return Arrays.stream(immediate).allMatch(i -> readers[i] != null) ? new Batches() : null;
  }

  private final class Batches implements RowBatches {
    private final int[] documents = new int[SIZE_MAX];
    private final boolean[] lacksCell = new boolean[SIZE_MAX];
    private final long[][] cells;
    private int size;

    Batches() {
      call.budget.reserve((1L + readers.length) * Long.BYTES * SIZE_MAX);
      cells = new long[readers.length][SIZE_MAX];
    }

    @Override
    public int next() {
      size = call.hasTimeAfter(size) ? matches.next(documents) : 0;
      if (size > 0) {
        openReaders();
        call.budget.spend((long) size * immediate.length);
        Arrays.fill(lacksCell, false);
        for (int i : immediate) {
          reader(i).readCells(documents, size, cells[i], lacksCell);
        }
      }
      return size;
    }

    private AttributeReader reader(int column) {
      return requireNonNull(readers[column]);
    }

    @Override
    public long[] cells(int column) {
      return cells[column];
    }

    @Override
    public boolean isNumeric(int column) {
      return reader(column).isNumeric();
    }

    @Override
    public boolean hasCells(int row) {
      return !lacksCell[row];
    }

    @Override
    public SearchValue decode(int column, long cell) {
      return reader(column).decode(cell);
    }

    @Override
    public SearchValue @Nullable [] row(int row) {
      if (lacksCell[row]) {
        return read(documents[row]);
      }
      SearchValue[] values = new SearchValue[readers.length];
      Arrays.setAll(
          values, i -> readers[i] == null ? SearchValue.None.MISSING : decode(i, cells[i][row]));
      return values;
    }
  }
}
