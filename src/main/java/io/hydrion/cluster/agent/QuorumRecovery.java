package io.hydrion.cluster.agent;

import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.agent.TopologyFile.Known;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.ClusterIds;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.raft.Voter;
import io.hydrion.cluster.raft.Voters;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Topology;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a cluster that has lost the majority of its voters, and fences the nodes of a cluster
 * that has been replaced. Thread-safe, except as noted.
 */
final class QuorumRecovery {
  /*
   * The survivor with the lowest id founds a new Raft group, whose log begins with the newest
   * topology that any survivor knows. The id of the new cluster shows that it replaces the old one,
   * and a node that sees such an id moves there at once.
   *
   * Old voters that return together could elect a leader and serve before they hear of that. But a
   * recovery begins only after ABSENCE_LEASES without a leader. So a node that has had no leader
   * for that long, or since its start, asks all nodes for their cluster before it leads.
   *
   * Rewriting the voters in the old log would let the old majority outvote the recovery, with two
   * logs in one term.
   */
  private static final Logger LOG = LoggerFactory.getLogger(QuorumRecovery.class);

  private static final int ABSENCE_LEASES = 2;
  private static final long ANSWER_MILLIS = 3000;
  private static final long FOUNDING_MILLIS = 30_000;
  private static final long RETRY_MILLIS = 200;
  private static final long PROBE_NANOS = 1_000_000_000;

  /**
   * How long a recovery waits for an election before giving up, in addition to the required time
   * without a leader.
   */
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /**
   * A node's view of its cluster, exchanged during a quorum recovery.
   *
   * @param offset how much data the node has; see {@link
   *     io.hydrion.cluster.topology.MetadataQuorum#recover}
   */
  private record NodeStatus(
      String id,
      @Nullable String cluster,
      Known known,
      boolean isLeaderless,
      Voters.Configuration voters,
      long offset) {}

  /**
   * Asks a node for its view of the cluster during a recovery.
   *
   * @param base if not null, the node must first create a replacement cluster from this topology
   */
  private record Request(NodeStatus from, @Nullable Topology base) {}

  private final AgentState state;
  private final Voters voting;
  private final RandomGenerator random;
  private final Supplier<Progress> progress;
  private final Supplier<Stream<MemberMetadata>> nearby;
  private final BiConsumer<String, Topology> mover;
  private final Object foundingLock = new Object();

  /**
   * The time of the leader's last reply or, without one, the time when this node entered its
   * cluster.
   */
  private volatile long heardNanos;

  /** The time of the leader's last reply or, without one, the time when this node started. */
  private volatile long verdictNanos;

  // The following fields are confined to the agent's thread.
  private @Nullable Long clearedNanos;
  private boolean isClearing;
  private long probedNanos;

  /**
   * @param nearby supplies the nodes found through gossip or the seeds; called on the agent's
   *     thread
   * @param mover moves this node into a cluster that replaces its own; called on the agent's thread
   */
  QuorumRecovery(
      AgentState state,
      Voters voting,
      RandomGenerator random,
      Supplier<Progress> progress,
      Supplier<Stream<MemberMetadata>> nearby,
      BiConsumer<String, Topology> mover) {
    this.state = state;
    this.voting = voting;
    this.random = random;
    this.progress = progress;
    this.nearby = nearby;
    this.mover = mover;
    heardNanos = state.clock.nanos();
    verdictNanos = heardNanos;
    probedNanos = heardNanos;
  }

  private long absenceNanos() {
    return ABSENCE_LEASES * TimeUnit.MILLISECONDS.toNanos(state.leaseMillis());
  }

  /** Whether no leader has answered for longer than an election takes. */
  boolean isLeaderless() {
    return state.clock.nanos() - heardNanos > absenceNanos();
  }

  // ---- fencing (runs on the agent's thread)

  /**
   * Records a reply from the leader. It uses the time of the request, because the reply may have
   * been queued while the process was suspended.
   */
  void onVerdict(long askedNanos) {
    heardNanos = askedNanos;
    clearedNanos = askedNanos;
    verdictNanos = askedNanos;
  }

  /** Records that this node has entered another cluster, whose leader gets time to answer. */
  void onMove() {
    heardNanos = state.clock.nanos();
  }

  /**
   * Whether this node may act as leader: its last check is recent enough that no recovery can have
   * replaced the cluster since.
   */
  boolean mayLead() {
    return clearedNanos != null && state.clock.nanos() - clearedNanos < absenceNanos();
  }

