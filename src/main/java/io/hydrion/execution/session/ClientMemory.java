package io.hydrion.execution.session;

import static io.hydrion.config.Directives.AUTH_TIMEOUT;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_CLIENTS;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static java.util.Objects.requireNonNull;

import io.hydrion.config.Settings;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.UserData;
import io.hydrion.util.time.Clock;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory that clients hold: unparsed input, queued transactions, watched keys, subscriptions,
 * unsent replies. When it exceeds the limit, the clients that hold most are closed. Thread-safe.
 */
public final class ClientMemory {
  /*
   * With Redis's default of no limit, a client that sends commands but never reads replies would
   * fill the heap. Pausing its input until it reads is no solution: a client that writes a long
   * pipeline before it reads would wait forever. So the largest client is closed, as Redis does for
   * maxmemory-clients, except with CLIENT NO-EVICT; a second, hard limit, work-memory, applies to all.
   *
   * Connections report what they hold when it changes. Sent replies are not reported, so the sum
   * may be too high, and it is recomputed before a client is closed.
   *
   * Only a client's own thread can free its buffers. So they count until it has, and meanwhile the
   * event loops stop reading if that leaves no room.
   */
  private static final Logger LOG = LoggerFactory.getLogger(ClientMemory.class);

  /** What an idle client takes on the heap: its connection and its session. */
  public static final int CLIENT_BYTES = 2816;

  /** The value of {@link SessionMemory#heldBytes} for a client that is no longer counted. */
  private static final long GONE = -1;

  /** As in Redis, maxmemory-clients always leaves enough to connect and to correct the setting. */
  private static final int WANTED_LIMIT_MIN = 128 * 1024;

  /** A round of evictions visits each client for about as long as it takes to read this much. */
  private static final int MARGIN_BYTES_PER_CLIENT = 1024;

  private static final int NAMES_PER_CHECK = 512;

  private static final int LOGGED_NAME_MAX = 128;

  /**
   * Under memory pressure, a client that holds memory is closed after this long without progress.
   */
  public static final long STALL_MILLIS = 5000;

  private static final String IDLE = "others need the memory that it keeps";
  private static final String FULL = "work-memory is used up";

  private record Holder(Session session, long bytes) {}

  /**
   * The most stall time charged to a client between two checks. A longer gap means that the server
   * itself was delayed.
   */
  private static final long GAP_MILLIS_MAX = 500;

  /**
   * A client's transferred and unsent byte counts when it last made progress.
   *
   * @param stalledMillis how long it has stalled since, counting only time when its I/O thread was
   *     responsive
   * @param ping a no-op task sent to that thread to see whether it is responsive
   */
  private record Progress(
      long transferredBytes, long unsentBytes, long stalledMillis, Future<?> ping) {}

  private final Clock clock;
  private final Settings settings;
  private final Sessions sessions;
  private final MemoryBudget budget;
  private final WorkMemory work;
  private final PendingLogins logins;
  private final Reservation queuedMessages;

  /** The progress of each client that holds memory during the current shortage. Guarded by this. */
  private Map<Session, Progress> progress = Map.of();

  private long checkedMillis;

  /** Placeholder sessions for connections that hold memory in addition to that of their clients. */
  private final Set<Session> tracked = ConcurrentHashMap.newKeySet();

  private final AtomicLong total = new AtomicLong();

  /** The part of the total that clients of the HTTP port hold. */
  private final AtomicLong http = new AtomicLong();

  /**
   * What the evicted clients still hold, until their threads have closed them. Not in the total.
   */
  private final AtomicLong unfreed = new AtomicLong();

  private volatile long evictedAtMillis = Long.MIN_VALUE;
  private final AtomicLong evicted = new AtomicLong();

  /**
   * The total client memory up to which client eviction is skipped, because the last attempt left
   * only exempt clients. Applies until the next {@link #updateAll}.
   */
  private volatile long exhaustedUpTo;

  public ClientMemory(Settings settings, Sessions sessions, MemoryBudget budget, Clock clock) {
    logins = new PendingLogins(clock);
    work = budget.work();
    queuedMessages = work.reservation(Part.MESSAGES);
    this.clock = clock;
    this.budget = budget;
    this.settings = settings;
    this.sessions = sessions;
    budget.register(
        Part.CLIENTS,
        () -> total.get() - http.get() + unfreed.get() + (long) CLIENT_BYTES * sessions.size());
    budget.register(Part.HTTP, http::get);
    budget.register(Part.UNAUTHENTICATED, logins::bytes);
  }

