package io.hydrion.cli;

import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A disk that is never changed: repairs appear to succeed, but are not made. */
final class ReadOnlyDisk implements Disk {
  private final Disk disk;

  ReadOnlyDisk(Disk disk) {
    this.disk = disk;
  }

  @Override
  public Output create(Path file) throws IOException {
    throw new IOException("this disk is read-only");
  }

  @Override
  public Output append(Path file) throws IOException {
    throw new IOException("this disk is read-only");
  }

  @Override
  public Input open(Path file) throws IOException {
    return disk.open(file);
  }

  @Override
  public RandomInput openRandom(Path file) throws IOException {
    return disk.openRandom(file);
  }

  @Override
  public boolean exists(Path file) throws IOException {
    return disk.exists(file);
  }

  @Override
  public List<String> list(Path directory) throws IOException {
    return disk.list(directory);
  }

  @Override
  public void createDirectory(Path directory) {}

  @Override
  public void rename(Path from, Path to) {}

  @Override
  public void delete(Path file) {}

  @Override
  public void truncate(Path file, long size) {}

  @Override
  public void syncDirectory(Path directory) {}

  @Override
  public Closeable lock(Path file) throws IOException {
    return disk.lock(file);
  }
}
