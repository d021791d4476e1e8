package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.Code;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.Prototype;
import io.hydrion.script.lua.Signal;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Variable;
import io.hydrion.script.lua.jit.JitCompiler;
import org.jspecify.annotations.Nullable;

/** Runs a function on its tree of nodes, which is built at the first call. */
public final class InterpretedCode extends Code {
  /**
   * The minimum frame size, so that calls with up to three arguments can store them
   * unconditionally. Surplus arguments are harmless, because locals are initialized when declared.
   */
  static final int SLOTS_MIN = 3;

  private static final int SLOTS_PER_FRAME = 8;

  private final Syntax.Function function;
  private final int parameters;
  private @Nullable Body body;

  /** A function's interpreter nodes and frame layout, built at its first call. */
  static final class Body {
    final StatementNode[] actions;

    /** The parameters that inner functions use. */
    final int[] captured;

    /** The number of variable slots in the function's frame. */
    final int slots;

    /** The nesting depth of the nodes in JVM frames, and an equivalent for the slots' memory. */
    final int frames;

    Body(StatementNode[] actions, int[] captured, int slots, int frames) {
      this.actions = actions;
      this.captured = captured;
      this.slots = slots;
      this.frames = frames + slots / SLOTS_PER_FRAME;
    }
  }

  /** Creates the prototype of a Lua function that initially runs in the interpreter. */
  public static Prototype prototype(Syntax.Function function) {
    return new Prototype(function, new InterpretedCode(function));
  }

  private InterpretedCode(Syntax.Function function) {
    this.function = function;
    parameters = function.parameters.size();
  }

  @Override
  public void onHot(Prototype prototype) {
    JitCompiler.request(prototype);
  }

  @Override
  public boolean isCompiled() {
    return false;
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
  public @Nullable Object call(LuaClosure closure) {
    if (function.isVararg) {
      return call(closure, LuaFunction.NONE);
    }
    Body b = body();
    return run(b, new Object[b.slots], closure);
  }

  @Override
  public @Nullable Object call(LuaClosure closure, @Nullable Object a1) {
    if (function.isVararg) {
      return call(closure, new Object[] {a1});
    }
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    slots[0] = a1;
    return run(b, slots, closure);
  }

  @Override
  public @Nullable Object call(LuaClosure closure, @Nullable Object a1, @Nullable Object a2) {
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
  public @Nullable Object call(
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
  public @Nullable Object call(LuaClosure closure, @Nullable Object[] args) {
    Body b = body();
    @Nullable Object[] slots = new Object[b.slots];
    System.arraycopy(args, 0, slots, 0, Math.min(args.length, parameters));
    if (function.isVararg) {
      @Nullable Object[] extra = closure.state.varargs(args, parameters);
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
    closure.prototype.countInvocations(1);
    Object outcome = StatementNode.run(b.actions, slots, closure);
    state.leave(b.frames);
    return outcome == Signal.DONE ? LuaFunction.NONE : outcome;
  }
}
