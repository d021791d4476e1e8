package io.hydrion.durability;

import io.hydrion.memory.Heap;
import io.hydrion.script.FunctionLibrary;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The code of a cluster's function libraries on one node's disk: a file for each library, named
 * after its {@linkplain FunctionLibrary#digestOf digest}. Thread-safe.
 */
public final class LibraryFiles {
  private static final String PREFIX = "library-";
  private static final String UNFINISHED = PREFIX + "new";

  /** An empty file that exists once this node has taken its libraries from a cluster's list. */
  private static final String MARKER = "libraries-are-shared";

  private final Disk disk;
  private final Path directory;

  public LibraryFiles(Disk disk, Path directory) {
    this.disk = disk;
    this.directory = directory;
  }

  /** Returns the code with a digest, or null if its file is missing or damaged. */
  public synchronized byte @Nullable [] read(String digest) throws IOException {
    Path file = directory.resolve(PREFIX + digest);
    if (!digest.matches("[0-9a-f]{64}") || !disk.exists(file)) {
      return null;
    }
    byte[] code;
    try (Disk.Input in = disk.open(file)) {
      code = in.size() < Integer.MAX_VALUE ? Heap.tryBytes((int) in.size()) : null;
      if (code == null) {
        throw new IOException("there is no memory for " + file);
      }
      for (int at = 0, n = 0; n >= 0 && at < code.length; at += n) {
        n = in.read(code, at, code.length - at);
      }
    }
    if (FunctionLibrary.digestOf(code).equals(digest)) {
      return code;
    }
    disk.delete(file); // so that a good copy is saved in its place
    return null;
  }

  /** Saves code durably, unless it has a file already. */
  public synchronized void save(String digest, byte[] code) throws IOException {
    write(PREFIX + digest, code);
  }

  private void write(String name, byte[] content) throws IOException {
    if (!disk.exists(directory.resolve(name))) {
      disk.replace(directory.resolve(name), directory.resolve(UNFINISHED), content);
    }
  }

  /** Deletes the code whose digest is not needed. */
  public synchronized void retain(Predicate<String> isNeeded) throws IOException {
    for (String name : disk.list(directory)) {
      if (name.startsWith(PREFIX) && !isNeeded.test(name.substring(PREFIX.length()))) {
        disk.delete(directory.resolve(name));
      }
    }
  }

  /** Whether the libraries in this node's snapshot or append log are copies from a cluster. */
  public synchronized boolean areShared() throws IOException {
    return disk.exists(directory.resolve(MARKER));
  }

  public synchronized void markShared() throws IOException {
    write(MARKER, new byte[0]);
  }
}
