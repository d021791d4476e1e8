package io.hydrion.cluster.node;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** One daemon thread that runs tasks in order, and drops them once it is shut down. */
final class Loop extends ScheduledThreadPoolExecutor {
  Loop(String name) {
    super(1, Thread.ofPlatform().daemon().name(name).factory(), new DiscardPolicy());
    setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  <T> CompletableFuture<T> call(Callable<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    execute(
        () -> {
          try {
            result.complete(task.call());
          } catch (Exception e) {
            result.completeExceptionally(e);
          }
        });
    return result;
  }
}
