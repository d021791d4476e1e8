package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The subscribers to key changes. While there is none, no change is recorded. Thread-safe. */
public final class KeyListeners implements KeyListener {
  private static final Logger LOG = LoggerFactory.getLogger(KeyListeners.class);

  /** The registered listeners, as a copy-on-write array. */
  private volatile KeyListener[] listeners = {};

  /**
   * Adds a listener. It is guaranteed to see all later changes in the shards whose locks the caller
   * holds.
   */
  public synchronized void add(KeyListener listener) {
    KeyListener[] more = Arrays.copyOf(listeners, listeners.length + 1);
    more[listeners.length] = listener;
    listeners = more;
  }

  public synchronized void remove(KeyListener listener) {
    KeyListener[] kept = new KeyListener[listeners.length];
    int count = 0;
    for (KeyListener each : listeners) {
      if (each != listener) {
        kept[count++] = each;
      }
    }
    listeners = Arrays.copyOf(kept, count);
  }

  /** Whether there is any listener. */
  public boolean isActive() {
    return listeners.length > 0;
  }

  @Override
  public boolean wants(int database, Entry key, String event) {
    for (KeyListener listener : listeners) {
      if (listener.wants(database, key, event)) {
        return true;
      }
    }
    return false;
  }

  @Override
  public void checkWrite(int database, Entry key, PlannedValue value) {
    for (KeyListener listener : listeners) {
      listener.checkWrite(database, key, value);
    }
  }

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    tell(listener -> listener.keyChanged(change, origin));
  }

  @Override
  public void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {
    tell(listener -> listener.partitionReplaced(shard, database, before, after, origin));
  }

  @Override
  public void keysReplaced(Replacement why, ChangeOrigin origin) {
    tell(listener -> listener.keysReplaced(why, origin));
  }

  /**
   * Calls every listener and logs its exceptions. The change has already been made, so one failure
   * must not keep it from the journal or the other listeners.
   */
  private void tell(Consumer<KeyListener> call) {
    for (KeyListener listener : listeners) {
      try {
        call.accept(listener);
      } catch (RuntimeException e) {
        LOG.error("{} has missed a change of keys", listener.getClass().getSimpleName(), e);
      }
    }
  }
}
