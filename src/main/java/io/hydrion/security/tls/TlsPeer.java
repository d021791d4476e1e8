package io.hydrion.security.tls;

import io.hydrion.util.text.ConfigText;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;

/**
 * The other end of a connection whose handshake is complete.
 *
 * @param userNames what its certificate has in the field that {@code tls-auth-clients-user} names,
 *     with a character for each byte; empty without a certificate
 */
public record TlsPeer(List<String> userNames) {
  // The tags of GeneralName in RFC 5280.
  static final Integer DNS_NAME = 2;
  private static final Integer URI_NAME = 6;

  static TlsPeer of(SSLSession session, String field) {
    if (field.equals("off")) {
      return new TlsPeer(List.of());
    }
    try {
      X509Certificate certificate = (X509Certificate) session.getPeerCertificates()[0];
      List<String> names =
          field.equals("CN") ? commonName(certificate) : alternativeNames(certificate, URI_NAME);
      return new TlsPeer(names.stream().map(ConfigText::toByteString).toList());
    } catch (SSLPeerUnverifiedException | NamingException | CertificateParsingException e) {
      return new TlsPeer(List.of());
    }
  }

  /** Returns the first common name (CN) of the certificate's subject, or an empty list. */
  private static List<String> commonName(X509Certificate certificate) throws NamingException {
    for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
      Attribute name = part.toAttributes().get("CN");
      if (name != null && name.get() instanceof String text) {
        return List.of(text);
      }
    }
    return List.of();
  }

  static List<String> alternativeNames(X509Certificate certificate, Integer tag)
      throws CertificateParsingException {
    List<String> found = new ArrayList<>();
    Collection<List<?>> names = certificate.getSubjectAlternativeNames();
    if (names != null) {
      for (List<?> name : names) {
        if (tag.equals(name.get(0)) && name.get(1) instanceof String text) {
          found.add(text);
        }
      }
    }
    return found;
  }
}
