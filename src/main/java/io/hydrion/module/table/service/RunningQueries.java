package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.User;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;

/** The queries that clients wait for, one for each at most. Thread-safe. */
final class RunningQueries {
  /** About how much of a command is shown. */
  private static final int TEXT_MAX = 1024;

  /** A query, and who has sent it. */
  record Entry(long id, Query query, Session session, String user, int database, String command) {}

  private final Map<Long, Entry> entries = new ConcurrentSkipListMap<>();
  private final AtomicLong last = new AtomicLong();

  /** Describes the query of a command; it is listed once it is added. */
  Entry describe(Request request, Query query) {
    StringJoiner text = new StringJoiner(" ");
    for (int i = 0; i < request.argc() && text.length() < TEXT_MAX; i++) {
      text.add(request.text(i, TEXT_MAX - text.length()));
    }
    Session session = request.session();
    return new Entry(
        last.incrementAndGet(),
        query,
        session,
        session.user(),
        request.db().index(),
        text.toString());
  }

  void add(Entry entry) {
    entries.put(entry.id, entry);
  }

  void remove(Entry entry) {
    entries.remove(entry.id);
  }

  /** TABLE.QUERIES. */
  void list(Request request, RespWriter out) {
    List<Entry> visible = entries.values().stream().filter(e -> isVisible(e, request)).toList();
    out.array(visible.size());
    for (Entry entry : visible) {
      out.map(7);
      out.bulk("id");
      out.integer(entry.id);
      out.bulk("client");
      out.integer(entry.session.id());
      out.bulk("user");
      out.bulk(entry.user);
      out.bulk("state");
      out.bulk(entry.query.hasStarted() ? "running" : "queued");
      out.bulk("milliseconds");
      out.integer(entry.query.elapsedMillis());
      out.bulk("bytes");
      out.integer(entry.query.memory().used());
      out.bulk("command");
      out.bulk(entry.command);
    }
  }

  /** TABLE.KILL. */
  void kill(Request request, RespWriter out) {
    Entry entry = entries.get(request.integer(1));
    if (entry != null && isVisible(entry, request)) {
      entry.query.cancel();
      out.integer(1);
    } else {
      out.integer(0);
    }
  }

  /** A query names keys and values, so those of other users need access to all keys. */
  private static boolean isVisible(Entry entry, Request request) {
    User user = request.session().account();
    return user == null
        || !user.isLimited()
        || user.name().equals(entry.user)
        || user.mayAccessAnyKey(request.command(), request, entry.database, false);
  }
}
