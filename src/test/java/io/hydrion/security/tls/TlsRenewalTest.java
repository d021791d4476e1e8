package io.hydrion.security.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.Certificates;
import io.hydrion.config.Config;
import io.hydrion.engine.EngineParts;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.TestPorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a server loads renewed certificates by itself. */
@Integration
class TlsRenewalTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(ints = {7, 100})
  void renewedFiles_areLoadedOnceTheyAreComplete(int cutAt) throws Exception {
    Map<String, String> old = new Certificates(directory).directives("old");
    Map<String, String> renewed = new Certificates(directory).directives("renewed");
    Path certificateFile = Path.of(old.get("tls-cert-file"));
    String certificate = Files.readString(Path.of(renewed.get("tls-cert-file")));
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").dir(directory);
    old.forEach(config::set);
    config.set("tls-port", "" + TestPorts.free()).set("tls-auto-reload-interval", "1");
    try (Hydrion server = Hydrion.start(config.build());
        LogLines log = new LogLines(Tls.class.getName())) {
      Tls tls = EngineParts.tls(TestServers.engine(server));

      Files.writeString(certificateFile, certificate + certificate.substring(0, cutAt));
      await().atMost(TIMEOUT).until(() -> log.lines().toString().contains("is incomplete"));
      String parameters =
          "-----BEGIN X9.42 DH PARAMETERS-----\nAAAA\n-----END X9.42 DH PARAMETERS-----\n";
      Files.writeString(certificateFile, certificate + parameters);
      await().atMost(TIMEOUT).until(() -> log.lines().toString().contains("is not the key of"));
      assertThat(tls.certificates().server().getSubjectX500Principal()).hasToString("CN=old");

      Files.write(
          Path.of(old.get("tls-key-file")),
          Files.readAllBytes(Path.of(renewed.get("tls-key-file"))));
      await()
          .atMost(TIMEOUT)
          .until(
              () ->
                  tls.certificates()
                      .server()
                      .getSubjectX500Principal()
                      .getName()
                      .equals("CN=renewed"));
      assertThat(tls.certificates().authority().getSubjectX500Principal())
          .hasToString("CN=renewed");
    }
  }
}
