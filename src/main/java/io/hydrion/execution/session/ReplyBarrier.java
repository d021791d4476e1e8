package io.hydrion.execution.session;

import org.jspecify.annotations.Nullable;

/**
 * What replies must wait for before they may be sent, so that no client learns of a change that a
 * crash or a failover could undo.
 *
 * @param logPosition the position that the append log must have acknowledged, or 0 for none
 * @param replicas the replies that replicas must confirm, or null for none
 */
public record ReplyBarrier(long logPosition, @Nullable PendingReplies replicas) {
  /** The barrier of replies that may be sent at once. */
  public static final ReplyBarrier NONE = new ReplyBarrier(0, null);

  /** Returns a barrier, without allocating one if there is nothing to wait for. */
  public static ReplyBarrier of(long logPosition, @Nullable PendingReplies replicas) {
    return logPosition == 0 && replicas == null ? NONE : new ReplyBarrier(logPosition, replicas);
  }

  /**
   * Returns the barrier of two buffers of replies that are joined. This barrier must not be used
   * afterwards.
   *
   * @param offset where the second buffer begins in the joined one, in bytes
   */
  public ReplyBarrier followedBy(ReplyBarrier next, int offset) {
    if (next == NONE) {
      return this;
    }
    PendingReplies all = replicas;
    if (next.replicas != null) {
      all = all == null ? new PendingReplies() : all;
      all.add(next.replicas, offset);
    }
    return new ReplyBarrier(Math.max(logPosition, next.logPosition), all);
  }
}
