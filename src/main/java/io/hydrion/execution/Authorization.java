package io.hydrion.execution;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.context.ClientControls;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.Denial;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks commands against the permissions of their client's user, and records every denial in the
 * ACL log and the audit log. A handler that refuses something throws an error that it gets here.
 */
public final class Authorization {
  private static final String KEY_DENIED = "No permissions to access a key";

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
      String object = objectOf(denial, request.command(), request);
      recordDenial(session, request, denial.reason(), context, object);
    }
    return denial;
  }

  private static String objectOf(Denial denial, CommandSpec command, Arguments call) {
    int i = denial.argument();
    return i == 0
        ? command.fullName()
        : Bytes.string(
            call.bytes(i), call.offset(i), Math.min(call.length(i), AclLog.TEXT_MAX + 1));
  }

  /**
   * As {@link #check}, for a command that the client has sent itself.
   *
   * @return the error to reply; null when the command may run
   */
  public static @Nullable String refuse(Session session, Request request) {
    if (session.peer() == Session.Peer.NODE && request.command().has(CommandTrait.SENT_BY_PROXY)) {
      return null;
    }
    Denial denial = check(session, request, session.nextDatabase(), contextOf(session));
    return denial == null ? null : "NOPERM " + describe(denial, session, request);
  }

  /**
   * As {@link #refuse(Session, Request)}, for a request that does a command's work in database 0
   * without running the command, as gRPC calls do.
   *
   * @param prefix the request also reads all keys with this prefix; null if it reads no others
   */
  public static @Nullable String refuse(
      ClientControls controls,
      Actor actor,
      User user,
      CommandSpec command,
      Arguments call,
      @Nullable String prefix,
      long nowMillis) {
    Denial denial = user.check(command, call, 0);
    String object;
    if (denial != null) {
      object = objectOf(denial, command, call);
    } else if (prefix != null && !user.keys(command, call, 0, false).allowsPrefix(prefix)) {
      denial = new Denial(Denial.Reason.KEY, 0);
      object = prefix + "*";
    } else {
      return null;
    }
    Supplier<String> client = () -> "addr=" + actor.address();
    AclLog log = controls.users().log();
    log.add(denial.reason(), AclLog.Context.TOPLEVEL, object, user.name(), client, nowMillis);
    controls.audit().denied(actor, denial.reason().auditName(), command.fullName());
    return "NOPERM " + denial.describe(user.name(), command.fullName(), "");
  }

  /**
   * Returns the error for a key that a command has found by itself, and its user may not access.
   */
  public static CommandError keyDenied(String key) {
    return keyDenied(key, KEY_DENIED);
  }

  /**
   * As {@link #keyDenied(String)}, with the command's own message.
   *
   * @param key the key or pattern for the ACL log, with one character per byte
   * @param message the error without its code
   */
  public static CommandError keyDenied(String key, String message) {
    return new PermissionError("NOPERM " + message, Denial.Reason.KEY, key);
  }

  /** Returns the error for a form of a command that is not open to the client. */
  public static CommandError commandDenied(Request request, String message) {
    return new PermissionError(
        "NOPERM " + message, Denial.Reason.COMMAND, request.command().fullName());
  }

  /** Checks the permission for a name that is guarded like a key, but is not among the keys. */
  public static void requireKey(KeyPermission permission, byte[] key) {
    if (!permission.allows(key, 0, key.length)) {
      throw keyDenied(Bytes.string(key));
    }
  }

  /** Checks the permission for all keys with a prefix, which has one character per byte. */
  public static void requirePrefix(KeyPermission permission, String prefix) {
    requirePrefix(permission, prefix, KEY_DENIED);
  }

  /** As {@link #requirePrefix(KeyPermission, String)}, with the command's own message. */
  public static void requirePrefix(KeyPermission permission, String prefix, String message) {
    if (!permission.allowsPrefix(prefix)) {
      throw keyDenied(prefix + "*", message);
    }
  }

  /**
   * Checks that the client may read every key.
   *
   * @param reply the error, with its code
   */
  public static void requireAllKeys(Request request, String reply) {
    if (!keys(request, false).allowsAll()) {
      throw new PermissionError(reply, Denial.Reason.KEY, "*");
    }
  }

  /** Records the denial that has ended a command's handler. */
  static void recordDenial(Request request, PermissionError error) {
    AclLog.Context context =
        request.isCalledByScript()
            ? AclLog.Context.LUA
            : request.isNested() ? AclLog.Context.MULTI : AclLog.Context.TOPLEVEL;
    recordDenial(request.client(), request, error.reason, context, error.object);
  }

  private static void recordDenial(
      Session session,
      Request request,
      Denial.Reason reason,
      AclLog.Context context,
      String object) {
    log(session, request, reason, context, object, session.auth().user());
    AuditLog audit = request.worker().context().audit();
    audit.denied(session.actor(), reason.auditName(), request.command().fullName());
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
    return keysOf(request, name, request.db().index());
  }

  /** As {@link #keysOf(Request, String)}, in any database. */
  public static KeyPermission keysOf(Request request, String name, int database) {
    User user = request.session().auth().effectiveUser();
    if (user == null || !user.isLimited()) {
      return KeyPermission.ALL;
    }
    CommandSpec command =
        requireNonNull(request.worker().context().commands().findByOriginalName(name));
    Arguments withoutKeys = new WordArguments(List.of(name));
    Denial denial = user.check(command, withoutKeys, database);
    if (denial != null) {
      throw new PermissionError(
          "NOPERM " + denial.describe(user.name(), name, ""), denial.reason(), name);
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
      KeyPermission permission = keys(request, true);
      String message = "The value links to a key that the user may not access";
      partition
          .object(entry)
          .links()
          .forEach(key -> requirePrefix(permission, Bytes.string(key.bytes()), message));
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
      throw new PermissionError(
          "NOPERM " + describe(Denial.DATABASE, request.session(), request),
          Denial.Reason.DATABASE,
          request.command().fullName());
    }
  }

  /**
   * Whether a report may show the client what another command shows.
   *
   * @param name a command, or a subcommand as {@code container|name}
   */
  public static boolean mayRun(Request request, String name) {
    User user = request.session().auth().effectiveUser();
    CommandTable commands = request.worker().context().commands();
    return user == null || user.mayRun(commands, name, request.db().index());
  }

  /** Charges the client's user for its commands so far. Call this before it gets another user. */
  public static void leaveUser(Request request) {
    Worker worker = request.worker();
    worker.context().telemetry().users().collect(request.session(), worker.usageInBatch());
  }

  /** The databases that a report may show to the client. */
  public static IntPredicate visibleDatabases(Request request) {
    User user = request.session().auth().effectiveUser();
    return database -> user == null || user.maySee(database);
  }

  /**
   * Remembers the permissions of a client's user, for a result that is read later. Its rows may
   * come from any keys, so each change of a restricted user's permissions ends it.
   *
   * @return tests whether a client of the same user may still read the result
   */
  public static Predicate<Session> whileUnchanged(Session session) {
    User user = session.auth().account();
    AclRules earlier = user == null ? null : user.rules();
    return reader -> {
      User now = reader.auth().account();
      return now == null
          || !now.isLimited()
          || (earlier != null && now.rules().permissions().equals(earlier.permissions()));
    };
  }
}
