package io.hydrion.script.lua.jit;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.Iteration;
import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Site.Operand;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Block;
import io.hydrion.script.lua.Syntax.Expression;
import io.hydrion.script.lua.Syntax.Statement;
import io.hydrion.script.lua.Syntax.Variable;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Emits the body of a Lua function as a static method {@code run}, which takes the closure and its
 * arguments. Each Lua variable becomes a JVM local, wrapped in a {@link Cell} if an inner function
 * captures it.
 */
final class FunctionCompiler extends ExpressionCompiler {
  /**
   * The base number of stack frames that a compiled Lua function counts towards the depth limit in
   * {@link LuaState#enter}. One more is counted per {@link #VARIABLES_PER_FRAME} local variables.
   */
  private static final int FRAMES = 8;

  private static final int VARIABLES_PER_FRAME = 8;

  private static final Class<?> O = Object.class;
  private static final Class<?> STATE = LuaState.class;
  private static final Callee ENTER = Callee.of(STATE, "enter", int.class);
  private static final Callee LEAVE = Callee.of(STATE, "leave", int.class);
  private static final Callee CALL_DEEPER =
      Callee.of(STATE, "callDeeper", LuaClosure.class, Object[].class);
  private static final Callee INTERRUPT = Callee.of(Site.class, "checkInterrupt", STATE);
  private static final Callee ARGUMENT_TABLE = Callee.of(STATE, "argumentTable", Object[].class);
  private static final Callee VARARGS = Callee.of(STATE, "varargs", Object[].class, int.class);
  private static final Callee ARGUMENT =
      Callee.of(LuaArguments.class, "get", Object[].class, int.class);
  private static final Callee SET = Callee.of(Site.class, "set", STATE, O, O, O);
  private static final Callee SET_ELEMENT = Callee.of(Site.class, "set", STATE, O, double.class, O);
  private static final Callee LOOP_NUMBER = Callee.of(Site.class, "loopNumber", O, String.class);
  private static final Callee ITERATION =
      Callee.of(Iteration.class, STATE, Site.class, Object[].class);
  private static final Callee NEXT = Callee.of(Iteration.class, "next");
  private static final Callee NEXT_VALUE = Callee.of(Iteration.class, "get", int.class);

  private final int frames;
  private final Deque<Label> ends = new ArrayDeque<>();

  FunctionCompiler(
      CodeBuilder code,
      List<Object> constants,
      Syntax.Function function,
      NumericVariables numeric) {
    super(code, constants, function, numeric);
    frames = FRAMES + function.slots / VARIABLES_PER_FRAME;
  }

  /**
   * Emits the method body. The method takes its parameters individually or, if {@code isArray}, in
   * an array.
   */
  void write(boolean isArray) {
    code.aload(closure);
    field(LuaClosure.class, "state", STATE);
    code.astore(state);
    Label entered = code.newLabel();
    code.aload(state).loadConstant(frames);
    call(ENTER);
    code.ifne(entered);
    code.aload(state).aload(closure);
    if (isArray) {
      code.aload(1);
    } else {
      array(function.parameters.size(), i -> code.aload(1 + i));
    }
    call(CALL_DEEPER);
    code.areturn().labelBinding(entered);
    parameters(isArray);
    block(function.body);
    code.getstatic(desc(LuaFunction.class), "NONE", desc(Object[].class));
    leave();
  }

  private void parameters(boolean isArray) {
    for (int i = 0; i < function.parameters.size(); i++) {
      if (isArray) {
        code.aload(1).loadConstant(i);
        call(ARGUMENT);
      } else {
        code.aload(1 + i);
      }
      declare(function.parameters.get(i));
    }
    if (function.isVararg) {
      code.aload(state).aload(1).loadConstant(function.parameters.size());
      call(VARARGS);
      code.astore(varargs);
    }
    if (function.arg != null) {
      if (function.usesDots) {
        code.aconst_null();
      } else {
        code.aload(state).aload(varargs);
        call(ARGUMENT_TABLE);
      }
      declare(function.arg);
    }
  }

  private void leave() {
    code.aload(state).loadConstant(frames);
    call(LEAVE);
    code.areturn();
  }

  // ---- variables

  /** Declares a Lua local variable, initialized with the object on the stack. */
  private void declare(Variable variable) {
    int local = newLocal(false);
    locals.put(variable, local);
    if (variable.captured) {
      wrapInCell();
    }
    code.astore(local);
  }

  /**
   * Declares a Lua local variable, initialized with an expression, or with nil if there is none.
   */
  private void declare(Variable variable, @Nullable Expression value) {
    if (numeric.contains(variable) && value != null) {
      number(value);
      int local = newLocal(true);
      locals.put(variable, local);
      code.dstore(local);
    } else if (value == null) {
      code.aconst_null();
      declare(variable);
    } else {
      object(value);
      declare(variable);
    }
  }

  // ---- statements

