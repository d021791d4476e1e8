package io.hydrion.cli.backup;

import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.protocol.RespReader.ReplyError;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/** Collects records of an event log, and sends them to a target. Not thread-safe. */
final class EventBatch {
  /** A serialized event store record and its hash slot. */
  private record Entry(int slot, byte[] bytes) {}

  private final CommandRouter router;
  private List<Entry> left = new ArrayList<>();

  EventBatch(CommandRouter router) {
    this.router = router;
  }

  void add(EventRecord record) {
    byte[] copy = new byte[record.size()];
    record.put(copy, 0);
    left.add(new Entry(ShardMap.slot(record.streamBytes()), copy));
  }

  /**
   * Sends the records, in order, to the primaries that own their slots. Retries are safe, because a
   * node skips records that it already has.
   */
  void flush() throws IOException {
    for (int attempt = 0; !left.isEmpty(); attempt++) {
      Map<Member, List<Entry>> byOwner = new IdentityHashMap<>();
      for (Entry record : left) {
        byOwner
            .computeIfAbsent(router.map().owner(record.slot), k -> new ArrayList<>())
            .add(record);
      }
      left = new ArrayList<>();
      IOException refusal = null;
      for (Map.Entry<Member, List<Entry>> each : byOwner.entrySet()) {
        ByteArrayOutputStream joined = new ByteArrayOutputStream();
        each.getValue().forEach(record -> joined.writeBytes(record.bytes));
        NodeClient client = router.client(each.getKey());
        if (client.attempt("EVENT.RESTORE", joined.toByteArray()) instanceof ReplyError error) {
          refusal = client.refusal("events", error);
          if (!NodeClient.isTransient(error)) {
            throw refusal;
          }
          left.addAll(each.getValue());
        }
      }
      if (refusal != null) {
        router.awaitRetry(attempt, refusal);
      }
    }
  }
}
