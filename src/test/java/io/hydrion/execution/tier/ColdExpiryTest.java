package io.hydrion.execution.tier;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Worker;
import io.hydrion.execution.WorkerPool;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the background expiry of hash fields whose hashes are on disk. */
class ColdExpiryTest extends StoreServers {
  private static final int HASHES = 1200;
  private static final String VALUE = "v".repeat(4000);

  private Hydrion startWith(String engine) {
    return start(
        "a",
        "store s maxmemory 512kb engine " + engine,
        "maxmemory 30mb",
        "tier-memory 4mb",
        "save 3600 1");
  }

  /** Writes hashes in which one of two fields expires after ten seconds. */
  private static void fill(Hydrion server) {
    HydrionClient client = in(server, "s");
    for (int i = 0; i < HASHES; i++) {
      script(client, "HSET h%1$s kept %2$s; HSETEX h%1$s EX 10 FIELDS 1 f v".formatted(i, VALUE));
    }
  }

  private static void awaitExpiredFields(Hydrion server) {
    String line = "expired_subkeys:" + HASHES + "\r";
    await().until(() -> ("" + run(server.client(), "INFO stats")).contains(line));
    HydrionClient client = in(server, "s");
    for (int i = 0; i < HASHES; i++) {
      check(client, "HVALS h" + i, List.of(VALUE));
    }
  }

  @Test
  @Integration
  void lastCommandOfAPooledWorker_doesNotAffectTheSweep() {
    Hydrion server = startWith("disk");
    fill(server);
    CommandSpec keys =
        CommandDefinition.row("KEYS", 1, "generic", "1.0.0", CommandFlags.READONLY)
            .ignoresValues()
            .summary("Needs no values.")
            .run((request, out) -> {})
            .command();
    WorkerPool pool = EngineParts.executor(TestServers.engine(server)).workers();
    int[] none = {};
    for (Worker worker : Stream.generate(pool::take).limit(8).toList()) {
      worker.request().point(InternalSession.SESSION, keys, Bytes.EMPTY, none, none, 0, 0);
      pool.release(worker);
    }
    clock.advanceMillis(11_000);
    awaitExpiredFields(server);
  }

  @ParameterizedTest
  @ValueSource(strings = {"HSET k f v", "SADD k a", "RPUSH k a", "XADD k * f v", "JSON.SET k $ 1"})
  void stub_cannotBeOpenedAsAValue(String command) {
    Hydrion server = start("a", "tier-every-value hybrid");
    script(server.client(), command);
    Engine engine = TestServers.engine(server);
    Entry key = new Entry().key(Bytes.of("k"), 0, 1, engine.context().keyspace().seed());
    Shard shard = engine.context().keyspace().shardOfSlot(key.slot());
    shard.lock();
    try {
      Partition partition = requireNonNull(shard.partition(0));
      assertThat(partition.find(key) && key.isCold()).isTrue();
      for (Runnable use :
          List.<Runnable>of(
              () -> partition.valueOf(key), () -> partition.object(key), key::copyValue)) {
        assertThatThrownBy(use::run).hasMessage("the value has not been loaded");
      }
    } finally {
      shard.unlock();
    }
  }

  @ParameterizedTest
  @CsvSource({"hybrid, false", "hybrid, true", "disk, false", "disk, true"})
  @Nightly
  void moreHashesThanFitInMemory_expire_alsoWhileTheServerIsDown(String engine, boolean restarts) {
    Hydrion first = startWith(engine);
    fill(first);
    if (restarts) {
      first.close();
    }
    clock.advanceMillis(11_000);
    awaitExpiredFields(restarts ? startWith(engine) : first);
  }

  @Test
  @Integration
  void hashesThatCannotBeRead_holdUpNoOtherKey_andExpireLater() {
    Hydrion server =
        start(
            "a",
            "store s maxmemory 512kb engine hybrid",
            "store later",
            "storage-engine faulty",
            "shards 1");
    fill(server);
    HydrionClient later = in(server, "later");
    check(later, "SET k v EX 10", "OK");
    FaultyEngine faults = requireNonNull(FaultyEngine.OPENED.get(directory.resolve("a/tier/data")));
    faults.damagesReads = true;
    clock.advanceMillis(11_000);
    await().until(() -> number(server, "later", "keys") == 0);
    faults.damagesReads = false;
    clock.advanceMillis(60_000);
    awaitExpiredFields(server);
  }
}
