package io.hydrion.persistence.log;

import io.hydrion.memory.Heap;
import java.io.IOException;

/**
 * Sizes the buffer for reading an append log. The buffer must hold a whole record while the dataset
 * is also in memory, so it grows little beyond the record and shrinks afterwards.
 */
public final class ReadBuffers {
  /** How much is read ahead, in bytes. */
  public static final int READ = 64 * 1024;

  /** The longest record, in bytes. */
  public static final int RECORD_MAX = Integer.MAX_VALUE - 64;

  private static final int KEPT_MAX = 2 << 20;

  private ReadBuffers() {}

  /**
   * Copies a full array into a longer one.
   *
   * @param needed how many bytes are known to be needed in all
   * @throws IOException when there is no memory
   */
  public static byte[] grow(byte[] full, long needed) throws IOException {
    if (full.length == RECORD_MAX) {
      throw new IOException("a record has more than 2 GB");
    }
    int length = (int) Math.min(Math.max(needed + READ, full.length * 3L / 2), RECORD_MAX);
    byte[] longer = Heap.tryBytes(length);
    if (longer == null) {
      throw new IOException("the heap is too full for a record of " + needed + " bytes or more");
    }
    System.arraycopy(full, 0, longer, 0, full.length);
    return longer;
  }

  /** Moves a range to the start of the array, or of a shorter one, which is returned. */
  public static byte[] compact(byte[] array, int from, int to) {
    boolean shrinks = array.length > KEPT_MAX && to - from < KEPT_MAX;
    byte[] target = shrinks ? new byte[KEPT_MAX] : array;
    System.arraycopy(array, from, target, 0, to - from);
    return target;
  }
}
