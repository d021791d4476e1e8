package io.hydrion.server.resp;

import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.Worker;
import io.hydrion.execution.dispatch.InputBatch;
import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.util.time.Clock;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** State shared by all connections of one event loop. */
final class LoopContext {
  private static final Logger LOG = LoggerFactory.getLogger(LoopContext.class);

  /** How long one client's commands may run before the event loop serves other clients. */
  private static final long TIME_SLICE_NANOS = 2_000_000;

  /**
   * The total time that the event loop spends on clients' leftover commands before it reads its
   * sockets again.
   */
  private static final long CONTINUATION_NANOS_MAX = 4_000_000;

  /**
   * The most connections that the loop reads before it sends their replies. A smaller number would
   * mean more writes to the append log, since each round of replies needs one.
   */
  private static final int UNSENT_MAX = 64;

  final EventLoop eventLoop;
  final Worker worker;

  /** Supplies the event loop dedicated to replicas, which may be this one. */
  final Supplier<LoopContext> replication;

  final InputBatch input;
  final SharedBuffers buffers = new SharedBuffers();

  /** The registered epoll sockets by their descriptors. Empty with other transports. */
  final Map<Integer, DirectSocket> sockets = new HashMap<>();

  /** Whether the loop is reading its ready sockets, as opposed to running tasks. */
  private boolean isPolling;

  /*
   * A loop runs its tasks after serving all ready sockets, which may produce gigabytes of replies.
   * So connections to be closed for the memory they hold have their own queue, which the loop also
   * checks whenever it has written much.
   */
  private final Queue<Connection> closing = new ConcurrentLinkedQueue<>();

  private final Queue<ConnectionOutput> unsent = new ArrayDeque<>();

  /*
   * A connection that has used up its time slice is queued, and continues between two cycles of
   * socket reads. A short request therefore waits for one time slice of each client ahead of it,
   * but never for a whole pipeline. The task uses schedule() rather than execute(), because the
   * loop would run newly added tasks before polling its sockets.
   */
  private final Queue<Connection> unfinished = new ArrayDeque<>();

  private boolean isContinuing;

  /** Connections whose replies wait for the append log, with one waiter for all of them. */
  private Set<ConnectionOutput> held = new LinkedHashSet<>();

  private boolean awaits;

  /** The append log position that the newest replies wait for. */
  private long heldPosition;

  /**
   * The sequence number of the oldest liveness ping that this event loop has not answered, or 0 if
   * none.
   */
  final AtomicLong ping = new AtomicLong();

  private final AppendLogService durability;
  private final Clock clock;
  private final ClientMemory clientMemory;

  /** Whether the loop has served a socket in this cycle. */
  private boolean hasServed;

  /**
   * The worker's cumulative command execution time, in nanoseconds, at the end of the previous
   * event loop cycle.
   */
  private long countedNanos;

  private long countedCommands;

  LoopContext(
      EventLoop eventLoop,
      Worker worker,
      Supplier<LoopContext> replication,
      AppendLogService durability,
      Clock clock) {
    clientMemory = worker.context().clientMemory();
    this.eventLoop = eventLoop;
    this.replication = replication;
    this.worker = worker;
    this.clock = clock;
    this.durability = durability;
    input = new InputBatch(worker);
    worker.setTimeSliceNanos(TIME_SLICE_NANOS);
  }

  void beginPolling() {
    isPolling = true;
    hasServed = false;
    worker.watch().idle();
  }

  /**
   * Whether to serve a ready socket in this cycle. This is the backpressure on requests: while
   * evicted clients hold the memory, a cycle serves only one socket, and then runs the tasks that
   * close them. The other sockets are reported again.
   */
  boolean mayServe() {
    assert eventLoop.inEventLoop();
    worker.watch().busy();
    boolean isFirst = !hasServed;
    hasServed = true;
    return isFirst || !clientMemory.isBacklogged();
  }

  /** Whether input may stay in the batch, because {@link #endPolling} will run it. */
  boolean isPolling() {
    return isPolling;
  }

  /** Runs the input that is left in the batch, and sends all replies of this cycle. */
  void endPolling() {
    try {
      input.run();
    } catch (RuntimeException | Error e) {
      LOG.error("a batch of commands failed", e); // the loop must go on serving
    }
    worker.watch().busy(); // with sending, and then with the loop's tasks
    if (!unsent.isEmpty()) {
      sendAll();
    }
    isPolling = false;
  }

  /**
   * Sends a connection's replies once all ready sockets have been read: the first write wakes the
   * client process, and the rest find it awake.
   */
  void sendLater(ConnectionOutput connection) {
    assert eventLoop.inEventLoop();
    if (!isPolling && unsent.isEmpty()) {
      connection.execute(this::sendAll);
    }
    unsent.add(connection);
  }

