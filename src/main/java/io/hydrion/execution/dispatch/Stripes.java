package io.hydrion.execution.dispatch;

import static io.hydrion.config.Directives.SHARDS;
import static io.hydrion.config.Directives.SHARDS_MAX;

import io.hydrion.config.Settings;
import io.hydrion.store.Keyspace;

/**
 * Sizes the keyspace's shards and locks. {@code shards-max} sets the fixed number of shards, and
 * {@code shards} the number of lock stripes into which they are grouped (decision 3).
 */
public final class Stripes {
  /*
   * The number of shards is fixed because moving keys to new ones would need a copy, and could not
   * run during a snapshot. There are at most 64, because a set of shards is one long everywhere.
   * Small servers get fewer, since each has its own arenas and snapshot buffer.
   */

  /**
   * The heap size required per shard. Each shard may hold 1 MiB unused, which must remain a small
   * fraction of the memory.
   */
  private static final long BYTES_PER_SHARD = 32 << 20;

  private Stripes() {}

  /** How many shards a new keyspace has. */
  public static int shardCount(Settings settings) {
    int most = settings.get(SHARDS_MAX);
    return rounded(most > 0 ? most : Math.max(settings.get(SHARDS), defaultCount(settings)));
  }

  /**
   * Returns a shard count at which threads rarely contend: 16 per I/O thread, as far as memory
   * allows.
   */
  private static int defaultCount(Settings settings) {
    return rounded(
        Math.clamp(
            Long.highestOneBit(Runtime.getRuntime().maxMemory() / BYTES_PER_SHARD),
            16,
            settings.ioThreads() * 16));
  }

  private static int rounded(int count) {
    return Math.min(Keyspace.SHARDS_MAX, Integer.highestOneBit(count * 2 - 1));
  }

  /**
   * Sets the keyspace's number of lock stripes from the {@code shards} setting, now and whenever it
   * changes.
   */
  public static void follow(Settings settings, Keyspace keyspace) {
    restripe(settings, keyspace);
    int most = keyspace.shardCount();
    settings.onChange(
        SHARDS,
        changed -> {
          if (Math.min(changed.get(SHARDS), Keyspace.SHARDS_MAX) > most) {
            return "at most " + most + ", unless the server is started with a higher shards-max";
          }
          restripe(changed, keyspace);
          return null;
        });
  }

  private static void restripe(Settings settings, Keyspace keyspace) {
    int wanted = settings.get(SHARDS) > 0 ? settings.get(SHARDS) : defaultCount(settings);
    keyspace.locks().restripe(Math.min(wanted, keyspace.shardCount()));
  }
}
