package io.hydrion.session;

import static io.hydrion.config.Directives.AUTH_TIMEOUT;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_CLIENTS;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static java.util.Objects.requireNonNull;

import io.hydrion.config.Settings;
import io.hydrion.memory.Heap;
import io.hydrion.memory.LargeReplies;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.time.Clock;
import io.hydrion.util.text.Printable;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * The memory that clients hold: unparsed input, queued transactions, watched keys, subscriptions,
 * unsent replies. When it exceeds the limit, the clients that hold most are closed. Thread-safe.
 */
public final class ClientMemory {
  /*
   * With Redis's default of no limit, a client that sends commands but never reads replies would
   * fill the heap. Pausing its input until it reads is no solution: a client that writes a long
   * pipeline before it reads would wait forever. So the largest client is closed, as Redis does for
   * maxmemory-clients, except with CLIENT NO-EVICT; a second, hard limit, their allowance in the
   * budget, applies to all.
   *
   * Connections report what they hold when it changes. Sent replies are not reported, so the sum
   * may be too high, and it is recomputed before a client is closed.
   */
  private static final Logger LOG = LogManager.getLogger(ClientMemory.class);

  /** All clients together may hold this fraction (one nth) of the available memory. */
  private static final int SHARE = 3;

  /** What an idle client takes on the heap: its connection and its session. */
  private static final int CLIENT_BYTES = 2048;

  /** What {@link Session#heldBytes} says of a client that counts no more. */
  private static final long GONE = -1;

  /** A client with fewer bytes of names and queued commands is not why a heap is full. */
  private static final int KEPT_MUCH_BYTES = 64 * 1024;

  private static final int NAMES_PER_CHECK = 512;

  private static final int LOGGED_NAME_MAX = 128;

  /** A reader is slow when a large response has been unsent for so long. */
  private static final long SLOW_MILLIS = 1000;

  private static final int LARGE_RESPONSE_BYTES = 64 * 1024;

  private record Holder(Session session, long bytes, long unsent) {}

  private final Clock clock;
  private final Settings settings;
  private final Sessions sessions;
  private final MemoryBudget budget;
  private final PendingLogins logins;
  private final LargeReplies replies;

  /** Stand for connections that hold memory besides that of their clients. */
  private final Set<Session> tracked = ConcurrentHashMap.newKeySet();

  private final AtomicLong total = new AtomicLong();

  /** The part of the total that clients of the HTTP port hold. */
  private final AtomicLong http = new AtomicLong();

  /** Evicted clients whose keys are still awaited, until their event loops close them. */
  private final Set<Session> closing = ConcurrentHashMap.newKeySet();

  /** Since when clients of the HTTP port have had a large response unsent. */
  private final Map<Session, Long> unsentSince = new ConcurrentHashMap<>();

  /** Evicted clients whose large responses stay on the heap until their event loops end them. */
  private final Set<Session> freeing = ConcurrentHashMap.newKeySet();

  /** Until then, the heap may still have the responses of a client that has been closed. */
  private volatile long freeingUntilMillis = Long.MIN_VALUE;

  private volatile long evictedAtMillis = Long.MIN_VALUE;
  private final AtomicLong evicted = new AtomicLong();

  /**
   * Set when all clients that may be closed have been, and the rest are exempt: there is no use in
   * checking them again until they hold more than this, or until the next {@link #updateAll}.
   */
  private volatile long exhaustedUpTo;

  private volatile long bufferLimit = Long.MAX_VALUE;

  public ClientMemory(Settings settings, Sessions sessions, MemoryBudget budget, Clock clock) {
    logins = new PendingLogins(clock);
    replies = new LargeReplies(() -> Math.min(budget.spare() / 2, bound() / 3), clock);
    this.clock = clock;
    this.budget = budget;
    this.settings = settings;
    this.sessions = sessions;
    budget.register(
        Part.CLIENTS, () -> total.get() - http.get() + (long) CLIENT_BYTES * sessions.size());
    budget.register(Part.HTTP, http::get);
    budget.register(Part.UNAUTHENTICATED, logins::bytes);
  }

