package io.hydrion.script.lua;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The syntax tree of a chunk. Names are resolved: a variable is local to its function, one of an
 * enclosing function (an upvalue) or global. {@code InterpreterBuilder} and the compiler read it.
 *
 * <p>Expressions that can nest to the left without limit, as {@code a.b.c} and {@code a + b + c}
 * do, record their depth in {@code spine}.
 */
public final class Syntax {
  /**
   * The maximum depth at which left-nested expressions, such as {@code a + b + c}, are still
   * traversed recursively.
   */
  public static final int SPINE_MAX = 50;

  private Syntax() {}

  /** A local variable. */
  public static final class Variable {
    public final LuaString name;

    /** The variable's index among the locals in scope at its declaration. */
    public final int slot;

    /** Whether a closure captures this variable. */
    public boolean captured;

    /** Whether the variable is reassigned after its declaration. */
    public boolean assigned;

    public Variable(LuaString name, int slot) {
      this.name = name;
      this.slot = slot;
    }
  }

  /**
   * Where a new closure finds a variable of an enclosing function: in a local variable of the
   * function that makes the closure, or among that function's own upvalues.
   */
  public record Upvalue(LuaString name, @Nullable Variable local, int index) {}

  /** A function: the main one of a chunk or one that it defines. */
  public static final class Function {
    public final ChunkName chunk;
    public final int line;
    public final List<Variable> parameters;
    public final boolean isVararg;
    public final List<Upvalue> upvalues;
    public final Block body;

    /** The number of frame slots for the function's local variables. */
    public final int slots;

    /** Whether the function's body uses the vararg expression {@code ...}. */
    public final boolean usesDots;

    /** The variable {@code arg} of a vararg function; it holds a table unless {@link #usesDots}. */
    public final @Nullable Variable arg;

    public Function(
        ChunkName chunk,
        int line,
        List<Variable> parameters,
        boolean isVararg,
        boolean usesDots,
        @Nullable Variable arg,
        List<Upvalue> upvalues,
        Block body,
        int slots) {
      this.chunk = chunk;
      this.line = line;
      this.parameters = parameters;
      this.isVararg = isVararg;
      this.usesDots = usesDots;
      this.arg = arg;
      this.upvalues = upvalues;
      this.body = body;
      this.slots = slots;
    }
  }

  // ---- expressions

  /** Whether an expression can have any number of values. */
  public static boolean isOpen(Expression e) {
    return e instanceof Call || e instanceof MethodCall || e instanceof Varargs;
  }

  public sealed interface Expression {
    default int spine() {
      return 0;
    }
  }

  /** Nil, a boolean, a number or a string. */
  public record Constant(@Nullable Object value) implements Expression {}

  public record Varargs() implements Expression {}

  public record Local(Variable variable) implements Expression {}

  public record Outer(int index, LuaString name) implements Expression {}

  public record Global(LuaString name, int line) implements Expression {}

  public record Index(Expression object, Expression key, int line, int spine)
      implements Expression {}

  public record Call(Expression function, List<Expression> arguments, int line, int spine)
      implements Expression {}

  public record MethodCall(
      Expression object, LuaString name, List<Expression> arguments, int line, int spine)
      implements Expression {}

  public record Closure(Prototype prototype) implements Expression {}

  public record Binary(Operator operator, Expression left, Expression right, int line, int spine)
      implements Expression {}

  /** An {@code and} or {@code or} expression. */
  public record Logical(boolean isAnd, Expression left, Expression right, int spine)
      implements Expression {}

  public record Unary(Operator operator, Expression operand, int line) implements Expression {}

  /** A call or vararg expression in parentheses, which truncate its results to one value. */
  public record Single(Expression expression) implements Expression {}

  /** A table constructor. Each item has a key, or null if it is positional. */
  public record Constructor(List<Item> items, int line) implements Expression {
    /** Returns the number of table constructor items with an explicit key. */
    public int fields() {
      return (int) items.stream().filter(item -> item.key() != null).count();
    }

    /** The number of positional elements, excluding a final one that may yield multiple values. */
    public int elements() {
      int count = items.size() - fields();
      Item last = items.isEmpty() ? null : items.getLast();
      return last != null && last.key() == null && isOpen(last.value()) ? count - 1 : count;
    }
  }

