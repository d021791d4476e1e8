package io.hydrion.store.type;

import io.hydrion.config.Settings;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;

/**
 * A value that is built separately from all keys, so that it can be stored in one step once it is
 * complete. Until then it does not count towards maxmemory, though the heap must have space.
 * Belongs to the thread that created it.
 */
public final class ValueDraft implements AggregateValue.Owner, AutoCloseable {
  private final Shard alone;
  private final Partition partition;
  private final Entry entry = new Entry();
  private final Settings limits;

  /**
   * @param keyspace the keyspace in which the value will be stored
   */
  public ValueDraft(Settings limits, Keyspace keyspace) {
    long seed = keyspace.seed();
    this.limits = limits;
    // Build the value in a private single-slot shard outside the keyspace.
    alone = new Shard(0, Slots.COUNT, 1, seed, keyspace.types(), keyspace.slabs());
    boolean isLocked = alone.tryLock();
    assert isLocked;
    partition = alone.partitionForWrite(0);
    partition.find(entry.key(Bytes.EMPTY, 0, 0, seed));
  }

  @Override
  public void store(Entry entry, ValueType type, Encoding encoding, int n) {
    partition.store(entry, type, encoding, n, Partition.NEVER, 0, true);
  }

  @Override
  public Settings limits() {
    return limits;
  }

  /**
   * Admits the next element. The draft of a large value must ask for each one.
   *
   * @throws NoMemoryException when there is no room for it
   */
  public void requireRoom(int bytes) {
    partition.arena().slabs().requireRoom(bytes);
  }

  /** Returns a visitor that calls {@link #requireRoom} before it passes an element on. */
  public ElementVisitor requiringRoom(ElementVisitor add) {
    return (a, at, n) -> {
      requireRoom(n);
      add.visit(a, at, n);
    };
  }

  /** The set under construction, initially empty. */
  public SetValue set() {
    SetValue set = new SetValue(this, partition, entry);
    set.open(partition, entry);
    return set;
  }

  /** The sorted set under construction, initially empty. */
  public SortedSetValue sortedSet() {
    SortedSetValue sortedSet = new SortedSetValue(this, partition, entry);
    sortedSet.open(partition, entry);
    return sortedSet;
  }

  /** The hash under construction, initially empty. */
  public HashValue hash() {
    HashValue hash = new HashValue(this, partition, entry);
    hash.open(partition, entry);
    return hash;
  }

  /** The list under construction, initially empty. */
  public ListValue list() {
    ListValue list = new ListValue(this, partition, entry);
    list.open(partition, entry);
    return list;
  }

  /** The array under construction, initially empty. */
  public ArrayValue array() {
    ArrayValue array = new ArrayValue(this, partition, entry);
    array.open(partition, entry);
    return array;
  }

  /** The partition that contains only this value. */
  public Partition partition() {
    return partition;
  }

  /** The entry that holds the value under construction. Its key is a dummy. */
  public Entry entry() {
    return entry;
  }

  /** Frees what is left of the value, whether or not it has been stored. */
  @Override
  public void close() {
    alone.drop(0);
  }
}
