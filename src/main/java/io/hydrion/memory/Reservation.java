package io.hydrion.memory;

import io.hydrion.memory.MemoryBudget.Part;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A share of {@link WorkMemory}, in bytes. Its holder grows it before it allocates, and releases it
 * when that memory is no longer used. It may be used again afterwards. Thread-safe.
 */
public final class Reservation implements AutoCloseable {
  private final WorkMemory memory;
  private final Part part;
  private final AtomicLong bytes = new AtomicLong();

  Reservation(WorkMemory memory, Part part) {
    this.memory = memory;
    this.part = part;
  }

  public long bytes() {
    return bytes.get();
  }

  /** Reserves this many more bytes; false, and nothing has changed, when they are not free. */
  public boolean tryGrow(long more) {
    if (more > 0 && !memory.hasFree(more)) {
      memory.recordRefusal(more);
      return false;
    }
    add(more);
    // Recheck the limit: other threads may have reserved memory concurrently.
    boolean fits = more <= 0 || memory.hasFree(0);
    if (!fits) {
      add(-more);
    }
    return fits;
  }

  /**
   * Reserves this many more bytes.
   *
   * @throws NoMemoryException when they are not free
   */
  public void grow(long more) {
    if (!tryGrow(more)) {
      throw NoMemoryException.forWork(more);
    }
  }

  /** Adjusts the reservation without checking the limit, for work that can no longer be refused. */
  public void add(long delta) {
    bytes.addAndGet(delta);
    memory.add(part, delta);
  }

  /** Shrinks the reservation to at most this many bytes. */
  void shrinkTo(long most) {
    memory.add(part, Math.min(0, most - bytes.getAndAccumulate(most, Math::min)));
  }

  /** Releases the whole reservation. */
  @Override
  public void close() {
    if (bytes.get() != 0) {
      memory.add(part, -bytes.getAndSet(0));
      memory.admitWaiting();
    }
  }
}
