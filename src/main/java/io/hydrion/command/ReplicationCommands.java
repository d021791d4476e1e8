package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.access.RuleException;
import io.hydrion.cluster.Cluster;
import io.hydrion.engine.Engine;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.replication.Failover;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.replication.Replication;
import io.hydrion.session.Session;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** Commands for replicas and their primaries. */
final class ReplicationCommands {
  private static final Logger LOG = LogManager.getLogger(ReplicationCommands.class);

  private final Engine engine;

  ReplicationCommands(Engine engine) {
    this.engine = engine;
  }

  private static final int PORT_MAX = 65_535;
  private static final int ADDRESS_MAX = 255;

  /** The rows of the family. */
  List<Row> table() {
    return List.of(
        row("REPLCONF", -1, "server", "3.0.0", ADMIN | NOSCRIPT | LOADING | STALE | ALLOW_BUSY, "")
            .syscmd()
            .complexity("O(1)")
            .summary("Tells the server what a replica supports and requests.")
            .run(this::configure),
        primary("REPLICAOF", "5.0.0").run(this::follow),
        primary("SLAVEOF", "1.0.0").deprecated("5.0.0", "`REPLICAOF`").run(this::follow),
        row("ROLE", 1, "server", "2.8.12", NOSCRIPT | LOADING | STALE | FAST, "")
            .acl("admin", "dangerous")
            .complexity("O(1)")
            .summary("Returns the server's replication role.")
            .run((q, out) -> new ReplicationReport(engine).role(out)),
        row(
                "FAILOVER",
                -1,
                "server",
                "6.2.0",
                ADMIN | NOSCRIPT | STALE,
                "target=[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]")
            .complexity("O(1)")
            .summary("Hands the role of the primary over to one of its replicas.")
            .run(this::failOver),
        row("SYNC", 1, "server", "1.0.0", SYNCHRONIZES, "")
            .summary("Sends a snapshot of all databases, and then all changes.")
            .run(
                (q, out) -> {
                  if (mayCopy(q, out)) {
                    copy(q, false);
                  }
                }),
        row("PSYNC", -3, "server", "2.8.0", SYNCHRONIZES, "replicationid offset")
            .summary("Sends all changes since an earlier connection, or as SYNC does.")
            .run(this::synchronize));
  }

  private static final int SYNCHRONIZES = NO_ASYNC_LOADING | ADMIN | NO_MULTI | NOSCRIPT;

  private static Row.Builder primary(String name, String since) {
    return row(
            name,
            3,
            "server",
            since,
            ADMIN | NOSCRIPT | STALE | NO_ASYNC_LOADING,
            "args=<host-port=[host port] | no-one=[no=NO one=ONE]>")
        .complexity("O(1)")
        .summary("Makes the server a replica of another one, or a primary.");
  }

  private void follow(Request q, RespWriter out) {
    if (q.settings().clusterEnabled()) {
      out.error("ERR REPLICAOF not allowed in cluster mode.");
      return;
    }
    if (isFailingOver()) {
      out.error("ERR REPLICAOF not allowed while failing over.");
      return;
    }
    if (q.is(1, "no") && q.is(2, "one")) {
      done(q, out, () -> lead());
      return;
    }
    if (!q.isLong(2) || q.longAt(2) < 0 || q.longAt(2) > PORT_MAX) {
      out.error("ERR Invalid master port");
      return;
    }
    String host = q.text(1);
    int port = (int) q.longAt(2);
    done(q, out, () -> follow(host, port));
  }

  private boolean isFailingOver() {
    return engine.replication().failover().state() != Failover.State.NONE;
  }

  private String lead() {
    engine.replication().lead();
    return "OK";
  }

  private String follow(String host, int port) {
    return engine.replication().follow(host, port)
        ? "OK"
        : "OK Already connected to specified master";
  }

  /** Changes the role without blocking other clients: changes of the old primary may be running. */
  private static void done(Request q, RespWriter out, Supplier<String> change) {
    PersistenceCommands.done(q, out, change, (reply, to) -> to.simple(reply));
  }

  /** Pairs of an option and its value, which a replica sends before it asks for the stream. */
  private void configure(Request q, RespWriter out) {
    if (q.argc() % 2 == 0) {
      out.error(Errors.SYNTAX);
      return;
    } else if (q.argc() == 5 && q.is(1, "cluster-node") && q.settings().clusterEnabled()) {
      actFor(q, out);
      return;
    } else if (q.argc() == 3
        && q.is(1, "cluster-epoch")
        && q.isLong(2)
        && q.session().peer() == Session.Peer.NODE) {
      q.session()
          .setPeerEpoch(new Session.Epoch(q.longAt(2), engine.environment().clock().nanos()));
      out.ok();
      return;
    }
    for (int i = 1; i < q.argc(); i += 2) {
      if (q.is(i, "ack")) {
        acknowledge(q);
        return;
      } else if (q.is(i, "getack")) {
        engine.replication().acknowledge(q.session());
        return;
      } else if (q.is(i, "events") && q.session().isPrimary()) {
        followEvents(q);
        return;
      }
      String error = option(q, i, engine.replication().replicas().of(q.session()));
      if (error != null) {
        out.error(error);
        return;
      }
    }
    out.ok();
  }

