package io.hydrion.execution;

import io.hydrion.access.AccessLog;
import io.hydrion.access.Denial;
import io.hydrion.access.User;
import io.hydrion.session.Session;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** Checks commands against the rights of their client's user, and logs what is refused. */
public final class Authorization {
  private Authorization() {}

  /**
   * Why a client may not run a command; null when it may.
   *
   * @param q the command, which may be nested in the client's current one
   */
  public static @Nullable Denial check(Session s, Request q, AccessLog.Context context) {
    User user = s.account();
    if (user == null || !s.isLimited()) {
      return null;
    }
    Denial denial = user.check(q.command(), q);
    if (denial != null) {
      int i = denial.argument();
      String object =
          i == 0 ? q.command().fullName() : Bytes.string(q.bytes(), q.offset(i), q.length(i));
      log(s, q, denial.reason(), context, object, user.name());
    }
    return denial;
  }

  /**
   * As {@link #check}, for a command that the client has sent itself.
   *
   * @return the error to reply; null when the command may run
   */
  static @Nullable String refuse(Session s, Request q) {
    if (s.peer() == Session.Peer.NODE && q.command().name().equals("replconf")) {
      return null; // the node itself names its next client
    }
    Denial denial = check(s, q, contextOf(s));
    return denial == null ? null : "NOPERM " + describe(denial, s, q);
  }

  /** Logs that a client could not log in. */
  public static void refusedLogin(Request q, String user) {
    Session s = q.session();
    log(s, q, Denial.Reason.AUTH, contextOf(s), q.text(0), user);
  }

  private static AccessLog.Context contextOf(Session s) {
    return s.isInTransaction() ? AccessLog.Context.MULTI : AccessLog.Context.TOPLEVEL;
  }

  private static void log(
      Session s,
      Request q,
      Denial.Reason reason,
      AccessLog.Context context,
      String object,
      String user) {
    Environment environment = q.worker().environment();
    environment
        .users()
        .log()
        .add(reason, context, object, user, () -> ClientLine.of(s, q), q.now());
  }

  /** The error for a refused command, without a code. */
  public static String describe(Denial denial, Session s, Request q) {
    return denial.describe(s.user(), q.command().fullName(), "");
  }

  /**
   * Whether the client may run its command although that reads keys whose names are not among the
   * arguments.
   */
  public static boolean mayReadAnyKey(Request q) {
    User user = q.session().account();
    return user == null || !user.isLimited() || user.mayReadAnyKey(q.command(), q);
  }
}
