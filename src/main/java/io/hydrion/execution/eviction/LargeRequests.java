package io.hydrion.execution.eviction;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.ServerFlags;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.Session;
import io.hydrion.time.Clock;
import io.hydrion.util.FairQueue;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Admits large requests while they are received. Those that do not fit beside the keys and the
 * other requests take turns, so that keys are evicted for one of them at most. Thread-safe.
 */
public final class LargeRequests {
  private static final Logger LOG = LogManager.getLogger(LargeRequests.class);

  /** Smaller requests never wait. */
  private static final int SMALL_BYTES = 4096;

  /** Smaller requests wait only for each other. */
  public static final int MEDIUM_BYTES = 32 * 1024;

  /** Smaller requests wait only for the clients' allowance, not for the heap. */
  public static final int LARGE_BYTES = 256 * 1024;

  /** How much to read of a request that may have to wait {@linkplain #isCrowded in a crowd}. */
  public static final int PEEK_BYTES = 2048;

  /** What a waiting client may hold after one usual read. */
  private static final int READ_BYTES = 64 * 1024;

  /** A request has stalled when less than this arrives within {@link #PATIENCE_MILLIS}. */
  public static final int PROGRESS_BYTES = 64 * 1024;

  /** A request is in memory up to five times: also in the store, the log and the backlog. */
  private static final int COPIES = 5;

  /** How long the turn of a large request lasts while others wait. */
  public static final long PATIENCE_MILLIS = 2000;

  /** A client is overdue when it has waited through turns that ran out for so long in all. */
  static final long OVERDUE_MILLIS = 2 * PATIENCE_MILLIS;

  private static final long EXTENDED_MILLIS_MAX = 10_000;
  private static final long WARNING_MILLIS = 60_000;

  /** A RESP connection, or one request over HTTP. Any thread calls its methods; none may block. */
  public interface Sender {
    /** Its connection, which is closed if that stalls. */
    Session session();

    /** Flows take turns; see {@link Session#flow}. */
    default List<?> flow() {
      return session().flow();
    }

    /** How much of its request is counted among the clients' memory already. */
    default long heldBytes() {
      return session().buffers().queryCapacity + session().queuedBytes();
    }

    /**
     * Tells that it may go on after it had to wait.
     *
     * @param isExempt whether it need not ask again for this request
     */
    void resume(boolean isExempt);
  }

  private record Waiter(Sender sender, List<?> flow, long bytes, long wastedBefore) {}

  private final MemoryBudget budget;
  private final ClientMemory clients;
  private final ServerFlags flags;
  private final Clock clock;

  /**
   * The small requests that are being received although they do not {@linkplain #fits fit}, and
   * since when.
   */
  private final Map<Sender, Long> small = new ConcurrentHashMap<>();

  private final AtomicInteger reclaiming = new AtomicInteger();
  private final AtomicBoolean hasReclaimed = new AtomicBoolean();

  @GuardedBy("this")
  private long lastTickMillis = Long.MIN_VALUE;

  /** For how long the current turn has stood still. */
  @GuardedBy("this")
  private long extendedMillis;

  @GuardedBy("this")
  private final FairQueue<Sender> queue = new FairQueue<>();

  @GuardedBy("this")
  private final Map<Sender, Waiter> waiters = new LinkedHashMap<>();

  /**
   * The ids of the clients whose requests have not fitted lately. Pipelines hardly wait, since each
   * command ends their turn, but they keep the rest of what has been read.
   */
  @GuardedBy("this")
  private final Set<Long> contenders = new HashSet<>();

  @GuardedBy("this")
  private long contendersUntilMillis = Long.MIN_VALUE;

  /** Whose turn it is; null: nobody's, and nobody waits. Changed under the lock. */
  private volatile @Nullable Sender current;

  /** Changed under the lock. */
  private volatile boolean isCrowded;

  @GuardedBy("this")
  private long crowdedUntilMillis = Long.MIN_VALUE;

  @GuardedBy("this")
  private long turnBeganMillis;

  @GuardedBy("this")
  private long turnBytes;

  /** The total length of the turns that have run out before their requests had arrived. */
  @GuardedBy("this")
  private long wastedMillis;

  @GuardedBy("this")
  private long nextWarningMillis = Long.MIN_VALUE;

