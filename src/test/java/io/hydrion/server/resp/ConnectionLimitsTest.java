package io.hydrion.server.resp;

import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.server.Backend;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests the limits that make the server close or refuse a connection. */
class ConnectionLimitsTest {
  private static final int VALUE = 1 << 20;
  private final ManualClock clock = new ManualClock();
  private Hydrion server;

  private void start(String... directives) {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1");
    for (String line : directives) {
      String[] words = line.split(" ", 2);
      config.set(words[0], words[1].split(" "));
    }
    server = Hydrion.start(config.build(), clock, new SplittableRandom(1));
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  private WireClient connect() throws IOException {
    return new WireClient(server.port());
  }

  /**
   * Stores a large value in-process. A socket connection would count as a client until the server
   * noticed that it was closed.
   */
  private void storeBig() {
    server.client().call("SET", "big", "x".repeat(VALUE));
  }

  private void set(String name, String value) {
    assertThat(TestServers.settings(server).set(name, value)).isNull();
  }

  private static String big(WireClient wire) throws IOException {
    String header = wire.line();
    wire.bytes(VALUE + 2);
    return header;
  }

  @Test
  void outputBuffer_beyondTheHardLimit_closesTheClient() throws Exception {
    start();
    storeBig();
    set("client-output-buffer-limit", "normal 30mb 0 0");
    try (WireClient reader = connect();
        WireClient deaf = connect()) {
      deaf.send("GET big\r\n".repeat(100));
      for (int i = 0; i < 100; i++) {
        reader.send("GET big\r\n");
        assertThat(big(reader)).isEqualTo("$" + VALUE);
      }
      WireClient.Ending ending = deaf.ending(20_000);
      assertThat(ending.closed()).isTrue();
      assertThat(ending.bytes().length()).isLessThan(60 << 20);
      assertThat(reader.ask("PING")).isEqualTo("+PONG");
    }
  }

  /** As in Redis, the first 16 KiB of a reply do not count toward the output buffer limit. */
  @Test
  void reply_beyondTheHardLimit_isNotSent() throws Exception {
    start("client-output-buffer-limit normal 100000 0 0");
    storeBig();
    assertThat(info("maxclients")).isPositive();
    for (int length : new int[] {110_000, 117_000, VALUE}) {
      try (WireClient wire = connect()) {
        wire.send("GETRANGE big 0 " + (length - 1) + "\r\n");
        if (length == 110_000) {
          assertThat(wire.line()).isEqualTo("$110000");
        } else {
          assertThat(wire.ending(20_000)).isEqualTo(new WireClient.Ending("", true));
        }
      }
    }
  }

  @Test
  void watchedKeysAndSubscriptions_countTowardsTheClientsMemory() throws Exception {
    start("maxmemory-clients 2mb");
    for (String command : new String[] {"WATCH", "SUBSCRIBE"}) {
      StringBuilder names = new StringBuilder(command);
      for (int i = 0; i < 2_000; i++) {
        names.append(" name").append(i);
      }
      try (WireClient small = connect();
          WireClient large = connect()) {
        small.send(names + "\r\n");
        assertThat(small.line()).isIn("+OK", "*3");
        try {
          for (int i = 0; i < 10; i++) {
            large.send(names.toString().replace("name", "other" + i) + "\r\n");
          }
          assertThat(large.isClosed()).isTrue();
        } catch (SocketException e) {
          // the server closed the connection while the client was sending
          assertThat(e).hasMessageFindingMatch("reset|Broken pipe");
        }
        assertThat(info("evicted_clients")).isPositive();
      }
      await().atMost(Duration.ofSeconds(20)).until(() -> info("mem_clients_normal") == 0);
    }
  }

  @Test
  void bind_toNothing_takesNoConnectionsAndKeepsThoseThereAre() throws Exception {
    start();
    int port = server.port();
    try (WireClient wire = connect()) {
      set("port", Integer.toString(port));
      assertThat(wire.ask("CONFIG SET bind \"\"")).isEqualTo("+OK");
      assertThatThrownBy(() -> new WireClient(port)).isInstanceOf(IOException.class);
      assertThat(wire.ask("CONFIG SET bind 127.0.0.1")).isEqualTo("+OK");
      try (WireClient other = connect()) {
        assertThat(other.ask("PING")).isEqualTo("+PONG");
      }
    }
  }

  @Test
  @Integration
  void outputBuffer_beyondTheSoftLimit_closesTheClientWhenItsTimeIsOver() throws Exception {
    start("client-output-buffer-limit normal 0 1mb 10");
    storeBig();
    try (WireClient deaf = connect();
        WireClient other = connect()) {
      deaf.send("GET big\r\n".repeat(30));
      deaf.bytes(1);
      clock.advanceMillis(9_000);
      assertThat(other.ask("PING")).isEqualTo("+PONG");
      assertThat(clients()).isEqualTo(2);
      await()
          .atMost(Duration.ofSeconds(20))
          .pollInterval(Duration.ofMillis(200))
          .until(
              () -> {
                clock.advanceMillis(2_000); // the client stays idle while time passes
                return clients() == 1;
              });
      assertThat(deaf.isClosed()).isTrue();
      assertThat(other.ask("PING")).isEqualTo("+PONG");
    }
  }

  private int clients() {
    return info("connected_clients") - 1;
  }

  private int info(String field) {
    String info = new String((byte[]) server.client().call("INFO"), StandardCharsets.UTF_8);
    for (String line : info.split("\r\n")) {
      if (line.startsWith(field + ":")) {
        return Integer.parseInt(line.substring(line.indexOf(':') + 1));
      }
    }
    throw new AssertionError(info);
  }

  @Test
  void outputBuffer_beforeThePassword_isSmall() throws Exception {
    start("requirepass secret");
    try (WireClient wire = connect()) {
      wire.send("GET k\r\n".repeat(10));
      for (int i = 0; i < 10; i++) {
        assertThat(wire.line()).isEqualTo("-NOAUTH Authentication required.");
      }
    }
    try (WireClient wire = connect()) {
      try {
        for (int i = 0; i < 1000; i++) {
          wire.send("GET k\r\n".repeat(1000));
        }
      } catch (IOException e) {
        // The server closed the connection while the client was still sending.
      }
      assertThat(wire.isClosed()).isTrue();
    }
  }

  @Test
  void outputBuffer_afterThePasswordIsRemoved_hasTheUsualLimit() throws Exception {
    start("requirepass secret");
    try (WireClient wire = connect()) {
      assertThat(wire.ask("PING")).startsWith("-NOAUTH");
      set("requirepass", "");
      storeBig();
      assertThat(big(wire.send("GET big\r\n"))).isEqualTo("$" + VALUE);
    }
  }

  @ParameterizedTest
  @Integration
  @CsvSource({"auto, 70", "nio, 70", "auto, 12000", "nio, 12000"})
  void blockedClient_thatLeavesBehindAPipeline_takesNoElement(String transport, int kilobytes)
      throws Exception {
    start("transport " + transport);
    String pipeline = ("SET k " + "x".repeat(1000) + "\r\n").repeat(kilobytes);
    try (WireClient wire = connect()) {
      FutureTask<WireClient> sending =
          new FutureTask<>(() -> wire.send("BLPOP jobs 0\r\n" + pipeline));
      Thread.startVirtualThread(sending);
      await().until(() -> sending.isDone() && info("blocked_clients") == 1);
    }
    await().until(() -> info("blocked_clients") == 0);
    server.client().call("RPUSH", "jobs", "a");
    assertThat(server.client().call("LLEN", "jobs")).isEqualTo(1L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"auto", "nio"})
  void pausedPipeline_thatEndsByBlocking_noticesThatItsClientLeaves(String transport)
      throws Exception {
    start("transport " + transport);
    server.client().call("CLIENT", "PAUSE", "100000", "WRITE");
    try (WireClient wire = connect()) {
      wire.send(("SET k " + "x".repeat(992) + "\r\n").repeat(66) + "BLPOP jobs 0\r\n");
      await().until(() -> info("total_net_input_bytes") > 64 * 1024);
      server.client().call("CLIENT", "UNPAUSE");
      assertThat(wire.bytes(66 * 5)).isEqualTo("+OK\r\n".repeat(66));
      await().until(() -> info("blocked_clients") == 1);
    }
    await().until(() -> info("blocked_clients") == 0);
  }

  /** EVENT.READ with BLOCK waits like this. A departure arrives only behind all input. */
  @Test
  void offloadedCommand_thatGoesOnToBlock_noticesThatItsClientLeaves() throws Exception {
    start();
    ClientWait wait;
    try (WireClient wire = connect()) {
      Session session =
          context().sessions().find(Long.parseLong(wire.ask("CLIENT ID").substring(1)));
      FutureTask<ClientWait> suspending =
          new FutureTask<>(
              () -> session.suspend(ClientWait.Reason.OFFLOADED, ClientWait.NOTHING_TO_CANCEL));
      session.output().execute(suspending);
      wait = suspending.get();
      wait.begin();
      FutureTask<WireClient> sending =
          new FutureTask<>(() -> wire.send("PING\r\n".repeat(200_000)));
      Thread.startVirtualThread(sending);
      await().atMost(Duration.ofMinutes(1)).until(() -> info("total_net_input_bytes") > 65_600);
      awaitEventLoop();
      wait.continueAs(ClientWait.Reason.BLOCKED, ClientWait.NOTHING_TO_CANCEL);
      await().atMost(Duration.ofMinutes(1)).until(() -> info("total_net_input_bytes") > 1_200_000);
      sending.get();
    }
    await().atMost(Duration.ofMinutes(1)).until(wait::wasDropped);
  }

  /** {@link RelayedLogin} relies on that: its signal must precede the first value. */
  @Test
  void passwordThatIsRemovedDuringABatch_endsThePendingLogin() {
    start("requirepass secret");
    Backend backend = TestServers.backend(server);
    Session session =
        new Session(0, new NoOutput(), new SessionAddresses("a:1", "b:2", true, false), 0);
    backend.admission().begin(session);
    Worker worker = backend.newWorker();
    worker.out().setErrorListener(error -> set("requirepass", ""));
    byte[] batch = Bytes.of("ECHO a\r\nECHO b\r\n");
    backend.dispatcher().process(session, worker, batch, 0, batch.length);
    assertThat(Bytes.string(worker.out().toBytes())).startsWith("-NOAUTH").endsWith("\r\nb\r\n");
    assertThat(session.auth().pendingLogin()).isNull();
  }

  @ParameterizedTest
  @Integration
  @ValueSource(strings = {"auto", "nio"})
  void closingClient_thatIsStillWriting_getsToReadItsReplies(String transport) throws Exception {
    start("transport " + transport);
    try (WireClient wire = connect()) {
      FutureTask<WireClient> sending = quitInTheMiddleOfAPipeline(wire);
      await().until(sending::isDone);
      sending.get();
      assertThat(big(wire)).isEqualTo("$" + VALUE);
    }
  }

  @Test
  @Integration
  void closingClient_thatGoesOnWriting_isClosedAtTheQueryBufferLimit() throws Exception {
    start("client-query-buffer-limit 2mb");
    try (WireClient wire = connect()) {
      FutureTask<WireClient> sending = quitInTheMiddleOfAPipeline(wire);
      await().until(sending::isDone);
      assertThatThrownBy(sending::get).hasCauseInstanceOf(IOException.class);
    }
  }

  /** Runs QUIT while both replies and input are waiting, and then begins to send much more. */
  private FutureTask<WireClient> quitInTheMiddleOfAPipeline(WireClient wire) throws IOException {
    storeBig();
    wire.send("GET big\r\n".repeat(40) + "BLPOP jobs 0\r\nQUIT\r\n" + "PING\r\n".repeat(20_000));
    await().until(() -> info("total_net_input_bytes") > 120_000 && info("blocked_clients") == 1);
    server.client().call("RPUSH", "jobs", "a");
    await().until(() -> context().sessions().all().stream().anyMatch(Session::isClosing));
    FutureTask<WireClient> sending =
        new FutureTask<>(() -> wire.send("PING\r\n".repeat(8 * VALUE)));
    Thread.startVirtualThread(sending);
    return sending;
  }

  private ServerContext context() {
    return TestServers.backend(server).context();
  }

  @Test
  void pipelinedTransactions_areSeparateRequestsForWorkMemory() throws Exception {
    start();
    String begin = "MULTI\r\nINCR n\r\n";
    String large = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$200000\r\n" + "x".repeat(200_000) + "\r\n";
    String begun = "+OK\r\n+QUEUED\r\n";
    try (WireClient wire = connect()) {
      assertThat(wire.send(begin).bytes(begun.length())).isEqualTo(begun);
      for (int i = 1; i <= 5; i++) {
        assertThat(wire.send(large).line()).isEqualTo("+QUEUED");
        String replies = "*2\r\n:" + i + "\r\n+OK\r\n" + begun;
        assertThat(wire.send("EXEC\r\n" + begin).bytes(replies.length())).isEqualTo(replies);
      }
      await().until(() -> context().budget().work().admittedBytes() == 0);
    }
  }

  @Test
  void requestThatIsRefusedItsMemory_doesNotRun() throws Exception {
    start();
    String pair = "$1\r\na\r\n$40000\r\n" + "x".repeat(40_000) + "\r\n";
    WorkMemory work = context().budget().work();
    try (WireClient wire = connect();
        Reservation rest = work.reservation(MemoryBudget.Part.CLIENTS)) {
      wire.send("*15\r\n$4\r\nMSET\r\n" + pair.repeat(2) + pair.substring(0, 100));
      await().atMost(Duration.ofMinutes(1)).until(() -> work.admittedBytes() > 0);
      awaitEventLoop();
      clock.advanceMillis(WorkMemory.WAIT_MILLIS_MAX);
      rest.add(2 * work.max());
      try {
        wire.send(pair.repeat(5).substring(100));
      } catch (SocketException e) {
        // The server closed the connection while the client was still sending.
      }
      WireClient.Ending ending = wire.ending(20_000);
      assertThat(ending.bytes()).matches("(-OOM .*\r\n)?");
      assertThat(ending.closed()).isTrue();
    }
    assertThat(server.client().call("EXISTS", "a")).isEqualTo(0L);
  }

  /** The socket may deliver more input before the event loop runs its next task. */
  @Test
  void gentleClose_stopsTheClientsCommandsAtOnce() throws Exception {
    start();
    try (WireClient wire = connect()) {
      Session session =
          context().sessions().find(Long.parseLong(wire.ask("CLIENT ID").substring(1)));
      FutureTask<Boolean> isRunnable =
          new FutureTask<>(
              () -> {
                session.output().close(true);
                return session.isRunnable();
              });
      session.output().execute(isRunnable);
      assertThat(isRunnable.get()).isFalse();
      assertThat(wire.isClosed()).isTrue();
    }
  }

  @Test
  @Integration
  void deletedUsersClient_thatDoesNotRead_canStillBeEvicted() throws Exception {
    start();
    server.client().call("SETRANGE", "big", Integer.toString(VALUE), "x");
    server.client().call("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all");
    try (WireClient deaf = connect()) {
      deaf.send("AUTH app any\r\n" + "GET big\r\n".repeat(30) + "SET done 1\r\n");
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> server.client().call("EXISTS", "done").equals(1L));
      server.client().call("ACL", "DELUSER", "app");
      set("maxmemory-clients", "1mb");
      await()
          .atMost(Duration.ofMinutes(1))
          .until(
              () -> {
                context().clientMemory().updateAll();
                return context().clientMemory().evictedClients() > 0;
              });
      assertThat(deaf.isClosed()).isTrue();
    }
  }

