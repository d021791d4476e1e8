package io.hydrion.command.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.WireClient;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests tenant isolation with a hostile user who may run all non-administrative commands, but only
 * in the store {@code own}.
 */
class StoreTenantsTest extends StoreServers {
  private static final String DENIED = "-NOPERM No permissions to access database";
  private static final String KB = "x".repeat(1000);

  private Hydrion server;
  private HydrionClient admin;
  private HydrionClient tenant;

  @BeforeEach
  void startServer() {
    server =
        start(
            "a",
            "store own",
            "store other",
            "user tenant on >pw +@all -@admin ~* &* db=own",
            "audit-logfile audit.log",
            "notify-keyspace-events KEA");
    admin = server.client();
    check(admin, "SET secret 0", "OK");
    check(in(server, "other"), "SET secret 17", "OK");
    tenant = server.newClient();
    check(tenant, "AUTH tenant pw", "OK");
    check(tenant, "SELECT own", "OK");
    check(tenant, "SET k v", "OK");
  }

  private String eval(String script) {
    return String.valueOf(CommandTest.run(tenant, "EVAL", script, "0"));
  }

  private WireClient connect() throws IOException {
    WireClient client = new WireClient(server.port());
    assertThat(client.ask("AUTH tenant pw")).isEqualTo("+OK");
    assertThat(client.ask("SELECT own")).isEqualTo("+OK");
    return client;
  }

  @Test
  void commandsThatNameAnotherStore_areDenied_andLogged() {
    for (String command :
        List.of(
            "SELECT 0",
            "SELECT default",
            "SELECT 17",
            "SELECT missing",
            "MOVE k other",
            "COPY k k REPLACE DB 17",
            "COPY k j DB own DB other",
            "COPY k db DB 17 DB own",
            "SWAPDB 16 17",
            "SWAPDB 0 16",
            "FLUSHALL",
            "FUNCTION FLUSH",
            "EVENT.READALL",
            "EVENT.APPEND stream data",
            "SUBSCRIBE news __keyspace@17__:secret",
            "PUBLISH __keyevent@0__:set forged",
            "STORE.INFO default",
            "STORE.FILTER other secret",
            "STORE.INFO other")) {
      check(tenant, command, DENIED);
    }
    assertThat(run(admin, "ACL LOG 1"))
        .asString()
        .contains("reason, database, context, toplevel, object, other, username, tenant");
    assertThat(run(admin, "INFO stats")).asString().contains("acl_access_denied_db:19");
    check(tenant, "COPY k db DB own", 1L);
    check(tenant, "SELECT 16", "OK");
  }

  @Test
  void databaseZero_isClosed_atTheStartAfterResetAndAfterAnotherLogin() {
    HydrionClient fresh = server.newClient();
    HydrionClient elsewhere = in(server, "other");
    check(tenant, "RESET", "RESET");
    for (HydrionClient client : List.of(fresh, elsewhere, tenant)) {
      check(client, "AUTH tenant pw", "OK");
      for (String command :
          List.of(
              "GET secret",
              "WATCH secret",
              "OBJECT ENCODING secret",
              "MEMORY USAGE secret",
              "MOVE secret own",
              "COPY secret x DB own",
              "SORT list BY * GET *",
              "MIGRATE 127.0.0.1 1 secret 0 1",
              "TABLE.SQL_RO 1 secret SELECT",
              "TABLE.INFO secret",
              "CLUSTER GETKEYSINSLOT 1 1",
              "EVAL return 0",
              "KEYS *",
              "SCAN 0",
              "RANDOMKEY",
              "DBSIZE",
              "FLUSHDB")) {
        check(client, command, DENIED);
      }
      check(client, "PING", "PONG");
      check(client, "SELECT own", "OK");
      check(client, "GET k", "v");
    }
  }

