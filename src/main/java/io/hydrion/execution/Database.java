package io.hydrion.execution;

import io.hydrion.config.ConfigView;
import io.hydrion.config.KeyspaceEvents;
import io.hydrion.config.Settings;
import io.hydrion.model.Flags;
import io.hydrion.session.DatabaseKey;
import io.hydrion.session.Waiters;
import io.hydrion.session.Watches;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ArrayValue;
import io.hydrion.store.Draft;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.HashValue;
import io.hydrion.store.Keyspace;
import io.hydrion.store.ListValue;
import io.hydrion.store.Partition;
import io.hydrion.store.SetValue;
import io.hydrion.store.Shard;
import io.hydrion.store.SortedSetValue;
import io.hydrion.store.StoreFullException;
import io.hydrion.store.StreamValue;
import io.hydrion.store.ValueType;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one database as a command sees them: expired keys do not exist, a lookup updates
 * statistics and access time, and every change is signalled to watching, listening and blocked
 * clients. Belongs to a worker; the locks of the keys' shards are held.
 */
public final class Database implements AggregateValue.Owner {
  private static final int LAZILY_FREED_MIN = 64;

  private final Request request;
  private final Worker worker;
  private final Settings settings;
  private final Conditions conditions;
  private final KeyUsage usage;
  private final Watches watches;
  private final Waiters waiters;
  private final Keyspace keyspace;
  private final List<Draft> drafts = new ArrayList<>();
  private int index;
  private @Nullable SetValue set;
  private @Nullable SetValue otherSet;
  private @Nullable HashValue hash;
  private @Nullable StreamValue stream;
  private @Nullable ArrayValue array;
  private @Nullable SortedSetValue sortedSet;
  private @Nullable ListValue list;
  private @Nullable ListValue otherList;
  private final HashValue.ExpiredVisitor onExpiredField = this::fieldExpires;

  /** The names of fields of the current hash that have expired, or changed, if they are wanted. */
  private final List<byte[]> expiredNames = new ArrayList<>();

  private final List<byte[]> changedNames = new ArrayList<>();

  Database(Request request, Worker worker) {
    this.request = request;
    this.worker = worker;
    Environment environment = worker.environment();
    settings = environment.settings();
    conditions = environment.conditions();
    usage = environment.usage();
    watches = environment.watches();
    waiters = environment.waiters();
    keyspace = environment.keyspace();
  }

  /** Switches to another database. */
  public void select(int database) {
    index = database;
  }

  public int index() {
    return index;
  }

  /** Looks up a key to read it: counts a hit or a miss and marks the key as used. */
  public boolean read(Entry e) {
    boolean found = peek(e);
    if (found) {
      worker.stats().keyspaceHits++;
      used(e);
    } else {
      miss(e);
    }
    return found;
  }

  /** As {@link #read}, but does not mark the key as used. */
  public boolean readQuietly(Entry e) {
    boolean found = peek(e);
    if (found) {
      worker.stats().keyspaceHits++;
    } else {
      miss(e);
    }
    return found;
  }

  /** As {@link #readQuietly}, but publishes no event for a miss (OBJECT and similar). */
  public boolean inspect(Entry e) {
    boolean found = peek(e);
    if (found) {
      worker.stats().keyspaceHits++;
    } else {
      worker.stats().keyspaceMisses++;
    }
    return found;
  }

  private void miss(Entry e) {
    worker.stats().keyspaceMisses++;
    noteEvent(e, KeyspaceEvents.KEY_MISS, "keymiss");
  }

  /** Looks up a key to change it: marks it as used, but counts neither hit nor miss. */
  public boolean write(Entry e) {
    boolean found = lookUp(e, true);
    if (found) {
      used(e);
    }
    return found;
  }

  /** Marks a key as used, unless the client has CLIENT NO-TOUCH on. */
  private void used(Entry e) {
    if (!request.session().isNoTouch() || request.command().name().equals("touch")) {
      usage.used(e, worker.nowMillis());
    }
  }

