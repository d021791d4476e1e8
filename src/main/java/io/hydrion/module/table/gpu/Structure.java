package io.hydrion.module.table.gpu;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Allocates native-order buffers for the C structs passed to GPU kernels. */
final class Structure {
  private Structure() {}

  static ByteBuffer buffer(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
  }
}
