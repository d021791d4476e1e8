package io.hydrion.security.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * A certificate of a CA file, with the trust settings that {@code openssl x509 -trustout} appends.
 * The uses are object identifiers, as their DER content in hexadecimal.
 */
public record Authority(
    X509Certificate certificate,
    boolean isSelfSigned,
    Set<String> trustedUses,
    Set<String> rejectedUses) {
  private static final int TRUSTED = 0x30;
  private static final int REJECTED = 0xa0;
  private static final String ANY_USE = "551d2500";

  /** Reads the CA certificates from a PEM file, which must contain at least one. */
  public static List<Authority> read(Path file) throws IOException {
    List<Authority> all = new ArrayList<>();
    try {
      for (Pem block : Pem.certificateBlocks(file)) {
        X509Certificate certificate = block.certificate();
        List<Der> elements = Der.all(block.der());
        List<Der> settings = elements.size() > 1 ? Der.all(elements.get(1).content) : List.of();
        all.add(
            new Authority(
                certificate,
                hasIssued(certificate, certificate),
                uses(settings, TRUSTED),
                uses(settings, REJECTED)));
      }
    } catch (GeneralSecurityException e) {
      throw Pem.invalidCertificate(file, all.size(), e);
    }
    return all;
  }

  private static Set<String> uses(List<Der> settings, int tag) throws CertificateException {
    Set<String> uses = new HashSet<>();
    for (Der list : settings) {
      if (list.tag == tag) {
        Der.all(list.content).forEach(use -> uses.add(HexFormat.of().formatHex(use.content)));
      }
    }
    return Set.copyOf(uses);
  }

  static boolean hasIssued(X509Certificate issuer, X509Certificate certificate) {
    if (!issuer.getSubjectX500Principal().equals(certificate.getIssuerX500Principal())) {
      return false;
    }
    try {
      certificate.verify(issuer.getPublicKey());
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  /**
   * Returns whether this certificate is a trust anchor for the given use. Without explicit trust
   * settings, only a self-signed root is.
   */
  boolean isAnchorFor(String use) {
    return !rejects(use) && (isSelfSigned || !trustedUses.isEmpty());
  }

  /** Returns whether the trust settings exclude this certificate from chains for the given use. */
  boolean rejects(String use) {
    Set<String> matching = Set.of(use, ANY_USE);
    return !Collections.disjoint(rejectedUses, matching)
        || (!trustedUses.isEmpty() && Collections.disjoint(trustedUses, matching));
  }
}
