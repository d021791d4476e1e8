package io.hydrion.security.tls;

import static io.hydrion.config.Directives.TLS_CIPHERS;
import static io.hydrion.config.Directives.TLS_CIPHERSUITES;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Selects cipher suites by OpenSSL's syntax (see openssl-ciphers(1)), and returns their standard
 * names. Only suites with forward secrecy and authenticated encryption exist here.
 */
final class CipherSuites {
  static final List<String> TLS_1_3 =
      List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");

  /** A TLS 1.2 cipher suite, and the OpenSSL keywords that select it. */
  private record Suite(String name, List<String> words) {}

  private static final String COMMON = "ALL DEFAULT HIGH TLSv1.2 ECDH ECDHE EECDH kECDHE kEECDH";

  private static final List<Suite> TLS_1_2 =
      List.of(
          suite("ECDSA", "AES_128_GCM_SHA256", "AES128-GCM-SHA256 AES AES128 AESGCM FIPS"),
          suite("RSA", "AES_128_GCM_SHA256", "AES128-GCM-SHA256 AES AES128 AESGCM FIPS"),
          suite("ECDSA", "AES_256_GCM_SHA384", "AES256-GCM-SHA384 AES AES256 AESGCM FIPS"),
          suite("RSA", "AES_256_GCM_SHA384", "AES256-GCM-SHA384 AES AES256 AESGCM FIPS"),
          suite("ECDSA", "CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305 CHACHA20"),
          suite("RSA", "CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305 CHACHA20"));

  private CipherSuites() {}

  /**
   * @param words the end of OpenSSL's name for the suite, then the aliases of its cipher
   */
  private static Suite suite(String signature, String cipher, String words) {
    String name = "TLS_ECDHE_" + signature + "_WITH_" + cipher;
    // "RSA" is not an alias here, because in OpenSSL it selects RSA key exchange.
    String signedBy = signature.equals("RSA") ? "aRSA" : "aECDSA ECDSA";
    String all = String.join(" ", name, "ECDHE-" + signature + "-" + words, signedBy, COMMON);
    return new Suite(name, List.of(all.split(" ")));
  }

  /** The suites of TLS 1.2 that {@code tls-ciphers} selects; at least one. */
  static List<String> ofCiphers(String text) {
    List<String> selected = new ArrayList<>();
    Set<String> banned = new HashSet<>();
    for (String rule : (text.isEmpty() ? "DEFAULT" : text).split("[:, ]+", -1)) {
      List<String> matches = matching(rule.replaceFirst("^[-!+]", ""));
      if (rule.startsWith("!")) {
        banned.addAll(matches);
      } else if (rule.startsWith("-")) {
        selected.removeAll(matches);
      } else if (rule.startsWith("+")) {
        selected.sort((a, b) -> Boolean.compare(matches.contains(a), matches.contains(b)));
      } else if (rule.equals("@STRENGTH")) {
        selected.sort((a, b) -> Boolean.compare(a.contains("_128_"), b.contains("_128_")));
      } else if (rule.contains("@")) {
        throw TLS_CIPHERS.error("tls-ciphers: " + rule + " is not supported");
      } else {
        matches.stream().filter(name -> !selected.contains(name)).forEach(selected::add);
      }
    }
    selected.removeAll(banned);
    if (selected.isEmpty()) {
      throw TLS_CIPHERS.error(
          "tls-ciphers selects none of the supported suites: ECDHE with AES-GCM or ChaCha20");
    }
    return selected;
  }

  private static List<String> matching(String words) {
    List<String> wanted = List.of(words.split("\\+", -1));
    return TLS_1_2.stream().filter(s -> s.words.containsAll(wanted)).map(Suite::name).toList();
  }

  /** The suites of TLS 1.3 that {@code tls-ciphersuites} selects; at least one. */
  static List<String> ofCiphersuites(String text) {
    List<String> selected =
        text.isEmpty()
            ? TLS_1_3
            : Arrays.stream(text.split(":")).filter(TLS_1_3::contains).distinct().toList();
    if (selected.isEmpty()) {
      throw TLS_CIPHERSUITES.error("tls-ciphersuites names none of " + TLS_1_3);
    }
    return selected;
  }
}
