package io.hydrion.durability;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.store.Keyspace;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.SnapshotFiles;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that concurrent snapshots each contain the keys as of their own start. */
class SeveralSnapshotsTest {
  private static final int COMMANDS = 400;

  @TempDir Path directory;

  private final ManualClock clock = new ManualClock();
  private final Engine engine = TestClient.newEngine(clock);

  @Test
  void eachSnapshot_hasTheKeysAsOfItsStart() {
    SnapshotFiles files = new SnapshotFiles(engine, directory);
    long seed = TestSeed.get();
    SplittableRandom random = new SplittableRandom(seed);
    RandomCommands commands = new RandomCommands(random.split(), true);
    TestClient client = new TestClient(engine);
    for (int round = 0; round < TestEffort.times(2); round++) {
      List<Path> atOnce = new ArrayList<>();
      List<CompletableFuture<Path>> meanwhile = new ArrayList<>();
      for (int i = 0; i < Keyspace.SNAPSHOTS_MAX - 1; i++) {
        change(client, commands, COMMANDS);
        String name = round + "-" + i;
        atOnce.add(files.write(files.begin(), name + "-at-once"));
        Snapshot slow = files.begin();
        slow.delayKeys(() -> 200);
        meanwhile.add(CompletableFuture.supplyAsync(() -> files.write(slow, name)));
        change(client, commands, random.nextInt(COMMANDS / 4));
      }
      change(client, commands, COMMANDS);
      for (int i = 0; i < meanwhile.size(); i++) {
        assertThat(files.digest(meanwhile.get(i).join()))
            .as("round %d, snapshot %d, seed %d", round, i, seed)
            .isEqualTo(files.digest(atOnce.get(i)));
      }
    }
    engine.close();
  }

  private static void change(TestClient client, RandomCommands commands, int count) {
    for (int i = 0; i < count; i++) {
      client.call(i % 6 == 0 ? commands.of(RandomCommands.ARRAY_FORMS) : commands.next());
    }
  }

  @ParameterizedTest
  @CsvSource({"SETRANGE, 0", "JSON.SET, $"})
  @Nightly
  void veryLargeValuesThatAreAllDeleted_areNotAllKept(String command, String place) {
    SnapshotFiles files = new SnapshotFiles(engine, directory);
    TestClient client = new TestClient(engine);
    client.call(command, "k0", place, '"' + "x".repeat(9_000_000) + '"');
    for (int i = 1; i < 6; i++) {
      client.call("COPY", "k0", "k" + i);
    }
    Path before = files.write(files.begin(), "before");
    Snapshot snapshot = files.begin();
    CompletableFuture<Long> deleted = new CompletableFuture<>();
    snapshot.delayKeys(deleted::join); // stalls the key scan, but not the file writer
    CompletableFuture<Path> after =
        CompletableFuture.supplyAsync(() -> files.write(snapshot, "after"));

    client.call("DEL", "k0", "k1", "k2", "k3", "k4", "k5");
    deleted.complete(0L);

    assertThat(snapshot.bytesBeforeChanges()).isBetween(9_000_000L, 20_000_000L);
    assertThat(files.digest(after.join())).isEqualTo(files.digest(before));
    engine.close();
  }

  @Test
  void tooManySnapshots_areRefused() {
    SnapshotFiles files = new SnapshotFiles(engine, directory);
    List<Snapshot> all = new ArrayList<>();
    for (int i = 0; i < Keyspace.SNAPSHOTS_MAX; i++) {
      all.add(files.begin());
    }
    assertThat(Snapshot.begin(engine.context().keyspace(), true, SnapshotFiles.USAGE, () -> {}))
        .isNull();
    all.get(2).drop();
    Snapshot next = files.begin();
    next.drop();
    engine.close();
  }
}
