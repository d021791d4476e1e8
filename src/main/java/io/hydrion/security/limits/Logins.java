package io.hydrion.security.limits;

import static io.hydrion.config.Directives.IP_EXEMPT;
import static io.hydrion.config.Directives.LOGIN_BACKOFF_AFTER;
import static io.hydrion.config.Directives.LOGIN_BACKOFF_MAX;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.hydrion.config.Settings;
import io.hydrion.config.value.Cidr;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.time.Clock;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Records logins, and delays attempts from addresses with many failures. The delay comes before the
 * password check, so disconnecting early reveals nothing, and a correct password is never refused.
 */
public final class Logins {
  /**
   * The maximum number of addresses whose failed logins are tracked. Beyond it, those that fail
   * least often are evicted.
   */
  static final int ADDRESSES_MAX = 20_000;

  /** An address's count of failed logins is reset this long after its last failure. */
  static final long RESET_AFTER_MILLIS = 60_000;

  private static final long FIRST_DELAY_MILLIS = 10;

  /**
   * The number of wrong passwords remembered per address, so that repeating one does not count as a
   * new guess.
   */
  private static final int REMEMBERED = 4;

  /**
   * The origin of login attempts. Cluster nodes are counted separately, so that failing clients on
   * the same machine cannot delay node logins.
   */
  private record Source(@Nullable InetAddress network, boolean isNode) {}

  /** The failed logins from a source. */
  private static final class Failures {
    private final long[] fingerprints = new long[REMEMBERED];
    private long count;
    private long lastMillis;

    synchronized long count(long nowMillis) {
      return nowMillis - lastMillis < RESET_AFTER_MILLIS ? count : 0;
    }

    /**
     * Counts a failed login unless it repeats recent credentials. A client that keeps sending an
     * outdated password is not guessing.
     */
    synchronized void add(long fingerprint, long nowMillis) {
      if (Arrays.stream(fingerprints).noneMatch(known -> known == fingerprint)) {
        count = count(nowMillis) + 1;
        fingerprints[(int) (count % REMEMBERED)] = fingerprint;
        lastMillis = nowMillis;
      }
    }
  }

  private final Settings settings;
  private final Clock clock;
  private final Users users;
  private final AuditLog audit;
  private final long seed = SeededHash.newSeed();
  private final LongAdder delayed = new LongAdder();

  /** The failed logins per source; null until the first login fails. */
  private volatile @Nullable Cache<Source, Failures> failures;

  public Logins(Settings settings, Clock clock, Users users, AuditLog audit) {
    this.settings = settings;
    this.clock = clock;
    this.users = users;
    this.audit = audit;
  }

  /** Whether any login has failed since the start. */
  public boolean hasFailures() {
    return failures != null;
  }

  /** How long a login has to wait before it is checked; 0: not at all. */
  public long delayMillis(@Nullable InetAddress ip, boolean isNode) {
    Cache<Source, Failures> all = failures;
    Failures known = all == null || isExempt(ip) ? null : all.getIfPresent(source(ip, isNode));
    long beyond =
        known == null
            ? -1
            : known.count(clock.monotonicMillis()) - settings.get(LOGIN_BACKOFF_AFTER);
    return beyond < 0
        ? 0
        : Math.min(FIRST_DELAY_MILLIS << Math.min(beyond, 20), settings.get(LOGIN_BACKOFF_MAX));
  }

  private boolean isExempt(@Nullable InetAddress ip) {
    return settings.get(LOGIN_BACKOFF_MAX) == 0
        || (ip != null && Cidr.anyContains(settings.get(IP_EXEMPT), ip));
  }

  private static Source source(@Nullable InetAddress ip, boolean isNode) {
    return new Source(ip == null ? null : Addresses.network(ip), isNode);
  }

  /** Returns a hash of the credentials with a secret seed, for recognizing repeated attempts. */
  public long fingerprint(String user, byte[] password) {
    byte[] name = Bytes.utf8(user);
    return SeededHash.of(password, 0, password.length, SeededHash.of(name, 0, name.length, seed));
  }

  /** Records that a client has logged in as its user. */
  public void succeeded(Actor actor, String method) {
    audit.login(actor, method, true);
  }

  /** Records that a client has given a wrong name or password. */
  public void failed(Actor actor, String method, String user, long fingerprint) {
    boolean isNode = user.equals(Users.NODE);
    // Do not log an unknown user name, because it may be a password entered in the wrong field.
    audit.login(actor.as(isNode || users.find(user) != null ? user : null), method, false);
    if (!isExempt(actor.ip())) {
      failures()
          .get(source(actor.ip(), isNode), any -> new Failures())
          .add(fingerprint, clock.monotonicMillis());
    }
  }

  /** Records that none of the names in a client's certificate is a user who may log in. */
  public void failedByCertificate(Actor actor, List<String> names) {
    if (!names.isEmpty()) {
      audit.login(actor.as(names.getFirst()), "certificate", false);
    }
  }

  private synchronized Cache<Source, Failures> failures() {
    Cache<Source, Failures> all = failures;
    if (all == null) {
      all = Caffeine.newBuilder().maximumSize(ADDRESSES_MAX).executor(Runnable::run).build();
      failures = all;
    }
    return all;
  }

  /** Returns the number of addresses whose failed logins are being tracked. */
  long addresses() {
    return failures().estimatedSize();
  }

  /** Counts a login that has to wait. */
  public void countDelayed() {
    delayed.increment();
  }

  public long delayed() {
    return delayed.sum();
  }

  public void resetCount() {
    delayed.reset();
  }
}
