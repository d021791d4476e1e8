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

/** Reads on from a {@link Checkpoint}, for the slots that this store serves. Thread-safe. */
final class CheckpointReader {
  /*
   * A record is appended in one log, and only replicas of that log have it at the same position.
   * So if this log has a record of a mark, it is the marked log up to there. If it has none, the
   * slots have come from another log, and begin at 0.
   *
   * A record that has moved may get the same position in two logs, so it only identifies the log
   * of the node that was asked.
   */

  private static final int REMEMBERED_MAX = 1024;

  /** A page, after which some slots have got to a mark. */
  record Step(Page page, BitSet slots, Mark mark) {}

  private final StorePeers peers;
  private final EventReader reader;

  /** By position: an idle subscriber asks for the same ones again and again. */
  private final Map<Long, Long> fingerprints = new ConcurrentHashMap<>();

  CheckpointReader(StorePeers peers, EventReader reader) {
    this.peers = peers;
    this.reader = reader;
  }

  /** Passes over all events. */
  Step skip() throws IOException {
    BitSet served = peers.servedSlots();
    long end = reader.end();
    return new Step(new Page(List.of(), end, true), served, mark(end));
  }

  /** Reads a page, beginning with the slots that are furthest behind. */
  Step read(Selection which, Checkpoint from, int most, long bytesMax) throws IOException {
    NavigableMap<Long, BitSet> starts = starts(from);
    if (starts.isEmpty()) {
      return new Step(new Page(List.of(), 0, true), new BitSet(), mark(0));
    }
    BitSet reached = new BitSet();
    Page page =
        reader.pageWithDeletions(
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

  /** The slots that are served here, by the position at which they go on. */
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

  /** The position up to which this log is known to be the one that was marked. */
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

  /** That of the record at a position; 0 if there is none. */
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

  /** A hash of what scavenging leaves of a record. */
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
