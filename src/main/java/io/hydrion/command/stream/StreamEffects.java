package io.hydrion.command.stream;

import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamProducers.NewId;

/** Logs the effects of commands on consumer groups as deterministic commands. */
final class StreamEffects {
  private StreamEffects() {}

  /**
   * Logs the current pending entry of the group, with its consumer. If the stream no longer has the
   * entry, a replay removes the pending entry, or creates it if there is none.
   *
   * @param key the position of the key
   * @param groupName the position of the group's name
   * @param id the position of the entry's ID; 0: it is not among the arguments
   */
  static void claim(Request request, int key, int groupName, ConsumerGroup group, int id) {
    if (!request.isLogged()) {
      return;
    }
    int consumer = group.pendingConsumer();
    if (consumer == 0) { // has no consumer, and is about to be removed
      request
          .effect(4)
          .word("XACK")
          .argument(request, key)
          .argument(request, groupName)
          .id(group.pendingMs(), group.pendingSeq());
      return;
    }
    Effects effect =
        request.effect(14).word("XCLAIM").argument(request, key).argument(request, groupName);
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

  /** Logs the last delivered ID of a group. */
  static void lastId(Request request, int key, int groupName, ConsumerGroup group) {
    Effects effect = request.effect(7).word("XGROUP").word("SETID");
    effect.argument(request, key).argument(request, groupName).id(group.lastMs(), group.lastSeq());
    effect.word("ENTRIESREAD").number(group.entriesRead());
  }

  /** Logs both settings for idempotent IDs: the server that replays may have other defaults. */
  static void idempotencySettings(Request request, int seconds, int sizeMax) {
    Effects effect = request.effect(6).word("XCFGSET").argument(request, 1);
    effect.word("IDMP-DURATION").number(seconds).word("IDMP-MAXSIZE").number(sizeMax);
  }

  /** Logs the first idempotent ID of a stream, after the settings, whose change would drop it. */
  static void firstIdempotentId(Request request, NewId first, StreamId entry) {
    idempotencySettings(request, first.seconds(), first.sizeMax());
    Effects effect = request.effect(5).word("XIDMPRECORD").argument(request, 1);
    effect.bytes(first.producer(), 0, first.producer().length);
    effect.bytes(first.id(), 0, first.id().length).id(entry.ms, entry.seq);
  }

  /** Logs the creation of a consumer. */
  static void consumer(Request request, int key, int groupName, int consumerName) {
    Effects effect = request.effect(5).word("XGROUP").word("CREATECONSUMER");
    effect.argument(request, key).argument(request, groupName).argument(request, consumerName);
  }
}
