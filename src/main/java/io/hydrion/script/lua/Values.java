package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** Operations on values that need no state: type, truthiness, raw equality and conversions. */
public final class Values {
  private Values() {}

  /** The name of a value's type, as {@code type} returns it. */
  public static String type(@Nullable Object value) {
    if (value == null) {
      return "nil";
    } else if (value instanceof LuaString) {
      return "string";
    } else if (value instanceof Double) {
      return "number";
    } else if (value instanceof LuaTable) {
      return "table";
    } else if (value instanceof LuaFunction) {
      return "function";
    } else if (value instanceof Boolean) {
      return "boolean";
    }
    return value instanceof Coroutine ? "thread" : "userdata";
  }

  public static boolean isTrue(@Nullable Object value) {
    return value != null && value != Boolean.FALSE;
  }

  /** Equality without metamethods. */
  public static boolean rawEqual(@Nullable Object a, @Nullable Object b) {
    if (a == b) {
      return !(a instanceof Double d) || !d.isNaN();
    }
    if (a instanceof Double x) {
      return b instanceof Double y && x.doubleValue() == y.doubleValue();
    }
    return a instanceof LuaString x && x.equals(b);
  }

  /** Converts a number or numeric string to a number; null for anything else. */
  public static @Nullable Double toNumber(@Nullable Object value) {
    if (value instanceof Double d) {
      return d;
    }
    return value instanceof LuaString s ? Numbers.parse(s) : null;
  }

  /** A string, or a number as a string; null for all else. */
  public static @Nullable LuaString toString(@Nullable Object value) {
    if (value instanceof LuaString s) {
      return s;
    }
    return value instanceof Double d ? Numbers.format(d) : null;
  }

  /** Prepends a value to the results of a Lua call. */
  public static @Nullable Object[] prepend(@Nullable Object first, @Nullable Object outcome) {
    if (!(outcome instanceof Object[] results)) {
      return new Object[] {first, outcome};
    }
    @Nullable Object[] all = new Object[results.length + 1];
    all[0] = first;
    System.arraycopy(results, 0, all, 1, results.length);
    return all;
  }

  /** Appends the results of a Lua call to an array of values. */
  public static @Nullable Object[] append(@Nullable Object[] values, @Nullable Object outcome) {
    return join(values, values.length, LuaFunction.all(outcome));
  }

  /** Concatenates the first {@code count} elements of {@code values} and all of {@code rest}. */
  public static @Nullable Object[] join(
      @Nullable Object[] values, int count, @Nullable Object[] rest) {
    @Nullable Object[] all = new Object[count + rest.length];
    System.arraycopy(values, 0, all, 0, count);
    System.arraycopy(rest, 0, all, count, rest.length);
    return all;
  }
}
