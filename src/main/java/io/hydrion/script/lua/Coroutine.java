package io.hydrion.script.lua;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** A coroutine. It runs in a {@link CoroutineThread} from its first resumption on. */
public final class Coroutine {
  public enum Status {
    SUSPENDED,
    RUNNING,
    NORMAL,
    DEAD
  }

  private final LuaState state;
  private final LuaFunction function;
  private @Nullable CoroutineThread strand;
  private @Nullable Coroutine resumer;
  private Status status = Status.SUSPENDED;

  /**
   * The nesting depth of calls from Java into Lua when the coroutine was resumed. The coroutine
   * cannot yield at a greater depth, just as C Lua cannot yield across a C call.
   */
  private int nested;

  public Coroutine(LuaState state, LuaFunction function) {
    this.state = state;
    this.function = function;
  }

  /** A coroutine dies when the program that has started it ends. */
  public Status status() {
    return strand != null && strand.isAbandoned() ? Status.DEAD : status;
  }

  /**
   * Runs the coroutine until it yields, returns or fails.
   *
   * @return the yielded or returned values, encoded as in {@link LuaFunction}
   * @throws LuaError if the coroutine fails or cannot be resumed
   */
  public @Nullable Object resume(@Nullable Object[] args) {
    if (status() != Status.SUSPENDED) {
      String now = Bytes.lower(status().name());
      throw LuaError.of(LuaString.of("cannot resume " + now + " coroutine"), 0);
    }
    if (state.nested >= LuaState.NESTED_MAX) {
      throw LuaError.of(LuaString.of("C stack overflow"), 0);
    }
    resumer = state.running;
    if (resumer != null) {
      resumer.status = Status.NORMAL;
    }
    state.running = this;
    status = Status.RUNNING;
    int outerNested = state.nested;
    nested = ++state.nested;
    boolean isSuspended = false;
    try {
      Object outcome;
      if (strand == null) {
        strand = state.newStrand();
        outcome = strand.start(() -> function.call(state, args), 0);
      } else {
        outcome = strand.resume(args);
      }
      isSuspended = !strand.isDone();
      return outcome;
    } catch (LuaError e) {
      e.settle();
      throw e;
    } finally {
      status = isSuspended ? Status.SUSPENDED : Status.DEAD;
      if (!isSuspended && strand != null) {
        state.endStrand(strand);
      }
      state.nested = outerNested;
      state.running = resumer;
      if (resumer != null) {
        resumer.status = Status.RUNNING;
      }
    }
  }

  /** Suspends the running coroutine of a state; returns what it is resumed with. */
  public static @Nullable Object suspendRunning(LuaState state, @Nullable Object[] values) {
    Coroutine running = state.running;
    if (running == null || state.nested > running.nested) {
      String message = "attempt to yield across metamethod/C-call boundary";
      throw LuaError.of(LuaString.of(message), 0);
    }
    return running.suspend(values);
  }

  private @Nullable Object suspend(@Nullable Object[] values) {
    CoroutineThread current = state.strand;
    assert current != null;
    return current == strand ? current.suspend(values) : current.ask(() -> suspend(values));
  }
}