  @Test
  void transactionsAndScripts_areCheckedInTheStoreThatTheyHaveSelected() {
    run(tenant, "RESET");
    run(tenant, "AUTH tenant pw");
    run(tenant, "MULTI");
    run(tenant, "SELECT own");
    check(tenant, "GET k", "QUEUED");
    check(tenant, "EXEC", List.of("OK", "v"));
    assertThat(eval("redis.pcall('SELECT', 17) return redis.call('GET', 'k')")).isEqualTo("v");
    assertThat(eval("redis.call('SELECT', 'other')")).contains("access database");
    assertThat(eval("return redis.acl_check_cmd('SELECT', '17') and 1 or 0")).isEqualTo("0");

    run(admin, "ACL SETUSER tenant (db=other +select +strlen ~*)");
    run(tenant, "MULTI");
    check(tenant, "SELECT other", "QUEUED");
    check(tenant, "GET secret", DENIED);
    run(tenant, "DISCARD");
    assertThat(eval("redis.call('SELECT', 17) return redis.call('STRLEN', 'secret')"))
        .isEqualTo("2");
    assertThat(eval("redis.call('SELECT', 17) return redis.call('GET', 'secret')"))
        .contains("access database");

    run(tenant, "MULTI");
    check(tenant, "GET k", "QUEUED");
    run(admin, "ACL SETUSER tenant resetdbs");
    assertThat(run(tenant, "EXEC")).asString().contains("no permission to access the database");
  }

  @Test
  void migrate_hasTheRightsOfItsOwnLogin() {
    String command = "MIGRATE 127.0.0.1 " + server.port() + " k 17 60000 COPY ";
    assertThat(run(tenant, command + "AUTH2 tenant pw")).asString().contains("NOPERM");
    check(in(server, "other"), "GET k", null);
    check(in(server, "own"), command.strip(), "-ERR Target instance is this server");
    check(in(server, "other"), "GET k", null);
  }

