package io.hydrion.store.arena;

import io.hydrion.memory.Heap;
import io.hydrion.memory.SlabAllocator;
import java.util.Arrays;

/** Copies of arguments and values, which may be too large for what is left of the heap. */
public final class Copies {
  private Copies() {}

  /**
   * Copies a range, with zeroes for what lies beyond the source. It may use the heap's reserve.
   *
   * @throws StoreFullException when the heap has no room for it
   */
  public static byte[] of(byte[] a, int off, int len) {
    byte[] copy =
        len <= SlabAllocator.SMALL_MAX
            ? Arrays.copyOfRange(a, off, off + len)
            : Heap.tryAllocate(len, true, () -> Arrays.copyOfRange(a, off, off + len));
    if (copy == null) {
      throw StoreFullException.beforeChanges(len);
    }
    return copy;
  }
}
