package io.hydrion.execution;

import io.hydrion.access.AccessLog;
import io.hydrion.access.Denial;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.QueuedCommand;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import io.hydrion.session.Watches;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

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
  private static final Logger LOG = LogManager.getLogger(Transactions.class);

  /** Transactions smaller than this, in bytes, are queued without a check of free memory. */
  private static final int LARGE = 1024 * 1024;

  private static final String NO_LONGER_ALLOWED =
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC"
          + " call. This command is no longer allowed for the following reason: ";

  private final Environment environment;
  private final Execution execution;
  private final Watches watches;
  private final ClientMemory clientMemory;

  public Transactions(Environment environment, Execution execution) {
    this.environment = environment;
    this.execution = execution;
    clientMemory = environment.clientMemory();
    watches = environment.watches();
  }

  /** Starts queueing a client's commands. */
  public void begin(Session s) {
    s.setTransaction(new Transaction());
  }

  /**
   * Queues a command.
   *
   * @return false when there is no memory for it; no reply has been written then
   */
  @SuppressWarnings("NonAtomicVolatileUpdate") // only the session's own thread writes it
  boolean add(Session s, Transaction t, Request q) {
    if (t.hasFailed() || s.isDirty()) {
      return true;
    }
    if (t.memory() + q.byteCount() > LARGE && !Heap.hasRoomFor(q.byteCount())) {
      return false;
    }
    t.add(q.queue());
    if (q.byteCount() > LARGE) { // its query buffer is about to be released, and must not count too
      s.queryCapacity = Math.max(0, s.queryCapacity - q.byteCount());
    }
    clientMemory.update(s);
    if (t.memory() > environment.settings().clientQueryBufferLimit()) {
      LOG.warn("Closing client {} that queued too much in a transaction", s.address());
      s.closeAfterReply();
    }
    return true;
  }

  /**
   * Discards a client's queued commands and watches. The caller holds the locks of the shards of
   * all watched keys, or no lock.
   */
  public void discard(Session s) {
    discard(environment, s);
  }

  static void discard(Environment environment, Session s) {
    if (s.isInTransaction()) {
      s.setTransaction(null);
      environment.clientMemory().update(s);
    }
    environment.watches().unwatchAll(s);
  }

  /** Makes the client watch its command's keys, starting at an argument; their locks are held. */
  public void watch(Request q, int firstKey) {
    Session s = q.session();
    if (s.isDirty()) {
      return; // EXEC will fail anyway
    }
    for (int i = firstKey; i < q.argc(); i++) {
      watches.watch(s, q.db().index(), q.key(i), q.now());
    }
  }

  /** Removes all watches of a client. The caller holds no lock. */
  public void unwatch(Session s) {
    watches.unwatchAll(s);
  }

  /** The shards whose locks EXEC needs. */
  static long shards(Worker w, Session s, Transaction t) {
    Environment environment = w.environment();
    long set = environment.watches().shards(s);
    if (t.hasFailed() || s.isDirty()) {
      return set;
    }
    Request q = w.beginNested();
    try {
      for (QueuedCommand command : t.commands()) {
        if (command.command().mayWalk()) {
          return environment.keyspace().allShards();
        }
        q.point(command, s);
        set |= q.shardSet();
      }
      return set;
    } finally {
      w.endNested();
    }
  }

  /** Runs a client's queued commands, under the locks of {@link #shards}. */
  public void exec(Request q, RespWriter out) {
    Session s = q.session();
    Transaction t = s.transaction();
    if (t == null) {
      out.error("ERR EXEC without MULTI");
      return;
    }
    q.worker().readClock();
    try {
      if (t.hasFailed()) {
        out.error(Errors.EXEC_ABORT);
      } else if (s.isDirty() || watches.anyExpired(s, q.now())) {
        out.nilArray();
      } else {
        watches.unwatchAll(s);
        run(q.worker(), s, t, out);
      }
    } finally {
      discard(s);
      t.commands().forEach(command -> BufferPool.release(command.bytes()));
    }
  }

  private static String reason(Denial denial) {
    return switch (denial.reason()) {
      case COMMAND -> "no permission to execute the command or subcommand";
      case KEY -> "no permission to touch the specified keys";
      case CHANNEL -> "no permission to access one of the channels used as arguments";
      case AUTH -> "no permission";
    };
  }

  private void run(Worker w, Session s, Transaction t, RespWriter out) {
    out.array(t.size());
    Request q = w.beginNested();
    try {
      for (QueuedCommand command : t.commands()) {
        q.point(command, s);
        Denial denial = Authorization.check(s, q, AccessLog.Context.MULTI);
        if (denial == null) {
          execution.runNested(w, q, out);
        } else {
          out.error(NO_LONGER_ALLOWED + reason(denial));
        }
      }
    } finally {
      w.endNested();
    }
  }
}
