package io.hydrion.security.tls;

import static io.hydrion.config.Directives.TLS_CA_CERT_DIR;
import static io.hydrion.config.Directives.TLS_CA_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_KEY_FILE;
import static io.hydrion.config.Directives.TLS_KEY_FILE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.config.Settings;
import io.hydrion.util.Hmac;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import javax.crypto.Mac;
import org.jspecify.annotations.Nullable;

/** The files with certificates, keys and authorities that the settings name. */
final class TlsFiles {
  /** The names that {@code openssl rehash} gives; OpenSSL trusts no other file of a directory. */
  private static final String HASHED_NAME = "[0-9a-f]{8}\\.[0-9]+";

  private TlsFiles() {}

  static List<Path> authorities(Settings settings) throws IOException {
    List<Path> all = new ArrayList<>();
    if (!settings.get(TLS_CA_CERT_FILE).isEmpty()) {
      all.add(settings.resolveExternal(settings.get(TLS_CA_CERT_FILE)));
    }
    if (!settings.get(TLS_CA_CERT_DIR).isEmpty()) {
      try (DirectoryStream<Path> files =
          Files.newDirectoryStream(
              settings.resolveExternal(settings.get(TLS_CA_CERT_DIR)),
              file ->
                  String.valueOf(file.getFileName()).matches(HASHED_NAME) && Files.exists(file))) {
        files.forEach(all::add);
      }
    }
    return all;
  }

  private static List<Path> all(Settings settings) throws IOException {
    Stream<Path> own =
        Stream.of(TLS_CERT_FILE, TLS_KEY_FILE, TLS_CLIENT_CERT_FILE, TLS_CLIENT_KEY_FILE)
            .map(settings::get)
            .filter(path -> !path.isEmpty())
            .map(settings::resolveExternal);
    return Stream.concat(own, authorities(settings).stream().sorted()).toList();
  }

  /**
   * Returns a text that changes whenever the content of a file does, or whether it can be read.
   * Times of modification would not do, because a renewal may only replace a symbolic link.
   *
   * @return null if a file is a pipe, which can be read only once
   */
  static @Nullable String fingerprint(Settings settings) {
    Mac digest = Hmac.sha256("hydrion files".getBytes(ISO_8859_1));
    try {
      for (Path file : all(settings)) {
        if (Files.exists(file) && !Files.isRegularFile(file)) {
          return null;
        }
        digest.update(Pem.content(file).getBytes(ISO_8859_1));
      }
      return HexFormat.of().formatHex(digest.doFinal());
    } catch (IOException e) {
      return e.toString();
    }
  }

  /** Throws if a file ends within a block, so that a chain would lack its last certificates. */
  static void requireComplete(Settings settings) throws IOException {
    for (Path file : all(settings)) {
      if (Pem.isCutOff(file)) {
        throw new IOException(file + " is incomplete");
      }
    }
  }
}