  /** Another node names the user, the permissions and the CLIENT ACKS of its next commands. */
  private void actFor(Request q, RespWriter out) {
    Session s = q.session();
    if (!q.mayBlock() || (s.isLimited() && s.peer() != Session.Peer.NODE)) {
      out.error("NOPERM Only a node of the cluster may act for other users");
      return;
    }
    try {
      s.login(engine.environment().users().guest(q.text(2), q.text(3)));
      s.setAcks(Session.Acks.valueOf(q.text(4)));
    } catch (RuleException | IllegalArgumentException e) {
      out.error(Errors.SYNTAX);
      s.closeAfterReply(); // the next commands must not run with the rights of the last client
      return;
    }
    if (s.acks() == Session.Acks.IN_SYNC) {
      engine.environment().conditions().holdForClients();
    }
    s.setPeer(Session.Peer.NODE);
    s.setKnowsCluster(true);
    out.ok();
  }

  private @Nullable String option(Request q, int i, Replica replica) {
    int value = i + 1;
    switch (q.text(i).toLowerCase(Locale.ROOT)) {
      case "listening-port":
        if (!q.isLong(value)) {
          return Errors.NOT_INTEGER;
        }
        replica.setPort((int) q.longAt(value));
        return null;
      case "rdb-only":
        if (!q.isLong(value)) {
          return Errors.NOT_INTEGER;
        }
        replica.setWantsFileOnly(q.longAt(value) == 1);
        return null;
      case "rdb-filter-only":
        if (q.length(value) > 0 && !q.is(value, "functions")) {
          return "ERR Unsupported rdb-filter-only option: " + q.textOfC(value);
        }
        replica.setWantsFunctionsOnly(q.length(value) > 0);
        return null;
      case "ip-address":
        if (q.length(value) > ADDRESS_MAX) {
          return "ERR REPLCONF ip-address provided by replica instance is too long: "
              + q.length(value)
              + " bytes";
        }
        replica.setAddress(q.text(value));
        return null;
      case "capa":
        if (q.is(value, "psync2")) {
          replica.setKnowsNewIds(true);
        } else if (q.is(value, "events")) {
          replica.setKnowsEvents(true);
        } else if (q.is(value, "eof")) {
          replica.setFindsEnd(true);
        }
        return null;
      case "cluster-primary":
        Cluster cluster = engine.cluster();
        return cluster != null && cluster.id().equals(q.text(value))
            ? null
            : "ERR This is another node";
      case "version":
        return null;
      default:
        return "ERR Unrecognized REPLCONF option: " + q.textOfC(i);
    }
  }

  /** The primary tells which events were appended to its store. */
  private void followEvents(Request q) {
    try {
      engine.events().replication().follow(q.bytes(), q.offset(2), q.length(2));
    } catch (IOException e) {
      LOG.warn("Cannot follow the primary's events now: {}", e.toString());
      q.session().closeAfterReply();
    }
  }

  /** A replica tells how far it is; it gets no reply. */
  private void acknowledge(Request q) {
    if (q.isLong(2)) {
      boolean tellsSynced = q.argc() > 4 && q.is(3, "fack") && q.isLong(4);
      long synced = tellsSynced ? q.longAt(4) : -1;
      engine.replication().replicas().acknowledge(q.session(), q.longAt(2), synced);
    }
  }

  private void synchronize(Request q, RespWriter out) {
    Replicas replicas = engine.replication().replicas();
    Replica replica = replicas.of(q.session());
    if (!q.isLong(2)) {
      LOG.warn(
          "Replica {} asks for synchronization but with a wrong offset", q.session().address());
      out.error(Errors.NOT_INTEGER);
    } else if (q.argc() > 3 && q.is(3, "failover") && !q.isRetry()) {
      takeOver(q, out);
    } else if (mayCopy(q, out) && !replicas.resume(replica, q.text(1), q.longAt(2) - 1)) {
      copy(q, true);
    }
  }

  /** The primary of this server wants to be its replica. */
  private void takeOver(Request q, RespWriter out) {
    Replication replication = engine.replication();
    if (replication.link() == null) {
      out.error("ERR PSYNC FAILOVER can't be sent to a master.");
    } else if (!q.text(1).equals(replication.history().ids().id())) {
      out.error("ERR PSYNC FAILOVER replid must match my replid.");
    } else if (q.mayBlock()) {
      q.await(replication::lead, this::synchronize);
    }
  }

  private void failOver(Request q, RespWriter out) {
    if (q.settings().clusterEnabled()) {
      out.error("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.");
      return;
    }
    Failover failover = engine.replication().failover();
    FailoverOptions options = new FailoverOptions();
    String error = options.parse(q);
    if (error == null && options.aborts) {
      error = failover.abort() ? null : "ERR No failover in progress.";
    } else if (error == null) {
      error = options.refuse(engine.replication());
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

  /** Whether the client may become a replica; otherwise an error has been replied. */
  private boolean mayCopy(Request q, RespWriter out) {
    PrimaryLink link = engine.replication().link();
    if (q.session().peer() != Session.Peer.CLIENT) {
      return false; // it is one already; Redis does not answer either
    }
    if (isFailingOver()) {
      out.error("NOMASTERLINK Can't SYNC while failing over");
      return false;
    }
    if (link != null && !link.isUp()) {
      out.error("NOMASTERLINK Can't SYNC while not connected with my master");
      return false;
    }
    Cluster cluster = engine.cluster();
    if (cluster != null && !cluster.hasMajority()) {
      // After a restart, a copy of this node could replace the only complete one.
      out.error("NOMASTERLINK Can't SYNC before the cluster has confirmed this node");
      return false;
    }
    return q.mayBlock();
  }

  private void copy(Request q, boolean tellsPlace) {
    Session session = q.session();
    Replicas replicas = engine.replication().replicas();
    Replica replica = replicas.of(session);
    q.await(
        () -> replicas.copyTo(replica, tellsPlace),
        (then, reply) -> {
          if (replica.wantsFileOnly()) {
            session.outlet().close(true); // gently: the client is still reading
          }
        });
  }
}
