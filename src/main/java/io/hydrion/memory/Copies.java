package io.hydrion.memory;

import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Supplier;

/**
 * Short-lived copies on the Java heap, for code that has no {@link Reservation} at hand. Each
 * method throws a {@link NoMemoryException} rather than take the process beyond its limit.
 */
public final class Copies {
  private Copies() {}

  public static byte[] of(ByteBuffer a, int off, int len) {
    return make(len, () -> Buffers.copy(a, off, len));
  }

  /** Copies a range, with zeroes for what lies beyond the source. */
  public static byte[] of(byte[] a, int off, int len) {
    return make(len, () -> Arrays.copyOfRange(a, off, off + len));
  }

  /**
   * Allocates like {@link Heap#tryAllocate}, but throws {@link NoMemoryException} instead of
   * returning null.
   */
  public static <T> T make(long bytes, Supplier<T> allocation) {
    T made = Heap.tryAllocate(bytes, allocation);
    if (made == null) {
      throw NoMemoryException.forWork(bytes);
    }
    return made;
  }
}
