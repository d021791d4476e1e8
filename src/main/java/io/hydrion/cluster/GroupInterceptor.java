package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.DATABASES;

import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.proxy.ScatterGather;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import org.jspecify.annotations.Nullable;

/**
 * Lets a node of a replication group act as a standalone primary while it has a lease, and
 * otherwise as a standalone replica, or not at all. Commands that have come by HTTP or from an
 * embedding application are forwarded to the primary. Thread-safe.
 */
final class GroupInterceptor extends ClusterInterceptor {
  private static final String WITNESS =
      "ERR This node is a witness, and has no data. Connect to its proxy port, or to another node";

  /**
   * The refusal that closes the connection without a reply. Client libraries then look for the
   * primary or another Sentinel, whereas they would pass an error to the application.
   */
  private static final String RECONNECT = Errors.CLUSTER_DOWN + " for this connection";

  private final ReplicationGroup group;
  private final ServerFlags flags;

  GroupInterceptor(Cluster cluster, ReplicationGroup group, Proxy proxy, ServerContext context) {
    super(cluster, proxy, context.settings());
    this.group = group;
    flags = context.flags();
  }

  @Override
  boolean servesAll(Request request, TopologyView view) {
    return group.serves(view);
  }

  @Override
  @Nullable String check(Request request, TopologyView view) {
    Session session = request.session();
    if (session.isPrimary() || request.isNested()) {
      return null; // a role change waits for the locks of a transaction or script
    } else if (session.isSentinel()) {
      return group.isInformed()
              || request.suspension().isRetry()
              || !request.command().has(CommandTrait.SENTINEL_DISCOVERY)
          ? null
          : RECONNECT;
    }
    boolean serves = group.serves(view);
    if (!serves && settings.get(CLUSTER_WITNESS) && needsReplication(request)) {
      return WITNESS;
    } else if (!serves && failsHealthCheck(request)) {
      return Errors.CLUSTER_DOWN;
    } else if (serves
        || !usesData(request)
        || (request.suspension().isRetry() && request.command().has(CommandTrait.EXTERNAL_STATE))) {
      return null;
    } else if (!cluster.hasJoined()) {
      return Errors.LOADING;
    } else if (view.isHolding()) {
      return HELD;
    }
    return session.isRespClient() ? checkClient(request, view) : route(request, view);
  }

  /** Whether a client asks for the health of a primary that refuses all commands on data. */
  private boolean failsHealthCheck(Request request) {
    return request.command().has(CommandTrait.HEALTH_CHECK)
        && request.session().isRespClient()
        && cluster.hasJoined()
        && ReportedRole.isStalePrimary(cluster);
  }

  /**
   * Checks a data command that a client has sent to a node other than the serving primary. Returns
   * the error, or null if the command may run.
   */
  private @Nullable String checkClient(Request request, TopologyView view) {
    Node self = view.self();
    if (settings.get(CLUSTER_WITNESS)) {
      return WITNESS;
    } else if (self == null || self.isPrimary()) {
      return outage(view);
    } else if (group.isDemoting() || (flags.restrictions() & ServerFlags.READ_ONLY) == 0) {
      return NO_LEASE; // Postpone the command until this node has finished becoming a replica.
    } else if (group.expectsPrimary(request.session())) {
      return RECONNECT;
    } else if (request.isWrite()) {
      return Errors.READ_ONLY;
    }
    return cluster.isSynced() ? null : Cluster.NOT_SYNCED;
  }

  /** Returns the refusal that makes the {@link Proxy} send a command to the primary, or hold it. */
  private @Nullable String route(Request request, TopologyView view) {
    Node primary = view.topology().owner(0);
    if (request.command().has(CommandTrait.BINDS_CONNECTION)) {
      return null; // replicas also receive messages, and fetch events from the primary
    } else if (isOutdated(request, view)) {
      return OUTDATED;
    }
    return view.isUp() && !view.isSelf(primary) && cluster.hasLease()
        ? "MOVED " + address(request.session(), 0, primary)
        : outage(view);
  }

  /**
   * Whether a command cannot be forwarded and depends on replicated state: a subscription needs
   * pub/sub messages, and SELECT of a named store needs its definition.
   */
  private boolean needsReplication(Request request) {
    if (request.command().has(CommandTrait.SELECTS_DATABASE)) {
      return request.isLong(1)
          ? request.longAt(1) >= settings.get(DATABASES)
          : !request.is(1, "default");
    }
    return request.command().channels().subscribes();
  }

  private String outage(TopologyView view) {
    if (view.topology().owner(0) == null) {
      return Errors.LOADING;
    }
    return view.isUp() && !group.isCutOff() ? NO_LEASE : Errors.CLUSTER_DOWN;
  }

  /** Whether a command or a transaction reads or changes anything that is replicated. */
  private static boolean usesData(Request request) {
    return request.anyCommand(
        each ->
            !each.isGlobal()
                || each.command().has(CommandFlags.WRITE)
                || each.command().has(CommandFlags.MAY_REPLICATE)
                || each.command().has(CommandTrait.READS_STORES)
                || each.command().has(CommandTrait.READS_FUNCTIONS)
                || ScatterGather.isForAll(each));
  }

  /**
   * Holds or forwards a refused command. A client that gets CLUSTERDOWN is also disconnected, so
   * that it rediscovers the primary.
   */
  @Override
  public boolean forward(Request request, String refusal) {
    if (refusal.equals(RECONNECT)) {
      request.session().closeAfterReply();
      return true;
    } else if (request.session().isRespClient() && refusal.equals(Errors.CLUSTER_DOWN)) {
      request.session().closeAfterReply();
    }
    return super.forward(request, refusal);
  }

  @Override
  public boolean isHeld(Request request) {
    return cluster.view().isHolding() && usesData(request);
  }

  /**
   * Never redirects a blocked client. In a replication group, it stays blocked until this node's
   * role changes.
   */
  @Override
  @Nullable String refuseWaiting(Session session, int slot) {
    return null;
  }
}
