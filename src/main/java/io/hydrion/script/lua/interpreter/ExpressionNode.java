package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.Values;
import org.jspecify.annotations.Nullable;

/**
 * An expression as the interpreter runs it. {@code slots} holds the local variables of the running
 * call, with captured ones wrapped in a {@link Cell}; the last slot holds the values of {@code
 * ...}.
 */
public abstract class ExpressionNode {
  /** Evaluates the expression, and returns its first value. */
  abstract @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure);

  /** Evaluates the expression, and returns all its values, encoded as in {@link LuaFunction}. */
  @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
    return eval(slots, closure);
  }

  /** Evaluates the expression, and returns whether its value is truthy. */
  boolean test(@Nullable Object[] slots, LuaClosure closure) {
    return Values.isTrue(eval(slots, closure));
  }

  /** Evaluates an expression list. Only the last expression can yield multiple values. */
  static @Nullable Object[] evalList(
      ExpressionNode[] nodes, @Nullable Object[] slots, LuaClosure closure) {
    int last = nodes.length - 1;
    if (last < 0) {
      return LuaFunction.NONE;
    }
    @Nullable Object[] values = new Object[last + 1];
    for (int i = 0; i < last; i++) {
      values[i] = nodes[i].eval(slots, closure);
    }
    Object outcome = nodes[last].evalAll(slots, closure);
    if (outcome instanceof Object[] rest) {
      return Values.join(values, last, rest);
    }
    values[last] = outcome;
    return values;
  }
}
