package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.io.OsErrors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A block of a PEM file (RFC 7468): its label, and the text between its two boundaries. */
record Pem(String label, String text) {
  private static final int FILE_BYTES_MAX = 4 << 20;
  private static final String BEGIN = "-----BEGIN";
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 .#]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);
  private static final Set<String> CERTIFICATES =
      Set.of("CERTIFICATE", "TRUSTED CERTIFICATE", "X509 CERTIFICATE");

  static List<Pem> read(Path file) throws IOException {
    List<Pem> blocks = new ArrayList<>();
    for (Matcher found = BLOCK.matcher(content(file)); found.find(); ) {
      blocks.add(new Pem(found.group(1), found.group(2)));
    }
    return blocks;
  }

  /** Whether a file has a block that begins but does not end, as while it is being written. */
  static boolean isCutOff(Path file) throws IOException {
    String rest = BLOCK.matcher(content(file)).replaceAll("");
    String lastLine = rest.substring(rest.lastIndexOf('\n') + 1);
    return rest.contains(BEGIN) || (!lastLine.isEmpty() && BEGIN.startsWith(lastLine));
  }

  static String content(Path file) throws IOException {
    byte[] bytes;
    try (InputStream in = Files.newInputStream(file)) {
      bytes = in.readNBytes(FILE_BYTES_MAX + 1);
    } catch (IOException e) {
      throw new IOException(file + ": " + OsErrors.text(e), e);
    }
    if (bytes.length > FILE_BYTES_MAX) {
      throw new IOException(file + ": too large for a PEM file");
    }
    return new String(ByteOrderMark.toUtf8(bytes), ISO_8859_1);
  }

  /** The certificates of a file, in its order; at least one. */
  static List<X509Certificate> certificates(Path file) throws IOException {
    List<X509Certificate> certificates = new ArrayList<>();
    try {
      for (Pem block : certificateBlocks(file)) {
        certificates.add(block.certificate());
      }
    } catch (GeneralSecurityException e) {
      throw invalidCertificate(file, certificates.size(), e);
    }
    return certificates;
  }

  static List<Pem> certificateBlocks(Path file) throws IOException {
    List<Pem> blocks =
        read(file).stream().filter(each -> CERTIFICATES.contains(each.label)).toList();
    if (blocks.isEmpty()) {
      throw new IOException(file + ": no certificate in PEM format");
    }
    return blocks;
  }

  static IOException invalidCertificate(Path file, int index, GeneralSecurityException cause) {
    return new IOException(
        "%s: certificate %s is invalid: %s".formatted(file, index + 1, cause.getMessage()), cause);
  }

  /** The certificate with which this block begins. */
  X509Certificate certificate() throws GeneralSecurityException {
    return (X509Certificate)
        CertificateFactory.getInstance("X.509")
            .generateCertificate(new ByteArrayInputStream(der()));
  }

  byte[] der() throws GeneralSecurityException {
    try {
      return Base64.getMimeDecoder().decode(text);
    } catch (IllegalArgumentException e) {
      throw new GeneralSecurityException("invalid Base64", e);
    }
  }

  /** Returns only the PEM label, because the content may be a private key. */
  @Override
  public String toString() {
    return label;
  }
}
