package io.hydrion.module.event.segment;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.module.event.AppendException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Arrays;

/** Copies of events, which may be too large for what is left of the heap (decision 161). */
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

  /** As {@link #of}, for the first bytes, in an array from the pool of at least this length. */
  public static byte[] pooled(byte[] a, int count, int length) {
    byte[] copy = BufferPool.tryTake(length);
    if (copy == null) {
      throw noMemory();
    }
    System.arraycopy(a, 0, copy, 0, count);
    return copy;
  }

  /** As {@link #of}, for zeroes. */
  public static byte[] newBytes(int length) {
    return of(Bytes.EMPTY, 0, length);
  }

  /** As {@link #of}, for those who read and write files. */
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
