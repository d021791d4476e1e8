package io.hydrion.module.sketch;

import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import java.util.function.Supplier;

/**
 * The memory and the work that one command may use. A few bytes of a command can ask for any amount
 * of either. A step of work is about one access to memory.
 */
public final class Quota {
  /** Decides whether a value may grow. */
  @FunctionalInterface
  public interface MemoryLimit {
    /** Throws unless a value that takes some bytes may take more. */
    void require(long bytes, long more);
  }

  /** The command has used up its steps; the operation that throws this has changed nothing. */
  public static final class ExceededException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ExceededException() {
      super(null, null, false, false);
    }
  }

  private final MemoryLimit memoryLimit;
  private long stepsLeft;

  public Quota(long steps, MemoryLimit memoryLimit) {
    this.memoryLimit = memoryLimit;
    stepsLeft = steps;
  }

  /** Any work, for a value of up to this many bytes. */
  public static Quota ofBytes(long bytesMax) {
    return new Quota(
        Long.MAX_VALUE,
        (bytes, more) -> {
          if (more > bytesMax - bytes) {
            throw new NoMemoryException("the value would not fit into maxmemory");
          }
        });
  }

  /** Throws {@link ExceededException} unless this many steps are left. */
  void requireSteps(long steps) {
    if (steps > stepsLeft) {
      throw new ExceededException();
    }
  }

  /** Counts steps that have been taken. */
  void charge(long steps) {
    stepsLeft -= steps;
  }

  /** Counts steps that are about to be taken, or throws {@link ExceededException}. */
  public void spend(long steps) {
    requireSteps(steps);
    charge(steps);
  }

  /** Throws unless a value that takes some bytes may take more. */
  void requireBytes(long bytes, long more) {
    memoryLimit.require(bytes, more);
  }

  /**
   * Allocates more bytes for a value that takes some already.
   *
   * @throws NoMemoryException when there is no memory
   */
  <T> T allocate(long bytes, long more, Supplier<T> allocation) {
    if (more > Heap.capacity()) {
      throw new NoMemoryException("the value would not fit into the heap");
    }
    requireBytes(bytes, more);
    // A value may consist of many short arrays.
    T made =
        bytes + more > Heap.UNCHECKED_MAX && !Heap.fits(more, more)
            ? null
            : Heap.tryAllocate(more, allocation);
    if (made == null) {
      throw NoMemoryException.forData(more);
    }
    return made;
  }
}
