package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.store.Defragmenter.Progress;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.SnapshotFiles;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests that defragmentation can move data between commands and during snapshots without any
 * visible effect.
 */
class DefragmentationTest {
  private static final int KEYS = 400;

  /**
   * For each data type, command templates that add and remove an element. K is the key, N the
   * element and V its value.
   */
  enum Type {
    STRING("SET K:N V EX 100000", "DEL K:N"),
    HASH("HSET K N V; HEXPIRE K 100000 FIELDS 1 N", "HDEL K N"),
    SET("SADD K V", "SREM K V"),
    SORTED_SET("ZADD K N V", "ZREM K V"),
    LIST("RPUSH K V", "LPOP K"),
    ARRAY("ARSET K N V", "ARDEL K N"),
    STREAM(
        "XGROUP CREATE K g 0 MKSTREAM; XADD K N-1 f V; XREADGROUP GROUP g cN CLAIM 100000 STREAMS K"
            + " >",
        "XDEL K N-1; XACK K g N-1; XGROUP DELCONSUMER K g cN"),
    IDEMPOTENT_STREAM("XADD K IDMP producer N * f V", "XTRIM K MAXLEN 3");

    private final String add;
    private final String remove;

    Type(String add, String remove) {
      this.add = add;
      this.remove = remove;
    }
  }

  @TempDir Path directory;

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final ManualClock clock = new ManualClock();
  private final Engine engine = newEngine();
  private final Engine controlEngine = newEngine();
  private final TestClient client = new TestClient(engine);
  private final TestClient control = new TestClient(controlEngine);
  private final Defragmenter defragmenter = engine.context().keyspace().defragmenter();

  DefragmentationTest() {}

  private Engine newEngine() {
    Config config =
        Config.builder()
            .set("shards-max", "2")
            .set("enable-debug-command", "yes")
            .set("stream-node-max-entries", "1")
            .build();
    return new Engine(
        new Settings(config), Commands::all, Map.of(), clock, new SplittableRandom(1));
  }

  @AfterEach
  void nothingLeaks() {
    try (engine;
        controlEngine) {
      client.call("FLUSHALL");
      assertThat(engine.context().keyspace().memory()).isZero();
      assertThat(engine.context().keyspace().slabs().activeBytes()).isZero();
    }
  }

  /** Runs commands on both the defragmented server and the control server. */
  private void run(String commands, String key, int number) {
    String value = number + "v".repeat(number % 7 == 0 ? 1500 : number % 400);
    for (String command : commands.split("; ")) {
      String[] words =
          Arrays.stream(command.split(" "))
              .map(
                  word ->
                      word.matches("[A-Z]{2,}")
                          ? word
                          : word.replace("K", key).replace("N", "" + number).replace("V", value))
              .toArray(String[]::new);
      assertThat(client.call(words))
          .as("%s, seed %d", command, seed)
          .isEqualTo(control.call(words));
    }
  }

  private void moveSomething() {
    defragmenter.request(Effort.EVERYTHING);
    defragmenter.step(1 + random.nextInt(400));
  }

  private void assertCompacts() {
    long before = engine.context().keyspace().memory();
    defragmenter.request(Effort.RETRY);
    int steps = 0;
    while (defragmenter.step(100) != Progress.IDLE) {
      assertThat(++steps).isLessThan(1_000_000);
    }
    assertThat(engine.context().keyspace().memory()).isEqualTo(before).isPositive();
    assertThat(engine.context().keyspace().slabs().activeBytes())
        .isLessThan(before + before / 6 + (128 << 10));
    assertThat(client.call("DEBUG", "DIGEST")).isEqualTo(control.call("DEBUG", "DIGEST"));
  }

  @ParameterizedTest
  @EnumSource
  @Nightly
  void largeValueThatHasShrunk_givesItsMemoryBack(Type type) {
    for (int i = 1; i <= 15_000; i++) {
      run(type.add, "k", i);
    }
    for (int i = 1; i <= 15_000; i++) {
      if (random.nextInt(5) > 0) {
        run(type.remove, "k", i);
      }
    }
    assertCompacts();
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "STRING")
  @Nightly
  void smallValuesAmongDeletedOnes_moveTogether(Type type) {
    for (int i = 1; i <= 40 * KEYS; i++) {
      run(type.add, "k" + random.nextInt(KEYS), i);
    }
    for (int i = KEYS / 5; i < KEYS; i++) {
      run("DEL K", "k" + i, 0);
    }
    assertCompacts();
  }

