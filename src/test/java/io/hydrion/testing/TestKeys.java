package io.hydrion.testing;

import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionKeys;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Keys for encryption at rest. */
public final class TestKeys {
  public static final EncryptionKeys KEYS = of(1);

  private TestKeys() {}

  /** Returns test encryption keys derived from the given numbers. */
  public static EncryptionKeys of(int... numbers) {
    try {
      Path file = Files.createTempFile("hydrion", ".key");
      try {
        return EncryptionKeys.read(write(file, numbers));
      } finally {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Writes a key file with test encryption keys derived from the given numbers. */
  public static Path write(Path file, int... numbers) throws IOException {
    StringBuilder text = new StringBuilder();
    for (int number : numbers) {
      text.append("%064x\n".formatted(number));
    }
    return Files.writeString(file, text);
  }

  public static Disk encryptedIf(boolean isEncrypted, Disk disk) {
    return isEncrypted ? new EncryptedDisk(disk, KEYS) : disk;
  }
}
