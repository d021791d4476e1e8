package io.hydrion.script.lua.jit;

import io.hydrion.script.lua.Prototype;

/**
 * Compiles hot functions to JVM bytecode. This requires Java 25, for which there is a separate
 * version of this class; on older versions the interpreter runs everything.
 */
public final class JitCompiler {
  private JitCompiler() {}

  /** Asks for a function to be compiled soon, without waiting for it. */
  public static void request(Prototype prototype) {}

  /**
   * Compiles a function at once.
   *
   * @return whether it was compiled: some are left to the interpreter
   */
  public static boolean compile(Prototype prototype) {
    return false;
  }
}
