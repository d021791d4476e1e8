package io.hydrion.console;

import static io.hydrion.console.Browser.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/** Tests that the web console does what was asked, once, and shows what is true. */
class ConsoleUsabilityTest extends ConsoleFixture {
  private static final String RUN = Keys.chord(Keys.CONTROL, Keys.ENTER);
  private static final String PERSIAN = "می\u200cخواهم";

  private static String utf8(String text) {
    return Bytes.string(Bytes.utf8(text));
  }

  /** Pastes a statement, which is much faster than typing it. */
  private static void runSql(String statement) {
    browser.has(".CodeMirror", 1);
    browser.run(
        "document.querySelector('.CodeMirror').CodeMirror.replaceRange(arguments[0], {line: 0, ch:"
            + " 0}, {line: 99})",
        statement);
    browser.append("SQL", RUN);
  }

  private static void hasFocus(String label) {
    browser.finds("document.activeElement.ariaLabel ?? document.activeElement.innerText", label);
  }

  @Test
  void action_runsOnce_despiteADoubleClickOrAHeldKey() {
    call("TABLE.LOAD", "people", "amount\n1\n");
    call("RPUSH", "list", "{}");
    open("workbench?tab=sql");
    browser.type("SQL", "UPDATE people SET amount = amount + 10");
    browser.doubleClick("Run", () -> browser.sees("Done: 1 row."));
    browser.append("SQL", " ");
    browser.repeatControlEnter();
    browser.sees("Done: 1 row.");
    assertThat(call("TABLE.QUERY", "1", "people")).endsWith(" 11");

    call("CLIENT", "PAUSE", "100000", "WRITE");
    browser.doubleClick("Run", () -> browser.sees("Stop"));
    browser.append("SQL", RUN);
    call("CLIENT", "UNPAUSE");
    browser.sees("Done: 1 row.");
    assertThat(call("TABLE.QUERY", "1", "people")).endsWith(" 21");

    showKey("list");
    browser.click("Add");
    browser.run(
        "const form = document.querySelector('dialog form'); form.requestSubmit();"
            + " form.requestSubmit()");
    browser.sees("2 elements");

    browser.click("Live");
    browser.doubleClick("Start", () -> browser.sees("Waiting for commands"));
    assertThat(browser.text()).contains("Stop");
    assertThat(call("LLEN", "list")).isEqualTo("2");
  }

  @Test
  void change_whoseReplyIsLost_isNotReportedAsUndone() {
    call("TABLE.LOAD", "people", "amount\n1\n");
    open("workbench?tab=sql");
    browser.run(
        """
        const send = fetch;
        window.fetch = async (path, options) => {
          const response = await send(path, options);
          const isChange = /"TABLE.SQL"|"incr"/.test(new TextDecoder().decode(options.body));
          return isChange ? Promise.reject(new TypeError('Failed to fetch')) : response;
        };
        """);
    runSql("UPDATE people SET amount = amount + 10");
    browser.sees("may have been made anyway");
    browser.click("Commands");
    browser.type("Command", "incr n" + Keys.ENTER);
    browser.sees("incr n", "may have been made anyway");
  }

  @Test
  void change_thatOutlastsItsDialog_isShown() {
    call("SET", "k", "the old value");
    open("keys?key=k");
    browser.sees("1 key ");
    browser.click("TTL");
    browser.type("Seconds", "7200");
    call("RPUSH", "marker", "x"); // appears once closing the dialog has loaded the views again
    call("CLIENT", "PAUSE", "100000", "WRITE");
    browser.click("Save");
    browser.click("Cancel");
    browser.sees("2 keys", "never");
    call("CLIENT", "UNPAUSE");
    browser.seesNo("never");
  }

  @Test
  void input_isTakenAsItIsTyped() {
    String name = "App\\users\\name\\x41";
    call("BF.ADD", "seen", name);
    call("EVENT.APPEND", name, "x");
    open("keys");
    browser.click("New key");
    browser.finds("document.querySelector('dialog form').checkValidity()", false);
    browser.type("Name", name);
    browser.confirm("Create");
    browser.finds("document.querySelector('h2').innerText", name);
    assertThat(call("KEYS", "A*")).isEqualTo(name);
    browser.type("Filter", "App\\users\\n*" + Keys.ENTER);
    browser.sees("1 key ");

    browser.click("Rename");
    browser.append("Name with escapes", " ");
    browser.append("Name", "\\xff");
    browser.confirm("Rename");
    assertThat(call("KEYS", "A*")).isEqualTo(name + "\377");

    showKey("seen");
    browser.type("Ask about", name);
    browser.sees("Probably added");
    browser.go("events?prefix=App%5Cusers%5Cn");
    browser.sees("Streams", "1 stream");
    browser.go("live?tab=messages");
    browser.type("Channel or pattern", "a\\n*" + Keys.ENTER);
    browser.sees("Waiting for messages");
    assertThat(call("PUBLISH", "a\\new", "x")).isEqualTo("1");
  }

