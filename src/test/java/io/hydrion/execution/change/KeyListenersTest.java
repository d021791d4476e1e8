package io.hydrion.execution.change;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.ServerContext;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyListenersTest extends CommandTest {
  /**
   * A listener that mirrors the keyspace using only key change notifications, as a search index
   * would.
   */
  private static final class Mirror implements KeyListener {
    final Map<String, String> keys = new ConcurrentHashMap<>();
    final List<String> seen = new CopyOnWriteArrayList<>();
    private final Keyspace keyspace;

    Mirror(Hydrion server) {
      ServerContext context = TestServers.backend(server).context();
      keyspace = context.keyspace();
      context.keyListeners().add(this);
    }

    @Override
    public void keyChanged(KeyChange change, ChangeOrigin origin) {
      String key = Bytes.string(change.key().bytes());
      String name = change.shard().index() + "/" + change.database() + "/" + key;
      if (!change.read((partition, entry) -> keys.put(name, describe(partition, entry)))) {
        keys.remove(name);
      }
      seen.add(
          (origin.isReplaying() ? "replayed " : "")
              + change.reason()
              + " "
              + change.event()
              + " "
              + key);
    }

    @Override
    public void partitionReplaced(
        int shard,
        int database,
        @Nullable Partition before,
        @Nullable Partition after,
        ChangeOrigin origin) {
      keys.keySet().removeIf(name -> name.startsWith(shard + "/" + database + "/"));
      addAll(shard, database, after, keys);
    }

    @Override
    public void keysReplaced(Replacement why, ChangeOrigin origin) {
      seen.add(why.name());
    }

    private void addAll(
        int shard, int database, @Nullable Partition partition, Map<String, String> to) {
      int slots = Slots.COUNT / keyspace.shardCount();
      for (int slot = shard * slots;
          partition != null && partition.size() > 0 && slot < (shard + 1) * slots;
          slot++) {
        if (partition.slotSize(slot) > 0) {
          partition
              .scanner()
              .forEach(
                  slot,
                  new Entry(),
                  found ->
                      partition.withValue(
                          found,
                          (in, entry) ->
                              to.put(
                                  shard + "/" + database + "/" + Bytes.string(entry.copyKey()),
                                  describe(in, entry))));
        }
      }
    }

    private static String describe(Partition partition, Entry entry) {
      Object value =
          entry.isString()
              ? Bytes.string(entry.copyValue())
              : AggregateValue.of(partition, entry).size();
      return entry.type() + " " + value + " " + entry.expireAt();
    }

    void assertIsCurrent(String after) {
      Map<String, String> actual = new HashMap<>();
      keyspace.locks().lock(keyspace.allShards());
      try {
        for (int shard = 0; shard < keyspace.shardCount(); shard++) {
          for (int database = 0; database < keyspace.databases(); database++) {
            addAll(shard, database, keyspace.shard(shard).partition(database), actual);
          }
        }
        assertThat(keys).as(after).isEqualTo(actual);
      } finally {
        keyspace.locks().unlock(keyspace.allShards());
      }
    }
  }

  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory};
  }

  private void runAll(String... commands) {
    Stream.of(commands).forEach(command -> run(command.split(" ")));
  }

  @Test
  void listener_learnsWhyKeysChange_untilItIsRemoved() {
    Mirror mirror = new Mirror(server);
    runAll(
        "DEBUG SET-ACTIVE-EXPIRE 0", "SET a 1 PX 5", "HSET h f 1 g 2", "HPEXPIRE h 5 FIELDS 1 f");
    clock.advanceMillis(10);
    runAll(
        "GET a",
        "HGET h f",
        "RENAME h i",
        "RPUSH b x",
        "LPOP b",
        "SWAPDB 0 1",
        "DEBUG RELOAD",
        "FLUSHALL");
    runAll(
        "SET d 1",
        "CONFIG SET maxmemory-policy allkeys-random maxmemory 1",
        "SET d 2",
        "CONFIG SET maxmemory 0");
    server.store().set(Bytes.of("direct"), Bytes.of("1"));
    mirror.assertIsCurrent("all");
    TestServers.backend(server).context().keyListeners().remove(mirror);
    run("SET", "e", "1");
    assertThat(mirror.seen)
        .containsSubsequence(
            "WRITE set a",
            "WRITE hset h",
            "EXPIRY expired a",
            "FIELD_EXPIRY hexpired h",
            "DELETE rename_from h",
            "WRITE rename_to i",
            "WRITE rpush b",
            "DELETE del b",
            "SWAP",
            "LOAD",
            "FLUSH",
            "WRITE set d",
            "EVICTION evicted d")
        .endsWith("WRITE set direct");
  }

  @Test
  void transactionsAndScripts_reportEachCommandBeforeTheNext() {
    List<String> values = new CopyOnWriteArrayList<>();
    TestServers.backend(server)
        .context()
        .keyListeners()
        .add(
            (change, origin) ->
                change.read((in, entry) -> values.add(Bytes.string(entry.copyValue()))));
    runAll("MULTI", "SETRANGE k 0 ab", "APPEND k c", "EXEC");
    run("EVAL", "redis.call('set', 'k', 1) redis.call('incr', 'k')", "0");
    assertThat(values).containsExactly("ab", "abc", "1", "2");
  }

  @Test
  void mirror_staysCurrent_underRandomCommands() {
    Mirror mirror = new Mirror(server);
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    RandomCommands commands = new RandomCommands(random, true);
    for (int i = 0; i < TestEffort.times(1500); i++) {
      String[] command = commands.next();
      run(command);
      clock.advanceMillis(random.nextInt(50) == 0 ? 100_000 : 0);
      if (i % 5 == 0) {
        mirror.assertIsCurrent(String.join(" ", command));
      }
      mirror.seen.clear();
    }
  }

  @Test
  void replica_reportsItsFullSync_andReplicatedWrites() throws IOException {
    runAll("CONFIG SET repl-diskless-sync-delay 0", "SET before 1");
    Path folder = Files.createDirectory(directory.resolve("replica"));
    try (Hydrion replica = Hydrion.start(Config.builder().port(0).dir(folder).build())) {
      Mirror mirror = new Mirror(replica);
      run(replica.client(), "SET", "own", "1");
      run(replica.client(), "REPLICAOF", "127.0.0.1", "" + server.port());
      await().until(() -> mirror.seen.contains("FULL_SYNC"));
      runAll("SET after 2");
      await().until(() -> mirror.seen.contains("replayed WRITE set after"));
      mirror.assertIsCurrent("the sync");
      assertThat(mirror.keys).hasSize(2);
    }
  }
}
