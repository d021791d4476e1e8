package io.hydrion.util.io;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The file operations that differ between POSIX systems and Windows. A mode is a number as for
 * chmod(2). Windows has no modes: there, a new file inherits the access rights of its directory.
 */
public final class PortableFiles {
  /*
   * Windows cannot replace an open file, reuse the name of a deleted file that is still open, or
   * move a directory with an open file in it. All code keeps to these rules on every system, and
   * the tests' disks enforce them.
   */

  static final boolean IS_WINDOWS = System.getProperty("os.name").startsWith("Windows");

  /** The pauses between attempts double up to this one, so together they take about a second. */
  private static final long PAUSE_MILLIS_MAX = 512;

  /** An operation on files. */
  interface Operation {
    void run() throws IOException;
  }

  private PortableFiles() {}

  /** Renames a file or directory atomically, replacing any file with the new name. */
  public static void rename(Path from, Path to) throws IOException {
    if (!IS_WINDOWS) {
      Files.move(from, to, ATOMIC_MOVE);
      return;
    }
    retryWhileInUse(() -> Files.move(from, to, ATOMIC_MOVE));
    if (Files.isRegularFile(to)) {
      retryWhileInUse(() -> sync(to, WRITE)); // this takes the place of syncDirectory
    }
  }

  /** On Windows, virus scanners and indexers briefly open new files, and lock others out. */
  static void retryWhileInUse(Operation operation) throws IOException {
    for (long millis = 1; ; millis *= 2) {
      try {
        operation.run();
        return;
      } catch (FileSystemException e) {
        if (e instanceof NoSuchFileException || millis > PAUSE_MILLIS_MAX) {
          throw e;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(millis));
      }
    }
  }

  /** Makes a directory's entries durable, except on Windows, where Java cannot open a directory. */
  static void syncDirectory(Path directory) throws IOException {
    if (!IS_WINDOWS) {
      sync(directory, READ);
    }
  }

  private static void sync(Path path, OpenOption access) throws IOException {
    try (FileChannel channel = FileChannel.open(path, access)) {
      channel.force(true);
    }
  }

  /** Whether files have modes on this system. */
  public static boolean hasModes() {
    return !IS_WINDOWS;
  }

  /** Creates a file, which must not exist, for writing. The umask applies to its mode. */
  public static FileChannel create(Path file, int mode) throws IOException {
    return FileChannel.open(file, Set.of(CREATE_NEW, WRITE), attributes(mode));
  }

  /** Creates a directory, which must not exist. The umask applies to its mode. */
  public static void createDirectory(Path directory, int mode) throws IOException {
    Files.createDirectory(directory, attributes(mode));
  }

  /** Returns a file's mode; 0 on a system without modes. */
  public static int mode(Path file) throws IOException {
    return hasModes()
        ? Files.getPosixFilePermissions(file).stream().mapToInt(PortableFiles::bit).sum()
        : 0;
  }

  /** Sets a file's mode, if the system has modes. */
  public static void setMode(Path file, int mode) throws IOException {
    if (hasModes()) {
      Files.setPosixFilePermissions(file, permissions(mode));
    }
  }

  private static FileAttribute<?>[] attributes(int mode) {
    return hasModes()
        ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(permissions(mode))}
        : new FileAttribute<?>[0];
  }

  private static Set<PosixFilePermission> permissions(int mode) {
    Set<PosixFilePermission> permissions = EnumSet.allOf(PosixFilePermission.class);
    permissions.removeIf(permission -> (mode & bit(permission)) == 0);
    return permissions;
  }

  private static int bit(PosixFilePermission permission) {
    return 0400 >> permission.ordinal();
  }
}
