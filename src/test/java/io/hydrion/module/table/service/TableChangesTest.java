package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares row deletions, updates and column changes of a table with the same operations on a plain
 * list of rows.
 */
class TableChangesTest extends CommandTest {
  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory, "appendonly yes"};
  }

  private List<?> rows(String... command) {
    return rows(run(command));
  }

  /** Extracts the rows from the reply to a table query. */
  private static List<?> rows(@Nullable Object reply) {
    assertThat(reply).isInstanceOf(List.class);
    return (List<?>) ((List<?>) reply).get(2);
  }

  /**
   * The reference model of a table with the columns id, n and name, which the test may rename or
   * convert to other types.
   */
  private final class Model {
    final Random random;
    final List<List<@Nullable Object>> rows = new ArrayList<>();
    String number = "n";
    boolean isText;
    boolean hasExtra;
    long nextId;

    Model(Random random) {
      this.random = random;
      run("TABLE.CREATE", "t", "SCHEMA", "3", "id", "I64", "n", "I32", "name", "TEXT", "NULL");
    }

    private @Nullable Object number(long n) {
      return isText ? (Object) ("" + n) : (Object) n;
    }

    private long number(List<@Nullable Object> row) {
      return Long.parseLong(String.valueOf(row.get(1)));
    }

    private String is(long n) {
      return number + " = " + (isText ? "'" + n + "'" : "" + n);
    }

    void insert(int n) {
      List<String> command = new ArrayList<>(List.of("TABLE.INSERT", "t", "NULL", "-", "ROWS"));
      command.add("" + n);
      for (int i = 0; i < n; i++) {
        long id = nextId++;
        long value = random.nextInt(50);
        String name = value % 7 == 0 ? null : "n" + id % 13;
        command.addAll(List.of("" + id, "" + value, name == null ? "-" : name));
        List<@Nullable Object> row = new ArrayList<>(list(id, number(value), name));
        if (hasExtra) {
          command.add("" + value);
          row.add(value);
        }
        rows.add(row);
      }
      check((long) n, command.toArray(String[]::new));
    }

    /** Inserts rows by loading a CSV file whose columns are in a different order. */
    void load(int n) {
      StringBuilder csv = new StringBuilder("name," + number + ",id" + (hasExtra ? ",extra" : ""));
      for (int i = 0; i < n; i++) {
        long id = nextId++;
        csv.append("\nloaded,").append(id % 50).append(',').append(id).append(hasExtra ? ",7" : "");
        List<@Nullable Object> row = new ArrayList<>(list(id, number(id % 50), "loaded"));
        if (hasExtra) {
          row.add(7L);
        }
        rows.add(row);
      }
      check((long) n, "TABLE.LOAD", "t", "FORMAT", "CSV", csv.toString());
    }

    long remove(LongPredicate ofNumber) {
      int before = rows.size();
      rows.removeIf(row -> ofNumber.test(number(row)));
      return before - rows.size();
    }

    void change() throws IOException {
      long key = random.nextInt(50);
      String equal = is(key);
      switch (random.nextInt(17)) {
        case 0, 1, 2, 3 -> insert(1 + random.nextInt(random.nextInt(5) == 0 ? 3000 : 20));
        case 4, 5 -> check(remove(n -> n == key), "TABLE.DELETE", "t", "WHERE", equal);
        case 6 -> {
          long from = nextId - random.nextInt(500);
          long before = rows.size();
          rows.removeIf(row -> (Long) row.get(0) >= from);
          check(before - rows.size(), "TABLE.DELETE", "t", "WHERE", "id >= " + from);
        }
        case 7, 8 -> {
          long changed = 0;
          for (List<@Nullable Object> row : rows) {
            if (number(row) == key) {
              row.set(1, number(key / 2));
              row.set(2, "was " + row.get(0));
              changed++;
            }
          }
          String half = isText ? "'" + key / 2 + "'" : "" + key / 2;
          String name = "CONCAT('was ', CAST(id AS TEXT))";
          check(
              changed, "TABLE.UPDATE", "t", "SET", "2", number, half, "name", name, "WHERE", equal);
        }
        case 9 -> {
          String next = number.equals("n") ? "m" : "n";
          check("OK", "TABLE.ALTER", "t", "RENAME", number, next);
          number = next;
        }
        case 10 -> {
          isText = !isText;
          check("OK", "TABLE.ALTER", "t", "RETYPE", number, isText ? "TEXT" : "I64");
          rows.forEach(row -> row.set(1, number(number(row))));
        }
        case 11 -> {
          if (hasExtra) {
            check("OK", "TABLE.ALTER", "t", "DROP", "extra");
            rows.forEach(row -> row.remove(3));
          } else {
            check("OK", "TABLE.ALTER", "t", "ADD", "extra", "I64", "DEFAULT", "-5");
            rows.forEach(row -> row.add(-5L));
          }
          hasExtra = !hasExtra;
        }
        case 12 -> {
          if (random.nextBoolean()) {
            check("OK", "TABLE.INDEX", "t", number);
          } else {
            check("OK", "TABLE.INDEX", "t", number, "DROP");
          }
        }
        case 13 -> load(1 + random.nextInt(300));
        case 14 -> {
          long found = rows.stream().filter(row -> number(row) == key).count();
          check(found, "TABLE.QUERY", "1", "t", "INTO", "some", "FILTER", equal);
        }
        case 15 -> check("OK", "TABLE.PIN", "t", random.nextBoolean() ? "GPU" : "AUTO");
        default -> {
          if (random.nextBoolean()) {
            check("OK", "TABLE.OPTIMIZE", "t");
          } else {
            stopServer();
            startServer();
          }
        }
      }
      if (random.nextInt(3) == 0) {
        assertThat(rows("TABLE.QUERY", "1", "t", "FILTER", is(key), "SORTBY", "1", "id"))
            .isEqualTo(rows.stream().filter(row -> number(row) == key).toList());
      }
    }
  }

  @Test
  void merge_isLoggedWithTheDeletionOfItsSource() {
    run("TABLE.LOAD", "t", "n\n1\n");
    run("TABLE.LOAD", "more", "n\n2\n");
    check(1L, "TABLE.MERGE", "t", "more");

    check("OK", "DEBUG", "LOADAOF");

    check("n\n1\n2\n", "TABLE.QUERY", "1", "t", "FORMAT", "CSV");
    check(0L, "EXISTS", "more");
  }

  @Test
  @Integration
  void randomChanges_matchAListModel() throws IOException {
    long seed = TestSeed.get();
    Model model = new Model(new Random(seed));
    for (int step = 0; step < TestEffort.times(60); step++) {
      try {
        model.change();
        if (step % 10 == 9) {
          assertThat(rows("TABLE.QUERY", "1", "t", "SORTBY", "1", "id")).isEqualTo(model.rows);
        }
      } catch (AssertionError e) {
        throw new AssertionError("seed " + seed + ", step " + step, e);
      }
    }
    List<List<@Nullable Object>> all = new ArrayList<>(model.rows);
    check(1L, "COPY", "t", "copy");
    String dump = (String) run("DUMP", "t");
    check(model.remove(n -> true), "TABLE.DELETE", "t", "WHERE", "TRUE");
    assertThat(rows("TABLE.QUERY", "1", "t")).isEmpty();
    assertThat(rows("TABLE.QUERY", "1", "copy", "SORTBY", "1", "id")).isEqualTo(all);
    check("OK", "RESTORE", "t", "0", dump, "REPLACE");
    assertThat(rows("TABLE.QUERY", "1", "t", "SORTBY", "1", "id")).isEqualTo(all);
  }

  private void follow(HydrionClient replica) {
    assertThat(run(replica, "REPLICAOF", "127.0.0.1", "" + server.port()))
        .asString()
        .startsWith("OK");
  }

  private void awaitSame(HydrionClient replica, Model model) {
    await().until(() -> run("DEBUG", "DIGEST").equals(run(replica, "DEBUG", "DIGEST")));
    assertThat(rows(run(replica, "TABLE.QUERY", "1", "t", "SORTBY", "1", "id")))
        .isEqualTo(model.rows);
  }

  @Test
  @Integration
  void replica_hasTheSameTables_alsoAfterARestart() throws IOException {
    long seed = TestSeed.get();
    Path own = Files.createDirectory(directory.resolve("replica"));
    Config config = KeptServers.config(own, "appendonly", "yes");
    Model model = new Model(new Random(seed));
    for (int round = 0; round < 3; round++) {
      try (Hydrion replica = Hydrion.start(config)) {
        follow(replica.client());
        for (int step = 0; step < TestEffort.times(10); step++) {
          model.change();
        }
        follow(replica.client()); // the primary has a new port after a restart
        awaitSame(replica.client(), model);
      }
      model.change();
    }
  }

  @Test
  void changesAtTheSameTime_comeOneAfterTheOther() throws Exception {
    run("TABLE.CREATE", "t", "SCHEMA", "1", "n", "I64");
    run("TABLE.INSERT", "t", "ROWS", "3", "0", "0", "0");
    List<CompletableFuture<Void>> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      clients.add(
          CompletableFuture.runAsync(
              () -> {
                try (var other = server.newClient()) {
                  for (int j = 0; j < 25; j++) {
                    run(other, "TABLE.INSERT", "t", "ROWS", "1", "-1");
                    assertThat(
                            run(
                                other,
                                "TABLE.UPDATE",
                                "t",
                                "SET",
                                "1",
                                "n",
                                "n + 1",
                                "WHERE",
                                "n >= 0"))
                        .isEqualTo(3L);
                  }
                }
              }));
    }
    for (CompletableFuture<Void> other : clients) {
      other.get(60, TimeUnit.SECONDS);
    }
    assertThat(rows("TABLE.QUERY", "1", "t", "FILTER", "n >= 0"))
        .isEqualTo(List.of(List.of(100L), List.of(100L), List.of(100L)));
    assertThat(rows("TABLE.QUERY", "1", "t", "FILTER", "n < 0")).hasSize(100);
  }

  @Test
  void deletedRows_areEventuallyReclaimed() {
    run("TABLE.CREATE", "t", "SCHEMA", "2", "id", "I64", "n", "I64");
    for (int i = 0; i < 400; i++) {
      run("TABLE.INSERT", "t", "ROWS", "1", "" + i, "0");
    }

    check(1L, "TABLE.UPDATE", "t", "SET", "1", "n", "id", "WHERE", "id = 300");

    assertThat(rows("TABLE.QUERY", "1", "t", "FILTER", "n > 0"))
        .isEqualTo(List.of(List.of(300L, 300L)));
    check(399L, "TABLE.DELETE", "t", "WHERE", "n = 0");
    check("OK", "TABLE.OPTIMIZE", "t");
    assertThat((long) TablesTest.stored(client, "t").length()).isLessThan(300);
  }

  @ParameterizedTest
  @ValueSource(ints = {3000, 20_000}) // too few and enough rows for an encoded row group
  @Integration
  void deletingMostRows_freesThem_alsoOnAReplicaAndAfterARestart(int size) throws IOException {
    Model model = new Model(new Random(1));
    Path own = Files.createDirectory(directory.resolve("replica"));
    try (Hydrion replica = Hydrion.start(KeptServers.config(own))) {
      follow(replica.client());
      model.load(size);
      check("OK", "TABLE.INDEX", "t", "id");
      awaitSame(replica.client(), model);
      long limit = (Long) run("MEMORY", "USAGE", "t") / 3;

      check(model.remove(n -> n < 48), "TABLE.DELETE", "t", "WHERE", "n < 48");

      assertThat((Long) run("MEMORY", "USAGE", "t")).isLessThan(limit);
      // This deletion is logged with the number that the row has after compaction.
      check(1L, "TABLE.DELETE", "t", "WHERE", "id = " + model.rows.remove(5).getFirst());
      awaitSame(replica.client(), model);
      assertThat((Long) run(replica.client(), "MEMORY", "USAGE", "t")).isLessThan(limit);
    }
    stopServer();
    startServer();
    assertThat(rows("TABLE.QUERY", "1", "t")).isEqualTo(model.rows);
  }

  @Test
  void impossibleChanges_areErrors_andChangeNothing() {
    run("TABLE.CREATE", "t", "SCHEMA", "2", "id", "I64", "name", "TEXT");
    run("TABLE.INSERT", "t", "ROWS", "2", "1", "a", "5000000000", "b");
    Object before = run("DUMP", "t");
    check(
        "-ERR column 'id' can't be NULL (SQLSTATE 23502)",
        "TABLE.UPDATE",
        "t",
        "SET",
        "1",
        "id",
        "NULL");
    check("-ERR syntax error", "TABLE.DELETE", "t", "IF", "TRUE");
    check("-ERR syntax error", "TABLE.UPDATE", "t", "SET", "1", "id", "1", "WHERE");
    for (String again : List.of("id", "ID")) {
      assertThat(String.valueOf(run("TABLE.UPDATE", "t", "SET", "2", "id", "1", again, "2")))
          .contains("is named twice");
    }
    check("-ERR no such key", "TABLE.DELETE", "none", "WHERE", "TRUE");
    check(
        "-ERR there is no column 'x' (SQLSTATE 42703)", "TABLE.UPDATE", "t", "SET", "1", "x", "1");
    check("-ERR there is no column 'x' (SQLSTATE 42703)", "TABLE.INDEX", "t", "x");
    check("-ERR there is no column 'x' (SQLSTATE 42703)", "TABLE.ALTER", "t", "DROP", "x");
    check("-ERR there are two columns 'id'", "TABLE.ALTER", "t", "RENAME", "name", "id");
    check(
        "-ERR column 'x' needs a value for the rows that are there",
        "TABLE.ALTER",
        "t",
        "ADD",
        "x",
        "I64");
    for (String line :
        List.of(
            "TABLE.DELETE t WHERE id",
            "TABLE.DELETE t WHERE id=",
            "TABLE.UPDATE t SET 1 id 'x'",
            "TABLE.UPDATE t SET 9 id 1",
            "TABLE.ALTER t RETYPE id I32",
            "TABLE.ALTER t RETYPE id DATE",
            "TABLE.ALTER t RETYPE name I64",
            "TABLE.ALTER t DROP id name",
            "TABLE.ALTER t ADD x I64 NULL DEFAULT",
            "TABLE.ALTER t ADD x I64 DEFAULT z",
            "TABLE.INDEX t id 5")) {
      assertThat(run(line.split(" "))).as(line).asString().startsWith("-ERR ");
    }
    check(0L, "TABLE.DELETE", "t", "WHERE", "id = 3");
    assertThat(run("DUMP", "t")).isEqualTo(before);
  }
}
