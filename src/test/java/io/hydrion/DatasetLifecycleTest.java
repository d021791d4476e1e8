package io.hydrion;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Takes every type of value and definition, in every engine and log format, through expiry,
 * eviction, a clean restart, a kill and a full sync. After each step the store must equal that of a
 * model server, which has no limit and never restarts.
 */
class DatasetLifecycleTest extends StoreServers {
  private static final String SNAPSHOTS = "snapshots";
  private static final String FILLER = "f".repeat(20_000);
  private static final int FILLERS = 400;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private Hydrion model;
  private Hydrion server;
  private String[] directives;
  private int round;

  static Stream<Arguments> setups() {
    return Stream.of("memory", "hybrid", "disk")
        .flatMap(engine -> Stream.of(SNAPSHOTS, "aof", "wal").map(f -> Arguments.of(engine, f)));
  }

  @Test
  @Integration
  void everyValueAndDefinition_survivesOnDiskWithTheAof() throws IOException {
    everyValueAndDefinition_survives("disk", "aof");
  }

  @Nightly
  @ParameterizedTest
  @MethodSource("setups")
  void everyValueAndDefinition_survives(String engine, String format) throws IOException {
    directives =
        format.equals(SNAPSHOTS)
            ? new String[] {"save 3600 1"}
            : new String[] {"appendonly yes", "log-format " + format};
    model = start("model");
    server = start("server", directives);
    script(model.client(), "STORE.CREATE s");
    script(server.client(), "STORE.CREATE s");
    // A flush in the log must remove only what was there before it.
    inBoth("SET flushed 1", "FT.DICTADD flushed a", "FLUSHDB");
    // A store with a disk gets no new index, but keeps the ones that it has.
    inBoth(client -> CommandSamples.definitions(0).forEach(words -> succeed(client, words)));
    script(
        server.client(),
        "STORE.ALTER s POLICY volatile-lru MAXMEMORY 3mb ENGINE "
            + (engine.equals("memory") ? engine : engine + " MAXDISK 2mb"));
    change();

    whileAnotherClientReads(this::expire);
    assertEqual(server, "expiry");
    whileAnotherClientReads(this::evict);
    assertEqual(server, "eviction");

    server.close();
    server = start("server", directives);
    assertEqual(server, "a clean restart");

    change();
    script(
        server.client(),
        format.equals(SNAPSHOTS) ? "SAVE" : "CONFIG SET appendfsync always; SET a 1");
    copyFiles(directory.resolve("server"), directory.resolve("killed"));
    server.close();
    server = start("killed", directives);
    assertEqual(server, "a kill");

    Hydrion replica = start("replica", directives);
    script(replica.client(), "FT.DICTADD stale a; REPLICAOF 127.0.0.1 " + server.port());
    awaitSync(server, replica);
    assertEqual(replica, "a full sync");
    change();
    whileAnotherClientReads(this::expire);
    awaitSync(server, replica);
    assertEqual(replica, "the replication stream");
  }

  /** Adds a small and a large value of each type, and changes the definitions of each kind. */
  private void change() {
    int now = ++round;
    inBoth(
        client -> {
          addValues(client, "small" + now + ":", 4);
          addValues(client, "large" + now + ":", 200);
          succeed(client, List.of("TABLE.APPLYVIEW", "v" + now, "VALUES 1", "v" + now, "a", "I32"));
        });
    inBoth(
        "TABLE.APPLYVIEW v" + (now - 1),
        "FT.DICTADD words kept%1$s gone%1$s".formatted(now),
        "FT.DICTDEL words gone" + (now - 1),
        "FT.ALIASADD alias" + now + " index",
        "FT.SYNUPDATE index group word other" + now,
        "HSET doc:" + now + " t word n " + now);
  }

  private static void addValues(HydrionClient client, String prefix, int size) {
    CommandSamples.setup(prefix, "7", size)
        .forEach(
            (group, commands) -> {
              if (!group.equals("event")) { // events are not in a store
                commands.forEach(words -> succeed(client, words));
              }
            });
  }

