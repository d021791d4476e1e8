package io.hydrion.script;

import io.hydrion.execution.Request;
import io.hydrion.session.Session;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One run of a script or function. Belongs to the thread that runs it; others read what it is
 * called, and whether it has written.
 */
final class ScriptRun {
  /** What is run: for messages a script's SHA-1, or a function's name. */
  final String name;

  final boolean isFunction;

  /** The command that runs it. */
  final Request caller;

  final Session session;

  /** The words of a function's call, for FUNCTION STATS; none of a script's. */
  final byte[][] words;

  final long beganNanos;
  final boolean isReadOnly;

  /** Whether commands that need memory are refused, because there was none left at the start. */
  final boolean lacksMemory;

  /** The slot that the script is bound to, as {@link Session#onlySlot} has it. */
  final int onlySlot;

  /** A write has been called: the run cannot be ended any more without leaving half of its work. */
  volatile boolean hasWritten;

  /** The error that ends the script; null unless it has been killed. */
  private volatile @Nullable String killError;

  /** What runs it, once that has been made. */
  private volatile @Nullable LuaHost host;

  ScriptRun(
      String name,
      boolean isFunction,
      Request caller,
      @Nullable Set<ScriptFlag> flags,
      boolean isReadOnlyCall,
      boolean isMemoryLeft) {
    this.name = name;
    this.isFunction = isFunction;
    this.caller = caller;
    session = caller.session();
    words = new byte[isFunction ? caller.argc() : 0][];
    for (int i = 0; i < words.length; i++) {
      words[i] = caller.copy(i);
    }
    beganNanos = caller.clock().nanos();
    isReadOnly = isReadOnlyCall || (flags != null && flags.contains(ScriptFlag.NO_WRITES));
    onlySlot =
        flags == null || flags.contains(ScriptFlag.ALLOW_CROSS_SLOT_KEYS)
            ? Session.ANY_SLOT
            : firstSlot(caller);
    lacksMemory = !isMemoryLeft && !(flags != null && flags.contains(ScriptFlag.ALLOW_OOM));
  }

  private static int firstSlot(Request caller) {
    int[] slot = {Session.NEXT_SLOT};
    boolean unused = caller.keys((i, keyFlags) -> slot[0] = caller.slot(i));
    return slot[0];
  }

  /** Is told what runs the script, which may have been killed before. */
  void setHost(LuaHost value) {
    host = value;
    String error = killError;
    if (error != null) {
      value.kill(this, error);
    }
  }

  boolean isKilled() {
    return killError != null;
  }

  /** Ends the script as soon as it is between two of its steps. */
  void kill(String error) {
    killError = error;
    LuaHost current = host;
    if (current != null) {
      current.kill(this, error);
    }
  }
}
