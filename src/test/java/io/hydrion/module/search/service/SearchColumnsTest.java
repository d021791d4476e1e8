package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares search queries that use the column and top-N optimizations with equivalent queries that
 * cannot use them.
 */
class SearchColumnsTest extends SearchServers {
  private final Random random = new Random(TestSeed.get());

  private String any(String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void generatedQueries_agreeWithThoseThatReadEveryKey(boolean isJson) {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    HydrionClient reader = user(server, "reader", "%R~k*");
    HydrionClient stranger = user(server, "stranger", "~k1*");
    String root = isJson ? "$." : "";
    check(
        client,
        "FT.CREATE i ON %s PREFIX 1 k SCHEMA %2$stag AS s TAG SORTABLE %2$stag AS g TAG %2$snumber AS n NUMERIC %2$srare AS r NUMERIC"
            .formatted(isJson ? "JSON" : "HASH", root),
        "OK");
    for (int round = 0; round < TestEffort.times(12); round++) {
      for (int i = 0; i < 150; i++) {
        write(client, isJson);
      }
      clock.advanceMillis(20);
      for (int i = 0; i < 10; i++) {
        String query = any("*", "*", "@g:{red}", "-@g:{blue}", "@n>5", "@n==3") + " DIALECT 2 ";
        compareAggregations(reader, "FT.AGGREGATE i " + query, root);
        assertThat(run(stranger, "FT.AGGREGATE i " + query + "GROUPBY 1 @g"))
            .asString()
            .startsWith("-NOPERM");
        compareGroups(reader, "FT.AGGREGATE i " + query);
        compareSearches(reader, "FT.SEARCH i " + query);
      }
    }
  }

  private static HydrionClient user(Hydrion server, String name, String keys) {
    HydrionClient client = server.newClient();
    check(client, "ACL SETUSER " + name + " on nopass +@search " + keys, "OK");
    check(client, "AUTH " + name + " x", "OK");
    return client;
  }

  private void write(HydrionClient client, boolean isJson) {
    String key = (random.nextInt(20) == 0 ? "hidden" : "k") + random.nextInt(700);
    String tag =
        any(
            "red",
            "Red",
            " red , Blue",
            "",
            "true",
            Bytes.string(Bytes.utf8("É")),
            "a",
            "b",
            any("x".repeat(300), key));
    Map<String, String> fields = new LinkedHashMap<>();
    fields.put(
        "tag",
        isJson
            ? any('"' + tag + '"', '"' + tag + '"', any("true", "null", "[\"red\",true]", "[]"))
            : tag);
    fields.put(
        "number", any("" + random.nextInt(12), "" + (2 * random.nextInt(-50, 50) + 1) / 8.0));
    fields.values().removeIf(value -> random.nextInt(8) == 0);
    if (random.nextInt(20) == 0) {
      fields.put(
          "rare",
          isJson ? any("1", "4", "[2,9]", "[7,7,0]", "null") : any("1", "4", "inf", "-inf"));
    }
    fields.put("other", "" + random.nextInt());
    if (isJson) {
      String json =
          fields.entrySet().stream()
              .map(field -> '"' + field.getKey() + "\":" + field.getValue())
              .collect(Collectors.joining(",", "{", "}"));
      assertThat(CommandTest.run(client, "JSON.SET", key, "$", json)).isEqualTo("OK");
    } else {
      fields.forEach((name, value) -> CommandTest.run(client, "HSET", key, name, value));
    }
    if (random.nextInt(5) == 0) {
      run(
          client,
          any("DEL " + key, "PEXPIRE " + key + " 30", "HPEXPIRE " + key + " 30 FIELDS 1 tag"));
    }
  }

  /**
   * Compares a random aggregation with an unoptimized reference. The reference has a FILTER on a
   * document path, which forces it to read every key.
   */
  private void compareAggregations(HydrionClient client, String command, String root) {
    String steps =
        any(
            "GROUPBY 1 @g REDUCE COUNT 0 REDUCE AVG 1 @n REDUCE SUM 1 @r",
            "GROUPBY 2 @g @n REDUCE COUNT 0",
            "FILTER exists(@n)&&@n>2 SORTBY 2 @g " + direction() + limit(),
            "FILTER exists(@n) APPLY -@n AS m SORTBY 1 @m" + limit(),
            "FILTER exists(@r)" + limit(),
            "GROUPBY 1 @n REDUCE TOLIST 1 @g",
            "SORTBY 2 @" + any("n ", "r ", "g ") + direction() + limit(),
            "SORTBY 2 @n " + direction() + limit(),
            "SORTBY 4 @n " + direction() + " @g " + direction() + limit());
    String load =
        command
            + any("", "", "ADDSCORES ")
            + "LOAD 3 @n @r "
            + any("@__key", "@n", root + "other", root + "other LOAD *");
    Object expected =
        run(client, load + " LOAD 3 " + root + "tag AS g FILTER exists(@g)||1 " + steps);
    assertThat(expected).isInstanceOf(List.class);
    check(client, load + " LOAD 1 @g " + steps, expected);
    check(
        client,
        command + "LOAD 2 @n @r",
        run(client, command + "LOAD 6 %snumber AS n %1$srare AS r".formatted(root)));
  }

  /**
   * Compares batched with row-by-row grouping. GROUPBY reads rows in batches only if it is the
   * first step.
   */
  private void compareGroups(HydrionClient client, String command) {
    Supplier<String> attribute = () -> any(" @g", " @s", " @n", " @r");
    String steps =
        "GROUPBY "
            + any("0", "1" + attribute.get(), "2 @s @n", "3 @r @g @s")
            + " REDUCE COUNT 0 REDUCE "
            + any("SUM", "MIN", "STDDEV", "COUNT_DISTINCT", "TOLIST", "FIRST_VALUE")
            + " 1"
            + attribute.get()
            + " REDUCE QUANTILE 2 @n 0.3 REDUCE FIRST_VALUE 3"
            + attribute.get()
            + " BY"
            + attribute.get();
    Object expected = run(client, command + "FILTER 1 " + steps);
    assertThat(expected).isInstanceOf(List.class);
    check(client, command + steps, expected);
  }

  /**
   * Compares a sorted search with the same search using WITHSCORES, which has to rank every match.
   */
  private void compareSearches(HydrionClient client, String command) {
    String search = command + "NOCONTENT SORTBY " + any("n ", "r ") + direction() + limit();
    List<?> scored = (List<?>) requireNonNull(run(client, search + " WITHSCORES"));
    check(
        client,
        search,
        IntStream.range(0, scored.size())
            .filter(i -> i == 0 || i % 2 == 1)
            .mapToObj(scored::get)
            .toList());
  }

  /** If each document has one number, a range on the sorted field bounds the walk of its column. */
  @ParameterizedTest
  @ValueSource(strings = {"%s", "[%s,%s]"})
  void sortedRange_agreesWithRankingEveryMatch(String numbers) {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.r AS r NUMERIC", "OK");
    for (int i = 0; i < 400; i++) {
      String n = numbers.formatted(random.nextInt(60), random.nextInt(60));
      String json = "{\"n\":" + n + ",\"r\":" + random.nextInt(60) + "}";
      CommandTest.run(client, "JSON.SET", "k" + i, "$", json);
    }
    Supplier<String> range =
        () -> any("@n", "@n", "@r") + any(">", ">=", "<", "<=") + random.nextInt(60);
    for (int i = 0; i < 100; i++) {
      String query = any("%s", "(%s)(%s)", "(%s)|(%s)").formatted(range.get(), range.get());
      compareSearches(client, "FT.SEARCH i " + query + " DIALECT 2 ");
      if (i >= 70) {
        run(client, "DEL k" + random.nextInt(400));
      }
    }
  }

  private String direction() {
    return any("ASC", "DESC");
  }

  private String limit() {
    return " LIMIT " + random.nextInt(3) + " " + random.nextInt(1, 40);
  }

  /**
   * One document is too costly to evaluate the JSONPath on, so the query fails if it reads that
   * key.
   */
  @Test
  void onlyTheKeysOfReturnedRows_areRead() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i ON JSON SCHEMA $.g AS g TAG", "OK");
    CommandTest.run(client, "JSON.SET", "cheap", "$", "{\"g\":\"a\"}");
    CommandTest.run(
        client,
        "JSON.SET",
        "costly",
        "$",
        "{\"g\":\"b\",\"x\":" + "[".repeat(60) + "]".repeat(60) + "}");
    String load = "FT.AGGREGATE i * LOAD 2 @g $..*..*..*..*..none ";
    assertThat(run(client, load + "SORTBY 1 @g MAX 2")).asString().contains("Invalid JSONPath");
    assertThat(run(client, load + "SORTBY 1 @g MAX 1")).hasToString("[2, [g, a]]");
    assertThat(run(client, load + "FILTER strlen(@g)>1")).hasToString("[0]");
    assertThat(run(client, load + "GROUPBY 1 @g")).hasToString("[2, [g, a], [g, b]]");
  }

