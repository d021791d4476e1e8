package io.hydrion.module.table.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.MemoryTracker;
import io.hydrion.module.table.data.TableException;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/** Results of queries that clients read bit by bit. Thread-safe. */
final class TableCursors {
  private static final int MAX = 1000;

  /** Cursors that nobody has read for so long are closed when another one is opened or read. */
  private static final long IDLE_MILLIS = 300_000;

  /** The first key of a query, and its user: others may not be allowed to read all its tables. */
  record Owner(DatabaseKey key, String user) {
    static Owner of(Request request, int key) {
      return new Owner(TableAccess.name(request, key), request.session().user());
    }
  }

  /** The rows that are still to be read. */
  record Cursor(
      Owner owner, Result result, TableReplies.Format format, long next, MemoryTracker memory) {
    Cursor at(long row) {
      return new Cursor(owner, result, format, row, memory);
    }
  }

  private record Open(Cursor cursor, long sinceMillis) {}

  /** Those that have not been used for longest come first. */
  @GuardedBy("this")
  private final Map<Long, Open> open = new LinkedHashMap<>();

  @GuardedBy("this")
  private long last;

  /** Keeps a cursor, and returns its number. */
  synchronized long open(Cursor cursor, long nowMillis) {
    closeIdle(nowMillis);
    if (open.size() >= MAX) {
      throw new TableException(TableException.Reason.MEMORY, "%d cursors are open already", MAX);
    }
    open.put(++last, new Open(cursor, nowMillis));
    return last;
  }

  /** Takes a cursor out, so that only one client reads it. */
  synchronized Cursor take(long id, Owner owner, long nowMillis) {
    closeIdle(nowMillis);
    Open found = open.get(id);
    if (found == null || !found.cursor.owner.equals(owner)) {
      throw TableException.invalid("there is no cursor %d", id);
    }
    open.remove(id);
    return found.cursor;
  }

  /** Puts a cursor back. */
  synchronized void keep(long id, Cursor cursor, long nowMillis) {
    open.put(id, new Open(cursor, nowMillis));
  }

  @GuardedBy("this")
  private void closeIdle(long nowMillis) {
    Iterator<Open> oldest = open.values().iterator();
    while (oldest.hasNext()) {
      Open next = oldest.next();
      if (nowMillis - next.sinceMillis < IDLE_MILLIS) {
        return;
      }
      next.cursor.memory.releaseAll();
      oldest.remove();
    }
  }

  /** The server is closing. */
  synchronized void closeAll() {
    open.values().forEach(each -> each.cursor.memory.releaseAll());
    open.clear();
  }
}
