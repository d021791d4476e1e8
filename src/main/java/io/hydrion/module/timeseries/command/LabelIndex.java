package io.hydrion.module.timeseries.command;

import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyHashFilter;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.timeseries.LabelPostings;
import io.hydrion.module.timeseries.Labels;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.PartitionScanner;
import io.hydrion.store.Shard;
import io.hydrion.util.ByteKey;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Indexes a server's time series by label, and tracks compaction rules that span hash slots. It
 * starts listening to key changes when the first series appears. Thread-safe.
 */
public final class LabelIndex implements KeyListener {
  /**
   * The keyspace events that change only a series' samples, and not its labels or compaction rules.
   */
  private static final Set<String> OF_SAMPLES =
      Set.of("ts.add", "ts.add:dest", "ts.incrby", "ts.decrby", "ts.del", "ts.del:dest");

  /** Events after which a key may have a series that is not indexed yet. */
  private static final Set<String> ARRIVALS =
      Set.of(
          "",
          "ts.create",
          "ts.alter",
          "ts.createrule:src",
          "ts.createrule:dest",
          "restore",
          "rename_to",
          "move_to",
          "copy_to");

  /**
   * The index of one partition's time series that have labels, or compaction links to other hash
   * slots.
   */
  private static final class Indexed {
    final LabelPostings postings = new LabelPostings();
    final Set<ByteKey> linked = new HashSet<>();
    final KeyHashFilter filter = new KeyHashFilter();

    /** The database that is charged for the postings. */
    int database;

    Indexed(int database) {
      this.database = database;
    }

    boolean contains(ByteKey key) {
      return postings.contains(key) || linked.contains(key);
    }
  }

  final ModuleContext context;

  /**
   * The label index of each partition, guarded by that partition's lock. Keying by partition keeps
   * the indexes valid across SWAPDB.
   */
  private final Map<Partition, Indexed> byPartition = new ConcurrentHashMap<>();

  /**
   * The keyspace partitions that are being replaced. Their label indexes are dropped afterwards,
   * unless they were only swapped.
   */
  private final Set<Partition> leaving = ConcurrentHashMap.newKeySet();

  private boolean isListening;

  private LabelIndex(ModuleContext context) {
    this.context = context;
    context.data().keyspace().onFirstObject(TimeSeries.TYPE, this::listen);
  }

  /**
   * Returns the label index that a server's modules share, creating it on first use. Called during
   * server startup.
   */
  public static LabelIndex of(ModuleContext context) {
    return context.shared(LabelIndex.class, LabelIndex::new);
  }

  private synchronized void listen() {
    if (!isListening) {
      isListening = true;
      context.data().keyListeners().add(this);
    }
  }

  private boolean has(Partition partition) {
    return byPartition.containsKey(partition);
  }

  /**
   * Returns a partition's keys that may match a label filter; see {@link LabelPostings#candidates}.
   * The caller holds the partition's lock.
   */
  List<ByteKey> candidates(Partition partition, List<long[]> terms) {
    Indexed indexed = byPartition.get(partition);
    return indexed == null ? List.of() : indexed.postings.candidates(terms);
  }

  @Override
  public boolean wants(int database, Entry key, String event) {
    if (OF_SAMPLES.contains(event)) {
      return false;
    }
    Partition partition = context.data().keyspace().shardOfSlot(key.slot()).partition(database);
    Indexed indexed = partition == null ? null : byPartition.get(partition);
    return ARRIVALS.contains(event) || (indexed != null && indexed.filter.mayContain(key));
  }

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    Partition partition =
        OF_SAMPLES.contains(change.event()) ? null : change.shard().partition(change.database());
    if (partition == null || !partition.mayHave(TimeSeries.TYPE)) {
      return;
    }
    Indexed indexed = byPartition.computeIfAbsent(partition, any -> new Indexed(change.database()));
    if (ARRIVALS.contains(change.event()) || indexed.contains(change.key())) {
      Entry found = partition.peek(entryOf(change.key()));
      if (found != null && SeriesLinks.isSeries(found)) {
        add(indexed, change.key(), partition, found);
      } else {
        put(indexed, change.key(), Labels.NONE, false);
      }
    }
  }

  private Entry entryOf(ByteKey key) {
    return new Entry().key(key.bytes(), 0, key.bytes().length, context.data().keyspace().seed());
  }

  private void add(Indexed indexed, ByteKey key, Partition partition, Entry entry) {
    partition.withValue(
        entry,
        (in, whole) -> {
          TimeSeries series = (TimeSeries) in.object(whole);
          put(indexed, key, series.labels(), series.linksBeyond(entry.slot()));
        });
  }

  private void put(Indexed indexed, ByteKey key, Labels labels, boolean hasDistantLink) {
    if (indexed.contains(key)) {
      indexed.filter.remove(entryOf(key));
    }
    long before = indexed.postings.bytes();
    indexed.postings.put(key, labels);
    context.data().addIndexBytes(indexed.database, indexed.postings.bytes() - before);
    if (hasDistantLink ? indexed.linked.add(key) : indexed.linked.remove(key)) {
      context.data().keyspace().countDistantLinks(hasDistantLink ? 1 : -1);
    }
    if (indexed.contains(key)) {
      indexed.filter.add(entryOf(key));
    }
  }

  @Override
  public void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {
    if (before != null && has(before)) {
      leaving.add(before);
    }
    // Always rebuild the label index after a load, because a file may be loaded into a partition
    // that is already indexed.
    if (after != null
        && after.mayHave(TimeSeries.TYPE)
        && (!has(after) || origin instanceof ChangeOrigin.Loader)) {
      drop(after);
      build(context.data().keyspace().shard(shard), database, after);
    }
    Indexed arriving = after == null ? null : byPartition.get(after);
    if (arriving != null) {
      context.data().addIndexBytes(arriving.database, -arriving.postings.bytes());
      arriving.database = database;
      context.data().addIndexBytes(database, arriving.postings.bytes());
    }
  }

  private void build(Shard shard, int database, Partition partition) {
    Indexed indexed = new Indexed(database);
    byPartition.put(partition, indexed);
    Entry entry = new Entry();
    PartitionScanner.Visitor visitor =
        key -> {
          if (SeriesLinks.isSeries(key)) {
            add(indexed, new ByteKey(key.copyKey()), partition, key);
          }
        };
    for (int i = 0; i < shard.slots(); i++) {
      partition.scanner().forEach(shard.firstSlot() + i, entry, visitor);
    }
  }

  @Override
  public void keysReplaced(Replacement why, ChangeOrigin origin) {
    if (why != Replacement.SWAP) {
      leaving.forEach(this::drop);
    }
    leaving.clear();
  }

  private void drop(Partition partition) {
    Indexed indexed = byPartition.remove(partition);
    if (indexed != null) {
      context.data().addIndexBytes(indexed.database, -indexed.postings.bytes());
      context.data().keyspace().countDistantLinks(-indexed.linked.size());
    }
  }
}
