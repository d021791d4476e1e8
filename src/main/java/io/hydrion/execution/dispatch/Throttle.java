package io.hydrion.execution.dispatch;

import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;

import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.security.limits.Logins;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.util.Scheduler;
import org.jspecify.annotations.Nullable;

/** Applies the rate limits and the back-off of logins to commands. Thread-safe. */
final class Throttle {

  private final RateLimiter limiter;
  private final Logins logins;
  private final Scheduler timers;

  Throttle(ServerContext context) {
    timers = context.timers();
    limiter = context.rateLimiter();
    logins = context.logins();
  }

  /**
   * Charges a command against the rate limits. A transaction is charged as a whole at EXEC.
   *
   * @return the error to reply, or null if the command may run
   */
  @Nullable String refuse(Session session, CommandSpec command) {
    User user = session.auth().account();
    boolean isExec = command.has(CommandFlags.LOCKS_QUEUED);
    if (user == null
        || session.auth().isCharged
        || session.peer() != Session.Peer.CLIENT
        || command.has(CommandFlags.NO_AUTH | CommandFlags.ADMIN)
        || command.has(CommandTrait.NOT_RATE_LIMITED)) {
      return null;
    }
    if (session.memory().isHttp
        && (session.auth().admittedUser == null
            || user.name().equals(session.auth().admittedUser))) {
      if (!isExec) {
        limiter.charge(session.ip(), user);
      }
    } else if (isExec || !session.isInTransaction()) {
      RateLimiter.Refusal refusal =
          limiter.tryAcquire(session.ip(), user, Math.max(1, session.queuedCommands()));
      if (refusal != null) {
        limiter.report(session.actor(), command.fullName());
        return refusal.error();
      }
    }
    session.auth().isCharged = true;
    return null;
  }

  /**
   * Postpones an AUTH or HELLO while login back-off applies. The command runs again after the
   * delay.
   */
  boolean postponesLogin(Session session, Request request, CommandSpec command) {
    if (session.auth().hasWaitedToLogIn || session.isInTransaction() || session.isInProcess()) {
      return false;
    }
    long delay = 0;
    if (command.name().equals("auth")) {
      delay = logins.delayMillis(session.ip(), request.argc() == 3 && isNode(request, 1));
    } else if (command.name().equals("hello")) {
      for (int i = 2; i + 2 < request.argc(); i++) {
        if (request.is(i, "auth")) {
          delay = Math.max(delay, logins.delayMillis(session.ip(), isNode(request, i + 1)));
        }
      }
    }
    if (delay == 0) {
      return false;
    }
    logins.countDelayed();
    session.auth().hasWaitedToLogIn = true;
    timers.after(delay, session.suspend(ClientWait.Reason.LOGIN_DELAY, NOTHING_TO_CANCEL)::resume);
    return true;
  }

  private static boolean isNode(Request request, int i) {
    return request.text(i, Users.NODE.length() + 1).equals(Users.NODE);
  }

  /**
   * Resets the session's per-command throttling state, unless the command was postponed and will
   * run again.
   */
  static void end(Session session) {
    if (!session.isPostponed()) {
      session.auth().isCharged = false;
      session.auth().hasWaitedToLogIn = false;
    }
  }
}
