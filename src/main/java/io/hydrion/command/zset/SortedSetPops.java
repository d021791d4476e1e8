package io.hydrion.command.zset;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BlockingOptions;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.zset.SortedSetValue;
import java.util.List;

/** Sorted sets: popping the members with the lowest or highest scores. */
public final class SortedSetPops {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("BZMPOP", -5, "sorted-set", "7.0.0", WRITE | BLOCKING)
              .syntax("timeout:double numkeys key [key ...] <MIN | MAX> [COUNT count]")
              .keys(KeySpec.keyNum(2, "RW ACCESS DELETE"))
              .complexity(
                  "O(K)+O(M*log(N)), K = keys, N = members of the sorted set, M = members taken")
              .summary(
                  "Removes and returns members of the first non-empty sorted set, and waits if all"
                      + " are empty.")
              .run(SortedSetPops::awaitSome),
          row("BZPOPMAX", -3, "sorted-set", "5.0.0", WRITE | BLOCKING | FAST)
              .syntax("key [key ...] timeout:double")
              .keys(1, -2, 1, "RW ACCESS DELETE")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary(
                  "Removes and returns the highest-scored member of the first non-empty sorted set,"
                      + " and waits if all are empty.")
              .history("6.0.0", "the timeout may have a fraction")
              .event("zpopmax")
              .run((request, out) -> awaitOne(request, true, out)),
          row("BZPOPMIN", -3, "sorted-set", "5.0.0", WRITE | BLOCKING | FAST)
              .syntax("key [key ...] timeout:double")
              .keys(1, -2, 1, "RW ACCESS DELETE")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary(
                  "Removes and returns the lowest-scored member of the first non-empty sorted set,"
                      + " and waits if all are empty.")
              .history("6.0.0", "the timeout may have a fraction")
              .event("zpopmin")
              .run((request, out) -> awaitOne(request, false, out)),
          row("ZMPOP", -4, "sorted-set", "7.0.0", WRITE)
              .syntax("numkeys key [key ...] <MIN | MAX> [COUNT count]")
              .keys(KeySpec.keyNum(1, "RW ACCESS DELETE"))
              .complexity(
                  "O(K)+O(M*log(N)), K = keys, N = members of the sorted set, M = members taken")
              .summary(
                  "Removes and returns the lowest- or highest-scored members of the first non-empty"
                      + " sorted set.")
              .run(SortedSetPops::popSome),
          row("ZPOPMAX", -2, "sorted-set", "5.0.0", WRITE | FAST, "key [count]")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(M*log(N)), M = members taken, N = members of the sorted set")
              .summary("Removes and returns the highest-scored members of a sorted set.")
              .run((request, out) -> pop(request, true, out)),
          row("ZPOPMIN", -2, "sorted-set", "5.0.0", WRITE | FAST, "key [count]")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(M*log(N)), M = members taken, N = members of the sorted set")
              .summary("Removes and returns the lowest-scored members of a sorted set.")
              .run((request, out) -> pop(request, false, out)));

  private SortedSetPops() {}

  /** The options of ZMPOP and BZMPOP. */
  private record Options(int firstKey, int keys, boolean isMax, long count) {}

  /** Parses the arguments of ZMPOP or BZMPOP, starting at {@code numkeys}. */
  private static Options options(Request request, int at) {
    if (!request.isLong(at) || request.longAt(at) < 1) {
      throw new CommandError("ERR numkeys should be greater than 0");
    }
    if (request.longAt(at) >= request.argc() - at - 1) {
      throw new CommandError(Errors.SYNTAX);
    }
    int keys = (int) request.longAt(at);
    int where = at + keys + 1;
    boolean isMax = request.is(where, "max");
    if (!isMax && !request.is(where, "min")) {
      throw new CommandError(Errors.SYNTAX);
    }
    long count = 1;
    int behind = where + 1;
    if (behind < request.argc()) {
      if (!request.is(behind, "count") || behind + 1 == request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      if (!request.isLong(behind + 1) || request.longAt(behind + 1) < 1) {
        throw new CommandError("ERR count should be greater than 0");
      }
      if (behind + 2 < request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      count = request.longAt(behind + 1);
    }
    return new Options(at + 1, keys, isMax, count);
  }

  private static void awaitSome(Request request, RespWriter out) {
    Options options = options(request, 2);
    long timeout = BlockingOptions.seconds(request, 1);
    if (!popFirst(request, options, out)) {
      await(request, options.firstKey, options.firstKey + options.keys - 1, timeout, out);
    }
  }

  private static void await(
      Request request, int firstKey, int lastKey, long timeout, RespWriter out) {
    if (request.suspension().mayBlock()) {
      request.suspension().block(firstKey, lastKey, timeout, RespWriter::nilArray);
    } else {
      out.nilArray();
    }
  }

  private static void awaitOne(Request request, boolean isMax, RespWriter out) {
    int last = request.argc() - 2;
    long timeout = BlockingOptions.seconds(request, last + 1);
    for (int i = 1; i <= last; i++) {
      Entry entry = request.key(i);
      SortedSetValue set = find(request, entry);
      if (!set.isEmpty()) {
        out.array(3);
        out.bulk(request.buffer(i), request.offset(i), request.length(i));
        take(request, entry, set, isMax, 1, false, out);
        request.propagation().effect(2).word(isMax ? "ZPOPMAX" : "ZPOPMIN").argument(request, i);
        return;
      }
    }
    await(request, 1, last, timeout, out);
  }

  /**
   * Looks up a sorted set. For a client that is already blocked, a key of another type is treated
   * as empty.
   */
  private static SortedSetValue find(Request request, Entry entry) {
    if (request.db().write(entry)
        && request.suspension().isRetry()
        && entry.type() != ValueType.SORTED_SET) {
      entry.absent();
    }
    return request.values().sortedSet(entry);
  }

  /** Pops members of the first non-empty key; true when there is a reply. */
  private static boolean popFirst(Request request, Options options, RespWriter out) {
    for (int i = options.firstKey; i < options.firstKey + options.keys; i++) {
      Entry entry = request.key(i);
      SortedSetValue set = find(request, entry);
      if (!set.isEmpty()) {
        long count = Math.min(options.count, set.size());
        out.array(2);
        out.bulk(request.buffer(i), request.offset(i), request.length(i));
        out.array(count);
        take(request, entry, set, options.isMax, count, true, out);
        request
            .propagation()
            .effect(3)
            .word(options.isMax ? "ZPOPMAX" : "ZPOPMIN")
            .argument(request, i)
            .number(count);
        return true;
      }
    }
    return false;
  }

  private static void popSome(Request request, RespWriter out) {
    Options options = options(request, 1);
    if (!popFirst(request, options, out)) {
      out.nilArray();
    }
  }

  private static void pop(Request request, boolean isMax, RespWriter out) {
    if (request.argc() > 3) {
      throw new CommandError(Errors.SYNTAX);
    }
    boolean isCounted = request.argc() == 3;
    if (isCounted && (!request.isLong(2) || request.longAt(2) < 0)) {
      throw new CommandError(Errors.NOT_POSITIVE);
    }
    Entry entry = request.key(1);
    SortedSetValue set = find(request, entry);
    long count = Math.min(isCounted ? request.longAt(2) : 1, set.size());
    boolean inPairs = isCounted && out.isResp3();
    out.array(inPairs ? count : 2 * count);
    if (count > 0) {
      take(request, entry, set, isMax, count, inPairs, out);
    }
  }

  /** Pops the {@code count} lowest or highest members, and replies with them. */
  private static void take(
      Request request,
      Entry entry,
      SortedSetValue set,
      boolean isMax,
      long count,
      boolean inPairs,
      RespWriter out) {
    if (count > 1 && out.collects()) {
      set.seek(isMax ? set.size() - count : 0);
      long bytes = 0;
      for (long i = 0; i == 0 || (i < count && set.next()); i++) {
        // Estimate the reply size assuming 13-digit scores, such as millisecond timestamps.
        bytes += RespWriter.bulkBytes(set.length()) + RespWriter.bulkBytes(13);
      }
      out.expect(bytes);
    }
    out.failOnOverflow();
    SortedSetValue.PopVisitor reply =
        (a, off, len, score) -> {
          if (inPairs) {
            out.array(2);
          }
          out.bulk(a, off, len);
          out.real(score);
        };
    if (count == 1) {
      set.pop(isMax, reply);
    } else {
      long size = set.size();
      set.seek(isMax ? size - 1 : 0);
      long left = count;
      do {
        reply.visit(set.bytes(), set.offset(), set.length(), set.score());
      } while (--left > 0 && (isMax ? set.previous() : set.next()));
      set.removeRange(isMax ? size - count : 0, count);
    }
    request.db().signals().changedElements(entry, set, isMax ? "zpopmax" : "zpopmin", count);
  }
}
