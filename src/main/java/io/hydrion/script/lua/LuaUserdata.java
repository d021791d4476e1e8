package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** A userdata: a value without contents of its own, such as {@code newproxy} makes. */
public final class LuaUserdata {
  /** C's null pointer, which {@code tostring} shows as {@code userdata: (nil)}. */
  public static final LuaUserdata NULL = new LuaUserdata(null);

  public @Nullable LuaTable metatable;

  /** A userdata with a metatable, or without one. */
  public LuaUserdata(@Nullable LuaTable metatable) {
    this.metatable = metatable;
  }
}
