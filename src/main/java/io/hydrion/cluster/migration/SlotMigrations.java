package io.hydrion.cluster.migration;

import static io.hydrion.config.Directives.CLUSTER_ALLOW_REPLICA_MIGRATION;
import static io.hydrion.config.Directives.CLUSTER_LEAVE_ON_STOP;
import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;
import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_REPLICAS;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;
import static io.hydrion.config.Directives.SHUTDOWN_TIMEOUT;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.NodeProblems;
import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.controller.Placement;
import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Settings;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages slot moves to and from this node. It automatically gives away the slots that {@link
 * Placement} assigns elsewhere. Thread-safe.
 */
public final class SlotMigrations implements MetadataQuorum.Service, AutoCloseable {
  /*
   * Each node decides independently which slots to give away; all reach the same result because
   * they share the topology. Only the two nodes involved know about a move, and the Raft log
   * records only slot ownership. A node sends a bounded number of slots to one node at a time, and
   * receives from only a few.
   */
  private static final Logger LOG = LoggerFactory.getLogger(SlotMigrations.class);

  private static final long CHECK_MILLIS = 500;

  /** How many slots are moved together, so that clients wait once for all of them. */
  private static final int SLOTS_MAX = 256;

  private static final int ARRIVALS_MAX = 3;
  private static final int REQUESTED_MAX = 1000;

  /** How long to back off from a node that failed to take slots. */
  private static final long RETRY_MILLIS = 2000;

  private static final long LEAVE_MILLIS_MAX = 600_000;
  private static final String TOO_LATE = "no other node has taken them in time";
  private static final String CLOSED = "ERR The server is shutting down";
  private static final long WAIT_NANOS = 20_000_000;

  /** How long another node has to answer a question about stores. */
  private static final long STORES_MILLIS = 5000;

  /**
   * Temporary refusals by a migration target, which end once other migrations finish or the target
   * gets the latest topology.
   */
  private static final String BUSY = "too many slots are being migrated";

  private static final String NOT_THE_OWNER = "the slots belong to another node";
  private static final List<String> TEMPORARY =
      List.of(BUSY, NOT_THE_OWNER, SlotExport.STORES_CHANGED, ClusterBus.STARTING);

  /**
   * How long a migration retries temporary refusals, and how long CLUSTER LEAVE waits for a
   * migration to start.
   */
  private static final long BEGIN_MILLIS_MAX = 60_000;

  private static final long BUSY_NANOS = 100_000_000;

  /** The number of consecutive failed migrations after which CLUSTER LEAVE gives up. */
  private static final int LEAVE_FAILURES_MAX = 5;

  /** How long a failed migration is shown in the node's status while its slots remain here. */
  private static final long FAILURE_MILLIS = 600_000;

  private record Failure(
      Placement.Transfer move, boolean wasRequested, String reason, long atMillis) {}

  /**
   * A migration that an operator has asked for.
   *
   * @param savesSnapshot as in {@link SlotExport}
   * @param error completes at its end, with an error reply or null
   */
  private record Requested(
      Placement.Transfer move, boolean savesSnapshot, CompletableFuture<@Nullable String> error) {}

  private final MigrationContext server;
  private final NodeProblems problems;
  private final Switchover switchover;
  private final Cluster cluster;
  private final Settings settings;
  private final Map<Long, SlotImport> imports = new HashMap<>();
  private final AtomicLong done = new AtomicLong();
  private final AtomicLong failed = new AtomicLong();

  /** The queue of slot migrations that an operator has requested. */
  private final Queue<Requested> requested = new ArrayDeque<>();

  private final AtomicInteger failuresInARow = new AtomicInteger();
  private volatile @Nullable Failure lastFailure;

  /** The time at which the last outgoing slot migration ended. */
  private volatile long endedMillis;

  private volatile @Nullable SlotExport export;
  private @Nullable Thread thread;
  private boolean isClosed;

  /** The slots that {@link #sweep} is working on. */
  private BitSet sweeping = new BitSet();

