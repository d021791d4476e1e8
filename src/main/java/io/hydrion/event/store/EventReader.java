package io.hydrion.event.store;

import io.hydrion.event.AppendResult;
import io.hydrion.event.Event;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.StreamVersions;
import io.hydrion.event.index.EventIndex;
import io.hydrion.event.segment.Digest;
import io.hydrion.event.segment.EventRecord;
import io.hydrion.event.segment.EventSegment;
import io.hydrion.event.segment.EventSegments;
import io.hydrion.event.segment.OpenFiles;
import io.hydrion.event.segment.ReadLimitException;
import io.hydrion.event.segment.RecordCursor;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads events that have been acknowledged, a page at a time. Thread-safe. */
final class EventReader {
  /** A page ends with the event that brings it to this size. */
  private static final int PAGE_BYTES = 1 << 20;

  private final EventIndex index;
  private final EventSegments segments;
  private final LongSupplier end;

  /**
   * A page of events.
   *
   * @param next the version or position at which to continue reading
   * @param isLast whether there was nothing more
   */
  record Page(List<Event> events, long next, boolean isLast) {}

  /**
   * @param end the position after the last event that may be seen
   */
  EventReader(EventIndex index, EventSegments segments, LongSupplier end) {
    this.index = index;
    this.segments = segments;
    this.end = end;
  }

  Digest digest(byte[] stream) {
    return Digest.of(stream, 0, stream.length, index.seed());
  }

  /** The digest under which a stream is indexed now. */
  private Digest key(String stream) throws IOException {
    return index.current(digest(Bytes.utf8(stream)));
  }

  /**
   * Reads up to {@code most} events; among all events, only those that pass a filter.
   *
   * @throws ReadLimitException when the page has more than {@code bytesMax}
   */
  Page page(Selection which, int most, long bytesMax, Predicate<EventRecord> filter)
      throws IOException {
    String stream = which.stream();
    return reporting(
        () ->
            stream == null
                ? pageOfAll(which, most, bytesMax, filter, which.includesDeleted())
                : pageOfStream(which, stream, most, bytesMax));
  }

  /** As {@link #page} of all events, with the deletions among them. */
  Page pageWithDeletions(Selection which, int most, long bytesMax) throws IOException {
    return reporting(() -> pageOfAll(which, most, bytesMax, record -> true, true));
  }

  /** Runs a read, and reports damage that it meets, also in the index. */
  private Page reporting(OpenFiles.Reading<Page> read) throws IOException {
    try {
      return OpenFiles.read(read);
    } catch (IOException e) {
      segments.health().readFailed(e);
      throw e;
    }
  }

  /** The size of a page with one more record. */
  private static int add(int bytes, EventRecord record, long bytesMax) {
    if (bytes + record.size() > bytesMax) {
      throw new ReadLimitException(PAGE_BYTES + Math.max(record.size(), ReadMemory.SMALL_BYTES));
    }
    return bytes + record.size();
  }

  private Page pageOfAll(
      Selection which, int most, long bytesMax, Predicate<EventRecord> filter, boolean hasDeletions)
      throws IOException {
    long to = end.getAsLong();
    List<Event> events = new ArrayList<>();
    long next = which.from();
    RecordCursor cursor = new RecordCursor(segments, to, bytesMax);
    cursor.seek(next);
    int bytes = 0;
    while (events.size() < most && bytes < PAGE_BYTES) {
      try {
        if (!cursor.next()) {
          return new Page(events, Math.max(next, to), true);
        }
      } catch (LogDamageException e) {
        if (events.isEmpty()) {
          throw e;
        }
        break; // the next page fails
      }
      EventRecord record = cursor.record();
      if (isSeen(record, which.includesDeleted(), hasDeletions) && filter.test(record)) {
        bytes = add(bytes, record, bytesMax);
        events.add(record.event());
      }
      next = record.position() + 1;
    }
    return new Page(events, next, false);
  }

  private boolean isSeen(EventRecord record, boolean includesDeleted, boolean hasDeletions)
      throws IOException {
    return switch (record.kind()) {
      case EVENT -> includesDeleted ? !isReset(record) : !isDeleted(record);
      case DELETION -> hasDeletions && !isReset(record);
      case ERASED, SNAPSHOT, NO_SNAPSHOT, RESET -> false;
    };
  }

  /** Whether the stream of an event or a snapshot has been deleted or reset since. */
  boolean isDeleted(EventRecord record) throws IOException {
    if (!index.hasDeletions()) {
      return false;
    }
    Digest name = record.stream(index.seed());
    long generation = index.generation(name);
    return record.position() < generation
        || record.version() < index.deletedBefore(name.ofGeneration(generation));
  }

