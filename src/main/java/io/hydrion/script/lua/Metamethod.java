package io.hydrion.script.lua;

/** Lua's metamethods, such as {@code __index}. */
public enum Metamethod {
  INDEX("__index"),
  NEWINDEX("__newindex"),
  CALL("__call"),
  EQ("__eq"),
  LT("__lt"),
  LE("__le"),
  LEN("__len"),
  CONCAT("__concat"),
  ADD("__add"),
  SUB("__sub"),
  MUL("__mul"),
  DIV("__div"),
  MOD("__mod"),
  POW("__pow"),
  UNM("__unm"),
  TOSTRING("__tostring"),
  METATABLE("__metatable");

  final LuaString key;
  final int bit = 1 << ordinal();

  Metamethod(String key) {
    this.key = LuaString.of(key);
  }
}
