package io.hydrion.execution.query;

import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.protocol.RespWriter;

/** One run of a query, as its task sees it. A {@link QueryRunner} creates it. */
public final class RunningQuery {
  /** Where a query runs. */
  public enum Place {
    /**
     * The query runs on its client's event loop, and gives up if it would block or run for long.
     */
    EVENT_LOOP,
    /** The query runs on its own thread, and only its client waits. */
    BACKGROUND,
    /** The query runs in a transaction or script, which holds locks and cannot wait. */
    NESTED
  }

  private final Budget budget;
  private final Place place;
  private final Session session;
  private final Budget replyBudget;
  private volatile boolean isKept;

  RunningQuery(Budget budget, Place place, Session session) {
    this.budget = budget;
    this.place = place;
    this.session = session;
    replyBudget = budget.child();
  }

  public Budget budget() {
    return budget;
  }

  public Place place() {
    return place;
  }

  public Session session() {
    return session;
  }

  /** Runs a task, whose reply counts as the query's memory. */
  void run(QueryRunner.Task task, RespWriter out) {
    out.collect(replyBudget, () -> task.run(this, out));
  }

  /**
   * Keeps the query's memory reserved after this run, for the cursor that will continue the query.
   */
  void keep() {
    replyBudget.releaseAll();
    isKept = true;
    budget.suspend();
  }

  /** Releases the query's reserved memory, unless it has been kept for a cursor. */
  void release() {
    if (!isKept) {
      budget.releaseAll();
    }
  }
}