  private volatile boolean isLeaving;

  /** The slot if {@link #move} has left this node without any, and otherwise -1. */
  private final AtomicInteger lastSlot = new AtomicInteger(-1);

  /**
   * The clients that have paused slot migrations, each with the time when it did so. Guarded by
   * this.
   */
  private final Map<Session, Long> pausing = new HashMap<>();

  private volatile @Nullable String pauseProblem;

  /**
   * The primaries and their weights as last seen. Rebalancing waits until this list has been stable
   * for a while.
   */
  private List<String> primaries = List.of();

  private long settledMillis;
  private long notBeforeMillis = Long.MIN_VALUE;

  /** The last topology epoch in which this node was found to have no surplus slots. */
  private long idleEpoch = -1;

  public SlotMigrations(MigrationContext server) {
    this.server = server;
    cluster = server.cluster();
    settings = server.context().settings();
    switchover = new Switchover(server);
    problems = new NodeProblems(cluster, server.context(), server.replication());
  }

  /** Starts accepting incoming slot migrations and planning outgoing ones. */
  public void start() {
    server.quorum().serve(cluster.id(), this);
    server.timers().every(CHECK_MILLIS, this::check);
    server.timers().every(CHECK_MILLIS, switchover::checkDisk);
  }

  /** The planned failovers of this node, which use the same messages as slot migrations. */
  public Switchover switchover() {
    return switchover;
  }

  public Leftovers leftovers() {
    return server.leftovers();
  }

  private long now() {
    return server.context().clock().monotonicMillis();
  }

  /** The running outgoing slot migration, or null. */
  public @Nullable SlotExport export() {
    return export;
  }

  /** The number of outgoing slot migrations that have succeeded. */
  public long done() {
    return done.get();
  }

  /** How many outgoing moves have failed, leaving their slots in place. */
  public long failed() {
    return failed.get();
  }

  /** How many slots are on their way to this node. */
  public synchronized int arriving() {
    return imports.values().stream()
        .filter(slotImport -> !slotImport.hasEnded())
        .mapToInt(slotImport -> slotImport.slots().cardinality())
        .sum();
  }

  /**
   * Drops the leftover copies of event streams whose slots belong to other nodes. Blocks.
   *
   * @throws IOException if this node still has keys or event streams of such slots
   */
  public void dropHiddenCopies() throws IOException {
    Topology topology = cluster.view().topology();
    Node self = cluster.view().self();
    String primary = self == null || self.primary() == null ? cluster.id() : self.primary();
    if (!server.keys().occupied(topology.copies(primary).stale()).isEmpty()) {
      throw new IOException("the keys of moved slots are still being removed; try again");
    }
    // Refuse to purge during an outgoing slot migration, which still needs the replication backlog.
    if (export != null) {
      throw new IOException("slots are leaving; try again");
    }
    BitSet slots = topology.slots(primary);
    slots.flip(0, Slots.COUNT);
    slots = server.streams().occupied(slots);
    for (int slot : slots.stream().toArray()) {
      // Refuse to drop the event streams of a slot without an owner, because this node may have the
      // only copy.
      if (!isElsewhere(topology, primary, slot)) {
        throw new IOException("slot " + slot + " has event streams here, and no owner");
      }
    }
    if (slots.isEmpty()) {
      return;
    } else if (!primary.equals(cluster.id())) {
      throw new IOException("this replica has streams of moved slots; purge its primary first");
    } else if (arriving() > 0) {
      throw new IOException("slots are arriving; try again");
    }
    // Committing Abandon ensures that no earlier migration can still hand these slots to this node,
    // and that our topology is current.
    String error =
        cluster.view().hasLeft()
            ? null
            : cluster.change(new TopologyChange.Abandon(slots, primary));
    if (error != null) {
      throw new IOException("the cluster has not confirmed that slots have moved: " + error);
    }
    server
        .streams()
        .drop(
            slots,
            slot -> {
              Topology now = cluster.view().topology();
              return isElsewhere(now, primary, slot) && !now.copies(primary).incoming().get(slot);
            });
  }

