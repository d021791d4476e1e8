package io.hydrion.cluster.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class HeartbeatsTest {
  private static final Path DIRECTORY = Path.of("cluster");

  private final ManualClock clock = new ManualClock();
  private final ClusterBus own = new ClusterBus("new", isLocal -> "", null, clock);
  private final ClusterBus other = new ClusterBus("other", isLocal -> "", null, clock);
  private final BlockingQueue<Runnable> loop = new LinkedBlockingQueue<>();

  @AfterEach
  void closeAll() {
    own.close();
    other.close();
  }

  /**
   * The former leader has lost its data directory and restarted as a new node, while another node
   * still remembers it as the leader.
   */
  @Test
  void rumorOfALeaderThatIsGone_diesOut() throws Exception {
    own.listen(List.of("127.0.0.1"), 0);
    other.listen(List.of("127.0.0.1"), 0);
    Heartbeats heartbeats = heartbeats();
    own.serve(Kind.REPORT, report -> CompletableFuture.completedFuture(answer(heartbeats, report)));
    AtomicInteger asked = new AtomicInteger();
    byte[] rumor =
        "{\"leader\":\"gone\",\"address\":\"127.0.0.1:%d\"}".formatted(own.port()).getBytes(UTF_8);
    other.serve(
        Kind.REPORT,
        report -> {
          asked.incrementAndGet();
          return CompletableFuture.completedFuture(rumor);
        });
    NodeInfo info = TestNodes.info("127.0.0.1", 1, own.port(), "", "", 1);
    Heartbeat report =
        new Heartbeat(
            "new", info, 0, false, 0, Set.of(), Set.of(), false, true, false, true, false, false,
            false, false);

    for (int i = 0; i < 10; i++) {
      heartbeats.send(() -> report, false, List.of(), null, 0, 60_000, verdict -> {});
      loop.take().run();
    }

    assertThat(asked).as("reports to other nodes").hasValueGreaterThan(1);
  }

  private Heartbeats heartbeats() {
    Membership membership =
        new Membership(
            new NodeIdentity("new", "cluster", false, List.of(), null),
            new Settings(Config.defaults()),
            new SimulatedDisk(new Random(1)),
            DIRECTORY);
    Voters voting =
        new Voters(
            "new",
            DIRECTORY,
            new FileDisk(),
            new RaftEncryption(null),
            own,
            clock,
            node -> null,
            membership::cluster,
            () -> 1000,
            (cluster, topology) -> {});
    return new Heartbeats(
        "new",
        own,
        loop::add,
        membership,
        voting,
        () -> null,
        () -> Topology.EMPTY,
        node -> null,
        () -> "127.0.0.1:" + other.port());
  }

  private static byte[] answer(Heartbeats heartbeats, byte[] report) {
    try {
      return heartbeats.answer(report);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
