package io.hydrion.command.list;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.list.ListValue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Lists: pushing, popping, and access by index or value. */
public final class ListCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("LINDEX", 3, "list", "1.0.0", READONLY, "key index")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements passed on the way; O(1) at both ends")
              .summary("Returns the element at an index of a list.")
              .run(ListCommands::lindex),
          row("LINSERT", 5, "list", "2.2.0", WRITE | DENYOOM, "key <BEFORE | AFTER> pivot element")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements passed on the way")
              .summary("Inserts an element before or after another one.")
              .run(ListCommands::linsert),
          row("LLEN", 2, "list", "1.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Counts the elements of a list.")
              .run((request, out) -> out.integer(request.values().list(request.readKey(1)).size())),
          row("LPOP", -2, "list", "1.0.0", WRITE | FAST, "key [count]^6.2.0")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(N), N = elements returned")
              .summary("Removes and returns elements at the head of a list.")
              .history("6.2.0", "a count")
              .run((request, out) -> pop(request, out, true)),
          row("LPOS", -3, "list", "6.0.6", READONLY)
              .syntax("key element [RANK rank] [COUNT num-matches] [MAXLEN len]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements of the list; less with MAXLEN or near an end")
              .summary("Finds the indexes at which a list has an element.")
              .run(ListCommands::lpos),
          row("LPUSH", -3, "list", "1.0.0", WRITE | DENYOOM | FAST, "key element [element ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to the head of a list.")
              .history("2.4.0", "takes several elements")
              .run((request, out) -> push(request, out, true, false)),
          row("LPUSHX", -3, "list", "2.2.0", WRITE | DENYOOM | FAST, "key element [element ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to the head of a list if it exists.")
              .history("4.0.0", "takes several elements")
              .event("lpush")
              .run((request, out) -> push(request, out, true, true)),
          row("LRANGE", 4, "list", "1.0.0", READONLY, "key start stop")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity(
                  "O(S+N), S = elements from the nearer end to the start, N = elements returned")
              .summary("Returns a range of a list's elements.")
              .run(ListCommands::lrange),
          row("LREM", 4, "list", "1.0.0", WRITE, "key count element")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N+M), N = elements of the list, M = elements removed")
              .summary("Removes elements equal to a given one.")
              .run(ListCommands::lrem),
          row("LSET", 4, "list", "1.0.0", WRITE | DENYOOM, "key index element")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = elements passed on the way; O(1) at both ends")
              .summary("Replaces the element at an index of a list.")
              .run(ListCommands::lset),
          row("LTRIM", 4, "list", "1.0.0", WRITE, "key start stop")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = elements removed")
              .summary("Trims a list to a range of its elements.")
              .run(ListCommands::ltrim),
          row("RPOP", -2, "list", "1.0.0", WRITE | FAST, "key [count]^6.2.0")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(N), N = elements returned")
              .summary("Removes and returns elements at the tail of a list.")
              .history("6.2.0", "a count")
              .run((request, out) -> pop(request, out, false)),
          row("RPUSH", -3, "list", "1.0.0", WRITE | DENYOOM | FAST, "key element [element ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to the tail of a list.")
              .history("2.4.0", "takes several elements")
              .run((request, out) -> push(request, out, false, false)),
          row("RPUSHX", -3, "list", "2.2.0", WRITE | DENYOOM | FAST, "key element [element ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to the tail of a list if it exists.")
              .history("4.0.0", "takes several elements")
              .event("rpush")
              .run((request, out) -> push(request, out, false, true)));

  private static final String RANK_ZERO =
      "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use"
          + " negative to start from the end of the list";

  private ListCommands() {}

  private static void lindex(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    ListValue list = request.values().list(entry);
    if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (!seek(list, request.longAt(2))) {
      out.nil();
    } else {
      out.bulk(list.bytes(), list.offset(), list.length());
    }
  }

  /** Moves the list's cursor to an index; negative indexes count from the end. */
  private static boolean seek(ListValue list, long index) {
    long size = list.size();
    long at = index < 0 ? index + size : index;
    if (at < 0 || at >= size) {
      return false;
    }
    list.seek(at);
    return true;
  }

  private static void linsert(Request request, RespWriter out) {
    boolean before = request.is(2, "before");
    if (!before && !request.is(2, "after")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
      return;
    }
    ListValue list = request.values().list(entry);
    list.end(true);
    do {
      if (list.is(request.buffer(3), request.offset(3), request.length(3))) {
        list.insert(request.buffer(4), request.offset(4), request.length(4), before);
        request.db().signals().changedElements(entry, list, "linsert");
        request.db().signals().ready(entry);
        out.integer(list.size());
        return;
      }
    } while (list.next());
    out.integer(-1);
  }

  private static void pop(Request request, RespWriter out, boolean front) {
    boolean several = request.argc() == 3;
    if (request.argc() > 3) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
    if (several) {
      requireNotNegative(request, 2, Errors.NOT_POSITIVE);
    }
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      if (several) {
        out.nilArray();
      } else {
        out.nil();
      }
      return;
    }
    ListValue list = request.values().list(entry);
    if (!several) {
      popOne(request, out, entry, list, front);
    } else {
      popSeveral(request, out, entry, list, request.longAt(2), front);
    }
  }

  /** Checks that an argument is an integer of at least 0. */
  private static void requireNotNegative(Request request, int i, String error) {
    boolean holds = request.isLong(i) && request.longAt(i) >= 0;
    if (!holds) {
      throw new CommandError(error);
    }
  }

  /** Pops an element from a non-empty list, and replies with it. */
  static void popOne(Request request, RespWriter out, Entry entry, ListValue list, boolean front) {
    list.end(front);
    out.expect(list.length());
    out.bulk(list.bytes(), list.offset(), list.length());
    list.pop(front);
    request.db().signals().changedElements(entry, list, front ? "lpop" : "rpop");
  }

  /** Pops up to the given number of elements from a non-empty list, and replies with an array. */
  static void popSeveral(
      Request request, RespWriter out, Entry entry, ListValue list, long count, boolean front) {
    long n = Math.min(count, list.size());
    out.array(n);
    if (n == 0) {
      return;
    }
    if (out.collects()) {
      list.seek(front ? 0 : list.size() - n);
      out.expect(replyBytes(list, n));
    }
    list.end(front);
    out.failOnOverflow();
    reply(out, list, n, front);
    list.trim(n, front);
    request.db().signals().changedElements(entry, list, front ? "lpop" : "rpop", n);
  }

  /** Returns the reply size in bytes of {@code n} list elements, starting at the cursor. */
  static long replyBytes(ListValue list, long n) {
    long[] bytes = {0};
    list.visit(n, (a, at, len) -> bytes[0] += RespWriter.bulkBytes(len));
    return bytes[0];
  }

  /** Replies with {@code n} list elements, starting at the cursor. */
  private static void reply(RespWriter out, ListValue list, long n, boolean forward) {
    if (forward) {
      list.visit(n, out::bulk);
      return;
    }
    for (long i = n; ; list.previous()) {
      out.bulk(list.bytes(), list.offset(), list.length());
      if (--i == 0) {
        return;
      }
    }
  }

  /**
   * The options of LPOS; 0 stands for no limit, and a count of -1 for a reply with a single match.
   */
  private record Search(long rank, long count, long lengthMax) {}

  private static void lpos(Request request, RespWriter out) {
    long rank = 1;
    long count = -1;
    long lengthMax = 0;
    for (int i = 3; i < request.argc(); i += 2) {
      int value = i + 1;
      if (value < request.argc() && request.is(i, "rank")) {
        rank = request.integer(value);
        if (rank == Long.MIN_VALUE) {
          throw new CommandError(Errors.NOT_ABSOLUTE);
        }
        if (rank == 0) {
          throw new CommandError(RANK_ZERO);
        }
      } else if (value < request.argc() && request.is(i, "count")) {
        requireNotNegative(request, value, "ERR COUNT can't be negative");
        count = request.longAt(value);
      } else if (value < request.argc() && request.is(i, "maxlen")) {
        requireNotNegative(request, value, "ERR MAXLEN can't be negative");
        lengthMax = request.longAt(value);
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    positions(request, out, new Search(rank, count, lengthMax));
  }

  private static void positions(Request request, RespWriter out, Search search) {
    Entry entry = request.key(1);
    boolean found = request.db().read(entry);
    ListValue list = request.values().list(entry);
    if (search.count >= 0) {
      out.array(found ? positions(request, list, search, null) : 0);
      if (found) {
        positions(request, list, search, out);
      }
    } else if (!found || positions(request, list, search, out) == 0) {
      out.nil();
    }
  }

  /**
   * Counts the matches that LPOS returns, and writes their positions unless {@code out} is null.
   */
  private static long positions(
      Request request, ListValue list, Search search, @Nullable RespWriter out) {
    boolean forward = search.rank > 0;
    long size = list.size();
    long steps = search.lengthMax == 0 ? size : Math.min(size, search.lengthMax);
    long wanted = search.count < 0 ? 1 : search.count == 0 ? Long.MAX_VALUE : search.count;
    long before = Math.abs(search.rank) - 1;
    long matches = 0;
    list.end(forward);
    for (long i = 0; i < steps && matches < wanted; i++, list.step(forward)) {
      if (list.is(request.buffer(2), request.offset(2), request.length(2)) && --before < 0) {
        matches++;
        if (out != null) {
          out.integer(forward ? i : size - 1 - i);
        }
      }
    }
    return matches;
  }

  private static void push(Request request, RespWriter out, boolean front, boolean ifThere) {
    Entry entry = request.key(1);
    if (!request.db().write(entry) && ifThere) {
      out.integer(0);
      return;
    }
    ListValue list = request.values().list(entry);
    int last = request.argc() - 1;
    for (int i = 2; i <= last; i++) {
      list.push(request.buffer(i), request.offset(i), request.length(i), front);
    }
    request.db().signals().changedElements(entry, list, request.command().event(), last - 1);
    request.db().signals().ready(entry);
    out.integer(list.size());
  }

  private static void lrange(Request request, RespWriter out) {
    if (!request.isLong(2) || !request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    ListValue list = request.values().list(request.readKey(1));
    long size = list.size();
    long start = start(request.longAt(2), size);
    long n = Math.max(0, end(request.longAt(3), size) - start);
    out.array(n);
    if (n > 0) {
      list.seek(start);
      reply(out, list, n, true);
    }
  }

  /** The start index of a range, counted from the head, at least 0. */
  private static long start(long index, long size) {
    return Math.max(0, index < 0 ? index + size : index);
  }

  /** The exclusive end of a range with an inclusive last index, between 0 and the size. */
  private static long end(long last, long size) {
    return last < 0 ? Math.max(0, last + size + 1) : Math.min(last, size - 1) + 1;
  }

  private static void lrem(Request request, RespWriter out) {
    long count = request.integer(2);
    if (count == Long.MIN_VALUE) {
      throw new CommandError(Errors.NOT_ABSOLUTE);
    }
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
      return;
    }
    ListValue list = request.values().list(entry);
    boolean forward = count >= 0;
    long most = count == 0 ? Long.MAX_VALUE : Math.abs(count);
    long removed = 0;
    list.end(forward);
    for (boolean more = true; more && removed < most; ) {
      if (list.is(request.buffer(3), request.offset(3), request.length(3))) {
        more = list.remove(forward);
        removed++;
      } else {
        more = list.step(forward);
      }
    }
    if (removed > 0) {
      list.compact();
      request.db().signals().changedElements(entry, list, "lrem", removed);
    }
    out.integer(removed);
  }

  private static void lset(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    ListValue list = request.values().list(entry);
    if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (!seek(list, request.longAt(2))) {
      out.error("ERR index out of range");
    } else {
      list.set(request.buffer(3), request.offset(3), request.length(3));
      request.db().signals().changedElements(entry, list, "lset");
      out.ok();
    }
  }

  private static void ltrim(Request request, RespWriter out) {
    if (!request.isLong(2) || !request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.ok();
      return;
    }
    ListValue list = request.values().list(entry);
    long size = list.size();
    long start = start(request.longAt(2), size);
    long end = end(request.longAt(3), size);
    if (start >= end) {
      list.trim(size, true);
    } else {
      list.trim(size - end, false);
      list.trim(start, true);
    }
    request.db().signals().changedElements(entry, list, "ltrim", size - list.size());
    out.ok();
  }
}
