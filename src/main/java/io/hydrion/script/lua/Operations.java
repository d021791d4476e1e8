package io.hydrion.script.lua;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Lua's operators on any values, with metamethods, for Java functions. */
public final class Operations {
  private static final Site NOWHERE = new Site(ChunkName.of("="), 0, null, null);

  private Operations() {}

  /** Evaluates Lua's {@code object[key]}, including metamethods. */
  public static @Nullable Object index(
      LuaState state, @Nullable Object object, @Nullable Object key) {
    return NOWHERE.index(state, object, key);
  }

  /** Evaluates Lua's {@code a < b}, including metamethods. */
  public static boolean lessThan(LuaState state, @Nullable Object a, @Nullable Object b) {
    return NOWHERE.lessThan(state, a, b);
  }

  /**
   * A value as {@code print} shows it.
   *
   * @throws LuaError if a {@code __tostring} metamethod does not return a string
   */
  public static LuaString toString(LuaState state, @Nullable Object value) {
    Object method = state.metamethod(value, Metamethod.TOSTRING);
    if (method != null) {
      LuaString shown = Values.toString(LuaFunction.first(state.call(method, value)));
      if (shown == null) {
        throw new LuaError("'tostring' must return a string to 'print'");
      }
      return shown;
    }
    return value instanceof LuaString s ? s : state.newString(toRawString(value).bytes());
  }

  /** What {@code tostring} returns for a value without a metatable. */
  public static LuaString toRawString(@Nullable Object value) {
    LuaString s = Values.toString(value);
    if (s != null) {
      return s;
    } else if (value == null || value instanceof Boolean) {
      return LuaString.of(String.valueOf(value).replace("null", "nil"));
    }
    return LuaString.of(
        value == LuaUserdata.NULL
            ? "userdata: (nil)"
            : String.format(
                Locale.ROOT, "%s: 0x%08x", Values.type(value), System.identityHashCode(value)));
  }
}
