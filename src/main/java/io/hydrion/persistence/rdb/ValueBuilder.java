package io.hydrion.persistence.rdb;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.TypeRegistry;
import io.hydrion.store.ValueType;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.NewerFormatException;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Builds a deserialized RDB value in a keyspace entry that has no value yet. */
public final class ValueBuilder implements ValueSink {
  private final AggregateValue.Owner owner;
  private final Entry entry;
  private final ListValue list;
  private final SetValue set;
  private final SortedSetValue sortedSet;
  private final HashValue hash;
  private final ArrayValue array;
  private final StreamValue stream;
  private @Nullable ConsumerGroup group;
  private int consumer;
  private Partition partition;
  private long objectBytesMax = Long.MAX_VALUE;

  /**
   * @param owner allocates the storage for the entry's value
   */
  public ValueBuilder(AggregateValue.Owner owner, Partition partition, Entry entry) {
    this.owner = owner;
    this.entry = entry;
    this.partition = partition;
    list = new ListValue(owner, partition, entry);
    set = new SetValue(owner, partition, entry);
    sortedSet = new SortedSetValue(owner, partition, entry);
    sortedSet.keepSign();
    hash = new HashValue(owner, partition, entry);
    array = new ArrayValue(owner, partition, entry);
    stream = new StreamValue(owner, partition, entry);
    open(partition);
  }

  /**
   * Limits the size of deserialized module values, because a few bytes of payload can expand to
   * gigabytes.
   */
  public ValueBuilder limitObjects(long bytesMax) {
    objectBytesMax = bytesMax;
    return this;
  }

  /**
   * Prepares to build the next key's value. The builder's entry must just have been looked up in
   * the given partition.
   */
  public void open(Partition partition) {
    this.partition = partition;
    list.open(partition, entry);
    set.open(partition, entry);
    sortedSet.open(partition, entry);
    hash.open(partition, entry);
    array.open(partition, entry);
    stream.open(partition, entry);
    group = null;
  }

  /** Ends the loading with a {@link NoMemoryException} if the next element does not fit. */
  private void requireRoom(long bytes) {
    partition.arena().slabs().requireRoom(bytes);
  }

  private static void mustBe(boolean holds) {
    if (!holds) {
      throw new RdbFormatException("integrity check failed: an element is missing or occurs twice");
    }
  }

  @Override
  public void string(RdbString value) {
    requireRoom(value.length());
    byte[] a = value.bytes();
    int n = value.length();
    boolean isNumber = n <= Bytes.LONG_TEXT_MAX && Bytes.isLong(a, value.offset(), n);
    owner.store(entry, ValueType.STRING, isNumber ? Encoding.INT : Encoding.RAW, n);
    Buffers.copy(a, value.offset(), entry.bytes(), entry.valueOffset(), n);
  }

  @Override
  public ByteBuffer longString(int length) {
    owner.store(entry, ValueType.STRING, Encoding.RAW, length);
    return entry.bytes().slice(entry.valueOffset(), length);
  }

  @Override
  public void object(ModuleInput saved) {
    partition.storeObject(
        entry, load(partition.types(), saved, objectBytesMax), Partition.NEVER, 0);
  }

  static ObjectValue load(TypeRegistry types, ModuleInput saved, long bytesMax) {
    try {
      types.checkFormat(saved.moduleName(), saved.version());
    } catch (NewerFormatException e) {
      throw new RdbFormatException(e);
    }
    ObjectType type = types.objectType(saved.moduleName(), saved.version());
    if (type == null) {
      throw new RdbFormatException("no matching module type '" + saved.moduleName() + "'");
    }
    try {
      ObjectValue value = type.loader().load(saved, bytesMax);
      if (!saved.isAtEnd()) {
        throw new IOException("unexpected data after the value");
      }
      return value;
    } catch (NewerFormatException e) {
      throw new RdbFormatException(e);
    } catch (IOException e) {
      throw new RdbFormatException("invalid " + type.name() + ": " + e.getMessage());
    }
  }

  @Override
  public void listElement(RdbString element) {
    requireRoom(element.length());
    list.push(ByteBuffer.wrap(element.bytes()), element.offset(), element.length(), false);
  }

  @Override
  public void setMember(RdbString member) {
    requireRoom(member.length());
    mustBe(set.add(ByteBuffer.wrap(member.bytes()), member.offset(), member.length()));
  }

