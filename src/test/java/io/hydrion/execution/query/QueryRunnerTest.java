package io.hydrion.execution.query;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.TestServers;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The server's clock stands still here, so no query ends by a timeout unless a test moves it. */
class QueryRunnerTest extends CommandTest {
  private static final int WAIT_MILLIS = 30_000;

  private static final String ENDLESS_AGGREGATION =
      "FT.AGGREGATE long * TIMEOUT 0 LOAD 1 t"
          + " FILTER contains(@t,substr(@t,0,50000))".repeat(200);

  private static final String ENDLESS_SQL =
      "TABLE.QUERY 1 t JOIN t AS b ON 1 a a JOIN t AS c ON 1 a a JOIN t AS d ON 1 a a"
          + " GROUPBY 0 REDUCE COUNT *";

  private final List<RawSocket> sockets = new ArrayList<>();

  @BeforeEach
  void fill() {
    play("FT.CREATE long PREFIX 1 long SCHEMA n NUMERIC");
    for (int i = 0; i < 20; i++) {
      play("HSET long" + i + " n 1 t " + "a".repeat(100_000));
    }
    play("TABLE.CREATE t SCHEMA 1 a I64");
    play("TABLE.INSERT t ROWS 2000" + " 1".repeat(2000));
  }

  @AfterEach
  void disconnect() throws IOException {
    for (RawSocket socket : sockets) {
      socket.close();
    }
  }

  private String play(String command) {
    return String.valueOf(run(command.split(" ")));
  }

  private RawSocket send(String... commands) throws IOException {
    RawSocket socket = new RawSocket(server.port());
    sockets.add(socket);
    for (String command : commands) {
      socket.send(command.split(" "));
    }
    return socket;
  }

  private static void awaitUntil(Callable<Boolean> condition) {
    await().pollInSameThread().atMost(Duration.ofMillis(WAIT_MILLIS)).until(condition);
  }

  private void awaitQueries(int count) {
    awaitUntil(() -> ((List<?>) run("TABLE.QUERIES")).size() == count);
  }

  private MemoryBudget budget() {
    return TestServers.engine(server).context().budget();
  }

  @Test
  @Integration
  void shortQueries_overtakeLongOnes() throws IOException {
    play("FT.CREATE short PREFIX 1 short SCHEMA n NUMERIC");
    run("EVAL", "for i = 1, 5000 do redis.call('hset', 'short' .. i, 'n', i) end", "0");
    play("TS.ADD series 1 1 LABELS a b");
    int each = 2 * Runtime.getRuntime().availableProcessors();
    for (int i = 0; i < each; i++) {
      send(ENDLESS_AGGREGATION);
      send(ENDLESS_SQL);
    }
    awaitQueries(2 * each);

    assertThat(play("FT.SEARCH short * LIMIT 0 5000")).startsWith("[5000, ");
    assertThat(play("TABLE.QUERY 1 t JOIN t AS b ON 1 a a GROUPBY 0 REDUCE COUNT *"))
        .contains("4000000");
    assertThat(play("TS.MGET FILTER a=b")).contains("series");
  }

  @Test
  void disconnectAndKill_cancelAQuery_andReleaseItsMemory() throws IOException {
    RawSocket leaving = send(ENDLESS_AGGREGATION);
    RawSocket killed = send();
    String id = killed.call("CLIENT", "ID").substring(1).trim();
    killed.send(ENDLESS_AGGREGATION.split(" "));
    awaitQueries(2);
    leaving.close();
    awaitQueries(1);
    check(1L, "CLIENT", "KILL", "ID", id);
    awaitQueries(0);
    awaitUntil(() -> budget().work().reservedBytes() == 0);
  }