  /** The connections that have not logged in, whose memory is counted apart. */
  public PendingLogins logins() {
    return logins;
  }

  public LargeReplies replies() {
    return replies;
  }

  /** Counts a session that is not among the {@link Sessions}, until {@link #forget}. */
  public void track(Session session) {
    tracked.add(session);
  }

  private Stream<Session> holders() {
    return Stream.concat(sessions.all().stream(), tracked.stream());
  }

  /** Sets how many bytes are available for buffers; clients get a third of them. */
  public void setAvailable(long bytes) {
    bufferLimit = bytes / SHARE;
  }

  /** How many bytes all clients may hold besides one request, whatever the settings allow. */
  public long bound() {
    return Math.min(bufferLimit, budget.crowdAllowance());
  }

  /** With the largest request or reply, for which keys make room. */
  private long boundWithLargest() {
    long largest =
        holders()
            .mapToLong(each -> each.buffers().queryCapacity + each.output().pendingBytes())
            .max()
            .orElse(0);
    return Math.min(bound() + largest, Math.min(bufferLimit, budget.allowance(Part.CLIENTS)));
  }

  /**
   * Whether clients are about to be closed. They leave garbage that a concurrent cycle does not
   * free, so evicting keys for more buffers would be in vain.
   */
  public boolean isNearlyFull() {
    return total.get() > bound() / 4 * 3;
  }

  /** How many bytes all clients hold, as last reported. */
  public long total() {
    return total.get();
  }

  /** How many clients have been closed for holding too much, since the start. */
  public long evictedClients() {
    return evicted.get();
  }

  /** When the last client was closed for its memory, by the monotonic clock. */
  public long evictedAtMillis() {
    return evictedAtMillis;
  }

  public void resetCount() {
    evicted.set(0);
    logins.resetCount();
  }

  /** Updates what a client holds; closes clients if the sum is now too high. */
  public void update(Session session) {
    count(session);
    if (session.pendingLogin() != null) {
      return;
    }
    long now = total.get();
    boolean mayHelp = now > exhaustedUpTo || (!session.isNoEvict() && session.heldBytes.get() > 0);
    if ((now > 0 && now > bound()) || (mayHelp && now > wantedLimit())) {
      makeRoom();
    }
  }

  /**
   * Closes clients that hold more than may displace keys, if the heap is about to overflow. Their
   * allowance rests on estimates, and most of what they keep is allocated without a check.
   */
  public void closeIfHeapIsExhausted() {
    if (total.get() > budget.transientMax() && Heap.isExhausted()) {
      ToLongFunction<Holder> onHeap = holder -> holder.bytes - holder.unsent;
      synchronized (this) {
        evict(
            Math.max(total.get() / 8 * 7, budget.transientMax()),
            ClientMemory::keepsMuch,
            onHeap,
            Session::user);
      }
    }
  }

  private static boolean keepsMuch(Session session) {
    return session.namesBytes() + session.queuedBytes() > KEPT_MUCH_BYTES;
  }

  /**
   * Whether a client may watch or subscribe to one more name. If not, it has been closed. For the
   * thread that runs its command.
   */
  public boolean mayKeepName(Session session) {
    if (++session.namesAsked % NAMES_PER_CHECK == 0) {
      update(session);
      closeIfHeapIsExhausted();
      // What closed clients have kept is freed only by their event loops.
      boolean isHoarding = session.namesBytes() > budget.transientMax() / 4 && Heap.isShort();
      if (isHoarding || (keepsMuch(session) && Heap.isExhausted())) {
        evict(session);
      }
    }
    return !session.isCutOff();
  }

  /** Whether there is room for a client to block on so many keys, with a command of this size. */
  public boolean mayBlock(int keys, long commandBytes) {
    long bytes = BlockedClient.memory(keys, commandBytes);
    if (bytes <= BlockedClient.UNCOUNTED_MAX) {
      return true;
    }
    long closingBytes =
        closing.stream()
            .map(Session::waiter)
            .filter(Objects::nonNull)
            .mapToLong(BlockedClient::memory)
            .sum();
    return bytes <= bound() && closingBytes <= bound() / 8 && Heap.hasReserveFor(bytes);
  }

