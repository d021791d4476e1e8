package io.hydrion.util.io;

import static java.nio.file.attribute.PosixFilePermission.GROUP_READ;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_READ;
import static java.nio.file.attribute.PosixFilePermission.OWNER_READ;
import static java.nio.file.attribute.PosixFilePermission.OWNER_WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Replaces small files atomically. */
public final class AtomicFile {
  private static final int TEMPORARY_NAME_TRIES = 100;

  private AtomicFile() {}

  /**
   * Writes a new file next to the old one, syncs it, and renames it to replace the old one. The new
   * file has mode 644 at most, and a private file stays private.
   */
  public static void write(Path file, byte[] content) throws IOException {
    Path temporary = null;
    try {
      for (int i = 0; temporary == null; i++) {
        temporary = tryWrite(file, content, i == TEMPORARY_NAME_TRIES);
      }
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
      temporary = null;
      try (FileChannel directory =
          FileChannel.open(file.toAbsolutePath().getParent(), StandardOpenOption.READ)) {
        directory.force(true);
      }
    } finally {
      if (temporary != null) {
        Files.deleteIfExists(temporary);
      }
    }
  }

  private static FileAttribute<?>[] permissionsFor(Path file) throws IOException {
    if (!file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      return new FileAttribute<?>[0];
    }
    Set<PosixFilePermission> permissions = EnumSet.of(GROUP_READ, OTHERS_READ);
    if (Files.exists(file)) {
      permissions.retainAll(Files.getPosixFilePermissions(file));
    }
    permissions.addAll(Set.of(OWNER_READ, OWNER_WRITE));
    return new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(permissions)};
  }

  /** Writes a temporary file; null when its name is taken and another must be tried. */
  private static @Nullable Path tryWrite(Path file, byte[] content, boolean last)
      throws IOException {
    int suffix = ThreadLocalRandom.current().nextInt(1 << 24);
    Path temporary = file.resolveSibling(file.getFileName() + String.format(".%06x", suffix));
    try (FileChannel out =
        FileChannel.open(
            temporary,
            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
            permissionsFor(file))) {
      ByteBuffer buffer = ByteBuffer.wrap(content);
      try {
        while (buffer.hasRemaining()) {
          out.write(buffer);
        }
        out.force(true);
      } catch (IOException e) {
        Files.deleteIfExists(temporary);
        throw e;
      }
      return temporary;
    } catch (FileAlreadyExistsException e) {
      if (last) {
        throw e;
      }
      return null;
    }
  }
}