  /**
   * Whether another primary owns the slot, or has owned it more recently than the given primary.
   */
  private static boolean isElsewhere(Topology topology, String primary, int slot) {
    Node owner = topology.owner(slot);
    return owner == null ? topology.copies(primary).stale().get(slot) : !owner.id().equals(primary);
  }

  /**
   * Takes slots that no running node owns, unless this node would show outdated keys then. Blocks.
   *
   * @return the error reply; null on success
   */
  public @Nullable String claim(BitSet slots) {
    // This node may not know yet that another one has taken the slots, and has keys in them.
    String error = cluster.catchUp();
    BitSet taken = cluster.view().topology().liveSlots();
    taken.and(slots);
    taken.andNot(cluster.view().topology().slots(cluster.id()));
    if (error != null || !taken.isEmpty()) {
      return error != null ? error : "ERR Slot " + taken.nextSetBit(0) + " is already busy";
    }
    BitSet stale = (BitSet) cluster.view().topology().copies(cluster.id()).stale().clone();
    stale.and(slots);
    if (!server.keys().occupied(stale).isEmpty()) {
      return "TRYAGAIN The target node is still removing outdated keys";
    }
    try {
      server.leftovers().quarantine(server.streams(), stale);
      server.leftovers().drop(server.streams(), stale);
    } catch (IOException e) {
      return "ERR The target node cannot remove outdated events: " + e.getMessage();
    }
    return cluster.change(new TopologyChange.Assign(slots, cluster.id(), true));
  }

  /**
   * Waits until every reachable node has applied this node's named stores and catalog, or knows
   * that it is behind.
   *
   * @return whether every node that has not failed has confirmed that it has them
   */
  public boolean spreadDefinitions() {
    CompletableFuture<Boolean> answers = server.askOthers(Kind.STORES, STORES_MILLIS);
    boolean isApplied = true;
    try {
      cluster.stores().awaitInStep();
    } catch (IOException e) {
      isApplied = false;
      LOG.warn("This node has yet to apply a change of the stores");
    }
    // An unreachable node catches up through the leader.
    return answers.join() && isApplied;
  }

  /** Sends a request to the event store of the given node. */
  public CompletableFuture<byte[]> askStreams(String node, byte[] question, long timeoutMillis) {
    try {
      return server
          .quorum()
          .ask(node, new MigrationMessage(Kind.STREAM, 0, question).toBytes(), timeoutMillis);
    } catch (NoMemoryException e) {
      return CompletableFuture.failedFuture(new IOException(e.getMessage(), e));
    }
  }

  /** Asks the given node about the code of function libraries. */
  public CompletableFuture<byte[]> askLibraries(String node, byte[] question, long timeoutMillis) {
    byte[] message = new MigrationMessage(Kind.LIBRARIES, 0, question).toBytes();
    return server.quorum().ask(node, message, timeoutMillis);
  }

  /** Asks the given node about settings. */
  public CompletableFuture<byte[]> askSettings(String node, byte[] question, long timeoutMillis) {
    byte[] message = new MigrationMessage(Kind.SETTINGS, 0, question).toBytes();
    return server.quorum().ask(node, message, timeoutMillis);
  }

  @Override
  public Map<String, Integer> settings() {
    return cluster.sharedSettings().hashes();
  }

  @Override
  public boolean refusesWrites() {
    return server.refusesWrites();
  }

  @Override
  public CompletableFuture<?> quarantineEvents() {
    return inThread(
        "hydrion-quarantine",
        () -> {
          server.leftovers().quarantine(server.streams(), Slots.all());
          return true;
        });
  }

  @Override
  public boolean isSynced() {
    return cluster.isSynced();
  }

  @Override
  public long offset() {
    return server.replication().history().offset();
  }