  /**
   * Asks all nodes for their cluster ID. If none is in a replacement cluster, {@link #mayLead}
   * becomes true.
   *
   * @param seeds further addresses to try, in case nodes have moved; null if not resolved yet
   */
  void seekClearance(@Nullable Set<String> seeds) {
    if (state.lastKnown().nodes().stream().allMatch(node -> node.id().equals(state.id))) {
      clearedNanos = state.clock.nanos(); // no other node exists that could have run a recovery
      return;
    } else if (isClearing || seeds == null) {
      return;
    }
    isClearing = true;
    Set<String> all = addresses();
    all.addAll(seeds);
    Futures.all(all.stream().map(this::probe))
        .whenCompleteAsync(
            (done, silence) -> {
              isClearing = false;
              clearedNanos = state.clock.nanos();
            },
            state.loop);
  }

  /**
   * Checks whether a recovery has replaced this cluster. While there is no leader, it also probes
   * nodes that are missing from gossip.
   */
  void watch() {
    nearby.get().forEach(this::followIfLater);
    long now = state.clock.nanos();
    if (now - heardNanos > PROBE_NANOS && now - probedNanos > PROBE_NANOS) {
      probedNanos = now;
      List<String> all = List.copyOf(addresses());
      if (!all.isEmpty()) {
        probe(all.get(random.nextInt(all.size())));
      }
    }
  }

  private CompletableFuture<Void> probe(String address) {
    return state
        .bus
        .ask(address, Kind.HELLO, new byte[0], ANSWER_MILLIS)
        .thenApply(json -> ClusterJson.readUnchecked(json, MemberMetadata.class))
        .thenAcceptAsync(this::followIfLater, state.loop);
  }

  private void followIfLater(MemberMetadata other) {
    follow(other.cluster(), Topology.EMPTY);
  }

  private boolean follow(@Nullable String cluster, Topology topology) {
    if (cluster == null || !ClusterIds.replaces(cluster, state.membership.cluster())) {
      return false;
    }
    onMove();
    mover.accept(cluster, topology);
    return true;
  }

  private void follow(NodeStatus other) {
    boolean isOwn = other.known.cluster().equals(other.cluster);
    follow(other.cluster, isOwn ? other.known.topology() : Topology.EMPTY);
  }

  /**
   * Whether this node's voter has won an election with a log that lacks changes that the node has
   * seen. It must not lead, because nodes would ignore its changes, whose epochs are already used.
   */
  boolean hasLostEntries() {
    Voter voter = voting.voter();
    Known newest = state.topologyFile.newest();
    return voter != null
        && voter.isLeader()
        && newest.cluster().equals(state.membership.cluster())
        && voter.epoch() < newest.topology().epoch();
  }

  private Set<String> addresses() {
    Map<String, String> byId = new HashMap<>();
    state.lastKnown().nodes().forEach(node -> byId.put(node.id(), node.busAddress()));
    nearby.get().forEach(other -> byId.put(other.id(), other.address()));
    byId.remove(state.id);
    return new HashSet<>(byId.values());
  }

  // ---- recovering

