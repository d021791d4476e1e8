package io.hydrion.execution;

import io.hydrion.memory.Heap;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.model.Command;
import io.hydrion.model.Flags;
import io.hydrion.observation.Observation;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.DatabaseKey;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import io.hydrion.session.Waiter;
import io.hydrion.store.StoreFullException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Collection;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** The one place where commands run and keys change. Thread-safe. */
public final class Execution {
  /*
   * Every command goes through these steps, in this order:
   *
   *   1. Lock the shards of its keys (ShardLocks describes how deadlocks are avoided).
   *   2. Check under the locks that it may still run: a pause may have begun or a slot moved.
   *   3. Run the handler; time and count it.
   *   4. Append its effects to the journal, which thus has them in the order of the changes.
   *   5. Unlock.
   *   6. Publish events, and serve clients blocked on keys that have become ready.
   *   7. Reply, but not before the append log has the effects: Effects.takePosition returns the
   *      log position that the reply has to wait for, and its sender waits. So it does for
   *      replicas, if they have to confirm the changes (Worker.takeUnconfirmed).
   *
   * The methods differ as follows:
   *
   *   run       a client's command. A single shard's lock is kept for the next command.
   *   runNested a command nested in another (EXEC, scripts): under its locks, in its record;
   *             further locks are taken as needed. The outer command does steps 5 to 7.
   *   serve     the command of a blocked client, run again because a key has become ready.
   *   finish    a command whose client has waited for background work.
   *   runAside  a command that may take long, on a thread of its own.
   *   runBatch  commands of this server's primary: step 3 on several threads, the others once.
   *   replay    a command of an append log: steps 1 and 3 only.
   *   begin     changes without a command: expiry, eviction, calls of the embedding application.
   */
  private static final Logger LOG = LogManager.getLogger(Execution.class);

  /** When to try again what the guard holds. */
  private static final long HELD_MILLIS = 10;

  /** The outcome of a client's command. */
  enum Outcome {
    /** It has run, and replied unless it blocks its client. */
    DONE,
    /** Other restrictions are in force now than when it was checked; it has not run. */
    CHECK_AGAIN,
    /** Another thread has held its keys for too long; it has not run. */
    BUSY,
    /** It found no room for {@link Worker#lackingBytes}; it has changed nothing and not replied. */
    NO_MEMORY
  }

  private final Environment environment;
  private final Conditions conditions;
  private final Observation observation;
  private final Notifications notifications;
  private final SlabAllocator slabs;
  private final Handler[] handlers;
  private final Blocking blocking;
  private final BackgroundWork background;
  private final LongCommands longCommands;
  private final SpareWorkers workers;
  private final Pause pause;
  private final LocalExpiries localExpiries;
  private volatile @Nullable Guard guard;

  /**
   * @param rows the commands of the environment's table, and the code of each
   */
  public Execution(Environment environment, Collection<Row> rows, Pause pause, Timers timers) {
    this.pause = pause;
    slabs = environment.keyspace().slabs();
    localExpiries = new LocalExpiries(environment.keyspace());
    this.environment = environment;
    conditions = environment.conditions();
    observation = environment.observation();
    notifications = new Notifications(conditions, environment.pubSub());
    handlers = new Handler[environment.commands().all().size()];
    rows.forEach(this::add);
    blocking = new Blocking(environment, this, timers);
    workers = new SpareWorkers(environment);
    background = new BackgroundWork(environment, this, workers);
    longCommands = new LongCommands(environment, this, workers);
  }

  private void add(Row row) {
    handlers[row.command().id()] = row.handler();
    row.subcommands().forEach(this::add);
  }

  public Blocking blocking() {
    return blocking;
  }

  LocalExpiries localExpiries() {
    return localExpiries;
  }

  public BackgroundWork background() {
    return background;
  }

  SpareWorkers spareWorkers() {
    return workers;
  }

  /** See {@link Worker#forgetValues}; for the workers that belong to no thread. */
  public void forgetValues() {
    workers.forgetValues();
  }

