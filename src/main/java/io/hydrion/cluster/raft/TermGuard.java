package io.hydrion.cluster.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.util.io.AtomicFile;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.UUID;

/**
 * Keeps a voter from forgetting a term. On a full disk, Ratis replaces its file with the term and
 * the vote by an empty one, or goes on in a term that it has not saved. So the name of an empty
 * file, such as {@code term-7}, has the highest term in which the voter has spoken or led: renaming
 * needs no space. Thread-safe.
 */
final class TermGuard {
  private static final String MARK = "term-";

  private final Disk disk = new FileDisk();
  private final Path directory;
  private final Path termFile;
  private volatile long marked;

  /**
   * @param directory the parent directory for the logs of all clusters
   */
  TermGuard(Path directory, UUID cluster) {
    this.directory = directory.resolve(cluster.toString());
    termFile = this.directory.resolve(cluster.toString()).resolve("current").resolve("raft-meta");
  }

  /** Must succeed before the voter sends anything in a term. */
  void mark(long term) throws IOException {
    if (term > marked) {
      raise(term);
    }
  }

  private synchronized void raise(long term) throws IOException {
    long old = readMark();
    if (old == 0) {
      disk.create(directory.resolve(MARK + term)).close();
    } else if (old < term) {
      disk.rename(directory.resolve(MARK + old), directory.resolve(MARK + term));
    }
    disk.syncDirectory(directory);
    marked = Math.max(old, term);
  }

  private long readMark() throws IOException {
    return disk.list(directory).stream()
        .filter(name -> name.matches(MARK + "[0-9]{1,18}"))
        .mapToLong(name -> Long.parseLong(name.substring(MARK.length())))
        .max()
        .orElse(0);
  }

  /**
   * Runs before the voter starts. If Ratis has lost its term, it gets the next one: its vote is
   * unknown, but it cannot have voted in that.
   */
  void repair() throws IOException {
    Properties saved = new Properties();
    if (disk.exists(termFile)) {
      try (Reader in = Files.newBufferedReader(termFile)) {
        saved.load(in);
      }
    }
    long term = Long.parseLong(saved.getProperty("term", "0"));
    long highest = readMark();
    if (term < highest) {
      term = highest + 1;
      AtomicFile.write(termFile, ("term=" + term + "\nvotedFor=\n").getBytes(UTF_8));
    }
    mark(term);
  }
}
