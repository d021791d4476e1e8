package io.hydrion.execution.session;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/** The output of the server's own session, which has no connection. */
public class NoOutput implements ClientOutput {
  @Override
  public void send(byte[] bytes) {}

  @Override
  public void close(boolean gently) {}

  @Override
  public void resume() {}

  @Override
  public long pendingBytes() {
    return 0;
  }

  @Override
  public void execute(Runnable task) {}

  @Override
  public Future<?> ping() {
    return CompletableFuture.completedFuture(null);
  }
}
