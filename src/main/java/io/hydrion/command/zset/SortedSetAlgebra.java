package io.hydrion.command.zset;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.zset.ScoredList;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Intersection, union and difference of sorted sets, and of plain sets, whose members all have
 * score 1. The result is returned, stored or counted.
 */
public final class SortedSetAlgebra {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ZDIFF", -3, "sorted-set", "6.2.0", READONLY, "numkeys key [key ...] [WITHSCORES]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity(
                  "O(L+(N-K)*log(N)), L = members of all the sets, N = those of the first, K ="
                      + " those of the result")
              .summary("Returns the members of the first sorted set that no other has.")
              .run((request, out) -> reply(request, Operation.DIFFERENCE, out)),
          row("ZDIFFSTORE", -4, "sorted-set", "6.2.0", WRITE | DENYOOM)
              .syntax("destination numkeys key [key ...]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(KeySpec.keyNum(2, "RO ACCESS"))
              .complexity(
                  "O(L+(N-K)*log(N)), L = members of all the sets, N = those of the first, K ="
                      + " those of the result")
              .summary("Stores the members of the first sorted set that no other has.")
              .run((request, out) -> store(request, Operation.DIFFERENCE, out)),
          row("ZINTER", -3, "sorted-set", "6.2.0", READONLY)
              .syntax(
                  "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE aggregate=<SUM |"
                      + " MIN | MAX | COUNT^8.8.0>] [WITHSCORES]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity(
                  "O(N*K)+O(M*log(M)), N = members of the smallest set, K = sets, M = members of"
                      + " the result")
              .summary("Returns the members common to all sorted sets.")
              .run((request, out) -> reply(request, Operation.INTERSECTION, out)),
          row("ZINTERCARD", -3, "sorted-set", "7.0.0", READONLY)
              .syntax("numkeys key [key ...] [LIMIT limit]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity("O(N*K), N = members of the smallest set, K = sets")
              .summary("Counts the members common to all sorted sets.")
              .run(SortedSetAlgebra::count),
          row("ZINTERSTORE", -4, "sorted-set", "2.0.0", WRITE | DENYOOM)
              .syntax(
                  "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE"
                      + " aggregate=<SUM | MIN | MAX | COUNT^8.8.0>]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(KeySpec.keyNum(2, "RO ACCESS"))
              .complexity(
                  "O(N*K)+O(M*log(M)), N = members of the smallest set, K = sets, M = members of"
                      + " the result")
              .summary("Stores the members common to all sorted sets.")
              .run((request, out) -> store(request, Operation.INTERSECTION, out)),
          row("ZUNION", -3, "sorted-set", "6.2.0", READONLY)
              .syntax(
                  "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE aggregate=<SUM |"
                      + " MIN | MAX | COUNT^8.8.0>] [WITHSCORES]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity(
                  "O(N)+O(M*log(M)), N = members of all the sets, M = members of the result")
              .summary("Returns the union of sorted sets.")
              .run((request, out) -> reply(request, Operation.UNION, out)),
          row("ZUNIONSTORE", -4, "sorted-set", "2.0.0", WRITE | DENYOOM)
              .syntax(
                  "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE"
                      + " aggregate=<SUM | MIN | MAX | COUNT^8.8.0>]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(KeySpec.keyNum(2, "RO ACCESS"))
              .complexity(
                  "O(N)+O(M*log(M)), N = members of all the sets, M = members of the result")
              .summary("Stores the union of sorted sets.")
              .run((request, out) -> store(request, Operation.UNION, out)));

  private enum Operation {
    INTERSECTION,
    UNION,
    DIFFERENCE
  }

  private enum Aggregate {
    SUM,
    MIN,
    MAX,

    /** The sum of the weights of all sets that contain the member, whatever its scores. */
    COUNT
  }

  /** The temporary memory needed per input set, in bytes. */
  private static final int BYTES_PER_SET = 1000;

  private static final Comparator<ScoredOperand> SMALLEST_FIRST =
      Comparator.comparingLong(ScoredOperand::size);

  private final Request request;
  private final Operation operation;
  private final int numkeys;
  private final boolean isStored;
  private final boolean isCounted;
  private final List<ScoredOperand> operands = new ArrayList<>();
  private Aggregate aggregate = Aggregate.SUM;
  private boolean withScores;
  private long limit;

  private SortedSetAlgebra(
      Request request, Operation operation, int numkeys, boolean isStored, boolean isCounted) {
    this.request = request;
    this.operation = operation;
    this.numkeys = numkeys;
    this.isStored = isStored;
    this.isCounted = isCounted;
  }

  private static void reply(Request request, Operation operation, RespWriter out) {
    SortedSetAlgebra algebra = new SortedSetAlgebra(request, operation, 1, false, false);
    algebra.read();
    ScoredList result = algebra.result();
    SortedSetCommands.replyHead(result.size(), algebra.withScores, out);
    while (result.next()) {
      if (algebra.withScores && out.isResp3()) {
        out.array(2);
      }
      out.bulk(result.bytes(), result.offset(), result.length());
      if (algebra.withScores) {
        out.real(result.score());
      }
    }
  }

  private static void store(Request request, Operation operation, RespWriter out) {
    SortedSetAlgebra algebra = new SortedSetAlgebra(request, operation, 2, true, false);
    algebra.read();
    ScoredList result = algebra.result();
    ValueDraft draft = request.values().draft();
    int size = result.size();
    if (size > 0) {
      draft.sortedSet().build(size, result.longest(), result.textBytes(), result);
    }
    SortedSetRanges.store(request, draft, size, out);
  }

  private static void count(Request request, RespWriter out) {
    SortedSetAlgebra algebra =
        new SortedSetAlgebra(request, Operation.INTERSECTION, 1, false, true);
    algebra.read();
    out.integer(algebra.countShared());
  }

  // ---- arguments

  /** Parses all arguments and looks up the sets. */
  private void read() {
    long keys = request.integer(numkeys);
    if (keys < 1) {
      throw new CommandError(
          "ERR at least 1 input key is needed for '" + request.command().fullName() + "' command");
    }
    if (keys > request.argc() - numkeys - 1) {
      throw new CommandError(Errors.SYNTAX);
    }
    find((int) keys);
    readOptions(numkeys + 1 + (int) keys);
  }

  private void find(int keys) {
    request.budget().reserve((long) keys * BYTES_PER_SET);
    for (int i = numkeys + 1; i <= numkeys + keys; i++) {
      Entry entry = request.key(i, new Entry());
      boolean isThere = request.db().read(entry);
      if (isThere && entry.type() != ValueType.SORTED_SET && entry.type() != ValueType.SET) {
        throw new CommandError(Errors.WRONG_TYPE);
      }
      boolean isPlain = isThere && entry.type() == ValueType.SET;
      operands.add(
          isPlain
              ? new ScoredOperand(request.values().newSet(entry), null)
              : new ScoredOperand(null, request.values().newSortedSet(entry)));
    }
  }

  private void readOptions(int from) {
    boolean isWeighted = operation != Operation.DIFFERENCE && !isCounted;
    int i = from;
    while (i < request.argc()) {
      if (isWeighted && request.is(i, "weights") && request.argc() - i > operands.size()) {
        readWeights(i + 1);
        i += operands.size() + 1;
      } else if (isWeighted && request.is(i, "aggregate") && i + 1 < request.argc()) {
        Aggregate named = aggregateAt(i + 1);
        if (named == null) {
          throw new CommandError(Errors.SYNTAX);
        }
        aggregate = named;
        i += 2;
      } else if (!isStored && !isCounted && request.is(i, "withscores")) {
        withScores = true;
        i++;
      } else if (isCounted && request.is(i, "limit") && i + 1 < request.argc()) {
        if (!request.isLong(i + 1) || request.longAt(i + 1) < 0) {
          throw new CommandError("ERR LIMIT can't be negative");
        }
        limit = request.longAt(i + 1);
        i += 2;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
  }

  private void readWeights(int from) {
    for (int k = 0; k < operands.size(); k++) {
      double weight =
          DoubleText.parse(
              request.bytes(from + k), request.offset(from + k), request.length(from + k));
      if (Double.isNaN(weight)) {
        throw new CommandError("ERR weight value is not a float");
      }
      operands.get(k).weight = weight;
    }
  }

  private @Nullable Aggregate aggregateAt(int i) {
    for (Aggregate one : Aggregate.values()) {
      if (request.is(i, Bytes.lower(one.name()))) {
        return one;
      }
    }
    return null;
  }

  // ---- results

  /** Computes the members of the set operation's result, in sorted order. */
  private ScoredList result() {
    ScoredList result = new ScoredList(request.keyspace().seed(), request.budget()::reserve);
    switch (operation) {
      case INTERSECTION -> {
        operands.sort(SMALLEST_FIRST);
        intersect(result);
      }
      case UNION -> {
        operands.sort(SMALLEST_FIRST);
        operands.forEach(operand -> join(operand, result));
      }
      case DIFFERENCE -> subtract(result);
    }
    result.sort();
    return result;
  }

  /** Applies a weight to a score. As in Redis, a NaN result becomes 0. */
  private double weigh(double weight, double score) {
    double weighed = aggregate == Aggregate.COUNT ? weight : weight * score;
    return Double.isNaN(weighed) ? 0 : weighed;
  }

  private double aggregate(double one, double other) {
    return switch (aggregate) {
      case SUM, COUNT -> {
        double sum = one + other;
        yield Double.isNaN(sum) ? 0 : sum;
      }
      case MIN -> other < one ? other : one;
      case MAX -> other > one ? other : one;
    };
  }

  private void intersect(ScoredList result) {
    ScoredOperand smallest = operands.getFirst();
    // With these arrays, the loop below never has to visit a repeat of the smallest set.
    double[] weights = new double[operands.size()];
    boolean[] isRepeated = new boolean[operands.size()];
    for (int i = 1; i < weights.length; i++) {
      weights[i] = operands.get(i).weight;
      isRepeated[i] = operands.get(i).isSameAs(smallest);
    }
    smallest.forEach(
        (a, at, n, score) -> {
          double sum = weigh(smallest.weight, score);
          for (int i = 1; i < weights.length; i++) {
            if (!isRepeated[i] && !operands.get(i).find(a, at, n)) {
              return;
            }
            double otherScore = isRepeated[i] ? score : operands.get(i).score();
            boolean counts = aggregate == Aggregate.COUNT;
            sum = aggregate(sum, counts ? weights[i] : weights[i] * otherScore);
          }
          result.add(a, at, n, sum);
        });
  }

  private void join(ScoredOperand operand, ScoredList result) {
    operand.forEach(
        (a, at, n, score) -> {
          double weighed = weigh(operand.weight, score);
          int there = result.addOrFind(a, at, n, weighed);
          if (there >= 0) {
            result.setScore(there, aggregate(result.scoreAt(there), weighed));
          }
        });
  }

  /**
   * Computes the difference. Redis's cost heuristic decides whether to look up the first set's
   * members in the other sets, or vice versa.
   */
  private void subtract(ScoredList result) {
    ScoredOperand first = operands.getFirst();
    List<ScoredOperand> others = operands.subList(1, operands.size());
    if (first.size() == 0 || others.stream().anyMatch(first::isSameAs)) {
      return;
    }
    others.sort(SMALLEST_FIRST.reversed());
    long lookups = first.size() * operands.size() / 2;
    if (lookups <= operands.stream().mapToLong(ScoredOperand::size).sum()) {
      first.forEach(
          (a, at, n, score) -> {
            if (others.stream().noneMatch(other -> other.find(a, at, n))) {
              result.add(a, at, n, score);
            }
          });
      return;
    }
    first.forEach(result::add);
    for (ScoredOperand other : others) {
      other.forEach(
          (a, at, n, score) -> {
            int there = result.find(a, at, n);
            if (there >= 0 && !result.isRemoved(there)) {
              result.remove(there);
            }
          });
    }
  }

  private long countShared() {
    operands.sort(SMALLEST_FIRST);
    ScoredOperand smallest = operands.getFirst();
    operands.subList(1, operands.size()).removeIf(smallest::isSameAs);
    long most = limit == 0 ? Long.MAX_VALUE : limit;
    long[] shared = {0};
    long cursor = 0;
    do {
      cursor =
          smallest.scan(
              cursor,
              (a, at, n, score) -> {
                for (int i = 1; i < operands.size(); i++) {
                  if (!operands.get(i).find(a, at, n)) {
                    return;
                  }
                }
                shared[0]++;
              });
    } while (cursor != 0 && shared[0] < most);
    return Math.min(most, shared[0]);
  }
}
