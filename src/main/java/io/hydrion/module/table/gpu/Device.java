package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Scratch;
import java.util.List;

/**
 * The memory and the kernels of a GPU. Addresses are those of the device; all calls are
 * synchronous. Any thread may use it, but only one at a time.
 */
interface Device extends AutoCloseable {
  /** The number of threads per block: one for each lane of a bit-packed column. */
  int BLOCK = ColumnReader.LANES;

  /** The number of threads that run in lockstep. */
  int WARP = 32;

  int BLOCKS_PER_PROCESSOR = 8;

  /** The maximum number of compiled kernels that are kept. */
  int KERNELS_MAX = 256;

  /** The maximum size in bytes of one copy between host and GPU. */
  int BATCH_BYTES = 4 << 20;

  /** The alignment in bytes of arrays in GPU memory, so that a warp reads whole cache lines. */
  int ALIGNMENT = 256;

  /** Rounds a byte offset up to the alignment of arrays in GPU memory. */
  static long aligned(long bytes) {
    return Math.ceilDiv(bytes, ALIGNMENT) * ALIGNMENT;
  }

  String name();

  /**
   * Returns the number of GPU multiprocessors in use, which is the minimum number of thread blocks
   * that run concurrently.
   */
  int processors();

  /** Limits the number of GPU multiprocessors that later kernel launches use. */
  void limitProcessors(int most);

  /**
   * Returns the number of thread blocks to launch: as many as run concurrently, but at most one per
   * tile of {@link Scratch#ROWS} rows.
   */
  default int blocks(long rows) {
    return Math.clamp(Math.ceilDiv(rows, Scratch.ROWS), 1, BLOCKS_PER_PROCESSOR * processors());
  }

  /** Returns the currently free GPU memory in bytes. */
  long freeBytes() throws DeviceException;

  long allocate(long bytes) throws DeviceException;

  void free(long address) throws DeviceException;

  /** Copies primitive arrays to consecutive {@link #aligned} addresses in GPU memory. */
  void upload(List<Object> arrays, long to) throws DeviceException;

  /** Copies GPU memory into an array, filling it completely. */
  void download(long from, long[] to) throws DeviceException;

  /** Fills a range of GPU memory with zeros. */
  void clear(long address, long bytes) throws DeviceException;

  /** Runs a kernel and waits for it. The kernel is compiled unless its text was used recently. */
  void launch(Kernel kernel, int blocks) throws DeviceException;

  @Override
  void close();
}
