package io.hydrion.memory;

import io.hydrion.util.Bytes;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The first bytes of an array that changes hands, with a reference count if it is pooled. */
public final class OwnedBytes {
  private final byte[] array;
  private final int length;

  /** Null if the array is not to be reused. */
  private final @Nullable AtomicInteger owners;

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

  /** All of an array that others may keep reading. */
  public static OwnedBytes wrap(byte[] array) {
    return new OwnedBytes(array, array.length, false);
  }

  public byte[] array() {
    return array;
  }

  public int length() {
    return length;
  }

  public boolean isPooled() {
    return owners != null;
  }

  /** How many owners there are now; 1 if they are not counted, or if none is left. */
  public int owners() {
    return owners == null ? 1 : Math.max(1, owners.get());
  }

  /** Adds an owner, and returns this. The caller must be one. None may write from now on. */
  public OwnedBytes retain() {
    if (owners != null) {
      owners.incrementAndGet();
    }
    return this;
  }

  /** The array itself if it has no more bytes, else a copy. */
  public byte[] toBytes() {
    return array.length == length ? array : Bytes.copy(array, 0, length);
  }

  /** Ends one owner's use. If an owner omits this, the array is garbage. */
  public void release() {
    if (owners != null && owners.decrementAndGet() == 0) {
      BufferPool.release(array);
    }
  }
}
