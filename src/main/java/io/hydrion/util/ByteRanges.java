package io.hydrion.util;

import java.nio.ByteBuffer;

/** An indexed sequence of byte ranges, such as a command's arguments. */
public interface ByteRanges {
  /** The array that contains the i-th range. For a large range, it may be a copy. */
  byte[] bytes(int i);

  /**
   * The buffer that contains the i-th range, at the same offset as in {@link #bytes}. It is never a
   * copy.
   */
  default ByteBuffer buffer(int i) {
    return ByteBuffer.wrap(bytes(i));
  }

  int offset(int i);

  int length(int i);
}
