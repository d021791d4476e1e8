package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Sends proposed topology changes to the leader and returns the results. Thread-safe. */
public final class Proposals {
  private static final long PROPOSAL_MILLIS = 5000;
  private static final long RETRY_MILLIS = 50;

  /**
   * The outcome of a proposed topology change: the reason for its refusal, or the resulting
   * topology.
   */
  private record Outcome(@Nullable String refusal, @Nullable Topology topology) {}

  private final Heartbeats link;
  private final Clock clock;
  private final BiConsumer<@Nullable String, Topology> listener;

  /**
   * @param link knows the leader, and the way to it
   */
  public Proposals(Heartbeats link, Clock clock, BiConsumer<@Nullable String, Topology> listener) {
    this.link = link;
    this.clock = clock;
    this.listener = listener;
  }

  /** Proposes a change, as {@link io.hydrion.cluster.topology.MetadataQuorum#propose} describes. */
  public CompletableFuture<Topology> submit(TopologyChange change) {
    return propose(change, clock.nanos(), link.loop);
  }

  private CompletableFuture<Topology> propose(TopologyChange change, long began, Executor when) {
    return Futures.call(when, () -> propose(change, began)).thenCompose(result -> result);
  }

  private CompletableFuture<Topology> propose(TopologyChange change, long began)
      throws IOException {
    Leader leading = link.leadership.get();
    if (leading != null) {
      return leading.propose(change);
    }
    String address = link.leaderAddress();
    if (address == null) {
      if (clock.nanos() - began > TimeUnit.MILLISECONDS.toNanos(PROPOSAL_MILLIS)) {
        throw new IOException("the cluster has no leader");
      }
      return propose(
          change,
          began,
          CompletableFuture.delayedExecutor(RETRY_MILLIS, TimeUnit.MILLISECONDS, link.loop));
    }
    String own = link.membership.cluster();
    return link.bus
        .ask(address, Kind.PROPOSE, ClusterJson.write(change), PROPOSAL_MILLIS)
        .exceptionallyCompose(
            failure ->
                CompletableFuture.failedFuture(
                    new IOException("the leader has not answered", failure)))
        .thenApply(json -> settle(own, ClusterJson.readUnchecked(json, Outcome.class)));
  }

  private Topology settle(@Nullable String own, Outcome outcome) {
    if (outcome.topology == null) {
      throw new CompletionException(new ChangeRefusedException(String.valueOf(outcome.refusal)));
    }
    listener.accept(own, outcome.topology);
    return outcome.topology;
  }

  /** Handles a topology change that another node proposes. */
  public CompletableFuture<byte[]> answer(byte[] json) {
    return Futures.call(link.loop, () -> lead(ClusterJson.read(json, TopologyChange.class)))
        .thenCompose(result -> result)
        .handle(
            (done, failure) -> {
              Throwable cause =
                  failure instanceof CompletionException ? failure.getCause() : failure;
              if (cause != null && !(cause instanceof ChangeRefusedException)) {
                throw new CompletionException(cause);
              }
              return ClusterJson.write(
                  new Outcome(cause == null ? null : cause.getMessage(), done));
            });
  }

  private CompletableFuture<Topology> lead(TopologyChange change) throws IOException {
    Leader leading = link.leadership.get();
    if (leading == null) {
      throw new IOException("this node does not lead");
    }
    return leading.propose(change);
  }
}