  /**
   * Each document stores its number in both an indexed and an unindexed field, which reveals
   * results that mix two versions of a key.
   */
  @Test
  @Integration
  void concurrentWrites_neitherShortenASortedReport_norMixTwoVersionsOfAKey() throws Exception {
    Hydrion server = start("a", "search-timeout 0");
    HydrionClient client = server.client();
    check(client, "FT.CREATE i SCHEMA n NUMERIC", "OK");
    for (int i = 0; i < 100; i++) {
      run(client, "HSET k" + i + " n " + i + " copy " + i);
    }
    AtomicBoolean isDone = new AtomicBoolean();
    FutureTask<Void> writer =
        new FutureTask<>(
            () -> {
              HydrionClient own = server.newClient();
              while (!isDone.get()) {
                run(
                    own,
                    "HSET hot%d n %d copy %2$d".formatted(random.nextInt(30), random.nextInt(200)));
                run(own, "DEL hot" + random.nextInt(90));
              }
              return null;
            });
    Thread.ofPlatform().start(writer);
    try {
      for (int i = 0; i < TestEffort.times(1000); i++) {
        String steps = (i % 2 == 0 ? "" : "FILTER @n>0 ") + "SORTBY 2 @n DESC MAX 5";
        List<?> reply =
            (List<?>) requireNonNull(run(client, "FT.AGGREGATE i * LOAD 2 @n @copy " + steps));
        List<Integer> numbers = new ArrayList<>();
        for (Object each : reply.subList(1, reply.size())) {
          List<?> row = (List<?>) each;
          assertThat(row.get(3)).isEqualTo(row.get(1));
          numbers.add(Integer.valueOf(row.get(1).toString()));
        }
        assertThat(numbers)
            .hasSize(5)
            .isSortedAccordingTo(Comparator.reverseOrder())
            .allMatch(n -> n >= 95);
      }
    } finally {
      isDone.set(true);
    }
    writer.get();
  }

