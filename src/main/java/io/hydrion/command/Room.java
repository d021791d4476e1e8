package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.memory.Heap;
import io.hydrion.store.StoreFullException;

/** Checks for free memory before a command that could otherwise run out of it half-way. */
final class Room {
  /** Requests smaller than this, in bytes, are not checked. */
  private static final int LARGE = 256 * 1024;

  private Room() {}

  /**
   * Checks for memory to store the arguments.
   *
   * @throws StoreFullException when there is none
   */
  static void forArguments(Request q) {
    forBytes(2L * q.byteCount());
  }

  /**
   * Checks for this many bytes, needed until the command ends.
   *
   * @throws StoreFullException when there is none
   */
  static void forBytes(long bytes) {
    if (bytes > 2 * LARGE && !Heap.hasRoomFor(bytes)) {
      throw new StoreFullException(bytes);
    }
  }
}
