package io.hydrion.script.lua.parser;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Syntax.Block;
import io.hydrion.script.lua.Syntax.Function;
import io.hydrion.script.lua.Syntax.Upvalue;
import io.hydrion.script.lua.Syntax.Variable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The parser's state for the current function: its visible variables and upvalues. */
final class Scope {
  private static final int VARIABLES_MAX = 200;
  private static final int UPVALUES_MAX = 60;

  final @Nullable Scope parent;
  boolean isVararg;
  boolean usesDots;

  /** The current loop nesting depth within this function. */
  int loops;

  private final Lexer lexer;
  private final int line;
  private final List<Variable> variables = new ArrayList<>();
  private final List<Upvalue> upvalues = new ArrayList<>();
  private int slots;

  Scope(@Nullable Scope parent, Lexer lexer, int line) {
    this.parent = parent;
    this.lexer = lexer;
    this.line = line;
  }

  /** How many variables are visible, for {@link #hide}. */
  int visible() {
    return variables.size();
  }

  /** Ends the scope of all variables except the first {@code visible}. */
  void hide(int visible) {
    variables.subList(visible, variables.size()).clear();
  }

  Variable declare(LuaString name) {
    if (variables.size() == VARIABLES_MAX) {
      throw limit(VARIABLES_MAX, "local variables");
    }
    Variable variable = new Variable(name, variables.size());
    variables.add(variable);
    slots = Math.max(slots, variables.size());
    return variable;
  }

  @Nullable Variable find(LuaString name) {
    for (int i = variables.size() - 1; i >= 0; i--) {
      if (variables.get(i).name.equals(name)) {
        return variables.get(i);
      }
    }
    return null;
  }

  /** The index of the upvalue with a name, or -1 where no enclosing function has the variable. */
  int upvalue(LuaString name) {
    for (int i = 0; i < upvalues.size(); i++) {
      if (upvalues.get(i).name().equals(name)) {
        return i;
      }
    }
    if (parent == null) {
      return -1;
    }
    Variable local = parent.find(name);
    int index = local == null ? parent.upvalue(name) : -1;
    if (local == null && index < 0) {
      return -1;
    }
    if (upvalues.size() == UPVALUES_MAX) {
      throw limit(UPVALUES_MAX, "upvalues");
    }
    if (local != null) {
      local.captured = true;
    }
    upvalues.add(new Upvalue(name, local, index));
    return upvalues.size() - 1;
  }

  /** The variable that an upvalue refers to. */
  Variable origin(int index) {
    Upvalue upvalue = upvalues.get(index);
    if (upvalue.local() != null) {
      return upvalue.local();
    }
    assert parent != null;
    return parent.origin(upvalue.index());
  }

  private LuaError limit(int limit, String what) {
    String function = line == 0 ? "main function" : "function at line " + line;
    return lexer.error(function + " has more than " + limit + " " + what, 0);
  }

  Function function(List<Variable> parameters, @Nullable Variable arg, Block body) {
    return new Function(
        lexer.chunk, line, parameters, isVararg, usesDots, arg, upvalues, body, slots);
  }
}
