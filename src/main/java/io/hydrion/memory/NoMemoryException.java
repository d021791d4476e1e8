package io.hydrion.memory;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when there is not enough memory for an operation. The failed operation has changed
 * nothing.
 */
public final class NoMemoryException extends RuntimeException {
  /** The reply to a command that cannot get the memory for its work. */
  public static final String WORK_ERROR =
      "OOM command needs more memory than 'work-memory' has free.";

  private static final long serialVersionUID = 1;

  /** The error reply if work-memory ran out, or null if memory for data did. */
  private final @Nullable String workError;

  private final long bytes;

  private NoMemoryException(String message, @Nullable String workError, long bytes) {
    super(message, null, false, false);
    this.bytes = bytes;
    this.workError = workError;
  }

  /** Creates an exception for data that cannot be stored. */
  public NoMemoryException(String message) {
    this(message, null, Long.MAX_VALUE);
  }

  /** Creates an exception for a failure to store {@code bytes} of data. */
  public static NoMemoryException forData(long bytes) {
    return new NoMemoryException("no memory to store " + bytes + " bytes", null, bytes);
  }

  /** Creates an exception for a failure to get {@code bytes} of temporary work-memory. */
  public static NoMemoryException forWork(long bytes) {
    return new NoMemoryException("work-memory has no " + bytes + " bytes free", WORK_ERROR, bytes);
  }

  /**
   * Creates an exception for work that exceeds some other size limit. The reason is sent to the
   * client.
   */
  public static NoMemoryException forWork(String reason) {
    return new NoMemoryException(reason, "OOM " + reason, Long.MAX_VALUE);
  }

  /** Returns the size of what was refused, or {@link Long#MAX_VALUE} if no free memory would do. */
  public long bytes() {
    return bytes;
  }

  /** Returns the error reply if work-memory ran out, or null if memory for data did. */
  public @Nullable String workError() {
    return workError;
  }
}
