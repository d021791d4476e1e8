package io.hydrion.execution;

import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ShardBusyException;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.util.ByteKey;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The shard locks that a running command needs: those of its keys, and those that it takes while it
 * runs. Part of a {@link Request}.
 */
public final class RequestLocks {
  private final Request request;
  private final Worker worker;

  RequestLocks(Request request) {
    this.request = request;
    worker = request.worker();
  }

  /** Returns the shard index of the key at argument {@code i}. */
  public int shardOfKey(int i) {
    return request.keyspace().shardIndexOfSlot(request.slot(i));
  }

  /** The shards of the command's keys; all shards if it demands them. */
  public long shardSet() {
    // A script never has this flag, and finding its flags is expensive.
    if (!request.command().runsScript() && request.hasFlag(CommandFlags.ALL_SHARDS)) {
      return request.keyspace().allShards();
    }
    ShardSet set = new ShardSet();
    request.command().keys(request, (i, flags) -> set.bits |= 1L << shardOfKey(i));
    return set.bits;
  }

  private static final class ShardSet {
    long bits;
  }

  /**
   * Takes the locks with which a command runs, unless it has a single key and has not waited. The
   * clock must not be read between this and its handler.
   *
   * @throws ShardBusyException if the command has to wait; no lock is held then
   */
  void lockAll(long shards) {
    worker.locks().holdAll(shards);
    // For other commands, the time at which their batch began is recent enough.
    if (request.command().has(CommandFlags.LOCKS_QUEUED)
        || request.suspension().isRetry()
        || worker.isOffloaded()) {
      worker.readClock();
    }
  }

  /**
   * Runs an administrative task while no other command, transaction or script is running, as in
   * Redis. A nested command runs it at once, under the locks of its transaction. The command has no
   * keys, and its handler starts over if it has to wait.
   *
   * @throws CommandError if a script that it waits for makes the server BUSY
   */
  public <T extends @Nullable Object> T betweenCommands(Supplier<T> task) {
    if (request.isNested() || request.isReplaying()) {
      return task.get();
    }
    try {
      worker.locks().holdAll(request.keyspace().allShards());
    } catch (ShardBusyException busy) {
      ServerFlags flags = worker.context().flags();
      throw flags.isBusy() ? new CommandError(flags.busyError()) : busy;
    }
    try {
      worker.readClock();
      return task.get();
    } finally {
      worker.locks().release();
    }
  }

  /**
   * Reads the {@link Catalog}, or what follows it, so that another client's transaction or script
   * is not seen half done. This takes a lock only if one of them has changed the catalog since the
   * last such read. The handler starts over if it has to wait.
   *
   * @param read has no side effects, since it may run twice
   */
  public <T extends @Nullable Object> T readCatalog(Supplier<T> read) {
    Catalog catalog = request.keyspace().catalog();
    long ended = catalog.endedCompoundChanges();
    T result = read.get();
    // Whoever changes the catalog holds all shards, so any one of them excludes other clients.
    if (catalog.compoundChanges() == ended || worker.locks().held() != 0) {
      return result;
    }
    beginStep(0);
    try {
      catalog.endCompoundChanges();
      return read.get();
    } finally {
      endStep(0);
    }
  }

  /**
   * Locks one shard for one step of a command that names no keys but scans many. {@link #endStep}
   * must follow. If the shard stays locked, an event loop abandons the handler here, and runs it
   * again from its start on another thread.
   */
  public void beginStep(int shard) {
    if (worker.isNested()) {
      checkHeld(1L << shard);
    } else if (!request.keyspace().shard(shard).tryLock()) {
      request.keyspace().locks().lockOrDefer(1L << shard);
      worker.readClock();
    }
  }

  /** Checks that the transaction or script around a nested command has locked these shards. */
  void checkHeld(long shards) {
    if ((shards & ~worker.locks().held()) != 0) {
      throw new IllegalStateException("keys that are not locked");
    }
  }

  /**
   * Ends a scan step and unlocks its shard. Each key that expired during the step is logged as a
   * separate record.
   */
  public void endStep(int shard) {
    if (!worker.isNested()) {
      try {
        worker.effects().appendEach();
        worker.publishChanges();
      } finally {
        request.keyspace().shard(shard).unlock();
      }
    }
  }

  /**
   * Returns a key that another key's value refers to, without looking it up. Call this before the
   * command changes anything.
   *
   * @throws CommandError if the server's first cross-slot reference was created after the command
   *     took its locks
   */
  public Entry linkedKey(ByteKey name) {
    Entry entry = new Entry().key(name.bytes(), 0, name.bytes().length, request.keyspace().seed());
    if (!request.keyspace().shardOfSlot(entry.slot()).isHeld()) {
      throw new CommandError("TRYAGAIN The key has just been linked to another one");
    }
    return entry;
  }

  /**
   * Whether a single-key command, whose lock is held, may also need another shard's lock because
   * its value refers to a key in another slot.
   */
  boolean mayFollowDistantLinks() {
    if (!request.keyspace().hasDistantLinks() || !request.hasFlag(CommandFlags.FOLLOWS_LINKS)) {
      return false;
    }
    Entry entry = request.key(1);
    Partition partition =
        request.keyspace().shardOfSlot(entry.slot()).partition(request.db().index());
    return partition != null
        && (partition.cold() != null
            || (partition.find(entry)
                && entry.isObject()
                && partition.object(entry).linksBeyond(entry.slot())));
  }
}
