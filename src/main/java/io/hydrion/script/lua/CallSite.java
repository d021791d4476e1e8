package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** A call site in a Lua program. Results are encoded as described in {@link LuaFunction}. */
public final class CallSite extends Site {
  /** Whether the call is the last thing that its function does. */
  private final boolean isTail;

  /** Creates a call site. {@code function} names the callee in error messages. */
  public CallSite(ChunkName chunk, int line, @Nullable Operand function, boolean isTail) {
    super(chunk, line, function);
    this.isTail = isTail;
  }

  public @Nullable Object call(LuaClosure caller, @Nullable Object f) {
    if (!(f instanceof LuaFunction g)) {
      return callValue(caller, f);
    } else if (defers(caller.state, g)) {
      return caller.state.deferTail(g);
    }
    try {
      return g.call(caller.state);
    } catch (LuaError e) {
      return passed(e, g, caller);
    }
  }

  public @Nullable Object call(LuaClosure caller, @Nullable Object f, @Nullable Object a) {
    if (!(f instanceof LuaFunction g)) {
      return callValue(caller, f, a);
    } else if (defers(caller.state, g)) {
      return caller.state.deferTail(g, a);
    }
    try {
      return g.call(caller.state, a);
    } catch (LuaError e) {
      return passed(e, g, caller);
    }
  }

  public @Nullable Object call(
      LuaClosure caller, @Nullable Object f, @Nullable Object a, @Nullable Object b) {
    if (!(f instanceof LuaFunction g)) {
      return callValue(caller, f, a, b);
    } else if (defers(caller.state, g)) {
      return caller.state.deferTail(g, a, b);
    }
    try {
      return g.call(caller.state, a, b);
    } catch (LuaError e) {
      return passed(e, g, caller);
    }
  }

  public @Nullable Object call(
      LuaClosure caller,
      @Nullable Object f,
      @Nullable Object a,
      @Nullable Object b,
      @Nullable Object c) {
    if (!(f instanceof LuaFunction g)) {
      return callValue(caller, f, a, b, c);
    } else if (defers(caller.state, g)) {
      return caller.state.deferTail(g, a, b, c);
    }
    try {
      return g.call(caller.state, a, b, c);
    } catch (LuaError e) {
      return passed(e, g, caller);
    }
  }

  public @Nullable Object callAll(LuaClosure caller, @Nullable Object f, @Nullable Object[] args) {
    if (!(f instanceof LuaFunction g)) {
      return callValue(caller, f, args);
    } else if (defers(caller.state, g)) {
      return caller.state.deferTail(g, args);
    }
    try {
      return g.call(caller.state, args);
    } catch (LuaError e) {
      return passed(e, g, caller);
    }
  }

  /** Calls a value that is not a function but may have a call metamethod. */
  private @Nullable Object callValue(
      LuaClosure caller, @Nullable Object value, @Nullable Object... args) {
    if (!(caller.state.metamethod(value, Metamethod.CALL) instanceof LuaFunction f)) {
      throw typeError("call", operands[0], value);
    }
    return callAll(caller, f, Values.prepend(value, args));
  }

  /**
   * Returns whether this tail call must be deferred until its caller has returned, to keep the Java
   * stack shallow.
   */
  private boolean defers(LuaState state, LuaFunction function) {
    return isTail && state.isDeep() && function instanceof LuaClosure;
  }

  /**
   * Adds this call's source position to a propagating error and rethrows it; a tail call adds no
   * position.
   *
   * @return the call's result, if the exception is not an error but an {@link EnvironmentRequest},
   *     which getfenv and setfenv throw to reach their caller
   */
  private Object passed(LuaError e, LuaFunction function, LuaClosure caller) {
    if (e instanceof EnvironmentRequest request) {
      return request.answer(caller);
    }
    e.passCall(chunk, line, operands[0], isTail && function instanceof LuaClosure);
    throw e;
  }
}
