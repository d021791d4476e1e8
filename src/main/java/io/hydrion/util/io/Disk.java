package io.hydrion.util.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/**
 * File access, behind an interface so that tests can simulate failures and power cuts. Thread-safe;
 * the files it opens are for one thread at a time, unless stated otherwise.
 *
 * <p>Callers must keep to the rules of Windows. An open file may be renamed or deleted, but no
 * other file may take its name until it is closed, even if it has been deleted. A directory may not
 * be renamed or deleted while a file in it is open.
 */
public interface Disk {
  /** Creates a file, which must not exist, for writing. */
  Output create(Path file) throws IOException;

  /** Opens a file for appending, creating it if necessary. */
  Output append(Path file) throws IOException;

  /**
   * Opens a file for reading.
   *
   * @throws java.nio.file.NoSuchFileException when there is none
   */
  Input open(Path file) throws IOException;

  /**
   * Opens a file for random-access reads, which may run while it is being written.
   *
   * @throws java.nio.file.NoSuchFileException when there is none
   */
  RandomInput openRandom(Path file) throws IOException;

  /**
   * Whether a file exists. Throws if access is denied, since hidden data must not pass for no data.
   */
  boolean exists(Path file) throws IOException;

  /**
   * The length of a file in bytes.
   *
   * @throws java.nio.file.NoSuchFileException when there is none
   */
  default long size(Path file) throws IOException {
    try (Input in = open(file)) {
      return in.size();
    }
  }

  /**
   * The names of all entries of a directory, in no particular order; empty when it does not exist.
   */
  List<String> list(Path directory) throws IOException;

  /** Creates a directory unless it exists, and makes that durable. Its parent must exist. */
  void createDirectory(Path directory) throws IOException;

  /** Renames a file atomically, replacing any file with the new name. */
  void rename(Path from, Path to) throws IOException;

  /** Deletes a file if it exists. */
  void delete(Path file) throws IOException;

  /** Truncates a file. */
  void truncate(Path file, long size) throws IOException;

  /** Makes files created, renamed and deleted in a directory durable. */
  void syncDirectory(Path directory) throws IOException;

  /**
   * Locks a directory against other processes until the result is closed; all users of the
   * directory must name the same lock file.
   *
   * @throws java.nio.file.FileSystemException when another process has locked it
   */
  Closeable lock(Path file) throws IOException;

  /**
   * Returns this disk if its files are in the file system, and else one whose files are. That is
   * needed to rename a directory.
   */
  default Disk onFileSystem() {
    return new FileDisk();
  }

  /** Replaces a small file atomically and durably, by way of a temporary one on the same disk. */
  default void replace(Path file, Path temporary, byte[] content) throws IOException {
    delete(temporary);
    try (Output out = create(temporary)) {
      out.write(content, 0, content.length);
      out.sync();
    }
    rename(temporary, file);
    syncDirectory(Objects.requireNonNull(file.getParent()));
  }

  /** An output that passes its bytes on, and so can neither sync them nor take them back. */
  interface Pipe extends Output {
    @Override
    default void sync() {}

    @Override
    default void truncate(long size) {
      throw new UnsupportedOperationException();
    }

    @Override
    default void close() throws IOException {}
  }

  /** A file that is written sequentially. */
  interface Output extends Closeable {
    /** Writes all of the bytes; after a failure it is unknown how many have been written. */
    default void write(byte[] a, int off, int len) throws IOException {
      write(a, off, len, len);
    }

    /**
     * Writes {@code len} bytes, but advances the file position by only {@code kept}, so that the
     * next write overwrites the rest. Overwriting makes a later sync cheaper, since the file's size
     * does not change.
     *
     * @param kept the number of leading bytes that are permanent; {@link #size} counts only these
     */
    void write(byte[] a, int off, int len, int kept) throws IOException;

    /**
     * Makes everything written durable. Another thread may write meanwhile. After a failure,
     * earlier writes may be lost, whatever a later call reports.
     */
    void sync() throws IOException;

    /** Truncates the file to this length, and continues there. */
    void truncate(long size) throws IOException;

    /** The number of bytes written, including those of an existing file. */
    long size();

    @Override
    void close() throws IOException;
  }

  /** A file that is read sequentially. */
  interface Input extends Closeable {
    /** Reads at least one byte and at most {@code len}; returns how many, or -1 at the end. */
    int read(byte[] into, int off, int len) throws IOException;

    /** The length of the file when it was opened. */
    long size();

    /**
     * Whether the remains of an interrupted write, which cannot be read, follow the last byte.
     * Known once the end has been reached.
     */
    default boolean isTorn() {
      return false;
    }

    @Override
    void close();
  }

  /** A file opened for random-access reads by any number of threads. */
  interface RandomInput extends Closeable {
    /**
     * Reads between 1 and {@code len} bytes at a file offset. Returns how many, or -1 at the end.
     *
     * @throws java.nio.channels.ClosedChannelException if the file was closed, for example by an
     *     interrupt of a reading thread
     */
    int read(long at, byte[] into, int off, int len) throws IOException;

    /** The length of the file when it was opened. */
    long size() throws IOException;

    @Override
    void close();
  }
}
