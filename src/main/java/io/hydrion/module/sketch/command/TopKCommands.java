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
import static io.hydrion.protocol.spec.CommandFlags.FAST;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.TopKValue;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;

/** The TOPK.* commands, which track the most frequent items. */
public final class TopKCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("TOPK.RESERVE", -3, "topk", SINCE, GROWS)
              .syntax("key k:integer [width:integer depth:integer decay:double]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = k + buckets")
              .summary("Creates an empty top-k sketch.")
              .run(bounded(TopKCommands::reserve)),
          row("TOPK.ADD", -3, "topk", SINCE, GROWS, "key item [item ...]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(N * (K + D)), N = items, D = depth")
              .summary("Counts items in a top-k sketch, and returns those that they expel.")
              .run(bounded((request, out) -> add(request, out, false))),
          row("TOPK.INCRBY", -4, "topk", SINCE, GROWS, "key item increment [item increment ...]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(N * (K + D * I)), N = items, D = depth, I = increment")
              .summary("Counts items in a top-k sketch several times each.")
              .run(bounded((request, out) -> add(request, out, true))),
          row("TOPK.QUERY", -3, "topk", SINCE, READS, "key item [item ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * K), N = items")
              .summary("Tells which items are among the top k.")
              .run(bounded(TopKCommands::query)),
          row("TOPK.COUNT", -3, "topk", SINCE, READS, "key item [item ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * D), N = items, D = depth")
              .summary("Estimates the counts of items in a top-k sketch.")
              .run(bounded(TopKCommands::count)),
          row("TOPK.LIST", -2, "topk", SINCE, READS, "key [WITHCOUNT]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(K log K)")
              .summary("Returns the top k items, the most frequent first.")
              .run(bounded(TopKCommands::list)),
          row("TOPK.INFO", 2, "topk", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a top-k sketch.")
              .run(bounded(TopKCommands::info)));

  private static final long SIZE_MAX = 0xffff_ffffL;
  private static final int INCREMENT_MAX = 100_000;
  private static final String BAD_DECAY = "TopK: invalid decay value. must be '<= 1' & '> 0'";
  private static final String BAD_INCREMENT =
      "TopK: increment must be an integer greater or equal to 0"
          + " ".repeat(28)
          + "and smaller or equal to 100,000";

  private TopKCommands() {}

  private static TopKValue sketch(Request request, Entry entry) {
    return existing(request, entry, TopKValue.class, "TopK: key does not exist");
  }

  private static void reserve(Request request, RespWriter out) {
    boolean hasShape = request.argc() == 6;
    requireArity(request, hasShape || request.argc() == 3);
    Entry entry = request.writeKey(1);
    require(!entry.exists(), "TopK: key already exists");
    int k = (int) integer(request, 2, 1, TopKValue.K_MAX, "TopK: invalid k");
    long width = hasShape ? integer(request, 3, 1, SIZE_MAX, "TopK: invalid width") : 8;
    long depth = hasShape ? integer(request, 4, 1, SIZE_MAX, "TopK: invalid depth") : 7;
    double decay = hasShape ? real(request, 5, BAD_DECAY) : 0.9;
    require(decay > 0 && decay <= 1, BAD_DECAY);
    request
        .db()
        .setObject(
            entry, TopKValue.create(k, width, depth, decay, quota(request)), Partition.NEVER);
    out.ok();
  }

  private static void add(Request request, RespWriter out, boolean hasIncrements) {
    requireArity(request, !hasIncrements || request.argc() % 2 == 0);
    Entry entry = request.writeKey(1);
    TopKValue sketch = sketch(request, entry);
    request
        .budget()
        // Reserve memory for all items, since each may be stored or returned in the reply.
        .reserve(request.byteCount() + 48L * request.argc());
    Quota quota = quota(request);
    IntFunction<Optional<byte[]>> add =
        i -> {
          int times =
              hasIncrements ? (int) integer(request, i + 1, 0, INCREMENT_MAX, BAD_INCREMENT) : 1;
          return Optional.ofNullable(
              sketch.add(request.bytes(i), request.offset(i), request.length(i), times, quota));
        };
    new ItemBatch<Optional<byte[]>>(request, 2, hasIncrements ? 2 : 1)
        .add(entry, add, expelled -> true)
        .logAs(hasIncrements ? "TOPK.INCRBY" : "TOPK.ADD")
        .reply(out, expelled -> expelled.ifPresentOrElse(out::bulk, out::nil));
  }

  private static void query(Request request, RespWriter out) {
    TopKValue sketch = sketch(request, request.readKey(1));
    Quota quota = quota(request);
    replyEach(
        request,
        out,
        i -> sketch.contains(request.bytes(i), request.offset(i), request.length(i), quota) ? 1 : 0,
        answer -> out.bool(answer == 1));
  }

  private static void count(Request request, RespWriter out) {
    TopKValue sketch = sketch(request, request.readKey(1));
    Quota quota = quota(request);
    replyEach(
        request,
        out,
        i -> sketch.estimate(request.bytes(i), request.offset(i), request.length(i), quota),
        out::integer);
  }

  private static void list(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 3);
    boolean withCounts = request.argc() == 3;
    require(!withCounts || request.is(2, "withcount"), "WITHCOUNT keyword expected");
    sketch(request, request.readKey(1))
        .list(
            size -> out.array(withCounts ? 2 * size : size),
            (item, count) -> {
              out.bulk(item);
              if (withCounts) {
                out.integer(count);
              }
            });
  }

  private static void info(Request request, RespWriter out) {
    TopKValue sketch = sketch(request, request.readKey(1));
    out.map(4);
    field(out, "k", sketch.k());
    field(out, "width", sketch.width());
    field(out, "depth", sketch.depth());
    out.simple("decay");
    out.real(sketch.decay());
  }
}
