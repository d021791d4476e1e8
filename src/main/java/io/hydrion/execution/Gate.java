package io.hydrion.execution;

import io.hydrion.model.Command;
import io.hydrion.model.Flags;
import io.hydrion.observation.Monitors;
import io.hydrion.protocol.Errors;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import io.hydrion.util.Bytes;
import java.util.Locale;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The checks before a command runs, in Redis's order, for commands that need more than the quick
 * check.
 */
final class Gate {
  private static final Logger LOG = LogManager.getLogger(Gate.class);
  private static final int QUOTED_MAX = 128;

  /** What clients in MONITOR or replica mode must not run. */
  private static final int KEYSPACE = Flags.READONLY | Flags.WRITE | Flags.MAY_REPLICATE;

  /** Writes that need memory, and scripts, which are refused only when they try one. */
  static final int MAY_GROW = Flags.DENYOOM | Flags.MAY_REPLICATE;

  private final Environment environment;
  private final Conditions conditions;
  private final Transactions transactions;
  private final Pause pause;
  private final Eviction eviction;
  private final Reclaimer reclaimer;
  private final Execution execution;

  Gate(
      Environment environment,
      Execution execution,
      Transactions transactions,
      Pause pause,
      Eviction eviction,
      Reclaimer reclaimer) {
    this.reclaimer = reclaimer;
    this.environment = environment;
    this.execution = execution;
    this.transactions = transactions;
    this.pause = pause;
    this.eviction = eviction;
    conditions = environment.conditions();
  }

  /**
   * Checks a command. If it does not pass, an error has been written or the session halted.
   *
   * @param row the row for its name, or null
   * @return the command to run, which may be a subcommand; null when nothing is to run
   */
  @Nullable Command pass(Session s, Worker w, Request q, @Nullable Command row) {
    if (q.is(0, "post") || q.is(0, "host:")) {
      LOG.warn(
          "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host:"
              + " commands to Hydrion. Connection from {} aborted.",
          s.address());
      s.cutOff();
      return null;
    }
    Command command = row == null ? null : q.resolve(row);
    if (command == null || !command.accepts(q.argc())) {
      return reject(s, w, command, misuse(q, row, command));
    }
    String error = permission(s, q, command);
    if (error != null) {
      return reject(s, w, command, error);
    }
    error = execution.refusal(w, q);
    Transaction transaction = s.transaction();
    if (error != null) {
      if (transaction != null && !command.has(Flags.NOT_QUEUED) && execution.mayPassOn(q, error)) {
        return queue(s, w, q, transaction); // the server that runs EXEC does the other checks
      }
      refuse(s, w, q, error);
      return null;
    }
    if (!makeRoom(s, w, q)) {
      return reject(s, w, command, Errors.OUT_OF_MEMORY);
    }
    error = writeError(q);
    if (error != null) {
      return reject(s, w, command, error);
    }
    if ((conditions.restrictions() & Conditions.LACKS_REPLICAS) != 0 && q.does(Flags.WRITE)) {
      return reject(s, w, command, Errors.NO_REPLICAS);
    }
    if ((s.restrictions() & Session.SUBSCRIBED) != 0 && !command.has(Flags.WHILE_SUBSCRIBED)) {
      return reject(
          s,
          w,
          command,
          "ERR Can't execute '"
              + command.fullName()
              + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in"
              + " this context");
    }
    if ((conditions.restrictions() & Conditions.STALE) != 0 && !q.does(Flags.STALE)) {
      return reject(s, w, command, Errors.STALE);
    }
    if ((conditions.restrictions() & Conditions.LOADING) != 0 && !q.does(Flags.LOADING)) {
      return reject(s, w, command, Errors.LOADING);
    }
    if ((conditions.restrictions() & Conditions.BUSY) != 0 && !command.has(Flags.ALLOW_BUSY)) {
      return reject(s, w, command, conditions.busyError());
    }
    if ((s.isMonitor() || s.peer() == Session.Peer.REPLICA) && (command.flags() & KEYSPACE) != 0) {
      return reject(s, w, command, "ERR Replica can't interact with the keyspace");
    }
    if (!s.isMonitor() && s.peer() != Session.Peer.REPLICA && pause.postpones(s, q.flags())) {
      s.setHalt(Session.Halt.POSTPONED);
      return null;
    }
    return transaction != null && !command.has(Flags.NOT_QUEUED)
        ? queue(s, w, q, transaction)
        : command;
  }

