package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import it.unimi.dsi.fastutil.ints.Int2IntOpenHashMap;

/**
 * Counts the hashes of the keys that a {@link KeyListener} follows, so that it can rule out other
 * keys without copying their names. Not thread-safe.
 */
public final class KeyHashFilter {
  private final Int2IntOpenHashMap counts = new Int2IntOpenHashMap(0);

  public void add(Entry key) {
    counts.addTo(key.hash(), 1);
  }

  /** Decrements the count for a key's hash, undoing one {@link #add}. */
  public void remove(Entry key) {
    if (counts.addTo(key.hash(), -1) == 1) {
      counts.remove(key.hash());
    }
  }

  public boolean mayContain(Entry key) {
    return counts.containsKey(key.hash());
  }
}
