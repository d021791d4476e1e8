package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests loading a table from a single server's keys with TABLE.LOAD. */
class CacheTablesTest extends StoreServers {
  private Hydrion server;
  private HydrionClient client;

  @BeforeEach
  void startServer() {
    server = start("server");
    client = server.client();
  }

  private String sql(String statement) {
    return SqlChangesTest.sql(client, "t", statement);
  }

  /** Runs a Redis command in a Lua loop, with i from 1 to {@code times}. */
  private void repeat(int times, String call) {
    String script = "for i = 1, %d do redis.call(%s) end".formatted(times, call);
    assertThat(CommandTest.run(client, "EVAL", script, "0")).isNull();
  }

  @Test
  void hashes_becomeRowsWithInferredTypes() {
    run(client, "HSET u:1 age 30 zip 01234 score 1 born 1990-01-31 photo \377 gone 1");
    CommandTest.run(client, "HSET", "u:2", "age", "", "zip", "5", "score", "2.5", "vip", "true");
    run(client, "HSET u:expired a 1");
    run(client, "HSET u:emptied b 1");
    run(client, "HSET other c 1");
    run(client, "SET u:string 1");
    check(client, "DEBUG SET-ACTIVE-EXPIRE 0", "OK");
    run(client, "EXPIRE u:expired 1");
    run(client, "HEXPIRE u:emptied 1 FIELDS 1 b");
    run(client, "HEXPIRE u:1 1 FIELDS 1 gone");
    clock.advanceMillis(2000);

    check(client, "TABLE.LOAD t FROM HASHES u:*", 2L);
    assertThat(run(client, "TABLE.QUERY 1 t SORTBY 1 __key"))
        .hasToString(
            "[[__key, age, born, photo, score, vip, zip], [TEXT, I64, DATE, BYTES, F64, BOOL,"
                + " TEXT], [[u:1, 30, 1990-01-31, \377, 1, null, 01234], [u:2, null, null, null,"
                + " 2.5, 1, 5]]]");
    check(client, "TABLE.LOAD t FROM HASHES u:1", 1L);
    assertThat(sql("SELECT COUNT(*) FROM t")).isEqualTo("[[3]]");
    check(client, "TABLE.LOAD t FROM HASHES none REPLACE", 0L);
    assertThat(sql("SELECT COUNT(*) FROM t")).isEqualTo("[[0]]");
  }

  /**
   * If no hash matches, no table may be created, because it would lack columns for the hash fields
   * in all later loads.
   */
  @Test
  void noHashes_makeNoTable() {
    check(client, "TABLE.LOAD t FROM HASHES u:* REPLACE", 0L);
    run(client, "HSET u:1 age 30");
    check(client, "TABLE.LOAD t FROM HASHES u:* REPLACE", 1L);
    assertThat(sql("SELECT age FROM t")).isEqualTo("[[30]]");
  }

  @Test
  void nxAndXx_requireThatTheTableIsNewOrExists() {
    run(client, "HSET u:1 age 30");
    assertThat(run(client, "TABLE.LOAD t FROM HASHES u:* XX")).asString().contains("no such key");
    check(client, "TABLE.LOAD t FROM HASHES u:* NX", 1L);
    assertThat(run(client, "TABLE.LOAD t FROM HASHES u:* NX")).asString().contains("BUSYKEY");
    check(client, "TABLE.LOAD t FROM HASHES u:* REPLACE XX", 1L);
    assertThat(sql("SELECT age FROM t")).isEqualTo("[[30]]");
  }

  @Test
  void keys_areDescribed_andNotTouched() {
    run(client, "SET a 1 EX 100");
    run(client, "HSET \377 f 1");
    clock.advanceMillis(30_000);
    Object hits =
        run(client, "INFO stats").toString().replaceAll("(?s).*(keyspace_hits:\\d+).*", "$1");
    check(client, "TABLE.LOAD h FROM HASHES *", 1L);
    check(client, "TABLE.LOAD t FROM KEYS ?", 3L);
    assertThat(run(client, "INFO stats")).asString().contains(hits + "\r");
    assertThat(sql("SELECT name, type, ttl, idle FROM t ORDER BY name"))
        .isEqualTo("[[a, string, 70, 30], [h, table, null, 0], [\377, hash, null, 30]]");
    assertThat(sql("SELECT bytes FROM t WHERE ttl > 0"))
        .isEqualTo("[[" + run(client, "MEMORY USAGE a") + "]]");
    check(client, "OBJECT IDLETIME \377", 30L);
  }

  @Test
  void fieldsThatAreNoColumns_areRefused_unlessTheTableChoosesOthers() {
    repeat(100_000, "'HSET', 'wide', 'f' .. i, i");
    repeat(2000, "'HSET', 'many:' .. i, 'f' .. i, i");
    run(client, "HSET binary \377 1");
    run(client, "HSET cases f7 1 F7 2");
    run(client, "HSET reserved __key 1");
    for (String pattern : List.of("wide", "many:*", "binary", "cases", "reserved")) {
      assertThat(run(client, "TABLE.LOAD t FROM HASHES " + pattern))
          .asString()
          .contains("declare the columns that you want");
    }
    check(client, "EXISTS t", 0L);
    sql("CREATE TABLE t (__key TEXT, f7 INT)");
    check(client, "TABLE.LOAD t FROM HASHES *", 2004L);
    assertThat(sql("SELECT * FROM t WHERE f7 > 0 OR __key = '1' ORDER BY __key"))
        .isEqualTo("[[cases, 1], [many:7, 7], [wide, 7]]");

    run(client, "HSET wide f7 x");
    check(
        client,
        "TABLE.LOAD t FROM HASHES * REPLACE",
        "-ERR key 'wide', column 'f7': 'x' is not a valid I32 (SQLSTATE 22P02)");
    assertThat(sql("SELECT COUNT(*) FROM t")).isEqualTo("[[2004]]");
  }

