package io.hydrion.execution.dispatch;

import static io.hydrion.config.Directives.ENABLE_DEBUG_COMMAND;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.Worker;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.metrics.Monitors;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Shard;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.LogThrottle;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The checks made before a command runs, in Redis's order. Used for commands that cannot take the
 * dispatcher's fast path.
 */
final class CommandPreconditions {
  /** For a write larger than this many bytes, keys are evicted before the write runs. */
  static final int LARGE_BYTES = 1 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(CommandPreconditions.class);
  private static final int QUOTED_MAX = 128;

  /** The flags of commands that clients in MONITOR or replica mode must not run. */
  private static final int KEYSPACE =
      CommandFlags.READONLY | CommandFlags.WRITE | CommandFlags.MAY_REPLICATE;

  /**
   * The flags of commands that may grow the dataset: DENYOOM writes, and scripts, which are refused
   * only when they attempt such a write.
   */
  static final int MAY_GROW = CommandFlags.DENYOOM | CommandFlags.MAY_REPLICATE;

  private final ServerContext context;
  private final ServerFlags serverFlags;
  private final Transactions transactions;
  private final Pause pause;
  private final Eviction eviction;
  private final CommandExecutor executor;
  private final Throttle throttle;
  private final LogThrottle attackWarnings;

  CommandPreconditions(
      ServerContext context,
      CommandExecutor executor,
      Transactions transactions,
      Eviction eviction,
      Throttle throttle) {
    pause = context.pause();
    this.throttle = throttle;
    this.context = context;
    this.executor = executor;
    this.transactions = transactions;
    this.eviction = eviction;
    serverFlags = context.flags();
    attackWarnings = new LogThrottle(context.clock());
  }

  /**
   * Checks a command. If it does not pass, an error has been written or the client suspended.
   *
   * @param row the command table entry for its name, or null
   * @return the command to run, which may be a subcommand; null when nothing is to run
   */
  @Nullable CommandSpec pass(
      Session session, Worker worker, Request request, @Nullable CommandSpec row) {
    if (session.decoder().hasDropped()) {
      return reject(session, worker, null, NoMemoryException.WORK_ERROR);
    }
    if (request.is(0, "post") || request.is(0, "host:")) {
      if (attackWarnings.admits()) {
        LOG.warn(
            "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host:"
                + " commands to Hydrion. Connection from {} aborted.",
            session.address());
      }
      context.audit().denied(session.actor(), "cross-protocol", null);
      session.cutOff();
      return null;
    }
    CommandSpec command = row == null ? null : request.resolve(row);
    if (row != null && !existsFor(session, row, command == null ? row : command)) {
      return reject(
          session, worker, null, misuse(request, existsFor(session, row, row) ? row : null, null));
    }
    if (command == null || !command.accepts(request.argc())) {
      return reject(session, worker, command, misuse(request, row, command));
    }
    String error = permission(session, request, command);
    if (error == null && (serverFlags.restrictions() & ServerFlags.RATE_LIMITED) != 0) {
      error = throttle.refuse(session, command);
    }
    if (error != null) {
      return reject(session, worker, command, error);
    }
    if (command.has(CommandFlags.NO_AUTH) && throttle.postponesLogin(session, request, command)) {
      return null;
    }
    error = executor.refusal(worker, request);
    Transaction transaction = session.transaction();
    if (error != null) {
      if (transaction != null
          && !command.has(CommandFlags.NOT_QUEUED)
          && executor.mayForward(request, error)) {
        return queue(
            session,
            worker,
            request,
            // Queue the command without further checks. The node to which the transaction is
            // forwarded performs them.
            transaction);
      }
      refuse(session, worker, request, error);
      return null;
    }
    int restrictions = serverFlags.restrictions();
    if (!evictFor(session, worker, request)) {
      if (postpones(session, request)) { // nothing is evicted during a pause
        return null;
      } else if (serverFlags.restrictions() != restrictions) {
        return pass(session, worker, request, row);
      }
      Shard locked = worker.evictionPool().lockedShard;
      if (locked != null) {
        // The keys that could be evicted are in a locked shard, so the command waits for that.
        worker.evictionPool().lockedShard = null;
        worker.locks().hold(locked.index());
        return pass(session, worker, request, row);
      }
      return reject(
          session, worker, command, eviction.refusal(session.nextDatabase(), request.byteCount()));
    }
    boolean isOutOfContext =
        (session.restrictions() & Session.SUBSCRIBED) != 0
            && !command.has(CommandFlags.WHILE_SUBSCRIBED);
    // Redis checks the context after the restrictions on writes, and before the others.
    int waived = session.isSentinel() ? ~0 : isOutOfContext ? ServerFlags.UNAVAILABLE : 0;
    error = serverFlags.refusal(command, request.flags(), waived);
    if (error != null) {
      return reject(session, worker, command, error);
    } else if (isOutOfContext) {
      return reject(
          session,
          worker,
          command,
          "ERR Can't execute '"
              + command.fullName()
              + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in"
              + " this context");
    } else if (session.isSentinel()) {
      return command; // the remaining checks do not apply to Sentinel clients
    }
    if ((session.modes().isMonitor || session.peer() == Session.Peer.REPLICA)
        && (command.flags() & KEYSPACE) != 0) {
      return reject(session, worker, command, "ERR Replica can't interact with the keyspace");
    }
    if (postpones(session, request)) {
      return null;
    }
    return transaction != null && !command.has(CommandFlags.NOT_QUEUED)
        ? queue(session, worker, request, transaction)
        : command;
  }

