package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * The executable code of a Lua function: interpreted first, compiled when it is hot. Results are
 * those of {@link LuaFunction}, or {@link Signal#TAIL}.
 */
public abstract class Code {
  public abstract @Nullable Object call(LuaClosure closure);

  public abstract @Nullable Object call(LuaClosure closure, @Nullable Object a);

  public abstract @Nullable Object call(LuaClosure closure, @Nullable Object a, @Nullable Object b);

  public abstract @Nullable Object call(
      LuaClosure closure, @Nullable Object a, @Nullable Object b, @Nullable Object c);

  public abstract @Nullable Object call(LuaClosure closure, @Nullable Object[] args);

  /** Called once, when the function has become hot. */
  public void onHot(Prototype prototype) {}

  /** Returns whether the function is compiled to JVM bytecode rather than interpreted. */
  public boolean isCompiled() {
    return true;
  }

  /** Copies the varargs ({@code ...}), because a callee may modify its argument array. */
  public static @Nullable Object[] copy(@Nullable Object[] values) {
    return values.clone();
  }
}
