package io.hydrion.persistence.wal;

import static io.hydrion.config.Directives.WAL_CHECKPOINTS;

import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogSink;
import io.hydrion.persistence.log.SnapshotWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.NewerFormatException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * A log in segments of some 64 MiB, each named by the position of its first byte, with snapshots
 * and checkpoints beside them.
 *
 * <pre>
 *   POSITION.wal           magic "HYDRIWAL", version u32, 0 u32, first position u64,
 *                          CRC32C of these u32, 0 u32; then records: length u32, CRC32C u32 over
 *                          length and payload, payload
 *   snapshot-POSITION.rdb  the data at that position
 *   checkpoint-POSITION    tells a start to load this snapshot and the segments from there
 * </pre>
 *
 * <p>The last segment may have zeros after its records, as space for more.
 *
 * <p>Numbers are little-endian. A position counts the bytes of all records with their headers,
 * without the headers of segments.
 */
public final class WalDirectory extends LogDirectory {
  public static final FormatVersion FORMAT = new FormatVersion("WAL segment", 1);

  /** The size of a WAL segment's header in bytes. */
  public static final int SEGMENT_HEAD = 32;

  /** Bytes in front of every record's payload: its length and its checksum. */
  public static final int RECORD_HEAD = 8;

  private static final byte[] MAGIC = Bytes.of("HYDRIWAL");
  private static final long SEGMENT_BYTES = 64L << 20;

  private final WalFiles files;
  private final long segmentBytes;
  private volatile int keep;

  private long position;

  /**
   * @param keep how many checkpoints to keep, with all segments since the oldest; at least 1
   */
  public WalDirectory(Disk disk, Path directory, int keep) {
    this(disk, directory, keep, SEGMENT_BYTES);
  }

  public WalDirectory(Disk disk, Path directory, int keep, long segmentBytes) {
    super(disk, directory);
    files = new WalFiles(disk, directory);
    this.keep = Math.max(1, keep);
    this.segmentBytes = segmentBytes;
  }

  /** Changes how many checkpoints are kept, from the next one on. */
  @Override
  public void configure(SettingsView settings) {
    keep = Math.max(1, Integer.parseInt(settings.text(WAL_CHECKPOINTS.name())));
  }

  @Override
  public boolean exists() throws IOException {
    return files.exist();
  }

  @Override
  public Path temporarySnapshot() {
    return files.temporarySnapshot();
  }

  // ---- loading

  @Override
  public LoadSummary load(LogSink sink, LoadOptions options) throws IOException {
    lock.lock();
    try {
      files.find();
      WalLoader loader = new WalLoader(disk, files, sink, options);
      LoadSummary summary = loader.load();
      position = loader.position();
      otherSize = summary.bytes() - summary.cutBytes();
      baseSize = otherSize;
      return summary;
    } finally {
      lock.unlock();
    }
  }

  // ---- the format of records

  @Override
  public int recordHead() {
    return RECORD_HEAD;
  }

  @Override
  public int recordSum(byte[] a, int off, int len) {
    return sum(a, off, len);
  }

  @Override
  public int recordSum(List<ByteBuffer> pieces) {
    CRC32C crc = sumOfLength(pieces.stream().mapToInt(ByteBuffer::remaining).sum());
    pieces.forEach(crc::update);
    return (int) crc.getValue();
  }

  /** Returns the checksum of a WAL record with the given payload. */
  public static int sum(byte[] a, int off, int len) {
    CRC32C crc = sumOfLength(len);
    crc.update(a, off, len);
    return (int) crc.getValue();
  }

  private static CRC32C sumOfLength(int len) {
    CRC32C crc = new CRC32C();
    crc.update(len & 0xff);
    crc.update(len >>> 8 & 0xff);
    crc.update(len >>> 16 & 0xff);
    crc.update(len >>> 24);
    return crc;
  }

  @Override
  public void putRecordHead(byte[] to, int at, int len, int sum) {
    Bytes.putInt(to, at, len);
    Bytes.putInt(to, at + 4, sum);
  }

  @Override
  public byte[] padding(int bytes) {
    return new byte[bytes];
  }

  @Override
  public int putPaddingHead(byte[] a, int at, long bytes) {
    return bytes < 0 ? -1 : 0;
  }

  @Override
  public byte[] syncMark(long synced, long at) {
    return WalReader.mark(synced, at);
  }

  // ---- files

