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
 * The files of a segmented log: their names, and which of them exist. For one thread at a time,
 * except for the names.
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

  /** Whether there is a log. */
  boolean exist() throws IOException {
    return disk.list(directory).stream()
        .anyMatch(
            file ->
                positionOf(file, "", SUFFIX) >= 0 || positionOf(file, CHECKPOINT_PREFIX, "") >= 0);
  }

  /** The segments by their first positions, in order. */
  List<Long> segments() {
    return segments;
  }

  /** The checkpoints by their positions, in order. */
  List<Long> checkpoints() {
    return checkpoints;
  }

  // ---- names

  Path segment(long first) {
    return directory.resolve(segmentName(first));
  }

  static String segmentName(long first) {
    return digits(first) + SUFFIX;
  }

  /** The name of a segment that joins the log only with its snapshot. */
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

  /** The position in a file's name; -1 if it is named differently. */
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

  // ---- on disk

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
   * @throws LogDirectory.CannotBeginException when nothing has changed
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
    // Checkpoints are deleted first: the files they name may only be missing when they are gone.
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

  /** As {@link #deleteBefore} the last checkpoint, and also what failures have left. */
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
    Path parent = directory.getParent();
    if (parent != null) {
      disk.syncDirectory(parent);
    }
  }

  void syncDirectory() throws IOException {
    disk.syncDirectory(directory);
  }
}
