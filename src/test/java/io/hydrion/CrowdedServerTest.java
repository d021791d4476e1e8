package io.hydrion;

import static io.hydrion.HostilePeersFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cli.Main;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Connects as many clients as {@code maxclients} allows to a server with the heap of a small
 * container, and brings them all into the same state. The server may refuse clients, close them or
 * stop reading from them. It has to stay alive, and release their memory when they have left.
 *
 * <p>{@code -Dhydrion.crowds='256 PAUSED'} selects cases by a regular expression. As with the
 * launcher, {@code HYDRION_JAVA_OPTS} adds flags to the server's JVM.
 */
@Nightly
@NeedsPosix
class CrowdedServerTest {
  private static final int KB = 1024;
  private static final int TIMEOUT_MILLIS = 30_000;

  /** The server is taken to have stopped reading when it has read nothing for this long. */
  private static final int QUIET_MILLIS = 500;

  /** The number of clients that connect at once. It is below {@code tcp-backlog}. */
  private static final int CONNECTING_MAX = 250;

  /** How much the live heap may grow for good, by loaded classes and by tables that have grown. */
  private static final long KEPT_BYTES_MAX = 8 << 20;

  /** More scripts than the server has threads for. */
  private static final int ENDLESS_SCRIPTS = 8;

  /**
   * The launcher's flags that affect the use of memory, on a machine with two cores. A server lives
   * for seconds, so the optimizing compiler would take more CPU time than it saves.
   */
  private static final String JVM_FLAGS =
      "-XX:ActiveProcessorCount=2 -XX:+UseCompactObjectHeaders -XX:+ExitOnOutOfMemoryError"
          + " --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow"
          + " -Dio.netty.leakDetection.level=disabled -Dio.netty.jfr.enabled=false"
          + " -XX:+UseG1GC -Xms48m -Xmn16m -XX:G1HeapRegionSize=2m -XX:+ExplicitGCInvokesConcurrent"
          + " -XX:MinHeapFreeRatio=5 -XX:MaxHeapFreeRatio=20 -XX:GCTimeRatio=1"
          + " -XX:+UnlockExperimentalVMOptions -XX:G1ExpandByPercentOfAvailable=1"
          + " -XX:TieredStopAtLevel=1";

  private static final String ENDLESS = "redis.call('get', KEYS[1]) while true do end";
  private static final String LOOP = "local i = 0 while i < #ARGV do i = i + 1 end return i";

  /** What keeps the commands of the crowd from completing. */
  private enum Obstacle {
    NONE,
    LOCKED_SHARD,
    BUSY_THREADS,
    PAUSE,
    SLOW_LOG
  }

  /** The state of each client, and the input that leads to it. */
  private enum State {
    IDLE(Obstacle.NONE, ""),
    INCOMPLETE_1_KB(Obstacle.NONE, incompleteSet(1)),
    INCOMPLETE_30_KB(Obstacle.NONE, incompleteSet(30)),
    INCOMPLETE_63_KB(Obstacle.NONE, incompleteSet(63)),
    INCOMPLETE_100_KB(Obstacle.NONE, incompleteSet(100)),
    /** The index of the arguments is larger than the arguments. */
    INCOMPLETE_MANY_ARGUMENTS(Obstacle.NONE, "*9999\r\n$3\r\nDEL\r\n" + "$0\r\n\r\n".repeat(5000)),
    IN_MULTI(Obstacle.NONE, resp("MULTI") + pipeline()),
    IN_MULTI_SHORT_COMMANDS(Obstacle.NONE, resp("MULTI") + resp("GET", "k").repeat(400)),
    BEHIND_SCRIPT(Obstacle.LOCKED_SHARD, pipeline()),
    /**
     * A command that locks shard by shard waits on a thread of its own, with a copy of its
     * arguments.
     */
    SCAN_BEHIND_SCRIPT(
        Obstacle.LOCKED_SHARD,
        resp("SCAN", "0", "COUNT", "100000", "MATCH", "*" + "x".repeat(30 * KB))),
    QUEUED_SCRIPT(Obstacle.BUSY_THREADS, resp("EVAL", LOOP, "0", "x".repeat(30 * KB))),
    QUEUED_SHORT_SCRIPTS(Obstacle.BUSY_THREADS, resp("EVAL", LOOP, "0", "x").repeat(64)),
    PAUSED(Obstacle.PAUSE, pipeline()),
    BLOCKED(Obstacle.NONE, resp("BLPOP", "list", "0") + pipeline()),
    AWAITING_LOG(Obstacle.SLOW_LOG, resp("INCR", "n") + resp("GET", "value").repeat(4)),
    /** The writes of all clients together are far more than the log buffers. */
    AWAITING_FULL_LOG(Obstacle.SLOW_LOG, resp("SET", "k", "x".repeat(1000)).repeat(8)),
    UNREAD_REPLIES(Obstacle.NONE, resp("GET", "value").repeat(32)),
    HALF_CLOSED(Obstacle.LOCKED_SHARD, pipeline()),
    CLOSED(Obstacle.LOCKED_SHARD, pipeline());

