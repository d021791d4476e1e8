package io.hydrion.script.lua.parser;

import io.hydrion.memory.Heap;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.Prototype;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.interpreter.InterpretedCode;

/** A parsed program, ready to run. It is immutable for its users; states may share it. */
public final class Chunk {
  /** The memory overhead of a program, excluding its code, in bytes. */
  private static final int FIXED_BYTES = 300;

  /**
   * The estimated heap bytes per source token for the syntax tree and the code, excluding the
   * token's text.
   */
  private static final int TOKEN_BYTES = 40;

  /** The worst-case number of heap bytes that parsing needs per byte of Lua source. */
  private static final int WORST_RATIO = 100;

  public final Prototype prototype;
  private final long bytes;

  /** The syntax tree of the main function. */
  public Syntax.Function syntax() {
    return prototype.function;
  }

  private Chunk(Prototype prototype, long bytes) {
    this.bytes = bytes;
    this.prototype = prototype;
  }

  /**
   * Parses source text; a precompiled program is a syntax error.
   *
   * @param name the program's name in messages: {@code @name}, {@code =name}, or its source text
   * @throws LuaError with the first syntax error, as the reference implementation words it, or "not
   *     enough memory"
   */
  public static Chunk parse(byte[] source, String name) {
    if (!Heap.fits((long) WORST_RATIO * source.length)) {
      throw LuaError.outOfMemory();
    }
    Lexer lexer = new Lexer(source, name);
    Prototype main = InterpretedCode.prototype(Parser.parse(lexer));
    return new Chunk(main, FIXED_BYTES + 2L * source.length + (long) TOKEN_BYTES * lexer.tokens());
  }

  /** The estimated size in memory, with the source. */
  public long bytes() {
    return bytes;
  }

  /** Returns the program's main function, bound to the globals of the given Lua state. */
  public LuaFunction load(LuaState state) {
    return state.load(prototype);
  }
}
