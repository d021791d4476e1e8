package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Frame;
import io.hydrion.module.table.plan.Plan.Window;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.plan.WindowCall;
import io.hydrion.module.table.plan.WindowCall.Neighbour;
import io.hydrion.module.table.plan.WindowCall.Rank;
import io.hydrion.module.table.plan.WindowCall.Running;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Computes window functions over in-memory rows sorted by partition and then by order keys. */
final class WindowFunctions {
  private final Window window;
  private final Query query;
  private final int size;

  /**
   * The window's input columns, followed by the function arguments, the PARTITION BY keys and the
   * ORDER BY keys.
   */
  private final Vector[] columns;

  /**
   * For each row, the ID of its window partition and of its peer group (the rows with equal ORDER
   * BY keys).
   */
  private final int[] partitions;

  private final int[] peers;

  WindowFunctions(Window window, DataChunk rows, Query query) {
    this.window = window;
    this.query = query;
    size = rows.size();
    columns = rows.vectors();
    query.budget().reserve(8L * size);
    int keys = columns.length - window.order().size();
    partitions = number(keys - window.partition().size(), keys, new int[size]);
    peers = number(keys, columns.length, partitions);
  }

  /**
   * Assigns an ID to each run of adjacent rows that are equal in the given columns and have the
   * same ID in {@code within}.
   */
  private int[] number(int firstColumn, int endColumn, int[] within) {
    int[] numbers = new int[size];
    for (int row = 1; row < size; row++) {
      boolean isEqual = within[row] == within[row - 1];
      for (int i = firstColumn; i < endColumn && isEqual; i++) {
        isEqual = isEqual(columns[i], row - 1, row);
      }
      numbers[row] = numbers[row - 1] + (isEqual ? 0 : 1);
    }
    return numbers;
  }

  private static boolean isEqual(Vector values, int a, int b) {
    if (values.isNull(a) || values.isNull(b)) {
      return values.isNull(a) == values.isNull(b);
    }
    return values.compare(a, values, b) == 0;
  }

  /** Computes the window functions, and returns the input columns followed by the results. */
  Vector[] compute() {
    int width = window.input().fields().size();
    int argument = width;
    Vector[] all = Arrays.copyOf(columns, width + window.calls().size());
    for (WindowCall call : window.calls()) {
      query.check();
      all[width++] =
          switch (call) {
            case Rank rank -> rank(rank);
            case Neighbour row ->
                neighbour(columns[argument], row.distance(), columns[argument + 1]);
            case WindowCall.Tile tile -> tile(tile.tiles());
            case WindowCall.Nth nth -> nth(nth, argument);
            case Running running -> aggregate(running, argument);
          };
      argument += call.arguments().size();
    }
    query.budget().release(8L * size);
    return all;
  }

  private ColumnBuilder column(Type type) {
    return new ColumnBuilder(type, query.budget());
  }

  /** Returns the exclusive end of the run of equal IDs that begins at row {@code start}. */
  private int end(int start, int[] numbers) {
    int end = start + 1;
    while (end < size && numbers[end] == numbers[start]) {
      end++;
    }
    return end;
  }

  private Vector rank(Rank rank) {
    ColumnBuilder to = column(rank.type());
    int start = 0;
    int end = 0;
    int firstPeer = 0;
    int peersEnd = 0;
    for (int row = 0; row < size; row++) {
      if (row == end) {
        start = row;
        end = end(row, partitions);
      }
      if (row == peersEnd) {
        firstPeer = row;
        peersEnd = end(row, peers);
      }
      switch (rank) {
        case ROW_NUMBER -> to.append(1L + row - start);
        case RANK -> to.append(1L + firstPeer - start);
        case DENSE_RANK -> to.append(1L + peers[row] - peers[start]);
        case PERCENT_RANK -> to.append((firstPeer - start) / Math.max(1, end - start - 1.0));
        case CUME_DIST -> to.append((peersEnd - start) / (double) (end - start));
      }
    }
    return to.view();
  }

  private Vector tile(long tiles) {
    ColumnBuilder to = column(Type.I64);
    for (int start = 0; start < size; start = to.size()) {
      int rows = end(start, partitions) - start;
      for (long tile = 0; tile < Math.min(tiles, rows); tile++) {
        for (long n = rows / tiles + (tile < rows % tiles ? 1 : 0); n > 0; n--) {
          to.append(tile + 1);
        }
      }
    }
    return to.view();
  }

