package io.hydrion.script.lua;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Generates short-running random Lua programs that mostly succeed. It tracks the types of
 * variables, and only occasionally uses a wrong type to provoke an error.
 */
final class ProgramGenerator {
  private enum Type {
    NUMBER,
    STRING,
    TABLE,
    FUNCTION,
    ANY
  }

  private record Variable(String name, Type type) {}

  private static final int DEPTH_MAX = 4;
  private static final String[] FIELDS = {"a", "b", "name", "value", "key1", "key2", "x"};

  private final RandomGenerator random;
  private final StringBuilder out = new StringBuilder();
  private List<Variable> visible = new ArrayList<>();
  private int names;
  private int depth;
  private int loops;
  private boolean isVararg = true;

  private ProgramGenerator(RandomGenerator random) {
    this.random = random;
  }

  static String program(RandomGenerator random) {
    ProgramGenerator generator = new ProgramGenerator(random);
    generator.block(4 + random.nextInt(8));
    return generator.out.toString();
  }

  private boolean chance(int percent) {
    return random.nextInt(100) < percent;
  }

  private void line(String text) {
    out.append("  ".repeat(depth)).append(text).append('\n');
  }

  private String declare(Type type) {
    String name = "v" + names++;
    visible.add(new Variable(name, type));
    return name;
  }

