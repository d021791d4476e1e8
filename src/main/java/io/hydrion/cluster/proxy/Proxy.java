package io.hydrion.cluster.proxy;

import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;

import io.hydrion.cluster.proxy.Forwarder.Call;
import io.hydrion.cluster.proxy.Forwarder.Kind;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.execution.tracking.Tracking;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.util.BitSet;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Forwards commands from cluster-unaware clients to other nodes. Thread-safe. */
public final class Proxy {
  /*
   * A client may continue while other nodes run its commands: its connection reserves a placeholder
   * for each reply, and sends all replies in order. Each node gets a client's commands in order,
   * but different nodes work concurrently. If placeholders are unavailable, or the command may
   * block, the client is suspended until the reply arrives.
   */
  private static final byte[] CROSS_SLOT = Bytes.of("-" + Errors.CROSS_SLOT + "\r\n");

  private static final byte[] DOWN = Bytes.of("-" + Errors.CLUSTER_DOWN + "\r\n");

  /** A forwarded command with more arguments than this is treated as slow, even MGET. */
  private static final int FAST_ARGUMENTS_MAX = 8;

  /** How long a publishing client waits for another node to confirm its pub/sub message. */
  private static final long BROADCAST_MILLIS_MAX = 1000;

  private final Supplier<TopologyView> currentView;
  private final BooleanSupplier hasLease;
  private final MetadataQuorum quorum;
  private final Scheduler timers;
  private final ClientMemory memory;
  private final FailoverWait failover;
  private final boolean isSharded;
  private volatile boolean maySplit;

  private final @Nullable ForwardingTransport transport;
  private final Tracking tracking;
  private final @Nullable Feeds notifications;
  private final @Nullable Feeds invalidations;

  /**
   * Creates the proxy of a node.
   *
   * @param hasLease whether this node has a lease for its current view
   * @param transport null if clients must contact other nodes directly
   */
  public Proxy(
      Supplier<TopologyView> currentView,
      BooleanSupplier hasLease,
      MetadataQuorum quorum,
      ServerContext context,
      @Nullable ForwardingTransport transport) {
    timers = context.timers();
    this.transport = transport;
    this.currentView = currentView;
    this.hasLease = hasLease;
    this.quorum = quorum;
    memory = context.clientMemory();
    isSharded = !context.settings().isReplicationGroup();
    failover =
        new FailoverWait(
            context.settings(), context.clock(), () -> currentView.get().topology().epoch());
    tracking = context.tracking();
    notifications = feeds(new NotificationRelay(context), context.clock());
    invalidations = feeds(new InvalidationRelay(tracking, currentView), context.clock());
  }

  private @Nullable Feeds feeds(Feeds.Relay relay, Clock clock) {
    return transport == null ? null : new Feeds(relay, clock, transport, currentView, timers);
  }

  public FailoverWait failover() {
    return failover;
  }

  public void setMaySplit(boolean value) {
    maySplit = value;
  }

  /**
   * Whether this proxy routes the client's commands, which is the case for the proxy port, HTTP and
   * in-process calls. The proxy port of a replication group relays whole connections instead.
   */
  public boolean serves(Session session) {
    return transport != null
        && !session.cluster().isDirect()
        && (isSharded || !session.isRespClient())
        && session.peer() == Session.Peer.CLIENT;
  }

  /**
   * Whether a command that this node would refuse may still be queued after MULTI, so that EXEC
   * routes the whole transaction.
   */
  public boolean mayQueue(Request request, String refusal) {
    return request.session().peer() == Session.Peer.NODE
        || (serves(request.session()) && isRedirection(refusal));
  }

  public static boolean isRedirection(String refusal) {
    return refusal.startsWith("MOVED ") || refusal.startsWith("TRYAGAIN ");
  }

  /** Returns a proxy client's {@link Forwarder}, creating it on first use. */
  public Forwarder forwarder(Session session) {
    if (session.cluster().forwarding() instanceof Forwarder known) {
      return known;
    }
    assert transport != null;
    Forwarder made =
        new Forwarder(
            session, transport, () -> currentView.get().topology(), timers, memory, failover);
    session.cluster().setForwarding(made);
    return made;
  }