  /** Lets values of each type and some fields expire, of which many are on disk by then. */
  private void expire() {
    inBoth(
        client -> {
          addValues(client, "expiring:", 200);
          for (Object key : (List<?>) requireNonNull(run(client, "KEYS expiring:*"))) {
            script(client, "EXPIRE " + key + " 100");
          }
        });
    inBoth(
        "HEXPIRE small" + round + ":hash 100 FIELDS 1 a",
        "HEXPIRE large" + round + ":hash 100 FIELDS 2 a m2");
    fill(FILLERS / 4, 100);
    clock.advanceMillis(101_000);
    await()
        .atMost(TIMEOUT)
        .until(() -> number(server, "s", "expires") + number(model, "s", "expires") == 0);
  }

  /** Overfills the store with the only keys that its policy may evict, and deletes the rest. */
  private void evict() {
    fill(FILLERS, 1000);
    await().atMost(TIMEOUT).until(() -> number(server, "s", "evicted_keys") > 0);
    HydrionClient client = in(server, "s");
    for (int i = 0; i < FILLERS; i++) {
      script(client, "DEL filler" + i);
    }
  }

  private void fill(int count, int seconds) {
    HydrionClient client = in(server, "s");
    for (int i = 0; i < count; i++) {
      script(client, "SETEX filler" + i + " " + seconds + " " + FILLER);
    }
  }

  /**
   * Runs a step beside commands that wait for shards, and so share workers with background work.
   */
  private void whileAnotherClientReads(Runnable step) {
    AtomicBoolean isDone = new AtomicBoolean();
    HydrionClient client = in(server, "s");
    CompletableFuture<Void> reader =
        CompletableFuture.runAsync(
            () -> {
              while (!isDone.get()) {
                script(client, "KEYS large*; HLEN large1:hash; TYPE small1:json; RANDOMKEY");
              }
            },
            task -> Thread.ofPlatform().start(task));
    try {
      step.run();
    } finally {
      isDone.set(true);
      reader.join();
    }
  }

  private void inBoth(String... commands) {
    inBoth(client -> List.of(commands).forEach(command -> script(client, command)));
  }

  private void inBoth(Consumer<HydrionClient> action) {
    List.of(model, server).forEach(each -> action.accept(in(each, "s")));
  }

  private static void succeed(HydrionClient client, List<String> words) {
    assertThat(String.valueOf(CommandTest.run(client, words.toArray(String[]::new))))
        .as("%.80s", words)
        .doesNotStartWith("-");
  }

  private void assertEqual(Hydrion actual, String step) {
    assertThat(digest(actual)).as("after " + step).containsExactlyElementsOf(digest(model));
  }

  /** Returns the digests of the store's values, its definitions, and what its indexes find. */
  private static List<String> digest(Hydrion of) {
    HydrionClient client = in(of, "s");
    List<String> lines = new ArrayList<>();
    TreeSet<String> keys = new TreeSet<>();
    ((List<?>) requireNonNull(run(client, "KEYS *"))).forEach(key -> keys.add(key.toString()));
    for (String key : keys) {
      run(client, "HGETALL " + key); // removes a hash's expired fields
      lines.add(key + " " + run(client, "DEBUG DIGEST-VALUE " + key));
    }
    TestServers.engine(of).context().keyspace().catalog().entries().stream()
        .map(CatalogEntry::text)
        .forEach(lines::add);
    Stream.of("FUNCTION LIST WITHCODE", "FT.SEARCH alias word SORTBY n", "TS.QUERYINDEX l=v")
        .forEach(command -> lines.add(command + " " + run(client, command)));
    return lines;
  }

  /** Copies what a kill would leave of a running server's files. */
  private static void copyFiles(Path from, Path to) throws IOException {
    Files.createDirectories(to);
    try (Stream<Path> files = Files.list(from)) {
      for (Path file : files.toList()) {
        try {
          if (Files.isDirectory(file)) {
            copyFiles(file, to.resolve(file.getFileName()));
          } else {
            Files.copy(file, to.resolve(file.getFileName()));
          }
        } catch (NoSuchFileException e) {
          // The disk tier has just compacted this file.
        }
      }
    }
  }
}
