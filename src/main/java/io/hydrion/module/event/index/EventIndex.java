package io.hydrion.module.event.index;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventSegment;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Indexes events by event stream and by ID. One thread adds events; any thread may look up streams.
 */
public final class EventIndex {
  /*
   * A log-structured merge tree (O'Neil et al., 1996). The newest events are indexed in memory and
   * flushed to a file when they reach a limit. Eight adjacent files of similar size are merged into
   * one, so there are at most seven files of each size. Each file has an in-memory filter that
   * rules out most lookups.
   *
   * The tombstone of a deleted stream is an entry without events, whose first version is the
   * stream's next one at that time. So it takes memory only until its part is flushed.
   *
   * A stream that is reset begins a new generation, which has a digest of its own. A tombstone of
   * another kind holds the position at which it begins.
   *
   * The whole index can be rebuilt from the events, which happens when a file is missing or
   * damaged.
   *
   * One tree covers all segments. With an index file per segment, each lookup would ask one filter
   * per segment.
   */

  /** The number of index files of similar size that triggers merging them into one. */
  private static final int MERGED = 8;

  /** How many in-memory index parts may wait to be written to files before appends stall. */
  private static final int WAITING_MAX = 3;

  /** The estimated size of an event stream's entry in the in-memory index, in bytes. */
  static final int STREAM_BYTES = 128;

  private static final String SUFFIX = ".index";
  private static final String TEMPORARY = "index.temp";

  private final Disk disk;
  private final Path directory;
  private final OpenFiles files;
  private final int recentMax;
  private final LongSupplier recentBytesMax;
  private final Digest seed;

  /** Held while an index file is written or merged. */
  private final ReentrantLock fileLock = new ReentrantLock();

  private final ReentrantLock partsLock = new ReentrantLock();

  /**
   * The index parts in position order. The last is the in-memory part that receives new events.
   * Changed under partsLock.
   */
  private volatile List<IndexPart> parts;

  /** The newest, in-memory part of the index. Accessed only by the thread that adds events. */
  private MemoryIndex recent;

  private volatile boolean hasTombstones;

  /**
   * Opens the existing index files.
   *
   * @param logEnd the position after the last event; an index file that extends beyond it is
   *     reported as damage
   * @param recentMax how many events there may be in memory
   * @param recentBytesMax how much memory they may take
   */
  public EventIndex(
      Disk disk,
      Path directory,
      OpenFiles files,
      RandomGenerator random,
      long logEnd,
      int recentMax,
      LongSupplier recentBytesMax)
      throws IOException {
    this.disk = disk;
    this.directory = directory;
    this.files = files;
    this.recentMax = recentMax;
    this.recentBytesMax = recentBytesMax;
    List<IndexPart> found = new ArrayList<>();
    Digest sharedSeed = null;
    long end = 0;
    for (String name : names()) {
      Path path = directory.resolve(name);
      IndexFile file = open(path);
      EventSegments.requireIndexed(path, file == null ? 0 : file.end(), logEnd);
      if (file != null
          && file.first() == end
          && (sharedSeed == null || sharedSeed.equals(file.seed()))) {
        found.add(file);
        hasTombstones = hasTombstones || file.hasTombstones();
        end = file.end();
        sharedSeed = file.seed();
      } else {
        files.forget(path);
        disk.delete(path);
      }
    }
    seed = sharedSeed != null ? sharedSeed : new Digest(random.nextLong(), random.nextLong());
    recent = new MemoryIndex(end);
    found.add(recent);
    parts = List.copyOf(found);
  }

  /** Checks the versions of the index files in a directory. Those of earlier ones are rebuilt. */
  public static void checkFormats(Disk disk, Path directory) throws IOException {
    for (String name : disk.list(directory)) {
      if (name.endsWith(SUFFIX)) {
        IndexFile.checkFormat(disk, directory.resolve(name));
      }
    }
  }

  /**
   * Returns the index file names sorted by first position and, for equal starts, longest range
   * first.
   */
  private List<String> names() throws IOException {
    return disk.list(directory).stream()
        .filter(name -> name.endsWith(SUFFIX))
        .sorted(
            Comparator.comparing((String name) -> name.substring(0, name.indexOf('-') + 1))
                .thenComparing(Comparator.reverseOrder()))
        .toList();
  }

