package io.hydrion.console;

import static io.hydrion.console.Browser.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.metrics.PauseLog;
import io.hydrion.testing.TestGroup;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/** Tests the web console in a real browser. */
class ConsoleTest extends ConsoleFixture {
  private static final String MARKUP = "<img src=x onerror=alert(1)>";
  private static final String ALL_BYTES =
      IntStream.range(0, 256).mapToObj(Character::toString).collect(Collectors.joining());

  private static void editRow(String row, String field, String value) {
    browser.clickInRow(row, "Edit");
    browser.type(field, value);
    browser.confirm("Save");
    browser.sees(value);
  }

  @Test
  void overview_chartsTheHistory_andWarnsWithARemedy() {
    open("");
    browser.sees("Healthy", "Hit rate", "Latency", "Memory by part", "No replicas");
    browser.has("canvas", 5);
    eventually(
        () ->
            assertThat(browser.text())
                .containsPattern("Memory in use\n\\d")
                .containsPattern("Process memory\n[\\d.,]+ [MG]B"));

    call("SET", "large", "x".repeat(2_000_000));
    call("CONFIG", "SET", "maxmemory", "1mb");
    browser.seesNo("Healthy");
    browser.sees("maxmemory");

    http.server.close();
    browser.sees("Disconnected");
  }

  @Test
  void keys_areCountedByPrefix_sorted_andDeletedAfterACount() {
    IntStream.range(0, 150).forEach(i -> call("SET", "us*r:" + i, "x"));
    call("SET", "user:small", "x", "EX", "1000");
    call("SET", "user:large", "x".repeat(50_000));
    call("SET", "user:brief", "x".repeat(500), "EX", "500");
    open("keys?order=BYTES");
    browser.sees("153 keys");
    // Enough keys for several pages.
    call("EVAL", "for i = 1, 20000 do redis.call('SET', 'z:' .. i, '') end", "0");
    browser.click("Count again");
    browser.sees("20,153 keys", "20,000");
    browser.click("user:");
    eventually(() -> assertThat(browser.text()).containsSubsequence("large", "brief", "small"));
    browser.append("Order", "Soonest");
    browser.click("user:");
    eventually(() -> assertThat(browser.text()).containsSubsequence("brief", "small", "large"));

    browser.click("us*r:");
    browser.sees("100 of 150");
    browser.press(Keys.ARROW_LEFT);
    browser.seesNo("100 of 150");
    browser.click("Delete all in us*r:");
    browser.sees("Delete 150 keys");
    assertThat(call("DBSIZE")).isEqualTo("20153");
    browser.confirm("Delete 150 keys");
    assertThat(call("KEYS", "u*").split(" ", -1))
        .containsExactlyInAnyOrder("user:small", "user:large", "user:brief");
  }

  @Test
  void deletion_takesTheFilterAsItIsTyped_andLongNames() {
    call("MSET", "App\\Models:1", "", "AppModels:1", "", "App\\Models:" + "x".repeat(2000), "");
    call(
        "EVAL",
        "for i = 1, 2500 do redis.call('SET', ARGV[1] .. i, '') end",
        "0",
        "{a}App\\Models");
    open("keys");
    browser.sees("2,503 keys");
    browser.run("document.querySelector('[aria-label=Filter]').value = 'App\\\\Models'");
    browser.click("Delete matching…");
    browser.confirm("Delete 2,502 keys");
    assertThat(call("KEYS", "*")).isEqualTo("AppModels:1");
  }

