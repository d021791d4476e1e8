package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ACKS;
import static io.hydrion.config.Directives.CLUSTER_AUTO_RECOVERY;
import static io.hydrion.config.Directives.CLUSTER_FILE;
import static io.hydrion.config.Directives.CLUSTER_NAME;
import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_REPLICAS;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.PeerAuthenticator;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.controller.Controller;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.ClusterMerger;
import io.hydrion.cluster.gossip.ClusterMerger.Home;
import io.hydrion.cluster.gossip.Discovery;
import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.raft.Heartbeats;
import io.hydrion.cluster.raft.Proposals;
import io.hydrion.cluster.raft.RaftEncryption;
import io.hydrion.cluster.raft.Voter;
import io.hydrion.cluster.raft.Voters;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.Settings;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a node's cluster protocols, from its start until it stops or is reset; see {@link
 * MetadataQuorum} for most methods. Gossip finds the others, a few of them vote on the topology by
 * Raft, and their leader decides which changes to make. All nodes report to it, and get the
 * topology and their leases in return. Thread-safe.
 *
 * <p>This class connects the parts and drives them from a periodic tick: {@link StallGuard}, {@link
 * Leadership}, {@link HeartbeatSender} and {@link MembershipChanges}. They share the {@link
 * LocalNode} and the {@link AgentState}.
 */
