package io.hydrion.memory;

import io.hydrion.util.Bytes;

/**
 * The first bytes of an array that changes hands. Only its last owner may {@link #release} it.
 *
 * @param isPooled whether the array may go to the {@link BufferPool} then
 */
@SuppressWarnings("ArrayRecordComponent")
public record OwnedBytes(byte[] array, int length, boolean isPooled) {
  /** All of an array that others may keep reading. */
  public static OwnedBytes wrap(byte[] array) {
    return new OwnedBytes(array, array.length, false);
  }

  /** The array itself if it has no more bytes, else a copy. */
  public byte[] toBytes() {
    return array.length == length ? array : Bytes.copy(array, 0, length);
  }

  /** Lets the array be reused; at most once. Without it, the array is garbage. */
  public void release() {
    if (isPooled) {
      BufferPool.release(array);
    }
  }
}
