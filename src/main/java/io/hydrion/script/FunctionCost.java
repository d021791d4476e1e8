package io.hydrion.script;

import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Upvalue;
import io.hydrion.script.lua.Syntax.Variable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The worst-case cost of calling one function of a script, based on the code analysed so far. */
final class FunctionCost {
  /** The maximum worst-case step count for a script to be classified as bounded (short-running). */
  static final long STEPS_MAX = 500_000;

  /**
   * The maximum total number of iterations of nested loops in a script that is classified as
   * bounded.
   */
  static final long ITERATIONS_MAX = 10_000;

  /**
   * The cost, in execution steps, that static script analysis assumes for a loop over data of
   * unknown size. A script that nests two such loops is no longer classified as bounded
   * (short-running).
   */
  static final long DATA_STEPS = 1000;

  /** The cost of an operation that reads or copies all of its input, which may be megabytes. */
  static final long LINEAR_STEPS = STEPS_MAX / 50;

  /**
   * The cost that static script analysis assigns to concatenating two strings that the script may
   * have built itself. It is high because repeating {@code s = s .. s} grows a string
   * exponentially.
   */
  static final long DOUBLING_STEPS = STEPS_MAX / 10;

  /**
   * The number of iterations assumed for a loop over KEYS or ARGV. A call with more keys and
   * arguments than this is not bounded.
   */
  static final long ARGUMENTS_MAX = 64;

  /**
   * The cost of a command that takes constant time. It is too high for a loop over data, because
   * even such a command may copy a large value.
   */
  static final long FAST_COMMAND_STEPS = STEPS_MAX / 300;

  /** The cost of any other command, which may take time in proportion to the size of its keys. */
  static final long COMMAND_STEPS = STEPS_MAX / 10;

  final @Nullable FunctionCost parent;

  /**
   * The tables that the enclosing loops iterate over. Each entry is the only {@link Variable} that
   * the table was assigned to, {@link AbstractValue.Kind#NEW_TABLE} if no variable holds it, or
   * {@link AbstractValue.Kind#ANY} if it could be any table.
   */
  final List<Object> iterated = new ArrayList<>();

  /** False while the function is being analysed; a call to it during that time is recursive. */
  boolean isComplete;

  /** Whether the function may add elements to a table. */
  boolean writes;

  private final Syntax.Function function;
  private long steps;
  private long iterations = 1;

  FunctionCost(@Nullable FunctionCost parent, Syntax.Function function) {
    this.parent = parent;
    this.function = function;
  }

  /**
   * Adds an operation's cost to the function's worst-case estimate, multiplied by the iteration
   * count of the enclosing loops.
   */
  void add(long count) {
    steps = Math.min(steps + iterations * Math.min(count, STEPS_MAX + 1), STEPS_MAX + 1);
  }

  long steps() {
    return steps;
  }

  /**
   * Enters a loop with {@code count} iterations. Returns the enclosing iteration count, to be
   * passed to {@link #endLoop}.
   */
  long beginLoop(long count) {
    long outer = iterations;
    iterations = Math.min(outer * Math.min(count, ITERATIONS_MAX + 1), ITERATIONS_MAX + 1);
    if (iterations > ITERATIONS_MAX) {
      steps = STEPS_MAX + 1;
    }
    return outer;
  }

  void endLoop(long outer) {
    iterations = outer;
  }

  /** Resolves an upvalue to the variable of an enclosing function. */
  Variable outer(int index) {
    FunctionCost at = this;
    while (true) {
      Upvalue upvalue = at.function.upvalues.get(index);
      if (upvalue.local() != null) {
        return upvalue.local();
      }
      index = upvalue.index();
      assert at.parent != null;
      at = at.parent;
    }
  }
}
