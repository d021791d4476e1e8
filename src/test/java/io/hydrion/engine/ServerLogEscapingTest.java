package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.DefaultConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
      Configurator.reconfigure(new DefaultConfiguration()); // writes what is queued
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
}
