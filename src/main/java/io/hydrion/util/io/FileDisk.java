package io.hydrion.util.io;

import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The real file system. */
public class FileDisk implements Disk {
  /** The size of a thread's off-heap buffer, through which writes pass. */
  static final int PIECE = 256 * 1024;

  /**
   * The prefix of the system properties that mark the lock files of this process, by inode. Such a
   * file must not be opened again: on POSIX, closing any descriptor of a file releases the
   * process's lock on it. Unlike static fields, system properties and string literals are shared
   * with servers in other class loaders, so this string is also the monitor.
   */
  private static final String LOCKED = "hydrion.locked.";

  /** The locks of this class loader by their marks, in case the system properties are replaced. */
  private static final Map<String, FileChannel> LOCKS = new HashMap<>();

  /** Deletes a directory with all that is in it, if it exists. */
  public static void deleteTree(Path root) throws IOException {
    if (Files.exists(root)) {
      try (Stream<Path> files = Files.walk(root)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.deleteIfExists(file);
        }
      }
    }
  }

  /** A best-effort {@link #deleteTree} that does not throw. */
  public static void deleteTemporary(Path directory) {
    try {
      deleteTree(directory);
    } catch (IOException e) {
      // removes the directory at exit, if it is empty by then
      directory.toFile().deleteOnExit();
    }
  }

  @Override
  public Output create(Path file) throws IOException {
    Files.createFile(file);
    return output(file);
  }

  @Override
  public Output append(Path file) throws IOException {
    return output(file);
  }

  private static Output output(Path file) throws IOException {
    return PortableFiles.IS_WINDOWS ? new WindowsOutput(file) : new FileOutput(file);
  }

  @Override
  public Input open(Path file) throws IOException {
    return new FileInput(file);
  }

  @Override
  public RandomInput openRandom(Path file) throws IOException {
    return new FileInput(file);
  }

  @Override
  public boolean exists(Path file) throws IOException {
    try {
      file.getFileSystem().provider().checkAccess(file);
      return true;
    } catch (AccessDeniedException e) {
      throw e;
    } catch (FileSystemException e) {
      return false;
    }
  }

  @Override
  public List<String> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).toList();
    } catch (NoSuchFileException e) {
      return List.of();
    }
  }

  @Override
  public void createDirectory(Path directory) throws IOException {
    try {
      Files.createDirectory(directory);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw new NotDirectoryException(directory.toString());
      }
    }
    // Sync even if it exists: its creator may have been killed before it could.
    Path parent = directory.toAbsolutePath().resolveSibling(".");
    if (Files.isReadable(parent)) {
      syncDirectory(parent);
    }
  }

  @Override
  public void rename(Path from, Path to) throws IOException {
    PortableFiles.rename(from, to);
  }

  @Override
  public void delete(Path file) throws IOException {
    Files.deleteIfExists(file);
  }

  @Override
  public void truncate(Path file, long size) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate(size);
      channel.force(true);
    }
  }

  @Override
  public Disk onFileSystem() {
    return this;
  }

  @Override
  public void syncDirectory(Path directory) throws IOException {
    PortableFiles.syncDirectory(directory);
  }

  @Override
  public Closeable lock(Path file) throws IOException {
    synchronized (LOCKED) {
      if (Files.exists(file) && isHeld(LOCKED + identity(file))) {
        throw inUse(file);
      }
      FileChannel channel = openLocked(file);
      String mark = LOCKED + identity(file);
      System.setProperty(mark, "true");
      LOCKS.put(mark, channel);
      return () -> {
        synchronized (LOCKED) {
          if (LOCKS.remove(mark, channel)) {
            System.clearProperty(mark);
            channel.close();
          }
        }
      };
    }
  }

  private static boolean isHeld(String mark) {
    return LOCKS.containsKey(mark) || Boolean.getBoolean(mark);
  }

  private static Object identity(Path file) throws IOException {
    Object inode = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    return inode != null ? inode : file.toRealPath();
  }

  private static FileSystemException inUse(Path file) {
    return new FileSystemException(file.toString(), null, "another server uses this directory");
  }

  private static FileChannel openLocked(Path file) throws IOException {
    FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    FileLock lock = null;
    try {
      lock = channel.tryLock();
    } catch (OverlappingFileLockException e) {
      // Another class loader holds the lock, and the system properties have been replaced.
    } finally {
      if (lock == null) {
        channel.close();
      }
    }
    if (lock == null) {
      throw inUse(file);
    }
    return channel;
  }

  /** Writes a file without a FileChannel, because a thread interrupt would close the channel. */
  private static final class FileOutput implements Output {
    private final RandomAccessFile file;
    private long size;

    FileOutput(Path path) throws IOException {
      file = new RandomAccessFile(path.toFile(), "rw");
      size = file.length();
      file.seek(size);
    }

    @Override
    public void write(byte[] a, int off, int len, int kept) throws IOException {
      for (int done = 0; done < len; ) {
        int n = Math.min(len - done, PIECE);
        file.write(a, off + done, n);
        done += n;
      }
      size += kept;
      if (kept < len) {
        file.seek(size);
      }
    }

    @Override
    public void sync() throws IOException {
      file.getChannel().force(false);
    }

    @Override
    public void truncate(long newSize) throws IOException {
      file.setLength(newSize);
      file.seek(newSize);
      size = newSize;
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  private static final class FileInput implements Input, RandomInput {
    private final FileChannel channel;
    private final long size;

    FileInput(Path file) throws IOException {
      channel = FileChannel.open(file, StandardOpenOption.READ);
      size = channel.size();
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      return channel.read(ByteBuffer.wrap(into, off, Math.min(len, PIECE)));
    }

    @Override
    public int read(long at, byte[] into, int off, int len) throws IOException {
      return channel.read(ByteBuffer.wrap(into, off, Math.min(len, PIECE)), at);
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() {
      try {
        channel.close();
      } catch (IOException e) {
        // The file was only read, so a failure to close it loses nothing.
      }
    }
  }
}
