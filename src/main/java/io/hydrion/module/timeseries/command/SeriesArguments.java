package io.hydrion.module.timeseries.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.config.Settings;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.module.timeseries.Aggregator;
import io.hydrion.module.timeseries.DuplicatePolicy;
import io.hydrion.module.timeseries.Labels;
import io.hydrion.module.timeseries.SeriesOptions;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.util.ArrayList;
import java.util.List;

/**
 * Parses the arguments of the time series write commands, with the same error messages as Redis.
 */
final class SeriesArguments {
  static final String OPTIONS =
      " [RETENTION milliseconds] [ENCODING <COMPRESSED | UNCOMPRESSED>] [CHUNK_SIZE size:integer]"
          + " [DUPLICATE_POLICY policy] [<IGNORE milliseconds difference:double>]";

  static final String LABELS = " [<LABELS label value [label value ...]>]";

  /** The maximum length in bytes of an argument that is parsed as a keyword or number. */
  static final int ARGUMENT_LENGTH_MAX = 1024;

  private static final int AGGREGATORS_MAX = 16;

  private SeriesArguments() {}

  static CommandError error(String text) {
    return new CommandError(message(text));
  }

  static String message(String text) {
    return "ERR TSDB: " + text;
  }

  static void require(boolean holds, String text) {
    if (!holds) {
      throw error(text);
    }
  }

  static void requireArity(Request request, boolean holds) {
    if (!holds) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
  }

  /**
   * Returns the index of the first argument at or after {@code from} that equals a keyword, or -1.
   */
  static int find(Arguments call, int from, String word) {
    for (int i = from; i < call.argc(); i++) {
      if (call.is(i, word)) {
        return i;
      }
    }
    return -1;
  }

  /**
   * Like {@link #find}, for a command that may have labels. Some clients send options after the
   * labels, always in upper case. Any other word there is a label's name or value.
   */
  static int option(Request request, int from, String word) {
    boolean isAfterLabels = false;
    for (int i = from; i < request.argc(); i++) {
      if (request.is(i, word) && (!isAfterLabels || request.text(i).equals(Bytes.upper(word)))) {
        return i;
      }
      isAfterLabels |= request.is(i, "labels");
    }
    return -1;
  }

  /**
   * Parses argument {@code i} as an integer. Fails with the given error if it is missing or
   * invalid.
   */
  static long integer(Request request, int i, String error) {
    require(i < request.argc() && request.isLong(i), error);
    return request.longAt(i);
  }

  /**
   * Parses argument {@code i} as a double, which may be infinite. Fails with the given error if it
   * is missing or invalid.
   */
  static double real(Request request, int i, String error) {
    require(i < request.argc() && request.length(i) <= ARGUMENT_LENGTH_MAX, error);
    double value = DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
    require(!Double.isNaN(value), error);
    return value;
  }

  /** Returns argument {@code i} as a string. Fails with the given error if it is missing. */
  static String word(Request request, int i, String error) {
    require(i < request.argc(), error);
    return request.text(i, ARGUMENT_LENGTH_MAX);
  }

  /** Parses a sample's value, which is a {@link #number} or NaN. */
  static double value(Request request, int i) {
    return request.is(i, "nan") || request.is(i, "-nan") || request.is(i, "+nan")
        ? Double.NaN
        : number(request, i, "invalid value");
  }

  /** Parses argument {@code i} as a number in strict JSON syntax. */
  static double number(Request request, int i, String error) {
    double value = real(request, i, error);
    require(isJson(request.bytes(i), request.offset(i), request.length(i)), error);
    return value;
  }

  /**
   * Returns whether an already parsed number also follows JSON syntax, which excludes "inf", "+1",
   * "01", "0x1", ".5" and "1.".
   */
  private static boolean isJson(byte[] a, int off, int len) {
    int end = off + len;
    int first = a[off] == '-' ? off + 1 : off;
    int point = Bytes.indexOf(a, first, end, '.');
    return Character.isDigit(a[first])
        && (a[first] != '0' || first + 1 == end || ".eE".indexOf(a[first + 1]) >= 0)
        && (point < 0 || (point + 1 < end && Character.isDigit(a[point + 1])));
  }

  /** Parses a sample's timestamp, where {@code *} means the current time. */
  static long time(Request request, int i) {
    if (request.is(i, "*")) {
      return now(request);
    }
    long time = integer(request, i, "invalid timestamp");
    require(time >= 0, "invalid timestamp, must be a nonnegative integer");
    return time;
  }

  /**
   * Reads the clock again instead of using {@link Request#now}, because another thread may have
   * added a newer sample since that time was taken.
   */
  static long now(Request request) {
    return request.clock().millis();
  }

  /**
   * Parses the start or end of a time range. {@code -} means the earliest start, and {@code +} the
   * latest end.
   */
  static long bound(Request request, int i, boolean isEnd) {
    if (request.is(i, isEnd ? "+" : "-")) {
      return isEnd ? Long.MAX_VALUE : 0;
    }
    String error = isEnd ? "wrong toTimestamp" : "wrong fromTimestamp";
    require(integer(request, i, error) >= 0, error);
    return request.longAt(i);
  }

  static DuplicatePolicy policy(Request request, int i) {
    DuplicatePolicy policy =
        DuplicatePolicy.named(word(request, i, "Couldn't parse DUPLICATE_POLICY"));
    if (policy != null) {
      return policy;
    }
    throw error("Unknown DUPLICATE_POLICY");
  }

