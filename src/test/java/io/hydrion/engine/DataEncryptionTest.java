package io.hydrion.engine;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.cli.CheckLog;
import io.hydrion.cli.CheckRdb;
import io.hydrion.cli.Decrypt;
import io.hydrion.cli.Keygen;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.UnixPrintStream;
import io.hydrion.tool.Tool;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.PortableFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.DefaultConfiguration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DataEncryptionTest {
  private static final String MARKER = "a-value-to-hide";
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  @TempDir Path data;
  @TempDir Path other;
  private String key;
  private String format = "aof";

  @BeforeEach
  void makeKey() throws IOException {
    key = TestKeys.write(other.resolve("key"), 1).toString();
  }

  private Hydrion start(String keyFile, String... more) {
    String[] settings = {
      "appendonly",
      "yes",
      "log-format",
      format,
      "rdbcompression",
      "no",
      "repl-diskless-sync-delay",
      "0",
      "encryption-key-file",
      keyFile
    };
    return TestServers.start(KeptServers.config(data, settings, more));
  }

  private void fill(String keyFile) {
    try (Hydrion server = start(keyFile)) {
      fill(server.client());
    }
  }

  private static void fill(HydrionClient client) {
    run(client, "SET", "early", MARKER);
    run(client, "BGREWRITEAOF");
    await().atMost(AWAIT_TIMEOUT).until(() -> info(client, "aof_rewrite_in_progress").equals("0"));
    run(client, "SET", "late", MARKER);
    run(client, "EVENT.APPEND", "stream", MARKER, "ID", MARKER);
    assertThat(run(client, "SAVE")).contains("OK");
  }

  private static void assertFilled(Hydrion server) {
    try (server) {
      assertThat(run(server.client(), "GET", "early")).contains(MARKER);
      assertThat(run(server.client(), "GET", "late")).contains(MARKER);
      assertThat(run(server.client(), "EVENT.READ", "stream")).contains(MARKER);
    }
  }

  private static Map<Path, String> contents(Path directory) throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        contents.put(file, Files.readString(file, ISO_8859_1));
      }
    }
    contents.remove(directory.resolve("hydrion.lock"));
    return contents;
  }

  private static List<Path> grep(Path directory, String text) throws IOException {
    return contents(directory).entrySet().stream()
        .filter(file -> file.getValue().contains(text))
        .map(Map.Entry::getKey)
        .toList();
  }

  private void assertRefused(String message, String keyFile, String... more) throws IOException {
    Map<Path, String> before = contents(data);
    assertThatThrownBy(() -> start(keyFile, more).close()).hasMessageContaining(message);
    assertThat(contents(data)).isEqualTo(before);
  }

  private Path lastLog() throws IOException {
    return contents(data).keySet().stream()
        .filter(file -> file.toString().matches(".*(incr\\.aof|\\.wal)"))
        .toList()
        .getLast();
  }

  private static void change(Path file, int fromEnd) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length - fromEnd] ^= 1;
    Files.write(file, bytes);
  }

  private static String tool(Function<PrintStream, Tool> tool, int status, Object... args) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    List<String> words = Stream.of(args).map(String::valueOf).toList();
    int actual = Main.run(tool.apply(new UnixPrintStream(out, ISO_8859_1)), words);
    assertThat(actual).as(out.toString(ISO_8859_1)).isEqualTo(status);
    return out.toString(ISO_8859_1);
  }

  private static String checkLog(int status, Object... args) {
    return tool(out -> new CheckLog(out, InputStream.nullInputStream()), status, args);
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void noFile_isPlaintext_andAllSurvivesARestart(String logFormat) throws IOException {
    format = logFormat;
    fill(key);
    assertThat(grep(data, MARKER)).isEmpty();
    assertThat(contents(data).values())
        .allMatch(text -> text.isEmpty() || EncryptionKeys.isEncrypted(text.getBytes(ISO_8859_1)));
    assertFilled(start(key));
    assertFilled(start(key, "appendonly", "no"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void plaintext_isMigratedOnRequest_andKeysAreRotated(String logFormat) throws IOException {
    format = logFormat;
    fill("");
    Files.copy(data.resolve("dump.rdb"), data.resolve("temp-12-ab.rdb"));
    assertThat(grep(data, MARKER)).hasSizeGreaterThanOrEqualTo(5);
    assertRefused("encryption-migrate", key);
    assertFilled(start(key, "encryption-migrate", "yes"));
    assertThat(grep(data, MARKER)).isEmpty();

    tool(Keygen::new, 0, "--rotate", key);
    assertFilled(start(key));
    Path onlyNew = other.resolve("new");
    Files.write(onlyNew, Files.readAllLines(Path.of(key)).subList(0, 1));
    assertRefused("a key that is not in", onlyNew.toString());
    start(key, "encryption-migrate", "yes").close();
    assertFilled(start(onlyNew.toString()));
  }

  @Test
  void embeddedEventStore_refusesEncryptedEvents_andChangesNothing() throws IOException {
    fill(key);
    Map<Path, String> before = contents(data);

    assertThatThrownBy(() -> EventStore.open(data.resolve("events")).close())
        .hasMessageContaining("is encrypted");

    assertThat(contents(data)).isEqualTo(before);
  }

  @Test
  void wrongOrMissingKey_stopsTheStart_evenIfTheFileWouldNotBeRead() throws IOException {
    try (Hydrion server = start(key, "appendonly", "no")) {
      run(server.client(), "SAVE");
    }
    String wrong = TestKeys.write(other.resolve("wrong"), 2).toString();
    assertRefused("dump.rdb is encrypted with a key that is not in", wrong);
    assertRefused("a key that is not in", wrong, "encryption-migrate", "yes");
    assertRefused("dump.rdb is encrypted, but encryption-key-file is not set", "");
    assertRefused("No such file", other.resolve("none").toString());
    assertRefused("is not a key", Files.writeString(other.resolve("bad"), "word").toString());
    assertRefused("needs an encryption-key-file", "", "encryption-migrate", "yes");
  }

  @Test
  void keyFile_isNeverEncryptedWithItself() throws IOException {
    fill("");
    Path inside = TestKeys.write(data.resolve("events/key"), 1);
    assertRefused("would overwrite the file of", inside.toString(), "encryption-migrate", "yes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void changedByteAtTheEndOfTheLog_isCutOffOnlyByCheckLog(String logFormat) throws IOException {
    format = logFormat;
    fill(key);
    Path log = lastLog();
    assertThat(checkLog(0, "--key-file", key, log.getParent())).contains("are valid");
    change(log, 20);
    assertRefused(log + " is damaged", key);

    Map<Path, String> before = contents(data);
    Path wrong = TestKeys.write(other.resolve("wrong"), 2);
    assertThat(checkLog(1, "--fix", "--yes", log.getParent())).contains("--key-file");
    assertThat(checkLog(1, "--fix", "--yes", "--key-file", wrong, log.getParent()))
        .contains("a key that is not in");
    assertThat(checkLog(1, "--key-file", key, log.getParent())).contains("authentication");
    assertThat(contents(data)).isEqualTo(before);

    checkLog(0, "--fix", "--yes", "--key-file", key, log.getParent());
    try (Hydrion server = start(key)) {
      assertThat(run(server.client(), "GET", "early")).contains(MARKER);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void tornTail_isCutOff_unlessThatIsForbidden(String logFormat) throws IOException {
    format = logFormat;
    fill(key);
    Files.write(lastLog(), new byte[] {1, 2, 3}, StandardOpenOption.APPEND);
    assertRefused(String.valueOf(lastLog().getFileName()), key, "aof-load-truncated", "no");
    assertFilled(start(key));
    assertFilled(start(key, "aof-load-truncated", "no"));
  }

  @Test
  void changedSnapshot_isNotReplaced() throws IOException {
    fill(key);
    change(data.resolve("dump.rdb"), 20);
    assertRefused("dump.rdb is damaged", key, "appendonly", "no", "save", "1 1");
    tool(Decrypt::new, 1, "--key-file", key, data.resolve("dump.rdb"), other.resolve("plain"));
    assertThat(other.resolve("plain")).doesNotExist();
  }

  @Test
  void changedEvents_areNotCutOff() throws IOException {
    fill(key);
    Path segment = data.resolve("events/00000000000000000000.0.events");
    change(segment, 20);
    byte[] before = Files.readAllBytes(segment);
    try (Hydrion server = start(key)) {
      assertThat(run(server.client(), "EVENT.APPEND", "stream", "x"))
          .contains("is damaged")
          .doesNotContain(data.toString());
    }
    assertThat(segment).hasBinaryContent(before);
  }

  private Path find(String suffix) throws IOException {
    return contents(data).keySet().stream()
        .filter(file -> file.toString().endsWith(suffix))
        .findFirst()
        .orElseThrow();
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void emptiedBaseOfTheLog_stopsTheStart(String isRdb) throws IOException {
    try (Hydrion server = start(key, "aof-use-rdb-preamble", isRdb)) {
      fill(server.client());
    }
    Path base = Files.write(find(isRdb.equals("yes") ? "base.rdb" : "base.aof"), new byte[0]);
    assertRefused(base.getFileName() + " is empty", key);
  }

  @Test
  void emptyBaseInPlaintext_isMigrated() throws IOException {
    try (Hydrion server = start("", "aof-use-rdb-preamble", "no")) {
      run(server.client(), "SET", "a", MARKER);
    }
    Files.write(find("base.aof"), new byte[0]); // Redis starts with an empty AOF base file
    try (Hydrion server = start(key, "encryption-migrate", "yes")) {
      assertThat(run(server.client(), "GET", "a")).contains(MARKER);
    }
  }

  @Test
  void emptiedEvents_areNoEmptyStore_andTheLogSaysSo() throws IOException {
    fill(key);
    Files.write(find(".events"), new byte[0]);
    Path log = other.resolve("log");
    ServerLog.start(new Settings(Config.builder().set("logfile", log.toString()).build()));
    try (Hydrion server = start(key)) {
      for (int i = 0; i < 2; i++) {
        assertThat(run(server.client(), "EVENT.READ", "stream"))
            .contains("IOERR", "from position 0 on are missing")
            .doesNotContain(data.toString());
      }
    } finally {
      Configurator.reconfigure(new DefaultConfiguration()); // flushes queued log lines
    }
    assertThat(Files.readString(log)).containsOnlyOnce("from position 0 on are missing");
  }

  @ParameterizedTest
  @ValueSource(strings = {".events", "incr.aof", "dump.rdb"})
  @Integration
  void damagedHeader_isNotTakenForPlaintext(String suffix) throws IOException {
    fill(key);
    Path file = find(suffix);
    Files.write(file, new byte[16], StandardOpenOption.WRITE);
    assertRefused(file + " is encrypted, but its header is damaged", key);
    assertRefused("its header is damaged", key, "encryption-migrate", "yes");
  }

  @Test
  void failedMigration_namesItsFile() throws IOException {
    fill("");
    Files.createDirectories(data.resolve("dump.rdb.encrypting/in-the-way"));
    assertRefused("Cannot migrate " + data.resolve("dump.rdb"), key, "encryption-migrate", "yes");
  }

  @Test
  void tools_makeKeys_andDecryptSnapshots() throws IOException {
    Path made = other.resolve("made");
    tool(Keygen::new, 0, made);
    String content = Files.readString(made);
    tool(Keygen::new, 1, made);
    assertThat(made).hasContent(content);
    assertThat(PortableFiles.mode(made) & 0177).isZero();
    fill(made.toString());
    Path dump = data.resolve("dump.rdb");
    assertThat(tool(CheckRdb::new, 1, dump)).contains("--key-file");
    assertThat(tool(CheckRdb::new, 0, "--key-file", made, dump)).contains("2 keys read");
    tool(Decrypt::new, 1, "--key-file", made, dump, dump);
    tool(Decrypt::new, 0, "--key-file", made, dump, other.resolve("plain"));
    assertThat(tool(CheckRdb::new, 0, other.resolve("plain"))).contains("2 keys read");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replica_needsNotThePrimarysKey(boolean hasKey) throws IOException {
    Path directory = Files.createDirectory(other.resolve("replica"));
    String own = hasKey ? TestKeys.write(other.resolve("own"), 2).toString() : "";
    try (Hydrion primary = start(key)) {
      fill(primary.client());
      Hydrion replica =
          TestServers.start(KeptServers.config(directory, "encryption-key-file", own));
      run(replica.client(), "REPLICAOF", "127.0.0.1", String.valueOf(primary.port()));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> run(replica.client(), "INFO", "replication").contains("link_status:up"));
      assertFilled(replica);
    }
    assertThat(grep(directory, MARKER).isEmpty()).isEqualTo(hasKey);
    assertThat(grep(data, MARKER)).isEmpty();
  }

  @Test
  @Integration
  void clusterState_isEncrypted_andMigrated() throws IOException {
    String[] cluster = {"cluster-enabled", "yes", "cluster-secret", "secret"};
    try (Hydrion node = start("", cluster)) {
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> run(node.client(), "CLUSTER", "ADDSLOTS", "1").matches(".*(OK|busy).*"));
    }
    Path state = data.resolve("cluster");
    assertThat(grep(state, "127.0.0.1")).isNotEmpty();
    start(key, "cluster-enabled", "yes", "encryption-migrate", "yes").close();
    try (Hydrion node = start(key, cluster)) {
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> run(node.client(), "CLUSTER", "ADDSLOTS", "1").contains("busy"));
    }
    assertThat(grep(state, "127.0.0.1")).isEmpty();
  }
}
