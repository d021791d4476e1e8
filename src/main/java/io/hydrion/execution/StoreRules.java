package io.hydrion.execution;

import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.ColdRecord;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.MissRatioCurve;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Applies the rules of named stores (limits, default TTL, compression, disk tier) before and after
 * a handler, under its locks. Belongs to a worker, and is used only once a store exists.
 */
public final class StoreRules {

  private static final int WANTED_BYTES_MAX = 256 * 1024;

  private final Worker worker;
  private final Keyspace keyspace;
  private final Stores stores;
  private final Entry entry = new Entry();

  /**
   * The keys that the running command has written in stores with a default TTL or compression, each
   * mapped to whether it should get the default TTL.
   */
  private Map<DatabaseKey, Boolean> written = new LinkedHashMap<>();

  /** The keys to load from disk before the command last checked by {@link #needsDisk} can run. */
  private List<Wanted> wanted = new ArrayList<>();

  private long wantedBytes;

  /** Whether the running command has brought a value into memory. */
  private boolean hasLoaded;

  /** The bytes that the running command has loaded from disk while holding its locks. */
  private long loadedBytes;

  /**
   * A key to bring into memory.
   *
   * @param isAhead whether it is for a later command of a pipeline
   */
  public record Wanted(int database, byte[] key, boolean withValue, boolean isAhead) {
    /**
     * Loads any of the given keys that are on disk, up to {@link #loadMax} bytes. The caller holds
     * no lock.
     *
     * @param aheadMax the byte count after which keys of later pipelined commands are skipped
     * @return the memory taken by the loaded keys, in bytes
     */
    public static long prefetch(ServerContext context, List<Wanted> keys, long aheadMax) {
      long bytes = 0;
      for (Wanted each : keys) {
        if (bytes < (each.isAhead ? aheadMax : loadMax(context, each.database))) {
          bytes += each.prefetch(context.keyspace());
        }
      }
      return bytes;
    }

    private long prefetch(Keyspace keyspace) {
      Entry entry = new Entry().key(key, 0, key.length, keyspace.seed());
      Partition partition = keyspace.shardOfSlot(entry.slot()).partition(database);
      ColdKeys cold = partition != null ? partition.cold() : null;
      return cold != null ? cold.prefetch(entry, withValue) : 0;
    }
  }

  StoreRules(Worker worker) {
    this.worker = worker;
    keyspace = worker.context().keyspace();
    stores = keyspace.stores();
  }

  /** Forgets what a command has left behind that did not run to its end. */
  void recycle() {
    written.clear();
    wanted.clear();
    wantedBytes = 0;
    hasLoaded = false;
    loadedBytes = 0;
    entry.clear();
  }

  /**
   * Checks a command against its store's permissions and limits before it runs.
   *
   * @throws CommandError if it cannot run
   */
  void begin(Request request) {
    Authorization.requireDatabases(request);
    if (!stores.exists(request.db().index()) && !request.isGlobal()) {
      throw new CommandError(Errors.STORE_DROPPED);
    }
    NamedStore store =
        request.command().has(CommandFlags.WRITE) && !request.isReplaying()
            ? stores.of(request.db().index())
            : null;
    if (store != null
        && (request.command().has(CommandFlags.DENYOOM)
            ? worker.isNested() && store.isOverrun()
            : request.command().has(CommandTrait.GROWS_WITHOUT_DENYOOM) && store.isStalled())) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
    Stores.Tier tier = stores.tier();
    if (tier == null) {
      return;
    }
    TierException failure =
        request.command().has(CommandFlags.WRITE) ? tier.disk().writeFailure() : null;
    if (failure != null && wouldPileUp(request, tier)) {
      throw failure;
    } else if (!request.command().hasOneKey()) {
      // Bring all of the command's keys into the in-memory index now. Inserting one later could
      // move entries that the handler is using. A read also gets its values now, because an error
      // can no longer be reported once the beginning of a long reply has been sent.
      boolean loads =
          request.command().has(CommandFlags.READONLY) && !request.command().runsScript();
      request.keys(
          (i, flags) -> {
            Partition in = partitionOf(request, i);
            ColdKeys cold = in != null ? in.cold() : null;
            if (in != null
                && cold != null
                && in.find(entry)
                && loads
                && !request.db().isExpired(entry)) {
              load(request, cold, entry);
            }
          });
      entry.clear();
    }
  }

  /**
   * Whether a write would add to an already large backlog in memory that can only be freed by
   * writing to the disk tier.
   */
  private boolean wouldPileUp(Request request, Stores.Tier tier) {
    if (request.command().keySpecs().isEmpty()) {
      return false;
    }
    // Writes that add no data also create work for the disk tier: EXPIRE makes a value dirty, and
    // each deletion leaves a tombstone.
    NamedStore store = stores.of(request.db().index());
    return tier.disk().tombstoneMemory() > worker.context().budget().smallShare()
        || (request.command().needsValues(request)
            && !request.isReplaying()
            && store != null
            && store.isTiered()
            && store.hasOutrunDisk());
  }

