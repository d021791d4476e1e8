package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;

import io.hydrion.memory.Budget;

/**
 * The state shared by the steps of a running aggregation: its budget usage, and the total count at
 * the start of its reply.
 */
final class AggregateContext {
  /**
   * Each operation costs WORK_STEPS steps of the {@link Budget}, plus one step for every
   * BYTES_PER_STEP bytes that it touches.
   */
  private static final long WORK_STEPS = 8;

  private static final long BYTES_PER_STEP = 32;

  /** The bytes of scratch memory that each row may use without the overhead of a reservation. */
  private static final long SCRATCH_FREE = 1024;

  private final Budget budget;
  private final int width;

  private long held;
  private long scratch;
  private long freeScratch;

  /**
   * The total count reported in the reply: the documents or groups processed for the current page,
   * minus those filtered out.
   */
  long total;

  /**
   * Whether a row was left out because its document changed before the deferred values were read.
   */
  boolean isStale;

  AggregateContext(Budget budget, int width) {
    this.budget = budget;
    this.width = width;
  }

  /**
   * Creates a row in which every value is MISSING. Each row has slots for the values of all steps
   * in the pipeline.
   */
  SearchValue[] newRow() {
    SearchValue[] row = new SearchValue[width];
    for (int i = 0; i < row.length; i++) {
      row[i] = MISSING; // avoids the array store check of Arrays.fill
    }
    return row;
  }

  /** Charges the budget for one operation that touches {@code bytes} bytes. */
  void work(long bytes) {
    budget.spend(WORK_STEPS + bytes / BYTES_PER_STEP);
  }

  /** Reserves memory until {@link #drop} releases it or the aggregation ends. */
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

  /**
   * Reserves temporary memory until the next row begins. A step that retains the row must call
   * {@link #hold} for it.
   */
  void scratch(long bytes) {
    if (freeScratch + bytes <= SCRATCH_FREE) {
      work(bytes);
      freeScratch += bytes;
    } else {
      hold(bytes);
      scratch += bytes;
    }
  }

  /**
   * Releases the previous row's scratch memory. Each step that produces rows calls this before
   * producing one.
   */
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
