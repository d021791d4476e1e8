package io.hydrion.store.arena;

import io.hydrion.memory.SlabAllocator;

/** The heap has no room for what a command needs to store; nothing has changed. */
public final class StoreFullException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long bytes;

  /** For a limit of a data structure, against which more memory would not help. */
  public StoreFullException(String message) {
    super(message, null, false, false);
    bytes = 0;
  }

  /** For an allocation of this many bytes that has failed. */
  public StoreFullException(long bytes) {
    super("no room on the heap for " + bytes + " bytes", null, false, false);
    this.bytes = bytes;
  }

  /** How many bytes could not be allocated; 0 when that is not the reason. */
  public long bytes() {
    return bytes;
  }

  /**
   * For memory that a command needs before its first change. Like any large allocation, it makes
   * the command run again once there is room.
   */
  public static StoreFullException beforeChanges(long bytes) {
    return new StoreFullException(Math.max(bytes, SlabAllocator.SMALL_MAX + 1));
  }
}
