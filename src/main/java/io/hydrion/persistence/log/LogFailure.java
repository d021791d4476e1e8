package io.hydrion.persistence.log;

import java.io.IOException;
import java.nio.file.FileSystemException;
import org.jspecify.annotations.Nullable;

/**
 * Why an append log acknowledges nothing at the moment.
 *
 * @param step what failed
 * @param text the operating system's message
 * @param heals whether the log recovers by itself once there is space on the disk; otherwise it
 *     needs a snapshot and a new file ({@link AppendLog#cut})
 */
public record LogFailure(Step step, String text, boolean heals) {
  /** The append log operation that failed. */
  public enum Step {
    WRITE,
    SYNC,
    /** Opening the next log file, or making it part of the log, failed. */
    ROTATE,
    /**
     * Records were lost, because too many had to wait for space on the disk, or because the heap
     * was full.
     */
    OVERFLOW,
    /** The append log has no file yet, because it is waiting for its initial snapshot. */
    NOT_STARTED
  }

  static LogFailure of(Step step, IOException e, boolean heals) {
    return new LogFailure(step, textOf(e), heals);
  }

  private static String textOf(IOException e) {
    String reason = e instanceof FileSystemException f ? f.getReason() : e.getMessage();
    return text(reason != null ? reason : e.getMessage(), e);
  }

  private static String text(@Nullable String reason, IOException e) {
    return reason != null ? reason : e.getClass().getSimpleName();
  }
}