  /** Points the entry at a key of a command, and returns its partition. */
  private @Nullable Partition partitionOf(Request request, int argument) {
    return keyspace
        .shardOfSlot(request.key(argument, entry).slot())
        .partition(request.db().index());
  }

  // ---- values on disk, and compressed ones

  /**
   * Whether a client's command must wait because its keys are on disk, or because its store is
   * written faster than the disk can absorb. Its locks are held. A command waits at most once.
   */
  boolean needsDisk(Request request) {
    Session session = request.session();
    if (stores.tier() == null || !request.suspension().mayOffload()) {
      return false;
    } else if (session.waiting().hasWaitedForDisk) {
      session.waiting().hasWaitedForDisk = false;
      hasLoaded = true;
      return false;
    }
    if (request.command().hasOneKey()) {
      wantIfCold(request, 1);
    } else {
      request.route(this::wantIfCold);
    }
    NamedStore store = stores.of(request.db().index());
    return !wanted.isEmpty()
        || (request.hasFlag(CommandFlags.DENYOOM | CommandFlags.MAY_REPLICATE)
            && store != null
            && store.isTiered()
            && (store.hasOutrunDisk() || (store.isOverDisk() && store.hasEvictableAbsentKeys())));
  }

  private void wantIfCold(Request request, int argument) {
    Partition partition = partitionOf(request, argument);
    ColdKeys cold = partition != null ? partition.cold() : null;
    if (partition != null
        && cold != null
        && partition.isHeld()
        && cold.needsRead(entry, true)
        && cold.needsRead(entry, request.command().needsValues(request))) {
      want(request, argument, false);
    }
  }

  private void want(Request request, int argument, boolean isAhead) {
    if (wantedBytes < WANTED_BYTES_MAX && request.length(argument) < WANTED_BYTES_MAX) {
      wantedBytes += 64L + request.length(argument);
      wanted.add(
          new Wanted(
              request.db().index(),
              request.copy(argument),
              request.command().needsValues(request),
              isAhead));
    }
  }

  /** Adds the keys of a later pipelined command to the keys to prefetch from disk. */
  public void wantAhead(Request request) {
    request.keys((i, flags) -> want(request, i, true));
  }

  /** Removes and returns the keys to prefetch from disk. */
  public List<Wanted> takeWanted() {
    List<Wanted> taken = wanted;
    wanted = new ArrayList<>();
    wantedBytes = 0;
    entry.clear();
    return taken;
  }

  /** Loads the keys of a command before it takes its locks, on a thread that may wait. */
  public void prefetch(Request request) {
    if (stores.tier() != null) {
      request.route((command, i) -> want(command, i, false));
      try {
        hasLoaded |= Wanted.prefetch(worker.context(), takeWanted(), 0) > 0;
      } catch (TierException | NoMemoryException e) {
        // Ignore the failed prefetch: the command reports the error when it loads the key itself.
      }
    }
  }

  /**
   * Returns the maximum number of bytes that one command may load from disk. More would displace
   * the data of other stores. A database without a disk has no such limit: it has values on disk
   * only after STORE.ALTER or SWAPDB, which have checked that all of them fit.
   */
  public static long loadMax(ServerContext context, int database) {
    StoreOptions options = context.keyspace().stores().options(database);
    return options.engine() == StoreOptions.Engine.MEMORY
        ? Long.MAX_VALUE
        : Math.max(options.maxmemory(), context.budget().smallShare());
  }

  /**
   * Loads the value of a key that a command has looked up, if the value is on disk and the command
   * needs it.
   */
  void load(Request request, ColdKeys cold, Entry found) {
    // String commands do not load values of other types, since they only check the type.
    if (found.isCold()
        && request.command().needsValues(request)
        && (found.isString() || !request.command().group().equals("string"))) {
      if (loadedBytes > loadMax(worker.context(), request.db().index())
          && !request.isReplaying()
          && request.command() != CommandDefinition.NONE) {
        throw new CommandError("OOM the command needs more values from disk than fit in its store");
      }
      loadedBytes += cold.load(found);
      hasLoaded = true;
    }
    cold.used(found, worker.nowMillis());
  }