  @Test
  void removal_changesNothingWhenItIsRefused_andNeedsNoMemory() {
    call("RPUSH", "list", "same", "same", "same", "last");
    call("HSET", "hash", "f", "old");
    open("keys?key=hash");
    browser.clickInRow("old", "Remove");
    call("HSET", "hash", "f", "new");
    browser.run("document.querySelector('dialog form').requestSubmit()");
    browser.sees("Nothing was changed");
    browser.confirm("Cancel");

    showKey("list");
    call("ACL", "SETUSER", "default", "-lrem");
    browser.clickInRow("1", "Remove");
    browser.run("document.querySelector('dialog form').requestSubmit()");
    browser.sees("not allowed", "'lrem'");
    assertThat(browser.text()).doesNotContain("script");
    browser.confirm("Cancel");
    call("ACL", "SETUSER", "default", "+lrem");
    call("CONFIG", "SET", "maxmemory", "1");
    browser.clickInRow("last", "Remove");
    browser.confirm("Remove");
    assertThat(call("LRANGE", "list", "0", "-1")).isEqualTo("same same same");
  }

  @Test
  void hostileNames_areShownAsText_andBytesSurviveAnEdit() {
    String name = "\377\0\"\\" + Bytes.string(Bytes.utf8("é\u202e")) + "\r\n#&%";
    call("SET", name, ALL_BYTES, "EX", "1000");
    call("HSET", MARKUP, MARKUP, "<script>alert(2)</script>");
    call("SET", "__proto__", "\357\273\277one\r\ntwo");
    call("SET", "", "no name");
    open("keys");
    browser.click(MARKUP);
    browser.sees("<script>alert(2)</script>");
    browser.has("main img, main script", 0);

    browser.click("\"\\xff\\x00\\\"\\\\é\\xe2\\x80\\xae\\r\\n#&%\"");
    browser.sees("Binary");
    browser.click("Edit");
    browser.append("Value", "\\xfe");
    browser.confirm("Save");
    assertThat(call("GET", name)).isEqualTo(ALL_BYTES + "\376");
    assertThat(call("TTL", name)).matches("\\d+");

    showKey("__proto__"); // a text area would drop this value's byte order mark or CR
    browser.click("Edit");
    browser.append("Value", "!");
    browser.confirm("Save");
    assertThat(call("GET", "__proto__")).isEqualTo("\357\273\277one\r\ntwo!");

    browser.click("(empty)");
    browser.sees("no name");
    assertThat(call("DBSIZE")).isEqualTo("4");
  }

  @Test
  void link_cannotAddCommandsToARequest() {
    call("SET", "kept", "x");
    // The low byte of U+0122 is a double quote.
    String type = "x\"],[\"FLUSHALL".replace('"', '\u0122');
    open("keys?type=" + URLEncoder.encode(type, StandardCharsets.UTF_8));
    browser.sees("An argument is not valid");
    assertThat(call("DBSIZE")).isEqualTo("1");
  }

  @Test
  void editors_keepLifetimesAndContentTypes_andRefuseStaleValues() {
    call("CACHE.SET", "document", "old", "text/css", "PX", "1000000");
    call("HSETEX", "hash", "EX", "1000", "FIELDS", "1", "f", "old");
    call("RPUSH", "list", "same", "other", "same");
    call("SET", "counter", "1");
    call("SET", "large", "x".repeat(300_000) + "the end");
    open("keys?key=document");
    browser.click("Edit");
    browser.type("Value", "new");
    browser.confirm("Save");
    assertThat(call("CACHE.GET", "document")).matches("new text/css \\d+");

    showKey("hash");
    editRow("old", "Value", "fresh");
    assertThat(call("HTTL", "hash", "FIELDS", "1", "f")).matches("\\d+");
    browser.clickInRow("fresh", "Time to live");
    browser.type("Seconds", "900000");
    browser.confirm("Save");
    browser.sees("in 10d ");
    browser.clickInRow("fresh", "Time to live");
    browser.type("Seconds", "");
    browser.confirm("Save");
    assertThat(call("HTTL", "hash", "FIELDS", "1", "f")).isEqualTo("-1");

    showKey("list");
    browser.clickInRow("2", "Remove");
    browser.confirm("Remove");
    browser.sees("2 elements");
    browser.clickInRow("other", "Edit");
    call("LPUSH", "list", "first");
    browser.type("Value", "lost");
    browser.click("Save");
    browser.sees("Nothing was changed");
    assertThat(call("LRANGE", "list", "0", "-1")).isEqualTo("first same other");
    browser.confirm("Cancel");

    showKey("counter");
    browser.click("Edit");
    call("INCR", "counter");
    browser.click("Save");
    browser.sees("Nothing was changed");
    browser.confirm("Cancel");

    showKey("large");
    browser.sees("Too large to edit");
    assertThat(browser.text()).doesNotContain("Edit", "the end");
    browser.click("Next");
    browser.sees("the end");
  }

