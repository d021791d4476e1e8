package io.hydrion.command.zset;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.zset.ScoreRange.By;
import io.hydrion.command.zset.ScoreRange.Direction;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.zset.ScoredSource;
import io.hydrion.store.zset.SortedSetValue;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Sorted sets: members within a range of ranks, scores or members. */
public final class SortedSetRanges {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ZCOUNT", 4, "sorted-set", "2.0.0", READONLY | FAST, "key min:double max:double")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary("Counts the members within a score range.")
              .run((request, out) -> count(request, By.SCORE, out)),
          row("ZLEXCOUNT", 4, "sorted-set", "2.8.9", READONLY | FAST, "key min max")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)), N = members of the sorted set")
              .summary("Counts the members within a lexicographical range.")
              .run((request, out) -> count(request, By.MEMBER, out)),
          row("ZRANGE", -4, "sorted-set", "1.2.0", READONLY)
              .syntax(
                  "key start:string stop:string [BYSCORE | BYLEX]^6.2.0 [REV]^6.2.0 [LIMIT offset"
                      + " count]^6.2.0 [WITHSCORES]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a range of ranks, scores or names.")
              .history("6.2.0", "options REV, BYSCORE, BYLEX and LIMIT")
              .run((request, out) -> range(request, null, Direction.ANY, out)),
          row("ZRANGEBYLEX", -4, "sorted-set", "2.8.9", READONLY)
              .syntax("key min max [LIMIT offset count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a lexicographical range.")
              .deprecated("6.2.0", "`ZRANGE` with `BYLEX`")
              .run((request, out) -> range(request, By.MEMBER, Direction.FORWARD, out)),
          row("ZRANGEBYSCORE", -4, "sorted-set", "1.0.5", READONLY)
              .syntax("key min:double max:double [WITHSCORES]^2.0.0 [LIMIT offset count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a score range.")
              .history("2.0.0", "option WITHSCORES")
              .deprecated("6.2.0", "`ZRANGE` with `BYSCORE`")
              .run((request, out) -> range(request, By.SCORE, Direction.FORWARD, out)),
          row("ZRANGESTORE", -5, "sorted-set", "6.2.0", WRITE | DENYOOM)
              .syntax("dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(2, 2, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members stored")
              .summary("Stores a range of members in another key.")
              .run(SortedSetRanges::store),
          row("ZREMRANGEBYLEX", 4, "sorted-set", "2.8.9", WRITE, "key min max")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members removed")
              .summary("Removes the members within a lexicographical range.")
              .run((request, out) -> remove(request, By.MEMBER, out)),
          row("ZREMRANGEBYRANK", 4, "sorted-set", "2.0.0", WRITE, "key start stop")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members removed")
              .summary("Removes the members within a range of ranks.")
              .run((request, out) -> remove(request, By.RANK, out)),
          row("ZREMRANGEBYSCORE", 4, "sorted-set", "1.2.0", WRITE, "key min:double max:double")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members removed")
              .summary("Removes the members within a score range.")
              .run((request, out) -> remove(request, By.SCORE, out)),
          row("ZREVRANGE", -4, "sorted-set", "1.2.0", READONLY, "key start stop [WITHSCORES]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a range of ranks, highest score first.")
              .deprecated("6.2.0", "`ZRANGE` with `REV`")
              .run((request, out) -> range(request, By.RANK, Direction.REVERSE, out)),
          row("ZREVRANGEBYLEX", -4, "sorted-set", "2.8.9", READONLY)
              .syntax("key max min [LIMIT offset count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a lexicographical range, in reverse order.")
              .deprecated("6.2.0", "`ZRANGE` with `REV` and `BYLEX`")
              .run((request, out) -> range(request, By.MEMBER, Direction.REVERSE, out)),
          row("ZREVRANGEBYSCORE", -4, "sorted-set", "2.2.0", READONLY)
              .syntax("key max:double min:double [WITHSCORES] [LIMIT offset count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(log(N)+M), N = members of the sorted set, M = members returned")
              .summary("Returns members within a score range, highest score first.")
              .history("2.1.6", "exclusive ranges")
              .deprecated("6.2.0", "`ZRANGE` with `REV` and `BYSCORE`")
              .run((request, out) -> range(request, By.SCORE, Direction.REVERSE, out)));

  private SortedSetRanges() {}

  private static void count(Request request, By by, RespWriter out) {
    ScoreRange range = new ScoreRange(request, 1, by, Direction.FORWARD);
    range.readBounds();
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    range.resolve(set);
    out.integer(range.count());
  }

  private static void range(Request request, @Nullable By by, Direction direction, RespWriter out) {
    ScoreRange range = new ScoreRange(request, 1, by, direction);
    range.readOptions(true);
    range.readBounds();
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    range.resolve(set);
    long left = range.count();
    SortedSetCommands.replyHead(left, range.withScores(), out);
    if (left == 0) {
      return;
    }
    set.seek(range.isReverse() ? range.first() + left - 1 : range.first());
    do {
      SortedSetCommands.replyMember(set, range.withScores(), out);
    } while (--left > 0 && (range.isReverse() ? set.previous() : set.next()));
  }

  /**
   * Implements ZRANGESTORE. The result is fully built before the destination changes, so a failure
   * leaves no partial result.
   */
  private static void store(Request request, RespWriter out) {
    ScoreRange range = new ScoreRange(request, 2, null, Direction.ANY);
    range.readOptions(false);
    range.readBounds();
    Entry source = request.readKey(2);
    SortedSetValue set = request.values().sortedSet(source);
    range.resolve(set);
    ValueDraft draft = request.values().draft();
    long count = range.count();
    if (count > 0) {
      copy(set, range.first(), count, draft.sortedSet());
    }
    store(request, draft, count, out);
  }

  private static void copy(SortedSetValue set, long first, long count, SortedSetValue to) {
    long longest = 0;
    long bytes = 0;
    set.seek(first);
    for (long i = 0; i < count; i++) {
      longest = Math.max(longest, set.length());
      bytes += set.length();
      set.next();
    }
    to.build(count, longest, bytes, new Part(set, first, count));
  }

  /** Members of a sorted set, starting at a rank. */
  private static final class Part implements ScoredSource {
    private final SortedSetValue set;
    private final long first;
    private final long count;
    private long given;

    Part(SortedSetValue set, long first, long count) {
      this.set = set;
      this.first = first;
      this.count = count;
    }

    @Override
    public boolean next() {
      if (given == count) {
        return false;
      }
      if (given++ == 0) {
        set.seek(first);
        return true;
      }
      return set.next();
    }

    @Override
    public ByteBuffer bytes() {
      return set.bytes();
    }

    @Override
    public int offset() {
      return set.offset();
    }

    @Override
    public int length() {
      return set.length();
    }

    @Override
    public double score() {
      return set.score();
    }
  }

  /**
   * Stores a newly built sorted set at the destination key, or deletes the key if the set is empty.
   * Replies with its size.
   */
  static void store(Request request, ValueDraft draft, long size, RespWriter out) {
    Entry destination = request.key(1);
    boolean isThere = request.db().write(destination);
    if (size > 0) {
      request.db().storeDraft(destination, draft, Partition.NEVER, request.command().event(), 1);
    } else if (isThere) {
      request.db().delete(destination, "del");
    }
    out.integer(size);
  }

  private static void remove(Request request, By by, RespWriter out) {
    ScoreRange range = new ScoreRange(request, 1, by, Direction.FORWARD);
    range.readBounds();
    Entry entry = request.writeKey(1);
    SortedSetValue set = request.values().sortedSet(entry);
    range.resolve(set);
    if (range.count() > 0) {
      set.removeRange(range.first(), range.count());
      request.db().signals().changedElements(entry, set, request.command().event(), range.count());
    }
    out.integer(range.count());
  }
}
