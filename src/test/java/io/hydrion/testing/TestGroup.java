package io.hydrion.testing;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Set;

/**
 * A replication group of a primary, a replica and a witness, which has the proxy and Sentinel
 * ports.
 */
public final class TestGroup implements AutoCloseable {
  public final int proxyPort = TestPorts.free();
  public final int sentinelPort = TestPorts.free();

  /** The node that is the primary until a failover. */
  public final Hydrion first;

  public final Hydrion second;
  public final Hydrion witness;
  private final LocalQuorum quorum = new LocalQuorum();

  /**
   * @param directives names and values for the two nodes with data
   */
  public TestGroup(Path directory, String... directives) throws IOException {
    first = start(directory, directives);
    second = start(directory, directives);
    witness =
        start(
            directory,
            "cluster-witness",
            "yes",
            "cluster-proxy-port",
            "" + proxyPort,
            "sentinel-port",
            "" + sentinelPort);
    BitSet all = new BitSet();
    all.set(0, Slots.COUNT);
    quorum.propose(new TopologyChange.Assign(all, id(first), false)).join();
    quorum.propose(new TopologyChange.Replicate(id(second), id(first))).join();
    awaitReplica(second, first);
  }

  private Hydrion start(Path directory, String... more) throws IOException {
    String[] settings = {
      "cluster-shards",
      "1",
      "cluster-secret",
      "s3cret",
      "repl-diskless-sync-delay",
      "0",
      "search-timeout",
      "0",
      "postgres-port",
      "" + TestPorts.free(),
      "http-port",
      "" + TestPorts.free()
    };
    return TestServers.start(
        KeptServers.config(Files.createTempDirectory(directory, "node"), settings, more), quorum);
  }

  private static String id(Hydrion node) {
    return KeptServers.run(node.client(), "CLUSTER", "MYID");
  }

  private void awaitReplica(Hydrion replica, Hydrion primary) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                KeptServers.run(replica.client(), "CLUSTER", "INFO").contains("cluster_ready:1")
                    && KeptServers.run(primary.client(), "INFO")
                        .contains("port=" + replica.port() + ",state=online"));
    quorum.propose(new TopologyChange.InSync(id(primary), Set.of(id(replica)), 0)).join();
  }

  public List<Hydrion> nodes() {
    return List.of(first, second, witness);
  }

  /** Makes the second node the primary, and the first its replica. */
  public void failOver() {
    second.client().call("CLUSTER", "FAILOVER");
    awaitReplica(first, second);
    assertThat(KeptServers.info(second.client(), "sync_full")).isEqualTo("0");
  }

  @Override
  public void close() {
    nodes().reversed().forEach(Hydrion::close);
  }
}
