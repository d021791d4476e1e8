package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import java.util.BitSet;
import java.util.List;

/**
 * A segment at some moment.
 *
 * @param deletions how many of its documents had been deleted
 * @param length the sum of the other documents' lengths
 * @param expiryRank the rank of the soonest expiry time among those
 */
public record SegmentView(IndexSegment segment, int deletions, double length, int expiryRank) {
  public boolean isLive(int document) {
    return deletions == 0 || !segment.isDeleted(document, deletions);
  }

  /** A new set of the documents that had not been deleted. */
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

  /** How many documents it has, deleted ones too. */
  public int size() {
    return segment.documents().size();
  }

  /** The live document with a label; -1 if there is none. */
  public int find(long label) {
    int document = segment.documents().find(label);
    return document >= 0 && isLive(document) ? document : -1;
  }

  /** Adds the keys of the documents that expire up to a time, until the list has so many. */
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
