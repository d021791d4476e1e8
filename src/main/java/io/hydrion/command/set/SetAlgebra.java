package io.hydrion.command.set;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BulkList;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.util.algorithm.hll.HyperLogLog;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Intersection, union and difference of sets, which are returned, stored or counted. */
public final class SetAlgebra {
  /*
   * One set is scanned and its members are looked up in the others. The tables of large sets are
   * ordered by the same hash, so these lookups pass through the other table sequentially instead of
   * at random. The result then needs no memory besides the reply; it is built as a set only if that
   * saves most lookups, or if it is stored.
   */
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("SDIFF", -2, "set", "1.0.0", READONLY, "key [key ...]")
              .keys(1, -1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = members of all the sets")
              .summary("Returns the members of the first set that no other set has.")
              .run((request, out) -> reply(request, Operation.DIFFERENCE, out)),
          row("SDIFFCARD", -3, "set", "8.10.0", READONLY, "numkeys key [key ...] [LIMIT limit]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity("O(N), N = members of all the sets")
              .summary("Counts the members of the first set that no other set has.")
              .run((request, out) -> count(request, Operation.DIFFERENCE, out)),
          row("SDIFFSTORE", -3, "set", "1.0.0", WRITE | DENYOOM, "destination key [key ...]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(2, -1, 1, "RO ACCESS")
              .complexity("O(N), N = members of all the sets")
              .summary("Stores the members of the first set that no other set has.")
              .run((request, out) -> store(request, Operation.DIFFERENCE, out)),
          row("SINTER", -2, "set", "1.0.0", READONLY, "key [key ...]")
              .keys(1, -1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N*M), N = members of the smallest set, M = sets")
              .summary("Returns the members common to all sets.")
              .run((request, out) -> reply(request, Operation.INTERSECTION, out)),
          row("SINTERCARD", -3, "set", "7.0.0", READONLY, "numkeys key [key ...] [LIMIT limit]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity("O(N*M), N = members of the smallest set, M = sets")
              .summary("Counts the members common to all sets.")
              .run((request, out) -> count(request, Operation.INTERSECTION, out)),
          row("SINTERSTORE", -3, "set", "1.0.0", WRITE | DENYOOM, "destination key [key ...]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(2, -1, 1, "RO ACCESS")
              .complexity("O(N*M), N = members of the smallest set, M = sets")
              .summary("Stores the members common to all sets.")
              .run((request, out) -> store(request, Operation.INTERSECTION, out)),
          row("SUNION", -2, "set", "1.0.0", READONLY, "key [key ...]")
              .keys(1, -1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = members of all the sets")
              .summary("Returns the union of sets.")
              .run((request, out) -> reply(request, Operation.UNION, out)),
          row("SUNIONCARD", -3, "set", "8.10.0", READONLY)
              .syntax("numkeys key [key ...] [APPROX] [LIMIT limit]")
              .keys(KeySpec.keyNum(1, "RO ACCESS"))
              .complexity("O(N), N = members of all the sets")
              .summary("Counts the members of the union of sets, exactly or approximately.")
              .run((request, out) -> count(request, Operation.UNION, out)),
          row("SUNIONSTORE", -3, "set", "1.0.0", WRITE | DENYOOM, "destination key [key ...]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(2, -1, 1, "RO ACCESS")
              .complexity("O(N), N = members of all the sets")
              .summary("Stores the union of sets.")
              .run((request, out) -> store(request, Operation.UNION, out)));

  private enum Operation {
    INTERSECTION,
    UNION,
    DIFFERENCE
  }

  /** The temporary memory needed per input set, in bytes. */
  private static final int BYTES_PER_SET = 600;

  /** With up to this many sets, duplicates in a union are found by lookups in all other sets. */
  private static final int JOINED_BY_LOOKUP_MAX = 8;

  private static final Comparator<SetValue> SMALLEST_FIRST =
      Comparator.comparingLong(SetValue::size);

  private SetAlgebra() {}

  private static void reply(Request request, Operation operation, RespWriter out) {
    List<SetValue> sets = operands(request, operation, 1, request.argc() - 1);
    if (sets == null) {
      return;
    }
    if (sets.size() == 1) {
      SetCommands.replyAll(sets.getFirst(), out);
    } else if (isBuilt(operation, sets)) {
      SetCommands.replyAll(build(operation, sets, request.values().draft()), out);
    } else {
      BulkList found = new BulkList(request);
      walk(operation, sets, found::add);
      found.requireWhole();
      found.writeSetTo(out);
    }
  }

  /**
   * Stores the result of a set operation. The result is fully built before the destination changes,
   * so a failure leaves no partial result.
   */
  private static void store(Request request, Operation operation, RespWriter out) {
    List<SetValue> sets = operands(request, operation, 2, request.argc() - 2);
    if (sets == null) {
      return;
    }
    ValueDraft draft = request.values().draft();
    long size = build(operation, sets, draft).size();
    Entry destination = request.key(1);
    boolean isThere = request.db().write(destination);
    if (size > 0) {
      request.db().storeDraft(destination, draft, Partition.NEVER, request.command().event(), 1);
    } else if (isThere) {
      request.db().delete(destination, "del");
    }
    out.integer(size);
  }

  private static void count(Request request, Operation operation, RespWriter out) {
    if (!request.isLong(1) || request.longAt(1) < 1) {
      throw new CommandError("ERR numkeys should be greater than 0");
    }
    if (request.longAt(1) > request.argc() - 2) {
      throw new CommandError("ERR Number of keys can't be greater than number of args");
    }
    int keys = (int) request.longAt(1);
    long limit = 0;
    boolean isRough = false;
    for (int i = 2 + keys; i < request.argc(); i++) {
      if (operation == Operation.UNION && request.is(i, "approx")) {
        isRough = true;
        continue;
      }
      if (!request.is(i, "limit") || ++i == request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      if (!request.isLong(i) || request.longAt(i) < 0) {
        throw new CommandError("ERR LIMIT can't be negative");
      }
      limit = request.longAt(i);
    }
    List<SetValue> sets = operands(request, operation, 2, keys);
    if (sets != null) {
      long most = limit == 0 ? Long.MAX_VALUE : limit;
      long size = isRough ? estimate(sets) : count(request, operation, sets, most);
      out.integer(Math.min(most, size));
    }
  }

  /** The approximate size of the union, with a standard error of 0.81 %. */
  private static long estimate(List<SetValue> sets) {
    byte[] registers = new byte[HyperLogLog.REGISTERS];
    for (SetValue set : sets) {
      set.forEach(
          (a, at, n) -> {
            long hash = HyperLogLog.hash(a, at, n);
            int index = HyperLogLog.index(hash);
            registers[index] = (byte) Math.max(registers[index], HyperLogLog.rank(hash));
          });
    }
    return HyperLogLog.estimate(registers);
  }

  /** Counts the members in the result of a set operation. Counting may stop at the limit. */
  private static long count(Request request, Operation operation, List<SetValue> sets, long limit) {
    if (isBuilt(operation, sets)) {
      return build(operation, sets, request.values().draft()).size();
    }
    int walked = operation == Operation.UNION ? sets.size() : Math.min(1, sets.size());
    long[] counted = {0};
    for (int i = 0; i < walked && counted[0] < limit; i++) {
      if (i == 0 && (sets.size() == 1 || operation == Operation.UNION)) {
        counted[0] = sets.getFirst().size();
        continue;
      }
      int before = i;
      long cursor = 0;
      do {
        cursor =
            sets.get(i)
                .scan(
                    cursor,
                    1,
                    (a, at, n) -> counted[0] += counts(operation, sets, before, a, at, n) ? 1 : 0);
      } while (cursor != 0 && counted[0] < limit);
    }
    return counted[0];
  }

  /** Whether a member of the set at an index belongs to the result and is in no earlier set. */
  private static boolean counts(
      Operation operation, List<SetValue> sets, int index, ByteBuffer a, int at, int n) {
    return switch (operation) {
      case INTERSECTION -> areIn(sets, 1, sets.size(), a, at, n);
      case UNION -> !isInAny(sets, 0, index, a, at, n);
      case DIFFERENCE -> !isInAny(sets, 1, sets.size(), a, at, n);
    };
  }

  /**
   * Looks up the input sets, in the order that {@link #walk} expects. Returns no sets if the result
   * is empty, and a single set if that set is the result.
   */
  private static @Nullable List<SetValue> operands(
      Request request, Operation operation, int first, int count) {
    request.budget().reserve((long) count * BYTES_PER_SET);
    List<SetValue> sets = new ArrayList<>();
    boolean isFirstThere = false;
    Entry entry = new Entry();
    for (int i = first; i < first + count; i++) {
      if (!request.db().read(request.key(i, entry))) {
        continue;
      }
      SetValue set = request.values().newSet(entry);
      isFirstThere |= i == first;
      sets.add(set);
      entry = new Entry();
    }
    return switch (operation) {
      case INTERSECTION -> sets.size() < count ? List.of() : factors(sets);
      case UNION -> {
        sets.sort(SMALLEST_FIRST.reversed());
        yield sets;
      }
      case DIFFERENCE -> isFirstThere ? minuendAndOthers(sets) : List.of();
    };
  }

  /**
   * Orders the inputs of an intersection by size, smallest first, and removes repetitions of the
   * smallest set.
   */
  private static List<SetValue> factors(List<SetValue> sets) {
    sets.sort(SMALLEST_FIRST);
    SetValue smallest = sets.getFirst();
    sets.subList(1, sets.size()).removeIf(smallest::isSameAs);
    return sets;
  }

  /**
   * Orders the inputs of a difference: the set to subtract from, then the others, largest first.
   */
  private static List<SetValue> minuendAndOthers(List<SetValue> sets) {
    List<SetValue> others = sets.subList(1, sets.size());
    if (others.stream().anyMatch(sets.getFirst()::isSameAs)) {
      return List.of();
    }
    others.sort(SMALLEST_FIRST.reversed());
    return sets;
  }

  /** Whether building the result takes less time than looking up each member in the other sets. */
  private static boolean isBuilt(Operation operation, List<SetValue> sets) {
    return switch (operation) {
      case INTERSECTION -> false;
      case UNION -> sets.size() > JOINED_BY_LOOKUP_MAX;
      case DIFFERENCE -> !sets.isEmpty() && isSubtractedFromCopy(sets);
    };
  }

  /**
   * Whether SDIFF should copy the first set and remove the other sets' members. As in Redis, it
   * does so if half the worst-case number of lookups exceeds the total number of members.
   */
  private static boolean isSubtractedFromCopy(List<SetValue> sets) {
    long lookups = sets.getFirst().size() * sets.size() / 2;
    return lookups > sets.stream().mapToLong(SetValue::size).sum();
  }

  /** Computes a set operation into an empty draft. */
  private static SetValue build(Operation operation, List<SetValue> sets, ValueDraft draft) {
    SetValue result = draft.set();
    if (sets.size() == 1 || (operation == Operation.UNION && !sets.isEmpty())) {
      result.copyFrom(sets.getFirst());
      sets.stream().skip(1).forEach(set -> set.forEach(draft.requiringRoom(result::add)));
    } else if (isBuilt(operation, sets)) {
      result.copyFrom(sets.getFirst());
      for (int i = 1; i < sets.size() && !result.isEmpty(); i++) {
        sets.get(i).forEach(result::remove);
      }
    } else {
      walk(operation, sets, draft.requiringRoom(result::addAbsent));
    }
    return result;
  }

  /** Passes each member of the result to the visitor once. */
  private static void walk(Operation operation, List<SetValue> sets, ElementVisitor to) {
    if (sets.isEmpty()) {
      return;
    }
    int size = sets.size();
    SetValue first = sets.getFirst();
    switch (operation) {
      case INTERSECTION ->
          first.forEach(
              (a, at, n) -> {
                if (areIn(sets, 1, size, a, at, n)) {
                  to.visit(a, at, n);
                }
              });
      case UNION -> {
        for (int i = 0; i < size; i++) {
          int before = i;
          sets.get(i)
              .forEach(
                  (a, at, n) -> {
                    if (!isInAny(sets, 0, before, a, at, n)) {
                      to.visit(a, at, n);
                    }
                  });
        }
      }
      case DIFFERENCE ->
          first.forEach(
              (a, at, n) -> {
                if (!isInAny(sets, 1, size, a, at, n)) {
                  to.visit(a, at, n);
                }
              });
    }
  }

  /**
   * Whether all sets with indexes from {@code from} (inclusive) to {@code to} (exclusive) contain a
   * member.
   */
  private static boolean areIn(List<SetValue> sets, int from, int to, ByteBuffer a, int at, int n) {
    for (int i = from; i < to; i++) {
      if (!sets.get(i).contains(a, at, n)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Whether any set with an index from {@code from} (inclusive) to {@code to} (exclusive) contains
   * a member.
   */
  private static boolean isInAny(
      List<SetValue> sets, int from, int to, ByteBuffer a, int at, int n) {
    for (int i = from; i < to; i++) {
      if (sets.get(i).contains(a, at, n)) {
        return true;
      }
    }
    return false;
  }
}
