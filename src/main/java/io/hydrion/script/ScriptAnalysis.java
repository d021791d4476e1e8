package io.hydrion.script;

import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.script.AbstractValue.Kind;
import io.hydrion.script.AbstractValue.Literal;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Block;
import io.hydrion.script.lua.Syntax.Call;
import io.hydrion.script.lua.Syntax.Expression;
import io.hydrion.script.lua.Syntax.Item;
import io.hydrion.script.lua.Syntax.Local;
import io.hydrion.script.lua.Syntax.Operator;
import io.hydrion.script.lua.Syntax.Outer;
import io.hydrion.script.lua.Syntax.Statement;
import io.hydrion.script.lua.Syntax.Variable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Determines a script's {@link ScriptTraits} in a single pass. */
final class ScriptAnalysis {
  /*
   * Each expression is given an AbstractValue. A variable keeps its AbstractValue only if it is
   * never reassigned. Values that unknown code could misuse, especially KEYS and the functions that
   * run commands, may only be used in recognised ways; any other use aborts the analysis. So an
   * unknown callee is never one of these values.
   *
   * To bound the running time, script and library functions may only be called by name, which also
   * exposes all recursion. Steps are multiplied by the iteration counts of the enclosing loops; a
   * loop over data counts as DATA_STEPS iterations. A loop over a table must not add
   * to it, or it might never end.
   */

  /**
   * The maximum nesting depth of scripts that are analysed. This bounds the analyser's recursion.
   */
  private static final int DEPTH_MAX = 300;

  /**
   * The largest loop bound that the analysis accepts. Up to this magnitude, adding 1 always
   * advances a double.
   */
  private static final double BOUND_MAX = 1e9;

  private final CommandTable commands;
  private final Map<Variable, AbstractValue> values = new HashMap<>();
  private boolean keepsToKeys = true;
  private boolean isBounded = true;
  private boolean followsLinks;
  private boolean loopsOverArguments;
  private int depth;
  private FunctionCost current;

  ScriptAnalysis(CommandTable commands, Syntax.Function main) {
    this.commands = commands;
    this.current = new FunctionCost(null, main);
    read(main.body);
  }

  ScriptTraits traits() {
    return new ScriptTraits(
        keepsToKeys,
        isBounded && current.steps() <= FunctionCost.STEPS_MAX,
        keepsToKeys && !followsLinks,
        loopsOverArguments);
  }

  private void abandon() {
    keepsToKeys = false;
    isBounded = false;
  }

  // ---- statements

  private void read(Block block) {
    if (++depth > DEPTH_MAX) {
      abandon();
    }
    for (Statement statement : block.statements()) {
      if (!keepsToKeys && !isBounded) {
        break;
      }
      read(statement);
    }
    depth--;
  }

  private void read(Statement statement) {
    switch (statement) {
      case Syntax.LocalDeclaration s -> declare(s.variables(), s.values());
      case Syntax.LocalFunction s -> {
        FunctionCost cost = new FunctionCost(current, s.prototype().function);
        bind(s.variable(), new AbstractValue.Defined(cost));
        define(cost, s.prototype().function);
      }
      case Syntax.Assignment s -> {
        s.targets().forEach(this::assign);
        release(s.values());
      }
      case Syntax.CallStatement s -> value(s.call());
      case Syntax.Do s -> read(s.body());
      case Syntax.While s -> {
        isBounded = false;
        release(s.condition());
        read(s.body());
      }
      case Syntax.Repeat s -> {
        isBounded = false;
        read(s.body());
        release(s.condition());
      }
      case Syntax.If s -> {
        release(s.conditions());
        s.blocks().forEach(this::read);
        if (s.otherwise() != null) {
          read(s.otherwise());
        }
      }
      case Syntax.NumericFor s -> {
        AbstractValue start = value(s.start());
        AbstractValue limit = value(s.limit());
        AbstractValue step = s.step() == null ? new Literal(1.0) : value(s.step());
        List.of(start, limit, step).forEach(this::release);
        bind(s.variable(), Kind.PLAIN);
        loopsOverArguments |= List.of(start, limit).contains(Kind.ARGUMENT_COUNT);
        readLoop(iterations(start, limit, step), s.body());
      }
      case Syntax.GenericFor s -> genericFor(s);
      case Syntax.Return s -> release(s.values());
      case Syntax.Break s -> {}
    }
  }

  private void declare(List<Variable> variables, List<Expression> expressions) {
    List<AbstractValue> given = values(expressions);
    for (int i = 0; i < Math.max(variables.size(), given.size()); i++) {
      AbstractValue value = Kind.ANY;
      if (i < given.size()) {
        value = given.get(i);
      } else if (!given.isEmpty() && given.getLast() == Kind.SEVERAL_KEYS) {
        value = Kind.KEY;
      }
      if (i < variables.size()) {
        bind(variables.get(i), first(value));
      } else {
        release(value);
      }
    }
  }