  @Test
  void sketches_areDescribed_andAnswerQuestions() {
    call("BF.ADD", "seen", "apple");
    call("CF.ADD", "stock", "apple");
    call("CMS.INITBYDIM", "sales", "321", "2");
    call("CMS.INCRBY", "sales", "apple", "7");
    call("TOPK.RESERVE", "best", "2");
    call("TOPK.ADD", "best", "pear");
    call("TDIGEST.CREATE", "prices");
    call("TDIGEST.ADD", "prices", "1", "123.5");
    open("keys");
    askSketch("seen", "Capacity", "apple", "Probably added");
    askSketch("stock", "Bucket size", "plum", "Not in the filter");
    askSketch("sales", "321", "apple", "at most 7");
    askSketch("best", "pear", "pear", "about 1");
    askSketch("prices", "123.5", "2", "below it: 0.5");
  }

  @Test
  void timeSeries_isDrawn_andAggregated() {
    call("TS.CREATE", "empty");
    call("TS.CREATE", "heat", "LABELS", "room", "kitchen");
    call("TS.CREATERULE", "heat", "empty", "AGGREGATION", "avg", "1000000000");
    call("EVAL", "for i = 1, 1000 do redis.call('TS.ADD', 'heat', i * 60000, i % 2 * 64) end", "0");
    open("keys");
    showKey("heat");
    browser.sees("room=kitchen", "1,000", "avg every 11d 13h 46m 40s to", "avg of 2m");
    browser.has(".chart canvas", 1);
    browser.click("Last hour");
    browser.sees("Every sample");
    showKey("empty");
    browser.sees("No samples", "Compaction of");
  }

  private void askSketch(String key, String shown, String item, String answer) {
    showKey(key);
    browser.sees(shown);
    browser.type("Ask about", item);
    browser.sees(answer);
  }

  @Test
  void jsonDocument_isShownByPath_andEditedWithoutRounding() {
    String part = "{\"id\":9007199254740993,\"s\":\"" + MARKUP + "\\u202e\\n\"}";
    call("JSON.SET", "d", "$", "{\"large\":\"" + "x".repeat(300_000) + "\",\"part\":" + part + "}");
    String before = call("JSON.GET", "d", "part");
    open("keys?key=d");
    browser.sees("Too large to show");
    browser.append("Path", ".part" + Keys.ENTER);
    browser.sees("\"id\": 9007199254740993", MARKUP + "\\u202e");
    browser.click("Edit");
    browser.confirm("Save");
    assertThat(call("JSON.GET", "d", "part")).isEqualTo(before);

    browser.click("Edit");
    browser.type("Value", "[\"fresh\"]");
    browser.confirm("Save");
    browser.sees("fresh");
    browser.click("Edit");
    call("JSON.ARRAPPEND", "d", "part", "1");
    browser.click("Save");
    browser.sees("Nothing was changed");
    assertThat(call("JSON.GET", "d", "part")).isEqualTo("[\"fresh\",1]");
  }

