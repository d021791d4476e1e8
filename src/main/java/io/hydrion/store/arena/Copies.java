package io.hydrion.store.arena;

import io.hydrion.memory.Heap;
import io.hydrion.memory.SlabAllocator;
import java.util.Arrays;
import java.util.function.Supplier;

/** Copies of arguments and values, which may be too large for what is left of the heap. */
public final class Copies {
  private Copies() {}

  /**
   * Copies a range, with zeroes for what lies beyond the source. It may use the heap's reserve.
   *
   * @throws StoreFullException when the heap has no room for it
   */
  public static byte[] of(byte[] a, int off, int len) {
    return len <= SlabAllocator.SMALL_MAX
        ? Arrays.copyOfRange(a, off, off + len)
        : make(len, () -> Arrays.copyOfRange(a, off, off + len));
  }

  /**
   * As {@link #of}, for anything; see {@link Heap#tryAllocate}.
   *
   * @param bytes the most that it needs at a time
   */
  public static <T> T make(long bytes, Supplier<T> allocation) {
    T made =
        bytes <= SlabAllocator.SMALL_MAX
            ? allocation.get()
            : Heap.tryAllocate(bytes, true, allocation);
    if (made == null) {
      throw StoreFullException.beforeChanges(bytes);
    }
    return made;
  }
}
