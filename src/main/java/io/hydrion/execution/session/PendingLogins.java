package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Heap;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks connections that have not authenticated yet. They share a small memory quota, have a
 * deadline, and are closed in favor of newer ones, so they cannot starve authenticated clients.
 * Thread-safe.
 */
public final class PendingLogins {
  /*
   * A real login is small and takes one round trip, so connections that hold much memory are closed
   * first, then the oldest. A closed connection counts until its event loop has freed it. If the
   * event loops fall behind, the total exceeds the quota and reads are refused: first long reads,
   * and at four times the quota all reads.
   */
  private static final Logger LOG = LoggerFactory.getLogger(PendingLogins.class);

  /** A connection that holds more than this exceeds what a login needs, and is closed first. */
  private static final int LARGE_BYTES = 64 * 1024;

  /** A read size that is large enough for a normal login command. */
  private static final int SHORT_READ_BYTES = 1024;

  /** The memory that a connection holds during a normal login with small reads. */
  private static final int SHORT_LOGIN_BYTES = 16 * 1024;

  private static final long WARNING_MILLIS = 60_000;

  private final Clock clock;
  private final long share;

  /** The unauthenticated connections that are still open, oldest first. */
  @GuardedBy("this")
  private final SequencedSet<Login> open = new LinkedHashSet<>();

  @GuardedBy("this")
  private final SequencedSet<Login> large = new LinkedHashSet<>();

  @GuardedBy("this")
  private long openBytes;

  @GuardedBy("this")
  private long closed;

  @GuardedBy("this")
  private long nextWarningMillis = Long.MIN_VALUE;

  /** The bytes held by all unauthenticated connections, including those being closed. */
  private volatile long total;

  /** Creates an instance whose memory quota is 1/32 of the heap, clamped to between 4 and 64 MB. */
  public PendingLogins(Clock clock) {
    this(clock, Math.clamp(Heap.capacity() / 32, 4L << 20, 64L << 20));
  }

  PendingLogins(Clock clock, long share) {
    this.clock = clock;
    this.share = share;
  }

  /** A connection, from when it is accepted until it logs in or ends. */
  public final class Login {
    private final Session session;
    private final boolean isAdmitted;
    private final boolean hasDeadline;

    // Guarded by the enclosing instance.
    private long bytes;
    private long sinceMillis = clock.monotonicMillis();
    private boolean hasEnded;

    private Login(Session session, boolean isAdmitted, boolean hasDeadline) {
      this.session = session;
      this.isAdmitted = isAdmitted;
      this.hasDeadline = hasDeadline;
    }

    /**
     * Updates the bytes that this connection holds. Exceeding the quota closes this or other
     * unauthenticated connections.
     */
    void hold(long newBytes) {
      resize(this, newBytes).forEach(Login::close);
    }

    /** Restarts the connection's login timeout. */
    public void renew() {
      restart(this);
    }

    void end() {
      remove(this);
    }

    private void close() {
      session.cutOff();
      session.output().close(false);
    }
  }

  /**
   * Registers a session as waiting for authentication. A session that is already waiting keeps its
   * place and its deadline.
   *
   * @param isAdmitted whether it counts towards maxclients
   */
  public void begin(Session session, boolean isAdmitted) {
    add(new Login(session, isAdmitted, true));
  }

  /**
   * Registers a guest, which may run a few commands without logging in. All limits apply to it
   * except for the deadline.
   */
  void beginGuest(Session session) {
    add(new Login(session, true, false));
  }

  private synchronized void add(Login login) {
    if (login.session.auth().pendingLogin() == null) {
      open.add(login);
      login.session.auth().setPendingLogin(login);
    }
  }

  /** Returns the bytes held by all unauthenticated connections. */
  public long bytes() {
    return total;
  }

  /**
   * Returns how many unauthenticated connections were closed because of memory, auth-timeout or
   * maxclients.
   */
  public synchronized long closedCount() {
    return closed;
  }

  public synchronized void resetCount() {
    closed = 0;
  }

  /**
   * Whether there is enough memory to process a read of this size from an unauthenticated
   * connection.
   */
  public boolean mayRead(int bytes) {
    return total <= (bytes <= SHORT_READ_BYTES ? 4 * share : share + share / 2);
  }

  private synchronized List<Login> resize(Login login, long bytes) {
    long growth = bytes - login.bytes;
    if (login.hasEnded || growth == 0) {
      return List.of();
    }
    login.bytes = bytes;
    total = total + growth;
    if (!open.contains(login)) {
      return List.of();
    }
    openBytes += growth;
    if (bytes > LARGE_BYTES) {
      large.add(login);
    } else {
      large.remove(login);
    }
    List<Login> victims = new ArrayList<>();
    if (growth > 0 && total > (bytes > SHORT_LOGIN_BYTES ? 2 : 4) * share) {
      victims.add(evict(login, "they hold too much memory"));
    }
    while (openBytes > share) {
      Login victim = large.isEmpty() ? open.getFirst() : large.getFirst();
      victims.add(evict(victim, "they hold too much memory"));
    }
    return victims;
  }

  private synchronized void restart(Login login) {
    if (open.contains(login)) {
      login.sinceMillis = clock.monotonicMillis();
      open.addLast(login);
    }
  }

  private synchronized void remove(Login login) {
    if (!login.hasEnded) {
      login.hasEnded = true;
      total = total - login.bytes;
      unlist(login);
    }
  }

  @GuardedBy("this")
  private void unlist(Login login) {
    if (open.remove(login)) {
      large.remove(login);
      openBytes -= login.bytes;
    }
  }

  @GuardedBy("this")
  private Login evict(Login login, String why) {
    unlist(login);
    closed++;
    long now = clock.monotonicMillis();
    if (now >= nextWarningMillis) {
      nextWarningMillis = now + WARNING_MILLIS;
      LOG.warn(
          "Closing connections that have not logged in, such as {}: {}. This is logged at most"
              + " once a minute.",
          login.session.address(),
          why);
    }
    return login;
  }

  /**
   * Closes the oldest unauthenticated connection so that a new client can be admitted. Returns
   * false if there is none.
   *
   * @param placeless sessions to skip, because they do not count towards maxclients
   */
  boolean closeOldest(Set<Session> placeless) {
    Login oldest;
    synchronized (this) {
      oldest =
          open.stream()
              .filter(login -> login.isAdmitted && !placeless.contains(login.session))
              .findFirst()
              .orElse(null);
      if (oldest == null) {
        return false;
      }
      evict(oldest, "maxclients is reached");
    }
    oldest.close();
    return true;
  }

  /** Closes connections that have not authenticated within the timeout. */
  public void closeOverdue(long timeoutMillis) {
    List<Login> overdue;
    synchronized (this) {
      long now = clock.monotonicMillis();
      overdue =
          open.stream()
              .takeWhile(login -> now - login.sinceMillis >= timeoutMillis)
              .filter(login -> login.hasDeadline)
              .toList();
      for (Login login : overdue) {
        evict(login, "auth-timeout has passed");
      }
    }
    overdue.forEach(Login::close);
  }
}
