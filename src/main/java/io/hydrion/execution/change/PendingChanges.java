package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Key changes not yet delivered to the listeners. Belongs to a worker, which holds the locks of the
 * changed keys.
 */
public final class PendingChanges {
  /*
   * A handler signals a change before it writes the value or removes the key, so delivery waits
   * until the handler returns. A handler's own changes are bounded by its arguments. Expiry,
   * eviction and slot moves are unbounded, but never occur in the middle of a write, so buffered
   * changes can be delivered early at those points.
   */
  private static final int BYTES_MAX = 64 * 1024;
  private static final int BYTES_PER_CHANGE = 64;

  private final Keyspace keyspace;
  private final KeyListeners listeners;
  private List<KeyChange> changes = new ArrayList<>();
  private @Nullable ChangeOrigin origin;
  private long bytes;

  public PendingChanges(Keyspace keyspace, KeyListeners listeners) {
    this.keyspace = keyspace;
    this.listeners = listeners;
  }

  /** Records a change of an entry's key, if a listener wants it. */
  public void add(
      int database, Entry entry, KeyChange.Reason reason, String event, ChangeOrigin by) {
    if (listeners.wants(database, entry, event)) {
      if (origin != by || (bytes > BYTES_MAX && !reason.isRequested())) {
        deliver();
      }
      origin = by;
      bytes += BYTES_PER_CHANGE + entry.keyLength();
      changes.add(
          new KeyChange(
              database,
              new ByteKey(entry.copyKey()),
              reason,
              event,
              keyspace.shardOfSlot(entry.slot())));
    }
  }

  /** Tells the listeners of all changes so far. */
  public void deliver() {
    if (origin != null) {
      deliver(origin);
    }
  }

  private void deliver(ChangeOrigin by) {
    List<KeyChange> taken = changes;
    changes = new ArrayList<>(2);
    origin = null;
    bytes = 0;
    for (KeyChange change : taken) {
      assert change.shard().isHeld();
      listeners.keyChanged(change, by);
    }
  }
}