  /** Returns a function that sends commands to other nodes on a client's behalf. */
  public BiFunction<Node, byte[], CompletableFuture<byte[]>> senderFor(Session session) {
    if (transport == null) {
      return (node, command) -> CompletableFuture.completedFuture(DOWN);
    }
    Forwarder forwarder = forwarder(session);
    ForwardedClient caller = ForwardedClient.of(session);
    return (node, command) -> {
      CompletableFuture<byte[]> reply = new CompletableFuture<>();
      forwarder.ask(caller, node, false, command, reply::complete);
      return reply;
    };
  }

  /** Runs a command of this node's own in a database of another node, and yields its reply. */
  public CompletableFuture<byte[]> send(Node node, int database, byte[] command) {
    if (transport == null) {
      return CompletableFuture.completedFuture(DOWN);
    }
    CompletableFuture<byte[]> reply = new CompletableFuture<>();
    ForwardedClient self =
        new ForwardedClient(
            new NoOutput(), false, "", null, ClusterState.Acks.DEFAULT, database, false, 0);
    transport
        .pooled(self, node, false)
        .send(self, 0, command, 1, answer -> reply.complete(answer == null ? DOWN : answer));
    return reply;
  }

  /**
   * Whether a subscription or CLIENT TRACKING must wait until this node has subscribed to the other
   * nodes' notifications or invalidations.
   */
  public boolean awaitsFeeds(Request request) {
    Session session = request.session();
    Feeds needed = null;
    if (!serves(session)) {
      return false;
    } else if (NotificationRelay.isNeededBy(request)) {
      session.cluster().setHearsAllNodes();
      needed = notifications;
    } else if (InvalidationRelay.isNeededBy(request)) {
      needed = invalidations;
    }
    return needed != null
        && !needed.start()
        && request.suspension().mayOffload()
        && !session.isInTransaction();
  }

  /** Retries the client's current command after the given delay. */
  public void postponeBy(long millis, Session session) {
    timers.after(millis, session.suspend(ClientWait.Reason.CLUSTER, NOTHING_TO_CANCEL)::resume);
  }

  /**
   * Starts timing a command's wait for a failover. Returns null for a client that does its own
   * routing.
   */
  public FailoverWait.@Nullable Wait beginWait(Session session) {
    return serves(session) ? failover.begin() : null;
  }

  /**
   * Holds a command during an outage that a failover or a new lease may end.
   *
   * @return false if the command cannot wait, and the client gets the error
   */
  private boolean hold(Request request) {
    Session session = request.session();
    if (!serves(session) || request.suspension().isRetry()) {
      return false;
    }
    Forwarder forwarder = forwarder(session);
    if (!forwarder.isIdle()) {
      forwarder.postpone();
    } else if (forwarder.mayWait()) {
      ClientWait wait = session.suspend(ClientWait.Reason.FAILOVER, NOTHING_TO_CANCEL);
      timers.after(FailoverWait.POLL_MILLIS, wait::resume);
    } else {
      return false;
    }
    return true;
  }

  /**
   * Whether slots are down only because they are unassigned, in which case waiting for a failover
   * is pointless. Returns false if the outage has already ended, so that the refused command is
   * retried.
   */
  private boolean lacksOnlyAssignments() {
    // Read the lease before the topology. A lease is granted after its topology arrives, so this
    // order never pairs a new lease with an old slot map.
    boolean hadLease = hasLease.getAsBoolean();
    Topology topology = currentView.get().topology();
    return hadLease
        && topology.slotOwners().stream().noneMatch(Node::hasFailed)
        && topology.liveSlots().cardinality() < Slots.COUNT;
  }

