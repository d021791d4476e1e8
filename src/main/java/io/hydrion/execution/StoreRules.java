package io.hydrion.execution;

import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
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
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What named stores add before and after a handler, under its locks. Belongs to a worker, and is
 * only used once there is a store.
 */
public final class StoreRules {
  /** Commands that look at no value: they ignore, delete or replace it. So does a plain SET. */
  private static final Set<String> KEY_ONLY =
      Set.of(
          "del",
          "unlink",
          "exists",
          "type",
          "touch",
          "watch",
          "ttl",
          "pttl",
          "expiretime",
          "pexpiretime",
          "setex",
          "psetex",
          "setnx",
          "mset",
          "msetnx",
          "keys",
          "scan",
          "randomkey",
          "memory|usage",
          "object|freq",
          "object|idletime");

  /** Writes that Redis allows when memory is full, although they can add to it without end. */
  private static final Set<String> GROWING =
      Set.of("rename", "renamenx", "smove", "xreadgroup", "xclaim", "xautoclaim");

  private static final List<String> PLAIN_SET =
      List.of("ex", "px", "exat", "pxat", "nx", "xx", "keepttl");

  private static final int WANTED_BYTES_MAX = 256 * 1024;

  private final Worker worker;
  private final Keyspace keyspace;
  private final Stores stores;
  private final Entry entry = new Entry();

  /**
   * The keys that the running command has written in stores that have rules for them, and whether
   * each is to expire.
   */
  private Map<DatabaseKey, Boolean> written = new LinkedHashMap<>();

  /** What has to be read before the last command that {@link #needsDisk} can run. */
  private List<Wanted> wanted = new ArrayList<>();

  private long wantedBytes;

  /** Whether the running command has brought a value into memory. */
  private boolean hasLoaded;

  /** How much of that it has done under its locks. */
  private long loadedBytes;

  /**
   * A key to bring into memory.
   *
   * @param isAhead whether it is for a later command of a pipeline
   */
  public record Wanted(int database, byte[] key, boolean withValue, boolean isAhead) {
    /**
     * Reads those of some keys that are on disk, up to {@link #loadMax}. The caller holds no lock.
     *
     * @param aheadMax from how many bytes on it reads no more for later commands
     * @return the memory that this has taken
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

  /**
   * Prepares a command.
   *
   * @throws CommandError if it cannot run
   */
  void begin(Request request) {
    Authorization.requireDatabases(request);
    if (!stores.exists(request.db().index()) && !request.isGlobal()) {
      throw new CommandError("ERR the selected store has been dropped");
    }
    NamedStore store =
        request.command().has(CommandFlags.WRITE) && !request.isReplaying()
            ? stores.of(request.db().index())
            : null;
    if (store != null
        && (request.command().has(CommandFlags.DENYOOM)
            ? worker.isNested() && store.isOverrun()
            : GROWING.contains(request.command().name()) && store.isStalled())) {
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
      // A key that came into the index later would move the others under the handler.
      request.keys(
          (i, flags) -> {
            Partition in = partitionOf(request, i);
            if (in != null && in.cold() != null) {
              in.find(entry);
            }
          });
      entry.clear();
    }
  }

  /** Whether a write would add to much memory that only a working disk can free. */
  private boolean wouldPileUp(Request request, Stores.Tier tier) {
    if (request.command().keySpecs().isEmpty()) {
      return false;
    }
    // Even EXPIRE makes a value dirty, and each deletion leaves a tombstone.
    NamedStore store = stores.of(request.db().index());
    return tier.disk().tombstoneMemory() > worker.context().budget().smallShare()
        || (needsValue(request)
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

  private static boolean needsValue(Request request) {
    String name = request.command().fullName();
    if (!name.equals("set")) {
      return !KEY_ONLY.contains(name);
    }
    for (int i = 3; i < request.argc(); i++) {
      int at = i;
      if (!request.isLong(i) && PLAIN_SET.stream().noneMatch(word -> request.is(at, word))) {
        return true;
      }
    }
    return request.argc() < 3; // the embedding application's calls have no arguments
  }

  /**
   * Whether a client's command has to wait, because keys are on disk or its store has outrun the
   * disk; its locks are held. Once it has waited, it runs whatever has happened meanwhile.
   */
  boolean needsDisk(Request request) {
    Session session = request.session();
    if (stores.tier() == null || !request.mayOffload()) {
      return false;
    } else if (session.hasWaitedForDisk) {
      session.hasWaitedForDisk = false;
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
            && (store.hasOutrunDisk() || (store.isOverDisk() && store.hasAbsentKeys())));
  }

  private void wantIfCold(Request request, int argument) {
    Partition partition = partitionOf(request, argument);
    ColdKeys cold = partition != null ? partition.cold() : null;
    if (cold != null
        && partition.isHeld()
        && cold.needsRead(entry, true)
        && cold.needsRead(entry, needsValue(request))) {
      want(request, argument, false);
    }
  }

  private void want(Request request, int argument, boolean isAhead) {
    if (wantedBytes < WANTED_BYTES_MAX && request.length(argument) < WANTED_BYTES_MAX) {
      wantedBytes += 64L + request.length(argument);
      wanted.add(
          new Wanted(request.db().index(), request.copy(argument), needsValue(request), isAhead));
    }
  }

  /** Adds the keys of a later command of the pipeline to those that are wanted. */
  public void wantAhead(Request request) {
    request.keys((i, flags) -> want(request, i, true));
  }

  /** Removes and returns the keys that are wanted. */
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
        // The command will get the error.
      }
    }
  }

