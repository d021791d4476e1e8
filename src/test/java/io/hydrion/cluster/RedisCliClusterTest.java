package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.awaitReply;
import static io.hydrion.cluster.TwoNodes.call;
import static io.hydrion.cluster.TwoNodes.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.Program;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.util.JedisClusterCRC16;

/** Manages a cluster with {@code redis-cli --cluster} of Redis 7 and 8, while a client writes. */
@Nightly
@Timeout(600)
class RedisCliClusterTest extends RealNodes {
  private static final int KEYS = 5000;
  private static final int FREED_SLOTS = 200;

  private final AtomicInteger written = new AtomicInteger();
  private volatile boolean isDone;
  private Program cli = Program.REDIS_CLI;

  RedisCliClusterTest() {
    super("cluster-rebalance", "no", "cluster-node-timeout", "15000", "appendonly", "yes");
  }

  @ParameterizedTest
  @EnumSource(names = {"REDIS_CLI", "SYSTEM_REDIS_CLI"})
  void allSubcommands_loseNoWrite_alsoWhenTheyAreInterrupted(Program program) throws Exception {
    cli = program;
    Hydrion first = start("first");
    String at = address(first);
    create(at, address(start("second")), address(start("third")));
    servers.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_state:ok"));
    try (RedisClusterClient client =
        RedisClusterClient.builder()
            .nodes(Set.of(new HostAndPort("127.0.0.1", first.port())))
            .maxAttempts(20)
            .build()) {
      FutureTask<Void> writer = new FutureTask<>(() -> write(client), null);
      Thread.ofPlatform().start(writer);
      try {
        await().atMost(AWAIT_TIMEOUT).until(() -> written.get() > KEYS);
        manage(first);
      } finally {
        isDone = true;
        writer.get();
      }
      for (int key = 0; key < KEYS; key++) {
        assertThat(client.get("key" + key)).isEqualTo("" + Math.ceilDiv(written.get() - key, KEYS));
      }
    }
    assertThat(servers.stream().limit(3).mapToLong(node -> node.store().size()).sum())
        .isEqualTo(KEYS);
  }

  /** As with Redis, the nodes of an unfinished cluster need a reset before the next attempt. */
  private void create(String... addresses) throws Exception {
    String create = "create " + String.join(" ", addresses);
    for (Hydrion unmet : servers.subList(1, 3)) {
      stopAt("cluster|meet", unmet, create);
      servers.forEach(node -> assertThat(call(node, "CLUSTER RESET")).isEqualTo("OK"));
    }
    succeed(create);
  }

  /** Increments the keys in turn. Any error, and any lost or repeated increment, ends that. */
  private void write(RedisClusterClient client) {
    for (int i = 0; !isDone; i = written.incrementAndGet()) {
      assertThat(client.incr("key" + i % KEYS)).isEqualTo(i / KEYS + 1);
    }
  }

