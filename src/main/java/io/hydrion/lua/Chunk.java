package io.hydrion.lua;

import io.hydrion.util.Heap;

/** A parsed program, ready to run. It is immutable for its users; states may share it. */
public final class Chunk {
  /** The memory overhead of a program, excluding its code, in bytes. */
  private static final int FIXED_BYTES = 300;

  /** How many bytes of memory a byte of source takes: usually, and in the densest programs. */
  private static final int USUAL_RATIO = 14;

  private static final int WORST_RATIO = 100;

  final Prototype prototype;

  /** The syntax tree of the main function. */
  public Syntax.Function syntax() {
    return prototype.function;
  }

  private Chunk(Prototype prototype) {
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
    if (!Heap.hasRoomFor((long) WORST_RATIO * source.length)) {
      throw LuaError.outOfMemory();
    }
    return new Chunk(new Prototype(Parser.parse(source, name)));
  }

  /** How many bytes of memory a typical program with this source takes. */
  public static long bytesFor(byte[] source) {
    return FIXED_BYTES + (long) USUAL_RATIO * source.length;
  }
}
