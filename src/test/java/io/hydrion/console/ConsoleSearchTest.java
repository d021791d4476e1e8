package io.hydrion.console;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** Tests the web console's views of search indexes and vector sets. */
class ConsoleSearchTest extends ConsoleFixture {
  @BeforeEach
  void allowForABusyMachine() {
    run("CONFIG SET search-timeout 0");
  }

  private void run(String line) {
    call(line.split(" ", -1));
  }

  @Test
  void exampleOfTheEmptyView_makesAnIndex_whoseHitsComeInPages_andLeadToTheirKeys() {
    run("STORE.CREATE shop");
    run("SELECT shop");
    for (int i = 0; i < 45; i++) {
      String color = i % 2 == 0 ? "sea-green" : "red";
      call("HSET", "product:" + i, "name", "<b>kettle</b> n" + i, "color", color, "price", "" + i);
    }
    run("HSET product:odd price cheap");
    open("search?store=shop");
    browser.sees("This store has no index");
    run(String.valueOf(browser.run("return document.querySelector('.empty code').innerText")));
    run("FT.SEARCH products *"); // waits until the index is built
    browser.click("Read again");
    browser.sees("45 hits", "<b>kettle</b>", "1 write could not be indexed", "product:odd");

    browser.append("Order", "price ↓");
    browser.type("Query", "kettles @color:{sea\\-green}" + Keys.ENTER);
    browser.sees("23 hits");
    browser.has("tbody tr", 20);
    browser.click("Next");
    browser.has("tbody tr", 3);
    browser.sees("product:4", "product:2", "product:0");
    assertThat(browser.text()).doesNotContain("product:44");

    browser.type("Query", "@weight:[1 2]" + Keys.ENTER);
    browser.sees("Unknown field at offset 0 near weight");
    browser.type("Query", "teapot" + Keys.ENTER);
    browser.sees("No hits");
    run("HSET product:\377 name teapot");
    browser.click("Run");
    browser.click("\"product:\\xff\"");
    browser.sees("Rename", "teapot");
  }

  @Test
  void fieldsAreListed_vectorsAbbreviated_andADenialIsExplained() {
    String vector = " VECTOR FLAT 6 DIM 4 DISTANCE_METRIC L2 TYPE ";
    call("HSET", "h:1", "v", "\0\074\0\300\0\070\0\0", "t", "x");
    run("JSON.SET j:1 $ {\"v\":[0.12345,2,3,4],\"tags\":[\"old\",\"new\"]}");
    run("FT.CREATE a PREFIX 1 h: SCHEMA t TEXT NOSTEM SORTABLE v" + vector + "FLOAT16");
    run(
        "FT.CREATE b ON JSON PREFIX 1 j: SCHEMA $.tags[*] AS tags TAG $.v AS v"
            + vector
            + "FLOAT32");
    open("search");
    browser.sees("[1, -2, 0.5, … 1 more]");
    browser.click("b");
    browser.sees("[0.123, 2, 3, … 1 more]", "\"old\",\"new\"", "JSON documents j:*");
    browser.click("Fields");
    browser.sees("$.v", "data_type FLOAT32 · dim 4");
    browser.click("a");
    browser.sees("WEIGHT 1 · ", "NOSTEM", "SORTABLE", "@t:word");

    run("ACL SETUSER reader on >secret +@read ~j:*");
    browser.click("Log out");
    browser.logIn("reader", "secret");
    browser.sees("Your user is not allowed");
    browser.click("b");
    browser.sees("$.v");
  }

  @Test
  void progressOfABuild_isFollowedToItsEnd() {
    run("FT.CREATE i SCHEMA t TEXT");
    run("FT.SEARCH i *");
    open("keys");
    browser.sees("No keys");
    browser.run( // fake a running index build, since a real one would finish too soon
        """
        window.real = fetch;
        window.fetch = async (...request) => {
          const response = await real(...request);
          const text = (await response.text())
            .replace('+indexing\\r\\n:0', '+indexing\\r\\n:1')
            .replace('percent_indexed\\r\\n$1\\r\\n1', 'percent_indexed\\r\\n+0.25');
          return new Response(text, response);
        };
        """);
    browser.click("Search");
    browser.sees("25% built");
    browser.run("window.fetch = real");
    browser.seesNo("25%");
  }

  @Test
  void vectorSet_showsItsElements_andTheNearestOfOne() {
    run("VADD set VALUES 2 1 0 east NOQUANT SETATTR {\"year\":1990}");
    run("VADD set VALUES 2 0 2 north NOQUANT");
    open("keys?key=set");
    browser.sees("f32", "[0, 2]", "{\"year\":1990}");
    browser.click("east");
    browser.sees("Nearest to east", "1.000", "0.500");
  }

  @Test
  void plainText_findsWordsAndTags_whateverItsPunctuation() {
    String punctuation = "*{$a} | -(\"'%\\";
    run("FT.CREATE people SCHEMA e-mail TAG note TEXT");
    run("HSET by:tag e-mail ada.king@example.com");
    call("HSET", "by:words", "note", "write to ada.king@example.com today");
    call("HSET", "by:signs", "e-mail", punctuation, "note", "bob@example.com");
    open("search");

    browser.type("Query", "ada.king@example.com" + Keys.ENTER);
    browser.click("Search as plain text");
    browser.sees("2 hits", "by:tag", "by:words");
    browser.type("Query", punctuation + Keys.ENTER);
    browser.sees("1 hit", "by:signs");
    browser.type("Query", "*" + Keys.ENTER);
    browser.sees("No hits");
    browser.append("Mode", "Query");
    browser.sees("3 hits");
  }
}
