package io.hydrion.module.search.service;

import io.hydrion.execution.context.ServerData;
import io.hydrion.module.json.service.JsonValue;
import io.hydrion.module.search.index.SearchIndex;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.JsonContent;
import io.hydrion.module.vectorset.VectorIndex;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.object.ObjectValue;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * A search index attached to the keys of a database, together with its build progress. Thread-safe.
 */
final class LiveIndex {
  private final Keyspace keyspace;
  private final int database;
  private final String name;
  private final SearchIndex index;
  private final Consumer<Throwable> onFailure;
  private final LongAdder uses = new LongAdder();
  private final AtomicLong compoundWrites = new AtomicLong();
  private final AtomicLong compoundShards = new AtomicLong();

  /** For each bucket of keys, the number of the latest compound write to one of them. */
  private final AtomicLongArray compoundKeys = new AtomicLongArray(256);

  private volatile IndexDefinition definition;
  private volatile int scannedFields;

  /**
   * The latest scan that indexes existing keys, which may have finished. Null if none was started.
   */
  private volatile @Nullable IndexScan scan;

  /** The background maintenance state of this index. */
  final Upkeep upkeep = new Upkeep();

  /**
   * The maintenance state of an index. Only the background thread writes it, except where noted.
   */
  static final class Upkeep {
    /**
     * Whether the index has new writes. Writers set this flag, and the maintenance thread clears
     * it.
     */
    volatile boolean isWritten = true;

    /** Whether all index maintenance has been completed since the last write. */
    volatile boolean isSettled;

    /** Whether the saved HNSW graph files have been read, so that they may be overwritten. */
    volatile boolean hasReadGraphs;

    /** Whether all vectors from the latest scan have been linked into the HNSW graphs. */
    volatile boolean isLinked = true;

    /** The HNSW graphs' change count when they were last saved. Guarded by {@link GraphFiles}. */
    long savedSteps;

    long writtenNanos;

    /** The time at which the scan began waiting for memory, or 0 if it is not waiting. */
    long starvedNanos;
  }

  /**
   * Creates an empty index. Call {@link #rescan} to index the existing keys.
   *
   * @param onFailure called when a key could not be indexed, leaving the index out of date
   */
  LiveIndex(
      ServerData data,
      CatalogEntry entry,
      IndexDefinition definition,
      ToIntFunction<byte[]> indexesOfKey,
      BiConsumer<LiveIndex, Throwable> onFailure) {
    this.definition = definition;
    scannedFields = definition.fields().size();
    this.onFailure = cause -> onFailure.accept(this, cause);
    keyspace = data.keyspace();
    database = entry.database();
    name = entry.name();
    index =
        new SearchIndex(
            definition, delta -> data.addIndexBytes(entry.database(), delta), indexesOfKey);
  }

  int database() {
    return database;
  }

  String name() {
    return name;
  }

  SearchIndex index() {
    return index;
  }

  IndexDefinition definition() {
    return definition;
  }

  /** Returns the counter of commands that have queried this index. */
  LongAdder uses() {
    return uses;
  }

  /**
   * How many of the schema's first fields have been read from every document, once the scan is
   * complete. Any further ones were added with SKIPINITIALSCAN.
   */
  int scannedFields() {
    return scannedFields;
  }

  /**
   * Starts a scan that reindexes all keys. Queries that use only the first {@code readyFields}
   * schema fields need not wait for it.
   */
  void rescan(int readyFields) {
    scan = new IndexScan(keyspace, this, readyFields);
    upkeep.isWritten = true;
  }

  /**
   * Switches to a definition with additional fields or synonyms. Any rescan is published first, so
   * a query that sees a new field also sees the scan it must wait for.
   */
  void extend(IndexDefinition next, boolean rescans) {
    index.extend(next);
    if (rescans) {
      IndexScan current = scan();
      rescan(current != null ? current.readyFields() : scannedFields);
      scannedFields = next.fields().size();
    }
    definition = next;
  }

  /** The scan that is under way; null if the index has all keys. */
  @Nullable IndexScan scan() {
    IndexScan current = scan;
    return current != null && current.progress() < 1 ? current : null;
  }

