package io.hydrion.execution;

import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.MissRatioCurve;

/**
 * Reads strings without locking their shards, so that readers of the same keys do not exclude each
 * other. It copies the values into the reply, and then checks that no thread has locked those
 * shards meanwhile. Whatever needs more than a copy, such as an expired key, is left to the
 * command's handler. Belongs to a worker.
 */
final class OptimisticReader {
  /*
   * A value below 32 KiB is not copied straight to the socket's buffer. That would save under 5 %
   * of the CPU, and a read without locks must be able to take its reply back.
   *
   * To update a key's access time, the reader briefly takes the lock without changing its version.
   * Collections are not read in this way: on memory that is changing, each of their loops would
   * need a bound of its own.
   */

  /**
   * The largest reply that is built without locks. A concurrent writer would probably invalidate a
   * longer copy.
   */
  private static final int REPLY_BYTES_MAX = 16 * 1024;

  private static final int HEADER_BYTES_MAX = 32;

  private final Keyspace keyspace;
  private final Stores stores;
  private final WorkerStats stats;
  private final long[] stamps = new long[Keyspace.SHARDS_MAX];

  /** A bit mask of the shards for which an optimistic read stamp was taken. */
  private long shards;

  OptimisticReader(Keyspace keyspace, WorkerStats stats) {
    this.keyspace = keyspace;
    this.stats = stats;
    stores = keyspace.stores();
  }

  /**
   * Takes optimistic read stamps instead of locks. If {@link #read} then succeeds, checks made
   * between the two calls are as valid as under the locks.
   *
   * @param request a command whose arguments are all keys
   * @return false if one of the shards stays locked, or a key is sampled for the miss ratio curve
   */
  boolean begin(Request request) {
    MissRatioCurve curve = stores.curve(request.db().index());
    long stamped = 0;
    for (int i = 1; i < request.argc(); i++) {
      int shard = request.locks().shardOfKey(i);
      if (curve != null && curve.follows(request.key(i).hash())) {
        return false;
      } else if ((stamped >>> shard & 1) == 0) {
        stamped |= 1L << shard;
        stamps[shard] = keyspace.shard(shard).beginOptimisticRead();
        if (stamps[shard] == Shard.NO_STAMP) {
          return false;
        }
      }
    }
    shards = stamped;
    return true;
  }

  /** Writes the whole reply without locking. If that fails, writes nothing and returns false. */
  boolean read(Request request, RespWriter out) {
    int start = out.length();
    try {
      if (copyAll(request, out)) {
        return true;
      }
    } catch (IndexOutOfBoundsException e) {
      assert !isValid() : e;
    }
    out.truncate(start);
    return false;
  }

  private boolean copyAll(Request request, RespWriter out) {
    // Stay within the buffer: a full buffer would be flushed to the client before the optimistic
    // read is validated.
    int end = Math.min(out.bytes().length, out.length() + REPLY_BYTES_MAX) - HEADER_BYTES_MAX;
    if (out.length() > end) {
      return false;
    } else if (!request.command().hasOneKey()) {
      out.array(request.argc() - 1);
    }
    int hits = 0;
    for (int i = 1; i < request.argc(); i++) {
      Entry entry = request.key(i);
      if (out.length() > end || !copy(request, entry, out, end - out.length())) {
        return false;
      }
      hits += entry.exists() ? 1 : 0;
    }
    if (!isValid()) {
      return false;
    }
    stats.keyspaceHits += hits;
    stats.keyspaceMisses += request.argc() - 1 - hits;
    return true;
  }

  private boolean copy(Request request, Entry entry, RespWriter out, int bytesMax) {
    int database = request.db().index();
    Shard shard = keyspace.shardOfSlot(entry.slot());
    Partition partition = shard.partition(database);
    if (partition != null && !partition.findOptimistically(entry)) {
      return false;
    } else if (!entry.exists()) {
      out.nil();
      return true;
    }
    long stamp = stamps[shard.index()];
    if (!shard.validate(stamp)
        || !entry.isString()
        || !entry.isPlain()
        || entry.valueLength() > bytesMax
        || entry.expireAt() <= request.now()) {
      return false;
    }
    out.bulk(entry.bytes(), entry.valueOffset(), entry.valueLength());
    if (request.session().modes().isNoTouch) {
      return true;
    }
    int bits = stores.policy(database).used(entry.hash(), entry.access(), request.now());
    return bits == entry.access() || shard.trySetAccess(stamp, entry, bits);
  }

  private boolean isValid() {
    for (long rest = shards; rest != 0; rest &= rest - 1) {
      int shard = Long.numberOfTrailingZeros(rest);
      if (!keyspace.shard(shard).validate(stamps[shard])) {
        return false;
      }
    }
    return true;
  }
}