  @Override
  public void sortedSetMember(RdbString member, double score) {
    requireRoom(member.length());
    mustBe(sortedSet.put(ByteBuffer.wrap(member.bytes()), member.offset(), member.length(), score));
  }

  @Override
  public void hashField(RdbString field, RdbString value, long expireAt) {
    requireRoom((long) field.length() + value.length());
    mustBe(
        hash.put(
            ByteBuffer.wrap(field.bytes()),
            field.offset(),
            field.length(),
            ByteBuffer.wrap(value.bytes()),
            value.offset(),
            value.length(),
            expireAt));
  }

  @Override
  public void arrayElement(long index, RdbString element) {
    requireRoom(element.length());
    mustBe(array.put(index, ByteBuffer.wrap(element.bytes()), element.offset(), element.length()));
  }

  @Override
  public void arrayNext(long index) {
    array.setNextIndex(index);
  }

  @Override
  public void streamEntry(long ms, long seq, ByteRanges words, int count) {
    requireRoom(0);
    mustBe(!StreamValue.isTooLarge(words, 0, count));
    stream.append(ms, seq, words, 0, count);
  }

  /**
   * Imports a block of stream entries in their in-memory format; see {@link
   * StreamValue#importBlock}.
   */
  int streamBlock(byte[] a, int at) {
    requireRoom(0);
    return stream.importBlock(ByteBuffer.wrap(a), at);
  }

  @Override
  public void stream(StreamState state) {
    if (state.length() == 0) {
      stream.create();
    }
    stream.setLastId(state.lastMs(), state.lastSeq());
    stream.setFirstId(state.firstMs(), state.firstSeq());
    stream.setDeletedId(state.maxDeletedMs(), state.maxDeletedSeq());
    stream.setEntriesAdded(state.entriesAdded());
  }

  @Override
  public void streamGroup(RdbString name, long lastMs, long lastSeq, long entriesRead) {
    requireRoom(name.length());
    group = stream.group(ByteBuffer.wrap(name.bytes()), name.offset(), name.length());
    mustBe(group == null);
    long read = entriesRead == UNSPECIFIED ? stream.entriesReadAt(lastMs, lastSeq) : entriesRead;
    group =
        stream.createGroup(
            ByteBuffer.wrap(name.bytes()), name.offset(), name.length(), lastMs, lastSeq, read);
  }

  @Override
  public void streamConsumer(RdbString name, long seenAt, long activeAt) {
    requireRoom(name.length());
    ConsumerGroup of = requireNonNull(group);
    if (of.consumer(ByteBuffer.wrap(name.bytes()), name.offset(), name.length()) != 0) {
      throw new RdbFormatException("Duplicate stream consumer detected");
    }
    consumer =
        of.createConsumer(ByteBuffer.wrap(name.bytes()), name.offset(), name.length(), seenAt);
    of.setActive(consumer, activeAt);
  }

  @Override
  public void streamPending(long ms, long seq, long deliveredAt, long deliveries) {
    requireRoom(0);
    requireNonNull(group).addPending(ms, seq, consumer, deliveredAt, deliveries);
  }

  @Override
  public void streamReleased(long ms, long seq, long deliveries) {
    requireRoom(0);
    requireNonNull(group).addReleased(ms, seq, deliveries);
  }

  @Override
  public void idempotencySettings(int seconds, int sizeMax) {
    stream.producers().configure(seconds, sizeMax);
  }

  @Override
  public void idempotentId(byte[] producer, RdbString mark, long ms, long seq) {
    requireRoom(mark.length());
    int n = producer.length;
    byte[] a = mark.bytes();
    mustBe(
        stream.producers().find(ByteBuffer.wrap(producer), 0, n, a, mark.offset(), mark.length())
            == 0);
    stream
        .producers()
        .add(
            ByteBuffer.wrap(producer),
            0,
            n,
            ByteBuffer.wrap(a),
            mark.offset(),
            mark.length(),
            ms,
            seq);
  }

  @Override
  public void idempotencyCounts(long added, long duplicates) {
    stream.producers().setCounts(added, duplicates);
  }

  @Override
  public void contentType(byte[] type) {
    partition.storeTyped(entry, entry.valueLength(), type, entry.expireAt(), entry.access(), true);
  }
}
