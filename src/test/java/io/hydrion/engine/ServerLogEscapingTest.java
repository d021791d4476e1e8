package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.util.text.UserData;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.DefaultConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerLogEscapingTest {
  @TempDir Path directory;

  @Test
  void textInAMessageOrAnException_beginsNoEntry() throws IOException {
    Path file = directory.resolve("log");
    String forged = "a\n1:M forged\r\u001b\u2028";
    ServerLog.start(new Settings(Config.builder().set("logfile", file.toString()).build()));
    try {
      LogManager.getLogger(getClass()).warn("<{}>", forged, new IOException(forged));
      LogManager.getLogger(getClass()).warn("<next>");
    } finally {
      Configurator.reconfigure(new DefaultConfiguration()); // flushes queued log lines
    }
    List<String> lines = Files.readAllLines(file);
    assertThat(lines.getFirst()).endsWith(" # <a?1:M forged???>");
    assertThat(lines.subList(1, lines.size() - 1))
        .startsWith("\tjava.io.IOException: a", "\t1:M forged???")
        .allMatch(line -> line.startsWith("\t"));
    assertThat(lines.getLast()).matches("\\d+:[MS] .* # <next>");
  }

  @Test
  void sameFault_isLoggedOnce() throws IOException {
    Path file = directory.resolve("log");
    ServerLog.start(new Settings(Config.builder().set("logfile", file.toString()).build()));
    try {
      for (int i = 0; i < 3; i++) {
        LogManager.getLogger("io.netty").warn("<same>", new IOException("number " + i));
        LogManager.getLogger("io.scalecube").error("<talkative>", new IOException());
        LogManager.getLogger("io.netty").warn("<plain>");
      }
      LogManager.getLogger("io.netty").warn("<other>", new IOException());
    } finally {
      Configurator.reconfigure(new DefaultConfiguration());
    }
    assertThat(Files.readAllLines(file))
        .filteredOn(line -> line.endsWith(">"))
        .map(line -> line.substring(line.indexOf('<')))
        .containsExactly("<same>", "<talkative>", "<plain>", "<plain>", "<plain>", "<other>");
  }

  private List<String> logged(Config.Builder config, Consumer<Logger> logging) throws IOException {
    Path file = directory.resolve("log");
    ServerLog.start(new Settings(config.set("logfile", file.toString()).build()));
    try {
      logging.accept(LogManager.getLogger(getClass()));
    } finally {
      Configurator.reconfigure(new DefaultConfiguration());
    }
    return Files.readAllLines(file);
  }

  @ParameterizedTest
  @CsvSource({"yes, plain", "yes, ecs", "no, plain"})
  void userData_isHiddenOnRequest(String hides, String format) throws IOException {
    List<String> lines =
        logged(
            Config.builder().set("hide-user-data-from-log", hides).set("logfile-format", format),
            log -> {
              log.warn("client {} is called {}", 7, new UserData("secret1"));
              LogManager.getLogger(Config.class).warn("Directive 'daemonize'");
              log.warn("the key 'secret2' occurs twice");
              log.error("failed", new IOException("secret3", new IllegalStateException("secret4")));
            });
    String text = String.join("\n", lines);
    assertThat(text)
        .contains("client 7 is called", "'daemonize'", "occurs twice", "IllegalStateException");
    assertThat(Pattern.compile("secret\\d").matcher(text).results())
        .hasSize(hides.equals("yes") ? 0 : 4);
  }

  @ParameterizedTest
  @CsvSource({"info, 3", "warn, 2", "ERROR, 1"})
  void levelsOfOtherServers_work(String level, int lines) throws IOException {
    Consumer<Logger> all =
        log ->
            Stream.of(Level.values())
                .filter(each -> each.isInRange(Level.ERROR, Level.TRACE))
                .forEach(each -> log.log(each, "line"));
    assertThat(logged(Config.builder().set("loglevel", level), all)).hasSize(lines);
  }
}
