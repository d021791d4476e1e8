package io.hydrion.execution;

import static io.hydrion.config.Directives.CLIENT_QUERY_BUFFER_LIMIT;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.change.Watches;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.Denial;
import io.hydrion.store.Stores;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * MULTI, EXEC and WATCH: commands are queued and run as one unit if no watched key has changed.
 * Thread-safe.
 */
public final class Transactions {
  /*
   * EXEC runs under the locks of all shards that its commands or the watched keys need, taken at
   * once and in order. So nobody sees a part of its work, and the watched keys do not change
   * between their check and the end. A command that names no keys but scans many would take locks
   * itself, one after the other; if one of these is queued, EXEC takes all locks first.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Transactions.class);

  /** Transactions smaller than this, in bytes, are queued without a check of free memory. */
  private static final int LARGE = 1024 * 1024;

  private static final String NO_LONGER_ALLOWED =
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC"
          + " call. This command is no longer allowed for the following reason: ";

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Watches watches;
  private final ClientMemory clientMemory;

  public Transactions(ServerContext context, CommandExecutor executor) {
    this.context = context;
    this.executor = executor;
    clientMemory = context.clientMemory();
    watches = context.watches();
  }

  /** Starts queueing a client's commands. */
  public void begin(Session session) {
    session.setTransaction(new Transaction(session.database()));
  }

  /**
   * Queues a command in a transaction.
   *
   * @return false if there is no memory for it, in which case no reply has been written
   */
  public boolean add(Session session, Transaction transaction, Request request) {
    if (request.command().has(CommandTrait.SELECTS_DATABASE)) {
      transaction.select(databaseAt(request, 1, transaction.database()));
    }
    if (transaction.hasFailed() || session.watched().isDirty()) {
      return true;
    }
    if (!queue(transaction, request)) {
      return false;
    }
    if (request.byteCount()
        // A large queued command now counts as transaction memory, so subtract it from the query
        // buffer, which is about to be released.
        > LARGE) {
      session.buffers().queryCapacity =
          Math.max(0, session.buffers().queryCapacity - request.byteCount());
    }
    clientMemory.update(session);
    if (!request.isReplaying()
        && transaction.memory() > context.settings().get(CLIENT_QUERY_BUFFER_LIMIT)) {
      LOG.warn("Closing client {} that queued too much in a transaction", session.address());
      session.closeAfterReply();
    }
    return true;
  }

  private boolean queue(Transaction transaction, Request request) {
    try {
      request.memory().checkLengths();
      if (request.isReplaying()) {
        Heap.require(request.byteCount()); // no limit for clients applies to a primary
      }
      transaction.add(request.queue());
      return true;
    } catch (NoMemoryException e) {
      return false;
    }
  }

  /** Returns the database that an argument names, or {@code otherwise} if there is no such. */
  static int databaseAt(Request request, int i, int otherwise) {
    Stores stores = request.keyspace().stores();
    long number =
        request.isLong(i)
            ? request.longAt(i)
            : stores.numberOf(request.text(i, StoreDefinition.NAME_MAX + 1));
    return stores.exists(number) ? (int) number : otherwise;
  }

  /** Discards a client's queued commands and watches. The caller owns the session. */
  public void discard(Session session) {
    discard(context, session);
  }

  static void discard(ServerContext context, Session session) {
    Transaction transaction = session.transaction();
    forget(context, session);
    if (transaction != null) {
      transaction.release();
    }
  }

  /** As {@link #discard}, but does not recycle the buffers of the queued commands. */
  public void forget(Session session) {
    forget(context, session);
  }

  private static void forget(ServerContext context, Session session) {
    if (session.isInTransaction()) {
      session.setTransaction(null);
      context.clientMemory().update(session);
    }
    context.watches().unwatchAll(session);
  }

  /** Makes the client watch its command's keys, starting at an argument; their locks are held. */
  public void watch(Request request, int firstKey) {
    Session session = request.session();
    if (session.watched().isDirty()) {
      // A watched key has already changed, so EXEC will fail and further watches are pointless.
      return;
    }
    for (int i = firstKey; i < request.argc() && clientMemory.mayKeepName(session); i++) {
      watches.watch(session, request.db().index(), request.key(i), request.now());
    }
  }

  /** Removes all watches of a client. */
  public void unwatch(Session session) {
    watches.unwatchAll(session);
  }

  /** The shards whose locks EXEC needs. */
  static long shards(Worker worker, Session session, Transaction transaction) {
    ServerContext context = worker.context();
    long set = context.watches().shards(session);
    if (transaction.hasFailed() || session.watched().isDirty()) {
      return set;
    }
    Request request = worker.beginNested();
    try {
      for (QueuedCommand command : transaction.commands()) {
        if (command.command().mayWalk()) {
          return context.keyspace().allShards();
        }
        request.point(command, session);
        set |= request.locks().shardSet();
      }
      return set;
    } finally {
      worker.endNested();
    }
  }

  /** Runs a client's queued commands, under the locks of {@link #shards}. */
  public void exec(Request request, RespWriter out) {
    Session session = request.session();
    Transaction transaction = session.transaction();
    if (transaction == null) {
      out.error("ERR EXEC without MULTI");
      return;
    }
    try {
      if (transaction.hasFailed()) {
        out.error(Errors.EXEC_ABORT);
      } else if (session.watched().isDirty() || watches.anyExpired(session, request.now())) {
        out.nilArray();
      } else {
        watches.unwatchAll(session);
        TransactionAdmission.admit(request, transaction);
        run(request.worker(), session, transaction, out);
      }
    } finally {
      forget(session);
      transaction.release();
    }
  }

  private static String reason(Denial denial) {
    return switch (denial.reason()) {
      case COMMAND -> "no permission to execute the command or subcommand";
      case DATABASE -> "no permission to access the database";
      case KEY -> "no permission to touch the specified keys";
      case CHANNEL -> "no permission to access one of the channels used as arguments";
      case AUTH -> "no permission";
    };
  }

  private void run(Worker worker, Session session, Transaction transaction, RespWriter out) {
    out.array(transaction.size());
    Request request = worker.beginNested();
    session.auth().pin();
    try {
      for (QueuedCommand command : transaction.commands()) {
        request.point(command, session);
        Denial denial = Authorization.check(session, request, AclLog.Context.MULTI);
        if (denial == null) {
          executor.runNested(worker, request, out);
        } else {
          out.error(NO_LONGER_ALLOWED + reason(denial));
        }
        if (command.command().has(CommandFlags.ADMIN | CommandFlags.NO_AUTH)) {
          // The transaction sees its own changes of the user, by ACL SETUSER or AUTH.
          session.auth().unpin();
          session.auth().pin();
        }
      }
    } finally {
      session.auth().unpin();
      worker.endNested();
    }
  }
}
