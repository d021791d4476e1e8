package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import org.jspecify.annotations.Nullable;

/**
 * A subset of a search index's documents, with their terms and columns. It is immutable except for
 * the deletion marks, which the index's monitor guards. Queries see the deletions through a {@link
 * SegmentView}.
 */
public final class IndexSegment {
  private final DocumentTable documents;
  private final TermDictionary dictionary;
  private final ByteColumn postings;
  private final long postingCount;
  private final @Nullable NumberColumn[] numbers;
  private final @Nullable DictionaryColumn[] sortKeys;

  private final IndexSize size;
  private final long weight;

  /** For each document, the sequence number of its deletion, starting at 1, or 0 if it is live. */
  private final int[] deletionSequence;

  private int deletions;
  private long liveWeight;
  private double liveLength;

  /** A position in the sorted column of expiry times. All documents before it have been deleted. */
  private int expiryRank;

  /** Whether this segment is an input of a running merge. */
  boolean isMerging;

  private volatile boolean isRetired;

  IndexSegment(
      DocumentTable documents,
      ByteColumn terms,
      Postings.Writer lists,
      @Nullable NumberColumn[] numbers,
      @Nullable DictionaryColumn[] sortKeys) {
    this.documents = documents;
    dictionary = new TermDictionary(terms);
    this.numbers = numbers;
    this.sortKeys = sortKeys;
    postings = lists.build();
    postingCount = lists.postings();
    deletionSequence = new int[documents.size()];
    for (int document = 0; document < documents.size(); document++) {
      liveWeight += documents.weight(document);
      liveLength += documents.length(document);
    }
    weight = liveWeight;
    long columnBytes = 8L * numbers.length;
    for (int i = 0; i < numbers.length; i++) {
      columnBytes += numbers[i] != null ? numbers[i].bytes() : 0;
      columnBytes += sortKeys[i] != null ? sortKeys[i].bytes() : 0;
    }
    long ownBytes = 10L * ByteColumn.HEADER_BYTES + (long) Integer.BYTES * deletionSequence.length;
    size =
        new IndexSize(
            dictionary.bytes() + postings.bytes(),
            documents.rowBytes() + ownBytes,
            documents.keyBytes(),
            columnBytes,
            0);
  }

  public DocumentTable documents() {
    return documents;
  }

  public TermDictionary dictionary() {
    return dictionary;
  }

  /** Returns the posting list of the term at the given dictionary index. */
  public Postings postings(int term) {
    return new Postings(postings, term);
  }

  public long postingCount() {
    return postingCount;
  }

  /** Returns a numeric column, or null if no document has a value in it. */
  public @Nullable NumberColumn numbers(int column) {
    return column < numbers.length ? numbers[column] : null;
  }

  /** A document's first number in a column; NaN if it has none. */
  public double number(int column, int document) {
    NumberColumn values = numbers(column);
    return values != null ? values.first(document) : Double.NaN;
  }

  /** A copy of a document's sort key or payload; null if it has none. */
  public byte @Nullable [] sortKey(int column, int document) {
    DictionaryColumn keys = sortKeys(column);
    return keys != null && keys.code(document) >= 0
        ? keys.values().copy(keys.code(document))
        : null;
  }

  /**
   * Returns a column of sort keys, or null if no document has a sort key or an omitted-value marker
   * in it.
   */
  public @Nullable DictionaryColumn sortKeys(int column) {
    return column < sortKeys.length ? sortKeys[column] : null;
  }

  int columns() {
    return numbers.length;
  }

  public IndexSize size() {
    return size;
  }

  /**
   * Returns whether this segment has been removed from its index, for example by a merge. A retired
   * segment receives no further deletions.
   */
  public boolean isRetired() {
    return isRetired;
  }

  void retire() {
    isRetired = true;
  }

  // ---- deletions

  void delete(int document) {
    deletionSequence[document] = ++deletions;
    liveWeight -= documents.weight(document);
    liveLength -= documents.length(document);
  }

  /**
   * Returns whether a document was among this segment's first {@code amongFirst} deletions. Safe to
   * call from any thread.
   */
  boolean isDeleted(int document, int amongFirst) {
    int as = deletionSequence[document];
    return as != 0 && as <= amongFirst;
  }

  boolean isDeleted(int document) {
    return deletionSequence[document] != 0;
  }

  int liveCount() {
    return documents.size() - deletions;
  }

  /** Estimates the bytes used by this segment's live documents, which a merge would keep. */
  long liveBytes() {
    return deletions == 0 ? size.total() : (long) ((double) liveWeight / weight * size.total());
  }

  /** Returns a point-in-time view of this segment, which later deletions do not affect. */
  SegmentView view() {
    NumberColumn expiries = numbers(DocumentAnalysis.EXPIRY_COLUMN);
    while (expiries != null
        && expiryRank < expiries.size()
        && isDeleted(expiries.documentAt(expiryRank))) {
      expiryRank++;
    }
    return new SegmentView(this, deletions, liveLength, expiryRank);
  }
}
