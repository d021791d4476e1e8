package io.hydrion.testing;

import io.hydrion.util.time.Clock;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** A clock that stands still until it is moved. */
public final class ManualClock implements Clock {
  private static final long PARK_NANOS_MAX = 10_000_000;

  private final AtomicLong micros = new AtomicLong(1_700_000_000_000_000L);

  public void advanceMillis(long millis) {
    micros.addAndGet(millis * 1000);
  }

  @Override
  public long millis() {
    return micros.get() / 1000;
  }

  @Override
  public long micros() {
    return micros.get();
  }

  @Override
  public long nanos() {
    return micros.get() * 1000;
  }

  /** Parks only for a short time, because the test may advance the clock meanwhile. */
  @Override
  public void park(long nanos) {
    LockSupport.parkNanos(Math.min(nanos, PARK_NANOS_MAX));
  }
}
