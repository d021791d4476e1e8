package io.hydrion.cli.backup;

/** Runs a task if the process ends, as at Ctrl-C, before this object is closed. */
public final class ExitHook implements AutoCloseable {
  private final Thread thread;

  public ExitHook(Runnable task) {
    thread = new Thread(task);
    Runtime.getRuntime().addShutdownHook(thread);
  }

  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(thread);
    } catch (IllegalStateException e) {
      // The task is already running.
    }
  }
}