  @Test
  void focus_staysWhereTheUserWorks() {
    call("MSET", "user:117", "", "user:118", "");
    call("EVAL", "for i = 1, 250 do redis.call('RPUSH', 'list', i) end", "0");
    open("keys?delimiter=");
    browser.type("Filter", "user:117" + Keys.ENTER);
    browser.sees("1 key ");
    browser.press(Keys.BACK_SPACE + "8" + Keys.ENTER);
    browser.sees("user:118");
    hasFocus("Filter");
    browser.run("history.back()");
    browser.finds("document.activeElement.value", "user:117");

    showKey("list");
    browser.click("Next");
    browser.sees("199\n");
    browser.press(Keys.ENTER);
    browser.sees("50 rows on this page");
    hasFocus("Next");
    browser.click("Add");
    browser.confirm("Add");
    browser.sees("251 elements");
    hasFocus("Add");
    browser.click("TTL");
    browser.type("Seconds", "0");
    browser.click("Save");
    browser.sees("above 0");
    hasFocus("Save");
  }

  @Test
  void text_isShownAsText_andKeepsItsLineEnds() {
    String text = PERSIAN + "\u3000日本\u00a0語";
    call("SET", utf8(text), utf8(text + "\r\nend"));
    call("SET", "long", utf8("x" + "я".repeat(131_072) + " конец"));
    open("keys");
    browser.click(text);
    browser.sees("Text · ");
    browser.click("Edit");
    browser.append("Value", "\n\\n");
    browser.confirm("Save");
    assertThat(call("GET", utf8(text))).isEqualTo(utf8(text + "\r\nend\r\n\\n"));
    showKey("long");
    browser.sees("Text · ");
    browser.click("Next");
    browser.sees("Text · ", "я конец");

    browser.click("Live");
    browser.type("Filter", "ПРИВЕТ");
    browser.click("Start");
    browser.sees("Waiting for commands");
    call("CONFIG", "SET", "slowlog-log-slower-than", "0");
    call("SET", "\377", utf8("привет"));
    call("CONFIG", "SET", "slowlog-log-slower-than", "-1");
    browser.sees("SET \"\\xff\" \"привет\"", "1 command");
    browser.go("activity?tab=slow");
    browser.sees("in all");
    browser.type("Filter", "ПРИВЕТ");
    browser.has("tbody tr", 1);
    browser.sees("привет");
  }

  @Test
  void bytesAndNumbers_areWrittenFaithfully() {
    open("keys");
    Object wrong =
        browser.run(
"""
return Promise.all(['bytes', 'results', 'format'].map(name => import(`/console/${name}.js`))).then(modules => {
  const {beginning, decimal, escaped, patternOf, plainText, preview, rounder, tableFiles, unescaped, utf8, visibleJson} = Object.assign({}, ...modules);
  const saved = (type, cell) => tableFiles([['n'], [type], [[cell]]]).csv().split('\\r\\n')[1];
  const digits = '123456789012345678901234567890.12345678';
  const all = String.fromCharCode(...Array(256).keys());
  return [
    [preview(utf8('👩\\u200d💻 a\\u00a0b')), '👩\\u200d💻 a\\u00a0b'],
    [preview(utf8('API\\u200cها')), 'API\\u200cها'],
    [preview(utf8('яя'), 3), 'я…'],
    [preview('a\\\\n'), 'a\\\\n'],
    [preview('a\\n'), '"a\\\\n"'],
    [preview('"a\\\\n"') === preview('a\\n'), false],
    [preview(utf8('user\\u200b1')), '"user\\\\xe2\\\\x80\\\\x8b1"'],
    [plainText(utf8('я\\u202e')), null],
    [plainText('a\\rb'), null],
    [beginning('a\\r\\n', 2), 'a'],
    [unescaped(escaped(all)), all],
    [visibleJson('"ی\\u200c\\u202e"'), '"ی\\u200c\\\\u202e"'],
    [patternOf('a\\\\b'), '*a\\\\\\\\b*'],
    [decimal(`-${digits}`), '-123,456,789,012,345,678,901,234,567,890.12345678'],
    [rounder(['2026'])('2026'), '2026'],
    [saved('NUMERIC', digits), digits],
    [saved('NUMERIC', '-Infinity'), '-Infinity'],
    [saved('F64', '1.8758888999999623e+5'), '187588.89'],
    [saved('F64', '3.141592653589793'), '3.141592653589793'],
    [saved('F64', '100000000000001'), '100000000000001'],
    [saved('F64', null), ''],
    [saved('F64', '1e+15'), '1000000000000000'],
    [saved('F64', '1e+300'), '1e+300'],
    [saved('F64', '-0'), '-0'],
    [saved('F64', '-inf'), '-inf'],
    [saved('TEXT', '1e5'), '1e5'],
    [saved('TEXT', '-inf+A1'), "'-inf+A1"],
  ].filter(([actual, expected]) => actual !== expected);
});
""");
    assertThat(wrong).isEqualTo(List.of());
  }

