package io.hydrion.command.array;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.type.ValueDraft;
import java.util.List;

/**
 * Commands that add elements to an array at the index after the last one added, and that read the
 * latest ones. ARRING starts again at index 0 after a given number of elements.
 */
public final class ArrayInsertion {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ARINSERT", -3, "array", "8.8.0", WRITE | DENYOOM | FAST, "key value [value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to an array after the one added last.")
              .run(ArrayInsertion::insert),
          row("ARLASTITEMS", -3, "array", "8.8.0", READONLY, "key count:integer [REV]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements returned")
              .summary("Returns the elements of an array that were added last.")
              .run(ArrayInsertion::last),
          row("ARNEXT", 2, "array", "8.8.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the index at which ARINSERT would add an element.")
              .run(ArrayInsertion::next),
          row("ARRING", -4, "array", "8.8.0", WRITE | DENYOOM, "key size:integer value [value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity(
                  "O(M), M = elements given; O(N+M) when the size changes, N = elements kept")
              .summary("Adds elements to an array that keeps only the latest ones.")
              .run(ArrayInsertion::ring),
          row("ARSEEK", 3, "array", "8.8.0", WRITE | FAST, "key index:integer")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets the index at which ARINSERT adds the next element.")
              .run(ArrayInsertion::seek));

  private static final String OVERFLOW = "ERR insert index overflow";

  private ArrayInsertion() {}

  private static void next(Request request, RespWriter out) {
    ArrayValue array = request.values().array(request.readKey(1));
    if (array.nextIndex() == -1) {
      out.nil();
    } else {
      out.unsigned(array.nextIndex());
    }
  }

  private static void seek(Request request, RespWriter out) {
    if (!ArrayIndex.isUnsigned(request, 2)) {
      throw new CommandError(ArrayIndex.INVALID);
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().write(entry);
    ArrayValue array = request.values().array(entry);
    if (isThere) {
      array.setNextIndex(ArrayIndex.get(request, 2));
      request.db().signals().changedElements(entry, array, "arseek");
    }
    out.integer(isThere ? 1 : 0);
  }

  private static void insert(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    ArrayValue array = request.values().array(entry);
    long first = array.nextIndex();
    int n = request.argc() - 2;
    if (Long.compareUnsigned(first, -1 - n) > 0) {
      throw new CommandError(OVERFLOW);
    }
    for (int i = 0; i < n; i++) {
      ArrayCommands.put(request, array, first + i, i + 2);
    }
    array.setNextIndex(first + n);
    request.db().signals().changedElements(entry, array, "arinsert", n);
    out.unsigned(first + n - 1);
  }

  // ---- ARRING

  private static void ring(Request request, RespWriter out) {
    long size = request.integer(2, "ERR invalid size");
    if (size <= 0) {
      throw new CommandError("ERR size must be positive");
    }
    Entry entry = request.writeKey(1);
    ArrayValue array = request.values().array(entry);
    resize(request.db(), entry, array, size);
    long index = 0;
    for (int i = 3; i < request.argc(); i++) {
      index = Long.remainderUnsigned(array.nextIndex(), size);
      ArrayCommands.put(request, array, index, i);
      array.setNextIndex(index + 1);
    }
    request.db().signals().changedElements(entry, array, "arring", request.argc() - 3);
    out.integer(index);
  }

  /** Adapts an array to a new ring size, so that it keeps the latest elements, and in order. */
  private static void resize(Database db, Entry entry, ArrayValue array, long size) {
    long span = array.span();
    long next = array.nextIndex();
    boolean shrinks = Long.compareUnsigned(size, span) < 0;
    boolean hasWrapped = size != span && next != 0 && Long.compareUnsigned(next, span) < 0;
    if (span == 0 || !(shrinks || hasWrapped)) {
      return;
    }
    long newest = next == 0 ? span - 1 : Long.remainderUnsigned(next - 1, span);
    long oldest = newest;
    long kept = 0;
    while (kept < size && kept != span && array.find(oldest)) {
      kept++;
      oldest = before(oldest, span);
    }
    if (kept == 0) {
      array.remove(0, -1);
      array.setNextIndex(0);
      return;
    }
    ValueDraft draft = db.values().draft();
    ArrayValue ring = draft.array();
    long from = oldest;
    for (long to = 0; to < kept; to++) {
      from = after(from, span);
      boolean isThere = array.find(from);
      assert isThere;
      draft.requireRoom(array.length());
      ring.put(to, array.bytes(), array.offset(), array.length());
    }
    ring.setNextIndex(kept);
    db.storeDraft(entry, draft, entry.expireAt());
    // Reopen the reusable ArrayValue, so that it refers to the newly stored array.
    db.values().array(entry);
  }

  private static long before(long index, long span) {
    return index == 0 ? span - 1 : index - 1;
  }

  private static long after(long index, long span) {
    return index == span - 1 ? 0 : index + 1;
  }

  // ---- ARLASTITEMS

  private static void last(Request request, RespWriter out) {
    if (request.integer(2, "ERR invalid COUNT") <= 0) {
      out.array(0);
      return;
    }
    boolean newestFirst = request.argc() == 4 && request.is(3, "rev");
    if (request.argc() > 3 && !newestFirst) {
      throw new CommandError(
          request.argc() == 4 ? Errors.SYNTAX : Errors.wrongArity("arlastitems"));
    }
    ArrayValue array = request.values().array(request.readKey(1));
    replyLast(array, Math.min(request.longAt(2), array.size()), newestFirst, out);
  }

  /**
   * Replies with the {@code n} positions that end at the last inserted index. As in Redis, empty
   * positions count, and are returned as nil.
   */
  private static void replyLast(ArrayValue array, long n, boolean newestFirst, RespWriter out) {
    long span = array.span();
    long newest = (array.nextIndex() == 0 ? span : array.nextIndex()) - 1;
    out.array(n);
    for (long i = 0; i < n; i++) {
      long back = newestFirst ? i : n - 1 - i;
      boolean wraps = Long.compareUnsigned(back, newest) > 0;
      ArrayCommands.reply(out, array, newest - back + (wraps ? span : 0));
    }
  }
}