  /**
   * The server has a single event loop, which must keep serving other clients while the queries
   * run.
   */
  @Integration
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void queriesOfATransactionOrScript_shareAHardLimit(boolean isScript) throws IOException {
    String call = "redis.pcall('ft.aggregate',unpack(ARGV))";
    String arguments = ENDLESS_AGGREGATION.substring("FT.AGGREGATE".length());
    RawSocket socket =
        isScript
            ? send("EVAL return{" + call + "," + call + "} 0" + arguments)
            : send("MULTI", ENDLESS_AGGREGATION, ENDLESS_AGGREGATION, "EXEC");
    awaitUntil(() -> budget().bytes(MemoryBudget.Part.QUERIES) > 0);
    assertThat(send().call("PING")).isEqualTo("+PONG\r\n");

    clock.advanceMillis(2001);

    String reply;
    do {
      reply = socket.reply(WAIT_MILLIS);
    } while (reply.startsWith("+"));
    assertThat(reply).matches("\\*2\r\n(-TIMEOUT [^\r]*2000 ms in all[^\r]*\r\n){2}");
    check("OK", "MULTI");
    play("FT.AGGREGATE long * LOAD 1 t FILTER contains(@t,'aaaaaaaaaaaaaaaaaaaaaaaaaaaab')");
    assertThat(play("EXEC")).as("the next one has a limit of its own").isEqualTo("[[0]]");
  }

  @Test
  @Integration
  void disconnect_cancelsAQueryInATransaction_whoseOtherCommandsRun() throws IOException {
    RawSocket socket = send("MULTI", "SET a 1", ENDLESS_AGGREGATION, "SET b 2", "EXEC");
    awaitUntil(() -> budget().bytes(MemoryBudget.Part.QUERIES) > 0);
    socket.close();
    awaitUntil(() -> budget().bytes(MemoryBudget.Part.QUERIES) == 0);
    check(list("1", "2"), "MGET", "a", "b");
  }

  @Test
  @Integration
  void queriesThatFitOnlyOneAtATime_allSucceed() throws IOException {
    budget().setLimits(1, 40 << 20);
    String sort = "TABLE.QUERY 1 t LIMIT 0 100 JOIN t AS b ON 1 a a SORTBY 1 b.a LIMIT 199999 1";
    for (int i = 0; i < 12; i++) {
      send(sort);
    }
    for (RawSocket socket : sockets) {
      assertThat(socket.reply(WAIT_MILLIS)).startsWith("*3");
    }
  }

  @Test
  @Integration
  void backgroundQuery_needsWorkMemoryEvenIfItIsSmall_whenManyAreRunning() throws IOException {
    play("FT.CREATE small PREFIX 1 small SCHEMA n NUMERIC");
    for (int i = 0; i < 200; i++) {
      play("HSET small" + i + " n 1 t " + "a".repeat(4000));
    }
    budget().setLimits(1, 32 << 20);
    String endless =
        "FT.AGGREGATE small * TIMEOUT 0 LOAD 1 t"
            + " FILTER contains(@t,substr(@t,0,2000))".repeat(10);
    for (int i = 0; i < 64; i++) {
      send(endless);
    }
    awaitQueries(64);
    assertThat(play("TS.MGET FILTER a=b")).isEqualTo("[]");
    try (Reservation rest = budget().work().reservation(MemoryBudget.Part.COMMANDS)) {
      rest.add(budget().work().limit());
      assertThat(play("TS.MGET FILTER a=b")).startsWith("-OOM");
    }

    disconnect();
    awaitQueries(0);
    awaitUntil(() -> budget().work().reservedBytes() == 0);
  }

  @Test
  @Integration
  void idleCursor_isClosedWhenOthersNeedItsMemory() {
    budget().setLimits(1, 10 << 20);
    String open = "TABLE.QUERY 1 t LIMIT 0 40 JOIN t AS b ON 1 a a WITHCURSOR COUNT 1";
    WorkMemory work = budget().work();
    while (work.reservedBytes() <= work.idleMax()) {
      assertThat(play(open)).doesNotStartWith("-");
    }
    try (Reservation other = work.reservation(MemoryBudget.Part.COMMANDS)) {
      assertThat(other.tryGrow(work.max())).isFalse();
    }
    clock.advanceMillis(ClientMemory.STALL_MILLIS);
    awaitUntil(() -> work.reservedBytes() <= work.idleMax());
    assertThat(work.reservedBytes()).isPositive();
  }
}
