package io.hydrion.lua;

import static io.hydrion.lua.Syntax.isOpen;

import io.hydrion.lua.InterpretedCode.Body;
import io.hydrion.lua.Site.Operand;
import io.hydrion.lua.StatementNodes.Target;
import io.hydrion.lua.Syntax.Expression;
import io.hydrion.lua.Syntax.Operator;
import io.hydrion.lua.Syntax.Statement;
import io.hydrion.lua.Syntax.Variable;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Makes the nodes of a function from its syntax tree. */
final class InterpreterBuilder {
  /** Frames of the JVM between a call and the first statement. */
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
    Action[] actions = block(function.body);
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

  private Action[] block(Syntax.@Nullable Block block) {
    if (block == null) {
      return new Action[0];
    }
    enter(2);
    Action[] actions = new Action[block.statements().size()];
    for (int i = 0; i < actions.length; i++) {
      actions[i] = build(block.statements().get(i));
    }
    depth -= 2;
    return actions;
  }

  private Action build(Statement statement) {
    return switch (statement) {
      case Syntax.LocalDeclaration s -> declaration(s);
      case Syntax.LocalFunction s -> {
        Node closure = new AccessNodes.Closure(s.prototype());
        yield s.variable().captured
            ? new StatementNodes.DeclareFunction(s.variable().slot, closure)
            : new StatementNodes.SetLocal(s.variable().slot, closure);
      }
      case Syntax.Assignment s -> assignment(s);
      case Syntax.CallStatement s -> new StatementNodes.Evaluate(build(s.call()));
      case Syntax.Do s -> new StatementNodes.Do(block(s.body()));
      case Syntax.While s ->
          new LoopNodes.While(build(s.condition()), block(s.body()), site(s.line()));
      case Syntax.Repeat s ->
          new LoopNodes.Repeat(block(s.body()), build(s.condition()), site(s.line()));
      case Syntax.If s -> {
        Action[][] blocks = new Action[s.blocks().size()][];
        for (int i = 0; i < blocks.length; i++) {
          blocks[i] = block(s.blocks().get(i));
        }
        yield new StatementNodes.If(buildAll(s.conditions()), blocks, block(s.otherwise()));
      }
      case Syntax.NumericFor s ->
          new LoopNodes.NumericFor(
              s.variable(),
              build(s.start()),
              build(s.limit()),
              s.step() == null ? null : build(s.step()),
              block(s.body()),
              site(s.line()));
      case Syntax.GenericFor s ->
          new LoopNodes.GenericFor(
              s.variables().toArray(Variable[]::new),
              buildAll(s.values()),
              block(s.body()),
              site(s.line(), new Operand("local", "(for generator)")));
      case Syntax.Return s -> returned(s);
      case Syntax.Break s -> new StatementNodes.Break();
    };
  }

  private Action declaration(Syntax.LocalDeclaration s) {
    Variable first = s.variables().getFirst();
    if (s.variables().size() == 1 && s.values().size() <= 1) {
      Node value =
          s.values().isEmpty() ? new AccessNodes.Constant(null) : build(s.values().getFirst());
      return first.captured
          ? new StatementNodes.DeclareCaptured(first.slot, value)
          : new StatementNodes.SetLocal(first.slot, value);
    }
    return new StatementNodes.DeclareAll(
        s.variables().toArray(Variable[]::new), buildAll(s.values()));
  }

  private Action returned(Syntax.Return s) {
    if (s.values().size() != 1) {
      return new StatementNodes.ReturnAll(buildAll(s.values()));
    }
    return new StatementNodes.Return(
        switch (s.values().getFirst()) {
          case Syntax.Call call -> call(call, build(call.function()), true);
          case Syntax.MethodCall call -> call(call, build(call.object()), true);
          case Expression other -> build(other);
        });
  }

  private Action assignment(Syntax.Assignment s) {
    if (s.targets().size() > 1 || s.values().size() > 1) {
      Target[] targets = s.targets().stream().map(t -> target(t, s.line())).toArray(Target[]::new);
      return new StatementNodes.SetAll(targets, buildAll(s.values()));
    }
    Expression value = s.values().getFirst();
    return switch (s.targets().getFirst()) {
      case Syntax.Local t ->
          t.variable().captured
              ? new StatementNodes.SetCaptured(t.variable().slot, build(value))
              : new StatementNodes.SetLocal(t.variable().slot, build(value));
      case Syntax.Outer t -> new StatementNodes.SetUpvalue(t.index(), build(value));
      case Syntax.Global t ->
          new StatementNodes.SetGlobal(t.name(), build(value), site(s.line(), (Operand) null));
      case Syntax.Index t -> {
        List<Node> waiting = new ArrayList<>();
        Node[] parts = inOrder(waiting, t.object(), t.key(), value);
        Site site = site(s.line(), Operand.of(t.object()));
        Action set = new StatementNodes.SetIndex(parts[0], parts[1], parts[2], site);
        yield waiting.isEmpty()
            ? set
            : new StatementNodes.Delayed(waiting.toArray(Node[]::new), set);
      }
      case Expression other -> throw new AssertionError(other);
    };
  }

