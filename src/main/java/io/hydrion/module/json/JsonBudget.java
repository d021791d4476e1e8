package io.hydrion.module.json;

/**
 * Bounds the time and the memory of one operation. Time is counted in steps, each about as long as
 * it takes to look at a byte. Not thread-safe.
 */
public final class JsonBudget {
  /** The steps for visiting a value, besides those for its bytes. */
  public static final int VISIT = 16;

  private static final long STEPS_FREE = 1 << 26;
  private static final int STEPS_A_BYTE = 64;
  private static final int UNCHECKED_BYTES = 256 * 1024;

  /** Is asked whenever the memory that is held has grown much. */
  @FunctionalInterface
  public interface MemoryLimit {
    /** Throws unless these bytes fit, of which {@code newBytes} are yet to be allocated. */
    void require(long heldBytes, long newBytes);
  }

  private final MemoryLimit memoryCheck;
  private long steps;
  private long heldBytes;
  private long checkedBytes;

  public JsonBudget(boolean limitsSteps, MemoryLimit memoryCheck) {
    this.memoryCheck = memoryCheck;
    steps = limitsSteps ? STEPS_FREE : Long.MAX_VALUE / 2;
  }

  /** For work that has another bound. */
  public static JsonBudget unlimited() {
    return new JsonBudget(false, (held, more) -> {});
  }

  /** Allows more steps, for an input of this many bytes. */
  public void allowFor(long length) {
    steps += STEPS_A_BYTE * length;
  }

  /**
   * Counts steps.
   *
   * @throws JsonException when there have been too many
   */
  public void spend(long count) {
    steps -= count;
    if (steps < 0) {
      throw new JsonException("the path or its result is too costly for a document of this size");
    }
  }

  /** Counts memory that is about to be allocated and kept. */
  public void hold(long bytes) {
    heldBytes += bytes;
    if (heldBytes > checkedBytes + UNCHECKED_BYTES) {
      checkedBytes = heldBytes;
      memoryCheck.require(heldBytes, bytes);
    }
  }

  /** Takes {@link #hold} back. */
  public void release(long bytes) {
    heldBytes -= bytes;
  }
}
