package io.hydrion.module.timeseries.command;

import static io.hydrion.module.timeseries.command.SeriesArguments.LABELS;
import static io.hydrion.module.timeseries.command.SeriesArguments.OPTIONS;
import static io.hydrion.module.timeseries.command.SeriesArguments.error;
import static io.hydrion.module.timeseries.command.SeriesArguments.option;
import static io.hydrion.module.timeseries.command.SeriesArguments.require;
import static io.hydrion.module.timeseries.command.SeriesArguments.requireArity;
import static io.hydrion.module.timeseries.command.TimeSeriesModule.row;
import static io.hydrion.protocol.spec.CommandFlags.CONSTANT_TIME;
import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.FAST;
import static io.hydrion.protocol.spec.CommandFlags.FOLLOWS_LINKS;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.timeseries.Aggregator;
import io.hydrion.module.timeseries.CompactionRule;
import io.hydrion.module.timeseries.DuplicatePolicy;
import io.hydrion.module.timeseries.Labels;
import io.hydrion.module.timeseries.SeriesOptions;
import io.hydrion.module.timeseries.TimeBuckets;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.ByteKey;
import java.util.List;

/** The commands that change time series. */
final class SeriesWriteCommands {
  private static final String SHORT_RETENTION =
      "a rule with a percentile needs a retention of at least one bucket";

  private static final int ADDS = WRITE | DENYOOM | FOLLOWS_LINKS;
  private static final String NOT_A_SERIES = "the key is not a TSDB key";
  private static final String NAN_CONFLICT =
      ", or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM";

  /**
   * The fixed part of the limit on how many samples compaction rules may reread in one TS.MADD, to
   * recompute buckets after out-of-order samples. It amounts to about a second of work.
   */
  private static final long READS_FREE = 1 << 24;

  private static final long READS_PER_SAMPLE = 8192;

