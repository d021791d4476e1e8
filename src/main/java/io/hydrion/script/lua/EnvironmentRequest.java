package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * Asks the function that called {@code getfenv} or {@code setfenv} for its own environment: a Java
 * function does not know its caller, but the call site does.
 */
public final class EnvironmentRequest extends LuaError {
  private static final long serialVersionUID = 1;

  private final transient @Nullable LuaTable replacement;

  /**
   * Creates a request to set the calling function's environment, or to get it if {@code
   * replacement} is null.
   */
  public EnvironmentRequest(@Nullable LuaTable replacement) {
    super(LuaString.of("no function environment for this level"), 1, 0);
    this.replacement = replacement;
  }

  Object answer(LuaClosure caller) {
    if (replacement == null) {
      return caller.environment;
    }
    caller.environment = replacement;
    return caller;
  }
}
