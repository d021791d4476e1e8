package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ACKS;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_FILE;
import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;
import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_REPLICAS;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.PeerAuthenticator;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.controller.Controller;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.controller.Lease;
import io.hydrion.cluster.gossip.ClusterMerger;
import io.hydrion.cluster.gossip.ClusterMerger.Home;
import io.hydrion.cluster.gossip.Discovery;
import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.raft.Heartbeats;
import io.hydrion.cluster.raft.Leader;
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
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a node's cluster protocols, from its start until it stops or is reset; see {@link
 * MetadataQuorum} for most methods. Gossip finds the others, a few of them vote on the topology by
 * Raft, and their leader decides which changes to make. All nodes report to it, and get the
 * topology and their leases in return. Thread-safe.
 */
public final class ClusterAgent implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  /** The number of heartbeats sent per lease period. */
  private static final int HEARTBEATS_PER_LEASE = 10;

  /**
   * The maximum heartbeat interval, so that long leases do not slow down joins and other topology
   * changes.
   */
  private static final long TICK_MILLIS_MAX = 150;

  /** The factor by which a node speeds up its heartbeats while it looks for a new leader. */
  private static final int LEADER_SEARCH_SPEEDUP = 4;

  private static final int LEASE_MILLIS_MIN = 500;
  private static final int LEASE_MILLIS_MAX = 600_000;
  private static final long ANSWER_MILLIS = 5000;
  private static final long PROBE_MILLIS = 2000;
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

  /**
   * The state of a server's data, as reported in its heartbeats.
   *
   * @param offset see {@link Heartbeat#offset}
   * @param hasKeys whether it has data that clients would miss
   * @param inSync the replicas that have all acknowledged writes, by their ids
   * @param isSuspect whether it is about to save its keys for the last time, or is replacing them
   * @param acceptsLoss see {@link Heartbeat#acceptsLoss}
   * @param mayHaveLostWrites see {@link Heartbeat#mayHaveLostWrites}
   * @param hasLoadedData see {@link Heartbeat#hasLoadedData}
   */
  public record Progress(
      long offset,
      boolean hasKeys,
      Set<String> inSync,
      boolean isSuspect,
      boolean acceptsLoss,
      boolean mayHaveLostWrites,
      boolean hasLoadedData) {}

  private final Settings settings;
  private final Clock clock;
  private final RandomGenerator random;
  private final Path directory;
  private final Supplier<Progress> progress;

  /** The content of this node's cluster configuration file at startup; null if it has none. */
  private final @Nullable ClusterFile file;

  private final String id;
  private final VersionGuard versions;
  private final ClusterBus bus;
  private final boolean hasAnyPort;
  private final boolean isNew;
  private final Gossip gossip;
  private final Seeds seeds;
  private final Thread watch;
  private final Lease lease = new Lease(() -> TimeUnit.MILLISECONDS.toNanos(leaseMillis()));
  private final Watchdog watchdog = new Watchdog();

  private final TopologyFeed feed = new TopologyFeed(this::topology);
  private final LeaderContact contact;
  private final AddressBook addresses;
  private final Meetings meetings;

  /** The cluster agent's single decision-making thread. Its tasks must not block. */
  private final SerialExecutor loop = new SerialExecutor("hydrion-cluster");

  private final Membership membership;
  private final Heartbeats heartbeats;
  private final Voters voting;
  private final Proposals proposals;
  private final Discovery discovery;
  private final ClusterMerger merger;
  private final TopologyFile topologyFile;
  private final QuorumRecovery recovery;

  private volatile NodeInfo info;
  private volatile Topology topology = Topology.EMPTY;

  private volatile AgentPhase phase = AgentPhase.STARTING;

  private volatile long tickNanos;

  /**
   * Whether the leader has reported, at any time since this process started, that the cluster can
   * survive a node failure.
   */
  private volatile boolean hasBeenRedundant;

  /** The name of the server component that is stalled, or null. */
  private volatile @Nullable String stalled;

  private volatile MetadataQuorum.@Nullable Service server;

  private volatile CompletableFuture<Void> released = new CompletableFuture<>();
  private final CompletableFuture<Void> rejected = new CompletableFuture<>();

  // The following fields are confined to the agent's thread.
  private @Nullable Leader leadership;

  private boolean wasListed;

  /**
   * Whether the topology may still list this node as an in-sync replica because of data that it had
   * before it restarted.
   */
  private boolean isSuspect = true;

  private long announcedNanos;
  private final CompletableFuture<@Nullable Void> replaced = new CompletableFuture<>();

  // The latest proposals to rejoin and to share the cluster file. Neither is repeated while it is
  // pending.
  private CompletableFuture<?> rejoining = CompletableFuture.completedFuture(null);
  private CompletableFuture<?> sharing = CompletableFuture.completedFuture(null);

  /**
   * The ID of the cluster that this node last refused to join, kept so that the refusal is logged
   * only once.
   */
  private @Nullable String refusedCluster;

  /** The slots that this node brings from another cluster. */
  private @Nullable BitSet broughtSlots;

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
    this.random = random;
    this.directory = directory;
    this.progress = progress;
    String path = settings.get(CLUSTER_FILE);
    file = path.isEmpty() ? null : ClusterFile.load(Path.of(path));
    versions = new VersionGuard(disk, directory, info.versions());
    NodeIdentity identity = NodeIdentity.loadOrCreate(disk, directory, random);
    id = identity.id();
    membership = new Membership(identity, settings, disk, directory);
    isNew = identity.cluster() == null;
    topologyFile = new TopologyFile(disk, directory);
    if (!isNew) {
      topologyFile.requireSameMode(id, info);
    }
    bus = new ClusterBus(id, authenticator, tls, clock);
    bus.setVersions(info.versions());
    bus.setMembers(this::hasMemberAt);
    boolean isOpen = false;
    try {
      bus.listen(settings.get(BIND), port);
      hasAnyPort = info.busPort() == 0;
      this.info = withPort(info);
      refuseIfRunningAt(identity.address());
      membership.runsAt(this.info.busAddress());
      gossip =
          new Gossip(
              (to, message) -> bus.sendOneWay(to, Kind.GOSSIP, membership.label(message)),
              metadata());
      isOpen = true;
    } finally {
      if (!isOpen) {
        bus.close();
      }
    }
    contact = new LeaderContact(clock);
    addresses =
        new AddressBook(
            id, gossip, membership, random, this::topology, this::lastKnown, this::reachedSeeds);
    voting =
        new Voters(
            id,
            directory,
            RaftEncryption.of(disk),
            bus,
            clock,
            addresses::address,
            membership::cluster,
            this::timeoutMillis,
            this::accept);
    recovery =
        new QuorumRecovery(
            id,
            bus,
            loop,
            membership,
            voting,
            topologyFile,
            clock,
            random,
            this::leaseMillis,
            progress,
            addresses::nearby,
            this::followSuccessor);
    seeds =
        new Seeds(
            bus, gossip, settings, membership, random, loop, this::metadata, recovery::lastKnown);
    heartbeats =
        new Heartbeats(
            id,
            bus,
            loop,
            membership,
            voting,
            this::clearedLeadership,
            this::topology,
            addresses::address,
            () -> addresses.anyAddress(hasMajority()));
    proposals =
        new Proposals(
            bus,
            clock,
            loop,
            this::clearedLeadership,
            heartbeats::leaderAddress,
            membership::cluster,
            this::accept);
    bus.serve(
        Kind.HELLO, question -> CompletableFuture.completedFuture(ClusterJson.write(metadata())));
    bus.serve(
        Kind.TOPOLOGY, question -> CompletableFuture.completedFuture(ClusterJson.write(topology)));
    bus.serve(Kind.REPORT, question -> loop.call(() -> answerReport(question)));
    bus.serve(Kind.GOSSIP, this::onGossip);
    bus.serve(Kind.PROPOSE, proposals::answer);
    bus.serve(Kind.VOTE, voting::answer);
    tickNanos = clock.nanos();
    voting.setMayLead(this::isResponsive);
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
        new Discovery(id, file, membership, bus, gossip, seeds, loop, this::joinFirst, this::found);
    merger =
        new ClusterMerger(
            id,
            bus,
            gossip,
            random,
            loop,
            () ->
                new Home(
                    feed.isHeld() ? null : membership.cluster(),
                    topology,
                    membership.isDetached(),
                    stage()),
            this::move);
    meetings = new Meetings(bus, gossip, membership, merger, loop, this::metadata, this::topology);
    bus.serve(Kind.MEET, question -> loop.call(() -> meetings.answer(question)));
    bus.serve(Kind.RECOVER, recovery::answer);
    watch = Thread.startVirtualThread(seeds::watch);
    loop.execute(this::tick);
  }

  private Topology lastKnown() {
    return recovery.lastKnown();
  }

  private Collection<MemberMetadata> reachedSeeds() {
    return seeds.reached();
  }

  Meetings meetings() {
    return meetings;
  }

  private boolean hasMemberAt(InetAddress address) {
    return topologyFile.newest().topology().nodes().stream()
        .anyMatch(node -> address.equals(Addresses.ip(node.info().busAddress())));
  }

  /**
   * Throws if a node with this ID is already running at the address. This prevents a node started
   * from a copied directory from voting and serving alongside the original.
   */
  private void refuseIfRunningAt(@Nullable String address) throws IOException {
    if (address == null || address.equals(info.busAddress())) {
      return;
    }
    boolean isRunning =
        bus.ask(address, Kind.HELLO, new byte[0], PROBE_MILLIS)
            .thenApply(
                json -> ClusterJson.readUnchecked(json, MemberMetadata.class).id().equals(id))
            .exceptionally(failure -> false)
            .join();
    if (isRunning) {
      throw new IOException(
          "Node %s is already running at %s, and this directory is a copy of its own. To start a new node, use an empty directory."
              .formatted(id, address));
    }
  }

  private synchronized void advance(UnaryOperator<AgentPhase> transition) {
    phase = transition.apply(phase);
  }

  /**
   * Fills in the port on which the cluster bus actually listens. That port does not change when
   * CONFIG SET changes the client port from which it was derived.
   */
  private NodeInfo withPort(NodeInfo of) {
    return hasAnyPort || settings.get(CLUSTER_ANNOUNCE_BUS_PORT) == 0
        ? of.withBusPort(bus.port())
        : of;
  }

  /** The id of this node: 40 hexadecimal digits. */
  String id() {
    return id;
  }

  /**
   * Waits until a new node without seeds has created its single-node cluster, because tools send
   * CLUSTER commands right after startup.
   */
  void awaitOwnCluster() {
    if (isNew && !membership.usesSeeds()) {
      propose(new TopologyChange.Join(id, info))
          .completeOnTimeout(topology, FOUNDING_MILLIS, TimeUnit.MILLISECONDS)
          .join();
    }
  }

  /** The port on which the cluster bus listens. */
  int port() {
    return bus.port();
  }

  /**
   * This node's {@code cluster-node-timeout}, which applies to the whole cluster while this node is
   * the leader.
   */
  private int timeoutMillis() {
    return Math.clamp(settings.get(CLUSTER_NODE_TIMEOUT), LEASE_MILLIS_MIN, LEASE_MILLIS_MAX);
  }

  /** The lease duration that the cluster has agreed on, as far as this node knows. */
  private long leaseMillis() {
    long agreed = topologyFile.newest().topology().leaseMillis();
    return agreed > 0 ? agreed : timeoutMillis();
  }

  private Controller.Rules rules() {
    return new Controller.Rules(
        TimeUnit.MILLISECONDS.toNanos(leaseMillis()),
        settings.get(CLUSTER_REPLICAS),
        membership.usesSeeds() && !discovery.awaitsFounders(topology, clock.nanos()),
        settings.get(CLUSTER_REBALANCE),
        !settings.get(CLUSTER_ACKS).equals("in-sync"),
        seeds::haveMajorityAmong);
  }

  private ClusterMerger.Stage stage() {
    Topology known = recovery.lastKnown();
    Set<String> alive =
        known.nodes().stream()
            .filter(node -> !node.hasFailed())
            .map(Node::id)
            .collect(Collectors.toSet());
    if (!known.slots().isEmpty()) {
      return ClusterMerger.Stage.HAS_SLOTS;
    }
    return membership.usesSeeds() && seeds.mayHaveMajorityAmong(alive)
        ? ClusterMerger.Stage.FORMING
        : ClusterMerger.Stage.EMPTY;
  }

  private MemberMetadata metadata() {
    String own = membership.cluster();
    return new MemberMetadata(
        id,
        info,
        own,
        own == null && membership.usesSeeds(),
        membership.isDetached(),
        own == null && info.group() != null && mayHaveData());
  }

  private boolean mayHaveData() {
    Progress current = progress.get();
    return current.offset() == Heartbeat.LOADING || current.hasLoadedData();
  }

  // ---- the topology

  Topology topology() {
    return topology;
  }

  void onChange(Consumer<Topology> listener) {
    feed.add(listener);
  }

  boolean hasMajority() {
    return lease.isHeld(clock.nanos());
  }

  boolean isStarting() {
    return phase == AgentPhase.STARTING;
  }

  boolean awaitsRedundancy() {
    return !hasBeenRedundant;
  }

  boolean isInGracePeriod() {
    return lease.isInGracePeriod(clock.nanos());
  }

  /**
   * Adopts a topology unless a newer one is known, and notifies the listeners.
   *
   * @param cluster the ID of the topology's cluster, which this node may have left while the
   *     message was in flight
   */
  private synchronized void accept(@Nullable String cluster, Topology next) {
    if (Objects.equals(cluster, membership.cluster()) && next.epoch() > topology.epoch()) {
      bus.setVersions(versions.adopt(next.version()));
      topology = next;
      topologyFile.remember(cluster, next);
      if (next.node(id) != null) {
        membership.arrive();
        if (released.isDone()) {
          released = new CompletableFuture<>();
        }
      }
      feed.signal();
    }
  }

  CompletableFuture<Topology> learn(String node) {
    String own = membership.cluster();
    return ask(node, Kind.TOPOLOGY, new byte[0], ANSWER_MILLIS)
        .thenApply(
            json -> {
              accept(own, ClusterJson.readUnchecked(json, Topology.class));
              return topology;
            });
  }

  // ---- incoming messages

  void serve(MetadataQuorum.Service service) {
    bus.serve(Kind.NODE, service::answer);
    server = service;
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

  long offset(String node) {
    return heartbeats.offset(node);
  }

  private List<String> ownProblems() {
    Stream<String> voter =
        Stream.ofNullable(voting.problem())
            .map(error -> ClusterHealth.diskProblem("cannot vote", error));
    return Stream.concat(voter, Stream.ofNullable(server).flatMap(it -> it.problems().stream()))
        .toList();
  }

  ClusterHealth health() {
    boolean isFresh = contact.silentMillis() < leaseMillis();
    String refusal = versions.refusal() == null ? bus.refusal() : versions.refusal();
    ClusterHealth known = isFresh ? contact.health() : ClusterHealth.NO_LEADER;
    String problem = seeds.problem();
    if (problem != null && recovery.lastKnown().slots().isEmpty()) {
      known = isFresh ? known.with(problem) : ClusterHealth.withoutLeader(problem);
    }
    String obstacle = discovery.problem();
    if (membership.cluster() == null && obstacle != null) {
      known = ClusterHealth.withoutLeader(obstacle);
    }
    known = known.withProblemsOf(info, ownProblems());
    return refusal == null ? known : known.with(refusal);
  }

  /** Explains why this node has no lease, as a clause to embed in a message. */
  String leaseProblem() {
    return stalled != null ? "it is stalled" : contact.leaseProblem(id, lastKnown());
  }

  List<MetadataQuorum.Link> links() {
    return bus.links();
  }

  // ---- the periodic tick

  private void tick() {
    try {
      long now = clock.nanos();
      tickNanos = now;
      if (checkStall(now)) {
        return;
      }
      contact.check(leaseMillis());
      recovery.watch();
      voting.watch(now);
      if (phase == AgentPhase.STARTING && progress.get().offset() == Heartbeat.LOADING) {
        lease.beginGracePeriod(isNew ? now : now + REJOINING_NANOS);
      }
      String own = membership.cluster();
      if (own == null) {
        if (!mayLackSlotsForItsKeys()) {
          discovery.search(metadata(), now);
        }
      } else {
        merger.compare(own, voting.voter() != null, isNew && recovery.isLeaderless());
        lead();
        report(now);
      }
      if (now - announcedNanos > ANNOUNCE_NANOS) {
        announcedNanos = now;
        gossip.update(metadata());
        if (leadership != null) {
          addresses.contactMissing();
        }
      }
      if (phase.isShuttingDown() && (!hasSuccessor() || heartbeats.leader() == null)) {
        replaced.complete(null);
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("This node's part in the cluster failed; trying again", e);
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

  /**
   * Checks whether a server component is stalled. The node then acts as if it were paused: it sends
   * no heartbeats and does not lead, so others replace it as they would after a crash.
   */
  private boolean checkStall(long now) {
    String found = watchdog.check(now, leaseMillis());
    // Ignore stalls if no other node could take over.
    found = topology.nodes().size() > 1 ? found : null;
    if (found != null && stalled == null) {
      LOG.error(
          "This node gives up its lease. {} makes no progress, as on a disk that hangs.", found);
      lease.end();
      if (leadership != null) {
        leadership.end();
        leadership = null;
      }
    } else if (found == null && stalled != null) {
      LOG.warn("This node is no longer stalled");
      lease.beginGracePeriod(now);
    }
    stalled = found;
    return found != null;
  }

  /** Whether no server component is stalled, including the agent's thread, which detects stalls. */
  private boolean isResponsive() {
    long timeoutMillis = Math.max(leaseMillis(), Watchdog.DISK_TIMEOUT_MILLIS);
    return stalled == null
        && TimeUnit.NANOSECONDS.toMillis(clock.nanos() - tickNanos) < timeoutMillis;
  }

  private byte[] answerReport(byte[] question) throws IOException {
    if (stalled != null) {
      throw new IOException("this node is stalled"); // it may not know of a new leader
    }
    return heartbeats.answer(question);
  }

  /**
   * Returns the heartbeat interval. It is shorter while the leader is silent, because the node must
   * find the next leader before its lease ends.
   */
  private long tickMillis() {
    long usual = Math.min(leaseMillis() / HEARTBEATS_PER_LEASE, TICK_MILLIS_MAX);
    boolean isUnanswered = contact.silentMillis() > 2 * usual;
    return isUnanswered && isInGracePeriod() ? usual / LEADER_SEARCH_SPEEDUP : usual;
  }

  // ---- finding a cluster

  /**
   * Whether this node has never been in a cluster but has loaded keys. If it joined, it would be
   * assigned unrelated slots, and most of those keys would become invisible to clients.
   */
  boolean mayLackSlotsForItsKeys() {
    if (membership.cluster() != null || !membership.usesSeeds()) {
      return false;
    }
    Progress current = progress.get();
    return current.offset() == Heartbeat.LOADING || (current.hasKeys() && info.group() == null);
  }

  /**
   * On the leader, publishes its own cluster configuration file to the cluster, if the cluster has
   * none yet.
   */
  private void shareFile(Leader leading) {
    ClusterFile own = file;
    if (own != null && topology.file() == null && topology.node(id) != null && sharing.isDone()) {
      sharing =
          leading
              .propose(new TopologyChange.Configure(own.toJson()))
              .whenCompleteAsync((done, failure) -> {}, loop::execute);
    }
  }

  private void found() {
    String founded = new UUID(random.nextLong(), random.nextLong()).toString();
    try {
      voting.start(founded, Voter.Start.FOUND);
      membership.join(founded);
      LOG.info("Founded cluster {}", founded);
    } catch (IOException | RuntimeException e) {
      LOG.error("Cannot found a cluster", e);
      voting.end(founded);
    }
  }

  private void joinFirst(String other) throws IOException {
    if (membership.cluster() == null) {
      membership.join(other);
    }
  }

  /**
   * Moves this node to another cluster, keeping those of its slots that are unassigned there. Does
   * nothing if data would be lost.
   */
  private void move(Home home) {
    String own = Objects.requireNonNull(membership.cluster());
    String to = Objects.requireNonNull(home.cluster());
    Topology theirs = home.topology();
    try {
      BitSet slots = topology.slots(id);
      boolean isContested =
          topology.node(id) == null || slots.stream().anyMatch(slot -> theirs.owner(slot) != null);
      Progress data = progress.get();
      if (!theirs.hasModeOf(info)
          || (info.group() == null
              ? isContested && data.hasKeys()
              : data.hasKeys() || data.hasLoadedData())) {
        if (!to.equals(refusedCluster)) {
          LOG.error(
              "This node does not join cluster {}, which {}",
              to,
              theirs.hasModeOf(info)
                  ? "serves the same slots: it has keys"
                  : "has another value of cluster-shards");
        }
        refusedCluster = to;
        return;
      }
      membership.join(to);
      Thread.startVirtualThread(() -> voting.end(own));
      lead(); // steps down as leader of the old cluster
      heartbeats.forgetLeader();
      lease.end();
      feed.hold();
      // The node may switch clusters twice in a row.
      broughtSlots = broughtSlots == null ? slots : broughtSlots;
      synchronized (this) {
        topology = Topology.EMPTY;
      }
    } catch (IOException e) {
      LOG.error("Cannot join cluster {}: {}", to, e.getMessage());
    }
  }

  Map<String, Long> recover() throws IOException {
    return recovery.recover();
  }

  /**
   * Stops serving and voting in the current cluster, and joins the cluster that replaced it in a
   * recovery.
   */
  private void followSuccessor(String successor, Topology known) {
    String own = Objects.requireNonNull(membership.cluster());
    LOG.warn("A recovery has replaced cluster {} by {}. This node follows it.", own, successor);
    lease.end();
    synchronized (this) {
      try {
        membership.follow(successor);
        Thread.startVirtualThread(() -> voting.end(own));
      } catch (IOException e) {
        LOG.error("Cannot save which cluster this node belongs to: {}", e.toString());
      }
      topology = Topology.EMPTY;
      accept(successor, known);
    }
    lead(); // steps down as leader of the old cluster
    heartbeats.forgetLeader();
  }

  private CompletableFuture<byte[]> onGossip(byte[] labeled) {
    byte[] message = membership.admit(labeled);
    return message == null
        ? CompletableFuture.completedFuture(new byte[0])
        : gossip.receive(message);
  }

  // ---- acting as the leader

  private void lead() {
    Voter current = voting.voter();
    Leader leading = leadership;
    if (leading != null && !(leading.leads(current) && recovery.mayLead())) {
      leading.end();
      leading = null;
    }
    if (leading == null && current != null && current.isLeader()) {
      if (recovery.mayLead()) {
        leading =
            new Leader(
                id,
                current,
                this::topology,
                this::rules,
                this::timeoutMillis,
                voting.remoteVoters(current),
                clock,
                loop);
      } else {
        recovery.seekClearance(seeds.addresses());
      }
    }
    leadership = leading;
    if (leading != null) {
      leading.work();
      shareFile(leading);
    }
  }

  /**
   * Returns the leader state, or null if a recovery may have replaced this cluster. The check is
   * needed here because, after a long process pause, messages may be handled before the next tick.
   */
  private @Nullable Leader clearedLeadership() {
    return recovery.mayLead() ? leadership : null;
  }

  // ---- heartbeats

  private Heartbeat report() {
    Progress current = progress.get();
    Set<String> inSync = new HashSet<>();
    for (Node replica : topology.replicas(id)) {
      // A stalled primary receives no acknowledgements, and must not report its replicas as out of
      // sync for that reason.
      boolean isExcused = watchdog.isDelayed() && replica.isInSync() && !replica.hasFailed();
      if (isExcused || current.inSync().contains(replica.id())) {
        inSync.add(replica.id());
      }
    }
    return new Heartbeat(
        id,
        info,
        topology.epoch(),
        lease.isHeld(clock.nanos()),
        current.offset(),
        inSync,
        phase.isShuttingDown(),
        !phase.hasServed(),
        current.hasKeys(),
        isSuspect || current.isSuspect(),
        current.acceptsLoss(),
        current.mayHaveLostWrites(),
        current.hasLoadedData());
  }

  private void report(long now) {
    MetadataQuorum.Service it = server;
    heartbeats.send(
        this::report,
        it != null && it.refusesWrites(),
        ownProblems(),
        now,
        leaseMillis() / 3,
        verdict -> {
          if (verdict.topology() == null || versions.admits(verdict.topology().version())) {
            applyVerdict(now, verdict);
          }
        });
  }

  private void applyVerdict(long askedNanos, Heartbeats.Verdict verdict) {
    recovery.onVerdict(askedNanos);
    if (verdict.topology() != null) {
      // Apply the topology before the lease that depends on it.
      accept(membership.cluster(), verdict.topology());
    }
    renew(askedNanos, verdict.leaseNanos());
    Node self = topology.node(id);
    // A granted lease implies that our topology is current.
    if (verdict.leaseNanos() > 0 && self != null) {
      isSuspect &= self.isInSync();
    }
    String leader = heartbeats.lastAnswered();
    contact.answered(leader != null ? topology.node(leader) : null, verdict.health());
    // A restarted node waits only for a spare voter rather than for full redundancy. It cannot skip
    // the wait, because it may be a newly added node that has restarted.
    if (self != null
        && !self.hasFailed()
        && (isNew ? verdict.isRedundant() : contact.health().hasSpareVoter(topology))) {
      hasBeenRedundant = true;
    }
    claimBroughtSlots();
    try {
      updateMembership(verdict.isReleased());
    } catch (IOException e) {
      LOG.error("Cannot save which cluster this node belongs to: {}", e.toString());
    }
  }

  /**
   * Updates this node's saved membership from the topology. Runs only after a reply from the
   * leader, because a voter's old Raft log may show an outdated removal.
   */
  private void updateMembership(boolean isReleased) throws IOException {
    Topology current = topology;
    if (current.node(id) != null) {
      wasListed = true;
      membership.confirm();
    } else if (membership.isJoining()) {
      if (current.left().contains(id) && rejoining.isDone()) {
        info = info.withWeight(settings.get(CLUSTER_WEIGHT)); // leaving had set the weight to 0
        rejoining =
            proposals
                .submit(new TopologyChange.Join(id, info))
                .whenCompleteAsync((done, failure) -> {}, loop::execute);
      }
    } else if (isReleased && !released.isDone()) {
      membership.release(current.nodes().isEmpty());
      LOG.info("This node has been removed from its cluster");
      released.complete(null);
      if (!wasListed && !isNew) {
        rejected.complete(null);
      }
    }
  }

  /** Renews the lease. A node without one must first apply the topology: its slots may be gone. */
  private void renew(long askedNanos, long leaseNanos) {
    if (leaseNanos <= 0 || (!phase.isShuttingDown() && (hasMajority() || feed.isCurrent()))) {
      lease.renew(askedNanos, leaseNanos);
      if (leaseNanos > 0) {
        advance(AgentPhase::onLease);
      }
    }
  }

  /** Claims the slots that this node had before it joined this cluster. */
  private void claimBroughtSlots() {
    BitSet slots = broughtSlots;
    Topology current = topology;
    if (slots == null || current.node(id) == null) {
      return;
    }
    broughtSlots = null;
    BitSet free = (BitSet) slots.clone();
    slots.stream().filter(slot -> current.owner(slot) != null).forEach(free::clear);
    if (free.isEmpty()) {
      feed.release();
    } else {
      propose(new TopologyChange.Assign(free, id, true))
          .whenComplete(
              (done, failure) -> {
                if (failure != null) {
                  LOG.warn("This node's slots were not accepted: {}", failure.toString());
                }
                feed.release();
              });
    }
  }

  // ---- proposals

  CompletableFuture<Topology> propose(TopologyChange change) {
    if (change instanceof TopologyChange.Join join && join.id().equals(id)) {
      info = withPort(join.info()); // the next heartbeat carries the new node details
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
    Node self = topology.node(id);
    if (self == null ? topology.left().contains(id) : self.info().equals(info)) {
      result.complete(topology);
    } else if (phase != AgentPhase.CLOSED) {
      loop.schedule(() -> awaitSelf(result), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  // ---- shutdown and removal

  void planReturn(boolean returns) throws IOException {
    membership.planReturn(returns);
  }

  CompletableFuture<Void> released() {
    return released;
  }

  /** Completes when this node finds that it was removed while it was not running. */
  CompletableFuture<Void> rejected() {
    return rejected;
  }

  /** Closes the agent and resets its directory to that of a node that belongs to no cluster. */
  void reset(String nextId) throws IOException {
    membership.reset(nextId, topology.epoch() > 0 && topology.nodes().isEmpty());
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
    return topology.hasSlots(id)
        && topology.replicas(id).stream().anyMatch(node -> node.isInSync() && !node.hasFailed());
  }

  /**
   * Transfers Raft leadership before a shutdown. An election instead would take so long that the
   * leases of all nodes would expire.
   */
  private CompletableFuture<Void> handOverLeadership() {
    Leader leading = leadership;
    return leading == null ? CompletableFuture.completedFuture(null) : leading.handOver();
  }

  /** Stops serving, and waits a little until others have taken over its slots and leadership. */
  @Override
  public void close() {
    if (phase == AgentPhase.CLOSED) {
      return;
    }
    loop.execute(
        () -> {
          lease.end();
          advance(AgentPhase::onShutdown);
          report(clock.nanos());
        });
    replaced.completeOnTimeout(null, LEAVING_MILLIS, TimeUnit.MILLISECONDS).join();
    loop.call(this::handOverLeadership)
        .thenCompose(done -> done)
        .exceptionally(failure -> null) // if the transfer fails, the voters elect a leader
        .completeOnTimeout(null, LEAVING_MILLIS, TimeUnit.MILLISECONDS)
        .join();
    advance(any -> AgentPhase.CLOSED);
    watch.interrupt();
    loop.shutdown();
    feed.close();
    gossip.close();
    voting.close();
    topologyFile.close();
    bus.close();
  }
}