  @Override
  public void open() throws IOException {
    lock.lock();
    try {
      files.createDirectory();
      files.find();
      // Only a log that began without data has a segment at position 0, so only such a log can be
      // loaded without a checkpoint.
      position = Math.max(position, 1);
      for (long first : files.segments()) {
        position = Math.max(position, first + disk.size(files.segment(first)));
      }
      for (long at : files.checkpoints()) {
        position = Math.max(position, at);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public long position() {
    return position;
  }

  @Override
  public boolean isFull(long fileSize) {
    return fileSize >= segmentBytes;
  }

  @Override
  public Disk.Output resume(SnapshotWriter empty) throws IOException {
    lock.lock();
    try {
      files.createDirectory();
      List<Long> segments = files.segments();
      if (segments.isEmpty() || segments.getLast() < lastCheckpoint()) {
        return open(position, files.segment(position));
      }
      // Makes renames by a killed process durable.
      files.syncDirectory();
      current = files.segment(segments.getLast());
      Disk.Output out = disk.append(current);
      otherSize -= out.size();
      return out;
    } finally {
      lock.unlock();
    }
  }

  private long lastCheckpoint() {
    List<Long> checkpoints = files.checkpoints();
    return checkpoints.isEmpty() ? 0 : checkpoints.getLast();
  }

  private Disk.Output open(long first, Path path) throws IOException {
    disk.delete(path);
    Disk.Output out = disk.append(path);
    try {
      byte[] head = new byte[SEGMENT_HEAD];
      putHead(head, first);
      out.write(head, 0, head.length);
      out.sync();
      files.syncDirectory();
    } catch (IOException e) {
      try {
        out.close();
        disk.delete(path);
      } catch (IOException again) {
        e.addSuppressed(again);
      }
      throw e;
    }
    if (path.equals(files.segment(first))) {
      files.begun(first);
    }
    current = path;
    currentSize = out.size();
    return out;
  }

  /** Writes the head of the WAL's segment that begins at a position. */
  public static void putHead(byte[] head, long first) {
    putHead(head, first, FORMAT);
  }

  /** Writes the head of a segment whose records have a format of their own. */
  public static void putHead(byte[] head, long first, FormatVersion format) {
    System.arraycopy(MAGIC, 0, head, 0, MAGIC.length);
    Bytes.putInt(head, 8, format.current());
    Bytes.putLong(head, 16, first);
    Bytes.putInt(head, 24, headSum(head));
  }

  private static int headSum(byte[] head) {
    CRC32C crc = new CRC32C();
    crc.update(head, 0, 24);
    return (int) crc.getValue();
  }

  /** Checks the version in a segment's first bytes, unless their checksum shows damage. */
  public static void checkHead(byte[] head, FormatVersion format) throws NewerFormatException {
    if (head.length >= SEGMENT_HEAD
        && Bytes.equal(head, 0, MAGIC, 0, MAGIC.length)
        && Bytes.getInt(head, 24) == headSum(head)) {
      format.check(Integer.toUnsignedLong(Bytes.getInt(head, 8)));
    }
  }

  @Override
  public Disk.Output begin(long at, boolean isApart) throws IOException {
    lock.lock();
    try {
      if (!isApart && current.equals(files.segment(at)) && disk.exists(current)) {
        // The current segment is still empty, so reuse it.
        return disk.append(current);
      }
      long before = currentSize;
      if (isApart) {
        files.createDirectory();
      }
      Disk.Output out = open(at, isApart ? files.apart(at) : files.segment(at));
      otherSize += before;
      return out;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void install(Path temporary, boolean isRdb, long at, boolean isApart) throws IOException {
    lock.lock();
    try {
      assert isRdb;
      if (files.checkpoints().contains(at)) {
        // Nothing was logged since that checkpoint, so the new snapshot takes the name of its
        // snapshot. The checkpoint must be valid for both, in case the next steps are interrupted.
        files.add(
            new WalCheckpoint(at, WalFiles.snapshotName(at), WalCheckpoint.ANY_SIZE, isApart));
      }
      WalCheckpoint made;
      try {
        made = new WalCheckpoint(at, WalFiles.snapshotName(at), disk.size(temporary), isApart);
        disk.rename(temporary, files.snapshot(made));
        // The files that a checkpoint refers to must be durable before the checkpoint is.
        files.syncDirectory();
      } catch (IOException e) {
        throw new CannotBeginException(e);
      }
      files.add(made);
      if (isApart) {
        files.adopt(at);
        current = files.segment(at);
      }
      otherSize = made.size();
      for (long first : files.segments()) {
        Path path = files.segment(first);
        if (first >= at && !path.equals(current)) {
          otherSize += disk.size(path);
        }
      }
      baseSize = size();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void clean() {
    lock.lock();
    try {
      List<Long> checkpoints = files.checkpoints();
      if (!checkpoints.isEmpty()) {
        files.deleteBefore(checkpoints.get(Math.max(0, checkpoints.size() - keep)), current);
      }
    } catch (IOException e) {
      // The next checkpoint retries; files left over do no harm.
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void purge() throws IOException {
    lock.lock();
    try {
      files.deleteUnused(lastCheckpoint(), current);
    } finally {
      lock.unlock();
    }
  }
}
