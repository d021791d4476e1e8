package io.hydrion.execution.eviction;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.Session;
import io.hydrion.time.Clock;
import io.hydrion.util.FairQueue;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Admits large requests while they are received. Those that do not fit beside the keys and the
 * other requests take turns, so that keys are evicted for one of them at most. Thread-safe.
 */
public final class LargeRequests {
  /** Smaller requests never wait. */
  public static final int BYTES_MIN = 256 * 1024;

  /** A request is in memory up to five times: also in the store, the log and the backlog. */
  private static final int COPIES = 5;

  /** How long a turn lasts while others wait. */
  static final long PATIENCE_MILLIS = 2000;

  /** A client that sends less in its turn has stalled. */
  static final int PROGRESS_BYTES = 64 * 1024;

  private record Waiter(Session session, List<?> flow, long bytes, Runnable resume) {}

  private final MemoryBudget budget;
  private final ClientMemory clients;
  private final Clock clock;

  @GuardedBy("this")
  private final FairQueue<Session> queue = new FairQueue<>();

  @GuardedBy("this")
  private final Map<Session, Waiter> waiters = new HashMap<>();

  /** Whose turn it is; null: nobody's, and nobody waits. Changed under the lock. */
  private volatile @Nullable Session current;

  @GuardedBy("this")
  private long progressBytes;

  @GuardedBy("this")
  private long progressMillis;

  LargeRequests(MemoryBudget budget, ClientMemory clients, Clock clock) {
    this.budget = budget;
    this.clients = clients;
    this.clock = clock;
  }

  /**
   * Whether a client may get a buffer for a request of this size. Other nodes never wait: many
   * clients share their connection. {@link #leave} must follow.
   *
   * @param resume runs on any thread when a client that may not should ask again; must not block
   */
  public boolean admits(Session session, long bytes, Runnable resume) {
    if (session.peer() != Session.Peer.CLIENT || fits(session, bytes)) {
      return true;
    }
    synchronized (this) {
      if (current == null) {
        beginTurn(session);
      } else if (current != session && !waiters.containsKey(session)) {
        Waiter waiter = new Waiter(session, session.flow(), bytes, resume);
        waiters.put(session, waiter);
        queue.add(waiter.flow, session);
      }
      return current == session;
    }
  }

  /**
   * Whether all that is under way can be copied, and takes a third of the clients' allowance at
   * most: an array from the pool may be twice as long as is counted, and fills up before its client
   * waits.
   */
  private boolean fits(Session session, long bytes) {
    long own = session.buffers().queryCapacity;
    return COPIES * (budget.inTransit() - own + bytes) <= budget.spare()
        && clients.total() - own + bytes <= clients.bound() / 3;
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
    long promised = 0; // each reads on before it asks again, so not all may count on the same room
    for (Waiter waiter : List.copyOf(waiters.values())) {
      if (fits(waiter.session, promised + waiter.bytes)) {
        promised += waiter.bytes;
        resume(waiter.session);
      }
    }
    if (!waiters.isEmpty() && clock.monotonicMillis() - progressMillis >= PATIENCE_MILLIS) {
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
  private void beginTurn(Session session) {
    current = session;
    progressBytes = session.buffers().queryBytes;
    progressMillis = clock.monotonicMillis();
  }

  @GuardedBy("this")
  private void passTurn() {
    Session next = queue.poll();
    if (next == null) {
      current = null;
    } else {
      beginTurn(next);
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
