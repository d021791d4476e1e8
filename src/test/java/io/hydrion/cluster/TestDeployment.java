package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.REQUIREPASS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Uninterruptibles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Numbered nodes with the same settings, which are started and stopped as an orchestrator does it.
 * Each keeps its directory, and gets new client ports at each start. A client writes meanwhile.
 */
final class TestDeployment implements AutoCloseable {
  private static final int SEEDS = 3;
  private static final int WRITES_PER_STEP = 50;
  private static final long WRITE_PAUSE_NANOS = 5_000_000;

  /** The directives with which nodes start from now on. */
  final Map<String, String> settings = new ConcurrentHashMap<>();

  private final Path directory;
  private final List<Integer> seedPorts = Stream.generate(TestPorts::free).limit(SEEDS).toList();
  private final Map<Integer, Hydrion> running = new ConcurrentSkipListMap<>();
  private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
  private @Nullable Thread writer;
  private volatile boolean isClosed;

  /**
   * @param more further directives, as alternating names and values
   */
  TestDeployment(Path directory, String name, String... more) {
    this.directory = directory.resolve(name);
    settings.putAll(
        Map.of(
            "cluster-enabled", "yes",
            "cluster-name", name,
            "cluster-secret", "first",
            "requirepass", "first",
            "cluster-acks", "in-sync",
            "appendonly", "yes",
            "repl-diskless-sync-delay", "0"));
    settings.put(
        "cluster-seeds",
        seedPorts.stream().map(port -> "127.0.0.1:1@" + port).collect(Collectors.joining(" ")));
    for (int i = 0; i < more.length; i += 2) {
      settings.put(more[i], more[i + 1]);
    }
  }

  Path volume(int number) {
    return directory.resolve("node" + number);
  }

  Hydrion node(int number) {
    return running.get(number);
  }

  Collection<Hydrion> nodes() {
    return running.values();
  }

  String run(int number, String command) {
    return KeptServers.run(node(number).client(), command.split(" "));
  }

  Topology topology(int number) {
    return TestServers.engine(node(number)).cluster().view().topology();
  }

  /** Returns the numbers of the running nodes that have a role, "master" or "slave". */
  List<Integer> withRole(String role) {
    return running.keySet().stream()
        .filter(number -> run(number, "INFO replication").contains("role:" + role))
        .toList();
  }

  void start(int number) throws IOException {
    List<String> all = new ArrayList<>();
    settings.forEach((name, value) -> all.addAll(List.of(name, value)));
    int busPort = number < SEEDS ? seedPorts.get(number) : TestPorts.free();
    all.addAll(List.of("cluster-port", "" + busPort, "cluster-proxy-port", "" + TestPorts.free()));
    Path home = Files.createDirectories(volume(number));
    running.put(number, Hydrion.start(KeptServers.config(home, all.toArray(String[]::new))));
  }

  /** Starts the missing nodes, and waits until all are ready. */
  void grow(int size) throws IOException {
    for (int number = 0; number < size; number++) {
      if (!running.containsKey(number)) {
        start(number);
      }
    }
    awaitReady();
  }

  /** Lets the nodes with the highest numbers leave, one after the other, and then stops them. */
  void shrink(int size) {
    List<Integer> surplus = IntStream.range(size, running.size()).boxed().toList().reversed();
    surplus.forEach(number -> assertThat(run(number, "CLUSTER LEAVE")).isEqualTo("OK"));
    stop(surplus);
    awaitReady();
  }

  /** Stops nodes at the same time, as SIGTERM does. */
  void stop(Collection<Integer> numbers) {
    numbers.stream()
        .map(running::remove)
        .map(
            node ->
                Thread.ofPlatform()
                    .start(
                        () -> {
                          node.requestStop(Set.of());
                          node.close();
                        }))
        .toList()
        .forEach(thread -> Uninterruptibles.run(thread::join));
  }

  void stopAll() {
    stop(List.copyOf(running.keySet()));
  }

  /** Restarts each node with the current settings, once the previous one is ready. */
  void roll() throws IOException {
    for (int number : List.copyOf(running.keySet()).reversed()) {
      stop(List.of(number));
      start(number);
      awaitReady();
    }
  }

  void awaitReady() {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () -> {
              for (int number : running.keySet()) {
                assertThat(run(number, "CLUSTER INFO"))
                    .as(() -> topology(number).nodes() + run(number, "CLUSTER PROBLEMS"))
                    .contains("cluster_ready:1");
              }
            });
  }

  /** Connects to a node's proxy port, with the password that the node has started with. */
  static Jedis connect(Hydrion node) {
    Settings own = TestServers.settings(node);
    Jedis client = new Jedis("127.0.0.1", own.get(CLUSTER_PROXY_PORT), 30_000);
    try {
      client.auth(own.get(REQUIREPASS));
      return client;
    } catch (JedisException e) {
      client.close();
      throw e;
    }
  }

  void startWriting() {
    writer = Thread.ofPlatform().start(this::write);
    assertNothingLost();
  }

  private void write() {
    for (int turn = 0; !isClosed; turn++) {
      List<Hydrion> nodes = List.copyOf(running.values());
      LockSupport.parkNanos(WRITE_PAUSE_NANOS);
      if (nodes.isEmpty()) {
        continue;
      }
      try (Jedis client = connect(nodes.get(turn % nodes.size()))) {
        for (int i = 0; i < WRITES_PER_STEP && !isClosed; i++) {
          String key = turn + ":" + i;
          client.set(key, key);
          acknowledged.add(key);
          LockSupport.parkNanos(WRITE_PAUSE_NANOS);
        }
      } catch (JedisException e) {
        // The write was not acknowledged, and the client goes on with the next node.
      }
    }
  }

  List<String> acknowledged() {
    return List.copyOf(acknowledged);
  }

  /** Waits for further writes, and checks that all acknowledged ones can be read. */
  void assertNothingLost() {
    int before = acknowledged.size();
    await().atMost(AWAIT_TIMEOUT).until(() -> acknowledged.size() > before + WRITES_PER_STEP);
    assertHas(acknowledged());
  }

  void assertHas(List<String> keys) {
    try (Jedis client = connect(running.values().iterator().next())) {
      // A read gets an error while its slot changes hands, but must never get another value.
      List<String> values =
          await()
              .atMost(AWAIT_TIMEOUT)
              .ignoreExceptionsInstanceOf(JedisException.class)
              .until(() -> client.mget(keys.toArray(String[]::new)), any -> true);
      assertThat(values).isEqualTo(keys);
    }
  }

  @Override
  public void close() {
    isClosed = true;
    running.values().parallelStream().forEach(Hydrion::close);
    Thread started = writer;
    if (started != null) {
      Uninterruptibles.run(started::join);
    }
  }
}
