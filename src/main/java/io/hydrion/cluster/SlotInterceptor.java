package io.hydrion.cluster;

import io.hydrion.cluster.proxy.Forwarder;
import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.proxy.ScatterGather;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.CommandInterceptor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import org.jspecify.annotations.Nullable;

/** Lets commands run only where their keys are, and redirects them otherwise. Thread-safe. */
final class SlotInterceptor extends ClusterInterceptor {
  /**
   * The topology view with which a script or transaction started.
   *
   * @param isProxied whether its client sees the cluster as one server
   */
  private record Admitted(TopologyView view, boolean isProxied)
      implements CommandInterceptor.Admission {}

  private final StoreCheck stores;

  SlotInterceptor(Cluster cluster, Proxy proxy, ServerContext context) {
    super(cluster, proxy, context.settings());
    stores = new StoreCheck(cluster, context.keyspace().stores());
  }

  /**
   * Whether a forwarded command for all nodes could miss keys, because the sender's topology
   * differs from this node's or slots are being handed over.
   */
  private static boolean mayMissKeys(Request request, TopologyView view) {
    ClusterState.Epoch known = request.session().cluster().peerEpoch();
    return known != null
        && ScatterGather.needsAllShards(request)
        && (known.number() != view.topology().epoch() || view.mayMissKeys());
  }

  @Override
  public boolean mayReplaceReply(Request request) {
    return !request.isNested() && ScatterGather.needsAllShards(request) && !request.isWrite();
  }

  /** Replaces a forwarded read's reply with TRYAGAIN if slots may have moved away while it ran. */
  @Override
  public void replied(Request request, RespWriter out, int from) {
    if (mayReplaceReply(request) && mayMissKeys(request, cluster.view())) {
      out.truncate(from);
      out.error(ScatterGather.SLOTS_MOVING);
    } else {
      super.replied(request, out, from);
    }
  }

  @Override
  public boolean isHeld(Request request) {
    TopologyView view = cluster.view();
    boolean[] isHeld = {false};
    if (view.isHolding()) {
      request.route((each, i) -> isHeld[0] |= view.isHeld(each.slot(i)));
    }
    return isHeld[0] || awaitsHandover(request, view);
  }

  /**
   * Whether a command that may use keys which it does not name must wait for the end of a handover,
   * because the new owner would miss its changes, or its reply would be out of date.
   */
  private static boolean awaitsHandover(Request request, TopologyView view) {
    boolean isForwarded = request.session().peer() == Session.Peer.NODE;
    return view.isHolding()
        && (request.hasFlag(CommandFlags.UNDECLARED_KEYS)
            || request.anyCommand(
                each -> ScatterGather.needsAllShards(each) && (isForwarded || each.isWrite())));
  }

  @Override
  boolean servesAll(Request request, TopologyView view) {
    int slot = request.slot(1);
    for (int i = 2; i < request.argc(); i++) {
      if (request.slot(i) != slot) {
        return false;
      }
    }
    return view.serves(slot)
        && cluster.hasLease()
        && stores.refuse(request, view.topology()) == null;
  }

  @Override
  @Nullable String check(Request request, TopologyView view) {
    String refusal = refuseSlot(request, view);
    if (refusal != null || request.session().isPrimary()) {
      return refusal;
    } else if (request.isCalledByScript()
        && request.worker().admission instanceof Admitted admission) {
      view = admission.view;
    }
    refusal = stores.refuse(request, view.topology());
    return refusal != null && cluster.isStarting() ? Errors.LOADING : refusal;
  }

  /**
   * Whether a command without keys relies on the slot map or on definitions such as indexes. Any
   * that uses a database does, except those with which an operator looks at this node's own keys.
   */
  private static boolean needsClusterState(Request request) {
    Session session = request.session();
    boolean isForThisNode = session.cluster().isDirect() && session.peer() == Session.Peer.CLIENT;
    return request.anyCommand(
        each ->
            each.command().keySpecs().isEmpty()
                && !each.command().has(CommandFlags.LOADING)
                && (ScatterGather.isForAll(each)
                    ? !isForThisNode
                    : !each.isGlobal() || each.command().has(CommandTrait.READS_STORES)));
  }

