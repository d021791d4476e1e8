package io.hydrion.module.timeseries.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.module.timeseries.CompactionRule;
import io.hydrion.module.timeseries.Sample;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import org.jspecify.annotations.Nullable;

/**
 * Gives a running command access to the series that compaction rules link to one of its keys. Each
 * linked series is locked on first access.
 */
final class SeriesLinks implements TimeSeries.Destinations {
  /*
   * Two series name each other, and their link counts only while both do. So DEL, expiry, eviction
   * and MOVE need no second lock. While a server has links between slots, commands that may follow
   * them lock all shards. Requiring one slot would break programs for a single Redis, and a
   * transaction could not start over after missing a second lock.
   */

  /**
   * The fixed part of the limit on how many samples compaction rules may reread to recompute their
   * buckets after one change to a time series. The full limit adds a few times the sample count of
   * the largest bucket.
   */
  private static final long READS_FREE = 2_000_000;

  private static final long FULL_READS_MAX = 4;
  private static final long STEPS_PER_READ = 4;

  private final Request request;
  private final int argument;

  /**
   * The keys of the compaction destinations that may have been modified, or null if none has been
   * looked up.
   */
  private @Nullable List<ByteKey> opened;

  /** The number of samples that compaction rules have reread to recompute buckets. */
  long samplesRead;

  SeriesLinks(Request request, int argument) {
    this.request = request;
    this.argument = argument;
  }

  /**
   * Returns the time series that a keyspace entry holds. Fails with an error reply if the key does
   * not exist.
   */
  static TimeSeries existing(Request request, Entry entry) {
    TimeSeries series = request.db().object(entry, TimeSeries.class);
    if (series != null) {
      return series;
    }
    throw SeriesArguments.error("the key does not exist");
  }

  /**
   * Returns whether an existing key holds a time series. This works even if its value is in the
   * disk tier.
   */
  static boolean isSeries(Entry entry) {
    return entry.type() == ValueType.OBJECT && entry.typeName().equals(TimeSeries.TYPE.name());
  }

  /** Returns the time series at a key, or null if the key is missing or holds another type. */
  static @Nullable TimeSeries at(Request request, Entry entry) {
    return entry.exists()
            && entry.isObject()
            && request.db().partition(entry).object(entry) instanceof TimeSeries series
        ? series
        : null;
  }

  private ByteKey key() {
    return new ByteKey(request.copy(argument));
  }

  private @Nullable TimeSeries lookUp(ByteKey name) {
    Entry entry = request.locks().linkedKey(name);
    request.db().peek(entry);
    return at(request, entry);
  }

  /**
   * Returns a compaction rule's destination series, or null if it no longer exists or no longer
   * links back.
   */
  @Nullable TimeSeries destination(CompactionRule rule) {
    ByteKey key = key();
    TimeSeries series = !rule.destination().equals(key) ? lookUp(rule.destination()) : null;
    return series != null && key.equals(series.source()) ? series : null;
  }

  /** Returns the series' compaction rules whose destinations still exist. */
  List<CompactionRule> rules(TimeSeries series) {
    return series.rules().stream().filter(rule -> destination(rule) != null).toList();
  }

  /** Returns the series that is compacted into the given one, or null if there is none. */
  @Nullable TimeSeries source(TimeSeries series) {
    ByteKey name = series.source();
    TimeSeries source = name != null ? lookUp(name) : null;
    return source != null && source.rule(key()) != null ? source : null;
  }

  /**
   * For a compaction destination, returns the aggregate of its source's unfinished bucket.
   * Otherwise returns null.
   */
  @Nullable Sample latest(TimeSeries series) {
    TimeSeries source = source(series);
    return source != null ? requireNonNull(source.rule(key())).latest(source) : null;
  }

  /**
   * Returns the keys of a series' dangling compaction links, to either destinations or its source.
   */
  List<ByteKey> broken(TimeSeries series) {
    List<ByteKey> broken = new ArrayList<>();
    for (CompactionRule rule : series.rules()) {
      if (destination(rule) == null) {
        broken.add(rule.destination());
      }
    }
    ByteKey name = series.source();
    if (name != null && source(series) == null) {
      broken.add(name);
    }
    return broken;
  }

  @Override
  public @Nullable TimeSeries open(CompactionRule rule) {
    if (opened == null) {
      opened = new ArrayList<>();
    }
    TimeSeries destination = destination(rule);
    if (destination != null) {
      opened.add(rule.destination());
    }
    return destination;
  }

  /**
   * Checks that the memory is available without keeping it reserved, because each compaction rule
   * needs it only briefly.
   */
  @Override
  public void reserve(long bytes) {
    request.budget().reserve(bytes);
    request.budget().release(bytes);
  }

  /** Refuses a sample that would spoil a percentile. The other rules follow Redis, and take it. */
  void checkLateness(TimeSeries series, long time) {
    SeriesArguments.require(
        !series.isTooLateForPercentiles(time) || request.isCopying(),
        "Timestamp is in a bucket whose percentile needs samples that are older than retention");
  }

  @Override
  public void checkReads(LongSummaryStatistics samples) {
    long most = READS_FREE + FULL_READS_MAX * Math.max(0, samples.getMax());
    SeriesArguments.require(
        samples.getSum() <= most || request.isCopying(),
        "the rules of the series would have to read too many samples again; use fewer rules or"
            + " shorter buckets");
    request.memory().expectSteps(STEPS_PER_READ * samples.getSum());
    samplesRead += samples.getSum();
  }

  /**
   * Sends key change notifications for the compaction destinations that were written, and then for
   * the source key.
   */
  void signal(Entry entry, String destinationEvent) {
    Database db = request.db();
    if (opened != null) {
      for (ByteKey name : opened) {
        changed(request, request.locks().linkedKey(name), destinationEvent);
      }
      db.peek(entry); // look up again: other lookups may have moved the key's record
    }
    db.signals().changedObject(entry);
  }

  /**
   * Updates the memory accounting and sends the key change notification for a series that was
   * modified in place.
   */
  static void changed(Request request, Entry entry, String event) {
    Database db = request.db();
    boolean found = db.write(entry); // marks the series as recently used, for eviction
    assert found;
    db.partition(entry).recountObject(entry);
    db.signals().changed(entry, KeyspaceEvents.MODULE, event);
    db.signals().ready(entry);
  }
}