  /**
   * Forwards a locally refused command to the node that can run it, or holds it. Returns false if
   * the client should get the refusal instead.
   */
  public boolean forward(Request request, String refusal) {
    Session session = request.session();
    if (FailoverWait.isOutage(refusal)) {
      return (refusal.equals(Errors.LOADING) || !lacksOnlyAssignments()) && hold(request);
    } else if (!serves(session)
        || (session.isInTransaction() && !request.command().has(CommandFlags.LOCKS_QUEUED))
        || stays(request)) {
      return false;
    }
    Forwarder forwarder = forwarder(session);
    boolean isCrossing = refusal.equals(Errors.CROSS_SLOT);
    boolean isWatched =
        session.isInTransaction()
            && (forwarder.watchedSlot() >= 0 || session.watched().watchedKeys() > 0);
    if (isCrossing
        ? !isWatched && !ScatterGather.canRun(request, maySplit)
        : !isRedirection(refusal)) {
      return false;
    } else if (awaitsBroadcast(request)) {
      return true;
    } else if (!request.command().has(CommandFlags.READONLY)) {
      forwarder.recordWrite();
    }
    if (!isCrossing && !isWatched) {
      forward(request, forwarder);
    } else if (!forwarder.isIdle()) {
      forwarder.postpone();
    } else if (isWatched) {
      execWatched(request, forwarder);
    } else if (request.isWrite()
        && (isCutOff() || ScatterGather.needsFailedNode(currentView.get().topology(), request))) {
      // Hold or reject a multi-node write during an outage, because it would be applied on only
      // some nodes.
      if (!hold(request)) {
        delivery(request, true).accept(OwnedBytes.wrap(DOWN));
      }
    } else {
      track(request);
      ScatterGather.run(forwarder, currentView.get(), request, delivery(request, true));
    }
    return true;
  }

  /** Whether this node lacks a lease, and does not expect one. Its slot map may be old then. */
  public boolean isCutOff() {
    return !hasLease.getAsBoolean() && !quorum.isInGracePeriod() && !quorum.isStartingOrStopping();
  }

  private void forward(Request request, Forwarder forwarder) {
    TopologyView view = currentView.get();
    Topology topology = view.topology();
    int slot = slot(request);
    Kind kind = kind(request);
    // Wait for all earlier replies if the client's other commands on this slot may take a different
    // route: on a dedicated connection, or when the slot is local.
    boolean isAlone = !kind.isPooled() || view.isSelf(topology.owner(slot));
    if (isAlone ? !forwarder.isIdle() : forwarder.isFull() || !forwarder.keepsOrder(topology)) {
      forwarder.postpone();
    } else if (kind == Kind.WATCH
        && forwarder.watchedSlot() >= 0
        && forwarder.watchedSlot() != slot) {
      delivery(request, true).accept(OwnedBytes.wrap(CROSS_SLOT));
    } else {
      Call call;
      try {
        call = call(request, kind, slot, waits -> delivery(request, waits || isAlone));
      } catch (ReplyTooLargeException e) {
        delivery(request, isAlone).accept(OwnedBytes.wrap(Forwarder.NO_MEMORY));
        return;
      }
      forwarder.send(call, topology);
    }
  }

  /**
   * Forwards a command that was admitted here, but was refused when it got its own thread. If the
   * slot is still this node's, it comes back on another connection, where it can wait.
   *
   * @return its reply; null if the client should get the refusal instead
   */
  public @Nullable CompletableFuture<OwnedBytes> forwardOffloaded(Request request, String refusal) {
    Session session = request.session();
    if (!serves(session)
        || stays(request)
        || !(isRedirection(refusal) || FailoverWait.isOutage(refusal))) {
      return null;
    } else if (session.isInTransaction()
        && (session.watched().watchedKeys() > 0 || session.watched().isDirty())) {
      return CompletableFuture.completedFuture(Forwarder.aborted(ForwardedClient.of(session)));
    }
    CompletableFuture<OwnedBytes> reply = new CompletableFuture<>();
    Forwarder forwarder = forwarder(session);
    if (!request.command().has(CommandFlags.READONLY)) {
      forwarder.recordWrite();
    }
    try {
      Call call = call(request, Kind.LONG, slot(request), waits -> reply::complete);
      forwarder.send(call, forwarder.newest());
    } catch (ReplyTooLargeException e) {
      reply.complete(OwnedBytes.wrap(Forwarder.NO_MEMORY));
    }
    return reply;
  }