  /** Looks up a key without side effects, except that an expired key is removed. */
  public boolean peek(Entry e) {
    return lookUp(e, conditions.expiresKeys());
  }

  /** An expired key counts as missing, whether or not it is removed. */
  private boolean lookUp(Entry e, boolean removesExpired) {
    Shard shard = keyspace.shardOfSlot(e.slot());
    Partition partition = shard.partition(index);
    if (partition == null || !partition.find(e)) {
      if (partition == null) {
        e.absent();
      }
      return false;
    }
    if (isExpired(e)) {
      if (removesExpired) {
        noteExpired(e);
        partition.delete(e);
        partition.find(e); // finds the place for the key
      } else {
        e.absent();
      }
      return false;
    }
    if (request.does(Flags.CHANGES)) {
      partition.beforeChange(e);
    }
    return true;
  }

  /** Whether a record that still exists has expired. */
  public boolean isExpired(Entry e) {
    return e.hasExpiry() && e.expireAt() <= worker.nowMillis() && !request.ignoresExpiry();
  }

  /**
   * Wakes clients that wait for new entries of a stream that is about to be replaced or removed.
   */
  private void wakeStreamReaders(Entry e) {
    if (e.exists() && e.type() == ValueType.STREAM) {
      ready(e);
    }
  }

  /**
   * Counts a value that is about to be removed if Redis would free it in the background, as it does
   * with values of more than 64 allocations.
   *
   * @param lazily whether Redis frees values lazily in this case
   */
  public void noteFreed(Entry e, boolean lazily) {
    if (lazily
        && e.exists()
        && e.encoding() == Encoding.LINKED
        && AggregateValue.of(partition(e), e).size() > LAZILY_FREED_MIN) {
      worker.stats().lazyFreed++;
    }
  }

  /** The type of a key's value; null when there is none. */
  public static @Nullable ValueType typeOf(Entry e) {
    return e.exists() ? e.type() : null;
  }

  /** Publishes that a key's value has replaced one of the given type, unless that is null. */
  public void noteOverwritten(Entry e, @Nullable ValueType old) {
    if (old != null) {
      noteEvent(e, KeyspaceEvents.OVERWRITTEN, "overwritten");
      if (old != e.type()) {
        noteEvent(e, KeyspaceEvents.TYPE_CHANGED, "type_changed");
      }
    }
  }

  private void noteReplaced(Entry e) {
    wakeStreamReaders(e);
    noteFreed(e, settings.lazyfreeLazyServerDel());
  }

  /** Counts an expired key and publishes its event; the caller removes it. */
  void noteExpired(Entry e) {
    wakeStreamReaders(e);
    noteFreed(e, settings.lazyfreeLazyExpire());
    worker.stats().expiredKeys++;
    worker.effects().deleted(index, e, "lazyfree-lazy-expire");
    if (conditions.isObserved()) {
      watches.expired(index, e);
      noteEvent(e, KeyspaceEvents.EXPIRED, "expired");
    }
  }

  /** Notes a key that another node of the cluster has now; the caller removes it. */
  void noteMoved(Entry e) {
    wakeStreamReaders(e);
    noteFreed(e, settings.lazyfreeLazyServerDel());
    worker.effects().deleted(index, e, "lazyfree-lazy-server-del");
  }

  /** Publishes the event of a key that is being evicted; the caller removes it. */
  void noteEvicted(Entry e) {
    wakeStreamReaders(e);
    noteFreed(e, settings.lazyfreeLazyEviction());
    worker.effects().deleted(index, e, "lazyfree-lazy-eviction");
    signalChange(e, KeyspaceEvents.EVICTED, "evicted");
  }

  /** Sets a key to a string. */
  public void setString(Entry e, byte[] value, int off, int len, long expireAt) {
    Encoding encoding =
        len <= Bytes.LONG_TEXT_MAX && Bytes.isLong(value, off, len) ? Encoding.INT : Encoding.RAW;
    ValueType old = typeOf(e);
    store(e, encoding, len, expireAt, false);
    System.arraycopy(value, off, e.bytes(), e.valueOffset(), len);
    noteOverwritten(e, old);
    changedValue(e);
  }

