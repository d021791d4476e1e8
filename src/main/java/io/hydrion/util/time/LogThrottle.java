package io.hydrion.util.time;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits a log message to once a minute, so that peers cannot flood the server log. Thread-safe.
 */
public final class LogThrottle {
  private static final long PERIOD_MILLIS = 60_000;

  private final Clock clock;
  private final AtomicLong nextMillis = new AtomicLong(Long.MIN_VALUE);

  public LogThrottle(Clock clock) {
    this.clock = clock;
  }

  public boolean admits() {
    long now = clock.monotonicMillis();
    long next = nextMillis.get();
    return now >= next && nextMillis.compareAndSet(next, now + PERIOD_MILLIS);
  }
}
