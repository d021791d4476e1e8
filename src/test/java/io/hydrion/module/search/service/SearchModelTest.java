package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RecordedSession;
import io.hydrion.testing.SearchModel;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares every kind of search query with a naive scan, under all kinds of key changes. */
class SearchModelTest extends SearchServers {
  @Test
  void recordedSession_getsTheRepliesOfRedis() throws IOException {
    HydrionClient client = start("a").client();
    assertThat(RecordedSession.differences("search", words -> CommandTest.run(client, words)))
        .isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void queries_agreeWithAScan_underWritesExpiryFlushesAndRestarts(boolean isJson) {
    Random random = new Random(TestSeed.get());
    Hydrion[] server = {start("a", "appendonly yes")};
    SearchModel model =
        new SearchModel(
            TestSeed.get(), isJson, 192, words -> CommandTest.run(server[0].client(), words));
    model.write(100);
    model.createIndex();
    for (int round = 1; round <= TestEffort.times(40); round++) {
      HydrionClient client = server[0].client();
      model.write(random.nextInt(random.nextBoolean() ? 8 : 300));
      clock.advanceMillis(random.nextInt(40));
      switch (round % 20) {
        case 5 -> check(client, "DEBUG RELOAD", "OK");
        case 8, 9 -> check(client, "SWAPDB 0 1", "OK");
        case 11 -> run(client, "BGREWRITEAOF");
        case 14 -> {
          server[0].close();
          server[0] = start("a", "appendonly yes");
        }
        case 17 -> {
          check(client, "FLUSHALL", "OK");
          check(client, "FT._LIST", List.of());
          model.write(50);
          model.createIndex();
        }
        default -> {}
      }
      model.check(8);
    }
  }

  @Test
  @Integration
  void queries_agreeWithAScan_afterEviction() {
    HydrionClient client = start("a", "maxmemory-policy allkeys-random").client();
    SearchModel model = model(client, false, 1600);
    model.createIndex();
    model.write(1500);
    long keys = (Long) requireNonNull(run(client, "DBSIZE"));
    check(client, "CONFIG SET maxmemory 200kb", "OK");
    model.write(500);
    check(client, "CONFIG SET maxmemory 0", "OK");
    assertThat((Long) run(client, "DBSIZE")).isBetween(1L, keys - 1);
    model.check(20);
  }

  @Test
  @Integration
  void replica_agreesWithAScan_alsoOfWhatItMayNotRemoveYet() {
    Hydrion primary = start("a");
    SearchModel writer = model(primary.client(), false, 192);
    writer.createIndex();
    writer.write(300);
    check(primary.client(), "DEBUG SET-ACTIVE-EXPIRE 0", "OK");
    Hydrion replica = start("b", "replicaof 127.0.0.1 " + primary.port());
    SearchModel reader = model(replica.client(), false, 192);
    for (int round = 0; round < 4; round++) {
      awaitSync(primary, replica);
      clock.advanceMillis(40);
      reader.check(10);
      writer.write(200);
    }
    assertThat(run(replica.client(), "FT.DROPINDEX idx")).asString().startsWith("-READONLY");
    check(primary.client(), "FT.DROPINDEX idx DD", "OK");
    check(primary.client(), TEXTS, "OK");
    check(primary.client(), "FT.ALIASADD other texts", "OK");
    writeTexts(primary.client(), 0, 5);
    awaitSync(primary, replica);
    check(replica.client(), "FT._LIST", List.of("texts"));
    assertThat(total(replica.client(), "other", "all")).isEqualTo(5);
    assertThat(run(replica.client(), "DEBUG DIGEST"))
        .isEqualTo(run(primary.client(), "DEBUG DIGEST"));
  }

  @Test
  void placeWithBlanksAroundIt_isIndexedWhereItIs() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE idx SCHEMA at GEO", "OK");
    CommandTest.run(client, "HSET", "k", "at", " 12.5 48.1 ");
    assertThat(total(client, "idx", "@at:[12.5 48.1 1 km]")).isEqualTo(1);
  }

  @Test
  void transactionsAndRenames_areSeenWholeOrNotAtAll() throws Exception {
    Hydrion server = start("a", "search-timeout 0");
    HydrionClient client = server.client();
    check(client, "FT.CREATE idx SCHEMA n NUMERIC", "OK");
    run(client, "HSET a n 1");
    AtomicBoolean isDone = new AtomicBoolean();
    FutureTask<Void> writer =
        new FutureTask<>(
            () -> {
              HydrionClient own = server.newClient();
              while (!isDone.get()) {
                Stream.of("MULTI", "DEL a", "HSET b n 1", "EXEC", "RENAME b a")
                    .forEach(command -> run(own, command));
              }
              return null;
            });
    Thread.ofPlatform().start(writer);
    try {
      for (int i = 0; i < TestEffort.times(1000); i++) {
        assertThat(total(client, "idx", "*")).isEqualTo(1);
      }
    } finally {
      isDone.set(true);
    }
    writer.get();
  }