  @Test
  void softLimit_ofAClientThatHasCaughtUp_isTimedAnew() throws Exception {
    start("client-output-buffer-limit pubsub 0 100kb 10");
    try (WireClient wire = connect()) {
      wire.send("SUBSCRIBE c\r\n").bytes("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n".length());
      String value = "x".repeat(VALUE);
      String message = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$" + VALUE + "\r\n" + value + "\r\n";
      for (int i = 0; i < 2; i++) {
        server.client().call("PUBLISH", "c", value);
        assertThat(wire.bytes(message.length()).length()).isEqualTo(message.length());
        awaitEventLoop();
        clock.advanceMillis(20_000);
      }
    }
  }

  @Test
  void invalidation_thatIsSent_endsTheIdleTime() throws Exception {
    start();
    try (WireClient wire = connect()) {
      wire.send("CLIENT REPLY SKIP\r\nHELLO 3\r\n");
      assertThat(wire.ask("CLIENT TRACKING ON BCAST")).isEqualTo("+OK");
      awaitEventLoop();
      clock.advanceMillis(50_000);
      server.client().call("SET", "k", "v");
      assertThat(wire.line()).isEqualTo(">2");
      awaitEventLoop();
      assertThat(Bytes.string((byte[]) server.client().call("CLIENT", "LIST")))
          .doesNotContain("idle=50");
    }
  }

