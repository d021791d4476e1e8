package io.hydrion.execution;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_SERVER_DEL;

import io.hydrion.config.Settings;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.change.KeyChange.Reason;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator.Promise;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.PartitionScanner.FieldExpiryVisitor;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.MissRatioCurve;
import io.hydrion.store.tier.TierException;
import io.hydrion.store.type.ValueDraft;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The keys of one database as a command sees them: expired keys do not exist, a lookup updates
 * statistics and access time, and every change is signalled to watching, listening and blocked
 * clients. Belongs to a worker; the locks of the keys' shards are held.
 */
public final class Database implements AggregateValue.Owner {
  private static final Logger LOG = LoggerFactory.getLogger(Database.class);

  /**
   * Loading this many bytes from disk counts as much as sweeping one field, so that a step of
   * background expiry brings only a bounded amount into memory.
   */
  private static final int LOADED_BYTES_PER_FIELD = 1024;

  private final Request request;
  private final Worker worker;
  private final Settings settings;
  private final ServerFlags flags;
  private final Stores stores;
  private final Keyspace keyspace;
  private final KeySignals signals;
  private final StringValues strings;
  private final CollectionViews values;
  private int index;

  Database(Request request, Worker worker) {
    this.request = request;
    this.worker = worker;
    ServerContext context = worker.context();
    settings = context.settings();
    flags = context.flags();
    stores = context.keyspace().stores();
    signals = new KeySignals(request, this);
    strings = new StringValues(request, this);
    values = new CollectionViews(request, this);

    keyspace = context.keyspace();
  }

  /** Switches to another database. */
  public void select(int database) {
    index = database;
  }

  public int index() {
    return index;
  }

  /**
   * Returns the views for accessing this database's collection values, such as lists and hashes.
   */
  public CollectionViews values() {
    return values;
  }

  public StringValues strings() {
    return strings;
  }

  public KeySignals signals() {
    return signals;
  }

  Worker worker() {
    return worker;
  }

  /**
   * Returns this database's eviction policy, which defines the meaning of each key's access bits.
   */
  public EvictionPolicy policy() {
    return stores.policy(index);
  }

  /** Returns the initial access bits (eviction metadata) of a new key. */
  int added(Entry entry) {
    return policy().added(entry.hash(), worker.nowMillis());
  }

  /** Looks up a key to read it: counts a hit or a miss and marks the key as used. */
  public boolean read(Entry entry) {
    boolean found = lookUp(entry, flags.expiresKeys());
    if (found) {
      hit(entry);
      used(entry);
      decompress(entry);
    } else {
      miss(entry);
    }
    return found;
  }

  /** As {@link #read}, but does not mark the key as used. */
  public boolean readQuietly(Entry entry) {
    boolean found = peek(entry);
    if (found) {
      hit(entry);
    } else {
      miss(entry);
    }
    return found;
  }

  /** As {@link #readQuietly}, but publishes no event for a miss (OBJECT and similar). */
  public boolean inspect(Entry entry) {
    boolean found = peek(entry);
    if (found) {
      worker.stats().keyspaceHits++;
    } else {
      worker.stats().keyspaceMisses++;
    }
    return found;
  }

  private void hit(Entry entry) {
    worker.stats().keyspaceHits++;
    count(NamedStore.Count.HITS);
    sample(entry, true, true);
  }

  /** Reports a read or change of a key to its store's miss ratio curve, if the key is sampled. */
  void sample(Entry entry, boolean isRead, boolean exists) {
    MissRatioCurve curve = stores.curve(index);
    if (curve != null && curve.follows(entry.hash())) {
      long bytes = exists ? partition(entry).bytesOf(entry) : 0;
      long expireAt = exists ? entry.expireAt() : Partition.NEVER;
      if (isRead) {
        curve.read(entry.hash(), bytes, expireAt, worker.nowMillis());
      } else {
        curve.changed(entry.hash(), bytes, expireAt, worker.nowMillis());
      }
    }
  }

  /**
   * Reports the deletion of a missing key to the miss ratio curve, since a larger cache might still
   * have held the key.
   */
  public void deleteMissing(Entry entry) {
    sample(entry, false, false);
  }

