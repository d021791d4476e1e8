package io.hydrion.console;

import static io.hydrion.console.Browser.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;

/**
 * The base class of the web console tests. It starts one browser per test class and one server per
 * test.
 */
@Timeout(180)
@Integration
abstract class ConsoleFixture {
  @AutoClose static Browser browser;

  @AutoClose final HttpServerFixture http = new HttpServerFixture();
  final HydrionClient client = http.server.client();

  @BeforeAll
  static void startBrowser() {
    browser = new Browser();
  }

  @AfterEach
  void nothingWasThrownOrBlocked() {
    assertThat(browser.errors()).isEmpty();
  }

  /**
   * Runs a command and returns its reply. Arguments and replies are strings with one character per
   * byte.
   */
  String call(String... command) {
    return text(client.call(Stream.of(command).map(Bytes::of).toArray(byte[][]::new)));
  }

  static String text(@Nullable Object reply) {
    return switch (reply) {
      case byte[] bytes -> Bytes.string(bytes);
      case List<?> list -> list.stream().map(ConsoleTest::text).collect(Collectors.joining(" "));
      case null, default -> String.valueOf(reply);
    };
  }

  void open(String view) {
    browser.open(http.server, view);
  }

  static void showKey(String escaped) {
    browser.go("keys?key=" + URLEncoder.encode(escaped, StandardCharsets.UTF_8));
    eventually(
        () ->
            assertThat(browser.run("return document.querySelector('h2')?.innerText"))
                .isEqualTo(escaped));
  }
}
