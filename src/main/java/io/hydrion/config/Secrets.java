package io.hydrion.config;

import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.ConfigText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads passwords from the environment, or from files such as Docker's and Kubernetes's secrets.
 */
public final class Secrets {
  static final String FILE_SUFFIX = "_FILE";

  private static final int BYTES_MAX = 16 << 10;

  private Secrets() {}

  /**
   * Returns the variable {@code name}, or the content of the file that {@code name_FILE} names,
   * without its final line breaks. Returns null if neither is set.
   *
   * @throws ConfigException if both are set, or the file is unreadable, empty or over 16 KiB
   */
  public static @Nullable String get(Map<String, String> environment, String name) {
    String variable = name + FILE_SUFFIX;
    String file = environment.getOrDefault(variable, "");
    if (file.isEmpty()) {
      return environment.get(name);
    } else if (!environment.getOrDefault(name, "").isEmpty()) {
      throw new ConfigException("Set either " + name + " or " + variable + ", not both");
    }
    try {
      return read(Path.of(file));
    } catch (IOException e) {
      throw new ConfigException("Can't use " + variable + "=" + file + ": " + OsErrors.text(e));
    }
  }

  private static String read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      byte[] bytes = in.readNBytes(BYTES_MAX + 1);
      String secret = Bytes.string(ByteOrderMark.toUtf8(bytes)).replaceFirst("[\r\n]++\\z", "");
      if (secret.isEmpty() || bytes.length > BYTES_MAX) {
        throw new IOException("a secret must have 1 to " + BYTES_MAX + " bytes");
      }
      return ConfigText.fromByteString(secret);
    }
  }
}
