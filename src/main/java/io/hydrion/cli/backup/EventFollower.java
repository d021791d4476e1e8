package io.hydrion.cli.backup;

import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.service.EventReplication;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Passes the event log of a Hydrion primary on to an import's target, from the forms that {@link
 * EventReplication} describes. Nothing needs to be read back: each record has a checksum, this
 * class refuses a gap in the positions, and the target one in a stream's versions. Belongs to the
 * follower's thread; others may read its counts and close it.
 */
final class EventFollower implements Closeable {
  private final BitSet slots;
  private final boolean copiesGroups;
  private final EventBatch batch;
  private final AtomicLong events = new AtomicLong();

  /** The logs of the source's consumer groups. */
  private final Set<ByteKey> groups = ConcurrentHashMap.newKeySet();

  /**
   * The snapshot's records, in parts that follow their lengths. They wait for its end, because a
   * stream's records before a reset may be incomplete.
   */
  private final ByteSpool held;

  /** The position of each event stream's last reset in the snapshot. */
  private final Map<ByteKey, Long> resets = new HashMap<>();

  /** The position from which the replication stream has the records. */
  private long moment = Long.MAX_VALUE;

  /** The position after the last record that was passed on. */
  private long next;

  EventFollower(BitSet slots, CommandRouter target, boolean copiesGroups, Path spoolDirectory) {
    this.slots = slots;
    this.copiesGroups = copiesGroups;
    batch = new EventBatch(target);
    held = new ByteSpool(spoolDirectory);
  }

  long events() {
    return events.get();
  }

  boolean hasGroups() {
    return !groups.isEmpty();
  }

  /** Receives an auxiliary field of the snapshot. */
  void auxField(String name, RdbString value) throws IOException {
    if (name.equals(EventReplication.MOMENT_FIELD)) {
      moment = EventReplication.moment(value.bytes(), value.offset(), value.length());
    } else if (name.equals(EventReplication.AUX_FIELD) && value.length() > 0) {
      ShardContent.forEachRecord(
          name,
          value,
          record -> {
            if (record.kind() == EventRecord.Kind.RESET && !record.isBlank()) {
              resets.put(new ByteKey(record.streamBytes()), record.position());
            }
          });
      byte[] length = new byte[Integer.BYTES];
      Bytes.putInt(length, 0, value.length());
      held.write(length, 0, length.length);
      held.write(value.bytes(), value.offset(), value.length());
    }
  }

  /** Sends the snapshot's records. */
  void endSnapshot() throws IOException {
    held.end();
    EventRecord record = new EventRecord();
    for (byte[] length = new byte[Integer.BYTES]; fill(length); ) {
      byte[] part = new byte[Bytes.getInt(length, 0)];
      fill(part);
      for (int at = 0; at < part.length; at += record.size()) {
        record.read(part, at, part.length);
        if (record.position() < moment) {
          next = record.position() + 1;
          if (isOwn(record)
              && record.position() >= resets.getOrDefault(new ByteKey(record.streamBytes()), 0L)) {
            add(record);
          }
        }
      }
      batch.flush();
    }
    next = moment == Long.MAX_VALUE ? next : moment;
    resets.clear();
    held.close();
  }

  private boolean fill(byte[] into) throws IOException {
    for (int at = 0, n; at < into.length; at += n) {
      n = held.read(into, at, into.length - at);
      if (n < 0) {
        return false;
      }
    }
    return true;
  }

  /** Queues the argument of REPLCONF EVENTS; returns whether it had a new record. */
  boolean follow(byte[] piece) throws IOException {
    if (piece.length < Long.BYTES || Bytes.getLong(piece, 0) > next) {
      throw new TransferException("the source has left out events from position " + next + " on");
    }
    long before = next;
    EventRecord record = new EventRecord();
    for (int at = Long.BYTES; at < piece.length; at += record.size()) {
      record.read(piece, at, piece.length);
      if (record.position() >= next) {
        next = record.position() + 1;
        if (isOwn(record)) {
          add(record);
        } else if (record.kind() != EventRecord.Kind.RESET) {
          // A reset only drops the copy of a stream that has moved away earlier.
          throw ShardFollower.resharded();
        }
      }
    }
    return next > before;
  }

  private boolean isOwn(EventRecord record) {
    return record.kind() == EventRecord.Kind.GROUP
        || slots.get(ShardMap.slot(record.streamBytes()));
  }

  private void add(EventRecord record) {
    if (record.kind() == EventRecord.Kind.GROUP) {
      ByteKey log = new ByteKey(record.streamBytes());
      if (record.data().length > 0) {
        groups.add(log);
      } else {
        groups.remove(log);
      }
      if (!copiesGroups) {
        return;
      }
    }
    events.addAndGet(record.kind() == EventRecord.Kind.EVENT ? 1 : 0);
    batch.add(record);
  }

  void flush() throws IOException {
    batch.flush();
  }

  @Override
  public void close() {
    held.close();
  }
}
