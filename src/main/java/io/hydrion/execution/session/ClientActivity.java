package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.protocol.spec.CommandSpec;
import org.jspecify.annotations.Nullable;

/**
 * A client's age, last command and traffic, for CLIENT LIST. The client's own thread adds to the
 * public fields, once for each read or write; other threads use the methods, and may see slightly
 * old values.
 */
public final class ClientActivity {
  public long inputBytes;
  public long outputBytes;
  public long commands;

  @GuardedBy("this")
  private long outputBytesOfOtherThreads;

  @GuardedBy("this")
  private long commandsOfOtherThreads;

  private final long createdMillis;
  private long lastActiveMillis;
  private @Nullable CommandSpec lastCommand;

  ClientActivity(long nowMillis) {
    createdMillis = nowMillis;
    lastActiveMillis = nowMillis;
  }

  public long createdMillis() {
    return createdMillis;
  }

  public long lastActiveMillis() {
    return lastActiveMillis;
  }

  public @Nullable CommandSpec lastCommand() {
    return lastCommand;
  }

  public void setActive(long nowMillis) {
    lastActiveMillis = nowMillis;
  }

  public void setLastCommand(@Nullable CommandSpec value) {
    lastCommand = value;
  }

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