  /** From how many bytes on one command loads no more values: they would displace other stores. */
  public static long loadMax(ServerContext context, int database) {
    long limit = context.keyspace().stores().options(database).maxmemory();
    return Math.max(limit, context.budget().smallShare());
  }

  /** Gives a record that a command has found its value, if that is on disk and needed. */
  void load(Request request, ColdKeys cold, Entry found) {
    // Commands for strings only look at the type of other values.
    if (found.isCold()
        && needsValue(request)
        && (found.isString() || !request.command().group().equals("string"))) {
      if (loadedBytes > loadMax(worker.context(), request.db().index()) && !request.isReplaying()) {
        throw new CommandError("OOM the command needs more values from disk than fit in its store");
      }
      loadedBytes += cold.load(found);
      hasLoaded = true;
    }
    cold.used(found, worker.nowMillis());
  }

  /** Points an entry at the plain form of its compressed string, if that is needed. */
  void decompress(Request request, Partition partition, Entry found) {
    if (!needsValue(request)) {
      return;
    }
    String group = request.command().group();
    if (request.command().has(CommandFlags.READONLY)
        && (group.equals("string") || group.equals("bitmap"))) {
      ColdRecord.pointAtDecompressed(found); // a copy, which these commands only read
    } else {
      partition
          .copier()
          .storeCopy(found, partition, ColdRecord.decompressed(found), found.access());
      written.putIfAbsent(keyOf(request.db().index(), found), false);
    }
  }

  /** Moves values to disk if a command has filled its store. */
  public void demote(Request request) {
    boolean mayHaveGrown = hasLoaded || request.hasFlag(CommandFlags.CHANGES);
    hasLoaded = false;
    loadedBytes = 0;
    if (stores.forcedEngine() != StoreOptions.Engine.MEMORY) {
      demoteAll();
    } else {
      NamedStore store = mayHaveGrown ? stores.of(request.db().index()) : null;
      if (store != null) {
        demote(store, !request.mayOffload());
      }
    }
  }

  /**
   * @param mayTakeLong if not, whatever would is left to the threads of the tier
   */
  void demote(NamedStore store, boolean mayTakeLong) {
    Stores.Tier tier = stores.tier();
    if (store.isTiered() && (mayTakeLong || !(tier != null && tier.disk().isBehind()))) {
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

  /** When a key expires that a command writes without an expiry. */
  long defaultExpiry(Request request, NamedStore store) {
    long ttl = store.ttlMillis();
    return ttl == 0 || request.isReplaying() ? Partition.NEVER : worker.nowMillis() + ttl;
  }

  /** Notes a key for {@link #finish}. */
  void written(NamedStore store, Entry key) {
    if (store.ttlMillis() > 0 || store.options().compression() != StoreOptions.Compression.NONE) {
      written.put(keyOf(store.database(), key), true);
    }
  }

  /** Keeps {@link #finish} from giving a key an expiry. */
  void exempt(int database, Entry key) {
    written.replace(keyOf(database, key), false);
  }

  private static DatabaseKey keyOf(int database, Entry key) {
    return new DatabaseKey(database, new ByteKey(key.copyKey()));
  }

  /** Applies the settings of their stores to the keys that a command has written and logged. */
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
          // The command has succeeded. The key stays as it is until its next write.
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