  /** Whether a record is a reset, or one has followed it in its stream. */
  boolean isReset(EventRecord record) throws IOException {
    return index.hasDeletions()
        && record.position() < index.generation(record.stream(index.seed()));
  }

  /** Whether a record is the newest snapshot or snapshot tombstone of its stream. */
  boolean isLastSnapshot(EventRecord record) throws IOException {
    Digest stream = index.current(record.stream(index.seed()));
    return OpenFiles.read(() -> lastSnapshot(stream)) == record.position();
  }

  private Page pageOfStream(Selection which, String stream, int most, long bytesMax)
      throws IOException {
    long to = end.getAsLong();
    Digest digest = key(stream);
    long next = which.from();
    if (!which.includesDeleted()) {
      next = Math.max(next, index.deletedBefore(digest));
    }
    List<Event> events = new ArrayList<>();
    RecordCursor cursor = new RecordCursor(segments, to, bytesMax);
    int bytes = 0;
    while (events.size() < most && bytes < PAGE_BYTES) {
      long[] positions = index.positions(digest, next, most - events.size(), to);
      if (positions.length == 0) {
        return new Page(events, next, true);
      }
      for (int i = 0; i < positions.length && bytes < PAGE_BYTES; i++) {
        EventRecord record = read(cursor, positions[i]);
        if (record.version() != next) {
          throw new LogDamageException(
              "", -1, "Damage has taken version " + next + " of the stream");
        }
        if (record.kind() == EventRecord.Kind.EVENT) {
          bytes = add(bytes, record, bytesMax);
          events.add(record.event(stream));
        }
        next = record.version() + 1;
      }
    }
    return new Page(events, next, false);
  }

  private EventRecord read(RecordCursor cursor, long position) throws IOException {
    cursor.seek(position);
    if (!cursor.next() || cursor.record().position() != position) {
      EventSegment segment = segments.of(position);
      throw new LogDamageException(
          segment.file().toString(), -1, segment.file() + " lacks the event " + position);
    }
    return cursor.record();
  }

  StreamVersions versions(String name) throws IOException {
    Digest stream = key(name);
    return OpenFiles.read(
        () -> {
          long first = index.deletedBefore(stream);
          return new StreamVersions(first, Math.max(first, last(stream).version() + 1));
        });
  }

  /** The position and version of a stream's last visible event; both are -1 if there is none. */
  private AppendResult last(Digest stream) throws IOException {
    long to = end.getAsLong();
    for (long i = index.nextVersion(stream) - 1; i >= 0; i--) {
      long[] position = index.positions(stream, i, 1, to);
      if (position.length > 0) {
        return new AppendResult(position[0], i, false);
      }
    }
    return new AppendResult(-1, -1, false);
  }

  /** Reads about 1 MiB of raw records, up to the end of an append; returns none at the end. */
  StoreReplication.Records records(long from) throws IOException {
    return OpenFiles.read(
        () -> {
          RecordCursor cursor = new RecordCursor(segments, end.getAsLong());
          cursor.seek(from);
          byte[] bytes = new byte[PAGE_BYTES];
          int to = 0;
          long next = from;
          while ((to < PAGE_BYTES || cursor.record().isContinued()) && cursor.next()) {
            EventRecord record = cursor.record();
            if (record.size() > bytes.length - to) {
              bytes = Arrays.copyOf(bytes, to + record.size() + (record.isContinued() ? to : 0));
            }
            to = record.put(bytes, to);
            next = record.position() + 1;
          }
          return new StoreReplication.Records(Arrays.copyOf(bytes, to), next);
        });
  }

  // ---- snapshots

  /** The position of a stream's newest snapshot or snapshot tombstone; -1 if there is neither. */
  private long lastSnapshot(Digest stream) throws IOException {
    return last(stream.ofSnapshots()).position();
  }

  @Nullable StoredSnapshot snapshot(String name, long bytesMax) throws IOException {
    Digest stream = key(name);
    return OpenFiles.read(() -> Optional.ofNullable(snapshot(name, stream, bytesMax))).orElse(null);
  }

  private @Nullable StoredSnapshot snapshot(String name, Digest stream, long bytesMax)
      throws IOException {
    long position = lastSnapshot(stream);
    if (position < 0) {
      return null;
    }
    EventRecord record = read(new RecordCursor(segments, position + 1, bytesMax), position);
    boolean isThere =
        record.kind() == EventRecord.Kind.SNAPSHOT
            && record.version() >= index.deletedBefore(stream);
    return isThere
        ? new StoredSnapshot(name, record.version(), record.timeMillis(), record.data())
        : null;
  }
}
