package io.hydrion.command.array;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.array.ArrayValue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that access the elements of arrays by their indexes. {@link ArrayInsertion}, {@link
 * ArraySearch} and {@link ArrayAggregation} contain the others.
 */
public final class ArrayCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ARCOUNT", 2, "array", "8.8.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Counts the elements of an array.")
              .run(
                  (request, out) -> out.integer(request.values().array(request.readKey(1)).size())),
          row("ARDEL", -3, "array", "8.8.0", WRITE | FAST, "key index:integer [index:integer ...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = indexes given")
              .summary("Removes the elements at given indexes of an array.")
              .run((request, out) -> removeAll(request, out, "ardel", false)),
          row("ARDELRANGE", -4, "array", "8.8.0", WRITE)
              .syntax("key range=<start:integer end:integer> [...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = elements in the ranges")
              .summary("Removes the elements in given ranges of an array.")
              .run(ArrayCommands::removeRanges),
          row("ARGET", 3, "array", "8.8.0", READONLY | FAST, "key index:integer")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the element at an index of an array.")
              .run(ArrayCommands::get),
          row("ARGETRANGE", 4, "array", "8.8.0", READONLY, "key start:integer end:integer")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = indexes in the range")
              .summary("Returns the elements at all indexes of a range of an array.")
              .run(ArrayCommands::getRange),
          row("ARINFO", -2, "array", "8.8.0", READONLY, "key [FULL]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Describes how an array is stored.")
              .run(ArrayCommands::info),
          row("ARLEN", 2, "array", "8.8.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the highest index of an array, plus 1.")
              .run(ArrayCommands::span),
          row("ARMGET", -3, "array", "8.8.0", READONLY | FAST)
              .syntax("key index:integer [index:integer ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = indexes given")
              .summary("Returns the elements at given indexes of an array.")
              .run(ArrayCommands::getMany),
          row("ARMSET", -4, "array", "8.8.0", WRITE | DENYOOM | FAST)
              .syntax("key data=<index:integer value> [...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = elements given")
              .summary("Sets the elements at given indexes of an array.")
              .run(ArrayCommands::setMany),
          row("ARSCAN", -4, "array", "8.8.0", READONLY)
              .syntax("key start:integer end:integer [LIMIT limit:integer]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements in the range")
              .summary("Returns the elements in a range of an array with their indexes.")
              .run(ArrayCommands::scan),
          row("ARSET", -4, "array", "8.8.0", WRITE | DENYOOM | FAST)
              .syntax("key index:integer value [value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = elements given")
              .summary("Sets elements of an array from an index on.")
              .run(ArrayCommands::set));

  /** The maximum number of indexes in a reply that also shows missing elements. */
  static final int INDEXES_MAX = 1_000_000;

  private ArrayCommands() {}

  private static void span(Request request, RespWriter out) {
    ArrayValue array = request.values().array(request.readKey(1));
    out.unsigned(array.span());
  }

  /** Writes the element at an index, or nil. */
  static void reply(RespWriter out, ArrayValue array, long index) {
    if (array.find(index)) {
      out.bulk(array.bytes(), array.offset(), array.length());
    } else {
      out.nil();
    }
  }

  private static void get(Request request, RespWriter out) {
    ArrayValue array = request.values().array(request.readKey(1));
    ArrayIndex.check(request, 2);
    reply(out, array, ArrayIndex.get(request, 2));
  }

  private static void getMany(Request request, RespWriter out) {
    ArrayValue array = request.values().array(request.readKey(1));
    ArrayIndex.checkAll(request, 2, 1);
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      reply(out, array, ArrayIndex.get(request, i));
    }
  }

  private static void getRange(Request request, RespWriter out) {
    ArrayIndex.checkAll(request, 2, 1);
    ArrayValue array = request.values().array(request.readKey(1));
    long start = ArrayIndex.get(request, 2);
    long end = ArrayIndex.get(request, 3);
    boolean forward = Long.compareUnsigned(start, end) <= 0;
    long distance = forward ? end - start : start - end;
    if (Long.compareUnsigned(distance, INDEXES_MAX) >= 0) {
      throw new CommandError("ERR range exceeds maximum of " + INDEXES_MAX + " items");
    }
    out.array(distance + 1);
    long index = start;
    for (long i = 0; i <= distance; i++) {
      reply(out, array, index);
      index += forward ? 1 : -1;
    }
  }

  private static void scan(Request request, RespWriter out) {
    ArrayIndex.check(request, 2);
    ArrayIndex.check(request, 3);
    long most = Long.MAX_VALUE;
    if (request.argc() == 6) {
      if (!request.is(4, "limit")) {
        throw new CommandError(Errors.SYNTAX);
      }
      String error = limitError(request, 5);
      if (error != null) {
        throw new CommandError(error);
      }
      most = request.longAt(5);
    } else if (request.argc() != 4) {
      throw new CommandError(Errors.wrongArity("arscan"));
    }
    ArrayValue array = request.values().array(request.readKey(1));
    ArrayRange range =
        new ArrayRange(array, ArrayIndex.get(request, 2), ArrayIndex.get(request, 3));
    long n = range.count(most);
    out.array(n);
    boolean more = range.first();
    for (long i = 0; i < n && more; i++) {
      out.array(2);
      out.unsigned(array.index());
      out.bulk(array.bytes(), array.offset(), array.length());
      more = range.next();
    }
  }

  /** Returns the error for an invalid LIMIT argument, or null if it is valid. */
  static @Nullable String limitError(Request request, int i) {
    return !request.isLong(i)
        ? Errors.NOT_INTEGER
        : request.longAt(i) <= 0 ? "ERR LIMIT must be positive" : null;
  }

  // ---- commands that modify arrays

  private static void set(Request request, RespWriter out) {
    ArrayIndex.check(request, 2);
    long index = ArrayIndex.get(request, 2);
    int n = request.argc() - 3;
    if (Long.compareUnsigned(index, -1 - n) > 0) {
      throw new CommandError("ERR array index overflow");
    }
    Entry entry = request.writeKey(1);
    ArrayValue array = request.values().array(entry);
    long added = 0;
    for (int i = 0; i < n; i++) {
      added += put(request, array, index + i, i + 3) ? 1 : 0;
    }
    request.db().signals().changedElements(entry, array, "arset", n);
    out.integer(added);
  }

  /** Stores argument {@code i} at an array index. Returns true if the index was empty. */
  static boolean put(Request request, ArrayValue array, long index, int i) {
    return array.put(index, request.buffer(i), request.offset(i), request.length(i));
  }

  private static void setMany(Request request, RespWriter out) {
    if (request.argc() % 2 != 0) {
      throw new CommandError(Errors.wrongArity("armset"));
    }
    ArrayIndex.checkAll(request, 2, 2);
    Entry entry = request.writeKey(1);
    ArrayValue array = request.values().array(entry);
    long added = 0;
    for (int i = 2; i < request.argc(); i += 2) {
      added += put(request, array, ArrayIndex.get(request, i), i + 1) ? 1 : 0;
    }
    request.db().signals().changedElements(entry, array, "armset", request.argc() / 2 - 1);
    out.integer(added);
  }

  private static void removeRanges(Request request, RespWriter out) {
    if (request.argc() % 2 != 0) {
      out.error(Errors.wrongArity("ardelrange"));
    } else {
      removeAll(request, out, "ardelrange", true);
    }
  }

  private static void removeAll(Request request, RespWriter out, String event, boolean areRanges) {
    ArrayIndex.checkAll(request, 2, 1);
    Entry entry = request.writeKey(1);
    ArrayValue array = request.values().array(entry);
    long before = array.size();
    for (int i = 2; i < request.argc(); i += areRanges ? 2 : 1) {
      long from = ArrayIndex.get(request, i);
      long to = areRanges ? ArrayIndex.get(request, i + 1) : from;
      boolean forward = Long.compareUnsigned(from, to) <= 0;
      array.remove(forward ? from : to, forward ? to : from);
    }
    long removed = before - array.size();
    if (removed > 0) {
      request.db().signals().changedElements(entry, array, event, removed);
    }
    out.integer(removed);
  }

  // ---- ARINFO

  /**
   * Implements ARINFO. Hydrion's array blocks store only existing elements, so all are reported as
   * what Redis calls sparse slices.
   */
  private static void info(Request request, RespWriter out) {
    boolean isFull = request.argc() == 3 && request.is(2, "full");
    if (request.argc() > 2 && !isFull) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().read(entry);
    ArrayValue array = request.values().array(entry);
    if (!isThere) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    long blocks = array.blockCount();
    out.map(isFull ? 12 : 7);
    replyStat(out, "count", array.size());
    replyStat(out, "len", array.span());
    replyStat(out, "next-insert-index", array.nextIndex() == -1 ? 0 : array.nextIndex());
    replyStat(out, "slices", blocks);
    replyStat(out, "directory-size", blocks);
    replyStat(out, "super-dir-entries", 0);
    replyStat(out, "slice-size", ArrayValue.BLOCK_INDEXES);
    if (isFull) {
      replyStat(out, "dense-slices", 0);
      replyStat(out, "sparse-slices", blocks);
      out.bulk("avg-dense-size");
      out.real(0);
      out.bulk("avg-dense-fill");
      out.real(0);
      out.bulk("avg-sparse-size");
      out.real((double) array.size() / blocks);
    }
  }

  private static void replyStat(RespWriter out, String name, long value) {
    out.bulk(name);
    out.unsigned(value);
  }
}
