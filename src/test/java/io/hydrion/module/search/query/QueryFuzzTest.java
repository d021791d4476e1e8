package io.hydrion.module.search.query;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonTextReader;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SearchIndex;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.JsonContent;
import io.hydrion.protocol.CommandError;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Fuzzes search queries. Any query must either be rejected with an error or run to completion. */
class QueryFuzzTest {
  private static final IndexDefinition DEFINITION =
      IndexDefinition.of(
          List.of(
              List.of(
                  ("FT.CREATE i ON JSON SCHEMA $.t AS t TEXT INDEXMISSING INDEXEMPTY $.g AS g TAG"
                          + " $.n AS n NUMERIC $.p AS p GEO $.v AS v VECTOR HNSW 6 TYPE INT8 DIM 2"
                          + " DISTANCE_METRIC L2")
                      .split(" "))));

  private static final List<String> QUERIES =
      List.of(
          "(run | -walk*) ~%slow% @t:(\"a b\" *in* w'r?n')=>{$weight: 2; $slop: 1; $inorder: true}",
          "@g:{a b | $x | \"c\" | *d | w'e*'} @n:[(1 +inf] @n>=-$x ismissing(@t) @t:'' \\- 1.5",
          "(@p:[1 2 3 km] | @v:[VECTOR_RANGE 9 $x]=>{$yield_distance_as: d})=>[KNN 2 @v $x AS"
              + " e]=>{$ef_runtime: 3}");

  private static final SearchIndex INDEX = new SearchIndex(DEFINITION, bytes -> {}, key -> 1);

  static {
    for (int i = 0; i < 3; i++) {
      byte[] text =
          Bytes.of(
              "{\"t\":\"run in a b\",\"g\":[\"a b\"],\"n\":[%d,7],\"p\":\"1,2\",\"v\":[49,5%1$d]}"
                  .formatted(i));
      Json json = JsonTextReader.read(text, 0, text.length, Budget.NONE);
      INDEX.update(Bytes.of("k" + i), new JsonContent(json, DocumentContent.NEVER, DEFINITION));
    }
  }

  /** Runs a search query and returns its error message, or an empty string on success. */
  private static String run(String text, int dialect) {
    QueryOptions options = new QueryOptions(dialect, 2, 200);
    options.parameters.put("x", "12");
    Budget budget = new Budget();
    try (IndexSnapshot snapshot = INDEX.snapshot(true)) {
      SearchQuery query = QueryParser.parse(text, DEFINITION, options, budget);
      assertThat(QueryExplainer.explain(query, DEFINITION, budget)).isNotEmpty();
      Searcher.Matches matches =
          new Searcher(snapshot, DEFINITION, query, options, budget).matches(Searcher.Scope.ALL);
      while (matches.next()) {
        assertThat(matches.score()).isNotNegative();
      }
      return "";
    } catch (CommandError e) {
      return e.getMessage();
    }
  }

  @FuzzTest
  @Tag("fuzz")
  void query(byte[] text) {
    run(Bytes.string(text), 1 + text.length % 2);
  }

  @Test
  void mutatedQueries_areRefusedOrRun() {
    QUERIES.forEach(query -> assertThat(run(query, 2)).isEmpty());
    Random random = new Random(TestSeed.get());
    int accepted = 0;
    for (int i = 0; i < TestEffort.times(10_000); i++) {
      StringBuilder text = new StringBuilder(QUERIES.get(i % 3));
      for (int edits = 1 + random.nextInt(4); edits > 0; edits--) {
        String other = QUERIES.get(random.nextInt(3));
        int from = random.nextInt(other.length() - 6);
        int at = random.nextInt(text.length() + 1);
        String inserted =
            random.nextInt(8) == 0
                ? "" + (char) random.nextInt(256)
                : other.substring(from, from + random.nextInt(6));
        text.replace(at, at + random.nextInt(random.nextInt(10) == 0 ? 200 : 4), inserted);
      }
      accepted += run(text.toString(), 1 + random.nextInt(2)).isEmpty() ? 1 : 0;
    }
    assertThat(accepted).isBetween(100, TestEffort.times(9_000));
  }

  @ParameterizedTest
  @ValueSource(strings = {"(", "-", "~", "-(", "x ", "x|", "@n>1 "})
  void hugeQueries_areRefused(String part) {
    assertThat(run(part.repeat(100_000) + "x", 2)).startsWith("The query ");
  }
}
