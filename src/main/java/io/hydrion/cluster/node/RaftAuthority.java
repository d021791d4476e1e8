package io.hydrion.cluster.node;

import io.hydrion.cluster.Authority;
import io.hydrion.cluster.Change;
import io.hydrion.cluster.Node;
import io.hydrion.cluster.NodeInfo;
import io.hydrion.cluster.Tls;
import io.hydrion.cluster.Topology;
import io.hydrion.cluster.control.Controller;
import io.hydrion.cluster.control.Lease;
import io.hydrion.cluster.control.Report;
import io.hydrion.cluster.node.Bus.Kind;
import io.hydrion.cluster.node.Gossip.Card;
import io.hydrion.cluster.node.Merger.Home;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.Settings;
import io.hydrion.util.Clock;
import io.hydrion.util.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The authority over nodes in many processes. Gossip finds the others, a few of them vote on the
 * topology by Raft, and their leader decides which changes to make. All nodes report to it, and get
 * the topology and their leases in return. Thread-safe.
 */
public final class RaftAuthority implements Authority {
  private static final Logger LOG = LogManager.getLogger(RaftAuthority.class);

  /** How many reports fit into a lease. */
  private static final int REPORTS = 10;

  /** Long leases must not slow down joins and other changes. */
  private static final long TICK_MILLIS_MAX = 150;

  private static final long LEASE_MILLIS_MIN = 500;
  private static final long LEASE_MILLIS_MAX = 600_000;
  private static final long ANSWER_MILLIS = 5000;
  private static final long RETRY_MILLIS = 50;

  /** How often a node may announce its details: each announcement costs many messages. */
  private static final long ANNOUNCE_NANOS = 500_000_000;

  private static final long FOUNDING_MILLIS = 30_000;
  private static final long LEAVING_MILLIS = 3000;

  /**
   * The state of a server's data.
   *
   * @param offset how much of the replication stream it has, in bytes
   * @param hasKeys whether it has data that clients would miss
   * @param inSync the replicas that have all acknowledged writes, as {@code host:port}
   */
  public record Progress(long offset, boolean hasKeys, Set<String> inSync) {}

  /** A node's report to the leader of its cluster. */
  private record Question(String cluster, Report report) {}

  /**
   * The response to a report.
   *
   * @param leader the id of the leader; null: unknown
   * @param address its bus address, which gossip may not have spread yet; null from the leader
   *     itself
   * @param isLeader whether the leader itself answers; the lease is valid only then
   * @param topology null: the node has the newest one
   */
  private record Answer(
      @Nullable String leader,
      @Nullable String address,
      boolean isLeader,
      @Nullable Topology topology,
      long leaseNanos) {}

  private final Settings settings;
  private final Clock clock;
  private final RandomGenerator random;
  private final Disk disk;
  private final Path directory;
  private final Supplier<Progress> progress;

  /** What this node's file said when it started; null: it has none. */
  private final @Nullable ClusterFile file;

  private final String id;
  private final Bus bus;
  private final boolean hasAnyPort;
  private final boolean isNew;
  private final Gossip gossip;
  private final Seeds seeds;
  private final Thread watch;
  private final Lease lease = new Lease();
  private final List<Consumer<Topology>> listeners = new CopyOnWriteArrayList<>();

  /** Makes decisions; never blocks. */
  private final Loop loop = new Loop("hydrion-cluster");

  /** Calls the listeners, which may be slow. */
  private final Loop delivery = new Loop("hydrion-topology");

  private final Voting voting;
  private final Proposals proposals;
  private final Discovery discovery;
  private final Merger merger;

  private volatile NodeInfo info;
  private volatile @Nullable String cluster;
  private volatile Topology topology = Topology.EMPTY;

  private volatile boolean isClosed;

  /** Whether the slots that this node brings are not in its new cluster yet. */
  private volatile boolean isMoving;

  /** The epoch of the newest topology that the listeners have applied. */
  private volatile long deliveredEpoch;

  // Confined to the loop:
  private @Nullable Leader leadership;
  private boolean isReporting;

  private boolean isLeaving;
  private boolean hasServed;
  private long announcedNanos;
  private final CompletableFuture<@Nullable Void> replaced = new CompletableFuture<>();
  private @Nullable String leader;
  private @Nullable String toldAddress;

