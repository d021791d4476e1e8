package io.hydrion.security.tls;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilder;
import java.security.cert.CertStore;
import java.security.cert.CertificateException;
import java.security.cert.CollectionCertStoreParameters;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.PKIXCertPathBuilderResult;
import java.security.cert.TrustAnchor;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.security.interfaces.DSAKey;
import java.security.interfaces.EdECKey;
import java.security.interfaces.RSAKey;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javax.net.ssl.ManagerFactoryParameters;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.TrustManagerFactorySpi;
import javax.net.ssl.X509TrustManager;

/**
 * Verifies a peer's certificates as OpenSSL does for Redis, at security level 2. The JDK builds and
 * validates the path; this class adds the missing checks. The JDK alone would trust every
 * certificate in a CA file without examining it, and accept weaker keys. Immutable.
 */
public final class PeerVerifier implements X509TrustManager {
  private static final int PATH_LENGTH_MAX = 10;
  private static final int KEY_BITS_MIN = 2048;
  private static final int KEY_CERT_SIGN = 5;
  private static final String BASIC_CONSTRAINTS = "2.5.29.19";
  private static final String NAME_CONSTRAINTS = "2.5.29.30";
  private static final String AUTHORITY_KEY_ID = "2.5.29.35";
  private static final String NETSCAPE_TYPE = "2.16.840.1.113730.1.1";

  /** Whether a certificate authenticates a TLS server or a TLS client. */
  private enum Purpose {
    SERVER("1.3.6.1.5.5.7.3.1", "2b06010505070301", 0x40),
    CLIENT("1.3.6.1.5.5.7.3.2", "2b06010505070302", 0x80);

    final String extendedKeyUsage;

    /**
     * The extended key usage OID as hexadecimal DER content, the form that {@link Authority} uses.
     */
    final String use;

    final int netscapeBit;

    Purpose(String extendedKeyUsage, String use, int netscapeBit) {
      this.extendedKeyUsage = extendedKeyUsage;
      this.use = use;
      this.netscapeBit = netscapeBit;
    }
  }

  private final List<Authority> authorities;
  private final List<X509Certificate> known;

  private PeerVerifier(List<Authority> authorities) {
    this.authorities = List.copyOf(authorities);
    known = authorities.stream().map(Authority::certificate).toList();
  }

  /**
   * Returns a trust manager factory for these CA certificates; an empty list trusts nobody. Netty's
   * factories are avoided because they would disable the JDK's additional checks, such as host name
   * verification.
   */
  public static TrustManagerFactory trusting(List<Authority> authorities) {
    PeerVerifier verifier = new PeerVerifier(authorities);
    TrustManagerFactorySpi fixed =
        new TrustManagerFactorySpi() {
          @Override
          protected void engineInit(KeyStore store) {}

          @Override
          protected void engineInit(ManagerFactoryParameters parameters) {}

          @Override
          protected TrustManager[] engineGetTrustManagers() {
            return new TrustManager[] {verifier};
          }
        };
    return new TrustManagerFactory(fixed, null, "PKIX") {};
  }

  /** Returns whether any of the CA certificates can be a trust anchor. */
  static boolean hasAnchor(List<Authority> authorities) {
    return authorities.stream()
        .anyMatch(
            each -> each.isAnchorFor(Purpose.CLIENT.use) || each.isAnchorFor(Purpose.SERVER.use));
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    verify(List.of(chain), Purpose.CLIENT);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    verify(List.of(chain), Purpose.SERVER);
  }

