package io.hydrion.security.tls;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A private key and its certificate chain: the key's own certificate first, then CA certificates in
 * any order.
 */
public record CertifiedKey(PrivateKey key, List<X509Certificate> chain) {
  private static final byte SEQUENCE = 0x30;
  private static final byte OCTET_STRING = 0x04;
  private static final byte[] VERSION_0 = {0x02, 1, 0};

  /**
   * Reads PEM files. The key is in PKCS #8, which may be encrypted, in PKCS #1 or in SEC 1.
   *
   * @throws IOException also when the certificate is not valid now, or is not that of the key
   */
  public static CertifiedKey read(Path certificateFile, Path keyFile, @Nullable String password)
      throws IOException {
    List<X509Certificate> chain = Pem.certificates(certificateFile).stream().distinct().toList();
    X509Certificate own = chain.getFirst();
    try {
      own.checkValidity();
    } catch (CertificateException e) {
      throw new IOException(
          "%s: the certificate is valid only from %s to %s"
              .formatted(
                  certificateFile, own.getNotBefore().toInstant(), own.getNotAfter().toInstant()),
          e);
    }
    Pem block =
        Pem.read(keyFile).stream()
            .filter(each -> each.label().endsWith("PRIVATE KEY"))
            .findFirst()
            .orElseThrow(() -> new IOException(keyFile + ": no private key in PEM format"));
    PublicKey publicKey = own.getPublicKey();
    try {
      PrivateKey key =
          KeyFactory.getInstance(publicKey.getAlgorithm())
              .generatePrivate(pkcs8(block, publicKey, password));
      if (!isPair(key, publicKey)) {
        throw new GeneralSecurityException("it is not the key of " + certificateFile);
      }
      return new CertifiedKey(key, chain);
    } catch (InvalidKeySpecException e) {
      throw new IOException(
          "%s: it is damaged, or is not the key of %s, whose type is %s"
              .formatted(keyFile, certificateFile, publicKey.getAlgorithm()),
          e);
    } catch (GeneralSecurityException e) {
      throw new IOException(keyFile + ": " + e.getMessage(), e);
    }
  }

  /** Returns key managers that present this key with its certificate chain unchanged. */
  public KeyManagerFactory keyManagers() throws SSLException {
    try {
      // Use JKS, because a PKCS #12 key store accepts only ordered certificate chains.
      KeyStore store = KeyStore.getInstance("JKS");
      store.load(null, null);
      store.setKeyEntry("own", key, new char[0], chain.toArray(X509Certificate[]::new));
      KeyManagerFactory keys =
          KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, new char[0]);
      return keys;
    } catch (GeneralSecurityException | IOException e) {
      throw new SSLException(e.getMessage(), e);
    }
  }

  /** As in OpenSSL, a certificate that is alone in its file is sent with its known issuers. */
  CertifiedKey completedFrom(List<Authority> authorities) {
    if (chain.size() > 1) {
      return this;
    }
    List<X509Certificate> whole = new ArrayList<>(chain);
    for (int i = 0; i < whole.size(); i++) {
      for (Authority each : authorities) {
        if (!each.isSelfSigned()
            && !whole.contains(each.certificate())
            && Authority.hasIssued(each.certificate(), whole.get(i))) {
          whole.add(each.certificate());
        }
      }
    }
    return new CertifiedKey(key, List.copyOf(whole));
  }

  private static PKCS8EncodedKeySpec pkcs8(Pem block, PublicKey of, @Nullable String password)
      throws GeneralSecurityException {
    if (block.text().contains("Proc-Type:")) {
      throw new GeneralSecurityException(
          "the key is encrypted in OpenSSL's legacy format; convert it with openssl pkcs8 -topk8");
    }
    return switch (block.label()) {
      case "PRIVATE KEY" -> new PKCS8EncodedKeySpec(block.der());
      case "ENCRYPTED PRIVATE KEY" -> decrypt(block.der(), password);
      case "RSA PRIVATE KEY", "EC PRIVATE KEY" ->
          new PKCS8EncodedKeySpec(
              der(SEQUENCE, VERSION_0, algorithmIdentifier(of), der(OCTET_STRING, block.der())));
      default -> throw new GeneralSecurityException("unsupported format: " + block.label());
    };
  }

  private static PKCS8EncodedKeySpec decrypt(byte[] der, @Nullable String password)
      throws GeneralSecurityException {
    if (password == null) {
      throw new GeneralSecurityException("the key is encrypted, and there is no password");
    }
    try {
      EncryptedPrivateKeyInfo info = new EncryptedPrivateKeyInfo(der);
      String scheme =
          info.getAlgName().equals("PBES2") ? "" + info.getAlgParameters() : info.getAlgName();
      Cipher cipher = Cipher.getInstance(scheme);
      cipher.init(
          Cipher.DECRYPT_MODE,
          SecretKeyFactory.getInstance(scheme)
              .generateSecret(new PBEKeySpec(password.toCharArray())),
          info.getAlgParameters());
      return info.getKeySpec(cipher);
    } catch (IOException | GeneralSecurityException e) {
      throw new GeneralSecurityException(
          "wrong password, or a cipher other than AES-128 and AES-256: " + e.getMessage(), e);
    }
  }

  /**
   * Returns the AlgorithmIdentifier from a public key's SubjectPublicKeyInfo, which is needed to
   * wrap a bare private key in PKCS #8.
   */
  private static byte[] algorithmIdentifier(PublicKey key) {
    byte[] info = key.getEncoded();
    int from = 2 + (info[1] < 0 ? info[1] & 0x7f : 0);
    return Arrays.copyOfRange(info, from, from + 2 + (info[from + 1] & 0x7f));
  }

  /** A DER element of less than 64 KiB. */
  private static byte[] der(byte tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    ByteBuffer out = ByteBuffer.allocate(4 + length).put(tag);
    if (length > 0xff) {
      out.put((byte) 0x82).putShort((short) length);
    } else if (length > 0x7f) {
      out.put((byte) 0x81).put((byte) length);
    } else {
      out.put((byte) length);
    }
    Arrays.stream(parts).forEach(out::put);
    return Arrays.copyOf(out.array(), out.position());
  }

  private static boolean isPair(PrivateKey key, PublicKey publicKey)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (key.getAlgorithm()) {
              case "RSA" -> "SHA256withRSA";
              case "EC" -> "SHA256withECDSA";
              default -> key.getAlgorithm();
            });
    signature.initSign(key);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    return signature.verify(signed);
  }

  @Override
  public String toString() {
    X509Certificate own = chain.getFirst();
    return own.getSubjectX500Principal() + ", valid until " + own.getNotAfter().toInstant();
  }
}
