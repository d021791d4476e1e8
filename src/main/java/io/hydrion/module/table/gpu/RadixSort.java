package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.function.BiConsumer;

/**
 * A stable radix sort of {@link Records} on the device, from the least significant byte on. Each
 * warp has a part of the records. For each byte, one kernel counts the digits of each part, prefix
 * sums turn the counts into positions, and another kernel moves the records there.
 */
final class RadixSort {
  private static final int DIGIT_BITS = 8;
  private static final int DIGITS = 1 << DIGIT_BITS;
  private static final int PART = 2048;
  private static final int ALL_LANES = -1;

  private final Kernel kernel;
  private final PtxCode code;
  private final int width;
  private final Register lane;

  /** The address of the warp's own 32-bit counters in shared memory, one for each digit. */
  private final Register counters;

  private RadixSort(String name, int width) {
    this.width = width;
    kernel = new Kernel(name);
    code = kernel.start;
    lane = code.b64("cvt.u64.u32", code.b32("rem.u32", kernel.thread, Device.WARP));
    Register shared = kernel.shared(Device.BLOCK / Device.WARP * DIGITS * 4);
    counters = code.address(shared, code.b32("div.u32", kernel.thread, Device.WARP), DIGITS * 4);
  }

  /**
   * Sorts records by an unsigned key in their first words, of which the last is the most
   * significant. The unsorted records are freed.
   *
   * @param skipped the number of low bits of the first word that need no sorting
   * @param bits the number of bits in use, for each word of the key
   */
  static Records sort(Launcher launcher, Records records, int skipped, int... bits)
      throws DeviceException {
    long size = records.size();
    if (size <= 1) {
      return records;
    }
    DeviceMemory memory = launcher.memory();
    long parts = Math.ceilDiv(size, PART);
    long positions = memory.zeroed(8 * (1 + DIGITS * parts));
    long source = records.address();
    long target = memory.allocate(8 * size * records.width());
    Kernel count = new RadixSort("countDigits", records.width()).count();
    Kernel move = new RadixSort("moveRecords", records.width()).move();
    for (int word = 0; word < bits.length; word++) {
      for (int shift = word == 0 ? skipped : 0; shift < bits[word]; shift += DIGIT_BITS) {
        for (Kernel kernel : new Kernel[] {count, move}) {
          kernel.set("keys", source + 8L * word).set("shift", shift).set("size", size);
          kernel.set("positions", positions).set("parts", parts);
        }
        launcher.forEach(count, parts, PART);
        PrefixSum.run(launcher, positions, DIGITS * parts, 0);
        launcher.forEach(move.set("source", source).set("target", target), parts, PART);
        long sorted = target;
        target = source;
        source = sorted;
      }
    }
    memory.free(positions, target);
    return new Records(source, records.width(), size);
  }

  /** Writes each count one entry further, so that the prefix sums exclude it. */
  private Kernel count() {
    kernel.forEachItem(
        Device.WARP,
        part -> {
          forEachDigit(part, (counter, position) -> code.emit("st.shared.u32", counter, 0));
          Register first = code.b64("mad.lo.s64", part, PART, lane);
          code.loop(
              first,
              end(part),
              Device.WARP,
              i -> code.emit("red.shared.add.u32", code.element(counters, digit(i), 4), 1));
          forEachDigit(
              part,
              (counter, position) ->
                  code.emit(
                      "st.global.u64",
                      PtxCode.at(position, 8),
                      code.b64("ld.shared.u32", counter)));
        });
    return kernel;
  }

  private Kernel move() {
    Register lowerLanes = code.b32("mov.u32", PtxCode.LOWER_LANES);
    kernel.forEachItem(
        Device.WARP,
        part -> {
          forEachDigit(
              part,
              (counter, position) ->
                  code.emit(
                      "st.shared.u32",
                      counter,
                      code.b32("ld.global.nc.u32", PtxCode.at(position, 0))));
          Register end = end(part);
          code.loop(
              code.b64("mul.lo.s64", part, PART),
              end,
              Device.WARP,
              first -> moveWarp(code.b64("add.s64", first, lane), end, lowerLanes));
        });
    return kernel;
  }

  /** Moves one record per lane. Lanes with the same digit take consecutive positions. */
  private void moveWarp(Register index, Register end, Register lowerLanes) {
    Register hasRecord = code.predicate("setp.lt.s64", index, end);
    Register digit = code.b32("mov.b32", DIGITS);
    Register first = code.b32("mov.b32", 0);
    code.ifTrue(hasRecord, () -> code.emit("mov.b32", digit, digit(index)));
    Object counter = code.element(counters, digit, 4);
    code.when(hasRecord).emit("ld.shared.u32", first, counter);
    Register peers = code.b32("match.any.sync.b32", digit, ALL_LANES);
    code.emit("bar.warp.sync", ALL_LANES);
    code.ifTrue(
        hasRecord,
        () -> {
          Register rank = code.b32("popc.b32", code.b32("and.b32", peers, lowerLanes));
          Register next = code.b32("add.s32", first, code.b32("popc.b32", peers));
          code.when(code.predicate("setp.eq.s32", rank, 0)).emit("st.shared.u32", counter, next);
          Register from = code.address(kernel.argument("source"), index, 8 * width);
          Register to =
              code.address(kernel.argument("target"), code.b32("add.s32", first, rank), 8 * width);
          for (int i = 0; i < width; i++) {
            Register word = code.b64("ld.global.nc.u64", PtxCode.at(from, 8 * i));
            code.emit("st.global.u64", PtxCode.at(to, 8 * i), word);
          }
        });
    code.emit("bar.warp.sync", ALL_LANES);
  }

  private Register end(Register part) {
    return code.b64("min.s64", code.b64("mad.lo.s64", part, PART, PART), kernel.argument("size"));
  }

  private Register digit(Register index) {
    Register key =
        code.b64("ld.global.nc.u64", code.element(kernel.argument("keys"), index, 8 * width));
    Register shifted = code.b64("shr.u64", key, code.b32("cvt.u32.u64", kernel.argument("shift")));
    return code.b32("and.b32", code.b32("cvt.u32.u64", shifted), DIGITS - 1);
  }

  /**
   * Emits a loop, between barriers, over the warp's counters and the addresses of their entries in
   * the array of positions. That array is ordered by digit, and then by part.
   */
  private void forEachDigit(Register part, BiConsumer<Object, Register> body) {
    code.emit("bar.warp.sync", ALL_LANES);
    code.loop(
        lane,
        DIGITS,
        Device.WARP,
        digit -> {
          Register entry = code.b64("mad.lo.s64", digit, kernel.argument("parts"), part);
          body.accept(
              code.element(counters, digit, 4),
              code.address(kernel.argument("positions"), entry, 8));
        });
    code.emit("bar.warp.sync", ALL_LANES);
  }
}
