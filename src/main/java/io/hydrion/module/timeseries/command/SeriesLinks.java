package io.hydrion.module.timeseries.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.timeseries.CompactionRule;
import io.hydrion.module.timeseries.Sample;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import org.jspecify.annotations.Nullable;

/**
 * The series that rules link to one key of a running command. They are locked when they are met.
 */
final class SeriesLinks implements TimeSeries.Destinations {
  /** For one change, the rules may read this many samples, and the largest bucket a few times. */
  private static final long READS_FREE = 2_000_000;

  private static final long FULL_READS_MAX = 4;

  private final ModuleContext context;
  private final Request request;
  private final int argument;

  /** The destinations that may have changed; null while none has been looked up. */
  private @Nullable List<ByteKey> opened;

  /** How many samples the rules have read again. */
  long samplesRead;

  SeriesLinks(ModuleContext context, Request request, int argument) {
    this.context = context;
    this.request = request;
    this.argument = argument;
  }

  /** The series at a key that has been looked up, and that must exist. */
  static TimeSeries existing(Request request, Entry entry) {
    TimeSeries series = request.db().object(entry, TimeSeries.class);
    if (series != null) {
      return series;
    }
    throw SeriesArguments.error("the key does not exist");
  }

  /** Whether a record that exists is a series. Its value may be on disk. */
  static boolean isSeries(Entry entry) {
    return entry.type() == ValueType.OBJECT && entry.typeName().equals(TimeSeries.TYPE.name());
  }

  /** The series at a key that has been looked up; null if it has none, or another value. */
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
    Entry entry = request.linkedKey(name);
    Cluster cluster = context.cluster();
    if (!request.db().peek(entry)
        && !request.isReplaying()
        && cluster != null
        && cluster.view().topology().target(entry.slot()) != null) {
      throw new CommandError("TRYAGAIN Multiple keys request during rehashing of slot");
    }
    return at(request, entry);
  }

  /** The destination of one of its rules; null if that is gone. */
  @Nullable TimeSeries destination(CompactionRule rule) {
    ByteKey key = key();
    TimeSeries series = !rule.destination().equals(key) ? lookUp(rule.destination()) : null;
    return series != null && key.equals(series.source()) ? series : null;
  }

  /** Its rules whose destinations are there. */
  List<CompactionRule> rules(TimeSeries series) {
    return series.rules().stream().filter(rule -> destination(rule) != null).toList();
  }

  /** The series that has a rule for it; null if there is none. */
  @Nullable TimeSeries source(TimeSeries series) {
    ByteKey name = series.source();
    TimeSeries source = name != null ? lookUp(name) : null;
    return source != null && source.rule(key()) != null ? source : null;
  }

  /** The value of its source's open bucket, if it is a compaction. */
  @Nullable Sample latest(TimeSeries series) {
    TimeSeries source = source(series);
    return source != null ? requireNonNull(source.rule(key())).latest(source) : null;
  }

  /** The links of a series that lead nowhere any more. */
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

  /** Only checks: each rule needs the memory for a moment. */
  @Override
  public void reserve(long bytes) {
    request.budget().reserve(bytes);
    request.budget().release(bytes);
  }

  @Override
  public void checkReads(LongSummaryStatistics samples) {
    long most = READS_FREE + FULL_READS_MAX * Math.max(0, samples.getMax());
    SeriesArguments.require(
        samples.getSum() <= most || request.isCopying(),
        "the rules of the series would have to read too many samples again; use fewer rules or"
            + " shorter buckets");
    samplesRead += samples.getSum();
  }

  /** Signals the change of the opened destinations, and then that of the key. */
  void signal(Entry entry, String destinationEvent) {
    Database db = request.db();
    if (opened != null) {
      for (ByteKey name : opened) {
        changed(request, request.linkedKey(name), destinationEvent);
      }
      db.peek(entry); // other lookups may have moved its record
    }
    db.changedObject(entry);
  }

  /** Looks up a series that has changed in place, and signals that. */
  static void changed(Request request, Entry entry, String event) {
    Database db = request.db();
    boolean found =
        db.write(entry); // a destination counts as used, so that it is not evicted first
    assert found;
    db.partition(entry).recountObject(entry);
    db.changed(entry, KeyspaceEvents.MODULE, event);
  }
}
