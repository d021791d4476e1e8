package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.vectorset.VectorIndex;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The documents of an index at some moment. Immutable, except that the vectors are the live ones.
 *
 * @param segments the oldest first
 * @param vectors by the numbers of their fields
 */
public record IndexSnapshot(List<SegmentView> segments, Map<Integer, VectorIndex> vectors) {
  /** How many documents it has. */
  public long count() {
    long count = 0;
    for (SegmentView view : segments) {
      count += view.size() - view.deletions();
    }
    return count;
  }

  /** The mean of their lengths; 0 if there are none. */
  public double averageLength() {
    double sum = 0;
    for (SegmentView view : segments) {
      sum += view.length();
    }
    return sum / (double) Math.max(1, count());
  }

  /** Whether the column of a NUMERIC field omits some value, such as a JSON array. */
  public boolean omitsNumbers(IndexField field) {
    return segments.stream().anyMatch(view -> view.segment().sortKeys(field.column()) != null);
  }

  /** Up to so many keys that have expired by a time, or of which an indexed field has. */
  public List<byte[]> expired(long now, int countMax) {
    List<byte[]> keys = new ArrayList<>();
    for (SegmentView view : segments) {
      view.addExpired(now, keys, countMax);
    }
    return keys;
  }

  /** The heap that only snapshots still hold of it, in bytes. */
  public long retiredBytes() {
    return segments.stream()
        .map(SegmentView::segment)
        .filter(IndexSegment::isRetired)
        .mapToLong(segment -> segment.size().total())
        .sum();
  }
}
