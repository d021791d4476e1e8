package io.hydrion.cluster;

import io.hydrion.cluster.proxy.FailoverWait;
import io.hydrion.cluster.proxy.Forwarder;
import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.topology.Endpoint;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandInterceptor;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.InterruptedRead;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds or forwards the commands that a node may not run. A subclass decides which those are, for a
 * sharded cluster or for a replication group. Thread-safe.
 */
abstract sealed class ClusterInterceptor implements CommandInterceptor
    permits SlotInterceptor, GroupInterceptor {
  /**
   * The refusal for a command whose slot is being handed over. The command normally waits; only
   * clients that cannot wait see this error.
   */
  static final String HELD = "TRYAGAIN The slot is being handed over";

  // The following errors signal that a command should be postponed and retried; see Forwarder.
  static final String OUT_OF_ORDER = "TRYAGAIN Earlier commands are still being forwarded";
  static final String OUTDATED = "TRYAGAIN This node lacks the newest slot map";
  static final String NO_LEASE = "TRYAGAIN This node is waiting for a new lease";
  static final String OLD_LIBRARIES = "TRYAGAIN This node is loading function libraries";
  static final String NOT_LISTENING = "TRYAGAIN Other nodes do not send notifications yet";

  /**
   * How long a forwarded command waits for this node to learn the topology that the sender used to
   * route it.
   */
  private static final long OUTDATED_NANOS_MAX = 1_000_000_000;

  final Cluster cluster;
  final Proxy proxy;
  final Settings settings;

  ClusterInterceptor(Cluster cluster, Proxy proxy, Settings settings) {
    this.cluster = cluster;
    this.proxy = proxy;
    this.settings = settings;
  }

  /** Returns the error that says why this node may not run the command now, or null if it may. */
  abstract @Nullable String check(Request request, TopologyView view);

  /**
   * Returns the error for a client blocked on a key that another node now serves, or null if the
   * client should stay blocked.
   */
  abstract @Nullable String refuseWaiting(Session session, int slot);

  @Override
  public boolean isPrimary() {
    Node self = cluster.view().self();
    return self != null && self.isPrimary();
  }

  @Override
  public @Nullable String refuse(Request request) {
    TopologyView view = cluster.view();
    if (!(request.session().cluster().forwarding() instanceof Forwarder forwarder)) {
      return check(request, view);
    }
    if (request.suspension().mayOffload() && !request.suspension().isRetry()) {
      if (followsAllCommands(request.command())
          ? !forwarder.isIdle()
          : !forwarder.keepsOrder(view.topology())) {
        return OUT_OF_ORDER;
      }
    }
    String refusal = check(request, view);
    if (refusal == null) {
      forwarder.endWait();
    }
    return refusal;
  }

  /**
   * Whether a command waits for all of its client's forwarded commands. A published message may
   * announce one of them, and a change of functions, stores or settings would affect them. After a
   * login or RESET, the protocol may differ, and with it the connections to the other nodes.
   */
  private static boolean followsAllCommands(CommandSpec command) {
    return command.has(CommandFlags.PUBSUB | CommandFlags.NO_AUTH)
        || (command.keySpecs().isEmpty()
            && command.has(CommandFlags.MAY_REPLICATE | CommandFlags.ADMIN));
  }

  /** Whether this node serves all keys of a read as their primary, whether or not they exist. */
  abstract boolean servesAll(Request request, TopologyView view);

  @Override
  public boolean allowsOptimisticRead(Request request) {
    return request.session().cluster().forwarding() == null && servesAll(request, cluster.view());
  }

  @Override
  public boolean forward(Request request, String refusal) {
    switch (refusal) {
      case HELD -> cluster.postpone(request.session());
      case OUT_OF_ORDER -> proxy.forwarder(request.session()).postpone();
      case OUTDATED, NOT_LISTENING, OLD_LIBRARIES -> proxy.postponeBy(1, request.session());
      case NO_LEASE -> proxy.postponeBy(FailoverWait.POLL_MILLIS, request.session());
      default -> {
        return proxy.forward(request, refusal);
      }
    }
    return true;
  }

  @Override
  public @Nullable CompletableFuture<OwnedBytes> forwardOffloaded(Request request, String refusal) {
    return proxy.forwardOffloaded(request, refusal);
  }

  @Override
  public boolean mayForward(Request request, String refusal) {
    return switch (refusal) {
      case HELD, OLD_LIBRARIES -> true;
      case OUT_OF_ORDER, NO_LEASE -> false;
      default -> proxy.mayQueue(request, refusal);
    };
  }

  /**
   * Escapes a script's error reply with a second minus sign. Otherwise the forwarding node could
   * mistake a MOVED from the script for a redirect, and run the script again.
   */
  @Override
  public void replied(Request request, RespWriter out, int from) {
    if (out.length() > from
        && out.bytes()[from] == '-'
        && !request.isNested()
        && request.command().runsScript()) {
      byte[] error = Arrays.copyOfRange(out.bytes(), from, out.length());
      out.truncate(from + 1);
      out.raw(error); // Forwarder.unescape removes the extra minus sign
    }
  }

  @Override
  public void interrupt(BlockedClient waiter, String error, RespWriter out) {
    InterruptedRead.write(waiter, error, cluster.view().topology().version(), out);
  }

  static boolean isOutdated(Request request, TopologyView view) {
    ClusterState.Epoch known = request.session().cluster().peerEpoch();
    return known != null
        && known.number() > view.topology().epoch()
        && request.suspension().mayOffload()
        && request.clock().nanos() - known.sinceNanos() < OUTDATED_NANOS_MAX;
  }

  String address(Session session, int slot, @Nullable Node node) {
    assert node != null;
    return slot + " " + Endpoint.of(settings).address(node.info(), session.output().isEncrypted());
  }
}
