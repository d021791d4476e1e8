package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.SearchModel;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the memory use of search indexes and the recall of vector queries. */
class SearchMemoryTest extends SearchServers {
  private static double bytes(HydrionClient client, String index) {
    settle(client, index);
    return figure(client, index, "total_index_memory_sz_mb") * (1 << 20);
  }

  private static MemoryBudget budget(Hydrion server) {
    return TestServers.backend(server).context().budget();
  }

  @Test
  void index_isCounted_andGivesItsMemoryBack() {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    KeyListeners listeners = TestServers.backend(server).context().keyListeners();
    check(client, TEXTS, "OK");
    writeTexts(client, 0, 2000);
    assertThat(total(client, "texts", "all")).isEqualTo(2000);
    double full = bytes(client, "texts");
    assertThat((double) budget(server).bytes(MemoryBudget.Part.INDEXES)).isEqualTo(full);
    IntStream.range(0, 2000).filter(i -> i % 10 > 0).forEach(i -> check(client, "DEL t:" + i, 1L));
    assertThat(bytes(client, "texts")).isLessThan(full / 4);
    check(client, "FT.DROPINDEX texts", "OK");
    assertThat(budget(server).bytes(MemoryBudget.Part.INDEXES)).isZero();
    assertThat(budget(server).bytes(MemoryBudget.Part.QUERIES)).isZero();
    assertThat(listeners.isActive()).as("writes are recorded").isFalse();
  }

  @Test
  @Integration
  void buildWithoutMemory_failsVisibly_andIsRetriedOnceMemoryIsFree() {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    writeTexts(client, 0, 6000);
    check(client, "CONFIG SET maxmemory " + (budget(server).data() + 50_000), "OK");
    check(client, TEXTS, "OK");
    check(client, "FT.SEARCH texts all", "-OOM there is not enough memory for the index");
    assertThat(run(client, "INFO.WARNINGS")).asString().contains("texts");
    check(client, "DBSIZE", 6000L);
    check(client, "CONFIG SET maxmemory 0", "OK");
    soon().until(() -> List.of(6000L).equals(run(client, "FT.SEARCH texts all LIMIT 0 0")));
  }

  @Test
  @Integration
  void buildInAFullCache_evictsKeys() {
    Hydrion server = start("a", "maxmemory-policy allkeys-lru");
    HydrionClient client = server.client();
    writeTexts(client, 0, 6000);
    check(client, "CONFIG SET maxmemory " + (budget(server).data() + 50_000), "OK");
    check(client, TEXTS, "OK");
    assertThat(total(client, "texts", "all")).isBetween(1000L, 5999L);
  }

  @Test
  void alter_leavesDocumentsWithoutTheAttributeAsTheyAre() {
    HydrionClient client = start("a").client();
    check(client, TEXTS, "OK");
    writeTexts(client, 0, 100);
    run(client, "HSET t:1 later x");
    double added = figure(client, "texts", "max_doc_id");
    check(client, "FT.ALTER texts SCHEMA ADD later TAG", "OK");
    assertThat(total(client, "texts", "@later:{x}")).isEqualTo(1);
    assertThat(figure(client, "texts", "max_doc_id")).isEqualTo(added + 1);
  }

  @Test
  @Integration
  void eviction_freesMemoryForTheIndex_withoutOvershooting() {
    Hydrion server = start("a", "maxmemory-policy allkeys-random");
    HydrionClient client = server.client();
    check(client, TEXTS, "OK");
    writeTexts(client, 0, 12_000);
    settle(client, "texts");
    long limit = budget(server).data() / 2;
    check(client, "CONFIG SET maxmemory " + limit, "OK");
    soon().until(() -> budget(server).isWithinLimit());
    settle(client, "texts");
    assertThat(budget(server).data()).isBetween(limit * 7 / 10, limit * 21 / 20);
    check(client, "CONFIG SET maxmemory 0", "OK");
    check(client, "DBSIZE", total(client, "texts", "all"));
  }

