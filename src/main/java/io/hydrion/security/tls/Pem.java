package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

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
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A block of a PEM file (RFC 7468): its label, and the text between its two boundaries. */
public record Pem(String label, String text) {
  private static final int FILE_BYTES_MAX = 4 << 20;
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);

  static List<Pem> read(Path file) throws IOException {
    byte[] bytes;
    try (InputStream in = Files.newInputStream(file)) {
      bytes = in.readNBytes(FILE_BYTES_MAX + 1);
    } catch (IOException e) {
      throw new IOException(file + ": " + OsErrors.text(e), e);
    }
    if (bytes.length > FILE_BYTES_MAX) {
      throw new IOException(file + ": too large for a PEM file");
    }
    List<Pem> blocks = new ArrayList<>();
    for (Matcher found = BLOCK.matcher(new String(bytes, ISO_8859_1)); found.find(); ) {
      blocks.add(new Pem(found.group(1), found.group(2)));
    }
    return blocks;
  }

  /** The certificates of a file, in its order; at least one. */
  public static List<X509Certificate> certificates(Path file) throws IOException {
    List<X509Certificate> certificates = new ArrayList<>();
    try {
      CertificateFactory factory = CertificateFactory.getInstance("X.509");
      for (Pem block : read(file)) {
        if (block.label.equals("CERTIFICATE")) {
          InputStream der = new ByteArrayInputStream(block.der());
          certificates.add((X509Certificate) factory.generateCertificate(der));
        }
      }
    } catch (GeneralSecurityException e) {
      throw new IOException(file + ": " + e.getMessage(), e);
    }
    if (certificates.isEmpty()) {
      throw new IOException(file + ": no certificate in PEM format");
    }
    return certificates;
  }

  byte[] der() throws GeneralSecurityException {
    try {
      return Base64.getMimeDecoder().decode(text);
    } catch (IllegalArgumentException e) {
      throw new GeneralSecurityException("invalid Base64", e);
    }
  }

  /** Without the text, which may be a private key. */
  @Override
  public String toString() {
    return label;
  }
}
