package io.hydrion.execution;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.Denial;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.security.acl.User;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** Checks commands against the permissions of their client's user, and logs what is refused. */
public final class Authorization {
  private Authorization() {}

  /**
   * Why a client may not run a command; null when it may.
   *
   * @param request the command, which may be nested in the client's current one
   */
  public static @Nullable Denial check(Session session, Request request, AclLog.Context context) {
    return check(session, request, request.db().index(), context);
  }

  private static @Nullable Denial check(
      Session session, Request request, int database, AclLog.Context context) {
    User user = session.auth().effectiveUser();
    if (user == null || !user.isLimited()) {
      return null;
    }
    Denial denial = user.check(request.command(), request, database);
    if (denial != null) {
      int i = denial.argument();
      String object =
          i == 0
              ? request.command().fullName()
              : Bytes.string(
                  request.bytes(i),
                  request.offset(i),
                  Math.min(request.length(i), AclLog.TEXT_MAX + 1));
      log(session, request, denial.reason(), context, object, user.name());
      request
          .worker()
          .context()
          .audit()
          .denied(session.actor(), denial.reason().auditName(), request.command().fullName());
    }
    return denial;
  }

  /**
   * As {@link #check}, for a command that the client has sent itself.
   *
   * @return the error to reply; null when the command may run
   */
  public static @Nullable String refuse(Session session, Request request) {
    if (session.peer() == Session.Peer.NODE && request.command().name().equals("replconf")) {
      // Always allow REPLCONF from another cluster node, which uses it to switch the user on whose
      // behalf it forwards commands.
      return null;
    }
    Denial denial = check(session, request, session.nextDatabase(), contextOf(session));
    return denial == null ? null : "NOPERM " + describe(denial, session, request);
  }

  /** Logs that a client could not log in. */
  public static void refusedLogin(Request request, String user) {
    Session session = request.session();
    log(session, request, Denial.Reason.AUTH, contextOf(session), request.text(0), user);
  }

  private static AclLog.Context contextOf(Session session) {
    return session.isInTransaction() ? AclLog.Context.MULTI : AclLog.Context.TOPLEVEL;
  }

  private static void log(
      Session session,
      Request request,
      Denial.Reason reason,
      AclLog.Context context,
      String object,
      String user) {
    ServerContext serverContext = request.worker().context();
    serverContext
        .users()
        .log()
        .add(reason, context, object, user, () -> ClientInfo.of(session, request), request.now());
  }

  /** The error for a refused command, without a code. */
  public static String describe(Denial denial, Session session, Request request) {
    return denial.describe(session.auth().user(), request.command().fullName(), "");
  }

  /**
   * Returns the ACL permission for keys that a command reads, or also writes, without naming them
   * as arguments.
   */
  public static KeyPermission keys(Request request, boolean writes) {
    return keys(request, request.db().index(), writes);
  }

  /**
   * Returns the ACL permission for keys in the given database that a command accesses without
   * naming them.
   */
  public static KeyPermission keys(Request request, int database, boolean writes) {
    User user = request.session().auth().effectiveUser();
    return user == null || request.isReplaying()
        ? KeyPermission.ALL
        : user.keys(request.command(), request, database, writes);
  }

  /**
   * Returns the keys that the client could read with the named command. Used when its own command
   * does that command's work.
   *
   * @throws CommandError if the client may not run the named command at all
   */
  public static KeyPermission keysOf(Request request, String name) {
    User user = request.session().auth().effectiveUser();
    if (user == null || !user.isLimited()) {
      return KeyPermission.ALL;
    }
    CommandSpec command =
        requireNonNull(request.worker().context().commands().findByOriginalName(name));
    Arguments withoutKeys = new WordArguments(List.of(name));
    int database = request.db().index();
    Denial denial = user.check(command, withoutKeys, database);
    if (denial != null) {
      throw new CommandError("NOPERM " + denial.describe(user.name(), name, ""));
    }
    return user.keys(command, withoutKeys, database, false);
  }

  /**
   * Returns the keys that the client could change with another command; none if it may not run that
   * command.
   *
   * @param call the command's name, and arguments that name no key
   */
  public static KeyPermission writableKeys(Request request, String... call) {
    User user = request.session().auth().effectiveUser();
    CommandSpec command =
        requireNonNull(request.worker().context().commands().findByOriginalName(call[0]));
    return user == null
        ? KeyPermission.ALL
        : user.keys(command, new WordArguments(List.of(call)), request.db().index(), true);
  }

  /**
   * Checks that the client may write all keys that an incoming value links to. Those keys may still
   * link back to its name, so the client could otherwise bypass its ACL permissions through the
   * value.
   */
  public static void requireLinkedKeys(Request request, Partition partition, Entry entry) {
    if (entry.isObject()) {
      List<String> links =
          partition.object(entry).links().stream().map(key -> Bytes.string(key.bytes())).toList();
      if (!links.stream().allMatch(keys(request, true)::allowsPrefix)) {
        throw new CommandError("NOPERM The value links to a key that the user may not access");
      }
    }
  }

  /**
   * Rechecks the user's database permissions under the command's locks, since stores may have
   * changed after the first check.
   */
  static void requireDatabases(Request request) {
    User user = request.session().auth().effectiveUser();
    if (user != null
        && user.isLimited()
        && !request.isReplaying()
        && !user.mayUseDatabases(request.command(), request, request.db().index())) {
      throw new CommandError("NOPERM " + describe(Denial.DATABASE, request.session(), request));
    }
  }

  /** The databases that a report may show to the client. */
  public static IntPredicate visibleDatabases(Request request) {
    User user = request.session().auth().effectiveUser();
    return database -> user == null || user.maySee(database);
  }
}