  /**
   * Returns the index's build progress, from 0 to 1. Queries can already run when the only
   * remaining work is linking vectors into the HNSW graphs.
   */
  double progress() {
    long vectors = index.vectors().values().stream().mapToLong(VectorIndex::size).sum();
    boolean isLinking = scan() != null || !upkeep.isLinked;
    double linked = isLinking ? Math.max(0, 1 - index.backlog() / (vectors + 1.0)) : 1;
    IndexScan current = scan();
    return (current != null ? current.progress() : 1) * (1 + linked) / 2;
  }

  /**
   * Records an index update that is part of a compound write: a transaction, script or multi-key
   * command. A snapshot is isolated from compound writes if it is taken under the locks of the
   * {@link #compoundShards}, and the compound write count has not changed since before that mask
   * was read.
   */
  void beginCompoundWrite(Shard shard) {
    compoundShards.getAndUpdate(shards -> shards | 1L << shard.index());
    compoundWrites.incrementAndGet();
  }

  /** Records that a running compound write has changed this key and other indexed ones. */
  void markCompoundKey(byte[] key) {
    compoundKeys.accumulateAndGet(bucketOf(key), compoundWrites.incrementAndGet(), Math::max);
  }

  /**
   * Whether a key may have been {@linkplain #markCompoundKey marked} since {@link #compoundWrites}
   * had the given value. The caller holds the key's lock.
   */
  boolean mayHaveCompoundWrite(byte[] key, long since) {
    return compoundKeys.get(bucketOf(key)) > since;
  }

  private int bucketOf(byte[] key) {
    return Math.floorMod(Arrays.hashCode(key), compoundKeys.length());
  }

  long compoundWrites() {
    return compoundWrites.get();
  }

  /**
   * Returns a bit mask of the shards where a transaction, script or multi-key command may still be
   * updating this index.
   */
  long compoundShards() {
    return compoundShards.get();
  }

  /**
   * Records that no transaction, script or multi-key write is in progress in the given shards. The
   * caller holds their locks.
   */
  void endCompoundWrites(long shards) {
    if (shards != 0) {
      compoundShards.getAndUpdate(known -> known & ~shards);
    }
  }

  boolean covers(ByteBuffer key, int offset, int length) {
    return definition.options().covers(key, offset, length);
  }

  /** Reindexes a key that this index covers. The caller holds the lock of the key's shard. */
  void update(byte[] key, Shard shard, long now) {
    try {
      read(key, shard, now, content -> index.update(key, content));
    } catch (RuntimeException | OutOfMemoryError e) {
      onFailure.accept(e);
    }
  }

  /**
   * Passes a key's content to a callback, which must not retain it. Passes null if the key is gone,
   * has expired or has another type.
   */
  void read(byte[] key, Shard shard, long now, Consumer<@Nullable DocumentContent> reader) {
    Partition partition = shard.partition(database);
    Entry found =
        partition == null
            ? null
            : partition.peek(new Entry().key(key, 0, key.length, keyspace.seed()));
    if (partition == null || found == null || !hasType(found)) {
      reader.accept(null);
      return;
    }
    partition.withValue(
        found,
        (in, whole) -> {
          DocumentContent content = content(in, whole, now);
          reader.accept(content == null || content.expiresAt() <= now ? null : content);
        });
  }

  private boolean hasType(Entry key) {
    return key.type() == (definition.options().isJson() ? ValueType.OBJECT : ValueType.HASH);
  }

  /** The content of a record whose value is in memory; null if the index is for another type. */
  @Nullable DocumentContent content(Partition partition, Entry key, long now) {
    if (!hasType(key)) {
      return null;
    }
    return key.isObject()
        ? content(partition.object(key), key.expireAt())
        : new HashContent((HashValue) AggregateValue.of(partition, key), key, now);
  }

  /** The content of a module's value; null if the index is for another type. */
  @Nullable DocumentContent content(ObjectValue value, long expiresAt) {
    return definition.options().isJson() && value instanceof JsonValue json
        ? new JsonContent(json.document(), expiresAt, definition)
        : null;
  }
}
