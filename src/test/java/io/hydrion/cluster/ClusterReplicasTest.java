package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.awaitReply;
import static io.hydrion.cluster.TwoNodes.call;
import static io.hydrion.cluster.TwoNodes.id;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.Integration;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests restarts and full disks in a cluster shard. The node that founded the cluster starts as a
 * replica and keeps running.
 */
@Integration
class ClusterReplicasTest extends RealNodes {
  private Hydrion founder;

  ClusterReplicasTest() {
    super("cluster-node-timeout", "2000", "shutdown-timeout", "0");
  }

  private Hydrion join(String name, Disk disk, String... settings) throws IOException {
    String[] seeds = {"cluster-seeds", "127.0.0.1:" + founder.port() + "@" + founder.clusterPort()};
    Hydrion node =
        start(name, disk, Stream.of(seeds, settings).flatMap(Stream::of).toArray(String[]::new));
    awaitReply(node, "CLUSTER NODES", id(founder), id(node));
    return node;
  }

  /** Forms a cluster of a primary and a replica, and returns the primary. */
  private Hydrion form(Disk foundersDisk, String... settings) throws IOException {
    founder = start("founder", foundersDisk, settings);
    Hydrion primary = join("node", new FileDisk(), settings);
    awaitReply(primary, "CLUSTER ADDSLOTSRANGE 0 16383", "OK");
    awaitReply(founder, "CLUSTER REPLICATE " + id(primary), "OK");
    awaitReply(primary, "SET a 1", "OK");
    awaitReply(primary, "CLUSTER INFO", "cluster_shard_tolerance:1");
    return primary;
  }

  private static void stop(Hydrion node) {
    assertThat(node.requestStop(Set.of())).isTrue();
    node.close();
  }

  @ParameterizedTest
  @CsvSource({"appendonly, yes, true", "save, 3600 1, true", "save, '', false"})
  void withoutAutoRecovery_inSyncShardResumesAfterARestart_onlyIfItsFilesHaveAllWrites(
      String setting, String value, boolean resumes) throws Exception {
    String[] settings = {"cluster-acks", "in-sync", "cluster-auto-recovery", "no", setting, value};
    Hydrion node = start("node", new FileDisk(), settings);
    awaitReply(node, "CLUSTER ADDSLOTSRANGE 0 16383", "OK");
    awaitReply(node, "SET a 1", "OK");
    stop(node);

    node = start("node", new FileDisk(), settings);

    if (!resumes) {
      awaitReply(node, "CLUSTER INFO", "cluster_slots_fail:16384");
      assertThat(call(node, "GET a")).startsWith("CLUSTERDOWN");
      assertThat(call(node, "CLUSTER FAILOVER FORCE")).isEqualTo("OK");
    }
    awaitReply(node, "GET a", resumes ? "1" : "null");
    assertThat(call(node, "CLUSTER FAILOVER FORCE")).contains("to a replica");
  }

  @ParameterizedTest
  @CsvSource({"appendonly, yes", "save, 3600 1"})
  void formerPrimaryAndReplica_resumeAfterARestart(String setting, String value) throws Exception {
    Hydrion node = form(new FileDisk(), setting, value);
    call(node, "EVENT.APPEND orders paid");

    for (int restart = 1; restart <= 2; restart++) {
      stop(node);
      awaitReply(founder, "SET a " + restart, "OK");
      node = join("node", new FileDisk(), setting, value);

      awaitReply(node, "INFO replication", "master_link_status:up");
      assertThat(call(founder, "INFO stats")).contains("sync_full:0");
      assertThat(call(founder, "WAIT 1 0")).isEqualTo("1");
      awaitReply(node, "DEBUG DIGEST", call(founder, "DEBUG DIGEST"));

      // Only the primary may delete expired keys and fields, even if the replica starts without
      // knowing its role.
      call(founder, "DEBUG SET-ACTIVE-EXPIRE 0");
      call(founder, "SET brief" + restart + " v PX 20");
      call(founder, "HSETEX hash" + restart + " PX 20 FIELDS 1 f v");
      awaitReply(node, "INFO keyspace", "keys=" + call(founder, "DBSIZE"));
    }
  }

  @Test
  void formerPrimaryWithEventsThatItsSuccessorLacks_doesNotResumeAtItsSnapshot() throws Exception {
    Hydrion node = form(new FileDisk());
    assertThat(call(node, "SAVE")).isEqualTo("OK");
    call(node, "SET a 2");
    awaitReply(founder, "DEBUG DIGEST", call(node, "DEBUG DIGEST"));
    call(founder, "CLIENT PAUSE 1000000 WRITE");
    call(node, "CONFIG SET min-replicas-sync-timeout 1");
    assertThat(call(node, "EVENT.APPEND orders lost")).startsWith("UNCONFIRMED");
    node.close();
    awaitReply(founder, "ROLE", "master,");
    call(founder, "CLIENT UNPAUSE");

    node = join("node", new FileDisk());

    awaitReply(node, "INFO replication", "master_link_status:up");
    assertThat(call(node, "CLUSTER INFO")).contains("cluster_quarantine_files:1");
  }

  @Test
  void replicaThatRefusesWrites_isNoSpare_andIsPassedOverAtAShutdown() throws Exception {
    Map<String, FullDisk> disks = Map.of("founder", new FullDisk(), "other", new FullDisk());
    Hydrion primary = form(disks.get("founder"), "save", "3600 1");
    Hydrion other = join("other", disks.get("other"), "save", "3600 1");
    awaitReply(other, "CLUSTER REPLICATE " + id(primary), "OK");
    awaitReply(primary, "CLUSTER INFO", "cluster_shard_tolerance:2", "quorum_tolerance:1");
    String replicas = call(primary, "CLUSTER REPLICAS " + id(primary));
    Hydrion first =
        Stream.of(founder, other)
            .min(Comparator.comparing(node -> replicas.indexOf(id(node))))
            .orElseThrow();

    disks.get(first == founder ? "founder" : "other").setFreeSpace(0);
    call(first, "BGSAVE");

    awaitReply(primary, "CLUSTER INFO", "cluster_shard_tolerance:1", "refuses writes");
    assertThat(primary.requestStop(Set.of())).isTrue();
    awaitReply(first == founder ? other : founder, "SET a 2", "OK");
  }
}
