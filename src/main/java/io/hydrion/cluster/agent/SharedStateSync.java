package io.hydrion.cluster.agent;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.hydrion.cluster.SharedState;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.ClusterIds;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import java.util.Collection;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a node from starting with outdated users and settings. A change is acknowledged once the
 * running nodes have saved it, and a starting node asks the others for changes that it has missed.
 * Thread-safe.
 */
final class SharedStateSync {
  /*
   * The Raft log gets the whole resulting user, with password hashes only. The rules of ACL SETUSER
   * would contain passwords, and their result depends on each node's files.
   */

  /** How long a change or a start waits for nodes that do not answer. */
  private static final long WAIT_MILLIS = 2000;

  /** How many seeds, and how many former peers, a starting node asks. */
  private static final int ASKED_MAX = 8;

  /**
   * A node's answer to a starting node.
   *
   * @param hasLease whether the topology is known to be current
   */
  private record Answer(@Nullable String cluster, Topology topology, boolean hasLease) {}

  private final AgentState state;
  private final AddressBook addresses;

  /** The newest topology that other nodes had when this one started. Written under the monitor. */
  private volatile Topology fetched = Topology.EMPTY;

  private volatile boolean hasFetchedCurrent;
  private volatile boolean hasStartedDetached;

  /**
   * @param learn fetches and adopts the topology of the node with the given ID
   */
  SharedStateSync(
      AgentState state,
      AddressBook addresses,
      Function<String, CompletableFuture<Topology>> learn) {
    this.state = state;
    this.addresses = addresses;
    state.bus.serve(
        Kind.LAST_KNOWN,
        question ->
            CompletableFuture.completedFuture(
                ClusterJson.write(
                    new Answer(state.membership.cluster(), state.lastKnown(), state.hasLease()))));
    state.bus.serve(
        Kind.SAVE,
        sender ->
            learn
                .apply(new String(sender, US_ASCII))
                .thenCompose(learned -> state.topologyFile.flush())
                .thenCompose(saved -> state.feed().flush())
                .thenApply(applied -> new byte[0]));
  }

  /** The saved topology; until the first lease, the fetched one if that is newer. */
  Topology lastKnown() {
    Topology saved = state.lastKnown();
    Topology other = fetched;
    return state.phase() == AgentPhase.STARTING && other.epoch() > saved.epoch() ? other : saved;
  }

  /** A removed node has lost the shared users, until it joins a cluster or gets its own. */
  boolean mayHaveOldUsers() {
    return hasStartedDetached
        ? state.lastKnown().nodes().size() <= 1 && !SharedState.hasPassword(state.lastKnown())
        : state.phase() == AgentPhase.STARTING && !hasFetchedCurrent;
  }

  /** Waits until this node, and each other one that answers in time, has saved this topology. */
  void saveEverywhere() {
    byte[] sender = state.id.getBytes(US_ASCII);
    Stream<CompletableFuture<?>> others =
        state.topology().nodes().stream()
            .filter(node -> !node.hasFailed() && !node.id().equals(state.id))
            .map(node -> addresses.address(node.id()))
            .filter(Objects::nonNull)
            .map(address -> state.bus.ask(address, Kind.SAVE, sender, WAIT_MILLIS));
    await(Futures.all(Stream.concat(Stream.of(state.topologyFile.flush()), others)));
  }

  /**
   * Asks the seeds and this node's former peers for their topology. Waits until one with a lease
   * has answered, or all have answered or failed.
   *
   * @param seeds resolves the seeds to their bus addresses; may block
   */
  void fetch(Supplier<Collection<String>> seeds) {
    hasStartedDetached = state.membership.isDetached() && state.lastKnown().nodes().size() <= 1;
    CompletableFuture<@Nullable Void> current = new CompletableFuture<>();
    Stream<String> peers =
        state.lastKnown().nodes().stream()
            .filter(node -> !node.hasFailed() && !node.id().equals(state.id))
            .map(Node::busAddress);
    CompletableFuture<?> fromSeeds =
        CompletableFuture.supplyAsync(seeds, Thread::startVirtualThread)
            .thenCompose(found -> ask(found.stream(), current));
    await(CompletableFuture.anyOf(current, Futures.all(Stream.of(ask(peers, current), fromSeeds))));
  }

  private CompletableFuture<Void> ask(
      Stream<String> nodes, CompletableFuture<@Nullable Void> current) {
    return Futures.all(
        nodes
            .limit(ASKED_MAX)
            .map(address -> state.bus.ask(address, Kind.LAST_KNOWN, new byte[0], WAIT_MILLIS))
            .map(reply -> reply.thenAccept(json -> consider(json, current))));
  }

  private synchronized void consider(byte[] json, CompletableFuture<@Nullable Void> current) {
    Answer answer = ClusterJson.readUnchecked(json, Answer.class);
    String own = state.membership.cluster();
    if (own == null || ClusterIds.areRelated(own, answer.cluster)) {
      if (answer.topology.epoch() > fetched.epoch()) {
        fetched = answer.topology;
      }
      if (answer.hasLease) {
        hasFetchedCurrent = true;
        current.complete(null);
      }
    }
  }

  /** Ignores failures, because a node that does not answer catches up through the leader. */
  private static void await(CompletableFuture<?> future) {
    future
        .handle((result, failure) -> true)
        .completeOnTimeout(false, WAIT_MILLIS, TimeUnit.MILLISECONDS)
        .join();
  }
}
