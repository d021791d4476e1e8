package io.hydrion.persistence.aof;

import static io.hydrion.config.Directives.AOF_DISABLE_AUTO_GC;

import io.hydrion.persistence.aof.AofManifest.Part;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogSink;
import io.hydrion.persistence.log.SnapshotWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/**
 * An append log in the format of Redis 7's multi-part AOF: a manifest, a base, increments. Redis
 * can open the directory, and this class can open Redis's.
 */
public final class AofDirectory extends LogDirectory {
  private static final int TIMESTAMP_MAX = 32;

  private final AofFiles files;
  private final boolean hasSums;
  private volatile boolean keepsHistory;

  /**
   * The replication offset at which the last incremental AOF file began or, after an existing AOF
   * is reopened, the offset of its end.
   */
  private volatile long offset;

  /** The length of the last AOF file when it was loaded, excluding trailing padding. */
  private long loadedEnd = Long.MAX_VALUE;

  /**
   * @param dir the data directory, which may hold a legacy single-file AOF
   * @param directoryName {@code appenddirname}
   * @param name {@code appendfilename}
   * @param hasSums whether checksums are written to the AOF, as no-op commands
   */
  public AofDirectory(Disk disk, Path dir, String directoryName, String name, boolean hasSums) {
    super(disk, dir);
    files = new AofFiles(disk, dir, directoryName, name);
    this.hasSums = hasSums;
    current = files.path(files.named());
  }

  @Override
  public void configure(SettingsView settings) {
    keepsHistory = settings.text(AOF_DISABLE_AUTO_GC.name()).equals("yes");
    if (!keepsHistory) {
      clean();
    }
  }

  @Override
  public boolean exists() throws IOException {
    return files.exist();
  }

  @Override
  public Path temporarySnapshot() {
    return files.temporarySnapshot();
  }

  // ---- replication offsets recorded in the manifest

  /**
   * Returns the replication offset at the end of a reopened AOF. This is an overestimate if the
   * manifest does not record it.
   */
  public long offset() {
    return offset;
  }

  /** Sets the replication offset at which the next AOF file begins. */
  public void setOffset(long value) {
    offset = value;
  }

  /**
   * Records the final replication offset of the closed AOF in the manifest. Failures are harmless
   * and ignored.
   */
  public void endAt(long end) {
    lock.lock();
    try {
      AofManifest whole = files.manifest();
      if (!whole.increments().isEmpty()
          && files.path(whole.increments().getLast()).equals(current)) {
        files.replaceManifest(whole.endedAt(end));
      }
    } catch (IOException e) {
      // Ignore the failure: if the manifest lacks the AOF's end offset, the next startup estimates
      // it.
    } finally {
      lock.unlock();
    }
  }

  // ---- loading