  private void block(@Nullable Block block) {
    if (block != null) {
      block.statements().forEach(this::statement);
    }
  }

  private void statement(Statement statement) {
    switch (statement) {
      case Syntax.LocalDeclaration s -> declaration(s);
      case Syntax.LocalFunction s -> {
        code.aconst_null();
        declare(s.variable());
        object(new Syntax.Closure(s.prototype()));
        store(s.variable());
      }
      case Syntax.Assignment s -> {
        if (s.targets().size() == 1 && s.values().size() == 1) {
          assign(s.targets().getFirst(), s.values().getFirst(), s.line());
        } else {
          assignAll(s);
        }
      }
      case Syntax.CallStatement s -> {
        all(s.call(), false);
        code.pop();
      }
      case Syntax.Do s -> block(s.body());
      case Syntax.While s -> {
        Label start = code.newBoundLabel();
        Label end = code.newLabel();
        jump(s.condition(), end, false);
        loopBody(s.body(), end, site(s.line()));
        code.goto_(start).labelBinding(end);
      }
      case Syntax.Repeat s -> {
        Label start = code.newBoundLabel();
        Label end = code.newLabel();
        loopBody(s.body(), end, site(s.line()));
        jump(s.condition(), start, false);
        code.labelBinding(end);
      }
      case Syntax.If s -> branch(s);
      case Syntax.NumericFor s -> numericFor(s);
      case Syntax.GenericFor s -> genericFor(s);
      case Syntax.Return s -> {
        if (s.values().size() == 1) {
          all(s.values().getFirst(), true);
        } else {
          list(s.values());
        }
        leave();
      }
      case Syntax.Break s -> code.goto_(ends.getLast());
    }
  }

  private void loopBody(Block body, Label end, Site site) {
    ends.addLast(end);
    block(body);
    ends.removeLast();
    constant(site);
    code.aload(state);
    call(INTERRUPT);
  }

  private void branch(Syntax.If s) {
    Label end = code.newLabel();
    for (int i = 0; i < s.conditions().size(); i++) {
      Label next = code.newLabel();
      jump(s.conditions().get(i), next, false);
      block(s.blocks().get(i));
      code.goto_(end).labelBinding(next);
    }
    block(s.otherwise());
    code.labelBinding(end);
  }

  private void declaration(Syntax.LocalDeclaration s) {
    List<Variable> variables = s.variables();
    List<Expression> values = s.values();
    if (variables.size() == 1 && values.size() <= 1) {
      declare(variables.getFirst(), values.isEmpty() ? null : values.getFirst());
      return;
    }
    int all = newLocal(false);
    list(values);
    code.astore(all);
    for (int i = 0; i < variables.size(); i++) {
      code.aload(all).loadConstant(i);
      call(ARGUMENT);
      store(variables.get(i), true);
    }
  }

  /** Assigns the object on the stack to a variable that is already declared. */
  private void store(Variable variable) {
    store(variable, false);
  }

  private void store(Variable variable, boolean isNew) {
    if (numeric.contains(variable)) {
      unbox();
      int local = isNew ? newLocal(true) : local(variable);
      locals.put(variable, local);
      code.dstore(local);
    } else if (isNew) {
      declare(variable);
    } else if (variable.captured) {
      code.aload(local(variable)).swap();
      setCell();
    } else {
      code.astore(local(variable));
    }
  }

  private void setCell() {
    code.putfield(desc(Cell.class), "value", OBJECT);
  }

  private void assign(Expression target, Expression value, int line) {
    switch (target) {
      case Syntax.Local t when numeric.contains(t.variable()) -> {
        number(value);
        code.dstore(local(t.variable()));
      }
      case Syntax.Local t -> {
        object(value);
        store(t.variable());
      }
      case Syntax.Outer t -> {
        object(value);
        upvalue(t.index());
        code.swap();
        setCell();
      }
      case Syntax.Global t -> {
        constant(site(line, (Operand) null));
        code.aload(state);
        environment();
        constant(t.name());
        object(value);
        call(SET);
      }
      case Syntax.Index t -> {
        checkOrder(t.object(), t.key(), value);
        constant(site(line, Operand.of(t.object())));
        code.aload(state);
        object(t.object());
        if (numeric.isNumber(t.key())) {
          number(t.key());
          object(value);
          call(SET_ELEMENT);
        } else {
          object(t.key());
          object(value);
          call(SET);
        }
      }
      default -> throw new AssertionError(target);
    }
  }

  /**
   * Emits code that pushes the table or key of an assignment target {@code t[k]}. If {@code
   * isReadLate}, it is evaluated now, after the right-hand side, as in Lua 5.1. Otherwise it is
   * loaded from the local in which it was saved earlier.
   */
  private void targetPart(Expression part, boolean isReadLate, int saved) {
    if (isReadLate) {
      object(part);
    } else {
      code.aload(saved);
    }
  }

