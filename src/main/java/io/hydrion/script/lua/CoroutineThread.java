package io.hydrion.script.lua;

import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A thread that runs a part of a program on a stack of its own, while the thread that resumed it
 * waits: one of the two runs at any time. Coroutines are strands, and calls that nest too deeply
 * for their current stack continue in one. Work that must run on the program's first thread is
 * passed back to the waiting thread, strand by strand.
 */
final class CoroutineThread {
  /** Ends an abandoned strand: no program can catch it. */
  private static final class Abandoned extends Error {
    private static final long serialVersionUID = 1;

    Abandoned() {
      super(null, null, false, false);
    }
  }

  /** What one side hands to the other: a value, an error or something to do. */
  private record Message(
      @Nullable Object value, @Nullable Throwable error, @Nullable Supplier<Object> request) {}

  private final LuaState state;
  private final Thread thread;
  private @Nullable Supplier<@Nullable Object> body;
  private @Nullable Thread resumer;
  private boolean isStarted;

  private @Nullable Message message;
  private volatile boolean isStrandsTurn;
  private volatile boolean isAbandoned;

  /** The strand from which this one was resumed, null for the program's first thread. */
  private @Nullable CoroutineThread below;

  private long depth;
  private final int depthLimit;

  CoroutineThread(LuaState state, Thread.Builder thread, int depthLimit) {
    this.state = state;
    this.thread = thread.unstarted(this::run);
    this.depthLimit = depthLimit;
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
      } catch (Throwable e) { // rethrown in the waiting thread
        last = new Message(null, e, null);
      }
      body = null;
      transfer(last);
      awaitTurn();
    }
  }

  /** Whether the body has returned or failed. */
  boolean isDone() {
    return isStarted && body == null;
  }

  /**
   * Begins a body; the strand must be new or done.
   *
   * @param from the initial value of {@link LuaState#depth}
   */
  @Nullable Object start(Supplier<@Nullable Object> task, long from) {
    body = task;
    depth = from;
    return resume(null);
  }

  /**
   * Runs the strand until it yields or its body ends.
   *
   * @param value what its call of {@link #suspend} returns
   * @return what it yields or returns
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
      isStrandsTurn = true;
      if (isStarted) {
        LockSupport.unpark(thread);
      } else {
        isStarted = true;
        thread.start();
      }
      boolean interrupted = false;
      while (isStrandsTurn) {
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
    } catch (Throwable e) { // rethrown in the requesting strand
      return new Message(null, e, null);
    }
  }

  // ---- on the strand's own thread

  /** Suspends the strand until it is resumed. */
  @Nullable Object suspend(@Nullable Object value) {
    return exchange(new Message(value, null, null));
  }

  /** Runs a request on the waiting thread, and waits for the result. */
  @Nullable Object ask(Supplier<@Nullable Object> request) {
    return exchange(new Message(null, null, request));
  }

  private @Nullable Object exchange(Message out) {
    transfer(out);
    awaitTurn();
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
    isStrandsTurn = false;
    LockSupport.unpark(waiting);
  }

  private void awaitTurn() {
    while (!isStrandsTurn && !isAbandoned) {
      LockSupport.park(this);
    }
  }

  boolean isAbandoned() {
    return isAbandoned;
  }

  /** Ends a strand that nobody will resume. */
  void abandon() {
    isAbandoned = true;
    LockSupport.unpark(thread);
  }

  @SuppressWarnings("unchecked")
  private static <T extends Throwable> RuntimeException sneakyThrow(Throwable e) throws T {
    throw (T) e;
  }
}
