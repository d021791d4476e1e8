package io.hydrion.durability;

import io.hydrion.persistence.log.LogFailure;
import io.hydrion.util.time.Clock;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs, in Redis's words, that the append log cannot be written (at most every 30 seconds) and that
 * it works again. For one thread at a time.
 */
final class LogFailureReporter {
  private static final Logger LOG = LoggerFactory.getLogger(LogFailureReporter.class);
  private static final long QUIET_MILLIS = TimeUnit.SECONDS.toMillis(30);

  private final Clock clock;
  private boolean hasFailed;
  private long quietUntilMillis;

  LogFailureReporter(Clock clock) {
    this.clock = clock;
  }

  /**
   * Logs a failure of the append log, or its recovery.
   *
   * @param why the failure, or null if the append log works
   */
  void report(@Nullable LogFailure why) {
    if (why == null) {
      if (hasFailed) {
        LOG.warn("AOF write error looks solved, Redis can write again.");
      }
      hasFailed = false;
    } else if (why.step() != LogFailure.Step.NOT_STARTED) {
      hasFailed = true;
      logFailure(why);
    }
  }

  private void logFailure(LogFailure why) {
    long now = clock.millis();
    if (now < quietUntilMillis) {
      return;
    }
    quietUntilMillis = now + QUIET_MILLIS;
    boolean isSync = why.step() == LogFailure.Step.SYNC;
    LOG.warn(
        isSync ? "Fail to fsync the AOF file: {}" : "Error writing to the AOF file: {}",
        why.text());
  }
}
