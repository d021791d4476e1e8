package io.hydrion.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.engine.Server;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.NeedsPosix;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a configuration never leaves Hydrion more exposed than it would leave Redis. */
class FailClosedTest {
  private static Settings settings(Config.Builder config) {
    return new Settings(config.build());
  }

  @Test
  void http_isOnLoopback_unlessHttpBindSaysMore() {
    assertThat(settings(Config.builder().bind("*").httpPort(8080)).httpAddresses())
        .containsExactly("127.0.0.1", "-::1");
    assertThat(settings(Config.builder().set("http-bind", "*")).httpAddresses())
        .containsExactly("*");
  }

  @Test
  void http_isOffWithTheTcpPort_unlessHttpPortIsSet() {
    assertThat(settings(Config.builder().set("port", "0")).httpAddresses()).isEmpty();
    assertThat(settings(Config.builder().bind("")).httpAddresses()).isEmpty();
    assertThat(
            settings(Config.builder().file(Path.of("conf/hydrion.conf")).set("port", "0"))
                .httpAddresses())
        .isEmpty();
    assertThat(settings(Config.builder().set("http-port", "0")).httpAddresses()).isEmpty();
    assertThat(settings(Config.builder().set("port", "0").httpPort(9080)).httpAddresses())
        .isNotEmpty();
  }

  @Test
  void slotStatistics_areRefused() {
    String name = "cluster-slot-stats-enabled";
    assertThatThrownBy(() -> Config.builder().set(name, "yes").build())
        .hasMessageContaining("is not supported");
    assertThat(settings(Config.builder().set(name, "no")).set(name, "yes"))
        .contains("is not supported");
  }

  @ParameterizedTest
  @CsvSource({
    "bind-source-addr, 10.0.0.1",
    "socket-mark-id, 7",
    "unixsocketgroup, app",
    "tls-groups, X25519"
  })
  void missingSafeguard_stopsTheStart_andCannotBeSet(String name, String value) {
    assertThatThrownBy(() -> Config.builder().set(name, value).build())
        .isInstanceOf(ConfigException.class)
        .hasMessage("'" + name + "' is a security setting that Hydrion cannot honour");
    Directive<?> directive = Directive.of(name);
    Settings settings =
        settings(Config.builder().set(name, value).set(name, directive.defaultText()));
    assertThat(settings.set("hz", "20", name, value)).startsWith("ERR CONFIG SET failed");
    assertThat(settings.text(directive)).isEqualTo(directive.defaultText());
    assertThat(settings.get(Directives.HZ)).isEqualTo(10);
  }

  @Test
  void embeddedServer_refusesToHideUserData_sinceTheLogIsItsHosts() {
    Config.Builder config = Config.builder().set("port", "0");
    try (Hydrion server = Hydrion.start(config.build())) {
      assertThat(TestServers.settings(server).set("hide-user-data-from-log", "yes"))
          .contains("cannot honour");
    }
    Config hiding = config.set("hide-user-data-from-log", "yes").build();
    assertThatThrownBy(() -> Hydrion.start(hiding).close()).hasMessageContaining("cannot honour");
  }

  @Test
  void embeddedServer_logsItsWarnings() {
    Config config = Config.builder().port(0).bind("127.0.0.1").set("daemonize", "yes").build();
    try (LogLines log = new LogLines(Server.class.getName())) {
      Hydrion.start(config).close();
      assertThat(log.lines()).anyMatch(line -> line.contains("'daemonize'"));
    }
  }

  @Test
  void process_needsAListener_butAnEmbeddedServerDoesNot() {
    Config.Builder config = Config.builder().set("port", "0");
    assertThatThrownBy(() -> Server.listen(settings(config)).close())
        .hasMessage("Configured to not listen anywhere, exiting.");
    try (Hydrion server = Hydrion.start(config.build())) {
      assertThat(server.client().call("DBSIZE")).isEqualTo(0L);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "logfile, ./secret.1, encryption-key-file",
    "logfile, secret, encryption-key-file",
    "audit-logfile, link, encryption-key-file",
    "pidfile, secret.1, tls-key-file",
    "dbfilename, secret.1, tls-client-key-file",
    "aclfile, secret.1, tls-cert-file",
    "unixsocket, secret.1, tls-ca-cert-file"
  })
  @NeedsPosix
  void fileThatIsWritten_cannotBeAKey(
      String writer, String name, String reader, @TempDir Path directory) throws IOException {
    Path key = Files.writeString(directory.resolve("secret.1"), "key");
    Files.createSymbolicLink(directory.resolve("link"), key);
    Config.Builder config = Config.builder().dir(directory).set(reader, key.toString());
    assertThatThrownBy(config.set(writer, name)::build)
        .isInstanceOf(ConfigException.class)
        .hasMessageContainingAll(writer, reader);
    assertThat(key).hasContent("key");
  }

  @Test
  void key_cannotBeAmongTheData_norBeMadeTheSnapshot(@TempDir Path directory) throws IOException {
    Config.Builder config = Config.builder().dir(directory).set("enable-protected-configs", "yes");
    assertThatThrownBy(config.set("encryption-key-file", "events/key")::build)
        .hasMessageContaining("events-dirname");
    Path keys = Files.createDirectory(directory.resolve("keys"));
    Settings settings = settings(config.set("encryption-key-file", "keys/key"));
    assertThat(settings.set("dbfilename", "key")).isNull();
    assertThat(settings.set("dir", keys.toString())).contains("encryption-key-file");
    assertThat(settings.set("tls-key-file", "key")).contains("dbfilename");
  }
}
