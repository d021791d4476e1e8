package io.hydrion.replication;

import io.hydrion.util.io.Disk;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the blocks of a {@link Backlog} that do not fit in memory. Each file is unlinked as soon
 * as it is open, so nothing is left behind however the server exits. Confined to one thread.
 */
final class BacklogSpill implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BacklogSpill.class);

  /** The number of blocks per file. Disk space is freed a whole file at a time. */
  static final int FILE_BLOCKS = 1024;

  private final Disk disk;
  private final Supplier<Path> newPath;

  private final Deque<Segment> segments = new ArrayDeque<>();

  /** A file with consecutive blocks. */
  private record Segment(long first, Path path, Disk.Output out, Disk.RandomInput in) {
    /** The number of the block that would come next. */
    long next() {
      return first + out.size() / Backlog.BLOCK;
    }
  }

  /**
   * @param newPath names a file that does not exist
   */
  BacklogSpill(Disk disk, Supplier<Path> newPath) {
    this.disk = disk;
    this.newPath = newPath;
  }

  /** Adds a block; its number is higher than those before. */
  void add(long block, byte[] bytes) throws IOException {
    Segment last = segments.peekLast();
    if (last == null || last.next() != block || block == last.first + FILE_BLOCKS) {
      last = open(block);
      segments.add(last);
    }
    last.out.write(bytes, 0, Backlog.BLOCK);
  }

  private Segment open(long first) throws IOException {
    Path path = newPath.get();
    Disk.Output out = disk.create(path);
    try {
      return new Segment(first, path, out, disk.openRandom(path));
    } catch (IOException e) {
      out.close();
      throw e;
    } finally {
      delete(path);
    }
  }

  private void delete(Path path) {
    try {
      disk.delete(path);
    } catch (IOException e) { // some systems can't unlink open files
      LOG.debug("Cannot delete {} yet: {}", path, e.toString());
    }
  }

  /** Reads a block that has been added, and not dropped. */
  byte[] read(long block) throws IOException {
    for (Segment segment : segments) {
      if (segment.first <= block && block < segment.next()) {
        byte[] bytes = new byte[Backlog.BLOCK];
        fill(bytes, segment.in, (block - segment.first) * Backlog.BLOCK);
        return bytes;
      }
    }
    throw new EOFException("block " + block + " is not here");
  }

  private static void fill(byte[] bytes, Disk.RandomInput in, long from) throws IOException {
    for (int at = 0; at < bytes.length; ) {
      int n = in.read(from + at, bytes, at, bytes.length - at);
      if (n < 0) {
        throw new EOFException("the file is too short");
      }
      at += n;
    }
  }

  /** Frees the files that have only blocks before this one. */
  void dropBefore(long block) {
    for (Segment first; (first = segments.peek()) != null && first.next() <= block; ) {
      segments.remove();
      close(first);
    }
  }

  private void close(Segment segment) {
    try (segment.in;
        segment.out) {
      LOG.debug("A part of the backlog is no longer needed");
    } catch (IOException e) {
      LOG.warn("Cannot close {}: {}", segment.path, e.toString());
    }
    delete(segment.path);
  }

  @Override
  public void close() {
    dropBefore(Long.MAX_VALUE);
  }
}
