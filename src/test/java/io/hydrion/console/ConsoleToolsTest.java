package io.hydrion.console;

import static io.hydrion.console.Browser.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/**
 * Tests the web console's editors, saved results and live views, and the traffic that the console
 * itself causes.
 */
class ConsoleToolsTest extends ConsoleFixture {
  private static final String RUN = Keys.chord(Keys.CONTROL, Keys.ENTER);

  private static void seesMistake(String token) {
    eventually(
        () ->
            assertThat(browser.run("return document.querySelector('.mistake')?.textContent"))
                .isEqualTo(token));
  }

  @Test
  void sql_marksErrorsInPlace_roundsForDisplay_andSavesAllRowsExactly(@TempDir Path folder)
      throws IOException {
    String rest =
        IntStream.range(1, 1200).mapToObj(i -> i + ",x,true\n").collect(Collectors.joining());
    call("TABLE.LOAD", "t", "n,s,b\n9007199254740993,\"a,\"\"b\"\"\",\n" + rest);
    open("workbench?tab=sql");
    browser.type("SQL", "SELECT n,\n nope FROM t" + RUN);
    seesMistake("nope");
    browser.sees("Column 'nope' not found");
    browser.has(".editor .cm-keyword", 2);

    browser.type("SQL", "SELECT n / 3::FLOAT8 AS third FROM t WHERE n = 1" + RUN);
    browser.sees("0.3333");
    browser.has(".mistake", 0);
    assertThat(browser.text()).doesNotContain("0.33333");
    assertThat(browser.download("Save as CSV", folder, "result.csv")).contains("0.333333333333");

    browser.type("SQL", "SELECT * FROM t ORDER BY n DESC" + RUN);
    browser.sees("The first 1,000 rows");
    assertThat(browser.download("Save as CSV", folder, "result.csv"))
        .startsWith("n,s,b\r\n9007199254740993,\"a,\"\"b\"\"\",\r\n1199,x,true\r\n")
        .hasLineCount(1201);
    assertThat(browser.download("Save as JSON", folder, "result.json"))
        .startsWith("[\n{\"n\":9007199254740993,\"s\":\"a,\\\"b\\\"\",\"b\":null},\n")
        .endsWith("{\"n\":1,\"s\":\"x\",\"b\":true}\n]\n");

    call("RPUSH", "list", "\377", "=1+1", "-1+A1", "@A1", "-1.5", "a;=1");
    browser.click("Commands");
    browser.type("Command", "lrange list 0 -1" + Keys.ENTER);
    assertThat(browser.download("Save as CSV", folder, "result.csv"))
        .isEqualTo("\377\r\n'=1+1\r\n'-1+A1\r\n'@A1\r\n-1.5\r\n\"a;=1\"\r\n");
  }

  @Test
  void jsonInAString_isFormatted_andSavedInItsOwnLayout() {
    String stored = "{\"id\":9007199254740993,\"tags\":[],\"price\":1.50}";
    call("SET", "k", stored);
    open("keys?key=k");
    browser.sees("{\n  \"id\": 9007199254740993,\n  \"tags\": [],\n  \"price\": 1.50\n}");
    browser.click("As stored");
    browser.sees(stored);

    browser.click("Edit");
    browser.type("Value", "{\"a\": 1 true}");
    seesMistake("true");
    browser.sees("Expected a comma or }");
    assertThat(browser.run("return document.querySelector('dialog form').checkValidity()"))
        .isEqualTo(false);
    browser.type("Value", "{\"a b\": [1.0, 9007199254740993]}");
    browser.confirm("Save");
    assertThat(call("GET", "k")).isEqualTo("{\"a b\":[1.0,9007199254740993]}");

    browser.sees("a b");
    browser.click("Edit");
    browser.append("As JSON", " ");
    browser.has(".editor", 0);
    browser.type("Value", "{no JSON");
    browser.confirm("Save");
    assertThat(call("GET", "k")).isEqualTo("{no JSON");
  }

