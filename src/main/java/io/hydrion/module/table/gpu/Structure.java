package io.hydrion.module.table.gpu;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Memory for C structs. */
final class Structure {
  private Structure() {}

  static ByteBuffer buffer(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
  }
}
