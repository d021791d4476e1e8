package io.hydrion.script;

import io.hydrion.execution.Request;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One run of a script or function. Belongs to the thread that runs it; other threads read its name
 * and whether it has performed a write.
 */
final class ScriptRun {
  /** A bounded script is watched like any other once it has run for this long. */
  private static final long UNWATCHED_NANOS_MAX = 1_000_000;

  /** The name used in messages: a script's SHA-1 or a function's name. */
  final String name;

  final boolean isFunction;

  /** The EVAL or FCALL request that runs the script. */
  final Request caller;

  final Session session;

  /** The arguments of a function call, for FUNCTION STATS; empty for a script. */
  final byte[][] words;

  final long beganNanos;
  final boolean isReadOnly;

  /**
   * Whether the server was out of memory when the script started, so that its DENYOOM commands are
   * refused.
   */
  final boolean lacksMemory;

  /** The database whose limits were last checked before a write by this script. */
  int admittedDatabase;

  /**
   * The slot that the script is bound to, as in {@link
   * io.hydrion.execution.session.ClusterState#onlySlot}.
   */
  final int onlySlot;

  /** Whether a write command has been called; killing the run would then leave it half done. */
  volatile boolean hasWritten;

  /** The error that ends the script; null unless it has been killed. */
  private volatile @Nullable String killError;

  /** The host that runs the script, once it has been created. */
  private volatile @Nullable LuaHost host;

  private final RunningScripts running;
  private boolean isWatched;

  ScriptRun(
      RunningScripts running,
      String name,
      boolean isFunction,
      Request caller,
      @Nullable Set<ScriptFlag> flags,
      boolean isReadOnlyCall,
      boolean isMemoryLeft) {
    this.running = running;
    this.name = name;
    this.isFunction = isFunction;
    this.caller = caller;
    session = caller.session();
    admittedDatabase = session.database();
    words = new byte[isFunction ? caller.argc() : 0][];
    for (int i = 0; i < words.length; i++) {
      words[i] = caller.copy(i);
    }
    beganNanos = caller.clock().nanos();
    isReadOnly = isReadOnlyCall || (flags != null && flags.contains(ScriptFlag.NO_WRITES));
    onlySlot =
        flags == null || flags.contains(ScriptFlag.ALLOW_CROSS_SLOT_KEYS)
            ? ClusterState.ANY_SLOT
            : firstSlot(caller);
    lacksMemory = !isMemoryLeft && !(flags != null && flags.contains(ScriptFlag.ALLOW_OOM));
  }

  private static int firstSlot(Request caller) {
    int[] slot = {ClusterState.NEXT_SLOT};
    caller.keys((i, keyFlags) -> slot[0] = caller.slot(i));
    return slot[0];
  }

  /**
   * Runs the script's program, during which it can be killed and can make the server BUSY. Most
   * bounded scripts end before that matters, so they are watched only if they turn out to be slow.
   */
  void run(boolean isBounded, Runnable program) {
    if (!isBounded) {
      watch();
    }
    try {
      program.run();
    } finally {
      if (isWatched) {
        running.end(this);
      }
    }
  }

  /** Called between the script's commands, with a recent reading of the nanosecond clock. */
  void watchIfSlow(long nowNanos) {
    if (!isWatched && nowNanos - beganNanos > UNWATCHED_NANOS_MAX) {
      watch();
    }
  }

  private void watch() {
    isWatched = true;
    running.begin(this);
  }

  /** Sets the host that runs the script. The script may already have been killed. */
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

  /** Kills the script after its current step, with an error reply that includes its code. */
  void kill(String error) {
    killError = error;
    LuaHost current = host;
    if (current != null) {
      current.kill(this, error);
    }
  }
}
