package io.hydrion.cli.backup;

import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;

/**
 * The keys that an import has written since they were last compared, oldest first. Keys beyond a
 * limit on memory are only counted. Not thread-safe.
 */
final class ChangedKeys {
  private static final int BYTES_MAX = 32 << 20;

  /** The estimated memory of an entry, without its name. */
  private static final int ENTRY_BYTES = 100;

  record Key(int database, ByteKey name) {
    byte[] bytes() {
      return name.bytes();
    }
  }

  private final SequencedSet<Key> keys = new LinkedHashSet<>();
  private long bytes;
  private long overflows;
  private boolean isValid = true;

  void add(int database, byte[] name) {
    add(new Key(database, new ByteKey(name)));
  }

  void add(Key key) {
    if (bytes >= BYTES_MAX) {
      overflows += keys.contains(key) ? 0 : 1;
    } else if (keys.add(key)) {
      bytes += ENTRY_BYTES + key.bytes().length;
    }
  }

  boolean contains(Key key) {
    return keys.contains(key);
  }

  int size() {
    return keys.size();
  }

  /** The number of writes whose keys did not fit. */
  long overflows() {
    return overflows;
  }

  /** Removes and returns the oldest keys. */
  List<Key> take(int most) {
    List<Key> taken = new ArrayList<>();
    while (taken.size() < most && !keys.isEmpty()) {
      taken.add(keys.removeFirst());
      bytes -= ENTRY_BYTES + taken.getLast().bytes().length;
    }
    return taken;
  }

  /** Notes that databases were swapped or dropped, so their numbers mean other keys now. */
  void invalidate() {
    isValid = false;
  }

  boolean isValid() {
    return isValid;
  }

  void clear() {
    keys.clear();
    bytes = 0;
    overflows = 0;
    isValid = true;
  }
}
