package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.List;

/**
 * Records of 64-bit words in the device's memory, which the threads of a kernel append in any
 * order.
 *
 * @param width the number of words per record
 * @param size the number of records
 */
record Records(long address, int width, long size) {
  /** Launches a kernel that appends records. */
  interface Producer {
    void run() throws DeviceException, UnsupportedException;
  }

  /** Emits the code that appends a record. Records beyond the capacity are only counted. */
  static void append(Kernel kernel, PtxCode code, List<Register> words) {
    Register index = code.b64("atom.global.add.u64", PtxCode.at(kernel.argument("count"), 0), 1);
    code.ifTrue(
        code.predicate("setp.lt.s64", index, kernel.argument("capacity")),
        () -> {
          Register record = code.address(kernel.argument("records"), index, 8 * words.size());
          for (int i = 0; i < words.size(); i++) {
            code.emit("st.global.u64", PtxCode.at(record, 8 * i), words.get(i));
          }
        });
  }

  /**
   * Collects the records that a kernel appends. If they are more than expected, it runs again with
   * enough memory for them.
   */
  static Records collect(
      Launcher launcher, Kernel kernel, int width, long expected, Producer producer)
      throws DeviceException, UnsupportedException {
    Records records = attempt(launcher, kernel, width, expected, producer);
    long size = records.size;
    if (size > expected) {
      launcher.memory().free(records.address);
      records = attempt(launcher, kernel, width, size, producer);
    }
    if (size < 0 || records.size != size) {
      throw new DeviceException(DeviceException.Kind.FAILURE, "a kernel has miscounted its rows");
    }
    return records;
  }

  private static Records attempt(
      Launcher launcher, Kernel kernel, int width, long capacity, Producer producer)
      throws DeviceException, UnsupportedException {
    long address = launcher.memory().allocate(8L * width * capacity);
    long count = launcher.memory().zeroed(8);
    kernel.set("records", address).set("capacity", capacity).set("count", count);
    producer.run();
    long size = launcher.download(count, 1)[0];
    launcher.memory().free(count);
    return new Records(address, width, size);
  }

  /** Copies some consecutive records to the heap. */
  long[] download(Launcher launcher, long first, int count) throws DeviceException {
    return launcher.download(address + 8 * first * width, count * width);
  }
}
