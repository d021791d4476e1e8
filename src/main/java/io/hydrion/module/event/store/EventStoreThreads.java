package io.hydrion.module.event.store;

import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The executors for work that must not delay appends. All except {@code deliveries} run one task at
 * a time, in order.
 *
 * @param acknowledgements notifies waiting callers while other appends are being written
 * @param syncs runs the syncs that appends do not wait for
 * @param maintenance writes index files and scavenges
 * @param deliveries calls each subscriber on its own thread, because subscribers may block
 */
record EventStoreThreads(
    Executor acknowledgements, Executor syncs, Executor maintenance, Executor deliveries) {
  private static final ThreadLocal<Boolean> IS_MARKED = ThreadLocal.withInitial(() -> false);

  private static final Logger LOG = LoggerFactory.getLogger(EventStoreThreads.class);

  /** A background task that does disk I/O. */
  @FunctionalInterface
  interface DiskTask {
    void run() throws IOException;
  }

  static EventStoreThreads start() {
    return new EventStoreThreads(
        single("event-acknowledger"),
        single("event-syncer"),
        single("event-maintenance"),
        task -> Thread.ofVirtual().name("event-delivery").start(task));
  }

  private static ExecutorService single(String name) {
    return Executors.newSingleThreadExecutor(task -> newThread(name, task));
  }

  /** Creates a thread that runs the callbacks of a store's futures, and that closing waits for. */
  static Thread newThread(String name, Runnable task) {
    Runnable marked =
        () -> {
          IS_MARKED.set(true);
          task.run();
        };
    return Thread.ofPlatform().daemon().name(name).factory().newThread(marked);
  }

  /** Whether the current thread comes from {@link #newThread}. */
  static boolean isCurrent() {
    return IS_MARKED.get();
  }

  /** Runs all tasks on the appender's thread; for tests. */
  static EventStoreThreads none() {
    return new EventStoreThreads(Runnable::run, Runnable::run, Runnable::run, Runnable::run);
  }

  void acknowledge(Runnable task) {
    acknowledgements.execute(task);
  }

  void sync(Runnable task) {
    syncs.execute(task);
  }

  void maintain(DiskTask task) {
    maintenance.execute(
        () -> {
          try {
            task.run();
          } catch (IOException e) {
            LOG.warn("The event store will try again later: {}", e.toString());
          }
        });
  }

  /** Waits for all started tasks, except deliveries. Those go on, to end late subscriptions. */
  void stop() {
    for (Executor executor : new Executor[] {acknowledgements, syncs, maintenance}) {
      if (executor instanceof ExecutorService service) {
        service.close();
      }
    }
  }
}
