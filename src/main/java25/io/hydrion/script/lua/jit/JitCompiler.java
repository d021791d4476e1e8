package io.hydrion.script.lua.jit;

import io.hydrion.script.lua.Code;
import io.hydrion.script.lua.Prototype;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Compiles hot Lua functions to JVM bytecode on a background thread. The generated classes are
 * hidden classes, so they are unloaded along with their function.
 */
public final class JitCompiler {
  /**
   * The maximum number of functions queued for compilation. Further requests are dropped, and
   * repeated when those functions are called again.
   */
  private static final int QUEUE_MAX = 256;

  /** The maximum number of compiled functions that may be live at the same time. */
  private static final int CLASSES_MAX = 4096;

  private static final ThreadPoolExecutor EXECUTOR =
      new ThreadPoolExecutor(
          1,
          1,
          100,
          TimeUnit.MILLISECONDS,
          new ArrayBlockingQueue<>(QUEUE_MAX),
          Thread.ofPlatform().daemon().name("lua-compiler").factory(),
          new ThreadPoolExecutor.DiscardPolicy());

  static {
    EXECUTOR.allowCoreThreadTimeOut(true);
  }

  /** Weak references to the compiled functions, for counting how many are still live. */
  private static final List<WeakReference<Code>> COMPILED = new ArrayList<>();

  private JitCompiler() {}

  /** Asks for a function to be compiled soon, without waiting for it. */
  public static void request(Prototype prototype) {
    EXECUTOR.execute(() -> compile(prototype));
  }

  /**
   * Compiles a function at once.
   *
   * @return whether it was compiled: some are left to the interpreter
   */
  public static synchronized boolean compile(Prototype prototype) {
    if (prototype.code.isCompiled()) {
      return true;
    }
    if (COMPILED.size() >= CLASSES_MAX) {
      COMPILED.removeIf(reference -> reference.get() == null);
      if (COMPILED.size() >= CLASSES_MAX) {
        return false;
      }
    }
    Code code = ClassWriter.compile(prototype.function);
    if (code == null) {
      return false;
    }
    COMPILED.add(new WeakReference<>(code));
    prototype.code = code;
    return true;
  }
}