  @ParameterizedTest
  @EnumSource
  @NightlyRandom
  void snapshot_whileEverythingMovesAndChanges_hasItsMoment(Type type) {
    SnapshotFiles files = new SnapshotFiles(engine, directory);
    int next = 1;
    for (int round = 0; round < 3; round++) {
      for (int i = 0; i < 3000; i++) {
        run(type.add, i % 10 == 0 ? "small" + i % 100 : "large", next++);
      }
      Object moment = control.call("DEBUG", "DIGEST");
      Snapshot snapshot = files.begin();
      CompletableFuture<String> start = new CompletableFuture<>();
      CompletableFuture<Path> written = start.thenApplyAsync(name -> files.write(snapshot, name));
      for (int i = 0; i < 1500; i++) {
        moveSomething();
        if (i == round * 500) {
          start.complete("round" + round);
        }
        if (i >= 50) {
          change(type, next++);
        }
      }
      assertThat(files.digest(written.join())).as("seed %d", seed).isEqualTo(moment);
      assertThat(client.call("DEBUG", "DIGEST")).isEqualTo(control.call("DEBUG", "DIGEST"));
    }
    assertThat(defragmenter.counts().hits()).isGreaterThan(1000);
  }

  private void change(Type type, int number) {
    String key = random.nextBoolean() ? "large" : "small" + 10 * random.nextInt(10);
    switch (random.nextInt(1500)) {
      case 0 -> run("FLUSHALL", key, 0);
      case 1, 2 -> run("RENAME K otherN; RENAME otherN K", key, number);
      case 3 -> run("COPY K copy REPLACE; DEL K", key, 0);
      default ->
          run(
              number % 3 == 0 ? type.remove : type.add,
              key,
              number % 3 == 0 ? random.nextInt(number) : number);
    }
  }

  @Test
  @Integration
  void randomCommands_areUndisturbed() {
    RandomCommands commands = new RandomCommands(random.split(), true);
    TestClient other = new TestClient(engine);
    for (int i = 0; i < 5000; i++) {
      Object reply =
          other.call(i % 6 == 0 ? commands.of(RandomCommands.ARRAY_FORMS) : commands.next());
      assertThat(String.valueOf(reply)).as("seed %d", seed).doesNotContain("internal error");
      moveSomething();
    }
  }

  @Test
  void scan_whileEverythingMoves_returnsEachKeyOnce() {
    client.call("DEBUG", "POPULATE", "20000");
    List<Object> keys = new ArrayList<>();
    String cursor = "0";
    do {
      List<?> page = (List<?>) client.call("SCAN", cursor);
      cursor = (String) page.get(0);
      keys.addAll((List<?>) page.get(1));
      moveSomething();
    } while (!cursor.equals("0"));
    assertThat(new HashSet<>(keys).size()).isEqualTo(keys.size()).isEqualTo(20_000);
  }

  /** The keys of a pipeline are prefetched without a lock, which can race with defragmentation. */
  @Test
  @Integration
  void pipelines_whileAnotherThreadMovesEverything_readWhatWasWritten() {
    for (int i = 0; i < 5000; i++) {
      run("SET K:N V; HSET K N V", "k", i);
    }
    AtomicBoolean isDone = new AtomicBoolean();
    CompletableFuture<Void> mover =
        CompletableFuture.runAsync(
            () -> {
              while (!isDone.get()) {
                moveSomething();
                Thread.yield();
              }
            });
    try {
      String[][] reads = new String[50][];
      for (int first = 0;
          first < 50_000 || (defragmenter.counts().hits() < 20_000 && !mover.isDone());
          first += reads.length) {
        int from = first % 5000;
        Arrays.setAll(reads, i -> ((i % 2 == 0 ? "GET k:" : "HGET k ") + (from + i)).split(" "));
        assertThat(client.pipeline(reads)).isEqualTo(control.pipeline(reads));
      }
    } finally {
      isDone.set(true);
      mover.join();
    }
  }
}