  /** Waits until the connections' threads have finished what they are doing. */
  private void awaitEventLoop() throws Exception {
    for (Session session : context().sessions().all()) {
      if (session.output() instanceof ConnectionOutput output) {
        output.eventLoop().submit(() -> {}).get();
      }
    }
  }

  @Test
  @Integration
  void readerOfOneLongReply_hasNotStalled_whileMemoryIsShort() throws Exception {
    start();
    try (WireClient wire = connect()) {
      wire.send("BLPOP jobs 0\r\n");
      await().until(() -> info("blocked_clients") == 1);
      server.client().call("RPUSH", "jobs", "x".repeat(40 * VALUE));
      WorkMemory work = context().budget().work();
      try (Reservation rest = work.reservation(MemoryBudget.Part.CLIENTS)) {
        await().until(() -> work.used() > 40 * VALUE);
        assertThat(rest.tryGrow(work.max() - 20 * VALUE)).isFalse();
      }
      assertThat(work.isShort()).isTrue();

      for (int i = 0; i < 20; i++) {
        assertThat(wire.bytes(2 * VALUE).length()).isEqualTo(2 * VALUE);
        clock.advanceMillis(500);
        context().clientMemory().closeIfShort();
      }
      assertThat(info("evicted_clients")).isZero();
    }
  }

