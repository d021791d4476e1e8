package io.hydrion.server.resp;

import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.Worker;
import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.util.time.Clock;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What the connections of one event loop share. */
final class LoopContext {

  /** How long one client's commands run before the others get their turn. */
  private static final long TURN_NANOS_MAX = 2_000_000;

  /**
   * How long clients whose turn had ended may continue, all together, before sockets are read
   * again.
   */
  private static final long TURNS_NANOS_MAX = 4_000_000;

  final EventLoop eventLoop;
  final Worker worker;

  /**
   * The loop that serves only the replicas of a cluster; null for that one, and without a cluster.
   */
  final @Nullable LoopContext replication;

  private final byte[] scratch = new byte[ReadAllocator.SMALL_BYTES];
  private byte[] largeScratch = {};

  /*
   * A loop runs its tasks after serving all ready sockets, which may produce gigabytes of replies.
   * So connections to be closed for the memory they hold have their own queue, which the loop also
   * checks whenever it has written much.
   */
  private final Queue<Connection> closing = new ConcurrentLinkedQueue<>();

  private final Queue<ConnectionOutput> unsent = new ArrayDeque<>();

  /*
   * Connections whose turn has ended are queued, and continue between two rounds of reads: so a
   * client with a short request waits for one turn of each client before it, but never for
   * another's whole pipeline. The task is scheduled, not executed, since the loop would run tasks
   * that are added meanwhile before it polls its sockets.
   */
  private final Queue<Connection> unfinished = new ArrayDeque<>();

  private boolean isContinuing;

  /** Connections whose replies wait for the append log, with one waiter for all of them. */
  private Set<ConnectionOutput> held = new LinkedHashSet<>();

  private boolean awaits;

  /** The log position that the newest replies wait for. */
  private long heldPosition;

  /** The number of the oldest ping that the loop has not answered; 0: none. */
  final AtomicLong ping = new AtomicLong();

  private final AppendLogService durability;
  private final Clock clock;

  /** What the worker's statistics were at the end of the last cycle. */
  private long countedNanos;

  private long countedCommands;

  LoopContext(
      EventLoop eventLoop,
      Worker worker,
      @Nullable LoopContext replication,
      AppendLogService durability,
      Clock clock) {
    this.eventLoop = eventLoop;
    this.replication = replication;
    this.worker = worker;
    this.clock = clock;
    this.durability = durability;
    worker.setTimeSliceNanos(TURN_NANOS_MAX);
  }

  /** The array in which a read of this many bytes is parsed and run. */
  byte[] scratch(int bytes) {
    if (bytes <= scratch.length) {
      return scratch;
    }
    if (largeScratch.length < bytes) {
      largeScratch = new byte[Math.max(bytes, ReadAllocator.LARGE_BYTES)];
    }
    return largeScratch;
  }

  /**
   * Sends a connection's replies once all ready sockets have been read: the first write wakes the
   * client process, and the rest find it awake.
   */
  void sendLater(ConnectionOutput connection, Executor loop) {
    if (unsent.isEmpty()) {
      loop.execute(this::sendAll);
    }
    unsent.add(connection);
  }

  private void sendAll() {
    for (ConnectionOutput connection; (connection = unsent.poll()) != null; ) {
      connection.flush();
    }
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
   * Whether a connection's replies, which wait for a log position, may be sent. The first call in a
   * round writes the log, with all changes of the round; a sync covers several rounds. If they may
   * not be sent yet, the connection is notified later.
   */
  boolean isAcknowledged(
      ConnectionOutput connection, long position, ScheduledExecutorService loop) {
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

  /** Asks the log as soon as a round brings nothing new, or the time is up. */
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

  /** Notified by the log on behalf of all held connections. */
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
        // The loop has shut down with the server, and its connections with it.
      }
    }
  }

  private void forHeld(Consumer<ConnectionOutput> action) {
    awaits = false;
    Set<ConnectionOutput> connections = held;
    held = new LinkedHashSet<>();
    connections.forEach(action);
  }

  /** Continues a connection in the loop's next round. */
  void continueLater(Connection connection, ScheduledExecutorService loop) {
    unfinished.add(connection);
    if (!isContinuing) {
      isContinuing = true;
      scheduleNextRound(loop);
    }
  }

  private void scheduleNextRound(ScheduledExecutorService loop) {
    loop.schedule(() -> continueTurns(loop), 0, TimeUnit.NANOSECONDS);
  }

  private void continueTurns(ScheduledExecutorService loop) {
    long began = System.nanoTime();
    Connection connection;
    while (System.nanoTime() - began < TURNS_NANOS_MAX
        && (connection = unfinished.poll()) != null) {
      connection.continueTurn();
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
      // The loop has shut down with the server, and its connections with it.
    }
  }

  /** Closes the connections for which that has been requested. */
  void closeOrdered() {
    for (Connection connection; (connection = closing.poll()) != null; ) {
      connection.closeNow();
    }
  }
}
