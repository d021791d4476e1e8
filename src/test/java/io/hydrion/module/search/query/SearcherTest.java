package io.hydrion.module.search.query;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonTextReader;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SearchIndex;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.JsonContent;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A query sees the vectors of its snapshot, whatever is written afterwards. */
class SearcherTest {
  private static final int KEYS = 600;

  private static final List<String> QUERIES =
      List.of(
          "*=>[KNN 5 @v $q AS d]",
          "@g:{even}=>[KNN 5 @v $q AS d]",
          "@g:{rare}=>[KNN 5 @v $q AS d]",
          "@v:[VECTOR_RANGE 400 $q]=>{$yield_distance_as: d}",
          "@g:{even} @v:[VECTOR_RANGE 400 $q]=>{$yield_distance_as: d}");

  private final Random random = new Random(TestSeed.get());

  @ParameterizedTest
  @ValueSource(strings = {"FLAT", "HNSW"})
  void laterWritesDoNotChangeTheResultOfAVectorQuery(String algorithm) {
    String create =
        "FT.CREATE i ON JSON SCHEMA $.g AS g TAG $.v[*] AS v VECTOR %s 6 TYPE INT8 DIM 2"
            + " DISTANCE_METRIC L2";
    IndexDefinition definition =
        IndexDefinition.of(List.of(List.of(create.formatted(algorithm).split(" "))));
    SearchIndex index = new SearchIndex(definition, bytes -> {}, key -> 1);
    for (int round = 0; round < 4; round++) {
      try (IndexSnapshot snapshot = index.snapshot(true)) {
        List<List<String>> before = results(snapshot, definition);
        for (int key = 0; key < KEYS; key++) {
          boolean isDeleted = round == 2 || random.nextInt(4) == 0;
          if (isDeleted || random.nextInt(4) > 0) {
            index.update(Bytes.of("k" + key), isDeleted ? null : document(definition));
          }
          index.link();
        }
        assertThat(results(snapshot, definition)).isEqualTo(before);
      }
    }
  }

  private JsonContent document(IndexDefinition definition) {
    List<List<Integer>> vectors = new ArrayList<>();
    do {
      vectors.add(List.of(random.nextInt(100), random.nextInt(100)));
    } while (random.nextInt(4) == 0);
    String tag = random.nextInt(30) == 0 ? "rare" : random.nextBoolean() ? "even" : "odd";
    byte[] text = Bytes.of("{\"g\":\"%s\",\"v\":%s}".formatted(tag, vectors));
    Json json = JsonTextReader.read(text, 0, text.length, Budget.NONE);
    return new JsonContent(json, DocumentContent.NEVER, definition);
  }

  /** Returns the keys and distances that each query finds. */
  private static List<List<String>> results(IndexSnapshot snapshot, IndexDefinition definition) {
    List<List<String>> results = new ArrayList<>();
    for (String text : QUERIES) {
      QueryOptions options = new QueryOptions(2, 2, 200);
      options.parameters.put("q", "22");
      Budget budget = new Budget();
      SearchQuery query = QueryParser.parse(text, definition, options, budget);
      Searcher searcher = new Searcher(snapshot, definition, query, options, budget);
      List<String> found = new ArrayList<>();
      for (Searcher.Matches matches = searcher.matches(Searcher.Scope.ALL); matches.next(); ) {
        DocumentTable documents = matches.segment().documents();
        found.add(
            Bytes.string(documents.keys().copy(matches.document()))
                + searcher.distance("d", documents.label(matches.document())));
      }
      results.add(found);
    }
    return results;
  }
}
