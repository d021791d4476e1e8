package io.hydrion.security.tls;

import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** An ASN.1 DER element, for the few structures that the JDK does not decode. */
final class Der {
  private static final int LENGTH_BYTES_MAX = 3;

  final int tag;
  final byte[] content;

  private Der(int tag, byte[] content) {
    this.tag = tag;
    this.content = content;
  }

  /** Parses consecutive DER elements. */
  static List<Der> all(byte[] bytes) throws CertificateException {
    List<Der> elements = new ArrayList<>();
    for (int at = 0; at < bytes.length; ) {
      require(bytes.length - at >= 2);
      int tag = bytes[at++] & 0xff;
      int length = bytes[at++];
      if (length < 0) {
        int end = at + (length & 0x7f);
        require(end - at <= LENGTH_BYTES_MAX && end <= bytes.length);
        for (length = 0; at < end; at++) {
          length = (length << 8) | (bytes[at] & 0xff);
        }
      }
      require(length <= bytes.length - at);
      elements.add(new Der(tag, Arrays.copyOfRange(bytes, at, at + length)));
      at += length;
    }
    return elements;
  }

  /** Parses exactly one DER element, and returns its content. */
  static byte[] unwrap(byte[] bytes) throws CertificateException {
    List<Der> elements = all(bytes);
    require(elements.size() == 1);
    return elements.getFirst().content;
  }

  private static void require(boolean holds) throws CertificateException {
    if (!holds) {
      throw new CertificateException("invalid DER");
    }
  }
}
