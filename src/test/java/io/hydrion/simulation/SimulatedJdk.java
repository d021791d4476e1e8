package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedProcess.current;
import static io.hydrion.simulation.Timeline.MILLI;

import io.hydrion.cluster.agent.UncleanShutdownMarker;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.store.ShardLock;
import io.hydrion.util.AdaptiveLock;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Delayed;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import reactor.core.publisher.Mono;

/**
 * Replaces the JDK's threads, time and randomness with those of the current {@link
 * SimulatedProcess}.
 */
public final class SimulatedJdk {
  private SimulatedJdk() {}

  @Replaces(UncleanShutdownMarker.class)
  public static String bootId() {
    return Integer.toString(current().host.boots);
  }

  // ---- threads

  @Replaces(Thread.class)
  public static Thread construct(Runnable task, String name) {
    return current().newThread(task);
  }

  @Replaces(Thread.Builder.OfPlatform.class)
  public static Thread start(Thread.Builder.OfPlatform builder, Runnable task) {
    return Thread.startVirtualThread(task);
  }

  @Replaces(Thread.Builder.OfPlatform.class)
  public static ThreadFactory factory(Thread.Builder.OfPlatform builder) {
    return current()::newThread;
  }

  /**
   * Ignores the given thread factory, because Reactor's factories create their own Thread subclass,
   * which cannot be simulated.
   */
  @Replaces(Executors.class)
  public static ScheduledExecutorService newScheduledThreadPool(int size, ThreadFactory threads) {
    return new ScheduledThreadPoolExecutor(size, current()::newThread);
  }

  /** The JDK's own executor has a cleaner, which would keep a killed server in memory for good. */
  @Replaces(Executors.class)
  public static ExecutorService newSingleThreadExecutor(ThreadFactory threads) {
    return Executors.newFixedThreadPool(1, threads);
  }

  /** Does nothing, so idle pool threads never time out in the simulation. */
  @Replaces(ThreadPoolExecutor.class)
  public static void allowCoreThreadTimeOut(ThreadPoolExecutor executor, boolean value) {}

  // ---- time

  @Replaces(System.class)
  public static long nanoTime() {
    return current().nanos();
  }

  @Replaces(System.class)
  public static long currentTimeMillis() {
    return current().millis();
  }

  @Replaces(LockSupport.class)
  public static void parkNanos(long nanos) {
    current().park(nanos);
  }

  @Replaces(LockSupport.class)
  public static void parkNanos(Object blocker, long nanos) {
    current().park(nanos);
  }

  private static boolean await(BooleanSupplier condition, long periodNanos, long nanosMax)
      throws InterruptedException {
    Thread thread = Thread.currentThread();
    current()
        .await(() -> thread.isInterrupted() || condition.getAsBoolean(), periodNanos, nanosMax);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return condition.getAsBoolean();
  }

  @Replaces(Thread.class)
  public static void sleep(long millis) throws InterruptedException {
    await(() -> false, Long.MAX_VALUE, millis * MILLI);
  }

  @Replaces(Thread.class)
  public static void join(Thread thread, long millis) throws InterruptedException {
    await(() -> !thread.isAlive(), MILLI, millis * MILLI);
  }

  @Replaces(Thread.class)
  public static boolean join(Thread thread, Duration time) throws InterruptedException {
    return await(() -> !thread.isAlive(), MILLI, time.toNanos());
  }

  @Replaces(ShardLock.class)
  public static boolean tryAcquireNanos(ShardLock lock, int count, long nanos) {
    return current().await(lock::tryLock, MILLI, nanos);
  }

  @Replaces({ReentrantLock.class, AdaptiveLock.class})
  public static boolean tryLock(ReentrantLock lock, long time, TimeUnit unit) {
    return current().await(lock::tryLock, MILLI, unit.toNanos(time));
  }

  @Replaces({ExecutorService.class, ThreadPoolExecutor.class, SerialExecutor.class})
  public static boolean awaitTermination(ExecutorService executor, long time, TimeUnit unit)
      throws InterruptedException {
    return await(executor::isTerminated, MILLI, unit.toNanos(time));
  }

  @Replaces(Mono.class)
  public static <T> T block(Mono<T> result, Duration time) throws InterruptedException {
    CompletableFuture<T> future = result.toFuture();
    if (!await(future::isDone, MILLI, time.toNanos())) {
      throw new IllegalStateException("Timeout on blocking read");
    }
    return future.join();
  }

  @Replaces(CompletableFuture.class)
  public static <T> T get(CompletableFuture<T> future, long time, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    Thread thread = Thread.currentThread();
    var _ = future.whenComplete((value, failure) -> LockSupport.unpark(thread));
    if (!await(future::isDone, Long.MAX_VALUE, unit.toNanos(time))) {
      throw new TimeoutException();
    }
    return future.get();
  }

