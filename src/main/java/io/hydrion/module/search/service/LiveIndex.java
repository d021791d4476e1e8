package io.hydrion.module.search.service;

import io.hydrion.execution.ServerContext;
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
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/** An index with the keys that it follows, and how far it has been built. Thread-safe. */
final class LiveIndex {
  private final Keyspace keyspace;
  private final int database;
  private final String name;
  private final SearchIndex index;
  private final Consumer<Throwable> onFailure;
  private final LongAdder uses = new LongAdder();
  private final AtomicLong compoundWrites = new AtomicLong();
  private final AtomicLong compoundShards = new AtomicLong();
  private volatile IndexDefinition definition;
  private volatile int scannedFields;

  /** Null once all keys are in the index. */
  private volatile @Nullable IndexScan scan;

  /** What the background thread keeps track of. */
  final Upkeep upkeep = new Upkeep();

  /** The state of an index's upkeep. Only the background thread writes it, unless that is said. */
  static final class Upkeep {
    /** Set by writers, and cleared when the thread has noticed. */
    volatile boolean isWritten = true;

    /** Whether nothing has been left to do since the last write. */
    volatile boolean isSettled;

    /** Whether the saved graphs have been read, so that they may be replaced. */
    volatile boolean hasReadGraphs;

    /** Whether the vectors of the latest scan have all been linked. */
    volatile boolean isLinked = true;

    /** How many links and removals the saved graphs have; guarded by {@link GraphFiles}. */
    long savedSteps;

    long writtenNanos;

    /** Since when the scan has been waiting for memory; 0: it is not. */
    long starvedNanos;
  }

  /**
   * An empty index, which has yet to {@link #rescan}.
   *
   * @param onFailure is told when a key could not be indexed, so that the index is out of date
   */
  LiveIndex(
      ServerContext server,
      CatalogEntry entry,
      IndexDefinition definition,
      ToIntFunction<byte[]> indexesOfKey,
      BiConsumer<LiveIndex, Throwable> onFailure) {
    this.definition = definition;
    scannedFields = definition.fields().size();
    this.onFailure = cause -> onFailure.accept(this, cause);
    keyspace = server.keyspace();
    database = entry.database();
    name = entry.name();
    index = new SearchIndex(definition, server.budget()::addIndexBytes, indexesOfKey);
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

  /** Counts the commands that read it. */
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

  /** Begins to read all keys. Queries that use only the first so many fields need not wait. */
  void rescan(int readyFields) {
    scan = new IndexScan(keyspace, this, readyFields);
    upkeep.isWritten = true;
  }

  /** Takes more fields or synonyms. A query that sees a new field also sees its scan. */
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

  /** From 0 to 1. Queries can run before that, once only vectors are left to link. */
  double progress() {
    long vectors = index.vectors().values().stream().mapToLong(VectorIndex::size).sum();
    boolean isLinking = scan() != null || !upkeep.isLinked;
    double linked = isLinking ? Math.max(0, 1 - index.backlog() / (vectors + 1.0)) : 1;
    IndexScan current = scan();
    return (current != null ? current.progress() : 1) * (1 + linked) / 2;
  }

  /**
   * Announces an update that others may follow under the same locks. A snapshot is isolated from it
   * if it is taken under the locks of the {@link #compoundShards}, and no such write has come since
   * before those were asked for.
   */
  void beginCompoundWrite(Shard shard) {
    compoundShards.getAndUpdate(shards -> shards | 1L << shard.index());
    compoundWrites.incrementAndGet();
  }

  long compoundWrites() {
    return compoundWrites.get();
  }

  /** The shards in which such writes may still be under way, one bit each. */
  long compoundShards() {
    return compoundShards.get();
  }

  /** Notes that none is in some shards, whose locks the caller holds. */
  void endCompoundWrites(long shards) {
    if (shards != 0) {
      compoundShards.getAndUpdate(known -> known & ~shards);
    }
  }

  boolean covers(ByteBuffer key, int offset, int length) {
    return definition.options().covers(key, offset, length);
  }

  /** Makes the index agree with a key that it covers. The caller holds the lock of its shard. */
  void update(byte[] key, Shard shard, long now) {
    try {
      read(key, shard, now, content -> index.update(key, content));
    } catch (RuntimeException | OutOfMemoryError e) {
      onFailure.accept(e);
    }
  }

  /**
   * Lends the content of a key to a reader: null if it is gone, has expired or has another type.
   */
  void read(byte[] key, Shard shard, long now, Consumer<@Nullable DocumentContent> reader) {
    Partition partition = shard.partition(database);
    Entry found =
        partition == null
            ? null
            : partition.peek(new Entry().key(key, 0, key.length, keyspace.seed()));
    boolean isJson = definition.options().isJson();
    if (partition == null
        || found == null
        || found.type() != (isJson ? ValueType.OBJECT : ValueType.HASH)) {
      reader.accept(null);
      return;
    }
    partition.withValue(
        found,
        (in, whole) -> {
          DocumentContent content = null;
          if (!isJson) {
            content = new HashContent((HashValue) AggregateValue.of(in, whole), whole, now);
          } else if (in.object(whole) instanceof JsonValue json) {
            content = new JsonContent(json.document(), whole.expireAt(), definition);
          }
          reader.accept(content == null || content.expiresAt() <= now ? null : content);
        });
  }
}