  /** The slot by which a command is routed; 0 if it has no keys. */
  private int slot(Request request) {
    int[] found = {0};
    request.route((each, i) -> found[0] = slot(each, i));
    return found[0];
  }

  /** The slot by which a key is routed. All keys of a replication group stay together. */
  private int slot(Request request, int argument) {
    return isSharded ? request.slot(argument) : 0;
  }

  /** EXEC has the flags of its commands, but never blocks. */
  private static boolean mayBlock(Request request) {
    return request.hasFlag(CommandFlags.BLOCKING)
        && !request.command().has(CommandFlags.LOCKS_QUEUED);
  }

  private static Kind kind(Request request) {
    CommandSpec command = request.command();
    if (command.watchesKeys()) {
      return Kind.WATCH;
    } else if (mayBlock(request)) {
      return Kind.BLOCKING;
    }
    return command.isConstantTime() && request.argc() <= FAST_ARGUMENTS_MAX ? Kind.FAST : Kind.LONG;
  }

  /** Handles EXEC for a transaction whose keys or watched keys are on another node. */
  private void execWatched(Request request, Forwarder forwarder) {
    Session session = request.session();
    BitSet slots = new BitSet();
    request.route((each, i) -> slots.set(slot(each, i)));
    if (forwarder.watchedSlot() >= 0) {
      slots.set(forwarder.watchedSlot());
    }
    Call call;
    try {
      call = call(request, Kind.WATCH, slots.nextSetBit(0), waits -> delivery(request, true));
    } catch (ReplyTooLargeException e) {
      delivery(request, true).accept(OwnedBytes.wrap(Forwarder.NO_MEMORY));
      return;
    }
    if (slots.cardinality() > 1 || !session.watched().watchesOnly(call.slot())) {
      call.then().accept(OwnedBytes.wrap(CROSS_SLOT));
    } else if (session.watched().watchedKeys() > 0
        || session.watched().isDirty()) { // the slot has moved since WATCH
      call.then().accept(Forwarder.aborted(call.caller()));
    } else {
      forwarder.exec(call);
    }
  }

  /**
   * Encodes a command or transaction.
   *
   * @param deliveries returns the receiver of the reply, given whether the client must wait for it
   */
  private Call call(
      Request request, Kind kind, int slot, Function<Boolean, Consumer<OwnedBytes>> deliveries) {
    Session session = request.session();
    Transaction transaction = session.transaction();
    long queued = transaction == null ? 0 : transaction.memory() + transaction.memory() / 64;
    int count = transaction == null ? 1 : transaction.size() + 2;
    OwnedBytes bytes = RespWriter.pooled(queued + request.respLength(), out -> write(request, out));
    track(request);
    int selected = selectedAfter(request);
    boolean isRepeatable = isRepeatable(request);
    if (selected == DatabaseArguments.UNKNOWN) {
      Consumer<OwnedBytes> then = deliveries.apply(false);
      return new Call(
          ForwardedClient.of(session), kind, slot, null, isRepeatable, bytes, count, then);
    }
    Consumer<OwnedBytes> delivery = deliveries.apply(true);
    Consumer<OwnedBytes> then =
        reply -> {
          // An array reply means that EXEC ran.
          if (reply.array()[0] == '*' && reply.array()[1] != '-') {
            session.selectDatabase(selected);
          }
          delivery.accept(reply);
        };
    return new Call(
        ForwardedClient.of(session, true), kind, slot, null, isRepeatable, bytes, count, then);
  }

  /**
   * Whether a command or transaction may run twice. A blocking read may not: XREAD with {@code $}
   * would silently skip entries.
   */
  static boolean isRepeatable(Request request) {
    return !request.anyCommand(
        each ->
            !(each.command().has(CommandFlags.READONLY) || each.command().watchesKeys())
                || each.hasFlag(CommandFlags.BLOCKING)
                || each.command().has(CommandTrait.HAS_SIDE_EFFECTS));
  }