  /** Ends the threads that run commands for waiting clients. */
  public void close() {
    background.close();
    longCommands.close();
  }

  /** Sets a check for every command under its locks; null: none. */
  public void setGuard(@Nullable Guard value) {
    guard = value;
  }

  /**
   * Asks the guard about a client's command before all other checks.
   *
   * @return the error to reply; null when it may run
   */
  @Nullable String refusal(Worker w, Request q) {
    Guard current = guard;
    if (current == null || q.session().isPrimary()) {
      return null;
    }
    w.locks().awaitAll(shards(w, q));
    try {
      return current.refuse(q);
    } finally {
      w.locks().release();
    }
  }

  /** Lets another server run a command that the guard has refused; false when none can. */
  boolean passOn(Request q, String refusal) {
    Guard current = guard;
    boolean isPassedOn = current != null && q.mayRunAside() && current.passOn(q, refusal);
    boolean runsAgain = q.session().halt() == Session.Halt.POSTPONED;
    if (isPassedOn && !runsAgain && q.command().has(Flags.LOCKS_QUEUED)) {
      Transactions.discard(environment, q.session());
    }
    return isPassedOn;
  }

  /** Whether another server can run a command that the guard has refused. */
  boolean mayPassOn(Request q, String refusal) {
    Guard current = guard;
    return current != null && q.mayRunAside() && current.mayPassOn(q, refusal);
  }

  // ---- commands of clients

  /**
   * Runs the request's command, which has passed the checks.
   *
   * @param restrictions the restrictions in force when it was checked
   */
  Outcome run(Worker w, Request q, int restrictions) {
    Command command = q.command();
    Locks locks = w.locks();
    w.timer().calling(command);
    if (!command.hasOneKey()) {
      return runUnderMany(w, q, restrictions);
    }
    if (!locks.hold(q.shardOfKey(1))) {
      return Outcome.BUSY;
    }
    if (conditions.restrictions() != restrictions) {
      locks.release();
      return Outcome.CHECK_AGAIN;
    }
    Outcome outcome = invoke(w, q, handlers[command.id()], w.out(), true);
    if (!w.changes().isEmpty()) {
      locks.release();
      settle(w);
    }
    return outcome;
  }

  private Outcome runUnderMany(Worker w, Request q, int restrictions) {
    Locks locks = w.locks();
    if (q.does(Flags.LONG) && q.mayRunAside()) {
      String refusal = refusal(w, q);
      if (refusal == null) {
        w.setLongTurn(longCommands.begin(q));
      } else {
        refuse(q, refusal, w.out());
      }
      return Outcome.DONE;
    }
    if (!locks.holdAll(shards(w, q), q.does(Flags.REACHES))) {
      return Outcome.BUSY;
    }
    Outcome outcome;
    try {
      if (conditions.restrictions() != restrictions) {
        return Outcome.CHECK_AGAIN;
      }
      outcome = invoke(w, q, handlers[q.command().id()], w.out(), true);
    } finally {
      locks.release();
    }
    settle(w);
    return outcome;
  }

  /**
   * Adds the client's next command to the long one that it waits for, if it is of the same kind.
   *
   * @param q a command that needs no check but those under its locks
   */
  boolean joinLongTurn(Worker w, Request q) {
    LongCommands.Turn turn = w.longTurn();
    return turn != null && q.does(Flags.LONG) && refusal(w, q) == null && turn.add(q);
  }

  /** The shards that a command needs; for EXEC those of the queued commands and watched keys. */
  private long shards(Worker w, Request q) {
    Transaction t = q.session().transaction();
    return t != null && q.command().has(Flags.LOCKS_QUEUED)
        ? Transactions.shards(w, q.session(), t)
        : q.shardSet();
  }

