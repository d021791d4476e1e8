package io.hydrion.command.stream;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamValue;

/** Transfers pending entries to a consumer, for XCLAIM and XAUTOCLAIM. */
final class StreamClaim {
  /** The outcome of claiming an entry. */
  enum Outcome {
    TAKEN,
    GONE,
    LEFT
  }

  private static final long NOT_GIVEN = -1;

  private final Request request;
  private final long minIdle;
  private long delivered = NOT_GIVEN;
  private long deliveries = NOT_GIVEN;
  private boolean isForced;
  boolean idsOnly;
  private final StreamId lastId = new StreamId();
  private final Entry streamEntry;
  private final StreamValue stream;
  private final ConsumerGroup group;
  private int consumer;
  private boolean mustPropagateLastId;
  private boolean mustPropagateConsumer;

  StreamClaim(Request request, Entry entry, StreamValue stream, ConsumerGroup group, long minIdle) {
    this.request = request;
    this.streamEntry = entry;
    this.stream = stream;
    this.group = group;
    this.minIdle = minIdle;
  }

  /** Parses the options of XCLAIM, starting at argument {@code from}. */
  void parse(int from) {
    for (int i = from; i < request.argc(); i++) {
      boolean hasValue = i + 1 < request.argc();
      if (request.is(i, "force")) {
        isForced = true;
      } else if (request.is(i, "justid")) {
        idsOnly = true;
      } else if (hasValue && request.is(i, "idle")) {
        requireNumber(++i, "IDLE");
        delivered = request.now() - request.longAt(i);
      } else if (hasValue && request.is(i, "time")) {
        requireNumber(++i, "TIME");
        delivered = request.longAt(i);
      } else if (hasValue && request.is(i, "retrycount")) {
        requireNumber(++i, "RETRYCOUNT");
        deliveries = request.longAt(i);
      } else if (hasValue && request.is(i, "lastid")) {
        lastId.parse(request, ++i);
      } else {
        throw new CommandError("ERR Unrecognized XCLAIM option '" + request.textUpToNul(i) + "'");
      }
    }
  }

  private void requireNumber(int i, String option) {
    if (!request.isLong(i)) {
      throw new CommandError("ERR Invalid " + option + " option argument for XCLAIM");
    }
  }

  /** The delivery time of claimed entries, which is never in the future. */
  private long deliveredAt() {
    return delivered < 0 || request.isFuture(delivered) ? request.now() : delivered;
  }

  /** The time of the claim; during replay, approximately the original time. */
  private long now() {
    return request.isReplaying() ? deliveredAt() : request.now();
  }

  /** Creates the consumer or updates its seen time, even if it ends up claiming no entries. */
  void begin() {
    mustPropagateConsumer =
        group.consumer(request.buffer(3), request.offset(3), request.length(3)) == 0;
    consumer = StreamReadCommands.consumer(request, streamEntry, group, 3, now());
  }

  void moveLastId() {
    if (StreamValue.compareIds(lastId.ms, lastId.seq, group.lastMs(), group.lastSeq()) > 0) {
      group.setLastId(lastId.ms, lastId.seq);
      request.db().signals().changedGroups(streamEntry, "");
      mustPropagateLastId = true;
    }
  }

  /**
   * Propagates a changed last-delivered ID or a new consumer that no propagated XCLAIM has covered.
   * Call this at the end of the command.
   */
  void propagateRest() {
    if (mustPropagateLastId) {
      StreamEffects.lastId(request, 1, 2, group);
    }
    if (mustPropagateConsumer) {
      StreamEffects.consumer(request, 1, 2, 3);
    }
  }

  private void name(int argument) {
    StreamEffects.claim(request, 1, 2, group, argument);
    mustPropagateLastId = false;
  }

  /**
   * Claims an entry if it has been pending for long enough.
   *
   * @param argument the argument index of the entry's ID, or 0 if the ID is not an argument
   */
  Outcome take(long ms, long seq, int argument) {
    boolean isPending = group.findPending(ms, seq);
    // When a stream is rebuilt from commands, XCLAIM FORCE must also recreate pending entries whose
    // stream entries have been deleted.
    boolean isCopy = request.isCopying() && isForced && !isPending;
    if (!isCopy && !stream.cursor().find(ms, seq)) {
      if (!isPending) {
        return Outcome.LEFT;
      }
      name(argument);
      group.removePending();
      request.db().signals().changedGroups(streamEntry, "");
      return Outcome.GONE;
    }
    if (!isPending && !isForced) {
      return Outcome.LEFT;
    }
    if (isPending && minIdle > 0 && request.now() - group.delivered() < minIdle) {
      return Outcome.LEFT;
    }
    long times = isPending ? group.deliveries() : 1;
    if (deliveries >= 0) {
      times = deliveries;
    } else if (!idsOnly) {
      times = ConsumerGroup.incrementDeliveries(times);
    }
    group.addPending(ms, seq, consumer, deliveredAt(), times);
    name(argument);
    mustPropagateConsumer = false;
    group.setActive(consumer, now());
    request.db().signals().changedGroups(streamEntry, "");
    return Outcome.TAKEN;
  }

  void reply(RespWriter out, long ms, long seq) {
    StreamCursor cursor = stream.cursor();
    if (idsOnly) {
      out.bulkPair(ms, seq);
    } else if (cursor.find(ms, seq)) {
      StreamReplies.entry(out, cursor);
    }
  }
}
