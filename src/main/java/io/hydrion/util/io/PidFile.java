package io.hydrion.util.io;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;

/**
 * A file with the ID of a process. It is never replaced or deleted while another process uses it.
 */
public record PidFile(Path path) {
  private static final int LENGTH_MAX = 32;

  /**
   * The tolerance for comparing a process's start time, which is not known exactly, with the PID
   * file's timestamp.
   */
  private static final long START_TOLERANCE_SECONDS = 2;

  /** Returns the process ID in the file, or -1 if there is none. */
  public long read() {
    if (!Files.isRegularFile(path)) {
      return -1;
    }
    try (InputStream in = Files.newInputStream(path)) {
      return Long.parseLong(Bytes.string(in.readNBytes(LENGTH_MAX)).strip());
    } catch (IOException | NumberFormatException e) {
      return -1;
    }
  }

  /**
   * Writes the ID of this process.
   *
   * @throws IOException also if the file belongs to another process that is still running
   */
  public void write() throws IOException {
    long own = ProcessHandle.current().pid();
    long other = read();
    if (other > 0 && other != own && wasWrittenBy(other)) {
      throw new FileSystemException(path.toString(), null, "process " + other + " uses it");
    }
    Files.writeString(path, own + "\n");
  }

  /**
   * Whether the running process with this PID could have written the file. A process that started
   * later has only reused the PID.
   */
  private boolean wasWrittenBy(long pid) throws IOException {
    Instant latest =
        Files.getLastModifiedTime(path).toInstant().plusSeconds(START_TOLERANCE_SECONDS);
    return ProcessHandle.of(pid)
        .filter(process -> process.info().startInstant().orElse(Instant.MIN).isBefore(latest))
        .isPresent();
  }

  /** Deletes the file, unless another process has replaced it. */
  public void delete() throws IOException {
    if (read() == ProcessHandle.current().pid()) {
      Files.deleteIfExists(path);
    }
  }
}
