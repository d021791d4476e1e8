package io.hydrion.command.replication;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.SENTINEL_PRIMARY_NAME;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.Node;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.replication.Failover;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.replication.Replication;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.RuleException;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Commands for replicas and their primaries. */
public final class ReplicationCommands {
  private static final String OTHER_NODE = "ERR This is another node";
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationCommands.class);

  private final ServerContext context;
  private final Replication replication;
  private final DatasetLoader loading;
  private final Supplier<@Nullable Cluster> currentCluster;
  private final Supplier<@Nullable SlotMigrations> migrations;

  public ReplicationCommands(
      ServerContext context,
      Replication replication,
      DatasetLoader loading,
      Supplier<@Nullable Cluster> currentCluster,
      Supplier<@Nullable SlotMigrations> migrations) {
    this.migrations = migrations;
    this.context = context;
    this.replication = replication;
    this.loading = loading;
    this.currentCluster = currentCluster;
  }

  private static final int PORT_MAX = 65_535;
  private static final int ADDRESS_MAX = 255;

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("REPLCONF", -1, "server", "3.0.0", ADMIN | NOSCRIPT | LOADING | STALE | ALLOW_BUSY)
            .syscmd()
            .audit(AuditPolicy.NONE)
            .trait(CommandTrait.SENT_BY_PROXY)
            .complexity("O(1)")
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Tells the server what a replica supports and requests.")
            .run(this::configure),
        primary("REPLICAOF", "5.0.0").run(this::follow),
        primary("SLAVEOF", "1.0.0").deprecated("5.0.0", "`REPLICAOF`").run(this::follow),
        row("ROLE", 1, "server", "2.8.12", NOSCRIPT | LOADING | STALE | FAST)
            .acl("admin", "dangerous")
            .trait(CommandTrait.MONITORING)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .trait(CommandTrait.REMOTELY_CALLABLE)
            .complexity("O(1)")
            .trait(CommandTrait.SENTINEL)
            .summary("Returns the server's replication role.")
            .run(this::role),
        row("FAILOVER", -1, "server", "6.2.0", ADMIN | NOSCRIPT | STALE)
            .syntax("target=[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]")
            .complexity("O(1)")
            .summary("Hands the role of the primary over to one of its replicas.")
            .run(this::failOver),
        row("SYNC", 1, "server", "1.0.0", SYNCHRONIZES)
            .databases(new DatabaseSpec.All())
            .complexity("O(N), N = keys")
            .summary("Sends an RDB snapshot of all databases, and then all changes.")
            .run(
                (request, out) -> {
                  if (mayCopy(request)) {
                    copy(request, false);
                  }
                }),
        row("PSYNC", -3, "server", "2.8.0", SYNCHRONIZES, "replicationid offset")
            .databases(new DatabaseSpec.All())
            .complexity("O(N), N = changes sent, or keys for a full sync")
            .summary("Sends all changes since an earlier connection, or as SYNC does.")
            .run(this::synchronize));
  }

  private static final int SYNCHRONIZES = NO_ASYNC_LOADING | ADMIN | NO_MULTI | NOSCRIPT;

  private static CommandDefinition.Builder primary(String name, String since) {
    return row(name, 3, "server", since, ADMIN | NOSCRIPT | STALE | NO_ASYNC_LOADING)
        .syntax("args=<host-port=[host port] | no-one=[no=NO one=ONE]>")
        .complexity("O(1)")
        .summary("Makes the server a replica of another one, or a primary.");
  }

  private void role(Request request, RespWriter out) {
    if (request.session().isSentinel() || request.settings().get(CLUSTER_WITNESS)) {
      out.array(2);
      out.bulk("sentinel");
      out.array(1);
      out.bulk(request.settings().get(SENTINEL_PRIMARY_NAME));
    } else {
      new ReplicationReport(context, replication, loading).role(out);
    }
  }

  private void follow(Request request, RespWriter out) {
    if (request.settings().get(CLUSTER_ENABLED)) {
      throw new CommandError("ERR REPLICAOF not allowed in cluster mode.");
    }
    if (isFailingOver()) {
      throw new CommandError("ERR REPLICAOF not allowed while failing over.");
    }
    if (request.is(1, "no") && request.is(2, "one")) {
      changeRole(request, out, false, this::lead);
      return;
    }
    if (!request.isLong(2) || request.longAt(2) < 0 || request.longAt(2) > PORT_MAX) {
      throw new CommandError("ERR Invalid master port");
    }
    String host = request.text(1);
    int port = (int) request.longAt(2);
    changeRole(request, out, true, () -> follow(host, port));
  }

  private boolean isFailingOver() {
    return replication.failover().state() != Failover.State.NONE;
  }

  private String lead() {
    replication.lead();
    return "OK";
  }

  private String follow(String host, int port) {
    return replication.replicaOf(Printable.host(host), port)
        ? "OK"
        : "OK Already connected to specified master";
  }

  /**
   * Changes the replication role in the background, because it may have to wait for replicated
   * commands that a script has held up, and for the commands of clients that are running.
   */
  private void changeRole(
      Request request, RespWriter out, boolean isFollowing, Supplier<String> change) {
    boolean mayWait = request.suspension().mayBlock();
    ServerFlags flags = request.worker().context().flags();
    if (!mayWait) {
      String reply = replication.unlessSyncing(change);
      if (reply == null) {
        throw new CommandError(Errors.LOADING);
      }
      out.simple(reply);
      return;
    }
    boolean[] hasCaughtUp = {false};
    request
        .suspension()
        .await(
            () -> hasCaughtUp[0] = replication.awaitDelayedChanges(),
            (again, reply) -> {
              if (!hasCaughtUp[0]) {
                throw new CommandError(flags.busyError());
              }
              reply.simple(isFollowing ? withoutWriters(again, change) : change.get());
            });
  }

  /**
   * Changes the role once the running scripts and transactions have ended. It holds no shard
   * meanwhile, because the old link's thread may need some in order to end.
   */
  private String withoutWriters(Request request, Supplier<String> change) {
    request
        .locks()
        .betweenCommands(
            () -> {
              context.pause().holdWrites();
              return null;
            });
    try {
      return change.get();
    } finally {
      context.pause().releaseWrites();
    }
  }

  /** Implements REPLCONF, whose option-value pairs a replica sends before PSYNC. */
  private void configure(Request request, RespWriter out) {
    if (request.argc() >= 5
        && request.is(1, "cluster-relay")
        && request.session().peer() == Session.Peer.NODE) {
      acceptRelayed(request);
      return;
    } else if (request.argc() % 2 == 0) {
      throw new CommandError(Errors.SYNTAX);
    } else if (request.argc() == 5
        && request.is(1, "cluster-node")
        && request.settings().get(CLUSTER_ENABLED)) {
      impersonate(request, out);
      return;
    } else if (request.argc() == 3
        && request.session().peer() == Session.Peer.NODE
        && configureNode(request)) {
      out.ok();
      return;
    }
    SlotMigrations moves =
        request.argc() == 3 && request.is(1, "pause-moves") ? migrations.get() : null;
    if (moves != null) {
      out.integer(moves.pause(request.session()) ? 1 : 0);
      return;
    } else if (request.argc() == 3
        && request.is(1, "restoring")
        && !request.session().memory().isHttp
        && request.session().peer() == Session.Peer.CLIENT) {
      context.clientMemory().setRestoring(request.session(), request.integer(2) != 0);
      out.ok();
      return;
    }
    for (int i = 1; i < request.argc(); i += 2) {
      if (request.is(i, "ack")) {
        acknowledge(request);
        return;
      } else if (request.is(i, "getack")) {
        replication.acknowledge(request.session());
        return;
      } else if (request.is(i, "events") && request.session().isPrimary()) {
        followEvents(request);
        return;
      }
      String error = option(request, i, replication.replicas().of(request.session()));
      if (error != null) {
        throw new CommandError(error);
      }
    }
    out.ok();
  }

  /**
   * Applies a REPLCONF option that only other cluster nodes use. Returns false for any other
   * option.
   */
  private boolean configureNode(Request request) {
    Session node = request.session();
    switch (Bytes.lower(request.text(1))) {
      case "cluster-id" -> {
        if (!isNode(request.text(2))) {
          throw new CommandError(OTHER_NODE);
        }
      }
      case "cluster-epoch" ->
          node.cluster()
              .setPeerEpoch(new ClusterState.Epoch(request.integer(2), context.clock().nanos()));
      case "cluster-database" -> {
        long database = request.integer(2);
        if (database < 0 || database >= request.keyspace().stores().capacity()) {
          throw new CommandError(Errors.DB_INDEX);
        }
        node.selectDatabase((int) database);
      }
      case "cluster-writer" -> node.cluster().setForwardedWriter(request.integer(2));
      case "cluster-notifications" -> context.pubSub().addRelay(node);
      case "cluster-invalidations" -> context.tracking().addRelay(node);
      default -> {
        return false;
      }
    }
    return true;
  }

  /**
   * Turns another node's connection into that of a client relayed from its proxy port. The
   * arguments are the client's remote and local addresses, whether it connected over loopback, and
   * the user names in its certificate.
   */
  private void acceptRelayed(Request request) {
    Session node = request.session();
    if (!request.suspension().mayBlock()
        || node.isLimited()
        || !request.settings().isReplicationGroup()) {
      throw Authorization.commandDenied(
          request, "Only a node of a replication group may relay a client");
    }
    // Clients on another machine never get the privileges of local ones.
    boolean isLoopback = request.is(4, "true") && node.addresses().isLoopback();
    SessionAddresses client =
        new SessionAddresses(address(request, 2), address(request, 3), isLoopback, false);
    List<String> names = IntStream.range(5, request.argc()).mapToObj(request::text).toList();
    // The wait is never resumed, since the handover ends this session.
    node.suspend(ClientWait.Reason.BLOCKED, NOTHING_TO_CANCEL);
    node.output().handOverTo(client, names);
  }

  private static String address(Request request, int i) {
    String address = request.text(i, ADDRESS_MAX);
    if (!address.matches("[\\w.:%\\[\\]-]+") || Addresses.ip(address) == null) {
      throw new CommandError(Errors.SYNTAX);
    }
    return address;
  }

  /**
   * Handles {@code REPLCONF cluster-node}, with which another node sets the user, ACL permissions
   * and CLIENT ACKS mode for the commands that it forwards next.
   */
  private void impersonate(Request request, RespWriter out) {
    Session session = request.session();
    if (!request.suspension().mayBlock()
        || (session.isLimited() && session.peer() != Session.Peer.NODE)) {
      throw Authorization.commandDenied(
          request, "Only a node of the cluster may act for other users");
    }
    try {
      Authorization.leaveUser(request);
      session
          .auth()
          .loginFor(request.text(2), context.users().guest(request.text(2), request.text(3)));
      session.cluster().setAcks(ClusterState.Acks.valueOf(request.text(4)));
    } catch (RuleException | IllegalArgumentException e) {
      out.error(Errors.SYNTAX);
      // Close the connection, so that the following forwarded commands do not run with the previous
      // user's ACL permissions.
      session.closeAfterReply();
      return;
    }
    if (session.cluster().acks() == ClusterState.Acks.IN_SYNC) {
      context.flags().holdForClients();
    }
    session.setPeer(Session.Peer.NODE);
    out.ok();
  }

  private @Nullable String option(Request request, int i, Replica replica) {
    int value = i + 1;
    switch (Bytes.lower(request.text(i))) {
      case "listening-port":
        if (!request.isLong(value)) {
          return Errors.NOT_INTEGER;
        }
        replica.setPort((int) request.longAt(value));
        request.session().output().moveToReplicationLoop();
        return null;
      case "rdb-only":
        if (!request.isLong(value)) {
          return Errors.NOT_INTEGER;
        }
        replica.setWantsFileOnly(request.longAt(value) == 1);
        return null;
      case "rdb-filter-only":
        if (request.length(value) > 0 && !request.is(value, "functions")) {
          return "ERR Unsupported rdb-filter-only option: " + request.textUpToNul(value);
        }
        replica.setWantsFunctionsOnly(request.length(value) > 0);
        return null;
      case "ip-address":
        if (request.length(value) > ADDRESS_MAX) {
          return "ERR REPLCONF ip-address provided by replica instance is too long: "
              + request.length(value)
              + " bytes";
        }
        replica.setAddress(Printable.host(request.text(value)));
        return null;
      case "capa":
        if (request.is(value, "psync2")) {
          replica.setKnowsNewIds(true);
        } else if (request.is(value, "events")) {
          replica.setKnowsEvents(true);
        } else if (request.is(value, "eof")) {
          replica.setFindsEnd(true);
        }
        return null;
      case "cluster-primary":
        return isNode(request.text(value)) ? null : OTHER_NODE;
      case "cluster-replica", "cluster-stopping-replica":
        Node node = findReplica(request.text(value));
        if (node == null) {
          return "ERR That is not a replica of this node";
        }
        if (request.is(i, "cluster-replica")) {
          replica.setNodeId(node.id()); // makes the replica eligible for the in-sync set
        }
        return null;
      case "cluster-includes":
        return includes(request.text(value)) ? null : "ERR This node lacks some of that";
      case "cluster-events":
        return request.isLong(value)
                && replication.replicatedState().hasReached(request.longAt(value))
            ? null
            : "ERR This node lacks some of that";
      case "version":
        replica.setValkeyVersion(request.text(value));
        return null;
      default:
        return "ERR Unrecognized REPLCONF option: " + request.textUpToNul(i);
    }
  }

  private boolean isNode(String id) {
    Cluster cluster = currentCluster.get();
    return cluster != null && NodeLogin.qualify(context.settings(), cluster.id()).equals(id);
  }

  /**
   * Finds this node's replica named {@code id@host:port}, or returns null. The announced address
   * distinguishes the replica from a server started on a copy of its directory.
   */
  private @Nullable Node findReplica(String name) {
    Cluster cluster = currentCluster.get();
    return cluster != null
        ? cluster.view().topology().replicas(cluster.id()).stream()
            .filter(node -> name.equals(node.id() + '@' + node.info().address()))
            .findFirst()
            .orElse(null)
        : null;
  }

  /** Whether this server has all changes up to {@code <replication id>:<offset>}. */
  private boolean includes(String place) {
    int colon = place.indexOf(':');
    String offset = place.substring(colon + 1);
    return colon > 0
        && offset.matches("\\d{1,18}")
        && replication.history().includes(place.substring(0, colon), Long.parseLong(offset));
  }

  /** Applies event store records received in the replication stream. */
  private void followEvents(Request request) {
    try {
      replication.replicatedState().apply(request.bytes(2), request.offset(2), request.length(2));
    } catch (IOException e) {
      LOG.warn("Cannot follow the primary's events now: {}", e.toString());
      request.session().closeAfterReply();
    }
  }

  /** Handles REPLCONF ACK, in which a replica reports its offset. No reply is sent. */
  private void acknowledge(Request request) {
    if (request.isLong(2)) {
      boolean tellsSynced = request.argc() > 4 && request.is(3, "fack") && request.isLong(4);
      long synced = tellsSynced ? request.longAt(4) : -1;
      replication.replicas().acknowledge(request.session(), request.longAt(2), synced);
    }
  }

  private void synchronize(Request request, RespWriter out) {
    Replicas replicas = replication.replicas();
    Replica replica = replicas.of(request.session());
    if (!request.isLong(2)) {
      LOG.warn(
          "Replica {} asks for synchronization but with a wrong offset",
          request.session().address());
      out.error(Errors.NOT_INTEGER);
    } else if (request.argc() > 3 && request.is(3, "failover") && !request.suspension().isRetry()) {
      takeOver(request, out);
    } else if (mayCopy(request)
        && !replicas.resume(replica, request.text(1), request.longAt(2) - 1)) {
      copy(request, true);
    }
  }

  /** Handles PSYNC FAILOVER: promotes this replica, and makes its former primary a replica. */
  private void takeOver(Request request, RespWriter out) {
    refuseFailoverInCluster(request);
    if (replication.link() == null) {
      out.error("ERR PSYNC FAILOVER can't be sent to a master.");
    } else if (!request.text(1).equals(replication.history().ids().id())) {
      out.error("ERR PSYNC FAILOVER replid must match my replid.");
    } else if (request.suspension().mayBlock()) {
      request.suspension().await(replication::lead, this::synchronize);
    }
  }

  private static void refuseFailoverInCluster(Request request) {
    if (request.settings().get(CLUSTER_ENABLED)) {
      throw new CommandError(
          "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.");
    }
  }

  private void failOver(Request request, RespWriter out) {
    refuseFailoverInCluster(request);
    Failover failover = replication.failover();
    FailoverOptions options = new FailoverOptions();
    String error = options.parse(request);
    if (error == null && options.aborts) {
      error = failover.abort();
    } else if (error == null) {
      error = options.refuse(replication);
      if (error == null
          && !failover.begin(options.target, options.timeoutMillis, options.isForced)) {
        error = "ERR FAILOVER already in progress.";
      }
    }
    if (error == null) {
      out.ok();
    } else {
      out.error(error);
    }
  }

  /** Whether the client may become a replica. */
  private boolean mayCopy(Request request) {
    PrimaryLink link = replication.link();
    if (request.session().peer() != Session.Peer.CLIENT) {
      return false; // already a replica; as in Redis, no reply is sent
    }
    if (isFailingOver()) {
      throw new CommandError("NOMASTERLINK Can't SYNC while failing over");
    }
    if (link != null && !link.isUp()) {
      throw new CommandError("NOMASTERLINK Can't SYNC while not connected with my master");
    }
    Cluster cluster = currentCluster.get();
    if (cluster != null && !cluster.hasLease()) {
      // This node may have restarted with missing data, and a full sync from it could overwrite the
      // only complete copy.
      throw new CommandError("NOMASTERLINK Can't SYNC before the cluster has confirmed this node");
    }
    if (request.settings().get(CLUSTER_WITNESS)) {
      throw new CommandError("NOMASTERLINK Can't SYNC with a witness, which has no data");
    }
    return request.suspension().mayBlock();
  }

  private void copy(Request request, boolean tellsPlace) {
    Session session = request.session();
    Replicas replicas = replication.replicas();
    Replica replica = replicas.of(session);
    String error = replicas.copyError(replica);
    if (error != null) {
      throw new CommandError(error);
    }
    request
        .suspension()
        .await(
            () -> replicas.copyTo(replica, tellsPlace),
            (then, reply) -> {
              if (replica.wantsFileOnly()) {
                // Close gracefully: the client is still reading the RDB file.
                session.output().close(true);
              }
            });
  }
}