  List<CommandDefinition> table() {
    return List.of(
        row(
                "TS.ADD",
                -4,
                ADDS | CONSTANT_TIME,
                "key timestamp value:double" + OPTIONS + " [ON_DUPLICATE policy]" + LABELS)
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = rules")
            .summary("Adds a sample to a time series, which it creates if necessary.")
            .run(this::add),
        row(
                "TS.ALTER",
                -2,
                WRITE | DENYOOM,
                "key" + OPTIONS.replace(" [ENCODING <COMPRESSED | UNCOMPRESSED>]", "") + LABELS)
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = labels")
            .summary("Changes the options or the labels of a time series.")
            .run(SeriesWriteCommands::alter),
        row("TS.CREATE", -2, WRITE | DENYOOM | FAST, "key" + OPTIONS + LABELS)
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = labels")
            .summary("Creates a time series.")
            .run(SeriesWriteCommands::create),
        row(
                "TS.CREATERULE",
                -6,
                ADDS,
                "source destination <AGGREGATION aggregator milliseconds> [alignment:integer]")
            .keys(1, 2, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = rules")
            .summary("Creates a compaction rule from one time series to another.")
            .run(this::createRule),
        counting("TS.DECRBY")
            .summary("Adds a sample whose value is the last value minus a number.")
            .run((request, out) -> increment(request, out, -1)),
        row("TS.DEL", 4, WRITE | FOLLOWS_LINKS, "key from to")
            .keys(1, 1, 1, "RW ACCESS DELETE")
            .complexity("O(N), N = chunks in the range")
            .summary("Deletes the samples of a time series in a range of time.")
            .run(this::delete),
        row("TS.DELETERULE", 3, WRITE | FAST, "source destination")
            .keys(1, 2, 1, "RW UPDATE")
            .complexity("O(N), N = rules")
            .summary("Deletes a compaction rule.")
            .run(SeriesWriteCommands::deleteRule),
        counting("TS.INCRBY")
            .summary("Adds a sample whose value is the last value plus a number.")
            .run((request, out) -> increment(request, out, 1)),
        row("TS.MADD", -4, ADDS, "key timestamp value:double [key timestamp value:double ...]")
            .keys(1, -1, 3, "RW ACCESS UPDATE")
            .complexity("O(N*M), N = samples, M = rules")
            .summary("Adds samples to existing time series.")
            .event("ts.add")
            .run(this::addMany));
  }

  private static CommandDefinition.Builder counting(String name) {
    return row(
            name,
            -3,
            ADDS | CONSTANT_TIME,
            "key value:double [TIMESTAMP timestamp]" + OPTIONS + LABELS)
        .keys(1, 1, 1, "RW ACCESS UPDATE")
        .complexity("O(N), N = rules");
  }

  private void add(Request request, RespWriter out) {
    double value = SeriesArguments.value(request, 3);
    long time = SeriesArguments.time(request, 2);
    Entry entry = request.writeKey(1);
    if (!entry.exists()) {
      TimeSeries series = createWith(request, entry, 4, time, value);
      SeriesArguments.logCreation(request, series, Long.toString(time), request.text(3));
      out.integer(time);
      return;
    }
    TimeSeries series = series(request, entry);
    int override = option(request, 4, "on_duplicate");
    DuplicatePolicy policy =
        override < 0 ? series.options().policy() : SeriesArguments.policy(request, override + 1);
    if (!add(new SeriesLinks(request, 1), entry, series, time, value, policy)) {
      time = series.lastTime();
    } else if (request.is(2, "*")) {
      Effects effect =
          request.propagation().effect(request.argc()).name(request).argument(request, 1);
      effect.number(time).arguments(request, 3, request.argc());
    }
    out.integer(time);
  }

  private static TimeSeries series(Request request, Entry entry) {
    TimeSeries series = SeriesLinks.at(request, entry);
    if (series != null) {
      return series;
    }
    throw error(NOT_A_SERIES);
  }

  /** Adds a sample to the series at a key. Returns false if the series ignores the sample. */
  private static boolean add(
      SeriesLinks links,
      Entry entry,
      TimeSeries series,
      long time,
      double value,
      DuplicatePolicy policy) {
    links.checkLateness(series, time);
    return switch (series.add(time, value, policy, links)) {
      case ADDED -> {
        links.signal(entry, "ts.add:dest");
        yield true;
      }
      case IGNORED -> false;
      case TOO_OLD -> throw error("Timestamp is older than retention");
      case BLOCKED ->
          throw error(
              "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK"
                  + " mode"
                  + (policy == DuplicatePolicy.BLOCK ? "" : NAN_CONFLICT));
    };
  }

  /**
   * Creates a series with its first sample, parsing the options that start at argument index {@code
   * options}.
   */
  private TimeSeries createWith(
      Request request, Entry entry, int options, long time, double value) {
    TimeSeries series = SeriesArguments.newSeries(request, options);
    series.add(time, value, DuplicatePolicy.LAST, new SeriesLinks(request, 1));
    request.db().setObject(entry, series, Partition.NEVER);
    // Send a key change notification so that the LabelIndex learns of the new series. The index
    // ignores the notification for an added sample.
    request.db().signals().invalidate(entry);
    return series;
  }

  private static void alter(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    TimeSeries series = SeriesLinks.existing(request, entry);
    Labels labels = SeriesArguments.labels(request, 2, series.labels());
    SeriesOptions options = SeriesArguments.options(request, 2, series.options());
    require(
        series.suitsPercentiles(options.retentionMillis())
            || options.retentionMillis() == series.options().retentionMillis()
            || request.isCopying(),
        SHORT_RETENTION);
    series.alter(options, labels);
    request.db().signals().changedObject(entry);
    out.ok();
  }

  private static void create(Request request, RespWriter out) {
    TimeSeries series = SeriesArguments.newSeries(request, 2);
    Entry entry = request.writeKey(1);
    require(!entry.exists(), "key already exists");
    request.db().setObject(entry, series, Partition.NEVER);
    SeriesArguments.logCreation(request, series);
    out.ok();
  }

  private void createRule(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 7 && request.is(3, "aggregation"));
    List<Aggregator> aggregators = SeriesArguments.aggregators(request, 4, 5);
    require(aggregators.size() == 1, "CREATERULE requires exactly one aggregation type");
    Aggregator aggregator = aggregators.getFirst();
    long alignment =
        request.argc() == 7
            ? SeriesArguments.integer(request, 6, "Couldn't parse alignTimestamp")
            : 0;
    require(alignment >= 0, "alignTimestamp should be greater or equal to 0");
    ByteKey sourceKey = new ByteKey(request.copy(1));
    ByteKey destinationKey = new ByteKey(request.copy(2));
    require(
        !sourceKey.equals(destinationKey),
        "the source key and destination key should be different");
    TimeSeries source = SeriesLinks.existing(request, request.writeKey(1));
    SeriesLinks ofSource = new SeriesLinks(request, 1);
    require(ofSource.source(source) == null, "the source key already has a source rule");
    String excess = TimeSeries.checkLimits(ofSource.rules(source), aggregator);
    if (excess != null) {
      throw error(excess);
    }
    TimeSeries destination = SeriesLinks.existing(request, request.writeKey(2));
    SeriesLinks ofDestination = new SeriesLinks(request, 2);
    require(
        ofDestination.rules(destination).isEmpty(), "the destination key already has a dst rule");
    require(
        ofDestination.source(destination) == null, "the destination key already has a src rule");
    CompactionRule rule =
        new CompactionRule(
            destinationKey, aggregator, new TimeBuckets(request.longAt(5), alignment));
    require(rule.suits(source.options().retentionMillis()) || request.isCopying(), SHORT_RETENTION);
    ofSource.broken(source).forEach(name -> source.relink(name, null));
    destination.links().forEach(name -> destination.relink(name, null));
    source.addRule(rule);
    destination.setSource(sourceKey);
    SeriesLinks.changed(request, request.key(1), "ts.createrule:src");
    SeriesLinks.changed(request, request.key(2), "ts.createrule:dest");
    out.ok();
  }

