package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import org.jspecify.annotations.Nullable;

/**
 * Some documents of an index, with their terms and columns. All of it is immutable, except for the
 * deletions, which the index's monitor guards. Queries see those through a {@link SegmentView}.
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

  /** For each document, how many were deleted up to and with it; 0 while it lives. */
  private final int[] deletedAs;

  private int deletions;
  private long liveWeight;
  private double liveLength;

  /** The documents before this rank in the column of expiry times have been deleted. */
  private int expiryRank;

  /** Whether a merge is reading it. */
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
    deletedAs = new int[documents.size()];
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
    long ownBytes = 10L * ByteColumn.HEADER_BYTES + (long) Integer.BYTES * deletedAs.length;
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

  /** The list of the term at an index of the dictionary. */
  public Postings postings(int term) {
    return new Postings(postings, term);
  }

  public long postingCount() {
    return postingCount;
  }

  /** Null if no document has a number in that column. */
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

  /** Null if no document has a sort key in that column, or an omitted value. */
  public @Nullable DictionaryColumn sortKeys(int column) {
    return column < sortKeys.length ? sortKeys[column] : null;
  }

  int columns() {
    return numbers.length;
  }

  public IndexSize size() {
    return size;
  }

  /** Whether its index has replaced it. It then learns of no more deletions. */
  public boolean isRetired() {
    return isRetired;
  }

  void retire() {
    isRetired = true;
  }

  // ---- deletions

  void delete(int document) {
    deletedAs[document] = ++deletions;
    liveWeight -= documents.weight(document);
    liveLength -= documents.length(document);
  }

  /** Whether a document is among the first so many that were deleted. Any thread may ask. */
  boolean isDeleted(int document, int amongFirst) {
    int as = deletedAs[document];
    return as != 0 && as <= amongFirst;
  }

  boolean isDeleted(int document) {
    return deletedAs[document] != 0;
  }

  int liveCount() {
    return documents.size() - deletions;
  }

  /** About how many of its bytes a merge would keep. */
  long liveBytes() {
    return deletions == 0 ? size.total() : (long) ((double) liveWeight / weight * size.total());
  }

  /** The segment as it is now. */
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
