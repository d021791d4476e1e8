package io.hydrion.module.search.aggregate;

import java.util.ArrayList;
import java.util.List;

/**
 * A running aggregation, which is also the state behind a cursor. Without GROUPBY and SORTBY, it
 * reads only the source rows that each page needs. After an exception, it can only be closed.
 */
public final class AggregateRun implements AutoCloseable {
  private final RowSource rows;
  private final AggregatePage.Layout layout;
  private final AggregateContext context;
  private long pageBytes;
  private boolean isDone;

  AggregateRun(RowSource rows, AggregatePage.Layout layout, AggregateContext context) {
    this.rows = rows;
    this.layout = layout;
    this.context = context;
  }

  /**
   * Computes a page of up to {@code countMax} rows in full, so that any error occurs before the
   * reply is started. The rows stay charged to the budget until the next read, {@link #releasePage}
   * or {@link #close}.
   */
  public AggregatePage read(long countMax) {
    releasePage();
    context.total = 0;
    List<SearchValue[]> page = new ArrayList<>();
    while (page.size() < countMax && !isDone) {
      SearchValue[] row = rows.next();
      if (row == null) {
        isDone = true;
      } else {
        long bytes = SearchValue.heapBytes(row);
        context.hold(bytes);
        pageBytes += bytes;
        page.add(row);
      }
    }
    return new AggregatePage(Math.max(0, context.total), page, layout);
  }

  /**
   * Releases the memory of the last page. A cursor calls this after writing the page to the client.
   */
  public void releasePage() {
    context.drop(pageBytes);
    pageBytes = 0;
  }

  /**
   * Whether a read has come to the end. As in Redis, a full page does not look ahead, so a cursor's
   * last page may be empty.
   */
  public boolean isDone() {
    return isDone;
  }

  /**
   * Whether the result lacks a row because a {@link DeferringSource} found its document changed.
   */
  public boolean isStale() {
    return context.isStale;
  }

  /** Releases all memory held by this aggregation. Idempotent. */
  @Override
  public void close() {
    isDone = true;
    pageBytes = 0;
    context.close();
  }
}
