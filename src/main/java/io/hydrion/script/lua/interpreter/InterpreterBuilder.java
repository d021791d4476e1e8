package io.hydrion.script.lua.interpreter;

import static io.hydrion.script.lua.Syntax.isOpen;

import io.hydrion.script.lua.CallSite;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Site.Operand;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Expression;
import io.hydrion.script.lua.Syntax.Operator;
import io.hydrion.script.lua.Syntax.Statement;
import io.hydrion.script.lua.Syntax.Variable;
import io.hydrion.script.lua.interpreter.InterpretedCode.Body;
import io.hydrion.script.lua.interpreter.StatementNodes.Target;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/** Makes the nodes of a function from its syntax tree. */
final class InterpreterBuilder {
  /**
   * The number of JVM stack frames that the interpreter uses between a Lua call and the called
   * function's first statement.
   */
  private static final int CALL_FRAMES = 5;

  private final Syntax.Function function;

  /** Slots for temporaries, after those of the local variables. */
  private int slots;

  private int depth;
  private int deepest;

  InterpreterBuilder(Syntax.Function function) {
    this.function = function;
    this.slots = Math.max(InterpretedCode.SLOTS_MIN, function.slots);
  }

  Body build() {
    StatementNode[] actions = block(function.body);
    int[] captured =
        function.parameters.stream().filter(v -> v.captured).mapToInt(v -> v.slot).toArray();
    return new Body(actions, captured, slots + (function.isVararg ? 1 : 0), deepest + CALL_FRAMES);
  }

  private void enter(int frames) {
    depth += frames;
    deepest = Math.max(deepest, depth);
  }

  private Site site(int line, @Nullable Operand... operands) {
    return new Site(function.chunk, line, operands);
  }

  // ---- statements

  private StatementNode[] block(Syntax.@Nullable Block block) {
    if (block == null) {
      return new StatementNode[0];
    }
    enter(2);
    StatementNode[] actions = new StatementNode[block.statements().size()];
    for (int i = 0; i < actions.length; i++) {
      actions[i] = build(block.statements().get(i));
    }
    depth -= 2;
    return actions;
  }

  private StatementNode build(Statement statement) {
    return switch (statement) {
      case Syntax.LocalDeclaration s -> declaration(s);
      case Syntax.LocalFunction s -> {
        ExpressionNode closure = AccessNodes.closure(s.prototype());
        yield s.variable().captured
            ? StatementNodes.declareFunction(s.variable().slot, closure)
            : StatementNodes.setLocal(s.variable().slot, closure);
      }
      case Syntax.Assignment s -> assignment(s);
      case Syntax.CallStatement s -> StatementNodes.evaluate(build(s.call()));
      case Syntax.Do s -> StatementNodes.block(block(s.body()));
      case Syntax.While s ->
          LoopNodes.whileLoop(build(s.condition()), block(s.body()), site(s.line()));
      case Syntax.Repeat s ->
          LoopNodes.repeat(block(s.body()), build(s.condition()), site(s.line()));
      case Syntax.If s -> {
        StatementNode[][] blocks = new StatementNode[s.blocks().size()][];
        for (int i = 0; i < blocks.length; i++) {
          blocks[i] = block(s.blocks().get(i));
        }
        yield StatementNodes.ifThen(buildAll(s.conditions()), blocks, block(s.otherwise()));
      }
      case Syntax.NumericFor s ->
          LoopNodes.numericFor(
              s.variable(),
              build(s.start()),
              build(s.limit()),
              s.step() == null ? null : build(s.step()),
              block(s.body()),
              site(s.line()));
      case Syntax.GenericFor s ->
          LoopNodes.genericFor(
              s.variables().toArray(Variable[]::new),
              buildAll(s.values()),
              block(s.body()),
              site(s.line(), new Operand("local", "(for generator)")));
      case Syntax.Return s -> returned(s);
      case Syntax.Break s -> new StatementNodes.Break();
    };
  }

  private StatementNode declaration(Syntax.LocalDeclaration s) {
    Variable first = s.variables().getFirst();
    if (s.variables().size() == 1 && s.values().size() <= 1) {
      ExpressionNode value =
          s.values().isEmpty() ? AccessNodes.constant(null) : build(s.values().getFirst());
      return first.captured
          ? StatementNodes.declareCaptured(first.slot, value)
          : StatementNodes.setLocal(first.slot, value);
    }
    return StatementNodes.declareAll(s.variables().toArray(Variable[]::new), buildAll(s.values()));
  }

