package io.hydrion.execution.session;

import io.hydrion.protocol.RespWriter;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A blocked client: its command, the keys it waits for, and its deadline. */
public final class BlockedClient {
  /**
   * A blocked client up to this size in bytes is accounted for only by the periodic check of all
   * clients.
   */
  public static final int UNCOUNTED_MAX = 4096;

  public final Session session;
  public final ClientWait wait;
  public final QueuedCommand command;

  /**
   * The keys that the client waits for, in the order in which they are checked. Empty if it only
   * waits for its timeout.
   */
  public final List<DatabaseKey> keys;

  /** All shards that the command touches. */
  public final long shardSet;

  /** When the wait times out, in ms since the epoch, or {@link Long#MAX_VALUE} for never. */
  public final long deadlineMillis;

  /** Writes the reply after a timeout. */
  public final Consumer<RespWriter> timeoutReply;

  /**
   * Set when the client is served, times out or disconnects. Only the first of these takes effect.
   * Guarded by this object's monitor, which is also held while the command is tried again.
   */
  public boolean isDone;

  /** Whether the timeout has passed, so that the next retry of the command must reply. */
  public volatile boolean hasTimedOut;

  /** Releases what a wait for a signal holds. Null if the client waits for keys or for time. */
  public volatile @Nullable Runnable cancelSignal;

  /** A unique number that orders waiters with the same deadline. */
  public final long order;

  public BlockedClient(
      Session session,
      ClientWait wait,
      QueuedCommand command,
      List<DatabaseKey> keys,
      long shardSet,
      long deadlineMillis,
      Consumer<RespWriter> timeoutReply,
      long order) {
    this.session = session;
    this.wait = wait;
    this.command = command;
    this.keys = keys;
    this.shardSet = shardSet;
    this.deadlineMillis = deadlineMillis;
    this.timeoutReply = timeoutReply;
    this.order = order;
  }

  /** The estimated size in bytes: the command, a copy of each key, and its place in a queue. */
  public long memory() {
    return memory(keys.size(), command.memory());
  }

  public static long memory(int keyCount, long commandBytes) {
    return 2 * commandBytes + (long) SessionMemory.NAME_BYTES * keyCount;
  }
}
