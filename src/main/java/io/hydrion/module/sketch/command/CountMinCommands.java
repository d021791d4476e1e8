package io.hydrion.module.sketch.command;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.sketch.command.SketchAccess.GROWS;
import static io.hydrion.module.sketch.command.SketchAccess.READS;
import static io.hydrion.module.sketch.command.SketchAccess.SINCE;
import static io.hydrion.module.sketch.command.SketchAccess.bounded;
import static io.hydrion.module.sketch.command.SketchAccess.existing;
import static io.hydrion.module.sketch.command.SketchAccess.field;
import static io.hydrion.module.sketch.command.SketchAccess.fraction;
import static io.hydrion.module.sketch.command.SketchAccess.indexOf;
import static io.hydrion.module.sketch.command.SketchAccess.integer;
import static io.hydrion.module.sketch.command.SketchAccess.quota;
import static io.hydrion.module.sketch.command.SketchAccess.replyEach;
import static io.hydrion.module.sketch.command.SketchAccess.require;
import static io.hydrion.module.sketch.command.SketchAccess.requireArity;
import static io.hydrion.module.sketch.command.SketchAccess.source;
import static io.hydrion.protocol.spec.CommandFlags.FAST;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.CountMinValue;
import io.hydrion.module.sketch.Quota;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The CMS.* commands. A count-min sketch estimates how often each item has occurred, in fixed
 * memory, and never underestimates.
 */
public final class CountMinCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("CMS.INITBYDIM", 4, "cms", SINCE, GROWS, "key width:integer depth:integer")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = counters")
              .summary("Creates a count-min sketch of a width and depth.")
              .run(bounded(CountMinCommands::initByDimensions)),
          row("CMS.INITBYPROB", 4, "cms", SINCE, GROWS, "key error:double probability:double")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = counters")
              .summary("Creates a count-min sketch for an error and its probability.")
              .run(bounded(CountMinCommands::initByProbability)),
          row("CMS.INCRBY", -4, "cms", SINCE, GROWS, "key item increment [item increment ...]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(N * D), N = items, D = depth")
              .summary("Adds to the counts of items in a count-min sketch.")
              .run(bounded(CountMinCommands::increment)),
          row("CMS.QUERY", -3, "cms", SINCE, READS, "key item [item ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * D), N = items, D = depth")
              .summary("Estimates the counts of items in a count-min sketch.")
              .run(bounded(CountMinCommands::query)),
          row("CMS.MERGE", -4, "cms", SINCE, GROWS)
              .syntax("destination numkeys source [source ...] [WEIGHTS weight [weight ...]]")
              .keys(1, 1, 1, "RW UPDATE")
              .keys(KeySpec.keyNum(2, "RO ACCESS"))
              .complexity("O(N), N = counters of all sources")
              .summary("Sets a count-min sketch to the weighted sum of others.")
              .run(bounded(CountMinCommands::merge)),
          row("CMS.INFO", 2, "cms", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a count-min sketch.")
              .run(bounded(CountMinCommands::info)));

  private static final String KEY_EXISTS = "CMS: key already exists";

  private CountMinCommands() {}

  private static CountMinValue sketch(Request request, Entry entry) {
    return existing(request, entry, CountMinValue.class, "CMS: key does not exist");
  }

  private static void initByDimensions(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    require(!entry.exists(), KEY_EXISTS);
    long width = integer(request, 2, 1, Long.MAX_VALUE, "CMS: invalid width");
    create(request, entry, width, integer(request, 3, 1, Long.MAX_VALUE, "CMS: invalid depth"));
    out.ok();
  }

  /**
   * Implements CMS.INITBYPROB. A row of 2 / error counters exceeds the error bound with a
   * probability of at most 1/2, so the depth is log2(1 / probability).
   */
  private static void initByProbability(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    require(!entry.exists(), KEY_EXISTS);
    double error = fraction(request, 2, "CMS: invalid overestimation value");
    double probability = fraction(request, 3, "CMS: invalid prob value");
    create(request, entry, (long) Math.ceil(2 / error), -Math.getExponent(probability));
    out.ok();
  }

  private static void create(Request request, Entry entry, long width, long depth) {
    require(width <= Long.MAX_VALUE / Integer.BYTES / depth, "CMS: invalid init arguments");
    request
        .db()
        .setObject(entry, CountMinValue.create(width, depth, quota(request)), Partition.NEVER);
  }

  private static void spendOnItems(Request request, CountMinValue sketch, int step) {
    Quota quota = quota(request);
    for (int i = 2; i < request.argc(); i += step) {
      quota.spend(CountMinValue.steps(sketch.depth(), request.length(i)));
    }
  }

  private static void increment(Request request, RespWriter out) {
    requireArity(request, request.argc() % 2 == 0);
    Entry entry = request.writeKey(1);
    CountMinValue sketch = sketch(request, entry);
    for (int i = 3; i < request.argc(); i += 2) {
      require(
          request.integer(i, "CMS: Cannot parse number") >= 0, "CMS: Number cannot be negative");
    }
    spendOnItems(request, sketch, 2);
    out.array(request.argc() / 2 - 1);
    for (int i = 2; i < request.argc(); i += 2) {
      long count =
          sketch.add(request.bytes(i), request.offset(i), request.length(i), request.longAt(i + 1));
      // Report a counter overflow only to clients. Replay from the AOF or a primary must not fail
      // because of it.
      if (count == CountMinValue.COUNT_MAX && !request.isReplaying()) {
        out.error("CMS: INCRBY overflow");
      } else {
        out.integer(count);
      }
    }
    request.db().signals().changedObject(entry);
  }

  private static void query(Request request, RespWriter out) {
    CountMinValue sketch = sketch(request, request.readKey(1));
    spendOnItems(request, sketch, 1);
    replyEach(
        request,
        out,
        i -> out.integer(sketch.estimate(request.bytes(i), request.offset(i), request.length(i))));
  }

  private static void merge(Request request, RespWriter out) {
    CountMinValue sum = sketch(request, request.writeKey(1));
    long count = request.integer(2, "CMS: invalid numkeys");
    require(count > 0, "CMS: Number of keys must be positive");
    int weights = indexOf(request, 3, "weights");
    require(weights > 0 || count == request.argc() - 3, "CMS: wrong number of keys");
    require(
        weights < 0 || (count == weights - 3 && count == request.argc() - weights - 1),
        "CMS: wrong number of keys/weights");
    // A source key given several times gets one entry.
    Map<CountMinValue, Long> sources = new LinkedHashMap<>();
    try {
      for (int i = 0; i < count; i++) {
        long weight =
            weights < 0 ? 1 : request.integer(weights + 1 + i, "CMS: invalid weight value");
        CountMinValue source = sketch(request, source(request, 3 + i));
        require(
            source.width() == sum.width() && source.depth() == sum.depth(),
            "CMS: width/depth is not equal");
        sources.merge(source, weight, Math::addExact);
      }
      request.memory().expectSteps(sum.width() * sum.depth() * sources.size());
      sum.setToSum(sources);
    } catch (ArithmeticException e) {
      throw new CommandError("CMS: MERGE overflow");
    }
    request.db().signals().changedObject(request.writeKey(1));
    out.ok();
  }

  private static void info(Request request, RespWriter out) {
    CountMinValue sketch = sketch(request, request.readKey(1));
    out.map(3);
    field(out, "width", sketch.width());
    field(out, "depth", sketch.depth());
    field(out, "count", sketch.total());
  }
}
