package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Heap;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * The connections that have not logged in yet. They share a small part of the memory, have a
 * deadline, and give way to newer ones, so they cost the clients that have logged in nothing.
 * Thread-safe.
 */
public final class PendingLogins {
  /*
   * A login is short and takes one round trip. So those who hold much are closed first, and then
   * the oldest. A closed connection counts until its event loop has freed it. While the loops are
   * behind with that, the sum exceeds the share, and reads are refused: first long ones, and
   * at four times the share all.
   */
  private static final Logger LOG = LogManager.getLogger(PendingLogins.class);

  /** More than a login needs. */
  private static final int LARGE_BYTES = 64 * 1024;

  /** A read of this size has space for a login. */
  private static final int SHORT_READ_BYTES = 1024;

  /** What a connection holds while it logs in with short reads. */
  private static final int SHORT_LOGIN_BYTES = 16 * 1024;

  private static final long WARNING_MILLIS = 60_000;

  private final Clock clock;
  private final long share;

  /** Those that have not been closed, oldest first. */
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

  /** With those that are being closed. */
  private volatile long total;

  /** With a thirty-second of the heap, from 4 to 64 MB. */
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

    // Guarded by the enclosing instance.
    private long bytes;
    private long sinceMillis = clock.monotonicMillis();
    private boolean hasEnded;

    private Login(Session session, boolean isAdmitted) {
      this.session = session;
      this.isAdmitted = isAdmitted;
    }

    /** Sets what the connection holds. This may close it, or others. */
    void hold(long newBytes) {
      resize(this, newBytes).forEach(Login::close);
    }

    /** Starts the deadline again. */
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
   * Makes a session one that has to log in.
   *
   * @param isAdmitted whether it counts towards maxclients
   */
  public synchronized void begin(Session session, boolean isAdmitted) {
    Login login = new Login(session, isAdmitted);
    open.add(login);
    session.setPendingLogin(login);
  }

  /** How many bytes all of them hold. */
  public long bytes() {
    return total;
  }

  /** How many have been closed for their memory, their time or their place. */
  public synchronized long closedCount() {
    return closed;
  }

  public synchronized void resetCount() {
    closed = 0;
  }

  /** Whether there is space for what one of them may make us build from a read of this size. */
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
   * Closes the oldest, so that a new client can have its place; false when there is none.
   *
   * @param placeless those that have no place to give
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

  /** Closes those that have taken this long. */
  public void closeOverdue(long timeoutMillis) {
    List<Login> overdue = new ArrayList<>();
    synchronized (this) {
      long now = clock.monotonicMillis();
      while (!open.isEmpty() && now - open.getFirst().sinceMillis >= timeoutMillis) {
        overdue.add(evict(open.getFirst(), "auth-timeout has passed"));
      }
    }
    overdue.forEach(Login::close);
  }
}
