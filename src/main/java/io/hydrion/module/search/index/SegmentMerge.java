package io.hydrion.module.search.index;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The merge of adjacent segments into one without their deleted documents. {@link #choose} and
 * {@link #catchUp} need the index's monitor; {@link #run} needs none.
 */
final class SegmentMerge {
  /** The thresholds that decide when index segments are merged. */
  enum Policy {
    BUSY(4, 5),

    /**
     * The merge policy for an index without writes, where extra work to get fewer and more compact
     * segments is worthwhile.
     */
    IDLE(1.5, 32);

    /**
     * The minimum ratio of a merged segment's size to that of its largest input. It limits how
     * often each document is rewritten.
     */
    private final double growth;

    /** A segment is rewritten once deleted documents make up {@code 1/waste} of its size. */
    private final int waste;

    Policy(double growth, int waste) {
      this.growth = growth;
      this.waste = waste;
    }

    boolean isWasteful(IndexSegment segment) {
      return (segment.size().total() - segment.liveBytes()) * waste >= segment.size().total();
    }
  }

  private static final int SOURCES_MAX = 32;
  private static final int DOCUMENTS_MAX = 1 << 18;

  /** The size up to which segments grow, in bytes. */
  private static final long BYTES_MAX = 64 << 20;

  private final List<SegmentView> sources;
  private final long bytes;

  /**
   * For each input segment, maps its document numbers to those in the merged segment, or to -1 for
   * deleted documents.
   */
  private final int[][] newNumbers;

  private SegmentMerge(List<IndexSegment> segments) {
    sources = segments.stream().map(IndexSegment::view).toList();
    bytes = segments.stream().mapToLong(IndexSegment::liveBytes).sum();
    newNumbers = new int[segments.size()][];
  }

  /**
   * Selects the next merge that is due, preferring the newest segments. Returns null if no merge is
   * due.
   */
  static @Nullable SegmentMerge choose(List<IndexSegment> segments, long bytesMax, Policy policy) {
    for (int last = segments.size() - 1; last >= 0; last--) {
      int first = -1;
      long bytes = 0;
      long largest = 0;
      int documents = 0;
      for (int i = last; i >= 0 && last - i < SOURCES_MAX && !segments.get(i).isMerging; i--) {
        IndexSegment segment = segments.get(i);
        bytes += segment.liveBytes();
        largest = Math.max(largest, segment.liveBytes());
        documents += segment.liveCount();
        if (bytes > bytesMax || (i < last && (bytes > BYTES_MAX || documents > DOCUMENTS_MAX))) {
          break;
        } else if (i == last
            ? policy.isWasteful(segment)
            : (double) bytes >= policy.growth * (double) largest) {
          first = i;
        }
      }
      if (first >= 0) {
        return new SegmentMerge(segments.subList(first, last + 1));
      }
    }
    return null;
  }

  List<IndexSegment> sources() {
    return sources.stream().map(SegmentView::segment).toList();
  }

  /** Returns the estimated size of the merged segment in bytes. */
  long bytes() {
    return bytes;
  }

  IndexSegment run() {
    DocumentTable table = documents();
    ByteColumn.Builder terms = new ByteColumn.Builder();
    Postings.Writer lists = new Postings.Writer();
    mergeTerms(terms, lists);
    int columns = sources().stream().mapToInt(IndexSegment::columns).max().orElseThrow();
    @Nullable NumberColumn[] numbers = new NumberColumn[columns];
    @Nullable DictionaryColumn[] sortKeys = new DictionaryColumn[columns];
    for (int column = 0; column < columns; column++) {
      NumberColumn.Builder builder = new NumberColumn.Builder();
      for (int i = 0; i < sources.size(); i++) {
        NumberColumn from = source(i).numbers(column);
        if (from != null) {
          builder.addAll(from, newNumbers[i]);
        }
      }
      numbers[column] = builder.build(table.size());
      sortKeys[column] = sortKeys(column, table.size());
    }
    return new IndexSegment(table, terms.build(), lists, numbers, sortKeys);
  }

  private IndexSegment source(int i) {
    return sources.get(i).segment();
  }

  private DocumentTable documents() {
    ByteColumn.Builder keys = new ByteColumn.Builder();
    for (int i = 0; i < sources.size(); i++) {
      newNumbers[i] = new int[sources.get(i).size()];
      for (int document = 0; document < newNumbers[i].length; document++) {
        boolean isLive = sources.get(i).isLive(document);
        newNumbers[i][document] = isLive ? keys.size() : -1;
        if (isLive) {
          keys.add(source(i).documents().keys(), document);
        }
      }
    }
    DocumentTable table = new DocumentTable(keys.build());
    forEachKept((from, document, number) -> table.copy(number, from.documents(), document));
    return table;
  }

  private interface Kept {
    void accept(IndexSegment from, int document, int newNumber);
  }

  private void forEachKept(Kept action) {
    for (int i = 0; i < sources.size(); i++) {
      for (int document = 0; document < newNumbers[i].length; document++) {
        if (newNumbers[i][document] >= 0) {
          action.accept(source(i), document, newNumbers[i][document]);
        }
      }
    }
  }

  private void mergeTerms(ByteColumn.Builder terms, Postings.Writer lists) {
    TermDictionary[] dictionaries =
        sources().stream().map(IndexSegment::dictionary).toArray(TermDictionary[]::new);
    int[] next = new int[dictionaries.length];
    while (true) {
      int least = -1;
      long withLeast = 0; // bit mask of the input segments that have the smallest term
      for (int i = 0; i < next.length; i++) {
        if (next[i] < dictionaries[i].size()) {
          int order =
              least < 0 ? -1 : dictionaries[i].compare(next[i], dictionaries[least], next[least]);
          least = order < 0 ? i : least;
          withLeast = order > 0 ? withLeast : (order < 0 ? 0 : withLeast) | 1L << i;
        }
      }
      if (least < 0) {
        return;
      }
      for (; withLeast != 0; withLeast &= withLeast - 1) {
        int i = Long.numberOfTrailingZeros(withLeast);
        Postings from = source(i).postings(next[i]++);
        for (int document = -1; (document = from.advance(document + 1)) != Postings.END; ) {
          if (newNumbers[i][document] >= 0) {
            lists.copyPosting(newNumbers[i][document], from);
          }
        }
      }
      if (lists.endList()) {
        terms.add(dictionaries[least].terms(), next[least] - 1);
      }
    }
  }

  private @Nullable DictionaryColumn sortKeys(int column, int documentCount) {
    DictionaryColumn.Builder builder = new DictionaryColumn.Builder();
    for (int i = 0; i < sources.size(); i++) {
      DictionaryColumn from = source(i).sortKeys(column);
      if (from != null) {
        builder.addAll(from, newNumbers[i]);
      }
    }
    return builder.build(documentCount);
  }

  /**
   * Applies to the merged segment the deletions that the input segments received during {@link
   * #run}.
   */
  void catchUp(IndexSegment result) {
    if (sources.stream()
        .anyMatch(view -> view.size() - view.deletions() > view.segment().liveCount())) {
      forEachKept(
          (from, document, number) -> {
            if (from.isDeleted(document)) {
              result.delete(number);
            }
          });
    }
  }
}
