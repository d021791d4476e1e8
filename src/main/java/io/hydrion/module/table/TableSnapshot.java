package io.hydrion.module.table;

import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * An immutable point-in-time view of a table. It stays valid if the table is changed or dropped.
 */
public record TableSnapshot(Schema schema, List<RowGroup> groups) {
  public long rows() {
    long rows = 0;
    for (RowGroup group : groups) {
      rows += group.live();
    }
    return rows;
  }

  /** All rows but those with the given numbers, which must exist and be ascending. */
  public TableSnapshot without(long[] numbers) {
    List<RowGroup> left = new ArrayList<>();
    int[] rows = new int[Math.min(numbers.length, RowGroup.ROWS)];
    int at = 0;
    for (RowGroup group : groups) {
      int n = 0;
      while (at < numbers.length && numbers[at] < group.firstRow() + group.size()) {
        rows[n++] = (int) (numbers[at++] - group.firstRow());
      }
      if (n < group.live()) {
        left.add(group.delete(rows, n));
      }
    }
    return new TableSnapshot(schema, left);
  }

  /** The rows with the given numbers, omitting any that do not exist or were deleted. */
  TableSnapshot only(LongArrayList numbers) {
    long[] sorted = numbers.toLongArray();
    Arrays.sort(sorted);
    List<RowGroup> some = new ArrayList<>();
    int[] wanted = new int[sorted.length];
    for (RowGroup group : sorted.length == 0 ? List.<RowGroup>of() : groups) {
      int at = Arrays.binarySearch(sorted, group.firstRow());
      at = at < 0 ? -at - 1 : at;
      while (at > 0 && sorted[at - 1] == group.firstRow()) {
        at--;
      }
      int n = 0;
      for (long last = -1;
          at < sorted.length && sorted[at] < group.firstRow() + group.size();
          at++) {
        int row = (int) (sorted[at] - group.firstRow());
        if (row != last && !group.isDeleted(row)) {
          wanted[n++] = row;
        }
        last = row;
      }
      if (n > 0) {
        some.add(group.only(wanted, n));
      }
    }
    return new TableSnapshot(schema, some);
  }
}
