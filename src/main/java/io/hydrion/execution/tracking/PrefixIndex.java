package io.hydrion.execution.tracking;

import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiConsumer;

/** The clients in broadcasting mode, by prefix. Thread-safe; look-ups take no lock. */
final class PrefixIndex {
  private final NavigableMap<byte[], Set<Tracker>> trackers =
      new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

  int size() {
    return trackers.size();
  }

  synchronized void add(byte[] prefix, Tracker tracker) {
    trackers.computeIfAbsent(prefix, any -> ConcurrentHashMap.newKeySet(1)).add(tracker);
  }

  synchronized void remove(byte[] prefix, Tracker tracker) {
    Set<Tracker> all = trackers.get(prefix);
    if (all != null && all.remove(tracker) && all.isEmpty()) {
      trackers.remove(prefix);
    }
  }

  /**
   * Calls the action for each registered prefix that matches a key and each of its clients, without
   * scanning all prefixes.
   */
  void forEachMatch(byte[] key, BiConsumer<byte[], Tracker> action) {
    Map.Entry<byte[], Set<Tracker>> entry = trackers.floorEntry(key);
    while (entry != null) {
      byte[] prefix = entry.getKey();
      int common = Arrays.mismatch(prefix, key);
      if (common < 0 || common == prefix.length) {
        entry.getValue().forEach(tracker -> action.accept(prefix, tracker));
        entry = trackers.lowerEntry(prefix);
      } else { // skip to the common prefix of the key and this entry
        entry = trackers.floorEntry(Arrays.copyOf(key, common));
      }
    }
  }
}
