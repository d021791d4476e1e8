package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.DiskReserve;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventSegment;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.module.event.segment.SegmentRewrite;
import io.hydrion.module.event.segment.SegmentRewrite.Verdict;
import io.hydrion.module.event.segment.SegmentWriter;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Removes records that can no longer be read from segments. Used by one thread at a time, while
 * others read and append.
 *
 * <p>An expired event, or one of a deleted stream, keeps its location and id, so that neither is
 * reused. Deletions and resets are kept too, as is the last record of each segment, from which the
 * end of the store is determined. Only {@link StreamEraser} removes those. A segment is rewritten
 * as a file of the next generation, which atomically replaces the old one.
 */
final class Scavenger {

  /** The shortest pause between two sweeps for expired events. */
  static final long SWEEP_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** The pause between sweeps is at least this multiple of the last sweep's duration. */
  private static final int PAUSE_FACTOR = 50;

  /** Background scavenging rewrites a segment file once 1 / SHARE of it has expired. */
  private static final int SHARE = 8;

  /** The maximum number of event streams whose expiry is made permanent in one write. */
  private static final int FLOORS_MAX = 256;

  private final EventSegments segments;
  private final EventReader reader;
  private final GroupIndex groups;
  private final SegmentWriter writer;
  private final DiskReserve reserve;
  private final Appender appender;
  private final EventStoreThreads threads;
  private final Clock clock;
  private volatile long dueNanos;
  private volatile boolean isSweeping;

  /** Whether sweeps must wait. */
  volatile BooleanSupplier isHeldBack = () -> false;

  Scavenger(
      EventSegments segments,
      EventReader reader,
      GroupIndex groups,
      SegmentWriter writer,
      DiskReserve reserve,
      Appender appender,
      EventStoreThreads threads,
      Clock clock) {
    this.segments = segments;
    this.reader = reader;
    this.groups = groups;
    this.writer = writer;
    this.reserve = reserve;
    this.appender = appender;
    this.threads = threads;
    this.clock = clock;
    dueNanos = clock.nanos() + SWEEP_NANOS;
  }

