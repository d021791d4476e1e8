package io.hydrion.engine;

import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.appender.rolling.AbstractTriggeringPolicy;
import org.apache.logging.log4j.core.appender.rolling.RollingFileManager;
import org.jspecify.annotations.Nullable;

/**
 * Rotates the server log by size and age; 0 means no limit. Log4j's time-based policy is not used
 * because it needs dates in file names, and then does not limit the number of files.
 */
final class LogRotationPolicy extends AbstractTriggeringPolicy {
  private final long bytesMax;
  private final long millisMax;
  private @Nullable RollingFileManager file;

  /**
   * When the current log file got its first line, or 0 if it is empty. Guarded by the file manager.
   */
  private long beganMillis;

  LogRotationPolicy(long bytesMax, long millisMax) {
    this.bytesMax = bytesMax;
    this.millisMax = millisMax;
  }

  @Override
  public void initialize(RollingFileManager manager) {
    file = manager;
    beganMillis = manager.getFileSize() > 0 ? manager.getFileTime() : 0;
  }

  @Override
  public boolean isTriggeringEvent(LogEvent event) {
    long size = file == null ? 0 : file.getFileSize();
    boolean isDue =
        beganMillis != 0
            && ((bytesMax > 0 && size >= bytesMax)
                || (millisMax > 0 && event.getTimeMillis() - beganMillis >= millisMax));
    if (isDue || beganMillis == 0) {
      beganMillis = event.getTimeMillis();
    }
    return isDue;
  }
}
