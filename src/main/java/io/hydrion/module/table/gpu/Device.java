package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Scratch;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The memory and the kernels of a GPU. Addresses are those of the device; all calls are
 * synchronous. Any thread may use it, but only one at a time.
 */
interface Device extends AutoCloseable {
  /** The number of threads per block, which all kernels assume. */
  int BLOCK = 256;

  int BLOCKS_OF_A_PROCESSOR = 4;

  /** The most that one copy moves. */
  int BATCH_BYTES = 4 << 20;

  /** Arrays begin at multiples of this, so that a warp reads whole cache lines. */
  int ALIGNMENT = 256;

  /** Where an array begins that follows so many bytes. */
  static long aligned(long bytes) {
    return Math.ceilDiv(bytes, ALIGNMENT) * ALIGNMENT;
  }

  String name();

  /** The minimum number of blocks that run concurrently. */
  int processors();

  /** Makes later launches use no more processors than this. */
  void limitProcessors(int most);

  /** As many blocks as run at once, but no more than there are tiles. */
  default int blocks(long rows) {
    return Math.clamp(Math.ceilDiv(rows, Scratch.ROWS), 1, BLOCKS_OF_A_PROCESSOR * processors());
  }

  /** The rows of each block, in whole tiles, for kernels that give each block a contiguous part. */
  default long part(long rows) {
    return Math.ceilDiv(rows, (long) blocks(rows) * Scratch.ROWS) * Scratch.ROWS;
  }

  /** The memory that is free now. */
  long freeBytes() throws DeviceException;

  long allocate(long bytes) throws DeviceException;

  void free(long address) throws DeviceException;

  /** Copies arrays of primitive values to the device, each {@link #aligned} behind the last. */
  void upload(List<Object> arrays, long to) throws DeviceException;

  /** Fills an array from the device. */
  void download(long from, long[] to) throws DeviceException;

  /** Sets bytes to 0 or -1. */
  void fill(long address, int value, long bytes) throws DeviceException;

  /**
   * Runs a kernel and waits for it.
   *
   * @param sharedBytes the shared memory per block
   * @param arguments the structure that the kernel takes
   */
  void launch(String kernel, int blocks, int sharedBytes, ByteBuffer arguments)
      throws DeviceException;

  @Override
  void close();
}
