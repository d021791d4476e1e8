package io.hydrion.execution.eviction;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.Session;
import io.hydrion.time.Clock;
import io.hydrion.util.FairQueue;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Admits large requests while they are received. Those that do not fit beside the keys and the
 * other requests take turns, so that keys are evicted for one of them at most. Thread-safe.
 */
public final class LargeRequests {
  /** Smaller requests never wait. */
  public static final int MEDIUM_BYTES = 32 * 1024;

  /** Smaller requests wait only when clients are about to be closed, and only once. */
  public static final int LARGE_BYTES = 256 * 1024;

  /** How long a medium request waits at most: a crowd that stalls has to be read to be closed. */
  static final long MEDIUM_WAIT_MILLIS = 5000;

  /** A request is in memory up to five times: also in the store, the log and the backlog. */
  private static final int COPIES = 5;

  /** How long the turn of a large request lasts while others wait. */
  static final long PATIENCE_MILLIS = 2000;

  /** A client that sends less in its turn has stalled. */
  static final int PROGRESS_BYTES = 64 * 1024;

  private record Waiter(
      Session session, List<?> flow, long bytes, long sinceMillis, Runnable resume) {}

  private final MemoryBudget budget;
  private final ClientMemory clients;
  private final Clock clock;

  @GuardedBy("this")
  private final FairQueue<Session> queue = new FairQueue<>();

  @GuardedBy("this")
  private final Map<Session, Waiter> waiters = new LinkedHashMap<>();

  /** Whose turn it is; null: nobody's, and nobody waits. Changed under the lock. */
  private volatile @Nullable Session current;

  @GuardedBy("this")
  private long progressBytes;

  @GuardedBy("this")
  private long turnEndMillis;

  LargeRequests(MemoryBudget budget, ClientMemory clients, Clock clock) {
    this.budget = budget;
    this.clients = clients;
    this.clock = clock;
  }

  /**
   * Whether a client may go on sending a request of this size, which includes what it has queued in
   * a transaction. Other nodes never wait: they have admitted it. {@link #leave} must follow.
   *
   * @param resume runs on any thread when a client that may not should ask again; must not block
   */
  public boolean admits(Session session, long bytes, Runnable resume) {
    if (session.peer() != Session.Peer.CLIENT || fits(session, bytes, 0)) {
      return true;
    }
    synchronized (this) {
      if (current == null) {
        beginTurn(session, bytes);
      } else if (current != session && !waiters.containsKey(session)) {
        Waiter waiter = new Waiter(session, session.flow(), bytes, clock.monotonicMillis(), resume);
        waiters.put(session, waiter);
        queue.add(waiter.flow, session);
      }
      return current == session;
    }
  }

  /**
   * Whether all that is under way can be copied, and takes a third of the clients' allowance at
   * most: an array from the pool may be twice as long as is counted, and fills up before its client
   * waits. For a medium request it is half of the allowance.
   *
   * @param promised the bytes of other requests that are about to go on
   */
  private boolean fits(Session session, long bytes, long promised) {
    long more = promised + bytes - session.buffers().queryCapacity - session.queuedBytes();
    if (bytes < LARGE_BYTES) {
      return clients.total() + more <= clients.bound() / 2;
    }
    return COPIES * (budget.inTransit() + more) <= budget.spare()
        && clients.total() + more <= clients.bound() / 3;
  }

  /**
   * Ends a client's turn or wait: its command has run, or it has gone.
   *
   * @return whether memory is so short that requests take turns
   */
  public boolean leave(Session session) {
    if (current == null) {
      return false;
    }
    synchronized (this) {
      if (current == session) {
        passTurn();
      } else {
        resume(session);
      }
      return current != null;
    }
  }

  /** Resumes the clients that fit now, and ends a turn that has lasted long. To be called often. */
  synchronized void tick() {
    Session session = current;
    if (session == null) {
      return;
    }
    long now = clock.monotonicMillis();
    long promised = 0; // each reads on before it asks again, so not all may count on the same room
    for (Waiter waiter : List.copyOf(waiters.values())) {
      boolean isOverdue =
          waiter.bytes < LARGE_BYTES && now - waiter.sinceMillis >= MEDIUM_WAIT_MILLIS;
      if (isOverdue || fits(waiter.session, waiter.bytes, promised)) {
        promised += waiter.bytes;
        resume(waiter.session);
      }
    }
    if (!waiters.isEmpty() && now >= turnEndMillis) {
      boolean hasStalled =
          session.halt() == Session.Halt.NONE
              && session.buffers().queryBytes - progressBytes < PROGRESS_BYTES;
      if (hasStalled && session.buffers().queryCapacity > budget.transientMax()) {
        clients.evict(session);
      }
      passTurn(); // it asks again when its buffer is full
    }
  }

  @GuardedBy("this")
  private void beginTurn(Session session, long bytes) {
    current = session;
    progressBytes = session.buffers().queryBytes;
    turnEndMillis = clock.monotonicMillis() + (bytes < LARGE_BYTES ? 0 : PATIENCE_MILLIS);
  }

  @GuardedBy("this")
  private void passTurn() {
    Session next = queue.poll();
    if (next == null) {
      current = null;
    } else {
      beginTurn(next, requireNonNull(waiters.get(next)).bytes);
      resume(next);
    }
  }

  @GuardedBy("this")
  private void resume(Session session) {
    Waiter waiter = waiters.remove(session);
    if (waiter != null) {
      queue.remove(waiter.flow, session);
      waiter.resume.run();
    }
  }
}
