package io.hydrion.cli;

import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionException;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Option;

/** The {@code --key-file} option, shared by the tools that read possibly encrypted files. */
final class KeyFileOption {
  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description = "the server's encryption-key-file, for encrypted files")
  private String file = "";

  /**
   * Returns a disk for reading the given files, which decrypts if a key file was specified.
   *
   * @throws EncryptionException if the key is unusable, or a file is encrypted and no key was given
   */
  Disk open(Disk disk, List<Path> files) throws IOException {
    if (!file.isEmpty()) {
      try {
        return new EncryptedDisk(disk, EncryptionKeys.read(Path.of(file)));
      } catch (IOException e) {
        throw new EncryptionException("Cannot use the key file: " + OsErrors.textWithFile(e));
      }
    }
    for (Path path : files) {
      if (EncryptedDisk.isEncrypted(disk, path)) {
        throw new EncryptionException(path + " is encrypted: name its key with --key-file");
      }
    }
    return disk;
  }
}
