package io.hydrion.event.segment;

import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Reads records in position order, starting anywhere. Used by readers, subscriptions, the index,
 * the scavenger and full syncs of replicas. Not thread-safe, but any one thread may use it while
 * others append and scavenge.
 */
public final class RecordCursor {
  private static final int READ_MIN = 2 * 1024;
  private static final int READ_MAX = 256 * 1024;
  private static final int HEAD = WalDirectory.RECORD_HEAD;

  private final EventSegments segments;
  private final long end;
  private final long bytesMax;
  private final EventRecord record = new EventRecord();
  private @Nullable EventSegment segment;
  private long next;

  /** Some bytes of the segment. */
  private byte[] buffer = new byte[READ_MIN];

  private int readSize = READ_MIN;
  private long bufferAt;
  private int limit;
  private int at;

  /**
   * @param end the position to stop at; everything before it has been written
   */
  public RecordCursor(EventSegments segments, long end) {
    this(segments, end, Long.MAX_VALUE);
  }

  /** As above; a record of more than {@code bytesMax} causes a {@link ReadLimitException}. */
  public RecordCursor(EventSegments segments, long end, long bytesMax) {
    this.bytesMax = bytesMax;
    this.segments = segments;
    this.end = end;
  }

  /** The record that {@link #next} has found, until it is called again. */
  public EventRecord record() {
    return record;
  }

  /** Moves to just before the first record at or after a position. */
  public void seek(long position) {
    EventSegment wanted = segments.of(position);
    int offset = wanted.offsets().before(position - wanted.first());
    boolean isSame = wanted.isSame(segment);
    boolean isAhead = isSame && next <= position && offset <= bufferAt + at;
    if (!isAhead) {
      if (!isSame || offset < bufferAt || offset > bufferAt + limit) {
        bufferAt = offset;
        limit = 0;
        readSize = READ_MIN;
      }
      at = (int) (offset - bufferAt);
      segment = wanted;
    }
    next = position;
  }

  /**
   * Goes to the next record; false at the end.
   *
   * @throws java.nio.file.NoSuchFileException when the segment was scavenged meanwhile: {@link
   *     #seek} finds the new one
   * @throws LogDamageException where it is damaged
   */
  public boolean next() throws IOException {
    while (next < end) {
      int length = length();
      if (length == 0) {
        EventSegment following = segment == null ? null : segments.after(segment);
        if (following == null) {
          return false;
        }
        segment = following;
        bufferAt = WalDirectory.SEGMENT_HEAD;
        limit = 0;
        at = 0;
        continue;
      }
      int payload = at + HEAD;
      if (EventRecord.isEvent(buffer, payload, length)) {
        long position = EventRecord.position(buffer, payload);
        if (position >= end) {
          return false;
        }
        if (position >= next) {
          if (Bytes.getInt(buffer, at + 4) != WalDirectory.sum(buffer, payload, length)) {
            throw damage();
          }
          record.wrap(buffer, payload, length);
          next = position + 1;
          at = payload + length;
          return true;
        }
      }
      at = payload + length;
    }
    return false;
  }

  /** Buffers the next payload and returns its length; 0 at the end of the segment. */
  private int length() throws IOException {
    if (!has(HEAD)) {
      return 0;
    }
    int length = Bytes.getInt(buffer, at);
    if (length < 0 || length > EventRecord.PAYLOAD_MAX) {
      throw damage();
    }
    if (HEAD + length > bytesMax) {
      throw new ReadLimitException(HEAD + length);
    }
    if (!has(HEAD + length)) {
      throw damage();
    }
    return length;
  }

  private boolean has(int n) throws IOException {
    if (limit - at >= n) {
      return true;
    }
    EventSegment from = segment;
    assert from != null;
    System.arraycopy(buffer, at, buffer, 0, limit - at);
    bufferAt += at;
    limit -= at;
    at = 0;
    int wanted = Math.max(n, readSize);
    readSize = Math.min(READ_MAX, 2 * readSize);
    if (wanted > buffer.length) {
      buffer = Arrays.copyOf(buffer, wanted);
    }
    limit += segments.read(from, bufferAt + limit, buffer, limit, wanted - limit);
    return limit >= n;
  }

  private LogDamageException damage() {
    EventSegment in = segment;
    assert in != null;
    return damage(in, bufferAt + at);
  }

  static LogDamageException damage(EventSegment in, long offset) {
    return new LogDamageException(
        String.valueOf(in.file().getFileName()),
        offset,
        "The events in " + in.file() + " are damaged at offset " + offset);
  }
}
