package io.hydrion.module.timeseries.command;

import static io.hydrion.module.timeseries.command.SeriesArguments.requireArity;
import static io.hydrion.module.timeseries.command.TimeSeriesModule.newerRow;
import static io.hydrion.module.timeseries.command.TimeSeriesModule.row;
import static io.hydrion.protocol.spec.CommandFlags.FAST;
import static io.hydrion.protocol.spec.CommandFlags.FOLLOWS_LINKS;
import static io.hydrion.protocol.spec.CommandFlags.MODULE;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.Budget;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.timeseries.CompactionRule;
import io.hydrion.module.timeseries.RangeQuery;
import io.hydrion.module.timeseries.Sample;
import io.hydrion.module.timeseries.SampleChunk;
import io.hydrion.module.timeseries.SampleList;
import io.hydrion.module.timeseries.SampleView;
import io.hydrion.module.timeseries.SeriesOptions;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.stream.IntStream;

/** The commands that read one time series. */
final class SeriesReadCommands {
  /**
   * The maximum number of samples that a range query reads on the event loop, which takes up to
   * about a millisecond. Larger ranges are read on a background thread.
   */
  static final int INLINE_SAMPLES_MAX = 8192;

  /** The estimated heap size of the query and the empty result for a key of TS.NRANGE. */
  private static final int JOINED_KEY_BYTES = 512;

  private final ModuleContext context;

  SeriesReadCommands(ModuleContext context) {
    this.context = context;
  }

  List<CommandDefinition> table() {
    return List.of(
        withLatest("TS.GET", -2, READONLY | FAST, "key [LATEST]")
            .complexity("O(1)")
            .summary("Returns the last sample of a time series.")
            .run(this::get),
        row("TS.INFO", -2, READONLY | FAST | FOLLOWS_LINKS, "key [DEBUG]")
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(N), N = chunks")
            .summary("Returns the size, options, labels and rules of a time series.")
            .run(this::info),
        withLatest("TS.RANGE", -4, READONLY, "key " + RangeArguments.RANGE)
            .trait(CommandTrait.QUERY)
            .complexity("O(N), N = samples in the range")
            .summary("Returns or aggregates the samples of a time series in a range of time.")
            .run((request, out) -> range(request, out, false)),
        withLatest("TS.REVRANGE", -4, READONLY, "key " + RangeArguments.RANGE)
            .trait(CommandTrait.QUERY)
            .complexity("O(N), N = samples in the range")
            .summary("Works like TS.RANGE, from the latest sample back.")
            .run((request, out) -> range(request, out, true)),
        joining("TS.NRANGE")
            .summary(
                "Works like TS.RANGE on several time series, and joins the results by timestamp.")
            .run((request, out) -> join(request, out, false)),
        joining("TS.NREVRANGE")
            .summary("Works like TS.NRANGE, from the latest sample back.")
            .run((request, out) -> join(request, out, true)));
  }

  private static CommandDefinition.Builder joining(String name) {
    String options = RangeArguments.RANGE.replace("aggregator", "aggregator [aggregator ...]");
    return newerRow(name, -5, READONLY | FOLLOWS_LINKS, "numkeys key [key ...] " + options)
        .keys(KeySpec.keyNum(1, "RO ACCESS"))
        .flagsBy(call -> READONLY | MODULE | linkFlag(call))
        .trait(CommandTrait.QUERY)
        .complexity("O(N*K), N = timestamps in the range, K = keys");
  }

  private static int linkFlag(Arguments call) {
    return SeriesArguments.find(call, 2, "latest") < 0 ? 0 : FOLLOWS_LINKS;
  }

  /**
   * Starts the definition of a command whose LATEST option also reads the source series of a
   * compaction.
   */
  private static CommandDefinition.Builder withLatest(
      String name, int arity, int flags, String syntax) {
    return row(name, arity, flags | FOLLOWS_LINKS, syntax)
        .keys(1, 1, 1, "RO ACCESS")
        .flagsBy(call -> flags | MODULE | linkFlag(call));
  }