  @Override
  public LoadSummary load(LogSink sink, LoadOptions options) throws IOException {
    lock.lock();
    try {
      files.requireNoOrphans();
      files.find(sink::logMessage);
      AofLoader loader = new AofLoader(disk, files, sink, options);
      LoadSummary summary = loader.load(files.manifest().parts());
      otherSize = summary.bytes() - summary.cutBytes();
      baseSize = otherSize;
      loadedEnd = loader.end();
      clean();
      return summary;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Loads only the file named by {@code appendfilename}: a legacy single-file AOF, or one file of a
   * multi-part AOF.
   */
  public LoadSummary loadFile(LogSink sink, LoadOptions options) throws IOException {
    lock.lock();
    try {
      return new AofLoader(disk, files, sink, options).load(List.of(files.named()));
    } finally {
      lock.unlock();
    }
  }

  // ---- the format of records

  @Override
  public int batchHead() {
    return TIMESTAMP_MAX + (hasSums ? AofReader.MARK_LENGTH : 0);
  }

  @Override
  public int putBatchHead(
      byte[] a, int from, List<ByteBuffer> records, long syncedSize, long second) {
    byte[] line = second == 0 ? Bytes.EMPTY : Bytes.of("#TS:" + second + "\r\n");
    long markAt = currentSize + line.length;
    int start = hasSums ? AofReader.putMark(a, from, records, syncedSize, markAt) : from;
    System.arraycopy(line, 0, a, start - line.length, line.length);
    return start - line.length;
  }

  @Override
  public boolean keepsRecordsWhole() {
    return false;
  }

  /**
   * Returns the filler bytes that preallocate space at the end of the AOF. Empty if checksums are
   * off, because the loader could not then distinguish the filler from a torn write.
   */
  @Override
  public byte[] padding(int bytes) {
    return hasSums ? AofReader.padding(bytes) : Bytes.EMPTY;
  }

  @Override
  public int paddingHead() {
    return AofReader.PADDING_HEAD;
  }

  @Override
  public int putPaddingHead(byte[] a, int at, long bytes) {
    return AofReader.putPaddingHead(a, at, bytes);
  }

  @Override
  public boolean hasTimestamps() {
    return true;
  }

  // ---- files

  @Override
  public void open() throws IOException {
    lock.lock();
    try {
      files.createDirectory();
      files.find(text -> {});
    } finally {
      lock.unlock();
    }
  }

  @Override
  public Disk.Output resume(SnapshotWriter empty) throws IOException {
    lock.lock();
    try {
      files.createDirectory();
      AofManifest next = files.manifest();
      if (next.isEmpty()) {
        files.announce();
        next = next.withBase(writeBase(empty));
      }
      Part last = next.increments().isEmpty() ? null : next.increments().getLast();
      boolean isNew = last == null;
      Disk.Output out;
      if (last == null) {
        last = files.nextIncrement(offset);
        disk.delete(files.path(last));
        out = disk.append(files.path(last));
        next = next.withIncrement(last);
      } else {
        out = disk.append(files.path(last));
        if (out.size() > loadedEnd) {
          out.truncate(loadedEnd);
        }
        otherSize -= out.size();
      }
      markSynced(out);
      if (!isNew) {
        offset = last.end() >= 0 ? last.end() : Math.max(0, last.start()) + out.size();
        next = next.endedAt(-1);
      }
      if (next.equals(files.manifest())) {
        // Fsync the directory, in case the previous server process was killed after renaming a file
        // but before making the rename durable.
        files.syncDirectory();
      } else {
        files.replaceManifest(next);
      }
      current = files.path(last);
      return out;
    } finally {
      lock.unlock();
    }
  }

  private Part writeBase(SnapshotWriter empty) throws IOException {
    Part base = files.nextBase(empty.isRdb());
    Path path = files.path(base);
    disk.delete(path);
    try (Disk.Output out = disk.create(path)) {
      empty.write(out);
      out.sync();
      otherSize = out.size();
      baseSize = out.size();
    }
    return base;
  }

  /**
   * Appends an empty checksum marker, if checksums are on, and syncs the file. Before this marker,
   * bytes without a valid checksum count as damage, and after it as a torn write.
   */
  @Override
  public void markSynced(Disk.Output out) throws IOException {
    if (hasSums) {
      byte[] line = new byte[AofReader.MARK_LENGTH];
      int from = AofReader.putMark(line, line.length, List.of(), out.size(), out.size());
      out.write(line, from, line.length - from);
    }
    out.sync();
  }

  @Override
  public Disk.Output begin(long position, boolean isApart) throws IOException {
    lock.lock();
    try {
      Part part = isApart ? null : files.nextIncrement(offset);
      Path path = part == null ? files.temporaryIncrement() : files.path(part);
      Disk.Output out;
      try {
        if (isApart) {
          files.createDirectory();
        }
        disk.delete(path);
        out = disk.append(path);
        try {
          markSynced(out);
        } catch (IOException e) {
          out.close();
          throw e;
        }
      } catch (IOException e) {
        throw new CannotBeginException(e);
      }
      if (part != null) {
        try {
          files.replaceManifest(files.manifest().withIncrement(part));
        } catch (IOException e) {
          closeAfterFailure(out);
          throw e;
        }
      }
      otherSize += currentSize;
      current = path;
      currentSize = out.size();
      return out;
    } finally {
      lock.unlock();
    }
  }

  private static void closeAfterFailure(Disk.Output out) {
    try {
      out.close();
    } catch (IOException e) {
      // The failed close is harmless, because nothing was written to the file.
    }
  }

  @Override
  public void install(Path temporary, boolean isRdb, long position, boolean isApart)
      throws IOException {
    lock.lock();
    try {
      Part base = files.nextBase(isRdb);
      Part increment =
          isApart ? files.nextIncrement(offset) : files.manifest().increments().getLast();
      long size;
      try {
        files.announce();
        size = disk.size(temporary);
        disk.rename(temporary, files.path(base));
        if (isApart) {
          Path listed = files.path(increment);
          disk.rename(current, listed);
          current = listed;
        }
      } catch (IOException e) {
        throw new CannotBeginException(e);
      }
      files.replaceManifest(files.manifest().replacedBy(base, increment));
      otherSize = size;
      baseSize = size + currentSize;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Keeps only the AOF's base file, as Redis does after a rewrite with appendonly off. Failures are
   * harmless and ignored.
   */
  public void endWithBase() {
    lock.lock();
    try {
      if (files.manifest().base() != null) {
        files.replaceManifest(files.manifest().endedByBase());
        clean();
      }
    } catch (IOException e) {
      // Harmless: the AOF keeps an extra incremental file with a few commands.
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void clean() {
    lock.lock();
    try {
      List<Part> history = files.manifest().history();
      if (keepsHistory || history.isEmpty()) {
        return;
      }
      for (Part part : history) {
        disk.delete(files.path(part));
      }
      files.replaceManifest(files.manifest().withoutHistory());
    } catch (IOException e) {
      // The manifest still lists the obsolete files, so the next rewrite or startup retries
      // deleting them.
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void purge() throws IOException {
    lock.lock();
    try {
      files.deleteUnused(current);
      if (!files.manifest().history().isEmpty()) {
        files.replaceManifest(files.manifest().withoutHistory());
      }
    } finally {
      lock.unlock();
    }
  }
}
