package io.hydrion.module.event.segment;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.module.event.AppendException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Arrays;

/** Copies event data after checking that the heap has space for it. */
public final class EventCopies {

  private EventCopies() {}

  /**
   * A copy of a range, which may reach beyond the source.
   *
   * @throws AppendException when there is no memory for it
   */
  public static byte[] of(byte[] a, int off, int len) {
    byte[] copy = Heap.tryAllocate(len, () -> Arrays.copyOfRange(a, off, off + len));
    if (copy == null) {
      throw noMemory();
    }
    return copy;
  }

  /**
   * Copies the first {@code count} bytes into a pooled array of at least {@code length} bytes.
   * Fails like {@link #of}.
   */
  public static byte[] pooled(byte[] a, int count, int length) {
    byte[] copy = BufferPool.tryTake(length);
    if (copy == null) {
      throw noMemory();
    }
    System.arraycopy(a, 0, copy, 0, count);
    return copy;
  }

  /** Allocates a zeroed array. Fails like {@link #of} if there is no memory. */
  public static byte[] newBytes(int length) {
    return of(Bytes.EMPTY, 0, length);
  }

  /** Returns a resized copy of an array, and reports a lack of memory as an {@link IOException}. */
  public static byte[] resized(byte[] a, int length) throws IOException {
    try {
      return of(a, 0, length);
    } catch (AppendException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  public static AppendException noMemory() {
    return new AppendException(
        AppendException.Reason.BUSY, "work-memory has too little left for events of this size", -1);
  }
}