  private boolean hasRefused;

  private boolean isSharing;

  /** The slots that this node brings from another cluster. */
  private @Nullable BitSet broughtSlots;

  /**
   * Begins to look for other nodes.
   *
   * @param info what this node says about itself
   * @param port where it listens for others; 0: any free one, which it then announces, too
   * @param directory holds the state that must survive a restart
   */
  public RaftAuthority(
      NodeInfo info,
      int port,
      Settings settings,
      Trust trust,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      Path directory,
      Supplier<Progress> progress)
      throws IOException {
    this.settings = settings;
    this.clock = clock;
    this.random = random;
    this.disk = disk;
    this.directory = directory;
    this.progress = progress;
    String path = settings.text("cluster-file");
    file = path.isEmpty() ? null : ClusterFile.load(Path.of(path));
    Identity identity = Identity.loadOrCreate(disk, directory, random);
    id = identity.id();
    cluster = identity.cluster();
    isNew = cluster == null;
    bus = new Bus(trust, Tls.of(settings));
    boolean isOpen = false;
    try {
      bus.listen(settings.bind(), port);
      hasAnyPort = port == 0;
      this.info = withPort(info);
      gossip = new Gossip((to, message) -> bus.tell(to, Kind.GOSSIP, message), card());
      isOpen = true;
    } finally {
      if (!isOpen) {
        bus.close();
      }
    }
    voting =
        new Voting(
            id,
            directory,
            bus,
            clock,
            this::address,
            () -> cluster,
            this::leaseMillis,
            this::accept);
    proposals =
        new Proposals(bus, clock, loop, () -> leadership, this::leaderAddress, this::accept);
    bus.serve(Kind.HELLO, question -> CompletableFuture.completedFuture(Wire.write(card())));
    bus.serve(Kind.TOPOLOGY, question -> CompletableFuture.completedFuture(Wire.write(topology)));
    bus.serve(Kind.REPORT, question -> loop.call(() -> Wire.write(answer(question))));
    bus.serve(Kind.GOSSIP, gossip::receive);
    bus.serve(Kind.PROPOSE, proposals::answer);
    bus.serve(Kind.VOTE, voting::answer);
    String own = cluster;
    if (own != null && Voter.isIn(directory, UUID.fromString(own))) {
      voting.start(own, Voter.Start.CONTINUE);
    }
    gossip.start();
    announcedNanos = clock.nanos();

    seeds = new Seeds(bus, gossip, settings, random, loop);
    discovery =
        new Discovery(id, file, settings, bus, gossip, seeds, loop, this::joinFirst, this::found);
    merger =
        new Merger(
            id,
            bus,
            gossip,
            random,
            loop,
            () -> new Home(isMoving ? null : cluster, topology),
            this::move);
    watch = Thread.startVirtualThread(seeds::watch);
    loop.execute(this::tick);
  }

  private NodeInfo withPort(NodeInfo of) {
    return hasAnyPort
        ? new NodeInfo(of.host(), of.port(), bus.port(), of.hostname(), of.zone(), of.weight())
        : of;
  }

  /** The id of this node: 40 hexadecimal digits. */
  public String id() {
    return id;
  }

  /** Lets a new node without seeds found its cluster: tools send it CLUSTER commands at once. */
  public void awaitOwnCluster() {
    if (isNew && !Seeds.areIn(settings)) {
      propose(new Change.Join(id, info))
          .completeOnTimeout(topology, FOUNDING_MILLIS, TimeUnit.MILLISECONDS)
          .join();
    }
  }

  /** The port on which it listens for other nodes. */
  public int port() {
    return bus.port();
  }

  private long leaseMillis() {
    return Math.clamp(settings.number("cluster-node-timeout"), LEASE_MILLIS_MIN, LEASE_MILLIS_MAX);
  }

  private Controller.Rules rules() {
    return new Controller.Rules(
        TimeUnit.MILLISECONDS.toNanos(leaseMillis()),
        (int) settings.number("cluster-replicas"),
        Seeds.areIn(settings) && !discovery.awaitsFounders(topology, clock.nanos()),
        settings.flag("cluster-rebalance"),
        !settings.text("cluster-acks").equals("in-sync"));
  }

  private Card card() {
    return new Card(id, info, cluster, cluster == null && Seeds.areIn(settings));
  }

