package io.hydrion.module.sketch;

import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * Limits the memory and work of one sketch command, since even a short command can request
 * arbitrary amounts of both. One step of work is about one memory access.
 */
public final class Quota {
  /** Decides whether a value may grow. */
  @FunctionalInterface
  public interface MemoryLimit {
    /** Throws unless a value that currently uses {@code bytes} may grow by {@code more} bytes. */
    void require(long bytes, long more);
  }

  /**
   * Thrown when a command exceeds its work limit. The operation that throws it has changed nothing.
   */
  public static final class ExceededException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ExceededException() {
      super(null, null, false, false);
    }
  }

  private final MemoryLimit memoryLimit;
  private final LongConsumer timeLimit;
  private long stepsLeft;

  /**
   * Creates the quota of one command.
   *
   * @param timeLimit receives the steps that are about to be done, and may throw to refuse them
   */
  public Quota(long steps, LongConsumer timeLimit, MemoryLimit memoryLimit) {
    this.timeLimit = timeLimit;
    this.memoryLimit = memoryLimit;
    stepsLeft = steps;
  }

  /** Creates a quota with unlimited work that limits a value's size to {@code bytesMax}. */
  public static Quota ofBytes(long bytesMax) {
    return new Quota(
        Long.MAX_VALUE,
        steps -> {},
        (bytes, more) -> {
          if (more > bytesMax - bytes) {
            throw new NoMemoryException("the value would not fit into maxmemory");
          }
        });
  }

  /** Throws {@link ExceededException} unless the quota has at least this many work steps left. */
  void requireSteps(long steps) {
    if (steps > stepsLeft) {
      throw new ExceededException();
    }
    expect(steps);
  }

  /**
   * Announces work of up to this many steps to the time limit of a transaction or script, without
   * charging it to this quota. The caller must not have changed its value yet.
   */
  void expect(long steps) {
    timeLimit.accept(steps);
  }

  /** Charges work that has already been done, without checking the limit. */
  void charge(long steps) {
    stepsLeft -= steps;
  }

  /**
   * Charges work that is about to be done, or throws {@link ExceededException} if it would exceed
   * the limit.
   */
  public void spend(long steps) {
    requireSteps(steps);
    charge(steps);
  }

  /** Throws unless a value that currently uses {@code bytes} may grow by {@code more} bytes. */
  void requireBytes(long bytes, long more) {
    memoryLimit.require(bytes, more);
  }

  /**
   * Runs an allocation of {@code more} bytes for a value that already uses {@code bytes}.
   *
   * @throws NoMemoryException if there is not enough memory
   */
  <T> T allocate(long bytes, long more, Supplier<T> allocation) {
    if (more > Heap.capacity()) {
      throw new NoMemoryException("the value would not fit into the heap");
    }
    requireBytes(bytes, more);
    // Use the value's total size to decide whether to check the heap, because a large value may
    // consist of many small arrays.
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