  private @Nullable IndexFile open(Path path) throws IOException {
    try {
      return IndexFile.open(files, path, disk.size(path));
    } catch (LogDamageException e) {
      return null;
    }
  }

  private Path path(long first, long end) {
    return directory.resolve(EventSegment.digits(first) + "-" + EventSegment.digits(end) + SUFFIX);
  }

  public Digest seed() {
    return seed;
  }

  /** The position after the last indexed event. */
  public long end() {
    return recent.end();
  }

  // ---- looking up

  /** A stream's next version, which is the number of events it has had. */
  public long nextVersion(Digest stream) throws IOException {
    List<IndexPart> all = parts;
    for (int i = all.size() - 1; i >= 0; i--) {
      IndexPart.Versions found = all.get(i).find(stream);
      if (found != null) {
        return found.first() + found.count();
      }
    }
    return 0;
  }

  /** The first version of an event stream that is not deleted. */
  public long deletedBefore(Digest stream) throws IOException {
    return hasTombstones ? OpenFiles.read(() -> nextVersion(stream.ofTombstone())) : 0;
  }

  /**
   * Returns the position at which an event stream's current generation begins: just after its last
   * reset, or 0.
   */
  public long generation(Digest name) throws IOException {
    return deletedBefore(name.ofGenerations());
  }

  /** Maps the digest of an event stream's name to the index key of its current generation. */
  public Digest current(Digest name) throws IOException {
    return name.ofGeneration(generation(name));
  }

  public boolean hasDeletions() {
    return hasTombstones;
  }

  /**
   * The positions of a stream's events.
   *
   * @param from the first version
   * @param most the maximum count
   * @param end the position to stop at
   */
  public long[] positions(Digest stream, long from, int most, long end) throws IOException {
    List<IndexPart> all = parts;
    ArrayDeque<IndexPart.Versions> found = new ArrayDeque<>();
    for (int i = all.size() - 1; i >= 0; i--) {
      IndexPart.Versions versions = all.get(i).find(stream);
      if (versions != null) {
        found.push(versions);
        if (versions.first() <= from) {
          break;
        }
      }
    }
    long[] positions = new long[0];
    int n = 0;
    for (IndexPart.Versions versions : found) {
      int index = (int) Math.min(versions.count(), Math.max(0, from - versions.first()));
      int count = Math.min(most - n, versions.count() - index);
      if (count > 0) {
        positions = java.util.Arrays.copyOf(positions, n + count);
        versions.positions(index, positions, n, count);
        n += count;
      }
    }
    while (n > 0 && positions[n - 1] >= end) {
      n--;
    }
    return java.util.Arrays.copyOf(positions, n);
  }

  /** Skips the positions that are known not to hold the first event of an event stream. */
  public long nextCreation(long from) throws IOException {
    long next = from;
    for (IndexPart part : parts) {
      if (part instanceof IndexFile file && next >= file.first() && next < file.end()) {
        next = file.nextCreation(next);
      }
    }
    return next;
  }

  /** Reads the event at a position; returns null if it has a different id. */
  @FunctionalInterface
  public interface IdReader {
    @Nullable AppendResult read(long position) throws IOException;
  }

