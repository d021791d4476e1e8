package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.RdbPayloads;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Stops a partial restore before it fills a primary or a store, which would then evict the keys of
 * its clients, or refuse their writes. Not thread-safe.
 */
final class Headroom {
  /** The share of each limit that is left for the clients. */
  private static final int RESERVED_PERCENT = 5;

  /**
   * How many times its payload a key may take in memory; LZF compresses by a factor of up to 88.
   * Only this fraction of the free memory is sent between two measurements.
   */
  private static final int EXPANSION_MAX = 128;

  /** Limits the time between two measurements, during which the clients write too. */
  private static final long BYTES_MAX = 4 << 20;

  private static final int KEY_OVERHEAD = 16;

  /**
   * A limit of the target.
   *
   * @param store null for the node's own limit
   */
  private record Limit(String node, @Nullable String store) {}

  private final CommandRouter router;
  private final boolean allowsEviction;

  /** The bytes that may be sent before a limit is measured again. */
  private final Map<Limit, Long> credits = new HashMap<>();

  Headroom(CommandRouter router, boolean allowsEviction) {
    this.router = router;
    this.allowsEviction = allowsEviction;
  }

  /**
   * Fails unless a key fits.
   *
   * @param store the target's store that gets it; null for a plain database
   */
  void require(RdbPayloads.Key key, @Nullable String store) throws IOException {
    Member owner = router.map().owner(ShardMap.slot(key.name()));
    long bytes = (long) key.name().length + key.payload().size() + KEY_OVERHEAD;
    charge(owner, null, bytes);
    if (store != null) {
      charge(owner, store, bytes);
    }
  }

  private void charge(Member node, @Nullable String store, long bytes) throws IOException {
    Limit limit = new Limit(node.address(), store);
    long credit = credits.getOrDefault(limit, 0L);
    if (credit < bytes) {
      router.flush();
      NodeClient client = router.client(node);
      long free = store == null ? freeInServer(client) : freeInStore(client, store);
      if (free < bytes) {
        throw new TransferException(
            (store == null ? "" : "the store '" + store + "' on ")
                + node.address()
                + " is nearly full: raise its limit, or let a cache evict other keys with"
                + " --allow-eviction");
      }
      credit = Math.min(BYTES_MAX, free / EXPANSION_MAX);
    }
    credits.put(limit, credit - bytes);
  }

  private long freeInServer(NodeClient node) throws IOException {
    Map<String, String> info = node.fields("INFO", "memory");
    boolean evicts = !"0".equals(info.get("maxmemory")) && evicts(info.get("maxmemory_policy"));
    return free(
        NodeClient.number(info, "maxmemory_effective"),
        NodeClient.number(info, "used_memory")
            - NodeClient.number(info, "mem_not_counted_for_evict"),
        evicts);
  }

  /** A store with a disk loses keys only when that is full. */
  private long freeInStore(NodeClient node, String store) throws IOException {
    Map<String, String> info = TargetStores.info(node, store);
    boolean isInMemory = "memory".equals(info.get("engine"));
    return free(
        NodeClient.number(info, isInMemory ? "maxmemory" : "maxdisk"),
        NodeClient.number(info, isInMemory ? "used_memory" : "used_disk"),
        evicts(info.get("policy")));
  }

  private static boolean evicts(@Nullable String policy) {
    return !"noeviction".equals(policy);
  }

  private long free(long limit, long used, boolean evicts) {
    return limit == 0 || (evicts && allowsEviction)
        ? Long.MAX_VALUE
        : limit - limit / 100 * RESERVED_PERCENT - used;
  }
}
