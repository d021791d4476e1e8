package io.hydrion.module.event.segment;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.EventRecord.Content;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.Printable;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks the files of a closed event store, and rewrites damaged ones with their intact records. If
 * a later record shows that an event was lost, an erased placeholder is inserted, so that stream
 * versions have no gaps.
 */
public final class EventRepair implements Closeable {
  /*
   * The append log is cut off at its first damage, because later commands depend on earlier ones.
   * Event streams are independent, so one wrong byte should cost only one event.
   */

  /**
   * The event stream name of a filler record, which prevents lost positions at the end of the event
   * log from being reused.
   */
  private static final byte[] FILLER = Bytes.of("$repair");

  /** Matches the name of an index file. Group 1 captures the position at which it ends. */
  private static final Pattern INDEX = Pattern.compile("\\d+-0*(\\d{1,18})\\.index");

  private static final int COPY_BYTES = 64 * 1024;

  /** An event stream's next version and last position, as of the records scanned so far. */
  private record Progress(long nextVersion, long lastPosition) {}

  private static final Progress START = new Progress(0, -1);

  private final Disk disk;
  private final OpenFiles files;
  private final EventSegments segments;
  private final Function<EventRecord, Map<String, Long>> passedVersions;
  private final Consumer<String> report;
  private final List<EventSegment> damaged = new ArrayList<>();

  /**
   * The ranges of lost positions that have no replacement records, as a map from exclusive end to
   * start.
   */
  private final NavigableMap<Long, Long> lost = new TreeMap<>();

  private final NavigableMap<Long, EventRecord> replacements = new TreeMap<>();
  private long end;

  /**
   * @param disk the disk to use; a torn final write is truncated, as when the store is opened
   * @param passedVersions takes the records of consumer groups in order, and returns for each event
   *     stream the version before which the group has passed its events
   * @param report receives messages for the administrator
   */
  public EventRepair(
      Disk disk,
      Path directory,
      Function<EventRecord, Map<String, Long>> passedVersions,
      Consumer<String> report) {
    this.passedVersions = passedVersions;
    this.disk = disk;
    this.report = report;
    files = new OpenFiles(disk);
    segments = new EventSegments(disk, directory, files);
    segments.health().expectDamage();
  }

  /**
   * Reads all segments; returns whether they are valid.
   *
   * @throws LogDamageException for damage that can't be repaired
   */
  public boolean check() throws IOException {
    // List the index first, because a running server may add to it.
    List<Matcher> indexes =
        disk.list(segments.directory()).stream()
            .map(INDEX::matcher)
            .filter(Matcher::matches)
            .toList();
    end = segments.open();
    for (EventSegment segment : segments.list()) {
      long offset = segments.findDamage(segment);
      if (offset >= 0) {
        damaged.add(segment);
        report.accept("File " + segment.file().getFileName() + ", offset " + offset);
      }
    }
    if (damaged.isEmpty()) {
      for (Matcher index : indexes) {
        EventSegments.requireIndexed(
            segments.directory().resolve(index.group()), Long.parseLong(index.group(1)), end);
      }
      report.accept("All " + segments.list().size() + " files are valid, up to position " + end);
    } else {
      findLosses();
    }
    return damaged.isEmpty();
  }

  private void findLosses() throws IOException {
    Map<String, Progress> streams = new HashMap<>();
    Map<String, Long> passed = new TreeMap<>();
    RecordCursor cursor = new RecordCursor(segments, end);
    cursor.seek(0);
    while (true) {
      long from = cursor.position();
      try {
        if (!cursor.next()) {
          break;
        }
      } catch (LogDamageException e) {
        lost.put(cursor.position(), from);
        report.accept(
            "Any records at positions " + from + " to " + (cursor.position() - 1) + " are lost");
        continue;
      }
      follow(cursor.record(), streams);
      if (cursor.record().kind() == Kind.GROUP) {
        passedVersions
            .apply(cursor.record())
            .forEach((stream, version) -> passed.merge(stream, version, Math::max));
      }
    }
    // A group would skip a new event that reused the version of a stream's lost last event.
    for (Map.Entry<String, Long> each : passed.entrySet()) {
      fill(each.getKey(), streams.getOrDefault(each.getKey(), START), each.getValue());
    }
    if (!lost.isEmpty()) {
      report.accept(
          "A lost record may be a deletion or a retention. Then deleted or expired events come"
              + " back: repeat EVENT.DELETE and EVENT.RETAIN after the repair. A consumer group"
              + " that has lost a record returns to an earlier state: check EVENT.GROUP LIST.");
    }
    if (lost.containsKey(end) && !replacements.containsKey(end - 1)) {
      replace(end - 1, Kind.NO_SNAPSHOT, FILLER, 0);
    }
  }

