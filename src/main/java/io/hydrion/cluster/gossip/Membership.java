package io.hydrion.cluster.gossip;

import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.config.Settings;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the cluster that this node belongs to, and the former clusters that it must not rejoin by
 * itself. Thread-safe.
 *
 * <p>A node that is removed keeps following its cluster, so that it can redirect clients. Only the
 * saved {@link NodeIdentity} changes, which takes effect at the next start or reset.
 */
public final class Membership {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);
  private static final int FORMER_MAX = 16;

  private final String id;
  private final Settings settings;
  private final Disk disk;
  private final Path directory;
  private volatile @Nullable String cluster;
  private volatile List<String> former;

  /** The former cluster that CLUSTER MEET most recently asked this node to rejoin. */
  private volatile @Nullable String invitation;

  // The following fields are guarded by this.
  private NodeIdentity saved;
  private boolean isJoining;
  private boolean isClosed;

  public Membership(NodeIdentity identity, Settings settings, Disk disk, Path directory) {
    this.settings = settings;
    this.disk = disk;
    this.directory = directory;
    saved = identity;
    id = identity.id();
    cluster = identity.cluster();
    former = identity.former();
    isJoining = identity.returns();
  }

  /** The ID of this node's cluster; null while it is looking for one. */
  public @Nullable String cluster() {
    return cluster;
  }

  /**
   * Whether this node has been removed from a cluster. Such a node neither uses seeds nor acts as
   * one.
   */
  public boolean isDetached() {
    return !former.isEmpty();
  }

  public boolean usesSeeds() {
    return !isDetached() && !settings.get(CLUSTER_SEEDS).isBlank();
  }

  /**
   * Whether this node is in the process of joining its cluster, possibly after an earlier removal.
   */
  public synchronized boolean isJoining() {
    return isJoining;
  }

  /** Whether this node has left by itself, to join again at its next start. */
  public synchronized boolean returns() {
    return saved.returns();
  }

  public synchronized void join(String other) throws IOException {
    List<String> rest =
        former.stream().filter(each -> !ClusterIds.areRelated(each, other)).toList();
    save(new NodeIdentity(id, other, false, rest, saved.address()));
    cluster = other;
    former = rest;
    isJoining = true;
    LOG.info("Node {} belongs to cluster {}", id, other);
  }

  /**
   * Moves this node to the cluster that replaced its own in a recovery, even if the change cannot
   * be saved yet.
   */
  public synchronized void follow(String successor) throws IOException {
    cluster = successor;
    if (saved.cluster() != null) {
      save(new NodeIdentity(id, successor, saved.returns(), former, saved.address()));
    }
  }

  /**
   * Saves this node's address, so that a node started from a copy of its directory can check
   * whether the original is still running.
   */
  public synchronized void runsAt(String address) {
    try {
      save(new NodeIdentity(id, saved.cluster(), saved.returns(), saved.former(), address));
    } catch (IOException e) {
      // Failing to save the address is not fatal, because the leader also rejects a second node
      // with the same ID.
      LOG.warn("Cannot save where this node runs: {}", e.toString());
    }
  }

  /**
   * Ends the joining state once a topology lists this node. A rejoining node stays in that state,
   * because the topology may predate its removal.
   */
  public synchronized void arrive() {
    isJoining &= saved.returns();
  }

  /** Saves this node's membership once the leader has confirmed that it is in the topology. */
  public synchronized void confirm() throws IOException {
    if (isJoining || !Objects.equals(saved.cluster(), cluster)) {
      save(new NodeIdentity(id, cluster, false, former, saved.address()));
      isJoining = false;
    }
  }

  public synchronized void planReturn(boolean returns) throws IOException {
    save(new NodeIdentity(id, cluster, returns, former, saved.address()));
    isJoining = false;
  }

  /** Makes the removed node start without a cluster next time, unless it plans to rejoin. */
  public synchronized void release(boolean wasAlone) throws IOException {
    if (!saved.returns()) {
      save(alone(id, wasAlone));
    }
  }

  /**
   * Saves the identity that the node has after CLUSTER RESET. Later changes to this object are not
   * saved.
   */
  public synchronized void reset(String nextId, boolean wasAlone) throws IOException {
    alone(nextId, wasAlone).save(disk, directory);
    isClosed = true;
  }

  private NodeIdentity alone(String nextId, boolean wasAlone) {
    List<String> next = new ArrayList<>(former);
    String own = cluster;
    if (own != null && (!wasAlone || usesSeeds())) {
      next.add(own);
    }
    if (next.size() > FORMER_MAX) {
      next.removeFirst();
    }
    return new NodeIdentity(nextId, null, false, next, saved.address());
  }

  private void save(NodeIdentity next) throws IOException {
    if (!isClosed && !next.equals(saved)) {
      next.save(disk, directory);
      saved = next;
    }
  }

  /**
   * Accepts gossip from a former cluster again. Returns false if the ID is not that of a former
   * cluster.
   */
  public boolean invite(String by) {
    boolean isFormer = isFormer(by);
    if (isFormer) {
      invitation = by;
    }
    return isFormer;
  }

  private boolean isFormer(String other) {
    return former.stream().anyMatch(each -> ClusterIds.areRelated(each, other));
  }

  /** Labels gossip with this node's cluster: {@code [length, 1 byte][id][message]}. */
  public byte[] label(byte[] message) {
    byte[] own = Objects.requireNonNullElse(cluster, "").getBytes(UTF_8);
    return ByteBuffer.allocate(1 + own.length + message.length)
        .put((byte) own.length)
        .put(own)
        .put(message)
        .array();
  }

  /**
   * Strips the cluster label from a gossip message. Returns null if the label is missing, or names
   * a former cluster, whose gossip would trigger a merge.
   */
  public byte @Nullable [] admit(byte[] labeled) {
    if (labeled.length == 0 || labeled[0] < 0 || labeled[0] >= labeled.length) {
      return null;
    }
    String sender = new String(labeled, 1, labeled[0], UTF_8);
    return isFormer(sender) && !ClusterIds.areRelated(sender, invitation)
        ? null
        : Arrays.copyOfRange(labeled, 1 + labeled[0], labeled.length);
  }
}
