package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import java.util.function.DoubleSupplier;

/** Lua's {@code os} library, reduced to the one function that is harmless: {@code clock}. */
public final class OsLibrary {
  private OsLibrary() {}

  /**
   * Puts the library into the globals.
   *
   * @param clock the processor time used so far, in seconds
   */
  public static void install(LuaState state, DoubleSupplier clock) {
    LuaTable library = state.newTable(0, 1);
    library.put(LuaString.of("clock"), LuaFunction.of((s, args) -> clock.getAsDouble()));
    state.globals().put(LuaString.of("os"), library);
  }
}
