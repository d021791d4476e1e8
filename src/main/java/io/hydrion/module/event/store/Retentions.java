package io.hydrion.module.event.store;

import io.hydrion.module.event.Retention;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.function.ObjLongConsumer;

/**
 * The retention settings of event streams, by index key. Readers compute what has expired. Events
 * are erased only below a stream's floor (the version before which expiry is permanent), and only a
 * record in the event log raises the floor. Thread-safe.
 */
public final class Retentions {
  /*
   * The floor keeps a node with an outdated retention from erasing events that must be kept. Whole
   * segments cannot be deleted as in Kafka, because a segment mixes streams with different
   * retentions.
   */

  /** The data size of a retention record: the maximum count and the maximum age, u64 each. */
  static final int BYTES = 2 * Long.BYTES;

  // The fields of an event stream's latest retention record. The index stores each like a tombstone
  // entry.
  private static final int RECORD_END = 0;
  private static final int FLOOR = 1;
  private static final int COUNT = 2;
  private static final int AGE = 3;

  /** Looks up a retention field in the index, returning 0 if it is absent. */
  interface Numbers {
    long get(Digest key) throws IOException;
  }

  private final EventIndex index;
  private final EventSegments segments;
  private final Clock clock;
  private final Numbers numbers;

  Retentions(EventIndex index, EventSegments segments, Clock clock, Numbers numbers) {
    this.index = index;
    this.segments = segments;
    this.clock = clock;
    this.numbers = numbers;
  }

  static void encode(Retention retention, byte[] data) {
    Bytes.putLong(data, 0, retention.maxCount());
    Bytes.putLong(data, Long.BYTES, retention.maxAgeMillis());
  }

  /** Reads the data of a retention record. Invalid data sets no limit. */
  public static Retention decode(byte[] data) {
    return data.length == BYTES
        ? new Retention(
            Math.max(0, Bytes.getLong(data, 0)), Math.max(0, Bytes.getLong(data, Long.BYTES)))
        : Retention.NONE;
  }

  /** Passes the index entries for a retention record to the consumer. */
  void index(Digest key, long position, long floor, byte[] data, ObjLongConsumer<Digest> to) {
    Retention retention = decode(data);
    to.accept(index.seed().ofRetention(RECORD_END), position + 1);
    to.accept(key.ofRetention(RECORD_END), position + 1);
    to.accept(key.ofRetention(FLOOR), floor);
    to.accept(key.ofRetention(COUNT), retention.maxCount());
    to.accept(key.ofRetention(AGE), retention.maxAgeMillis());
  }

  /** Whether any stream has ever had a retention. */
  boolean isUsed() throws IOException {
    return position(index.seed()) >= 0;
  }

  /** The position of an event stream's last record of retention; -1 if it has none. */
  long position(Digest key) throws IOException {
    return numbers.get(key.ofRetention(RECORD_END)) - 1;
  }

  /**
   * Returns the version before which an event stream's events are permanently expired, even if its
   * retention is extended.
   */
  long floor(Digest key) throws IOException {
    return numbers.get(key.ofRetention(FLOOR));
  }

  Retention of(Digest key) throws IOException {
    return new Retention(numbers.get(key.ofRetention(COUNT)), numbers.get(key.ofRetention(AGE)));
  }

  /**
   * An event stream's first version that has not expired.
   *
   * @param next its next version
   * @param end the position after the records that can be read
   */
  long first(Digest key, long next, long end) throws IOException {
    Retention retention = of(key);
    long low = Math.max(floor(key), retention.maxCount() == 0 ? 0 : next - retention.maxCount());
    long high = retention.maxAgeMillis() == 0 ? low : next;
    long oldest = clock.millis() - retention.maxAgeMillis();
    // Binary search for the first unexpired version, probing the lower bound first because it is
    // the most likely answer.
    for (long version = low; low < high; version = (low + high) >>> 1) {
      if (time(key, version, end) <= oldest) {
        low = version + 1;
      } else {
        high = version;
      }
    }
    return low;
  }

  /**
   * Returns an event's timestamp. A corrupt or lost event has none, so the next event's timestamp
   * is used.
   */
  private long time(Digest key, long version, long end) throws IOException {
    long time = 0;
    for (long next = version; time == 0; next++) {
      long wanted = next;
      long[] at = OpenFiles.read(() -> index.positions(key, wanted, 1, end));
      time = at.length == 0 ? Long.MAX_VALUE : segments.peek(at[0], EventRecord::timeMillis);
    }
    return time;
  }
}
