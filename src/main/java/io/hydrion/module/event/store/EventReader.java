package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventSegment;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Reads events that have been acknowledged, a page at a time. Thread-safe. */
final class EventReader {
  /** The target size of a page of events, in bytes. The page's last event may exceed it. */
  private static final int PAGE_BYTES = 1 << 20;

  /** The maximum number of bytes scanned for one page of a filtered read. */
  private static final int SCAN_BYTES = 16 << 20;

  /** The scan cost added to each record's size, which limits a page to scanning 16,384 records. */
  private static final int SCAN_OVERHEAD = 1024;

  /** The maximum number of event streams whose first unexpired version an {@link Expiry} caches. */
  private static final int REMEMBERED_MAX = 4096;

  /** How many positions of an event stream are looked up at once. */
  private static final int POSITIONS_MAX = 1024;

  final Retentions retentions;

  /** See {@link StoreReplication#confirmReads}. */
  volatile Runnable confirmation = () -> {};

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
  EventReader(EventIndex index, EventSegments segments, Retentions retentions, LongSupplier end) {
    this.retentions = retentions;
    this.index = index;
    this.segments = segments;
    this.end = end;
  }

  Digest digest(byte[] stream) {
    return Digest.of(stream, 0, stream.length, index.seed());
  }

  /** The digest under which an event stream is indexed now. */
  Digest key(String stream) throws IOException {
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
        bytesMax,
        cursor ->
            stream == null
                ? pageOfAll(cursor, which, most, bytesMax, filter, which.includesDeleted())
                : pageOfStream(cursor, which, stream, most, bytesMax));
  }

  /** Reads a {@link #page} across all event streams, including deletion notices. */
  Page pageWithDeletions(Selection which, int most, long bytesMax, Predicate<EventRecord> filter)
      throws IOException {
    return reporting(bytesMax, cursor -> pageOfAll(cursor, which, most, bytesMax, filter, true));
  }

  /**
   * Reads a {@link #page} with one entry, which has only a name, for each existing event stream
   * that begins in it.
   */
  Page pageOfNames(Selection which, int most, long bytesMax, Predicate<EventRecord> filter)
      throws IOException {
    return reporting(
        bytesMax,
        cursor -> {
          List<Event> names = new ArrayList<>();
          long next = which.from();
          int bytes = 0;
          for (long scanLeft = SCAN_BYTES;
              names.size() < most && bytes < PAGE_BYTES && scanLeft > 0; ) {
            cursor.seek(Math.min(index.nextCreation(next), cursor.end()));
            if (!cursor.next()) {
              return new Page(names, cursor.end(), true);
            }
            EventRecord record = cursor.record();
            if (record.version() == 0
                && hasPrefix(record, which)
                && filter.test(record)
                && isOfExistingStream(record)) {
              bytes = add(bytes, record, bytesMax);
              names.add(
                  new Event(
                      record.position(),
                      record.streamName(),
                      0,
                      "",
                      "",
                      0,
                      Bytes.EMPTY,
                      "",
                      false));
            }
            scanLeft -= SCAN_OVERHEAD + record.size();
            next = record.position() + 1;
          }
          return new Page(names, next, false);
        });
  }

  /** Whether a record is an event, possibly a removed one, of an event stream that exists now. */
  private boolean isOfExistingStream(EventRecord record) throws IOException {
    if ((record.kind() != EventRecord.Kind.EVENT && record.kind() != EventRecord.Kind.ERASED)
        || isReset(record)) {
      return false;
    }
    Digest stream = index.current(record.stream(index.seed()));
    long deleted = index.deletedBefore(stream);
    return deleted == 0 || nextVersion(stream) > deleted;
  }

  /** One of the methods that read a page across all event streams. */
  interface Pages {
    Page read(Selection which, int most, long bytesMax, Predicate<EventRecord> filter)
        throws IOException;
  }

  private interface PageRead {
    Page with(RecordCursor cursor) throws IOException;
  }

  /** Runs a read, and reports damage that it meets, also in the index. */
  private Page reporting(long bytesMax, PageRead read) throws IOException {
    try {
      return confirmed(
          OpenFiles.read(
              () -> {
                try (RecordCursor cursor = new RecordCursor(segments, end(), bytesMax)) {
                  return read.with(cursor);
                }
              }));
    } catch (IOException e) {
      segments.health().readFailed(e);
      throw e;
    }
  }

  private <T> T confirmed(T result) {
    confirmation.run();
    return result;
  }

  /** Adds a record's size to a page's size, and throws if that exceeds the read's memory limit. */
  private static int add(int bytes, EventRecord record, long bytesMax) {
    if (bytes + record.size() > bytesMax) {
      throw new ReadLimitException(PAGE_BYTES + Math.max(record.size(), ReadMemory.SMALL_BYTES));
    }
    return bytes + record.size();
  }

  private Page pageOfAll(
      RecordCursor cursor,
      Selection which,
      int most,
      long bytesMax,
      Predicate<EventRecord> filter,
      boolean hasDeletions)
      throws IOException {
    long to = cursor.end();
    boolean isBackward = which.isBackward();
    List<Event> events = new ArrayList<>();
    long next = isBackward ? Math.min(which.from(), to - 1) : which.from();
    cursor.seek(Math.max(0, next));
    Expiry expiry = expiry();
    long scanLeft = scanMax(which);
    int bytes = 0;
    while (events.size() < most && bytes < PAGE_BYTES && scanLeft > 0) {
      try {
        if (isBackward ? !cursor.previous(next) : !cursor.next()) {
          return new Page(events, isBackward ? -1 : Math.max(next, to), true);
        }
      } catch (LogDamageException e) {
        if (events.isEmpty()) {
          throw e;
        }
        break; // return what we have; the next page reports the error
      }
      EventRecord record = cursor.record();
      Event event =
          hasPrefix(record, which) && filter.test(record)
              ? seen(record, which, hasDeletions, expiry)
              : null;
      if (event != null) {
        bytes = add(bytes, record, bytesMax);
        events.add(event);
      }
      scanLeft -= SCAN_OVERHEAD + record.size();
      next = record.position() + (isBackward ? -1 : 1);
    }
    return new Page(events, next, false);
  }

  /**
   * Returns the scan limit per page. It applies only to readers that get checkpoints, since others
   * cannot resume after an empty page.
   */
  private static long scanMax(Selection which) {
    return which.isFiltered() || which.clusterFrom() != null ? SCAN_BYTES : Long.MAX_VALUE;
  }

  private static boolean hasPrefix(EventRecord record, Selection which) {
    return which.prefix().isEmpty() || record.streamName().startsWith(which.prefix());
  }

  private static boolean isWantedEvent(EventRecord record, Selection which) {
    return record.kind() == EventRecord.Kind.EVENT
        && (which.types().isEmpty() || which.types().contains(record.type()));
  }

  /**
   * Converts a record to what a reader of all events sees, or null if it is hidden. An event
   * stream's last expired event becomes one truncation notice for all its expired events.
   */
  private @Nullable Event seen(
      EventRecord record, Selection which, boolean hasDeletions, Expiry expiry) throws IOException {
    return switch (record.kind()) {
      case EVENT, ERASED -> {
        long first = expiry.first(record);
        boolean isNotice = record.version() == first - 1;
        boolean isDue = isNotice || (record.version() >= first && isWantedEvent(record, which));
        if (!isDue || (which.includesDeleted() ? isReset(record) : isDeleted(record))) {
          yield null;
        }
        yield isNotice
            ? Event.truncation(record.position(), record.streamName(), first)
            : record.event();
      }
      case DELETION -> hasDeletions && !isReset(record) ? record.event() : null;
      case SNAPSHOT, NO_SNAPSHOT, RESET, RETENTION, GROUP -> null;
    };
  }

  Expiry expiry() throws IOException {
    return new Expiry(retentions.isUsed());
  }

  /**
   * Determines and caches which events have expired, during one scan of the event log. Not
   * thread-safe.
   */
  final class Expiry {
    boolean isUsed;
    private final Map<Digest, Long> firsts = new HashMap<>();

    private Expiry(boolean isUsed) {
      this.isUsed = isUsed;
    }

    /** The first version of a record's stream that has not expired. */
    long first(EventRecord record) throws IOException {
      // For an erased event, the cached expiry state may be stale, because the event may have been
      // erased after this scan began.
      boolean isErased = record.kind() == EventRecord.Kind.ERASED;
      if (!isUsed && !isErased) {
        return 0;
      }
      Digest name = record.stream(index.seed());
      Long first = firsts.get(name);
      if (first == null || (isErased && record.version() >= first && isBelowFloor(record))) {
        if (firsts.size() == REMEMBERED_MAX) {
          firsts.clear();
        }
        first = firstRetained(index.current(name));
        firsts.put(name, first);
        isUsed |= first > 0;
      }
      return first;
    }
  }

  long firstRetained(Digest stream) throws IOException {
    return retentions.position(stream) < 0
        ? 0
        : retentions.first(stream, nextVersion(stream), end.getAsLong());
  }

  private long nextVersion(Digest stream) throws IOException {
    return OpenFiles.read(() -> last(stream, end())).version() + 1;
  }

  /**
   * Whether an event has expired permanently, so that extending the retention cannot restore it.
   */
  boolean isBelowFloor(EventRecord record) throws IOException {
    return index.hasDeletions()
        && record.version() < retentions.floor(index.current(record.stream(index.seed())));
  }

  /** Whether a record is the newest about the retention of its stream. */
  boolean isLastRetention(EventRecord record) throws IOException {
    return retentions.position(index.current(record.stream(index.seed()))) == record.position();
  }

  /** The position after the last record that may be seen. */
  long end() {
    return end.getAsLong();
  }

  /** Reads a numeric field of a visible record, or returns 0; see {@link EventSegments#peek}. */
  long peek(long position, ToLongFunction<EventRecord> number) throws IOException {
    return position < 0 || position >= end() ? 0 : segments.peek(position, number);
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

  /** Whether a record is a reset of its event stream, or precedes one. */
  boolean isReset(EventRecord record) throws IOException {
    return index.hasDeletions()
        && record.position() < index.generation(record.stream(index.seed()));
  }

  /** Whether a record is the newest snapshot or snapshot tombstone of its stream. */
  boolean isLastSnapshot(EventRecord record) throws IOException {
    Digest stream = index.current(record.stream(index.seed()));
    return OpenFiles.read(() -> lastSnapshot(stream)) == record.position();
  }

  private Page pageOfStream(
      RecordCursor cursor, Selection which, String stream, int most, long bytesMax)
      throws IOException {
    long to = cursor.end();
    Digest digest = key(stream);
    boolean isBackward = which.isBackward();
    long undeleted = which.includesDeleted() ? 0 : index.deletedBefore(digest);
    long first = Math.max(undeleted, firstRetained(digest));
    long next =
        isBackward
            ? Math.min(which.from(), last(digest, to).version())
            : Math.max(which.from(), first);
    List<Event> events = new ArrayList<>();
    if (!isBackward && first > Math.max(which.from(), undeleted)) {
      events.add(Event.truncation(-1, stream, first));
    }
    long scanLeft = scanMax(which);
    int bytes = 0;
    while (events.size() < most && bytes < PAGE_BYTES && scanLeft > 0) {
      int count =
          which.isFiltered() ? POSITIONS_MAX : Math.min(most - events.size(), POSITIONS_MAX);
      if (isBackward) {
        count = Math.clamp(next + 1 - first, 0, count);
      }
      long[] positions = index.positions(digest, isBackward ? next + 1 - count : next, count, to);
      if (positions.length == 0) {
        return new Page(events, isBackward ? -1 : next, true);
      }
      for (int i = 0;
          i < positions.length && events.size() < most && bytes < PAGE_BYTES && scanLeft > 0;
          i++) {
        EventRecord record = read(cursor, positions[isBackward ? positions.length - 1 - i : i]);
        if (record.version() != next) {
          throw new LogDamageException(
              "", -1, "Damage has taken version " + next + " of the stream");
        }
        if (isWantedEvent(record, which)) {
          bytes = add(bytes, record, bytesMax);
          events.add(record.event(stream));
        } else if (record.kind() == EventRecord.Kind.ERASED
            && !isBackward
            && next < retentions.floor(digest)) {
          // The event was erased during this read. Start a new page here, which will begin with a
          // truncation notice.
          return events.isEmpty()
              ? page(which.from(next), most, bytesMax, any -> true)
              : new Page(events, next, false);
        }
        scanLeft -= SCAN_OVERHEAD + record.size();
        next += isBackward ? -1 : 1;
      }
    }
    return new Page(events, next, false);
  }

  private EventRecord read(RecordCursor cursor, long position) throws IOException {
    if (!cursor.moveToRecord(position)) {
      EventSegment segment = segments.of(position);
      throw new LogDamageException(
          segment.file().toString(), -1, segment.file() + " lacks the event " + position);
    }
    return cursor.record();
  }

  StreamVersions versions(String name) throws IOException {
    Digest stream = key(name);
    return confirmed(
        OpenFiles.read(
            () -> {
              long deleted = index.deletedBefore(stream);
              long first = Math.max(deleted, firstRetained(stream));
              return new StreamVersions(
                  first, Math.max(first, nextVersion(stream)), deleted, retentions.of(stream));
            }));
  }

  /** The position and version of a stream's last visible event; both are -1 if there is none. */
  AppendResult last(Digest stream, long to) throws IOException {
    for (long i = index.nextVersion(stream) - 1; i >= 0; i--) {
      long[] position = index.positions(stream, i, 1, to);
      if (position.length > 0) {
        return new AppendResult(position[0], i, false);
      }
    }
    return new AppendResult(-1, -1, false);
  }

  /** Reads about 1 MiB of raw records, up to the end of an append; returns none at the end. */
  StoreReplication.Records records(long from, long bytesMax) throws IOException {
    return OpenFiles.read(
        () -> {
          RecordCursor cursor = new RecordCursor(segments, end.getAsLong(), bytesMax);
          cursor.seek(from);
          byte[] bytes = new byte[PAGE_BYTES];
          int to = 0;
          long next = from;
          while ((to < PAGE_BYTES || cursor.record().isContinued()) && cursor.next()) {
            EventRecord record = cursor.record();
            byte[] whole = to == 0 && !record.isContinued() ? cursor.wholeBuffer() : null;
            // Return the cursor's own buffer, since a full server may have no memory to copy a
            // large record.
            if (whole != null) {
              return new StoreReplication.Records(whole, record.position() + 1);
            } else if (record.size() > bytes.length - to) {
              int length = to + record.size() + (record.isContinued() ? to : 0);
              if (length - 2 * PAGE_BYTES > bytesMax) {
                throw new ReadLimitException(length);
              }
              bytes = EventCopies.resized(bytes, length);
            }
            to = record.put(bytes, to);
            next = record.position() + 1;
          }
          return new StoreReplication.Records(
              to == bytes.length ? bytes : EventCopies.resized(bytes, to), next);
        });
  }

  // ---- snapshots

  /**
   * The position of an event stream's newest snapshot or snapshot tombstone; -1 if there is
   * neither.
   */
  private long lastSnapshot(Digest stream) throws IOException {
    return last(stream.ofSnapshots(), end()).position();
  }

  @Nullable StoredSnapshot snapshot(String name, long bytesMax) throws IOException {
    Digest stream = key(name);
    return confirmed(OpenFiles.read(() -> Optional.ofNullable(snapshot(name, stream, bytesMax))))
        .orElse(null);
  }

  private @Nullable StoredSnapshot snapshot(String name, Digest stream, long bytesMax)
      throws IOException {
    long position = lastSnapshot(stream);
    if (position < 0) {
      return null;
    }
    try (RecordCursor cursor = new RecordCursor(segments, position + 1, bytesMax)) {
      EventRecord record = read(cursor, position);
      boolean isThere =
          record.kind() == EventRecord.Kind.SNAPSHOT
              && record.version() >= index.deletedBefore(stream);
      return isThere
          ? new StoredSnapshot(name, record.version(), record.timeMillis(), record.data())
          : null;
    }
  }
}
