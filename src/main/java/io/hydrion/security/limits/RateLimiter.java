package io.hydrion.security.limits;

import static io.hydrion.config.Directives.IP_EXEMPT;
import static io.hydrion.config.Directives.MAXCOMMANDS_PER_IP;
import static io.hydrion.config.Directives.MAXCOMMANDS_PER_USER;
import static io.hydrion.config.Directives.MAXCOMMANDS_USERS;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.hydrion.config.Settings;
import io.hydrion.config.value.Cidr;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.time.Clock;
import java.net.InetAddress;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits commands per second for each user and each address, using token buckets that hold one
 * second's worth. An admitted request may overdraw a bucket; later commands are refused until it
 * has refilled.
 */
public final class RateLimiter {
  /**
   * The maximum number of token buckets for addresses, and likewise for users. Beyond it, the least
   * used buckets are evicted, which resets their limit.
   */
  static final int BUCKETS_MAX = 20_000;

  private static final long SECOND_NANOS = 1_000_000_000;

  /** Why commands are refused, and for how long. */
  public record Refusal(String scope, long retryMillis) {
    /** The error reply. */
    public String error() {
      return "RATELIMIT too many commands for this " + scope + ", retry in " + retryMillis + " ms";
    }
  }

  /** A token bucket, kept as the time at which it is full again (GCRA). */
  private static final class Bucket {
    static final Bucket UNLIMITED = new Bucket(0, 0);

    private final long tokenNanos;
    private final AtomicLong fullAt;

    Bucket(int perSecond, long now) {
      tokenNanos = perSecond == 0 ? 0 : SECOND_NANOS / perSecond;
      fullAt = new AtomicLong(now);
    }

    /** How long it takes until there is a token; not positive when there is one. */
    long waitNanos(long now) {
      return tokenNanos == 0 ? 0 : fullAt.get() - now - (SECOND_NANOS - tokenNanos);
    }

    void take(int tokens, long now) {
      if (tokenNanos != 0) {
        fullAt.updateAndGet(at -> (at - now > 0 ? at : now) + tokens * tokenNanos);
      }
    }
  }

  private final Settings settings;
  private final Clock clock;
  private final AuditLog audit;
  private final LongAdder refused = new LongAdder();

  /**
   * The token buckets per address and per user. Each cache is null while its rate limit is
   * disabled.
   */
  private volatile @Nullable Cache<InetAddress, Bucket> byAddress;

  private volatile @Nullable Cache<String, Bucket> byUser;

  /**
   * @param onSwitch told whether any rate limit is enabled, initially and after each configuration
   *     change
   */
  public RateLimiter(Settings settings, Clock clock, AuditLog audit, Consumer<Boolean> onSwitch) {
    this.settings = settings;
    this.clock = clock;
    this.audit = audit;
    settings.addListener(
        () -> {
          byAddress = settings.get(MAXCOMMANDS_PER_IP) > 0 ? newBuckets() : null;
          boolean limitsUsers =
              settings.get(MAXCOMMANDS_PER_USER) > 0 || !settings.get(MAXCOMMANDS_USERS).isEmpty();
          byUser = limitsUsers ? newBuckets() : null;
          onSwitch.accept(isOn());
        },
        MAXCOMMANDS_PER_IP,
        MAXCOMMANDS_PER_USER,
        MAXCOMMANDS_USERS,
        IP_EXEMPT);
  }

  private static <K> Cache<K, Bucket> newBuckets() {
    return Caffeine.newBuilder().maximumSize(BUCKETS_MAX).executor(Runnable::run).build();
  }

  /** Returns whether any rate limit is enabled. */
  public boolean isOn() {
    return byAddress != null || byUser != null;
  }

  /**
   * Charges commands to the token buckets of an address and a user. Returns null on success, or the
   * refusal if either bucket is empty.
   */
  public @Nullable Refusal tryAcquire(@Nullable InetAddress ip, User user, int commands) {
    long now = clock.nanos();
    Bucket ofAddress = bucket(ip, now);
    Bucket ofUser = bucket(user, now);
    long forAddress = ofAddress.waitNanos(now);
    long forUser = ofUser.waitNanos(now);
    if (forAddress > 0 || forUser > 0) {
      return new Refusal(
          forAddress > forUser ? "address" : "user",
          Math.ceilDiv(Math.max(forAddress, forUser), 1_000_000));
    }
    ofAddress.take(commands, now);
    ofUser.take(commands, now);
    return null;
  }

  /**
   * Charges one command to the rate limits without checking them, because it is part of an already
   * admitted request.
   */
  public void charge(@Nullable InetAddress ip, User user) {
    long now = clock.nanos();
    bucket(ip, now).take(1, now);
    bucket(user, now).take(1, now);
  }

  private Bucket bucket(@Nullable InetAddress ip, long now) {
    Cache<InetAddress, Bucket> buckets = byAddress;
    if (buckets == null || ip == null || Cidr.anyContains(settings.get(IP_EXEMPT), ip)) {
      return Bucket.UNLIMITED;
    }
    return buckets.get(
        Addresses.network(ip), any -> new Bucket(settings.get(MAXCOMMANDS_PER_IP), now));
  }

  private Bucket bucket(User user, long now) {
    Cache<String, Bucket> buckets = byUser;
    return buckets == null
        ? Bucket.UNLIMITED
        : buckets.get(user.name(), name -> new Bucket(rateOf(name), now));
  }

  /** Returns whether a rate limit applies to the user. */
  public boolean limits(User user) {
    return rateOf(user.name()) > 0;
  }

  private int rateOf(String user) {
    return settings
        .get(MAXCOMMANDS_USERS)
        .getOrDefault(ConfigText.fromByteString(user), settings.get(MAXCOMMANDS_PER_USER));
  }

  /** Counts a rate limit refusal, and records it in the audit log. */
  public void report(Actor actor, @Nullable String command) {
    refused.increment();
    audit.denied(actor, "rate-limit", command);
  }

  /** Returns the number of rate limit refusals sent to clients. */
  public long refused() {
    return refused.sum();
  }

  /** Returns the number of addresses that have a token bucket. */
  long addresses() {
    Cache<InetAddress, Bucket> buckets = byAddress;
    return buckets == null ? 0 : buckets.estimatedSize();
  }

  public void resetCount() {
    refused.reset();
  }
}
