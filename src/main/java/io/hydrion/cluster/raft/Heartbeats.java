package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Topology;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the leader, sends it this node's heartbeats, and delivers its replies. Confined to the
 * agent's thread.
 */
public final class Heartbeats {
  private static final Logger LOG = LoggerFactory.getLogger(Heartbeats.class);

  /** The interval at which a node asks the leader for the replication offsets of all nodes. */
  private static final long OFFSETS_NANOS = 1_000_000_000;

  /**
   * The maximum number of offset lists that the leader sends per second. In larger clusters, nodes
   * ask less often.
   */
  private static final int OFFSET_LISTS_MAX = 50;

  /**
   * After this many heartbeats without a leader's reply, a node stops trusting its Raft voter about
   * who the leader is.
   */
  private static final int MISSES_MAX = 3;

  /**
   * A heartbeat message.
   *
   * @param hasVoter see {@link Voters#hasLog}
   * @param diskProblem see {@link Voters#problem}
   * @param refusesWrites whether the sender rejects writes because of a disk error
   * @param problems all of the sender's problems, for the cluster status
   * @param settings hashes of the sender's settings; null while it loads, and in cluster version 1
   */
  private record Request(
      String cluster,
      Heartbeat report,
      boolean wantsOffsets,
      boolean hasVoter,
      @Nullable String diskProblem,
      boolean refusesWrites,
      List<String> problems,
      @Nullable Map<String, Integer> settings) {}

  /**
   * The response to a heartbeat.
   *
   * @param leader the id of the leader; null: unknown
   * @param address its bus address, which gossip may not have spread yet; null from the leader
   *     itself
   * @param verdict null unless the leader itself answers
   */
  private record Response(
      @Nullable String leader, @Nullable String address, @Nullable Verdict verdict) {}

  /**
   * The leader's reply to a heartbeat.
   *
   * @param topology null: the node has the newest one
   * @param isReleased see {@link Leader#hasReleased}
   * @param offsets null unless the node has asked for them
   * @param health comes with the offsets
   * @param isRedundant see {@link Leader#isRedundant}; false unless the offsets come too
   */
  public record Verdict(
      @Nullable Topology topology,
      long leaseNanos,
      boolean isReleased,
      @Nullable Map<String, Long> offsets,
      @Nullable ClusterHealth health,
      boolean isRedundant) {}

  private final String id;
  final ClusterBus bus;
  final Executor loop;
  final Membership membership;
  private final Voters voting;
  final Supplier<@Nullable Leader> leadership;
  private final Supplier<Topology> topology;
  private final Function<String, @Nullable String> addresses;
  private final Supplier<@Nullable String> anybody;
  private volatile Map<String, Long> offsets = Map.of();
  private long offsetsNanos;
  private boolean isReporting;
  private @Nullable String leader;
  private @Nullable String toldAddress;
  private int misses;
  private @Nullable String lastAnswered;

  /**
   * The ID of a node that the local Raft voter believes to be the leader, but that did not answer
   * heartbeats as the leader; otherwise null.
   */
  private @Nullable String refuted;

  /**
   * @param anybody supplies the address of some node of this cluster, to ask when the leader is
   *     unknown
   */
  public Heartbeats(
      String id,
      ClusterBus bus,
      Executor loop,
      Membership membership,
      Voters voting,
      Supplier<@Nullable Leader> leadership,
      Supplier<Topology> topology,
      Function<String, @Nullable String> addresses,
      Supplier<@Nullable String> anybody) {
    this.id = id;
    this.bus = bus;
    this.loop = loop;
    this.membership = membership;
    this.voting = voting;
    this.leadership = leadership;
    this.topology = topology;
    this.addresses = addresses;
    this.anybody = anybody;
  }

  /** The id of the leader, according to this node's voter or to other nodes; null: unknown. */
  public @Nullable String leader() {
    String voted = voted();
    return voted != null && !voted.equals(refuted) ? voted : leader;
  }

  /**
   * Returns the leader according to this node's Raft voter. It may be stale, because a voter that
   * was removed without noticing never hears of a new leader.
   */
  private @Nullable String voted() {
    Voter current = voting.voter();
    return current == null ? null : current.leader();
  }

  /** The bus address of the leader; null when it is unknown, or this node. */
  public @Nullable String leaderAddress() {
    String to = leader();
    if (to == null || to.equals(id)) {
      return null;
    }
    return to.equals(leader) && toldAddress != null ? toldAddress : addresses.apply(to);
  }

