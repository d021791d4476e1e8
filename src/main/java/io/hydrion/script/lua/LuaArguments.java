package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * Reads the arguments of Java functions and raises Lua's errors for invalid ones. Indexes are
 * zero-based, as in the array.
 */
public final class LuaArguments {
  private LuaArguments() {}

  /** An argument, nil where it is missing. */
  public static @Nullable Object get(@Nullable Object[] args, int index) {
    return index < args.length ? args[index] : null;
  }

  /** A required argument of any type. */
  public static @Nullable Object any(@Nullable Object[] args, int index) {
    if (index >= args.length) {
      throw LuaError.argument(index + 1, "value expected");
    }
    return args[index];
  }

  public static boolean isNone(@Nullable Object[] args, int index) {
    return get(args, index) == null;
  }

  /** Returns an argument as a string, converting a number if necessary. */
  public static LuaString string(@Nullable Object[] args, int index) {
    LuaString s = Values.toString(get(args, index));
    if (s == null) {
      throw typeError(args, index, "string");
    }
    return s;
  }

  /** Returns an argument as a number, converting a numeric string if necessary. */
  public static double number(@Nullable Object[] args, int index) {
    Double d = Values.toNumber(get(args, index));
    if (d == null) {
      throw typeError(args, index, "number");
    }
    return d;
  }

  /** An integer, truncated towards zero as in C; {@link Long#MIN_VALUE} if out of range. */
  public static long integer(@Nullable Object[] args, int index) {
    return toInteger(number(args, index));
  }

  /** An integer, or a default if the argument is nil or missing. */
  public static long integer(@Nullable Object[] args, int index, long otherwise) {
    return isNone(args, index) ? otherwise : integer(args, index);
  }

  /** Converts a double to a 64-bit integer as C does on x86-64. */
  public static long toInteger(double value) {
    return value >= -0x1p63 && value < 0x1p63 ? (long) value : Long.MIN_VALUE;
  }

  public static LuaTable table(@Nullable Object[] args, int index) {
    if (get(args, index) instanceof LuaTable t) {
      return t;
    }
    throw typeError(args, index, "table");
  }

  public static LuaFunction function(@Nullable Object[] args, int index) {
    if (get(args, index) instanceof LuaFunction f) {
      return f;
    }
    throw typeError(args, index, "function");
  }

  /** Creates an argument type error such as "string expected, got nil". */
  public static LuaError typeError(@Nullable Object[] args, int index, String expected) {
    String got = index < args.length ? Values.type(args[index]) : "no value";
    return LuaError.argument(index + 1, expected + " expected, got " + got);
  }
}
