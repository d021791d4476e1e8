package io.hydrion.command.info;

import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.MIN_REPLICAS_MAX_LAG;
import static io.hydrion.config.Directives.MIN_REPLICAS_TO_WRITE;
import static io.hydrion.execution.metrics.HealthWarning.REPAIR_DISK;
import static io.hydrion.execution.metrics.HealthWarning.critical;
import static io.hydrion.execution.metrics.HealthWarning.warning;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.protocol.RespWriter;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replica;
import io.hydrion.store.NamedStore;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The reply of INFO.WARNINGS: what is wrong with this server now, and what to do about it. */
final class HealthReport {

  /**
   * How long a replica may be silent before a warning is shown. Replicas normally acknowledge once
   * a second.
   */
  private static final long SILENT_MILLIS = 10_000;

  /** How long a warning is shown after diverged data forced a full sync. */
  private static final long RESYNCED_MILLIS = 3_600_000;

  private final List<HealthWarning> found = new ArrayList<>();
  private final InfoSources sources;
  private final ServerContext context;

  /**
   * Runs all health checks.
   *
   * @param isVisible selects the databases whose stores may be named in warnings
   */
  HealthReport(InfoSources sources, MetricHistory history, IntPredicate isVisible) {
    this.sources = sources;
    context = sources.context();
    files();
    Cluster cluster = sources.cluster().get();
    replication(cluster != null && cluster.view().hasLeft());
    if (cluster != null) {
      cluster(cluster);
    }
    found.addAll(MemoryReport.warnings(sources, MemoryStats.of(sources)));
    context.keyspace().stores().all().stream()
        .filter(store -> isVisible.test(store.database()))
        .forEach(this::store);
    found.addAll(LatencyReport.warnings(context));
    refusals(history);
    resources();
    sources.moduleChecks().forEach(check -> Stream.ofNullable(check.get()).forEach(found::add));
    found.sort(Comparator.comparing(warning -> !warning.isCritical()));
  }

  private void files() {
    if (sources.persistence().loading().isRunning()) {
      found.add(
          critical(
              "loading",
              "The server is loading its data, and refuses most commands.",
              "Wait. INFO persistence shows the progress."));
    }
    AppendLogService log = sources.persistence().durability();
    LogFailure failure = log.failure();
    if (failure != null) {
      String problem = "The AOF cannot be written: " + failure.text() + ".";
      found.add(
          critical(
              "log-failed", problem, REPAIR_DISK + " Until then, even deletions are refused."));
    }
    if (!sources.persistence().rdbSaver().stats().lastWorked()) {
      String remedy = REPAIR_DISK + " Then run BGSAVE.";
      String effect =
          sources.persistence().rdbSaver().refusesWrites()
              ? ", so writes are refused, even deletions."
              : ".";
      found.add(critical("save-failed", "The last RDB snapshot has failed" + effect, remedy));
    }
    if (!log.aofRewriter().stats().lastWorked()) {
      String problem = "The last AOF rewrite has failed, so the AOF keeps growing.";
      found.add(warning("rewrite-failed", problem, REPAIR_DISK + " Then run BGREWRITEAOF."));
    }
    if (!context.audit().status().isWritable()) {
      found.add(critical("audit-failed", "The audit log cannot be written.", REPAIR_DISK));
    }
  }

  private void replication(boolean hasLeft) {
    Settings settings = context.settings();
    PrimaryLink link = sources.replication().link();
    if (link != null && !link.isUp() && !hasLeft) {
      found.add(
          critical(
              "primary-down",
              "This replica does not follow its primary %s, so its data may be old."
                  .formatted(Addresses.text(link.host(), link.port())),
              "Wait if a full sync is under way. Otherwise check that the primary runs, and"
                  + " accepts this replica's login."));
    }
    PrimaryLink.Divergence divergence = link != null ? link.divergence() : null;
    if (divergence != null) {
      diverged(divergence);
    }
    if (link == null
        && settings.get(MIN_REPLICAS_MAX_LAG) > 0
        && sources.replication().replicas().good() < settings.get(MIN_REPLICAS_TO_WRITE)) {
      found.add(
          critical(
              "replicas-missing",
              "Fewer replicas are up to date than min-replicas-to-write, so writes are refused.",
              "Start the replicas that are down, or lower that setting."));
    }
    for (String address : sources.replication().replicas().failedSyncs()) {
      found.add(
          warning(
              "replica-sync-failed",
              "The replica " + address + " has disconnected without loading its full sync.",
              "Its log has the reason. It may lack memory, or not know a type that is used here,"
                  + " such as expiring hash fields, arrays, JSON or tables."));
    }
    for (Replica replica : sources.replication().replicas().connected()) {
      String data = replica.unsupportedData(context.keyspace());
      if (data != null) {
        found.add(
            warning(
                "replica-lacks-type",
                "The replica %s runs a Valkey that cannot store some of this server's data: %s."
                    .formatted(Addresses.text(replica.address(), replica.port()), data),
                "Remove that data before you switch to the replica."));
      }
      long silent = context.clock().millis() - replica.lastContactMillis();
      if (replica.isOnline() && silent >= SILENT_MILLIS) {
        found.add(
            warning(
                "replica-silent",
                "The replica %s has acknowledged nothing for %s seconds."
                    .formatted(Addresses.text(replica.address(), replica.port()), silent / 1000),
                "Check its load, its disk and the network."));
      }
    }
  }