  /**
   * Sets a key to a string of the given length, which the caller writes, and notes the change. The
   * old value is lost.
   */
  public void newString(Entry e, int length, Encoding encoding, long expireAt) {
    ValueType old = typeOf(e);
    store(e, encoding, length, expireAt, false);
    noteOverwritten(e, old);
    changedValue(e);
  }

  /**
   * Changes the length of a key's string, keeping its first bytes; the caller writes the rest.
   * Notes the change.
   */
  public void resizeString(Entry e, int length, Encoding encoding) {
    resizeQuietly(e, length, encoding);
    changedValue(e);
  }

  /** As {@link #resizeString}, but the caller notes the change, if there is one. */
  public void resizeQuietly(Entry e, int length, Encoding encoding) {
    store(e, encoding, length, e.exists() ? e.expireAt() : Partition.NEVER, true);
  }

  /** Sets a key to a number in decimal; the expiry stays. */
  public void setInteger(Entry e, long value) {
    int length = Bytes.decimalLength(value);
    store(e, Encoding.INT, length, e.exists() ? e.expireAt() : Partition.NEVER, false);
    Bytes.putDecimal(e.bytes(), e.valueOffset(), value);
    changedValue(e);
  }

  private void store(Entry e, Encoding encoding, int length, long expireAt, boolean keep) {
    store(e, ValueType.STRING, encoding, length, expireAt, keep);
  }

  private void store(
      Entry e, ValueType type, Encoding encoding, int length, long expireAt, boolean keep) {
    boolean isNew = !e.exists();
    if (!isNew && type != ValueType.STREAM) {
      wakeStreamReaders(e);
    }
    int access = isNew ? usage.initial(worker.nowMillis()) : e.access();
    partition(e).store(e, type, encoding, length, expireAt, access, keep);
    if (isNew) {
      noteEvent(e, KeyspaceEvents.NEW, "new");
    }
  }

  /** The partition that an entry's key belongs to. */
  public Partition partition(Entry e) {
    return partition(index, e);
  }

  // ---- collections

  @Override
  public void store(Entry e, ValueType type, Encoding encoding, int n) {
    store(e, type, encoding, n, e.exists() ? e.expireAt() : Partition.NEVER, true);
  }

  @Override
  public ConfigView limits() {
    return settings;
  }

  /**
   * The set at a key that has just been looked up, empty when there is none; null when the key has
   * a value of another type. Valid until the next call.
   */
  public @Nullable SetValue set(Entry e) {
    if (isOther(e, ValueType.SET)) {
      return null;
    }
    set = set == null ? new SetValue(this, partition(e), e) : set;
    set.open(partition(e), e);
    return set;
  }

  /** A second set, usable at the same time as {@link #set}. */
  public @Nullable SetValue otherSet(Entry e) {
    SetValue first = set;
    set = otherSet;
    otherSet = set(e);
    set = first;
    return otherSet;
  }

  /** As {@link #set}, but it stays valid after further calls. */
  public @Nullable SetValue newSet(Entry e) {
    if (isOther(e, ValueType.SET)) {
      return null;
    }
    SetValue own = new SetValue(this, partition(e), e);
    own.open(partition(e), e);
    return own;
  }

  /** As {@link #set}, for a hash. */
  public @Nullable HashValue hash(Entry e) {
    if (isOther(e, ValueType.HASH)) {
      return null;
    }
    if (!expiredNames.isEmpty() || !changedNames.isEmpty()) {
      expiredNames.clear();
      changedNames.clear();
    }
    hash = hash == null ? new HashValue(this, partition(e), e) : hash;
    hash.open(partition(e), e);
    long now = request.ignoresExpiry() ? Long.MIN_VALUE : worker.nowMillis();
    hash.setNow(now, conditions.expiresKeys(), onExpiredField);
    return hash;
  }

