package io.hydrion.security.tls;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestPorts;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests that INFO reports TLS certificates in the same fields as Valkey. */
class CertificateExpiryTest extends StoreServers {
  private static String field(Hydrion server, String name) {
    return String.valueOf(run(server.client(), "INFO tls"))
        .replaceAll("(?s).*\ntls_" + name + ":(\\w+).*", "$1");
  }

  private static long daysLeft(Hydrion server, String role) {
    return Math.round(Long.parseLong(field(server, role + "_cert_expires_in_seconds")) / 86_400.0);
  }

  @Test
  void withoutTls_thereAreNone() {
    Hydrion server = start("server");
    assertThat(field(server, "server_cert_serial")).isEqualTo("none");
    assertThat(field(server, "server_cert_expires_in_seconds")).isEqualTo("0");
  }

  @Test
  @Integration
  void timeLeft_followsTheClock_andARenewal() throws Exception {
    TestAuthority files = new TestAuthority(directory);
    clock.advanceMillis(System.currentTimeMillis() - clock.millis());
    try (Hydrion server = Hydrion.start(files.config(TestPorts.free()).build(), clock)) {
      String serial = field(server, "server_cert_serial");
      assertThat(serial).matches("([0-9A-F]{2})+");
      assertThat(field(server, "client_cert_serial")).isEqualTo("none");
      assertThat(daysLeft(server, "server")).isEqualTo(2);
      assertThat(daysLeft(server, "ca")).isEqualTo(30);
      clock.advanceMillis(Duration.ofDays(3).toMillis());
      assertThat(daysLeft(server, "server")).isZero();

      files.issue("server", "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes", 10);
      check(
          server.client(),
          "CONFIG SET tls-client-cert-file %s tls-client-key-file %s"
              .formatted(files.file("server.crt"), files.file("server.key")),
          "OK");
      assertThat(field(server, "server_cert_serial")).isNotEqualTo(serial);
      assertThat(daysLeft(server, "server")).isEqualTo(7);
      assertThat(daysLeft(server, "client")).isEqualTo(7);
    }
  }
}