  private @Nullable String refuseSlot(Request request, TopologyView view) {
    if (request.command().hasOneKey()
        && request.session().cluster().onlySlot() == ClusterState.ANY_SLOT
        && view.serves(request.slot(1))
        && cluster.hasLease()) {
      return null;
    }
    if (request.suspension().isRetry() && request.command().has(CommandTrait.EXTERNAL_STATE)) {
      return null; // the command has already taken effect; MOVED would make the client repeat it
    }
    if (request.command().keySpecs().isEmpty() && proxy.awaitsFeeds(request)) {
      return NOT_LISTENING;
    }
    boolean isCalledByScript = request.isCalledByScript();
    if (request.session().isPrimary() || (request.isNested() && !isCalledByScript)) {
      // Skip the slot check for replicated commands, and for commands in a transaction, which were
      // checked when EXEC began.
      return null;
    }
    if (cluster.isStarting() && !request.suspension().isRetry() && needsClusterState(request)) {
      return Errors.LOADING;
    }
    // A call that has left its connection was admitted before the change, and may precede it.
    if (cluster.libraries().isBehind()
        && request.suspension().mayOffload()
        && usesLibraries(request)) {
      return OLD_LIBRARIES;
    }
    Transaction transaction = request.session().transaction();
    if (proxy.serves(request.session()) && !isCalledByScript && !request.suspension().isRetry()) {
      if (transaction != null && transaction.hasFailed()) {
        return null; // EXEC will report that the transaction was aborted
      } else if (view.hasAllSlots()
          ? ScatterGather.continuesScan(request)
          : ScatterGather.isForAll(request)) {
        // This error makes the proxy scatter the command, or fails it inside a transaction.
        return Errors.CROSS_SLOT;
      }
    }
    if (transaction != null
        && request.command().has(CommandFlags.LOCKS_QUEUED)
        && request.session().cluster().forwarding() instanceof Forwarder forwarder
        && forwarder.watchedSlot() >= 0) {
      // This error makes the proxy forward EXEC to the node on which the client's keys are watched.
      return Errors.CROSS_SLOT;
    }
    if (isCalledByScript) {
      return refuseCall(request, view);
    } else if (awaitsHandover(request, view)) {
      return HELD;
    } else if (mayMissKeys(request, view)) {
      return ScatterGather.SLOTS_MOVING;
    }
    Routing routing = new Routing(view);
    request.route(routing);
    boolean hasLease = cluster.hasLease();
    boolean isUp = view.isUp() && hasLease;
    Routing.Verdict verdict = routing.decide(request, isUp, cluster.isSynced(), settings);
    if ((verdict.isDown() && redirectsWithoutLease(view, routing.slot()))
        || (verdict == Routing.Verdict.NOT_SYNCED && proxy.serves(request.session()))) {
      verdict = Routing.Verdict.MOVED;
    }
    if (request.command().runsScript() || request.command().has(CommandFlags.LOCKS_QUEUED)) {
      Session session = request.session();
      boolean isProxied = proxy.serves(session) || session.peer() == Session.Peer.NODE;
      request.worker().admission = isUp ? new Admitted(view, isProxied) : null;
    }
    if (routing.slot() < 0 && cluster.isStarting() && usesLibraries(request)) {
      return Errors.LOADING; // those from this node's files may have been deleted since
    } else if (isUp && routing.slot() < 0 && needsSlotOwner(request, view)) {
      return "MOVED " + address(request.session(), 0, view.topology().owner(0));
    } else if (verdict == Routing.Verdict.RUN && view.isHeld(routing.slot())) {
      return HELD;
    } else if ((verdict != Routing.Verdict.RUN || (routing.slot() < 0 && request.isWrite()))
        && isOutdated(request, view)) {
      // Postpone the forwarded command until this node has the sender's topology. That includes
      // keyless writes, because this replica may have been promoted.
      return OUTDATED;
    } else if (verdict.isDown() && !cluster.hasJoined()) {
      return Errors.LOADING;
    } else if (verdict.isDown()
        && !hasLease
        && request.suspension().mayOffload()
        && cluster.quorum().isInGracePeriod()) {
      return NO_LEASE;
    }
    return switch (verdict) {
      case RUN -> null;
      case MOVED ->
          "MOVED "
              + address(request.session(), routing.slot(), view.topology().owner(routing.slot()));
      case SPLIT -> ScatterGather.SLOTS_MOVING;
      case NOT_SYNCED -> Cluster.NOT_SYNCED;
      case CROSS_SLOT -> Errors.CROSS_SLOT;
      case NOT_SERVED -> Errors.SLOT_NOT_SERVED;
      case DOWN -> Errors.CLUSTER_DOWN;
      case READS_ONLY -> Errors.CLUSTER_DOWN + " and only accepts read commands";
    };
  }

  private static boolean usesLibraries(Request request) {
    return request.anyCommand(
        each ->
            each.command().has(CommandTrait.REPLACEABLE_CODE)
                || each.command().has(CommandTrait.READS_FUNCTIONS));
  }

