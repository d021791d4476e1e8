package io.hydrion.module.event.group;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Divides the memory for consumer groups among them. A group may use whatever the others leave, and
 * in any case an equal share. So the limit falls on the groups that use the most. Thread-safe.
 */
final class GroupMemory {
  private final LongSupplier bytesMax;
  private final AtomicLong bytes = new AtomicLong();

  /** The number of groups that use memory. */
  private final AtomicInteger users = new AtomicInteger();

  GroupMemory(LongSupplier bytesMax) {
    this.bytesMax = bytesMax;
  }

  long bytes() {
    return bytes.get();
  }

  /** Records that a group's memory has changed from one number of bytes to another. */
  void changed(long before, long after) {
    bytes.addAndGet(after - before);
    users.addAndGet(Long.signum(after) - Long.signum(before));
  }

  /** The limit in bytes for a group that now uses {@code own} bytes. */
  long limit(long own) {
    long total = bytesMax.getAsLong();
    int otherUsers = Math.max(0, users.get() - Long.signum(own));
    return Math.max(total - Math.max(0, bytes.get() - own), total / (otherUsers + 1));
  }
}
