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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Which cluster a node belongs to, and which ones it stays away from. Thread-safe.
 *
 * <p>A node that is removed keeps following its cluster, so that it can redirect clients. Only the
 * saved {@link NodeIdentity} changes, which takes effect at the next start or reset.
 */
public final class Membership {
  private static final Logger LOG = LogManager.getLogger(Membership.class);
  private static final int FORMER_MAX = 16;

  private final String id;
  private final Settings settings;
  private final Disk disk;
  private final Path directory;
  private volatile @Nullable String cluster;
  private volatile List<String> former;

  /** The former cluster that CLUSTER MEET has last asked it to rejoin. */
  private volatile @Nullable String invitation;

  // Guarded by this:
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

  /** The id of its cluster; null: it is looking for one. */
  public @Nullable String cluster() {
    return cluster;
  }

  /** Whether it has been removed from a cluster. It then neither uses seeds nor acts as one. */
  public boolean isDetached() {
    return !former.isEmpty();
  }

  public boolean usesSeeds() {
    return !isDetached() && !settings.get(CLUSTER_SEEDS).isBlank();
  }

  /** Whether it is on its way in, even if the cluster has removed it before. */
  public synchronized boolean isJoining() {
    return isJoining;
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

  /** Moves to the cluster that has replaced its own, also if that cannot be saved yet. */
  public synchronized void follow(String successor) throws IOException {
    cluster = successor;
    if (saved.cluster() != null) {
      save(new NodeIdentity(id, successor, saved.returns(), former, saved.address()));
    }
  }

  /** Records where this node runs, so that a copy of its directory can look for it there. */
  public synchronized void runsAt(String address) {
    try {
      save(new NodeIdentity(id, saved.cluster(), saved.returns(), saved.former(), address));
    } catch (IOException e) { // the leader still refuses such a copy
      LOG.warn("Cannot save where this node runs: {}", e.toString());
    }
  }

  /** Called when a topology lists this node. For one that returns, that may be an old topology. */
  public synchronized void arrive() {
    isJoining &= saved.returns();
  }

  /** Called while the leader lists this node. */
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

  /** Makes the node start alone next time, unless it plans to return. */
  public synchronized void release(boolean wasAlone) throws IOException {
    if (!saved.returns()) {
      save(alone(id, wasAlone));
    }
  }

  /** Saves the identity with which the node starts over. Nothing is saved after it. */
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

  /** Accepts gossip from a former cluster again; false if it is not one. */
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
   * The message without its label; null if it has none, or comes from a former cluster, which would
   * merge.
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
