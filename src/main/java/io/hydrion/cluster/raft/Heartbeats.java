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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** Finds the leader, and carries reports to it and its answers back. Confined to the loop. */
public final class Heartbeats {
  private static final Logger LOG = LogManager.getLogger(Heartbeats.class);

  /** How often a node asks for the offsets of all nodes. */
  private static final long OFFSETS_NANOS = 1_000_000_000;

  /**
   * How many such lists the leader sends in that time; in larger clusters, nodes ask less often.
   */
  private static final int OFFSET_LISTS_MAX = 50;

  /** After this many reports without a verdict, a node doubts its voter's idea of the leader. */
  private static final int MISSES_MAX = 3;

  /**
   * A report.
   *
   * @param hasVoter whether it has the log of a voter
   * @param diskProblem see {@link Voters#problem}
   * @param refusesWrites whether it does so because of its disk
   * @param problems all that the node has, for the status
   */
  private record Request(
      String cluster,
      Heartbeat report,
      boolean wantsOffsets,
      boolean hasVoter,
      @Nullable String diskProblem,
      boolean refusesWrites,
      List<String> problems) {}

  /**
   * The response to a report.
   *
   * @param leader the id of the leader; null: unknown
   * @param address its bus address, which gossip may not have spread yet; null from the leader
   *     itself
   * @param verdict null unless the leader itself answers
   */
  private record Response(
      @Nullable String leader, @Nullable String address, @Nullable Verdict verdict) {}

  /**
   * What the leader tells a node.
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
  private final ClusterBus bus;
  private final Executor loop;
  private final Membership membership;
  private final Voters voting;
  private final Supplier<@Nullable Leader> leadership;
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

  /** The leader that this node's voter names, if it does not answer as one. */
  private @Nullable String refuted;

  /**
   * @param anybody the address of any node of this cluster, which may know the leader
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

  /** A voter that has been removed without noticing never hears of another leader. */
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

  /** The id of the leader that has given the latest verdict; null: there has been none. */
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

  /** Sends a report, unless one is on its way. */
  public void send(
      Supplier<Heartbeat> report,
      boolean refusesWrites,
      List<String> problems,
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
                voting.voter() != null,
                voting.problem(),
                refusesWrites,
                problems);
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

  /** Answers the report of another node. */
  public byte[] answer(byte[] json) throws IOException {
    Request question = ClusterJson.read(json, Request.class);
    if (!question.cluster.equals(membership.cluster())) {
      throw new IOException("another cluster");
    }
    Leader leading = leadership.get();
    return ClusterJson.write(
        leading == null ? referral() : new Response(id, null, judge(leading, question)));
  }

  /** Keeps a rumor that has led to no verdict to itself, or nodes could pass it around for ever. */
  private Response referral() {
    String voted = voted();
    boolean isDoubtful = misses > MISSES_MAX && (voted == null || voted.equals(refuted));
    return isDoubtful
        ? new Response(null, null, null)
        : new Response(leader(), leaderAddress(), null);
  }

  private Verdict judge(Leader leading, Request question) {
    if (!topology.get().admits(question.report.info().versions())) {
      return new Verdict(topology.get(), 0, false, null, null, false); // it counts as silent
    }
    leading.onProblems(
        question.report.id(),
        question.hasVoter,
        question.diskProblem == null,
        question.refusesWrites,
        question.problems);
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