  /** Makes room for what a command may store, in the budget and on the heap. */
  private boolean makeRoom(Session s, Worker w, Request q) {
    if ((q.flags() & MAY_GROW) == 0) {
      return true;
    }
    long bytes = q.byteCount() + (q.command().has(Flags.LOCKS_QUEUED) ? s.queuedBytes() : 0);
    return (eviction.makeRoom(w, bytes) || !q.does(Flags.DENYOOM))
        && (bytes <= Reclaimer.LARGE_BYTES || reclaimer.makeRoomToStore(w, bytes));
  }

  private @Nullable Command queue(Session s, Worker w, Request q, Transaction transaction) {
    if (!transactions.add(s, transaction, q)) {
      return reject(s, w, q.command(), Errors.OUT_OF_MEMORY);
    }
    w.out().raw(QUEUED);
    return null;
  }

  /** Replies what the guard says, unless another server runs the command. */
  private void refuse(Session s, Worker w, Request q, String error) {
    Command command = q.command();
    if (execution.passOn(q, error)) {
      return;
    }
    w.stats().rejected[command.id()]++;
    Transaction transaction = s.transaction();
    if (command.has(Flags.LOCKS_QUEUED)) {
      transactions.discard(s);
    } else if (transaction != null) {
      transaction.fail();
    }
    w.out().error(error);
  }

  /** Why a write is refused; PING, too, when changes cannot be persisted. */
  private @Nullable String writeError(Request q) {
    if (q.does(Flags.WRITE)) {
      return conditions.writeError();
    }
    return q.command().name().equals("ping")
        ? conditions.writeError(Conditions.CANNOT_SAVE | Conditions.CANNOT_LOG)
        : null;
  }

  private static final byte[] QUEUED = Bytes.of("+QUEUED\r\n");

  /** The error for an unknown command or a wrong number of arguments. */
  private static String misuse(Request q, @Nullable Command row, @Nullable Command command) {
    if (row == null) {
      return unknownCommand(q);
    }
    if (command == null) {
      return "ERR unknown subcommand '"
          + cut(q, 1, QUOTED_MAX)
          + "'. Try "
          + row.name().toUpperCase(Locale.ROOT)
          + " HELP.";
    }
    return Errors.wrongArity(command.fullName());
  }

  private @Nullable String permission(Session s, Request q, Command command) {
    if (command.has(Flags.PROTECTED)
        && !environment.settings().enableDebugCommand().allows(s.isLocal())) {
      return "ERR "
          + command.name().toUpperCase(Locale.ROOT)
          + " command not allowed. If the enable-debug-command option is set to \"local\", you can"
          + " run it from a local connection, otherwise you need to set this option in the"
          + " configuration file, and then restart the server.";
    }
    if (!s.isAuthenticated() && !command.has(Flags.NO_AUTH) && environment.users().needLogin()) {
      return Errors.NO_AUTH;
    }
    if (s.isInTransaction() && command.has(Flags.NO_MULTI)) {
      return "ERR Command not allowed inside a transaction";
    }
    return Authorization.refuse(s, q);
  }

  @Nullable Command reject(Session s, Worker w, @Nullable Command command, String error) {
    Transaction transaction = s.transaction();
    if (transaction != null) {
      transaction.fail();
    }
    if (command != null) {
      w.stats().rejected[command.id()]++;
      if (command.has(Flags.LOCKS_QUEUED)) {
        abortTransaction(s, w, error);
        return null;
      }
    }
    w.out().error(error);
    return null;
  }

  /** A refused EXEC still ends the transaction. */
  private void abortTransaction(Session s, Worker w, String error) {
    w.locks().release();
    transactions.discard(s);
    String reason = error.startsWith("ERR ") ? error.substring(4) : error;
    w.out().error("EXECABORT Transaction discarded because of: " + reason);
    Monitors monitors = environment.observation().monitors();
    if (!monitors.isEmpty()) {
      monitors.feed(w, w.request(), s, w.request().db().index());
    }
  }

  private static String unknownCommand(Request q) {
    StringBuilder args = new StringBuilder();
    for (int i = 1; i < q.argc() && args.length() < QUOTED_MAX; i++) {
      int room = QUOTED_MAX - args.length();
      args.append('\'').append(cut(q, i, room)).append("' ");
    }
    return "ERR unknown command '" + cut(q, 0, QUOTED_MAX) + "', with args beginning with: " + args;
  }

  /** An argument up to its first zero byte, cut to the given number of characters. */
  private static String cut(Request q, int i, int most) {
    String text = q.text(i, most);
    int zero = text.indexOf('\0');
    return zero < 0 ? text : text.substring(0, zero);
  }
}
