package io.hydrion.module.search.service;

import io.hydrion.execution.query.Cursors;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.AggregatePage;
import io.hydrion.module.search.aggregate.AggregateRun;
import io.hydrion.protocol.CommandError;

/** An aggregation that is read a page at a time. It belongs to whoever has taken it. */
final class SearchCursor implements Cursors.Cursor {
  /** Clients keep IDs in doubles. */
  private static final long ID_LIMIT = 1L << 53;

  final QueryCall call;
  private final Cursors cursors;
  private final AggregateRun run;
  private final long idleMillisMax;
  private long id;
  private long count;

  /** What has been reserved for the segments that only its snapshot keeps. */
  private long retiredBytes;

  SearchCursor(Cursors cursors, QueryCall call, AggregateRun run, long idleMillisMax) {
    this.cursors = cursors;
    this.call = call;
    this.run = run;
    this.idleMillisMax = idleMillisMax;
  }

  /** Computes the next page, of so many rows; 0 means as many as the last time. */
  QueryJob.Reply read(long rows) {
    count = rows == 0 ? count : rows;
    AggregatePage page = run.read(count);
    if (!run.isDone() && id == 0) {
      id = newId();
    }
    return out -> {
      out.array(2);
      page.writeTo(out);
      out.integer(run.isDone() ? 0 : id);
      if (!run.isDone()) {
        run.releasePage();
        cursors.put(call.live, id, this, idleMillisMax, call.query());
      }
    };
  }

  private long newId() {
    int limit = call.settings().get(SearchModule.SEARCH_INDEX_CURSOR_LIMIT);
    if (cursors.count(call.live::equals) >= limit) {
      throw new CommandError("INDEX_CURSOR_LIMIT of " + limit + " has been reached for an index");
    }
    return call.random().nextLong(1, ID_LIMIT);
  }

  /** It ends with its index, or when it keeps more of an old index than there is memory for. */
  @Override
  public boolean isValid() {
    long retired = call.retiredBytes();
    try {
      call.budget.reserve(retired - retiredBytes);
      retiredBytes = retired;
      return !call.live.index().isClosed();
    } catch (NoMemoryException e) {
      return false;
    }
  }
}