  private void delete(Request request, RespWriter out) {
    long from = SeriesArguments.bound(request, 2, false);
    long to = SeriesArguments.bound(request, 3, true);
    Entry entry = request.writeKey(1);
    SeriesLinks links = new SeriesLinks(request, 1);
    long deleted = SeriesLinks.existing(request, entry).delete(from, to, links);
    require(
        deleted >= 0,
        "When a series has compactions, deleting samples or compaction buckets beyond the series"
            + " retention period is not possible");
    if (deleted > 0) {
      links.signal(entry, "ts.del:dest");
    }
    out.integer(deleted);
  }

  private static void deleteRule(Request request, RespWriter out) {
    TimeSeries source = SeriesLinks.existing(request, request.writeKey(1));
    TimeSeries destination = SeriesLinks.existing(request, request.writeKey(2));
    ByteKey sourceKey = new ByteKey(request.copy(1));
    ByteKey destinationKey = new ByteKey(request.copy(2));
    require(
        source.rule(destinationKey) != null && sourceKey.equals(destination.source()),
        "compaction rule does not exist");
    source.relink(destinationKey, null);
    destination.relink(sourceKey, null);
    SeriesLinks.changed(request, request.key(1), "ts.deleterule:src");
    SeriesLinks.changed(request, request.key(2), "ts.deleterule:dest");
    out.ok();
  }

  private void increment(Request request, RespWriter out, int sign) {
    double amount = sign * SeriesArguments.number(request, 2, "invalid increase/decrease value");
    int at = option(request, 3, "timestamp");
    require(at + 1 < request.argc(), "invalid timestamp");
    long time = at < 0 ? SeriesArguments.now(request) : SeriesArguments.time(request, at + 1);
    Entry entry = request.writeKey(1);
    TimeSeries series = request.db().object(entry, TimeSeries.class);
    if (series == null) {
      series = createWith(request, entry, 3, time, 0 + amount);
      SeriesArguments.logCreation(
          request, series, request.text(2), "TIMESTAMP", Long.toString(time));
    } else if (time < series.lastTime()) {
      throw new CommandError(
          "TSDB: timestamp must be equal to or higher than the maximum existing timestamp");
    } else if (Double.isNaN(series.lastValue())) {
      throw error("cannot increment/decrement NaN value");
    } else if (add(
        new SeriesLinks(request, 1),
        entry,
        series,
        time,
        series.lastValue() + amount,
        DuplicatePolicy.LAST)) {
      request
          .propagation()
          .effect(5)
          .name(request)
          .arguments(request, 1, 3)
          .word("TIMESTAMP")
          .number(time);
    }
    out.integer(series.lastTime());
  }

  /**
   * Runs TS.MADD. Only the samples that were actually added are propagated, each with an explicit
   * timestamp.
   */
  private void addMany(Request request, RespWriter out) {
    requireArity(request, request.argc() % 3 == 1);
    int count = request.argc() / 3;
    request.budget().reserve((long) Long.BYTES * count);
    long[] times = new long[count];
    int added = 0;
    out.array(count);
    long readsLeft = request.isCopying() ? Long.MAX_VALUE : READS_FREE + READS_PER_SAMPLE * count;
    for (int i = 0; i < count; i++) {
      SeriesLinks links = new SeriesLinks(request, 1 + 3 * i);
      times[i] = addOne(request, 1 + 3 * i, links, readsLeft > 0, out);
      readsLeft -= links.samplesRead;
      added += times[i] < 0 ? 0 : 1;
    }
    if (added > 0) {
      Effects effect = request.propagation().effect(1 + 3 * added).name(request);
      for (int i = 0; i < count; i++) {
        if (times[i] >= 0) {
          effect.argument(request, 1 + 3 * i).number(times[i]).argument(request, 3 + 3 * i);
        }
      }
    }
  }

  /**
   * Adds one sample of TS.MADD and writes its reply element. Returns the sample's timestamp, or -1
   * if it was not added.
   */
  private long addOne(
      Request request, int key, SeriesLinks links, boolean mayWork, RespWriter out) {
    try {
      require(mayWork, "too much work for one command; send the remaining samples again");
      double value = SeriesArguments.value(request, key + 2);
      long time = SeriesArguments.time(request, key + 1);
      Entry entry = request.writeKey(key);
      TimeSeries series = series(request, entry);
      boolean isAdded = add(links, entry, series, time, value, series.options().policy());
      out.integer(isAdded ? time : series.lastTime());
      return isAdded ? time : -1;
    } catch (CommandError | TierException e) {
      out.error(String.valueOf(e.getMessage()));
    } catch (NoMemoryException e) {
      out.error(Errors.of(e));
    }
    return -1;
  }
}
