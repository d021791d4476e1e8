package io.hydrion.module.timeseries.command;

import static io.hydrion.module.timeseries.command.SeriesArguments.error;
import static io.hydrion.module.timeseries.command.SeriesArguments.integer;
import static io.hydrion.module.timeseries.command.SeriesArguments.require;
import static io.hydrion.module.timeseries.command.SeriesArguments.requireArity;

import io.hydrion.execution.Request;
import io.hydrion.module.timeseries.Aggregator;
import io.hydrion.module.timeseries.LabelConditions;
import io.hydrion.module.timeseries.RangeQuery;
import io.hydrion.module.timeseries.TimeBuckets;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The arguments of the commands that read samples. As in Redis, unknown arguments are ignored. */
final class RangeArguments {
  static final String RANGE =
      "from to [LATEST] [<FILTER_BY_TS timestamp [timestamp ...]>]"
          + " [<FILTER_BY_VALUE min:double max:double>] [COUNT count] [ALIGN alignment]"
          + " [<AGGREGATION aggregator milliseconds [BUCKETTIMESTAMP position] [EMPTY]>]";

  static final String SELECTION =
      " [WITHLABELS | <SELECTED_LABELS label [label ...]>] <FILTER condition [condition ...]>";

  private static final int TIMES_MAX = 128;
  private static final int SELECTED_MAX = 50;

  /**
   * The estimated worst-case heap bytes per byte of a label condition, reached when it lists many
   * very short values.
   */
  private static final int CONDITION_GROWTH = 48;

  /** The keywords that end the list of SELECTED_LABELS. */
  private static final List<String> KEYWORDS =
      List.of(
          "latest",
          "filter_by_ts",
          "filter_by_value",
          "count",
          "align",
          "aggregation",
          "withlabels",
          "excludeempty",
          "filter",
          "groupby");

  final RangeQuery query;
  boolean wantsLatest;
  boolean wantsAllLabels;
  boolean excludesEmpty;
  final List<String> selectedLabels = new ArrayList<>();
  @Nullable LabelConditions filter;
  @Nullable Grouping grouping;

  private final Request request;
  private final int argc;
  private int at;
  private int alignment = -1;
  private long alignedTo;

  /** How many lists of aggregators follow AGGREGATION: one for each key of TS.NRANGE. */
  private final int aggregatorLists;

  /** The position of the last list of aggregators, which the bucket duration follows. */
  private int aggregation = -1;

  /** The GROUPBY label and REDUCE function of a multi-series range query. */
  record Grouping(String label, Aggregator reducer) {}

  private RangeArguments(
      Request request, int first, int argc, RangeQuery query, int aggregatorLists) {
    this.aggregatorLists = aggregatorLists;
    this.request = request;
    this.argc = argc;
    this.query = query;
    for (at = first; at < argc; at++) {
      parseOption();
    }
    require(
        !wantsAllLabels || selectedLabels.isEmpty(),
        "cannot accept WITHLABELS and SELECT_LABELS together");
    require(!excludesEmpty || grouping == null, "EXCLUDEEMPTY is not allowed with GROUPBY");
  }

  /**
   * Parses a range and the options after it.
   *
   * @param first the position of the range
   * @param argc where the arguments end
   */
  static RangeArguments withRange(Request request, int first, int argc, boolean isReverse) {
    return withRange(request, first, argc, isReverse, 1);
  }

  /** Parses a range and its options for several keys, each of which has its own aggregators. */
  static RangeArguments withRange(
      Request request, int first, int argc, boolean isReverse, int keys) {
    long from = SeriesArguments.bound(request, first, false);
    long to = SeriesArguments.bound(request, first + 1, true);
    RangeArguments arguments =
        new RangeArguments(request, first + 2, argc, new RangeQuery(from, to, isReverse), keys);
    arguments.alignedTo = arguments.alignedTo(first);
    if (arguments.aggregation >= 0) {
      arguments.query.aggregate(arguments.aggregationOf(0));
    }
    return arguments;
  }

  /** Parses the options of a command without a time range, such as TS.MGET. */
  static RangeArguments withoutRange(Request request, int argc) {
    return new RangeArguments(request, 1, argc, new RangeQuery(0, Long.MAX_VALUE, true), 1);
  }

  /** Returns the query for one of the keys of TS.NRANGE, counted from 0. */
  RangeQuery queryOf(int key) {
    RangeQuery own = query.withoutAggregation();
    if (aggregation >= 0) {
      own.aggregate(aggregationOf(key));
      own.keepTimeOrder();
    }
    return own;
  }

  private boolean is(int i, String word) {
    return i < argc && request.is(i, word);
  }

  private void parseOption() {
    if (is(at, "latest")) {
      wantsLatest = true;
    } else if (is(at, "withlabels")) {
      wantsAllLabels = true;
    } else if (is(at, "excludeempty")) {
      excludesEmpty = true;
    } else if (is(at, "count")) {
      require(++at < argc, "COUNT argument is missing");
      long count = integer(request, at, "Couldn't parse COUNT");
      require(count > 0, "Invalid COUNT value");
      query.limit(count);
    } else if (is(at, "align")) {
      requireArity(request, ++at < argc);
      alignment = at;
    } else if (is(at, "aggregation")) {
      parseAggregation();
    } else if (is(at, "empty")) {
      require(aggregation < 0 || at - aggregation <= 4, "Couldn't parse EMPTY flag");
    } else if (is(at, "buckettimestamp")) {
      require(
          aggregation < 0 || at - aggregation <= 3,
          "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag");
      requireArity(request, ++at < argc);
    } else if (is(at, "filter_by_value")) {
      require(at + 2 < argc, "FILTER_BY_VALUE one or more arguments are missing");
      query.filterValues(
          SeriesArguments.real(request, at + 1, "Couldn't parse MIN"),
          SeriesArguments.real(request, at + 2, "Couldn't parse MAX"));
      at += 2;
    } else if (is(at, "filter_by_ts")) {
      parseTimes();
    } else if (is(at, "selected_labels")) {
      parseSelectedLabels();
    } else if (is(at, "filter")) {
      parseFilter();
    } else {
      require(!is(at, "groupby"), "GROUPBY should always come after filter");
    }
  }

