package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.Signal;
import org.jspecify.annotations.Nullable;

/** A statement as the interpreter runs it, see {@link ExpressionNode}. */
abstract class StatementNode {
  /**
   * Runs the statement.
   *
   * @return {@link Signal#DONE}, {@link Signal#BREAK}, or what the function returns
   */
  abstract @Nullable Object run(@Nullable Object[] slots, LuaClosure closure);

  static @Nullable Object run(
      StatementNode[] actions, @Nullable Object[] slots, LuaClosure closure) {
    for (StatementNode action : actions) {
      Object outcome = action.run(slots, closure);
      if (outcome != Signal.DONE) {
        return outcome;
      }
    }
    return Signal.DONE;
  }
}
