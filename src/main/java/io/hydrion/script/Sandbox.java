package io.hydrion.script;

import static io.hydrion.config.Directives.LUA_ENABLE_DEPRECATED_API;

import io.hydrion.config.Settings;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Values;
import io.hydrion.script.lua.extension.BitLibrary;
import io.hydrion.script.lua.extension.CjsonLibrary;
import io.hydrion.script.lua.extension.CmsgpackLibrary;
import io.hydrion.script.lua.extension.StructLibrary;
import io.hydrion.script.lua.stdlib.BaseLibrary;
import io.hydrion.script.lua.stdlib.MathLibrary;
import io.hydrion.script.lua.stdlib.OsLibrary;
import io.hydrion.script.lua.stdlib.Rand48;
import io.hydrion.script.lua.stdlib.StringLibrary;
import io.hydrion.script.lua.stdlib.TableLibrary;
import io.hydrion.util.time.Clock;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A Lua state in which programs cannot leave anything behind: its global variables, and all tables
 * that can be reached from them, are read-only.
 */
final class Sandbox {
  private static final List<String> DEPRECATED = List.of("newproxy", "setfenv", "getfenv");
  private static final LuaString INDEX = LuaString.of("__index");

  private Sandbox() {}

  /**
   * Creates a Lua state with all the libraries that Redis provides. The caller must then call
   * {@link #protect}.
   */
  static LuaState open(Settings settings, Clock clock, Rand48 random, LuaMemory memory) {
    LuaState lua = BaseLibrary.newState(memory);
    StringLibrary.install(lua);
    TableLibrary.install(lua);
    MathLibrary.install(lua, random);
    OsLibrary.install(lua, () -> clock.nanos() / 1e9);
    CjsonLibrary.install(lua);
    CmsgpackLibrary.install(lua);
    BitLibrary.install(lua);
    StructLibrary.install(lua);
    LuaTable globals = lua.globals();
    if (!settings.get(LUA_ENABLE_DEPRECATED_API)) {
      DEPRECATED.forEach(name -> globals.put(LuaString.of(name), null));
    }
    LuaString pcall = LuaString.of("pcall");
    if (globals.get(pcall) instanceof LuaFunction plain) {
      globals.put(pcall, LuaFunction.of((state, args) -> pcall(plain, state, args)));
    }
    return lua;
  }

  /**
   * Implements Redis's variant of pcall. As in Redis, pcall() without arguments tries to call the
   * value {@code true}.
   */
  private static @Nullable Object pcall(
      LuaFunction plain, LuaState state, @Nullable Object[] args) {
    return textOnly(args.length == 0 ? plain.call(state, true) : plain.call(state, args));
  }

  /**
   * Converts an error table returned by pcall to its message. Errors were strings in older Redis
   * versions, and scripts still expect that.
   */
  private static @Nullable Object textOnly(@Nullable Object outcome) {
    if (outcome instanceof Object[] results
        && results.length == 2
        && results[0] == Boolean.FALSE
        && results[1] instanceof LuaTable error
        && Values.toString(error.get(ScriptErrors.ERR)) != null) {
      results[1] = error.get(ScriptErrors.ERR);
    }
    return outcome;
  }

  /** Makes everything reachable from the globals read-only. */
  static void protect(LuaState lua) {
    protect(lua, lua.globals());
  }

  /**
   * Makes a table that serves as the globals read-only, along with everything reachable from it.
   */
  static void protect(LuaState lua, LuaTable globals) {
    rejectUnknown(lua, globals);
    protect(globals);
    LuaTable strings = lua.stringMetatable();
    if (strings != null) {
      protect(strings);
    }
  }

  /** Makes reading a missing field fail with the error for an undefined global. */
  static void rejectUnknown(LuaState lua, LuaTable table) {
    LuaTable metatable = lua.newTable(0, 1);
    metatable.put(INDEX, LuaFunction.of(Sandbox::unknown));
    table.setMetatable(metatable);
  }

  private static @Nullable Object unknown(LuaState lua, @Nullable Object[] args) {
    if (args.length != 2) {
      throw new LuaError("Wrong number of arguments to luaProtectedTableError");
    }
    LuaString name = Values.toString(args[1]);
    if (name == null) {
      throw new LuaError("Second argument to luaProtectedTableError must be a string or number");
    }
    throw new LuaError("Script attempted to access nonexistent global variable '" + name + "'");
  }

  private static void protect(LuaTable table) {
    if (table.isReadOnly()) {
      return;
    }
    table.setReadOnly(true);
    for (int i = table.next(0); i != 0; i = table.next(i)) {
      if (table.valueAt(i) instanceof LuaTable inner) {
        protect(inner);
      }
    }
    LuaTable metatable = table.metatable();
    if (metatable != null) {
      protect(metatable);
    }
  }
}