  /** Registers a command's keys for client-side caching before the command is forwarded. */
  private void track(Request request) {
    Session session = request.session();
    if (!tracking.isActive()) {
      return;
    } else if (request.command().has(CommandFlags.BLOCKING)) {
      tracking.blocks(session, request.command(), request);
    } else {
      request.forEachCommand(each -> tracking.forwards(session, each.command(), each));
    }
  }

  /**
   * Returns the database that the client will have selected after its transaction, or {@code
   * UNKNOWN} if the transaction has no effective SELECT.
   */
  private int selectedAfter(Request request) {
    if (!request.session().isInTransaction()) {
      return DatabaseArguments.UNKNOWN;
    }
    int[] selected = {DatabaseArguments.UNKNOWN};
    request.forEachCommand(
        command -> {
          if (command.command().has(CommandTrait.SELECTS_DATABASE)) {
            int named =
                DatabaseArguments.databaseAt(command, 1, currentView.get().topology().stores());
            if (named != DatabaseArguments.UNKNOWN) {
              selected[0] = named;
            } else if (selected[0] == DatabaseArguments.UNKNOWN
                && !request.keyspace().stores().isSingle()) {
              // Still treat the transaction as containing a SELECT: the node that runs it may know
              // a store that this node does not know yet.
              selected[0] = request.session().database();
            }
          }
        });
    return selected[0];
  }

  private static boolean stays(Request request) {
    Transaction transaction = request.session().transaction();
    return stays(request.command())
        || (transaction != null
            && transaction.commands().stream().anyMatch(queued -> stays(queued.command())));
  }

  private static boolean stays(CommandSpec command) {
    return command.has(CommandTrait.BINDS_CONNECTION);
  }

  /**
   * Applies a topology change: disconnects from failed nodes and updates the subscriptions to other
   * nodes.
   */
  public void adopt(Topology before, Topology next) {
    disconnectFailed(before, next);
    if (notifications != null && invalidations != null) {
      notifications.refresh();
      invalidations.refresh();
    }
  }

  /** Ends the wait for replies from nodes that the cluster reaches, but this node does not. */
  public void disconnectUnreachable() {
    if (transport != null) {
      currentView.get().topology().nodes().forEach(transport::probe);
    }
  }

  /** Ends the wait for replies from all other nodes. */
  public void disconnectAll() {
    if (transport != null) {
      currentView.get().topology().nodes().forEach(transport::disconnect);
    }
  }

  /** Ends the wait for replies from nodes that have failed, or have another host now. */
  private void disconnectFailed(Topology before, Topology next) {
    for (Node old : before.nodes()) {
      Node node = next.node(old.id());
      if (transport != null
          && node != null
          && (node.hasFailed()
              ? !old.hasFailed()
              : !node.info().host().equals(old.info().host()))) {
        transport.disconnect(old);
      }
    }
  }

  /**
   * Encodes a command in RESP for forwarding. For EXEC, it is preceded by MULTI and the queued
   * commands.
   */
  private static void write(Request request, RespWriter out) {
    Transaction transaction = request.session().transaction();
    if (transaction != null) {
      out.array(1);
      out.bulk("MULTI");
      transaction.commands().forEach(command -> command.writeTo(out));
    }
    request.writeTo(out);
  }

  /** Moves a blocked client's wait to the node that now has the slot, or will serve it. */
  public void forwardBlocked(BlockedClient waiter, int slot) {
    Session session = waiter.session;
    QueuedCommand command = waiter.command;
    Forwarder forwarder = forwarder(session);
    waiter.wait.continueAs(ClientWait.Reason.FORWARDED, forwarder::abandon);
    Consumer<OwnedBytes> then = waiter.wait::finish;
    Call call;
    try {
      OwnedBytes bytes = RespWriter.pooled(command.memory(), command::writeTo);
      call =
          new Call(ForwardedClient.of(session), Kind.BLOCKING, slot, null, false, bytes, 1, then);
    } catch (ReplyTooLargeException e) {
      then.accept(OwnedBytes.wrap(Forwarder.NO_MEMORY));
      return;
    }
    forwarder.send(call, currentView.get().topology());
  }