  @Test
  void sql_meansWhatItMeansToTheServer_whoseErrorsSayWhatToDo() {
    call("TABLE.LOAD", "sales", "city\nRome\n");
    call("TABLE.LOAD", "Towns", "city\nOslo\n");
    open("workbench?tab=sql");
    runSql("SELECT city FROM Sales");
    browser.sees("Rome");
    runSql("SELECT UPPER(city) FROM public.sales WHERE city <> $$ FROM x $$");
    browser.sees("ROME");
    runSql("SELECT city FROM Towns");
    browser.sees("no table towns. Write \"Towns\"");
    runSql("SELECT city FROM \"Sales\"");
    browser.sees("no table Sales. Write \"sales\"");
    runSql("SELECT\n\tcity FORM sales");
    browser.sees("did you mean FROM?");
    browser.finds("document.querySelector('.mistake').textContent", "FORM");
    runSql("SHOW TABLES");
    browser.sees("SCAN 0 TYPE table");
    assertThat(call("SCAN", "0", "TYPE", "table")).contains("sales", "Towns");
    runSql("/* all */ TRUNCATE sales");
    browser.sees("Done");
    runSql("INSERT INTO Sales VALUES ('" + "x".repeat(70_000) + "')");
    browser.sees("Done: 1 row.");
  }

  @Test
  void views_followChangesAndExpiries() {
    call("SET", "user:1", "the old value");
    call("HSET", "hash", "f", "last");
    call("EVENT.APPEND", "orders", "the old event");
    open("keys?key=user:1");
    browser.sees("the old value");
    browser.click("Delete all in user:");
    browser.confirm("Delete 1 key");
    browser.sees("There is no such key", "1 key ");

    showKey("hash");
    browser.clickInRow("last", "Remove");
    browser.confirm("Remove");
    browser.sees("There is no such key", "No keys");

    call("HSET", "hash", "kept", "x", "brief", "x");
    call("HPEXPIRE", "hash", "1500", "FIELDS", "1", "brief");
    call("SET", "soon", "x", "PX", "1500");
    browser.click("Read again");
    browser.sees("1 field", "1 key ");
    call("PEXPIRE", "hash", "1000");
    browser.click("Read again");
    browser.sees("There is no such key", "No keys");

    browser.go("events?stream=orders");
    browser.sees("the old event", "1 stream");
    call("EVENT.DELETE", "orders");
    browser.sees("No events", "0 streams");
    assertThat(browser.text()).doesNotContain("Events\n1");
    browser.click("Append…");
    browser.type("Type", "placed");
    browser.type("Data", "a new event");
    browser.confirm("Append");
    browser.sees("a new event", "placed", "1 stream", "Events\n1");
  }

  @Test
  void figures_haveTheirSignKeysAndOrder() {
    call("TABLE.LOAD", "t", "city,year,amount\nRome,2025,-30\nRome,2026,10\nOslo,2026,5\n");
    call("MSET", "a:small", "x", "large", "x".repeat(100_000));
    open("keys?order=BYTES");
    eventually(() -> assertThat(browser.text()).containsSubsequence("large", "a:"));

    browser.go("workbench?tab=sql");
    runSql("SELECT city, \"year\", SUM(amount) FROM t GROUP BY 1, 2 ORDER BY 3");
    browser.click("Chart");
    browser.sees("Rome\t2025\t-30", "Rome\t2026\t10");
    browser.finds(
        "[...document.querySelectorAll('td.bar > div')].map(({style}) => `${style.marginLeft}"
            + " ${style.width}`).join()",
        "0% 75%,75% 12.5%,75% 25%");

    browser.run(
        """
        const {fillText} = CanvasRenderingContext2D.prototype;
        window.labels = new Set();
        CanvasRenderingContext2D.prototype.fillText = function (...text) {
          labels.add(text[0]);
          fillText.apply(this, text);
        };
        """);
    runSql("SELECT \"year\", city, SUM(amount) AS total FROM t GROUP BY 1, 2");
    browser.sees("total");
    browser.click("Chart");
    browser.sees("total: Rome", "total: Oslo");
    browser.finds("[...labels].filter(label => /^2.?02/.test(label)).join()", "2025,2026");

    runSql("SELECT \"year\", amount > 0, COUNT(*) AS n FROM t GROUP BY 1, 2");
    browser.sees("BOOL");
    browser.click("Chart");
    browser.sees("n: true", "n: false");

    runSql("SELECT 2026 AS only_year, 1, 2, 3, 4, 5, 6, 7");
    browser.sees("only_year");
    browser.click("Chart");
    browser.has("td.bar", 7);

    call("ZADD", "scores", "1700000000.1234567", "ada");
    showKey("scores");
    browser.sees("1700000000.1234567");
  }