  @Test
  void jsonLayout_agreesWithTheBrowser_onAllShortTexts() throws IOException {
    // Inline the JavaScript module, because the page's Content Security Policy does not let test
    // scripts import it.
    String module =
        Files.readString(
            Path.of("src/main/resources/io/hydrion/server/http/routes/console/layout.js"));
    String compare =
        """
        const tokens = ['{', '}', '[', ']', ',', ':', '"a"', '0', '-', '"', ' '];
        const canonical = text => { try { return JSON.stringify(JSON.parse(text), null, 2); } catch {} };
        const wrong = [];
        const extend = (text, left) => {
          if (layOut(text, '').text === undefined ? canonical(text) : canonical(layOut(text, '  ').text) !== (canonical(text) ?? null)) {
            wrong.push(text);
          }
          left && tokens.forEach(token => extend(text + token, left - 1));
        };
        ['', '[0,', '{"a":', '{"a":0,', '[{"a"'].forEach(start => extend(start, 4));
        return wrong.slice(0, 10);
        """;
    assertThat(browser.run(module.replace("export ", "") + compare)).isEqualTo(List.of());
  }

  @Test
  void errorOfAnEdit_namesNoScript() {
    call("RPUSH", "list", "old");
    call("HSET", "hash", "f", "old");
    open("keys");
    for (String key : List.of("list", "hash")) {
      showKey(key);
      browser.clickInRow("old", "Edit");
      call("SET", key, "now a string");
      browser.type("Value", "new");
      browser.click("Save");
      browser.sees("WRONGTYPE");
      assertThat(browser.text()).doesNotContain("script");
      browser.confirm("Cancel");
    }
  }

  @Test
  void live_showsCommandsAndMessages_onlyWhileItIsOn() {
    open("live");
    browser.sees("Press Start");
    assertThat(call("CLIENT", "LIST")).doesNotContain("flags=O");
    browser.click("Start");
    browser.sees("Waiting for commands");
    assertThat(call("CLIENT", "LIST")).contains("flags=O");
    call("SET", "<b>k</b>", "\377");
    browser.sees("SET \"<b>k</b>\" \"\\xff\"");
    browser.type("Filter", "incr");
    call("INCR", "n");
    browser.sees("INCR \"n\"");
    assertThat(browser.text()).doesNotContain("<b>k");
    browser.click("Stop");
    eventually(() -> assertThat(call("CLIENT", "LIST")).doesNotContain("flags=O"));

    browser.click("Pub/Sub");
    browser.type("Channel or pattern", "a,/*" + Keys.ENTER);
    browser.sees("Waiting for messages");
    call("PUBLISH", "a,/\376", "one,\r\ntwo");
    browser.sees("a,/\\xfe", "one,\\r\\ntwo");
    browser.click("Publish…");
    browser.type("Channel", "a,/b");
    browser.type("Message", "from the page");
    browser.confirm("Publish");
    browser.sees("2 messages", "from the page");

    call("PUBLISH", "a,/b", "x".repeat(3 << 20));
    browser.sees("more than the console can show");
    eventually(() -> assertThat(call("PUBSUB", "NUMPAT")).isEqualTo("0"));
  }

  @Test
  void watchingAnIdleServer_addsNoLoadAndNoErrors() {
    open("");
    browser.sees("Healthy", "Memory by part");
    browser.click("Cluster");
    browser.sees("If this server fails");
    browser.click("Activity");
    browser.sees("client|list");
    browser.click("Slow commands");
    browser.sees("in all");
    browser.click("Running queries");
    browser.sees("No query is running");
    browser.click("Denials");
    browser.sees("No login or command");
    String now = Long.toString(System.currentTimeMillis());
    eventually(() -> assertThat(call("INFO.HISTORY", "SINCE", now)).containsPattern("time \\d"));
    assertThat(call("INFO.HISTORY"))
        .containsPattern("commands (0 )+monitoring [0 ]*[1-9]")
        .containsPattern(" errors (0 )+oom_errors");
  }
}
