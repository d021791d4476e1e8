package io.hydrion.module.search.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.AggregatePage;
import io.hydrion.module.search.aggregate.AggregateRun;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The cursors of FT.AGGREGATE that wait for their next read. Thread-safe. */
final class SearchCursors {
  /** Clients keep IDs in doubles. */
  private static final long ID_LIMIT = 1L << 53;

  private final ServerContext server;

  @GuardedBy("this")
  private final Map<Long, Cursor> idle = new HashMap<>();

  /** An aggregation that is read a page at a time. It belongs to whoever has taken it. */
  static final class Cursor {
    final QueryCall call;
    private final AggregateRun run;
    private final long idleMillisMax;
    private long id;
    private String user = "";
    private long count;
    private long pausedMillis;

    /** What has been reserved for the segments that only its snapshot keeps. */
    private long retiredBytes;

    Cursor(QueryCall call, AggregateRun run, long idleMillisMax) {
      this.call = call;
      this.run = run;
      this.idleMillisMax = idleMillisMax;
    }

    /** Computes the next page, of so many rows; 0: as many as the last time. */
    QueryJob.Reply read(long rows) {
      count = rows == 0 ? count : rows;
      AggregatePage page = run.read(count);
      boolean isDone = run.isDone();
      return new QueryJob.Reply() {
        @Override
        public void writeTo(RespWriter out) {
          out.array(2);
          page.writeTo(out);
          out.integer(isDone ? 0 : id);
        }

        @Override
        public @Nullable Cursor cursor() {
          return isDone ? null : Cursor.this;
        }
      };
    }
  }

  SearchCursors(ServerContext server) {
    this.server = server;
  }

  synchronized long count(Predicate<LiveIndex> ofIndex) {
    return idle.values().stream().filter(cursor -> ofIndex.test(cursor.call.live)).count();
  }

  /**
   * Gives a new cursor its ID and its user.
   *
   * @throws CommandError when its index has too many
   */
  void admit(Cursor cursor, String user) {
    if (cursor.id == 0) {
      int limit = server.settings().get(SearchModule.SEARCH_INDEX_CURSOR_LIMIT);
      if (count(cursor.call.live::equals) >= limit) {
        throw new CommandError("INDEX_CURSOR_LIMIT of " + limit + " has been reached for an index");
      }
      cursor.id = server.random().nextLong(1, ID_LIMIT);
      cursor.user = user;
    }
  }

  /** Keeps a cursor whose page has been written. The caller must not use it afterwards. */
  synchronized void pause(Cursor cursor) {
    cursor.run.releasePage();
    cursor.call.pause();
    cursor.pausedMillis = server.clock().monotonicMillis();
    idle.put(cursor.id, cursor);
  }

  /** Takes a cursor away; null unless the user has such a one for the index. */
  synchronized @Nullable Cursor take(long id, LiveIndex live, String user) {
    Cursor cursor = idle.get(id);
    return cursor != null
            && cursor.call.live.equals(live)
            && cursor.user.equals(user)
            && !isOver(cursor)
        ? idle.remove(id)
        : null;
  }

  private boolean isOver(Cursor cursor) {
    return server.clock().monotonicMillis() - cursor.pausedMillis > cursor.idleMillisMax
        || cursor.call.live.index().isClosed();
  }

  /**
   * Closes those that have been idle for too long, or keep more of their index than there is room
   * for.
   */
  synchronized void sweep() {
    idle.values()
        .removeIf(
            cursor -> {
              boolean ends = isOver(cursor) || !reserveRetired(cursor);
              if (ends) {
                cursor.call.close();
              }
              return ends;
            });
  }

  private static boolean reserveRetired(Cursor cursor) {
    long retired = cursor.call.retiredBytes();
    try {
      cursor.call.work.reserve(retired - cursor.retiredBytes);
      cursor.retiredBytes = retired;
      return true;
    } catch (NoMemoryException e) {
      return false;
    }
  }
}
