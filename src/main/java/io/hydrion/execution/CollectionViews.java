package io.hydrion.execution;

import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.zset.SortedSetValue;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The flyweights through which a command sees the collections of its {@link Database}. Belongs to a
 * worker; the locks of the keys' shards are held.
 */
public final class CollectionViews {
  private final Request request;
  private final Worker worker;
  private final Database db;
  private final List<ValueDraft> drafts = new ArrayList<>();
  private final HashValue.ExpiredVisitor onExpiredField = this::fieldExpires;

  // Each view is created once and reused, because storing a new reference for every command costs a
  // GC write barrier.
  private @Nullable SetValue set;
  private @Nullable SetValue otherSet;
  private @Nullable HashValue hash;
  private @Nullable StreamValue stream;
  private @Nullable ArrayValue array;
  private @Nullable SortedSetValue sortedSet;
  private @Nullable ListValue list;
  private @Nullable ListValue otherList;

  CollectionViews(Request request, Database db) {
    this.request = request;
    this.db = db;
    worker = request.worker();
  }

  /**
   * The set at a key that has just been looked up, empty when there is none. Valid until the next
   * call.
   *
   * @throws CommandError WRONGTYPE
   */
  public SetValue set(Entry entry) {
    Database.require(entry, ValueType.SET);
    if (set == null) {
      set = new SetValue(db, db.partition(entry), entry);
    }
    set.open(db.partition(entry), entry);
    return set;
  }

  /**
   * Like {@link #set}, but uses a second reusable view, so that a command can access two sets at
   * once.
   */
  public SetValue otherSet(Entry entry) {
    Database.require(entry, ValueType.SET);
    if (otherSet == null) {
      otherSet = new SetValue(db, db.partition(entry), entry);
    }
    otherSet.open(db.partition(entry), entry);
    return otherSet;
  }

  /** Like {@link #set}, but allocates a new view of the set, which later calls do not reuse. */
  public SetValue newSet(Entry entry) {
    Database.require(entry, ValueType.SET);
    SetValue own = new SetValue(db, db.partition(entry), entry);
    own.open(db.partition(entry), entry);
    return own;
  }

  /**
   * Returns the hash at a key that has just been looked up, under the same rules as {@link #set}.
   */
  public HashValue hash(Entry entry) {
    Database.require(entry, ValueType.HASH);
    worker.events().expired.clear();
    worker.events().changed.clear();
    if (hash == null) {
      hash = new HashValue(db, db.partition(entry), entry);
    }
    hash.open(db.partition(entry), entry);
    long now = request.ignoresExpiry() ? Long.MIN_VALUE : worker.nowMillis();
    hash.setNow(now, worker.context().flags().expiresKeys() || isHashWrite(), onExpiredField);
    return hash;
  }

  /**
   * Whether the command changes a hash's fields. It must remove the expired ones that it meets,
   * also where nothing expires by itself, because they would exist when the command is replayed.
   */
  private boolean isHashWrite() {
    return request.hasFlag(CommandFlags.WRITE) && request.command().group().equals("hash");
  }

  private void fieldExpires(ByteBuffer a, int off, int len) {
    worker.events().expired.add(a, off, len);
    worker.effects().deletedField(db.index(), Objects.requireNonNull(hash).entry(), a, off, len);
  }

  /**
   * Returns the stream at a key that has just been looked up, under the same rules as {@link #set}.
   */
  public StreamValue stream(Entry entry) {
    Database.require(entry, ValueType.STREAM);
    if (stream == null) {
      stream = new StreamValue(db, db.partition(entry), entry);
    }
    stream.open(db.partition(entry), entry);
    return stream;
  }

  /**
   * Returns the array at a key that has just been looked up, under the same rules as {@link #set}.
   */
  public ArrayValue array(Entry entry) {
    Database.require(entry, ValueType.ARRAY);
    if (array == null) {
      array = new ArrayValue(db, db.partition(entry), entry);
    }
    array.open(db.partition(entry), entry);
    return array;
  }

  /**
   * Returns the sorted set at a key that has just been looked up, under the same rules as {@link
   * #set}.
   */
  public SortedSetValue sortedSet(Entry entry) {
    Database.require(entry, ValueType.SORTED_SET);
    if (sortedSet == null) {
      sortedSet = new SortedSetValue(db, db.partition(entry), entry);
    }
    sortedSet.open(db.partition(entry), entry);
    return sortedSet;
  }

  /**
   * Like {@link #sortedSet}, but allocates a new view of the sorted set, which later calls do not
   * reuse.
   */
  public SortedSetValue newSortedSet(Entry entry) {
    Database.require(entry, ValueType.SORTED_SET);
    SortedSetValue own = new SortedSetValue(db, db.partition(entry), entry);
    own.open(db.partition(entry), entry);
    return own;
  }

  /**
   * Returns the list at a key that has just been looked up, under the same rules as {@link #set}.
   */
  public ListValue list(Entry entry) {
    Database.require(entry, ValueType.LIST);
    if (list == null) {
      list = new ListValue(db, db.partition(entry), entry);
    }
    list.open(db.partition(entry), entry);
    return list;
  }

  /**
   * Like {@link #list}, but uses a second reusable view, so that a command can access two lists at
   * once.
   */
  public ListValue otherList(Entry entry) {
    Database.require(entry, ValueType.LIST);
    if (otherList == null) {
      otherList = new ListValue(db, db.partition(entry), entry);
    }
    otherList.open(db.partition(entry), entry);
    return otherList;
  }

  /**
   * Returns a temporary value in which to build a result before storing it at a key. It is freed
   * when the command ends.
   */
  public ValueDraft draft() {
    drafts.add(new ValueDraft(db.limits(), request.keyspace()));
    return drafts.getLast();
  }

  void closeDrafts() {
    while (!drafts.isEmpty()) {
      drafts.removeLast().close();
    }
  }

  /** Drops the views, which reference stored values; see {@link Worker#forgetValues}. */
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
}
