package io.hydrion.engine;

import io.hydrion.util.time.Clock;
import java.util.HashSet;
import java.util.Set;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.filter.AbstractFilter;

/**
 * Drops an entry with a stack trace if the same fault has been logged in this minute. A peer that
 * finds a fault, here or in a library, could otherwise fill the disk. Thread-safe.
 */
final class RepeatedFaultFilter extends AbstractFilter {
  private static final long PERIOD_MILLIS = 60_000;
  private static final int FAULTS_MAX = 100;

  private final Clock clock;
  private final Set<String> logged = new HashSet<>();
  private long periodEndMillis = Long.MIN_VALUE;

  RepeatedFaultFilter(Clock clock) {
    this.clock = clock;
  }

  @Override
  public Result filter(LogEvent event) {
    Throwable thrown = event.getThrown();
    if (thrown == null) {
      return Result.NEUTRAL;
    }
    StackTraceElement[] trace = thrown.getStackTrace();
    String fault = event.getLoggerName() + thrown.getClass() + (trace.length == 0 ? "" : trace[0]);
    return isNew(fault) ? Result.NEUTRAL : Result.DENY;
  }

  private synchronized boolean isNew(String fault) {
    long now = clock.monotonicMillis();
    if (now >= periodEndMillis) {
      periodEndMillis = now + PERIOD_MILLIS;
      logged.clear();
    }
    return logged.size() < FAULTS_MAX && logged.add(fault);
  }
}
