package io.hydrion.command.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;
import static io.hydrion.config.Directives.SENTINEL_PORT;
import static io.hydrion.config.Directives.SENTINEL_PRIMARY_NAME;
import static io.hydrion.protocol.spec.CommandFlags.ADMIN;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.SentinelAddress;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.command.Help;
import io.hydrion.command.Offload;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Version;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * SENTINEL, which tells the clients of {@code sentinel-port} about the topology of a replication
 * group.
 */
public final class SentinelCommands {
  private static final List<String> CONFIGURING =
      List.of("CONFIG", "FLUSHCONFIG", "MONITOR", "REMOVE", "RESET", "SET");

  private final Settings settings;
  private final String name;
  private final Supplier<@Nullable Cluster> currentCluster;
  private final Supplier<@Nullable SlotMigrations> migrations;

  public SentinelCommands(
      Settings settings,
      Supplier<@Nullable Cluster> currentCluster,
      Supplier<@Nullable SlotMigrations> migrations) {
    this.settings = settings;
    this.currentCluster = currentCluster;
    this.migrations = migrations;
    name = settings.get(SENTINEL_PRIMARY_NAME);
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    CommandDefinition container =
        CommandDefinition.row("SENTINEL", -2, "sentinel", "2.8.4", NOSCRIPT)
            .trait(CommandTrait.SENTINEL_ONLY)
            .summary(
                "Shows a replication group as Redis Sentinel does. It exists only on"
                    + " sentinel-port.")
            .container();
    container
        .sub("CKQUORUM", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .complexity("O(N), N = nodes")
        .summary("Checks that enough nodes are up to agree on a failover.")
        .run(this::checkQuorum);
    container
        .sub("FAILOVER", 3, "2.8.4", ADMIN | NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary(
            "Makes a replica the primary without losing a write, and replies when the failover is"
                + " complete.")
        .run(this::failOver);
    container
        .sub("GET-MASTER-ADDR-BY-NAME", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Returns the host and the port of the primary.")
        .run(this::primaryAddress);
    container.help("6.2.0").run(Help::subcommands);
    container
        .sub("MASTER", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Describes the primary.")
        .run((request, out) -> write(describePrimary(named(request)), out));
    container
        .sub("MASTERS", 2, "2.8.4", NOSCRIPT)
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Describes the primary, in a single-element list.")
        .run((request, out) -> write(List.of(describePrimary(cluster().view())), out));
    container
        .sub("MYID", 2, "2.8.4", NOSCRIPT)
        .complexity("O(N), N = nodes")
        .summary("Returns the id of this node.")
        .run((request, out) -> out.bulk(cluster().id()));
    container
        .sub("REPLICAS", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas.")
        .run(this::replicas);
    container
        .sub("SENTINELS", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Describes the other nodes that have a sentinel-port.")
        .run(this::sentinels);
    container
        .sub("SLAVES", 3, "2.8.4", NOSCRIPT, "master-name:string")
        .trait(CommandTrait.SENTINEL_DISCOVERY)
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas.")
        .run(this::replicas);

    for (String command : CONFIGURING) {
      container
          .sub(command, -2, "2.8.4", ADMIN | NOSCRIPT, "[arg [arg ...]]")
          .complexity("O(1)")
          .summary("Is refused, because the nodes configure themselves.")
          .run(
              (request, out) ->
                  out.error(
                      "ERR SENTINEL "
                          + command
                          + " is not needed: this node watches its own group. See the settings"
                          + " cluster-seeds, cluster-node-timeout and sentinel-primary-name"));
    }
    return List.of(container);
  }

  private Cluster cluster() {
    Cluster cluster = currentCluster.get();
    if (cluster == null) {
      throw new CommandError(Errors.LOADING);
    }
    return cluster;
  }

  private boolean hasOwnName(Request request) {
    return request.length(2) == name.length() && request.text(2).equals(name);
  }

  /**
   * Returns the replication group's topology view, after checking the command's master name
   * argument.
   */
  private TopologyView named(Request request) {
    if (!hasOwnName(request)) {
      throw new CommandError("ERR No such master with that name");
    }
    return cluster().view();
  }

  private static Node primary(TopologyView view) {
    Node primary = view.topology().owner(0);
    if (primary == null) {
      throw new CommandError(Errors.LOADING);
    }
    return primary;
  }

  private void checkQuorum(Request request, RespWriter out) {
    long usable =
        named(request).topology().nodes().stream().filter(node -> !node.hasFailed()).count();
    if (cluster().hasLease() && cluster().quorum().health().quorumTolerance() >= 0) {
      out.simple(
          "OK " + usable + " usable Sentinels. Quorum and failover authorization can be reached");
    } else {
      out.error(
          "NOQUORUM 1 usable Sentinels. Not enough available Sentinels to reach the majority and"
              + " authorize a failover");
    }
  }

  private void failOver(Request request, RespWriter out) {
    Node primary = primary(named(request));
    Offload.replyOk(
        request, out, () -> requireNonNull(migrations.get()).switchover().failOver(primary));
  }

  private void primaryAddress(Request request, RespWriter out) {
    if (!hasOwnName(request)) {
      out.nilArray();
      return;
    }
    SentinelAddress address = SentinelAddress.of(primary(cluster().view()), settings);
    out.array(2);
    out.bulk(address.host());
    out.bulkLong(address.port());
  }

  private void replicas(Request request, RespWriter out) {
    TopologyView view = named(request);
    Node primary = primary(view);
    write(
        view.topology().replicas(primary.id()).stream()
            .filter(node -> member(node).isAnnounced())
            .map(node -> describeReplica(node, primary))
            .toList(),
        out);
  }

  private void sentinels(Request request, RespWriter out) {
    write(otherSentinels(named(request)).stream().map(this::describeSentinel).toList(), out);
  }

  private static NodeInfo.GroupMember member(Node node) {
    return requireNonNull(node.info().group());
  }

  private static List<Node> otherSentinels(TopologyView view) {
    return view.topology().nodes().stream()
        .filter(node -> !view.isSelf(node) && member(node).sentinelPort() != 0)
        .toList();
  }

  /**
   * Returns the Sentinel reply fields common to all node roles. The fields about Sentinel's pings
   * are omitted, because Hydrion sends none.
   */
  private Map<String, Object> describe(
      Node node, String title, SentinelAddress address, String flags) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("name", title);
    fields.put("ip", address.host());
    fields.put("port", address.port());
    fields.put("runid", node.id());
    fields.put("flags", node.hasFailed() ? "s_down," + flags + ",disconnected" : flags);
    fields.put("down-after-milliseconds", settings.get(CLUSTER_NODE_TIMEOUT));
    return fields;
  }

  private Map<String, Object> describePrimary(TopologyView view) {
    Node primary = primary(view);
    Map<String, Object> fields =
        describe(
            primary,
            name,
            SentinelAddress.of(primary, settings),
            primary.hasFailed() ? "o_down,master" : "master");
    fields.put("role-reported", "master");
    fields.put("config-epoch", primary.configEpoch());
    fields.put("num-slaves", view.topology().replicas(primary.id()).size());
    fields.put("num-other-sentinels", otherSentinels(view).size());
    fields.put("quorum", cluster().quorum().health().voters().size() / 2 + 1);
    return fields;
  }

  private Map<String, Object> describeReplica(Node replica, Node primary) {
    SentinelAddress address = SentinelAddress.of(replica, settings);
    SentinelAddress followed = SentinelAddress.of(primary, settings);
    Map<String, Object> fields = describe(replica, address.name(), address, "slave");
    fields.put("role-reported", "slave");
    fields.put("master-link-status", cluster().quorum().isSynced(replica) ? "ok" : "err");
    fields.put("master-host", followed.host());
    fields.put("master-port", followed.port());
    fields.put("slave-priority", replica.info().priority());
    fields.put("slave-repl-offset", cluster().quorum().offset(replica.id()));
    fields.put("replica-announced", 1);
    return fields;
  }

  private Map<String, Object> describeSentinel(Node node) {
    String host = SentinelAddress.of(node, settings).host();
    return describe(
        node, node.id(), new SentinelAddress(host, member(node).sentinelPort()), "sentinel");
  }

  private static void write(List<Map<String, Object>> nodes, RespWriter out) {
    out.array(nodes.size());
    nodes.forEach(fields -> write(fields, out));
  }

  private static void write(Map<String, Object> fields, RespWriter out) {
    out.map(fields.size());
    fields.forEach(
        (field, value) -> {
          out.bulk(field);
          out.bulk(value.toString());
        });
  }

  /**
   * The sections of INFO on {@code sentinel-port}. They tell nothing about the data, since that
   * port may need no login.
   *
   * @param cluster null while the server starts
   */
  public static List<InfoSection> info(@Nullable Cluster cluster, Settings settings) {
    if (cluster == null) {
      throw new CommandError(Errors.LOADING);
    }
    return List.of(
        new InfoSection(
            "Server",
            InfoSection.Shown.BY_DEFAULT,
            out -> {
              out.field("redis_version", Version.REDIS);
              out.field("redis_mode", "sentinel");
              out.field("run_id", cluster.id());
              out.field("tcp_port", settings.get(SENTINEL_PORT));
            }),
        new InfoSection(
            "Sentinel", InfoSection.Shown.BY_DEFAULT, out -> sentinelInfo(cluster, settings, out)));
  }

  private static void sentinelInfo(Cluster cluster, Settings settings, MetricSink out) {
    TopologyView view = cluster.view();
    Node primary = view.topology().owner(0);
    out.field("sentinel_masters", primary == null ? 0 : 1);
    out.field("sentinel_tilt", cluster.hasLease() ? 0 : 1);
    if (primary != null) {
      out.field(
          "master0",
          "name=%s,status=%s,address=%s,slaves=%s,sentinels=%s"
              .formatted(
                  settings.get(SENTINEL_PRIMARY_NAME),
                  primary.hasFailed() ? "odown" : cluster.hasLease() ? "ok" : "sdown",
                  SentinelAddress.of(primary, settings).name(),
                  view.topology().replicas(primary.id()).size(),
                  otherSentinels(view).size() + 1));
    }
  }
}
