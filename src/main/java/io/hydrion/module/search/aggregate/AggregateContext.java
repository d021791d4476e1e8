package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.Datum.None.MISSING;

import io.hydrion.memory.Budget;

/** What the steps of a run share: its use of the budget, and the count that leads its reply. */
final class AggregateContext {
  /**
   * The steps of a {@link Budget} for a piece of work, and for how many bytes it takes one more.
   */
  private static final long WORK_STEPS = 8;

  private static final long BYTES_PER_STEP = 32;

  /** A row may take this much scratch memory without the cost of reserving it. */
  private static final long SCRATCH_FREE = 1024;

  private final Budget budget;
  private final int width;

  private long held;
  private long scratch;
  private long freeScratch;

  /** The documents or groups that the current page has seen, less those filtered out. */
  long total;

  /**
   * Whether a row was left out because its document changed before the deferred values were read.
   */
  boolean isStale;

  AggregateContext(Budget budget, int width) {
    this.budget = budget;
    this.width = width;
  }

  /** A row without values. All rows of a run have a slot for each value of any step. */
  Datum[] newRow() {
    Datum[] row = new Datum[width];
    for (int i = 0; i < row.length; i++) {
      row[i] = MISSING; // unlike Arrays.fill, this needs no check of the array's type
    }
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
    if (freeScratch + bytes <= SCRATCH_FREE) {
      work(bytes);
      freeScratch += bytes;
    } else {
      hold(bytes);
      scratch += bytes;
    }
  }

  /** Called by each step that makes rows, before it makes one. */
  void beginRow() {
    work(8L * width);
    drop(scratch);
    scratch = 0;
    freeScratch = 0;
  }

  void close() {
    drop(held);
    scratch = 0;
  }
}
