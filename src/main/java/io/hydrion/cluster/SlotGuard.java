package io.hydrion.cluster;

import io.hydrion.config.Settings;
import io.hydrion.execution.Guard;
import io.hydrion.execution.Request;
import io.hydrion.model.Flags;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Lets commands run only where their keys are, and redirects them otherwise. Thread-safe. */
final class SlotGuard implements Guard {
  static final String CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";
  static final String NOT_SERVED = "CLUSTERDOWN Hash slot not served";

  /** The command must wait; sent only to clients that cannot. */
  private static final String HELD = "TRYAGAIN The slot is being handed over";

  // Reasons to postpone a command; see Forwarder.
  private static final String OUT_OF_ORDER = "TRYAGAIN Earlier commands are still being forwarded";
  private static final String OUTDATED = "TRYAGAIN This node lacks the newest slot map";

  /** How long forwarded commands wait for the topology that has routed them. */
  private static final long OUTDATED_NANOS_MAX = 1_000_000_000;

  private final Cluster cluster;
  private final Proxy proxy;
  private final Settings settings;

  SlotGuard(Cluster cluster, Proxy proxy, Settings settings) {
    this.proxy = proxy;
    this.cluster = cluster;
    this.settings = settings;
  }

  @Override
  public boolean passOn(Request q, String refusal) {
    switch (refusal) {
      case HELD -> cluster.postpone(q.session());
      case OUT_OF_ORDER -> proxy.forwarder(q.session()).postpone();
      case OUTDATED -> proxy.postponeBriefly(q.session());
      default -> {
        return proxy.passOn(q, refusal);
      }
    }
    return true;
  }

  @Override
  public boolean mayPassOn(Request q, String refusal) {
    return refusal.equals(HELD) || (!refusal.equals(OUT_OF_ORDER) && proxy.mayPassOn(q, refusal));
  }

  @Override
  public boolean isHeld(Request q) {
    View view = cluster.view();
    boolean[] isHeld = {false};
    if (view.isHolding()) {
      q.route((each, i) -> isHeld[0] |= view.isHeld(each.slot(i)));
    }
    return isHeld[0];
  }

  @Override
  public @Nullable String refuse(Request q) {
    View view = cluster.view();
    if (q.session().forwarding() instanceof Forwarder forwarder
        && q.mayRunAside()
        && !q.isRetry()) {
      // A message may announce an earlier write, so it waits for all of them.
      if (q.command().has(Flags.PUBSUB)
          ? !forwarder.isIdle()
          : !forwarder.keepsOrder(view.topology())) {
        return OUT_OF_ORDER;
      }
    }
    if (q.command().hasOneKey()
        && q.session().onlySlot() == Session.ANY_SLOT
        && view.serves(q.slot(1))
        && cluster.hasMajority()) {
      return null;
    }
    if (q.isRetry() && q.command().fullName().startsWith("event.")) {
      return null; // the event store has done it; after MOVED, the client would do it again
    }
    boolean isCalledByScript = q.isCalledByScript();
    if (q.session().isPrimary() || (q.isNested() && !isCalledByScript)) {
      return null; // EXEC was checked together with all its commands
    }
    Transaction transaction = q.session().transaction();
    if (proxy.serves(q.session()) && !isCalledByScript && !q.isRetry()) {
      if (transaction != null && transaction.hasFailed()) {
        return null; // EXEC will say so
      } else if (view.hasAllSlots() ? Spread.continuesScan(q) : Spread.isForAll(q)) {
        return CROSS_SLOT; // each node does its part, which a transaction cannot arrange
      }
    }
    if (transaction != null
        && q.command().has(Flags.LOCKS_QUEUED)
        && q.session().forwarding() instanceof Forwarder forwarder
        && forwarder.watchedSlot() >= 0) {
      return CROSS_SLOT; // unless the node that watches the keys can run it
    }
    Session.Epoch known = q.session().peerEpoch();
    if (known != null
        && q.command().name().equals("scan")
        && (known.number() != view.topology().epoch() || view.isHolding())) {
      return "TRYAGAIN Slots are moving"; // the other node may expect keys that are not here
    }
    Routing routing = new Routing(view);
    q.route(routing);
    Routing.Verdict verdict =
        routing.decide(
            q,
            cluster.hasMajority(),
            settings.flag("cluster-allow-reads-when-down"),
            settings.flag("cluster-allow-pubsubshard-when-down"));
    if (isCalledByScript) { // its slots cannot be taken away before it ends
      return scriptError(q, verdict, routing.slot());
    } else if (verdict == Routing.Verdict.RUN && view.isHeld(routing.slot())) {
      return HELD;
    } else if (verdict != Routing.Verdict.RUN && isOutdated(q, view)) {
      return OUTDATED;
    }
    return switch (verdict) {
      case RUN -> null;
      case MOVED -> "MOVED " + address(routing.slot(), view.topology().owner(routing.slot()));
      case ASK -> "ASK " + address(routing.slot(), view.topology().target(routing.slot()));
      case TRY_AGAIN -> "TRYAGAIN Multiple keys request during rehashing of slot";
      case CROSS_SLOT -> CROSS_SLOT;
      case NOT_SERVED -> NOT_SERVED;
      case DOWN -> Cluster.DOWN;
      case READS_ONLY -> Cluster.DOWN + " and only accepts read commands";
    };
  }