  @Test
  void eachType_isShownInPages_andChanged() {
    IntStream.range(0, 101).forEach(i -> call("ZADD", "zset", "" + i, "m" + i));
    call("SADD", "set", "only");
    call("XADD", "stream", "1-1", "f", "v");
    call("ARSET", "array", "9007199254740993", "far");
    call("TABLE.LOAD", "table", "n\n9223372036854775807\n");
    open("keys?key=zset");
    browser.sees("101 members", "m99");
    browser.click("Next");
    editRow("m0", "Score", "0.5");
    assertThat(call("ZCOUNT", "zset", "0.5", "0.5")).isEqualTo("1");

    showKey("set");
    browser.click("Add");
    browser.type("Member", "second");
    browser.confirm("Add");
    browser.sees("2 members");

    showKey("stream");
    browser.clickInRow("f: v", "Remove");
    browser.confirm("Remove");
    assertThat(call("XLEN", "stream")).isEqualTo("0");

    showKey("array");
    editRow("9007199254740993", "Value", "near");
    assertThat(call("ARGET", "array", "9007199254740993")).isEqualTo("near");

    showKey("table");
    browser.sees("9223372036854775807", "1 row · 1 column");

    browser.click("New key");
    browser.append("Type", "hash");
    browser.type("Name", "made");
    browser.type("Field", "f");
    browser.confirm("Create");
    browser.sees("1 field");
    browser.click("TTL");
    browser.type("Seconds", "1000");
    browser.confirm("Save");
    browser.click("Rename");
    browser.type("Name", "renamed");
    browser.confirm("Rename");
    assertThat(call("TTL", "renamed")).matches("\\d+");
    showKey("renamed");
    browser.click("Delete");
    browser.confirm("Delete");
    assertThat(call("EXISTS", "made", "renamed")).isEqualTo("0");
  }

  @Test
  void stores_showLimitsCurveAndKeys_andADroppedOneIsNotMistakenForAnother() {
    call("SET", "page", "of database 0");
    call("STORE.CREATE", "pages", "MAXMEMORY", "2mb");
    call("SELECT", "pages");
    call("SET", "page", "x".repeat(10_000));
    for (int i = 0; i < 5000; i++) {
      call("SET", "small:" + i, "x");
      call("GET", "small:" + i);
    }
    open("stores");
    browser.sees("of 2 MB", "5,001", "would with twice the memory");
    browser.sees("page\tstring");
    browser.click("Measure for 5 s");
    eventually(
        () -> {
          call("GET", "often-read");
          assertThat(browser.text()).contains("often-read");
        });
    browser.click("Change the limit");
    browser.type("Limit", "4mb");
    browser.confirm("Change");
    browser.sees("of 4 MB");

    browser.click("page");
    browser.click("Delete");
    call("SELECT", "0");
    call("STORE.DROP", "pages");
    browser.click("Delete");
    browser.sees("That did not work");
    assertThat(call("GET", "page")).isEqualTo("of database 0");
  }

  @Test
  void storeWithADisk_saysWhatEachHitRateCounts() {
    call("STORE.CREATE", "pages", "MAXMEMORY", "2mb", "ENGINE", "hybrid");
    call("SELECT", "pages");
    for (int i = 0; i < 5000; i++) {
      call("SET", "small:" + i, "x");
      call("GET", "small:" + i);
    }

    open("stores?store=pages");

    browser.sees("memory and disk 100%", "of the reads are served from memory", "found on disk");
  }

  @Test
  void stream_showsItsGroups_theirLag_andPendingRecords() {
    IntStream.rangeClosed(1, 30).forEach(i -> call("XADD", "jobs", i + "-0", "f", "v"));
    open("keys?key=jobs");
    browser.sees("No consumer groups", "30 records");

    call("XGROUP", "CREATE", "jobs", "mailers", "0");
    call("XREADGROUP", "GROUP", "mailers", MARKUP, "COUNT", "21", "STREAMS", "jobs", ">");
    call("XCLAIM", "jobs", "mailers", "bob", "0", "21-0", "IDLE", "7200000");
    browser.click("Read again");
    browser.sees("mailers\t2\t21\t9\t21-0");
    browser.click("mailers");
    browser.sees(MARKUP + "\t20", "20-0\t" + MARKUP);
    browser.click("Next");
    browser.sees("21-0\tbob\t2\t2h ");

    call("XDEL", "jobs", "25-0");
    browser.click("Read again");
    browser.sees("mailers\t2\t21\tunknown");
    call("ACL", "SETUSER", "default", "-xinfo");
    browser.click("Read again");
    browser.sees("+xinfo|groups", "29 records");
  }

