package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresSocket.NONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.module.table.service.TableModule;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The PostgreSQL port of replicas, replication groups and sharded clusters. */
@Integration
class PostgresFailoverTest extends PostgresFixture {
  private static PostgresSocket connect(Hydrion node) throws IOException {
    return PostgresSocket.open(
        TestServers.settings(node).get(TableModule.POSTGRES_PORT), "default");
  }

  @Test
  void group_keepsSessionsOnAllNodesThroughAFailover() throws IOException {
    try (TestGroup group = new TestGroup(directory);
        PostgresSocket first = connect(group.first);
        PostgresSocket second = connect(group.second);
        PostgresSocket witness = connect(group.witness)) {
      second.query("CREATE TABLE t (n int)");
      List<PostgresSocket> clients = List.of(first, second, witness);
      for (PostgresSocket client : clients) {
        client.send('P', "add", "INSERT INTO t VALUES (1)", NONE).sync();
        insert(client);
      }
      witness.query("CREATE VIEW v AS SELECT count(*) AS n FROM t, keys('t')");
      for (PostgresSocket client : clients) {
        assertThat(client.query("TABLE v")).as(client.lastError).isEqualTo("T [3] <SELECT 1> ZI");
      }
      String declare =
          "DECLARE c CURSOR WITH HOLD FOR " + PostgresProtocolTest.LARGE + " LIMIT 2000";
      first.query(declare);
      assertThat(witness.query("BEGIN; DELETE FROM t; CREATE VIEW w AS TABLE v; TABLE w"))
          .endsWith("T [0] <SELECT 1> ZT");
      group.failOver();
      assertThat(witness.query("COMMIT")).isEqualTo("E40001 ZI");

      for (PostgresSocket client : clients) {
        insert(client);
      }
      // The first node's cursor is lost, and must not be mistaken for one on the new primary.
      witness.query(declare);
      assertThat(first.query("FETCH ALL c")).endsWith("E34000 ZI");
      assertThat(witness.query("FETCH ALL c")).endsWith("<FETCH 2000> ZI");

      first.send('Q', "SET statement_timeout = 0; " + PostgresProtocolTest.ENDLESS);
      PostgresProtocolTest.awaitQuery(group.second, true);
      first.cancel(first.secret);
      assertThat(first.answers()).isEqualTo("<SET> E57014 ZI");
      PostgresProtocolTest.awaitQuery(group.second, false);
      assertThat(first.query("TABLE v")).isEqualTo("T [6] <SELECT 1> ZI");
    }
  }

  private static void insert(PostgresSocket client) throws IOException {
    assertThat(client.send('B', "", "add", NONE, NONE, NONE).send('E', "", 0).sync())
        .as(client.lastError)
        .isEqualTo("2 <INSERT 0 1> ZI");
  }

  @Test
  void replica_saysThatItIsReadOnly_untilItIsPromoted() throws Exception {
    start();
    command("REPLICAOF", "127.0.0.1", "" + TestPorts.free());
    try (PostgresSocket client = connect(server)) {
      assertThat(client.settings).containsEntry("in_hot_standby", "on");
      assertThat(client.query("SELECT 1; CREATE TABLE t (n int)")).endsWith("<SELECT 1> E25006 ZI");
      assertThatThrownBy(() -> jdbc("targetServerType=primary"))
          .hasMessageContaining("targetServerType");
      command("REPLICAOF", "NO", "ONE");
      assertThat(client.query("CREATE TABLE t (n int)")).isEqualTo("<CREATE TABLE> ZI");
      assertThat(client.settings).containsEntry("in_hot_standby", "off");
    }
  }

  @Test
  void shardedCluster_forwardsEachStatementToItsTables() throws IOException {
    LocalQuorum quorum = new LocalQuorum();
    try (Hydrion one = startShard(quorum, 0);
        Hydrion two = startShard(quorum, 1);
        PostgresSocket client = connect(one)) {
      // The keys a and b belong to different shards.
      for (String table : List.of("a", "b", "\"{a}2\"")) {
        assertThat(
                client.query(
                    "CREATE TABLE " + table + " AS " + PostgresProtocolTest.LARGE + " LIMIT 2000"))
            .isEqualTo("<SELECT 2000> ZI");
      }
      client.query("COPY a (n) FROM STDIN");
      assertThat(client.send('d', Bytes.of("1")).send('c').answers()).isEqualTo("<COPY 1> ZI");
      assertThat(client.query("SELECT * FROM a JOIN \"{a}2\" USING (n)"))
          .endsWith("<SELECT 2001> ZI");
      assertThat(KeptServers.run(two.client(), "INFO", "commandstats"))
          .contains("table.cursor|read");
      assertThat(client.query("SELECT * FROM a JOIN b USING (n)")).isEqualTo("E0A000 ZI");
    }
  }

  @Test
  void shardedCluster_keepsATransactionInOneSlot() throws IOException {
    LocalQuorum quorum = new LocalQuorum();
    try (Hydrion one = startShard(quorum, 0);
        Hydrion two = startShard(quorum, 1);
        PostgresSocket client = connect(one);
        PostgresSocket other = connect(two)) {
      client.query("CREATE TABLE b AS SELECT 1 AS n");
      String create =
          "BEGIN; CREATE TABLE a (n int PRIMARY KEY DEFAULT 2); CREATE TABLE \"{a}2\" AS SELECT 3;"
              + " INSERT INTO a DEFAULT VALUES;";
      String keys =
          "SELECT conname, adbin FROM pg_constraint JOIN pg_attrdef ON adrelid = conrelid";
      assertThat(client.query(create + "TABLE b; TABLE a;" + keys))
          .as(client.lastError)
          .endsWith("T [1] <SELECT 1> T [2] <SELECT 1> T [a_pkey, 2] <SELECT 1> ZT");
      assertThat(other.query(keys)).isEqualTo("T <SELECT 0> ZI");
      // The other client is connected to the node that has the slot.
      assertThat(other.query(create + keys + "; ROLLBACK"))
          .endsWith("T [a_pkey, 2] <SELECT 1> <ROLLBACK> ZI");
      assertThat(client.query("SAVEPOINT s; DELETE FROM b")).isEqualTo("<SAVEPOINT> E0A000 ZE");
      assertThat(client.query("ROLLBACK TO s; CREATE VIEW v AS SELECT 1"))
          .isEqualTo("<ROLLBACK> E25001 ZE");
      assertThat(client.query("ROLLBACK TO s; COMMIT")).isEqualTo("<ROLLBACK> <COMMIT> ZI");
      assertThat(other.query("SELECT * FROM a, \"{a}2\"; TABLE b"))
          .isEqualTo("T [2, 3] <SELECT 1> T [1] <SELECT 1> ZI");

      client.query("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE a");
      other.query("DELETE FROM a");
      assertThat(client.query("TABLE a; TABLE b")).isEqualTo("T [2] <SELECT 1> E0A000 ZE");
    }
  }

  private Hydrion startShard(LocalQuorum quorum, int half) throws IOException {
    Hydrion node =
        TestServers.start(
            KeptServers.config(
                Files.createTempDirectory(directory, "node"),
                "cluster-enabled",
                "yes",
                "cluster-rebalance",
                "no",
                "cluster-secret",
                "s3cret",
                "postgres-port",
                "" + TestPorts.free()),
            quorum);
    BitSet slots = new BitSet();
    slots.set(half * Slots.COUNT / 2, (half + 1) * Slots.COUNT / 2);
    quorum
        .propose(
            new TopologyChange.Assign(
                slots, KeptServers.run(node.client(), "CLUSTER", "MYID"), true))
        .join();
    return node;
  }
}
