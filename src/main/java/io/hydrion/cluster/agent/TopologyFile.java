package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The newest topology that a node has seen. It is saved in the background, because a node that does
 * not vote has no Raft log, and may be the only survivor. A node also starts with the users and
 * settings in it. Thread-safe.
 */
final class TopologyFile {
  private static final Logger LOG = LoggerFactory.getLogger(TopologyFile.class);

  private static final String NAME = "topology.json";
  private static final int BYTES_MAX = 16 << 20;
  private static final long CLOSE_SECONDS_MAX = 10;

  /** A topology, and the id of the cluster that has agreed on it. */
  record Known(String cluster, Topology topology) {}

  private final Disk disk;
  private final Path directory;
  private final SerialExecutor writer = new SerialExecutor("hydrion-topology-file");
  private volatile Known newest = new Known("", Topology.EMPTY);

  // Whether a save of the topology is scheduled. Guarded by this.
  private boolean isPending;

  // Whether saving the topology has failed. Only the writer thread uses it.
  private boolean hasFailed;

  private boolean isRenamed;

  TopologyFile(Disk disk, Path directory, @Nullable String clusterName) {
    this.disk = disk;
    this.directory = directory;
    try {
      Known saved = JsonFile.read(disk, directory.resolve(NAME), Known.class, BYTES_MAX);
      if (saved != null) {
        newest = new Known(saved.cluster, saved.topology.underName(clusterName));
        isRenamed =
            !List.copyOf(newest.topology.nodes()).equals(List.copyOf(saved.topology.nodes()));
      }
    } catch (IOException e) {
      LOG.warn("Cannot read {}; the leader will send the topology: {}", NAME, e.toString());
    }
  }

  /** Whether the file had addresses from another {@code cluster-name} when the node started. */
  boolean isRenamed() {
    return isRenamed;
  }

  Known newest() {
    return newest;
  }

  /**
   * Refuses to start if {@code cluster-shards} or {@code cluster-witness} differs from what the
   * saved topology records for this node.
   */
  void requireSameMode(String id, NodeInfo info) throws IOException {
    Node saved = newest.topology.node(id);
    if (saved != null
        && (!saved.info().hasModeOf(info) || saved.info().isWitness() != info.isWitness())) {
      throw new IOException(
          "This directory belongs to a node with cluster-shards %s and cluster-witness %s. These cannot change: set them again, or use an empty directory."
              .formatted(
                  saved.info().group() == null ? 0 : 1, saved.info().isWitness() ? "yes" : "no"));
    }
  }

  /**
   * Records a topology and saves it in the background. Ignores older topologies, which a voter sees
   * while replaying its Raft log.
   */
  synchronized void remember(@Nullable String cluster, Topology topology) {
    if (cluster != null
        && (!cluster.equals(newest.cluster) || topology.epoch() > newest.topology.epoch())) {
      newest = new Known(cluster, topology);
      if (!isPending) {
        isPending = true;
        writer.execute(this::save);
      }
    }
  }

  /** Completes once the saves that are scheduled have ended. */
  CompletableFuture<Boolean> flush() {
    return writer.call(() -> true);
  }

  private void save() {
    synchronized (this) {
      isPending = false;
    }
    try {
      JsonFile.write(disk, directory, NAME, newest);
      hasFailed = false;
    } catch (IOException e) {
      if (!hasFailed) {
        LOG.warn("Cannot save {}, which a recovery may need: {}", NAME, e.toString());
      }
      hasFailed = true;
    }
  }

  /** Waits until the last topology has been written to disk. */
  void close() {
    writer.shutdown();
    Uninterruptibles.run(() -> writer.awaitTermination(CLOSE_SECONDS_MAX, TimeUnit.SECONDS));
  }
}