  @Test
  void plainCache_showsTheServersFigures_andGetsAStore() {
    call("CONFIG", "SET", "maxmemory", "14mb");
    call("SET", "k", "v");
    call("MGET", "k", "k", "k", "missing");
    open("stores");
    browser.sees("of 14 MB", "75%");

    browser.click("New store");
    browser.type("Name", "pages");
    browser.type("Memory limit", "3mb");
    browser.append("Policy", "fifo");
    browser.type("Default TTL", "60");
    browser.confirm("Create");
    browser.sees("Limits of pages", "of 3 MB");
    assertThat(call("STORE.INFO", "pages")).contains("policy fifo", "ttl 60");
  }

  @Test
  void workbench_completesAndRunsCommands() {
    open("workbench");
    browser.type("Command", "incrb");
    browser.sees("INCRBYFLOAT");
    browser.press(Keys.TAB);
    browser.sees("INCRBY key increment");
    browser.press("\"n \\xff\" 9223372036854775807" + Keys.ENTER);
    browser.sees("(integer) 9223372036854775807");
    assertThat(call("EXISTS", "n \377")).isEqualTo("1");

    browser.press("" + Keys.ARROW_UP);
    browser.press(Keys.ENTER);
    browser.sees("(error) ERR increment or decrement would overflow");

    browser.type("Command", "multi" + Keys.ENTER);
    browser.sees("Nothing was run");
    browser.type("Command", "select 3" + Keys.ENTER);
    eventually(
        () -> assertThat(browser.run("return location.hash")).asString().contains("store=3"));
    browser.type("Command", "set a\u3000b \"\\b\"" + Keys.ENTER);
    eventually(() -> assertThat(call("INFO", "keyspace")).contains("db3:keys=1"));

    for (String name : List.of("primaryauth", "cluster-secret-alternate")) {
      browser.type("Command", "config set " + name + " not-for-screens" + Keys.ENTER);
      browser.sees(name + " (hidden)");
    }

    browser.type("Command", "flushall" + Keys.ENTER);
    browser.sees("Run FLUSHALL?");
    browser.confirm("Cancel");
    browser.click("Keys");
    browser.click("Workbench");
    browser.type("Command", "\"flushdb\"" + Keys.ENTER);
    browser.sees("Run FLUSHDB?");
    browser.confirm("Cancel");
    assertThat(call("DBSIZE")).isEqualTo("1");
  }