  @Test
  void report_showsTagsAsTheyWereWritten_andCountsSkippedRows() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA g TAG n NUMERIC", "OK");
    for (int i = 0; i < 60; i++) {
      run(client, "HSET k" + i + " g " + (i < 20 ? "A,b" : "a,b") + " n " + i / 20 + " id " + i);
    }
    assertThat(run(client, "FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS c"))
        .hasToString("[2, [g, A,b, c, 20], [g, a,b, c, 40]]");
    assertThat(run(client, "FT.AGGREGATE i * LOAD 1 @id SORTBY 2 @n DESC MAX 2"))
        .hasToString("[60, [id, 40, n, 2], [id, 41, n, 2]]");
    check(client, "FT.AGGREGATE i * SORTBY 1 @n LIMIT 0 0", List.of(60L));

    check(client, "FT.ALTER i SKIPINITIALSCAN SCHEMA ADD id TAG", "OK");
    assertThat(run(client, "FT.AGGREGATE i * LOAD 1 @id LIMIT 0 1")).hasToString("[1, [id, 0]]");
  }

  @Test
  void attributeAddedWithoutAScan_isLoadedFromTheKeys() {
    HydrionClient client = start("a").client();
    run(client, "HSET h n 5 g a t b");
    run(client, "JSON.SET j $ {\"n\":5,\"g\":\"a\",\"t\":\"b\"}");
    for (String type : List.of("HASH", "JSON")) {
      check(client, "FT.CREATE %s ON %1$s SCHEMA $.x AS x TAG".formatted(type), "OK");
      String added = "$.n AS n NUMERIC $.g AS g TAG $.t AS t TEXT";
      String schema = type.equals("JSON") ? added : added.replace("$.", "");
      check(client, "FT.ALTER " + type + " SKIPINITIALSCAN SCHEMA ADD " + schema, "OK");
      assertThat(run(client, "FT.AGGREGATE " + type + " * LOAD 3 @n @g @t"))
          .hasToString("[1, [n, 5, g, a, t, b]]");
      assertThat(run(client, "FT.AGGREGATE " + type + " * GROUPBY 0 REDUCE SUM 1 @n AS sum"))
          .hasToString("[1, [sum, 5]]");
      assertThat(run(client, "FT.SEARCH " + type + " * SORTBY n WITHSORTKEYS NOCONTENT"))
          .asString()
          .endsWith("#5]");
    }
  }
}
