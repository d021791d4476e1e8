package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.PtxCode.Width;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A GPU kernel in PTX, NVIDIA's portable assembly language, and the arguments of its next launch.
 *
 * <p>Its text depends only on the shape of a query. Every value that comes from a query or from a
 * table is an argument, so queries that differ in their constants share one compiled kernel.
 */
final class Kernel {
  /** The maximum length of a kernel, which bounds the time that the driver needs to compile it. */
  static final int INSTRUCTIONS_MAX = 4000;

  /** The maximum number of 64-bit arguments. Every supported GPU accepts 4 KiB of them. */
  static final int ARGUMENTS_MAX = 512;

  private record Argument(int index, Register register) {}

  private final String name;
  private final PtxCode loads = new PtxCode(this);
  private final List<PtxCode> sections = new ArrayList<>(List.of(loads));
  private final LongArrayList arguments = new LongArrayList();
  private final Map<String, Argument> named = new HashMap<>();
  private @Nullable Register opaqueTrue;
  private int symbols;
  private int sharedBytes;

  /** The code that each thread runs first. */
  final PtxCode start = sectionAfter(loads);

  /** The thread's number within its block, in 32 bits. */
  final Register thread = loads.b32("mov.u32", PtxCode.THREAD);

  Kernel(String name) {
    this.name = name;
  }

  String name() {
    return name;
  }

  /** Inserts an empty section of code directly after another one. */
  PtxCode sectionAfter(PtxCode before) {
    PtxCode section = new PtxCode(this);
    sections.add(sections.indexOf(before) + 1, section);
    return section;
  }

  Register register(Width width) {
    return new Register(width, symbols++);
  }

  Label label() {
    return new Label(symbols++);
  }

  /** Returns a register that holds a value, which is passed as an argument. */
  Register constant(long value) {
    arguments.add(value);
    return loads.b64("ld.param.u64", PtxCode.at(PtxCode.ARGUMENTS, 8 * (arguments.size() - 1)));
  }

  /** Returns a predicate that is always true, which the compiler cannot know. */
  Register opaqueTrue() {
    if (opaqueTrue == null) {
      opaqueTrue = loads.predicate("setp.ne.s64", constant(1), 0);
    }
    return opaqueTrue;
  }

  /** Returns the register of an argument whose value is {@link #set} before a launch. */
  Register argument(String key) {
    Argument argument = named.get(key);
    if (argument == null) {
      argument = new Argument(arguments.size(), constant(0));
      named.put(key, argument);
    }
    return argument.register;
  }

  Kernel set(String key, long value) {
    arguments.set(Objects.requireNonNull(named.get(key), key).index, value);
    return this;
  }

  long[] arguments() {
    return arguments.toLongArray();
  }

  /** Gives each block shared memory of this size, and returns its address. */
  Register shared(int bytes) {
    sharedBytes = bytes;
    return start.b64("mov.u64", PtxCode.SHARED);
  }

  int sharedBytes() {
    return sharedBytes;
  }

  /**
   * Emits a loop that divides the items of {@link Launcher#forEach} among all threads.
   *
   * @param threads how many adjacent threads work on each item: 1, or a whole warp
   */
  void forEachItem(int threads, Consumer<Register> body) {
    int perBlock = Device.BLOCK / threads;
    Register inBlock = start.b64("cvt.u64.u32", start.b32("div.u32", thread, threads));
    Register block = start.b32("mov.u32", PtxCode.BLOCK);
    Register first = start.b64("mad.wide.u32", block, perBlock, inBlock);
    Register step = start.b64("mul.wide.u32", start.b32("mov.u32", PtxCode.BLOCKS), perBlock);
    start.loop(start.b64("add.s64", first, argument("from")), argument("to"), step, body);
  }

  /** Throws if the kernel has grown too large to be compiled quickly. */
  void checkSize() throws UnsupportedException {
    if (arguments.size() > ARGUMENTS_MAX
        || sections.stream().mapToInt(PtxCode::instructions).sum() > INSTRUCTIONS_MAX) {
      throw new UnsupportedException(
          "more than %d instructions or %d constants", INSTRUCTIONS_MAX, ARGUMENTS_MAX);
    }
  }

  String text() {
    StringBuilder body = new StringBuilder();
    sections.forEach(section -> body.append(section.text()));
    // Without "minnctapersm", the compiler spills registers to memory to fit more blocks.
    return """
    .version 8.0
    .target sm_75
    .address_size 64
    .extern .shared .align 8 .b8 shared[];
    .visible .entry %s(.param .align 8 .b8 arguments[%s]) .maxntid %s, 1, 1 .minnctapersm 1
    {
    .reg .pred %%p<%s>;
    .reg .b32 %%r<%4$s>;
    .reg .b64 %%d<%4$s>;
    %s  ret;
    }
    """
        .formatted(name, 8 * arguments.size(), Device.BLOCK, symbols, body);
  }
}