  /** The connections that have not logged in, whose memory is counted apart. */
  public PendingLogins logins() {
    return logins;
  }

  /**
   * Includes a session that is not registered in {@link Sessions} in the client memory accounting,
   * until {@link #forget}.
   */
  public void track(Session session) {
    tracked.add(session);
  }

  private Stream<Session> holders() {
    return Stream.concat(sessions.all().stream(), tracked.stream());
  }

  /** How many bytes all clients hold, as last reported. */
  public long total() {
    return total.get();
  }

  /** How many clients have been closed for holding too much, since the start. */
  public long evictedClients() {
    return evicted.get();
  }

  /** Counts a client that was closed for holding too much memory. */
  public void countEvicted() {
    evicted.incrementAndGet();
    evictedAtMillis = clock.monotonicMillis();
  }

  /** When the last client was closed for its memory, by the monotonic clock. */
  public long evictedAtMillis() {
    return evictedAtMillis;
  }

  public void resetCount() {
    evicted.set(0);
    logins.resetCount();
  }

  /**
   * Whether work-memory is overcommitted while evicted clients have yet to free theirs. Threads
   * must then stop reading requests, since eviction cannot keep up with them.
   */
  public boolean isBacklogged() {
    return unfreed.get() > 0 && work.excess() > 0;
  }

  /** Counts more or fewer bytes for the messages in their receivers' queues. */
  public void countQueuedMessages(long delta) {
    queuedMessages.add(delta);
  }

  /**
   * Closes a client whose queue of messages is about to grow, if such queues have used up the
   * memory. One command can fill all of them before any receiver's thread runs, so closing the
   * largest clients would free nothing in time.
   */
  public void closeIfFlooded(Session receiver) {
    if (queuedMessages.bytes() > share() && work.excess() > 0) {
      evict(receiver, FULL);
    }
  }

  /** Updates a client's memory usage, and closes clients if the total now exceeds the limit. */
  public void update(Session session) {
    long before = total.get();
    count(session);
    if (session.auth().pendingLogin() != null) {
      return;
    }
    long now = total.get();
    boolean mayHelp =
        now > exhaustedUpTo || (!session.modes().isNoEvict && session.memory().heldBytes.get() > 0);
    if (excess(0) > 0 || (mayHelp && now > wantedLimit())) {
      closeLargest();
    } else if (before - now >= WorkMemory.LARGE_BYTES) {
      work.admitWaiting();
    }
  }

  /**
   * Returns the share of work-memory guaranteed to clients, in addition to admitted large requests.
   */
  private long share() {
    return work.limit() / 3;
  }

  /**
   * Returns how many bytes must be freed by closing clients.
   *
   * @param retainedBytes the size of deleted values that unsent replies still reference
   */
  private long excess(long retainedBytes) {
    long beyondShare = total.get() + retainedBytes - share();
    return beyondShare <= 0
        ? 0
        : Math.min(
            beyondShare - Math.min(work.admittedBytes(), work.limit() / 2),
            work.excess() - unfreed.get());
  }

  /**
   * Returns the bytes of stored values that a client's unsent replies reference without copying.
   */
  private static long referencedBytes(Session session) {
    return Math.max(0, session.output().pendingBytes() - session.output().chargedBytes());
  }

  /**
   * Under memory pressure, closes stalled clients, and then the largest ones if memory is still
   * short. Call this ten times a second.
   */
  public synchronized void closeIfShort() {
    Map<Session, Progress> next = new HashMap<>();
    long now = clock.monotonicMillis();
    long passed = Math.min(now - checkedMillis, GAP_MILLIS_MAX);
    checkedMillis = now;
    if (work.isShort()) {
      holders().forEach(session -> closeIfStalled(session, passed, next));
      long idle =
          holders().filter(ClientMemory::isCounted).mapToLong(ClientMemory::idleBytes).sum();
      evict(idle - work.idleMax(), ClientMemory::settledBytes, each -> each.auth().user(), IDLE);
    }
    progress = next;
    if (excess(budget.bytes(Part.RETAINED)) > 0) {
      closeLargest();
    }
  }

