package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.util.Hmac;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a hash of the {@code requirepass} that a node was last configured with, by which the node
 * notices a new one at its start.
 */
public interface PasswordRecord {
  static String hash(String password) {
    byte[] key = "hydrion requirepass".getBytes(UTF_8);
    return HexFormat.of().formatHex(Hmac.sha256(key).doFinal(password.getBytes(UTF_8)));
  }

  /** Returns the saved hash, or null if there is none. */
  @Nullable String load();

  void save(String hash);
}
