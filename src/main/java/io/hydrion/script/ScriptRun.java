package io.hydrion.script;

import io.hydrion.execution.Request;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.Errors;
import java.util.BitSet;
import java.util.Set;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * One run of a script or function. Belongs to the thread that runs it; other threads read its name
 * and whether it has performed a write.
 */
final class ScriptRun {

  /** The name used in messages: a script's SHA-1 or a function's name. */
  final String name;

  final boolean isFunction;

  /** The EVAL or FCALL request that runs the script. */
  final Request caller;

  final Session session;

  /** The arguments of a function call, for FUNCTION STATS; empty for a script. */
  final byte[][] words;

  final long beganNanos;

  /**
   * How often the watchdog has seen this run. It orders runs while the server's clock stands still.
   */
  volatile int checks;

  final boolean isReadOnly;

  /** Whether the memory limits let the script add data to a database. */
  private final IntPredicate admitsWrites;

  private final BitSet writtenDatabases = new BitSet();

  /**
   * The slot that the script is bound to, as in {@link
   * io.hydrion.execution.session.ClusterState#onlySlot}.
   */
  final int onlySlot;

  /** Whether a write command has been called; killing the run would then leave it half done. */
  private volatile boolean hasWritten;

  /** Whether the run may be given up and repeated on another thread, since nobody could tell. */
  private boolean isRepeatable;

  /** Whether the run has been given up, to be repeated on another thread. */
  private boolean isAbandoned;

  /** The error that ends the script; null unless it has been killed. */
  private volatile @Nullable String killError;

  /** The host that runs the script. */
  final LuaHost host;

  ScriptRun(
      LuaHost host,
      String name,
      boolean isFunction,
      Request caller,
      @Nullable Set<ScriptFlag> flags,
      boolean isReadOnlyCall,
      IntPredicate admitsWrites) {
    this.host = host;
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
            ? ClusterState.ANY_SLOT
            : firstSlot(caller);
    this.admitsWrites =
        flags != null && flags.contains(ScriptFlag.ALLOW_OOM) ? database -> true : admitsWrites;
  }

  private static int firstSlot(Request caller) {
    int[] slot = {ClusterState.NEXT_SLOT};
    caller.keys((i, keyFlags) -> slot[0] = caller.slot(i));
    return slot[0];
  }

  /** Whether a database is full, unless the script has written to it already. */
  boolean lacksMemoryIn(int database) {
    return !writtenDatabases.get(database) && !caller.isReplaying() && !admitsWrites.test(database);
  }

  void recordWriteTo(int database) {
    writtenDatabases.set(database);
  }

  boolean hasWritten() {
    return hasWritten;
  }

  /**
   * Records that the script is about to call a command with effects. This and {@link #tryKill}
   * exclude each other.
   *
   * @return false if the script has been killed, and must not call the command
   */
  boolean beginEffect(boolean isWrite) {
    if (hasWritten) {
      return true;
    }
    synchronized (this) {
      if (killError != null) {
        return false;
      }
      isRepeatable = false;
      hasWritten = isWrite;
      return true;
    }
  }

  /** The error that ends the script, or null unless it has been killed. */
  @Nullable String killError() {
    return killError;
  }

  /** Kills the script unless it has written, and returns whether it has been killed. */
  synchronized boolean tryKill(String error) {
    if (!hasWritten) {
      kill(error);
    }
    return !hasWritten;
  }

  /** Kills the script after its current step, with an error reply that includes its code. */
  synchronized void kill(String error) {
    isRepeatable = false;
    isAbandoned = false;
    killError = error;
    host.interrupt();
  }

  /** Allows {@link #tryAbandon} until the script's first effect. Call this before it runs. */
  void setRepeatable() {
    isRepeatable = true;
  }

  /** Ends the run so that it can be repeated on another thread, and returns whether it could. */
  synchronized boolean tryAbandon() {
    if (isRepeatable) {
      kill(Errors.INTERRUPTED);
      isAbandoned = true;
    }
    return isAbandoned;
  }

  synchronized boolean isAbandoned() {
    return isAbandoned;
  }
}