  void count(NamedStore.Count what) {
    NamedStore store = stores.of(index);
    if (store != null) {
      store.count(what);
    }
  }

  private void miss(Entry entry) {
    count(NamedStore.Count.MISSES);
    sample(entry, true, false);
    worker.stats().keyspaceMisses++;
    signals.notifyEvent(entry, KeyspaceEvents.KEY_MISS, "keymiss");
  }

  /** Looks up a key to change it: marks it as used, but counts neither hit nor miss. */
  public boolean write(Entry entry) {
    boolean found = lookUp(entry, true);
    if (found) {
      used(entry);
      decompress(entry);
    }
    return found;
  }

  /** Marks a key as used, unless the client has CLIENT NO-TOUCH on. */
  private void used(Entry entry) {
    if (!request.session().modes().isNoTouch
        || request.command().has(CommandTrait.OVERRIDES_NO_TOUCH)) {
      int bits = policy().used(entry.hash(), entry.access(), worker.nowMillis());
      if (bits != entry.access()) {
        entry.setAccess(bits);
      }
    }
  }

  /** Looks up a key without side effects, except that an expired key is removed. */
  public boolean peek(Entry entry) {
    return peek(entry, flags.expiresKeys());
  }

  /**
   * Looks up a key to delete it. Like {@link #write}, this removes an expired key also where keys
   * do not expire by themselves, as on a replica.
   */
  public boolean peekToDelete(Entry entry) {
    return peek(entry, true);
  }

  private boolean peek(Entry entry, boolean removesExpired) {
    boolean found = lookUp(entry, removesExpired);
    if (found) {
      decompress(entry);
    }
    return found;
  }

  private void decompress(Entry entry) {
    if (entry.isCompressed()) {
      worker.storeRules().decompress(request, partition(entry), entry);
    }
  }

  /** Looks up a key. An expired key counts as missing, whether or not it is removed. */
  private boolean lookUp(Entry entry, boolean removesExpired) {
    Shard shard = keyspace.shardOfSlot(entry.slot());
    Partition partition = shard.partition(index);
    if (partition == null || !partition.find(entry)) {
      if (partition == null) {
        entry.absent();
      }
      return false;
    }
    if (isExpired(entry)) {
      if (removesExpired) {
        signals.expired(entry);
        partition.delete(entry);
        // Repeat the lookup after deleting the expired key, so that the entry points to where the
        // key would be inserted.
        partition.find(entry);
      } else {
        entry.absent();
      }
      return false;
    }
    ColdKeys cold = partition.cold();
    if (cold != null) {
      worker.storeRules().load(request, cold, entry);
    }
    if (request.hasFlag(CommandFlags.CHANGES)) {
      partition.beforeChange(entry);
    }
    return true;
  }

  /** Whether a record that still exists has expired. */
  public boolean isExpired(Entry entry) {
    return entry.hasExpiry() && entry.expireAt() <= worker.nowMillis() && !request.ignoresExpiry();
  }

  /** The type of a key's value; null when there is none. */
  public static @Nullable ValueType typeOf(Entry entry) {
    return entry.exists() ? entry.type() : null;
  }

  /**
   * Whether a value of this size exceeds the whole memory limit, so that storing it would evict all
   * other keys and then the value itself.
   */
  public boolean wouldEmptyTheCache(long bytes) {
    return bytes > Heap.UNCHECKED_MAX
        && bytes > worker.context().budget().limit()
        && policy().scope() != EvictionPolicy.Scope.NONE
        && !request.isReplaying()
        && !request.session().isPrimary();
  }

