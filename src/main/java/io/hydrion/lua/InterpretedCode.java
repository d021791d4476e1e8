package io.hydrion.lua;

import io.hydrion.lua.Syntax.Variable;
import org.jspecify.annotations.Nullable;

/** Runs a function on its tree of nodes, which is built at the first call. */
final class InterpretedCode extends Code {
  /** Fixed-arity calls store their arguments unconditionally; locals are set when declared. */
  static final int SLOTS_MIN = 3;

  private final Syntax.Function function;
  private final int parameters;
  private @Nullable Body body;

  /** What is built at the first call. */
  static final class Body {
    final Action[] actions;

    /** The parameters that inner functions use. */
    final int[] captured;

    /** The size of a frame. */
    final int slots;

    /** The nesting depth of the nodes, in JVM frames. */
    final int frames;

    Body(Action[] actions, int[] captured, int slots, int frames) {
      this.actions = actions;
      this.captured = captured;
      this.slots = slots;
      this.frames = frames;
    }
  }

  InterpretedCode(Syntax.Function function) {
    this.function = function;
    parameters = function.parameters.size();
  }

  private Body body() {
    Body b = body;
    if (b == null) {
      b = new InterpreterBuilder(function).build();
      body = b;
    }
    return b;
  }

  @Override
  @Nullable Object call(LuaClosure closure) {
    if (function.isVararg) {
      return call(closure, LuaFunction.NONE);
    }
    Body b = body();
    return run(b, new Object[b.slots], closure);
  }

  @Override
  @Nullable Object call(LuaClosure closure, @Nullable Object a1) {
    if (function.isVararg) {
      return call(closure, new Object[] {a1});
    }
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    slots[0] = a1;
    return run(b, slots, closure);
  }

  @Override
  @Nullable Object call(LuaClosure closure, @Nullable Object a1, @Nullable Object a2) {
    if (function.isVararg) {
      return call(closure, new Object[] {a1, a2});
    }
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    slots[0] = a1;
    slots[1] = a2;
    return run(b, slots, closure);
  }

  @Override
  @Nullable Object call(
      LuaClosure closure, @Nullable Object a1, @Nullable Object a2, @Nullable Object a3) {
    if (function.isVararg) {
      return call(closure, new Object[] {a1, a2, a3});
    }
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    slots[0] = a1;
    slots[1] = a2;
    slots[2] = a3;
    return run(b, slots, closure);
  }

  @Override
  @Nullable Object call(LuaClosure closure, @Nullable Object[] args) {
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    System.arraycopy(args, 0, slots, 0, Math.min(args.length, parameters));
    if (function.isVararg) {
      @Nullable Object[] extra = extra(args, parameters);
      slots[b.slots - 1] = extra;
      Variable arg = function.arg;
      if (arg != null) {
        Object table = function.usesDots ? null : closure.state.argumentTable(extra);
        slots[arg.slot] = arg.captured ? new Cell(table) : table;
      }
    }
    return run(b, slots, closure);
  }

  private @Nullable Object run(Body b, @Nullable Object[] slots, LuaClosure closure) {
    LuaState state = closure.state;
    if (!state.enter(b.frames)) {
      return state.callDeeper(() -> run(b, slots, closure));
    }
    for (int slot : b.captured) {
      slots[slot] = new Cell(slots[slot]);
    }
    closure.prototype.heat(1);
    Object outcome = Action.run(b.actions, slots, closure);
    state.leave(b.frames);
    return outcome == Signal.DONE ? LuaFunction.NONE : outcome;
  }
}