  /** Returns no issuers, because, as in Redis, the accepted CAs are not advertised to clients. */
  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }

  private void verify(List<X509Certificate> presented, Purpose purpose)
      throws CertificateException {
    X509Certificate leaf = presented.getFirst();
    require(isValidNow(leaf), leaf, "has expired, or is not valid yet");
    checkLeafUsage(leaf, purpose);
    List<X509Certificate> path = path(presented, purpose);
    boolean isBelowKnown = false;
    for (int i = 0; i < path.size(); i++) {
      X509Certificate each = path.get(i);
      List<String> usages = each.getExtendedKeyUsage();
      require(
          usages == null || usages.contains(purpose.extendedKeyUsage),
          each,
          "has another extended key usage");
      require(!hasWeakKey(each), each, "has a key of less than " + KEY_BITS_MIN + " bits");
      require(
          i == path.size() - 1 || !each.getSigAlgName().startsWith("SHA1"),
          each,
          "is signed with SHA-1");
      // As in OpenSSL, once an issuer in the certificate chain is one of the configured CA
      // certificates, all issuers above it must be too.
      require(!isBelowKnown || known.contains(each), each, "is missing among the CA certificates");
      isBelowKnown = i > 0 && known.contains(each);
    }
    if (path.size() > 1) {
      require(!looksSelfSigned(leaf), leaf, "has the name of its issuer");
      checkAnchor(path.getLast(), path.subList(0, path.size() - 1));
    }
  }

  /** Builds the certification path from the peer's certificate to a trust anchor. */
  private List<X509Certificate> path(List<X509Certificate> presented, Purpose purpose)
      throws CertificateException {
    X509Certificate leaf = presented.getFirst();
    Set<TrustAnchor> anchors = new HashSet<>();
    List<X509Certificate> issuers = new ArrayList<>(known);
    issuers.addAll(presented);
    for (Authority each : authorities) {
      X509Certificate certificate = each.certificate();
      if (certificate.equals(leaf)) {
        if (each.isSelfSigned() && each.isAnchorFor(purpose.use)) {
          return List.of(leaf);
        }
      } else if (each.rejects(purpose.use)) {
        issuers.removeIf(certificate::equals);
      } else if (each.isAnchorFor(purpose.use) && isValidNow(certificate)) {
        anchors.add(new TrustAnchor(certificate, null));
      }
    }
    if (anchors.isEmpty()) {
      throw new CertificateException("the CA certificates have no valid root for it");
    }
    try {
      X509CertSelector target = new X509CertSelector();
      target.setCertificate(leaf);
      PKIXBuilderParameters parameters = new PKIXBuilderParameters(anchors, target);
      parameters.setRevocationEnabled(false);
      parameters.setMaxPathLength(PATH_LENGTH_MAX);
      parameters.addCertStore(
          CertStore.getInstance("Collection", new CollectionCertStoreParameters(issuers)));
      var built = (PKIXCertPathBuilderResult) CertPathBuilder.getInstance("PKIX").build(parameters);
      List<X509Certificate> path = new ArrayList<>();
      built.getCertPath().getCertificates().forEach(each -> path.add((X509Certificate) each));
      path.add(built.getTrustAnchor().getTrustedCert());
      return List.copyOf(path);
    } catch (GeneralSecurityException e) {
      throw new CertificateException(
          "no valid chain leads from " + leaf.getSubjectX500Principal() + " to a trusted root", e);
    }
  }

  private static void checkLeafUsage(X509Certificate leaf, Purpose purpose)
      throws CertificateException {
    boolean[] usage = leaf.getKeyUsage();
    require(usage == null || usage[0], leaf, "is not for digital signatures");
    if (purpose == Purpose.CLIENT && leaf.getPublicKey() instanceof EdECKey key) {
      require(key.getParams().getName().equals("Ed25519"), leaf, "has a key of Ed448");
    }
    byte[] type = leaf.getExtensionValue(NETSCAPE_TYPE);
    if (type != null) {
      byte[] bits = Der.unwrap(Der.unwrap(type));
      require(bits.length > 1 && (bits[1] & purpose.netscapeBit) != 0, leaf, "has another type");
    }
  }

  /** Applies the constraints of an anchor to the certificates below it. */
  private static void checkAnchor(X509Certificate anchor, List<X509Certificate> below)
      throws CertificateException {
    boolean[] usage = anchor.getKeyUsage();
    require(usage == null || usage[KEY_CERT_SIGN], anchor, "may not sign certificates");
    require(!anchor.hasUnsupportedCriticalExtension(), anchor, "has an unknown critical extension");
    if (anchor.getExtensionValue(BASIC_CONSTRAINTS) == null) {
      require(anchor.getVersion() == 1 || usage != null, anchor, "is no authority");
    } else {
      require(anchor.getBasicConstraints() >= 0, anchor, "is no authority");
      require(anchor.getBasicConstraints() >= below.size() - 1, anchor, "allows no such long path");
    }
    byte[] constraints = anchor.getExtensionValue(NAME_CONSTRAINTS);
    if (constraints != null) {
      X509CertSelector permitted = new X509CertSelector();
      try {
        permitted.setNameConstraints(Der.unwrap(constraints));
      } catch (IOException e) {
        throw new CertificateException(e.getMessage(), e);
      }
      require(below.stream().allMatch(permitted::match), anchor, "does not permit the name");
    }
  }

  private static boolean isValidNow(X509Certificate certificate) {
    try {
      certificate.checkValidity();
      return true;
    } catch (CertificateException e) {
      return false;
    }
  }

  private static boolean looksSelfSigned(X509Certificate certificate) {
    return certificate.getSubjectX500Principal().equals(certificate.getIssuerX500Principal())
        && certificate.getExtensionValue(AUTHORITY_KEY_ID) == null;
  }

  private static boolean hasWeakKey(X509Certificate certificate) {
    return switch (certificate.getPublicKey()) {
      case RSAKey key -> key.getModulus().bitLength() < KEY_BITS_MIN;
      case DSAKey key -> key.getParams().getP().bitLength() < KEY_BITS_MIN;
      default -> false;
    };
  }

  private static void require(boolean holds, X509Certificate certificate, String otherwise)
      throws CertificateException {
    if (!holds) {
      throw new CertificateException(certificate.getSubjectX500Principal() + " " + otherwise);
    }
  }
}
