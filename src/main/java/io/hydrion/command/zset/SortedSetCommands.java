package io.hydrion.command.zset;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.ElementScan;
import io.hydrion.command.RandomSelection;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.text.DoubleText;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Sorted sets: commands for single members. */
public final class SortedSetCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ZADD", -4, "sorted-set", "1.2.0", WRITE | DENYOOM | FAST)
              .syntax(
                  "key [NX | XX]^3.0.2 [GT | LT]^6.2.0 [change=CH]^3.0.2 [increment=INCR]^3.0.2"
                      + " score member [score member ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(M*log(N)), M = members given, N = members of the sorted set")
              .summary("Adds members to a sorted set, or updates their scores.")
              .history("2.4.0", "takes several members")
              .history("3.0.2", "options XX, NX, CH and INCR")
              .history("6.2.0", "options GT and LT")
              .element(3)
              .run(SortedSetCommands::add),
          row("ZCARD", 2, "sorted-set", "1.2.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Counts the members of a sorted set.")
              .run(SortedSetCommands::size),
          row("ZINCRBY", 4, "sorted-set", "1.2.0", WRITE | DENYOOM | FAST, "key increment member")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary("Adds a number to the score of a member.")
              .element(3)
              .event("zincr")
              .run(SortedSetCommands::increment),
          row("ZMSCORE", -3, "sorted-set", "6.2.0", READONLY | FAST, "key member [member ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = members asked for")
              .summary("Returns the scores of several members.")
              .element(2)
              .run(SortedSetCommands::scores),
          row("ZRANDMEMBER", -2, "sorted-set", "6.2.0", READONLY)
              .syntax("key options=[count [WITHSCORES]]")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N), N = members returned")
              .summary("Returns random members of a sorted set.")
              .run(SortedSetCommands::random),
          row("ZRANK", -3, "sorted-set", "2.0.0", READONLY | FAST, "key member [WITHSCORE]^7.2.0")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary("Returns the rank of a member, counted from the lowest score.")
              .history("7.2.0", "option WITHSCORE")
              .element(2)
              .run((request, out) -> rank(request, false, out)),
          row("ZREM", -3, "sorted-set", "1.2.0", WRITE | FAST, "key member [member ...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(M*log(N)), M = members given, N = members of the sorted set")
              .summary("Removes members from a sorted set.")
              .history("2.4.0", "takes several members")
              .element(2)
              .run(SortedSetCommands::remove),
          row("ZREVRANK", -3, "sorted-set", "2.0.0", READONLY | FAST)
              .syntax("key member [WITHSCORE]^7.2.0")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary("Returns the rank of a member, counted from the highest score.")
              .history("7.2.0", "option WITHSCORE")
              .element(2)
              .run((request, out) -> rank(request, true, out)),
          row("ZSCAN", -3, "sorted-set", "2.8.0", READONLY)
              .syntax("key cursor [MATCH pattern] [COUNT count] [NOSCORES]^8.0.0")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(1) per call, O(N) for a full iteration, N = members of the sorted set")
              .summary("Iterates over the members of a sorted set and their scores.")
              .history("8.0.0", "option NOSCORES, of Valkey")
              .run(SortedSetCommands::scan),
          row("ZSCORE", 3, "sorted-set", "1.2.0", READONLY | FAST, "key member")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the score of a member.")
              .element(2)
              .run(SortedSetCommands::score));

  private static final int NX = 1;
  private static final int XX = 2;
  private static final int GT = 4;
  private static final int LT = 8;
  private static final int CH = 16;
  private static final int INCR = 32;

  private static final String NOT_A_NUMBER = "ERR resulting score is not a number (NaN)";

  /**
   * Random members are drawn one by one if the sorted set is at least this many times larger than
   * the requested count.
   */
  private static final int DRAWN_PART = 3;

  /**
   * In sorted sets with fewer members than this, one pass over all members is as fast as random
   * sampling.
   */
  private static final int DRAWN_FROM = 64;

  /** The bytes needed to remember one randomly drawn member, to avoid duplicates. */
  private static final int DRAWN_BYTES = 32;

  private SortedSetCommands() {}

  private static void add(Request request, RespWriter out) {
    add(request, 0, out);
  }

  private static void add(Request request, int givenFlags, RespWriter out) {
    int flags = givenFlags;
    int first = 2;
    for (int flag; first < request.argc() && (flag = flag(request, first)) != 0; first++) {
      flags |= flag;
    }
    String error = check(request, flags, first);
    if (error != null) {
      throw new CommandError(error);
    }
    double score = Double.NaN;
    for (int i = first; i < request.argc(); i += 2) {
      score = DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
      if (Double.isNaN(score)) {
        throw new CommandError(Errors.NOT_FLOAT);
      }
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().write(entry);
    SortedSetValue set = request.values().sortedSet(entry);
    if ((flags & INCR) != 0) {
      increment(request, entry, flags, first + 1, score, set, out);
    } else if (!isThere && (flags & XX) != 0) {
      out.integer(0);
    } else {
      out.integer(addAll(request, entry, flags, first, score, set));
    }
  }

  private static int flag(Request request, int i) {
    if (request.length(i) != 2 && request.length(i) != 4
        || request.bytes(i)[request.offset(i)] < 'A') {
      return 0;
    }
    return request.is(i, "nx")
        ? NX
        : request.is(i, "xx")
            ? XX
            : request.is(i, "gt")
                ? GT
                : request.is(i, "lt")
                    ? LT
                    : request.is(i, "ch") ? CH : request.is(i, "incr") ? INCR : 0;
  }

  /** The error for invalid options or a wrong number of arguments, or null. */
  private static @Nullable String check(Request request, int flags, int first) {
    int rest = request.argc() - first;
    if (rest == 0 || rest % 2 != 0) {
      return Errors.SYNTAX;
    }
    if ((flags & (NX | XX)) == (NX | XX)) {
      return "ERR XX and NX options at the same time are not compatible";
    }
    if (Integer.bitCount(flags & (NX | GT | LT)) > 1) {
      return "ERR GT, LT, and/or NX options at the same time are not compatible";
    }
    if ((flags & INCR) != 0 && rest > 2) {
      return "ERR INCR option supports a single increment-element pair";
    }
    return null;
  }

  private static long addAll(
      Request request, Entry entry, int flags, int first, double lastScore, SortedSetValue set) {
    boolean isNew = !entry.exists();
    long added = 0;
    long updated = 0;
    for (int i = first; i < request.argc(); i += 2) {
      double score =
          i + 2 == request.argc()
              ? lastScore
              : DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
      ByteBuffer a = request.buffer(i + 1);
      int off = request.offset(i + 1);
      int len = request.length(i + 1);
      if (!set.find(a, off, len)) {
        if ((flags & XX) == 0) {
          set.insert(a, off, len, score);
          added++;
        }
      } else if (replaces(flags, score, set.score())) {
        set.change(a, off, len, score);
        updated++;
      }
    }
    if (added + updated > 0) {
      changed(request.db(), entry, set, isNew, "zadd", added + updated);
    }
    return (flags & CH) != 0 ? added + updated : added;
  }

  private static boolean replaces(int flags, double score, double old) {
    return (flags & NX) == 0
        && ((flags & GT) == 0 || score > old)
        && ((flags & LT) == 0 || score < old)
        && score != old;
  }

  private static void changed(
      Database db, Entry entry, SortedSetValue set, boolean isNew, String event, long changes) {
    db.signals().changedElements(entry, set, event, changes);
    if (isNew) {
      db.signals().ready(entry);
    }
  }

  private static void increment(
      Request request,
      Entry entry,
      int flags,
      int member,
      double by,
      SortedSetValue set,
      RespWriter out) {
    ByteBuffer a = request.buffer(member);
    int off = request.offset(member);
    int len = request.length(member);
    boolean isNew = set.isEmpty();
    double score = by;
    if (set.find(a, off, len)) {
      double old = set.score();
      score = old + by;
      if ((flags & NX) != 0) {
        out.nil();
        return;
      }
      if (Double.isNaN(score)) {
        throw new CommandError(NOT_A_NUMBER);
      }
      if (((flags & LT) != 0 && score >= old) || ((flags & GT) != 0 && score <= old)) {
        out.nil();
        return;
      }
      if (score == old) {
        out.real(score);
        return;
      }
      set.change(a, off, len, score);
    } else if ((flags & XX) != 0) {
      out.nil();
      return;
    } else {
      set.insert(a, off, len, score);
    }
    changed(request.db(), entry, set, isNew, "zincr", 1);
    out.real(score);
  }

  private static void size(Request request, RespWriter out) {
    out.integer(request.values().sortedSet(request.readKey(1)).size());
  }

  private static void increment(Request request, RespWriter out) {
    add(request, INCR, out);
  }

  private static void scores(Request request, RespWriter out) {
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      replyScore(request, i, set, out);
    }
  }

  private static void replyScore(Request request, int member, SortedSetValue set, RespWriter out) {
    if (set.find(request.buffer(member), request.offset(member), request.length(member))) {
      out.real(set.score());
    } else {
      out.nil();
    }
  }

  private static void random(Request request, RespWriter out) {
    boolean isCounted = request.argc() > 2;
    boolean withScores = request.argc() == 4 && request.is(3, "withscores");
    if (isCounted && !request.isLong(2)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    long count = isCounted ? request.longAt(2) : 1;
    if (count == Long.MIN_VALUE) {
      throw new CommandError(Errors.NOT_ABSOLUTE);
    }
    if (request.argc() > 4 || (request.argc() == 4 && !withScores)) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (withScores && Math.abs(count) > Long.MAX_VALUE / 2) {
      throw new CommandError("ERR value is out of range");
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().read(entry);
    SortedSetValue set = request.values().sortedSet(entry);
    if (isCounted && (!isThere || count == 0)) {
      out.array(0);
    } else if (!isThere) {
      out.nil();
    } else if (!isCounted) {
      set.random(request.random());
      out.bulk(set.bytes(), set.offset(), set.length());
    } else if (count > 0) {
      drawDistinct(request, set, count, withScores, out);
    } else {
      drawEach(request, set, -count, withScores, out);
    }
  }

  /**
   * Writes the array header for a reply of members. In RESP3, each member and its score form a
   * nested pair.
   */
  static void replyHead(long members, boolean withScores, RespWriter out) {
    out.array(withScores && !out.isResp3() ? members * 2 : members);
  }

  /** Writes the sorted set's current member to the reply, optionally with its score. */
  static void replyMember(SortedSetValue set, boolean withScores, RespWriter out) {
    if (withScores && out.isResp3()) {
      out.array(2);
    }
    out.bulk(set.bytes(), set.offset(), set.length());
    if (withScores) {
      out.real(set.score());
    }
  }

  /**
   * Replies with random members that may repeat. Stops if the client is disconnected because the
   * reply is too large.
   */
  private static void drawEach(
      Request request, SortedSetValue set, long count, boolean withScores, RespWriter out) {
    if (RandomSelection.isTooMany(request, withScores ? 2 * count : count)) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    replyHead(count, withScores, out);
    for (long i = 0; i < count && !request.session().isCutOff(); i++) {
      set.random(request.random());
      replyMember(set, withScores, out);
    }
  }

  /** Replies with up to {@code count} distinct random members. */
  private static void drawDistinct(
      Request request, SortedSetValue set, long count, boolean withScores, RespWriter out) {
    long size = set.size();
    long wanted = Math.min(count, size);
    RandomGenerator random = request.random();
    if (size >= DRAWN_FROM && wanted * DRAWN_PART <= size) {
      request.budget().reserve(wanted * DRAWN_BYTES);
      replyHead(wanted, withScores, out);
      LongOpenHashSet drawn = new LongOpenHashSet();
      while (drawn.size() < wanted) {
        set.random(random);
        if (drawn.add(set.place())) {
          replyMember(set, withScores, out);
        }
      }
      return;
    }
    replyHead(wanted, withScores, out);
    RandomSelection selection = new RandomSelection(wanted, size, random);
    set.seek(0);
    do {
      if (selection.takesNext()) {
        replyMember(set, withScores, out);
      }
    } while (set.next());
  }

  private static void rank(Request request, boolean isReverse, RespWriter out) {
    if (request.argc() > 4) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
    boolean withScore = request.argc() == 4;
    if (withScore && !request.is(3, "withscore")) {
      throw new CommandError(Errors.SYNTAX);
    }
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    if (!set.find(request.buffer(2), request.offset(2), request.length(2))) {
      if (withScore) {
        out.nilArray();
      } else {
        out.nil();
      }
    } else {
      long rank = set.rank();
      if (withScore) {
        out.array(2);
      }
      out.integer(isReverse ? set.size() - 1 - rank : rank);
      if (withScore) {
        out.real(set.score());
      }
    }
  }

  private static void remove(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    SortedSetValue set = request.values().sortedSet(entry);
    long removed = 0;
    for (int i = 2; i < request.argc() && !set.isEmpty(); i++) {
      removed += set.remove(request.buffer(i), request.offset(i), request.length(i)) ? 1 : 0;
    }
    if (removed > 0) {
      request.db().signals().changedElements(entry, set, "zrem", removed);
    }
    out.integer(removed);
  }

  private static void scan(Request request, RespWriter out) {
    ElementScan.run(
        request,
        out,
        ValueType.SORTED_SET,
        entry -> {
          SortedSetValue set = request.values().newSortedSet(entry);
          return (cursor, scan) -> set.scan(cursor, 1, scan::scored);
        });
  }

  private static void score(Request request, RespWriter out) {
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    replyScore(request, 2, set, out);
  }
}
