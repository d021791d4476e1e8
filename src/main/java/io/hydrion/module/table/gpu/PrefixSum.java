package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Register;

/**
 * Replaces each 64-bit number of an array on the device by the sum of all up to it. Each thread
 * adds up a part; the prefix sums of those totals then tell it where its part starts.
 */
final class PrefixSum {
  private static final int PART = 32;

  private PrefixSum() {}

  /** Computes the sums, which wrap around, beginning with {@code start}. */
  static void run(Launcher launcher, long values, long size, long start) throws DeviceException {
    long parts = Math.ceilDiv(size, PART);
    // Entry i gets the total of part i - 1, and then the total of all parts before i.
    long totals = launcher.memory().zeroed(8 * parts);
    if (parts > 1) {
      launcher.forEach(kernel(false, values, size, totals), parts - 1, PART);
      run(launcher, totals, parts, 0);
    }
    launcher.forEach(kernel(true, values, size, totals).set("start", start), parts, PART);
    launcher.memory().free(totals);
  }

  private static Kernel kernel(boolean writesSums, long values, long size, long totals) {
    Kernel kernel = new Kernel(writesSums ? "writeSums" : "sumParts");
    PtxCode code = kernel.start;
    kernel.forEachItem(
        1,
        part -> {
          Register total = code.address(kernel.constant(totals), part, 8);
          Register sum = code.b64("mov.b64", kernel.argument("start"));
          if (writesSums) {
            code.emit("add.s64", sum, sum, code.b64("ld.global.u64", PtxCode.at(total, 0)));
          }
          Register first = code.b64("mul.lo.s64", part, PART);
          Register end =
              code.b64("min.s64", code.b64("add.s64", first, PART), kernel.constant(size));
          code.loop(
              first,
              end,
              1,
              i -> {
                Object value = code.element(kernel.constant(values), i, 8);
                code.emit("add.s64", sum, sum, code.b64("ld.global.u64", value));
                if (writesSums) {
                  code.emit("st.global.u64", value, sum);
                }
              });
          if (!writesSums) {
            code.emit("st.global.u64", PtxCode.at(total, 8), sum);
          }
        });
    return kernel;
  }
}