  private void diverged(PrimaryLink.Divergence divergence) {
    String problem =
        "This replica could not apply a change of its primary (" + divergence.reason() + "), and ";
    String remedy = "If that recurs, stop using the command, or give the replica what it lacks.";
    if (!divergence.isRepaired()) {
      found.add(critical("replica-diverged", problem + "needs a full sync.", remedy));
    } else if (context.clock().monotonicMillis() - divergence.sinceMillis() < RESYNCED_MILLIS) {
      found.add(warning("replica-resynced", problem + "has had a full sync.", remedy));
    }
  }

  private void cluster(Cluster cluster) {
    ClusterHealth health = cluster.quorum().health();
    if (!cluster.isUp()) {
      found.add(
          critical(
              "cluster-down",
              "The cluster is down: some slots are not served, or this node lacks a majority.",
              "Start the nodes that are down."));
    }
    health.problems().forEach(problem -> found.add(warning("cluster-problem", problem, "")));
    if (!health.leader().isEmpty() && health.quorumTolerance() == 0) {
      found.add(
          warning(
              "quorum-at-risk",
              "If one more voter fails, the cluster has no majority.",
              "Start the nodes that are down, or add nodes until there are three."));
    }
    if (health.shardTolerance().containsValue(0)) {
      found.add(
          warning(
              "shard-at-risk",
              "A shard has no replica in sync. If its primary fails, its keys are not served.",
              "Start its replicas, or add a node."));
    }
    zones(cluster.view().topology());
  }

  private void zones(Topology topology) {
    for (Node primary : topology.nodes()) {
      List<Node> replicas = topology.replicas(primary.id());
      Predicate<Node> isInItsZone = node -> node.info().zone().equals(primary.info().zone());
      if (!replicas.isEmpty()
          && replicas.stream().allMatch(isInItsZone)
          && !topology.nodes().stream().allMatch(isInItsZone)) {
        found.add(
            warning(
                "shard-in-one-zone",
                "A shard has all its nodes in one zone. If that zone fails, its keys are not"
                    + " served.",
                "Give it a replica from another zone with CLUSTER REPLICATE."));
        return;
      }
    }
  }

  /**
   * Warns about OOM errors in the last minute. The history is needed because a nearly full server
   * rejects commands only intermittently, or only large ones.
   */
  private void refusals(MetricHistory history) {
    long count = history.oomErrors(context.clock().millis() - 60_000);
    if (count > 0) {
      found.add(
          warning(
              "commands-refused",
              "Commands were refused for lack of memory: " + count + " in the last minute.",
              "Delete keys, raise the limit of the server or the store, or set a policy that"
                  + " evicts."));
    }
  }

  private void store(NamedStore store) {
    String name = store.definition().name();
    DiskTier disk = store.tierFailure() == null && store.isTiered() ? store.tier() : null;
    TierException failure = disk != null ? disk.readFailure() : store.tierFailure();
    if (failure != null) {
      String problem = "The disk of the store " + name + " fails: " + failure.getMessage();
      found.add(critical("tier-failed", problem, REPAIR_DISK));
    } else if (store.refusal() != null) {
      found.add(
          critical(
              "store-full",
              "The store " + name + " is full and may evict nothing, so its writes are refused.",
              "Delete keys, or raise its limit or change its policy with STORE.ALTER."));
    }
  }

  private void resources() {
    int clients = context.sessions().size();
    long most = context.settings().get(MAXCLIENTS);
    if (10L * clients >= 9 * most) {
      found.add(
          warning(
              "clients-near-limit",
              clients + " of " + most + " connections are in use.",
              "Look for leaked connections with CLIENT LIST, or raise maxclients."));
    }
  }

  void writeTo(RespWriter out) {
    out.array(found.size());
    for (HealthWarning warning : found) {
      out.map(4);
      out.bulk("id");
      out.bulk(warning.id());
      out.bulk("severity");
      out.bulk(warning.isCritical() ? "critical" : "warning");
      out.bulk("problem");
      out.bulk(Bytes.utf8(Printable.line(warning.problem())));
      out.bulk("remedy");
      out.bulk(warning.remedy());
    }
  }
}
