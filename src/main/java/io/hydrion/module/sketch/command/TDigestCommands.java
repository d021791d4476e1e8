package io.hydrion.module.sketch.command;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.sketch.command.SketchAccess.GROWS;
import static io.hydrion.module.sketch.command.SketchAccess.READS;
import static io.hydrion.module.sketch.command.SketchAccess.SINCE;
import static io.hydrion.module.sketch.command.SketchAccess.bounded;
import static io.hydrion.module.sketch.command.SketchAccess.existing;
import static io.hydrion.module.sketch.command.SketchAccess.field;
import static io.hydrion.module.sketch.command.SketchAccess.integer;
import static io.hydrion.module.sketch.command.SketchAccess.quota;
import static io.hydrion.module.sketch.command.SketchAccess.real;
import static io.hydrion.module.sketch.command.SketchAccess.replyEach;
import static io.hydrion.module.sketch.command.SketchAccess.require;
import static io.hydrion.module.sketch.command.SketchAccess.requireArity;
import static io.hydrion.module.sketch.command.SketchAccess.source;
import static io.hydrion.protocol.spec.CommandFlags.FAST;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.TDigestValue;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The TDIGEST.* commands, which estimate quantiles and ranks over a sequence of numbers. */
public final class TDigestCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("TDIGEST.CREATE", -2, "tdigest", SINCE, GROWS | FAST)
              .syntax("key [COMPRESSION compression:integer]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(1)")
              .summary("Creates an empty t-digest.")
              .run(bounded(TDigestCommands::create)),
          row("TDIGEST.RESET", 2, "tdigest", SINCE, GROWS | FAST, "key")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(1)")
              .summary("Empties a t-digest.")
              .run(bounded(TDigestCommands::reset)),
          row("TDIGEST.ADD", -3, "tdigest", SINCE, GROWS, "key value:double [value ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N log C + C), N = values, C = compression")
              .summary("Adds values to a t-digest.")
              .run(bounded(TDigestCommands::add)),
          row("TDIGEST.MERGE", -4, "tdigest", SINCE, GROWS)
              .syntax(
                  "destination numkeys source [source ...] [COMPRESSION compression:integer]"
                      + " [OVERRIDE]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .keys(KeySpec.keyNum(2, "RO ACCESS"))
              .complexity("O(N * C), N = sources, C = compression")
              .summary("Merges t-digests and stores the result.")
              .run(bounded(TDigestCommands::merge)),
          row("TDIGEST.MIN", 2, "tdigest", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the least value of a t-digest.")
              .run(bounded((request, out) -> reply(out, read(request).min()))),
          row("TDIGEST.MAX", 2, "tdigest", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the greatest value of a t-digest.")
              .run(bounded((request, out) -> reply(out, read(request).max()))),
          row("TDIGEST.QUANTILE", -3, "tdigest", SINCE, READS, "key quantile:double [quantile ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates quantiles of a t-digest.")
              .run(bounded(TDigestCommands::quantile)),
          row("TDIGEST.CDF", -3, "tdigest", SINCE, READS, "key value:double [value ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates the fractions of a t-digest that lie below values.")
              .run(bounded(TDigestCommands::cdf)),
          row("TDIGEST.RANK", -3, "tdigest", SINCE, READS, "key value:double [value ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates the ranks of values in a t-digest.")
              .run(bounded((request, out) -> rank(request, out, false))),
          row("TDIGEST.REVRANK", -3, "tdigest", SINCE, READS, "key value:double [value ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates the ranks of values in a t-digest, from the top.")
              .run(bounded((request, out) -> rank(request, out, true))),
          row("TDIGEST.BYRANK", -3, "tdigest", SINCE, READS, "key rank [rank ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates the values at ranks of a t-digest.")
              .run(bounded((request, out) -> byRank(request, out, false))),
          row("TDIGEST.BYREVRANK", -3, "tdigest", SINCE, READS, "key rank [rank ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * C), N = arguments, C = compression")
              .summary("Estimates the values at ranks of a t-digest, from the top.")
              .run(bounded((request, out) -> byRank(request, out, true))),
          row("TDIGEST.TRIMMED_MEAN", 4, "tdigest", SINCE, READS, "key low:double high:double")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(C), C = compression")
              .summary("Estimates the mean of a t-digest between two quantiles.")
              .run(bounded(TDigestCommands::trimmedMean)),
          row("TDIGEST.INFO", 2, "tdigest", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a t-digest.")
              .run(bounded(TDigestCommands::info)));

  private static final int COMPRESSION_DEFAULT = 100;
  private static final String ERR = "ERR T-Digest: ";
  private static final String WRONG_KEYWORD = ERR + "wrong keyword";
  private static final String OVERFLOW = ERR + "overflow detected";

  private TDigestCommands() {}

  private static TDigestValue digest(Request request, Entry entry) {
    return existing(request, entry, TDigestValue.class, ERR + "key does not exist");
  }

  /**
   * Returns the t-digest at the command's key, and charges the quota for one scan of it per
   * remaining argument.
   */
  private static TDigestValue read(Request request) {
    TDigestValue digest = digest(request, request.readKey(1));
    quota(request).spend((request.argc() - 2L) * digest.centroids());
    return digest;
  }

  /** Parses all arguments after the key as doubles. */
  private static double[] reals(Request request, String name) {
    int count = request.argc() - 2;
    request.budget().reserve((long) Double.BYTES * count);
    double[] values = new double[count];
    String error = ERR + "error parsing " + name;
    Arrays.setAll(values, i -> real(request, i + 2, error));
    return values;
  }

  private static void reply(RespWriter out, double value) {
    if (Double.isNaN(value)) {
      out.real("nan");
    } else {
      out.real(value);
    }
  }

  private static int compression(Request request, int i) {
    long value = request.integer(i, ERR + "error parsing compression parameter");
    require(value > 0, ERR + "compression parameter needs to be a positive integer");
    require(value <= TDigestValue.COMPRESSION_MAX, ERR + "allocation failed");
    return (int) value;
  }

  private static void create(Request request, RespWriter out) {
    requireArity(request, request.argc() == 2 || request.argc() == 4);
    Entry entry = request.writeKey(1);
    require(request.db().object(entry, TDigestValue.class) == null, ERR + "key already exists");
    require(request.argc() == 2 || request.is(2, "compression"), WRONG_KEYWORD);
    int compression = request.argc() == 2 ? COMPRESSION_DEFAULT : compression(request, 3);
    request.db().setObject(entry, new TDigestValue(compression), Partition.NEVER);
    out.ok();
  }

  private static void reset(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    TDigestValue empty = new TDigestValue(digest(request, entry).compression());
    request.db().setObject(entry, empty, entry.expireAt());
    out.ok();
  }

  private static void add(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    TDigestValue digest = digest(request, entry);
    double[] values = reals(request, "val parameter");
    for (double value : values) {
      require(Double.isFinite(value), ERR + "val parameter needs to be a finite number");
    }
    try {
      digest.add(values, quota(request));
    } catch (ArithmeticException e) {
      throw new CommandError(OVERFLOW);
    }
    request.db().signals().changedObject(entry);
    out.ok();
  }

  private static void merge(Request request, RespWriter out) {
    TDigestValue old = request.db().object(request.writeKey(1), TDigestValue.class);
    long count = request.integer(2, ERR + "error parsing numkeys");
    require(count > 0, ERR + "numkeys needs to be a positive integer");
    requireArity(request, count <= request.argc() - 3);
    int end = 3 + (int) count;
    int compression = 0;
    for (int i = end; i < request.argc(); i++) {
      if (request.is(i, "compression")) {
        requireArity(request, ++i < request.argc());
        compression = compression(request, i);
      } else {
        require(request.is(i, "override"), WRONG_KEYWORD);
        old = null;
      }
    }
    List<TDigestValue> sources = new ArrayList<>();
    int highest = 0;
    for (int i = 3; i < end; i++) {
      sources.add(digest(request, source(request, i)));
      highest = Math.max(highest, sources.getLast().compression());
    }
    if (old != null) {
      sources.addFirst(old);
    }
    int byDefault = old == null ? highest : old.compression();
    TDigestValue sum = new TDigestValue(compression > 0 ? compression : byDefault);
    Quota quota = quota(request);
    try {
      sources.forEach(source -> sum.add(source, quota));
    } catch (ArithmeticException e) {
      throw new CommandError(OVERFLOW);
    }
    request.db().setObject(request.writeKey(1), sum, Partition.NEVER);
    out.ok();
  }

  private static void quantile(Request request, RespWriter out) {
    TDigestValue digest = read(request);
    double[] fractions = reals(request, "quantile");
    for (double fraction : fractions) {
      require(fraction >= 0 && fraction <= 1, ERR + "quantile should be in [0,1]");
    }
    replyEach(request, out, i -> reply(out, digest.quantile(fractions[i - 2])));
  }

  private static void cdf(Request request, RespWriter out) {
    TDigestValue digest = read(request);
    double[] values = reals(request, "cdf");
    replyEach(request, out, i -> reply(out, digest.cdf(values[i - 2])));
  }

  private static void rank(Request request, RespWriter out, boolean isReversed) {
    TDigestValue digest = read(request);
    double[] values = reals(request, "value");
    replyEach(request, out, i -> out.integer(rankOf(digest, values[i - 2], isReversed)));
  }

  /**
   * Estimates a value's rank, rounding halves down. Returns -1 if the value sorts before all
   * observations, and -2 if the digest is empty.
   */
  private static long rankOf(TDigestValue digest, double value, boolean isReversed) {
    if (digest.weight() == 0) {
      return -2;
    } else if (isReversed ? value > digest.max() : value < digest.min()) {
      return -1;
    }
    double below = digest.cdf(value) * digest.weight();
    return isReversed ? digest.weight() - Math.round(below) : -Math.round(-below);
  }

  private static void byRank(Request request, RespWriter out, boolean isReversed) {
    TDigestValue digest = read(request);
    replyEach(
        request,
        out,
        i ->
            integer(
                request,
                i,
                0,
                Long.MAX_VALUE,
                ERR + "error parsing rank",
                ERR + "rank needs to be non negative"),
        rank -> reply(out, valueAt(digest, rank, isReversed)));
  }

  private static double valueAt(TDigestValue digest, long rank, boolean isReversed) {
    long weight = digest.weight();
    if (weight == 0 || rank == 0) {
      return isReversed ? digest.max() : digest.min();
    } else if (rank >= weight) {
      return isReversed ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
    }
    return digest.quantile((double) (isReversed ? weight - 1 - rank : rank) / weight);
  }

  private static void trimmedMean(Request request, RespWriter out) {
    TDigestValue digest = read(request);
    double low = real(request, 2, ERR + "error parsing low_cut_percentile");
    double high = real(request, 3, ERR + "error parsing high_cut_percentile");
    require(
        Math.min(low, high) >= 0 && Math.max(low, high) <= 1,
        ERR + "low_cut_percentile and high_cut_percentile should be in [0,1]");
    require(low < high, ERR + "low_cut_percentile should be lower than high_cut_percentile");
    reply(out, digest.trimmedMean(low, high));
  }

  private static void info(Request request, RespWriter out) {
    TDigestValue digest = read(request);
    out.map(9);
    field(out, "Compression", digest.compression());
    field(out, "Capacity", digest.capacity());
    field(out, "Merged nodes", digest.mergedCentroids());
    field(out, "Unmerged nodes", digest.centroids() - digest.mergedCentroids());
    field(out, "Merged weight", digest.mergedWeight());
    field(out, "Unmerged weight", digest.weight() - digest.mergedWeight());
    field(out, "Observations", digest.weight());
    field(out, "Total compressions", digest.merges());
    // Report the size that this t-digest would have in Redis.
    field(out, "Memory usage", 8 + 16L * digest.capacity());
  }
}