  private Vector neighbour(Vector values, long distance, Vector otherwise) {
    ColumnBuilder to = column(values.type());
    for (int row = 0; row < size; row++) {
      long other = Math.abs(distance) >= size ? -1 : row + distance;
      boolean isThere = other >= 0 && other < size && partitions[(int) other] == partitions[row];
      to.append(isThere ? values : otherwise, isThere ? (int) other : row, 1);
    }
    return to.view();
  }

  private Vector nth(WindowCall.Nth nth, int argument) {
    Vector values = columns[argument + nth.frame().arguments().size()];
    query.budget().reserve(12L * size);
    int[] starts = bounds(nth.frame(), false, argument);
    int[] ends = bounds(nth.frame(), true, argument);
    int[] counted =
        IntStream.range(0, size)
            .filter(row -> !nth.ignoresNulls() || !values.isNull(row))
            .toArray();
    ColumnBuilder to = column(nth.type());
    for (int row = 0; row < size; row++) {
      int start = nth.ignoresNulls() ? countBefore(counted, starts[row]) : starts[row];
      int end = nth.ignoresNulls() ? countBefore(counted, ends[row]) : ends[row];
      if (Math.abs(nth.place()) > end - start) {
        to.appendNull();
      } else {
        to.append(values, counted[(int) nth.place() + (nth.place() < 0 ? end : start - 1)], 1);
      }
    }
    query.budget().release(12L * size);
    return to.view();
  }

  private static int countBefore(int[] rows, int row) {
    int at = Arrays.binarySearch(rows, row);
    return at < 0 ? -at - 1 : at;
  }

  private Vector aggregate(Running running, int argument) {
    Frame frame = running.frame();
    List<Vector> values =
        Arrays.asList(columns)
            .subList(argument + frame.arguments().size(), argument + running.arguments().size());
    query.budget().reserve(8L * size);
    int[] starts = bounds(frame, false, argument);
    int[] ends = bounds(frame, true, argument);
    Arrays.setAll(ends, row -> Math.max(starts[row], ends[row]));
    Vector results =
        new FrameAggregates(running.call(), values, starts, ends, query)
            .compute(!frame.start().equals(Frame.Edge.PARTITION));
    query.budget().release(8L * size);
    return results;
  }

  /**
   * Returns the start or the exclusive end of each row's window frame.
   *
   * @param argument the index of the first column that holds the frame's arguments
   */
  private int[] bounds(Frame frame, boolean isEnd, int argument) {
    Frame.Bound bound = isEnd ? frame.end() : frame.start();
    int keys = argument + (isEnd && frame.start() instanceof Frame.Value ? 2 : 0);
    int[] runs = bound.equals(Frame.Edge.PEERS) ? peers : partitions;
    int[] bounds = new int[size];
    int start = 0;
    int end = 0;
    for (int row = 0; row < size; row++) {
      if (row % Scratch.ROWS == 0) {
        query.check();
      }
      if (row == end) {
        start = row;
        end = end(row, runs);
      }
      bounds[row] =
          switch (bound) {
            case Frame.Edge edge -> isEnd ? end : start;
            case Frame.Offset offset ->
                Math.clamp(
                    (long) row + Math.clamp(offset.rows(), -size, size) + (isEnd ? 1 : 0),
                    start,
                    end);
            case Frame.Value value ->
                search(columns[keys], start, end, columns[keys + 1], row, isEnd);
          };
    }
    return bounds;
  }

  /**
   * Binary-searches sorted keys for a row's RANGE frame bound. Returns the first key at or after
   * the bound, or strictly after it if {@code isAfter}.
   */
  private int search(Vector keys, int start, int end, Vector limits, int row, boolean isAfter) {
    SortKey by = window.order().getFirst();
    int low = start;
    int high = end;
    while (low < high) {
      int middle = (low + high) >>> 1;
      int order =
          keys.isNull(middle) || limits.isNull(row)
              ? Boolean.compare(keys.isNull(middle), limits.isNull(row))
                  * (by.nullsFirst() ? -1 : 1)
              : Integer.signum(keys.compare(middle, limits, row)) * (by.descending() ? -1 : 1);
      if (order < 0 || (isAfter && order == 0)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
