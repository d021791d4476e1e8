package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import java.util.function.IntBinaryOperator;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/** The library {@code bit}, LuaJIT's BitOp 1.0.2: 32-bit operations with signed results. */
public final class BitLibrary {
  /** 2^52 + 2^51: added to a number, it leaves the rounded integer in the lowest bits. */
  private static final double SHIFTER = 0x1.8p52;

  private static final int DIGITS_MAX = 8;

  private BitLibrary() {}

  /** Puts the library into the globals. */
  public static void install(LuaState state) {
    LuaTable library = state.newTable(0, 16);
    set(library, "tobit", x -> x);
    set(library, "bnot", x -> ~x);
    set(library, "bswap", Integer::reverseBytes);
    set(library, "band", true, (x, y) -> x & y);
    set(library, "bor", true, (x, y) -> x | y);
    set(library, "bxor", true, (x, y) -> x ^ y);
    set(library, "lshift", false, (x, n) -> x << n);
    set(library, "rshift", false, (x, n) -> x >>> n);
    set(library, "arshift", false, (x, n) -> x >> n);
    set(library, "rol", false, Integer::rotateLeft);
    set(library, "ror", false, Integer::rotateRight);
    library.put(LuaString.of("tohex"), LuaFunction.of(BitLibrary::toHex));
    state.globals().put(LuaString.of("bit"), library);
  }

  private static void set(LuaTable library, String name, IntUnaryOperator operator) {
    LuaFunction.Body body = (s, args) -> (double) operator.applyAsInt(bits(args, 0));
    library.put(LuaString.of(name), LuaFunction.of(body));
  }

  private static void set(
      LuaTable library, String name, boolean takesMany, IntBinaryOperator operator) {
    library.put(LuaString.of(name), new Operation(takesMany, operator));
  }

  private static int bits(@Nullable Object[] args, int index) {
    return bits(LuaArguments.number(args, index));
  }

  private static int bits(double value) {
    return (int) Double.doubleToRawLongBits(value + SHIFTER);
  }

  private static final class Operation extends LuaFunction {
    private final boolean takesMany;
    private final IntBinaryOperator operator;

    Operation(boolean takesMany, IntBinaryOperator operator) {
      this.takesMany = takesMany;
      this.operator = operator;
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      int result = bits(args, 0);
      int last = takesMany ? args.length - 1 : 1;
      for (int i = last; i > 0; i--) {
        result = operator.applyAsInt(result, bits(args, i));
      }
      return (double) result;
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object a, @Nullable Object b) {
      return a instanceof Double x && b instanceof Double y
          ? (double) operator.applyAsInt(bits(x), bits(y))
          : super.call(state, a, b);
    }
  }

  private static Object toHex(LuaState state, @Nullable Object[] args) {
    int value = bits(args, 0);
    int digits = args.length < 2 ? DIGITS_MAX : bits(args, 1);
    byte[] text = new byte[(int) Math.min(Math.abs((long) digits), DIGITS_MAX)];
    for (int i = text.length - 1; i >= 0; i--) {
      char digit = Character.forDigit(value & 15, 16);
      text[i] = (byte) (digits < 0 ? Character.toUpperCase(digit) : digit);
      value >>>= 4;
    }
    return state.newString(text);
  }
}