  /**
   * Sends the waiting replies at once if many connections have some. With hundreds of ready
   * sockets, their buffers would leave the processor's cache before the cycle ends, and the clients
   * would be idle until then. Must not be called during a command.
   */
  void sendIfManyWait() {
    if (unsent.size() >= UNSENT_MAX || buffers.hasManyReplies()) {
      sendAll();
    }
  }

  private void sendAll() {
    for (ConnectionOutput connection; (connection = unsent.poll()) != null; ) {
      connection.flushIfRequested();
    }
    buffers.truncate(0);
    countCycle();
  }

  /** Counts what the loop has done since it last waited: running commands and sending replies. */
  private void countCycle() {
    WorkerStats stats = worker.stats();
    long ran = stats.commandNanos - countedNanos;
    if (ran > 0) {
      long sending = clock.nanos() - worker.timeSliceEndedNanos();
      stats.cycled(ran + sending, stats.commands - countedCommands);
      countedNanos = stats.commandNanos;
      countedCommands = stats.commands;
    }
  }

  /**
   * Whether replies that wait for an append log position may be sent. If not, the connection is
   * notified later. The first call in an event loop cycle writes all of that cycle's changes to the
   * log, and one fsync covers several cycles.
   */
  boolean isAcknowledged(
      ConnectionOutput connection, long position, ScheduledExecutorService loop) {
    assert eventLoop.inEventLoop();
    if (durability.isAcknowledged(position)) {
      return true;
    }
    heldPosition = Math.max(heldPosition, position);
    if (!awaits) {
      long gatherNanos = durability.gatherNanos();
      if (gatherNanos > 0) {
        gather(loop, System.nanoTime() + gatherNanos);
      } else if (durability.whenAcknowledged(position, new Waiter(loop))) {
        return true;
      }
      awaits = true;
    }
    held.add(connection);
    return false;
  }

  /**
   * Gathers writes for a group commit: requests the append log's acknowledgement once an event loop
   * cycle reads no new input, or the deadline passes.
   */
  private void gather(ScheduledExecutorService loop, long until) {
    long reads = worker.stats().reads;
    loop.schedule(
        () -> {
          if (worker.stats().reads > reads && until - System.nanoTime() > 0) {
            gather(loop, until);
          } else if ((held.size() == 1 && durability.trySync(heldPosition))
              || durability.whenAcknowledged(heldPosition, new Waiter(loop))) {
            forHeld(ConnectionOutput::flushHeld);
          }
        },
        0,
        TimeUnit.NANOSECONDS);
  }

  /**
   * Receives the append log's notifications on behalf of all connections whose replies are held
   * back.
   */
  private final class Waiter implements LogWaiter {
    private final Executor loop;

    Waiter(Executor loop) {
      this.loop = loop;
    }

    @Override
    public void reached(long position) {
      notifyHeld(ConnectionOutput::flushHeld);
    }

    @Override
    public void failed(long position, LogFailure why) {
      notifyHeld(ConnectionOutput::dropHeld);
    }

    private void notifyHeld(Consumer<ConnectionOutput> action) {
      try {
        loop.execute(() -> forHeld(action));
      } catch (RejectedExecutionException e) {
        // The event loop rejected the task because the server has shut down, which also closed the
        // loop's connections.
      }
    }
  }

  private void forHeld(Consumer<ConnectionOutput> action) {
    assert eventLoop.inEventLoop();
    awaits = false;
    Set<ConnectionOutput> connections = held;
    held = new LinkedHashSet<>();
    connections.forEach(action);
  }

  /** Queues a connection to run its remaining commands in the next event loop cycle. */
  void continueLater(Connection connection, ScheduledExecutorService loop) {
    assert eventLoop.inEventLoop();
    unfinished.add(connection);
    if (!isContinuing) {
      isContinuing = true;
      scheduleNextRound(loop);
    }
  }

  private void scheduleNextRound(ScheduledExecutorService loop) {
    loop.schedule(() -> continueBatches(loop), 0, TimeUnit.NANOSECONDS);
  }

  private void continueBatches(ScheduledExecutorService loop) {
    long began = System.nanoTime();
    Connection connection;
    while (System.nanoTime() - began < CONTINUATION_NANOS_MAX
        && (connection = unfinished.poll()) != null) {
      connection.continueBatch();
    }
    isContinuing = !unfinished.isEmpty();
    if (isContinuing) {
      scheduleNextRound(loop);
    }
  }

  /** Requests that a connection of this loop be closed soon. Any thread may call it. */
  void orderClose(Connection connection) {
    closing.add(connection);
    try {
      eventLoop.execute(this::closeOrdered);
    } catch (RejectedExecutionException e) {
      // The event loop rejected the task because the server has shut down, which also closed the
      // loop's connections.
    }
  }

  /** Closes the connections queued by {@link #orderClose}. */
  void closeOrdered() {
    assert eventLoop.inEventLoop();
    for (Connection connection; (connection = closing.poll()) != null; ) {
      connection.closeNow();
    }
  }
}
