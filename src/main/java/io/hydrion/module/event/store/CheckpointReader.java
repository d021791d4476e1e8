package io.hydrion.module.event.store;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.store.Checkpoint.Mark;
import io.hydrion.module.event.store.EventReader.Page;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Reads the events after a cluster subscriber's {@link Checkpoint}, for the hash slots that this
 * store serves. Thread-safe.
 */
final class CheckpointReader {
  /*
   * A record is appended to one event log, and only replicas of that log have it at the same
   * position. So if a local record matches one of a checkpoint's fingerprints, the logs are
   * identical up to that record. If none matches, the slots have come from another log, and reading
   * starts at 0.
   *
   * A migrated record may get the same position in two logs, so its fingerprint identifies only the
   * log of the node that computed it.
   *
   * Node IDs and positions alone would skip new events after a failover that has lost some. A
   * version per stream would put thousands of numbers into each message, and with timestamps, a
   * slow clock would lose events.
   */

  private static final int REMEMBERED_MAX = 1024;

  /** A page of events, with the slots that it covers and their new checkpoint position. */
  record Step(Page page, BitSet slots, Mark mark) {}

  private final StorePeers peers;
  private final EventReader reader;

  /**
   * A cache of record fingerprints by position, since an idle subscriber asks for the same ones
   * repeatedly.
   */
  private final Map<Long, Long> fingerprints = new ConcurrentHashMap<>();

  CheckpointReader(StorePeers peers, EventReader reader) {
    this.peers = peers;
    this.reader = reader;
  }

  /** Skips all existing events, moving this store's slots to the end of the event log. */
  Step skip() throws IOException {
    BitSet served = peers.servedSlots();
    long end = reader.end();
    return new Step(new Page(List.of(), end, true), served, mark(end));
  }

  /** Reads a page, beginning with the slots that are furthest behind. */
  Step read(EventReader.Pages pages, Selection which, Checkpoint from, int most, long bytesMax)
      throws IOException {
    NavigableMap<Long, BitSet> starts = starts(from);
    if (starts.isEmpty()) {
      return new Step(new Page(List.of(), 0, true), new BitSet(), mark(0));
    }
    BitSet reached = new BitSet();
    Page page =
        pages.read(
            which.from(starts.firstKey()),
            most,
            bytesMax,
            record -> {
              int slot = peers.slot(record.streamBytes());
              return starts.headMap(record.position(), true).values().stream()
                  .anyMatch(slots -> slots.get(slot));
            });
    starts.headMap(page.next(), true).values().forEach(reached::or);
    return new Step(page, reached, mark(page.next()));
  }

  /** Groups the slots that this store serves by the position at which reading resumes. */
  private NavigableMap<Long, BitSet> starts(Checkpoint from) throws IOException {
    NavigableMap<Long, BitSet> starts = new TreeMap<>();
    BitSet rest = peers.servedSlots();
    for (Map.Entry<Mark, BitSet> group : from.groups().entrySet()) {
      if (rest.intersects(group.getValue())) {
        BitSet slots = (BitSet) rest.clone();
        slots.and(group.getValue());
        rest.andNot(slots);
        starts.computeIfAbsent(sharedEnd(group.getKey()), any -> new BitSet()).or(slots);
      }
    }
    if (!rest.isEmpty()) {
      starts.computeIfAbsent(0L, any -> new BitSet()).or(rest);
    }
    return starts;
  }

  /**
   * Returns the position up to which the local event log is known to match the one that the
   * checkpoint was taken from.
   */
  private long sharedEnd(Mark mark) throws IOException {
    for (int i = 0; i < Mark.FINGERPRINTS; i++) {
      long witness = Mark.witness(mark.position(), i);
      long expected = mark.fingerprints().get(i);
      if (expected != 0 && fingerprint(witness) == expected) {
        return witness + 1;
      }
    }
    return 0;
  }

  private Mark mark(long position) throws IOException {
    List<Long> found = new ArrayList<>();
    for (int i = 0; i < Mark.FINGERPRINTS; i++) {
      found.add(fingerprint(Mark.witness(position, i)));
    }
    return new Mark(position, found);
  }

  /** Returns the fingerprint of the record at a position, or 0 if there is none. */
  private long fingerprint(long position) throws IOException {
    long found = fingerprints.getOrDefault(position, 0L);
    if (found == 0 && (found = reader.peek(position, this::fingerprint)) != 0) {
      if (fingerprints.size() >= REMEMBERED_MAX) {
        fingerprints.clear();
      }
      fingerprints.put(position, found);
    }
    return found;
  }

  /** Hashes the fields of a record that survive scavenging. */
  private long fingerprint(EventRecord record) {
    MessageDigest hash;
    try {
      hash = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has it", e);
    }
    byte[] stream = record.streamBytes();
    byte[] id = record.idBytes();
    hash.update(
        ByteBuffer.allocate(32)
            .putLong(record.position())
            .putLong(record.version())
            .putLong(record.timeMillis())
            .putInt(stream.length)
            .putInt(id.length)
            .array());
    hash.update(stream);
    hash.update(id);
    return Bytes.getLong(hash.digest(record.isMoved() ? Bytes.utf8(peers.name()) : Bytes.EMPTY), 0);
  }
}
