package io.hydrion.server;

import io.hydrion.execution.Worker;
import io.hydrion.util.NonBlockingThreads;
import io.netty.channel.EventLoop;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The worker of each event loop, created when the loop gets its first client. Thread-safe. */
public final class LoopWorkers {
  /** How long one client's commands may run before the event loop serves its other clients. */
  private static final long TIME_SLICE_NANOS = 2_000_000;

  private final Backend backend;
  private final Map<EventLoop, Worker> workers = new ConcurrentHashMap<>();

  public LoopWorkers(Backend backend) {
    this.backend = backend;
  }

  /** The worker of a loop; only the loop itself may use it. */
  public Worker of(EventLoop loop) {
    return workers.computeIfAbsent(
        loop,
        any -> {
          loop.execute(NonBlockingThreads::markCurrent);
          Worker worker = backend.newWorker();
          worker.setTimeSliceNanos(TIME_SLICE_NANOS);
          loop.execute(() -> backend.context().telemetry().watchCurrentThread(worker.watch()));
          return worker;
        });
  }

  /** Retires all workers, once their loops have ended. */
  public void retire() {
    workers.values().forEach(Worker::retire);
    workers.clear();
  }
}