  @Replaces(CompletableFuture.class)
  public static <T> CompletableFuture<T> orTimeout(
      CompletableFuture<T> future, long time, TimeUnit unit) {
    return unlessDone(
        future, unit.toNanos(time), () -> future.completeExceptionally(new TimeoutException()));
  }

  @Replaces(CompletableFuture.class)
  public static <T> CompletableFuture<T> completeOnTimeout(
      CompletableFuture<T> future, T value, long time, TimeUnit unit) {
    return unlessDone(future, unit.toNanos(time), () -> future.complete(value));
  }

  private static <T> CompletableFuture<T> unlessDone(
      CompletableFuture<T> future, long nanos, Runnable task) {
    Runnable cancel = current().schedule(nanos, current()::spawn, task);
    var _ = future.whenComplete((value, failure) -> cancel.run());
    return future;
  }

  @Replaces(CompletableFuture.class)
  public static Executor delayedExecutor(long time, TimeUnit unit, Executor executor) {
    return task -> current().schedule(unit.toNanos(time), executor, task);
  }

  @Replaces({
    ScheduledExecutorService.class,
    ScheduledThreadPoolExecutor.class,
    SerialExecutor.class
  })
  public static ScheduledFuture<?> schedule(
      ScheduledExecutorService executor, Runnable task, long delay, TimeUnit unit) {
    return schedule(executor, Executors.callable(task), delay, unit);
  }

  @Replaces(ScheduledExecutorService.class)
  public static <T> ScheduledFuture<T> schedule(
      ScheduledExecutorService executor, Callable<T> task, long delay, TimeUnit unit) {
    return new Timer<>(executor, task, unit.toNanos(delay), 0);
  }

  @Replaces({
    ScheduledExecutorService.class,
    ScheduledThreadPoolExecutor.class,
    SerialExecutor.class
  })
  public static ScheduledFuture<?> scheduleWithFixedDelay(
      ScheduledExecutorService executor, Runnable task, long first, long delay, TimeUnit unit) {
    return new Timer<>(
        executor, Executors.callable(task), unit.toNanos(first), unit.toNanos(delay));
  }

  @Replaces(ScheduledExecutorService.class)
  public static ScheduledFuture<?> scheduleAtFixedRate(
      ScheduledExecutorService executor, Runnable task, long first, long period, TimeUnit unit) {
    return scheduleWithFixedDelay(executor, task, first, period, unit);
  }

  private static final class Timer<T> extends FutureTask<T> implements ScheduledFuture<T> {
    private final Executor executor;
    private final long periodNanos;
    private long dueNanos;

    Timer(Executor executor, Callable<T> task, long delayNanos, long periodNanos) {
      super(task);
      this.executor = executor;
      this.periodNanos = periodNanos;
      plan(delayNanos);
    }

    private void plan(long delayNanos) {
      dueNanos = nanoTime() + delayNanos;
      current().schedule(delayNanos, Runnable::run, this::submit);
    }

    private void submit() {
      try {
        executor.execute(this);
      } catch (RejectedExecutionException isShutDown) {
        cancel(false);
      }
    }

    @Override
    public void run() {
      if (periodNanos == 0) {
        super.run();
      } else if (runAndReset()) {
        plan(periodNanos);
      }
    }

    @Override
    public long getDelay(TimeUnit unit) {
      return unit.convert(dueNanos - nanoTime(), TimeUnit.NANOSECONDS);
    }

    @Override
    public int compareTo(Delayed other) {
      return Long.compare(getDelay(TimeUnit.NANOSECONDS), other.getDelay(TimeUnit.NANOSECONDS));
    }
  }

  // ---- randomness

  @Replaces(ThreadLocalRandom.class)
  public static int nextInt(ThreadLocalRandom ignored, int bound) {
    return current().random().nextInt(bound);
  }

  @Replaces(UUID.class)
  public static UUID randomUUID() {
    return new UUID(current().random().nextLong(), current().random().nextLong());
  }

  @Replaces(Collections.class)
  public static void shuffle(List<?> list) {
    Collections.shuffle(list, current().random());
  }

  /**
   * Preserves insertion order, because the JDK's immutable sets and maps iterate in a different
   * order in each JVM.
   */
  @Replaces(Set.class)
  public static <E> Set<E> copyOf(Collection<E> elements) {
    return Collections.unmodifiableSet(new LinkedHashSet<>(elements));
  }

  @Replaces(Map.class)
  public static <K, V> Map<K, V> copyOf(Map<K, V> entries) {
    return Collections.unmodifiableMap(new LinkedHashMap<>(entries));
  }
}
