package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** A function written in Lua, with the variables of enclosing functions that it uses. */
public final class LuaClosure extends LuaFunction {
  public final Prototype prototype;
  public final LuaState state;
  public final Cell[] upvalues;

  /** The table that holds this closure's global variables. */
  public LuaTable environment;

  LuaClosure(Prototype prototype, LuaState state, Cell[] upvalues, LuaTable environment) {
    this.prototype = prototype;
    this.state = state;
    this.upvalues = upvalues;
    this.environment = environment;
  }

  @Override
  public @Nullable Object call(LuaState caller) {
    Object outcome = prototype.code.call(this);
    return outcome == Signal.TAIL ? state.finishTail() : outcome;
  }

  @Override
  public @Nullable Object call(LuaState caller, @Nullable Object a) {
    Object outcome = prototype.code.call(this, a);
    return outcome == Signal.TAIL ? state.finishTail() : outcome;
  }

  @Override
  public @Nullable Object call(LuaState caller, @Nullable Object a, @Nullable Object b) {
    Object outcome = prototype.code.call(this, a, b);
    return outcome == Signal.TAIL ? state.finishTail() : outcome;
  }

  @Override
  public @Nullable Object call(
      LuaState caller, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    Object outcome = prototype.code.call(this, a, b, c);
    return outcome == Signal.TAIL ? state.finishTail() : outcome;
  }

  @Override
  public @Nullable Object call(LuaState caller, @Nullable Object[] args) {
    Object outcome = prototype.code.call(this, args);
    return outcome == Signal.TAIL ? state.finishTail() : outcome;
  }
}
