package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import java.util.BitSet;
import java.util.List;

/**
 * A point-in-time view of an index segment.
 *
 * @param deletions the number of documents deleted when the view was taken
 * @param length the total length of the live documents
 * @param expiryRank the position of the first live document in the sorted column of expiry times
 */
public record SegmentView(IndexSegment segment, int deletions, double length, int expiryRank) {
  public boolean isLive(int document) {
    return deletions == 0 || !segment.isDeleted(document, deletions);
  }

  /** Returns a new bit set of the documents that are live in this view. */
  public BitSet liveDocuments() {
    BitSet live = new BitSet(size());
    live.set(0, size());
    for (int document = 0, left = deletions; left > 0; document++) {
      if (!isLive(document)) {
        live.clear(document);
        left--;
      }
    }
    return live;
  }

  /** Returns the number of documents in the segment, including deleted ones. */
  public int size() {
    return segment.documents().size();
  }

  /** Returns the number of the live document with this label (key hash), or -1 if there is none. */
  public int find(long label) {
    int document = segment.documents().find(label);
    return document >= 0 && isLive(document) ? document : -1;
  }

  /**
   * Adds the keys of documents that have expired by {@code now}, until the list has {@code
   * countMax} entries.
   */
  void addExpired(long now, List<byte[]> keys, int countMax) {
    NumberColumn times = segment.numbers(DocumentAnalysis.EXPIRY_COLUMN);
    if (times != null) {
      for (int rank = expiryRank;
          rank < times.size() && times.valueAt(rank) <= (double) now && keys.size() < countMax;
          rank++) {
        if (isLive(times.documentAt(rank))) {
          keys.add(segment.documents().keys().copy(times.documentAt(rank)));
        }
      }
    }
  }
}