  /**
   * Returns the callback that delivers a forwarded command's reply to the client. If necessary, the
   * client is suspended until then.
   */
  private Consumer<OwnedBytes> delivery(Request request, boolean suspends) {
    Session session = request.session();
    boolean isMuted = request.worker().out().isMuted();
    ClientOutput.Slot place = suspends || isMuted ? null : session.output().reserve();
    if (place != null) {
      return place::fill;
    }
    // Only the other node knows whether a command has blocked, and so what a departure means.
    Runnable cancel = mayBlock(request) ? forwarder(session)::abandon : NOTHING_TO_CANCEL;
    return session.suspend(ClientWait.Reason.FORWARDED, cancel)::finish;
  }

  /** Sends a command of a client to all other nodes without waiting. */
  public void broadcast(Request request) {
    broadcast(request, node -> true);
  }

  /**
   * Sends a client's SPUBLISH to this replica's primary without waiting. The message then reaches
   * all replicas, including this one, by replication.
   *
   * @return false if this node must publish the message itself
   */
  public boolean publishOnPrimary(Request request) {
    Node self = currentView.get().self();
    if (!isSharded
        || transport == null
        || self == null
        || self.isPrimary()
        || request.session().peer() != Session.Peer.CLIENT) {
      return false;
    }
    broadcast(request, node -> node.id().equals(self.primary()));
    return true;
  }

  private void broadcast(Request request, Predicate<Node> to) {
    ForwardingTransport current = transport;
    Session.Peer peer = request.session().peer();
    // A PUBLISH from another node is already being broadcast by that node, unless it is part of a
    // forwarded transaction or script.
    if (current == null
        || !(peer == Session.Peer.CLIENT || (peer == Session.Peer.NODE && request.isNested()))) {
      return;
    }
    OwnedBytes bytes = RespWriter.pooled(request.respLength(), request::writeTo);
    CompletableFuture<Void> delivered = new CompletableFuture<>();
    AtomicInteger pending = new AtomicInteger(1);
    Consumer<@Nullable OwnedBytes> then =
        reply -> {
          // Release the message buffer only after a reply, because a failed connection may still be
          // reading from it.
          if (reply != null) {
            bytes.release();
          }
          if (pending.decrementAndGet() == 0) {
            delivered.complete(null);
          }
        };
    ForwardedClient caller = ForwardedClient.of(request.session());
    TopologyView view = currentView.get();
    for (Node node : view.topology().nodes()) {
      if (!view.isSelf(node) && !node.hasFailed() && to.test(node)) {
        pending.incrementAndGet();
        current.forMessages(node).send(caller, 0, bytes.retain(), 1, then);
      }
    }
    bytes.release();
    then.accept(null);
    // The client's next message may be published on another node, and must not overtake this
    // message.
    Session client = Objects.requireNonNullElse(request.worker().current(), request.session());
    if (client.peer() == Session.Peer.NODE) {
      client.output().flushAfter(withTimeout(delivered));
    } else {
      client.cluster().setBroadcast(delivered);
    }
  }

  private static CompletableFuture<Void> withTimeout(CompletableFuture<Void> delivered) {
    return delivered.completeOnTimeout(null, BROADCAST_MILLIS_MAX, TimeUnit.MILLISECONDS);
  }

  /**
   * Postpones a script or transaction, which might publish on another node, until the client's
   * earlier pub/sub messages have reached all nodes.
   */
  private static boolean awaitsBroadcast(Request request) {
    Session session = request.session();
    CompletableFuture<Void> delivered = session.cluster().broadcast();
    if (delivered == null
        || delivered.isDone()
        || !(request.command().runsScript() || session.isInTransaction())) {
      return false;
    }
    withTimeout(delivered)
        .thenRun(session.suspend(ClientWait.Reason.CLUSTER, NOTHING_TO_CANCEL)::resume);
    return true;
  }
}
