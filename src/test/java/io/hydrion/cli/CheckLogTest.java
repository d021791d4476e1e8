package io.hydrion.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.persistence.aof.AofDirectory;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.FsyncPolicy;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogDirectory.LoadOptions;
import io.hydrion.persistence.log.LogSink;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.EventFiles;
import io.hydrion.testing.Integration;
import io.hydrion.testing.UnixPrintStream;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CheckLogTest {
  private static final byte[] SET = Bytes.of("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n");

  @TempDir Path dir;
  private String printed = "";

  private int run(String answer, String... args) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new UnixPrintStream(bytes, StandardCharsets.ISO_8859_1);
    int status =
        Main.run(
            new CheckLog(out, new ByteArrayInputStream(Bytes.of(answer))), Arrays.asList(args));
    out.flush();
    printed = bytes.toString(StandardCharsets.ISO_8859_1);
    return status;
  }

  private Path log(boolean isWal) throws IOException {
    Disk disk = new FileDisk();
    Path path = dir.resolve(isWal ? "wal" : "appendonlydir");
    LogDirectory directory =
        isWal
            ? new WalDirectory(disk, path, 1)
            : new AofDirectory(disk, dir, "appendonlydir", "appendonly.aof", true);
    directory.load(
        new LogSink() {
          @Override
          public long snapshot(Disk.Input in, String name) {
            return in.size();
          }

          @Override
          public void record(byte[] a, int off, int len) {}
        },
        LoadOptions.DEFAULT);
    try (AppendLog log = new AppendLog(directory, Clock.system(), FsyncPolicy.EVERYSEC)) {
      log.resume(
          out -> {
            RdbFileWriter writer = new RdbFileWriter(out, true);
            writer.head(RdbWriter.VERSION);
            writer.finish();
          });
      for (int i = 0; i < 10; i++) {
        byte[] record = new byte[AppendLog.HEADROOM + SET.length];
        System.arraycopy(SET, 0, record, AppendLog.HEADROOM, SET.length);
        log.append(record, AppendLog.HEADROOM, SET.length, 0, 0);
        log.sync();
      }
    }
    return path;
  }

  private Path last(Path path) throws IOException {
    try (Stream<Path> files = Files.list(path)) {
      return files
          .filter(file -> file.toString().endsWith(".wal") || file.toString().contains(".incr"))
          .sorted()
          .toList()
          .getLast();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void soundLog_isCounted(boolean isWal) throws IOException {
    Path path = log(isWal);
    assertThat(run("", path.toString())).as(printed).isZero();
    assertThat(printed).contains("bytes are valid");
    // In an AOF, the leading SELECT counts as a separate record.
    assertThat(printed).contains(isWal ? "10 records" : "11 records");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void damage_isReportedWithItsOffset_andCutWhenAgreed(boolean isWal) throws IOException {
    Path path = log(isWal);
    Path file = last(path);
    byte[] bytes = Files.readAllBytes(file);
    int damaged = Bytes.string(bytes).indexOf("SET", bytes.length / 2);
    bytes[damaged] ^= 4;
    Files.write(file, bytes);
    assertThat(run("", path.toString())).isOne();
    assertThat(printed).contains("File " + file.getFileName() + ", offset ").contains("--fix");
    assertThat(run("n", path.toString(), "--fix")).isOne();
    assertThat(printed).contains("Continue? [y/N]").contains("Aborting");
    assertThat(Files.readAllBytes(file)).isEqualTo(bytes);
    assertThat(run("y", path.toString(), "--fix")).as(printed).isZero();
    assertThat(run("", path.toString())).isZero();
    assertThat(Files.size(file)).isBetween(1L, (long) damaged);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void tornEnd_isCutWithoutAQuestion(boolean isWal) throws IOException {
    Path path = log(isWal);
    Path file = last(path);
    long size = Files.size(file);
    Files.write(file, Bytes.of("*3\r\n$3\r\nSE"), java.nio.file.StandardOpenOption.APPEND);
    assertThat(run("", path.toString())).isOne();
    assertThat(Files.size(file)).as("only looked at").isGreaterThan(size);
    assertThat(run("", path.toString(), "--fix", "--yes")).as(printed).isZero();
    assertThat(Files.size(file)).isEqualTo(size);
  }

  @Test
  void singleFile_isChecked() throws IOException {
    Path file = dir.resolve("old.aof");
    Files.write(file, SET);
    Files.write(file, Bytes.of("*1\r\n$4\r\nPING"), java.nio.file.StandardOpenOption.APPEND);
    assertThat(run("", file.toString())).isOne();
    assertThat(printed).contains("offset " + SET.length);
    assertThat(run("", file.toString(), "--fix", "--yes")).as(printed).isZero();
    assertThat(Files.readAllBytes(file)).isEqualTo(SET);
  }

  @Test
  void truncateToTimestamp_cutsTheLastFileOnly() throws IOException {
    Path path = dir.resolve("appendonlydir");
    Files.createDirectory(path);
    Path manifest = path.resolve("a.aof.manifest");
    String first = "file a.aof.1.incr.aof seq 1 type i\n";
    Files.writeString(manifest, first);
    String set = Bytes.string(SET);
    String text = "#TS:100\r\n" + set + "#TS:105\r\n" + set + set + "#TS:110\r\n" + set;
    Path file = path.resolve("a.aof.1.incr.aof");
    Files.writeString(file, text);
    String option = "--truncate-to-timestamp";
    assertThat(run("", path.toString(), option, "110")).isZero();
    assertThat(printed).contains("Nothing to truncate");
    assertThat(Files.readString(file)).isEqualTo(text);
    assertThat(run("", path.toString(), option, "109")).as(printed).isZero();
    assertThat(Files.readString(file)).isEqualTo(text.substring(0, text.indexOf("#TS:110")));
    assertThat(run("", path.toString(), option, "99")).isOne();
    assertThat(printed).contains("nothing before timestamp 99");
    Files.writeString(path.resolve("a.aof.2.incr.aof"), set);
    Files.writeString(manifest, first + "file a.aof.2.incr.aof seq 2 type i\n");
    assertThat(run("", option, "102", path.toString())).isOne();
    assertThat(printed).contains("not the last file");
    assertThat(Files.readString(file)).contains("#TS:105");
    for (String wrong : List.of("", "x", "-1")) {
      assertThat(run("", path.toString(), option, wrong)).isOne();
      assertThat(printed).contains("Usage");
    }
    assertThat(run("", path.toString(), option, "5", "--fix")).isOne();
    assertThat(run("", log(true).toString(), option, "5")).isOne();
    assertThat(printed).contains("has no timestamps");
  }

  @Integration
  @Test
  void damagedEvents_showInTheHealthOfAServer_untilTheyAreRepaired() throws IOException {
    String events = dir.resolve("events").toString();
    try (HttpServerFixture http = new HttpServerFixture("dir", dir.toString())) {
      for (String data : List.of("first", "second", "third")) {
        http.server.client().call("EVENT.APPEND", "a", data);
      }
    }
    assertThat(run("", events)).as(printed).isZero();
    Path file = Path.of(events, "00000000000000000000.0.events");
    byte[] bytes = Files.readAllBytes(file);
    bytes[Bytes.string(bytes).indexOf("second")] ^= 1;
    Files.write(file, bytes);
    try (HttpServerFixture http = new HttpServerFixture("dir", dir.toString())) {
      assertThat(http.get("/streams/a?from=2")).startsWith("200 ");
    }
    try (HttpServerFixture http = new HttpServerFixture("dir", dir.toString())) {
      assertThat(http.get("/ready")).as("before any use").startsWith("503 ");
      assertThat(http.get("/streams/a?from=2")).startsWith("200 ");
      assertThat(http.get("/ready")).startsWith("503 ").contains("events are damaged");
      assertThat(http.get("/metrics"))
          .containsPattern("events_damaged 1")
          .containsPattern("events_last_write_status 1");
      assertThat(run("", events, "--fix", "--yes")).as("while the server runs").isOne();
    }
    bytes = Files.readAllBytes(file); // read the file again after the server has closed it
    assertThat(run("", file.toString())).isOne();
    assertThat(printed).contains(file.getFileName() + ", offset", "Version 1 of the stream a");
    assertThat(run("n", events, "--fix")).isOne();
    assertThat(Files.readAllBytes(file)).isEqualTo(bytes);
    assertThat(run("y", events, "--fix")).as(printed).isZero();
    try (HttpServerFixture http = new HttpServerFixture("dir", dir.toString())) {
      assertThat(http.get("/streams/a").lines()).hasSize(2);
      assertThat(http.get("/ready")).startsWith("200 ");
    }
  }

  /** Runs EVENT commands, separated by semicolons, on a new server; returns the last reply. */
  private Object runEventCommands(String commands) {
    Config config = Config.builder().port(0).bind("127.0.0.1").set("dir", dir.toString()).build();
    try (Hydrion server = Hydrion.start(config)) {
      return Stream.of(commands.split(";", -1))
          .map(command -> server.client().call(("EVENT." + command).split(" ")))
          .toList()
          .getLast();
    }
  }

  @Integration
  @ParameterizedTest
  @CsvSource({
    "RETAIN s MAXCOUNT 9;APPEND s third, 3",
    "SNAPSHOT SAVE s 0 state;APPEND s third, 3",
    "SNAPSHOT DELETE s;APPEND s third, 3",
    "SNAPSHOT SAVE s 1 state, 2",
    "DELETE s, 2",
    "GROUP CREATE g STREAM s FROM $, 2",
    "GROUP CREATE g STREAM s FROM 0;READGROUP g c;ACK g c 0 1, 2",
    "GROUP CREATE g FROM 0;READGROUP g c COUNT 1;APPEND t x;READGROUP g d, 2"
  })
  void lostEvent_keepsItsVersion_whicheverRecordFollows(String commands, long nextVersion)
      throws IOException {
    runEventCommands("APPEND s first;APPEND s victim;" + commands + ";APPEND t last");
    EventFiles.damage(dir, "victim");

    assertThat(run("y", dir.resolve("events").toString(), "--fix")).as(printed).isZero();

    assertThat(((List<?>) runEventCommands("APPEND s new")).getLast()).isEqualTo(nextVersion);
  }

  @Test
  void fileThatIsNotALog_isRefused() throws IOException {
    assertThat(run("", dir.toString())).isOne();
    assertThat(printed).contains("no log");
    assertThat(run("", dir.resolve("none").toString())).isOne();
    assertThat(run("")).isOne();
    assertThat(printed).contains("Usage");
    for (String help : List.of("-h", "--help", "-v", "--version")) {
      assertThat(run("", help)).isZero();
    }
  }
}