  /** Whether a command or subcommand is available on the client's port (Sentinel or regular). */
  private static boolean existsFor(Session session, CommandSpec row, CommandSpec command) {
    return row.has(CommandTrait.SENTINEL_ONLY)
        ? session.isSentinel()
        : !session.isSentinel()
            || command.has(CommandTrait.SENTINEL)
            || command.subcommands().values().stream()
                .anyMatch(each -> each.has(CommandTrait.SENTINEL));
  }

  /** Whether the command has to wait for the end of a pause; its client is suspended then. */
  private boolean postpones(Session session, Request request) {
    long round = pause.round();
    boolean waits =
        pause.holdsBack(request.flags())
            && !session.modes().isMonitor
            && session.peer() != Session.Peer.REPLICA;
    if (waits) {
      ClientWait wait = session.suspend(ClientWait.Reason.PAUSE, () -> pause.forget(session));
      pause.postpone(session, round, wait::resume);
    }
    return waits;
  }

  /**
   * Evicts keys to free memory for a command's data. Returns false if the command must be refused.
   */
  private boolean evictFor(Session session, Worker worker, Request request) {
    // A script with allow-oom is never refused, but adds data like any other.
    int grows = MAY_GROW | (request.command().runsScript() ? CommandFlags.WRITE : 0);
    if ((request.flags() & grows) == 0) {
      return true;
    }
    long bytes =
        request.byteCount()
            + (request.command().has(CommandFlags.LOCKS_QUEUED)
                ? session.memory().queuedBytes()
                : 0);
    if (bytes > LARGE_BYTES && request.hasFlag(CommandFlags.DENYOOM)) {
      if (IntStream.range(1, request.argc())
          .anyMatch(i -> request.db().wouldEmptyTheCache(request.length(i)))) {
        return false;
      }
      // As in Redis, one command may take the data beyond maxmemory, but never beyond the machine's
      // capacity.
      long excess = context.budget().data() + bytes - context.budget().capacity();
      if (excess > 0 && bytes < context.budget().limit()) {
        eviction.evictBytes(worker, excess);
      }
    }
    return evictInStores(session, worker, request, bytes) || !request.hasFlag(CommandFlags.DENYOOM);
  }

  /** EXEC is refused as a whole if any store that its commands write to is full. */
  private boolean evictInStores(Session session, Worker worker, Request request, long bytes) {
    Transaction transaction = session.transaction();
    if (transaction == null || !request.command().has(CommandFlags.LOCKS_QUEUED)) {
      return eviction.evictToLimit(worker, session.nextDatabase(), bytes);
    }
    transaction.setWithinLimits(evictForExec(worker, transaction, session.database(), bytes));
    return transaction.isWithinLimits();
  }

  private boolean evictForExec(Worker worker, Transaction transaction, int database, long bytes) {
    long rest = bytes;
    for (Map.Entry<Integer, Long> writes : transaction.bytesElsewhere().entrySet()) {
      rest -= writes.getValue();
      if (!eviction.evictToLimit(worker, writes.getKey(), writes.getValue())) {
        return false;
      }
    }
    return eviction.evictToLimit(worker, database, Math.max(0, rest));
  }