  /**
   * Compiles a multiple assignment: evaluates the target tables and keys, then the values, and
   * assigns from the last target to the first.
   */
  private void assignAll(Syntax.Assignment s) {
    int size = s.targets().size();
    BiPredicate<Integer, Expression> isReadLate = s.lateReads();
    int[] objects = new int[size];
    int[] keys = new int[size];
    for (int i = 0; i < size; i++) {
      if (s.targets().get(i) instanceof Syntax.Index t) {
        objects[i] = newLocal(false);
        keys[i] = newLocal(false);
        object(t.object());
        code.astore(objects[i]);
        object(t.key());
        code.astore(keys[i]);
      }
    }
    int all = newLocal(false);
    list(s.values());
    code.astore(all);
    for (int i = size - 1; i >= 0; i--) {
      Expression target = s.targets().get(i);
      if (target instanceof Syntax.Index t) {
        constant(site(s.line(), Operand.of(t.object())));
        code.aload(state);
        targetPart(t.object(), isReadLate.test(i, t.object()), objects[i]);
        targetPart(t.key(), isReadLate.test(i, t.key()), keys[i]);
      } else if (target instanceof Syntax.Global t) {
        constant(site(s.line(), (Operand) null));
        code.aload(state);
        environment();
        constant(t.name());
      } else if (target instanceof Syntax.Outer t) {
        upvalue(t.index());
      }
      code.aload(all).loadConstant(i);
      call(ARGUMENT);
      if (target instanceof Syntax.Local t) {
        store(t.variable());
      } else if (target instanceof Syntax.Outer) {
        setCell();
      } else {
        call(SET);
      }
    }
  }

  // ---- loops

  private void numericFor(Syntax.NumericFor s) {
    Expression step = s.step() == null ? new Syntax.Constant(1.0) : s.step();
    Expression[] bounds = {s.start(), s.limit(), step};
    String[] names = {"initial value", "limit", "step"};
    int[] objects = new int[bounds.length];
    int[] at = new int[bounds.length];
    for (int i = 0; i < bounds.length; i++) {
      objects[i] = newLocal(false);
      object(bounds[i]);
      code.astore(objects[i]);
    }
    Site site = site(s.line());
    for (int i = 0; i < bounds.length; i++) {
      at[i] = newLocal(true);
      if (numeric.isNumber(bounds[i])) {
        code.aload(objects[i]);
        unbox();
      } else {
        constant(site);
        code.aload(objects[i]).loadConstant(names[i]);
        call(LOOP_NUMBER);
      }
      code.dstore(at[i]);
    }
    int counter = at[0];
    code.dload(counter).dload(at[2]).dsub().dload(at[2]).dadd().dstore(counter);
    Label start = code.newBoundLabel();
    Label end = code.newLabel();
    checkEnd(step, counter, at[1], at[2], end);
    if (numeric.contains(s.variable())) {
      int local = newLocal(true);
      locals.put(s.variable(), local);
      code.dload(counter).dstore(local);
    } else {
      code.dload(counter);
      box();
      declare(s.variable());
    }
    loopBody(s.body(), end, site);
    code.dload(counter).dload(at[2]).dadd().dstore(counter);
    code.goto_(start).labelBinding(end);
  }

  /**
   * Emits code that exits a numeric {@code for} loop when the counter has passed its limit in the
   * direction of the step.
   */
  private void checkEnd(Expression step, int counter, int limit, int by, Label end) {
    if (step instanceof Syntax.Constant c && c.value() instanceof Double d) {
      code.dload(counter).dload(limit);
      if (d > 0) {
        code.dcmpg().ifgt(end);
      } else {
        code.dcmpl().iflt(end);
      }
      return;
    }
    Label down = code.newLabel();
    Label inside = code.newLabel();
    code.dload(by).dconst_0().dcmpl().ifle(down);
    code.dload(counter).dload(limit).dcmpg().ifgt(end).goto_(inside);
    code.labelBinding(down).dload(counter).dload(limit).dcmpl().iflt(end);
    code.labelBinding(inside);
  }

  private void genericFor(Syntax.GenericFor s) {
    int values = newLocal(false);
    int loop = newLocal(false);
    list(s.values());
    code.astore(values).new_(desc(Iteration.class)).dup().aload(state);
    Site site = site(s.line(), new Operand("local", "(for generator)"));
    constant(site);
    code.aload(values);
    call(ITERATION);
    code.astore(loop);
    Label start = code.newBoundLabel();
    Label end = code.newLabel();
    code.aload(loop);
    call(NEXT);
    code.ifeq(end);
    for (int i = 0; i < s.variables().size(); i++) {
      code.aload(loop);
      if (i < 2) {
        field(Iteration.class, i == 0 ? "first" : "second", O);
      } else {
        code.loadConstant(i);
        call(NEXT_VALUE);
      }
      declare(s.variables().get(i));
    }
    loopBody(s.body(), end, site);
    code.goto_(start).labelBinding(end);
  }
}