    final Obstacle obstacle;
    final String input;

    State(Obstacle obstacle, String input) {
      this.obstacle = obstacle;
      this.input = input;
    }
  }

  @TempDir Path directory;
  private final List<SocketChannel> crowd = new ArrayList<>();
  private final List<RawSocket> scripts = new ArrayList<>();
  private Process process;
  private Jedis admin;
  private int port;

  private static String resp(String... words) {
    return Bytes.string(RawSocket.encode(words));
  }

  private static String incompleteSet(int kilobytes) {
    String set = resp("SET", "k", "x".repeat(kilobytes * KB));
    return set.substring(0, set.length() - 5);
  }

  /** Returns writes that together are just too short to count as a large request. */
  private static String pipeline() {
    return resp("SET", "k", "x".repeat(1000)).repeat(56);
  }

  static Stream<Arguments> crowds() {
    String wanted = System.getProperty("hydrion.crowds", ".*");
    return Stream.of(256, 512)
        .flatMap(
            containerMb ->
                Stream.of(State.values())
                    .filter(state -> (containerMb + " " + state).matches(wanted))
                    .map(state -> Arguments.of(containerMb, state)));
  }

  @ParameterizedTest(name = "{0} {1}")
  @MethodSource("crowds")
  void server_survivesMaxclientsInOneState(int containerMb, State state) throws Exception {
    start(Math.max(64, containerMb * 96 / 100 - 190), state); // as the launcher computes it
    survive(state, (int) info("clients", "maxclients"));
  }

  @Test
  void server_survivesThousandsOfIncompleteWrites() throws Exception {
    start(85, State.INCOMPLETE_30_KB);
    survive(State.INCOMPLETE_30_KB, 3000);
  }

  private void survive(State state, int clients) throws Exception {
    long heapBefore = liveHeapBytes();
    long countedBefore = countedBytes();
    try {
      obstruct(state.obstacle);
      connect(state, clients - 1 - scripts.size());
      if (state.obstacle == Obstacle.SLOW_LOG) {
        stallLog();
      }
      send(state);
      awaitEndOfReading();
      for (RawSocket script : scripts) {
        assertThat(script.reply(0)).as("the reply of a script that should be endless").isNull();
      }
      for (SocketChannel client : crowd) {
        client.close();
      }
      awaitEndOfReading();
      clear(state.obstacle);
      await().untilAsserted(() -> assertThat(info("clients", "connected_clients")).isOne());
      try (RawSocket next = new RawSocket(port)) {
        assertThat(next.call("PING")).isEqualTo("+PONG\r\n");
      }
      await().untilAsserted(() -> assertThat(countedBytes()).isLessThan(countedBefore + 64 * KB));
      await()
          .untilAsserted(() -> assertThat(liveHeapBytes()).isLessThan(heapBefore + KEPT_BYTES_MAX));
    } catch (IOException | RuntimeException e) {
      // The sockets of a process close a moment before it is reported to have ended.
      if (process.waitFor(1, TimeUnit.SECONDS)) {
        throw new AssertionError("The server has ended: " + problems(), e);
      }
      throw e;
    }
    assertThat(problems()).isEmpty();
  }