  /**
   * Decides whether scavenging keeps, erases or drops a record.
   *
   * @param end the position after the record's segment
   */
  private Verdict verdict(EventRecord record, long end) throws IOException {
    return switch (record.kind()) {
      case EVENT ->
          reader.isDeleted(record) || reader.isBelowFloor(record) ? Verdict.ERASED : Verdict.KEPT;
      case SNAPSHOT, NO_SNAPSHOT -> verdictOnSnapshot(record, end);
      case GROUP ->
          record.position() < end - 1 && groups.isObsolete(record) ? Verdict.DROPPED : Verdict.KEPT;
      case ERASED, DELETION, RESET, RETENTION -> Verdict.KEPT;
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
  void purge() throws IOException {
    try {
      scavenge(true);
    } finally {
      segments.disk().delete(segments.directory().resolve(SegmentRewrite.TEMPORARY));
      segments.deleteReplaced();
    }
  }

  /** Scavenges all segments; the active one only if the disk is full. */
  ScavengeReport scavenge() throws IOException {
    return scavenge(!segments.health().isWritable());
  }

  /** Scavenges as many segments as possible, and then throws if any of them failed. */
  private ScavengeReport scavenge(boolean includesActive) throws IOException {
    List<IOException> failures = new ArrayList<>();
    try {
      if (includesActive
          && countObsolete(segments.list().getLast(), appender.end(), failures::add) > 0) {
        appender.closeSegment();
      }
    } catch (IOException e) {
      failures.add(e);
    }
    long events = 0;
    long bytes = 0;
    int count = 0;
    List<EventSegment> all = segments.list();
    for (int i = 0; i < all.size() - 1; i++) {
      EventSegment old = all.get(i);
      long end = all.get(i + 1).first();
      try {
        int superfluous = countObsolete(old, end, failures::add);
        if (superfluous > 0) {
          long before = segments.disk().size(old.file());
          EventSegment made = rewrite(old, end, record -> verdict(record, end));
          bytes += before - segments.disk().size(made.file());
          events += superfluous;
          count++;
        }
      } catch (IOException e) {
        failures.add(e);
      }
    }
    if (!failures.isEmpty()) {
      IOException first = failures.getFirst();
      throw new IOException(
          "%s. Not all could be removed; %s files were rewritten.%s"
              .formatted(
                  Printable.withoutDirectories(String.valueOf(first.getMessage())),
                  count,
                  DiskHealth.isDamage(first) ? " " + DiskHealth.REMEDY : ""),
          first);
    }
    return new ScavengeReport(events, bytes, count);
  }

  /** Starts a sweep in the background if one is due. For the appending thread. */
  void sweepIfDue() {
    if (isSweeping || clock.nanos() - dueNanos < 0 || isHeldBack.getAsBoolean()) {
      return;
    }
    isSweeping = true;
    threads.maintain(
        () -> {
          long start = clock.nanos();
          try {
            sweep();
          } finally {
            dueNanos =
                clock.nanos() + Math.max(SWEEP_NANOS, PAUSE_FACTOR * (clock.nanos() - start));
            isSweeping = false;
          }
        });
  }

  /**
   * Removes only expired events and obsolete records of consumer groups, from segments that have
   * enough of them to justify a rewrite.
   */
  private void sweep() throws IOException {
    if (!reader.retentions.isUsed() && !groups.isUsed()) {
      return;
    }
    List<EventSegment> all = segments.list();
    for (int i = 0; i < all.size() && !appender.isClosing(); i++) {
      try {
        sweep(all.get(i));
      } catch (LogDamageException e) {
        segments.health().readFailed(e); // the other segments can still be swept
      }
    }
  }

  private void sweep(EventSegment old) throws IOException {
    boolean isActive = segments.after(old) == null;
    if (isActive && segments.health().isWritable()) {
      return;
    }
    long least = segments.disk().size(old.file()) / SHARE;
    EventReader.Expiry expiry = reader.expiry();
    if (sweptBytes(old, record -> record.version() < expiry.first(record)) >= least) {
      raiseFloors(old, end(old), failure -> {}); // the next sweep tries again
      if (sweptBytes(old, reader::isBelowFloor) >= least) {
        if (isActive) {
          appender.closeSegment();
        }
        long end = end(old);
        rewrite(old, end, record -> sweepVerdict(record, end, reader::isBelowFloor));
      }
    }
  }

  /** The position after a segment. */
  private long end(EventSegment segment) {
    // Read the event log's end before looking for a next segment, because one may be started
    // concurrently.
    long end = appender.end();
    EventSegment following = segments.after(segment);
    return following != null ? following.first() : end;
  }

  /** A function of a record that may do I/O. */
  interface Judge<T> {
    T of(EventRecord record) throws IOException;
  }

  private Verdict sweepVerdict(EventRecord record, long end, Judge<Boolean> hasExpired)
      throws IOException {
    if (record.kind() == EventRecord.Kind.EVENT) {
      return hasExpired.of(record) ? Verdict.ERASED : Verdict.KEPT;
    }
    return record.kind() == EventRecord.Kind.GROUP ? verdict(record, end) : Verdict.KEPT;
  }

  private long sweptBytes(EventSegment segment, Judge<Boolean> hasExpired) throws IOException {
    long bytes = 0;
    RecordCursor cursor = new RecordCursor(segments, end(segment));
    cursor.seek(segment.first());
    while (cursor.next()) {
      EventRecord record = cursor.record();
      bytes += sweepVerdict(record, cursor.end(), hasExpired) == Verdict.KEPT ? 0 : record.size();
    }
    return bytes;
  }

  /**
   * Appends retention records that make the expiry of a segment's events permanent, for the event
   * streams that this store serves.
   *
   * @param onFailure receives the reason if some events have to be kept
   */
  private void raiseFloors(EventSegment segment, long end, Consumer<IOException> onFailure)
      throws IOException {
    EventReader.Expiry expiry = reader.expiry();
    Map<Digest, AppendRequest> requests = new LinkedHashMap<>();
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(segment.first());
    try {
      while (expiry.isUsed && cursor.next()) {
        EventRecord record = cursor.record();
        byte[] name = record.streamBytes();
        if (record.kind() == EventRecord.Kind.EVENT
            && record.version() < expiry.first(record)
            && !reader.isBelowFloor(record)
            && !reader.isDeleted(record)) {
          AppendException refusal = appender.currentRefusal();
          if (refusal != null) {
            // Fail if appends are refused. This precedes the ownership check, so that a cluster
            // replica, which serves no event streams, fails too.
            throw refusal;
          } else if (!appender.serves(name)) {
            continue; // skip local copies of event streams that this node does not serve
          }
          requests.computeIfAbsent(
              reader.digest(name),
              stream ->
                  new AppendRequest(
                      EventRecord.Kind.RETENTION,
                      stream,
                      name,
                      new byte[Retentions.BYTES],
                      AppendRequest.KEEP_RETENTION));
        }
        if (requests.size() == FLOORS_MAX) {
          appender.applyRecords(List.copyOf(requests.values()));
          requests.clear();
        }
      }
      if (!requests.isEmpty()) {
        appender.applyRecords(List.copyOf(requests.values()));
      }
    } catch (AppendException e) {
      onFailure.accept(new IOException("Expired events stay: " + advice(e), e));
    }
  }

  /** What to tell an operator whose purge could not append its records. */
  static String advice(AppendException refusal) {
    return refusal.reason() == AppendException.Reason.READ_ONLY
        ? "run this on the primary first"
        : String.valueOf(refusal.getMessage());
  }

  private int countObsolete(EventSegment segment, long end, Consumer<IOException> onFailure)
      throws IOException {
    raiseFloors(segment, end, onFailure);
    int count = 0;
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(segment.first());
    while (cursor.next()) {
      count += verdict(cursor.record(), end) == Verdict.KEPT ? 0 : 1;
    }
    return count;
  }

  /** Replaces a sealed segment by its next generation. */
  EventSegment rewrite(EventSegment old, long end, Judge<Verdict> judge) throws IOException {
    EventSegment made = reserve.lendTo(() -> writeNext(old, end, judge));
    segments.replace(old, made);
    return made;
  }

  private EventSegment writeNext(EventSegment old, long end, Judge<Verdict> judge)
      throws IOException {
    SegmentRewrite rewrite = new SegmentRewrite(segments, old);
    try (rewrite) {
      RecordCursor cursor = new RecordCursor(segments, end);
      cursor.seek(old.first());
      while (cursor.next()) {
        rewrite.add(cursor.record(), judge.of(cursor.record()));
      }
      // The deletions must be durable before the events they made obsolete are removed.
      writer.sync();
      rewrite.finish(end);
    }
    return rewrite.install();
  }
}