  private StatementNode returned(Syntax.Return s) {
    if (s.values().size() != 1) {
      return StatementNodes.returnAll(buildAll(s.values()));
    }
    return StatementNodes.returnOne(
        switch (s.values().getFirst()) {
          case Syntax.Call call -> call(call, build(call.function()), true);
          case Syntax.MethodCall call -> call(call, build(call.object()), true);
          case Expression other -> build(other);
        });
  }

  private StatementNode assignment(Syntax.Assignment s) {
    if (s.targets().size() > 1 || s.values().size() > 1) {
      BiPredicate<Integer, Expression> isReadLate = s.lateReads();
      Target[] targets = new Target[s.targets().size()];
      for (int i = 0; i < targets.length; i++) {
        targets[i] = target(s, i, isReadLate);
      }
      return StatementNodes.setAll(targets, buildAll(s.values()));
    }
    Expression value = s.values().getFirst();
    return switch (s.targets().getFirst()) {
      case Syntax.Local t ->
          t.variable().captured
              ? StatementNodes.setCaptured(t.variable().slot, build(value))
              : StatementNodes.setLocal(t.variable().slot, build(value));
      case Syntax.Outer t -> StatementNodes.setUpvalue(t.index(), build(value));
      case Syntax.Global t ->
          StatementNodes.setGlobal(t.name(), build(value), site(s.line(), (Operand) null));
      case Syntax.Index t -> {
        List<ExpressionNode> waiting = new ArrayList<>();
        ExpressionNode[] parts = inOrder(waiting, t.object(), t.key(), value);
        Site site = site(s.line(), Operand.of(t.object()));
        StatementNode set = StatementNodes.setIndex(parts[0], parts[1], parts[2], site);
        yield waiting.isEmpty()
            ? set
            : StatementNodes.delayed(waiting.toArray(ExpressionNode[]::new), set);
      }
      case Expression other -> throw new AssertionError(other);
    };
  }

  private Target target(
      Syntax.Assignment s, int index, BiPredicate<Integer, Expression> isReadLate) {
    int line = s.line();
    return switch (s.targets().get(index)) {
      case Syntax.Local t -> new Target(t.variable().slot, t.variable().captured, -1, null);
      case Syntax.Outer t -> new Target(-1, false, t.index(), null);
      case Syntax.Global t -> {
        ExpressionNode name = AccessNodes.constant(t.name());
        Site site = site(line, (Operand) null);
        yield new Target(
            -1,
            false,
            -1,
            new Target.Field(new AccessNodes.Environment(), false, name, false, site));
      }
      case Syntax.Index t -> {
        Site site = site(line, Operand.of(t.object()));
        Target.Field field =
            new Target.Field(
                build(t.object()),
                isReadLate.test(index, t.object()),
                build(t.key()),
                isReadLate.test(index, t.key()),
                site);
        yield new Target(-1, false, -1, field);
      }
      case Expression other -> throw new AssertionError(other);
    };
  }

  // ---- expressions

  private ExpressionNode[] buildAll(List<Expression> expressions) {
    ExpressionNode[] nodes = new ExpressionNode[expressions.size()];
    for (int i = 0; i < nodes.length; i++) {
      nodes[i] = build(expressions.get(i));
    }
    return nodes;
  }

  private ExpressionNode build(Expression e) {
    if (e.spine() > Syntax.SPINE_MAX) {
      return chain(e);
    }
    enter(2);
    ExpressionNode node =
        switch (e) {
          case Syntax.Constant c -> AccessNodes.constant(c.value());
          case Syntax.Varargs v -> new AccessNodes.Varargs();
          case Syntax.Local l ->
              l.variable().captured
                  ? AccessNodes.captured(l.variable().slot)
                  : AccessNodes.local(l.variable().slot);
          case Syntax.Outer o -> new AccessNodes.Upvalue(o.index());
          case Syntax.Global g -> AccessNodes.global(g.name(), site(g.line(), (Operand) null));
          case Syntax.Closure c -> AccessNodes.closure(c.prototype());
          case Syntax.Unary u -> unary(u);
          case Syntax.Single s ->
              isOpen(s.expression())
                  ? AccessNodes.single(build(s.expression()))
                  : build(s.expression());
          case Syntax.Constructor c -> constructor(c);
          default -> buildOn(e, null);
        };
    depth -= 2;
    return node;
  }