  /** The ID of the leader that last answered a heartbeat; null if none has. */
  public @Nullable String lastAnswered() {
    return lastAnswered;
  }

  public void forgetLeader() {
    leader = null;
  }

  /** A node's recent replication offset; 0: unknown. Any thread may ask. */
  public long offset(String node) {
    return offsets.getOrDefault(node, 0L);
  }

  /** Sends a heartbeat, unless one is already in flight. */
  public void send(
      Supplier<Heartbeat> report,
      boolean refusesWrites,
      List<String> problems,
      @Nullable Map<String, Integer> settings,
      long now,
      long timeoutMillis,
      Consumer<Verdict> then) {
    String own = membership.cluster();
    if (isReporting || own == null) {
      return;
    }
    long period = OFFSETS_NANOS * (1 + offsets.size() / OFFSET_LISTS_MAX);
    boolean wantsOffsets = offsets.isEmpty() || now - offsetsNanos > period;
    Supplier<Request> request =
        () ->
            new Request(
                own,
                report.get(),
                wantsOffsets,
                voting.hasLog(),
                voting.problem(),
                refusesWrites,
                problems,
                settings);
    Consumer<Verdict> take =
        verdict -> {
          misses = 0;
          if (verdict.offsets != null) {
            offsets = verdict.offsets;
            offsetsNanos = now;
          }
          then.accept(verdict);
        };
    Leader leading = leadership.get();
    if (leading != null) {
      refuted = null;
      lastAnswered = id;
      take.accept(judge(leading, request.get()));
      return;
    }
    String known = leaderAddress();
    if (known == null) {
      leader = null;
    }
    String to = known == null ? anybody.get() : known;
    if (to != null) {
      byte[] question = ClusterJson.write(request.get());
      isReporting = true;
      if (++misses > MISSES_MAX) {
        refuted = voted();
      }
      bus.ask(to, Kind.REPORT, question, timeoutMillis)
          .whenComplete((json, failure) -> loop.execute(() -> answered(own, to, json, take)));
    }
  }

  private void answered(
      String cluster, String address, byte @Nullable [] json, Consumer<Verdict> then) {
    isReporting = false;
    if (json == null || !cluster.equals(membership.cluster())) {
      leader = null;
      return;
    }
    try {
      Response answer = ClusterJson.read(json, Response.class);
      leader = answer.leader;
      toldAddress = answer.verdict != null ? address : answer.address;
      if (answer.verdict != null) {
        refuted = Objects.equals(refuted, leader) ? null : refuted;
        lastAnswered = leader;
        then.accept(answer.verdict);
      }
    } catch (IOException e) {
      LOG.warn("Cannot read the answer of node {}: {}", leader, e.getMessage());
    }
  }

  /** Handles another node's heartbeat. */
  public byte[] answer(byte[] json) throws IOException {
    Request question = ClusterJson.read(json, Request.class);
    if (!question.cluster.equals(membership.cluster())) {
      throw new IOException("another cluster");
    }
    Leader leading = leadership.get();
    return ClusterJson.write(
        leading == null ? referral() : new Response(id, null, judge(leading, question)));
  }

  /**
   * Refers a heartbeat's sender to the leader. A supposed leader that has not answered is withheld,
   * or nodes could pass that stale hint around forever.
   */
  private Response referral() {
    String voted = voted();
    boolean isDoubtful = misses > MISSES_MAX && (voted == null || voted.equals(refuted));
    return isDoubtful
        ? new Response(null, null, null)
        : new Response(leader(), leaderAddress(), null);
  }

  private Verdict judge(Leader leading, Request question) {
    if (!topology.get().admits(question.report.info().versions())) {
      // Do not record the heartbeat of a node with an incompatible version, so that the leader
      // treats it as unreachable.
      return new Verdict(topology.get(), 0, false, null, null, false);
    }
    leading.onProblems(
        question.report.id(),
        question.hasVoter,
        question.diskProblem == null,
        question.refusesWrites,
        question.problems);
    leading.onSettings(question.report.id(), question.settings);
    long leaseNanos = leading.onHeartbeat(question.report);
    boolean isReleased = leading.hasReleased(question.report.id());
    Topology newest = topology.get();
    return new Verdict(
        question.report.epoch() < newest.epoch() ? newest : null,
        leaseNanos,
        isReleased,
        question.wantsOffsets ? leading.offsets() : null,
        question.wantsOffsets ? leading.health() : null,
        question.wantsOffsets && leading.isRedundant(question.report.id()));
  }
}