  /**
   * Runs a command within the running one, under its locks and in its record.
   *
   * @param q made by {@link Worker#beginNested}; it points at the command
   */
  public void runNested(Worker w, Request q, RespWriter out) {
    long missing = q.shardSet() & ~w.locks().held();
    if (missing != 0) {
      w.locks().holdMore(missing);
    }
    w.timer().calling(q.command());
    invoke(w, q, handlers[q.command().id()], out);
    w.effects().endNested();
  }

  /** Publishes what has changed, and serves blocked clients. No lock is held. */
  void settle(Worker w) {
    Changes changes = w.changes();
    if (changes.isEmpty()) {
      return;
    }
    notifications.publish(w, changes.takeNotices());
    for (DatabaseKey key; (key = changes.takeReady()) != null; ) {
      blocking.serve(w, key);
      notifications.publish(w, changes.takeNotices());
    }
  }

  // ---- commands of waiting clients

  /**
   * Runs the command of a blocked client again because one of its keys may be ready.
   *
   * @return the reply; null when the client keeps waiting, or no longer waits
   */
  byte @Nullable [] serve(Worker w, Waiter waiter) {
    w.locks().awaitAll(waiter.shardSet);
    try {
      if (waiter.done.get()) {
        return null;
      }
      RespWriter out = w.servingOut();
      out.clear();
      out.setResp3(waiter.session.isResp3());
      Request q = w.servingRequest();
      q.point(waiter.command, waiter.session);
      q.setRetry();
      Guard current = guard;
      if (current != null && current.isHeld(q)) {
        long soon = environment.clock().millis() + HELD_MILLIS;
        waiter.keys.forEach(key -> blocking.tryAgainAt(key, soon));
        return null;
      }
      w.timer().restart();
      String refusal = Authorization.refuse(waiter.session, q);
      if (refusal == null) {
        invoke(w, q, handlers[q.command().id()], out);
      } else {
        out.error(refusal);
      }
      if (q.waits() || !waiter.done.compareAndSet(false, true)) {
        return null;
      }
      environment.waiters().remove(waiter);
      return out.toBytes();
    } finally {
      w.locks().release();
    }
  }

  /**
   * Finishes the command of a client that has waited for background work.
   *
   * @param shards the shards of its keys
   * @return the reply; null when more work has to be done first
   */
  byte @Nullable [] finish(Worker w, Request q, long shards, Handler then) {
    w.locks().awaitAll(shards);
    try {
      RespWriter out = w.out();
      w.timer().calling(q.command());
      invoke(w, q, then, out);
      return q.waits() ? null : out.toBytes();
    } finally {
      w.locks().release();
    }
  }

  /** Runs a command on a thread of its own while only its client waits. */
  byte[] runAside(Worker w, Request q) {
    try {
      awaitAllowed(w, q);
      w.timer().calling(q.command());
      invoke(w, q, handlers[q.command().id()], w.out());
      byte[] reply = Heap.tryBytes(w.out().length());
      if (reply == null) {
        q.session().outlet().close(true);
        return Bytes.EMPTY;
      }
      System.arraycopy(w.out().bytes(), 0, reply, 0, reply.length);
      return reply;
    } finally {
      w.locks().release();
    }
  }