  /**
   * Builds the interpreter node for an expression that can be chained, such as {@code a + b} or
   * {@code a.b}. {@code left} is the node for its left operand, or null if that is not built yet.
   */
  private ExpressionNode buildOn(Expression e, @Nullable ExpressionNode left) {
    return switch (e) {
      case Syntax.Index i -> index(i, left);
      case Syntax.Call c -> call(c, left != null ? left : build(c.function()), false);
      case Syntax.MethodCall c -> call(c, left != null ? left : build(c.object()), false);
      case Syntax.Binary b -> binary(b, left);
      case Syntax.Logical l -> {
        ExpressionNode first = left != null ? left : build(l.left());
        yield l.isAnd()
            ? OperatorNodes.and(first, build(l.right()))
            : OperatorNodes.or(first, build(l.right()));
      }
      default -> build(e);
    };
  }

  private static @Nullable Expression left(Expression e) {
    return switch (e) {
      case Syntax.Index i -> i.object();
      case Syntax.Call c -> c.function();
      case Syntax.MethodCall c -> c.object();
      case Syntax.Binary b -> b.left();
      case Syntax.Logical l -> l.left();
      default -> null;
    };
  }

  /**
   * Builds a long left-nested expression, such as {@code a + b + c}, so that it is evaluated
   * iteratively.
   */
  private ExpressionNode chain(Expression e) {
    int slot = slots++;
    List<Expression> spine = new ArrayList<>();
    Expression at = e;
    while (at != null && at.spine() > 0) {
      spine.add(at);
      at = left(at);
    }
    assert at != null;
    Collections.reverse(spine);
    ExpressionNode[] links = new ExpressionNode[spine.size() + 1];
    links[0] = build(at);
    ExpressionNode previous = AccessNodes.local(slot);
    for (int i = 0; i < spine.size(); i++) {
      links[i + 1] = buildOn(spine.get(i), previous);
    }
    return AccessNodes.chain(links, slot);
  }

  private ExpressionNode unary(Syntax.Unary u) {
    ExpressionNode operand = build(u.operand());
    Site site = site(u.line(), Operand.of(u.operand()), Operand.of(u.operand()));
    return switch (u.operator()) {
      case NOT -> OperatorNodes.not(operand);
      case MINUS -> OperatorNodes.minus(operand, site);
      case LENGTH -> OperatorNodes.length(operand, site);
      default -> throw new AssertionError(u.operator());
    };
  }

  private ExpressionNode index(Syntax.Index i, @Nullable ExpressionNode left) {
    Site site = site(i.line(), Operand.of(i.object()));
    if (i.key() instanceof Syntax.Constant c && c.value() instanceof LuaString name) {
      return AccessNodes.field(left != null ? left : build(i.object()), name, site);
    } else if (left != null) {
      return AccessNodes.index(left, build(i.key()), site);
    }
    List<ExpressionNode> waiting = new ArrayList<>();
    ExpressionNode[] parts = inOrder(waiting, i.object(), i.key());
    return delayed(waiting, AccessNodes.index(parts[0], parts[1], site));
  }

  private ExpressionNode binary(Syntax.Binary b, @Nullable ExpressionNode left) {
    if (b.operator() == Operator.CONCAT) {
      return concat(b, left);
    }
    Site site = site(b.line(), Operand.of(b.left()), Operand.of(b.right()));
    if (left != null) {
      return operation(b, left, build(b.right()), site);
    }
    List<ExpressionNode> waiting = new ArrayList<>();
    ExpressionNode[] parts = inOrder(waiting, b.left(), b.right());
    return delayed(waiting, operation(b, parts[0], parts[1], site));
  }

