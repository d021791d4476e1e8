package io.hydrion.cluster.controller;

import java.util.function.LongSupplier;

/**
 * The right of a node to serve its slots, which expires unless it is renewed. The node counts it
 * from an earlier moment than the leader does, so that a slow message only makes it shorter.
 * Renewed by one thread, read by all.
 */
public final class Lease {
  private static final long NONE = Long.MIN_VALUE;

  private final LongSupplier graceNanos;
  private volatile long untilNanos = NONE;
  private volatile long graceUntilNanos = NONE;

  /**
   * @param graceNanos for how long commands wait for a lease once it has run out
   */
  public Lease(LongSupplier graceNanos) {
    this.graceNanos = graceNanos;
  }

  /**
   * Applies the leader's heartbeat reply to the lease.
   *
   * @param askedNanos when the node sent the heartbeat, on its monotonic clock
   * @param nanos the lease duration from that time, which never shortens the current lease; or
   *     {@link Controller#STOP} to end it now
   */
  public void renew(long askedNanos, long nanos) {
    if (nanos == Controller.STOP) {
      end();
    } else if (nanos > 0 && !isHeld(askedNanos + nanos)) {
      untilNanos = askedNanos + nanos;
      beginGracePeriod(askedNanos + nanos);
    }
  }

  /** Lets commands wait for a lease through a grace period that begins at the given time. */
  public void beginGracePeriod(long fromNanos) {
    graceUntilNanos = fromNanos + graceNanos.getAsLong();
  }

  public void end() {
    untilNanos = NONE;
    graceUntilNanos = NONE;
  }

  /** Whether the lease is held, or expired so recently that commands should wait for a renewal. */
  public boolean isInGracePeriod(long nowNanos) {
    return isBefore(nowNanos, graceUntilNanos);
  }

  public boolean isHeld(long nowNanos) {
    return isBefore(nowNanos, untilNanos);
  }

  private static boolean isBefore(long nowNanos, long until) {
    return until != NONE && until - nowNanos > 0;
  }
}
