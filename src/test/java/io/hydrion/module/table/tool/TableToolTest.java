package io.hydrion.module.table.tool;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.LocalDeployment;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.module.table.RowGroup;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.UnixPrintStream;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the command-line tool {@code hydrion table load}. */
@Timeout(120)
class TableToolTest {
  /**
   * A CSV file with quoted line breaks that is larger than one upload chunk, read window and row
   * group.
   */
  private static final String LARGE =
      "n,note\n" + "1,\"a \"\"long\"\"\nnote, really\"\n".repeat(70_000);

  @TempDir Path directory;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();
  private Hydrion server;

  /** Runs when half of the file has been loaded. */
  private Runnable halfWay = () -> {};

  @BeforeEach
  void start() {
    server = Hydrion.start(Config.builder().port(0).set("dir", directory.toString()).build());
    run("CONFIG", "SET", "proto-max-bulk-len", "1800000"); // so that LARGE is sent in pieces
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private int load(String content, String... options) throws IOException {
    Path file = Files.writeString(directory.resolve("t.csv"), content);
    return runTool(
        server.port(), "", Stream.concat(Stream.of(file.toString()), Stream.of(options)).toList());
  }

  private int runTool(int port, String input, List<String> arguments) {
    out.reset();
    err.reset();
    PrintStream progress =
        new UnixPrintStream(err) {
          @Override
          public void print(String line) {
            super.print(line);
            if (line.matches("loading: [56]. %.*\n")) {
              halfWay.run();
            }
          }
        };
    List<String> all = new ArrayList<>(List.of("load", "-p", "" + port));
    all.addAll(arguments);
    return Main.run(
        new TableTool(
            new UnixPrintStream(out), progress, new ByteArrayInputStream(input.getBytes(UTF_8))),
        all);
  }

  private @Nullable Object run(String... words) {
    return CommandTest.run(server.client(), words);
  }

  private @Nullable Object table() {
    return run("TABLE.QUERY", "1", "t", "FORMAT", "CSV");
  }

  private @Nullable Object keys() {
    return run("KEYS", "*");
  }

  @Test
  void largeFile_getsTheTypesOfAllItsRows() throws IOException {
    assertThat(load(LARGE + "007,x\n")).isZero();

    assertThat(table()).isEqualTo(LARGE + "007,x\n");
    assertThat(out.toString(UTF_8))
        .matches(
            "n +TEXT\n"
                + "note +TEXT\n"
                + "70001 rows loaded into t\n"
                + "column n is TEXT because of '007' in line 140002: --type n=I64 .*\n");
    assertThat(err.toString(UTF_8)).contains("checking: ", "loading: ", " % of 1 MiB");
    assertThat(keys()).isEqualTo(List.of("t"));
    assertThat(run("TTL", "t")).isEqualTo(-1L);
  }

  @Test
  void fileThatFitsIntoOneCommand_isOnlySent() throws IOException {
    run("CONFIG", "SET", "proto-max-bulk-len", "512mb");
    assertThat(load(LARGE + "007,x\n")).isZero();

    assertThat(table()).isEqualTo(LARGE + "007,x\n");
    assertThat(out.toString(UTF_8)).contains("70001 rows loaded into t\n", "140002: --type n=I64");
    assertThat(err.toString(UTF_8)).contains("loading: ").doesNotContain("checking: ");

    run("DEL", "t");
    halfWay = () -> run("TABLE.LOAD", "t", "n,note\n5,mine\n", "REPLACE");
    assertThat(load(LARGE)).isOne();
    assertThat(table()).isEqualTo("n,note\n5,mine\n");
  }

  @Test
  void fileOverTheQueryBufferLimit_isSentInPieces() throws IOException {
    run("CONFIG", "SET", "proto-max-bulk-len", "512mb", "client-query-buffer-limit", "1mb");
    assertThat(load(LARGE)).isZero();
    assertThat(table()).isEqualTo(LARGE);
  }

  @Test
  void standardInput_isLoadedWithOptions() {
    List<String> arguments =
        List.of("-", "t", "--no-header", "--type", "column1=F64", "--null", "x");
    assertThat(runTool(server.port(), "1\tx\n", arguments)).isZero();
    assertThat(table()).isEqualTo("column1,column2\n1.0,\n");
  }

  @Test
  void inACluster_theTableGoesToTheNodeOfItsKey() {
    try (LocalDeployment cluster = LocalDeployment.builder().shards(2).start()) {
      for (String key : List.of("a", "b", "{b}x", "a{", "{}b")) {
        int port = cluster.servers().getFirst().port();
        assertThat(runTool(port, "n\n1\n", List.of("-", key))).as("%s", err).isZero();
        assertThat(runTool(port, "n\n2\n", List.of("-", key, "--append"))).as("%s", err).isZero();
        assertThat(CommandTest.run(cluster.primary(key).client(), "TYPE", key)).isEqualTo("table");
      }
    }
  }

  @Test
  @Integration
  void wrongLastRow_changesNothing() throws IOException {
    assertThat(load(LARGE + "x,y\n", "--type", "n=I32")).isOne();
    assertThat(keys()).isEqualTo(List.of());

    assertThat(load("n,note\n5,old\n")).isZero();
    for (String mode : List.of("--append", "--replace")) {
      assertThat(load(LARGE + "x,y\n", mode)).isOne();
      assertThat(err.toString(UTF_8))
          .endsWith("line 140002, column 1 (n): 'x' is not a valid I64\n");
      assertThat(table()).isEqualTo("n,note\n5,old\n");
      assertThat(keys()).isEqualTo(List.of("t"));
    }
  }

  @Test
  void existingTable_needsAMode_andKeepsItsDefinition() throws IOException {
    run("TABLE.CREATE t SCHEMA 2 n I32 note TEXT DICT NULL".split(" "));
    run("TABLE.INDEX", "t", "n");
    run("PEXPIREAT", "t", "99999999999999");

    assertThat(load("n\n1\n")).isOne();
    assertThat(load("n\n2\n", "--append")).isZero();
    assertThat(load("n\n3\n", "--append")).isZero();
    assertThat(table()).isEqualTo("n,note\n2,\n3,\n");
    assertThat(load("n\n4\n", "--replace")).isZero();

    assertThat(table()).isEqualTo("n,note\n4,\n");
    assertThat(String.valueOf(run("TABLE.INFO", "t")))
        .contains("[n, I32, NOT NULL]", "indexes, [n]", "dictionaries, [note]");
    assertThat(run("PEXPIRETIME", "t")).isEqualTo(99999999999999L);
  }

  @Test
  @Integration
  void replacedTable_keepsTheLimitOfAVarchar() throws IOException {
    run("TABLE.SQL", "1", "t", "CREATE TABLE t (code VARCHAR(3))");

    assertThat(load("code\nabc\n", "--replace")).isZero();
    assertThat(load("code\nabcd\n", "--replace")).isOne();

    assertThat(table()).isEqualTo("code\nabc\n");
    assertThat(run("TABLE.INSERT", "t", "ROWS", "1", "abcd")).asString().contains("more than 3");
  }

  @Test
  void nameOfAView_isRefused() throws IOException {
    run("TABLE.SQL", "0", "CREATE VIEW t AS SELECT 1 AS n");
    assertThat(load("n\n2\n")).isOne();
    assertThat(err.toString(UTF_8)).contains("'t' is a view");
    assertThat(load("n\n2\n", "--replace")).isOne();
    assertThat(keys()).isEqualTo(List.of());
  }

  @Test
  void rowsThatTheServerLoses_areNoticed() throws IOException {
    halfWay = () -> run("FLUSHALL");
    assertThat(load(LARGE + LARGE)).isOne();
    assertThat(err.toString(UTF_8)).contains("deleted or evicted, or has expired");
    assertThat(keys()).isEqualTo(List.of());
  }

  @Test
  void appendToANumericColumn_keepsEachScale() throws IOException {
    run("TABLE.CREATE", "t", "SCHEMA", "1", "n", "NUMERIC");
    assertThat(load("n\n1.5\n 2.250\nNaN\n", "--append")).isZero();
    assertThat(run("TABLE.QUERY", "1", "t", "FORMAT", "CSV")).isEqualTo("n\n1.5\n2.250\nNaN\n");
  }

  @Test
  void appendToATableThatVanishes_fails() throws IOException {
    assertThat(load("n,note\n0,x\n")).isZero();
    halfWay = () -> run("DEL", "t");
    assertThat(load(LARGE + LARGE.substring(7), "--append")).isOne();
    assertThat(err.toString(UTF_8)).contains("deleted or evicted, or has expired");
    assertThat(keys()).isEqualTo(List.of());
  }

  /** Fills a cache of 12 MB with keys that expire in a day. */
  private void fillCache(String policy) {
    run("CONFIG", "SET", "maxmemory", "12mb", "maxmemory-policy", policy);
    for (int i = 0; i < 1500; i++) {
      run("SET", "k" + i, "v".repeat(10_000), "EX", "86400");
    }
  }

  private static String incompressible(int megabytes) {
    StringBuilder csv = new StringBuilder("n,text\n");
    Random random = new Random(1);
    byte[] text = new byte[500];
    for (int i = 0; i < 1000 * megabytes; i++) {
      random.nextBytes(text);
      csv.append(i).append(',').append(HexFormat.of().formatHex(text)).append('\n');
    }
    return csv.toString();
  }

  @Test
  void fileThatCannotFit_evictsNothing() throws IOException {
    fillCache("allkeys-lru");
    assertThat(load(incompressible(14))).isOne();
    assertThat(err.toString(UTF_8)).contains("the table would take about");
    assertThat((Long) run("DBSIZE")).isGreaterThan(900);
  }

  @Test
  void fileThatFitsIntoACache_isNotMeasured() throws IOException {
    run("CONFIG", "SET", "maxmemory", "128mb", "maxmemory-policy", "allkeys-lru");
    assertThat(load(LARGE + LARGE.substring(7))).isZero();
    assertThat(err.toString(UTF_8)).contains("checking: ").doesNotContain("measuring");
  }

  @Test
  @Integration
  void fileOfSmallPiecesThatCannotFit_isRefusedAfterTheFirst() throws Exception {
    fillCache("allkeys-lru");
    // A row group of these numbers takes 370 KB in the file, and 120 KB in the table.
    String rows =
        new Random(1)
            .ints(RowGroup.ROWS, 10_000, 75_000)
            .mapToObj(n -> n + "\n")
            .collect(joining());
    assertThat(load("n\n" + rows.repeat(110))).isOne();
    assertThat(err.toString(UTF_8)).contains("the table would take about");
    assertThat((Long) run("DBSIZE")).isGreaterThan(900);
  }

  @Test
  void unfinishedTable_isNotTheFirstToBeEvicted() throws IOException {
    fillCache("volatile-ttl");
    List<Long> seconds = new ArrayList<>();
    halfWay =
        () -> seconds.add((Long) run("TTL", (String) ((List<?>) run("KEYS", "t:*")).getFirst()));
    assertThat(load(incompressible(6))).as("%s", err).isZero();
    assertThat(seconds).isNotEmpty().allMatch(left -> left > 86_400);
  }

  @Test
  void gzip_isUnpacked() throws IOException {
    Path file = directory.resolve("t.csv.gz");
    try (GZIPOutputStream to = new GZIPOutputStream(Files.newOutputStream(file))) {
      to.write("n\n1\n".getBytes(UTF_8));
    }
    assertThat(runTool(server.port(), "", List.of(file.toString()))).isZero();
    assertThat(table()).isEqualTo("n\n1\n");
  }

  @Test
  void unfinishedTable_expires() throws IOException {
    List<Object> seconds = new ArrayList<>();
    halfWay = () -> seconds.add(run("TTL", String.valueOf(run("RANDOMKEY"))));
    assertThat(load(LARGE)).isZero();
    assertThat(seconds).isNotEmpty().doesNotContain(-1L, -2L);
  }

  @Test
  void keyThatAppearsMeanwhile_isKept() throws IOException {
    halfWay = () -> run("SET", "t", "mine");
    assertThat(load(LARGE)).isOne();
    assertThat(server.client().get("t")).isEqualTo("mine");
    assertThat(keys()).isEqualTo(List.of("t"));
  }

  @Test
  void appendThatTheServerRefusesHalfWay_changesNothing() throws IOException {
    run("CONFIG", "SET", "maxmemory", "128mb"); // so that each row group is sent by itself
    assertThat(load("n,note\n0,x\n")).isZero();
    halfWay = () -> run("CONFIG", "SET", "min-replicas-to-write", "1");
    assertThat(load(LARGE + LARGE.substring(7), "--append")).isOne();
    assertThat(err.toString(UTF_8)).contains("NOREPLICAS");
    assertThat(table()).isEqualTo("n,note\n0,x\n");
  }

  @Test
  @Integration
  void pieces_areReadAsTheWholeFileIs() throws IOException {
    run("CONFIG", "SET", "maxmemory", "100mb");
    String rows = "1.200; 01/02/2024; x;\n".repeat(RowGroup.ROWS);
    assertThat(load("Sales\nn; day; s;\n" + rows + "2,5; 13/02/2024; y;\n" + rows)).isZero();
    assertThat(out.toString(UTF_8)).contains("--skip", "--decimal .");
    String loaded = "1200.0,2024-02-01,x\n".repeat(RowGroup.ROWS);
    assertThat(table()).isEqualTo("n,day,s\n" + loaded + "2.5,2024-02-13,y\n" + loaded);
  }

  @Test
  void pieces_haveTheDateFormatOfTheWholeFile() throws IOException {
    run("CONFIG", "SET", "maxmemory", "32mb", "maxmemory-policy", "noeviction");
    run("TABLE.CREATE t SCHEMA 1 day DATE".split(" "));
    String file = "day\n" + "13/02/2024\n".repeat(RowGroup.ROWS) + "02/13/2024\n01/02/2024\n";
    assertThat(load(file, "--append")).isOne();
    assertThat(err.toString(UTF_8)).contains("'02/13/2024' is not a valid DATE like %d/%m/%Y");
  }

  @Test
  void encoding_isNamedAsAnOptionOfTheTool() throws IOException {
    String file = Files.write(directory.resolve("t.csv"), Bytes.of("city\nZürich\n")).toString();
    assertThat(runTool(server.port(), "", List.of(file))).isOne();
    assertThat(err.toString(UTF_8)).contains("line 2", "--encoding 'windows-1252'");
    assertThat(runTool(server.port(), "", List.of(file, "--encoding", "windows-1252"))).isZero();
    assertThat(table()).isEqualTo(Bytes.string(Bytes.utf8("city\nZürich\n")));
  }
}
