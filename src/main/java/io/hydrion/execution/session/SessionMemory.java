package io.hydrion.execution.session;

import io.hydrion.util.ByteKey;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory that a client holds besides its buffers, as {@link ClientMemory} counts it. Part of a
 * {@link Session}.
 */
public final class SessionMemory {
  /**
   * The overhead of a watched key or a subscription besides its name: lists, maps and their
   * entries.
   */
  static final int NAME_BYTES = 360;

  /**
   * Whether this session's memory is accounted to the HTTP port. Must be set before it holds any.
   */
  public volatile boolean isHttp;

  /** The memory of the client's watched keys and subscriptions, in bytes. */
  private volatile long namesBytes;

  /**
   * The number of calls to {@link ClientMemory#mayKeepName}, which recomputes the client's memory
   * usage only every so many calls.
   */
  int namesAsked;

  /** The bytes that {@link ClientMemory} currently attributes to this client. */
  final AtomicLong heldBytes = new AtomicLong();

  /** The bytes that the client held when it was evicted. Guarded by this object. */
  long unfreedBytes;

  /** The size of the commands that have been copied for another thread to run, in bytes. */
  private volatile long offloadedBytes;

  private final Session session;

  SessionMemory(Session session) {
    this.session = session;
  }

  /**
   * Returns the bytes held for the client's name and library info, watched and awaited keys,
   * subscriptions, tracking prefixes and fieldsets.
   */
  public long namesBytes() {
    BlockedClient blocked = session.waiting().waiter();
    TrackingState state = session.tracking();
    long prefixBytes = state != null ? state.prefixBytes() : 0;
    return namesBytes
        + prefixBytes
        + session.fieldsets().bytes()
        + session.labels().bytes()
        + (blocked == null ? 0 : blocked.memory());
  }

  /**
   * Updates the client's memory usage for a watched key or a subscription that has been added or
   * removed.
   */
  public synchronized void countName(ByteKey name, boolean isNew) {
    int bytes = NAME_BYTES + name.bytes().length;
    namesBytes += isNew ? bytes : -bytes;
  }

  public long queuedBytes() {
    Transaction t = session.transaction();
    return t == null ? 0 : t.memory();
  }

  long offloadedBytes() {
    return offloadedBytes;
  }

  public void setOffloadedBytes(long bytes) {
    offloadedBytes = bytes;
  }
}
