package io.hydrion.simulation;

import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The simulated clock, event queue and random source of one simulation run. A single thread runs
 * all events in order.
 */
final class Timeline {
  static final long MILLI = 1_000_000;

  /** A cancellable task that is scheduled at a simulated time. */
  static final class Event implements Comparable<Event> {
    private final long nanos;
    private final long number;
    private @Nullable Runnable task;

    private Event(long nanos, long number, Runnable task) {
      this.nanos = nanos;
      this.number = number;
      this.task = task;
    }

    void cancel() {
      task = null;
    }

    @Override
    public int compareTo(Event other) {
      return nanos != other.nanos
          ? Long.compare(nanos, other.nanos)
          : Long.compare(number, other.number);
    }
  }

  final Random random;
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final Thread carrier = Thread.currentThread();
  private final CompletableFuture<@Nullable Throwable> outcome = new CompletableFuture<>();
  private long nanos;
  private long count;

  Timeline(long seed) {
    // Mix the seed, since nearby seeds would start alike.
    random = new Random(seed * 0x9E3779B97F4A7C15L);
  }

  long nanos() {
    return nanos;
  }

  /**
   * Returns the number of events so far. It serves as a fingerprint, since two different runs
   * rarely have the same count.
   */
  long count() {
    return count;
  }

  Event after(long delayNanos, Runnable task) {
    Event event = new Event(nanos + Math.clamp(delayNanos, 0, Long.MAX_VALUE / 2), count++, task);
    if (Thread.currentThread().equals(carrier) || Thread.currentThread().isVirtual()) {
      events.add(event);
    } else {
      end(
          new AssertionError(
              "SimulatedJdk lacks a stand-in: " + Thread.currentThread() + " takes part"));
    }
    return event;
  }

  /**
   * Ends the simulation run with the given failure, or with null on success. Only the first call
   * has an effect.
   */
  void end(@Nullable Throwable failure) {
    outcome.complete(failure);
  }

  /** Runs events until {@link #end} is called, and returns the failure passed to it, if any. */
  @Nullable Throwable run(long nanosMax) {
    while (!outcome.isDone()) {
      Event next = events.poll();
      if (next == null || next.nanos > nanosMax) {
        return new AssertionError("The run does not end");
      } else if (next.task != null) {
        nanos = next.nanos;
        next.task.run();
      }
    }
    return outcome.join();
  }
}
