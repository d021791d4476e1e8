package io.hydrion.execution.change;

import io.hydrion.store.Partition;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** The subscribers to key changes. While there is none, no change is recorded. Thread-safe. */
public final class KeyListeners implements KeyListener {
  private static final Logger LOG = LogManager.getLogger(KeyListeners.class);

  private final List<KeyListener> listeners = new CopyOnWriteArrayList<>();
  private volatile boolean isActive;
  private volatile Set<String> ignored = Set.of();

  /** Adds a listener. It misses no later change in a shard whose lock the caller holds. */
  public synchronized void add(KeyListener listener) {
    listeners.add(listener);
    update();
  }

  public synchronized void remove(KeyListener listener) {
    listeners.remove(listener);
    update();
  }

  private void update() {
    Set<String> common = listeners.isEmpty() ? Set.of() : listeners.getFirst().ignoredEvents();
    for (KeyListener listener : listeners) {
      common = common.equals(listener.ignoredEvents()) ? common : Set.of();
    }
    ignored = common;
    isActive = !listeners.isEmpty();
  }

  /** Whether any listener may want to know of an event. */
  boolean wants(String event) {
    return isActive && !ignored.contains(event);
  }

  /** Whether there is any listener. */
  public boolean isActive() {
    return isActive;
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
   * The change has been made, so a listener's failure must not keep it from the log or from others.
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
