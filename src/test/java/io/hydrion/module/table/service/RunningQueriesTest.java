package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests listing and stopping table queries that would otherwise run for years. */
class RunningQueriesTest extends CommandTest {
  private static final int WAIT_MILLIS = 30_000;
  private static final String ENDLESS =
      " JOIN t AS b ON 1 a a JOIN t AS c ON 1 a a JOIN t AS d ON 1 a a JOIN t AS e ON 1 a a"
          + " GROUPBY 0 REDUCE COUNT * TIMEOUT 3600000";

  private final List<RawSocket> sockets = new ArrayList<>();

  @BeforeEach
  void fill() {
    fill(client);
  }

  private static void fill(HydrionClient by) {
    run(by, "TABLE.CREATE t SCHEMA 1 a I64".split(" "));
    run(by, ("TABLE.INSERT t ROWS 2000" + " 1".repeat(2000)).split(" "));
  }

  @AfterEach
  void disconnect() throws IOException {
    for (RawSocket socket : sockets) {
      socket.close();
    }
  }

  /** Sends a command, and waits until it appears in the list of running queries. */
  private RawSocket start(String command) throws IOException {
    int before = queries().size();
    RawSocket socket = new RawSocket(server.port());
    sockets.add(socket);
    socket.send(command.split(" "));
    awaitQueries(before + 1);
    return socket;
  }

  private List<?> queries() {
    return (List<?>) run("TABLE.QUERIES");
  }

  private void awaitQueries(int count) {
    awaitUntil(() -> queries().size() == count);
  }

  private static void awaitUntil(Callable<Boolean> condition) {
    await().pollInSameThread().atMost(Duration.ofMillis(WAIT_MILLIS)).until(condition);
  }

  private String firstId() {
    return String.valueOf(((List<?>) queries().getFirst()).get(1));
  }

  @Test
  @Integration
  void disconnect_cancelsTheQuery() throws IOException {
    start("TABLE.QUERY 1 t" + ENDLESS).close();
    awaitQueries(0);
  }

  /** Starts an endless query that writes, and reports that its client has disconnected. */
  private Session startWriteAndLeave(boolean isSql) throws IOException {
    String sql =
        "INSERT INTO t SELECT count(*) FROM t, t b, t c, t d, t e WHERE t.a + b.a + c.a + d.a + e.a"
            + " > 0";
    // The first statement in a JVM loads the planner, and notices no timeout meanwhile.
    run("TABLE.SQL", "1", "t", "SELECT count(*) FROM t, t b WHERE t.a + b.a < 0 AND t.a < 0");
    sockets.add(new RawSocket(server.port()));
    sockets
        .getLast()
        .send(
            isSql
                ? new String[] {"TABLE.SQL", "1", "t", sql, "TIMEOUT", "3600000"}
                : ("TABLE.QUERY 1 t INTO u" + ENDLESS).split(" "));
    awaitQueries(1);
    Session session =
        TestServers.backend(server).context().sessions().all().stream()
            .filter(Session::isSuspended)
            .findAny()
            .orElseThrow();
    session.leave(Departure.DISCONNECT);
    return session;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void write_outlivesItsClient_untilItsTimeout(boolean isSql) throws IOException {
    startWriteAndLeave(isSql);
    clock.advanceMillis(3_600_001);
    assertThat(sockets.getLast().reply(WAIT_MILLIS)).startsWith("-TIMEOUT ");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void write_endsOnClientKill(boolean isSql) throws IOException {
    check(1L, "CLIENT", "KILL", "ID", "" + startWriteAndLeave(isSql).id());
    awaitQueries(0);
    check(0L, "EXISTS", "u");
    assertThat(run("TABLE.INFO", "t")).asString().contains("rows, 2000");
  }

  @Test
  @Integration
  void disconnect_cancelsTheQuery_overHttp() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture()) {
      fill(http.server.client());
      Callable<Boolean> isIdle = () -> List.of().equals(run(http.server.client(), "TABLE.QUERIES"));
      try (Socket socket = http.connect()) {
        String path = ("/TABLE.QUERY 1 t" + ENDLESS).replace(' ', '/');
        String request =
            "POST " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
        socket.getOutputStream().write(Bytes.of(request));
        awaitUntil(() -> !isIdle.call());
      }
      awaitUntil(isIdle);
    }
  }

  private void occupyAllThreads() throws IOException {
    for (int i = 0; i < QueryRunner.PARALLEL_QUERIES_MAX; i++) {
      sockets.add(new RawSocket(server.port()));
      sockets.getLast().send(("TABLE.QUERY 1 t" + ENDLESS).split(" "));
    }
    awaitQueries(sockets.size());
    awaitUntil(() -> !queries().toString().contains("bytes, 0,"));
  }

  /**
   * A table change must not be applied while writes are paused, as during a FAILOVER, because it
   * would be lost.
   */
  @Test
  @Integration
  void change_waitsForAPause_andIsRefusedOnAReplica() throws IOException {
    occupyAllThreads();
    RawSocket change = start("TABLE.DELETE t WHERE a=1");
    check("OK", "CLIENT", "PAUSE", "1000000", "WRITE");
    sockets.getFirst().close();
    awaitQueries(sockets.size() - 2);
    check("OK", "REPLICAOF", "127.0.0.1", "1");
    check("OK", "CLIENT", "UNPAUSE");
    assertThat(change.reply(WAIT_MILLIS)).startsWith("-READONLY");
    assertThat(run("TABLE.INFO", "t")).asString().contains("rows, 2000");
  }

  @Test
  @Integration
  void timeout_includesTheQueue() throws IOException {
    occupyAllThreads();
    RawSocket late = start("TABLE.QUERY 1 t DISTINCT TIMEOUT 2000");
    assertThat(queries()).last().asString().contains("state, queued");
    clock.advanceMillis(2001);
    assertThat(late.reply(WAIT_MILLIS)).startsWith("-TIMEOUT ");
  }

  @Test
  void timeout_isCappedByTheServer() throws IOException {
    check("OK", "CONFIG", "SET", "table-query-timeout-max", "100");
    RawSocket socket = start("TABLE.QUERY 1 t" + ENDLESS);
    clock.advanceMillis(101);
    assertThat(socket.reply(WAIT_MILLIS)).startsWith("-TIMEOUT ").contains("100 ms");
  }

  @Test
  void kill_endsAListedQuery_butNotThatOfAnotherTenant() throws IOException {
    RawSocket socket = start("TABLE.QUERY 1 t" + ENDLESS);
    clock.advanceMillis(7);
    assertThat(queries())
        .asString()
        .contains("user, default", "milliseconds, 7", "command, TABLE.QUERY 1 t JOIN");
    String id = firstId();
    check("OK", "ACL SETUSER tenant on nopass ~own:* +@all".split(" "));
    check("OK", "ACL SETUSER reader on nopass ~* +@read".split(" "));
    try (HydrionClient other = server.newClient()) {
      run(other, "AUTH", "tenant", "any");
      assertThat(run(other, "TABLE.QUERIES")).isEqualTo(List.of());
      assertThat(run(other, "TABLE.KILL", id)).isEqualTo(0L);
      run(other, "AUTH", "reader", "any");
      assertThat(run(other, "TABLE.KILL", id)).asString().startsWith("-NOPERM");
    }
    check(1L, "TABLE.KILL", id);
    assertThat(socket.reply(WAIT_MILLIS)).isEqualTo("-ERR the query was cancelled\r\n");
    check(0L, "TABLE.KILL", id);
  }
}
