package io.hydrion.security.tls;

import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.Signature;
import java.util.Base64;
import java.util.HexFormat;
import java.util.UUID;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.security.auth.x500.X500Principal;

/**
 * A new key and its certificate for the loopback interface, for tests. The JDK has no public way to
 * make one, and a library for it would be half as large as Hydrion. Immutable.
 */
public final class SelfSignedCertificate {
  // Tags of DER
  private static final int INTEGER = 0x02;
  private static final int BIT_STRING = 0x03;
  private static final int OCTET_STRING = 0x04;
  private static final int OID = 0x06;
  private static final int UTC_TIME = 0x17;
  private static final int GENERALIZED_TIME = 0x18;
  private static final int SEQUENCE = 0x30;

  // Tags within a certificate (RFC 5280)
  private static final int VERSION = 0xa0;
  private static final int EXTENSIONS = 0xa3;
  private static final int DNS_NAME = 0x82;
  private static final int IP_ADDRESS = 0x87;

  private static final String ECDSA_WITH_SHA256 = "2a8648ce3d040302";
  private static final String SUBJECT_ALTERNATIVE_NAME = "551d11";

  private final Path file;
  private final Path keyFile;
  private final SSLContext trustingContext;

  /** Writes the two PEM files into a directory that only their owner can read. */
  public SelfSignedCertificate(Path directory) throws IOException {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(256);
      KeyPair keys = generator.generateKeyPair();
      file = write(directory.resolve("server.crt"), "CERTIFICATE", certificate(keys));
      keyFile =
          write(directory.resolve("server.key"), "PRIVATE KEY", keys.getPrivate().getEncoded());
      KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
      trusted.load(null, null);
      trusted.setCertificateEntry("server", Pem.certificates(file).getFirst());
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(trusted);
      trustingContext = SSLContext.getInstance("TLS");
      trustingContext.init(null, trust.getTrustManagers(), null);
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot make a certificate", e);
    }
  }

  public Path file() {
    return file;
  }

  public Path keyFile() {
    return keyFile;
  }

  /** Returns an SSL context for clients that trusts only this certificate. */
  public SSLContext trustingContext() {
    return trustingContext;
  }

  private static byte[] certificate(KeyPair keys) throws GeneralSecurityException {
    byte[] algorithm = der(SEQUENCE, der(OID, hex(ECDSA_WITH_SHA256)));
    byte[] name = new X500Principal("CN=Hydrion test " + UUID.randomUUID()).getEncoded();
    byte[] hosts =
        der(SEQUENCE, der(DNS_NAME, Bytes.of("localhost")), der(IP_ADDRESS, hex("7f000001")));
    byte[] extension =
        der(SEQUENCE, der(OID, hex(SUBJECT_ALTERNATIVE_NAME)), der(OCTET_STRING, hosts));
    byte[] content =
        der(
            SEQUENCE,
            der(VERSION, der(INTEGER, hex("02"))),
            der(INTEGER, hex("01")), // the serial number
            algorithm,
            name,
            der( // the certificate never expires, however a test sets the clock
                SEQUENCE,
                der(UTC_TIME, Bytes.of("700101000000Z")),
                der(GENERALIZED_TIME, Bytes.of("99991231235959Z"))),
            name,
            keys.getPublic().getEncoded(),
            der(EXTENSIONS, der(SEQUENCE, extension)));
    Signature signature = Signature.getInstance("SHA256withECDSA");
    signature.initSign(keys.getPrivate());
    signature.update(content);
    return der(SEQUENCE, content, algorithm, der(BIT_STRING, hex("00"), signature.sign()));
  }

  /** Encodes a DER element of less than 64 KiB. */
  private static byte[] der(int tag, byte[]... parts) {
    int length = 0;
    for (byte[] part : parts) {
      length += part.length;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length > 0xff) {
      out.write(0x82);
      out.write(length >> 8);
    } else if (length > 0x7f) {
      out.write(0x81);
    }
    out.write(length);
    for (byte[] part : parts) {
      out.writeBytes(part);
    }
    return out.toByteArray();
  }

  private static byte[] hex(String digits) {
    return HexFormat.of().parseHex(digits);
  }

  private static Path write(Path file, String label, byte[] der) throws IOException {
    String text = Base64.getMimeEncoder(64, Bytes.of("\n")).encodeToString(der);
    return Files.writeString(
        file, "-----BEGIN " + label + "-----\n" + text + "\n-----END " + label + "-----\n");
  }
}