  private static boolean isOutdated(Request q, View view) {
    Session.Epoch known = q.session().peerEpoch();
    return known != null
        && known.number() > view.topology().epoch()
        && q.mayRunAside()
        && q.clock().nanos() - known.sinceNanos() < OUTDATED_NANOS_MAX;
  }

  private String address(int slot, @Nullable Node node) {
    assert node != null;
    return slot + " " + Endpoint.of(settings).address(node.info());
  }

  private static @Nullable String scriptError(Request q, Routing.Verdict verdict, int slot) {
    return switch (verdict) {
      case RUN -> otherSlotError(q.session(), slot);
      case MOVED, ASK, TRY_AGAIN ->
          "ERR Script attempted to access a non local key in a cluster node";
      case CROSS_SLOT ->
          "ERR Command '"
              + q.text(0).toLowerCase(Locale.ROOT)
              + "' in script attempted to access keys that don't hash to the same slot";
      case NOT_SERVED -> "ERR Script attempted to access a slot not served";
      case DOWN -> "ERR Script attempted to execute a command while the cluster is down";
      case READS_ONLY ->
          "ERR Script attempted to execute a write command while the cluster is down and readonly";
    };
  }

  /** Scripts that declare their requirements are bound to the slot of their first key. */
  private static @Nullable String otherSlotError(Session script, int slot) {
    if (slot < 0 || script.onlySlot() == Session.ANY_SLOT) {
      return null;
    } else if (script.onlySlot() == Session.NEXT_SLOT) {
      script.setOnlySlot(slot);
    }
    return script.onlySlot() == slot
        ? null
        : "ERR Script attempted to access keys that do not hash to the same slot";
  }

  /**
   * The error for a client that waits for a key which is served elsewhere now; null: it keeps
   * waiting.
   */
  @Nullable String refuseWaiting(Session s, int slot) {
    View view = cluster.view();
    Node owner = view.topology().owner(slot);
    if (!view.isUp() || !cluster.hasMajority()) {
      return Cluster.DOWN;
    } else if (owner == null) {
      return NOT_SERVED;
    }
    Node self = view.self();
    boolean isReplica = self != null && s.readsFromReplicas() && owner.id().equals(self.primary());
    return view.isSelf(owner) || view.isSelf(view.topology().target(slot)) || isReplica
        ? null
        : "MOVED " + address(slot, owner);
  }
}