  /** Points an entry at the plain form of its compressed string, if that is needed. */
  void decompress(Request request, Partition partition, Entry found) {
    if (!request.command().needsValues(request)) {
      return;
    }
    String group = request.command().group();
    if (request.command().has(CommandFlags.READONLY)
        && (group.equals("string") || group.equals("bitmap"))) {
      // For a read, decompress into a temporary copy and leave the stored value compressed.
      ColdRecord.pointAtDecompressed(found);
    } else {
      partition
          .copier()
          .storeCopy(found, partition, ColdRecord.decompressed(found), found.access());
      written.putIfAbsent(keyOf(request.db().index(), found), false);
    }
  }

  /** Moves values to disk if a command or a step of background work has filled its store. */
  public void demote(Request request) {
    boolean mayHaveGrown = hasLoaded || request.hasFlag(CommandFlags.CHANGES);
    hasLoaded = false;
    loadedBytes = 0;
    if (stores.forcedEngine() != StoreOptions.Engine.MEMORY) {
      demoteAll();
    } else {
      NamedStore store = mayHaveGrown ? stores.of(request.db().index()) : null;
      if (store != null) {
        demote(store, !request.suspension().mayOffload());
      }
    }
  }

  /**
   * Moves a store's values to disk until it is within its memory limit.
   *
   * @param mayTakeLong if false, slow work is left to the disk tier's threads
   */
  private void demote(NamedStore store, boolean mayTakeLong) {
    Stores.Tier tier = stores.tier();
    if (store.isTiered() && (mayTakeLong || tier == null || !tier.disk().isBehind())) {
      store.demote(store.options().maxmemory(), worker.nowMillis(), mayTakeLong);
    }
  }

  private void demoteAll() {
    for (long rest = worker.locks().held(); rest != 0; rest &= rest - 1) {
      for (int database = 0; database < keyspace.databases(); database++) {
        Partition partition = keyspace.shard(Long.numberOfTrailingZeros(rest)).partition(database);
        if (partition != null) {
          stores.demoteAll(
              partition,
              new ColdKeys.Demotion(
                  stores.forcedEngine(),
                  StoreOptions.Compression.LZ4,
                  stores.policy(database),
                  worker.nowMillis(),
                  true));
        }
      }
    }
  }

  // ---- written keys

  /**
   * Returns the expiry time for a key that is written without one, from its store's default TTL.
   */
  long defaultExpiry(Request request, NamedStore store) {
    long ttl = store.ttlMillis();
    return ttl == 0 || request.isCopying() ? Partition.NEVER : worker.nowMillis() + ttl;
  }

  /**
   * Records a written key, so that {@link #finish} applies its store's default TTL and compression.
   * A read that changes a key, as PFCOUNT does, gives it no TTL.
   */
  void written(Request request, NamedStore store, Entry key) {
    if (store.ttlMillis() > 0 || store.options().compression() != StoreOptions.Compression.NONE) {
      written.put(keyOf(store.database(), key), !request.command().has(CommandFlags.READONLY));
    }
  }

  /** Keeps {@link #finish} from giving a key an expiry. */
  void exempt(int database, Entry key) {
    written.replace(keyOf(database, key), false);
  }

  private static DatabaseKey keyOf(int database, Entry key) {
    return new DatabaseKey(database, new ByteKey(key.copyKey()));
  }

  /**
   * Applies each store's default TTL and compression to the keys that a command has written and
   * logged.
   */
  public void finish(Request request) {
    if (written.isEmpty()) {
      return;
    }
    Map<DatabaseKey, Boolean> keys = written;
    written = new LinkedHashMap<>();
    for (DatabaseKey key : keys.keySet()) {
      byte[] name = key.key().bytes();
      entry.key(name, 0, name.length, keyspace.seed());
      Partition partition = keyspace.shardOfSlot(entry.slot()).partition(key.database());
      NamedStore store = stores.of(key.database());
      if (store != null && partition != null && partition.findInMemory(entry) && entry.isPlain()) {
        try {
          if (keys.getOrDefault(key, false)) {
            expire(key, partition, defaultExpiry(request, store));
          }
          ColdRecord.compress(partition, entry, store.options().compression());
          MissRatioCurve curve = store.curve();
          if (curve != null && curve.follows(entry.hash())) {
            long bytes = partition.bytesOf(entry);
            curve.changed(entry.hash(), bytes, entry.expireAt(), worker.nowMillis());
          }
        } catch (NoMemoryException full) {
          // The command has already succeeded, so ignore the lack of memory. The key's next write
          // applies the store's settings.
        }
      }
    }
    entry.clear();
  }

  private void expire(DatabaseKey key, Partition partition, long at) {
    if (at == Partition.NEVER) {
      return;
    } else if (!entry.hasExpiry()) {
      partition.setExpiry(entry, at);
    }
    if (entry.expireAt() == at) {
      worker
          .effects()
          .begin(key.database(), 3)
          .word("PEXPIREAT")
          .bytes(key.key().bytes())
          .number(at);
    }
  }
}