  private void parseAggregation() {
    require(at + 2 < argc, "Couldn't parse AGGREGATION");
    aggregation = at + aggregatorLists;
    at = aggregation + 1;
    require(
        aggregatorLists == 1 || (at < argc && !request.isLong(aggregation) && request.isLong(at)),
        "the number of AGGREGATION arguments must be equal to numkeys");
  }

  private void parseTimes() {
    int first = at + 1;
    while (at + 1 < argc && request.isLong(at + 1) && request.longAt(at + 1) >= 0) {
      at++;
    }
    require(at >= first, "FILTER_BY_TS one or more arguments are missing");
    require(at - first < TIMES_MAX, "FILTER_BY_TS takes at most " + TIMES_MAX + " timestamps");
    query.filterTimes(IntStream.rangeClosed(first, at).mapToLong(request::longAt).toArray());
  }

  private void parseSelectedLabels() {
    while (at + 1 < argc && KEYWORDS.stream().noneMatch(word -> is(at + 1, word))) {
      require(selectedLabels.size() < SELECTED_MAX, "reached max size for SELECT_LABELS");
      selectedLabels.add(request.text(++at));
    }
    require(!selectedLabels.isEmpty(), "SELECT_LABELS should have at least 1 parameter");
  }

  private void parseFilter() {
    int end = at + 1;
    while (end < argc && !is(end, "groupby")) {
      end++;
    }
    require(end > at + 1, "missing labels for filter argument");
    filter = filter(request, at + 1, end);
    if (end < argc) {
      requireArity(request, end + 4 == argc && is(end + 2, "reduce"));
      Aggregator reducer =
          Aggregator.named(request.text(end + 3, SeriesArguments.ARGUMENT_LENGTH_MAX));
      if (reducer == null || !reducer.isReducer()) {
        throw error("Invalid reducer type");
      }
      grouping = new Grouping(request.text(end + 1), reducer);
      query.keepTimeOrder();
    }
    at = argc;
  }

  /**
   * Parses the label conditions in arguments {@code from} (inclusive) to {@code to} (exclusive).
   */
  static LabelConditions filter(Request request, int from, int to) {
    for (int i = from; i < to; i++) {
      request.budget().reserve(conditionBytes(request.length(i)));
    }
    return filter(IntStream.range(from, to).mapToObj(request::text));
  }

  /** Returns the memory to reserve before a condition of the given length is parsed. */
  static long conditionBytes(int length) {
    return CONDITION_GROWTH * (8L + length);
  }

  static LabelConditions filter(Stream<String> conditions) {
    LabelConditions filter = new LabelConditions();
    conditions.forEach(condition -> require(filter.add(condition), "failed parsing labels"));
    require(filter.hasMatcher(), "please provide at least one matcher");
    return filter;
  }

  private long alignedTo(int range) {
    if (alignment < 0) {
      return 0;
    }
    boolean isStart = is(alignment, "start") || is(alignment, "-");
    boolean isEnd = is(alignment, "end") || is(alignment, "+");
    require(
        isStart || isEnd || (request.isLong(alignment) && request.longAt(alignment) >= 0),
        "unknown ALIGN parameter");
    require(aggregation >= 0, "ALIGN parameter can only be used with AGGREGATION");
    require(
        !isStart || !is(range, "-"),
        "start alignment can only be used with explicit start timestamp");
    require(
        !isEnd || !is(range + 1, "+"),
        "end alignment can only be used with explicit end timestamp");
    return request.longAt(isStart ? range : isEnd ? range + 1 : alignment);
  }

  private RangeQuery.Aggregation aggregationOf(int key) {
    List<Aggregator> aggregators =
        SeriesArguments.aggregators(
            request, aggregation + 1 - aggregatorLists + key, aggregation + 1);
    require(
        grouping == null || aggregators.size() == 1,
        "GROUPBY is not allowed when multiple aggregators are specified");
    long duration = request.longAt(aggregation + 1);
    int next = aggregation + 2;
    boolean reportsEmpty = is(next, "empty");
    next += reportsEmpty ? 1 : 0;
    long offset = 0;
    if (is(next, "buckettimestamp")) {
      offset =
          switch (Bytes.lower(request.text(next + 1, SeriesArguments.ARGUMENT_LENGTH_MAX))) {
            case "-", "start" -> 0;
            case "~", "mid" -> duration / 2;
            case "+", "end" -> duration;
            default -> throw error("unknown BUCKETTIMESTAMP parameter");
          };
      reportsEmpty |= is(next + 2, "empty");
    }
    return new RangeQuery.Aggregation(
        aggregators, new TimeBuckets(duration, alignedTo), offset, reportsEmpty);
  }
}
