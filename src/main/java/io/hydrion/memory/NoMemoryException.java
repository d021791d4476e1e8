package io.hydrion.memory;

/** There is no memory for a step, which has therefore changed nothing. */
public final class NoMemoryException extends RuntimeException {
  /** The reply to a command that cannot get the memory for its work. */
  public static final String WORK_ERROR =
      "OOM command needs more memory than 'work-memory' has free.";

  private static final long serialVersionUID = 1;

  private final boolean isForWork;

  private NoMemoryException(String message, boolean isForWork) {
    super(message, null, false, false);
    this.isForWork = isForWork;
  }

  /** For data that cannot be stored, for this reason. */
  public NoMemoryException(String message) {
    this(message, false);
  }

  /** For this many bytes of data. */
  public static NoMemoryException forData(long bytes) {
    return new NoMemoryException("no memory to store " + bytes + " bytes");
  }

  /** For this many bytes that would have been needed only for a while. */
  public static NoMemoryException forWork(long bytes) {
    return new NoMemoryException("work-memory has no " + bytes + " bytes free", true);
  }

  public boolean isForWork() {
    return isForWork;
  }
}