  @Test
  void queryBuffer_beyondItsLimit_closesTheClient() throws Exception {
    start("client-query-buffer-limit 2mb");
    try (WireClient wire = connect();
        WireClient other = connect()) {
      wire.send("*2\r\n$3\r\nGET\r\n$1000000\r\n" + "x".repeat(1_000_000) + "\r\n");
      assertThat(wire.line()).isEqualTo("$-1");
      try {
        wire.send("*2\r\n$3\r\nGET\r\n$10000000\r\n" + "x".repeat(9_000_000));
      } catch (IOException e) {
        // The server closed the connection while the client was still sending.
      }
      assertThat(wire.isClosed()).isTrue();
      assertThat(other.ask("PING")).isEqualTo("+PONG");
    }
  }

  @Test
  void bulkLength_followsItsSetting_forOpenConnectionsToo() throws Exception {
    start();
    try (WireClient wire = connect()) {
      assertThat(wire.ask("PING")).isEqualTo("+PONG");
      set("proto-max-bulk-len", "1mb");
      wire.send("*2\r\n$3\r\nGET\r\n$1048577\r\n");
      assertThat(wire.line()).isEqualTo("-ERR Protocol error: invalid bulk length");
      assertThat(wire.isClosed()).isTrue();
    }
  }

  @Test
  void maxclients_refusesOneMore_untilOneLeaves() throws Exception {
    start("maxclients 3", "io-threads 2");
    List<WireClient> wires = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      wires.add(connect());
      assertThat(wires.get(i).ask("PING")).isEqualTo("+PONG");
    }
    try (WireClient wire = connect()) {
      assertThat(wire.line()).isEqualTo("-ERR max number of clients reached");
      assertThat(wire.isClosed()).isTrue();
    }
    wires.removeFirst().close();
    await()
        .atMost(Duration.ofSeconds(20))
        .untilAsserted(
            () -> {
              try (WireClient wire = connect()) {
                assertThat(wire.ask("PING")).isEqualTo("+PONG");
              }
            });
    for (WireClient wire : wires) {
      assertThat(wire.ask("PING")).isEqualTo("+PONG");
      wire.close();
    }
  }

  @Test
  void maxclients_isExactUnderConcurrentConnects() throws Exception {
    start("maxclients 4", "io-threads 4");
    assertThat(clients()).isZero(); // the count excludes the client that asks
    for (int round = 0; round < 30; round++) {
      List<WireClient> wires = new ArrayList<>();
      try {
        for (int i = 0; i < 12; i++) {
          wires.add(connect()); // the event loops admit these connections concurrently
        }
        int admitted = 0;
        for (WireClient wire : wires) {
          admitted += isAdmitted(wire) ? 1 : 0;
        }
        assertThat(admitted).isEqualTo(3);
      } finally {
        for (WireClient wire : wires) {
          wire.close();
        }
      }
      await().atMost(Duration.ofSeconds(20)).until(() -> clients() == 0);
    }
  }

  private static boolean isAdmitted(WireClient wire) {
    try {
      return wire.ask("PING").equals("+PONG");
    } catch (IOException e) {
      return false; // the server refused and closed the connection
    }
  }

  @Test
  @Integration
  void timeout_closesSilentClientsOnly() throws Exception {
    start("timeout 100");
    try (WireClient silent = connect();
        WireClient talking = connect()) {
      assertThat(silent.ask("PING")).isEqualTo("+PONG");
      assertThat(talking.ask("PING")).isEqualTo("+PONG");
      clock.advanceMillis(99_000);
      assertThat(talking.ask("PING")).isEqualTo("+PONG");
      clock.advanceMillis(2_000);
      assertThat(silent.isClosed()).isTrue();
      assertThat(talking.ask("PING")).isEqualTo("+PONG");
    }
  }

  @Test
  @NeedsPosix
  void unixSocket_servesClients_andGoesWithTheServer(@TempDir Path directory) throws Exception {
    Path path = directory.resolve("hydrion.sock");
    start("unixsocket " + path, "unixsocketperm 700");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
        .isEqualTo("rwx------");
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      channel.connect(UnixDomainSocketAddress.of(path));
      channel.write(ByteBuffer.wrap("SET k v\r\nGET k\r\n".getBytes(StandardCharsets.US_ASCII)));
      ByteBuffer reply = ByteBuffer.allocate("+OK\r\n$1\r\nv\r\n".length());
      while (reply.hasRemaining()) {
        assertThat(channel.read(reply)).isPositive();
      }
      assertThat(new String(reply.array(), StandardCharsets.US_ASCII))
          .isEqualTo("+OK\r\n$1\r\nv\r\n");
    }
    try (WireClient tcp = connect()) {
      assertThat(tcp.ask("GET k")).isEqualTo("$1");
    }
    server.close();
    assertThat(path).doesNotExist();
  }

  /**
   * The Unix socket must have its permissions from the start, because a client that connected
   * before they were set would stay connected.
   */
  @Test
  @EnabledOnOs(OS.LINUX) // Linux reports every permission change to file watchers
  void unixSocket_appearsWithItsPermissions(@TempDir Path directory) throws Exception {
    Path path = directory.resolve("hydrion.sock");
    try (WatchService watcher = directory.getFileSystem().newWatchService()) {
      directory.register(watcher, ENTRY_MODIFY);
      start("unixsocket " + path, "unixsocketperm 700");
      Path last = Files.writeString(directory.resolve("last"), "x");
      List<Object> changed = new ArrayList<>();
      while (!changed.contains(last.getFileName())) {
        WatchKey key = watcher.take();
        key.pollEvents().forEach(event -> changed.add(event.context()));
        key.reset();
      }
      assertThat(changed).doesNotContain(path.getFileName());
      assertThat(directory.toFile().list()).containsOnly("hydrion.sock", "last");
    }
    try (SocketChannel unused = SocketChannel.open(UnixDomainSocketAddress.of(path));
        Jedis admin = new Jedis("127.0.0.1", server.port())) {
      await().until(() -> admin.clientList().contains(" laddr=" + path + ":0 "));
    }
  }

  @Test
  void startWithoutAddresses_keepsThePortForLater(@TempDir Path directory) throws Exception {
    Path path = directory.resolve("hydrion.sock");
    int port = TestPorts.free();
    server = Hydrion.start(Config.builder().port(port).bind("").unixsocket(path).build());
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      channel.write(StandardCharsets.US_ASCII.encode("CONFIG SET bind 127.0.0.1\r\n"));
      assertThat(channel.read(ByteBuffer.allocate(1))).isOne();
    }
    try (Jedis client = new Jedis("127.0.0.1", port)) {
      assertThat(client.configGet("port")).containsEntry("port", "" + port);
    }
  }

  @Test
  void clientMemory_beyondItsLimit_closesTheLargest() throws Exception {
    start();
    storeBig();
    try (WireClient small = connect();
        WireClient large = connect()) {
      small.ask("SETRANGE big 0 x"); // an edited string is copied into each reply

      small.send("GET big\r\n".repeat(8));
      large.send("GET big\r\n".repeat(40));
      small.bytes(1);
      await().atMost(Duration.ofSeconds(20)).until(() -> info("mem_clients_normal") > 30 * VALUE);
      set("maxmemory-clients", "20mb");
      WireClient.Ending ending = large.ending(20_000);
      assertThat(ending.closed()).isTrue();
      assertThat(ending.bytes().length()).isLessThan(40 * VALUE);
      assertThat(small.bytes(8 * (VALUE + 12) - 1)).endsWith("x\r\n");
      assertThat(small.ask("PING")).isEqualTo("+PONG");
    }
  }

  @Test
  void largeQuery_countsTowardsTheClientsMemory() throws Exception {
    start("maxmemory-clients 4mb");
    try (WireClient wire = connect();
        WireClient other = connect()) {
      try {
        wire.send("*2\r\n$3\r\nGET\r\n$10000000\r\n" + "x".repeat(9_000_000));
      } catch (IOException e) {
        // The server closed the connection while the client was still sending.
      }
      assertThat(wire.isClosed()).isTrue();
      assertThat(other.ask("PING")).isEqualTo("+PONG");
    }
  }

  @Test
  void longPipeline_writtenWholeBeforeItIsRead_isAnswered() throws Exception {
    start();
    try (WireClient wire = connect()) {
      int commands = 300_000;
      wire.send("PING\r\n".repeat(commands));
      assertThat(wire.bytes(commands * 7)).isEqualTo("+PONG\r\n".repeat(commands));
    }
  }

  @ParameterizedTest
  @CsvSource({"SET, +OK", "EVENT.APPEND, *2"})
  @Integration
  void largeRequestsBeyondWorkMemory_waitInsteadOfBeingClosed(
      String command, String reply, @TempDir Path directory) throws Exception {
    start(
        "dir " + directory, "io-threads 1", "maxmemory " + 12 * VALUE, "work-memory " + 36 * VALUE);
    int bytes = 4 * VALUE;
    String head =
        "*3\r\n$%d\r\n%s\r\n$1\r\na\r\n$%d\r\n".formatted(command.length(), command, bytes);
    String request = head + "x".repeat(bytes) + "\r\n";
    CountDownLatch mayEnd = new CountDownLatch(1);
    List<FutureTask<String>> clients = new ArrayList<>();
    for (int i = 0; i < 12; i++) {
      clients.add(
          new FutureTask<>(
              () -> {
                try (RawSocket socket = new RawSocket(server.port())) {
                  socket.send(Bytes.of(request.substring(0, bytes)));
                  mayEnd.await();
                  socket.send(Bytes.of(request.substring(bytes) + request));
                  return socket.reply(60_000) + socket.reply(60_000);
                }
              }));
      Thread.ofPlatform().daemon().start(clients.getLast());
    }
    await()
        .atMost(Duration.ofSeconds(60))
        .until(
            () ->
                TestServers.backend(server).context().sessions().all().stream()
                        .filter(session -> session.buffers().queryBytes > 0)
                        .count()
                    == clients.size());
    mayEnd.countDown();
    for (FutureTask<String> client : clients) {
      assertThat(client.get().lines().filter(reply::equals)).hasSize(2);
    }
  }
}
