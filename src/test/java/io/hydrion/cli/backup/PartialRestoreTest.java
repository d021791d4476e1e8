package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestKeys;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PartialRestoreTest extends Deployments {
  private static final List<String> WRITES =
      List.of(
          "SET x:string 1 PXAT 4102444800000",
          "RPUSH x:list a b",
          "SADD x:set a",
          "ZADD x:zset 1.5 a",
          "HSET x:hash f 1 g 2",
          "HPEXPIREAT x:hash 4102444800001 FIELDS 1 f",
          "XADD x:stream 1-1 f v",
          "XGROUP CREATE x:stream readers 0",
          "JSON.SET x:json $ [1]",
          "BF.ADD x:filter a",
          "VADD x:vectors VALUES 2 1 0 a",
          "TS.ADD x:series 1 2",
          "TABLE.CREATE x:table SCHEMA 1 id I64",
          "TABLE.INSERT x:table ROWS 1 7");

  private static final List<String> READS =
      List.of(
          "PEXPIRETIME x:string",
          "LRANGE x:list 0 -1",
          "SMEMBERS x:set",
          "ZSCORE x:zset a",
          "HPEXPIRETIME x:hash FIELDS 2 f g",
          "XINFO GROUPS x:stream",
          "JSON.GET x:json",
          "BF.EXISTS x:filter a",
          "VCARD x:vectors",
          "TS.GET x:series",
          "TABLE.QUERY 1 x:table");

  private static List<String> content(Hydrion server) {
    return READS.stream().map(command -> call(server, command)).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"server", "group", "cluster"})
  @Integration
  void keysOfAllTypes_comeBackBesideLiveData_andNothingElseDoes(String kind) throws IOException {
    Hydrion source = cluster(2).getFirst();
    WRITES.forEach(command -> call(source, command));
    call(source, "SET other old");
    call(source, "EVENT.APPEND x:events data");
    call(source, "ACL SETUSER reader on");
    call(source, "FT.CREATE old PREFIX 1 x: SCHEMA g NUMERIC");
    source.client().call("FUNCTION", "LOAD", LIBRARY);
    String key = TestKeys.write(directory.resolve("key"), 1).toString();
    assertSucceeds(backup(source.port(), "--key-file", key));
    TestGroup group = kind.equals("group") ? group() : null;
    Hydrion target =
        group != null ? group.first : kind.equals("server") ? server() : cluster(3).getFirst();
    call(target, "SET live 1");
    call(target, "FT.CREATE new PREFIX 1 x: SCHEMA g NUMERIC");

    int port = group != null ? group.proxyPort : target.port();
    assertSucceeds(restore(port, "--match", "x:*", "--key-file", key));

    assertThat(output()).contains("Keys restored: 11.");
    assertThat(content(target)).isEqualTo(content(source));
    assertThat(call(target, "DBSIZE")).isEqualTo("12");
    assertThat(call(target, "EVENT.READ x:events")).doesNotContain("data");
    assertThat(call(target, "FUNCTION LIST")).isEqualTo("[]");
    assertThat(call(target, "ACL USERS")).isEqualTo("[default]");
    assertThat(call(target, "FT._LIST")).isEqualTo("[new]");
    soon().until(() -> call(target, "FT.SEARCH new @g:[2,2] NOCONTENT").contains("x:hash"));
  }

  @Test
  void existingKeys_areReplacedOnlyOnRequest_andNeverByExpiredOnes() throws IOException {
    Hydrion server = server();
    call(server, "MSET a old b old c old");
    inStore(server, "3", "SET a three");
    call(server, "HSETEX groups PX 500 FIELDS 1 f old");
    call(server, "SET gone old PX 500");
    assertSucceeds(backup(server.port()));
    soon().until(() -> call(server, "EXISTS gone").equals("0"));
    call(server, "MSET a new gone new groups new");
    call(server, "DEL b");
    inStore(server, "3", "DEL a");

    assertSucceeds(restore(server.port(), "--db", "0", "--match", "[abg]*"));
    assertThat(output()).contains("restored: 1.", "without --replace: 1.");
    assertThat(call(server, "MGET a b gone")).isEqualTo("[new, old, new]");
    assertThat(inStore(server, "3", "EXISTS a")).isEqualTo("0");

    assertSucceeds(restore(server.port(), "--match", "[ag]*", "--replace"));
    assertThat(output()).contains("restored: 2, of which 1 have replaced");
    assertThat(call(server, "MGET a gone groups")).isEqualTo("[old, new, new]");
    assertThat(inStore(server, "3", "GET a")).isEqualTo("three");

    assertSucceeds(restore(1, "--check", "--db", "3"));
    assertThat(output()).contains("have expired: 1.");
    assertFails(restore(server.port(), "--match", "typo*"), "no such keys");
    assertFails(restore(server.port(), "--store", "typo"), "no store 'typo'");
    assertThat(restore(server.port(), "--replace")).isNotZero();
    assertThat(output()).contains("--replace needs");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  @Integration
  void store_isFoundByItsName_orCreated_andGivesNoKeyATtl(int nodes) throws IOException {
    Hydrion server = nodes == 1 ? server() : cluster(nodes).getFirst();
    fillStores(server);
    assertSucceeds(backup(server.port()));
    String expiry = inStore(server, "brief", "PEXPIRETIME k59");
    call(server, "STORE.DROP brief");
    call(server, "STORE.CREATE other NUMBER 16");
    inStore(server, "cold", "DEL k1");

    assertSucceeds(restore(server.port(), "--store", "brief"));
    assertThat(output()).contains("Created the store 'brief'", "restored: 60.");
    assertThat(call(server, "STORE.INFO brief")).contains("ttl, 1000");
    assertThat(inStore(server, "brief", "PEXPIRETIME k0")).isEqualTo("-1");
    assertThat(inStore(server, "brief", "PEXPIRETIME k59")).isEqualTo(expiry);
    assertThat(inStore(server, "other", "DBSIZE")).isEqualTo("0");
    assertThat(inStore(server, "cold", "EXISTS k1")).isEqualTo("0");

    assertSucceeds(restore(server.port(), "--store", "cold"));
    assertThat(inStore(server, "cold", "GETRANGE k1 -5 -1")).isEqualTo("cold1");

    String stores = call(server, "STORE.LIST");
    call(server, "STORE.DROP cold");
    assertSucceeds(restore(server.port(), "--store", "cold"));
    assertThat(call(server, "STORE.LIST")).as("the same numbers").isEqualTo(stores);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "CONFIG SET maxmemory 12mb maxmemory-policy allkeys-lru",
        "STORE.ALTER default MAXMEMORY 4mb POLICY allkeys-lru",
        "CONFIG SET maxmemory 12mb"
      })
  @Integration
  void targetThatIsTooSmall_keepsItsKeysAndTakesWrites_unlessItMayEvict(String limit)
      throws IOException {
    Hydrion source = server();
    for (int i = 0; i < 400; i++) {
      call(source, "SETRANGE k" + i + " 50000 x"); // takes far more memory than its payload
    }
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    call(target, "SET live 1");
    assertThat(call(target, limit)).isEqualTo("OK");

    assertFails(restore(target.port(), "--match", "*"), "nearly full");
    assertThat(call(target, "SET next 1")).isEqualTo("OK");
    assertThat(KeptServers.info(target.client(), "evicted_keys")).isEqualTo("0");
    assertThat(Integer.parseInt(call(target, "DBSIZE"))).isGreaterThan(50);

    int status = restore(target.port(), "--match", "*", "--allow-eviction");
    if (limit.contains("lru")) {
      assertSucceeds(status);
      assertThat(output()).contains("The target has evicted");
    } else {
      assertFails(status, "nearly full");
    }
  }
}
