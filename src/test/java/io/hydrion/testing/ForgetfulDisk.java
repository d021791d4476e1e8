package io.hydrion.testing;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;

/**
 * The real file system, with a power cut after which each directory has only the entries of its
 * last sync. Unlike {@link SimulatedDisk}, it also covers directories themselves, and files that
 * libraries write. It keeps the contents of files, synced or not.
 */
public final class ForgetfulDisk extends FileDisk {
  private final Path links;
  private int linkCount;

  /**
   * The synced entries of each directory, by its inode. An entry is a hard link to a file, or the
   * inode of a directory.
   */
  private final Map<Object, Map<String, Object>> synced = new HashMap<>();

  /**
   * @param scratch where this disk creates a directory for its hard links
   */
  public ForgetfulDisk(Path scratch) throws IOException {
    links = Files.createTempDirectory(scratch, "links");
  }

  private static Object inode(Path path) throws IOException {
    return requireNonNull(Files.readAttributes(path, BasicFileAttributes.class).fileKey());
  }

  @Override
  public synchronized void createDirectory(Path directory) throws IOException {
    boolean isNew = !Files.exists(directory);
    super.createDirectory(directory);
    if (isNew) {
      synced.remove(inode(directory)); // the number may have been that of a deleted one
    }
  }

  @Override
  public synchronized void syncDirectory(Path directory) throws IOException {
    Map<String, Object> entries = new HashMap<>();
    for (String name : list(directory)) {
      Path entry = directory.resolve(name);
      try {
        entries.put(
            name,
            Files.isDirectory(entry)
                ? inode(entry)
                : Files.createLink(links.resolve("" + linkCount++), entry));
      } catch (NoSuchFileException e) {
        syncDirectory(directory); // another thread has just renamed or deleted the file
        return;
      }
    }
    synced.put(inode(directory), entries);
  }

  /** Creates a directory with what a power cut now would leave of another one, and returns it. */
  public synchronized Path copyAfterPowerCut(Path directory, Path to) throws IOException {
    copy(inode(directory), to);
    return to;
  }

  private void copy(Object entry, Path to) throws IOException {
    if (entry instanceof Path file) {
      Files.copy(file, to);
      return;
    }
    Files.createDirectory(to);
    for (Map.Entry<String, Object> each : synced.getOrDefault(entry, Map.of()).entrySet()) {
      copy(each.getValue(), to.resolve(each.getKey()));
    }
  }
}