  @Test
  void sql_loadsAFile_andShowsGridChartAndPlan(@TempDir Path folder) throws IOException {
    open("workbench?tab=sql");
    browser.sees("None in this store");
    browser.run(
        """
        const dataTransfer = new DataTransfer();
        dataTransfer.items.add(new File([arguments[0]], 'towns.csv'));
        document.querySelector('textarea').dispatchEvent(new DragEvent('drop', {dataTransfer, bubbles: true}));
        """,
        "city,land\nRome,Italy\nOslo,Norway\n");
    browser.type("Table", "my towns");
    browser.confirm("Load");
    browser.type("SQL", "");
    browser.upload(
        Files.writeString(
            folder.resolve("sales.csv"),
            "day,city,price\n01/01/2024,Rome,20\n02/01/2024,Oslo,7\n03/01/2024,Rome,4\n"));
    browser.type("Options", "DATEFORMAT '%d/%m/%Y'");
    browser.confirm("Load");
    browser.sees("sales is loaded: 3 rows");
    browser.click("Run");
    browser.click("Chart");
    browser.has("canvas", 1);

    browser.type(
        "SQL",
        "WITH s AS (SELECT city, price FROM sales WHERE EXTRACT(YEAR FROM day) > 0) SELECT land,"
            + " SUM(price) FROM s, \"my towns\" t WHERE s.city = t.city GROUP BY land");
    browser.click("Run");
    browser.sees("Italy\t24");
    browser.click("Chart");
    browser.has("td.bar", 2);
    browser.click("Plan");
    browser.sees("Scan sales", "rows) on CPU", "CPU:");

    browser.type("SQL", "EXPLAIN ANALYZE SELECT city FROM sales WHERE price > 5");
    browser.click("Run");
    browser.sees("Scan sales where price > 5", "ms, 2 rows");
    browser.has("pre.value", 1);

    browser.type("SQL", "DELETE FROM sales WHERE city IN (SELECT city FROM \"my towns\")");
    browser.click("Run");
    browser.sees("Done: 3 rows.");

    browser.type("SQL", "CREATE VIEW v AS SELECT COUNT(*) AS remaining FROM sales");
    browser.click("Run");
    browser.sees("Done.");
    browser.type("SQL", "SELECT * FROM v");
    browser.click("Run");
    browser.sees("remaining");
  }

  @Test
  void eventStreams_areListed_andParkedEventsReplayed() {
    call("EVENT.APPEND", "order-1", "x", "EVENT", "y", "EVENT", "z");
    call("EVENT.APPEND", "other", "x");
    call("EVENT.GROUP", "CREATE", "billing", "PREFIX", "order-");
    call("EVENT.READGROUP", "billing", "worker-1", "COUNT", "1");
    call("EVENT.NACK", "billing", "worker-1", "0", "PARK");
    open("events");
    browser.sees("2 streams", "billing\torder-*\t2\t0\t1");
    browser.type("Prefix", "ord" + Keys.ENTER);
    browser.sees("1 stream");
    browser.click("billing");
    browser.clickInRow("worker-1", "Replay");
    browser.confirm("Replay");
    browser.sees("No parked events");
  }

  @Test
  void events_areFollowed_butNothingIsAskedInAHiddenTab() {
    open("events");
    browser.sees("No events");
    call("EVENT.APPEND", "orders/1", "the first", "TYPE", MARKUP);
    browser.sees("the first", MARKUP);
    call("EVENT.APPEND", "other", "the second");
    browser.sees("the second");
    browser.click("orders/1");
    browser.sees("Next version\n1", "the first");
    call("EVENT.APPEND", "orders/1", "the third");
    browser.sees("the third", "Next version\n2");
    assertThat(browser.text()).doesNotContain("the second");

    // A timer in the page fires after the polling timers, and reports how many requests they made.
    browser.run(
        """
        const real = fetch;
        let asked = 0;
        document.addEventListener('visibilitychange', () => {
          window.fetch = (...request) => (asked++, real(...request));
          setTimeout(() => real(`set/asked/${asked}`, {method: 'POST'}), 3500);
        }, {once: true});
        """);
    browser.whileHidden(
        () -> {
          eventually(() -> assertThat(call("EXISTS", "asked")).isEqualTo("1"));
          call("EVENT.APPEND", "orders/1", "the fourth");
        });
    assertThat(call("GET", "asked")).isEqualTo("0");
    browser.sees("the fourth");
  }

