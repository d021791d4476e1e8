package io.hydrion.execution;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_EVICTION;
import static io.hydrion.config.Directives.LAZYFREE_LAZY_EXPIRE;
import static io.hydrion.config.Directives.LAZYFREE_LAZY_SERVER_DEL;

import io.hydrion.config.Settings;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange.Reason;
import io.hydrion.execution.change.KeyspaceEventCollector;
import io.hydrion.execution.change.PendingChanges;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.MissRatioCurve;
import io.hydrion.store.tier.TierException;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one database as a command sees them: expired keys do not exist, a lookup updates
 * statistics and access time, and every change is signalled to watching, listening and blocked
 * clients. Belongs to a worker; the locks of the keys' shards are held.
 */
public final class Database implements AggregateValue.Owner, ChangeOrigin {

  private static final int LAZILY_FREED_MIN = 64;

  private final Request request;
  private final Worker worker;
  private final Settings settings;
  private final ServerFlags flags;
  private final Stores stores;
  private final PendingChanges keyChanges;
  private final KeyspaceEventCollector events;
  private final BlockedClients waiters;
  private final Keyspace keyspace;
  private final CollectionViews values;
  private int index;

  Database(Request request, Worker worker) {
    this.request = request;
    this.worker = worker;
    ServerContext context = worker.context();
    settings = context.settings();
    flags = context.flags();
    stores = context.keyspace().stores();
    keyChanges = worker.keyChanges();
    events = worker.events();
    values = new CollectionViews(request, this);
    waiters = context.waiters();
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
  private int added(Entry entry) {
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
  private void sample(Entry entry, boolean isRead, boolean exists) {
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

  private void count(NamedStore.Count what) {
    NamedStore store = stores.of(index);
    if (store != null) {
      store.count(what);
    }
  }

  private void miss(Entry entry) {
    count(NamedStore.Count.MISSES);
    sample(entry, true, false);
    worker.stats().keyspaceMisses++;
    notifyEvent(entry, KeyspaceEvents.KEY_MISS, "keymiss");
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
    boolean found = lookUp(entry, flags.expiresKeys());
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
        signalExpired(entry);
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

  /**
   * Wakes clients that wait for new entries of a stream that is about to be replaced or removed.
   */
  private void wakeStreamReaders(Entry entry) {
    if (entry.exists() && entry.type() == ValueType.STREAM) {
      ready(entry);
    }
  }

  /**
   * Counts a value that is about to be removed if Redis would free it in the background, as it does
   * with values of more than 64 allocations.
   *
   * @param lazily whether Redis frees values lazily in this case
   */
  public void countLazyFree(Entry entry, boolean lazily) {
    if (lazily
        && entry.exists()
        && entry.encoding() == Encoding.LINKED
        && AggregateValue.of(partition(entry), entry).size() > LAZILY_FREED_MIN) {
      worker.stats().lazyFreed++;
    }
  }

  /** The type of a key's value; null when there is none. */
  public static @Nullable ValueType typeOf(Entry entry) {
    return entry.exists() ? entry.type() : null;
  }

  /**
   * Publishes the keyspace events for overwriting a value of type {@code old}. Does nothing if
   * {@code old} is null.
   */
  public void signalOverwritten(Entry entry, @Nullable ValueType old) {
    if (old != null) {
      notifyEvent(entry, KeyspaceEvents.OVERWRITTEN, "overwritten");
      if (old != entry.type()) {
        notifyEvent(entry, KeyspaceEvents.TYPE_CHANGED, "type_changed");
      }
    }
  }

  private void signalReplaced(Entry entry) {
    wakeStreamReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_SERVER_DEL));
  }

  /** Counts an expired key and publishes its event; the caller removes it. */
  public void signalExpired(Entry entry) {
    wakeStreamReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_EXPIRE));
    worker.stats().expiredKeys++;
    worker.effects().deleted(index, entry, LAZYFREE_LAZY_EXPIRE);
    signal(entry, Reason.EXPIRY, KeyspaceEvents.EXPIRED, "expired");
  }

