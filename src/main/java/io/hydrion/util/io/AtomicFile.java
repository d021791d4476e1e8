package io.hydrion.util.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Replaces small files atomically. */
public final class AtomicFile {
  private static final int TEMPORARY_NAME_TRIES = 100;

  private AtomicFile() {}

  /** Writes a new file next to the old one, syncs it, and renames it to replace the old one. */
  public static void write(Path file, byte[] content) throws IOException {
    Path temporary = null;
    try {
      for (int i = 0; temporary == null; i++) {
        temporary = tryWrite(file, content, i == TEMPORARY_NAME_TRIES);
      }
      if (Files.getFileStore(temporary).supportsFileAttributeView("posix")) {
        Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(temporary);
        permissions.remove(PosixFilePermission.GROUP_WRITE);
        permissions.remove(PosixFilePermission.OTHERS_WRITE);
        Files.setPosixFilePermissions(temporary, permissions);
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

  /** Writes a temporary file; null when its name is taken and another must be tried. */
  private static @Nullable Path tryWrite(Path file, byte[] content, boolean last)
      throws IOException {
    int suffix = ThreadLocalRandom.current().nextInt(1 << 24);
    Path temporary = file.resolveSibling(file.getFileName() + String.format(".%06x", suffix));
    try (FileChannel out =
        FileChannel.open(temporary, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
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
