package io.hydrion.cluster.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.util.io.AtomicFile;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.UUID;

/**
 * Prevents a Raft voter from forgetting its term, its vote and its log. Ratis syncs no directory
 * and no snapshot that it receives, so this class does. On a full disk, Ratis may replace its term
 * and vote file with an empty one, or continue in a term that it has not saved. So the highest term
 * in which the voter has sent a message or led is also kept in the name of an empty file, such as
 * {@code term-7}, because renaming needs no disk space. Thread-safe.
 */
final class TermGuard {
  /*
   * A copy of the vote could not be written just when it is needed. Rejoining as a new voter needs
   * a majority, and disks of one size fill up together.
   */

  private static final String MARK = "term-";

  private final Disk disk;
  private final Path directory;
  private final Path storage;
  private final Path termFile;
  private volatile long marked;

  /**
   * @param directory the parent of the per-cluster Raft log directories
   */
  TermGuard(Disk disk, Path directory, UUID cluster) {
    this.disk = disk.onFileSystem();
    this.directory = directory.resolve(cluster.toString());
    storage = this.directory.resolve(cluster.toString());
    termFile = storage.resolve("current").resolve("raft-meta");
  }

  /**
   * Durably records a Raft term. This must succeed before the voter sends any message in that term.
   */
  void mark(long term) throws IOException {
    if (term > marked) {
      raise(term);
    }
  }

  private synchronized void raise(long term) throws IOException {
    long old = readMark();
    if (old == 0) {
      new FileDisk().create(directory.resolve(MARK + term)).close(); // empty, also with encryption
    } else if (old < term) {
      disk.rename(directory.resolve(MARK + old), directory.resolve(MARK + term));
    }
    disk.syncDirectory(directory);
    marked = Math.max(old, term);
  }

  /** Makes the directories that Ratis has created at its start durable, with their files. */
  void syncStorage() throws IOException {
    syncLog();
    for (Path each : List.of(storage, directory, directory.resolveSibling("."))) {
      disk.syncDirectory(each);
    }
  }

  /** Makes the names of the vote's file and of the log's segments durable. */
  void syncLog() throws IOException {
    disk.syncDirectory(storage.resolve("current"));
  }

  /** Makes the received snapshots durable, with the directory that Ratis has moved into place. */
  void syncSnapshots() throws IOException {
    Path snapshots = storage.resolve("sm");
    for (String name : disk.list(snapshots)) {
      Path file = snapshots.resolve(name);
      new FileDisk().truncate(file, Files.size(file)); // truncating to the same size syncs it
    }
    disk.syncDirectory(snapshots);
    disk.syncDirectory(storage);
  }

  private long readMark() throws IOException {
    return disk.list(directory).stream()
        .filter(name -> name.matches(MARK + "[0-9]{1,18}"))
        .mapToLong(name -> Long.parseLong(name.substring(MARK.length())))
        .max()
        .orElse(0);
  }

  /**
   * Runs before the voter starts. If Ratis has lost its term, sets the term to one above the
   * highest recorded: the old vote is unknown, but the voter cannot have voted in that new term.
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
