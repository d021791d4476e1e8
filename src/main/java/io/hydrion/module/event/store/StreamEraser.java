package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.DiskReserve;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.EventSegment;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.module.event.segment.SegmentRewrite.Verdict;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Erases what scavenging keeps: the names of deleted event streams, and the IDs of deleted events.
 * Used by one thread at a time, while others read and append.
 */
final class StreamEraser {
  /*
   * A deleted stream first gets a reset record, which replicas receive too. All of its records up to
   * that one then have no effect, and are dropped. The segments are rewritten from the oldest to the
   * newest, and a failure ends the work, so a reset never goes before the records that it cancels.
   * It also goes only once the index files have it, since they still have the old events.
   */

  /** The maximum number of event streams that are reset in one write. */
  private static final int RESETS_MAX = 256;

  private final EventSegments segments;
  private final EventIndex index;
  private final EventReader reader;
  private final GroupIndex groups;
  private final Appender appender;
  private final DiskReserve reserve;
  private final Scavenger scavenger;

  /** Incremented before and after each reset and rewrite, so it is odd during one. */
  private final AtomicLong rewrites = new AtomicLong();

  StreamEraser(
      EventSegments segments,
      EventIndex index,
      EventReader reader,
      GroupIndex groups,
      Appender appender,
      DiskReserve reserve,
      Scavenger scavenger) {
    this.segments = segments;
    this.index = index;
    this.reader = reader;
    this.groups = groups;
    this.appender = appender;
    this.reserve = reserve;
    this.scavenger = scavenger;
  }

  /** Returns a test of whether nothing has been reset or rewritten since this call. */
  BooleanSupplier watch() {
    long before = rewrites.get();
    return () -> before % 2 == 0 && rewrites.get() == before;
  }

  void erase(Predicate<EventRecord> mayForget) throws IOException {
    scavenger.purge(); // first, because it also works on a full or damaged disk
    if (!index.hasDeletions()) {
      return;
    }
    try {
      resetDeleted(mayForget);
    } catch (AppendException e) {
      throw new IOException("The names of deleted streams stay: " + Scavenger.advice(e), e);
    }
    long end = appender.end();
    if (!hasWork(0, end, end)) {
      return;
    }
    appender.closeSegment();
    reserve.lendTo(
        () -> {
          appender.saveIndex();
          index.mergeAll();
          return true;
        });
    List<EventSegment> all = segments.list();
    for (int i = 0; i < all.size() - 1; i++) {
      long next = all.get(i + 1).first();
      if (hasWork(all.get(i).first(), next, end)) {
        rewrites.incrementAndGet();
        try {
          scavenger.rewrite(all.get(i), next, record -> verdict(record, next, end));
        } finally {
          rewrites.incrementAndGet();
        }
      }
    }
    segments.deleteReplaced();
  }

  private void resetDeleted(Predicate<EventRecord> mayForget) throws IOException {
    List<AppendRequest> resets = new ArrayList<>();
    RecordCursor cursor = new RecordCursor(segments, appender.end());
    cursor.seek(0);
    while (cursor.next()) {
      EventRecord record = cursor.record();
      if (record.kind() == Kind.DELETION && mayForget.test(record) && isLastOfStream(record)) {
        Digest name = record.stream(index.seed());
        resets.add(
            new AppendRequest(
                Kind.RESET, name, record.streamBytes(), Bytes.EMPTY, record.version()));
      }
      if (resets.size() == RESETS_MAX) {
        reset(List.copyOf(resets));
        resets.clear();
      }
    }
    reset(resets);
  }

  private void reset(List<AppendRequest> resets) throws IOException {
    int step = resets.isEmpty() ? 0 : 1;
    rewrites.addAndGet(step);
    try {
      appender.applyRecords(resets);
    } finally {
      rewrites.addAndGet(step);
    }
  }

  /** Whether a stream has got neither events nor a retention since this deletion. */
  private boolean isLastOfStream(EventRecord deletion) throws IOException {
    Digest key = index.current(deletion.stream(index.seed()));
    return !reader.isReset(deletion)
        && OpenFiles.read(() -> index.nextVersion(key)) == deletion.version()
        && reader.retentions.position(key) < deletion.position();
  }

  private boolean hasWork(long from, long to, long end) throws IOException {
    RecordCursor cursor = new RecordCursor(segments, to);
    cursor.seek(from);
    while (cursor.next()) {
      if (verdict(cursor.record(), to, end) != Verdict.KEPT) {
        return true;
      }
    }
    return false;
  }

  /**
   * @param next the position after the record's segment, whose last record must keep its position
   * @param end the position before which the index files have all records
   */
  private Verdict verdict(EventRecord record, long next, long end) throws IOException {
    if (record.isBlank() || record.position() >= end) {
      return Verdict.KEPT;
    } else if (record.kind() == Kind.GROUP ? groups.isObsolete(record) : reader.isReset(record)) {
      return record.position() < next - 1 ? Verdict.DROPPED : Verdict.BLANKED;
    }
    return record.hasId() && reader.isDeleted(record) ? Verdict.ERASED_WITH_ID : Verdict.KEPT;
  }
}
