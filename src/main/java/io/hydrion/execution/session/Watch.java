package io.hydrion.execution.session;

/** One client's watch on one key. */
final class Watch {
  final Session session;
  final DatabaseKey key;

  /**
   * Whether the key had already expired when the watch began, but its record still existed:
   * removing it is then no change. Guarded by the lock of the key's shard.
   */
  boolean expired;

  Watch(Session session, DatabaseKey key, boolean expired) {
    this.session = session;
    this.key = key;
    this.expired = expired;
  }
}
