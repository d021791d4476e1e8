package io.hydrion.persistence.log;

import io.hydrion.util.Bytes;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The files of an append log and the form of the records in them. {@link #load} reads it back; then
 * an {@code AppendLog} continues it. A {@link PersistenceBackend} has a subclass of this.
 *
 * <p>Only the abstract methods are needed. Then each write to a file that {@link #resume} or {@link
 * #begin} has returned consists of whole records, which are commands in RESP. After a crash, the
 * log must load a prefix of these writes that includes all that were synced.
 *
 * <p>Any thread may use the methods for the format of records. Only one thread at a time changes
 * the files, under the directory's own lock.
 */
public abstract class LogDirectory {
  public final Disk disk;
  public final ReentrantLock lock = new ReentrantLock();

  protected Path current;
  protected volatile long currentSize;
  protected volatile long otherSize;
  protected volatile long baseSize;

  public LogDirectory(Disk disk, Path current) {
    this.current = current;
    this.disk = disk;
  }

  /** Applies settings that have changed while the log is open. */
  public void configure(SettingsView settings) {}

  /** Returns whether there is an append log to load, including a legacy single-file AOF. */
  public abstract boolean exists() throws IOException;

  /**
   * Reads the whole log in order and repairs what a crash has left: a torn end is cut off, an
   * unfinished rewrite completed or dropped.
   *
   * @throws LogDamageException for damage that a crash cannot explain; the message is for the
   *     server log
   */
  public abstract LoadSummary load(LogSink sink, LoadOptions options) throws IOException;

  /** The size of all files that would be loaded at a start; cheap, for any thread. */
  public long size() {
    return otherSize + currentSize;
  }

  /** {@link #size} just after the last rewrite, or at startup: the base for measuring growth. */
  public long baseSize() {
    return baseSize;
  }

  /** Where a rewrite writes its snapshot, which joins the log when it is installed. */
  public abstract Path temporarySnapshot();

  /**
   * Options for loading an append log.
   *
   * @param cutTruncated whether a torn end is cut off ({@code aof-load-truncated}) instead of
   *     refused
   * @param force whether to load what precedes damaged records ({@code wal-load-damaged})
   * @param until the latest permitted timestamp, in s since the epoch; a log that continues after
   *     it is refused (AOF only)
   */
  public record LoadOptions(boolean cutTruncated, boolean force, long until) {
    public static final LoadOptions DEFAULT = new LoadOptions(true, false);

    public LoadOptions(boolean cutTruncated, boolean force) {
      this(cutTruncated, force, Long.MAX_VALUE);
    }
  }

  /**
   * The result of loading an append log.
   *
   * @param records the number of records; a MULTI/EXEC block counts as one
   * @param bytes the size of all files, excluding padding
   * @param cutBytes the number of those bytes that were truncated as a torn write
   */
  public record LoadSummary(long records, long bytes, long cutBytes, boolean hadSnapshot) {}

  // ---- the format of records

  /** The length of the header of each record. */
  public int recordHead() {
    return 0;
  }

  /** The checksum of a record for its header; computed before any lock is taken. */
  public int recordSum(byte[] a, int off, int len) {
    return 0;
  }

  /**
   * Returns the checksum of a record that is split across several buffers. Consumes the buffers.
   */
  public int recordSum(List<ByteBuffer> pieces) {
    return 0;
  }

  public void putRecordHead(byte[] to, int at, int len, int sum) {}

  /** The maximum length of a batch's header. */
  public int batchHead() {
    return 0;
  }

  /**
   * Writes the header of a batch before its records.
   *
   * @param records their bytes, in pieces; the first begins at {@code a[from]}
   * @param syncedSize how many bytes of the file are known to be synced
   * @param second the timestamp, in s since the epoch; 0: none
   * @return where the bytes to be written begin
   */
  public int putBatchHead(
      byte[] a, int from, List<ByteBuffer> records, long syncedSize, long second) {
    return from;
  }

  /** Whether a record is atomic without MULTI and EXEC in it. */
  public boolean keepsRecordsWhole() {
    return true;
  }

  /**
   * Padding for the end of the file, so that later writes do not change the file's length. Empty if
   * the format has none.
   */
  public byte[] padding(int bytes) {
    return Bytes.EMPTY;
  }

  /**
   * Returns how many free bytes a write buffer needs after its records, so that {@link
   * #putPaddingHead} can add the header of the file's remaining padding.
   */
  public int paddingHead() {
    return 0;
  }

  /**
   * Writes a new header for the remaining padding after a batch.
   *
   * @param bytes how much padding is left
   * @return the length of the header; -1 when too little padding is left
   */
  public int putPaddingHead(byte[] a, int at, long bytes) {
    return 0;
  }

  /** Whether a batch may start with a timestamp. */
  public boolean hasTimestamps() {
    return false;
  }

  /**
   * Returns a marker to append after an fsync. It tells the next startup that the earlier bytes
   * were synced, so that errors in them are corruption rather than a torn write. Empty if the
   * format stores this in batch headers.
   */
  public byte[] syncMark(long synced, long at) {
    return Bytes.EMPTY;
  }

  /**
   * Records at the end of a file that all of it has been synced, unless {@link #syncMark} has done
   * that. Called when the log is closed, since no later batch can record it.
   */
  public void markSynced(Disk.Output out) throws IOException {}

  // ---- files

  /** Finds the existing files without loading them; creates the directory. */
  public abstract void open() throws IOException;

  /**
   * Returns the log's end position after loading. After {@link #open} without loading, returns a
   * position beyond the end.
   */
  public long position() {
    return 0;
  }

  /** Opens the last file of the log, or creates the first one. */
  public abstract Disk.Output resume(SnapshotWriter empty) throws IOException;

  /** The path of the file opened last. */
  public Path current() {
    return current;
  }

  /** Returns whether a log file is large enough to be rotated. */
  public boolean isFull(long fileSize) {
    return false;
  }

  /**
   * Opens the next log file. The previous one is complete and synced, and the caller closes it.
   *
   * @param isApart whether the file becomes part of the log only when a snapshot is installed,
   *     because earlier records are missing
   * @throws CannotBeginException if this failed without changing anything
   */
  public abstract Disk.Output begin(long position, boolean isApart) throws IOException;

  /**
   * Replaces the log by a snapshot and the files that start at its position or later.
   *
   * @param isRdb whether it is an RDB file, and not a file of commands
   * @throws CannotBeginException if this failed without changing anything
   */
  public abstract void install(Path temporary, boolean isRdb, long position, boolean isApart)
      throws IOException;

  /** Deletes files made obsolete by a rewrite; failures do no harm. */
  public abstract void clean();

  /**
   * Durably deletes all append log files that a startup would not load, even those that the
   * settings retain. Must not be called during a rewrite.
   */
  public abstract void purge() throws IOException;

  /** Updates the size of the current file. */
  public void currentSize(long bytes) {
    currentSize = bytes;
  }

  /**
   * Thrown when an operation on the append log's files fails before changing anything that a later
   * startup would see.
   */
  public static final class CannotBeginException extends IOException {
    private static final long serialVersionUID = 1;

    public CannotBeginException(IOException cause) {
      super(cause.getMessage(), cause);
    }
  }
}
