package io.hydrion.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.security.tls.Tls;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that directives of other Redis-compatible servers are recognized, and that misspelled ones
 * get a suggestion.
 */
class ForeignDirectivesTest {
  @TempDir Path directory;

  /** Asserts that Hydrion knows a directive and accepts another server's default value for it. */
  private void accept(String name, String value) {
    assertThat(Directive.find(name)).as(name).isNotNull();
    if (!value.isEmpty()) {
      Config.builder().baseDirectory(directory).set(name, value).build();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"redis-8.8", "valkey-9.1"})
  void recordedDirectives_areKnown(String server) throws IOException {
    List<String> lines =
        Files.readAllLines(Path.of("src/test/resources/directives", server + ".txt"));
    assertThat(lines).hasSizeGreaterThan(200);
    for (String line : lines) {
      if (!line.startsWith("#")) {
        String[] words = (line + " ").split(" ", 2);
        accept(words[0], words[1].strip());
      }
    }
  }

  @Integration
  @ParameterizedTest
  @EnumSource(names = {"REDIS_SERVER", "VALKEY_SERVER"})
  void directivesOfALiveServer_areKnown(Program program) throws Exception {
    int port = TestPorts.free();
    try (RealRedis server = RealRedis.startProgram(program, directory, port, "--port", "" + port)) {
      List<String> pairs = server.call("CONFIG", "GET", "*");
      assertThat(pairs).hasSizeGreaterThan(360);
      for (int i = 0; i < pairs.size(); i += 2) {
        accept(pairs.get(i), pairs.get(i + 1));
      }
    }
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"redis/redis.conf", "valkey/valkey.conf"})
  void debiansFile_isAccepted(String name) throws IOException {
    String text = Files.readString(Program.referenceFolder().resolve("root/etc").resolve(name));
    Path file = directory.resolve("debian.conf");
    Files.writeString(file, text.replaceAll("(?m)^(dir|logfile|include) .*", ""));
    assertThat(Config.builder().file(file).build().warnings())
        .singleElement()
        .asString()
        .contains("daemonize");
  }

  @Test
  void valkeysNames_setOurDirectives() {
    Settings settings = new Settings(Config.builder().set("primaryauth", "a").build());
    assertThat(settings.get(Directives.MASTERAUTH)).isEqualTo("a");
  }

  @ParameterizedTest
  @CsvSource({"log-format, json", "search-workers, 4", "ts-num-threads, 3", "rdma-port, 6379"})
  void missingFeature_isAWarning(String name, String value) {
    Config config = Config.builder().set(name, value).build();
    assertThat(config.warnings()).singleElement().asString().contains(name);
    assertThat(new Settings(config).get(Directives.LOG_FORMAT)).isEqualTo("aof");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          --prot             | Did you mean 'port'?
          --maxmemroy        | Did you mean 'maxmemory'?
          --MaxMemory_Policy | Did you mean 'maxmemory-policy'?
          --slave-readonly   | Did you mean 'slave-read-only'?
          --port=7000        | Write a blank instead of '='.
          --unheard-of       | wrong number of arguments
          """)
  void mistypedName_getsASuggestion(String flag, String end) {
    assertThatThrownBy(() -> Config.builder().arguments(List.of(flag, "1")).build())
        .hasMessageEndingWith(end);
  }

  @Test
  void mistypedVariable_getsASuggestion() {
    Config config = Config.builder().environment(Map.of("HYDRION_MAXMEMROY", "1")).build();
    assertThat(config.warnings())
        .singleElement()
        .asString()
        .endsWith("Did you mean 'HYDRION_MAXMEMORY'?");
  }

  /** These come from the documentation of Redis 8.12 and Valkey 9.2, not from a server. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "rdbcompression zstd",
        "repl-compression lz4",
        "repl-compression 3",
        "forkless-policy prefer-forkless",
        "priority-subnets 10.0.0.0/8 fd00::/8",
        "hash-min-template-entries 4",
        "backupdirname backups",
        "bitmap-default-roaring yes",
        "io-threads-client-types normal replica-compressed",
        "maxmemory-scripts 100mb",
        "maxmemory-scripts 5%",
        "off-cpu-tracking yes"
      })
  void documentedDirectives_areAccepted(String line) {
    String[] words = line.split(" ", 2);
    accept(words[0], words[1]);
  }

  @Test
  void limitForScripts_causesAWarning_butTuningOfThreadsDoesNot() {
    Config config =
        Config.builder()
            .set("maxmemory-scripts", "5%")
            .set("io-threads-client-types", "normal")
            .build();
    assertThat(config.warnings()).singleElement().asString().contains("maxmemory-scripts");
  }

  @Test
  void protectedBusPort_needsTls_onlyInACluster() {
    Config.Builder config =
        Config.builder().baseDirectory(directory).set("cluster-bus-port-protected-mode", "yes");
    new Tls(new Settings(config.build()), new ManualClock()).start();
    Tls node =
        new Tls(new Settings(config.set("cluster-enabled", "yes").build()), new ManualClock());
    assertThatThrownBy(node::start).hasMessageContaining("needs tls-cluster yes");
  }
}