  private @Nullable CommandSpec queue(
      Session session, Worker worker, Request request, Transaction transaction) {
    if (!transactions.add(session, transaction, request)) {
      return reject(session, worker, request.command(), NoMemoryException.WORK_ERROR);
    }
    worker.out().raw(QUEUED);
    return null;
  }

  /**
   * Replies with the interceptor's error, unless the command can be forwarded to another server.
   */
  private void refuse(Session session, Worker worker, Request request, String error) {
    CommandSpec command = request.command();
    if (executor.forward(request, error)) {
      return;
    }
    worker.stats().rejected[command.id()]++;
    Transaction transaction = session.transaction();
    if (command.has(CommandFlags.LOCKS_QUEUED)) {
      transactions.discard(session);
    } else if (transaction != null) {
      transaction.fail();
    }
    worker.out().error(error);
  }

  private static final byte[] QUEUED = Bytes.of("+QUEUED\r\n");

  /** The error for an unknown command or a wrong number of arguments. */
  private static String misuse(
      Request request, @Nullable CommandSpec row, @Nullable CommandSpec command) {
    if (row == null) {
      return unknownCommand(request);
    }
    if (command == null) {
      return "ERR unknown subcommand '"
          + cut(request, 1, QUOTED_MAX)
          + "'. Try "
          + Bytes.upper(row.name())
          + " HELP.";
    }
    return Errors.wrongArity(command.fullName());
  }

  private @Nullable String permission(Session session, Request request, CommandSpec command) {
    if (command.has(CommandFlags.PROTECTED)
        && !context.settings().get(ENABLE_DEBUG_COMMAND).allows(session.addresses().isLoopback())) {
      context.audit().denied(session.actor(), "protected-command", command.fullName());
      return "ERR "
          + Bytes.upper(command.name())
          + " command not allowed. If the enable-debug-command option is set to \"local\", you can"
          + " run it from a local connection, otherwise you need to set this option in the"
          + " configuration file, and then restart the server.";
    }
    if (!session.isAuthenticated() && !command.has(CommandFlags.NO_AUTH)) {
      if (context.users().needLogin()) {
        context.audit().denied(session.actor(), "no-login", command.fullName());
        return Errors.NO_AUTH;
      }
      session.auth().endPendingLogin(); // the password may have been removed during this batch
    }
    if (session.isInTransaction() && command.has(CommandFlags.NO_MULTI)) {
      return "ERR Command not allowed inside a transaction";
    }
    if ((session.restrictions() & Session.EXPECTS_DEBUGGER) != 0
        && command.has(CommandTrait.DEBUGGABLE)) {
      return "ERR The script was not run: this server has no debugger, and could not roll back its"
          + " changes. To run scripts on live data, send SCRIPT DEBUG NO";
    }
    return Authorization.refuse(session, request);
  }

  @Nullable CommandSpec reject(
      Session session, Worker worker, @Nullable CommandSpec command, String error) {
    Transaction transaction = session.transaction();
    if (transaction != null) {
      transaction.fail();
    }
    if (command != null) {
      worker.stats().rejected[command.id()]++;
      if (command.has(CommandFlags.LOCKS_QUEUED)) {
        abortTransaction(session, worker, error);
        return null;
      }
    }
    worker.out().error(error);
    return null;
  }

  /** A refused EXEC still ends the transaction. */
  private void abortTransaction(Session session, Worker worker, String error) {
    worker.locks().release();
    transactions.discard(session);
    worker.out().error(Errors.execAborted(error));
    Monitors monitors = context.telemetry().monitors();
    if (!monitors.isEmpty()) {
      monitors.feed(worker, worker.request(), session, worker.request().db().index());
    }
  }

  private static String unknownCommand(Request request) {
    StringBuilder args = new StringBuilder();
    for (int i = 1; i < request.argc() && args.length() < QUOTED_MAX; i++) {
      int space = QUOTED_MAX - args.length();
      args.append('\'').append(cut(request, i, space)).append("' ");
    }
    return "ERR unknown command '"
        + cut(request, 0, QUOTED_MAX)
        + "', with args beginning with: "
        + args;
  }

  /** An argument up to its first zero byte, cut to the given number of characters. */
  private static String cut(Request request, int i, int most) {
    return Printable.upToZero(request.text(i, most));
  }
}
