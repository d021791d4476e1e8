package io.hydrion.security.tls;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CipherSuitesTest {
  @ParameterizedTest
  @CsvSource({
    "ECDHE-RSA-AES256-GCM-SHA384:AES128-SHA:ECDHE-ECDSA-CHACHA20-POLY1305, RSA_AES_256"
        + " ECDSA_CHACHA20",
    "HIGH:!aNULL:!MD5:!RSA:!ECDSA:!AES128, RSA_AES_256 RSA_CHACHA20",
    "!AES:aRSA, RSA_CHACHA20",
    "aRSA:-AES:aRSA+AES128, RSA_CHACHA20 RSA_AES_128",
    "EECDH+AESGCM+aRSA:+AES128, RSA_AES_256 RSA_AES_128",
    "aRSA:@STRENGTH, RSA_AES_256 RSA_CHACHA20 RSA_AES_128"
  })
  void ciphers_areSelectedAsByOpenSsl(String rules, String expected) {
    assertThat(CipherSuites.ofCiphers(rules))
        .map(name -> name.replaceAll("TLS_ECDHE_|WITH_|_GCM.*|_POLY.*", ""))
        .containsExactly(expected.split(" "));
  }
}