  private Target target(Expression target, int line) {
    return switch (target) {
      case Syntax.Local t -> new Target(t.variable().slot, t.variable().captured, -1, null);
      case Syntax.Outer t -> new Target(-1, false, t.index(), null);
      case Syntax.Global t -> {
        Node name = new AccessNodes.Constant(t.name());
        Site site = site(line, (Operand) null);
        yield new Target(
            -1, false, -1, new Target.Field(new AccessNodes.Environment(), name, site));
      }
      case Syntax.Index t -> {
        Site site = site(line, Operand.of(t.object()));
        yield new Target(-1, false, -1, new Target.Field(build(t.object()), build(t.key()), site));
      }
      case Expression other -> throw new AssertionError(other);
    };
  }

  // ---- expressions

  private Node[] buildAll(List<Expression> expressions) {
    Node[] nodes = new Node[expressions.size()];
    for (int i = 0; i < nodes.length; i++) {
      nodes[i] = build(expressions.get(i));
    }
    return nodes;
  }

  private Node build(Expression e) {
    if (e.spine() > Syntax.SPINE_MAX) {
      return chain(e);
    }
    enter(2);
    Node node =
        switch (e) {
          case Syntax.Constant c -> new AccessNodes.Constant(c.value());
          case Syntax.Varargs v -> new AccessNodes.Varargs();
          case Syntax.Local l ->
              l.variable().captured
                  ? new AccessNodes.Captured(l.variable().slot)
                  : new AccessNodes.Local(l.variable().slot);
          case Syntax.Outer o -> new AccessNodes.Upvalue(o.index());
          case Syntax.Global g -> new AccessNodes.Global(g.name(), site(g.line(), (Operand) null));
          case Syntax.Closure c -> new AccessNodes.Closure(c.prototype());
          case Syntax.Unary u -> unary(u);
          case Syntax.Single s ->
              isOpen(s.expression())
                  ? new AccessNodes.Single(build(s.expression()))
                  : build(s.expression());
          case Syntax.Constructor c -> constructor(c);
          default -> buildOn(e, null);
        };
    depth -= 2;
    return node;
  }