  /**
   * Parses the comma-separated aggregators in argument {@code i}, and validates the bucket
   * duration.
   */
  static List<Aggregator> aggregators(Request request, int i, int durationAt) {
    long duration = integer(request, durationAt, "Couldn't parse AGGREGATION");
    List<Aggregator> aggregators = new ArrayList<>();
    for (String name : request.text(i, ARGUMENT_LENGTH_MAX).split(",", -1)) {
      require(aggregators.size() < AGGREGATORS_MAX, "Too many aggregation types");
      Aggregator aggregator = Aggregator.named(name);
      if (aggregator == null) {
        throw error("Unknown aggregation type");
      }
      aggregators.add(aggregator);
    }
    require(duration > 0, "bucketDuration must be greater than zero");
    return aggregators;
  }

  // ---- the options of a series

  /*
   * As in Redis, an option is recognized at any position, and unknown arguments are ignored.
   * Clients rely on this: some send options after LABELS, which consumes all remaining arguments.
   */

  /**
   * Creates a series from the options and labels that start at argument {@code from}. Omitted
   * options use the server's defaults.
   */
  static TimeSeries newSeries(Request request, int from) {
    Settings settings = request.settings();
    int encoding = option(request, from, "encoding");
    boolean isCompressed;
    if (encoding < 0) {
      isCompressed =
          option(request, from, "uncompressed") < 0
              && (option(request, from, "compressed") >= 0
                  || settings.get(TimeSeriesModule.TS_ENCODING).equals("compressed"));
    } else {
      requireArity(request, encoding + 1 < request.argc());
      isCompressed = request.is(encoding + 1, "compressed");
      require(
          isCompressed || request.is(encoding + 1, "uncompressed"), "unknown ENCODING parameter");
    }
    SeriesOptions defaults =
        new SeriesOptions(
            settings.get(TimeSeriesModule.TS_RETENTION_POLICY),
            settings.get(TimeSeriesModule.TS_CHUNK_SIZE_BYTES) & ~7,
            isCompressed,
            requireNonNull(
                DuplicatePolicy.named(settings.get(TimeSeriesModule.TS_DUPLICATE_POLICY))),
            settings.get(TimeSeriesModule.TS_IGNORE_MAX_TIME_DIFF),
            settings.get(TimeSeriesModule.TS_IGNORE_MAX_VAL_DIFF));
    Labels labels = labels(request, from, Labels.NONE);
    return new TimeSeries(options(request, from, defaults), labels);
  }

  /** Returns the {@code old} series options, overridden by any options in the arguments. */
  static SeriesOptions options(Request request, int from, SeriesOptions old) {
    int at = option(request, from, "retention");
    long retention =
        at < 0 ? old.retentionMillis() : integer(request, at + 1, "Couldn't parse RETENTION");
    if (retention < 0) {
      throw new CommandError("TSDB: Couldn't parse RETENTION");
    }
    at = option(request, from, "chunk_size");
    long size = at < 0 ? old.chunkBytes() : integer(request, at + 1, "Couldn't parse CHUNK_SIZE");
    require(
        size >= SeriesOptions.CHUNK_BYTES_MIN
            && size <= SeriesOptions.CHUNK_BYTES_MAX
            && size % 8 == 0,
        "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
    at = option(request, from, "duplicate_policy");
    DuplicatePolicy policy = at < 0 ? old.policy() : policy(request, at + 1);
    at = option(request, from, "ignore");
    String error = "Couldn't parse IGNORE";
    long millis = at < 0 ? old.ignoredMillis() : integer(request, at + 1, error);
    double difference = at < 0 ? old.ignoredDifference() : real(request, at + 2, error);
    require(millis >= 0 && difference >= 0, "IGNORE arguments cannot be negative");
    return new SeriesOptions(retention, (int) size, old.isCompressed(), policy, millis, difference);
  }

  static Labels labels(Request request, int from, Labels old) {
    int at = find(request, from, "labels");
    if (at < 0) {
      return old;
    }
    List<String> words = new ArrayList<>();
    long bytes = 0;
    for (int i = at + 1; i + 1 < request.argc(); i += 2) {
      bytes += 2L + request.length(i) + request.length(i + 1);
      require(bytes <= Labels.BYTES_MAX, "the labels of a series take at most 1 MB");
      String name = request.text(i);
      String value = request.text(i + 1);
      require(
          !name.isEmpty()
              && !value.isEmpty()
              && value.chars().noneMatch(c -> c == '(' || c == ')' || c == ','),
          "Couldn't parse LABELS");
      words.add(name);
      words.add(value);
    }
    return Labels.of(words);
  }

  /**
   * Propagates a command that created a series with all options made explicit, because the server
   * that replays it may have different defaults.
   *
   * @param leading the arguments between the key and the options
   */
  static void logCreation(Request request, TimeSeries series, String... leading) {
    if (!request.propagation().isLogged()) {
      return;
    }
    SeriesOptions options = series.options();
    List<String> words = new ArrayList<>(List.of(leading));
    words.addAll(List.of("RETENTION", Long.toString(options.retentionMillis())));
    words.addAll(List.of("ENCODING", options.isCompressed() ? "COMPRESSED" : "UNCOMPRESSED"));
    words.addAll(List.of("CHUNK_SIZE", Integer.toString(options.chunkBytes())));
    words.addAll(List.of("DUPLICATE_POLICY", options.policy().name()));
    words.addAll(List.of("IGNORE", Long.toString(options.ignoredMillis())));
    words.addAll(List.of(Double.toString(options.ignoredDifference()), "LABELS"));
    words.addAll(series.labels().words());
    Effects effect =
        request.propagation().effect(2 + words.size()).name(request).argument(request, 1);
    words.forEach(effect::word);
  }
}