  @Test
  void activity_listsClientsSlowCommandsQueriesDenialsAndSettings() {
    call("CLIENT", "SETNAME", "<b>shop</b>");
    call("CONFIG", "SET", "slowlog-log-slower-than", "0", "masterauth", "not-for-screens");
    call("ECHO", MARKUP);
    call("CONFIG", "SET", "slowlog-log-slower-than", "-1");
    // Base64 for the credentials mallory:x.
    http.get("/ping", "authorization", "Basic bWFsbG9yeTp4");
    open("cluster");
    browser.sees("not in a cluster", "No replicas");
    browser.press("8");
    browser.sees("client|list", "<b>shop</b>", "hydrion-console");
    browser.click("Slow commands");
    browser.sees("ECHO " + MARKUP + "\tdefault");
    PauseLog pauses = TestServers.engine(http.server).context().telemetry().pauses();
    pauses.add(PauseLog.Kind.COLLECTION, 250_000_000, "G1 Young Generation");
    browser.click("Pauses");
    browser.sees("gc-pause\tG1 Young Generation");
    browser.click("Users");
    browser.sees("CPU time", "default");
    browser.click("Running queries");
    browser.sees("No query is running");
    browser.click("Denials");
    browser.sees("mallory");
    browser.click("Settings");
    browser.sees("masterauth\t(hidden)\truntime", "http-max-body-size\t67108864");
    browser.type("Filter", "cluster-secret");
    browser.sees("cluster-secret\t(hidden)", "cluster-secret-alternate\t(hidden)");
    browser.type("Filter", "slowlog-max-len");
    browser.clickInRow("slowlog-max-len", "Change");
    browser.type("Value", "77");
    browser.confirm("Change");
    browser.sees("slowlog-max-len\t77\truntime");
  }

  @Test
  void readOnlyUser_seesOnlyItsKeys_changesNothing_andIsToldWhatItLacks() {
    call("MSET", "shop:item", "a kettle", "salaries:boss", "much");
    call("ACL", "SETUSER", "reader", "on", ">\303\244:b", "+@read", "~shop:*");
    call("CONFIG", "SET", "requirepass", "other");
    open("keys?key=shop:item");
    browser.logIn("reader", "wrong");
    browser.sees("Wrong user or password");
    browser.logIn("reader", "ä:b");
    browser.sees("1 key", "a kettle");
    assertThat(browser.text()).doesNotContain("salaries");
    assertThat(browser.run("return document.cookie + localStorage.length + sessionStorage.length"))
        .isEqualTo("00");

    browser.click("Delete");
    browser.click("Delete");
    browser.sees("not allowed", "'unlink'");
    browser.confirm("Cancel");
    browser.click("Delete matching…");
    browser.click("Delete 1 key");
    browser.sees("not allowed");
    browser.confirm("Cancel");
    assertThat(call("DBSIZE")).isEqualTo("2");

    browser.click("Overview");
    browser.sees("+info.history");
    browser.click("Stores");
    browser.sees("+store.info");
    browser.click("Cluster");
    browser.sees("not in a cluster", "+role");
    browser.click("Events");
    browser.sees("+event.readall");
    browser.click("Activity");
    browser.sees("+client|list");
    browser.click("Live");
    browser.click("Start");
    browser.sees("+monitor");
    browser.click("Workbench");
    browser.type("Command", "get salaries:boss" + Keys.ENTER);
    browser.sees("NOPERM");

    call("ACL", "DELUSER", "reader");
    browser.click("Keys");
    browser.sees("Log in as an ACL user");
  }

  @Test
  void scriptsThatClientsHaveStored_doNotRunInThePage() {
    call("CACHE.SET", "evil.js", "window.hasRun = true", "text/javascript");
    open("keys");
    browser.sees("evil.js");
    assertThat(
            browser.run(
                "return import('./cache/evil.js').catch(() => {}).then(() => 'hasRun' in window)"))
        .isEqualTo(false);
    assertThat(browser.errors()).anyMatch(error -> error.contains("Content Security Policy"));
  }

  private static Hydrion startNode(Path folder) throws IOException {
    return Hydrion.start(
        Config.builder()
            .port(0)
            .httpPort(0)
            .bind("127.0.0.1")
            .set("dir", Files.createTempDirectory(folder, "node").toString())
            .set("save", "")
            .set("cluster-enabled", "yes")
            .set("cluster-node-timeout", "4000")
            .set("repl-diskless-sync-delay", "0")
            .build());
  }