  /** Recomputes what all clients hold, and closes those that have not logged in in time. */
  public void updateAll() {
    closing.removeIf(session -> session.waiter() == null);
    int seconds = settings.get(AUTH_TIMEOUT);
    if (seconds > 0) {
      logins.closeOverdue(seconds * 1000L);
    }
    holders().forEach(this::count);
    unsentSince.keySet().removeIf(session -> session.heldBytes.get() == GONE);
    if (total.get() > limit()) {
      makeRoom();
    }
  }

  /** Begins or ends a client's restore of a backup, during which its limits are a little higher. */
  public void setRestoring(Session session, boolean value) {
    if (session.isRestoring == value) {
      return;
    }
    session.isRestoring = value;
    session.limitBulkLength(settings.get(PROTO_MAX_BULK_LEN));
    budget.setRestoring(session.id(), value);
  }

  /** Stops counting a client whose connection has ended. */
  public void forget(Session session) {
    setRestoring(session, false);
    boolean unused = stopCounting(session);
    if (unsentSince.remove(session) != null || freeing.contains(session)) {
      freeingUntilMillis = clock.monotonicMillis() + SLOW_MILLIS;
      freeing.remove(session);
    }
  }

  /** Returns whether the client has been counted until now. */
  private boolean stopCounting(Session session) {
    tracked.remove(session);
    session.endPendingLogin();
    long held = session.heldBytes.getAndSet(GONE);
    add(session, -Math.max(0, held));
    return held != GONE;
  }

  private void count(Session session) {
    long bytes =
        session.buffers().queryCapacity
            + session.buffers().tlsBytes
            + session.decoder().memory()
            + session.queuedBytes()
            + session.namesBytes()
            + session.cluster().heldBytes()
            + session.output().chargedBytes();
    PendingLogins.Login login = session.pendingLogin();
    if (login != null) {
      login.hold(bytes);
      return;
    }
    if (session.heldBytes.get() == GONE) {
      return;
    }
    if (session.isHttp && session.output().pendingBytes() > LARGE_RESPONSE_BYTES) {
      unsentSince.putIfAbsent(session, clock.monotonicMillis());
    } else if (session.isHttp) {
      unsentSince.remove(session);
    }
    long old = session.heldBytes.get();
    while (old != bytes && old != GONE) {
      if (session.heldBytes.compareAndSet(old, bytes)) {
        add(session, bytes - old);
        return;
      }
      old = session.heldBytes.get();
    }
  }

  private void add(Session session, long bytes) {
    total.addAndGet(bytes);
    if (session.isHttp) {
      http.addAndGet(bytes);
    }
  }

  private long limit() {
    return Math.min(bound(), wantedLimit());
  }

  /** The value of maxmemory-clients: bytes, or a percentage of maxmemory as a negative number. */
  private long wantedLimit() {
    long wanted = settings.get(MAXMEMORY_CLIENTS);
    if (wanted < 0) {
      long maxmemory = settings.get(MAXMEMORY);
      wanted = (long) (maxmemory * (-wanted / 100.0));
    }
    return wanted == 0 ? Long.MAX_VALUE : wanted;
  }

  private synchronized void makeRoom() {
    holders().forEach(this::count);
    long wanted = wantedLimit();
    evict(wanted, true);
    evict(boundWithLargest(), false);
    long left = total.get();
    exhaustedUpTo = left > wanted ? left + left / 16 : 0;
  }

  /**
   * Closes the slow readers of the HTTP port, whose responses are on the heap, until the rest is no
   * more than may displace keys.
   *
   * @return whether responses hold more than that, or have just been dropped
   */
  public synchronized boolean closeSlowReaders() {
    long now = clock.monotonicMillis();
    // A response may lie in a pooled array of twice its length.
    long tolerated = budget.transientMax() + 2 * replies.promptBytes();
    List<Holder> readers =
        unsentSince.keySet().stream()
            .map(each -> new Holder(each, each.heldBytes.get(), each.output().pendingBytes()))
            .sorted(Comparator.comparingLong(Holder::unsent).reversed())
            .toList();
    long excess = readers.stream().mapToLong(Holder::unsent).sum() - tolerated;
    for (Holder reader : readers) {
      if (excess > 0 && now - unsentSince.getOrDefault(reader.session, now) >= SLOW_MILLIS) {
        excess -= reader.unsent;
        evict(reader);
      }
    }
    return excess > 0 || !freeing.isEmpty() || now < freeingUntilMillis;
  }

