package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.Datum.None.MISSING;

import io.hydrion.memory.Budget;
import java.util.Arrays;

/** What the steps of a run share: its use of the budget, and the count that leads its reply. */
final class AggregateContext {
  /**
   * The steps of a {@link Budget} for a piece of work, and for how many bytes it takes one more.
   */
  private static final long WORK_STEPS = 8;

  private static final long BYTES_PER_STEP = 32;

  private final Budget budget;
  private final int width;

  private long held;
  private long scratch;

  /** The documents or groups that the current page has seen, less those filtered out. */
  long total;

  AggregateContext(Budget budget, int width) {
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
    budget.spend(WORK_STEPS + bytes / BYTES_PER_STEP);
  }

  /** Charges memory until it is dropped, or the run ends. */
  void hold(long bytes) {
    work(bytes);
    budget.reserve(bytes);
    held += bytes;
  }

  void drop(long bytes) {
    held -= bytes;
    budget.release(bytes);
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
    drop(held);
    scratch = 0;
  }
}
