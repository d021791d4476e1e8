package io.hydrion.command.key;

import io.hydrion.command.KeyWalk;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/**
 * Searches all databases of this node for the keys that take the most memory, among those that a
 * client may read. Used by one thread at a time.
 */
public final class LargestKeys {
  /** The work between two checks of whether to go on. */
  private static final int PAGE_WORK = 16 * KeyWalk.STEP;

  /** A key and the memory of its name and value. */
  public record Key(int database, byte[] name, String type, long bytes) {}

  private final Map<Integer, KeyWalk> walks = new TreeMap<>();
  private final KeyTree.Options options = new KeyTree.Options();
  private final List<Key> found = new ArrayList<>();

  /** Prepares the search; call this from a command's handler. */
  public LargestKeys(Request request, int count) {
    options.delimiter = Bytes.EMPTY;
    options.order = KeyTree.Order.BYTES;
    options.limit = count;
    IntPredicate isVisible = Authorization.visibleDatabases(request);
    for (int database = 0; database < request.keyspace().databases(); database++) {
      try {
        if (isVisible.test(database) && request.keyspace().size(database) > 0) {
          walks.put(database, new KeyWalk(request, database, Bytes.of("*"), "pttl", null));
        }
      } catch (CommandError e) {
        // The user may do other things in this database, but not list its keys.
      }
    }
  }

  /**
   * Visits the keys. The caller must hold no lock.
   *
   * @return false if it was told to stop before the last key
   */
  public boolean search(BooleanSupplier goesOn) {
    for (Map.Entry<Integer, KeyWalk> walk : walks.entrySet()) {
      KeyTree tree = new KeyTree(options);
      long cursor = 0;
      long work = 0;
      do {
        work += PAGE_WORK;
        cursor = walk.getValue().read(cursor, work, tree);
      } while (cursor != 0 && goesOn.getAsBoolean());
      found.addAll(tree.leaves(walk.getKey()));
      found.sort((a, b) -> Long.compare(b.bytes, a.bytes));
      found.subList(Math.min(found.size(), options.limit), found.size()).clear();
      if (cursor != 0) {
        return false;
      }
    }
    return true;
  }

  /** Returns the largest keys that the search has seen, the largest first. */
  public List<Key> found() {
    return found;
  }
}
