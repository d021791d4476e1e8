package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaError;

/**
 * Emulates the limit of the stack that Lua 5.1 gives a C function. There is no such stack here, but
 * exceeding its size raises an error that programs may expect, and the limit bounds the depth and
 * size of some operations.
 */
public final class NativeStack {
  private static final int SIZE = 8_000;

  private NativeStack() {}

  public static boolean holds(long values) {
    return values <= SIZE;
  }

  /**
   * Checks that this many values would fit on C Lua's stack.
   *
   * @throws LuaError "stack overflow" with a reason
   */
  public static void check(long values, String reason) {
    if (!holds(values)) {
      throw new LuaError("stack overflow (" + reason + ")");
    }
  }
}
