package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.SearchModel;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestSeed;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** The base class for search tests that start their own servers. */
abstract class SearchServers extends StoreServers {
  static final String VECTORS =
      "FT.CREATE vectors PREFIX 1 v: SCHEMA n NUMERIC v VECTOR HNSW 8 TYPE FLOAT32 DIM 16"
          + " DISTANCE_METRIC L2 EF_CONSTRUCTION 60";

  static SearchModel model(HydrionClient client, boolean isJson, int keys) {
    return new SearchModel(TestSeed.get(), isJson, keys, words -> CommandTest.run(client, words));
  }

  /** Returns a numeric field of the FT.INFO reply. */
  static double figure(HydrionClient client, String index, String field) {
    List<?> info = (List<?>) requireNonNull(run(client, "FT.INFO " + index));
    return Double.parseDouble(info.get(info.indexOf(field) + 1).toString());
  }

  static ConditionFactory soon() {
    return Awaitility.await().pollInterval(Duration.ofMillis(10)).atMost(Duration.ofSeconds(120));
  }

  /** Waits until the background thread has nothing left to do for an index. */
  static void settle(HydrionClient client, String index) {
    soon().until(() -> figure(client, index, "cleaning") + figure(client, index, "indexing") == 0);
  }

  static long total(HydrionClient client, String index, String query) {
    Object reply =
        CommandTest.run(client, "FT.SEARCH", index, query, "LIMIT", "0", "0", "DIALECT", "2");
    assertThat(reply).as(query).isInstanceOf(List.class);
    return (Long) ((List<?>) requireNonNull(reply)).getFirst();
  }

  static float[] vector(Random random) {
    float[] vector = new float[16];
    for (int i = 0; i < vector.length; i++) {
      vector[i] = random.nextFloat();
    }
    return vector;
  }

  /** Writes the documents of {@link #VECTORS}, numbered from 0, and returns their vectors. */
  static List<float[]> writeVectors(HydrionClient client, int count, Random random) {
    List<float[]> vectors = Stream.generate(() -> vector(random)).limit(count).toList();
    for (int i = 0; i < count; i++) {
      CommandTest.run(client, "HSET", "v:" + i, "n", "" + i, "v", SearchModel.blob(vectors.get(i)));
    }
    return vectors;
  }

  /**
   * Writes documents that each have a number, a tag, and eight words from a vocabulary of 1,000.
   */
  static void writeTexts(HydrionClient client, int from, int to) {
    Random random = new Random(from);
    for (int i = from; i < to; i++) {
      String text = random.ints(8, 0, 1000).mapToObj(n -> "w" + n).collect(Collectors.joining(" "));
      CommandTest.run(
          client, "HSET", "t:" + i, "text", "all " + text, "n", "" + i, "tag", "g" + i % 10);
    }
  }

  static final String TEXTS =
      "FT.CREATE texts PREFIX 1 t: SCHEMA text TEXT n NUMERIC tag TAG SORTABLE";
}
