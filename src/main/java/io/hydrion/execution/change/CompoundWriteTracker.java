package io.hydrion.execution.change;

import io.hydrion.execution.session.DatabaseKey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the compound writes that change more than one of the keys that a query reads. The query
 * could see half of such a write. It always sees all or nothing of any other, because it reads each
 * key under its lock. Belongs to one thread.
 */
public final class CompoundWriteTracker {
  private long number = -1;

  /** The only such key that the current write has changed; null once there are several. */
  private @Nullable DatabaseKey onlyKey;

  /** Records a change of such a key, and returns the keys that it shows to be among several. */
  public List<DatabaseKey> add(long compoundNumber, DatabaseKey key) {
    if (compoundNumber != number) {
      number = compoundNumber;
      onlyKey = key;
    }
    DatabaseKey first = onlyKey;
    if (key.equals(first)) {
      return List.of();
    }
    onlyKey = null;
    return first == null ? List.of(key) : List.of(first, key);
  }
}
