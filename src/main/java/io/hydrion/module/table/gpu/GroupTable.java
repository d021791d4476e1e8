package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;

/**
 * A hash table of groups on the device, with linear probing. An entry is a key, which is never 0,
 * followed by the group's accumulators. A list has the addresses of the entries in use.
 *
 * <p>Before each launch, the table grows until it would be at most half full even if every row
 * began a new group. So probes stay short, and no row has to be processed twice.
 */
final class GroupTable {
  private static final long SLOTS_MAX = 1L << 32;

  private final Launcher launcher;
  private final int width;
  private final long counter;
  private long slots;
  private long entries;
  private long list;

  /** Creates an empty table whose entries have this many words, including the key. */
  GroupTable(Launcher launcher, int width) throws DeviceException {
    this.launcher = launcher;
    this.width = width;
    counter = launcher.memory().zeroed(8);
  }

  /** Returns the most memory that a table needs for each group. */
  static long bytesPerGroup(int width) {
    return 4 * 8L * width + 2 * 8;
  }

  /** Emits the code that finds a key's entry or claims a new one, and returns its address. */
  static Register claim(Kernel kernel, PtxCode code, Register key, int width) {
    Label found = kernel.label();
    Label next = kernel.label();
    Register mask = kernel.argument("mask");
    Register slot = Keys.slot(kernel, code, key, mask);
    Label probe = code.here();
    Register entry = code.address(kernel.argument("entries"), slot, 8 * width);
    Register there = code.b64("ld.volatile.global.u64", PtxCode.at(entry, 0));
    code.jumpIf("eq.s64", there, key, found);
    code.jumpIf("ne.s64", there, 0, next);
    code.emit("atom.global.cas.b64", there, PtxCode.at(entry, 0), 0, key);
    code.jumpIf("eq.s64", there, key, found);
    code.jumpIf("ne.s64", there, 0, next);
    Register index = code.b64("atom.global.add.u64", PtxCode.at(kernel.argument("counter"), 0), 1);
    code.emit("st.global.u64", code.element(kernel.argument("list"), index, 8), entry);
    code.jump(found);
    code.place(next);
    Keys.advance(code, slot, mask);
    code.jump(probe);
    code.place(found);
    return entry;
  }

  long size() throws DeviceException {
    long size = launcher.download(counter, 1)[0];
    if (!Keys.areAtMost(size, slots / 2)) {
      throw new DeviceException(DeviceException.Kind.FAILURE, "a kernel has miscounted its groups");
    }
    return size;
  }

  /** Grows the table to hold this many groups, and passes it to a kernel that claims entries. */
  void reserve(long groups, Kernel kernel) throws DeviceException, UnsupportedException {
    if (Keys.slots(groups) > SLOTS_MAX) {
      throw new UnsupportedException("more than %d groups", SLOTS_MAX / 2);
    }
    if (Keys.slots(groups) > slots) {
      DeviceMemory memory = launcher.memory();
      long size = size();
      long[] old = slots == 0 ? new long[0] : new long[] {entries, list};
      Kernel rehash = copy(true);
      slots = Keys.slots(groups);
      entries = memory.zeroed(8 * slots * width);
      list = memory.allocate(8 * (slots / 2));
      launcher.device().clear(counter, 8);
      launcher.forEach(bind(rehash), size, 1);
      memory.free(old);
    }
    bind(kernel);
  }

  private Kernel bind(Kernel kernel) {
    kernel.set("entries", entries).set("mask", slots - 1);
    return kernel.set("list", list).set("counter", counter);
  }

  /** Copies the entries in use into consecutive records. */
  Records gather() throws DeviceException {
    long size = size();
    long records = launcher.memory().allocate(8 * size * width);
    launcher.forEach(copy(false).set("records", records), size, 1);
    return new Records(records, width, size);
  }

  /** Returns a kernel that copies the current entries into a new table, or else into records. */
  private Kernel copy(boolean isRehash) {
    Kernel kernel = new Kernel(isRehash ? "rehashGroups" : "gatherGroups");
    PtxCode code = kernel.start;
    kernel.forEachItem(
        1,
        i -> {
          Register from = code.b64("ld.global.nc.u64", code.element(kernel.constant(list), i, 8));
          Register to =
              isRehash
                  ? claim(kernel, code, code.b64("ld.global.nc.u64", PtxCode.at(from, 0)), width)
                  : code.address(kernel.argument("records"), i, 8 * width);
          for (int word = isRehash ? 1 : 0; word < width; word++) {
            Register value = code.b64("ld.global.nc.u64", PtxCode.at(from, 8 * word));
            code.emit("st.global.u64", PtxCode.at(to, 8 * word), value);
          }
        });
    return kernel;
  }
}
