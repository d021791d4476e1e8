package io.hydrion.execution;

import static io.hydrion.testing.KeptServers.info;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.ConfigException;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests changing the number of shard locks at runtime with CONFIG SET shards. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StripesTest {
  private static final String[] ACCOUNTS =
      IntStream.range(0, 40).mapToObj(i -> "account" + i).toArray(String[]::new);

  @TempDir Path directory;
  private final ManualClock clock = new ManualClock();
  private Hydrion server;
  private HydrionClient client;

  private void start(String... settings) {
    String[] usual = {"io-threads", "2"};
    server = Hydrion.start(KeptServers.config(directory, usual, settings), clock);
    client = server.client();
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private void setShards(int count) {
    client.call("CONFIG", "SET", "shards", "" + count);
    assertThat(info(client, "shards")).isEqualTo("" + count);
  }

  private Keyspace keyspace() {
    return TestServers.backend(server).context().keyspace();
  }

  /** Counts the distinct shard locks. Adjacent shards may share one. */
  private int countLocks() {
    int locks = 0;
    for (int i = 0; i < keyspace().shardCount(); i++) {
      Shard shard = keyspace().shard(i);
      shard.lock();
      locks += i == 0 || !keyspace().shard(i - 1).isHeld() ? 1 : 0;
      shard.unlock();
    }
    return locks;
  }

  @Test
  void locks_areAsManyAsAskedFor() {
    start("shards", "4", "shards-max", "64");
    assertThat(countLocks()).isEqualTo(4);
    for (int count : new int[] {64, 1, 7, 33}) {
      setShards(count);
      assertThat(countLocks()).isEqualTo(count);
    }
    client.call("CONFIG", "SET", "shards", "0");
    assertThat(countLocks()).isEqualTo(32);
  }

  @Test
  void refusedChange_leavesTheLocksAndAllSettings() throws IOException {
    start("shards", "4", "appendonly", "yes", "enable-protected-configs", "yes");
    assertThatThrownBy(() -> client.call("CONFIG", "SET", "maxclients", "77", "shards", "33"))
        .hasMessageContaining("at most 32, unless the server is started with a higher shards-max");
    assertThatThrownBy(() -> client.call("CONFIG", "SET", "shards", "8", "dir", "/"))
        .hasMessageContaining("the AOF is open");
    try (TestSocket socket = new TestSocket(server.port())) {
      socket.call("MULTI");
      socket.call("CONFIG", "SET", "shards", "8");
      assertThat(socket.call("EXEC").toString()).contains("cannot be changed inside a transaction");
      assertThat(socket.call("CONFIG", "GET", "shards")).isEqualTo(List.of("shards", "4"));
    }
    assertThat(info(client, "maxclients")).isNotEqualTo("77");
    assertThat(countLocks()).isEqualTo(4);
    assertThatThrownBy(() -> KeptServers.config(directory, "shards", "5", "shards-max", "4"))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("higher than shards-max");
  }

  @Test
  void shardThatIsHeldForLong_delaysTheChange() throws IOException {
    start();
    Shard held = keyspace().shard(9);
    try (TestSocket socket = new TestSocket(server.port())) {
      held.lock();
      try {
        socket.send(new String[] {"CONFIG", "SET", "shards", "2"});
        await()
            .until(
                () ->
                    TestServers.engine(server).context().sessions().all().stream()
                        .anyMatch(session -> session.isSuspended()));
        assertThat(keyspace().stripeCount()).isEqualTo(32);
      } finally {
        held.unlock();
      }
      assertThat(socket.read()).isEqualTo("OK");
    }
    assertThat(countLocks()).isEqualTo(2);
  }

  @Test
  void threadThatWaitsForAReplacedLock_getsTheNewOne() throws Exception {
    start();
    Shard shard = keyspace().shard(5);
    CompletableFuture<Boolean> wasHeld = new CompletableFuture<>();
    keyspace().locks().lock(keyspace().allShards());
    Thread waiter =
        Thread.ofPlatform()
            .start(
                () -> {
                  shard.lock();
                  wasHeld.complete(shard.isHeld());
                  shard.unlock();
                });
    await().until(() -> waiter.getState() == Thread.State.WAITING);
    keyspace().locks().restripe(2);
    keyspace().locks().unlock(keyspace().allShards());
    assertThat(wasHeld.get()).isTrue();
  }

  @Test
  void expiriesWatchesAndBlockedClients_goOn() throws IOException {
    start();
    client.call("SET", "lease", "1", "PX", "5000");
    try (TestSocket blocked = new TestSocket(server.port());
        TestSocket touched = new TestSocket(server.port());
        TestSocket untouched = new TestSocket(server.port())) {
      touched.call("WATCH", "a");
      untouched.call("WATCH", "b");
      blocked.send(new String[] {"BLPOP", "queue", "other", "0"});
      await().until(() -> info(client, "blocked_clients").equals("1"));

      setShards(1);
      client.set("a", "1");
      setShards(11);

      assertThat(exec(touched)).isNull();
      assertThat(exec(untouched)).isEqualTo(List.of());
      assertThat(info(client, "blocked_clients")).isEqualTo("1");
      client.call("RPUSH", "other", "x");
      assertThat(blocked.read()).isEqualTo(List.of("other", "x"));
    }
    assertThat(client.call("PTTL", "lease")).isEqualTo(5000L);
    clock.advanceMillis(5001);
    assertThat(client.get("lease")).isNull();
  }

  private static Object exec(TestSocket socket) throws IOException {
    socket.call("MULTI");
    return socket.call("EXEC");
  }

  /**
   * Transfers money between accounts using every way of locking keys. Every view of the balances
   * must add up to 0.
   */
  @Test
  void transfersScriptsAndSnapshots_stayAtomic_whileTheLocksChange() throws Exception {
    start("shards-max", "64", "busy-reply-threshold", "0");
    long seed = TestSeed.get();
    Stream.of(ACCOUNTS).forEach(account -> client.set(account, "0"));
    String reaching = "redis.call('decr', KEYS[1]) redis.call('incr', ARGV[1])";
    int rounds = TestEffort.times(1500);
    List<BiConsumer<HydrionClient, Random>> steps =
        List.of(
            (own, random) -> own.call("EVAL", reaching, "1", any(random), any(random)),
            (own, random) -> {
              own.call("MULTI");
              own.call("DECR", any(random));
              own.call("INCR", any(random));
              own.call("EXEC");
            },
            (own, random) -> assertThat(total(own)).isZero(),
            (own, random) -> own.call("INCR", "count"),
            (own, random) -> {
              byte[] key = Bytes.of("direct" + random.nextInt(100));
              server.store().set(key, key);
              assertThat(server.store().get(key)).isEqualTo(key);
              own.call("INCR", "count");
            });
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      List<Future<?>> running = new ArrayList<>();
      for (var step : steps) {
        Random random = new Random(seed + running.size());
        running.add(
            threads.submit(
                () -> {
                  try (HydrionClient own = server.newClient()) {
                    for (int i = 0; i < rounds; i++) {
                      step.accept(own, random);
                      if (random.nextInt(10) == 0) {
                        own.call("CONFIG", "SET", "shards", "" + (1 + random.nextInt(64)));
                      }
                    }
                  }
                }));
      }
      do {
        client.call("BGSAVE");
        await().until(() -> info(client, "rdb_bgsave_in_progress").equals("0"));
        try (Hydrion copy = Hydrion.start(KeptServers.config(directory))) {
          assertThat(total(copy.client())).isZero();
        }
      } while (!running.stream().allMatch(Future::isDone));
      for (Future<?> each : running) {
        each.get();
      }
    }
    assertThat(total(client)).isZero();
    assertThat(client.get("count")).isEqualTo("" + 2 * rounds);
  }

  private static String any(Random random) {
    return ACCOUNTS[random.nextInt(ACCOUNTS.length)];
  }

  private static long total(HydrionClient of) {
    String[] read = Stream.concat(Stream.of("MGET"), Stream.of(ACCOUNTS)).toArray(String[]::new);
    return ((List<?>) of.call(read))
        .stream().mapToLong(n -> Long.parseLong(Bytes.string((byte[]) n))).sum();
  }
}
