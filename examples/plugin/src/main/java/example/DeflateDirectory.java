package example;

import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogSink;
import io.hydrion.persistence.log.SnapshotWriter;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/**
 * The numbered files of the append log. At startup, the server loads the last snapshot and the files after it.
 * 
 * <pre>
 *   N.rdb    a snapshot of the moment when file N began
 *   N.log    changes, in {@link Frames}
 *   N.apart  changes after a gap in logging; valid only together with N.rdb
 * </pre>
 */
final class DeflateDirectory extends LogDirectory {
  private record Part(long number, String kind, Path path) {
    boolean isSnapshot() {
      return kind.equals("rdb");
    }
  }

  private final Path folder;

  DeflateDirectory(Disk disk, Path folder) {
    super(disk, folder);
    this.folder = folder;
  }

  private Part part(long number, String kind) {
    return new Part(number, kind, folder.resolve(number + "." + kind));
  }

  /**
   * Returns all files in numerical order. A snapshot comes before the change log that has the same
   * number.
   */
  private List<Part> parts() throws IOException {
    return disk.list(folder).stream()
        .filter(name -> name.matches("[1-9]\\d{0,17}\\.(rdb|log|apart)"))
        .map(name -> name.split("\\."))
        .map(words -> part(Long.parseLong(words[0]), words[1]))
        .sorted(Comparator.comparing(Part::number).thenComparing(part -> !part.isSnapshot()))
        .toList();
  }

  /** Returns the files that the server loads at startup. */
  private List<Part> live() throws IOException {
    List<Part> all = parts();
    long base = all.stream().filter(Part::isSnapshot).mapToLong(Part::number).max().orElse(0);
    return all.stream()
        .filter(part -> part.number == base || (part.number > base && part.kind.equals("log")))
        .toList();
  }

  @Override
  public boolean exists() throws IOException {
    return !live().isEmpty();
  }

  @Override
  public synchronized LoadSummary load(LogSink sink, LoadOptions options) throws IOException {
    List<Part> live = live();
    long records = 0;
    long bytes = 0;
    long cut = 0;
    for (Part part : live) {
      String name = part.path.getFileName().toString();
      boolean isLast = part.equals(live.getLast());
      Frames.Summary read;
      try (Disk.Input in = disk.open(part.path)) {
        bytes += in.size();
        if (part.isSnapshot()) {
          if (isLast) {
            throw new LogDamageException(name, -1, "The changes after " + name + " are missing");
          }
          sink.snapshot(in, name);
          continue;
        }
        sink.file(name);
        read = Frames.read(in, sink);
      }
      records += read.frames();
      if (read.end() != Frames.End.CLEAN) {
        String text = "The log " + name + " is " + read.end() + " at offset " + read.valid();
        if (!isLast
            || !(read.end() == Frames.End.TORN ? options.cutTruncated() : options.force())) {
          throw new LogDamageException(name, read.valid(), text);
        }
        sink.logMessage(text + ", and ends there");
        cut = disk.size(part.path) - read.valid();
        disk.truncate(part.path, read.valid());
      }
    }
    otherSize = bytes - cut;
    baseSize = otherSize;
    return new LoadSummary(records, bytes, cut, live.stream().anyMatch(Part::isSnapshot));
  }

  @Override
  public void open() throws IOException {
    disk.createDirectory(folder);
  }

  @Override
  public synchronized Disk.Output resume(SnapshotWriter empty) throws IOException {
    List<Part> live = live();
    if (live.isEmpty()) {
      return begin(0, false);
    }
    disk.syncDirectory(folder); // a killed process may not have synced the directory
    current = live.getLast().path;
    otherSize -= disk.size(current);
    return new Frames(disk.append(current));
  }

  @Override
  public synchronized Disk.Output begin(long position, boolean isApart) throws IOException {
    open();
    List<Part> all = parts();
    Path next = part(all.isEmpty() ? 1 : all.getLast().number + 1, isApart ? "apart" : "log").path;
    Disk.Output file = disk.append(next);
    try {
      file.sync();
      disk.syncDirectory(folder);
    } catch (IOException e) {
      file.close();
      throw e;
    }
    current = next;
    otherSize += currentSize;
    currentSize = 0;
    return new Frames(file);
  }

  @Override
  public Path temporarySnapshot() {
    return folder.resolve("temp.rdb");
  }

  /** The rename is the moment at which the new log replaces the old one. */
  @Override
  public synchronized void install(Path temporary, boolean isRdb, long position, boolean isApart)
      throws IOException {
    long size = disk.size(temporary);
    disk.rename(temporary, part(parts().getLast().number, "rdb").path);
    disk.syncDirectory(folder);
    otherSize = size;
    baseSize = size();
  }

  @Override
  public void clean() {
    try {
      purge();
    } catch (IOException e) {
      // The next log rewrite retries deleting the obsolete files.
    }
  }

  @Override
  public synchronized void purge() throws IOException {
    if (disk.exists(folder)) {
      List<Part> live = live();
      for (Part part : parts()) {
        if (!live.contains(part) && !part.path.equals(current)) {
          disk.delete(part.path);
        }
      }
      disk.delete(temporarySnapshot());
      disk.syncDirectory(folder);
    }
  }
}