public final class ClusterAgent implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  /** The minimum number of heartbeats per lease period. */
  private static final int HEARTBEATS_PER_LEASE = 10;

  /**
   * The maximum heartbeat interval, so that long leases do not slow down joins and other topology
   * changes.
   */
  private static final long TICK_MILLIS_MAX = 150;

  /** The factor by which a node speeds up its heartbeats while it looks for a new leader. */
  private static final int LEADER_SEARCH_SPEEDUP = 4;

  private static final long ANSWER_MILLIS = 5000;
  private static final long RETRY_MILLIS = 50;

  /**
   * The minimum interval between gossip announcements of this node's metadata. Each announcement
   * costs many messages.
   */
  private static final long ANNOUNCE_NANOS = 500_000_000;

  /**
   * Extra time that commands on a restarted node wait for its first lease, because connecting is
   * slow before the JVM has warmed up.
   */
  private static final long REJOINING_NANOS = 2_000_000_000;

  private static final long FOUNDING_MILLIS = 30_000;
  private static final long LEAVING_MILLIS = 3000;

  private static final String SERIALIZES_GOSSIP =
      " runs an older build, from before commit cce074b2, whose gossip this node cannot read."
          + " Stop all nodes, and then start them with the new build: see docs/operate/upgrade.md.";

  private static final String REMOVED =
      "This node has left its cluster, or was removed from it, and does not rejoin by itself. To"
          + " add it again, send it CLUSTER MEET with the address of a member, or start it with an"
          + " empty directory.";

  private static final String LEFT =
      "This node has left its cluster, or was removed from it, and only redirects clients. Stop it,"
          + " or add it again with CLUSTER MEET.";

  /**
   * The state of a server's data, as reported in its heartbeats.
   *
   * @param offset see {@link Heartbeat#offset}
   * @param hasKeys whether it has data that clients would miss
   * @param inSync the replicas that have all acknowledged writes, by their ids
   * @param unawaited see {@link Heartbeat#unawaited}
   * @param isSuspect whether it is about to save its keys for the last time, or is replacing them
   * @param acceptsLoss see {@link Heartbeat#acceptsLoss}
   * @param mayHaveLostWrites see {@link Heartbeat#mayHaveLostWrites}
   * @param hasLoadedData see {@link Heartbeat#hasLoadedData}
   * @param hasAppendLog see {@link Heartbeat#hasAppendLog}
   * @param hasEvents tells whether it has events; it may look at the disk
   */
  public record Progress(
      long offset,
      boolean hasKeys,
      Set<String> inSync,
      Set<String> unawaited,
      boolean isSuspect,
      boolean acceptsLoss,
      boolean mayHaveLostWrites,
      boolean hasLoadedData,
      boolean hasAppendLog,
      BooleanSupplier hasEvents) {
    boolean hasKeysOrEvents() {
      return hasKeys || hasEvents.getAsBoolean();
    }
  }

  private final Settings settings;
  private final Clock clock;
  private final Path directory;

  private final VersionGuard versions;
  private final ClusterBus bus;
  private final Gossip gossip;
  private final Seeds seeds;
  private final Thread watch;
  private final Watchdog watchdog = new Watchdog();

  private final LeaderContact contact;
  private final AddressBook addresses;
  final Meetings meetings;

  private final SerialExecutor loop;
  private final Membership membership;
  final Heartbeats heartbeats;
  private final Voters voting;
  private final Proposals proposals;
  private final Discovery discovery;
  private final ClusterMerger merger;
  final QuorumRecovery recovery;
  final LocalNode local;
  final AgentState state;
  private final Leadership leadership;
  final MembershipChanges changes;
  final HeartbeatSender sender;
  private final StallGuard stalls;
  final SharedStateSync sharedState;

  /** When gossip last announced this node's metadata. Confined to the agent's thread. */
  private long announcedNanos;

  /** Completes during a shutdown, once there is no takeover by a replica left to wait for. */
  private final CompletableFuture<@Nullable Void> replaced = new CompletableFuture<>();

  /**
   * Starts the agent, which begins to discover other nodes.
   *
   * @param info this node's details to announce; a bus port of 0 is replaced by the actual port
   * @param port the cluster bus port; 0 picks a free one
   * @param tls null if the bus is not encrypted
   * @param directory holds the state that must survive a restart
   */
  public ClusterAgent(
      NodeInfo info,
      int port,
      Settings settings,
      PeerAuthenticator authenticator,
      @Nullable Tls tls,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      Path directory,
      Supplier<Progress> progress)
      throws IOException {
    this.settings = settings;
    this.clock = clock;
    this.directory = directory;
    String path = settings.get(CLUSTER_FILE);
    ClusterFile file = path.isEmpty() ? null : ClusterFile.load(Path.of(path));
    versions = new VersionGuard(disk, directory, info.versions());
    NodeIdentity identity = NodeIdentity.loadOrCreate(disk, directory, random);
    String id = identity.id();
    membership = new Membership(identity, settings, disk, directory);
    TopologyFile topologyFile = new TopologyFile(disk, directory, info.clusterName());
    versions.check(topologyFile.newest().topology());
    if (identity.cluster() != null) {
      topologyFile.requireSameMode(id, info);
    }
    bus = new ClusterBus(id, authenticator, tls, clock);
    bus.setVersions(info.versions());
    state = new AgentState(id, settings, clock, bus, membership, versions, topologyFile);
    loop = state.loop;
    bus.setMembers(state::hasMemberAt);
    boolean isOpen = false;
    try {
      bus.listen(settings.get(BIND), port);
      local = new LocalNode(state, progress, identity, info);
      if (topologyFile.isRenamed()) {
        LOG.warn(
            "This directory is from a cluster with another cluster-name. The node forgets the saved"
                + " addresses, and looks for the nodes of '{}' at its seeds.",
            settings.get(CLUSTER_NAME));
      } else {
        local.refuseIfRunningAt(identity.address());
      }
      membership.runsAt(local.info().busAddress());
      gossip =
          new Gossip(
              (to, message) -> bus.sendOneWay(to, Kind.GOSSIP, membership.label(message)),
              local.metadata());
      isOpen = true;
    } finally {
      if (!isOpen) {
        bus.close();
      }
    }
    contact = new LeaderContact(clock);
    seeds =
        new Seeds(
            bus, gossip, settings, membership, random, loop, local::metadata, state::lastKnown);
    addresses = new AddressBook(state, gossip, random, seeds);
    voting =
        new Voters(
            id,
            directory,
            disk,
            RaftEncryption.of(disk),
            bus,
            clock,
            addresses::address,
            membership::cluster,
            state::timeoutMillis,
            state::accept);
    recovery =
        new QuorumRecovery(
            state, voting, random, progress, addresses::nearby, this::followSuccessor);
    leadership = new Leadership(state, voting, recovery, seeds, this::rules, file);
    heartbeats =
        new Heartbeats(
            id,
            bus,
            loop,
            membership,
            voting,
            leadership::clearedLeader,
            state::topology,
            addresses::address,
            addresses::anyAddress);
    proposals = new Proposals(heartbeats, clock, state::accept);
    changes =
        new MembershipChanges(local, state, voting, leadership, heartbeats, proposals, random);
    sender =
        new HeartbeatSender(local, state, changes, heartbeats, contact, recovery, voting, watchdog);
    stalls = new StallGuard(state, watchdog, leadership);
    sharedState = new SharedStateSync(state, addresses, this::learn);
    bus.serve(
        Kind.HELLO,
        question -> CompletableFuture.completedFuture(ClusterJson.write(local.metadata())));
    bus.serve(
        Kind.TOPOLOGY,
        question -> CompletableFuture.completedFuture(ClusterJson.write(state.topology())));
    bus.serve(Kind.REPORT, question -> loop.call(() -> answerReport(question)));
    bus.servePeers(Kind.GOSSIP, this::onGossip);
    bus.serve(Kind.PROPOSE, proposals::answer);
    bus.serve(Kind.VOTE, voting::answer);
    voting.setMayLead(stalls::isResponsive);
    watchdog.add(
        new Watchdog.Part(
            "The log of its voter", voting::oldestProposal, () -> Watchdog.DISK_TIMEOUT_MILLIS));
    String own = membership.cluster();
    if (own != null && Voter.isIn(directory, UUID.fromString(own))) {
      voting.start(own, Voter.Start.CONTINUE);
    }
    gossip.start();
    announcedNanos = clock.nanos();
    discovery =
        new Discovery(
            file, membership, bus, gossip, seeds, loop, changes::joinFirst, changes::found);
    merger =
        new ClusterMerger(
            bus,
            gossip,
            membership,
            random,
            loop,
            () ->
                new Home(
                    state.feed().isHeld() ? null : membership.cluster(),
                    state.topology(),
                    membership.isDetached(),
                    stage(),
                    local.progress().hasKeysOrEvents()),
            home -> {
              if (changes.move(home)) {
                recovery.onMove();
              }
            });
    meetings = new Meetings(state, local, gossip, merger);
    bus.serve(Kind.MEET, question -> loop.call(() -> meetings.answer(question)));
    bus.serve(Kind.RECOVER, recovery::answer);
    watch = Thread.startVirtualThread(seeds::watch);
    loop.execute(this::tick);
  }

  private void followSuccessor(String successor, Topology known) {
    changes.followSuccessor(successor, known);
  }

  /** Asks other nodes for the users and settings that this node may have missed. Blocks briefly. */
  void fetchSharedState() {
    sharedState.fetch(() -> membership.usesSeeds() ? Seeds.busAddresses(settings) : Set.of());
  }

  /** The id of this node: 40 hexadecimal digits. */
  String id() {
    return state.id;
  }

  /**
   * Waits until a new node without seeds has created its single-node cluster, because tools send
   * CLUSTER commands right after startup.
   */
  void awaitOwnCluster() {
    if (local.isNew() && !membership.usesSeeds()) {
      propose(new TopologyChange.Join(state.id, local.info()))
          .completeOnTimeout(state.topology(), FOUNDING_MILLIS, TimeUnit.MILLISECONDS)
          .join();
    }
  }

  /** The port on which the cluster bus listens. */
  int port() {
    return bus.port();
  }

  private Controller.Rules rules() {
    return new Controller.Rules(
        TimeUnit.MILLISECONDS.toNanos(state.leaseMillis()),
        settings.get(CLUSTER_REPLICAS),
        membership.usesSeeds() && !discovery.awaitsFounders(state.topology(), clock.nanos()),
        settings.get(CLUSTER_REBALANCE),
        !settings.get(CLUSTER_ACKS).equals("in-sync"),
        settings.get(CLUSTER_AUTO_RECOVERY),
        nodes -> !membership.usesSeeds() || seeds.haveMajorityAmong(nodes));
  }

  private ClusterMerger.Stage stage() {
    Topology known = state.lastKnown();
    if (!known.slots().isEmpty()) {
      return ClusterMerger.Stage.HAS_SLOTS;
    }
    // Other voters prove that the majority was there, even if this node has restarted since.
    boolean hasSeedMajority =
        seeds.haveMajorityAmong(known.nodes().stream().map(Node::id).collect(Collectors.toSet()))
            || voting.configuration().ids().size() > 1;
    return membership.usesSeeds() && hasSeedMajority
        ? ClusterMerger.Stage.FORMING
        : ClusterMerger.Stage.EMPTY;
  }

  // ---- the topology

  Topology topology() {
    return state.topology();
  }

  boolean hasLease() {
    return state.hasLease();
  }

  boolean isInGracePeriod() {
    return state.lease().isInGracePeriod(clock.nanos());
  }

  CompletableFuture<Topology> learn(String node) {
    String own = membership.cluster();
    return ask(node, Kind.TOPOLOGY, new byte[0], ANSWER_MILLIS)
        .thenApply(
            json -> {
              state.accept(own, ClusterJson.readUnchecked(json, Topology.class));
              return state.topology();
            });
  }

  // ---- incoming messages

  void serve(MetadataQuorum.Service service) {
    bus.serve(Kind.NODE, service::answer);
    state.server = service;
  }

  CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis) {
    return ask(node, Kind.NODE, question, timeoutMillis);
  }

  private CompletableFuture<byte[]> ask(
      String node, Kind kind, byte[] question, long timeoutMillis) {
    String address = addresses.address(node);
    return address == null
        ? CompletableFuture.failedFuture(new IOException(node + " is not there"))
        : bus.ask(address, kind, question, timeoutMillis);
  }

  ClusterHealth health() {
    boolean isFresh = contact.silentMillis() < state.leaseMillis();
    String refusal = versions.refusal() == null ? bus.refusal() : versions.refusal();
    ClusterHealth known =
        isFresh ? contact.health().limitedBy(state.topology()) : ClusterHealth.NO_LEADER;
    String problem = seeds.problem();
    if (problem != null && state.lastKnown().slots().isEmpty()) {
      known = isFresh ? known.with(problem) : ClusterHealth.withoutLeader(problem);
    }
    String obstacle = discovery.problem();
    if (membership.cluster() == null && obstacle != null) {
      known = ClusterHealth.withoutLeader(obstacle);
    }
    if (state.topology().left().contains(state.id) && !membership.isJoining()) {
      known = isFresh ? known.with(LEFT) : ClusterHealth.withoutLeader(LEFT);
    } else if (membership.isDetached()
        && state.topology().nodes().size() <= 1
        && state.topology().slots().isEmpty()) {
      known = isFresh ? known.with(REMOVED) : ClusterHealth.withoutLeader(REMOVED);
    }
    known = known.withProblemsOf(local.info(), sender.ownProblems());
    return refusal == null ? known : known.with(refusal);
  }

  /** Explains why this node has no lease, as a clause to embed in a message. */
  String leaseProblem() {
    return stalls.isStalled() ? "it is stalled" : contact.leaseProblem(state.id, state.lastKnown());
  }

  // ---- the periodic tick

  private void tick() {
    try {
      long now = clock.nanos();
      if (stalls.check(now)) {
        return;
      }
      contact.check(state.leaseMillis());
      recovery.watch();
      voting.watch(now);
      if (state.phase() == AgentPhase.STARTING && local.progress().offset() == Heartbeat.LOADING) {
        state.lease().beginGracePeriod(local.isNew() ? now : now + REJOINING_NANOS);
      }
      String own = membership.cluster();
      if (own == null) {
        if (!local.mayLackSlotsForItsData()) {
          discovery.search(local.metadata(), now);
        }
      } else {
        boolean isStranded =
            recovery.isLeaderless() && (local.isNew() || state.lastKnown().slots().isEmpty());
        merger.compare(own, voting.voter() != null, isStranded);
        leadership.update();
        sender.send(now);
      }
      if (now - announcedNanos > ANNOUNCE_NANOS) {
        announcedNanos = now;
        gossip.update(local.metadata());
        if (leadership.isLeader()) {
          addresses.contactMissing();
        }
      }
      if (state.phase().isShuttingDown() && (!hasSuccessor() || heartbeats.leader() == null)) {
        replaced.complete(null);
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("This node's cluster agent failed; trying again", e);
    } finally {
      loop.schedule(this::tick, tickMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /**
   * Adds a server component to the watchdog. The node stops sending heartbeats while that component
   * is stalled.
   */
  public void watch(Watchdog.Part part) {
    watchdog.add(part);
  }

  private byte[] answerReport(byte[] question) throws IOException {
    if (stalls.isStalled()) {
      // A stalled node must not answer heartbeats, because it may have missed the election of a new
      // leader.
      throw new IOException("this node is stalled");
    }
    return heartbeats.answer(question);
  }

  /**
   * Returns the heartbeat interval. It is shorter while the leader is silent, because the node must
   * find the next leader before its lease ends.
   */
  private long tickMillis() {
    long usual = Math.min(state.leaseMillis() / HEARTBEATS_PER_LEASE, TICK_MILLIS_MAX);
    boolean isUnanswered = contact.silentMillis() > 2 * usual;
    return isUnanswered && isInGracePeriod() ? usual / LEADER_SEARCH_SPEEDUP : usual;
  }

  private CompletableFuture<byte[]> onGossip(String sender, byte[] labeled) {
    byte[] message = membership.admit(labeled);
    if (message != null) {
      if (!Gossip.isSerialized(message)) {
        return gossip.receive(message);
      }
      bus.noteRefusal("Node " + Printable.host(sender) + SERIALIZES_GOSSIP);
    }
    return CompletableFuture.completedFuture(new byte[0]);
  }

  // ---- proposals

  CompletableFuture<Topology> propose(TopologyChange change) {
    if (change instanceof TopologyChange.Join join && join.id().equals(state.id)) {
      local.setInfo(join.info());
      CompletableFuture<Topology> result = new CompletableFuture<>();
      loop.execute(() -> awaitSelf(result));
      return result;
    }
    return proposals.submit(change);
  }

  /**
   * Completes the future once the topology contains this node's current details. There is no
   * timeout.
   */
  private void awaitSelf(CompletableFuture<Topology> result) {
    Node self = state.topology().node(state.id);
    if (self == null
        ? state.topology().left().contains(state.id)
        : self.info().equals(local.info())) {
      result.complete(state.topology());
    } else if (state.phase() != AgentPhase.CLOSED) {
      loop.schedule(() -> awaitSelf(result), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  // ---- reset and shutdown

  /** Closes the agent and resets its directory to that of a node that belongs to no cluster. */
  void reset(String nextId) throws IOException {
    membership.reset(nextId, state.topology().epoch() > 0 && state.topology().nodes().isEmpty());
    close();
    String own = membership.cluster();
    if (own != null) {
      Voter.delete(directory, UUID.fromString(own));
    }
  }

  /** Simulates a network partition in tests: this node reaches only the matching addresses. */
  void reachOnly(Predicate<String> addresses) {
    bus.reachOnly(addresses);
  }

  /** Whether a replica can take over this node's slots. */
  private boolean hasSuccessor() {
    return state.topology().servesKeys(state.id)
        && state.topology().replicas(state.id).stream()
            .anyMatch(node -> node.isFailoverCandidate() && !node.hasFailed());
  }

  /** Stops serving, and waits a little until others have taken over its slots and leadership. */
  @Override
  public void close() {
    if (state.phase() == AgentPhase.CLOSED) {
      return;
    }
    loop.execute(
        () -> {
          state.lease().end();
          state.advance(AgentPhase::onShutdown);
          sender.send(clock.nanos());
        });
    replaced.completeOnTimeout(null, LEAVING_MILLIS, TimeUnit.MILLISECONDS).join();
    loop.call(leadership::handOver)
        .thenCompose(done -> done)
        .exceptionally(failure -> null) // if the transfer fails, the voters elect a leader
        .completeOnTimeout(null, LEAVING_MILLIS, TimeUnit.MILLISECONDS)
        .join();
    state.advance(any -> AgentPhase.CLOSED);
    watch.interrupt();
    loop.shutdown();
    state.feed().close();
    gossip.close();
    voting.close();
    state.topologyFile.close();
    bus.close();
  }
}
