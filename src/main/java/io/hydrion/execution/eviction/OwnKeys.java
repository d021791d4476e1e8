package io.hydrion.execution.eviction;

import io.hydrion.execution.Request;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import it.unimi.dsi.fastutil.ints.IntSet;
import org.jspecify.annotations.Nullable;

/**
 * The keys of the command for which room is being made on the heap. They are not evicted for it.
 */
public final class OwnKeys {
  private final IntSet hashes = new IntOpenHashSet();
  private long bytes;

  /**
   * @param request null if the room is not for a command
   */
  OwnKeys(@Nullable Request request) {
    if (request != null) {
      addAll(request);
    }
  }

  /** The memory of the values that a command may return; for EXEC, the queued commands. */
  public static long accessedBytes(Request request) {
    OwnKeys accessed = new OwnKeys(null);
    request.forEachCommand(
        each -> {
          boolean unused =
              each.command()
                  .route(
                      each,
                      (argument, keyFlags) -> {
                        if (keyFlags.contains("ACCESS")) {
                          accessed.add(each, argument);
                        }
                      });
        });
    return accessed.bytes;
  }

  void addAll(Request request) {
    request.route(this::add);
  }

  private void add(Request request, int argument) {
    Entry key = request.key(argument, new Entry());
    Shard shard = request.keyspace().shardOfSlot(key.slot());
    // The caller may hold other locks, and must not wait. The size is only an estimate then.
    if (hashes.add(key.hash()) && shard.tryLock()) {
      try {
        Partition partition = shard.partition(request.db().index());
        bytes += partition != null && partition.findInMemory(key) ? partition.bytesOf(key) : 0;
      } finally {
        shard.unlock();
      }
    }
  }

  IntSet hashes() {
    return hashes;
  }

  long bytes() {
    return bytes;
  }
}
