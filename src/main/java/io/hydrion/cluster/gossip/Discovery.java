package io.hydrion.cluster.gossip;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.ConfigException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds a cluster for a node that has none, or decides to create a new cluster. Not thread-safe.
 */
public final class Discovery {
  private static final Logger LOG = LoggerFactory.getLogger(Discovery.class);

  private static final long ANSWER_MILLIS = 5000;

  /** How long discovery must find no new nodes before a cluster is founded. */
  private static final long QUIET_NANOS = 1_000_000_000;

  /**
   * How long discovery must find no new nodes before a cluster is created while a seed is
   * unreachable. That seed may be starting, or creating a cluster itself.
   */
  private static final long SILENT_SEED_NANOS = 3_000_000_000L;

  /** For how long a new cluster waits for the nodes that were there when it was founded. */
  private static final long FOUNDERS_NANOS = 20_000_000_000L;

  /** Makes this node a member of a cluster. */
  public interface Joiner {
    void join(String cluster) throws IOException;
  }

  private final String id;
  private final @Nullable ClusterFile file;
  private final Membership membership;
  private final ClusterBus bus;
  private final Gossip gossip;
  private final Seeds seeds;
  private final Executor loop;
  private final Joiner joiner;
  private final Runnable founder;
  private @Nullable Set<String> known;
  private long knownSinceNanos;
  private Set<String> founders = Set.of();
  private long foundedNanos;
  private boolean isFounding;
  private boolean isComparing;
  private boolean hasRefused;
  private volatile @Nullable String problem;

  public Discovery(
      @Nullable ClusterFile file,
      Membership membership,
      ClusterBus bus,
      Gossip gossip,
      Seeds seeds,
      Executor loop,
      Joiner joiner,
      Runnable founder) {
    id = bus.id();
    this.file = file;
    this.membership = membership;
    this.bus = bus;
    this.gossip = gossip;
    this.seeds = seeds;
    this.loop = loop;
    this.joiner = joiner;
    this.founder = founder;
  }

  /** Performs one discovery step. Called repeatedly until the node has a cluster. */
  public void search(MemberMetadata own, long now) throws IOException {
    if (isFounding) {
      return;
    }
    Map<String, MemberMetadata> there = new HashMap<>();
    gossip.others().forEach(metadata -> there.put(metadata.id(), metadata));
    seeds.reached().forEach(metadata -> there.put(metadata.id(), metadata));
    there.remove(id);
    String found =
        there.values().stream()
            .map(other -> obstacle(own, other))
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(null);
    if (found != null && !found.equals(problem)) {
      LOG.warn(found);
    }
    problem = found;
    if (found != null) {
      return;
    }
    boolean isFirst = true;
    for (MemberMetadata other : there.values()) {
      if (other.cluster() != null) {
        join(other);
        return;
      }
      isFirst &=
          own.mayHaveData()
              || (!other.mayHaveData() && (!other.founds() || id.compareTo(other.id()) < 0));
    }
    if (!there.keySet().equals(known)) {
      known = there.keySet();
      knownSinceNanos = now;
    }
    long quietNanos = seeds.areAllReached() ? QUIET_NANOS : SILENT_SEED_NANOS;
    boolean isQuiet = now - knownSinceNanos > quietNanos || seeds.areAllListedReached();
    boolean mayFound = !membership.usesSeeds() || (isFirst && isQuiet && seeds.areEnoughReached());
    if (mayFound) {
      isFounding = true;
      foundedNanos = now;
      founders = Set.copyOf(there.keySet());
      Thread.startVirtualThread(
          () -> {
            founder.run();
            loop.execute(() -> isFounding = false);
          });
    }
  }

  /**
   * Why this node cannot be in one cluster with another; null if it can. A node with data may found
   * a replication group, but never joins one: it would become a replica, and lose that data.
   */
  private static @Nullable String obstacle(MemberMetadata own, MemberMetadata other) {
    String address = other.info().address();
    if (!own.info().hasModeOf(other.info())) {
      return "This node does not join " + address + ", which has another value of cluster-shards.";
    } else if (own.mayHaveData() && other.cluster() != null) {
      return "This node has data, so it does not join the group of %s, which would replace that. To found a group with this data, start this node first, and the others with empty directories. To join, start it with an empty directory."
          .formatted(address);
    }
    return own.mayHaveData() && other.mayHaveData()
        ? "This node has data, and waits for %s, which has data too or is still loading. Only one node of a new group may have data: start the others with empty directories."
            .formatted(address)
        : null;
  }

  /**
   * The reason why this node can neither join nor create a cluster, or null. May be called from any
   * thread.
   */
  public @Nullable String problem() {
    return problem;
  }

  /** Whether nodes are about to join, so that slots that are placed now would have to move. */
  public boolean awaitsFounders(Topology topology, long now) {
    return now - foundedNanos < FOUNDERS_NANOS
        && founders.stream().anyMatch(node -> topology.node(node) == null);
  }

  /** Joins another node's cluster, unless this node's cluster file differs from the shared one. */
  private void join(MemberMetadata other) throws IOException {
    String theirs = Objects.requireNonNull(other.cluster());
    if (file == null) {
      joiner.join(theirs);
    } else if (!isComparing) {
      isComparing = true;
      bus.ask(other.address(), Kind.TOPOLOGY, new byte[0], ANSWER_MILLIS)
          .whenComplete((json, failure) -> loop.execute(() -> compare(theirs, json)));
    }
  }

  private void compare(String with, byte @Nullable [] json) {
    isComparing = false;
    ClusterFile own = file;
    if (json == null || own == null || isFounding) {
      return;
    }
    try {
      Topology there = ClusterJson.read(json, Topology.class);
      String theirs = there.file();
      if (theirs == null && there.nodes().stream().noneMatch(node -> there.hasSlots(node.id()))) {
        // Do not join yet: the other cluster is still forming and may get a shared configuration
        // file, which must be compared with ours.
        return;
      }
      List<String> differences =
          theirs == null ? List.of() : own.differences(ClusterFile.parse(theirs.getBytes(UTF_8)));
      if (differences.isEmpty()) {
        joiner.join(with);
      } else if (!hasRefused) {
        hasRefused = true;
        LOG.error("This node does not join: its cluster-file differs: {}", differences);
      }
    } catch (IOException | ConfigException e) {
      LOG.error("Cannot join cluster {}: {}", with, e.getMessage());
    }
  }
}