  @Test
  void giantDocument_andGiantQuery_areRefused() {
    HydrionClient client = start("a", "work-memory 16mb", "maxmemory 45mb").client();
    check(client, TEXTS, "OK");
    for (int i = 0; i < 30; i++) {
      check(client, "HSET t:" + i + " n 1 other " + "x".repeat(1 << 20), 2L);
    }
    assertThat(
            run(client, "FT.SEARCH texts * RETURN 7 other other AS a other AS b LIMIT 0 30")
                    instanceof String error
                ? error
                : "")
        .startsWith("-OOM");
    check(client, "CONFIG SET work-memory 256mb maxmemory 0", "OK");
    assertThat(run(client, "HSET t:0 text " + "x".repeat(9 << 20)))
        .asString()
        .contains("at most 8 MB");
    assertThat(CommandTest.run(client, "HSET", "t:0", "text", "x ".repeat(300_001)))
        .asString()
        .contains("at most 300000 words");
    check(client, "HSET t:0 text x", 1L);
    assertThat(total(client, "texts", "*")).isEqualTo(30);
  }

  /**
   * Returns the fraction of the ten true nearest neighbors that queries find among the first {@code
   * among} vectors.
   */
  private static double recall(HydrionClient client, List<float[]> vectors, int among) {
    Random random = new Random(7);
    long found = 0;
    for (int i = 0; i < 100; i++) {
      float[] query = vector(random);
      double[] distances =
          vectors.stream()
              .limit(among)
              .mapToDouble(
                  each ->
                      IntStream.range(0, 16)
                          .mapToDouble(d -> Math.pow(each[d] - query[d], 2))
                          .sum())
              .toArray();
      double tenth = Arrays.stream(distances).sorted().limit(10).max().orElseThrow();
      String text =
          (among == vectors.size() ? "*" : "@n<" + among) + "=>[KNN 10 @v $q EF_RUNTIME 40]";
      List<?> reply =
          (List<?>)
              requireNonNull(
                  CommandTest.run(
                      client,
                      "FT.SEARCH",
                      "vectors",
                      text,
                      "PARAMS",
                      "2",
                      "q",
                      SearchModel.blob(query),
                      "NOCONTENT",
                      "DIALECT",
                      "2"));
      found +=
          reply.stream()
              .skip(1)
              .filter(key -> distances[Integer.parseInt(key.toString().substring(2))] <= tenth)
              .count();
    }
    return (double) found / (100 * Math.min(10, among));
  }

  @Test
  void finishedVectorQueriesAndIdleCursors_keepNoOldVectors() {
    HydrionClient client = start("a").client();
    check(client, VECTORS.replace("HNSW", "FLAT"), "OK");
    Random random = new Random(TestSeed.get());
    writeVectors(client, 50, random);
    double before = figure(client, "vectors", "vector_index_sz_mb");
    String range = "-@v:[VECTOR_RANGE 0 $q]";
    for (List<String> query :
        List.of(
            List.of("FT.SEARCH", "vectors", "*=>[KNN 3 @v $q]"),
            List.of("FT.PROFILE", "vectors", "SEARCH", "QUERY", range),
            List.of("FT.AGGREGATE", "vectors", range, "WITHCURSOR", "COUNT", "1"))) {
      List<String> words = new ArrayList<>(query);
      words.addAll(List.of("PARAMS", "2", "q", SearchModel.blob(vector(random)), "DIALECT", "2"));
      assertThat(CommandTest.run(client, words.toArray(String[]::new))).isInstanceOf(List.class);
    }
    writeVectors(client, 50, random);
    assertThat(figure(client, "vectors", "vector_index_sz_mb")).isEqualTo(before);
  }

  @Test
  @Integration
  void filteredKnn_keepsItsRecall_atAnySelectivity() {
    HydrionClient client = start("a").client();
    check(client, VECTORS, "OK");
    List<float[]> vectors = writeVectors(client, 6000, new Random(TestSeed.get()));
    settle(client, "vectors");
    for (int among : new int[] {6, 60, 600, 3000, 5400, 6000}) {
      assertThat(recall(client, vectors, among)).as("among " + among).isGreaterThan(0.93);
    }
  }

  @Test
  @Integration
  void replacingEveryVectorTenTimes_keepsRecallAndSize() {
    HydrionClient client = start("a").client();
    check(client, VECTORS, "OK");
    Random random = new Random(TestSeed.get());
    List<float[]> vectors = List.of();
    for (int round = 0; round <= 10; round++) {
      vectors = writeVectors(client, 1500, random);
    }
    double size = bytes(client, "vectors");
    double recall = recall(client, vectors, 1500);
    check(client, "FT.DROPINDEX vectors", "OK");
    check(client, VECTORS, "OK");
    assertThat(size).isLessThan(1.05 * bytes(client, "vectors"));
    assertThat(recall).isGreaterThan(0.95 * recall(client, vectors, 1500));
  }
}