  LargeRequests(MemoryBudget budget, ClientMemory clients, ServerFlags flags, Clock clock) {
    this.flags = flags;
    this.budget = budget;
    this.clients = clients;
    this.clock = clock;
  }

  /** Whether an incomplete request of this size has to ask {@link #admits}. */
  public boolean mayHaveToWait(long bytes) {
    return bytes >= MEDIUM_BYTES || (bytes >= SMALL_BYTES && clients.total() > clients.bound() / 3);
  }

  /**
   * Whether a client may go on sending a request of this size, which includes what it has queued in
   * a transaction. Other nodes never wait: they have admitted it. {@link #leave} must follow.
   */
  public boolean admits(Sender sender, long bytes) {
    if (sender.session().peer() != Session.Peer.CLIENT || fits(sender, bytes, 0)) {
      return true;
    }
    synchronized (this) {
      contenders.add(sender.session().id());
      updateCrowded();
      if (!waiters.containsKey(sender) && admitsSmall(sender, bytes)) {
        return true;
      }
      small.remove(sender); // it may have grown
      if (current == null) {
        beginTurn(sender, bytes);
      } else if (current == sender) {
        turnBytes = Math.max(turnBytes, bytes); // its length was not known in advance
      } else if (!waiters.containsKey(sender)) {
        Waiter waiter = new Waiter(sender, sender.flow(), bytes, wastedMillis);
        waiters.put(sender, waiter);
        queue.add(waiter.flow, sender);
      }
      return current == sender;
    }
  }

  /** Small requests have an eighth of the allowance to themselves. */
  @GuardedBy("this")
  private boolean admitsSmall(Sender sender, long bytes) {
    return bytes < MEDIUM_BYTES
        && (small.containsKey(sender)
            || (small.size() < clients.bound() / 8 / MEDIUM_BYTES
                && small.put(sender, clock.monotonicMillis()) == null));
  }

  /**
   * Whether clients and their waiting commands hold a third of their allowance at most: an array
   * from the pool may be twice as long as is counted, and those who wait hold some, too. For a
   * large request, there must also be room to copy all that is under way.
   *
   * @param promised the bytes of other requests that are about to go on
   */
  private boolean fits(Sender sender, long bytes, long promised) {
    long more = promised + bytes - sender.heldBytes();
    if (bytes < LARGE_BYTES && more <= 0) {
      return true; // it has been counted in full when it was admitted
    }
    return clients.total() + budget.read(Part.WAITING) + more <= clients.bound() / 3
        && (bytes < LARGE_BYTES || COPIES * (budget.inTransit() + more) <= budget.spare());
  }

  /**
   * Ends a client's turn or wait: its command has run, or it has gone.
   *
   * @return whether memory is so short that requests take turns
   */
  public boolean leave(Sender sender) {
    if (current == null) {
      small.remove(sender);
      return false;
    }
    synchronized (this) {
      small.remove(sender);
      if (current == sender) {
        passTurn();
      } else {
        resume(sender, false);
      }
      return current != null;
    }
  }

  /**
   * Runs a step that makes room. An event loop reads nothing meanwhile, so the turn stands still.
   */
  boolean whileReclaiming(BooleanSupplier step) {
    reclaiming.incrementAndGet();
    try {
      return step.getAsBoolean();
    } finally {
      hasReclaimed.set(true);
      reclaiming.decrementAndGet();
    }
  }

  /** How many clients are not read from until there is memory for their requests. */
  public synchronized int waiting() {
    return waiters.size();
  }

  /**
   * Whether so many lack memory that further requests should stay in the kernel until their turn.
   */
  public boolean isCrowded() {
    return isCrowded;
  }

  @GuardedBy("this")
  private void updateCrowded() {
    long now = clock.monotonicMillis();
    if (now >= contendersUntilMillis) {
      contenders.clear();
      contendersUntilMillis = now + PATIENCE_MILLIS;
    }
    if ((long) READ_BYTES * Math.max(waiters.size(), contenders.size()) > clients.bound() / 32) {
      crowdedUntilMillis = now + PATIENCE_MILLIS;
    }
    isCrowded = now < crowdedUntilMillis;
  }

