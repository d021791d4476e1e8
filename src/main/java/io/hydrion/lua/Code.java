package io.hydrion.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The executable code of a Lua function: interpreted first, compiled when it is hot. Results are
 * those of {@link LuaFunction}, or {@link Signal#TAIL}.
 */
abstract class Code {
  abstract @Nullable Object call(LuaClosure closure);

  abstract @Nullable Object call(LuaClosure closure, @Nullable Object a);

  abstract @Nullable Object call(LuaClosure closure, @Nullable Object a, @Nullable Object b);

  abstract @Nullable Object call(
      LuaClosure closure, @Nullable Object a, @Nullable Object b, @Nullable Object c);

  abstract @Nullable Object call(LuaClosure closure, @Nullable Object[] args);

  /** The arguments beyond the named parameters: the values of {@code ...}. */
  static @Nullable Object[] extra(@Nullable Object[] args, int parameters) {
    return args.length > parameters
        ? Arrays.copyOfRange(args, parameters, args.length)
        : LuaFunction.NONE;
  }

  /** The values of {@code ...} for a function that may write to its arguments. */
  static @Nullable Object[] copy(@Nullable Object[] values) {
    return values.clone();
  }
}
