package io.hydrion.testing;

import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/** Uses the real file system, but lets a test limit the remaining disk space. */
public final class FullDisk extends WindowsDisk {
  private static final String ERROR = "No space left on device";

  private final AtomicLong freeSpace = new AtomicLong(Long.MAX_VALUE);

  /** Sets how many more bytes can be written. With a negative value, even creating a file fails. */
  public void setFreeSpace(long bytes) {
    freeSpace.set(bytes);
  }

  @Override
  public Output create(Path file) throws IOException {
    if (freeSpace.get() < 0) {
      throw new IOException(ERROR);
    }
    return new Limited(super.create(file));
  }

  @Override
  public Output append(Path file) throws IOException {
    return new Limited(super.append(file));
  }

  /** The event store has another disk, which has space. */
  @Override
  public Disk onFileSystem() {
    return new WindowsDisk();
  }

  private final class Limited implements Output {
    private final Output file;

    Limited(Output file) {
      this.file = file;
    }

    @Override
    public void write(byte[] a, int off, int len, int kept) throws IOException {
      long left = freeSpace.getAndUpdate(bytes -> bytes - Math.clamp(bytes, 0, len));
      if (left < len) {
        file.write(a, off, (int) Math.max(0, left), 0);
        throw new IOException(ERROR);
      }
      file.write(a, off, len, kept);
    }

    @Override
    public void sync() throws IOException {
      file.sync();
    }

    @Override
    public void truncate(long size) throws IOException {
      file.truncate(size);
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