  /**
   * Whether the proxy must forward a script or function that has no keys, because this node owns no
   * slot. A replica refuses scripts that may write.
   */
  private boolean needsSlotOwner(Request request, TopologyView view) {
    if (!proxy.serves(request.session()) || request.session().watched().watchedKeys() > 0) {
      return false;
    }
    return request.anyCommand(each -> each.command().runsScript())
        && view.topology().owner(0) != null
        && view.topology().slotOwners().stream().noneMatch(view::isSelf);
  }

  /**
   * Checks a command called by a script. Topology changes must not abort a running script halfway:
   * if this node is demoted meanwhile, the new primary has either all of the script's writes or
   * none.
   */
  private @Nullable String refuseCall(Request request, TopologyView current) {
    if (!(request.worker().admission instanceof Admitted admission)) {
      return refuseCall(request, current, current.isUp() && cluster.hasLease());
    } else if (admission.isProxied && missesOtherNodes(request, admission.view)) {
      return "ERR '%s' spans all shards of a cluster, so it cannot run in a script"
          .formatted(request.command().fullName());
    }
    return refuseCall(request, admission.view, true);
  }

  private @Nullable String refuseCall(Request request, TopologyView view, boolean isUp) {
    Routing routing = new Routing(view);
    request.route(routing);
    return scriptError(
        request, routing.decide(request, isUp, cluster.isSynced(), settings), routing.slot());
  }

  /**
   * Whether a command is about the keys of other nodes too. KEYS and SCAN are not if the hash tag
   * of their pattern confines them to a slot of this node.
   */
  private static boolean missesOtherNodes(Request request, TopologyView view) {
    if (!ScatterGather.needsAllShards(request) || view.hasAllSlots()) {
      return false;
    }
    // Of the reads that have no cursor, only KEYS has an argument.
    int pattern =
        request.argc() == 2 && !request.isWrite() && !ScatterGather.isScan(request) ? 1 : 0;
    for (int i = 2; i + 1 < request.argc(); i += 2) {
      pattern = request.is(i, "match") ? i + 1 : pattern;
    }
    int slot =
        pattern == 0
            ? -1
            : Glob.slotOfTag(
                request.bytes(pattern), request.offset(pattern), request.length(pattern));
    return slot < 0 || !view.serves(slot);
  }

  /**
   * Whether to redirect a client although this node has no lease. A node that is starting or
   * stopping probably still has a correct slot map.
   */
  private boolean redirectsWithoutLease(TopologyView view, int slot) {
    Node owner = view.topology().owner(slot);
    return cluster.hasJoined()
        && cluster.quorum().isStartingOrStopping()
        && view.isUp()
        && owner != null
        && !view.isSelf(owner);
  }

  private static @Nullable String scriptError(Request request, Routing.Verdict verdict, int slot) {
    return switch (verdict) {
      case RUN -> otherSlotError(request.session(), slot);
      case MOVED, SPLIT -> "ERR Script attempted to access a non local key in a cluster node";
      case CROSS_SLOT ->
          "ERR Command '"
              + Bytes.lower(request.text(0))
              + "' in script attempted to access keys that don't hash to the same slot";
      case NOT_SYNCED -> Cluster.NOT_SYNCED;
      case NOT_SERVED -> "ERR Script attempted to access a slot not served";
      case DOWN -> "ERR Script attempted to execute a command while the cluster is down";
      case READS_ONLY ->
          "ERR Script attempted to execute a write command while the cluster is down and readonly";
    };
  }

  /**
   * Returns an error if a script that is restricted to one slot accesses another. A script with a
   * shebang line is normally restricted to the slot of its first key.
   */
  private static @Nullable String otherSlotError(Session script, int slot) {
    if (slot < 0 || script.cluster().onlySlot() == ClusterState.ANY_SLOT) {
      return null;
    } else if (script.cluster().onlySlot() == ClusterState.NEXT_SLOT) {
      script.cluster().setOnlySlot(slot);
    }
    return script.cluster().onlySlot() == slot
        ? null
        : "ERR Script attempted to access keys that do not hash to the same slot";
  }

  @Override
  @Nullable String refuseWaiting(Session session, int slot) {
    TopologyView view = cluster.view();
    Node owner = view.topology().owner(slot);
    if (!view.isUp() || !(cluster.hasLease() || cluster.quorum().isInGracePeriod())) {
      return redirectsWithoutLease(view, slot)
          ? "MOVED " + address(session, slot, owner)
          : Errors.CLUSTER_DOWN;
    } else if (owner == null) {
      return Errors.SLOT_NOT_SERVED;
    }
    Node self = view.self();
    boolean isReplica =
        self != null && session.cluster().readsFromReplicas() && owner.id().equals(self.primary());
    return view.isSelf(owner) || isReplica ? null : "MOVED " + address(session, slot, owner);
  }
}