  private void bind(Variable variable, AbstractValue value) {
    if (variable.assigned) {
      release(value);
    } else {
      values.put(variable, value);
    }
  }

  private void assign(Expression target) {
    switch (target) {
      case Local l -> {}
      case Outer o -> {}
      case Syntax.Index i -> {
        release(i.object());
        release(i.key());
        write(i.object());
      }
      default -> abandon(); // an assignment to a global variable cannot be analysed
    }
  }

  /**
   * Records that the analysed script may add an element to a table. If an enclosing loop may be
   * iterating over that table, the script's running time is no longer bounded.
   */
  private void write(Expression table) {
    current.writes = true;
    if (!current.iterated.isEmpty()) {
      Variable variable = ownTable(table);
      isBounded =
          isBounded
              && variable != null
              && !current.iterated.contains(Kind.ANY)
              && !current.iterated.contains(variable);
    }
  }

  // ---- loops

  private void readLoop(long iterations, Block body) {
    long outer = current.beginLoop(iterations);
    current.add(1);
    read(body);
    current.endLoop(outer);
  }

  private static long iterations(AbstractValue start, AbstractValue limit, AbstractValue step) {
    double by = step instanceof Literal ? bound(step) : Double.NaN; // a length may be 0
    double from = bound(start);
    double to = bound(limit);
    if (!(Math.abs(by) >= 1 && Math.abs(from) <= BOUND_MAX && Math.abs(to) <= BOUND_MAX)) {
      return Long.MAX_VALUE;
    }
    // A length may be anything from 0 to its assumed size, so two of them do not cancel out.
    boolean areExact = start instanceof Literal && limit instanceof Literal;
    double span =
        areExact
            ? Math.abs(to - from)
            : Math.max(Math.abs(to - from), Math.max(Math.abs(from), Math.abs(to)));
    return (long) (span / Math.abs(by)) + 1;
  }

  /**
   * Returns the value assumed for a loop bound: a numeric literal's value, an assumed size for a
   * length, or NaN if unknown.
   */
  private static double bound(AbstractValue value) {
    if (value == Kind.LENGTH) {
      return FunctionCost.DATA_STEPS;
    } else if (value == Kind.ARGUMENT_COUNT) {
      return FunctionCost.ARGUMENTS_MAX;
    }
    return value instanceof Literal l && l.value() instanceof Double d ? d : Double.NaN;
  }

  private void genericFor(Syntax.GenericFor s) {
    Call call = tableLoop(s.values());
    long iterations = FunctionCost.DATA_STEPS;
    if (call != null) {
      Expression table = call.arguments().getFirst();
      AbstractValue value = value(table);
      if (value != Kind.KEYS && value != Kind.ARGV) {
        release(value);
      } else {
        loopsOverArguments = true;
        iterations = FunctionCost.ARGUMENTS_MAX;
        bind(s.variables().getFirst(), Kind.PLAIN);
        if (s.variables().size() > 1) {
          bind(s.variables().get(1), value == Kind.KEYS ? Kind.KEY : Kind.PLAIN);
        }
      }
      current.iterated.add(iterated(table, value));
    } else {
      List<AbstractValue> given = values(s.values());
      given.forEach(this::release);
      isBounded &= given.equals(List.of(Kind.MATCHES));
    }
    readLoop(iterations, s.body());
    if (call != null) {
      current.iterated.removeLast();
    }
  }

  /** The call of {@code pairs} or {@code ipairs} that a loop iterates over. */
  private @Nullable Call tableLoop(List<Expression> over) {
    return over.size() == 1
            && over.getFirst() instanceof Call call
            && call.arguments().size() == 1
            && (call.function() instanceof Syntax.Global || variable(call.function()) != null)
            && value(call.function()) instanceof AbstractValue.LibraryFunction f
            && (f.name().equals("pairs") || f.name().equals("ipairs"))
        ? call
        : null;
  }

  /**
   * Identifies the table that a Lua loop iterates over, for {@link FunctionCost#iterated}: returns
   * the only variable that holds it, NEW_TABLE for a new table, KEYS or ARGV, or ANY if it could be
   * any table.
   */
  private Object iterated(Expression table, AbstractValue value) {
    Variable variable = ownTable(table);
    if (variable != null) {
      return variable;
    }
    boolean isNoOther = value == Kind.NEW_TABLE || value == Kind.KEYS || value == Kind.ARGV;
    return isNoOther ? Kind.NEW_TABLE : Kind.ANY;
  }

  // ---- expressions

  /** Analyses expressions whose values escape to places that are not tracked. */
  private void release(List<Expression> expressions) {
    expressions.forEach(this::release);
  }

  private void release(Expression e) {
    release(value(e));
  }