  // ---- the server

  private void start(int heapMb, State state) throws IOException {
    port = TestPorts.free();
    List<String> command = new ArrayList<>(List.of(jdkTool("java"), "-Xmx" + heapMb + "m"));
    command.addAll(words(JVM_FLAGS + " " + System.getenv().getOrDefault("HYDRION_JAVA_OPTS", "")));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("server", "--save", "", "--bind", "127.0.0.1", "--port", "" + port));
    command.addAll(words("--unixsocket socket --enable-debug-command yes"));
    command.addAll(words("--busy-reply-threshold 600000 --http-port " + TestPorts.free()));
    if (state.obstacle == Obstacle.SLOW_LOG) {
      command.addAll(words("--appendonly yes --appendfsync always"));
    }
    Path out = directory.resolve("out");
    process = TestServers.startProcess(command, directory, out);
    await().untilAsserted(() -> assertThat(out).content().contains("Ready to accept"));
    admin = new Jedis("127.0.0.1", port, TIMEOUT_MILLIS);
    // The server closes clients of the user that holds the most memory, which spares this one.
    admin.aclSetUser("admin", "on", "nopass", "+@all", "~*");
    admin.auth("admin", "any");
    admin.set("value", "x".repeat(10 * KB));
  }

  @AfterEach
  void stop() throws Exception {
    process.destroyForcibly().waitFor();
    for (SocketChannel client : crowd) {
      client.close();
    }
    for (RawSocket script : scripts) {
      script.close();
    }
    if (admin != null) {
      admin.close();
    }
  }

  private static String jdkTool(String name) {
    return Path.of(System.getProperty("java.home"), "bin", name).toString();
  }

  private static ConditionFactory await() {
    return Awaitility.await().atMost(Duration.ofMillis(TIMEOUT_MILLIS));
  }

  /** Returns the first lines of the server's output that report a failure. */
  private List<String> problems() throws IOException {
    return Files.readAllLines(directory.resolve("out")).stream()
        .filter(line -> line.matches(".*(OutOf|Unhandled|Exception).*"))
        .limit(3)
        .toList();
  }

  private long info(String section, String field) {
    return Long.parseLong(admin.info(section).replaceAll("(?s).*\n" + field + ":(\\d+).*", "$1"));
  }

  /** Returns the memory that the server counts for clients and their commands. */
  private long countedBytes() {
    Map<String, Object> stats = admin.memoryStats();
    return Stream.of("clients", "unauthenticated", "commands", "waiting", "retained")
        .mapToLong(part -> (Long) stats.get("budget." + part))
        .sum();
  }

  /** Returns the size of the reachable objects, whether or not the server counts them. */
  private long liveHeapBytes() throws IOException {
    Process jcmd =
        new ProcessBuilder(jdkTool("jcmd"), "" + process.pid(), "GC.class_histogram")
            .redirectErrorStream(true)
            .start();
    String histogram = Bytes.string(jcmd.getInputStream().readAllBytes());
    return Long.parseLong(histogram.replaceAll("(?s).*\nTotal +\\d+ +(\\d+).*", "$1"));
  }

  private void awaitEndOfReading() {
    AtomicLong last = new AtomicLong();
    await()
        .during(Duration.ofMillis(QUIET_MILLIS))
        .until(
            () -> {
              long read = info("stats", "total_net_input_bytes");
              return read - last.getAndSet(read) < KB; // INFO itself is input too
            });
  }

  // ---- obstacles

  private void obstruct(Obstacle obstacle) throws IOException {
    switch (obstacle) {
      case NONE, SLOW_LOG -> {} // the log stalls only for seconds, so that has to begin later
      case LOCKED_SHARD -> startScripts(1, "EVAL", ENDLESS, "1", "k");
      case BUSY_THREADS -> startScripts(ENDLESS_SCRIPTS, "EVAL", "while true do end", "0");
      case PAUSE -> call("CLIENT", "PAUSE", "600000", "WRITE");
    }
  }

  /** Makes one write to the log take five seconds. */
  private void stallLog() {
    call("DEBUG", "AOF-FLUSH-SLEEP", "5000000");
    write(crowd.getFirst(), ByteBuffer.wrap(RawSocket.encode("INCR", "n")));
    awaitEndOfReading();
    call("DEBUG", "AOF-FLUSH-SLEEP", "0");
  }

  private void startScripts(int count, String... command) throws IOException {
    for (int i = 0; i < count; i++) {
      scripts.add(new RawSocket(port));
      scripts.getLast().call("AUTH", "admin", "any");
      scripts.getLast().send(command);
    }
    awaitEndOfReading();
  }

  private void clear(Obstacle obstacle) throws IOException {
    switch (obstacle) {
      case NONE, SLOW_LOG -> {}
      case LOCKED_SHARD, BUSY_THREADS -> killScripts();
      case PAUSE -> call("CLIENT", "UNPAUSE");
    }
  }

  /** Kills the endless scripts, each of which may start only when another has ended. */
  private void killScripts() throws IOException {
    for (RawSocket script : scripts) {
      await()
          .pollDelay(Duration.ZERO)
          .ignoreExceptionsInstanceOf(JedisDataException.class)
          .until(
              () -> {
                if (script.reply(1) != null) {
                  return true;
                }
                admin.scriptKill();
                return false;
              });
      script.close();
    }
  }

  private void call(String name, String... arguments) {
    admin.sendCommand(() -> Bytes.of(name), arguments);
  }

  // ---- the crowd

  /** Connects clients, and waits until the server has answered or refused each of them. */
  private void connect(State state, int clients) throws IOException {
    // For TCP the kernel would take megabytes of each client's replies off the server's hands.
    SocketAddress address =
        state == State.UNREAD_REPLIES
            ? UnixDomainSocketAddress.of(directory.resolve("socket"))
            : new InetSocketAddress("127.0.0.1", port);
    for (int left = clients; left > 0; left -= CONNECTING_MAX) {
      try (Selector selector = Selector.open()) {
        int unanswered = Math.min(left, CONNECTING_MAX);
        for (int i = 0; i < unanswered; i++) {
          SocketChannel client = SocketChannel.open(address);
          crowd.add(client);
          client.configureBlocking(false).register(selector, SelectionKey.OP_READ);
          write(client, ByteBuffer.wrap(Bytes.of("PING\r\n")));
        }
        while (unanswered > 0) {
          int answered = selector.select(SelectionKey::cancel, TIMEOUT_MILLIS);
          assertThat(answered).as("new clients that got an answer").isPositive();
          unanswered -= answered;
        }
      }
    }
    assertThat(info("clients", "connected_clients")).isGreaterThan(clients / 10 * 9);
  }

  /** Sends each client's input, as far as the server and the kernel take it. */
  private void send(State state) throws IOException {
    ByteBuffer input = ByteBuffer.allocateDirect(state.input.length());
    input.put(Bytes.of(state.input)).flip();
    try (Selector selector = Selector.open()) {
      for (SocketChannel client : crowd) {
        client.register(selector, SelectionKey.OP_WRITE, input.duplicate());
      }
      for (int left = crowd.size(); left > 0 && selector.select(QUIET_MILLIS) > 0; ) {
        for (SelectionKey key : selector.selectedKeys()) {
          if (write((SocketChannel) key.channel(), (ByteBuffer) key.attachment())) {
            key.cancel();
            left--;
            endInput((SocketChannel) key.channel(), state);
          }
        }
        selector.selectedKeys().clear();
      }
    }
  }

  /** Writes what the socket takes now, and returns whether there is nothing more to write. */
  private static boolean write(SocketChannel client, ByteBuffer input) {
    try {
      client.write(input);
      return !input.hasRemaining();
    } catch (IOException closedByTheServer) {
      return true;
    }
  }

  private static void endInput(SocketChannel client, State state) throws IOException {
    try {
      if (state == State.HALF_CLOSED) {
        client.shutdownOutput();
      } else if (state == State.CLOSED) {
        client.close(); // this resets the connection, because the reply to PING is unread
      }
    } catch (IOException closedByTheServer) {
      client.close();
    }
  }
}
