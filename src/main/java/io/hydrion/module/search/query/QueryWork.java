package io.hydrion.module.search.query;

import io.hydrion.memory.Reservation;
import io.hydrion.module.search.aggregate.AggregateBudget;
import java.util.function.LongConsumer;

/** Counts the time and the memory of a query. Time is in units of about ten nanoseconds. */
public final class QueryWork implements AggregateBudget, AutoCloseable {
  private static final int UNITS_PER_REPORT = 8192;

  /** So much needs no reservation, and reservations grow by so much. In bytes. */
  private static final int STEP_BYTES = 32 * 1024;

  private final Reservation memory;
  private final LongConsumer progress;
  private long units;
  private long nextReport = UNITS_PER_REPORT;
  private long heldBytes;

  /**
   * Begins to count.
   *
   * @param progress gets the units so far every 100 µs or so; what it throws ends the query
   */
  public QueryWork(Reservation memory, LongConsumer progress) {
    this.memory = memory;
    this.progress = progress;
  }

  public void spend(long more) {
    units += more;
    if (units >= nextReport) {
      nextReport = units + UNITS_PER_REPORT;
      progress.accept(units);
    }
  }

  /**
   * Counts memory, and the time to fill it.
   *
   * @throws NoMemoryException when work-memory is used up
   */
  @Override
  public void reserve(long bytes) {
    spend(bytes / 64);
    long lacking = heldBytes + bytes - memory.bytes() - STEP_BYTES;
    if (lacking > 0) {
      memory.grow(lacking + STEP_BYTES);
    }
    heldBytes += bytes;
  }

  @Override
  public void release(long bytes) {
    heldBytes -= bytes;
    if (memory.bytes() > heldBytes + 4 * STEP_BYTES) {
      memory.add(Math.max(0, heldBytes) - memory.bytes());
    }
  }

  /** What has been reserved and not released, in bytes. */
  public long held() {
    return heldBytes;
  }

  @Override
  public void check() {
    spend(UNITS_PER_REPORT);
  }

  @Override
  public void close() {
    heldBytes = 0;
    memory.close();
  }
}
