package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.Datum.None.MISSING;

import java.util.Arrays;

/** What the steps of a run share: its use of the budget, and the count that leads its reply. */
final class AggregateContext {
  private static final long RESERVE_STEP = 16 * 1024;
  private static final long WORK_PER_CHECK = 1024;
  private static final long BYTES_PER_WORK = 256;

  private final AggregateBudget budget;
  private final int width;
  private long reserved;
  private long held;
  private long scratch;
  private long work;

  /** The documents or groups that the current page has seen, less those filtered out. */
  long total;

  AggregateContext(AggregateBudget budget, int width) {
    this.budget = budget;
    this.width = width;
  }

  /** A row without values. All rows of a run have a slot for each value of any step. */
  Datum[] newRow() {
    Datum[] row = new Datum[width];
    Arrays.fill(row, MISSING);
    return row;
  }

  /** Counts a piece of work that touches so many bytes. */
  void work(long bytes) {
    work += 1 + bytes / BYTES_PER_WORK;
    if (work >= WORK_PER_CHECK) {
      work = 0;
      budget.check();
    }
  }

  /** Charges memory until it is dropped, or the run ends. */
  void hold(long bytes) {
    work(bytes);
    long lacking = held + bytes - reserved;
    if (lacking > 0) {
      budget.reserve(lacking + RESERVE_STEP);
      reserved += lacking + RESERVE_STEP;
    }
    held += bytes;
  }

  void drop(long bytes) {
    held -= bytes;
    long spare = reserved - held - RESERVE_STEP;
    if (spare > 4 * RESERVE_STEP) {
      budget.release(spare);
      reserved -= spare;
    }
  }

  long held() {
    return held;
  }

  /** Charges memory until the next row begins. Whoever keeps the row must {@link #hold} it. */
  void scratch(long bytes) {
    hold(bytes);
    scratch += bytes;
  }

  /** Called by each step that makes rows, before it makes one. */
  void beginRow() {
    work(8L * width);
    drop(scratch);
    scratch = 0;
  }

  void close() {
    if (reserved > 0) {
      budget.release(reserved);
    }
    reserved = 0;
    held = 0;
    scratch = 0;
  }
}
