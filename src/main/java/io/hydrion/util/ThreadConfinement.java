package io.hydrion.util;

import org.jspecify.annotations.Nullable;

/**
 * Checks that state is used by one thread only, such as an event loop: {@code assert
 * confinement.holds()}. The first thread that asks becomes the owner.
 */
public final class ThreadConfinement {
  private @Nullable Thread owner;

  /** Whether no other thread than the calling one has asked so far. */
  public synchronized boolean holds() {
    if (owner == null) {
      owner = Thread.currentThread();
    }
    return owner == Thread.currentThread();
  }
}