  /**
   * Replaces the Raft group if it has lost its majority, and returns how much data each reachable
   * node has. See {@link io.hydrion.cluster.topology.MetadataQuorum#recover}.
   */
  Map<String, Long> recover() throws IOException {
    long began = state.clock.nanos();
    while (true) {
      String own = state.membership.cluster();
      if (own == null) {
        throw new IOException("this node has not found a cluster yet");
      }
      Map<String, NodeStatus> survivors = survey(own);
      if (verdictNanos - began > 0) {
        Map<String, Long> offsets = new HashMap<>();
        survivors.values().forEach(node -> offsets.put(node.id, node.offset));
        return offsets;
      }
      String obstacle = obstacle(own, survivors.values());
      if (state.clock.nanos() - began > absenceNanos() + TIMEOUT_NANOS) {
        throw new IOException(Objects.requireNonNullElse(obstacle, "no leader has been found"));
      } else if (obstacle == null) {
        replace(survivors);
        continue; // the next survey() tells the other nodes about the new cluster
      }
      try {
        Thread.sleep(RETRY_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("the server is shutting down");
      }
    }
  }

  /**
   * Queries all known nodes and returns the replies by address. This node's own entry has the empty
   * address.
   */
  private Map<String, NodeStatus> survey(String own) throws IOException {
    Map<String, NodeStatus> found = new ConcurrentHashMap<>();
    Stream<CompletableFuture<Void>> answers =
        await(state.loop.call(this::addresses)).stream()
            .map(address -> ask(address).thenAccept(answer -> found.put(address, answer)));
    await(Futures.all(answers).exceptionally(silence -> null));
    found
        .values()
        .removeIf(node -> node.id.equals(state.id) || !ClusterIds.areRelated(own, node.cluster));
    found.put("", nodeStatus());
    return found;
  }

  /**
   * Waits for a result with a timeout, because the agent's executor silently drops tasks once the
   * node closes.
   */
  private static <T> T await(CompletableFuture<T> result) throws IOException {
    try {
      return result.orTimeout(FOUNDING_MILLIS, TimeUnit.MILLISECONDS).join();
    } catch (CompletionException e) {
      throw new IOException(String.valueOf(e.getCause()), e);
    }
  }

  /** Returns the reason why a recovery must not replace the cluster now, or null if it may. */
  private static @Nullable String obstacle(String own, Collection<NodeStatus> survivors) {
    if (survivors.stream().anyMatch(node -> !node.isLeaderless || !own.equals(node.cluster))) {
      return "other nodes have a leader, which this node does not reach";
    }
    Set<String> voters =
        survivors.stream()
            .map(NodeStatus::voters)
            .max(Comparator.comparingLong(Voters.Configuration::index))
            .orElseThrow()
            .ids();
    long present =
        survivors.stream()
            .filter(node -> !node.voters.ids().isEmpty())
            .map(NodeStatus::id)
            .distinct()
            .filter(voters::contains)
            .count();
    return present > voters.size() / 2
        ? "a majority of the voters is running, but elects no leader; see their logs"
        : null;
  }

  /**
   * Asks the survivor with the lowest ID to create the replacement cluster, so that concurrent
   * recoveries choose the same node.
   */
  private void replace(Map<String, NodeStatus> survivors) throws IOException {
    Topology base =
        survivors.values().stream()
            .map(node -> state.topologyOf(node.known))
            .max(Comparator.comparingLong(Topology::epoch))
            .orElseThrow();
    String founder =
        survivors.entrySet().stream()
            .filter(each -> base.node(each.getValue().id) != null)
            .min(Comparator.comparing(each -> each.getValue().id))
            .orElseThrow(() -> new IOException("no node that answers knows the slot map"))
            .getKey();
    Request request = new Request(Objects.requireNonNull(survivors.get("")), base);
    if (founder.isEmpty()) {
      found(request.from.cluster, base);
    } else {
      await(send(founder, request, FOUNDING_MILLIS));
    }
  }

  private void found(@Nullable String old, Topology base) throws IOException {
    synchronized (foundingLock) {
      if (old == null || !old.equals(state.membership.cluster())) {
        return; // a concurrent recovery has already replaced the cluster
      }
      String next = ClusterIds.successor(old, random);
      LOG.warn("Recovery: this node replaces the voters, from topology {}", base.epoch());
      Topology first = voting.replace(next, base);
      if (!await(state.loop.call(() -> follow(next, first)))) {
        voting.end(next);
      }
    }
  }

  private NodeStatus nodeStatus() {
    Progress current = progress.get();
    return new NodeStatus(
        state.id,
        state.membership.cluster(),
        state.topologyFile.newest(),
        isLeaderless(),
        hasLostEntries() ? new Voters.Configuration(Set.of(), -1) : voting.configuration(),
        current.offset() == 0 && current.hasKeys() ? 1 : current.offset());
  }

  private CompletableFuture<NodeStatus> ask(String address) {
    return send(address, new Request(nodeStatus(), null), ANSWER_MILLIS);
  }

  /**
   * Exchanges recovery state with another node. If one of the two is in a replaced cluster, it
   * joins the other's cluster.
   */
  private CompletableFuture<NodeStatus> send(String address, Request request, long timeoutMillis) {
    return state
        .bus
        .ask(address, Kind.RECOVER, ClusterJson.write(request), timeoutMillis)
        .thenApplyAsync(
            json -> {
              NodeStatus answer = ClusterJson.readUnchecked(json, NodeStatus.class);
              follow(answer);
              return answer;
            },
            state.loop);
  }

  /** Handles a recovery request from another node. */
  CompletableFuture<byte[]> answer(byte[] question) {
    return Futures.call(
        Thread::startVirtualThread,
        () -> {
          Request request = ClusterJson.read(question, Request.class);
          if (request.base != null) {
            found(request.from.cluster, request.base);
          }
          await(CompletableFuture.runAsync(() -> follow(request.from), state.loop));
          return ClusterJson.write(nodeStatus());
        });
  }
}