  @Override
  public List<String> problems() {
    return cluster.isClosed()
        ? List.of()
        : Stream.concat(
                problems.list().stream(),
                Stream.of(server.streams().problem(), failedMove(), pauseProblem)
                    .filter(Objects::nonNull))
            .toList();
  }

  /**
   * Describes the last failed migration, if its slots are still here and its target is still in the
   * cluster; otherwise returns null.
   */
  private @Nullable String failedMove() {
    Failure last = lastFailure;
    if (last == null
        || now() - last.atMillis > FAILURE_MILLIS
        || !cluster.owns(cluster.id(), last.move.slots())) {
      return null;
    }
    Node to = cluster.view().topology().node(last.move.to());
    if (to == null) {
      return null;
    }
    BitSet slots = last.move.slots();
    return "could not move %s to %s (%s). Remove the cause, and %s."
        .formatted(
            slots.cardinality() == 1
                ? "slot " + slots.nextSetBit(0)
                : slots.cardinality() + " slots",
            to.info().address(),
            last.reason,
            last.wasRequested
                ? "repeat CLUSTER MIGRATESLOTS"
                : "the migration resumes automatically; repeat a CLUSTER LEAVE that has given up");
  }

  // ---- incoming slots

  @Override
  public CompletableFuture<byte[]> answer(byte[] question) {
    try {
      MigrationMessage message = MigrationMessage.read(question);
      return switch (message.kind()) {
        case CEDE -> switchover.cede(message.from());
        case SUCCEED -> switchover.succeed();
        case PROBE -> switchover.probe();
        case STREAM -> server.streams().answer(message.body());
        case LIBRARIES -> cluster.libraries().copies().answer(message.body());
        case SETTINGS -> cluster.sharedSettings().answer(message.body());
        case LEARN -> cluster.learn(message.from()).thenApply(done -> Bytes.EMPTY);
        case STORES -> cluster.learn(message.from()).thenCompose(done -> storesRevision());
        case RUNNING -> {
          SlotExport leaving = export;
          boolean isRunning = leaving != null && leaving.number() == message.move();
          yield CompletableFuture.completedFuture(isRunning ? new byte[] {1} : Bytes.EMPTY);
        }
        case BEGIN, COMMANDS, EVENTS, SETTLE, TAKE, DROP -> importOf(message).answer(message);
      };
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<byte[]> storesRevision() {
    return inThread("hydrion-stores", () -> Bytes.of(cluster.stores().awaitInStep()));
  }

  private static <T> CompletableFuture<T> inThread(String name, Callable<T> task) {
    return Futures.call(call -> Thread.ofPlatform().daemon().name(name).start(call), task);
  }

  /** Whether this node is the primary of any slot. */
  public boolean hasSlots() {
    return cluster.view().topology().hasSlots(cluster.id());
  }

  private synchronized SlotImport importOf(MigrationMessage message) throws IOException {
    SlotImport known = imports.get(message.move());
    if (known != null) {
      return known;
    } else if (message.kind() != Kind.BEGIN) {
      throw new IOException("this migration has ended or never started");
    }
    imports.values().removeIf(SlotImport::hasEnded);
    BitSet slots = message.slots();
    Node self = cluster.view().self();
    if (isClosed
        || server.replication().isStopping()
        || self == null
        || !self.isPrimary()
        || !cluster.hasLease()) {
      throw new IOException("this node is not accepting slots now");
    } else if (!cluster.owns(message.from(), slots)) {
      throw new IOException(NOT_THE_OWNER);
    }
    SlotExport leaving = export;
    if ((leaving != null && leaving.slots().intersects(slots))
        || sweeping.intersects(slots)
        || imports.size() >= ARRIVALS_MAX
        || imports.values().stream().anyMatch(other -> other.slots().intersects(slots))) {
      throw new IOException(BUSY);
    }
    SlotImport slotImport = new SlotImport(server, message.move(), message.from(), slots);
    imports.put(message.move(), slotImport);
    return slotImport;
  }

  // ---- outgoing slots

  private synchronized void check() {
    imports.values().removeIf(SlotImport::hasEnded);
    imports.values().forEach(SlotImport::check);
    sweep();
    Topology topology = cluster.view().topology();
    List<String> now =
        topology.nodes().stream()
            .filter(Node::isPrimary)
            .map(node -> node.id() + node.info().weight())
            .toList();
    if (!now.equals(primaries)) {
      primaries = now;
      settledMillis = now() + 2 * settings.get(CLUSTER_NODE_TIMEOUT);
    }
    if (cluster.membership().isDecommissioned()
        && !isLeaving
        && !isClosed
        && cluster.view().self() != null) {
      isLeaving = true;
      Thread.startVirtualThread(this::decommission);
    }
    boolean hasWork = thread == null && (!requested.isEmpty() || plan() != null);
    pauseProblem = null;
    if (hasWork && isPaused()) {
      pausing.forEach(this::checkPause);
    } else if (hasWork) {
      begin();
    }
  }

  /** Disposes of what this node has of the slots of others, unless a move is using it. */
  private synchronized void sweep() {
    Node self = cluster.view().self();
    if (isClosed
        || !sweeping.isEmpty()
        || server.replication().quarantine().isBackingOff()
        || self == null
        || !self.isPrimary()
        || !cluster.hasLease()) {
      return;
    }
    BitSet split = SplitSlots.find(cluster);
    BitSet slots = split.isEmpty() ? server.leftovers().find() : split;
    imports.values().forEach(slotImport -> slots.andNot(slotImport.slots()));
    SlotExport leaving = export;
    if (leaving != null) {
      slots.andNot(leaving.slots());
    }
    if (!slots.isEmpty()) {
      sweeping = slots;
      Thread.ofPlatform()
          .daemon()
          .name("hydrion-orphan-keys")
          .start(
              () -> {
                try {
                  if (split.isEmpty()) {
                    server.leftovers().abandon(slots, false);
                  } else {
                    SplitSlots.reunite(server, slots);
                  }
                } finally {
                  synchronized (this) {
                    sweeping = new BitSet();
                  }
                }
              });
    }
  }

  /**
   * Pauses outgoing slot migrations for as long as the given client stays connected.
   *
   * @return false while a migration is still running
   */
  public synchronized boolean pause(Session client) {
    isPaused(); // drops the pauses of disconnected clients
    pausing.putIfAbsent(client, now());
    return thread == null;
  }

  private synchronized boolean isPaused() {
    pausing.keySet().removeIf(client -> server.context().sessions().find(client.id()) == null);
    return !pausing.isEmpty();
  }

  private void checkPause(Session client, long sinceMillis) {
    if (now() - sinceMillis > BEGIN_MILLIS_MAX) {
      pauseProblem =
          "moves no slots until the backup from %s has ended. If that hangs, send it CLIENT KILL ID %s."
              .formatted(client.address(), client.id());
    }
  }

  /** Returns the next outgoing slot migration for rebalancing, or null if none is due. */
  private synchronized Placement.@Nullable Transfer plan() {
    Node self = cluster.view().self();
    boolean isLeaving = self != null && self.info().weight() == 0;
    if (self == null
        || isClosed
        || settings.isReplicationGroup()
        || !self.isPrimary()
        || !cluster.isUp()
        || (!isLeaving && (!settings.get(CLUSTER_REBALANCE) || now() < settledMillis))
        || now() < notBeforeMillis
        || cluster.view().topology().epoch() == idleEpoch) {
      return null;
    }
    Topology topology = cluster.view().topology();
    Placement.Transfer next = Placement.surplus(topology, self.id(), SLOTS_MAX);
    if (next != null && !isLeaving && awaitsRole(next.to(), topology)) {
      next = null;
    }
    idleEpoch = next == null ? topology.epoch() : -1;
    return next;
  }

  /**
   * Whether the leader may still make a new node a replica, in which case it must not get slots
   * yet. That decision can take long during a failover. A node that is meant to be a primary gets a
   * replica first.
   */
  private boolean awaitsRole(String node, Topology topology) {
    return !settings.get(CLUSTER_SEEDS).isBlank()
        && settings.get(CLUSTER_REPLICAS) > 0
        && !topology.hasSlots(node)
        && topology.replicas(node).isEmpty();
  }

  /**
   * Queues a migration of this node's slots to another node, where they will be pinned.
   *
   * @return the error reply; null if the migration was queued
   */
  public @Nullable String request(BitSet slots, String to) {
    return enqueue(
        new Requested(new Placement.Transfer(slots, to), true, new CompletableFuture<>()));
  }

  /**
   * Moves a slot like {@link #request}, and waits for the outcome. The target saves no RDB snapshot
   * for it, because tools move thousands of slots one at a time.
   *
   * @return the error reply; null on success
   */
  public @Nullable String move(int slot, String to) {
    Placement.Transfer move = new Placement.Transfer(Slots.only(slot), to);
    Requested wanted = new Requested(move, false, new CompletableFuture<>());
    String error = enqueue(wanted);
    error = error == null ? wanted.error.join() : error;
    if (!cluster.owns(to, move.slots())) {
      return error;
    }
    lastSlot.set(hasSlots() ? -1 : slot);
    return null; // also if an earlier request has moved it
  }

  /**
   * As in Redis, makes this node and its replicas follow a slot's owner if {@link #move} has given
   * that slot away as the last one. Blocks.
   *
   * @return the error reply; null on success, or if there is nothing to do
   */
  public @Nullable String followLastSlot(int slot) {
    Topology topology = cluster.view().topology();
    Node owner = topology.owner(slot);
    if (!lastSlot.compareAndSet(slot, -1)
        || owner == null
        || hasSlots()
        || server.context().keyspace().size() > 0
        || !settings.get(CLUSTER_ALLOW_REPLICA_MIGRATION)) {
      return null;
    }
    for (Node replica : topology.replicas(cluster.id())) {
      cluster.change(new TopologyChange.Replicate(replica.id(), owner.id()));
    }
    return cluster.change(new TopologyChange.Replicate(cluster.id(), owner.id()));
  }

  private synchronized @Nullable String enqueue(Requested wanted) {
    String to = wanted.move.to();
    Node target = cluster.view().topology().node(to);
    if (target == null || !target.isPrimary()) {
      return "ERR " + to + " is no primary";
    } else if (isClosed) {
      return CLOSED;
    } else if (!cluster.owns(cluster.id(), wanted.move.slots())) {
      return "ERR Some of the slots do not belong to this node";
    } else if (to.equals(cluster.id()) || requested.size() >= REQUESTED_MAX) {
      return "ERR " + (to.equals(cluster.id()) ? "This node has them" : "Too many moves");
    }
    requested.add(wanted);
    begin();
    return null;
  }

  private synchronized void begin() {
    if (thread == null && !isClosed) {
      thread = Thread.ofPlatform().daemon().name("hydrion-slot-export").start(this::migrateAway);
    }
  }

  private void migrateAway() {
    while (true) {
      Requested wanted;
      Placement.Transfer next;
      synchronized (this) {
        boolean isStopped = isClosed || isPaused();
        wanted = isStopped ? null : requested.poll();
        next = wanted != null ? wanted.move : isStopped ? null : plan();
        if (next == null) {
          thread = null;
          return;
        }
      }
      String failure = run(next, wanted);
      if (wanted != null) {
        wanted.error.complete(
            failure == null ? null : "ERR The move has failed: " + Printable.line(failure));
      }
      if (failure != null) {
        synchronized (this) {
          notBeforeMillis = now() + RETRY_MILLIS;
        }
      }
    }
  }

  /** Runs one slot migration. Returns null, or why it has failed. */
  private @Nullable String run(Placement.Transfer move, @Nullable Requested wanted) {
    if (cluster.owns(move.to(), move.slots())) {
      return null; // it was requested twice
    }
    long until = now() + BEGIN_MILLIS_MAX;
    try {
      while (!tryExport(move, wanted, until)) {
        server.context().clock().park(BUSY_NANOS);
      }
      done.incrementAndGet();
      failuresInARow.set(0);
      Failure last = lastFailure;
      lastFailure = last != null && !last.move.slots().intersects(move.slots()) ? last : null;
      return null;
    } catch (IOException | RuntimeException | AssertionError e) {
      lastFailure = new Failure(move, wanted != null, OsErrors.reason(e), now());
      failed.incrementAndGet();
      failuresInARow.incrementAndGet();
      LOG.warn("{} slots stay here: {}", move.slots().cardinality(), e.toString());
      return OsErrors.reason(e);
    } finally {
      endedMillis = now();
      export = null;
    }
  }

  /**
   * Attempts a slot migration. Returns false if the target is not ready yet and there is still time
   * to retry.
   */
  private boolean tryExport(Placement.Transfer move, @Nullable Requested wanted, long untilMillis)
      throws IOException {
    long number = server.context().random().nextLong();
    SlotExport next =
        new SlotExport(
            server,
            number,
            move.slots(),
            move.to(),
            wanted != null,
            wanted == null || wanted.savesSnapshot);
    export = next;
    try {
      next.run(done.get() == 0);
      return true;
    } catch (IOException e) {
      if (TEMPORARY.contains(OsErrors.reason(e))
          && now() < untilMillis
          && !cluster.isClosed()
          && cluster.owns(cluster.id(), move.slots())) {
        return false;
      }
      throw e;
    }
  }

  private void decommission() {
    long until = now() + LEAVE_MILLIS_MAX;
    String error = leave(true, () -> now() < until ? null : TOO_LATE);
    if (error != null) {
      LOG.error("This node has been removed from the cluster's file, and cannot leave: {}", error);
    }
    isLeaving = error == null;
  }

  /**
   * Gives all slots to other nodes, and leaves the cluster, unless the moves get stuck. A node with
   * seeds joins again at its next start.
   *
   * @return the error reply; null on success
   */
  public @Nullable String leave() {
    failuresInARow.set(0);
    endedMillis = now();
    return leave(!settings.get(CLUSTER_SEEDS).isBlank(), this::obstacle);
  }

  private @Nullable String obstacle() {
    if (isPaused() && pauseProblem == null) {
      endedMillis = now(); // keep waiting while a backup has paused migrations
    }
    String failure = failuresInARow.get() >= LEAVE_FAILURES_MAX ? failedMove() : null;
    if (failure != null) {
      return "this node " + failure;
    }
    return export == null && now() - endedMillis > BEGIN_MILLIS_MAX
        ? "no move can begin; see hydrion cluster status"
        : null;
  }

  /**
   * Prepares a shutdown as {@code cluster-leave-on-stop} says. It gives up when the other nodes
   * stop too, or after ten minutes.
   *
   * @return the error reply; null if this node has left, or need not leave
   */
  public @Nullable String leaveBeforeStop() {
    String mode = settings.get(CLUSTER_LEAVE_ON_STOP);
    if (mode.equals("auto") && !settings.isReplicationGroup()) {
      switchover.prepareStop(TimeUnit.SECONDS.toMillis(settings.get(SHUTDOWN_TIMEOUT)));
      if (!hasSlots()) {
        return null;
      }
    } else if (!mode.equals("yes")) {
      return null;
    }
    long until = now() + LEAVE_MILLIS_MAX;
    AtomicLong upMillis = new AtomicLong(now());
    return leave(
        true,
        () -> {
          if (cluster.isUp()) {
            upMillis.set(now());
          }
          if (!hasHeirs() || now() - upMillis.get() > settings.get(CLUSTER_NODE_TIMEOUT)) {
            return "the other nodes are stopping or down";
          }
          return now() < until ? null : TOO_LATE;
        });
  }

  private @Nullable String leave(boolean returns, Supplier<@Nullable String> reasonToGiveUp) {
    if (cluster.view().hasLeft()) {
      return cluster.membership().awaitRelease();
    }
    try {
      server.quorum().planReturn(returns);
    } catch (IOException e) {
      return "ERR " + e.getMessage();
    }
    if (keepsShard()) {
      switchover.handOver(node -> node.info().weight() > 0);
    } else if (leavesSecondShardBare() && switchover.takeOver() != null) {
      LOG.warn("This node leaves as a replica, so its primary keeps its slots without a replica");
    }
    if (!hasHeirs()) {
      return "ERR No other node can take the slots";
    }
    int weight = settings.get(CLUSTER_WEIGHT);
    String error = cluster.membership().setWeight(0);
    while (error == null && (cluster.view().topology().hasSlots(cluster.id()) || export != null)) {
      String reason = Thread.currentThread().isInterrupted() ? "interrupted" : reasonToGiveUp.get();
      if (reason != null) {
        error = "ERR Some slots are still here: " + Printable.line(reason);
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
    if (error == null) {
      error = releaseReplicas();
    }
    if (error == null) {
      error = cluster.change(new TopologyChange.Forget(cluster.id()));
    }
    if (error == null) {
      // Restore cluster-weight, which was set to 0 to give the slots away, in case this node
      // rejoins.
      settings.update(CLUSTER_WEIGHT, Integer.toString(weight));
      return cluster.membership().awaitRelease();
    } else if (weight > 0) {
      // This node failed to leave the cluster, so restore its weight to let it own slots again.
      cluster.membership().setWeight(weight);
    }
    return error;
  }

  private boolean hasHeirs() {
    Topology topology = cluster.view().topology();
    return topology.nodes().stream()
        .filter(node -> node.isPrimary() && node.info().weight() > 0)
        .filter(node -> !settings.isReplicationGroup() || topology.hasSlots(node.id()))
        .anyMatch(node -> !node.id().equals(cluster.id()));
  }

  /**
   * Whether this is its primary's only replica, while another primary has none. It then takes over
   * and gives the slots away, so that its old primary becomes the missing replica.
   */
  private boolean leavesSecondShardBare() {
    Topology topology = cluster.view().topology();
    Node self = cluster.view().self();
    return self != null
        && self.primary() != null
        && !settings.get(CLUSTER_SEEDS).isBlank()
        && settings.get(CLUSTER_REBALANCE)
        && settings.get(CLUSTER_REPLICAS) > 0
        && topology.replicas(self.primary()).size() == 1
        && topology.slotOwners().stream().anyMatch(node -> topology.replicas(node.id()).isEmpty());
  }

  /** Whether the nodes that remain after this one has left should form as many cluster shards. */
  private boolean keepsShard() {
    Topology topology = cluster.view().topology();
    List<Node> alive = topology.nodes().stream().filter(node -> !node.hasFailed()).toList();
    long shards = alive.stream().filter(node -> topology.hasSlots(node.id())).count();
    return shards <= Placement.primaryCount(alive.size() - 1, settings.get(CLUSTER_REPLICAS));
  }

  /** Gives the replicas of this node to those primaries that need them most. */
  private @Nullable String releaseReplicas() {
    for (Node replica : cluster.view().topology().replicas(cluster.id())) {
      Topology topology = cluster.view().topology();
      Node primary =
          Placement.primaryFor(replica, topology, topology.slotOwners(), Integer.MAX_VALUE);
      String error =
          cluster.change(
              new TopologyChange.Replicate(replica.id(), primary == null ? null : primary.id()));
      if (error != null) {
        return error;
      }
    }
    return null;
  }

  @Override
  public void close() {
    synchronized (this) {
      isClosed = true;
      requested.forEach(wanted -> wanted.error.complete(CLOSED));
    }
    SlotExport leaving = export;
    if (leaving != null) {
      // Do not interrupt the thread, which would close the append log's file channel.
      leaving.abort();
    }
  }
}
