package io.hydrion.execution.session;

import io.hydrion.protocol.RespWriter;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** A blocked client: its command, the keys it waits for, and its deadline. */
public final class BlockedClient {
  /** Up to this size, its memory is counted only by the periodic check of all clients. */
  public static final int UNCOUNTED_MAX = 4096;

  public final Session session;
  public final QueuedCommand command;

  /** The keys it waits for, in the order in which they are checked; empty: only for time. */
  public final List<DatabaseKey> keys;

  /** All shards that the command touches. */
  public final long shardSet;

  /** When it times out, in ms since the epoch; {@link Long#MAX_VALUE}: never. */
  public final long deadlineMillis;

  /** Writes the reply after a timeout. */
  public final Consumer<RespWriter> timeoutReply;

  /**
   * Whether it has been served, has timed out or has disconnected: only the first of these counts.
   */
  public final AtomicBoolean done = new AtomicBoolean();

  /** A unique number that orders waiters with the same deadline. */
  public final long order;

  public BlockedClient(
      Session session,
      QueuedCommand command,
      List<DatabaseKey> keys,
      long shardSet,
      long deadlineMillis,
      Consumer<RespWriter> timeoutReply,
      long order) {
    this.session = session;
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
    return 2 * commandBytes + (long) Session.NAME_BYTES * keyCount;
  }
}