  /** Locks the shards of a command at a moment when clients are not paused. */
  private void awaitAllowed(Worker w, Request q) {
    while (true) {
      w.locks().awaitAll(shards(w, q), q.does(Flags.REACHES));
      Guard current = guard;
      boolean isHeld = current != null && current.isHeld(q);
      if (!isHeld && !pause.holdsBack(q.flags())) {
        return;
      }
      w.locks().release();
      if (isHeld) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
      } else {
        pause.awaitWrites();
      }
    }
  }

  // ---- other callers

  /**
   * Runs commands of this server's primary as one atomic change.
   *
   * @return false if another thread has held their keys for too long; none has run then
   */
  boolean runBatch(Worker w, ParallelBatch batch) {
    if (!w.locks().holdAll(batch.shards(), false)) {
      return false;
    }
    try {
      w.effects().begin();
      w.timer().restart();
      batch.run(w);
      w.timer().restart();
      w.effects().passSource();
      w.effects().append();
    } finally {
      w.locks().release();
    }
    settle(w);
    return true;
  }

  /** Runs one command of a batch, whose locks are held. */
  void runLocked(Worker w, Request q) {
    w.timer().calling(q.command());
    invoke(w, q, handlers[q.command().id()], w.out());
  }

  /** Replays a command of an append log, only for its effects on keys. */
  public void replay(Worker w, Request q) throws IOException {
    assert w.isReplaying();
    w.locks().awaitAll(q.shardSet(), q.does(Flags.REACHES));
    try {
      handlers[q.command().id()].handle(q, w.out());
    } catch (StoreFullException e) {
      throw new IOException("Out of memory while running the append only file again", e);
    } finally {
      q.db().closeDrafts();
      w.locks().release();
      w.changes().clear();
    }
  }

  /**
   * Begins changes to the keys of a shard without a command; {@link #end} must follow, and {@link
   * #settle} once no lock is held.
   */
  void begin(Worker w, int shard) {
    w.locks().awaitAll(1L << shard);
    w.effects().begin();
  }

  /** Ends what {@link #begin} began: each change is a record of its own. */
  void end(Worker w) {
    try {
      w.effects().appendEach();
    } finally {
      w.locks().release();
    }
  }

  // ---- running a handler

  /** Runs a handler whose locks are held, logs its effects, counts and times it. */
  private void invoke(Worker w, Request q, Handler handler, RespWriter out) {
    Outcome unused = invoke(w, q, handler, out, false);
  }

  /** As above; {@code mayRepeat} if the caller can deal with {@link Outcome#NO_MEMORY}. */
  private Outcome invoke(Worker w, Request q, Handler handler, RespWriter out, boolean mayRepeat) {
    Command command = q.command();
    long written = out.drained() + out.length();
    out.forgetErrors();
    long began = w.timer().lastNanos();
    Effects effects = w.effects();
    effects.begin();
    long changes = w.stats().dirty;
    if (!handle(q, handler, out, effects, mayRepeat)) {
      effects.append(); // keys that it found expired
      return Outcome.NO_MEMORY;
    }
    if (effects.hasSource() && !w.isNested()) {
      effects.passSource();
    }
    if (effects.isKept()) {
      if (w.stats().dirty != changes && command.has(Flags.CHANGES)) {
        effects.changed(q);
      }
      if (!w.isNested()) {
        effects.append();
      }
    }
    if (conditions.isWritableReplica() && w.stats().dirty != changes && !q.session().isPrimary()) {
      localExpiries.note(q);
    }
    if (conditions.holdsReplies() && !w.isNested()) {
      hold(w, q, out, written, w.stats().dirty != changes);
    }
    boolean failed = out.takeErrors();
    boolean isRetry = q.isRetry();
    if (!isRetry) {
      w.stats().commands++;
    }
    if (q.waits()) {
      w.timer().waits(command, isRetry);
      beginWaiting(w, q);
      return Outcome.DONE;
    }
    if (failed) {
      w.stats().failed[command.id()]++;
    }
    long replied = Math.max(0, out.drained() + out.length() - written);
    long elapsed = w.timer().called(command, q.byteCount() + replied, began, isRetry);
    if (elapsed != CommandTimer.IN_RUN) {
      observe(w, q, elapsed, replied);
    }
    return Outcome.DONE;
  }

  /** Makes the reply to a command wait for replicas, if it has to. */
  private void hold(Worker w, Request q, RespWriter out, long written, boolean isChange) {
    if (out.drained() + out.length() > written
        && (isChange || w.locks().held() != 0) // it has read a key
        && conditions.holds(q.session(), isChange)) {
      long offset = environment.journal().changedOffset();
      w.holdReply(out, written, offset, isChange, conditions.needsAll(q.session()));
    }
  }

  private void observe(Worker w, Request q, long elapsedNs, long replyBytes) {
    Command command = q.command();
    if (!command.isBrief()) {
      w.readClock();
    }
    observation.ran(command, q, q.session(), w.nowMillis(), elapsedNs);
    long requestBytes = w.isNested() ? 0 : q.respLength();
    observation.carried(command, q, q.session(), w.nowMillis(), requestBytes, replyBytes);
    // What a script calls is part of the script's cost.
    if (observation.hotKeys().isActive() && !w.isCalledByScript()) {
      observation.hotKeys().ran(command, q, elapsedNs, q.respLength() + replyBytes);
    }
    if (!q.isRetry()) {
      observation.show(w, command, q, q.session(), q.db().index());
    }
  }

  /** Blocks the client of a command that has not replied; its locks are held. */
  private void beginWaiting(Worker w, Request q) {
    q.takeAttempts().forEach(blocking::tryAgainAt);
    if (q.isRetry()) {
      return; // it is already waiting
    }
    observation.show(w, q.command(), q, q.session(), q.db().index());
    Request.Wait wait = q.waitForKeys();
    Request.Work work = q.work();
    if (wait != null) {
      blocking.begin(q, wait);
    } else if (work != null) {
      background.begin(q, work);
    }
  }

  /**
   * Runs a handler; whatever fails in it, there is a reply and a record that can be replayed.
   *
   * @return false when there is neither, and the command is to be repeated once there is memory
   */
  private boolean handle(
      Request q, Handler handler, RespWriter out, Effects effects, boolean mayRepeat) {
    long changes = q.worker().stats().dirty;
    int length = out.length();
    long drained = out.drained();
    Session s = q.session();
    try {
      Guard current = guard;
      String refusal = current == null ? null : current.refuse(q);
      if (refusal == null) {
        if (slabs.isStarved() && q.command().has(Flags.DENYOOM)) {
          q.requireHeadroom();
        }
        handler.handle(q, out);
        assert out.drained() != drained
            || Replies.areWhole(out.bytes(), length, out.length(), mayReplyOften(q.command()));
      } else {
        refuse(q, refusal, out);
      }
    } catch (StoreFullException e) {
      effects.dropUnfinished();
      // A large allocation is a command's first change; a small one may follow uncounted others.
      boolean isUntouched =
          e.bytes() > Reclaimer.LARGE_BYTES
              && q.worker().stats().dirty == changes
              && out.drained() == drained;
      if (mayRepeat && isUntouched && q.command().has(Flags.DENYOOM) && !s.isPrimary()) {
        out.truncate(length);
        q.worker().lackingBytes = e.bytes();
        return false;
      }
      replaceReply(s, out, length, drained, Errors.OUT_OF_MEMORY);
    } catch (ReplyTooLargeException e) {
      effects.dropUnfinished();
      out.truncate(out.drained() == drained ? length : 0);
      s.closeAfterReply();
    } catch (RuntimeException | AssertionError | StackOverflowError e) {
      LOG.error("command {} failed", q.command().fullName(), e);
      effects.dropUnfinished();
      String text = "ERR internal error in '" + q.command().fullName() + "', see the server's log";
      replaceReply(s, out, length, drained, text);
    } finally {
      q.db().closeDrafts();
    }
    return true;
  }

  private void refuse(Request q, String refusal, RespWriter out) {
    if (!passOn(q, refusal)) {
      if (q.command().has(Flags.LOCKS_QUEUED)) {
        Transactions.discard(environment, q.session());
      }
      out.error(refusal);
    }
  }

  /**
   * Whether a command may send several replies: (P|S)SUBSCRIBE and similar do, one per channel,
   * within EXEC too.
   */
  private static boolean mayReplyOften(Command command) {
    return command.has(Flags.PUBSUB) || command.has(Flags.LOCKS_QUEUED);
  }

  /** Replaces what a handler has written by an error, unless part of it has already been sent. */
  private static void replaceReply(
      Session s, RespWriter out, int length, long drained, String error) {
    if (out.drained() == drained) {
      out.truncate(length);
    } else {
      s.closeAfterReply();
    }
    out.error(error);
  }
}
