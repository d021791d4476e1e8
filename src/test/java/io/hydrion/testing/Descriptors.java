package io.hydrion.testing;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Lists the socket, epoll, eventfd and timer descriptors that this process has open. */
public final class Descriptors {
  private static final Path DIRECTORY = Path.of("/proc/self/fd");

  private Descriptors() {}

  /** Returns whether this system lists open file descriptors in /proc. */
  public static boolean areKnown() {
    return Files.isDirectory(DIRECTORY);
  }

  /**
   * Returns a description of each open descriptor, except for files such as class files, which the
   * JVM opens unpredictably.
   */
  public static List<String> open() throws IOException {
    List<String> open = new ArrayList<>();
    try (var links = Files.list(DIRECTORY)) {
      for (Path link : links.toList()) {
        try {
          String target = Files.readSymbolicLink(link).toString();
          if (target.startsWith("socket:") || target.startsWith("anon_inode:")) {
            open.add(target);
          }
        } catch (NoSuchFileException e) {
          // The descriptor was closed while the list was being read.
        }
      }
    }
    open.sort(null);
    return open;
  }
}
