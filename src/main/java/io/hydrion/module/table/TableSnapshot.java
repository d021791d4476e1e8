package io.hydrion.module.table;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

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

  /** Returns the position of the group that has a row's number, or -1. */
  static int find(List<RowGroup> groups, long row) {
    int low = 0;
    int high = groups.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      RowGroup group = groups.get(middle);
      if (row < group.firstRow()) {
        high = middle - 1;
      } else if (row >= group.endRow()) {
        low = middle + 1;
      } else {
        return middle;
      }
    }
    return -1;
  }

  @Nullable RowGroup groupOf(long row) {
    int at = find(groups, row);
    return at < 0 ? null : groups.get(at);
  }

  /** Whether a row exists, and is not deleted. */
  public boolean has(long row) {
    RowGroup group = groupOf(row);
    return group != null && !group.isDeleted((int) (row - group.firstRow()));
  }

  /** Appends a value of an existing row to a column of the same type. */
  public void copy(Column column, long row, Scratch scratch, ColumnBuilder to) {
    RowGroup group = Objects.requireNonNull(groupOf(row));
    group.copy(column, (int) (row - group.firstRow()), scratch, to);
  }

  /** The groups that have a row with this number or a higher one. */
  public TableSnapshot from(long row) {
    return new TableSnapshot(
        schema, groups.stream().filter(group -> group.endRow() > row).toList());
  }

  /** Returns the numbers of the rows that a later version has deleted, in ascending order. */
  public long[] deletedIn(TableSnapshot later, Budget memory) {
    ColumnBuilder numbers = new ColumnBuilder(Type.I64, memory);
    for (RowGroup group : groups) {
      RowGroup left = later.groupOf(group.firstRow());
      for (int word = 0;
          (left == null || left.live() < group.live()) && 64 * word < group.size();
          word++) {
        long gone = group.liveBits(word) & (left == null ? -1 : ~left.liveBits(word));
        for (; gone != 0; gone &= gone - 1) {
          numbers.append(group.firstRow() + 64L * word + Long.numberOfTrailingZeros(gone));
        }
      }
    }
    memory.reserve((long) Long.BYTES * numbers.size());
    long[] exact = Arrays.copyOf(numbers.view().longs(), numbers.size());
    numbers.release();
    return exact;
  }

  /**
   * Returns the positions of some rows among all, which are their numbers once the table is
   * compacted. Returns null if one of them is missing.
   *
   * @param numbers in ascending order
   */
  public long @Nullable [] positions(long[] numbers) {
    long[] positions = new long[numbers.length];
    int at = 0;
    long before = 0;
    for (RowGroup group : groups) {
      long counted = before;
      for (int word = 0; at < numbers.length && numbers[at] < group.endRow(); at++) {
        int row = (int) Math.max(-1, numbers[at] - group.firstRow());
        if (row < 0 || group.isDeleted(row)) {
          return null;
        }
        for (; word < row >>> 6; word++) {
          counted += Long.bitCount(group.liveBits(word));
        }
        positions[at] = counted + Long.bitCount(group.liveBits(word) & ((1L << row) - 1));
      }
      before += group.live();
    }
    return at == numbers.length ? positions : null;
  }

  /** Returns these rows without their values. */
  public TableSnapshot withoutValues() {
    List<RowGroup> empty = new ArrayList<>();
    for (RowGroup group : groups) {
      empty.add(
          new RowGroup(
              group.firstRow(),
              group.size(),
              group.version(),
              List.of(),
              List.of(),
              group.deleted(),
              group.live()));
    }
    return new TableSnapshot(schema, empty);
  }

  /** Estimates the memory that these rows do not share with another version of their table. */
  public long bytesBeyond(TableSnapshot other) {
    long bytes = 0;
    for (RowGroup group : groups) {
      RowGroup shared = other.groupOf(group.firstRow());
      if (shared == null) {
        bytes += group.memoryBytes();
      } else if (shared.size() != group.size() || shared.live() != group.live()) {
        bytes += Math.max(8L * group.deleted().length, group.memoryBytes() - shared.memoryBytes());
      }
    }
    return bytes;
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
