package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.SearchModel;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests what queries see while a search index is being built or altered. */
class SearchBuildTest extends SearchServers {
  /**
   * Runs a query right after an index change, and checks whether the index's key scan is still
   * running afterwards. The transaction locks out the background threads, so only a query that
   * waits for the scan can finish it.
   */
  private static Object afterChange(
      HydrionClient client, String change, String query, boolean isScanning) {
    List.of("MULTI", change, query, "FT.INFO texts").forEach(command -> run(client, command));
    List<?> replies = (List<?>) requireNonNull(run(client, "EXEC"));
    assertThat(replies.getFirst()).isEqualTo("OK");
    assertThat(replies.getLast())
        .as(query)
        .asString()
        .contains("indexing, " + (isScanning ? 1 : 0));
    return replies.get(1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "TAG; true; SEARCH texts all LIMIT 0 0; [600]",
        "TAG; true; AGGREGATE texts * GROUPBY 1 @tag LIMIT 0 0; [10]",
        "TEXT; true; SEARCH texts @text:al* LIMIT 0 0; [600]",
        "TEXT; false; SEARCH texts 599 NOCONTENT; [1, t:599]",
        "TAG; false; SEARCH texts -@m:{59*} LIMIT 0 0; [589]",
        "TAG; false; AGGREGATE texts * GROUPBY 1 @m LIMIT 0 0; [600]",
        "TAG; false; TAGVALS texts m; [0, 1, 10, 100, 101,",
        "NUMERIC; false; SEARCH texts * NOCONTENT SORTBY m LIMIT 0 1; [600, t:0]"
      })
  @Integration
  void alter_holdsUpOnlyTheQueriesThatNeedTheAttribute(
      String type, boolean isScanning, String query, String reply) {
    HydrionClient client = start("a").client();
    check(client, TEXTS, "OK");
    writeTexts(client, 0, 600);
    assertThat(
            afterChange(
                client, "FT.ALTER texts SCHEMA ADD n AS m " + type, "FT." + query, isScanning))
        .asString()
        .startsWith(reply);
  }

  @Test
  void alterDuringTheFirstBuild_letsNoQueryPass() {
    HydrionClient client = start("a").client();
    writeTexts(client, 0, 1000);
    List.of("MULTI", TEXTS, "FT.ALTER texts SCHEMA ADD m TAG", "FT.SEARCH texts * LIMIT 0 0")
        .forEach(command -> run(client, command));
    assertThat(run(client, "EXEC")).hasToString("[OK, OK, [1000]]");
  }

  @Test
  void synonyms_needNoScan_andScoreAsOneWord() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA t TEXT same TEXT", "OK");
    run(client, "HSET a t car,auto,red same x,x,red");
    run(client, "HSET b t red,auto same red,x");
    run(client, "HSET c t red same red");
    check(client, "FT.SYNUPDATE i g car auto wagon", "OK");
    check(client, "FT.SEARCH i wagon WITHSCORES", run(client, "FT.SEARCH i x WITHSCORES"));
    check(client, "FT.SEARCH i @same:wagon", List.of(0L));
    assertThat(CommandTest.run(client, "FT.SEARCH", "i", "@t:(red wagon)", "INORDER", "NOCONTENT"))
        .hasToString("[1, b]");
    assertThat(run(client, "FT.SEARCH i wagon HIGHLIGHT")).asString().contains("red,<b>auto</b>");
    assertThat(figure(client, "i", "max_doc_id")).isEqualTo(3);
  }

  @Test
  @Integration
  void buildOnSeveralThreads_agreesWithAScan_underWrites() {
    HydrionClient client = start("a", "search-build-threads 4", "shards 8").client();
    SearchModel model = model(client, false, 4800);
    model.write(6000);
    model.createIndex();
    model.write(300);
    model.check(10);
  }
}
