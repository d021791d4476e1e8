package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * An error that a Lua program can catch. It carries any value. A message gets its position, {@code
 * "chunk:line: "}, and the name of the called function as it propagates up the call stack, so a
 * Java function just throws it.
 */
public sealed class LuaError extends RuntimeException permits EnvironmentRequest {
  private static final long serialVersionUID = 1;

  /**
   * The number of calls to unwind before the source position is added to the error message; 0 if
   * the message is final.
   */
  private int level;

  /** The 1-based index of the argument in a "bad argument" error; 0 for other errors. */
  private int argument;

  private transient @Nullable Object value;
  private @Nullable String source;
  private int line;

  LuaError(@Nullable Object value, int level, int argument) {
    super(null, null, false, false);
    this.value = value;
    this.level = value instanceof LuaString ? level : 0;
    this.argument = argument;
  }

  /** An error as {@code luaL_error} raises it: with the position of the call of this function. */
  public LuaError(String message) {
    this(LuaString.of(message), 1, 0);
  }

  /**
   * An error with any value. A string or number is prefixed with a position: level 1 is where the
   * function that raises it was called, 2 where the caller was called, 0 is none.
   */
  public static LuaError of(@Nullable Object value, int level) {
    boolean isNumber = level > 0 && value instanceof Double;
    return new LuaError(isNumber ? Values.toString(value) : value, level, 0);
  }

  /** The error of an allocation that is refused. */
  public static LuaError outOfMemory() {
    return of(LuaString.of("not enough memory"), 0);
  }

  /** Creates an error of the form "bad argument #1 to 'f' (detail)". Arguments count from 1. */
  public static LuaError argument(int index, String detail) {
    return new LuaError(LuaString.of(detail), 1, index);
  }

  /** An error of the language itself, at a known position. */
  static LuaError at(ChunkName chunk, int line, String message) {
    LuaError e = new LuaError(LuaString.of(chunk + ":" + line + ": " + message), 0, 0);
    e.source = chunk.given();
    e.line = line;
    return e;
  }

  /** The value that {@code pcall} returns. */
  public @Nullable Object value() {
    settle();
    return value;
  }

  /**
   * The program in which the error arose, by the name that it was loaded with; null where no Lua
   * function was running.
   */
  public @Nullable String source() {
    return source;
  }

  /** The line in which the error arose, 0 if it has none. */
  public int line() {
    return line;
  }

  /** Records the position as the error propagates through a call in a Lua function. */
  void passCall(ChunkName chunk, int atLine, Site.@Nullable Operand function, boolean lost) {
    if (source == null) {
      source = chunk.given();
      line = atLine;
    }
    if (level == 0) {
      return;
    }
    if (argument != 0) {
      name(function);
    }
    if (--level == 0 && !lost) {
      value = LuaString.of(chunk + ":" + atLine + ": " + value);
    }
  }

  /** Called when the error propagates through a Java caller or is caught; adds no position. */
  void settle() {
    if (argument != 0) {
      name(null);
    }
    level = 0;
  }

  private void name(Site.@Nullable Operand function) {
    int index = argument;
    argument = 0;
    String text;
    String name = function == null ? "?" : function.name();
    if (function != null && function.kind().equals("method") && --index == 0) {
      text = "calling '" + name + "' on bad self (" + value + ")";
    } else {
      text = "bad argument #" + index + " to '" + name + "' (" + value + ")";
    }
    value = LuaString.of(text);
  }

  @Override
  public String getMessage() {
    Object v = value();
    return v instanceof LuaString s ? s.toString() : "(error object is a " + Values.type(v) + ")";
  }
}