  /** Returns the memory that a client holds, excluding a request that is still arriving. */
  private static long settledBytes(Session session) {
    BufferStats buffers = session.buffers();
    return session.memory().heldBytes.get() - (buffers.awaitsInput ? buffers.queryCapacity : 0);
  }

  /**
   * Returns the memory that a client can hold indefinitely. Excludes replies, large requests and
   * HTTP requests, which complete or have their own timeouts.
   */
  private static long idleBytes(Session session) {
    BufferStats buffers = session.buffers();
    boolean hasTimeout = session.memory().isHttp || buffers.hasLargeRequest;
    return session.memory().namesBytes()
        + (hasTimeout ? 0 : buffers.queryCapacity + session.memory().queuedBytes());
  }

  private static boolean isCounted(Session session) {
    return session.memory().heldBytes.get() != GONE && session.auth().pendingLogin() == null;
  }

  private void closeIfStalled(Session session, long passedMillis, Map<Session, Progress> next) {
    count(session);
    long unsent = session.output().pendingBytes();
    boolean isToSend = session.buffers().awaitsInput && session.isRunnable();
    if (session.peer() != Session.Peer.CLIENT || !(isToSend || unsent >= WorkMemory.LARGE_BYTES)) {
      return;
    }
    long transferred = session.buffers().receivedBytes + session.output().sentBytes();
    Progress last = progress.get(session);
    if (last != null && !last.ping.isDone()) {
      next.put(session, last); // a blocked I/O thread is not the client's fault
    } else if (last == null
        || transferred - last.transferredBytes + Math.abs(unsent - last.unsentBytes)
            >= WorkMemory.LARGE_BYTES) {
      next.put(session, new Progress(transferred, unsent, 0, session.output().ping()));
    } else if (last.stalledMillis + passedMillis >= STALL_MILLIS) {
      evict(session, "it has stalled while others need its memory");
    } else {
      next.put(
          session,
          new Progress(
              last.transferredBytes,
              last.unsentBytes,
              last.stalledMillis + passedMillis,
              session.output().ping()));
    }
  }

  /**
   * Whether there is memory for a client to watch another key or add another subscription. If not,
   * the client has been closed. Call this on the thread that runs its command.
   */
  public boolean mayKeepName(Session session) {
    if (++session.memory().namesAsked % NAMES_PER_CHECK == 0) {
      update(session);
    }
    return !session.isCutOff();
  }

