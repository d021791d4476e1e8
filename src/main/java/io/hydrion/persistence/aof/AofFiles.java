package io.hydrion.persistence.aof;

import io.hydrion.persistence.aof.AofManifest.Part;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Manages the file names and the manifest of a multi-part AOF. Not thread-safe, except for the
 * methods that only compute paths.
 */
final class AofFiles {
  private static final int MANIFEST_MAX = 16 << 20;

  /** The manifest while the first files of an AOF are created. Redis reads it as no AOF. */
  private static final byte[] UNFINISHED = Bytes.of("# The AOF is being created.\n");

  private final Disk disk;
  private final Path dir;
  private final Path directory;
  private final String name;

  private AofManifest manifest = AofManifest.EMPTY;
  private long lastBase;
  private long lastIncrement;

  /**
   * @param dir the data directory, which may hold a legacy single-file AOF
   * @param directoryName {@code appenddirname}
   * @param name {@code appendfilename}
   */
  AofFiles(Disk disk, Path dir, String directoryName, String name) {
    this.disk = disk;
    this.dir = dir;
    this.directory = dir.resolve(directoryName);
    this.name = name;
  }

  /** Returns whether an AOF exists, in the multi-part or the legacy single-file layout. */
  boolean exist() throws IOException {
    return disk.exists(oldPath()) || hasManifest() || !orphans().isEmpty();
  }

  private boolean hasManifest() throws IOException {
    return disk.exists(manifestPath()) && !Arrays.equals(readManifest(), UNFINISHED);
  }

  /** Returns the files of an AOF that has lost its manifest. */
  private List<String> orphans() throws IOException {
    return disk.exists(manifestPath())
        ? List.of()
        : disk.list(directory).stream().filter(file -> file.matches(partNames())).sorted().toList();
  }

  /** Fails if the manifest is lost, because a new AOF would overwrite the files that it listed. */
  void requireNoOrphans() throws IOException {
    List<String> orphans = orphans();
    if (!orphans.isEmpty()) {
      throw new LogDamageException(
          name + ".manifest",
          -1,
          "The AOF manifest %s is missing, but there are %s. Restore it, or move these files away to start without their data"
              .formatted(manifestPath(), orphans));
    }
  }

  /** Precedes the first file of an AOF, so that no crash leaves files without a manifest. */
  void announce() throws IOException {
    if (!disk.exists(manifestPath())) {
      persist(UNFINISHED);
    }
  }

  AofManifest manifest() {
    return manifest;
  }

  // ---- file names

  Path path(Part part) {
    return directory.resolve(part.name());
  }

  Path manifestPath() {
    return directory.resolve(name + ".manifest");
  }

  Path temporarySnapshot() {
    return directory.resolve("temp-" + name + ".base");
  }

  /**
   * Returns the temporary path of an incremental file that becomes part of the AOF only when its
   * base snapshot is installed.
   */
  Path temporaryIncrement() {
    return directory.resolve("temp-" + name + ".incr");
  }

  /** Returns a regular expression for the names of bases and increments. */
  private String partNames() {
    return Pattern.quote(name) + "(\\.([0-9]+\\.)?(base|incr)(\\.rdb|\\.aof)?)?";
  }

  private Path oldPath() {
    return dir.resolve(name);
  }

  /**
   * Returns the file named by {@code appendfilename}: a legacy single-file AOF, or one file of a
   * multi-part AOF.
   */
  Part named() {
    return new Part(name, 1);
  }

  /**
   * Allocates the name of the next incremental AOF file.
   *
   * @param offset the replication offset at which the file begins
   */
  Part nextIncrement(long offset) {
    lastIncrement++;
    return new Part(name + "." + lastIncrement + ".incr.aof", lastIncrement, offset, -1);
  }

  Part nextBase(boolean isRdb) {
    lastBase++;
    return new Part(name + "." + lastBase + ".base." + (isRdb ? "rdb" : "aof"), lastBase);
  }

  // ---- file operations