  private void fieldExpires(byte[] a, int off, int len) {
    if (conditions.notifiesFields()) {
      expiredNames.add(Bytes.copy(a, off, len));
    }
    worker.effects().deletedField(index, Objects.requireNonNull(hash).entry(), a, off, len);
  }

  /** As {@link #set}, for a stream. */
  public @Nullable StreamValue stream(Entry e) {
    if (isOther(e, ValueType.STREAM)) {
      return null;
    }
    stream = stream == null ? new StreamValue(this, partition(e), e) : stream;
    stream.open(partition(e), e);
    return stream;
  }

  /** As {@link #set}, for an array. */
  public @Nullable ArrayValue array(Entry e) {
    if (isOther(e, ValueType.ARRAY)) {
      return null;
    }
    array = array == null ? new ArrayValue(this, partition(e), e) : array;
    array.open(partition(e), e);
    return array;
  }

  /** As {@link #set}, for a sorted set. */
  public @Nullable SortedSetValue sortedSet(Entry e) {
    if (isOther(e, ValueType.SORTED_SET)) {
      return null;
    }
    sortedSet = sortedSet == null ? new SortedSetValue(this, partition(e), e) : sortedSet;
    sortedSet.open(partition(e), e);
    return sortedSet;
  }

  /** As {@link #sortedSet}, but it stays valid after further calls. */
  public @Nullable SortedSetValue newSortedSet(Entry e) {
    if (isOther(e, ValueType.SORTED_SET)) {
      return null;
    }
    SortedSetValue own = new SortedSetValue(this, partition(e), e);
    own.open(partition(e), e);
    return own;
  }

  /** As {@link #set}, for a list. */
  public @Nullable ListValue list(Entry e) {
    if (isOther(e, ValueType.LIST)) {
      return null;
    }
    list = list == null ? new ListValue(this, partition(e), e) : list;
    list.open(partition(e), e);
    return list;
  }

  /** A second list, usable at the same time as {@link #list}. */
  public @Nullable ListValue otherList(Entry e) {
    if (isOther(e, ValueType.LIST)) {
      return null;
    }
    otherList = otherList == null ? new ListValue(this, partition(e), e) : otherList;
    otherList.open(partition(e), e);
    return otherList;
  }

  private static boolean isOther(Entry e, ValueType type) {
    return e.exists() && e.type() != type;
  }

  /**
   * Notes a change of a collection's elements with an event of its type, and removes the key if the
   * collection has become empty.
   */
  public void changedElements(Entry e, AggregateValue value, String event) {
    changedElements(e, value, event, 1);
  }

  /** As above, for the given number of changes. */
  public void changedElements(Entry e, AggregateValue value, String event, long changes) {
    changedElements(e, event, changes);
    if (value.isEmpty()) {
      deleteToo(e);
    }
  }

  private void changedElements(Entry e, String event, long changes) {
    worker.stats().dirty += changes;
    signalChange(e, eventClass(e.type()), event);
  }

  /** Notes the removal of all elements of a collection, and removes its key. */
  public void removedElements(Entry e, AggregateValue value, String event) {
    changedElements(e, event, value.size());
    deleteToo(e);
  }

  private void deleteToo(Entry e) {
    signalChange(e, KeyspaceEvents.GENERIC, "del");
    partition(e).delete(e);
  }

  /**
   * A value under construction, to be stored at a key of this database. It ends with the command.
   */
  public Draft draft() {
    drafts.add(new Draft(limits(), keyspace));
    return drafts.getLast();
  }

  void closeDrafts() {
    while (!drafts.isEmpty()) {
      drafts.removeLast().close();
    }
  }

  /** See {@link Worker#forgetValues}. */
  void forgetValues() {
    set = null;
    otherSet = null;
    hash = null;
    stream = null;
    array = null;
    sortedSet = null;
    list = null;
    otherList = null;
  }

