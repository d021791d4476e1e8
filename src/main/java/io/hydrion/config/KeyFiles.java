package io.hydrion.config;

import static io.hydrion.config.Directives.AUDIT_LOGFILE;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.ENCRYPTION_KEY_FILE;
import static io.hydrion.config.Directives.LOGFILE;
import static io.hydrion.config.Directives.TLS_CA_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_KEY_FILE;
import static io.hydrion.config.Directives.TLS_KEY_FILE;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Prevents the server from overwriting its encryption keys, TLS keys and certificates. */
final class KeyFiles {
  private static final List<Directive<String>> KEYS =
      List.of(
          ENCRYPTION_KEY_FILE,
          TLS_KEY_FILE,
          TLS_CERT_FILE,
          TLS_CLIENT_KEY_FILE,
          TLS_CLIENT_CERT_FILE,
          TLS_CA_CERT_FILE);

  private KeyFiles() {}

  /** Whether a change of this directive can cause a {@link #conflict}. */
  static boolean dependOn(Directive<?> directive) {
    return directive == DIR || KEYS.contains(directive) || directive.isWrittenFile();
  }

  /**
   * Returns an error if the settings would overwrite a key or certificate file, or null otherwise.
   *
   * @param startValues the settings at startup, when {@code dir} may have been different
   */
  static @Nullable String conflict(Object[] values, Object[] startValues) {
    for (Directive<String> key : KEYS) {
      for (Directive<?> written : Directive.all()) {
        if (written.isWrittenFile()
            && (destroys(written, key, values, values)
                || destroys(written, key, values, startValues))) {
          return "'" + written.name() + "' would overwrite the file of '" + key.name() + "'";
        }
      }
    }
    return null;
  }

  private static boolean destroys(
      Directive<?> written, Directive<String> key, Object[] values, Object[] keyBase) {
    String writtenName = (String) values[written.index()];
    String keyName = (String) values[key.index()];
    if (writtenName.isEmpty() || keyName.isEmpty()) {
      return false;
    }
    try {
      Path target = real(Path.of((String) values[DIR.index()]).resolve(writtenName));
      Path file = real(Path.of((String) keyBase[DIR.index()]).resolve(keyName));
      boolean isRotated = written == LOGFILE || written == AUDIT_LOGFILE;
      return file.startsWith(target)
          || (isRotated && file.toString().replaceFirst("\\.\\d+$", "").equals(target.toString()))
          // isSameFile also detects hard links, which comparing paths would miss.
          || Files.isSameFile(file, target);
    } catch (IOException | InvalidPathException missing) {
      return false;
    }
  }

  /** Resolves symbolic links in the part of a path that exists. */
  private static Path real(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException missing) {
      Path parent = path.getParent();
      return parent == null ? path : real(parent).resolve(path.getFileName()).normalize();
    }
  }
}
