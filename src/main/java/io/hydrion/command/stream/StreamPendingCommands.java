package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The pending entries of consumer groups: XPENDING, XACK, XCLAIM and XAUTOCLAIM. */
public final class StreamPendingCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XACK", -4, "stream", "5.0.0", WRITE | FAST, "key group id [id ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = IDs")
              .summary("Acknowledges entries that a consumer has processed.")
              .run(StreamPendingCommands::acknowledge),
          row("XAUTOCLAIM", -6, "stream", "6.2.0", WRITE | FAST)
              .syntax("key group consumer min-idle-time start:string [COUNT count] [JUSTID]")
              .keys(1, 1, 1, "RW DELETE")
              .tips("nondeterministic_output")
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(1) with a small COUNT")
              .summary("Transfers entries that have been pending for long to a consumer.")
              .history("7.0.0", "the reply ends with the IDs of removed entries")
              .run(StreamPendingCommands::autoClaim),
          row("XCLAIM", -6, "stream", "5.0.0", WRITE | FAST)
              .syntax(
                  "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME"
                      + " unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID"
                      + " lastid]")
              .keys(1, 1, 1, "RW UPDATE")
              .tips("nondeterministic_output")
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(log N), N = pending entries of the group")
              .summary("Transfers pending entries to another consumer.")
              .run(StreamPendingCommands::claim),
          row("XPENDING", -3, "stream", "5.0.0", READONLY)
              .syntax(
                  "key group filters=[[IDLE min-idle-time:integer]^6.2.0 start:string end:string"
                      + " count [consumer]]")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity(
                  "O(N), N = entries returned; with IDLE, entries looked at; without a range,"
                      + " consumers")
              .summary("Returns the pending entries of a consumer group.")
              .history("6.2.0", "option IDLE; exclusive ranges")
              .run(StreamPendingCommands::pending));

  /** The number of pending entries that XAUTOCLAIM scans per requested entry. */
  private static final long ATTEMPTS_PER_CLAIM = 10;

  private static final long COUNT_DEFAULT = 100;
  private static final long COUNT_MAX = Long.MAX_VALUE / 16;

  private StreamPendingCommands() {}

  private static @Nullable ConsumerGroup group(Request request, StreamValue stream) {
    return stream.group(request.buffer(2), request.offset(2), request.length(2));
  }

  private static void acknowledge(Request request, RespWriter out) {
    Entry entry = request.readKey(1);
    StreamValue stream = request.values().stream(entry);
    ConsumerGroup group = group(request, stream);
    if (group == null) {
      out.integer(0);
      return;
    }
    StreamId.checkIds(request, 3, request.argc());
    StreamId id = new StreamId();
    int acknowledged = 0;
    for (int i = 3; i < request.argc(); i++) {
      if (id.isId(request, i) && group.findPending(id.ms, id.seq)) {
        group.removePending();
        acknowledged++;
      }
    }
    if (acknowledged > 0) {
      stream.rehome();
      request.db().signals().changedGroups(entry, "");
    }
    out.integer(acknowledged);
  }

  // ---- XCLAIM and XAUTOCLAIM

  private static void autoClaim(Request request, RespWriter out) {
    Entry entry = request.readKey(1);
    if (!request.isLong(4)) {
      throw new CommandError("ERR Invalid min-idle-time argument for XAUTOCLAIM");
    }
    StreamId id = new StreamId();
    id.parseStart(request, 5);
    boolean idsOnly = false;
    long count = COUNT_DEFAULT;
    for (int i = 6; i < request.argc(); i++) {
      if (request.is(i, "count") && i + 1 < request.argc()) {
        count = request.isLong(++i) ? request.longAt(i) : 0;
        if (count < 1 || count > COUNT_MAX) {
          throw new CommandError("ERR COUNT must be > 0");
        }
      } else if (request.is(i, "justid")) {
        idsOnly = true;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    StreamValue stream = request.values().stream(entry);
    ConsumerGroup group = group(request, stream);
    if (group == null) {
      throw StreamReplies.noGroup(request, 1, 2, "");
    }
    StreamClaim claim =
        new StreamClaim(request, entry, stream, group, Math.max(0, request.longAt(4)));
    claim.idsOnly = idsOnly;
    request.propagation().logOnlyNamed(); // propagate the individual claims instead of XAUTOCLAIM
    claim.begin();
    autoClaim(request, out, claim, group, id, count);
    claim.propagateRest();
    stream.rehome();
  }

  private static void autoClaim(
      Request request,
      RespWriter out,
      StreamClaim claim,
      ConsumerGroup group,
      StreamId next,
      long most) {
    LongArrayList gone = new LongArrayList();
    LongArrayList claimed = new LongArrayList();
    long attempts = most * ATTEMPTS_PER_CLAIM;
    long count = most;
    boolean more = true;
    while (attempts > 0 && count > 0 && more && group.firstPending(next.ms, next.seq)) {
      attempts--;
      next.ms = group.pendingMs();
      next.seq = group.pendingSeq();
      LongArrayList into =
          switch (claim.take(next.ms, next.seq, 0)) {
            case TAKEN -> claimed;
            case GONE -> gone;
            case LEFT -> null;
          };
      if (into != null) {
        into.add(next.ms);
        into.add(next.seq);
        count--;
      }
      more = next.increment();
      if (!StreamEffects.mayClaimMore(request)) {
        break; // the returned cursor lets the client continue here
      }
    }
    boolean isEnd = !more || !group.firstPending(next.ms, next.seq);
    out.array(3);
    out.bulkPair(isEnd ? 0 : group.pendingMs(), isEnd ? 0 : group.pendingSeq());
    out.array(claimed.size() / 2);
    for (int i = 0; i < claimed.size(); i += 2) {
      claim.reply(out, claimed.getLong(i), claimed.getLong(i + 1));
    }
    out.array(gone.size() / 2);
    for (int i = 0; i < gone.size(); i += 2) {
      out.bulkPair(gone.getLong(i), gone.getLong(i + 1));
    }
  }

  private static void claim(Request request, RespWriter out) {
    Entry entry = request.readKey(1);
    StreamValue stream = request.values().stream(entry);
    ConsumerGroup group = group(request, stream);
    if (group == null) {
      throw StreamReplies.noGroup(request, 1, 2, "");
    }
    if (!request.isLong(4)) {
      throw new CommandError("ERR Invalid min-idle-time argument for XCLAIM");
    }
    StreamClaim claim =
        new StreamClaim(request, entry, stream, group, Math.max(0, request.longAt(4)));
    StreamId id = new StreamId();
    int end = 5;
    while (end < request.argc() && id.isId(request, end)) {
      end++;
    }
    claim.parse(end);
    long names = (long) request.length(1) + request.length(2) + request.length(3);
    request.worker().effects().requireRoom((end - 5) * StreamEffects.claimBytes(names));
    request.propagation().logOnlyNamed(); // propagate the individual claims instead of this command
    claim.moveLastId();
    claim.begin();
    IntArrayList claimed = new IntArrayList();
    for (int i = 5; i < end; i++) {
      if (id.isId(request, i) && claim.take(id.ms, id.seq, i) == StreamClaim.Outcome.TAKEN) {
        claimed.add(i);
      }
    }
    claim.propagateRest();
    out.array(claimed.size());
    for (int k = 0; k < claimed.size(); k++) {
      if (id.isId(request, claimed.getInt(k))) {
        claim.reply(out, id.ms, id.seq);
      }
    }
    stream.rehome();
  }

  // ---- XPENDING

  private static void pending(Request request, RespWriter out) {
    if (request.argc() != 3 && (request.argc() < 6 || request.argc() > 9)) {
      throw new CommandError(Errors.SYNTAX);
    }
    int range = 3;
    long minIdle = 0;
    StreamId start = new StreamId();
    StreamId end = new StreamId();
    if (request.argc() > 3) {
      if (request.is(3, "idle")) {
        minIdle = request.integer(4);
        if (request.argc() < 8) {
          throw new CommandError(Errors.SYNTAX);
        }
        range = 5;
      }
      if (!request.isLong(range + 2)) {
        throw new CommandError(Errors.NOT_INTEGER);
      }
      start.parseStart(request, range);
      end.parseEnd(request, range + 1);
    }
    StreamValue stream = request.values().stream(request.readKey(1));
    ConsumerGroup group = group(request, stream);
    if (group == null) {
      throw StreamReplies.noGroup(request, 1, 2, "");
    } else if (request.argc() == 3) {
      summary(out, group);
    } else {
      pending(request, out, group, start, end, range, minIdle);
    }
  }

  private static void summary(RespWriter out, ConsumerGroup group) {
    out.array(4);
    out.integer(group.pendingCount());
    if (!group.firstPending(0, 0)) {
      out.nil();
      out.nil();
      out.nilArray();
      return;
    }
    out.bulkPair(group.pendingMs(), group.pendingSeq());
    group.lastPending();
    out.bulkPair(group.pendingMs(), group.pendingSeq());
    int consumers = 0;
    for (int i = 0; i < group.consumerCount(); i++) {
      consumers += group.pendingOf(group.consumerAt(i)) > 0 ? 1 : 0;
    }
    out.array(consumers);
    for (int i = 0; i < group.consumerCount(); i++) {
      int consumer = group.consumerAt(i);
      if (group.pendingOf(consumer) > 0) {
        out.array(2);
        name(out, group, consumer);
        out.bulkLong(group.pendingOf(consumer));
      }
    }
  }

  /** Writes a consumer's name, or an empty string for consumer 0, which means no consumer. */
  static void name(RespWriter out, ConsumerGroup group, int consumer) {
    if (consumer == 0) {
      out.bulk(Bytes.EMPTY);
      return;
    }
    out.bulk(
        group.consumerNameBytes(consumer),
        group.consumerNameOffset(consumer),
        group.consumerNameLength(consumer));
  }

  private static void pending(
      Request request,
      RespWriter out,
      ConsumerGroup group,
      StreamId start,
      StreamId end,
      int range,
      long minIdle) {
    long most = Math.max(0, request.longAt(range + 2));
    int consumer = 0;
    if (request.argc() > range + 3) {
      consumer =
          group.consumer(
              request.buffer(range + 3), request.offset(range + 3), request.length(range + 3));
      if (consumer == 0) {
        out.array(0);
        return;
      }
    }
    Walk walk = new Walk(group, consumer, end, request.now() - minIdle, minIdle > 0 || minIdle < 0);
    long n = 0;
    for (boolean more = n < most && walk.first(start); more; more = n < most && walk.next()) {
      n++;
    }
    out.array(n);
    boolean more = n > 0 && walk.first(start);
    for (long i = 0; i < n && more; i++) {
      out.array(4);
      out.bulkPair(group.pendingMs(), group.pendingSeq());
      name(out, group, group.pendingConsumer());
      boolean isOwned = group.pendingConsumer() != 0;
      out.integer(isOwned ? Math.max(0, request.now() - group.delivered()) : -1);
      out.integer(group.deliveries());
      more = i + 1 < n && walk.next();
    }
  }

  /**
   * An iteration over the pending entries of a group or a consumer, up to an ID, that have been
   * idle for long enough.
   */
  private record Walk(
      ConsumerGroup group, int consumer, StreamId end, long deliveredMax, boolean isFiltered) {
    boolean first(StreamId start) {
      boolean found =
          consumer == 0
              ? group.firstPending(start.ms, start.seq)
              : group.firstPendingOf(consumer, start.ms, start.seq);
      return found && settle();
    }

    boolean next() {
      return step() && settle();
    }

    private boolean step() {
      return consumer == 0 ? group.nextPending() : group.nextPendingOfConsumer();
    }

    /** Advances to an entry that has been idle for long enough. */
    private boolean settle() {
      while (StreamValue.compareIds(group.pendingMs(), group.pendingSeq(), end.ms, end.seq) <= 0) {
        if (!isFiltered || group.delivered() <= deliveredMax) {
          return true;
        }
        if (!step()) {
          return false;
        }
      }
      return false;
    }
  }
}
