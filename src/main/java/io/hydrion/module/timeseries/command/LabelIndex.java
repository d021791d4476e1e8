package io.hydrion.module.timeseries.command;

import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange;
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
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the series of a server by their labels, and notices rules between slots. It follows the
 * stream of key changes once there is a series. Thread-safe.
 */
public final class LabelIndex implements KeyListener {
  /** Events of a series that leave its labels and links as they are. */
  private static final Set<String> OF_SAMPLES =
      Set.of("ts.add", "ts.add:dest", "ts.incrby", "ts.decrby", "ts.del", "ts.del:dest");

  /** Events after which a key may have a series that is not indexed yet. */
  private static final Set<String> ARRIVALS =
      Set.of(
          "",
          "ts.create",
          "ts.alter",
          "ts.createrule:src",
          "restore",
          "rename_to",
          "move_to",
          "copy_to");

  final ModuleContext context;

  /** Postings belong to a partition, under its lock, and so follow it through SWAPDB. */
  private final Map<Partition, LabelPostings> byPartition = new ConcurrentHashMap<>();

  /** The partitions that are being replaced. */
  private final Set<Partition> leaving = ConcurrentHashMap.newKeySet();

  private boolean isListening;

  private LabelIndex(ModuleContext context) {
    this.context = context;
    context.server().keyspace().onFirstObject(TimeSeries.TYPE, this::listen);
  }

  /** The index of a server that is being built. */
  public static LabelIndex of(ModuleContext context) {
    return context.shared(LabelIndex.class, LabelIndex::new);
  }

  private synchronized void listen() {
    if (!isListening) {
      isListening = true;
      context.server().keyListeners().add(this);
    }
  }

  private boolean has(Partition partition) {
    return byPartition.containsKey(partition);
  }

  /** See {@link LabelPostings#candidates}; the partition's lock is held. */
  List<ByteKey> candidates(Partition partition, List<long[]> terms) {
    return byPartition.get(partition) instanceof LabelPostings postings
        ? postings.candidates(terms)
        : List.of();
  }

  @Override
  public Set<String> ignoredEvents() {
    return OF_SAMPLES;
  }

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    if (OF_SAMPLES.contains(change.event())
        || !(change.shard().partition(change.database()) instanceof Partition partition)
        || !partition.mayHave(TimeSeries.TYPE)) {
      return;
    }
    LabelPostings postings = byPartition.computeIfAbsent(partition, any -> new LabelPostings());
    if (ARRIVALS.contains(change.event()) || postings.contains(change.key())) {
      byte[] name = change.key().bytes();
      Entry found = partition.peek(new Entry().key(name, 0, name.length, partition.seed()));
      if (found != null && SeriesLinks.isSeries(found)) {
        add(postings, change.key(), partition, found);
      } else {
        put(postings, change.key(), Labels.NONE);
      }
    }
  }

  private void add(LabelPostings postings, ByteKey key, Partition partition, Entry entry) {
    partition.withValue(
        entry,
        (in, whole) -> {
          TimeSeries series = (TimeSeries) in.object(whole);
          if (series.linksBeyond(entry.slot())) {
            context.server().keyspace().markDistantLinks();
          }
          put(postings, key, series.labels());
        });
  }

  private void put(LabelPostings postings, ByteKey key, Labels labels) {
    long before = postings.bytes();
    postings.put(key, labels);
    context.server().budget().addIndexBytes(postings.bytes() - before);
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
    // A file may be loaded into a partition that has keys.
    if (after != null
        && after.mayHave(TimeSeries.TYPE)
        && (!has(after) || origin instanceof ChangeOrigin.Loader)) {
      drop(after);
      build(context.server().keyspace().shard(shard), after);
    }
  }

  private void build(Shard shard, Partition partition) {
    LabelPostings postings = new LabelPostings();
    byPartition.put(partition, postings);
    Entry entry = new Entry();
    PartitionScanner.Visitor visitor =
        key -> {
          if (SeriesLinks.isSeries(key)) {
            add(postings, new ByteKey(key.copyKey()), partition, key);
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
    if (byPartition.remove(partition) instanceof LabelPostings postings) {
      context.server().budget().addIndexBytes(-postings.bytes());
    }
  }
}
