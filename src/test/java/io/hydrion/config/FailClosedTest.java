package io.hydrion.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.engine.Server;
import io.hydrion.testing.LogLines;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A configuration exposes no more here than in Redis. */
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

  @ParameterizedTest
  @CsvSource({"hide-user-data-from-log, yes", "bind-source-addr, 10.0.0.1", "socket-mark-id, 7"})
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
  void embeddedServer_logsItsWarnings() {
    Config config = Config.builder().port(0).bind("127.0.0.1").set("daemonize", "yes").build();
    try (LogLines log = new LogLines(Server.class.getName())) {
      Hydrion.start(config).close();
      assertThat(log.lines()).anyMatch(line -> line.contains("'daemonize'"));
    }
  }
}
