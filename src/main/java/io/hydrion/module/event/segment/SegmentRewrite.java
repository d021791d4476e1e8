package io.hydrion.module.event.segment;

import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Rewrites a segment as its next generation, via a temporary file. Only one rewrite may run at a
 * time.
 */
public final class SegmentRewrite implements Closeable {
  public static final String TEMPORARY = "events.temp";
  private static final int BUFFER = 1 << 20;

  private final Disk disk;
  private final Path directory;
  private final EventSegment made;
  private final Disk.Output out;
  private byte[] buffer;
  private boolean isFinished;
  private int to = WalDirectory.SEGMENT_HEAD;

  public SegmentRewrite(EventSegments segments, EventSegment old) throws IOException {
    disk = segments.disk();
    directory = segments.directory();
    made = EventSegment.of(directory, old.first(), old.generation() + 1);
    buffer = new byte[Math.clamp(disk.size(old.file()), WalDirectory.SEGMENT_HEAD, BUFFER)];
    WalDirectory.putHead(buffer, old.first(), EventSegments.FORMAT);
    disk.delete(directory.resolve(TEMPORARY));
    out = disk.create(directory.resolve(TEMPORARY));
  }

  /** What a rewrite does with a record. */
  public enum Verdict {
    KEPT,
    /** See {@link EventRecord#putErased}. */
    ERASED,
    ERASED_WITH_ID,
    /** See {@link EventRecord#putBlank}. */
    BLANKED,
    DROPPED
  }

  /** Adds what is left of the next record. */
  public void add(EventRecord record, Verdict verdict) throws IOException {
    if (verdict == Verdict.DROPPED) {
      return;
    }
    if (record.size() > buffer.length - to) {
      out.write(buffer, 0, to);
      to = 0;
      buffer = record.size() > buffer.length ? EventCopies.resized(buffer, record.size()) : buffer;
    }
    made.offsets().add((int) (record.position() - made.first()), (int) out.size() + to);
    to =
        switch (verdict) {
          case KEPT -> record.put(buffer, to);
          case ERASED, ERASED_WITH_ID -> record.putErased(buffer, to, verdict == Verdict.ERASED);
          case BLANKED, DROPPED -> record.putBlank(buffer, to);
        };
  }

  /**
   * Completes and syncs the temporary file.
   *
   * @param end the position after the segment
   */
  public void finish(long end) throws IOException {
    out.write(buffer, 0, to);
    byte[] trailer = EventSegments.trailer(made.offsets(), (int) out.size(), end);
    out.write(trailer, 0, trailer.length);
    out.sync();
    isFinished = true;
  }

  /** Deletes the temporary file, unless it is finished. */
  @Override
  public void close() throws IOException {
    out.close();
    if (!isFinished) {
      disk.delete(directory.resolve(TEMPORARY));
    }
  }

  /** Commits the rewrite by renaming the finished, closed temporary file to its final name. */
  public EventSegment install() throws IOException {
    disk.rename(directory.resolve(TEMPORARY), made.file());
    disk.syncDirectory(directory);
    return made;
  }
}