  @Test
  void sums_areShownAndSavedWithoutRoundingErrors(@TempDir Path folder) throws IOException {
    String file = "year,price\n" + "2026,187.58\n".repeat(1000) + "2026,8.89\n";
    call("TABLE.LOAD", "sales", file, "TYPE", "price", "DECIMAL(9,2)");
    call("TABLE.LOAD", "inferred", file);
    open("workbench?tab=sql");
    runSql(
        "SELECT SUM(price) AS s, SUM(187588.88999999623::FLOAT8) FILTER (WHERE price < 9) AS f FROM"
            + " sales");
    browser.sees("187,588.89\t187,588.89");
    assertThat(browser.download("Save as CSV", folder, "result.csv"))
        .isEqualTo("s,f\r\n187588.89,187588.89\r\n");

    // A NUMERIC arrives as a string or as an integer, which may be too large for a double.
    runSql(
        "SELECT year, SUM(price::DECIMAL(9,2)) AS s, SUM(year) AS n, -9007199254740993::NUMERIC AS"
            + " big FROM inferred GROUP BY 1");
    browser.sees("s NUMERIC\tn NUMERIC\tbig NUMERIC", "187,588.89\t2028026\t-9007199254740993");
    browser.finds(
        "[...document.querySelectorAll('td')].every(cell => getComputedStyle(cell).textAlign ==="
            + " 'right')",
        true);
    assertThat(browser.download("Save as JSON", folder, "result.json"))
        .contains("\"s\":187588.89,\"n\":2028026,\"big\":-9007199254740993}");
    browser.click("Chart");
    browser.has("td.bar > div[style*='width: 100%']", 3);
    browser.has("td.bar > .negative", 1);

    runSql("SELECT ('0.' || REPEAT('1', 999) || '2')::NUMERIC");
    browser.sees("1112");
  }

  @Test
  void choices_areShownOnAPhone_andTheStoreIsKept() {
    call("STORE.CREATE", "shop");
    call("SELECT", "shop");
    IntStream.range(0, 30).forEach(i -> call("SET", "key" + i, "value of " + i));
    call("FT.CREATE", "index", "SCHEMA", "t", "TEXT");
    call("EVENT.APPEND", "orders", "x");
    String isAtTop = "document.querySelector('.details').getBoundingClientRect().top < 50";
    browser.onAPhone(
        () -> {
          open("keys?store=shop");
          browser.click("key1");
          browser.sees("value of 1");
          browser.finds(isAtTop, true);
          browser.click("Events");
          browser.click("orders");
          browser.finds(isAtTop, true);
          browser.click("Search");
          browser.click("index");
          browser.finds(isAtTop, true);
        });
    browser.press("5");
    browser.type("Command", "get key7" + Keys.ENTER);
    browser.sees("shop ›", "value of 7");
  }

  @Test
  void overTls_theConsoleWorks_andGoesOnAfterARestart(@TempDir Path folder) throws Exception {
    Config.Builder builder =
        Config.builder().port(0).bind("127.0.0.1").httpPort(TestPorts.free()).dir(folder);
    new TestAuthority(folder).directives(TestPorts.free()).forEach(builder::set);
    Config config =
        builder
            .set("tls-auth-clients", "no")
            .set("requirepass", "secret")
            .set("appendonly", "yes")
            .build();
    try (Hydrion first = Hydrion.start(config)) {
      first.client().set("k", "before the restart");
      browser.open("https", first, "keys?key=k");
      browser.logIn("default", "secret");
      browser.click("Edit");
      browser.type("Value", "edited");
      browser.confirm("Save");
      browser.sees("edited");
    }
    browser.sees("Disconnected", "edited");
    try (Hydrion second = Hydrion.start(config)) {
      second.client().call("APPEND", "k", ", and appended to");
      browser.sees("edited, and appended to");
      browser.seesNo("Disconnected");
      second.client().call("EVENT.APPEND", "orders", "the first");
      browser.click("Events");
      browser.sees("the first");
    }
    try (Hydrion third = Hydrion.start(config)) {
      third.client().call("EVENT.APPEND", "orders", "the second");
      browser.sees("the first", "the second");
      third.client().call("EVENT.APPEND", "orders", "the third");
      browser.sees("the third");
    }
  }
}