  private static ExpressionNode operation(
      Syntax.Binary b, ExpressionNode x, ExpressionNode y, Site site) {
    double known =
        b.right() instanceof Syntax.Constant c && c.value() instanceof Double d ? d : Double.NaN;
    return switch (b.operator()) {
      case ADD ->
          Double.isNaN(known)
              ? OperatorNodes.add(x, y, site)
              : OperatorNodes.addConstant(x, known, site);
      case SUB ->
          Double.isNaN(known)
              ? OperatorNodes.subtract(x, y, site)
              : OperatorNodes.subtractConstant(x, known, site);
      case MUL -> OperatorNodes.multiply(x, y, site);
      case DIV -> OperatorNodes.divide(x, y, site);
      case MOD -> OperatorNodes.modulo(x, y, site);
      case POW -> OperatorNodes.power(x, y, site);
      case EQ -> OperatorNodes.equal(x, y, site);
      case NE -> OperatorNodes.not(OperatorNodes.equal(x, y, site));
      case LT -> OperatorNodes.lessThan(x, y, site);
      case LE -> OperatorNodes.lessOrEqual(x, y, site);
      case GT -> OperatorNodes.greaterThan(x, y, site);
      case GE -> OperatorNodes.greaterOrEqual(x, y, site);
      case CONCAT, NOT, MINUS, LENGTH -> throw new AssertionError(b);
    };
  }

  private ExpressionNode concat(Syntax.Binary b, @Nullable ExpressionNode left) {
    List<Expression> operands = Syntax.operands(b);
    ExpressionNode[] nodes = new ExpressionNode[operands.size()];
    @Nullable Operand[] names = new Operand[nodes.length];
    for (int i = 0; i < nodes.length; i++) {
      nodes[i] = i == 0 && left != null ? left : build(operands.get(i));
      names[i] = Operand.of(operands.get(i));
    }
    Site site = site(b.line(), names);
    return OperatorNodes.concat(nodes, site);
  }

  private ExpressionNode call(Syntax.Call c, ExpressionNode callee, boolean isTail) {
    CallSite site = new CallSite(function.chunk, c.line(), Operand.of(c.function()), isTail);
    ExpressionNode[] a = buildAll(c.arguments());
    if (a.length > 3 || (a.length > 0 && isOpen(c.arguments().getLast()))) {
      return CallNodes.callAny(callee, a, site);
    }
    return switch (a.length) {
      case 0 -> CallNodes.call0(callee, site);
      case 1 -> CallNodes.call1(callee, a[0], site);
      case 2 -> CallNodes.call2(callee, a[0], a[1], site);
      default -> CallNodes.call3(callee, a[0], a[1], a[2], site);
    };
  }

  private ExpressionNode call(Syntax.MethodCall c, ExpressionNode object, boolean isTail) {
    Operand method = new Operand("method", c.name().toString());
    boolean isOpen = !c.arguments().isEmpty() && isOpen(c.arguments().getLast());
    return new CallNodes.Method(
        object,
        c.name(),
        buildAll(c.arguments()),
        isOpen,
        site(c.line(), Operand.of(c.object())),
        new CallSite(function.chunk, c.line(), method, isTail));
  }

  private ExpressionNode constructor(Syntax.Constructor c) {
    int size = c.items().size();
    @Nullable ExpressionNode[] keys = new ExpressionNode[size];
    ExpressionNode[] values = new ExpressionNode[size];
    for (int i = 0; i < size; i++) {
      Syntax.Item item = c.items().get(i);
      keys[i] = item.key() == null ? null : build(item.key());
      values[i] = build(item.value());
    }
    Site site = site(c.line(), (Operand) null);
    return new AccessNodes.Constructor(keys, values, c.elements(), c.fields(), site);
  }

  // ---- order of evaluation

  /**
   * Builds operands so that they are evaluated as in Lua 5.1: in order, but a local variable is
   * read only when all others are known, which is observable if one of those is a call that assigns
   * to it. The nodes in {@code waiting} must then be evaluated first, each into its slot.
   */
  private ExpressionNode[] inOrder(List<ExpressionNode> waiting, Expression... operands) {
    boolean isLate = Syntax.readsLate(operands);
    ExpressionNode[] nodes = new ExpressionNode[operands.length];
    for (int i = 0; i < operands.length; i++) {
      nodes[i] = build(operands[i]);
      if (isLate && !Syntax.isCaptured(operands[i]) && !(operands[i] instanceof Syntax.Constant)) {
        int slot = slots++;
        waiting.add(AccessNodes.store(nodes[i], slot));
        nodes[i] = AccessNodes.local(slot);
      }
    }
    return nodes;
  }

  private static ExpressionNode delayed(List<ExpressionNode> waiting, ExpressionNode node) {
    return waiting.isEmpty()
        ? node
        : AccessNodes.delayed(waiting.toArray(ExpressionNode[]::new), node);
  }
}