  private void manage(Hydrion first) throws Exception {
    String at = address(first);
    Hydrion added = start("added");
    try (Jedis client = TwoNodes.direct(first)) {
      client.functionLoad("#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    }
    awaitReply(added, "FUNCTION LIST", "[]");
    String add = "add-node " + address(added) + " " + at;
    stopAt("function|restore", added, add);
    stopAt("cluster|meet", added, add);
    // The tool asks for this, because it has copied the functions already.
    assertThat(call(added, "FUNCTION FLUSH")).isEqualTo("OK");
    succeed(add);
    servers.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_known_nodes:4", ":ok"));

    String reshard =
        "reshard %s --cluster-from %s --cluster-to %s --cluster-slots "
            .formatted(at, id(first), id(added));
    interrupt(reshard + 1000, first);
    succeed(reshard + 50);
    assertThat(call(added, "FCALL f 0")).isEqualTo("7");

    String rebalance = "rebalance " + at + " --cluster-threshold 0.01";
    interrupt(rebalance + " --cluster-use-empty-masters", servers.get(1));

    BitSet usedSlots = new BitSet();
    IntStream.range(0, KEYS).forEach(key -> usedSlots.set(JedisClusterCRC16.getSlot("key" + key)));
    List<String> free =
        IntStream.range(0, Slots.COUNT)
            .filter(slot -> !usedSlots.get(slot))
            .limit(FREED_SLOTS)
            .mapToObj(Integer::toString)
            .toList();
    // The other slots stay in use while these have no owner.
    servers.forEach(node -> call(node, "CONFIG SET cluster-require-full-coverage no"));
    assertThat(call(first, "CLUSTER DELSLOTS " + String.join(" ", free))).isEqualTo("OK");
    servers.forEach(
        node ->
            await().atMost(AWAIT_TIMEOUT).until(() -> assigned(node) == Slots.COUNT - FREED_SLOTS));
    kill("fix " + at, () -> assigned(first) > Slots.COUNT - FREED_SLOTS);
    assertThat(succeed("fix " + at)).contains("Covering slot");
    servers.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_slots_assigned:16384"));

    succeed(rebalance + " --cluster-weight " + id(added) + "=0");
    String delete = "del-node " + at + " " + id(added);
    stopAt("cluster|forget", first, delete);
    // The first FORGET removes the node for all, so only its reset is missing after this attempt.
    stopAt("cluster|forget", servers.get(1), delete);
    servers.stream()
        .limit(3)
        .forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_known_nodes:3"));
    assertThat(succeed("fix " + at)).contains("All 16384 slots covered");
    assertThat(call(added, "CLUSTER RESET")).isEqualTo("OK");
    assertThat(call(added, "FUNCTION FLUSH")).isEqualTo("OK");
    awaitReply(added, "FUNCTION LIST", "[]"); // LOADING until its first lease
    succeed(add);
    servers.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_known_nodes:4", ":ok"));
    succeed(delete);
    awaitReply(first, "CLUSTER INFO", "cluster_known_nodes:3");
    assertThat(succeed("check " + at)).contains("All 16384 slots covered");
  }

  /**
   * Kills the tool once a node has given away a few slots, and checks that nothing is left open.
   */
  private void interrupt(String arguments, Hydrion source) throws Exception {
    int before = movesDone(source);
    kill(arguments, () -> movesDone(source) >= before + 10);
    servers.forEach(node -> awaitReply(node, "CLUSTER MOVES", "arriving:0", "leaving:0"));
    await().atMost(AWAIT_TIMEOUT).until(() -> launch("check " + address(source)).waitFor() == 0);
    assertThat(succeed("fix " + address(source))).doesNotContain("Fixing");
  }

  private void kill(String arguments, Callable<Boolean> when) throws Exception {
    Process process = launch(arguments);
    try {
      await().atMost(AWAIT_TIMEOUT).pollInterval(Duration.ofMillis(5)).until(when);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  /** Interrupts the tool at an exact step, by having a node refuse that command. */
  private void stopAt(String command, Hydrion node, String arguments) throws Exception {
    servers.forEach(each -> call(each, "ACL SETUSER tool on nopass ~* +@all"));
    assertThat(call(node, "ACL SETUSER tool -" + command)).isEqualTo("OK");
    launch(arguments + " --user tool --pass any").waitFor();
    assertThat(directory.resolve("output")).content().contains("NOPERM", command);
  }

  private static int assigned(Hydrion node) {
    return Integer.parseInt(
        call(node, "CLUSTER INFO").replaceAll("(?s).*slots_assigned:(\\d+).*", "$1"));
  }

  private static int movesDone(Hydrion node) {
    String moves = call(node, "CLUSTER MOVES");
    return Integer.parseInt(moves.replaceAll("(?s).*moves_done:(\\d+).*", "$1"));
  }

  private static String address(Hydrion node) {
    return "127.0.0.1:" + node.port();
  }

  private Process launch(String arguments) throws IOException {
    List<String> all = new ArrayList<>(List.of("--cluster-yes", "--cluster"));
    all.addAll(List.of(arguments.split(" ")));
    Path answer = Files.writeString(directory.resolve("answer"), "yes\n"); // fix always asks
    return cli.command(all)
        .redirectInput(answer.toFile())
        .redirectErrorStream(true)
        .redirectOutput(directory.resolve("output").toFile())
        .start();
  }

  private String succeed(String arguments) throws Exception {
    int status = launch(arguments).waitFor();
    String output = Files.readString(directory.resolve("output"));
    assertThat(status).as("%s: %s", arguments, output).isZero();
    return output;
  }
}
