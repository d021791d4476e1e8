package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares the results of the TABLE.* commands with plain Java code on the same rows. */
class TablesTest extends CommandTest {
  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory, "appendonly yes"};
  }

  private void createSales() {
    check(
        "OK",
        Stream.of("TABLE.CREATE sales SCHEMA 4 id I64 city TEXT price DECIMAL(10,2) NULL day DATE")
            .flatMap(line -> Arrays.stream(line.split(" ")))
            .toArray(String[]::new));
    check(
        3L,
        "TABLE.INSERT sales NULL - ROWS 3 1 Rome 2.50 2024-01-31 2 Oslo - 2024-02-01 3 Rome 4 2024-02-02"
            .split(" "));
  }

  static String stored(HydrionClient client, String key) {
    run(client, "CONFIG", "SET", "rdbcompression", "no");
    return (String) run(client, "DUMP", key);
  }

  /** Runs a table query and returns the rows of its reply. */
  private @Nullable Object rows(String... command) {
    Object reply = run(command);
    assertThat(reply).as(String.join(" ", command)).isInstanceOf(List.class);
    return ((List<?>) reply).get(2);
  }

  @Test
  void query_repliesNamesTypesAndRows() {
    createSales();
    check(
        list(
            List.of("id", "city", "price", "day"),
            List.of("I64", "TEXT", "DECIMAL(10,2)", "DATE"),
            list(list(2L, "Oslo", null, "2024-02-01"), list(3L, "Rome", "4.00", "2024-02-02"))),
        "TABLE.QUERY",
        "1",
        "sales",
        "FILTER",
        "id > 1",
        "SORTBY",
        "1",
        "id");
  }

  @Test
  void typeAndScan_tellTablesFromStrings() {
    createSales();
    check("OK", "SET", "text", "x".repeat(100));
    check("table", "TYPE", "sales");
    check("string", "TYPE", "text");
    check(list("0", list("sales")), "SCAN 0 COUNT 100000 TYPE table".split(" "));
    check(list("0", list("text")), "SCAN 0 COUNT 100000 TYPE string".split(" "));
  }

  @Test
  void dict_storesEachTextOnce_evenIfFewRepeat() {
    String text = "x".repeat(1000);
    check("OK", "TABLE.CREATE plain SCHEMA 1 b TEXT".split(" "));
    check("OK", "TABLE.CREATE coded SCHEMA 1 a TEXT DICT".split(" "));
    check("OK", "TABLE.ALTER coded RENAME a b".split(" "));
    for (String key : List.of("plain", "coded")) {
      check(5L, "TABLE.INSERT", key, "ROWS", "5", "a", "b", "c", text, text);
      check("OK", "TABLE.OPTIMIZE", key);
    }
    assertThat(stored(client, "coded").length()).isLessThan(stored(client, "plain").length() - 900);
    assertThat(rows("TABLE.QUERY", "1", "coded")).isEqualTo(rows("TABLE.QUERY", "1", "plain"));
    assertThat(run("TABLE.INFO", "coded")).asString().contains("dictionaries, [b],");
  }

  @Test
  void device_isChosenByTheSizeOfTheTable() {
    createSales();
    for (String device : List.of("AUTO", "cpu")) {
      assertThat(
              rows(
                  "TABLE.QUERY",
                  "1",
                  "sales",
                  "PROJECT",
                  "1",
                  "id",
                  "LIMIT",
                  "0",
                  "1",
                  "DEVICE",
                  device))
          .isEqualTo(list(list(1L)));
    }
    assertThat((String) run("TABLE.EXPLAIN", "1", "sales"))
        .endsWith("\nCPU: no table has 1000000 rows\n");
    // No GPU computes windows. The reason that is given depends on whether the machine has one.
    assertThat(
            run(
                "TABLE.SQL",
                "1",
                "sales",
                "SELECT ROW_NUMBER() OVER () FROM sales",
                "DEVICE",
                "GPU"))
        .asString()
        .matches("-ERR DEVICE GPU: (no GPU: .+|.*a window function.*)");
    check(
        "-ERR syntax error: AUTO is expected, not 'TPU'",
        "TABLE.QUERY",
        "1",
        "sales",
        "DEVICE",
        "TPU");
  }

  @Test
  void stages_takeTheRowsOfTheOneBefore() {
    createSales();
    assertThat(rows("TABLE.QUERY", "1", "sales", "SORTBY", "1", "id", "DESC", "LIMIT", "1", "1"))
        .isEqualTo(list(list(2L, "Oslo", null, "2024-02-01")));
    assertThat(
            rows(
                "TABLE.QUERY",
                "1",
                "sales",
                "PROJECT",
                "1",
                "city",
                "DISTINCT",
                "SORTBY",
                "1",
                "city",
                "TIMEOUT",
                "5000",
                "FORMAT",
                "ROWS"))
        .isEqualTo(list(list("Oslo"), list("Rome")));
    check(
        list(
            List.of("city", "total", "count(*)", "count_distinct(id)"),
            List.of("TEXT", "NUMERIC", "I64", "I64"),
            list(list("Rome", "6.50", 2L, 2L))),
        "TABLE.QUERY",
        "1",
        "sales",
        "GROUPBY",
        "1",
        "city",
        "REDUCE",
        "SUM",
        "price",
        "AS",
        "total",
        "REDUCE",
        "COUNT",
        "*",
        "REDUCE",
        "COUNT_DISTINCT",
        "id",
        "FILTER",
        "total > 1");
  }

  @Test
  void join_findsTablesAmongTheKeys_andTellsEqualNamesApart() {
    createSales();
    run("TABLE.CREATE", "towns", "SCHEMA", "2", "city", "TEXT", "land", "TEXT");
    run("TABLE.INSERT", "towns", "ROWS", "2", "Rome", "Italy", "Bonn", "Germany");
    check(
        list(
            List.of("id", "land", "t.city"),
            List.of("I64", "TEXT", "TEXT"),
            list(list(1L, "Italy", "Rome"), list(2L, null, null), list(3L, "Italy", "Rome"))),
        "TABLE.QUERY",
        "2",
        "sales",
        "towns",
        "JOIN",
        "towns",
        "AS",
        "t",
        "LEFT",
        "ON",
        "1",
        "city",
        "city",
        "PROJECT",
        "3",
        "id",
        "land",
        "t.city",
        "SORTBY",
        "1",
        "id");
    check(
        "-ERR 'towns' is not among the keys of the query",
        "TABLE.QUERY",
        "1",
        "sales",
        "JOIN",
        "towns",
        "ON",
        "1",
        "city",
        "city");
    check(
        list("sales", "towns"),
        "COMMAND",
        "GETKEYS",
        "TABLE.QUERY",
        "2",
        "sales",
        "towns",
        "LIMIT",
        "0",
        "1");
  }

  @Test
  void groups_areThoseOfPlainJava() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    run("TABLE.CREATE", "t", "SCHEMA", "2", "k", "I32", "v", "I64", "NULL");
    Map<Long, List<Long>> model = new TreeMap<>();
    for (int i = 0; i < 40; i++) {
      int n = 1 + random.nextInt(i % 10 == 0 ? 1500 : 5);
      List<String> command =
          new ArrayList<>(List.of("TABLE.INSERT", "t", "NULL", "", "ROWS", "" + n));
      for (int row = 0; row < n; row++) {
        long key = random.nextInt(10);
        boolean isNull = random.nextInt(4) == 0;
        long value = random.nextInt();
        List<Long> values = model.computeIfAbsent(key, any -> new ArrayList<>());
        if (!isNull) {
          values.add(value);
        }
        command.add("" + key);
        command.add(isNull ? "" : "" + value);
      }
      check((long) n, command.toArray(String[]::new));
      if (random.nextInt(4) == 0 || i == 39) {
        List<@Nullable Object> expected = new ArrayList<>();
        model.forEach(
            (key, values) ->
                expected.add(
                    list(
                        key,
                        (long) values.size(),
                        values.isEmpty() ? null : values.stream().mapToLong(v -> v).sum(),
                        values.stream().max(Long::compare).orElse(null))));
        assertThat(
                rows(
                    "TABLE.QUERY",
                    "1",
                    "t",
                    "GROUPBY",
                    "1",
                    "k",
                    "REDUCE",
                    "COUNT",
                    "v",
                    "REDUCE",
                    "SUM",
                    "v",
                    "REDUCE",
                    "MAX",
                    "v",
                    "SORTBY",
                    "1",
                    "k"))
            .as("seed %d, insertion %d", seed, i)
            .isEqualTo(expected);
      }
    }
  }

  @Test
  void columns_areRepliedOneByOne() {
    createSales();
    check(
        list(List.of("id", "price"), List.of("I64", "DECIMAL(10,2)"), columns()),
        "TABLE.QUERY 1 sales PROJECT 2 id price SORTBY 1 id FORMAT COLUMNS".split(" "));
  }

  private static List<Object> columns() {
    return List.of(List.of(1L, 2L, 3L), list("2.50", null, "4.00"));
  }

  @Test
  void into_storesTheResultAsATable_inPlaceOfAnything() throws IOException {
    createSales();
    run("RPUSH", "into", "a");
    String[] query = "TABLE.QUERY 1 sales INTO into GROUPBY 1 city REDUCE COUNT id AS n".split(" ");
    check(2L, query);
    check(
        list("sales", "into"),
        Stream.of(List.of("COMMAND", "GETKEYS"), List.of(query))
            .flatMap(List::stream)
            .toArray(String[]::new));
    Object stored = list(list("Oslo", 1L), list("Rome", 2L));
    assertThat(rows("TABLE.QUERY", "1", "into", "SORTBY", "1", "city")).isEqualTo(stored);
    check(0L, "TABLE.QUERY 1 into INTO sales FILTER FALSE".split(" "));
    check(list(list(0L)), "rows", "sales");
    stopServer();
    startServer();
    assertThat(rows("TABLE.QUERY", "1", "into", "SORTBY", "1", "city")).isEqualTo(stored);
    check(list(list(0L)), "rows", "sales");
    for (String line :
        List.of("INTO", "INTO x FORMAT ROWS", "INTO x WITHCURSOR COUNT 1", "FILTER TRUE INTO x")) {
      assertThat(run(("TABLE.QUERY 1 into " + line).split(" "))).asString().startsWith("-ERR ");
    }
    check(0L, "EXISTS", "x");
  }

  @Test
  void queriesWriteOnlyWithInto() {
    createSales();
    run("REPLICAOF", "127.0.0.1", "1");
    run("CONFIG", "SET", "replica-serve-stale-data", "yes");
    check(list(list(3L)), "rows", "sales");
    check(
        "-READONLY You can't write against a read only replica.",
        "TABLE.QUERY 1 sales INTO x".split(" "));
  }

  @Test
  void cursor_pagesThroughASnapshot() {
    createSales();
    String[] query = "TABLE.QUERY 1 sales PROJECT 1 id SORTBY 1 id WITHCURSOR COUNT 2".split(" ");
    Object head = List.of("id");
    Object types = List.of("I64");
    Object first = list(head, types, list(list(1L), list(2L)));
    Object last = list(list(head, types, list(list(3L))), 0L);
    String id = openCursor(first, query);
    run("DEL", "sales");
    checkNoCursor("READ", "other", id);
    check(last, "TABLE.CURSOR", "READ", "sales", id);
    checkNoCursor("READ", "sales", id);
    createSales();
    check(last, "TABLE.CURSOR", "READ", "sales", openCursor(first, query), "COUNT", "1");
    id = openCursor(first, query);
    check("OK", "TABLE.CURSOR", "DEL", "sales", id);
    checkNoCursor("DEL", "sales", id);
    id = openCursor(first, query);
    clock.advanceMillis(300_000);
    checkNoCursor("READ", "sales", id);
  }

  /** Checks the first page of a query, and returns the ID of its cursor. */
  private String openCursor(Object page, String... query) {
    List<?> reply = (List<?>) run(query);
    assertThat(reply.getFirst()).isEqualTo(page);
    return reply.getLast().toString();
  }

  private void checkNoCursor(String action, String key, String id) {
    check("-ERR there is no cursor " + id + " (SQLSTATE 34000)", "TABLE.CURSOR", action, key, id);
  }

  @Test
  void csvAndArrow_areLoaded() {
    createSales();
    check(1L, "TABLE.LOAD", "sales", "FORMAT", "CSV", "id,city,day\n7,\"a,b\",2024-03-01\n");
    assertThat(rows("TABLE.QUERY", "1", "sales", "FILTER", "id = 7"))
        .isEqualTo(list(list(7L, "a,b", null, "2024-03-01")));
    String arrow = (String) run("TABLE.QUERY", "1", "sales", "FORMAT", "ARROW");
    check(4L, "TABLE.LOAD", "copy", "FORMAT", "ARROW", arrow);
    Object all = rows("TABLE.QUERY", "1", "sales", "SORTBY", "1", "id");
    assertThat(rows("TABLE.QUERY", "1", "copy", "SORTBY", "1", "id")).isEqualTo(all);
    check(4L, "TABLE.LOAD", "copy", "FORMAT", "ARROW", arrow, "APPEND");
    check(list(list(8L)), "rows", "copy");
    check(4L, "TABLE.LOAD", "copy", "FORMAT", "ARROW", arrow, "REPLACE");
    check(list(list(4L)), "rows", "copy");
  }

  private String csvOf(String key) {
    return (String) run("TABLE.QUERY", "1", key, "FORMAT", "CSV");
  }

  @Test
  void load_infersWhatItsOptionsLeaveOpen() {
    String file = "made today\n1;01/02/2024;n.a.;'a;b'\n";
    String options =
        "SKIP 1 DELIMITER ; QUOTE ' NOHEADER NULL n.a. DATEFORMAT %d/%m/%Y TYPE column1 F32";
    check(1L, ("TABLE.LOAD_t_" + options.replace(' ', '_') + "_" + file).split("_"));
    check(1L, ("TABLE.LOAD_t_" + file + "_" + options.replace(' ', '_')).split("_"));
    assertThat(csvOf("t"))
        .isEqualTo("column1,column2,column3,column4\n" + "1.0,2024-02-01,,\"a;b\"\n".repeat(2));
    check(
        "-ERR the table exists, and its column 'column1' is not of type TEXT",
        "TABLE.LOAD",
        "t",
        file,
        "SKIP",
        "1",
        "TYPE",
        "column1",
        "TEXT");
    check("-ERR syntax error", "TABLE.LOAD", "t", file, "DELIMITER");
    check("-ERR syntax error", "TABLE.LOAD", "t", file, file);
  }

  @Test
  void load_thatFails_changesNothing() {
    check(
        "-ERR the data are one word: pass the content of a file, not its name",
        "TABLE.LOAD",
        "t",
        "sales.csv");
    check(
        "-ERR line 3, column 1 (n): 'x' is not a valid I32 (SQLSTATE 22P02)",
        "TABLE.LOAD",
        "t",
        "n\n1\nx\n",
        "TYPE",
        "n",
        "I32");
    check(0L, "EXISTS", "t");
    createSales();
    String before = csvOf("sales");
    check(
        "-ERR line 2, column 3 (day): the dates may be %d/%m/%Y or %m/%d/%Y: give the date format"
            + " (SQLSTATE 22000)",
        "TABLE.LOAD", "sales", "id,city,day\n7,Bern,01/02/2024\n", "REPLACE");
    check(
        "-ERR line 3, column 2 (city): the column can't be NULL (SQLSTATE 23502)",
        "TABLE.LOAD",
        "sales",
        "id,city,day\n7,Bern,13/02/2024\n8,,14/02/2024\n");
    assertThat(csvOf("sales")).isEqualTo(before);
  }

  /** Also supports the pseudo-command {@code rows key}, which checks a table's row count. */
  @Override
  protected void check(Object expected, String... command) {
    if (command[0].equals("rows")) {
      assertThat(rows("TABLE.QUERY", "1", command[1], "GROUPBY", "0", "REDUCE", "COUNT", "*"))
          .isEqualTo(expected);
    } else {
      super.check(expected, command);
    }
  }

  @Test
  void tables_areKeys() throws IOException {
    createSales();
    List<@Nullable Object> three = list(list(3L));
    check(1L, "COPY", "sales", "copy");
    check(1L, "TABLE.INSERT", "copy", "ROWS", "1", "9", "Bonn", "1", "2024-01-01");
    check(three, "rows", "sales");
    check(list(list(4L)), "rows", "copy");
    check("OK", "RENAME", "copy", "sales");
    check(list(list(4L)), "rows", "sales");
    check(1L, "EXPIRE", "sales", "1000");
    check("OK", "MULTI");
    run("TABLE.INSERT", "sales", "ROWS", "1", "10", "Bonn", "1", "2024-01-01");
    check(list(1L), "EXEC");
    Object before = run("TABLE.QUERY", "1", "sales", "SORTBY", "1", "id");
    stopServer();
    startServer();
    check(before, "TABLE.QUERY", "1", "sales", "SORTBY", "1", "id");
    check(1000L, "TTL", "sales");
    check(1L, "DEL", "sales");
    check("-ERR relation \"sales\" does not exist (SQLSTATE 42P01)", "TABLE.QUERY", "1", "sales");
    createSales();
    check(three, "rows", "sales");
  }

  @Test
  void wrongArguments_areErrors_andChangeNothing() {
    createSales();
    check(
        "-BUSYKEY Target key name already exists.",
        "TABLE.CREATE",
        "sales",
        "SCHEMA",
        "1",
        "a",
        "I64");
    check(null, "TABLE.CREATE", "sales", "NX", "SCHEMA", "1", "a", "I64");
    assertThat(run("TABLE.CREATE", "t", "SCHEMA", "1", "a", "INT"))
        .asString()
        .contains("unknown type");
    assertThat(run("TABLE.CREATE", "t", "SCHEMA", "2", "a", "I64"))
        .asString()
        .contains("syntax error");
    assertThat(run("TABLE.CREATE", "t", "SCHEMA", "99999999999", "a", "I64"))
        .asString()
        .startsWith("-ERR");
    check("-ERR no such key", "TABLE.INSERT", "t", "ROWS", "1", "1");
    String[][] insertions = {
      {"1", "4", "Rome", "1"},
      {"9223372036854775807", "4", "Rome", "1", "2024-01-01"},
      {"1", "x", "Rome", "1", "2024-01-01"},
      {"2", "4", "Rome", "1", "2024-01-01", "5", "Rome", "1", "2024-13-01"},
      {"-1", "4"}
    };
    for (String[] values : insertions) {
      String[] command =
          Stream.concat(Stream.of("TABLE.INSERT", "sales", "ROWS"), Arrays.stream(values))
              .toArray(String[]::new);
      assertThat(run(command)).asString().startsWith("-ERR ");
    }
    assertThat(run("TABLE.INSERT", "sales", "NULL", "-", "ROWS", "1", "-", "a", "1", "2024-01-01"))
        .isEqualTo("-ERR column 'id' can't be NULL (SQLSTATE 23502)");
    assertThat(run("TABLE.LOAD", "sales", "FORMAT", "ARROW", "nonsense"))
        .asString()
        .startsWith("-ERR ");
    assertThat(run("TABLE.LOAD", "sales", "FORMAT", "CSV", "id\nx")).asString().startsWith("-ERR ");
    for (String stage :
        List.of(
            "FILTER",
            "FILTER id",
            "FILTER id=",
            "LIMIT 1",
            "LIMIT -1 1",
            "JOIN sales",
            "SORTBY 0",
            "SORTBY 2 id",
            "PROJECT 99999 id",
            "GROUPBY 1 city REDUCE MEDIAN id",
            "TIMEOUT 0",
            "FORMAT X",
            "SELECT")) {
      String[] command = ("TABLE.QUERY 1 sales " + stage).split(" ");
      assertThat(run(command)).as(stage).asString().startsWith("-ERR ");
    }
    assertThat(run("TABLE.QUERY", "2", "sales")).asString().startsWith("-ERR ");
    check(list(list(3L)), "rows", "sales");
  }

  @Test
  void stringsThatAreNoTables_areRefused() {
    run("SET", "s", "x".repeat(100));
    run("RPUSH", "l", "a");
    check("-WRONGTYPE Key is not a table", "TABLE.QUERY", "1", "s");
    check("-WRONGTYPE Operation against a key holding the wrong kind of value", "TABLE.INFO", "l");
  }

  @Test
  void stringCommands_refuseTables() {
    createSales();
    String dump = (String) run("DUMP", "sales");
    check("OK", "RESTORE", "t", "0", dump);
    String commands =
        """
        GET t, GETDEL t, GETEX t EX 1, GETSET t x, SET t x GET, SET t x IFNE y, STRLEN t, APPEND t x,
        GETRANGE t 0 1, SETRANGE t 0 x, INCR t, INCRBYFLOAT t 1, SETBIT t 0 1, GETBIT t 0, BITCOUNT t,
        BITPOS t 1, BITOP NOT u t, BITFIELD t SET u8 0 1, BITFIELD_RO t GET u8 0, PFADD t x
        """;
    for (String command : commands.strip().split(",\\s", -1)) {
      assertThat(run(command.split(" "))).asString().as(command).startsWith("-WRONGTYPE ");
    }
    check(list(null, null), "MGET", "t", "sales");
    check(dump, "DUMP", "t");
    check(list(list(3L)), "rows", "t");
    check("OK", "SET", "t", "x");
    check("x", "GET", "t");
  }

  @Test
  void queryThatTakesTooLong_isEnded_whileOthersAreServed() throws Exception {
    run("TABLE.CREATE", "t", "SCHEMA", "1", "a", "I64");
    List<String> insertion = new ArrayList<>(List.of("TABLE.INSERT", "t", "ROWS", "5000"));
    for (int i = 0; i < 5000; i++) {
      insertion.add("1");
    }
    run(insertion.toArray(String[]::new));
    // This five-way self-join produces 5000^5 rows, and would take years.
    List<String> query = new ArrayList<>(List.of("TABLE.QUERY", "1", "t"));
    for (int i = 0; i < 4; i++) {
      query.addAll(List.of("JOIN", "t", "AS", "t" + i, "ON", "1", "a", "a"));
    }
    query.addAll(List.of("GROUPBY", "0", "REDUCE", "COUNT", "*", "TIMEOUT", "50"));
    CompletableFuture<Object> reply =
        CompletableFuture.supplyAsync(() -> run(query.toArray(String[]::new)));
    try (var other = server.newClient()) {
      while (!reply.isDone()) {
        assertThat(run(other, "PING")).isEqualTo("PONG");
        clock.advanceMillis(100);
      }
    }
    assertThat(reply.get(10, TimeUnit.SECONDS)).asString().startsWith("-TIMEOUT ");
  }
}
