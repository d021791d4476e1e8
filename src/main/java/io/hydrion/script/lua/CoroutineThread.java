package io.hydrion.script.lua;

import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A thread (or "strand") that runs part of a Lua program on its own stack while the resuming thread
 * waits, so only one of them runs at a time. It is used for coroutines, and for calls that nest too
 * deeply for the current stack. Work that must run on the program's original thread is passed back
 * through the chain of waiting threads.
 */
final class CoroutineThread {
  /** Thrown to terminate an abandoned coroutine thread. Lua code cannot catch it. */
  private static final class Abandoned extends Error {
    private static final long serialVersionUID = 1;

    Abandoned() {
      super(null, null, false, false);
    }
  }

  /** A message between a coroutine thread and its resumer: a value, an error, or a task to run. */
  private record Message(
      @Nullable Object value, @Nullable Throwable error, @Nullable Supplier<Object> request) {}

  private final LuaState state;
  private final Thread thread;
  private @Nullable Supplier<@Nullable Object> body;
  private @Nullable Thread resumer;
  private boolean isStarted;

  private @Nullable Message message;
  private volatile boolean hasControl;
  private volatile boolean isAbandoned;

  /** The coroutine thread that resumed this one, or null if the program's original thread did. */
  private @Nullable CoroutineThread below;

  private long depth;

  /** The number of JVM frames that have been charged to the program, and may be used. */
  int depthLimit;

  /** The number of JVM frames that fit on this thread's stack. */
  final int depthMax;

  CoroutineThread(LuaState state, Thread.Builder thread, int depthLimit, int depthMax) {
    this.state = state;
    this.thread = thread.unstarted(this::run);
    this.depthLimit = depthLimit;
    this.depthMax = depthMax;
  }

  private void run() {
    while (!isAbandoned) {
      Message last;
      try {
        Supplier<@Nullable Object> task = body;
        assert task != null;
        last = new Message(task.get(), null, null);
      } catch (Abandoned e) {
        return;
      } catch (Throwable e) { // the exception is rethrown in the resuming thread
        last = new Message(null, e, null);
      }
      body = null;
      transfer(last);
      awaitResume();
    }
  }

  /** Returns whether this thread's task has returned or failed. */
  boolean isDone() {
    return isStarted && body == null;
  }

  /**
   * Starts a task on this coroutine thread, which must be new or have finished its previous task.
   *
   * @param from the initial value of {@link LuaState#depth}
   */
  @Nullable Object start(Supplier<@Nullable Object> task, long from) {
    body = task;
    depth = from;
    return resume(null);
  }

  /**
   * Runs this coroutine thread until it yields or its task ends.
   *
   * @param value the value that its pending {@link #suspend} call returns
   * @return the value yielded or returned
   */
  @Nullable Object resume(@Nullable Object value) {
    below = state.strand;
    long outerDepth = state.depth;
    int outerLimit = state.depthLimit;
    resumer = Thread.currentThread();
    Message next = new Message(value, null, null);
    while (true) {
      state.strand = this;
      state.depth = depth;
      state.depthLimit = depthLimit;
      message = next;
      hasControl = true;
      if (isStarted) {
        LockSupport.unpark(thread);
      } else {
        isStarted = true;
        thread.start();
      }
      boolean interrupted = false;
      while (hasControl) {
        LockSupport.park(this);
        interrupted |= Thread.interrupted();
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
      depth = state.depth;
      state.strand = below;
      state.depth = outerDepth;
      state.depthLimit = outerLimit;
      Message answer = message;
      assert answer != null;
      if (answer.request == null) {
        if (answer.error != null) {
          throw sneakyThrow(answer.error);
        }
        return answer.value;
      }
      next = answer(answer.request);
    }
  }

  private static Message answer(Supplier<Object> request) {
    try {
      return new Message(request.get(), null, null);
    } catch (Abandoned e) {
      // The asking thread has been abandoned too, and the state may belong to the next program.
      throw e;
    } catch (Throwable e) {
      // The exception is rethrown in the coroutine thread that made the request.
      return new Message(null, e, null);
    }
  }

  // ---- methods called on the coroutine's own thread

  /** Suspends this coroutine thread until it is resumed. */
  @Nullable Object suspend(@Nullable Object value) {
    return exchange(new Message(value, null, null));
  }

  /** Runs a task on the thread that resumed this coroutine, and waits for the result. */
  @Nullable Object ask(Supplier<@Nullable Object> request) {
    return exchange(new Message(null, null, request));
  }

  private @Nullable Object exchange(Message out) {
    transfer(out);
    awaitResume();
    if (isAbandoned) {
      throw new Abandoned();
    }
    Message in = message;
    assert in != null;
    if (in.error != null) {
      throw sneakyThrow(in.error);
    }
    return in.value;
  }

  private void transfer(Message out) {
    message = out;
    Thread waiting = resumer;
    hasControl = false;
    LockSupport.unpark(waiting);
  }

  private void awaitResume() {
    while (!hasControl && !isAbandoned) {
      LockSupport.park(this);
    }
  }

  boolean isAbandoned() {
    return isAbandoned;
  }

  /** Terminates a coroutine thread that will never be resumed. */
  void abandon() {
    isAbandoned = true;
    LockSupport.unpark(thread);
  }

  @SuppressWarnings("unchecked")
  private static <T extends Throwable> RuntimeException sneakyThrow(Throwable e) throws T {
    throw (T) e;
  }
}