  private void evict(long limit, boolean sparing) {
    if (total.get() <= limit) {
      return;
    }
    // When slow readers have used up the allowance, a client that is sending a value is not at
    // fault.
    long unsent =
        holders()
            .filter(each -> each.pendingLogin() == null)
            .mapToLong(each -> each.output().chargedBytes())
            .sum();
    boolean readersFirst = !sparing && unsent > total.get() / 2;
    ToLongFunction<Holder> size = holder -> readersFirst ? holder.unsent : holder.bytes;
    Predicate<Session> isCandidate =
        session -> !sparing || (!session.isNoEvict() && session.peer() == Session.Peer.CLIENT);
    // Redis's limit does not know of users.
    evict(limit, isCandidate, size, sparing ? session -> "" : Session::user);
  }

  /**
   * Closes clients whose requests have stalled, until this many bytes are free; none while they
   * hold only a small part of the allowance.
   */
  public synchronized void closeStalled(long bytes) {
    long now = clock.monotonicMillis();
    Predicate<Session> hasStalled = session -> session.hasStalled(now);
    long held = holders().filter(hasStalled).mapToLong(session -> session.heldBytes.get()).sum();
    if (held > Math.min(bound(), budget.spare()) / 8) {
      evict(total.get() - bytes, hasStalled, Holder::bytes, Session::user);
    }
  }

  /**
   * Closes the largest candidates of the group that holds most: a user's many small connections
   * give way before another's large one.
   */
  private void evict(
      long limit,
      Predicate<Session> isCandidate,
      ToLongFunction<Holder> size,
      Function<Session, String> groupOf) {
    List<Holder> candidates =
        holders()
            .filter(isCandidate)
            .map(
                session ->
                    new Holder(session, session.heldBytes.get(), session.output().chargedBytes()))
            .filter(holder -> holder.bytes > 0)
            .sorted(Comparator.comparingLong(size).reversed())
            .toList();
    Map<String, Deque<Holder>> groups = new HashMap<>();
    Map<String, Long> sums = new HashMap<>();
    for (Holder holder : candidates) {
      String group = groupOf.apply(holder.session);
      groups.computeIfAbsent(group, any -> new ArrayDeque<>()).add(holder);
      sums.merge(group, size.applyAsLong(holder), Long::sum);
    }
    while (total.get() > limit && !sums.isEmpty()) {
      String group = Collections.max(sums.entrySet(), Map.Entry.comparingByValue()).getKey();
      Holder largest = requireNonNull(groups.get(group)).poll();
      if (largest == null) {
        sums.remove(group);
      } else {
        sums.merge(group, -size.applyAsLong(largest), Long::sum);
        evict(largest);
      }
    }
  }

  /** Closes a client for the memory that it holds. */
  public synchronized void evict(Session session) {
    if (!session.isCutOff()) {
      evict(new Holder(session, session.heldBytes.get(), 0));
    }
  }

  private void evict(Holder holder) {
    Session session = holder.session;
    LOG.warn(
        "Evicting client: id={} addr={} name={} tot-mem={}",
        session.id(),
        session.address(),
        Printable.line(
            session
                .labels()
                .name()
                .substring(0, Math.min(session.labels().name().length(), LOGGED_NAME_MAX))),
        holder.bytes);
    session.cutOff();
    if (session.waiter() != null) {
      closing.add(session);
    }
    boolean holdsResponse = unsentSince.remove(session) != null && freeing.add(session);
    if (!stopCounting(session) && holdsResponse) {
      freeing.remove(session); // its connection has ended meanwhile
    }
    evicted.incrementAndGet();
    evictedAtMillis = clock.monotonicMillis();
    session.output().close(false);
  }
}
