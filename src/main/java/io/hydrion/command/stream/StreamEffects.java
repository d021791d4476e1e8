package io.hydrion.command.stream;

import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamProducers.NewId;

/** Propagates changes to consumer groups to the AOF and replicas as deterministic commands. */
final class StreamEffects {
  /*
   * Outcomes are logged rather than commands, because a replaying server may have another clock,
   * other defaults and other block boundaries.
   */

  private StreamEffects() {}

  /** The most bytes that {@link #claim} logs, given the length of key, group and consumer. */
  static long claimBytes(long nameBytes) {
    return nameBytes + 256;
  }

  /** Whether there is memory for one more claim, in a command that may return fewer than asked. */
  static boolean mayClaimMore(Request request) {
    return !request.keyspace().slabs().isFull()
        && request.worker().effects().hasRoom(claimBytes(request.byteCount()));
  }

  /**
   * Propagates the group's current pending entry and its consumer as XCLAIM. If the stream no
   * longer has the entry, a replay removes the pending entry, or creates it if there is none.
   *
   * @param key the argument index of the key
   * @param groupName the argument index of the group's name
   * @param id the argument index of the entry's ID, or 0 if the ID is not an argument
   */
  static void claim(Request request, int key, int groupName, ConsumerGroup group, int id) {
    if (!request.propagation().isLogged()) {
      return;
    }
    int consumer = group.pendingConsumer();
    if (consumer == 0) { // a pending entry without a consumer is being removed, so propagate XACK
      request
          .propagation()
          .effect(4)
          .word("XACK")
          .argument(request, key)
          .argument(request, groupName)
          .id(group.pendingMs(), group.pendingSeq());
      return;
    }
    Effects effect =
        request
            .propagation()
            .effect(14)
            .word("XCLAIM")
            .argument(request, key)
            .argument(request, groupName);
    effect
        .bytes(
            group.consumerNameBytes(consumer),
            group.consumerNameOffset(consumer),
            group.consumerNameLength(consumer))
        .number(0);
    if (id > 0) {
      effect.argument(request, id);
    } else {
      effect.id(group.pendingMs(), group.pendingSeq());
    }
    effect.word("TIME").number(group.delivered());
    effect.word("RETRYCOUNT").number(group.deliveries());
    effect.word("FORCE").word("JUSTID");
    effect.word("LASTID").id(group.lastMs(), group.lastSeq());
  }

  /** Propagates a group's last delivered ID as XGROUP SETID. */
  static void lastId(Request request, int key, int groupName, ConsumerGroup group) {
    Effects effect = request.propagation().effect(7).word("XGROUP").word("SETID");
    effect.argument(request, key).argument(request, groupName).id(group.lastMs(), group.lastSeq());
    effect.word("ENTRIESREAD").number(group.entriesRead());
  }

  /**
   * Propagates IDMP-DURATION and IDMP-MAXSIZE explicitly, because the replaying server may have
   * different defaults.
   */
  static void idempotencySettings(Request request, int seconds, int sizeMax) {
    Effects effect = request.propagation().effect(6).word("XCFGSET").argument(request, 1);
    effect.word("IDMP-DURATION").number(seconds).word("IDMP-MAXSIZE").number(sizeMax);
  }

  /**
   * Propagates a stream's first idempotent ID. The idempotency settings are sent first, because
   * changing them would discard the ID.
   */
  static void firstIdempotentId(Request request, NewId first, StreamId entry) {
    idempotencySettings(request, first.seconds(), first.sizeMax());
    Effects effect = request.propagation().effect(5).word("XIDMPRECORD").argument(request, 1);
    effect.bytes(first.producer(), 0, first.producer().length);
    effect.bytes(first.id(), 0, first.id().length).id(entry.ms, entry.seq);
  }

  /** Propagates a new consumer as XGROUP CREATECONSUMER. */
  static void consumer(Request request, int key, int groupName, int consumerName) {
    Effects effect = request.propagation().effect(5).word("XGROUP").word("CREATECONSUMER");
    effect.argument(request, key).argument(request, groupName).argument(request, consumerName);
  }
}