  private void release(AbstractValue value) {
    switch (value) {
      case Kind k -> {
        if (k == Kind.KEYS || k == Kind.COMMAND_CALL) {
          abandon();
        }
        isBounded &= k != Kind.ARGV;
      }
      case AbstractValue.Library l -> abandon();
      case AbstractValue.LibraryFunction f -> isBounded = false;
      case AbstractValue.Defined d -> isBounded = false;
      case Literal l -> {}
    }
  }

  private List<AbstractValue> values(List<Expression> expressions) {
    List<AbstractValue> list = new ArrayList<>(expressions.size());
    for (Expression e : expressions) {
      list.add(value(e));
    }
    return list;
  }

  private static AbstractValue first(AbstractValue value) {
    return value == Kind.SEVERAL_KEYS ? Kind.KEY : value;
  }

  /** Analyses an expression, and returns what is known about its value. */
  private AbstractValue value(Expression e) {
    if (depth >= DEPTH_MAX) {
      abandon();
    }
    if (!keepsToKeys && !isBounded) {
      return Kind.ANY;
    }
    depth++;
    current.add(1);
    AbstractValue value =
        switch (e) {
          case Syntax.Constant c -> new Literal(c.value());
          case Syntax.Varargs v -> Kind.ANY;
          case Local l -> known(l.variable());
          case Outer o -> known(current.outer(o.index()));
          case Syntax.Global g -> global(g.name().toString());
          case Syntax.Index i -> member(value(i.object()), value(i.key()));
          case Call c -> call(value(c.function()), c.arguments());
          case Syntax.MethodCall m -> methodCall(m);
          case Syntax.Closure c -> {
            FunctionCost cost = new FunctionCost(current, c.prototype().function);
            define(cost, c.prototype().function);
            yield new AbstractValue.Defined(cost);
          }
          case Syntax.Binary b -> binary(b);
          case Syntax.Logical l -> {
            release(l.left());
            release(l.right());
            yield Kind.ANY;
          }
          case Syntax.Unary u -> unary(u);
          case Syntax.Single s -> first(value(s.expression()));
          case Syntax.Constructor c -> {
            for (Item item : c.items()) {
              if (item.key() != null) {
                release(item.key());
              }
              release(item.value());
            }
            yield Kind.NEW_TABLE;
          }
        };
    depth--;
    return value;
  }

  private AbstractValue binary(Syntax.Binary b) {
    if (b.operator() == Operator.CONCAT) {
      List<AbstractValue> operands = values(Syntax.operands(b));
      operands.forEach(this::release);
      join(operands);
      return Kind.ANY;
    }
    release(b.left());
    release(b.right());
    return Kind.PLAIN;
  }

  /** Counts the cost of a concatenation. A string that the script built may be long by now. */
  private void join(List<AbstractValue> parts) {
    long made = 0;
    for (AbstractValue part : parts) {
      boolean isGiven =
          part == Kind.PLAIN
              || part == Kind.KEY
              || part == Kind.LENGTH
              || part == Kind.ARGUMENT_COUNT;
      made += isGiven || part instanceof Literal ? 0 : 1;
    }
    if (made > 0) {
      current.add(FunctionCost.LINEAR_STEPS + (made - 1) * FunctionCost.DOUBLING_STEPS);
    }
  }

  private AbstractValue unary(Syntax.Unary u) {
    AbstractValue operand = value(u.operand());
    if (u.operator() != Operator.LENGTH) {
      release(operand);
      return Kind.PLAIN;
    } else if (operand == Kind.KEYS || operand == Kind.ARGV) {
      return Kind.ARGUMENT_COUNT;
    }
    release(operand);
    return Kind.LENGTH;
  }

  /**
   * Returns what is known about a variable's value. A new table is reported as unknown, because
   * reading it from its original variable creates an alias.
   */
  private AbstractValue known(Variable variable) {
    AbstractValue value = values.getOrDefault(variable, Kind.ANY);
    return value == Kind.NEW_TABLE ? Kind.ANY : value;
  }

  /**
   * If the expression is a variable that was initialized with a newly created table, returns that
   * variable; otherwise null.
   */
  private @Nullable Variable ownTable(Expression e) {
    Variable variable = variable(e);
    return variable != null && values.get(variable) == Kind.NEW_TABLE ? variable : null;
  }

  private @Nullable Variable variable(Expression e) {
    return switch (e) {
      case Local l -> l.variable();
      case Outer o -> current.outer(o.index());
      default -> null;
    };
  }

  private AbstractValue global(String name) {
    return orAbandon(LibraryFacts.global(name));
  }

  private AbstractValue orAbandon(@Nullable AbstractValue value) {
    if (value == null) {
      abandon();
      return Kind.ANY;
    }
    return value;
  }