  @Test
  void blockedClient_getsNothingFromAStoreThatItHasLost() throws IOException {
    try (WireClient client = connect()) {
      client.send("BLPOP jobs 0\r\n");
      await().until(() -> String.valueOf(run(admin, "CLIENT LIST DB 16")).contains("flags=b"));
      run(admin, "ACL SETUSER tenant db=other");
      check(in(server, "own"), "RPUSH jobs a", 1L);
      assertThat(client.line()).isEqualTo(DENIED);
      check(in(server, "own"), "LLEN jobs", 1L);
      run(admin, "CLIENT KILL DB 16 USER tenant");
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void ruleByName_followsTheName() {
    check(admin, "STORE.DROP own", "OK");
    check(admin, "STORE.CREATE new NUMBER 16", 16L);
    check(tenant, "GET k", DENIED);
    check(tenant, "SELECT 16", DENIED);
    check(admin, "STORE.CREATE own", 18L);
    check(tenant, "SELECT 18", "OK");
    check(tenant, "GET k", null);
  }

  @Test
  void otherStores_areInNoReportAndNoNotification() throws IOException {
    check(tenant, "STORE.LIST", List.of("own", 16L));
    assertThat(run(tenant, "INFO everything"))
        .asString()
        .contains("db16:keys=1", "db16_distrib")
        // Match at line starts, since random IDs may contain "db0".
        .doesNotContain("\ndb0", "\ndb17");
    assertThat(run(tenant, "MEMORY STATS")).asString().contains("db.16").doesNotContain("db.17");
    try (WireClient client = connect();
        WireClient neighbour = new WireClient(server.port())) {
      neighbour.ask("SUBSCRIBE __keyspace@17__:secret");
      check(tenant, "PUBSUB CHANNELS", List.of());
      client.ask("PSUBSCRIBE __keyspace*");
      check(in(server, "other"), "SET secret 1", "OK");
      check(admin, "SET secret 1", "OK");
      check(tenant, "SET k 1", "OK");
      String line;
      do {
        line = client.line();
      } while (!line.startsWith("__keyspace@"));
      assertThat(line).isEqualTo("__keyspace@16__:k");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "db=own,2,1,2 | resetchannels db=1,2,own -@all",
        "db=1 DB=Own | resetchannels db=Own -@all",
        "db=1 resetdbs | resetchannels resetdbs -@all",
        "db=1 alldbs | resetchannels -@all",
        "db=1 reset | resetchannels -@all",
        "(db=3 +get) | resetchannels -@all (resetchannels db=3 -@all +get)"
      })
  void rules_areShownAsInValkey(String rules, String shown) {
    check(admin, "ACL SETUSER u " + rules, "OK");
    assertThat(run(admin, "ACL LIST")).asString().endsWith("sanitize-payload " + shown + "]");
    assertThat(String.valueOf(run(admin, "ACL GETUSER u")).contains("databases"))
        .isEqualTo(shown.contains("db"));
  }

  @Test
  void wrongRules_areRefused() {
    for (String rule : List.of("db=", "db=1,", "db=1x", "db=a b")) {
      assertThat(CommandTest.run(admin, "ACL", "SETUSER", "u", rule))
          .asString()
          .endsWith("Syntax error");
    }
    assertThat(run(admin, "ACL SETUSER u db=-1")).asString().endsWith("out of range");
    check(
        admin, "ACL DRYRUN tenant SELECT 1", "User tenant has no permissions to access database 1");
  }

  @Test
  void changesOfStores_areAudited_andNeedTheirStore() throws IOException {
    run(admin, "ACL SETUSER tenant +store.create +store.alter +store.drop");
    check(tenant, "STORE.CREATE mine NUMBER 3", DENIED);
    check(tenant, "STORE.DROP other", DENIED);
    check(tenant, "STORE.ALTER own TTL 5", "OK");
    check(admin, "STORE.CREATE brief", 18L);
    check(admin, "STORE.DROP brief", "OK");
    server.close();
    assertThat(Files.readString(directory.resolve("a/audit.log")))
        .contains("acl-database")
        .containsPattern("store.alter.*target\":\"own\"")
        .containsPattern("store.create.*target\":\"brief\"")
        .containsPattern("store.drop.*target\":\"brief\"");
  }

  @Test
  void fullStore_takesNoWritesFromElsewhere() {
    run(admin, "ACL SETUSER tenant db=own,1");
    run(admin, "STORE.ALTER own MAXMEMORY 1mb POLICY noeviction");
    run(tenant, "SELECT 1");
    List.of("MULTI", "SET first v", "SELECT own", "SET late v").forEach(each -> run(tenant, each));
    HydrionClient filler = in(server, "own");
    check(filler, "SET a " + KB.repeat(600), "OK");
    check(filler, "SET b " + KB.repeat(600), "OK");
    assertThat(run(tenant, "EXEC")).asString().startsWith("-EXECABORT").contains("OOM");
    check(tenant, "EXISTS first", 0L);

    List.of("MULTI", "SELECT own").forEach(each -> run(tenant, each));
    check(tenant, "SET late v", OOM);
    run(tenant, "DISCARD");
    assertThat(eval("redis.call('SET','a',1) redis.call('SELECT',16) redis.call('SET','late',1)"))
        .startsWith("-OOM");
    check(filler, "EXISTS late", 0L);

    run(tenant, "SETRANGE large 2000000 x");
    check(tenant, "SWAPDB 1 16", OOM);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "noeviction | redis.call('SET', i, string.rep('x', 10000))",
        "fifo ENGINE disk MAXDISK 2mb | redis.call('SET', i, string.rep('x', 10000))",
        "fifo | redis.call('SET', i, string.rep('x', 10000))",
        "fifo | redis.call('SELECT', 1) redis.call('COPY', 'k', i, 'DB', 16)"
      })
  void script_endsAtTwiceTheLimit(String policy, String write) {
    run(admin, "ACL SETUSER tenant db=own,1");
    run(in(server, "1"), "SET k " + KB.repeat(10));
    run(admin, "STORE.ALTER own MAXMEMORY 1mb POLICY " + policy);
    assertThat(eval("for i = 1, 1000 do " + write + " end")).startsWith("-OOM");
    assertThat(number(server, "own", "used_memory")).isLessThan(2_200_000);
  }

  @Test
  void scriptsWithAllowOom_evictFromTheirStore() {
    run(admin, "STORE.ALTER own MAXMEMORY 1mb POLICY fifo");
    run(admin, "SELECT own");
    String write = "#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], string.rep('x', 2e5))";
    for (int i = 0; i < 40; i++) {
      assertThat(CommandTest.run(admin, "EVAL", write, "1", "k" + i)).isEqualTo("OK");
    }
  }

  @Test
  void scripts_thatFillTheStoreTheyHaveSelected_finish_andTheNextOnesAreRefused() {
    script(admin, "STORE.ALTER own MAXMEMORY 1mb POLICY noeviction");
    String fill = "for i = 1, 130 do redis.call('SET', i, string.rep('x', 10000)) end ";
    String write = "return redis.call('INCR', 'n')";
    String enter = "redis.call('SELECT', 'own') ";
    String leave = "redis.call('SELECT', 0) ";
    run(admin, "MULTI");
    run(admin, "SELECT own");
    CommandTest.run(
        admin, "EVAL", fill + leave + "redis.call('SET', 'k', 1) " + enter + write, "0");
    CommandTest.run(admin, "EVAL", write, "0");
    check(admin, "EXEC", List.of("OK", 1L, 2L));

    assertThat(CommandTest.run(admin, "EVAL", leave + write, "0")).isEqualTo(1L);
    run(admin, "SELECT 0");
    assertThat(CommandTest.run(admin, "EVAL", enter + write, "0")).asString().startsWith("-OOM");
    assertThat(CommandTest.run(admin, "EVAL", "#!lua flags=allow-oom\n" + enter + write, "0"))
        .isEqualTo(3L);
    run(admin, "MULTI");
    run(admin, "SELECT own");
    CommandTest.run(admin, "EVAL", write, "0");
    assertThat(run(admin, "EXEC")).asString().startsWith("[OK, -OOM");
  }

  @ParameterizedTest
  @ValueSource(strings = {"SETRANGE large 2000000 x", "SADD large %s", "JSON.SET large $ \"%s\""})
  void valueLargerThanItsStore_isRefused_howeverItArrives(String write) {
    script(admin, "STORE.ALTER own MAXMEMORY 1mb; " + write.formatted(KB.repeat(2000)));
    String payload = (String) requireNonNull(run(admin, "DUMP large"));
    String error = "-OOM the value is larger than the MAXMEMORY of the store 'own'";
    check(admin, "MOVE large own", error);
    check(admin, "COPY large k DB own REPLACE", error);
    assertThat(CommandTest.run(tenant, "RESTORE", "k", "0", payload, "REPLACE"))
        .asString()
        .startsWith("-OOM");
    check(admin, "EXISTS large", 1L);
    script(tenant, "SET more v; GET k => v; DBSIZE => 2");
  }

  @ParameterizedTest
  @ValueSource(strings = {"'MSET','a',1,'b',v", "'MSETEX',2,'a',1,'b',v", "'SADD','a',1,v"})
  void argumentsLargerThanTheirStore_changeNothing_inAScript(String arguments) {
    script(admin, "STORE.ALTER own MAXMEMORY 1mb");
    String source = "local v = string.rep('x', 2e6) return redis.call(" + arguments + ")";
    assertThat(CommandTest.run(tenant, "EVAL", source, "0")).asString().startsWith("-OOM");
    script(tenant, "EXISTS a b => 0; GET k => v");
  }

  @Test
  void resultLargerThanItsStore_isRefused() {
    script(admin, "STORE.ALTER own MAXMEMORY 1mb");
    script(tenant, "SET wide " + KB.repeat(20) + "; RPUSH list" + " ide".repeat(100));
    script(tenant, "SORT list BY nosort GET w* STORE k => -OOM the value is larger…");
    script(tenant, "SET more v; GET k => v; DBSIZE => 4");
  }
}
