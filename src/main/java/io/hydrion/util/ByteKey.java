package io.hydrion.util;

import java.util.Arrays;

/** Bytes as a map key, such as a channel or a pattern. The bytes must not be changed. */
public record ByteKey(byte[] bytes) {
  @Override
  public boolean equals(Object other) {
    return other instanceof ByteKey that && Arrays.equals(bytes, that.bytes);
  }

  @Override
  public int hashCode() {
    return (int) SeededHash.of(bytes);
  }

  @Override
  public String toString() {
    return Bytes.string(bytes);
  }
}
