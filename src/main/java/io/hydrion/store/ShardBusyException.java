package io.hydrion.store;

/**
 * Thrown instead of waiting long for a shard. The caller has none of the locks that it asked for,
 * and passes this exception to a {@link LockWaiter} to learn when to try again.
 */
public final class ShardBusyException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The lock that was not acquired. */
  final transient ShardLock lock;

  /** Whether the caller let earlier waiters go first, without trying to acquire the lock. */
  final boolean hasYielded;

  ShardBusyException(ShardLock lock, boolean hasYielded) {
    super("a shard is locked by another thread", null, false, false);
    this.lock = lock;
    this.hasYielded = hasYielded;
  }
}
