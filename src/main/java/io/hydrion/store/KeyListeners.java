package io.hydrion.store;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Passes changes of keys on to all listeners. Thread-safe. */
public final class KeyListeners implements KeyListener {
  private final List<KeyListener> listeners = new CopyOnWriteArrayList<>();
  private final Consumer<Boolean> onSwitch;

  /**
   * @param onSwitch is told whether there is any listener, so that writers can skip the calls
   */
  public KeyListeners(Consumer<Boolean> onSwitch) {
    this.onSwitch = onSwitch;
  }

  /** Adds a listener. It misses no later change in a shard whose lock the caller holds. */
  public synchronized void add(KeyListener listener) {
    listeners.add(listener);
    onSwitch.accept(true);
  }

  public synchronized void remove(KeyListener listener) {
    listeners.remove(listener);
    onSwitch.accept(!listeners.isEmpty());
  }

  @Override
  public void keyChanged(int database, Entry entry, Change change) {
    for (KeyListener listener : listeners) {
      listener.keyChanged(database, entry, change);
    }
  }

  @Override
  public void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      Replacement why,
      long nowMillis) {
    for (KeyListener listener : listeners) {
      listener.partitionReplaced(shard, database, before, after, why, nowMillis);
    }
  }
}
