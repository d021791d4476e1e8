package io.hydrion.memory;

import io.hydrion.util.Bytes;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A byte array and its used length, with transferable ownership. Pooled arrays are
 * reference-counted.
 */
public final class OwnedBytes {
  /** The heap for this object and its array's header. */
  private static final int OVERHEAD = 40;

  private final byte[] array;
  private final int length;

  /** The reference count, or null if the array is not pooled. */
  private final @Nullable AtomicInteger owners;

  private int shareBytes;

  /**
   * Makes the caller the only owner.
   *
   * @param isPooled whether the array goes to the {@link BufferPool} after its last owner
   */
  public OwnedBytes(byte[] array, int length, boolean isPooled) {
    this.array = array;
    this.length = length;
    owners = isPooled ? new AtomicInteger(1) : null;
  }

  /** Wraps a whole array without pooling it, so others may keep reading it. */
  public static OwnedBytes wrap(byte[] array) {
    return new OwnedBytes(array, array.length, false);
  }

  public byte[] array() {
    return array;
  }

  public int length() {
    return length;
  }

  /** Divides the memory among the receivers of a message. Call this before any of them gets it. */
  public void shareAmong(int receivers) {
    long bytes = OVERHEAD + array.length + SlabAllocator.paddingOnHeap(array.length);
    shareBytes = (int) Math.min(Integer.MAX_VALUE, bytes / Math.max(1, receivers));
  }

  /** What one receiver of a message accounts for; 0 for other bytes. */
  public int shareBytes() {
    return shareBytes;
  }

  public boolean isPooled() {
    return owners != null;
  }

  /** How many owners there are now; 1 if they are not counted, or if none is left. */
  public int owners() {
    return owners == null ? 1 : Math.max(1, owners.get());
  }

  /**
   * Adds a reference and returns this. The caller must already hold one. The bytes must not be
   * modified afterwards.
   */
  public OwnedBytes retain() {
    if (owners != null) {
      owners.incrementAndGet();
    }
    return this;
  }

  /** Returns the backing array if it has exactly the used length, or else a copy. */
  public byte[] toBytes() {
    return array.length == length ? array : Bytes.copy(array, 0, length);
  }

  /**
   * Drops one reference. If an owner fails to call this, the array is garbage-collected instead of
   * returning to the pool.
   */
  public void release() {
    if (owners != null && owners.decrementAndGet() == 0) {
      BufferPool.release(array);
    }
  }
}
