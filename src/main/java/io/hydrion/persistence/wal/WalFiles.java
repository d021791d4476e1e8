package io.hydrion.persistence.wal;

import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Manages the names and the list of WAL files. Not thread-safe, except for the methods that only
 * compute paths.
 */
final class WalFiles {
  private static final int DIGITS = 20;
  private static final String SUFFIX = ".wal";
  private static final String APART_PREFIX = "temp-";
  private static final String CHECKPOINT_PREFIX = "checkpoint-";
  private static final String SNAPSHOT_PREFIX = "snapshot-";
  private static final String SNAPSHOT_SUFFIX = ".rdb";
  private static final String DISCARDED_SUFFIX = ".discarded";

  private final Disk disk;
  private final Path directory;

  private List<Long> segments = new ArrayList<>();
  private List<Long> checkpoints = new ArrayList<>();

  WalFiles(Disk disk, Path directory) {
    this.disk = disk;
    this.directory = directory;
  }

  /** Returns whether the directory has any WAL segment or checkpoint. */
  boolean exist() throws IOException {
    return disk.list(directory).stream()
        .anyMatch(
            file ->
                positionOf(file, "", SUFFIX) >= 0 || positionOf(file, CHECKPOINT_PREFIX, "") >= 0);
  }

  /** Returns the start positions of the WAL segments, in ascending order. */
  List<Long> segments() {
    return segments;
  }

  /** Returns the log positions of the checkpoints, in ascending order. */
  List<Long> checkpoints() {
    return checkpoints;
  }

  // ---- file names

  Path segment(long first) {
    return directory.resolve(segmentName(first));
  }

  static String segmentName(long first) {
    return digits(first) + SUFFIX;
  }

  /**
   * Returns the temporary path of a segment that becomes part of the WAL only when its snapshot is
   * installed.
   */
  Path apart(long first) {
    return directory.resolve(APART_PREFIX + digits(first) + SUFFIX);
  }

  Path checkpoint(long at) {
    return directory.resolve(checkpointName(at));
  }

  static String checkpointName(long at) {
    return CHECKPOINT_PREFIX + digits(at);
  }

  Path snapshot(WalCheckpoint checkpoint) {
    return directory.resolve(checkpoint.snapshot());
  }

  static String snapshotName(long at) {
    return SNAPSHOT_PREFIX + digits(at) + SNAPSHOT_SUFFIX;
  }

  Path temporarySnapshot() {
    return directory.resolve(APART_PREFIX + "snapshot.rdb");
  }

  private static String digits(long number) {
    String text = Long.toString(number);
    return "0".repeat(DIGITS - text.length()) + text;
  }

  /**
   * Parses the log position from a file name. Returns -1 if the name does not have the expected
   * form.
   */
  private static long positionOf(String file, String prefix, String suffix) {
    if (file.length() != prefix.length() + DIGITS + suffix.length()
        || !file.startsWith(prefix)
        || !file.endsWith(suffix)) {
      return -1;
    }
    long number = 0;
    for (int i = prefix.length(); i < prefix.length() + DIGITS; i++) {
      int digit = file.charAt(i) - '0';
      if (digit < 0 || digit > 9 || number > (Long.MAX_VALUE - digit) / 10) {
        return -1;
      }
      number = number * 10 + digit;
    }
    return number;
  }

  // ---- file operations

  /** Finds the existing files. */
  void find() throws IOException {
    segments = new ArrayList<>();
    checkpoints = new ArrayList<>();
    for (String file : disk.list(directory)) {
      long first = positionOf(file, "", SUFFIX);
      long at = positionOf(file, CHECKPOINT_PREFIX, "");
      if (first >= 0) {
        segments.add(first);
      } else if (at >= 0) {
        checkpoints.add(at);
      }
    }
    segments.sort(Comparator.naturalOrder());
    checkpoints.sort(Comparator.naturalOrder());
  }

  /** Records that a segment has been created, replacing any that started there. */
  void begun(long first) {
    segments.remove(first);
    segments.add(first);
  }

  /** Gives a segment with a temporary name its final one, so that the log continues with it. */
  void adopt(long first) throws IOException {
    disk.rename(apart(first), segment(first));
    syncDirectory();
    segments.removeIf(other -> other >= first);
    segments.add(first);
  }

  /** Renames segments that are no longer part of the log. */
  void discard(List<Long> rest) throws IOException {
    for (long first : rest) {
      disk.rename(segment(first), directory.resolve(segmentName(first) + DISCARDED_SUFFIX));
    }
    segments.removeAll(List.copyOf(rest));
    syncDirectory();
  }

  /** Truncates a segment; without a complete header it is deleted. */
  void cutOff(long first, long valid) throws IOException {
    if (valid >= WalDirectory.SEGMENT_HEAD) {
      disk.truncate(segment(first), valid);
    } else {
      disk.delete(segment(first));
      syncDirectory();
      segments.remove(first);
    }
  }

  /**
   * Adds a checkpoint atomically.
   *
   * @throws LogDirectory.CannotBeginException if this failed without changing anything
   */
  void add(WalCheckpoint made) throws IOException {
    long at = made.position();
    made.write(disk, checkpoint(at), directory.resolve(APART_PREFIX + "checkpoint"));
    checkpoints.remove(at);
    checkpoints.add(at);
  }

  /**
   * Deletes everything older than a checkpoint, and segments with temporary names.
   *
   * @param current a file to keep
   */
  void deleteBefore(long oldest, Path current) throws IOException {
    // Delete the checkpoints first, so that no checkpoint ever refers to a missing file.
    boolean isAny = false;
    for (long at : checkpoints) {
      if (at < oldest) {
        disk.delete(checkpoint(at));
        isAny = true;
      }
    }
    if (isAny) {
      syncDirectory();
    }
    for (String file : disk.list(directory)) {
      long first = positionOf(file, "", SUFFIX);
      long at = positionOf(file, SNAPSHOT_PREFIX, SNAPSHOT_SUFFIX);
      long apart = positionOf(file, APART_PREFIX, SUFFIX);
      if ((first >= 0 && first < oldest)
          || (at >= 0 && at < oldest)
          || (apart >= 0 && !directory.resolve(file).equals(current))) {
        disk.delete(directory.resolve(file));
      }
    }
    checkpoints.removeIf(at -> at < oldest);
    segments.removeIf(first -> first < oldest);
  }

  /**
   * Deletes all WAL files older than the last checkpoint, and any files left over from failures.
   */
  void deleteUnused(long last, Path current) throws IOException {
    List<String> names = disk.list(directory);
    deleteBefore(last, current);
    for (String file : names) {
      long at = positionOf(file, SNAPSHOT_PREFIX, SNAPSHOT_SUFFIX);
      if ((at >= 0 && !checkpoints.contains(at))
          || directory.resolve(file).equals(temporarySnapshot())
          || file.endsWith(DISCARDED_SUFFIX)
          || file.endsWith(EncryptedDisk.COPY_SUFFIX)) {
        disk.delete(directory.resolve(file));
      }
    }
    if (!names.isEmpty()) {
      syncDirectory();
    }
  }

  void createDirectory() throws IOException {
    disk.createDirectory(directory);
  }

  void syncDirectory() throws IOException {
    disk.syncDirectory(directory);
  }
}