  /** Transactions move amounts between documents, in an indexed field and in another one. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void loadedContents_neverShowHalfATransaction(boolean isOneDocument) throws Exception {
    Hydrion server = start("a", "search-timeout 0");
    HydrionClient client = server.client();
    check(client, "FT.CREATE idx SCHEMA n NUMERIC", "OK");
    for (int i = 0; i < 500; i++) {
      run(client, "HSET d" + i + " n 0 other 0");
    }
    AtomicBoolean isDone = new AtomicBoolean();
    Random random = new Random(TestSeed.get());
    FutureTask<Void> writer =
        new FutureTask<>(
            () -> {
              HydrionClient own = server.newClient();
              while (!isDone.get()) {
                String field = random.nextBoolean() ? " n " : " other ";
                run(own, "MULTI");
                int document = random.nextInt(500);
                run(own, "HINCRBY d" + document + field + "1");
                run(
                    own,
                    "HINCRBY d" + (isOneDocument ? document : random.nextInt(500)) + field + "-1");
                run(own, "EXEC");
              }
              return null;
            });
    Thread.ofPlatform().start(writer);
    try {
      for (int i = 0; i < TestEffort.times(30); i++) {
        check(
            client,
            "FT.AGGREGATE idx * LOAD 1 @other GROUPBY 0 REDUCE SUM 1 @other AS sum",
            List.of(1L, List.of("sum", "0")));
        List<?> page =
            (List<?>) CommandTest.run(client, "FT.SEARCH idx * RETURN 1 n LIMIT 0 500".split(" "));
        assertThat(page)
            .filteredOn(List.class::isInstance)
            .extracting(fields -> Integer.valueOf("" + ((List<?>) fields).getLast()))
            .hasSize(500)
            .matches(amounts -> amounts.stream().mapToInt(Integer::intValue).sum() == 0);
      }
    } finally {
      isDone.set(true);
    }
    writer.get();
  }

  /**
   * Every document always matches the query's tag, so only its changing number decides whether it
   * matches the range.
   */
  @Test
  @Integration
  void concurrentWrites_neverShortenAPage_norShowContentsThatDoNotMatch() throws Exception {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    check(
        client,
        "FT.CREATE idx SCHEMA id TAG n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 16 DISTANCE_METRIC"
            + " L2",
        "OK");
    Random random = new Random(TestSeed.get());
    for (int i = 0; i < 40; i++) { // the first 20 documents are never changed
      CommandTest.run(
          client, "HSET", "k" + i, "id", "i" + i, "n", "1", "v", SearchModel.blob(vector(random)));
    }
    AtomicBoolean isDone = new AtomicBoolean();
    FutureTask<Void> writer =
        new FutureTask<>(
            () -> {
              HydrionClient own = server.newClient();
              Random its = new Random(1);
              while (!isDone.get()) {
                int i = 20 + its.nextInt(20);
                CommandTest.run(
                    own,
                    "HSET",
                    "k" + i,
                    "n",
                    "" + its.nextInt(20),
                    "v",
                    SearchModel.blob(vector(its)));
                run(own, its.nextBoolean() ? "HSET gone" + i + " n 9" : "DEL gone" + i);
              }
              return null;
            });
    Thread.ofPlatform().start(writer);
    try {
      for (int i = 0; i < TestEffort.times(500); i++) {
        List<?> page =
            (List<?>)
                requireNonNull(
                    CommandTest.run(
                        client,
                        "FT.SEARCH",
                        "idx",
                        "@n:[0 9]",
                        "SORTBY",
                        "n",
                        "DESC",
                        "RETURN",
                        "1",
                        "n"));
        assertThat(
                IntStream.rangeClosed(1, page.size() / 2)
                    .mapToObj(
                        at -> Integer.valueOf((String) ((List<?>) page.get(2 * at)).getLast())))
            .hasSize(10)
            .allMatch(n -> n <= 9)
            .isSortedAccordingTo(Comparator.reverseOrder());
        assertThat((List<?>) run(client, "FT.SEARCH idx @id:{i" + (20 + i % 20) + "}")).hasSize(3);
        String blob = SearchModel.blob(vector(random));
        assertThat(
                (List<?>)
                    CommandTest.run(
                        client,
                        "FT.SEARCH",
                        "idx",
                        "*=>[KNN 40 @v $q]",
                        "PARAMS",
                        "2",
                        "q",
                        blob,
                        "LIMIT",
                        "0",
                        "40",
                        "DIALECT",
                        "2"))
            .hasSize(81);
      }
    } finally {
      isDone.set(true);
      writer.get();
    }
  }
}