  /**
   * Creates placeholders for events that this record's version shows to be missing from its event
   * stream.
   */
  private void follow(EventRecord record, Map<String, Progress> streams) throws IOException {
    String name = record.streamName();
    Progress known = streams.getOrDefault(name, START);
    long needed =
        switch (record.kind()) {
          case EVENT, ERASED, DELETION -> record.version();
          case SNAPSHOT -> Math.max(known.nextVersion, record.version() + 1);
          case RETENTION -> Math.max(known.nextVersion, record.version());
          case NO_SNAPSHOT, RESET, GROUP -> known.nextVersion;
        };
    Progress filled = fill(name, known, needed);
    if (filled.nextVersion != needed) {
      throw new LogDamageException("", -1, "The versions of " + shown(name) + " do not fit");
    }
    streams.put(
        name,
        switch (record.kind()) {
          case EVENT, ERASED -> new Progress(needed + 1, record.position());
          case DELETION -> new Progress(needed, record.position());
          case RESET -> new Progress(0, record.position());
          // These do not tell the next version, so a lost event may still precede them.
          case SNAPSHOT, NO_SNAPSHOT, RETENTION, GROUP -> filled;
        });
  }

  /** Creates placeholders for the versions before one, as long as there are lost positions. */
  @CanIgnoreReturnValue
  private Progress fill(String stream, Progress known, long needed) throws IOException {
    long position = known.lastPosition;
    long version = known.nextVersion;
    for (Map.Entry<Long, Long> range;
        version < needed && (range = lost.higherEntry(position + 1)) != null;
        version++) {
      position = range.getValue();
      if (position + 1 == range.getKey()) {
        lost.remove(range.getKey());
      } else {
        lost.put(range.getKey(), position + 1);
      }
      replace(position, Kind.ERASED, Bytes.utf8(stream), version);
      report.accept("Version " + version + " of " + shown(stream) + " is lost");
    }
    return new Progress(version, position);
  }

  private static String shown(String stream) {
    return "the stream " + Printable.abbreviate(stream.replaceAll("\\p{Cc}", "?"), 100);
  }

  private void replace(long position, Kind kind, byte[] stream, long version) throws IOException {
    Content content = new Content(stream, Bytes.EMPTY);
    byte[] bytes = new byte[content.size()];
    EventRecord.put(bytes, 0, kind, new AppendResult(position, version, false), 0, content, false);
    EventRecord record = new EventRecord();
    record.read(bytes, 0, bytes.length);
    replacements.put(position, record);
  }

  /** Rewrites the files that {@link #check} has found damaged, and keeps copies of them. */
  public void repair() throws IOException {
    for (String name : disk.list(segments.directory())) {
      if (INDEX
          .matcher(name)
          .matches()) { // delete the index files, which still refer to the lost events
        disk.delete(segments.directory().resolve(name));
      }
    }
    for (EventSegment old : damaged) {
      Path copy = old.file().resolveSibling(old.file().getFileName() + EventSegments.DAMAGED_COPY);
      copy(old.file(), copy);
      segments.replace(old, rewrite(old));
      report.accept("Rewrote " + old.file() + "; the original is " + copy.getFileName());
    }
    disk.syncDirectory(segments.directory());
  }

  private void copy(Path from, Path to) throws IOException {
    disk.delete(to);
    try (Disk.Input in = disk.open(from);
        Disk.Output out = disk.create(to)) {
      byte[] buffer = new byte[COPY_BYTES];
      for (int n; (n = in.read(buffer, 0, buffer.length)) >= 0; ) {
        out.write(buffer, 0, n);
      }
      out.sync();
    }
    disk.syncDirectory(segments.directory());
  }

  private EventSegment rewrite(EventSegment old) throws IOException {
    EventSegment following = segments.after(old);
    long to = following == null ? end : following.first();
    SegmentRewrite rewrite = new SegmentRewrite(segments, old);
    try (rewrite) {
      RecordCursor cursor = new RecordCursor(segments, to);
      cursor.seek(old.first());
      for (long from = old.first(); from < to; from = cursor.position()) {
        boolean hasMore = cursor.nextWhole();
        for (EventRecord each :
            replacements.subMap(from, hasMore ? cursor.position() : to).values()) {
          rewrite.add(each, SegmentRewrite.Verdict.KEPT);
        }
        if (!hasMore) {
          break;
        }
        rewrite.add(cursor.record(), SegmentRewrite.Verdict.KEPT);
      }
      rewrite.finish(to);
    }
    return rewrite.install();
  }

  @Override
  public void close() {
    files.close();
  }
}
