package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;

/**
 * A client's traffic since it connected, for CLIENT LIST. The client's own thread adds to the
 * public fields, once for each read or write; other threads use the methods, and may see slightly
 * old values.
 */
public final class ClientTotals {
  public long inputBytes;
  public long outputBytes;
  public long commands;

  @GuardedBy("this")
  private long outputBytesOfOtherThreads;

  @GuardedBy("this")
  private long commandsOfOtherThreads;

  public synchronized void addOutputBytes(long bytes) {
    outputBytesOfOtherThreads += bytes;
  }

  public synchronized void addCommands(long count) {
    commandsOfOtherThreads += count;
  }

  public synchronized long allOutputBytes() {
    return outputBytes + outputBytesOfOtherThreads;
  }

  public synchronized long allCommands() {
    return commands + commandsOfOtherThreads;
  }
}
