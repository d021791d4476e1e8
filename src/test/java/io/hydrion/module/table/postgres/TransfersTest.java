package io.hydrion.module.table.postgres;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.module.table.service.TableModule;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.time.Clock;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Clients move money between two tables while the server is killed or fails over. None is lost. */
@Integration
class TransfersTest extends PostgresFixture {
  private static final int ACCOUNTS = 8;

  /** Each transfer takes 1 from checking, adds it to savings, and inserts a row into journal. */
  private static final String TOTALS =
      "SELECT (SELECT -sum(n) FROM checking), (SELECT sum(n) FROM savings), (SELECT count(*) FROM"
          + " journal)";

  private final AtomicLong confirmed = new AtomicLong();
  private final AtomicLong inDoubt = new AtomicLong();
  private volatile boolean isDone;

  private static Connection connect(Hydrion node) throws SQLException {
    int number = TestServers.settings(node).get(TableModule.POSTGRES_PORT);
    return DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + number + "/?user=default");
  }

  private static void createTables(Hydrion node) throws SQLException {
    try (Connection db = connect(node);
        Statement statement = db.createStatement()) {
      statement.execute("CREATE TABLE journal (n int)");
      for (String table : List.of("checking", "savings")) {
        statement.execute(
            "CREATE TABLE %s (id int PRIMARY KEY, n int DEFAULT 0); INSERT INTO %<s (id) SELECT * FROM generate_series(1, %s)"
                .formatted(table, ACCOUNTS));
      }
    }
  }

  private void transfer(Connection db, Random random) throws SQLException {
    boolean isCommitting = false;
    try (Statement statement = db.createStatement()) {
      statement.execute(
          "UPDATE checking SET n = n - 1 WHERE id = " + random.nextInt(1, ACCOUNTS + 1));
      statement.execute("INSERT INTO journal VALUES (1)");
      statement.execute(
          "UPDATE savings SET n = n + 1 WHERE id = " + random.nextInt(1, ACCOUNTS + 1));
      isCommitting = true;
      db.commit();
      confirmed.incrementAndGet();
    } catch (SQLException e) {
      assertThat(e.getSQLState()).as("%s", e).isIn("40001", "40003", "57P03", "25006");
      inDoubt.addAndGet(isCommitting && e.getSQLState().equals("40003") ? 1 : 0);
      db.rollback();
    }
  }

  /** Checks that the tables agree, and returns the number of transfers. */
  private static long transfers(Hydrion node) throws SQLException {
    try (Connection db = connect(node);
        ResultSet row = db.createStatement().executeQuery(TOTALS)) {
      row.next();
      assertThat(List.of(row.getLong(1), row.getLong(2))).containsOnly(row.getLong(3));
      return row.getLong(3);
    }
  }

  /** Lets a client of each node transfer money while a fault is caused. */
  private void transferDuring(List<Hydrion> nodes, Callable<?> fault) throws Exception {
    isDone = false;
    List<Future<?>> clients = new ArrayList<>();
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Hydrion node : nodes) {
        Random random = new Random(TestSeed.get() + clients.size());
        clients.add(
            threads.submit(
                () -> {
                  try (Connection db = connect(node)) {
                    db.setAutoCommit(false);
                    while (!isDone) {
                      transfer(db, random);
                    }
                  }
                  return null;
                }));
      }
      try {
        fault.call();
      } finally {
        isDone = true;
      }
    }
    for (Future<?> client : clients) {
      client.get();
    }
  }

  private void awaitTransfers() {
    long before = confirmed.get();
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> confirmed.get() > before + 10);
  }

  private Hydrion start(SimulatedDisk disk) {
    return TestServers.start(
        KeptServers.config(directory, "postgres-port", "" + port),
        Clock.system(),
        new Random(TestSeed.get()),
        disk);
  }

  @Test
  void killsAndPowerCuts_keepAllConfirmedTransfersWhole() throws Exception {
    SimulatedDisk[] disk = {new SimulatedDisk(new Random(TestSeed.get()))};
    server = start(disk[0]);
    createTables(server);
    for (int round = 0; round < TestEffort.times(4); round++) {
      boolean isKill = round % 2 == 0;
      long stored = transfers(server) - confirmed.get();
      AtomicLong beforeFault = new AtomicLong();
      transferDuring(
          List.of(server, server, server),
          () -> {
            awaitTransfers();
            transfers(server);
            beforeFault.set(stored + confirmed.get());
            disk[0] = isKill ? disk[0].afterKill() : disk[0].afterPowerCut();
            return null;
          });
      server.close();
      server = start(disk[0]);
      assertThat(transfers(server)).isBetween(beforeFault.get(), stored + confirmed.get());
    }
  }

  @Test
  void failover_keepsAllConfirmedTransfersWhole() throws Exception {
    try (TestGroup group = new TestGroup(directory)) {
      createTables(group.witness);
      transferDuring(
          group.nodes(),
          () -> {
            awaitTransfers();
            group.failOver();
            awaitTransfers();
            return transfers(group.first);
          });
      assertThat(transfers(group.witness))
          .isBetween(confirmed.get(), confirmed.get() + inDoubt.get());
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(
              () ->
                  KeptServers.run(group.first.client(), "DEBUG", "DIGEST")
                      .equals(KeptServers.run(group.second.client(), "DEBUG", "DIGEST")));
    }
  }
}