  private static String any(RandomGenerator random, String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private Type type() {
    return Type.values()[random.nextInt(Type.values().length)];
  }

  // ---- statements

  private void block(int statements) {
    List<Variable> outer = visible;
    visible = new ArrayList<>(outer);
    depth++;
    for (int i = 0; i < statements; i++) {
      statement();
    }
    depth--;
    visible = outer;
  }

  private void statement() {
    if (depth > DEPTH_MAX) {
      line("print(" + expressions() + ")");
      return;
    }
    switch (random.nextInt(18)) {
      case 0, 1, 2 -> {
        Type type = type();
        String value = expression(type, 0);
        line("local " + declare(type) + " = " + value);
      }
      case 3 -> {
        String values = expressions();
        line("local " + declare(Type.ANY) + ", " + declare(Type.ANY) + " = " + values);
      }
      case 4, 5 -> assignment();
      case 6 -> function();
      case 7 -> branch();
      case 8 -> numericLoop();
      case 9 -> tableLoop();
      case 10 -> countedLoop();
      case 11 -> method();
      case 12 -> protectedCall();
      case 13 -> coroutine();
      case 14 ->
          line(variable(Type.TABLE) + "[key(" + expression(Type.ANY, 1) + ")] = " + anything());
      default -> line("print(" + expressions() + ")");
    }
  }

  private void assignment() {
    Type type = type();
    if (type == Type.FUNCTION) { // never reassign functions, to avoid infinite recursion
      type = Type.NUMBER;
    }
    if (chance(30)) {
      String targets = variable(Type.ANY) + ", " + variable(Type.TABLE) + "." + field();
      line(targets + " = " + expressions());
    } else if (chance(30)) {
      line("g" + random.nextInt(4) + " = " + anything());
    } else {
      String target = variable(type);
      line(target + " = " + expression(type, 0));
    }
  }

  private void function() {
    boolean outerVararg = isVararg;
    int outerLoops = loops;
    loops = 0;
    isVararg = chance(30);
    String name = "v" + names++;
    List<Variable> outer = visible;
    visible = new ArrayList<>(outer);
    List<String> parameters = new ArrayList<>();
    for (int i = random.nextInt(5); i > 0; i--) {
      parameters.add(declare(Type.ANY));
    }
    if (isVararg) {
      parameters.add("...");
    }
    line("local function " + name + "(" + String.join(", ", parameters) + ")");
    block(1 + random.nextInt(3));
    line("  return " + (chance(80) ? expressions() : ""));
    line("end");
    visible = outer;
    visible.add(new Variable(name, Type.FUNCTION));
    isVararg = outerVararg;
    loops = outerLoops;
  }

  private void branch() {
    line("if " + condition(0) + " then");
    block(1 + random.nextInt(2));
    if (chance(30)) {
      line("elseif " + condition(0) + " then");
      block(1);
    }
    if (chance(50)) {
      line("else");
      block(1);
    }
    line("end");
  }

  private void loopBody(String end) {
    loops++;
    block(1 + random.nextInt(3));
    if (chance(15)) {
      line("  if " + condition(1) + " then break end");
    }
    loops--;
    line(end);
  }

  private void numericLoop() {
    String step = chance(40) ? ", " + any(random, "1", "2", "-1", "0.5", "-3") : "";
    String from = chance(50) ? "1" : String.valueOf(random.nextInt(10));
    List<Variable> outer = visible;
    visible = new ArrayList<>(outer);
    String head = " = " + from + ", " + random.nextInt(6) + step + " do";
    line("for " + declare(Type.NUMBER) + head);
    loopBody("end");
    visible = outer;
  }

  private void tableLoop() {
    List<Variable> outer = visible;
    String table = variable(Type.TABLE);
    visible = new ArrayList<>(outer);
    String names = declare(Type.ANY) + ", " + declare(Type.ANY);
    line("for " + names + " in " + any(random, "pairs", "ipairs") + "(copy(" + table + ")) do");
    loopBody("end");
    visible = outer;
  }

  private void countedLoop() {
    List<Variable> outer = visible;
    visible = new ArrayList<>(outer);
    String counter = "n" + names++;
    line("local " + counter + " = 0");
    boolean isRepeat = chance(50);
    line(isRepeat ? "repeat" : "while " + counter + " < " + random.nextInt(5) + " do");
    line("  " + counter + " = " + counter + " + 1");
    loopBody(isRepeat ? "until " + counter + " >= " + random.nextInt(5) : "end");
    visible = outer;
  }

  private void method() {
    String table = variable(Type.TABLE);
    String field = field();
    boolean outerVararg = isVararg;
    isVararg = false;
    line("function " + table + ":" + field + "(p)");
    line("  return self ~= nil, p, " + expression(Type.ANY, 1));
    line("end");
    isVararg = outerVararg;
    line("print(" + table + ":" + field + "(" + anything() + "))");
  }

  private void protectedCall() {
    boolean outerVararg = isVararg;
    int outerLoops = loops;
    isVararg = false;
    loops = 0;
    line("print(pcall(function()");
    block(1 + random.nextInt(3));
    // The parentheses drop a second value, which would be a level that may reach beyond pcall.
    line(chance(30) ? "  error((" + anything() + "))" : "  return " + expressions());
    line("end))");
    isVararg = outerVararg;
    loops = outerLoops;
  }

  private void coroutine() {
    boolean outerVararg = isVararg;
    int outerLoops = loops;
    isVararg = true;
    loops = 0;
    line("local co = coroutine.create(function(...)");
    line("  local got = coroutine.yield(" + expressions() + ")");
    block(1 + random.nextInt(2));
    line("  return got, " + expressions());
    line("end)");
    isVararg = outerVararg;
    loops = outerLoops;
    for (int i = 1 + random.nextInt(3); i > 0; i--) {
      line("print(coroutine.resume(co, " + expressions() + "))");
    }
  }

  // ---- expressions

  private String variable(Type type) {
    Type wanted = chance(3) ? Type.ANY : type;
    List<Variable> fitting =
        visible.stream().filter(v -> wanted == Type.ANY || v.type == wanted).toList();
    if (wanted == Type.ANY) {
      fitting = fitting.stream().filter(v -> v.type != Type.FUNCTION).toList();
    }
    if (!fitting.isEmpty()) {
      return fitting.get(random.nextInt(fitting.size())).name;
    }
    return switch (type) {
      case NUMBER -> "one";
      case STRING -> "text";
      case TABLE -> "list";
      case FUNCTION -> "id";
      case ANY -> "g" + random.nextInt(4);
    };
  }

  private String field() {
    return any(random, FIELDS);
  }

  private String anything() {
    return expression(type(), 0);
  }

  private String expressions() {
    StringBuilder list = new StringBuilder(anything());
    for (int i = random.nextInt(3); i > 0; i--) {
      list.append(", ").append(anything());
    }
    return list.toString();
  }

  private String expression(Type type, int level) {
    if (level > 3 || chance(35)) {
      return chance(50) ? variable(type) : constant(type);
    }
    int next = level + 1;
    return switch (type) {
      case NUMBER -> number(next);
      case STRING -> string(next);
      case TABLE -> table(next);
      case FUNCTION -> variable(Type.FUNCTION);
      case ANY ->
          switch (random.nextInt(9)) {
            case 0 -> variable(Type.TABLE) + "." + field();
            case 1 -> variable(Type.TABLE) + "[" + expression(Type.ANY, next) + "]";
            case 2, 3 -> call(next);
            case 4 -> "(" + condition(next) + ")";
            case 5 -> isVararg ? any(random, "...", "(...)") : "nil";
            case 6 ->
                expression(Type.ANY, next)
                    + any(random, " and ", " or ")
                    + expression(Type.ANY, next);
            case 7 -> "g" + random.nextInt(4);
            default -> expression(Type.values()[random.nextInt(3)], next);
          };
    };
  }

  private String constant(Type type) {
    return switch (type) {
      case NUMBER ->
          chance(70)
              ? String.valueOf(random.nextInt(1, 20))
              : any(random, "0.5", "1e3", "2.25", "0x10", "1e15", "3");
      case STRING -> any(random, "'a'", "'10'", "\"b\\n\"", "[[long]]", "'name'", "''", "'0x1F'");
      case TABLE -> any(random, "{}", "{1, 2, 3}", "{a = 1, 'x'; b = {}}");
      case FUNCTION -> "id";
      case ANY -> any(random, "nil", "true", "false", "1", "'s'");
    };
  }

  private String number(int level) {
    return switch (random.nextInt(7)) {
      case 0 -> "#" + variable(chance(50) ? Type.STRING : Type.TABLE);
      case 1 -> "-" + variable(Type.NUMBER);
      case 2 -> "(" + number(level) + ")";
      default -> {
        String operator = any(random, " + ", " - ", " * ", " / ", " % ", " + ", " - ");
        String left = operand(level);
        String right = operand(level);
        // Avoid constant folding here, after which Lua 5.1 would treat -0 and 0 as the same
        // constant.
        boolean mayBeMinusZero = operator.matches(" [*/] ") && (left + right).contains(" - ");
        yield (mayBeMinusZero ? "id(" + left + ")" : left) + operator + right;
      }
    };
  }

  private String operand(int level) {
    String text = expression(Type.NUMBER, level + 1);
    return text.indexOf(' ') < 0 ? text : "(" + text + ")";
  }

  private String string(int level) {
    return switch (random.nextInt(4)) {
      case 0 -> "tostring(" + expression(Type.NUMBER, level) + ")";
      case 1 -> "type(" + expression(Type.ANY, level) + ")";
      default -> variable(Type.STRING) + " .. " + constant(Type.NUMBER) + " .. 'z'";
    };
  }

  private String table(int level) {
    StringBuilder text = new StringBuilder("{");
    for (int i = random.nextInt(6); i > 0; i--) {
      switch (random.nextInt(4)) {
        case 0 -> text.append(field()).append(" = ");
        case 1 -> text.append("[").append(random.nextInt(1, 12)).append("] = ");
        default -> {}
      }
      text.append(expression(Type.ANY, level)).append(any(random, ", ", "; "));
    }
    return text.append("}").toString();
  }

  private String call(int level) {
    return switch (random.nextInt(6)) {
      case 0 -> "select('#', " + expression(Type.ANY, level) + ")";
      case 1 -> "tonumber(" + expression(Type.STRING, level) + ")";
      case 2 -> "rawget(" + variable(Type.TABLE) + ", " + random.nextInt(4) + ")";
      case 3 -> "unpack(" + variable(Type.TABLE) + ")";
      default -> variable(Type.FUNCTION) + "(" + expression(Type.ANY, level) + ")";
    };
  }

  private String condition(int level) {
    return switch (random.nextInt(6)) {
      case 0 -> "not " + variable(Type.ANY);
      case 1 -> expression(Type.ANY, 4) + any(random, " == ", " ~= ") + expression(Type.ANY, 4);
      case 2 -> expression(Type.STRING, 4) + any(random, " < ", " >= ") + "'b'";
      case 3 -> level > 2 ? "true" : "(" + condition(level + 1) + ") and " + variable(Type.ANY);
      default -> operand(level) + any(random, " < ", " <= ", " > ", " >= ") + operand(level);
    };
  }
}
