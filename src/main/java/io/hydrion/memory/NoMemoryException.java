package io.hydrion.memory;

import org.jspecify.annotations.Nullable;

/** There is no memory for a step, which has therefore changed nothing. */
public final class NoMemoryException extends RuntimeException {
  /** The reply to a command that cannot get the memory for its work. */
  public static final String WORK_ERROR =
      "OOM command needs more memory than 'work-memory' has free.";

  private static final long serialVersionUID = 1;

  /** The error for the client; null if it is for data. */
  private final @Nullable String workError;

  private NoMemoryException(String message, @Nullable String workError) {
    super(message, null, false, false);
    this.workError = workError;
  }

  /** For data that cannot be stored, for this reason. */
  public NoMemoryException(String message) {
    this(message, null);
  }

  /** For this many bytes of data. */
  public static NoMemoryException forData(long bytes) {
    return new NoMemoryException("no memory to store " + bytes + " bytes");
  }

  /** For this many bytes that would have been needed only for a while. */
  public static NoMemoryException forWork(long bytes) {
    return new NoMemoryException("work-memory has no " + bytes + " bytes free", WORK_ERROR);
  }

  /** For work that exceeds another limit on its size, which the client is told. */
  public static NoMemoryException forWork(String reason) {
    return new NoMemoryException(reason, "OOM " + reason);
  }

  /** The error reply if work has lacked the memory; null if data has. */
  public @Nullable String workError() {
    return workError;
  }
}