  /** Finds a stream's event by id; null if there is none. Only for the thread that adds events. */
  public @Nullable AppendResult findId(Digest id, IdReader reader) throws IOException {
    List<IndexPart> all = parts;
    for (int i = all.size() - 1; i >= 0; i--) {
      AppendResult found = null;
      if (all.get(i) instanceof IndexFile file) {
        long at = file.findId(id, -1);
        while (at >= 0 && (found = reader.read(at)) == null) {
          at = file.findId(id, at);
        }
      } else if (all.get(i) instanceof MemoryIndex part) {
        found = part.findId(id);
      }
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  // ---- adding events

  /**
   * Returns the in-memory index part that receives new events. Only the thread that adds events may
   * call this.
   */
  public MemoryIndex recent() {
    return recent;
  }

  /** Records that a stream was deleted. For the thread that adds events. */
  public void delete(Digest stream, long nextVersion) {
    recent.delete(stream, nextVersion);
    hasTombstones = true;
  }

  /**
   * Records that all events before a position have been added and will not be rolled back.
   *
   * @return whether {@link #flush} should be called, by any thread
   */
  public boolean added(long end) {
    recent.end(end);
    boolean isFull =
        end - recent.first() >= recentMax || recent.memory() >= recentBytesMax.getAsLong();
    return isFull && next();
  }

  /**
   * Starts a new in-memory index part for further events. Does nothing and returns false if the
   * current part is empty.
   */
  public boolean next() {
    if (recent.end() == recent.first()) {
      return false;
    }
    recent = recent.following();
    partsLock.lock();
    try {
      List<IndexPart> changed = new ArrayList<>(parts);
      changed.add(recent);
      parts = List.copyOf(changed);
    } finally {
      partsLock.unlock();
    }
    return true;
  }

  /** Whether appends should wait for in-memory index parts to be flushed to files. */
  public boolean isBehind() {
    List<IndexPart> all = parts;
    return all.size() > WAITING_MAX && all.get(all.size() - 1 - WAITING_MAX) instanceof MemoryIndex;
  }

  // ---- files

  /** Flushes the sealed parts, whose events are synced, to files. */
  public void flush() throws IOException {
    fileLock.lock();
    try {
      int i = 0;
      while (i < parts.size() - 1) {
        if (parts.get(i) instanceof MemoryIndex) {
          replace(i, i + 1);
          i = merge(i);
        }
        i++;
      }
    } finally {
      fileLock.unlock();
    }
  }

  /**
   * Merges the index files into one, if it can hold their positions. A rebuild then cannot combine
   * the entries of an earlier file with an event log from which their stream has been erased.
   */
  public void mergeAll() throws IOException {
    fileLock.lock();
    try {
      int count = (int) parts.stream().takeWhile(IndexFile.class::isInstance).count();
      if (count > 1 && parts.get(count - 1).end() <= Integer.MAX_VALUE) {
        replace(0, count);
      }
    } finally {
      fileLock.unlock();
    }
  }

  /**
   * Merges index files while there are enough of similar size. Returns the last file's new position
   * in the list of index parts.
   */
  @GuardedBy("fileLock")
  private int merge(int last) throws IOException {
    int to = last;
    while (true) {
      int from = to;
      while (from > 0 && level(parts.get(from - 1)) <= level(parts.get(to))) {
        from--;
      }
      boolean isLong = parts.get(to).end() - parts.get(from).first() > Integer.MAX_VALUE;
      if (to - from + 1 < MERGED || isLong) {
        return to;
      }
      replace(from, to + 1);
      to = from;
    }
  }

  /**
   * Returns a part's level in the LSM tree. Files on the same level have roughly the same number of
   * events.
   */
  private int level(IndexPart part) {
    int level = 0;
    for (long n = part.end() - part.first(); n > recentMax; n /= MERGED) {
      level++;
    }
    return level;
  }

  /** Merges parts into one file. */
  @GuardedBy("fileLock")
  private void replace(int from, int to) throws IOException {
    List<IndexPart> old = parts.subList(from, to);
    Path temporary = directory.resolve(TEMPORARY);
    IndexWriter.write(old, seed, disk, temporary);
    Path path = path(old.getFirst().first(), old.getLast().end());
    files.forget(path); // an earlier attempt may have opened this file, and then failed to read it
    disk.rename(temporary, path);
    disk.syncDirectory(directory);
    IndexFile made = open(path);
    if (made == null) {
      throw new NoSuchFileException(path.toString(), null, "the index can't be read back");
    }
    partsLock.lock();
    try {
      List<IndexPart> changed = new ArrayList<>(parts);
      changed.subList(from, to).clear();
      changed.add(from, made);
      parts = List.copyOf(changed);
    } finally {
      partsLock.unlock();
    }
    for (IndexPart part : old) {
      if (part instanceof IndexFile file) {
        disk.delete(file.path());
        files.forget(file.path());
      }
    }
  }

  /** The estimated size in memory, in bytes; for any thread. */
  public long memory() {
    return parts.stream().mapToLong(IndexPart::memory).sum();
  }
}