  @Test
  void forbiddenKeys_leaveNoTrace() {
    run(client, "HSET own:1 a 1");
    run(client, "HSET secret hidden 1 \377 2");
    run(client, "HSET {secret}2 hidden 1");
    run(client, "HSET blind hidden 1");
    run(client, "ACL SETUSER u on nopass +@all ~t %W~blind (+hgetall +pttl %R~own:*)");
    HydrionClient user = server.newClient();
    check(user, "AUTH u x", "OK");
    check(user, "TABLE.LOAD t FROM HASHES *", 1L);
    assertThat(run(user, "TABLE.QUERY 1 t")).hasToString("[[__key, a], [TEXT, I64], [[own:1, 1]]]");
    run(user, "DEL t");
    check(user, "TABLE.LOAD t FROM KEYS *", 1L);
    assertThat(run(user, "TABLE.SCAN 0 HASHES {secret}*")).hasToString("[0, []]");
    assertThat(run(user, "TABLE.LOAD other FROM KEYS *")).asString().startsWith("-NOPERM");
    for (String command : List.of("scan", "table.scan", "hgetall")) {
      run(client, "ACL SETUSER u clearselectors +@all -" + command);
      check(
          user,
          "TABLE.LOAD t FROM HASHES *",
          "-NOPERM User u has no permissions to run the '" + command + "' command");
    }
  }

  @Test
  void slotThatShrinksMeanwhile_givesEachKeyOnce() {
    repeat(20_000, "'SET', '{s}' .. i, 1");
    List<?> page = (List<?>) run(client, "TABLE.SCAN 0 KEYS {s}*");
    List<String> seen = names(page);
    assertThat(seen).hasSizeBetween(500, 10_000);
    List<String> kept = new ArrayList<>(seen.subList(seen.size() - 100, seen.size()));
    for (int i = 1; i <= 20_000; i++) {
      if (i % 200 == 0) {
        kept.add("{s}" + i);
      } else if (!kept.contains("{s}" + i)) {
        run(client, "DEL {s}" + i);
      }
    }
    while (!page.getFirst().equals(0L)) {
      page = (List<?>) run(client, "TABLE.SCAN " + page.getFirst() + " KEYS {s}*");
      seen.addAll(names(page));
    }
    assertThat(seen).doesNotHaveDuplicates().containsAll(kept);
  }

  private static List<String> names(List<?> page) {
    List<String> names = new ArrayList<>();
    ((List<?>) page.getLast()).forEach(row -> names.add((String) ((List<?>) row).getFirst()));
    return names;
  }

  @ParameterizedTest
  @ValueSource(strings = {"hybrid", "disk"})
  @Integration
  void coldHashes_areRead_andStayOnDisk(String engine) {
    run(client, "HSET elsewhere n 1");
    run(client, "STORE.CREATE s MAXMEMORY 2mb POLICY allkeys-lru ENGINE " + engine);
    client = in(server, "s");
    for (int i = 1; i <= 3000; i++) {
      String key = (i % 2 == 0 ? "{s}" : "") + i;
      run(client, "HSET " + key + " n " + i + " text " + "x".repeat(i % 3 == 0 ? 3000 : 60));
    }
    clock.advanceMillis(30_000);
    check(client, "STORE.ALTER s MAXMEMORY 100mb", "OK");
    long used = number(server, "s", "used_memory");
    assertThat(number(server, "s", "keys_on_disk")).isGreaterThan(300);
    sql("CREATE TABLE t (n INT)");
    check(client, "TABLE.LOAD t FROM HASHES *", 3000L);
    assertThat(sql("SELECT COUNT(DISTINCT n) FROM t")).isEqualTo("[[3000]]");
    run(client, "DEL t");
    check(client, "TABLE.LOAD t FROM KEYS *", 3000L);
    assertThat(sql("SELECT DISTINCT type, idle FROM t")).isEqualTo("[[hash, 30]]");
    String first = " IN ('1', '{s}2', '3', '{s}6', 'elsewhere')";
    assertThat(sql("SELECT sum(n) FROM hashes('*') AS h (n INT) WHERE __key" + first))
        .isEqualTo("[[12]]");
    assertThat(sql("SELECT count(*), min(idle) FROM keys('*') WHERE name" + first))
        .isEqualTo("[[4, 30]]");
    run(client, "DEL t");
    assertThat(number(server, "s", "used_memory")).isLessThan(used + 10_000);
  }

  @Test
  void replica_getsTheRows_notTheCommand() {
    run(client, "SET a 1");
    clock.advanceMillis(30_000); // idle times are not replicated
    Hydrion replica = start("replica", "replicaof 127.0.0.1 " + server.port());
    awaitSync(server, replica);
    check(client, "TABLE.LOAD t FROM KEYS a", 1L);
    awaitSync(server, replica);
    assertThat(SqlChangesTest.sql(replica.client(), "t", "SELECT idle FROM t")).isEqualTo("[[30]]");
  }
}