  /** Recomputes what all clients hold, and closes those that have not logged in in time. */
  public void updateAll() {
    int seconds = settings.get(AUTH_TIMEOUT);
    if (seconds > 0) {
      logins.closeOverdue(seconds * 1000L);
    }
    holders().filter(session -> !session.output().isAccountedFor()).forEach(this::count);
    if (total.get() > wantedLimit()) {
      closeLargest();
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
    synchronized (session.memory()) {
      stopCounting(session);
      unfreed.addAndGet(-session.memory().unfreedBytes);
      session.memory().unfreedBytes = 0;
    }
  }

  /**
   * Closes a client at once. Its memory counts until {@link #forget}, but nobody else is closed for
   * it.
   */
  private void close(Session session) {
    session.cutOff();
    synchronized (session.memory()) {
      long bytes = stopCounting(session);
      session.memory().unfreedBytes += bytes;
      unfreed.addAndGet(bytes);
    }
    session.output().close(false);
  }

  private long stopCounting(Session session) {
    tracked.remove(session);
    session.auth().endPendingLogin();
    long bytes = Math.max(0, session.memory().heldBytes.getAndSet(GONE));
    add(session, -bytes);
    return bytes;
  }

  private void count(Session session) {
    long bytes =
        session.buffers().queryCapacity
            + session.buffers().tlsBytes
            + session.decoder().memory()
            + session.memory().queuedBytes()
            + session.memory().offloadedBytes()
            + session.memory().namesBytes()
            + session.cluster().heldBytes()
            + session.output().chargedBytes();
    PendingLogins.Login login = session.auth().pendingLogin();
    if (login != null) {
      login.hold(bytes);
      return;
    }
    if (session.memory().heldBytes.get() == GONE) {
      return;
    }
    long old = session.memory().heldBytes.get();
    while (old != bytes && old != GONE) {
      if (session.memory().heldBytes.compareAndSet(old, bytes)) {
        add(session, bytes - old);
        return;
      }
      old = session.memory().heldBytes.get();
    }
  }

  private void add(Session session, long bytes) {
    total.addAndGet(bytes);
    if (session.memory().isHttp) {
      http.addAndGet(bytes);
    }
  }

  /** The value of maxmemory-clients: bytes, or a percentage of maxmemory as a negative number. */
  private long wantedLimit() {
    long wanted = settings.get(MAXMEMORY_CLIENTS);
    if (wanted < 0) {
      long maxmemory = settings.get(MAXMEMORY);
      wanted = (long) (maxmemory * (-wanted / 100.0));
    }
    return wanted == 0 ? Long.MAX_VALUE : Math.max(wanted, WANTED_LIMIT_MIN);
  }

  private synchronized void closeLargest() {
    holders().forEach(this::count);
    long wanted = wantedLimit();
    // As in Redis, enforce maxmemory-clients by closing the largest individual clients, regardless
    // of their user.
    evict(
        total.get() - wanted,
        each ->
            each.modes().isNoEvict || each.peer() != Session.Peer.CLIENT
                ? 0
                : each.memory().heldBytes.get(),
        each -> "",
        "maxmemory-clients is exceeded");
    // Unsent replies can keep deleted values in memory; charge clients only for that part. The
    // append log, snapshots and the backlog also retain values, but have their own limits.
    long retained =
        Math.min(
            budget.bytes(Part.RETAINED), holders().mapToLong(ClientMemory::referencedBytes).sum());
    evict(
        withMargin(excess(retained)),
        each -> settledBytes(each) + (retained > 0 ? referencedBytes(each) : 0),
        each -> each.auth().user(),
        FULL);
    evict(
        withMargin(excess(0)),
        each -> each.memory().heldBytes.get(),
        each -> each.auth().user(),
        FULL);
    long left = total.get();
    exhaustedUpTo = left > wanted ? left + left / 16 : 0;
  }

  /** Adds to the bytes that must be freed, because each round of evictions sorts all clients. */
  private long withMargin(long bytes) {
    long margin = Math.min((long) MARGIN_BYTES_PER_CLIENT * sessions.size(), share() / 2);
    return bytes <= 0 ? 0 : bytes + margin;
  }

  /**
   * Closes the largest clients of the group that holds the most memory, until {@code bytes} are
   * freed. So one user's many small connections are closed before another user's single large one.
   */
  private void evict(
      long bytes, ToLongFunction<Session> size, Function<Session, String> groupOf, String reason) {
    if (bytes <= 0) {
      return;
    }
    Map<String, Deque<Holder>> groups = new HashMap<>();
    Map<String, Long> sums = new HashMap<>();
    holders()
        .filter(ClientMemory::isCounted)
        .map(session -> new Holder(session, size.applyAsLong(session)))
        .filter(holder -> holder.bytes > 0)
        .sorted(Comparator.comparingLong(Holder::bytes).reversed())
        .forEach(
            holder -> {
              String group = groupOf.apply(holder.session);
              groups.computeIfAbsent(group, any -> new ArrayDeque<>()).add(holder);
              sums.merge(group, holder.bytes, Long::sum);
            });
    for (long left = bytes; left > 0 && !sums.isEmpty(); ) {
      String group = Collections.max(sums.entrySet(), Map.Entry.comparingByValue()).getKey();
      Holder largest = requireNonNull(groups.get(group)).poll();
      if (largest == null) {
        sums.remove(group);
      } else {
        sums.merge(group, -largest.bytes, Long::sum);
        left -= largest.bytes;
        evict(largest, reason);
      }
    }
  }

  /** Closes a client for the memory that it holds. */
  public void evict(Session session, String reason) {
    if (!session.isCutOff()) {
      evict(new Holder(session, session.memory().heldBytes.get()), reason);
    }
  }

  private void evict(Holder holder, String reason) {
    Session session = holder.session;
    String name = session.labels().name();
    LOG.warn(
        "Evicting client: id={} addr={} name={} tot-mem={}",
        session.id(),
        session.address(),
        new UserData(Printable.line(name.substring(0, Math.min(name.length(), LOGGED_NAME_MAX)))),
        holder.bytes + ", because " + reason);
    countEvicted();
    close(session);
  }
}