  private static String cluster(Hydrion node, String arguments) {
    try {
      return text(node.client().call(("CLUSTER " + arguments).split(" ", -1)));
    } catch (CommandException refusal) {
      return refusal.toString();
    }
  }

  @Test
  void group_isShownAndUsedThroughItsWitness(@TempDir Path folder) throws IOException {
    try (TestGroup group = new TestGroup(folder)) {
      group.first.client().set("a", "is on the primary");
      group.first.client().call("EVENT.APPEND", "ledger", "opened");
      browser.open(group.witness, "cluster");
      browser.sees("Primary and replicas", group.witness.port() + " this node\twitness", "0 B");
      assertThat(browser.text()).doesNotContain("slot", "Shard");
      browser.click("Overview");
      browser.sees("witness on port");
      browser.click("Keys");
      browser.click("a");
      browser.sees("is on the primary");
      browser.click("Stores");
      browser.sees("a\tstring");
      browser.click("Events");
      browser.sees("ledger");
    }
  }

  @Test
  void cluster_isShownAndUsedAcrossFailovers(@TempDir Path folder) throws IOException {
    try (Hydrion own = startNode(folder);
        Hydrion primary = startNode(folder);
        Hydrion replica = startNode(folder);
        Hydrion spare = startNode(folder)) {
      cluster(own, "ADDSLOTSRANGE 0 8191");
      String meet = "MEET 127.0.0.1 " + own.port() + " " + own.clusterPort();
      for (Hydrion node : List.of(primary, replica, spare)) {
        eventually(() -> assertThat(cluster(node, meet)).isEqualTo("OK"));
      }
      eventually(() -> assertThat(cluster(primary, "ADDSLOTSRANGE 8192 16383")).isEqualTo("OK"));
      String follow = "REPLICATE " + cluster(primary, "MYID");
      eventually(() -> assertThat(cluster(replica, follow)).isEqualTo("OK"));
      browser.open(own, "cluster");
      browser.sees("Serving", "Nodes without slots", "survives 1 failure", "leader", "0 B");
      own.client().set("a", "outlives its primary");
      own.client().set("b", "is on the other shard");

      TestServers.engine(primary).context().settings().set("maxmemory", "1");
      browser.sees(primary.port() + ": Memory is at its limit");
      TestServers.engine(primary).context().settings().set("maxmemory", "0");
      browser.seesNo("Memory is at its limit");

      browser.clickInRow(":" + spare.port(), "Leave");
      browser.confirm("Leave");
      browser.seesNo(":" + spare.port());

      browser.clickInRow(":" + replica.port(), "Fail over");
      browser.confirm("Fail over");
      browser.sees(replica.port() + "\tprimary", primary.port() + "\treplica\tok");

      eventually(() -> assertThat(cluster(own, "INFO")).contains("cluster_quorum_tolerance:1"));
      replica.close();
      browser.sees("1 failed", primary.port() + "\tprimary");
      browser.click("Keys");
      browser.sees("2 keys");
      browser.click("a");
      browser.sees("outlives its primary");
      browser.click("Rename");
      browser.type("Name", "c" + Keys.ENTER);
      browser.sees("CROSSSLOT", "the same hash tag");
      browser.type("Name", "{a}:old");
      browser.confirm("Rename");
      browser.click("Overview");
      browser.sees("A shard has no replica in sync", "Memory by part");
      browser.click("Stores");
      browser.sees("{a}:old\tstring", "b\tstring");
      browser.click("Workbench");
      browser.type("Command", "rename b c" + Keys.ENTER);
      browser.sees("(error) CROSSSLOT", "the same hash tag");
      browser.type("Command", "event.append a after-the-failover" + Keys.ENTER);
      browser.sees("(integer) 0");
      browser.click("Events");
      browser.sees("1 stream", "after-the-failover");
      browser.click("Activity");
      browser.sees("client|list");
    }
  }
}
