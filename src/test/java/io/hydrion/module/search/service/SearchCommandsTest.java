package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SearchCommandsTest extends SearchServers {
  private static final String DENIED =
      "-NOPERM User does not have the required permissions to query the index";

  /**
   * Runs lines of the form {@code command -> expected reply}. A reply that ends in "..." is matched
   * as a prefix.
   */
  private static void play(HydrionClient client, String transcript) {
    for (String line : transcript.lines().toList()) {
      int arrow = line.lastIndexOf(" -> ");
      String[] words =
          requireNonNull(QuotedWords.split(line.substring(0, arrow))).toArray(String[]::new);
      String expected = line.substring(arrow + 4);
      String reply = String.valueOf(CommandTest.run(client, words));
      if (expected.endsWith("...")) {
        assertThat(reply).as(line).startsWith(expected.substring(0, expected.length() - 3));
      } else {
        assertThat(reply).as(line).isEqualTo(expected);
      }
    }
  }

  private static String resource(String name) throws IOException {
    try (InputStream in =
        requireNonNull(SearchCommandsTest.class.getResourceAsStream("/search/" + name))) {
      return Bytes.string(in.readAllBytes());
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "definitions",
        "queries",
        "json",
        "vectors",
        "parameters",
        "properties",
        "spelling",
        "phonetics",
        "shapes"
      })
  void transcript(String name) throws IOException {
    play(start("a").client(), resource(name + ".txt"));
  }

  @Test
  void pattern_thatEndsWithASigma_matchesBothOfItsLowerCaseForms() {
    HydrionClient client = start("a").client();
    play(client, "FT.CREATE i SCHEMA t TEXT g TAG c TAG CASESENSITIVE -> OK");
    for (String word : List.of("ΟΔΟΣ", "ΟΔΟΣΤΡΩΜΑ", "οδος", "οδοστρωμα", "ΟΔΟΙ")) {
      String text = Bytes.string(Bytes.utf8(word));
      CommandTest.run(client, "HSET", text, "t", text, "g", text, "c", text);
    }
    for (String query :
        List.of("ΟΔΟΣ*", "οδοσ*", "*ΔΟΣ*", "w'ΟΔΟΣ*'", "@g:{ΟΔΟΣ*}", "@c:{οδος*}", "*ΟΣ")) {
      long expected = query.startsWith("@c") ? 1 : query.equals("*ΟΣ") ? 2 : 4;
      String text = Bytes.string(Bytes.utf8(query));
      assertThat(CommandTest.run(client, "FT.SEARCH", "i", text, "LIMIT", "0", "0", "DIALECT", "2"))
          .as(query)
          .isEqualTo(List.of(expected));
    }
  }

  @Test
  void transactionsAndScripts_seeTheirOwnWrites_andFinishABuild() {
    HydrionClient client = start("a").client();
    writeTexts(client, 0, 3000);
    play(
        client,
        """
        MULTI -> OK
        %s -> QUEUED
        HSET t:new text fresh -> QUEUED
        FT.SEARCH texts fresh -> QUEUED
        DEL t:0 -> QUEUED
        FT.SEARCH texts all LIMIT 0 0 -> QUEUED
        EXEC -> [OK, 1, [1, t:new, [text, fresh]], 1, [2999]]
        EVAL "redis.call('HSET', KEYS[1], 'text', 'fresh too') return redis.call('FT.SEARCH', 'texts', 'fresh', 'RETURN', 1, 'text')" 1 t:x -> [2, t:new, [text, fresh], t:x, [text, fresh too]]
        """
            .formatted(TEXTS));
  }

  @Test
  @Integration
  void query_waitsForABuild_andDropWithDocumentsIsLogged() {
    Hydrion server = start("a", "appendonly yes");
    HydrionClient client = server.client();
    writeTexts(client, 0, 3000);
    check(client, "HSET other text all", 1L);
    check(client, TEXTS, "OK");
    assertThat(total(client, "texts", "all")).isEqualTo(3000);
    check(client, "FT.ALTER texts SCHEMA ADD n AS m TAG", "OK");
    assertThat(total(client, "texts", "@m:{29*}")).isEqualTo(111);
    check(client, "FT.SYNUPDATE texts g all every", "OK");
    check(client, "FT.DROPINDEX texts DD", "OK");
    check(client, "KEYS *", List.of("other"));
    server.close();
    play(start("a", "appendonly yes").client(), "KEYS * -> [other]\nFT._LIST -> []");
  }

  @Test
  @Integration
  void timeout_isAnError_unlessAPartialResultIsWanted() {
    AtomicLong nanos = new AtomicLong();
    Clock hurried =
        new Clock() {
          @Override
          public long millis() {
            return clock.millis();
          }

          @Override
          public long micros() {
            return clock.micros();
          }

          @Override
          public long nanos() {
            return nanos.addAndGet(1_000_000);
          }
        };
    try (Hydrion server = Hydrion.start(Config.builder().port(0).dir(directory).build(), hurried)) {
      check(server.client(), TEXTS, "OK");
      writeTexts(server.client(), 0, 3000);
      play(
          server.client(),
          """
          FT.SEARCH texts all SORTBY text TIMEOUT 5 -> -Timeout limit was reached
          FT.CONFIG SET TIMEOUT 5 -> OK
          FT.AGGREGATE texts all LOAD 1 text -> -Timeout limit was reached
          FT.SEARCH texts all SORTBY text LIMIT 0 1 NOCONTENT TIMEOUT 0 -> [3000, t:...
          FT.CONFIG SET ON_TIMEOUT RETURN -> OK
          FT.AGGREGATE texts all LOAD 1 text WITHCURSOR COUNT 3000 -> -Timeout limit was reached
          HELLO 3 -> ...
          """);
      for (String query :
          List.of("FT.SEARCH texts all SORTBY text", "FT.AGGREGATE texts all SORTBY 1 @text")) {
        Map<?, ?> partial = (Map<?, ?>) requireNonNull(run(server.client(), query));
        assertThat(partial.get("warning")).isEqualTo(List.of("Timeout limit was reached"));
        assertThat((Long) partial.get("total_results")).isBetween(10L, 2999L);
        assertThat((List<?>) partial.get("results")).hasSize(10);
        assertThat(run(server.client(), query + " TIMEOUT 0"))
            .asString()
            .contains("total_results=3000", "warning=[]");
      }
    }
  }

  @Test
  @Integration
  void cursor_belongsToItsUser_skipsWhatHasGone_andEnds() {
    Hydrion server = start("a", "search-index-cursor-limit 2");
    HydrionClient client = server.client();
    check(client, TEXTS, "OK");
    writeTexts(client, 0, 5);
    String open = "FT.AGGREGATE texts * LOAD 1 @n WITHCURSOR COUNT 2 MAXIDLE 1000";
    List<?> first = (List<?>) requireNonNull(run(client, open));
    assertThat(first.getFirst()).asString().endsWith("[n, 0], [n, 1]]");
    Object second = ((List<?>) requireNonNull(run(client, open))).getLast();
    HydrionClient other = server.newClient();
    play(
        other,
        "ACL SETUSER u on nopass ~* +@all -> OK\nAUTH u x -> OK\nFT.CURSOR READ texts %s -> -Cursor not found..."
            .formatted(second));
    play(client, open + " -> -INDEX_CURSOR_LIMIT of 2...\nDEL t:2 -> 1\nPEXPIRE t:3 10 -> 1");
    clock.advanceMillis(600);
    play(
        client,
        "FT.CURSOR READ texts %1$s -> [[1, [n, 4]], 0]\nFT.CURSOR DEL texts %1$s -> -Cursor does not exist"
            .formatted(first.getLast()));
    clock.advanceMillis(600);
    play(client, "FT.CURSOR READ texts %s -> -Cursor not found...".formatted(second));
    soon()
        .untilAsserted(
            () -> assertThat(run(client, "INFO search")).asString().contains("search_cursors:0"));
  }

  @ParameterizedTest
  @CsvSource({
    "~t:* ~u:*, true",
    "~*, true",
    "%R~?:*, true",
    "~t:* (~u* +@all), true",
    "~t:*, false",
    "~t:* ~u:, false",
    "~t:* ~u:1*, false",
    "~t:* ~u:?*, false",
    "~t:* %W~u:*, false",
    "~t:* (~u:* +get), false",
    "~t:* (~u:* +@all db=1), false",
    "~t:* ~u[:*, false"
  })
  void user_needsAllKeysOfTheIndex(String rules, boolean isAllowed) {
    HydrionClient client = start("a").client();
    play(client, "FT.CREATE i PREFIX 2 t: u: SCHEMA g TAG -> OK\nFT.ALIASADD a i -> OK");
    play(client, "ACL SETUSER u on nopass +@all " + rules + " -> OK\nAUTH u x -> OK");
    for (String command :
        List.of(
            "SEARCH a *",
            "AGGREGATE i *",
            "TAGVALS i g",
            "INFO i",
            "ALIASDEL a",
            "CREATE j PREFIX 1 u: SCHEMA g TAG",
            "DROPINDEX i")) {
      String reply = String.valueOf(run(client, "FT." + command));
      assertThat(reply.startsWith("-") ? reply : "").as(command).isEqualTo(isAllowed ? "" : DENIED);
    }
  }

  @Test
  void sortWithoutKeys_hasNoDefaultLimit() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA n NUMERIC", "OK");
    IntStream.range(0, 12).forEach(i -> check(client, "HSET " + i + " n 1", 1L));
    assertThat((List<?>) run(client, "FT.AGGREGATE i * SORTBY 0")).hasSize(1 + 12);
    assertThat((List<?>) run(client, "FT.AGGREGATE i * SORTBY 1 @n")).hasSize(1 + 10);
  }

  @Test
  void documentThatIsTooLargeForTheFilter_isCountedAsAFailure() {
    HydrionClient client = start("a").client();
    check(client, "HSET small t x", 1L);
    check(client, "HSET large t " + "x".repeat(1 << 20), 1L);
    check(client, "FT.CREATE i FILTER strlen(format('%s%s%s',@t,@t,@t))>0 SCHEMA g TAG", "OK");
    assertThat(run(client, "FT.SEARCH i *")).asString().contains("lacks the document 'large'");
    assertThat(figure(client, "i", "hash_indexing_failures")).isEqualTo(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"TFIDF", "TFIDF.DOCNORM", "BM25"})
  void weight_keepsThePenaltyForDistantWords(String scorer) {
    HydrionClient client = start("a").client();
    play(client, "FT.CREATE i SCHEMA t TEXT -> OK\nHSET k t 'red x y z shoe' -> 1");
    String search = "FT.SEARCH i (red,shoe)=>{$weight:%d} WITHSCORES NOCONTENT SCORER " + scorer;
    double[] scores =
        IntStream.of(1, 2)
            .mapToObj(weight -> (List<?>) requireNonNull(run(client, search.formatted(weight))))
            .mapToDouble(reply -> Double.parseDouble(reply.getLast().toString()))
            .toArray();
    assertThat(scores[1]).isPositive().isEqualTo(2 * scores[0]);
  }

  @Test
  @Integration
  void dropWithDocuments_keepsKeysThatLeaveTheFilterMeanwhile() {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    check(client, "FT.CREATE i FILTER @state=='old' SCHEMA state TAG", "OK");
    String fill = "for i = 1, 20000 do redis.call('HSET', i, 'state', 'old') end";
    CommandTest.run(client, "EVAL", fill, "0");
    assertThat(total(client, "i", "*")).isEqualTo(20_000);
    CompletableFuture<?> drop =
        CompletableFuture.runAsync(
            () -> {
              try (HydrionClient own = server.newClient()) {
                check(own, "FT.DROPINDEX i DD", "OK");
              }
            });
    long renewed = 0;
    for (int key = 20_000; key > 0 && !drop.isDone(); key--, renewed++) {
      run(client, "HSET " + key + " state new");
    }
    drop.join();
    check(client, "DBSIZE", renewed);
  }

  @Test
  void place_onTheAntimeridian_isNearBothSides() {
    play(
        start("a").client(),
        """
        FT.CREATE i SCHEMA g GEO -> OK
        HSET east g 179.99,10 -> 1
        HSET west g -179.99,10 -> 1
        HSET on g 180,10 -> 1
        FT.SEARCH i "@g:[179.99 10 10 km]" NOCONTENT -> [3, east, west, on]
        FT.SEARCH i "@g:[-179.99 10 10 km]" NOCONTENT -> [3, east, west, on]
        FT.SEARCH i "@g:[180 10 10 km]" NOCONTENT -> [3, east, west, on]
        FT.SEARCH i "@g:[-180 10 10 km]" NOCONTENT -> [3, east, west, on]
        """);
  }

  @Test
  void dropWithDocuments_needsToWriteThem() {
    play(
        start("a").client(),
        """
        FT.CREATE i PREFIX 1 t: SCHEMA g TAG -> OK
        ACL SETUSER u on nopass +@search +auth %%R~t:* -> OK
        AUTH u x -> OK
        FT.DROPINDEX i DD -> %s
        FT.DROP i -> %1$s
        FT.DROP i KEEPDOCS -> OK
        """
            .formatted(DENIED));
  }

  @Test
  void indexes_belongToTheirDatabase_andNeedOneInMemory() {
    play(
        start("a").client(),
        """
        SELECT 3 -> OK
        FT.CREATE i SCHEMA g TAG -> OK
        HSET k g x -> 1
        SELECT 0 -> OK
        FT.SEARCH i * -> -No such index i: no such index
        HSET j g x -> 1
        MOVE j 3 -> 1
        FLUSHDB -> OK
        SELECT 3 -> OK
        FT.SEARCH i * NOCONTENT -> [2, k, j]
        STORE.CREATE cold ENGINE disk MAXMEMORY 16mb -> 1...
        SELECT cold -> OK
        FT.CREATE i SCHEMA g TAG -> -ERR A store with a disk cannot have indexes
        STORE.CREATE warm -> ...
        SELECT warm -> OK
        FT.CREATE i SCHEMA g TAG -> OK
        HSET k g x -> 1
        STORE.ALTER warm ENGINE disk MAXMEMORY 16mb -> OK
        HSET j g x -> 1
        FT.SEARCH i * -> [2, k, [g, x], j, [g, x]]
        """);
  }

  @Test
  void dictionary_hasALimitedSize() {
    HydrionClient client = start("a").client();
    String term = "x".repeat(1 << 20);
    assertThat(CommandTest.run(client, "FT.DICTADD", "a", term)).isEqualTo(1L);
    assertThat(CommandTest.run(client, "FT.DICTADD", "a", "y", term + "y"))
        .asString()
        .contains("2 MB of terms");
    assertThat(CommandTest.run(client, "FT.DICTDEL", "a", term)).isEqualTo(1L);
    assertThat(CommandTest.run(client, "FT.DICTADD", "a", "y", term + "y")).isEqualTo(2L);
  }
}