  /** Resumes the clients that fit now, and ends a turn that has lasted long. To be called often. */
  synchronized void tick() {
    long now = clock.monotonicMillis();
    long reclaimMillis =
        hasReclaimed.getAndSet(false) || reclaiming.get() > 0
            ? now - Math.max(lastTickMillis, turnBeganMillis)
            : 0;
    lastTickMillis = now;
    small.values().removeIf(since -> now - since >= PATIENCE_MILLIS); // like a turn
    updateCrowded();
    Sender sender = current;
    if (sender == null) {
      return;
    }
    long promised = 0; // each reads on before it asks again, so not all may count on the same room
    for (Waiter waiter : List.copyOf(waiters.values())) {
      if (fits(waiter.sender, waiter.bytes, promised) || admitsSmall(waiter.sender, waiter.bytes)) {
        promised += waiter.bytes;
        resume(waiter.sender, false);
      }
    }
    if (reclaimMillis > 0 && extendedMillis < EXTENDED_MILLIS_MAX) {
      extendedMillis += reclaimMillis;
      turnBeganMillis += reclaimMillis;
      return;
    }
    long turnMillis = turnBytes < LARGE_BYTES ? 0 : PATIENCE_MILLIS;
    Session session = sender.session();
    if (session.halt() == Session.Halt.POSTPONED
        && (flags.restrictions() & ServerFlags.PAUSED) != 0) {
      turnBeganMillis = now; // no key could be evicted for the next one
    } else if (!waiters.isEmpty() && now - turnBeganMillis >= turnMillis) {
      // An HTTP/2 connection also holds the buffers of its streams that wait.
      long own = Math.min(session.buffers().queryCapacity, Math.max(turnBytes, sender.heldBytes()));
      if (session.hasStalled(now) && own > budget.transientMax()) {
        clients.evict(session);
      }
      wastedMillis += session.halt() == Session.Halt.NONE ? now - turnBeganMillis : 0;
      passTurn(); // it asks again when its buffer is full
    }
    resumeOverdue(promised, now);
  }

  /**
   * Lets those go on who have waited in vain, and closes stalled clients for them. Else a crowd
   * that stalls would hold up the others for a turn each. The smallest and the newest alternate:
   * those who came after the crowd are the least likely to belong to it.
   */
  @GuardedBy("this")
  private void resumeOverdue(long promised, long now) {
    long wasted = wastedMillis;
    List<Waiter> overdue =
        waiters.values().stream()
            .filter(waiter -> wasted - waiter.wastedBefore >= OVERDUE_MILLIS)
            .toList();
    if (overdue.isEmpty()) {
      return;
    }
    if (now >= nextWarningMillis) {
      nextWarningMillis = now + WARNING_MILLIS;
      LOG.warn(
          "{} clients wait for memory that slow senders of large requests hold. Those that have"
              + " stalled may be closed.",
          waiters.size());
    }
    // The waiters' own buffers may be all that there is, so they do not count here.
    long buffered = waiters.keySet().stream().mapToLong(Sender::heldBytes).sum();
    long most =
        Math.min(
            budget.spare() + buffered,
            Math.max(clients.bound() / 4 * 3, buffered + clients.bound() / 8));
    long wanted = overdue.stream().mapToLong(waiter -> waiter.bytes).sum();
    if (clients.total() + promised + wanted > most) {
      clients.closeStalled(clients.total() + promised + wanted - most);
    }
    long room = most - clients.total() - promised;
    List<Waiter> bySize = overdue.stream().sorted(Comparator.comparingLong(Waiter::bytes)).toList();
    for (int i = 0; i < overdue.size(); i++) {
      for (Waiter waiter : List.of(bySize.get(i), overdue.reversed().get(i))) {
        if (waiter.bytes <= room && waiters.containsKey(waiter.sender)) {
          room -= waiter.bytes;
          resume(waiter.sender, true);
        }
      }
    }
  }

  @GuardedBy("this")
  private void beginTurn(Sender sender, long bytes) {
    current = sender;
    turnBeganMillis = clock.monotonicMillis();
    turnBytes = bytes;
    extendedMillis = 0;
  }

  @GuardedBy("this")
  private void passTurn() {
    Sender next = queue.poll();
    if (next == null) {
      current = null;
    } else {
      beginTurn(next, requireNonNull(waiters.get(next)).bytes);
      resume(next, false);
    }
  }

  @GuardedBy("this")
  private void resume(Sender sender, boolean isExempt) {
    Waiter waiter = waiters.remove(sender);
    if (waiter != null) {
      queue.remove(waiter.flow, sender);
      sender.resume(isExempt);
    }
  }
}
