package io.hydrion.module.table.gpu;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A section of a {@link Kernel}, to which PTX instructions are appended.
 *
 * <p>An operand is a register, an address, a label, a built-in symbol or an integer, and never a
 * string. So no name or text of a query can become code.
 */
final class PtxCode {
  /** The kinds of registers. Both integers and floating-point numbers are kept as bits. */
  enum Width {
    PREDICATE("%p"),
    B32("%r"),
    B64("%d");

    private final String prefix;

    Width(String prefix) {
      this.prefix = prefix;
    }
  }

  record Register(Width width, int number) {}

  record Label(int number) {}

  private record Address(Object base, int offset) {}

  private record Symbol(String name) {}

  static final Object THREAD = new Symbol("%tid.x");
  static final Object BLOCK = new Symbol("%ctaid.x");
  static final Object BLOCKS = new Symbol("%nctaid.x");
  static final Object LOWER_LANES = new Symbol("%lanemask_lt");
  static final Object ARGUMENTS = new Symbol("arguments");
  static final Object SHARED = new Symbol("shared");

  private final Kernel kernel;
  private final StringBuilder text = new StringBuilder();
  private int instructions;

  PtxCode(Kernel kernel) {
    this.kernel = kernel;
  }

  /** Returns the operand for the memory at a byte offset from an address. */
  static Object at(Object base, int offset) {
    return new Address(base, offset);
  }

  /** Returns the operand for an element of an array, whose index has 32 or 64 bits. */
  Object element(Register array, Register index, int bytes) {
    return at(address(array, index, bytes), 0);
  }

  Register address(Register array, Register index, int bytes) {
    return b64(index.width == Width.B32 ? "mad.wide.u32" : "mad.lo.s64", index, bytes, array);
  }

  /** Appends an instruction. Its destination, if it has one, is the first operand. */
  void emit(String opcode, Object... operands) {
    text.append("  ").append(opcode);
    for (int i = 0; i < operands.length; i++) {
      text.append(i == 0 ? " " : ", ").append(format(operands[i]));
    }
    text.append(";\n");
    instructions++;
  }

  private static String format(Object operand) {
    return switch (operand) {
      case Register register -> register.width.prefix + register.number;
      case Label label -> "L" + label.number;
      case Address address -> "[" + format(address.base) + "+" + address.offset + "]";
      case Symbol symbol -> symbol.name;
      case Integer number -> number.toString();
      case Long number -> "0x" + Long.toHexString(number);
      default -> throw new IllegalArgumentException("not an operand: " + operand.getClass());
    };
  }

  /** Appends an instruction that writes a new 64-bit register, and returns that register. */
  Register b64(String opcode, Object... sources) {
    return compute(Width.B64, opcode, sources);
  }

  Register b32(String opcode, Object... sources) {
    return compute(Width.B32, opcode, sources);
  }

  Register predicate(String opcode, Object... sources) {
    return compute(Width.PREDICATE, opcode, sources);
  }

  private Register compute(Width width, String opcode, Object[] sources) {
    Register result = kernel.register(width);
    Object[] operands = new Object[1 + sources.length];
    operands[0] = result;
    System.arraycopy(sources, 0, operands, 1, sources.length);
    emit(opcode, operands);
    return result;
  }

  /** Makes the next instruction run only where a predicate is true. */
  PtxCode when(Register predicate) {
    text.append("  @").append(format(predicate));
    return this;
  }

  /** Makes the next instruction run only where a predicate is false; null is always false. */
  PtxCode unless(@Nullable Register predicate) {
    if (predicate != null) {
      text.append("  @!").append(format(predicate));
    }
    return this;
  }

  /**
   * Returns a copy of a predicate that the compiler cannot prove to be true for any row. Whatever a
   * query can make skip an atomic operation must depend on such a copy: for GPUs before Hopper,
   * ptxas 13.0 crashes if it finds an atomic operation unreachable, as after {@code WHERE a NOT IN
   * (1, NULL)}. The driver compiles inside the server's process.
   */
  Register opaque(Register skips) {
    return predicate("and.pred", skips, kernel.opaqueTrue());
  }

  void jump(Label to) {
    emit("bra", to);
  }

  /** Jumps if a comparison such as {@code "lt.u64"} holds. */
  void jumpIf(String comparison, Object left, Object right, Label to) {
    when(predicate("setp." + comparison, left, right)).jump(to);
  }

  void place(Label label) {
    text.append(format(label)).append(":\n");
  }

  /** Places a new label here. */
  Label here() {
    Label label = kernel.label();
    place(label);
    return label;
  }

  /** Emits code that runs only where a predicate is true. */
  void ifTrue(Register predicate, Runnable body) {
    Label end = kernel.label();
    unless(predicate).jump(end);
    body.run();
    place(end);
  }

  /**
   * Emits a loop over the 64-bit numbers in steps from {@code from} up to, but without, {@code to}.
   */
  void loop(Object from, Object to, Object step, Consumer<Register> body) {
    Register index = b64("mov.b64", from);
    ifTrue(
        predicate("setp.lt.s64", index, to),
        () -> {
          Label again = here();
          body.accept(index);
          emit("add.s64", index, index, step);
          jumpIf("lt.s64", index, to, again);
        });
  }

  int instructions() {
    return instructions;
  }

  CharSequence text() {
    return text;
  }
}