  /**
   * Replaces a key's value with that of a draft, which is consumed, and notes the changes with an
   * event of the value's type.
   *
   * @throws StoreFullException when there is no room; the key keeps its old value
   */
  public void storeDraft(Entry to, Draft draft, long expireAt, String event, long changes) {
    ValueType old = typeOf(to);
    storeDraft(to, draft, expireAt);
    noteOverwritten(to, old);
    changedElements(to, event, changes);
  }

  /** As above, but the caller notes the change. */
  public void storeDraft(Entry to, Draft draft, long expireAt) {
    boolean isNew = !to.exists();
    noteFreed(to, settings.lazyfreeLazyServerDel());
    Entry from = draft.entry();
    if (expireAt != Partition.NEVER) {
      draft.partition().setExpiry(from, expireAt);
    }
    from.setAccess(isNew ? usage.initial(worker.nowMillis()) : to.access());
    partition(to).storeMoved(to, draft.partition(), from);
    if (isNew) {
      noteEvent(to, KeyspaceEvents.NEW, "new");
    }
    ready(to);
  }

  /** Names a field that changes, by its argument, for {@link #changedFields}. */
  public void changesField(int argument) {
    if (conditions.notifiesFields()) {
      changedNames.add(request.copy(argument));
    }
  }

  /** Notes that fields of a hash have expired and been removed, if there are any. */
  public void expiredFields(Entry e, HashValue fields) {
    if (fields.expired() > 0) {
      changedFields(e, fields, 0, "", null);
    }
  }

  /**
   * Notes removed expired fields of a hash, if there are any, and then the given number of changes,
   * which {@link #changesField} has named; removes the key if the hash has become empty.
   *
   * @param also a second event for the same changes
   */
  public void changedFields(
      Entry e, HashValue fields, int changes, String event, @Nullable String also) {
    int expired = fields.expired();
    if (expired > 0) {
      worker.stats().expiredFields += expired;
      signalChange(e, "hexpired", expiredNames);
    }
    if (changes > 0) {
      worker.stats().dirty += changes;
      signalChange(e, event, changedNames);
      if (also != null) {
        signalChange(e, also, changedNames);
      }
    }
    if (expired + changes > 0 && fields.isEmpty()) {
      signalChange(e, KeyspaceEvents.GENERIC, "del");
      if (e.exists()) {
        partition(e).delete(e);
      }
    }
  }

  /** Removes up to {@code most} expired fields of a key's hash, and returns how many it found. */
  int sweepFields(Entry e, int most) {
    if (!peek(e)) {
      return 1;
    }
    HashValue fields = Objects.requireNonNull(hash(e));
    int met = fields.sweep(most);
    expiredFields(e, fields);
    return Math.max(1, met);
  }

  /**
   * Copies the value and the expiry of a record to a key.
   *
   * @param fromDatabase the database that the record is in
   */
  public void storeCopy(Entry to, int fromDatabase, Entry from) {
    noteReplaced(to);
    partition(to)
        .storeCopy(to, partition(fromDatabase, from), from, usage.initial(worker.nowMillis()));
    stored(to);
  }

  /**
   * As {@link #storeCopy}, for a record that is deleted next: its access time or frequency moves
   * too.
   */
  public void storeMoved(Entry to, int fromDatabase, Entry from) {
    noteReplaced(to);
    partition(to).storeMoved(to, partition(fromDatabase, from), from);
    stored(to);
  }

  private Partition partition(int database, Entry e) {
    return keyspace.shardOfSlot(e.slot()).partitionForWrite(database);
  }

  private void stored(Entry to) {
    noteEvent(to, KeyspaceEvents.NEW, "new");
    if (!to.isString()) {
      ready(to);
    }
  }

  /** Removes an existing key; the caller names the event ("del", "rename_from", ...). */
  public void delete(Entry e, String event) {
    wakeStreamReaders(e);
    changed(e, KeyspaceEvents.GENERIC, event);
    partition(e).delete(e);
  }