  private void get(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 3);
    TimeSeries series = SeriesLinks.existing(request, request.readKey(1));
    boolean wantsLatest = request.argc() == 3;
    SeriesArguments.require(!wantsLatest || request.is(2, "latest"), "wrong 3rd argument");
    Sample latest = wantsLatest ? new SeriesLinks(request, 1).latest(series) : null;
    Sample last = latest == null ? series.last() : latest;
    if (last != null) {
      SeriesReplies.sample(last.time(), last.value(), out);
    } else {
      out.array(0);
    }
  }

  private void info(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 3);
    TimeSeries series = SeriesLinks.existing(request, request.readKey(1));
    boolean isDebug = request.argc() == 3 && request.is(2, "debug");
    SeriesLinks links = new SeriesLinks(request, 1);
    ByteKey source = links.source(series) == null ? null : series.source();
    List<CompactionRule> rules = links.rules(series);
    SeriesOptions options = series.options();
    SampleView all = series.all();
    SampleView.Cursor first = all.cursor();
    out.map(isDebug ? 16 : 14);
    field("totalSamples", all.count(), out);
    field("memoryUsage", series.bytes(), out);
    field("firstTimestamp", first.next() ? first.time() : 0, out);
    field("lastTimestamp", series.lastTime(), out);
    field("retentionTime", options.retentionMillis(), out);
    field("chunkCount", Math.max(1, all.chunks().size()), out);
    field("chunkSize", options.chunkBytes(), out);
    out.simple("chunkType");
    out.simple(options.isCompressed() ? "compressed" : "uncompressed");
    out.simple("duplicatePolicy");
    out.simple(Bytes.lower(options.policy().name()));
    out.simple("labels");
    SeriesReplies.labels(series.labels().words(), out);
    out.simple("sourceKey");
    if (source == null) {
      out.nil();
    } else {
      out.bulk(source.bytes());
    }
    out.simple("rules");
    SeriesReplies.mapOrList(rules.size(), out);
    for (CompactionRule rule : rules) {
      SeriesReplies.entry(rule.destination().toString(), 3, out);
      out.integer(rule.buckets().durationMillis());
      out.simple(Bytes.upper(rule.aggregator().name()));
      out.integer(rule.buckets().alignment());
    }
    field("ignoreMaxTimeDiff", options.ignoredMillis(), out);
    out.simple("ignoreMaxValDiff");
    out.real(options.ignoredDifference());
    if (isDebug) {
      out.simple("keySelfName");
      out.bulk(request.copy(1));
      out.simple("Chunks");
      chunks(all.chunks(), out);
    }
  }

  /**
   * Writes the chunk list of TS.INFO DEBUG. As in Redis, an empty series reports one empty chunk.
   */
  private static void chunks(List<SampleChunk> chunks, RespWriter out) {
    out.array(Math.max(1, chunks.size()));
    if (chunks.isEmpty()) {
      chunk(0, 0, 0, 0, out);
    }
    for (SampleChunk chunk : chunks) {
      chunk(chunk.firstTime(), chunk.lastTime(), chunk.count(), chunk.bytes(), out);
    }
  }

  private static void chunk(long firstTime, long lastTime, int count, long bytes, RespWriter out) {
    out.map(5);
    field("startTimestamp", firstTime, out);
    field("endTimestamp", lastTime, out);
    field("samples", count, out);
    field("size", bytes, out);
    out.simple("bytesPerSample");
    out.real(count == 0 ? 0 : (double) bytes / count);
  }

  private static void field(String name, long value, RespWriter out) {
    out.simple(name);
    out.integer(value);
  }

  private void range(Request request, RespWriter out, boolean isReverse) {
    TimeSeries series = SeriesLinks.existing(request, request.readKey(1));
    RangeArguments arguments = RangeArguments.withRange(request, 2, request.argc(), isReverse);
    RangeQuery query = arguments.query;
    SampleView view = view(request, 1, series, arguments);
    context
        .queries()
        .reply(
            request,
            out,
            query.isWithin(view, INLINE_SAMPLES_MAX) ? Long.MAX_VALUE : 0,
            (running, to) ->
                SeriesReplies.samples(query.run(view, running.budget()), query.width(), to));
  }

  private SampleView view(Request request, int key, TimeSeries series, RangeArguments arguments) {
    Sample latest = arguments.wantsLatest ? new SeriesLinks(request, key).latest(series) : null;
    return arguments.query.view(series, latest);
  }

  private void join(Request request, RespWriter out, boolean isReverse) {
    SeriesArguments.require(
        request.isLong(1) && request.longAt(1) > 0, "numkeys must be a positive integer");
    requireArity(request, request.longAt(1) <= request.argc() - 4);
    int keys = (int) request.longAt(1);
    request.budget().reserve((long) JOINED_KEY_BYTES * keys);
    RangeArguments arguments =
        RangeArguments.withRange(request, 2 + keys, request.argc(), isReverse, keys);
    List<RangeQuery> queries = IntStream.range(0, keys).mapToObj(arguments::queryOf).toList();
    List<SampleView> views = views(request, keys, arguments);
    int[] widths = queries.stream().mapToInt(RangeQuery::width).toArray();
    QueryRunner.Task task =
        (running, to) -> {
          Budget budget = running.budget();
          budget.reserve((long) JOINED_KEY_BYTES * keys);
          List<SampleList> results =
              IntStream.range(0, keys)
                  .mapToObj(i -> queries.get(i).run(views.get(i), budget))
                  .toList();
          SampleList rows = arguments.query.join(results, widths, budget);
          SeriesReplies.joinedRows(rows, IntStream.of(widths).sum(), to);
        };
    context.queries().reply(request, out, INLINE_SAMPLES_MAX, task);
  }

  /** Captures the range of each key of TS.NRANGE. A repeated key is captured only once. */
  private List<SampleView> views(Request request, int keys, RangeArguments arguments) {
    IdentityHashMap<TimeSeries, SampleView> captured = new IdentityHashMap<>();
    List<SampleView> views = new ArrayList<>();
    for (int i = 0; i < keys; i++) {
      int key = 2 + i;
      TimeSeries series = SeriesLinks.existing(request, request.readKey(key));
      views.add(captured.computeIfAbsent(series, any -> view(request, key, series, arguments)));
    }
    return views;
  }
}
