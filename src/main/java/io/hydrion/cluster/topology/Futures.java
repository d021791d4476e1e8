package io.hydrion.cluster.topology;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/** Creates the futures with which nodes answer each other. */
public final class Futures {
  private Futures() {}

  /** Runs a task on an executor. The future fails with whatever the task throws. */
  public static <T> CompletableFuture<T> call(Executor executor, Callable<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    executor.execute(
        () -> {
          try {
            result.complete(task.call());
          } catch (Exception | Error e) {
            result.completeExceptionally(e);
          }
        });
    return result;
  }

  /** Completes when all futures have, and fails if any of them has. */
  public static CompletableFuture<Void> all(Stream<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new));
  }
}
