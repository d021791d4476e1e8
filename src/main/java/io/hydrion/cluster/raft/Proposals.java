package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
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

  private final ClusterBus bus;
  private final Clock clock;
  private final Executor loop;
  private final Supplier<@Nullable Leader> leadership;
  private final Supplier<@Nullable String> leaderAddress;
  private final Supplier<@Nullable String> cluster;
  private final BiConsumer<@Nullable String, Topology> listener;

  public Proposals(
      ClusterBus bus,
      Clock clock,
      Executor loop,
      Supplier<@Nullable Leader> leadership,
      Supplier<@Nullable String> leaderAddress,
      Supplier<@Nullable String> cluster,
      BiConsumer<@Nullable String, Topology> listener) {
    this.cluster = cluster;
    this.bus = bus;
    this.clock = clock;
    this.loop = loop;
    this.leadership = leadership;
    this.leaderAddress = leaderAddress;
    this.listener = listener;
  }

  /** Proposes a change, as {@link io.hydrion.cluster.topology.MetadataQuorum#propose} describes. */
  public CompletableFuture<Topology> submit(TopologyChange change) {
    CompletableFuture<Topology> result = new CompletableFuture<>();
    long began = clock.nanos();
    loop.execute(() -> propose(change, result, began));
    return result;
  }

  private void propose(TopologyChange change, CompletableFuture<Topology> result, long began) {
    Leader leading = leadership.get();
    if (leading != null) {
      Leader.pass(leading.propose(change), result);
      return;
    }
    String address = leaderAddress.get();
    if (address == null) {
      if (clock.nanos() - began > TimeUnit.MILLISECONDS.toNanos(PROPOSAL_MILLIS)) {
        result.completeExceptionally(new IOException("the cluster has no leader"));
      } else {
        CompletableFuture.delayedExecutor(RETRY_MILLIS, TimeUnit.MILLISECONDS, loop)
            .execute(() -> propose(change, result, began));
      }
      return;
    }
    String own = cluster.get();
    bus.ask(address, Kind.PROPOSE, ClusterJson.write(change), PROPOSAL_MILLIS)
        .thenAccept(json -> settle(own, json, result))
        .exceptionally(
            failure -> {
              result.completeExceptionally(new IOException("the leader has not answered", failure));
              return null;
            });
  }

  private void settle(@Nullable String own, byte[] json, CompletableFuture<Topology> result) {
    try {
      Outcome outcome = ClusterJson.read(json, Outcome.class);
      if (outcome.topology == null) {
        result.completeExceptionally(new ChangeRefusedException(String.valueOf(outcome.refusal)));
      } else {
        listener.accept(own, outcome.topology);
        result.complete(outcome.topology);
      }
    } catch (IOException e) {
      result.completeExceptionally(e);
    }
  }

  /** Handles a topology change that another node proposes. */
  public CompletableFuture<byte[]> answer(byte[] json) {
    CompletableFuture<Topology> result = new CompletableFuture<>();
    loop.execute(
        () -> {
          Leader leading = leadership.get();
          try {
            TopologyChange change = ClusterJson.read(json, TopologyChange.class);
            if (leading == null) {
              throw new IOException("this node does not lead");
            }
            Leader.pass(leading.propose(change), result);
          } catch (IOException e) {
            result.completeExceptionally(e);
          }
        });
    return result.handle(
        (done, failure) -> {
          Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
          if (cause != null && !(cause instanceof ChangeRefusedException)) {
            throw new CompletionException(cause);
          }
          return ClusterJson.write(new Outcome(cause == null ? null : cause.getMessage(), done));
        });
  }
}
