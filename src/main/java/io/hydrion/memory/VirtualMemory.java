package io.hydrion.memory;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The system's paged memory. Ranges are multiples of {@link #PAGE}. Thread-safe. */
public interface VirtualMemory {
  /** The unit of allocation, in bytes. */
  int PAGE = 4096;

  /**
   * Reserves address space, which takes memory only where it is used, and is never unmapped.
   *
   * @return null when the system refuses
   */
  @Nullable ByteBuffer reserve(int bytes);

  /**
   * Returns a range's physical memory to the OS. The range stays accessible, with undefined
   * content.
   */
  void discard(ByteBuffer reserved, int offset, int length);
}
