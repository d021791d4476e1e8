package io.hydrion.command.cluster;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.ReportedRole;
import io.hydrion.cluster.migration.SlotExport;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Endpoint;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.SharedCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import io.hydrion.replication.Replication;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.text.ConfigText;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Formats the replies of CLUSTER INFO, NODES, SLOTS, SHARDS and similar subcommands. */
final class ClusterReport {
  private final Settings settings;
  private final Replication replication;

  ClusterReport(Settings settings, Replication replication) {
    this.settings = settings;
    this.replication = replication;
  }

  static long epoch(Cluster cluster) {
    Node self = cluster.view().self();
    return self == null ? 0 : self.configEpoch();
  }

  // ---- text replies

  void info(Cluster cluster, Request request, RespWriter out) {
    TopologyView view = cluster.view();
    Topology topology = view.topology();
    int assigned = 0;
    int failed = 0;
    for (Node node : topology.nodes()) {
      int count = topology.slots(node.id()).cardinality();
      assigned += count;
      failed += node.hasFailed() ? count : 0;
    }
    long size = topology.nodes().stream().filter(node -> topology.hasSlots(node.id())).count();
    StringBuilder text = new StringBuilder();
    line(text, "cluster_state", cluster.isUp() ? "ok" : "fail");
    line(text, "cluster_slots_assigned", assigned);
    line(text, "cluster_slots_ok", assigned - failed);
    line(text, "cluster_slots_pfail", 0);
    line(text, "cluster_slots_fail", failed);
    line(text, "cluster_known_nodes", topology.nodes().size());
    line(text, "cluster_size", size);
    line(text, "cluster_current_epoch", topology.epoch());
    line(text, "cluster_my_epoch", epoch(cluster));
    line(text, "cluster_stats_messages_sent", 0);
    line(text, "cluster_stats_messages_received", 0);
    line(text, "total_cluster_links_buffer_limit_exceeded", 0);
    ClusterHealth health = cluster.quorum().health();
    line(text, "cluster_ready", cluster.unready() == null ? 1 : 0);
    line(text, "cluster_version", topology.version());
    line(text, "cluster_definitions_revision", SharedCatalog.revision(topology.shared()));
    line(text, "cluster_leader", health.leader());
    line(text, "cluster_voters", String.join(",", health.voters()));
    line(
        text, "cluster_replicas_in_sync", topology.nodes().stream().filter(Node::isInSync).count());
    line(text, "cluster_quorum_tolerance", health.quorumTolerance());
    line(text, "cluster_shard_tolerance", health.leastShardTolerance());
    line(text, "cluster_possible_losses", topology.possibleLosses().size());
    line(text, "cluster_quarantine_files", replication.quarantine().count());
    line(
        text,
        "cluster_replicas_out_of_sync",
        ids(topology, node -> !node.isPrimary() && !node.isInSync()));
    line(
        text,
        "cluster_leaving_nodes",
        ids(topology, node -> node.info().weight() == 0 && topology.hasSlots(node.id())));
    List<String> problems = health.problems();
    for (int i = 0; i < problems.size(); i++) {
      // Remove colons, because clients expect exactly one per line of CLUSTER INFO.
      line(text, "cluster_problem_" + i, problems.get(i).replace(":", " "));
    }
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  private static String ids(Topology topology, Predicate<Node> which) {
    return topology.nodes().stream().filter(which).map(Node::id).collect(Collectors.joining(","));
  }

  /**
   * Replies to CLUSTER PROBLEMS with one problem per line. Unlike CLUSTER INFO, it keeps the colons
   * in the text.
   */
  static void problems(Cluster cluster, Request request, RespWriter out) {
    out.verbatim("txt", Bytes.utf8(String.join("\n", cluster.quorum().health().problems())));
  }

  /**
   * Replies to CLUSTER MOVES with this node's incoming and outgoing slot migrations, as {@code
   * name:value} lines.
   */
  static void moves(SlotMigrations moves, RespWriter out) {
    SlotExport leaving = moves.export();
    StringBuilder text = new StringBuilder();
    line(text, "slots_arriving", moves.arriving());
    line(text, "slots_leaving", leaving == null ? 0 : leaving.slots().cardinality());
    if (leaving != null) {
      line(text, "leaving_to", leaving.to());
      line(text, "leaving_state", Bytes.lower(leaving.state().name()));
      line(text, "leaving_bytes_sent", leaving.sent());
    }
    line(text, "moves_done", moves.done());
    line(text, "moves_failed", moves.failed());
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  private static void line(StringBuilder text, String name, Object value) {
    text.append(name).append(':').append(value).append("\r\n");
  }

  void nodes(Cluster cluster, Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    TopologyView view = cluster.view();
    for (Node node : view.topology().nodes()) {
      text.append(line(cluster, view, node, isEncrypted(request))).append('\n');
    }
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  void replicas(Cluster cluster, Request request, RespWriter out) {
    Node primary = cluster.view().topology().node(request.text(2));
    if (primary == null) {
      out.error("ERR Unknown node " + request.textUpToNul(2));
    } else if (!primary.isPrimary()) {
      out.error("ERR The specified node is not a master");
    } else {
      List<Node> replicas = cluster.view().topology().replicas(primary.id());
      out.array(replicas.size());
      replicas.forEach(
          replica -> out.bulk(line(cluster, cluster.view(), replica, isEncrypted(request))));
    }
  }

  private static boolean isEncrypted(Request request) {
    return request.session().output().isEncrypted();
  }

  /** A node as a line of CLUSTER NODES. */
  private static String line(Cluster cluster, TopologyView view, Node node, boolean isEncrypted) {
    Topology topology = view.topology();
    NodeInfo info = node.info();
    Node primary = node.primary() == null ? null : topology.node(node.primary());
    boolean isSelf = view.isSelf(node);
    StringBuilder line = new StringBuilder(node.id()).append(' ').append(info.host());
    line.append(':').append(info.clientPort(isEncrypted)).append('@').append(info.busPort());
    if (!info.hostname().isEmpty()) {
      line.append(',').append(info.hostname());
    }
    line.append(isSelf ? " myself," : " ")
        .append(info.isWitness() ? "witness" : node.isPrimary() ? "master" : "slave")
        .append(hasFailed(cluster, node) ? ",fail" : "")
        .append(info.refusesFailover() ? ",nofailover " : " ")
        .append(primary == null ? "-" : primary.id())
        .append(" 0 0 ")
        .append(primary == null ? node.configEpoch() : primary.configEpoch())
        .append(node.hasFailed() ? " disconnected" : " connected");
    Slots.ranges(topology.slots(node.id())).forEach(range -> line.append(' ').append(range));
    return line.toString();
  }

  // ---- structured replies

  void slots(Cluster cluster, Request request, RespWriter out) {
    Topology topology = cluster.view().topology();
    record Range(int first, int last, Node owner) {}
    List<Range> ranges = new ArrayList<>();
    for (int first = 0, end; first < Slots.COUNT; first = end) {
      Node owner = topology.owner(first);
      end = first + 1;
      while (end < Slots.COUNT && topology.owner(end) == owner) {
        end++;
      }
      if (owner != null) {
        ranges.add(new Range(first, end - 1, owner));
      }
    }
    out.array(ranges.size());
    for (Range range : ranges) {
      List<Node> nodes = new ArrayList<>(List.of(range.owner));
      for (Node replica : topology.replicas(range.owner.id())) {
        if (!replica.hasFailed() && cluster.quorum().isSynced(replica)) {
          nodes.add(replica);
        }
      }
      out.array(2 + nodes.size());
      out.integer(range.first);
      out.integer(range.last);
      nodes.forEach(node -> address(node, isEncrypted(request), out));
    }
  }

  private void address(Node node, boolean isEncrypted, RespWriter out) {
    Endpoint endpoint = Endpoint.of(settings);
    NodeInfo info = node.info();
    out.array(4);
    host(endpoint, info, out);
    out.integer(info.clientPort(isEncrypted));
    out.bulk(node.id());
    boolean hasIp = endpoint != Endpoint.IP;
    boolean hasHostname = endpoint != Endpoint.HOSTNAME && !info.hostname().isEmpty();
    out.map((hasIp ? 1 : 0) + (hasHostname ? 1 : 0) + (info.zone().isEmpty() ? 0 : 1));
    if (hasIp) {
      out.bulk("ip");
      out.bulk(info.host());
    }
    if (hasHostname) {
      out.bulk("hostname");
      out.bulk(info.hostname());
    }
    zone(info, out);
  }

  private static void zone(NodeInfo info, RespWriter out) {
    if (!info.zone().isEmpty()) {
      out.bulk("availability-zone");
      out.bulk(ConfigText.encode(info.zone()));
    }
  }

  private static void host(Endpoint endpoint, NodeInfo info, RespWriter out) {
    if (endpoint == Endpoint.UNKNOWN) {
      out.nil();
    } else {
      out.bulk(endpoint.host(info));
    }
  }

  void shards(Cluster cluster, Request request, RespWriter out) {
    Topology topology = cluster.view().topology();
    List<Node> primaries = topology.nodes().stream().filter(Node::isPrimary).toList();
    out.array(primaries.size());
    for (Node primary : primaries) {
      out.map(2);
      out.bulk("slots");
      List<Slots.Range> ranges = Slots.ranges(topology.slots(primary.id()));
      out.array(2L * ranges.size());
      for (Slots.Range range : ranges) {
        out.integer(range.first());
        out.integer(range.last());
      }
      List<Node> nodes = new ArrayList<>(List.of(primary));
      nodes.addAll(topology.replicas(primary.id()));
      out.bulk("nodes");
      out.array(nodes.size());
      nodes.forEach(node -> describe(cluster, node, out));
    }
  }

  private void describe(Cluster cluster, Node node, RespWriter out) {
    NodeInfo info = node.info();
    boolean hasHostname = !info.hostname().isEmpty();
    int ports = Integer.signum(info.plainPort()) + Integer.signum(info.tlsPort());
    out.map(ports + (hasHostname ? 7 : 6) + (info.zone().isEmpty() ? 0 : 1));
    out.bulk("id");
    out.bulk(node.id());
    if (info.plainPort() != 0) {
      out.bulk("port");
      out.integer(info.plainPort());
    }
    if (info.tlsPort() != 0) {
      out.bulk("tls-port");
      out.integer(info.tlsPort());
    }
    out.bulk("ip");
    out.bulk(info.host());
    out.bulk("endpoint");
    host(Endpoint.of(settings), info, out);
    if (hasHostname) {
      out.bulk("hostname");
      out.bulk(info.hostname());
    }
    out.bulk("role");
    out.bulk(node.isPrimary() ? "master" : "replica");
    out.bulk("replication-offset");
    out.integer(
        cluster.view().isSelf(node)
            ? replication.history().offset()
            : cluster.quorum().offset(node.id()));
    out.bulk("health");
    out.bulk(health(cluster, node));
    zone(info, out);
  }

  /**
   * Returns a node's health for CLUSTER SHARDS. An out-of-sync replica is "loading", because it
   * cannot be promoted and clients should not read from it.
   */
  private static String health(Cluster cluster, Node node) {
    boolean isWhole = node.isPrimary() || cluster.quorum().isSynced(node);
    return hasFailed(cluster, node) ? "fail" : isWhole ? "online" : "loading";
  }

  /** A primary that is cut off cannot learn that it has been marked as failed, so it assumes so. */
  private static boolean hasFailed(Cluster cluster, Node node) {
    return node.hasFailed()
        || (cluster.view().isSelf(node) && ReportedRole.isStalePrimary(cluster));
  }

  void links(Cluster cluster, Request request, RespWriter out) {
    TopologyView view = cluster.view();
    List<MetadataQuorum.Link> links =
        cluster.quorum().links().stream()
            .filter(
                link ->
                    view.topology().node(link.node()) != null && !link.node().equals(cluster.id()))
            .toList();
    out.array(links.size());
    for (MetadataQuorum.Link link : links) {
      out.map(6);
      out.bulk("direction");
      out.bulk(link.isOutgoing() ? "to" : "from");
      out.bulk("node");
      out.bulk(link.node());
      out.bulk("create-time");
      out.integer(link.createdMillis());
      out.bulk("events");
      out.bulk(link.unsentBytes() > 0 ? "rw" : "r");
      out.bulk("send-buffer-allocated");
      out.integer(link.unsentBytes());
      out.bulk("send-buffer-used");
      out.integer(link.unsentBytes());
    }
  }

  void myShardId(Cluster cluster, Request request, RespWriter out) {
    out.bulk(shardId(cluster.view().topology(), cluster.view().self(), cluster.id()));
  }

  /** Returns the ID of a cluster shard: the lowest node ID among its primary and replicas. */
  private static String shardId(Topology topology, @Nullable Node node, String id) {
    if (node == null) {
      return id;
    }
    String primary = node.primary() == null ? node.id() : node.primary();
    return topology.replicas(primary).stream()
        .map(Node::id)
        .reduce(primary, (a, b) -> a.compareTo(b) < 0 ? a : b);
  }
}