  /** Records that a key has migrated to another cluster node. The caller removes the key. */
  public void signalMoved(Entry entry) {
    wakeStreamReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_SERVER_DEL));
    worker.effects().deleted(index, entry, LAZYFREE_LAZY_SERVER_DEL);
    record(entry, Reason.SLOT_MOVE, "");
  }

  /** Publishes the event of a key that is being evicted; the caller removes it. */
  public void signalEvicted(Entry entry) {
    wakeStreamReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_EVICTION));
    count(NamedStore.Count.EVICTED_KEYS);
    worker.effects().deleted(index, entry, LAZYFREE_LAZY_EVICTION);
    signal(entry, Reason.EVICTION, KeyspaceEvents.EVICTED, "evicted");
  }

  /** Sets a key to a string. */
  public void setString(Entry entry, byte[] value, int off, int len, long expireAt) {
    Encoding encoding =
        len <= Bytes.LONG_TEXT_MAX && Bytes.isLong(value, off, len) ? Encoding.INT : Encoding.RAW;
    ValueType old = typeOf(entry);
    store(entry, encoding, len, expireAt, false);
    Buffers.copy(value, off, entry.bytes(), entry.valueOffset(), len);
    signalOverwritten(entry, old);
    changedValue(entry);
  }

  /** Sets a key to an argument of the running command. A large one is not copied. */
  public void setString(Entry entry, int argument, long expireAt) {
    int length = request.length(argument);
    LargeArgument large = length < Arena.SHARED_MIN ? null : request.largeArgument(argument);
    if (large == null) {
      setString(entry, request.bytes(argument), request.offset(argument), length, expireAt);
      return;
    }
    ValueType old = typeOf(entry);
    partition(entry)
        .offering(
            large.span(),
            large.offset(),
            length,
            () -> store(entry, Encoding.RAW, length, expireAt, false));
    if (entry.bytes() != large.span().buffer() || entry.valueOffset() != large.offset()) {
      Buffers.copy(large.bytes(), 0, entry.bytes(), entry.valueOffset(), length);
    }
    signalOverwritten(entry, old);
    changedValue(entry);
  }

  /** Replies with a range of a key's string. A large one is sent from where it is stored. */
  public void reply(Entry entry, int from, int length, RespWriter out) {
    if (length < Arena.SHARED_MIN) {
      out.bulk(entry.bytes(), entry.valueOffset() + from, length);
    } else {
      out.bulk(
          entry.bytes(), entry.valueOffset() + from, length, partition(entry).shareableSpan(entry));
    }
  }

  /** Replies with the whole string value of a key. */
  public void reply(Entry entry, RespWriter out) {
    reply(entry, 0, entry.valueLength(), out);
  }

  /**
   * Sets a key to a string of the given length, which the caller writes, and signals the change.
   * The old value is lost.
   */
  public void newString(Entry entry, int length, Encoding encoding, long expireAt) {
    ValueType old = typeOf(entry);
    store(entry, encoding, length, expireAt, false);
    signalOverwritten(entry, old);
    changedValue(entry);
  }

  /**
   * Changes the length of a key's string, keeping its first bytes; the caller writes the rest.
   * Signals the change.
   */
  public void resizeString(Entry entry, int length, Encoding encoding) {
    resizeQuietly(entry, length, encoding);
    changedValue(entry);
  }

  /** As {@link #resizeString}, but the caller signals the change, if there is one. */
  public void resizeQuietly(Entry entry, int length, Encoding encoding) {
    if (wouldEmptyTheCache(length) && (!entry.exists() || length > entry.valueLength())) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
    store(entry, encoding, length, entry.exists() ? entry.expireAt() : Partition.NEVER, true);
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

  /** Sets a key to a string with a media type. */
  public void setTyped(
      Entry entry, ByteBuffer value, int off, int len, byte[] contentType, long expireAt) {
    ValueType old = typeOf(entry);
    partition(entry).storeTyped(entry, len, contentType, expireAt, beforeStore(entry), false);
    Buffers.copy(value, off, entry.bytes(), entry.valueOffset(), len);
    signalStored(entry, old);
  }

  /** Sets a key to a number in decimal; the expiry stays. */
  public void setInteger(Entry entry, long value) {
    int length = Bytes.decimalLength(value);
    store(entry, Encoding.INT, length, entry.exists() ? entry.expireAt() : Partition.NEVER, false);
    Buffers.putDecimal(entry.bytes(), entry.valueOffset(), value);
    changedValue(entry);
  }

  private void store(Entry entry, Encoding encoding, int length, long expireAt, boolean keep) {
    store(entry, ValueType.STRING, encoding, length, expireAt, keep);
  }

  private void store(
      Entry entry, ValueType type, Encoding encoding, int length, long expireAt, boolean keep) {
    boolean isNew = !entry.exists();
    if (!isNew && type != ValueType.STREAM) {
      wakeStreamReaders(entry);
    }
    int access = isNew ? added(entry) : entry.access();
    long at = expireAt;
    NamedStore store = stores.of(index);
    if (store != null
        && type == ValueType.STRING
        && !store.canHold(length)
        && !request.isReplaying()) { // a string can outgrow its store, e.g. by SETRANGE
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(store.tooLarge());
    } else if (store != null
        && isNew
        // Apply the store's default TTL now, because adding a TTL later would copy the key and its
        // value.
        && expireAt == Partition.NEVER) {
      at = worker.storeRules().defaultExpiry(request, store);
      written(entry);
    }
    partition(entry).store(entry, type, encoding, length, at, access, keep);
    if (isNew) {
      notifyEvent(entry, KeyspaceEvents.NEW, "new");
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
    signalStored(entry, old);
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

  /**
   * Updates the memory accounting of an object that was modified in place, and signals the change.
   */
  public void changedObject(Entry entry) {
    partition(entry).recountObject(entry);
    changedValue(entry);
  }

  /** Returns the access bits for a key that gets a new value. */
  private int beforeStore(Entry entry) {
    wakeStreamReaders(entry);
    return entry.exists() ? entry.access() : added(entry);
  }

  private void signalStored(Entry entry, @Nullable ValueType old) {
    if (old == null) {
      notifyEvent(entry, KeyspaceEvents.NEW, "new");
    } else if (old != ValueType.OBJECT || !entry.isObject()) {
      signalOverwritten(entry, old);
    }
    changedValue(entry);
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
   * Signals a change of a collection's elements with an event of its type, and removes the key if
   * the collection has become empty.
   */
  public void changedElements(Entry entry, AggregateValue value, String event) {
    changedElements(entry, value, event, 1);
  }

  /**
   * Signals the given number of changes to a collection's elements, and removes the key if the
   * collection has become empty.
   */
  public void changedElements(Entry entry, AggregateValue value, String event, long changes) {
    changedElements(entry, event, changes);
    if (value.isEmpty()) {
      deleteEmptied(entry);
    }
  }

  private void changedElements(Entry entry, String event, long changes) {
    worker.stats().dirty += changes;
    signalChange(entry, eventClass(entry.type()), event);
  }

  /** Signals the removal of all elements of a collection, and removes its key. */
  public void removedElements(Entry entry, AggregateValue value, String event) {
    changedElements(entry, event, value.size());
    deleteEmptied(entry);
  }

  private void deleteEmptied(Entry entry) {
    signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, "del");
    partition(entry).delete(entry);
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
    signalOverwritten(to, old);
    changedElements(to, event, changes);
  }

  /**
   * Replaces a key's value with a draft (a temporary value), which is consumed. The caller signals
   * the change.
   */
  public void storeDraft(Entry to, ValueDraft draft, long expireAt) {
    boolean isNew = !to.exists();
    countLazyFree(to, settings.get(LAZYFREE_LAZY_SERVER_DEL));
    Entry from = draft.entry();
    if (expireAt != Partition.NEVER) {
      draft.partition().setExpiry(from, expireAt);
    }
    from.setAccess(isNew ? added(to) : to.access());
    partition(to).copier().storeMoved(to, draft.partition(), from);
    if (isNew) {
      notifyEvent(to, KeyspaceEvents.NEW, "new");
    }
    ready(to);
  }

  /**
   * Records the hash field at an argument index as changed, for the notification that {@link
   * #changedFields} sends.
   */
  public void changesField(int argument) {
    if (flags.notifiesFields()) {
      events.changed.add(
          request.buffer(argument), request.offset(argument), request.length(argument));
    }
  }

  /** Records that fields of a hash have expired and been removed, if there are any. */
  public void expiredFields(Entry entry, HashValue fields) {
    if (fields.expired() > 0) {
      changedFields(entry, fields, 0, "", null);
    }
  }

  /**
   * Signals the expiry of hash fields, if any, and then the changes recorded by {@link
   * #changesField}. Removes the key if the hash has become empty.
   *
   * @param also a second keyspace event for the same changes
   */
  public void changedFields(
      Entry entry, HashValue fields, int changes, String event, @Nullable String also) {
    int expired = fields.expired();
    if (expired > 0) {
      worker.stats().expiredFields += expired;
      written(entry);
      record(entry, Reason.FIELD_EXPIRY, "hexpired");
      events.add(index, entry, "hexpired", events.expired);
    }
    if (changes > 0) {
      worker.stats().dirty += changes;
      written(entry);
      record(entry, Reason.WRITE, event);
      events.add(index, entry, event, events.changed);
      if (also != null) {
        events.add(index, entry, also, events.changed);
      }
    }
    if (expired + changes > 0 && fields.isEmpty()) {
      signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, "del");
      if (entry.exists()) {
        partition(entry).delete(entry);
      }
    }
  }

  /** Removes up to {@code most} expired fields of a key's hash, and returns how many it found. */
  public int sweepFields(Entry entry, int most) {
    try {
      if (!peek(entry)) {
        return 1;
      }
    } catch (TierException | NoMemoryException e) {
      return 1; // retry this hash later; other keys must still expire
    }
    HashValue fields = values.hash(entry);
    int met = fields.sweep(most);
    expiredFields(entry, fields);
    return Math.max(1, met);
  }

  /**
   * Copies the value and the expiry of a record to a key.
   *
   * @param fromDatabase the database that the record is in
   */
  public void storeCopy(Entry to, int fromDatabase, Entry from) {
    signalReplaced(to);
    partition(to).copier().storeCopy(to, partition(fromDatabase, from), from, added(to));
    stored(to);
  }

  /**
   * As {@link #storeCopy}, for a record that is deleted next: its access time or frequency moves
   * too.
   */
  public void storeMoved(Entry to, int fromDatabase, Entry from) {
    signalReplaced(to);
    partition(to).copier().storeMoved(to, partition(fromDatabase, from), from);
    stored(to);
  }

  private Partition partition(int database, Entry entry) {
    return keyspace.shardOfSlot(entry.slot()).partitionForWrite(database);
  }

  private void stored(Entry to) {
    notifyEvent(to, KeyspaceEvents.NEW, "new");
    if (!to.isString()) {
      ready(to);
    }
  }

  /** Removes an existing key; the caller names the event ("del", "rename_from", ...). */
  public void delete(Entry entry, String event) {
    wakeStreamReaders(entry);
    worker.stats().dirty++;
    signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, event);
    partition(entry).delete(entry);
  }

  /** Sets when a key expires, and signals it as "expire". */
  public void setExpiry(Entry entry, long expireAt) {
    partition(entry).setExpiry(entry, expireAt);
    changed(entry, KeyspaceEvents.GENERIC, "expire");
  }

  /** Removes a key's expiry, and signals it as "persist". */
  public void persist(Entry entry) {
    partition(entry).setExpiry(entry, Partition.NEVER);
    changed(entry, KeyspaceEvents.GENERIC, "persist");
    if (stores.isUsed()) {
      worker.storeRules().exempt(index, entry);
    }
  }

  /** Signals a change of a value, with the keyspace event declared in the command's spec. */
  public void changedValue(Entry entry) {
    changed(entry, eventClass(entry.type()), request.command().event());
  }

  /**
   * Signals the given number of changes to a value, with the keyspace event declared in the
   * command's spec.
   */
  public void changedValue(Entry entry, long changes) {
    worker.stats().dirty += changes - 1;
    changedValue(entry);
  }

  private static int eventClass(ValueType type) {
    return switch (type) {
      case STRING -> KeyspaceEvents.STRING;
      case LIST -> KeyspaceEvents.LIST;
      case SET -> KeyspaceEvents.SET;
      case SORTED_SET -> KeyspaceEvents.ZSET;
      case HASH -> KeyspaceEvents.HASH;
      case STREAM -> KeyspaceEvents.STREAM;
      case ARRAY -> KeyspaceEvents.ARRAY;
      case OBJECT -> KeyspaceEvents.MODULE;
    };
  }

  /** Signals a change of a key. */
  public void changed(Entry entry, int eventClass, String event) {
    worker.stats().dirty++;
    signalChange(entry, eventClass, event);
  }

  /** Signals a change to watching and listening clients, without counting another change. */
  public void signalChange(Entry entry, int eventClass, String event) {
    written(entry);
    signal(entry, Reason.WRITE, eventClass, event);
  }

  /**
   * Resets a changed key's access bits if the eviction policy requires it. Looks the key up again,
   * because the change may have moved or removed its record.
   */
  private void renew(Entry entry) {
    if (policy().renewsOnChange() && entry.exists() && partition(entry).findInMemory(entry)) {
      entry.setAccess(added(entry));
    }
  }

  private void written(Entry entry) {
    renew(entry);
    sample(entry, false, entry.exists());
    NamedStore store = stores.of(index);
    if (store != null && !worker.isReplaying()) {
      store.noteWrite();
    }
    if (store != null && request.command() != CommandDefinition.NONE) {
      worker.storeRules().written(store, entry);
    }
  }

  private void signal(Entry entry, Reason change, int eventClass, String event) {
    if (change == Reason.DELETE || change == Reason.EXPIRY) {
      sample(entry, false, false);
    }
    record(entry, change, event);
    notifyEvent(entry, eventClass, event);
  }

  private void record(Entry entry, Reason change, String event) {
    keyChanges.add(index, entry, change, event, this);
  }

  /** Signals a change that, as in Redis, neither fails a WATCH nor publishes an event. */
  public void invalidate(Entry entry) {
    record(entry, Reason.METADATA, "");
  }

  /**
   * Signals a change of a stream's groups with an event (empty: none); it does not invalidate
   * WATCH.
   */
  public void changedGroups(Entry entry, String event) {
    worker.stats().dirty++;
    renew(entry);
    record(entry, Reason.METADATA, event);
    if (!event.isEmpty()) {
      notifyEvent(entry, KeyspaceEvents.STREAM, event);
    }
  }

  private void notifyEvent(Entry entry, int eventClass, String event) {
    events.add(index, entry, eventClass, event);
  }

  /** Signals to clients blocked on a key that they may now be served. */
  public void ready(Entry entry) {
    if (waiters.size() > 0) {
      DatabaseKey key = waiters.awaited(index, entry);
      if (key != null) {
        worker.changes().addReady(key);
      }
    }
  }

  // ---- ChangeOrigin implementation

  @Override
  public Session client() {
    return request.client();
  }

  @Override
  public boolean isReplaying() {
    return request.isReplaying();
  }

  @Override
  public boolean isCompound() {
    return !worker.locks().isForOneKey();
  }

  @Override
  public long nowMillis() {
    return worker.nowMillis();
  }

  @Override
  public void beforeReply(Supplier<? extends CompletionStage<?>> task) {
    worker.changes().addFirst(() -> flushAfter(task.get()));
  }

  private void flushAfter(CompletionStage<?> task) {
    Session writer = worker.current();
    if (writer != null) {
      writer.output().flushAfter(task);
    }
  }
}
