package io.hydrion.module.event.group;

import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** A set of versions of one event stream, stored as ranges. Not thread-safe. */
final class VersionRanges {
  /** Maps the first version of each range to the version after its last. No two ranges touch. */
  private final NavigableMap<Long, Long> ranges = new TreeMap<>();

  private long size;

  boolean isEmpty() {
    return size == 0;
  }

  /** The number of versions. */
  long size() {
    return size;
  }

  /** The number of gaps between the ranges. */
  int gaps() {
    return Math.max(0, ranges.size() - 1);
  }

  /** The lowest version. The set must not be empty. */
  long first() {
    return ranges.firstKey();
  }

  /** The version after the first range. The set must not be empty. */
  long firstEnd() {
    return ranges.firstEntry().getValue();
  }

  /** The first version of each range, and the version after its last; in order. */
  Map<Long, Long> ranges() {
    return ranges;
  }

  /** Whether adding a version would create a gap. */
  boolean isApart(long version) {
    Map.Entry<Long, Long> near = ranges.floorEntry(version + 1);
    return !isEmpty() && (near == null || near.getValue() < version);
  }

  /** Adds the versions from {@code from} to before {@code to}. */
  void add(long from, long to) {
    long low = from;
    long high = to;
    for (Map.Entry<Long, Long> near;
        (near = ranges.floorEntry(high)) != null && near.getValue() >= low; ) {
      low = Math.min(low, near.getKey());
      high = Math.max(high, near.getValue());
      size -= near.getValue() - near.getKey();
      ranges.remove(near.getKey());
    }
    if (low < high) {
      ranges.put(low, high);
      size += high - low;
    }
  }

  void removeBefore(long version) {
    while (!isEmpty() && first() < version) {
      Map.Entry<Long, Long> range = ranges.pollFirstEntry();
      size -= Math.min(version, range.getValue()) - range.getKey();
      if (version < range.getValue()) {
        ranges.put(version, range.getValue());
      }
    }
  }
}