  public record Item(@Nullable Expression key, Expression value) {}

  /** Operators, in order of precedence. */
  public enum Operator {
    EQ(3, 3),
    NE(3, 3),
    LT(3, 3),
    LE(3, 3),
    GT(3, 3),
    GE(3, 3),
    CONCAT(5, 4),
    ADD(6, 6),
    SUB(6, 6),
    MUL(7, 7),
    DIV(7, 7),
    MOD(7, 7),
    NOT(8, 8),
    MINUS(8, 8),
    LENGTH(8, 8),
    POW(10, 9);

    public final int left;
    public final int right;

    Operator(int left, int right) {
      this.left = left;
      this.right = right;
    }
  }

  // ---- order of evaluation

  /**
   * Returns whether an operand is a local variable that a call in a later operand could modify.
   * This matters because Lua 5.1 reads local variables only after evaluating all other operands.
   */
  public static boolean readsLate(Expression... operands) {
    boolean isRead = false;
    for (Expression operand : operands) {
      if (isRead && mayCall(operand)) {
        return true;
      }
      isRead |= isCaptured(operand);
    }
    return false;
  }

  /** Whether an expression is a local variable that inner functions use too. */
  public static boolean isCaptured(Expression e) {
    return e instanceof Local l && l.variable().captured;
  }

  /**
   * Returns whether an expression may contain a function call. Very deeply nested expressions are
   * assumed to.
   */
  private static boolean mayCall(Expression e) {
    return switch (e) {
      case Constant c -> false;
      case Local l -> false;
      case Outer o -> false;
      case Global g -> false;
      case Varargs v -> false;
      case Closure c -> false;
      case Index i -> i.spine > SPINE_MAX || mayCall(i.object) || mayCall(i.key);
      case Binary b -> b.spine > SPINE_MAX || mayCall(b.left) || mayCall(b.right);
      default -> true;
    };
  }

  /** The operands of {@code a .. b .. c}, which nests to the right but is evaluated in one step. */
  public static List<Expression> operands(Binary concat) {
    List<Expression> operands = new ArrayList<>(List.of(concat.left));
    Expression rest = concat.right;
    while (rest instanceof Binary next && next.operator == Operator.CONCAT) {
      operands.add(next.left);
      rest = next.right;
    }
    operands.add(rest);
    return operands;
  }

  // ---- statements

  public record Block(List<Statement> statements) {}

  public sealed interface Statement {}

  public record LocalDeclaration(List<Variable> variables, List<Expression> values)
      implements Statement {}

  public record LocalFunction(Variable variable, Prototype prototype) implements Statement {}

  /** Assigns values to targets, each a {@link Local}, {@link Outer}, {@link Global} or an index. */
  public record Assignment(List<Expression> targets, List<Expression> values, int line)
      implements Statement {
    /**
     * Returns a predicate that takes an assignment target's index and its table or key expression,
     * and tells whether that expression is read only at the time of the store. Lua 5.1 leaves a
     * local variable in its register, where a call on the right-hand side may still change it,
     * unless a later target is that variable. Call this once per statement, because it scans all
     * targets.
     */
    public BiPredicate<Integer, Expression> lateReads() {
      Map<Expression, Integer> lastAssigned = new HashMap<>();
      for (int i = 0; i < targets.size(); i++) {
        if (isCaptured(targets.get(i))) {
          lastAssigned.put(targets.get(i), i);
        }
      }
      return (target, part) -> isCaptured(part) && lastAssigned.getOrDefault(part, -1) < target;
    }
  }

  public record CallStatement(Expression call) implements Statement {}

  public record Do(Block body) implements Statement {}

  public record While(Expression condition, Block body, int line) implements Statement {}

  public record Repeat(Block body, Expression condition, int line) implements Statement {}

  public record If(List<Expression> conditions, List<Block> blocks, @Nullable Block otherwise)
      implements Statement {}

  public record NumericFor(
      Variable variable,
      Expression start,
      Expression limit,
      @Nullable Expression step,
      Block body,
      int line)
      implements Statement {}

  /** A generic {@code for ... in} loop. */
  public record GenericFor(List<Variable> variables, List<Expression> values, Block body, int line)
      implements Statement {}

  public record Return(List<Expression> values) implements Statement {}

  public record Break() implements Statement {}
}
