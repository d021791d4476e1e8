package io.hydrion.execution.session;

import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.List;

/** The keys that a client watches. Part of a {@link Session}. */
public final class WatchState {
  public final List<Watch> watches = new ArrayList<>();

  public volatile int watchedCount;

  /** A watched key has changed: EXEC will fail. Set by the thread that changed the key. */
  private volatile boolean dirty;

  /** Whether all keys that the client watches on this server are in the given slot. */
  public boolean watchesOnly(int slot) {
    return watches.stream()
        .map(watch -> watch.key.key().bytes())
        .allMatch(key -> Slots.of(key, 0, key.length) == slot);
  }

  public boolean isDirty() {
    return dirty;
  }

  public void setDirty(boolean value) {
    dirty = value;
  }

  public int watchedKeys() {
    return watchedCount;
  }

  /** One client's watch on one key. */
  public static final class Watch {
    public final Session session;
    public final DatabaseKey key;

    /**
     * Whether the key had already expired when the watch began, but its record still existed:
     * removing it is then no change. Guarded by the lock of the key's shard.
     */
    public boolean expired;

    public Watch(Session session, DatabaseKey key, boolean expired) {
      this.session = session;
      this.key = key;
      this.expired = expired;
    }
  }
}