  // ---- the topology

  @Override
  public Topology topology() {
    return topology;
  }

  @Override
  public void onChange(Consumer<Topology> listener) {
    listeners.add(listener);
  }

  @Override
  public boolean hasMajority() {
    return lease.isHeld(clock.nanos());
  }

  /** Adopts a topology unless a newer one is known, and tells the listeners. */
  private synchronized void accept(Topology next) {
    if (next.epoch() > topology.epoch()) {
      topology = next;
      delivery.execute(this::deliver);
    }
  }

  private void deliver() {
    Topology newest = topology;
    if (newest.epoch() != deliveredEpoch && !isMoving) {

      for (Consumer<Topology> listener : listeners) {
        try {
          listener.accept(newest);
        } catch (RuntimeException e) {
          LOG.error("Topology {} could not be applied", newest.epoch(), e);
        }
      }
      deliveredEpoch = newest.epoch();
    }
  }

  @Override
  public CompletableFuture<Topology> learn(String node) {
    return ask(node, Kind.TOPOLOGY, new byte[0], ANSWER_MILLIS)
        .thenApply(
            json -> {
              accept(Wire.readUnchecked(json, Topology.class));
              return topology;
            });
  }

  // ---- incoming messages

  @Override
  public void serve(String self, Service service) {
    assert self.equals(id);
    bus.serve(Kind.NODE, service::answer);
  }

