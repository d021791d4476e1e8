package io.hydrion.execution.query;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Queries over live keys, beside transactions that move amounts between two of the keys. */
class LiveQueryIsolationTest {
  private static final int KEYS = 200;
  private static final int QUERIES = 20;

  private final Hydrion server = TestServers.start(Config.builder().port(0).build());
  private final HydrionClient writer = server.newClient();

  @AfterEach
  void stop() {
    server.close();
  }

  private void write(String... commands) {
    for (String command : commands) {
      writer.call(command.split(" "));
    }
  }

  private String read(String... words) {
    return KeptServers.run(server.client(), words);
  }

  private static void during(IntConsumer transaction, Runnable query) {
    AtomicBoolean isOver = new AtomicBoolean();
    CompletableFuture<Void> writes =
        CompletableFuture.runAsync(
            () -> {
              for (int n = 1; !isOver.get(); n++) {
                transaction.accept(n);
              }
            },
            task -> new Thread(task).start());
    try {
      for (int i = 0; i < QUERIES; i++) {
        query.run();
      }
    } finally {
      isOver.set(true);
      writes.join();
    }
  }

  private void fillHashes() {
    for (int i = 0; i < KEYS; i++) {
      write("HSET a:" + i + " n 0", "HSET b:" + i + " n 0");
    }
  }

  private void transfer(int n) {
    write("MULTI", "HINCRBY a:" + n % KEYS + " n -1", "HINCRBY b:" + 7 * n % KEYS + " n 1", "EXEC");
  }

  @Test
  @Integration
  void sql_seesTransactionsWhole() {
    fillHashes();
    for (String query :
        List.of(
            "SELECT SUM(n) FROM hashes('*')",
            "SELECT (SELECT SUM(n) FROM hashes('a:*')) + (SELECT SUM(n) FROM hashes('b:*'))")) {
      during(this::transfer, () -> assertThat(read("TABLE.SQL", "0", query)).endsWith("[[0]]]"));
    }
  }

  @Test
  @Integration
  void sql_seesATransactionOverATableAndAKeyWhole() {
    write("TABLE.CREATE orders SCHEMA 1 n I64", "HSET total n 0");
    String query = "SELECT (SELECT COUNT(*) FROM orders) - (SELECT SUM(n) FROM hashes('tot*'))";
    during(
        n -> write("MULTI", "TABLE.INSERT orders ROWS 1 1", "HINCRBY total n 1", "EXEC"),
        () -> assertThat(read("TABLE.SQL", "1", "orders", query)).endsWith("[[0]]]"));
  }

  @Test
  @Integration
  void update_seesItsTableAndAKeyAtOneMoment() {
    write("TABLE.CREATE orders SCHEMA 1 n I64", "TABLE.INSERT orders ROWS 1 0", "HSET total n 0");
    String latest = " WHERE n = (SELECT SUM(n) FROM hashes('tot*'))";
    IntConsumer order =
        n -> write("MULTI", "TABLE.INSERT orders ROWS 1 " + n, "HSET total n " + n, "EXEC");
    during(
        order,
        () ->
            assertThat(read("TABLE.SQL", "1", "orders", "UPDATE orders SET n = n" + latest))
                .isEqualTo("1"));
  }

  @Test
  @Integration
  void largeSourceThatIsNamedTwice_hasTheSameRowsBothTimes() {
    for (int i = 0; i < 30; i++) {
      write("HSET a:" + i + " n 0 text " + "x".repeat(100_000));
    }
    String sum = "(SELECT SUM(n + LENGTH(text)) FROM v WHERE n >= %s)";
    read("TABLE.SQL", "0", "CREATE VIEW v AS SELECT * FROM hashes('a:*')");
    String query = "SELECT " + sum.formatted(0) + " - " + sum.formatted(-1);
    during(
        n -> write("HINCRBY a:" + n % 30 + " n 1"),
        () -> assertThat(read("TABLE.SQL", "0", query)).endsWith("[[0]]]"));
  }

  @Test
  void load_seesTransactionsWhole() {
    fillHashes();
    during(
        this::transfer,
        () -> {
          assertThat(read("TABLE.LOAD", "t", "FROM", "HASHES", "*", "REPLACE")).isEqualTo("400");
          assertThat(read("TABLE.SQL", "1", "t", "SELECT SUM(n) FROM t")).endsWith("[[0]]]");
        });
  }

  @Test
  void queryByLabels_seesTransactionsWhole() {
    for (int i = 0; i < KEYS; i++) {
      write("TS.ADD s:" + i + " 1 0 DUPLICATE_POLICY SUM LABELS kind account");
    }
    Pattern sample = Pattern.compile("\\[1, (-?\\d+)");
    during(
        n -> write("MULTI", "TS.ADD s:" + n % KEYS + " 1 -1", "TS.ADD s:0 1 1", "EXEC"),
        () ->
            assertThat(
                    sample
                        .matcher(read("TS.MGET", "FILTER", "kind=account"))
                        .results()
                        .mapToLong(match -> Long.parseLong(match.group(1)))
                        .summaryStatistics())
                .returns((long) KEYS, all -> all.getCount())
                .returns(0L, all -> all.getSum()));
  }
}
