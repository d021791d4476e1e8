package io.hydrion.event.store;

import io.hydrion.event.ScavengeReport;
import io.hydrion.event.segment.EventRecord;
import io.hydrion.event.segment.EventSegment;
import io.hydrion.event.segment.EventSegments;
import io.hydrion.event.segment.RecordCursor;
import io.hydrion.event.segment.SegmentRewrite;
import io.hydrion.event.segment.SegmentWriter;
import java.io.IOException;
import java.util.List;

/**
 * Removes records that can no longer be read from segments. Used by one thread at a time, while
 * others read and append.
 *
 * <p>An event of a deleted stream keeps its location and id, so that neither is reused. Deletions
 * and resets are kept too, as is the last record of each segment, from which the end of the store
 * is determined. A segment is rewritten as a file of the next generation, which atomically replaces
 * the old one.
 */
final class Scavenger {

  private final EventSegments segments;
  private final EventReader reader;
  private final SegmentWriter writer;

  Scavenger(EventSegments segments, EventReader reader, SegmentWriter writer) {
    this.segments = segments;
    this.reader = reader;
    this.writer = writer;
  }

  /** What to do with a record. */
  private enum Verdict {
    KEPT,
    ERASED,
    DROPPED
  }

  /**
   * @param end the position after the segment
   */
  private Verdict verdict(EventRecord record, long end) throws IOException {
    return switch (record.kind()) {
      case EVENT -> reader.isDeleted(record) ? Verdict.ERASED : Verdict.KEPT;
      case SNAPSHOT, NO_SNAPSHOT -> verdictOnSnapshot(record, end);
      case ERASED, DELETION, RESET -> Verdict.KEPT;
    };
  }

  private Verdict verdictOnSnapshot(EventRecord record, long end) throws IOException {
    boolean isLast = reader.isLastSnapshot(record);
    if (!isLast && record.position() < end - 1) {
      return Verdict.DROPPED;
    }
    return record.kind() == EventRecord.Kind.SNAPSHOT && (!isLast || reader.isDeleted(record))
        ? Verdict.ERASED
        : Verdict.KEPT;
  }

  /** Scavenges all segments, and deletes the files that failures have left. */
  void purge(Appender appender) throws IOException {
    long end = appender.end();
    if (countObsolete(segments.list().getLast(), end) > 0) {
      appender.closeSegment();
    }
    try {
      ScavengeReport unused = scavenge();
    } finally {
      segments.disk().delete(segments.directory().resolve(SegmentRewrite.TEMPORARY));
    }
    segments.deleteReplaced();
  }

  /** Scavenges all segments except the active one. */
  ScavengeReport scavenge() throws IOException {
    long events = 0;
    long bytes = 0;
    int count = 0;
    List<EventSegment> all = segments.list();
    for (int i = 0; i < all.size() - 1; i++) {
      EventSegment old = all.get(i);
      long end = all.get(i + 1).first();
      int superfluous = countObsolete(old, end);
      if (superfluous > 0) {
        long before = segments.disk().size(old.file());
        EventSegment made = rewrite(old, end);
        bytes += before - segments.disk().size(made.file());
        events += superfluous;
        count++;
        segments.replace(old, made);
      }
    }
    return new ScavengeReport(events, bytes, count);
  }

  private int countObsolete(EventSegment segment, long end) throws IOException {
    int count = 0;
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(segment.first());
    while (cursor.next()) {
      count += verdict(cursor.record(), end) == Verdict.KEPT ? 0 : 1;
    }
    return count;
  }

  private EventSegment rewrite(EventSegment old, long end) throws IOException {
    SegmentRewrite rewrite = new SegmentRewrite(segments, old);
    try (rewrite) {
      RecordCursor cursor = new RecordCursor(segments, end);
      cursor.seek(old.first());
      while (cursor.next()) {
        Verdict fate = verdict(cursor.record(), end);
        if (fate != Verdict.DROPPED) {
          rewrite.add(cursor.record(), fate == Verdict.ERASED);
        }
      }
      rewrite.finish(end);
    }
    // The deletions must be durable before the events they made obsolete are removed.
    writer.sync();
    return rewrite.install();
  }
}