  /** Builds a left-nested expression; {@code left} is its left part, if already built. */
  private Node buildOn(Expression e, @Nullable Node left) {
    return switch (e) {
      case Syntax.Index i -> index(i, left);
      case Syntax.Call c -> call(c, left != null ? left : build(c.function()), false);
      case Syntax.MethodCall c -> call(c, left != null ? left : build(c.object()), false);
      case Syntax.Binary b -> binary(b, left);
      case Syntax.Logical l -> {
        Node first = left != null ? left : build(l.left());
        yield l.isAnd()
            ? new OperatorNodes.And(first, build(l.right()))
            : new OperatorNodes.Or(first, build(l.right()));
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

  /** Long chains are computed link by link. */
  private Node chain(Expression e) {
    int slot = slots++;
    List<Expression> spine = new ArrayList<>();
    Expression at = e;
    while (at != null && at.spine() > 0) {
      spine.add(at);
      at = left(at);
    }
    assert at != null;
    Collections.reverse(spine);
    Node[] links = new Node[spine.size() + 1];
    links[0] = build(at);
    Node previous = new AccessNodes.Local(slot);
    for (int i = 0; i < spine.size(); i++) {
      links[i + 1] = buildOn(spine.get(i), previous);
    }
    return new AccessNodes.Chain(links, slot);
  }

  private Node unary(Syntax.Unary u) {
    Node operand = build(u.operand());
    Site site = site(u.line(), Operand.of(u.operand()), Operand.of(u.operand()));
    return switch (u.operator()) {
      case NOT -> new OperatorNodes.Not(operand);
      case MINUS -> new OperatorNodes.Minus(operand, site);
      case LENGTH -> new OperatorNodes.Length(operand, site);
      default -> throw new AssertionError(u.operator());
    };
  }

  private Node index(Syntax.Index i, @Nullable Node left) {
    Site site = site(i.line(), Operand.of(i.object()));
    if (i.key() instanceof Syntax.Constant c && c.value() instanceof LuaString name) {
      return new AccessNodes.Field(left != null ? left : build(i.object()), name, site);
    } else if (left != null) {
      return new AccessNodes.Index(left, build(i.key()), site);
    }
    List<Node> waiting = new ArrayList<>();
    Node[] parts = inOrder(waiting, i.object(), i.key());
    return delayed(waiting, new AccessNodes.Index(parts[0], parts[1], site));
  }

  private Node binary(Syntax.Binary b, @Nullable Node left) {
    if (b.operator() == Operator.CONCAT) {
      return concat(b, left);
    }
    Site site = site(b.line(), Operand.of(b.left()), Operand.of(b.right()));
    if (left != null) {
      return operation(b, left, build(b.right()), site);
    }
    List<Node> waiting = new ArrayList<>();
    Node[] parts = inOrder(waiting, b.left(), b.right());
    return delayed(waiting, operation(b, parts[0], parts[1], site));
  }

  private static Node operation(Syntax.Binary b, Node x, Node y, Site site) {
    double known =
        b.right() instanceof Syntax.Constant c && c.value() instanceof Double d ? d : Double.NaN;
    return switch (b.operator()) {
      case ADD ->
          Double.isNaN(known)
              ? new OperatorNodes.Add(x, y, site)
              : new OperatorNodes.AddConstant(x, known, site);
      case SUB ->
          Double.isNaN(known)
              ? new OperatorNodes.Subtract(x, y, site)
              : new OperatorNodes.SubtractConstant(x, known, site);
      case MUL -> new OperatorNodes.Multiply(x, y, site);
      case DIV -> new OperatorNodes.Divide(x, y, site);
      case MOD -> new OperatorNodes.Modulo(x, y, site);
      case POW -> new OperatorNodes.Power(x, y, site);
      case EQ -> new OperatorNodes.Equal(x, y, site);
      case NE -> new OperatorNodes.Not(new OperatorNodes.Equal(x, y, site));
      case LT -> new OperatorNodes.LessThan(x, y, site);
      case LE -> new OperatorNodes.LessOrEqual(x, y, site);
      case GT -> new OperatorNodes.GreaterThan(x, y, site);
      case GE -> new OperatorNodes.GreaterOrEqual(x, y, site);
      case CONCAT, NOT, MINUS, LENGTH -> throw new AssertionError(b);
    };
  }

  private Node concat(Syntax.Binary b, @Nullable Node left) {
    List<Expression> operands = Syntax.operands(b);
    Node[] nodes = new Node[operands.size()];
    @Nullable Operand[] names = new Operand[nodes.length];
    for (int i = 0; i < nodes.length; i++) {
      nodes[i] = i == 0 && left != null ? left : build(operands.get(i));
      names[i] = Operand.of(operands.get(i));
    }
    Site site = site(b.line(), names);
    return new OperatorNodes.Concat(nodes, site);
  }

  private Node call(Syntax.Call c, Node callee, boolean isTail) {
    CallSite site = new CallSite(function.chunk, c.line(), Operand.of(c.function()), isTail);
    Node[] a = buildAll(c.arguments());
    if (a.length > 3 || (a.length > 0 && isOpen(c.arguments().getLast()))) {
      return new CallNodes.CallAny(callee, a, site);
    }
    return switch (a.length) {
      case 0 -> new CallNodes.Call0(callee, site);
      case 1 -> new CallNodes.Call1(callee, a[0], site);
      case 2 -> new CallNodes.Call2(callee, a[0], a[1], site);
      default -> new CallNodes.Call3(callee, a[0], a[1], a[2], site);
    };
  }

  private Node call(Syntax.MethodCall c, Node object, boolean isTail) {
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

  private Node constructor(Syntax.Constructor c) {
    int size = c.items().size();
    @Nullable Node[] keys = new Node[size];
    Node[] values = new Node[size];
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
  private Node[] inOrder(List<Node> waiting, Expression... operands) {
    boolean isLate = Syntax.readsLate(operands);
    Node[] nodes = new Node[operands.length];
    for (int i = 0; i < operands.length; i++) {
      nodes[i] = build(operands[i]);
      if (isLate && !Syntax.isCaptured(operands[i]) && !(operands[i] instanceof Syntax.Constant)) {
        int slot = slots++;
        waiting.add(new AccessNodes.Store(nodes[i], slot));
        nodes[i] = new AccessNodes.Local(slot);
      }
    }
    return nodes;
  }

  private static Node delayed(List<Node> waiting, Node node) {
    return waiting.isEmpty() ? node : new AccessNodes.Delayed(waiting.toArray(Node[]::new), node);
  }
}
