package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.protocol.spec.CommandSpec;
import org.jspecify.annotations.Nullable;

/**
 * A client's age, last command and traffic, for CLIENT LIST and the counts by user. The client's
 * own thread adds to the public fields, once for each read or write; other threads use the methods,
 * and may see slightly old values.
 */
public final class ClientActivity {
  public long inputBytes;
  public long outputBytes;
  public long commands;
  public long nanos;
  public long errors;

  @GuardedBy("this")
  private long outputBytesOfOtherThreads;

  @GuardedBy("this")
  private Usage ofOtherThreads = Usage.NONE;

  /** The usage that {@link #takeUsage} has returned so far. */
  @GuardedBy("this")
  private Usage taken = Usage.NONE;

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

  public synchronized void add(Usage usage) {
    ofOtherThreads = ofOtherThreads.plus(usage);
  }

  /**
   * Returns what the client has used since the last call.
   *
   * @param pending the usage of its running batch, which will be added to this object later
   */
  public synchronized Usage takeUsage(Usage pending) {
    Usage own = new Usage(commands, nanos, inputBytes, allOutputBytes(), errors);
    Usage more = own.plus(ofOtherThreads).plus(pending).beyond(taken);
    taken = taken.plus(more);
    return more;
  }

  public synchronized long allOutputBytes() {
    return outputBytes + outputBytesOfOtherThreads;
  }

  public synchronized long allCommands() {
    return commands + ofOtherThreads.commands();
  }
}