  private AbstractValue member(AbstractValue object, AbstractValue key) {
    if (object instanceof AbstractValue.Library library
        && key instanceof Literal l
        && l.value() instanceof LuaString name
        && name.length() <= DeclaredKeys.NAME_MAX) {
      return orAbandon(LibraryFacts.member(library.name(), name.toString()));
    }
    release(key);
    if (object == Kind.KEYS) {
      return Kind.KEY;
    } else if (object == Kind.ARGV) {
      return Kind.PLAIN;
    }
    release(object);
    return Kind.ANY;
  }

  // ---- functions

  private void define(FunctionCost cost, Syntax.Function function) {
    FunctionCost outer = current;
    current = cost;
    read(function.body);
    current = outer;
    cost.isComplete = true;
  }

  /**
   * Analyses an argument of {@code redis.register_function}. A callback's cost is checked on its
   * own instead of being added to the caller's, because only FCALL runs the callback.
   */
  private void register(Expression argument) {
    AbstractValue value = value(argument);
    if (value instanceof AbstractValue.Defined function) {
      isBounded &= function.cost().isComplete && function.cost().steps() <= FunctionCost.STEPS_MAX;
    } else {
      release(value);
    }
  }

  private void registerAll(List<Expression> arguments) {
    if (arguments.size() == 1 && arguments.getFirst() instanceof Syntax.Constructor named) {
      for (Item item : named.items()) {
        if (item.key() != null) {
          release(item.key());
        }
        register(item.value());
      }
    } else {
      arguments.forEach(this::register);
    }
  }

  private AbstractValue call(AbstractValue function, List<Expression> arguments) {
    if (function instanceof AbstractValue.LibraryFunction f
        && f.name().equals("redis.register_function")) {
      registerAll(arguments);
      return Kind.ANY;
    }
    List<AbstractValue> given = values(arguments);
    switch (function) {
      case AbstractValue.LibraryFunction f -> {
        return callLibrary(f.name(), arguments, given);
      }
      case AbstractValue.Defined d -> {
        given.forEach(this::release);
        run(d, 1);
        return Kind.ANY;
      }
      case Kind k when k == Kind.COMMAND_CALL -> {
        given.forEach(this::release);
        keepsToKeys = keepsToKeys && DeclaredKeys.areAllOf(commands, given, isOpen(arguments));
        current.add(DeclaredKeys.steps(commands, given));
        followsLinks |= DeclaredKeys.followsLinks(commands, given);
        return Kind.NEW_TABLE;
      }
      case AbstractValue v -> {
        release(v);
        given.forEach(this::release);
        isBounded = false;
        return Kind.ANY;
      }
    }
  }

  private static boolean isOpen(List<Expression> list) {
    return !list.isEmpty() && Syntax.isOpen(list.getLast());
  }

  /**
   * Analyses a method call as a call into the string library. Only strings have methods, unless the
   * script stores its own functions in a table.
   */
  private AbstractValue methodCall(Syntax.MethodCall m) {
    List<Expression> arguments = new ArrayList<>(m.arguments().size() + 1);
    arguments.add(m.object());
    arguments.addAll(m.arguments());
    return callLibrary("string." + m.name(), arguments, values(arguments));
  }

  private AbstractValue callLibrary(
      String name, List<Expression> arguments, List<AbstractValue> given) {
    boolean isHarmless = LibraryFacts.onlyReads(name);
    for (int i = 0; i < given.size(); i++) {
      AbstractValue value = given.get(i);
      if (value instanceof AbstractValue.Defined function && LibraryFacts.calls(name, i)) {
        run(function, LibraryFacts.steps(name));
      } else if (!isHarmless || (value != Kind.KEYS && value != Kind.ARGV)) {
        release(value);
      }
    }
    if (name.equals("table.insert") && !arguments.isEmpty()) {
      write(arguments.getFirst());
    }
    current.add(LibraryFacts.steps(name));
    if (name.equals("string.format")) {
      join(given);
    }
    isBounded = isBounded && LibraryFacts.isBounded(name, given);
    return switch (name) {
      case "unpack" ->
          !given.isEmpty() && given.getFirst() == Kind.KEYS ? Kind.SEVERAL_KEYS : Kind.ANY;
      case "string.gmatch" -> Kind.MATCHES;
      case "cjson.decode" -> Kind.NEW_TABLE;
      case "tonumber" -> Kind.PLAIN;
      default -> name.startsWith("math.") ? Kind.PLAIN : Kind.ANY;
    };
  }

  /** Adds the cost of calling a script-defined function the given number of times. */
  private void run(AbstractValue.Defined function, long times) {
    FunctionCost cost = function.cost();
    current.add(times * (cost.steps() + 1));
    current.writes |= cost.writes;
    if (!cost.isComplete || (cost.writes && !current.iterated.isEmpty())) {
      isBounded = false;
    }
  }
}