  /** Sets when a key expires, and notes it as "expire". */
  public void setExpiry(Entry e, long expireAt) {
    partition(e).setExpiry(e, expireAt);
    changed(e, KeyspaceEvents.GENERIC, "expire");
  }

  /** Removes a key's expiry, and notes it as "persist". */
  public void persist(Entry e) {
    partition(e).setExpiry(e, Partition.NEVER);
    changed(e, KeyspaceEvents.GENERIC, "persist");
  }

  /** Notes a change of a value with the event of the command's row. */
  public void changedValue(Entry e) {
    changed(e, eventClass(e.type()), request.command().event());
  }

  /** As above, for the given number of changes. */
  public void changedValue(Entry e, long changes) {
    worker.stats().dirty += changes - 1;
    changedValue(e);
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
    };
  }

  /** Notes a change of a key. */
  public void changed(Entry e, int eventClass, String event) {
    worker.stats().dirty++;
    signalChange(e, eventClass, event);
  }

  private void signalChange(Entry e, String event, List<byte[]> fields) {
    if (conditions.isObserved()) {
      watches.changed(index, e);
      noteEvent(e, event, fields);
    }
  }

  /** Signals a change to watching and listening clients, without counting another change. */
  public void signalChange(Entry e, int eventClass, String event) {
    if (conditions.isObserved()) {
      watches.changed(index, e);
      noteEvent(e, eventClass, event);
    }
  }

  /**
   * Notes a change of a stream's groups with an event (empty: none); it does not invalidate WATCH.
   */
  public void changedGroups(Entry e, String event) {
    worker.stats().dirty++;
    if (!event.isEmpty()) {
      noteEvent(e, KeyspaceEvents.STREAM, event);
    }
  }

  private void noteEvent(Entry e, int eventClass, String event) {
    if ((conditions.notifiedClasses() & eventClass) != 0) {
      worker.changes().add(new Changes.Event(eventClass, event, index, e.copyKey(), List.of()));
    }
  }

  /** Publishes an event of a hash with the names of its fields. */
  private void noteEvent(Entry e, String event, List<byte[]> fields) {
    if ((conditions.notifiedClasses() & KeyspaceEvents.HASH) != 0) {
      List<byte[]> names = List.copyOf(fields);
      worker
          .changes()
          .add(new Changes.Event(KeyspaceEvents.HASH, event, index, e.copyKey(), names));
    }
  }

  /**
   * Removes all keys in constant time; the locks of all shards are held. Invalidates WATCH for
   * existing keys; publishes no events.
   *
   * @param lazily whether Redis would free them in the background
   */
  public void flush(boolean lazily) {
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Partition partition = keyspace.shard(i).partition(index);
      if (partition != null) {
        watches.emptied(i, index, partition);
        worker.stats().dirty += partition.size();
        worker.stats().lazyFreed += lazily ? partition.size() : 0;
        keyspace.shard(i).drop(index);
        allReady(i, index);
      }
    }
  }

  /** Signals to clients blocked on a key that they may now be served. */
  public void ready(Entry e) {
    if (waiters.size() > 0) {
      DatabaseKey key = waiters.awaited(index, e);
      if (key != null) {
        worker.changes().addReady(key);
      }
    }
  }

  /** As above, for all keys of a shard and database that has been swapped as a whole. */
  private void allReady(int shard, int database) {
    if (waiters.size() > 0) {
      waiters.awaited(shard, database).forEach(worker.changes()::addReady);
    }
  }

  /**
   * Swaps the keys of two databases; the locks of all shards are held. Invalidates WATCH for keys
   * that exist in either.
   */
  public void swap(int one, int other) {
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      Partition first = shard.partition(one);
      Partition second = shard.partition(other);
      watches.replaced(i, one, first, second, worker.nowMillis());
      watches.replaced(i, other, second, first, worker.nowMillis());
      shard.swap(one, other);
      allReady(i, one);
      allReady(i, other);
    }
    worker.stats().dirty++;
  }
}