  @Override
  public CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis) {
    return ask(node, Kind.NODE, question, timeoutMillis);
  }

  private CompletableFuture<byte[]> ask(
      String node, Kind kind, byte[] question, long timeoutMillis) {
    String address = address(node);
    return address == null
        ? CompletableFuture.failedFuture(new IOException(node + " is not there"))
        : bus.ask(address, kind, question, timeoutMillis);
  }

  // ---- every few milliseconds

  private void tick() {
    try {
      long now = clock.nanos();
      String own = cluster;
      if (own == null) {
        discovery.search(now);
      } else {
        merger.compare(own, voting.voter() != null);
        lead();
        report(now);
      }
      if (now - announcedNanos > ANNOUNCE_NANOS) {
        announcedNanos = now;
        gossip.update(card());
        greetMissing();
      }
      if (isLeaving && (!hasSuccessor() || leader() == null)) {
        replaced.complete(null);
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("This node's part in the cluster failed; trying again", e);
    } finally {
      var unused =
          loop.schedule(
              this::tick,
              Math.min(leaseMillis() / REPORTS, TICK_MILLIS_MAX),
              TimeUnit.MILLISECONDS);
    }
  }

  // ---- finding a cluster

  /** The leader looks for nodes that gossip has lost: without seeds, they cannot find it. */
  private void greetMissing() {
    if (leadership != null) {
      List<Node> missing =
          topology.nodes().stream()
              .filter(node -> !node.id().equals(id) && gossip.find(node.id()) == null)
              .toList();
      if (!missing.isEmpty()) {
        Node node = missing.get(random.nextInt(missing.size()));
        gossip.greet(node.id(), node.info().host() + ':' + node.info().busPort());
      }
    }
  }

  /** Publishes the file of this node, the leader, as the shared cluster file. */
  private void shareFile(Leader leading) {
    ClusterFile own = file;
    if (own != null && topology.file() == null && topology.node(id) != null && !isSharing) {
      isSharing = true;
      leading
          .propose(new Change.Configure(own.toJson()))
          .whenComplete((done, failure) -> loop.execute(() -> isSharing = false));
    }
  }

  private void found() {
    String founded = new UUID(random.nextLong(), random.nextLong()).toString();
    try {
      voting.start(founded, Voter.Start.FOUND);
      belongTo(founded);
      LOG.info("Founded cluster {}", founded);
    } catch (IOException | RuntimeException e) {
      LOG.error("Cannot found a cluster", e);
      voting.end(founded);
    }
  }

  private void joinFirst(String other) throws IOException {
    if (cluster == null) {
      belongTo(other);
    }
  }

  private void belongTo(String other) throws IOException {
    new Identity(id, other).save(disk, directory);
    cluster = other;
    LOG.info("Node {} belongs to cluster {}", id, other);
  }

  /**
   * Moves to another cluster with the slots that nobody serves there, unless data would be lost.
   */
  private void move(Home home) {
    String own = Objects.requireNonNull(cluster);
    String to = Objects.requireNonNull(home.cluster());
    Topology theirs = home.topology();
    try {
      BitSet slots = topology.slots(id);
      boolean isContested =
          topology.node(id) == null || slots.stream().anyMatch(slot -> theirs.owner(slot) != null);
      if (isContested && progress.get().hasKeys()) {
        if (!hasRefused) {
          LOG.error(
              "This node does not join cluster {}, which serves the same slots: it has keys", to);
        }
        hasRefused = true;
        return;
      }
      belongTo(to);
      Thread.startVirtualThread(() -> voting.end(own));
      lead(); // steps down
      leader = null;
      lease.end();
      isMoving = true;
      broughtSlots = broughtSlots == null ? slots : broughtSlots; // it may move twice in a row
      synchronized (this) {
        topology = Topology.EMPTY;
      }
    } catch (IOException e) {
      LOG.error("Cannot join cluster {}: {}", to, e.getMessage());
    }
  }

  @Override
  public CompletableFuture<Void> meet(String host, int port, int busPort) {
    String address = host + ':' + (busPort == 0 ? port + Seeds.BUS_PORT_DISTANCE : busPort);
    return bus.ask(address, Kind.HELLO, new byte[0], ANSWER_MILLIS)
        .thenCompose(hello -> greet(Wire.readUnchecked(hello, Card.class), address));
  }

  private CompletableFuture<Void> greet(Card other, String address) {
    gossip.greet(other.id(), address);
    if (topology.left().contains(other.id())) {
      var unused = proposals.submit(new Change.Join(other.id(), other.info()));
    } else if (topology.left().contains(id)) {
      var unused = proposals.submit(new Change.Join(id, info));
    }
    return merger.awaitUnion(other.id(), address);
  }

  /** The bus address of a node: where gossip has seen it, or where the topology says it is. */
  private @Nullable String address(String node) {
    Card card = gossip.find(node);
    if (card != null) {
      return card.address();
    }
    Node listed = topology.node(node);
    return listed == null ? null : listed.info().host() + ':' + listed.info().busPort();
  }

  // ---- leading

  private void lead() {
    Voter current = voting.voter();
    Leader leading = leadership;
    if (leading != null && !leading.leads(current)) {
      leading.end();
      leading = null;
    }
    if (leading == null && current != null && current.isLeader()) {
      leading =
          new Leader(
              id, current, this::topology, this::rules, voting.ballots(current), clock, loop);
    }
    leadership = leading;
    if (leading != null) {
      leading.work();
      shareFile(leading);
    }
  }

  // ---- reports

  /**
   * The id of the leader: as this node's voter knows it, or as others have reported; null: unknown.
   */
  private @Nullable String leader() {
    Voter current = voting.voter();
    String voted = current == null ? null : current.leader();
    return voted != null ? voted : leader;
  }

  private Report report() {
    Progress current = progress.get();
    Set<String> inSync = new HashSet<>();
    for (Node replica : topology.replicas(id)) {
      if (current.inSync().contains(replica.info().host() + ':' + replica.info().port())) {
        inSync.add(replica.id());
      }
    }
    return new Report(
        id,
        info,
        topology.epoch(),
        lease.isHeld(clock.nanos()),
        current.offset(),
        inSync,
        isLeaving,
        !hasServed);
  }

  private void report(long now) {
    String own = cluster;
    if (isReporting || own == null) {
      return;
    }
    Leader leading = leadership;
    if (leading != null) {
      renew(now, leading.hear(report()));
      claimBroughtSlots();
      return;
    }
    String address = leaderAddress();
    if (address == null) {
      leader = null;
      address = anybody();
    }
    if (address == null) {
      return;
    }
    isReporting = true;
    byte[] question = Wire.write(new Question(own, report()));
    String to = address;
    bus.ask(to, Kind.REPORT, question, leaseMillis() / 3)
        .whenComplete((json, failure) -> loop.execute(() -> answered(to, now, json, failure)));
  }

  /** The address of any node of this cluster: it may know the leader. */
  private @Nullable String anybody() {
    List<Card> others =
        Stream.concat(gossip.others().stream(), seeds.reached().stream())
            .filter(card -> !card.id().equals(id) && Objects.equals(card.cluster(), cluster))
            .toList();
    return others.isEmpty() ? null : others.get(random.nextInt(others.size())).address();
  }

  private Answer answer(byte[] json) throws IOException {
    Question question = Wire.read(json, Question.class);
    if (!question.cluster.equals(cluster)) {
      throw new IOException("another cluster");
    }
    Leader leading = leadership;
    if (leading == null) {
      return new Answer(leader(), leaderAddress(), false, null, 0);
    }
    long leaseNanos = leading.hear(question.report);
    boolean isBehind = question.report.epoch() < topology.epoch();
    return new Answer(id, null, true, isBehind ? topology : null, leaseNanos);
  }

  private void answered(
      String address, long asked, byte @Nullable [] json, @Nullable Throwable failure) {
    isReporting = false;
    if (json == null) {
      LOG.debug("No answer to a report: {}", String.valueOf(failure));
      leader = null;
      return;
    }
    try {
      Answer answer = Wire.read(json, Answer.class);
      leader = answer.leader;
      toldAddress = answer.isLeader ? address : answer.address;
      if (answer.topology != null) {
        accept(answer.topology); // before the lease: it is for this topology
      }
      if (answer.isLeader) {
        renew(asked, answer.leaseNanos);
        claimBroughtSlots();
      }
    } catch (IOException e) {
      LOG.warn("Cannot read the answer of node {}: {}", leader, e.getMessage());
    }
  }

  /** Renews the lease. A node without one must first apply the topology: its slots may be gone. */
  private void renew(long askedNanos, long leaseNanos) {
    if (leaseNanos <= 0 || (!isLeaving && (hasMajority() || deliveredEpoch == topology.epoch()))) {
      lease.renew(askedNanos, leaseNanos);
      hasServed |= leaseNanos > 0;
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
      endMove();
    } else {
      propose(new Change.Assign(free, id, true))
          .whenComplete(
              (done, failure) -> {
                if (failure != null) {
                  LOG.warn("This node's slots were not accepted: {}", failure.toString());
                }
                endMove();
              });
    }
  }

  /** Shows the new cluster to clients, now that it is complete. */
  private void endMove() {
    isMoving = false;
    delivery.execute(this::deliver);
  }

  // ---- proposals

  @Override
  public CompletableFuture<Topology> propose(Change change) {
    if (change instanceof Change.Join join && join.id().equals(id)) {
      info = withPort(join.info()); // the next report has it
      if (topology.left().contains(id)) {
        return proposals.submit(new Change.Join(id, info));
      }
      CompletableFuture<Topology> result = new CompletableFuture<>();
      loop.execute(() -> awaitSelf(result));
      return result;
    }
    return proposals.submit(change);
  }

  /** Waits until the topology has what this node says about itself, however long that takes. */
  private void awaitSelf(CompletableFuture<Topology> result) {
    Node self = topology.node(id);
    if (self != null && self.info().equals(info)) {
      result.complete(topology);
    } else if (!isClosed) {
      var unused = loop.schedule(() -> awaitSelf(result), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  /** The bus address of the leader; null when it is unknown, or this node. */
  private @Nullable String leaderAddress() {
    String to = leader();
    if (to == null || to.equals(id)) {
      return null;
    }
    return to.equals(leader) && toldAddress != null ? toldAddress : address(to);
  }

  // ---- the end

  /** Cuts this node off from others, for tests. */
  void reachOnly(Predicate<String> addresses) {
    bus.reachOnly(addresses);
  }

  /** Whether a replica can take over this node's slots. */
  private boolean hasSuccessor() {
    return topology.hasSlots(id)
        && topology.replicas(id).stream().anyMatch(node -> node.isInSync() && !node.hasFailed());
  }

  /** Stops serving, and waits a little until a replica has taken over. */
  @Override
  public void close() {
    if (isClosed) {
      return;
    }
    loop.execute(
        () -> {
          lease.end();
          isLeaving = true;
          report(clock.nanos());
        });
    replaced.completeOnTimeout(null, LEAVING_MILLIS, TimeUnit.MILLISECONDS).join();
    isClosed = true;
    watch.interrupt();
    loop.shutdown();
    delivery.shutdown();
    gossip.close();
    voting.close();
    bus.close();
  }
}