  /**
   * Finds the existing AOF files. A legacy single-file AOF is converted to the base file of a
   * multi-part AOF.
   */
  void find(Consumer<String> notes) throws IOException {
    boolean hasOld = disk.exists(oldPath());
    AofManifest read = AofManifest.EMPTY;
    if (hasManifest()) {
      read = AofManifest.parse(readManifest(), name + ".manifest");
      if (!hasOld || !isHalfUpgraded(read)) {
        hasOld = false;
      }
    }
    if (hasOld) {
      read = upgrade(notes);
    }
    manifest = read;
    Part base = read.base();
    lastBase = base == null ? 0 : base.seq();
    lastIncrement = read.increments().isEmpty() ? 0 : read.increments().getLast().seq();
    for (Part part : read.history()) {
      // The names of obsolete AOF files must not be reused while those files may still exist.
      if (part.name().contains(".base.")) {
        lastBase = Math.max(lastBase, part.seq());
      } else {
        lastIncrement = Math.max(lastIncrement, part.seq());
      }
    }
  }

  /**
   * Returns whether the manifest lists a legacy single-file AOF that has not been moved into the
   * AOF directory yet.
   */
  private boolean isHalfUpgraded(AofManifest read) throws IOException {
    Part base = read.base();
    return base != null
        && read.increments().isEmpty()
        && read.history().isEmpty()
        && base.name().equals(name)
        && !disk.exists(directory.resolve(name));
  }

  /** Moves a legacy single-file AOF into a new AOF directory, as its base file. */
  private AofManifest upgrade(Consumer<String> notes) throws IOException {
    createDirectory();
    AofManifest upgraded = AofManifest.EMPTY.withBase(named());
    persist(upgraded.format());
    disk.rename(oldPath(), path(named()));
    disk.syncDirectory(directory);
    disk.syncDirectory(dir);
    notes.accept(
        "Successfully migrated an old-style AOF configuration ("
            + name
            + ") into the AOF directory ("
            + directory.getFileName()
            + ").");
    return upgraded;
  }

  private byte[] readManifest() throws IOException {
    try (Disk.Input in = disk.open(manifestPath())) {
      ByteArrayOutputStream all = new ByteArrayOutputStream();
      byte[] piece = new byte[8192];
      for (int n = in.read(piece, 0, piece.length); n >= 0; n = in.read(piece, 0, piece.length)) {
        all.write(piece, 0, n);
        if (all.size() > MANIFEST_MAX) {
          throw new LogDamageException(name + ".manifest", -1, "The AOF manifest is too long");
        }
      }
      return all.toByteArray();
    }
  }

  /**
   * Replaces the manifest atomically.
   *
   * @throws LogDirectory.CannotBeginException if that failed and the old manifest is still in
   *     effect
   */
  void replaceManifest(AofManifest next) throws IOException {
    persist(next.format());
    manifest = next;
  }

  private void persist(byte[] text) throws IOException {
    Path temporary = directory.resolve("temp-" + name + ".manifest");
    try {
      disk.delete(temporary);
      try (Disk.Output out = disk.create(temporary)) {
        out.write(text, 0, text.length);
        out.sync();
      }
    } catch (IOException e) {
      throw new LogDirectory.CannotBeginException(e);
    }
    disk.rename(temporary, manifestPath());
    syncDirectory();
  }

  /**
   * Deletes the AOF files that the manifest lists as history or does not list at all.
   *
   * @param current a file to keep
   */
  void deleteUnused(Path current) throws IOException {
    List<Path> used = manifest.parts().stream().map(this::path).toList();
    List<Path> history = manifest.history().stream().map(this::path).toList();
    Pattern ofLog = Pattern.compile("(temp-)?" + partNames());
    List<String> names = disk.list(directory);
    for (String file : names) {
      Path path = directory.resolve(file);
      boolean isData =
          ofLog.matcher(file).matches()
              || history.contains(path)
              || file.endsWith(EncryptedDisk.COPY_SUFFIX);
      if (isData && !used.contains(path) && !path.equals(current)) {
        disk.delete(path);
      }
    }
    if (!names.isEmpty()) {
      syncDirectory();
    }
    if (!used.isEmpty() && !used.contains(oldPath()) && disk.exists(oldPath())) {
      disk.delete(oldPath());
      disk.syncDirectory(dir);
    }
  }

  /** Returns the size of an AOF file. A missing file is reported as damage. */
  long size(Part part) throws IOException {
    try {
      return disk.size(path(part));
    } catch (NoSuchFileException e) {
      String text =
          "Unable to obtain the AOF file "
              + part.name()
              + " length. stat: No such file or directory";
      throw new LogDamageException(part.name(), -1, text);
    }
  }

  void createDirectory() throws IOException {
    disk.createDirectory(directory);
  }

  void syncDirectory() throws IOException {
    disk.syncDirectory(directory);
  }
}
