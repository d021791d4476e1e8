package io.hydrion.cluster.bus;

import io.hydrion.cluster.topology.Futures;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** One daemon thread that runs tasks in order, and drops them once it is shut down. */
public final class SerialExecutor extends ScheduledThreadPoolExecutor {
  public SerialExecutor(String name) {
    super(1, Thread.ofPlatform().daemon().name(name).factory(), new DiscardPolicy());
    setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  public <T> CompletableFuture<T> call(Callable<T> task) {
    return Futures.call(this, task);
  }
}