  /**
   * Rejects a value that is too large for this database's store, which would otherwise evict all
   * other keys and then the value itself.
   *
   * @throws CommandError OOM
   */
  public void requireFit(long bytes) {
    NamedStore store = stores.of(index);
    if (store != null && !store.canHold(bytes) && !request.isReplaying()) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(store.tooLarge());
    }
  }

  /**
   * Checks a whole value that arrives at a key. It may always replace a value that is no smaller.
   */
  private void requireFit(Entry to, Partition source, Entry from) {
    if (stores.of(index) != null) {
      long bytes = source.valueMemory(from);
      if (!to.exists() || bytes > partition(to).valueMemory(to)) {
        requireFit(bytes);
      }
    }
  }

  void store(
      Entry entry, ValueType type, Encoding encoding, int length, long expireAt, boolean keep) {
    boolean isNew = !entry.exists();
    if (!isNew && type != ValueType.STREAM) {
      signals.wakeReaders(entry);
    }
    int access = isNew ? added(entry) : entry.access();
    long at = expireAt;
    NamedStore store = stores.of(index);
    if (store != null && type == ValueType.STRING) {
      requireFit(length); // a string can outgrow its store, e.g. by SETRANGE
    }
    if (store != null
        && isNew
        // Apply the store's default TTL now, because adding a TTL later would copy the key and its
        // value.
        && expireAt == Partition.NEVER) {
      at = worker.storeRules().defaultExpiry(request, store);
      signals.written(entry);
    }
    partition(entry).store(entry, type, encoding, length, at, access, keep);
    if (isNew) {
      signals.notifyEvent(entry, KeyspaceEvents.NEW, "new");
    }
  }

  /** The partition that an entry's key belongs to. */
  public Partition partition(Entry entry) {
    return partition(index, entry);
  }

  /** Sets a key to an object, and signals the change. */
  public void setObject(Entry entry, ObjectValue value, long expireAt) {
    ValueType old = typeOf(entry);
    partition(entry).storeObject(entry, value, expireAt, beforeStore(entry));
    signals.stored(entry, old);
    signals.ready(entry);
  }

  /**
   * The object at a key that has just been looked up; null when there is none.
   *
   * @throws CommandError WRONGTYPE
   */
  public <T extends ObjectValue> @Nullable T object(Entry entry, Class<T> type) {
    require(entry, ValueType.OBJECT);
    ObjectValue value = entry.exists() ? partition(entry).object(entry) : null;
    if (value != null && !type.isInstance(value)) {
      throw new CommandError(Errors.WRONG_TYPE);
    }
    return type.cast(value);
  }

  /** Returns the access bits for a key that gets a new value. */
  int beforeStore(Entry entry) {
    signals.wakeReaders(entry);
    return entry.exists() ? entry.access() : added(entry);
  }

  // ---- collections

  @Override
  public void store(Entry entry, ValueType type, Encoding encoding, int n) {
    store(entry, type, encoding, n, entry.exists() ? entry.expireAt() : Partition.NEVER, true);
  }

  @Override
  public Settings limits() {
    return settings;
  }

  /**
   * Checks the type of a key that has just been looked up, if it exists.
   *
   * @throws CommandError WRONGTYPE
   */
  public static void require(Entry entry, ValueType type) {
    if (entry.exists() && entry.type() != type) {
      throw new CommandError(Errors.WRONG_TYPE);
    }
  }

  /**
   * Replaces a key's value with a draft (a temporary value), which is consumed, and signals the
   * changes with a keyspace event of the value's type.
   *
   * @throws NoMemoryException when there is no memory; the key keeps its old value
   */
  public void storeDraft(Entry to, ValueDraft draft, long expireAt, String event, long changes) {
    ValueType old = typeOf(to);
    storeDraft(to, draft, expireAt);
    signals.overwritten(to, old);
    signals.changedElements(to, event, changes);
  }

  /**
   * Replaces a key's value with a draft (a temporary value), which is consumed. The caller signals
   * the change.
   */
  public void storeDraft(Entry to, ValueDraft draft, long expireAt) {
    requireFit(to, draft.partition(), draft.entry());
    WriteChecks.ofCopy(request, to, draft.partition(), draft.entry());
    boolean isNew = !to.exists();
    signals.countLazyFree(to, settings.get(LAZYFREE_LAZY_SERVER_DEL));
    Entry from = draft.entry();
    if (expireAt != Partition.NEVER) {
      draft.partition().setExpiry(from, expireAt);
    }
    from.setAccess(isNew ? added(to) : to.access());
    partition(to).copier().storeMoved(to, draft.partition(), from);
    if (isNew) {
      signals.notifyEvent(to, KeyspaceEvents.NEW, "new");
    }
    signals.ready(to);
  }

  /**
   * Removes a key if it has expired, or else up to {@code most} expired fields of its hash. This is
   * for background work, which a failure of one key must not stop.
   *
   * @return the work done, counted in fields and at least 1, or {@link FieldExpiryVisitor#FAILED}
   */
  public int sweep(Entry entry, int most) {
    try {
      boolean wasCold = entry.isCold();
      if (!peek(entry)) {
        return 1;
      }
      long loaded = wasCold ? partition(entry).bytesOf(entry) : 0;
      HashValue fields = values.hash(entry);
      int met = fields.sweep(most);
      signals.expiredFields(entry, fields);
      return Math.max(1, met) + (int) (loaded / LOADED_BYTES_PER_FIELD);
    } catch (TierException | NoMemoryException e) {
      return FieldExpiryVisitor.FAILED; // the disk tier reports its own failures
    } catch (RuntimeException e) {
      LOG.error("The expiry of a key in database {} has failed", index, e);
      return FieldExpiryVisitor.FAILED;
    }
  }

  /**
   * Copies the value, the expiry and the blessing of a record to a key.
   *
   * @param fromDatabase the database that the record is in
   */
  public void storeCopy(Entry to, int fromDatabase, Entry from) {
    requireFit(to, partition(fromDatabase, from), from);
    WriteChecks.ofCopy(request, to, partition(fromDatabase, from), from);
    long bytes = partition(fromDatabase, from).bytesOf(from);
    try (Promise promise = keyspace.slabs().promise(from.isLinked() ? bytes : 0)) {
      signals.replaced(to);
      partition(to).copier().storeCopy(to, partition(fromDatabase, from), from, added(to));
    }
    stored(to, from.isBlessed());
  }

  /**
   * As {@link #storeCopy}, for a record that is deleted next: its access time or frequency moves
   * too.
   */
  public void storeMoved(Entry to, int fromDatabase, Entry from) {
    if (fromDatabase != index) {
      requireFit(to, partition(fromDatabase, from), from);
    }
    WriteChecks.ofCopy(request, to, partition(fromDatabase, from), from);
    signals.replaced(to);
    partition(to).copier().storeMoved(to, partition(fromDatabase, from), from);
    stored(to, from.isBlessed());
  }

  private Partition partition(int database, Entry entry) {
    return keyspace.shardOfSlot(entry.slot()).partitionForWrite(database);
  }

  private void stored(Entry to, boolean isBlessed) {
    partition(to).setBlessed(to, isBlessed);
    signals.notifyEvent(to, KeyspaceEvents.NEW, "new");
    if (!to.isString()) {
      signals.ready(to);
    }
  }

  /**
   * Removes an existing key, and signals that; the caller names the event ("del", "rename_from",
   * ...).
   */
  public void delete(Entry entry, String event) {
    signals.wakeReaders(entry);
    worker.stats().dirty++;
    signals.signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, event);
    partition(entry).delete(entry);
  }

  /** Sets when a key expires, and signals it as "expire". */
  public void setExpiry(Entry entry, long expireAt) {
    partition(entry).setExpiry(entry, expireAt);
    signals.changed(entry, KeyspaceEvents.GENERIC, "expire");
  }

  /** Removes a key's expiry, and signals it as "persist". */
  public void persist(Entry entry) {
    partition(entry).setExpiry(entry, Partition.NEVER);
    signals.changed(entry, KeyspaceEvents.GENERIC, "persist");
    if (stores.isUsed()) {
      worker.storeRules().exempt(index, entry);
    }
  }

  /** Changes whether a key is protected from eviction, and signals it as "bless" or "unbless". */
  public void setBlessed(Entry entry, boolean value) {
    partition(entry).setBlessed(entry, value);
    worker.stats().dirty++;
    signals.signal(entry, Reason.WRITE, KeyspaceEvents.GENERIC, value ? "bless" : "unbless");
  }
}
