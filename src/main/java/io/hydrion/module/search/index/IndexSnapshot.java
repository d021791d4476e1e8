package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.vectorset.VectorIndex;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A point-in-time view of a search index. Its segments stay usable after it is closed, but its
 * vectors do not.
 *
 * @param segments the segments, oldest first
 * @param vectors the vectors of each vector field, by field number; empty if they were not asked
 *     for
 */
public record IndexSnapshot(List<SegmentView> segments, Map<Integer, VectorIndex.View> vectors)
    implements AutoCloseable {
  @Override
  public void close() {
    vectors.values().forEach(VectorIndex.View::close);
  }

  /** Returns the number of live documents in this snapshot. */
  public long count() {
    long count = 0;
    for (SegmentView view : segments) {
      count += view.size() - view.deletions();
    }
    return count;
  }

  /** Returns the average length of the live documents, or 0 if there are none. */
  public double averageLength() {
    double sum = 0;
    for (SegmentView view : segments) {
      sum += view.length();
    }
    return sum / (double) Math.max(1, count());
  }

  /**
   * Whether some document has a value of this NUMERIC field, such as a JSON array, that must be
   * read from its key instead of the index column.
   */
  public boolean omitsNumbers(IndexField field) {
    return segments.stream().anyMatch(view -> view.segment().sortKeys(field.column()) != null);
  }

  /**
   * Returns up to {@code countMax} keys that have expired by {@code now}, or that have an expired
   * indexed field.
   */
  public List<byte[]> expired(long now, int countMax) {
    List<byte[]> keys = new ArrayList<>();
    for (SegmentView view : segments) {
      view.addExpired(now, keys, countMax);
    }
    return keys;
  }

  /**
   * Returns the heap bytes of this snapshot's segments that the index has already dropped, and that
   * only snapshots keep alive.
   */
  public long retiredBytes() {
    return segments.stream()
        .map(SegmentView::segment)
        .filter(IndexSegment::isRetired)
        .mapToLong(segment -> segment.size().total())
        .sum();
  }
}
