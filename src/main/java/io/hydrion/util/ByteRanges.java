package io.hydrion.util;

import java.nio.ByteBuffer;

/** Several ranges of bytes, by number. */
public interface ByteRanges {
  /** The array that contains a range. For a large one that may be a copy. */
  byte[] bytes(int i);

  /** The buffer that contains a range, at the same offset; never a copy. */
  default ByteBuffer buffer(int i) {
    return ByteBuffer.wrap(bytes(i));
  }

  int offset(int i);

  int length(int i);
}
