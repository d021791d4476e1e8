package io.hydrion.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/**
 * Tests that the web console does not mislead users, and that their mistakes do not cause damage.
 */
class ConsoleSafetyTest extends ConsoleFixture {
  private static void runLines(String... lines) {
    browser.type("Command", String.join(Keys.chord(Keys.SHIFT, Keys.ENTER), lines) + Keys.ENTER);
  }

  @Test
  void buttonThatDeletesAPrefix_doesNotCoverTheOneThatOpensIt() {
    call("SET", "user:1", "x");
    open("keys");
    browser.sees("user:");
    assertThat(
            browser.run(
                """
                const [open, remove] = [...document.querySelectorAll('.row > button')].map(each => each.getBoundingClientRect());
                return remove.left >= open.right;
                """))
        .isEqualTo(true);
  }

  @Test
  void run_withAMistypedStoreOrUnreadableReplies_changesNothing() {
    call("SET", "kept", "x");
    open("workbench");
    runLines("select pgaes", "del kept");
    browser.sees("(error)");
    assertThat(call("DBSIZE")).isEqualTo("1");
    runLines("hello 3", "del kept");
    browser.has(".log .error", 2);
    assertThat(call("DBSIZE")).isEqualTo("1");
    runLines("store.create pages", "select pages", "incrby n 77");
    browser.sees("(integer) 77");
  }

  @Test
  void log_hasExactValues_andNoPasswords() {
    call("SET", "k", "a\r\nb");
    open("workbench");
    runLines("acl setuser u >hush", "config set masterauth hush", "get k", "info server");
    browser.sees("\nredis_version:");
    assertThat(browser.text()).doesNotContain("hush").contains("\"a\\r\\nb\"");
    browser.press(Keys.ARROW_UP);
    assertThat(browser.run("return document.querySelector('textarea').value")).isEqualTo("");
  }

  @Test
  void browsingUserOfTheGuide_findsStores_andCannotStopOthers() throws IOException {
    String line =
        Files.readAllLines(Path.of("docs/start/console.md")).stream()
            .filter(each -> each.startsWith("ACL SETUSER support"))
            .findFirst()
            .orElseThrow();
    call(line.replaceAll(" *#.*", "").split(" ", -1));
    assertThat(call("ACL", "DRYRUN", "support", "CLIENT", "PAUSE", "1")).contains("no permissions");
    call("STORE.CREATE", "pages");
    call("SELECT", "pages");
    call("SET", "shop:1", "x");
    open("keys");
    browser.click("Log out");
    browser.logIn("support", "a-long-password");
    browser.sees("pages");
    browser.append("Store", "pages");
    browser.sees("shop:");
  }

  @Test
  void changeOfALimit_turnsNoEvictionOn() {
    call("CONFIG", "SET", "maxmemory", "14mb");
    call("STORE.CREATE", "orders");
    open("stores?store=default");
    browser.sees("noeviction");
    browser.click("Change the limit");
    browser.type("Limit", "64mb");
    browser.confirm("Change");
    browser.sees("of 64 MB");
    assertThat(call("CONFIG", "GET", "maxmemory")).endsWith(" " + (64 << 20));

    browser.click("orders");
    browser.sees("Limits of orders");
    browser.click("Change the limit");
    browser.type("Limit", "4mb");
    browser.confirm("Change");
    browser.sees("of 4 MB");
    assertThat(call("STORE.INFO", "orders")).contains("policy noeviction");
  }

  @Test
  void value_isReadAgain_afterAnOutageOrAChangeWithoutAnAnswer() {
    call("SET", "k", "before the outage");
    open("keys?key=k");
    browser.sees("before the outage");
    browser.run("window.real = fetch; window.fetch = () => Promise.reject(new Error())");
    browser.sees("Disconnected");
    call("SET", "k", "after the outage");
    browser.run("window.fetch = real");
    browser.sees("after the outage");

    browser.click("Delete");
    browser.run(
        """
        window.fetch = async (path, options) => {
          const response = await real(path, options);
          return new TextDecoder().decode(options.body).includes('UNLINK') ? Promise.reject(new Error()) : response;
        };
        """);
    browser.click("Delete");
    browser.sees("may have been made");
    browser.click("Cancel");
    browser.sees("There is no such key");
  }

  @Test
  void polling_goesOnAfterAFailure() {
    open("activity");
    browser.sees("client|list");
    browser.run(
        """
        window.real = fetch;
        window.fetch = async () => Response.json({error: 'OOM no room'}, {status: 503});
        """);
    browser.sees("OOM no room", "Disconnected");
    browser.run("window.fetch = real");
    browser.sees("client|list");
    browser.seesNo("Disconnected");
  }

  @Test
  void longElementsAndEvents_canBeReadInFull() {
    call("XADD", "stream", "*", "f", "x".repeat(600) + "end of the record");
    call("EVENT.APPEND", "orders", "short");
    open("keys?key=stream");
    browser.click("Show all");
    browser.sees("end of the record");
    browser.confirm("Close");
    browser.click("Events");
    browser.sees("short");
    String data = "x".repeat(600) + "end of the event";
    call("EVENT.APPEND", "orders", data, "ID", "e-17", "METADATA", "{\"cause\":16}");
    browser.sees("ID e-17 · {\"cause\":16}");
    browser.clickInRow("e-17", "Show all");
    browser.sees("end of the event", "\"cause\": 16");
  }

  @Test
  void sql_namesMissingTables_andSaysThatAStoppedChangeMayHaveRun() {
    open("workbench?tab=sql");
    browser.type("SQL", "DELETE FROM slaes");
    browser.click("Run");
    browser.sees("This store has no table slaes");
    call("CLIENT", "PAUSE", "100000", "WRITE");
    browser.click("Run");
    browser.click("Stop");
    browser.sees("may have run");
    call("CLIENT", "UNPAUSE");
  }

  @Test
  void trafficOfAStore_isNotShownAsThatOfDefault() {
    call("STORE.CREATE", "pages");
    open("workbench");
    browser.sees("Type a command");
    browser.run(
        """
        const real = fetch;
        window.fetch = (...request) => real('cache/missing?store=pages').then(() => real(...request));
        """);
    browser.go("stores?store=default");
    browser.sees("Limits of default");
    assertThat(browser.text()).contains("Misses\n0");
  }

  @Test
  void cluster_promisesNoFailoverWithoutAMajority_andKeepsTheOrderOfShards() {
    open("workbench");
    browser.sees("Type a command");
    browser.run(
        """
        const real = fetch;
        const shard = (primary, replica) => ({primary, slots: 8192, replicas: [replica], replicasInSync: [replica], tolerance: 1});
        window.fetch = async (path, options) => path !== 'cluster/members' ? real(path, options) : Response.json({
          self: 'a', state: 'ok', epoch: 1, leader: 'a', voters: ['a', 'd', 'e'], quorumTolerance: 0, problems: [],
          members: [...'abcde'].map(id => ({id, host: id, port: 1, failed: id === 'e', primary: {a: 'd', c: 'b'}[id]})),
          shards: [shard('b', 'c'), shard('d', 'a')], moves: [{from: 'b', to: 'd', slots: 12}],
        });
        """);
    browser.click("Cluster");
    browser.sees("Migrating slots", "b:1\td:1\t12");
    assertThat(browser.text())
        .contains("\n1 failed")
        .containsSubsequence("Shard 1", "no voter may fail", "Shard 2", "survives 1 failure");
  }
}
