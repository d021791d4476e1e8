package io.hydrion.module.table.gpu;

import io.hydrion.module.table.cpu.Query;

/**
 * Launches the kernels of a query that has the device to itself. A running kernel cannot be
 * stopped, so each launch has a bounded amount of work, and the query is checked before it.
 */
record Launcher(Device device, DeviceMemory memory, Query query) {
  /** A task that runs with exclusive access to the GPU. */
  interface Task<T> {
    T run(Launcher launcher) throws DeviceException, UnsupportedException;
  }

  /** The maximum number of rows in one launch. A row counts once for each match in a join. */
  static final long ROWS_MAX = 1 << 25;

  /** The same for kernels that need memory for each row of a launch. */
  private static final long STORED_ROWS_MAX = 1 << 21;

  /**
   * Runs a task, and frees its memory. After a kernel has crashed, freeing fails too; that error is
   * suppressed, so that it does not hide the cause.
   */
  <T> T run(Task<T> task) throws DeviceException, UnsupportedException {
    memory.beginQuery();
    try (DeviceMemory.Scope scope = memory::endQuery) {
      return task.run(this);
    }
  }

  /** Returns the rows per launch for a kernel that needs this much memory for each of them. */
  long rowsMax(long bytesPerRow) {
    return Math.min(STORED_ROWS_MAX, memory.partBytes() / bytesPerRow);
  }

  /** Runs a kernel with enough threads for this many rows, and waits for it. */
  void launch(Kernel kernel, long rows) throws DeviceException {
    query.check();
    device.launch(kernel, device.blocks(rows));
  }

  /** Runs the loop of {@link Kernel#forEachItem} for all items, in as many launches as it takes. */
  void forEach(Kernel kernel, long items, int rowsPerItem) throws DeviceException {
    long step = ROWS_MAX / rowsPerItem;
    for (long from = 0; from < items; from += step) {
      long to = Math.min(items, from + step);
      launch(kernel.set("from", from).set("to", to), (to - from) * rowsPerItem);
    }
  }

  /** Copies 64-bit words from the device. */
  long[] download(long address, int words) throws DeviceException {
    query.check();
    long[] to = new long[words];
    device.download(address, to);
    return to;
  }
}
