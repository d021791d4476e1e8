package io.hydrion.cli;

import static java.util.Objects.requireNonNull;

import io.hydrion.cli.backup.Deployment;
import io.hydrion.cli.backup.Member;
import io.hydrion.cli.backup.Reimport;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.RespConnection;
import io.hydrion.tool.Tool;
import io.hydrion.util.Slots;
import io.hydrion.util.Version;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Spelling;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code hydrion cluster} command, which shows the nodes as a table, removes a node, or repairs
 * the cluster.
 */
@Command(
    name = "cluster",
    sortOptions = false,
    description = {
      "Shows the state of a cluster, removes a node, or repairs the cluster.",
      "status: shows the nodes of a cluster, with their slots, and slots being migrated.",
      "leave: the server gives its slots to the other nodes, and leaves the cluster.",
      "recover: continues with the nodes that answer, even without a majority. Replicas replace"
          + " lost primaries. First make sure that the other nodes are stopped.",
      "reimport: sends the keys, functions and events of a FILE that a node has quarantined to the"
          + " cluster."
    })
public final class ClusterAdmin extends Tool {
  private static final List<String> TASKS = List.of("status", "leave", "recover", "reimport");
  private static final int TIMEOUT_MILLIS = 5000;

  private static final int SETTLE_POLLS = 200;
  private static final long POLL_NANOS = 100_000_000;

  private static final int ID_SHOWN = 8;

  @Parameters(index = "0", paramLabel = "status|leave|recover|reimport")
  private String task = "";

  @Parameters(index = "1", arity = "0..1", paramLabel = "FILE")
  private @Nullable Path file;

  @Option(
      names = "--forget",
      description = "with recover: removes the lost nodes; slots without a copy are served empty")
  private boolean forgets;

  @Option(
      names = "--match",
      paramLabel = "PATTERN",
      description = "with reimport: only these keys and streams, and no functions")
  private String pattern = "*";

  @Option(
      names = "--replace",
      description = "with reimport: overwrites keys and functions that the cluster has")
  private boolean replaces;

  @Mixin private KeyFileOption keyFile = new KeyFileOption();

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  public ClusterAdmin(PrintStream out) {
    super(out);
  }

  @Override
  protected @Nullable String validate() {
    if (!TASKS.contains(task)) {
      return "no task " + task + Spelling.suggestion(task, TASKS);
    } else if (task.equals("reimport") == (file == null)) {
      return "reimport needs a FILE, and other tasks take none";
    }
    return forgets && !task.equals("recover")
        ? "--forget is only valid with recover"
        : server.validate();
  }

  @Override
  protected int run() {
    try {
      return switch (task) {
        case "leave" -> leave();
        case "recover" -> recover();
        case "reimport" -> reimport(requireNonNull(file));
        default -> status();
      };
    } catch (IOException e) {
      out.println(server.host + ":" + server.port + ": " + e.getMessage());
      return 1;
    }
  }

  private int leave() throws IOException {
    try (RespConnection node =
        server.connect(server.host, server.port, RespConnection.NO_TIMEOUT)) {
      out.println(node.call("CLUSTER", "LEAVE"));
      return 0;
    }
  }

  private int recover() throws IOException {
    try (RespConnection node =
        server.connect(server.host, server.port, RespConnection.NO_TIMEOUT)) {
      if (forgets) {
        node.call("CLUSTER", "RECOVER", "FORGET");
      } else {
        node.call("CLUSTER", "RECOVER");
      }
      for (int i = 0; i < SETTLE_POLLS && !isSettled(node); i++) {
        LockSupport.parkNanos(POLL_NANOS);
      }
    }
    int status = status();
    if (status != 0 && !forgets) {
      out.println(
          "If the nodes that do not answer are lost for good, hydrion cluster recover --forget"
              + " gives up their data.");
    }
    return status;
  }

  /**
   * Whether the cluster has settled: the leader's problem report, which is updated once a second,
   * matches the state of the slots, and the slot owners hold their leases.
   */
  private boolean isSettled(RespConnection node) throws IOException {
    Map<String, String> info = fields(node.call("CLUSTER", "INFO"));
    boolean namesDownSlots = info.values().stream().anyMatch(text -> text.contains("are down"));
    return "0".equals(info.get("cluster_slots_fail"))
        ? "ok".equals(info.get("cluster_state"))
            && !namesDownSlots
            && !info.getOrDefault("cluster_leader", "").isEmpty()
            && members(node).stream()
                .filter(member -> !member.slots().isEmpty())
                .noneMatch(
                    owner -> {
                      Details own = details(owner, Map.of());
                      return own != null && !isUp(own.info);
                    })
        : namesDownSlots && !forgets;
  }

  private List<Member> members(RespConnection node) throws IOException {
    return node.call("CLUSTER", "MEMBERS")
        .lines()
        .map(line -> Member.parse(line, server.host, false))
        .toList();
  }

  private int reimport(Path from) {
    Reimport reimport = new Reimport(pattern, replaces);
    try {
      Disk disk = keyFile.open(new FileDisk(), List.of(from));
      reimport.run(disk, from, Deployment.of(server));
      return 0;
    } catch (IOException e) {
      out.println("The import has stopped, and can be repeated: " + OsErrors.textWithFile(e));
      return 1;
    } finally {
      out.println(reimport.summary());
    }
  }

  // ---- status

  /**
   * The status that a node reports about itself.
   *
   * @param offset the replication offset; negative for a disconnected replica
   */
  private record Details(
      String commit, String keys, long offset, String moves, Map<String, String> info) {
    static final Details LOADING = new Details("", "", -1, "", Map.of("cluster_state", "fail"));
  }

  private int status() throws IOException {
    Map<String, String> info;
    List<Member> nodes;
    List<String> problems;
    boolean isGroup;
    try (RespConnection any = server.connect(server.host, server.port, TIMEOUT_MILLIS)) {
      info = fields(any.call("CLUSTER", "INFO"));
      problems = any.call("CLUSTER", "PROBLEMS").lines().toList();
      nodes = members(any);
      isGroup = isGroup(any);
    }
    Map<String, Member> byId = new HashMap<>();
    Map<String, @Nullable Details> details = Collections.synchronizedMap(new HashMap<>());
    nodes.forEach(member -> byId.put(member.id(), member));
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      nodes.forEach(
          member -> threads.execute(() -> details.put(member.id(), details(member, byId))));
    }
    List<List<String>> rows = new ArrayList<>();
    rows.add(
        List.of("node", "commit", "address", "role", "state", "slots", "keys", "lag", "moves"));
    for (Member primary : nodes) {
      if (primary.isPrimary()) {
        rows.add(row(primary, details, info));
        for (Member replica : nodes) {
          if (replica.primary().equals(primary.id())) {
            rows.add(row(replica, details, info));
          }
        }
      }
    }
    print(rows, isGroup ? List.of("slots", "moves") : List.of());
    int down = Slots.COUNT;
    for (Member member : nodes) {
      Details own = details.get(member.id());
      boolean serves = own != null && isUp(own.info);
      down -= serves && !member.hasFailed() ? member.slots().cardinality() : 0;
    }
    if (isUp(info) && isGroup) {
      out.println(down > 0 ? "The primary is down." : "The primary is serving.");
    } else if (isUp(info)) {
      out.println(down > 0 ? down + " slots are down." : "All slots are served.");
    } else {
      out.println(hasLeader(info) ? "The cluster is down." : describeMinority(nodes, details));
    }
    printHealth(info, byId, isGroup);
    problems.forEach(out::println);
    for (Member member : nodes) {
      Details own = details.get(member.id());
      if (own != null) {
        printQuarantine(member, own.info);
      }
    }
    return isUp(info) && down == 0 ? 0 : 1;
  }

  /**
   * Explains why the queried node has no leader, using the replies of the other nodes: it is cut
   * off from the majority, or the whole cluster is down.
   */
  private static String describeMinority(
      List<Member> nodes, Map<String, @Nullable Details> details) {
    for (Member member : nodes) {
      Details other = details.get(member.id());
      if (other != null && hasLeader(other.info)) {
        return "This node is cut off from the majority, which has a leader. Ask %s for the status."
            .formatted(member.address());
      }
    }
    return nodes.stream().allMatch(member -> details.get(member.id()) != null)
        ? "The cluster is down."
        : "This node is in a minority, and does not serve. The nodes that give no answer may be"
            + " serving.";
  }

  private static boolean hasLeader(Map<String, String> info) {
    return isUp(info) || !info.getOrDefault("cluster_leader", "").isEmpty();
  }

  private static boolean isUp(Map<String, String> info) {
    return "ok".equals(info.get("cluster_state"));
  }

  private void printHealth(Map<String, String> info, Map<String, Member> byId, boolean isGroup) {
    Member leader = byId.get(info.getOrDefault("cluster_leader", ""));
    if (leader != null) {
      out.println(
          "The leader is %s. The voters are %s."
              .formatted(
                  leader.address(),
                  Arrays.stream(info.getOrDefault("cluster_voters", "").split(","))
                      .map(
                          id -> {
                            Member voter = byId.get(id);
                            return voter != null ? voter.address() : id;
                          })
                      .collect(Collectors.joining(", "))));
      out.println(
          "Replicas in sync: %s. Further failures that the voters can tolerate: %s; %s: %s."
              .formatted(
                  info.get("cluster_replicas_in_sync"),
                  info.get("cluster_quorum_tolerance"),
                  isGroup ? "the nodes with data" : "the weakest shard",
                  info.get("cluster_shard_tolerance")));
    }
  }

  /**
   * Prints a warning if the node has quarantined data. Each node reports only its own quarantine
   * files.
   */
  private void printQuarantine(Member node, Map<String, String> info) {
    String files = info.getOrDefault("cluster_quarantine_files", "0");
    if (!files.equals("0")) {
      out.println(
          "%s has quarantined data that the cluster may lack (files: %s). See its log, and hydrion cluster reimport."
              .formatted(node.address(), files));
    }
  }

  private @Nullable Details details(Member member, Map<String, Member> byId) {
    try (RespConnection node = server.connect(member.host(), member.port(), TIMEOUT_MILLIS)) {
      String keys = member.isWitness() ? "" : keys(node);
      if (!node.call("CLUSTER", "MYID").equals(member.id())) {
        return null; // a different node ID has this address now, e.g. after a lost data directory
      }
      Map<String, String> role = fields(node.call("INFO", "replication"));
      String offset =
          role.getOrDefault("slave_repl_offset", role.getOrDefault("master_repl_offset", "0"));
      return new Details(
          fields(node.call("INFO", "server"))
              .getOrDefault("hydrion_commit", Version.UNKNOWN_COMMIT),
          keys,
          "down".equals(role.get("master_link_status")) ? -1 : Long.parseLong(offset),
          moves(fields(node.call("CLUSTER", "MOVES")), byId),
          fields(node.call("CLUSTER", "INFO")));
    } catch (IOException e) {
      // A node that has yet to hear from its cluster refuses the login, but it is running.
      return String.valueOf(e.getMessage()).matches("(?s)LOADING.*|.*CLUSTERDOWN.*")
          ? Details.LOADING
          : null;
    }
  }

  /**
   * Returns a node's key count. In a replication group this uses INFO, because the node has several
   * databases and rejects DBSIZE while it is partitioned or syncing.
   */
  private static String keys(RespConnection node) throws IOException {
    if (!isGroup(node)) {
      return node.call("DBSIZE");
    }
    return Long.toString(
        fields(node.call("INFO", "keyspace")).values().stream()
            .mapToLong(counts -> Long.parseLong(counts.split("[=,]", -1)[1]))
            .sum());
  }

  private static boolean isGroup(RespConnection node) throws IOException {
    return fields(node.call("INFO", "cluster")).containsKey("replication_group");
  }

  private static String moves(Map<String, String> fields, Map<String, Member> byId) {
    List<String> moves = new ArrayList<>();
    String leaving = fields.getOrDefault("slots_leaving", "0");
    if (!leaving.equals("0")) {
      Member to = byId.get(fields.getOrDefault("leaving_to", ""));
      moves.add(
          leaving
              + " to "
              + (to == null ? "?" : to.address())
              + " ("
              + fields.getOrDefault("leaving_state", "").replace('_', ' ')
              + ")");
    }
    String arriving = fields.getOrDefault("slots_arriving", "0");
    if (!arriving.equals("0")) {
      moves.add(arriving + " arrive");
    }
    return String.join(", ", moves);
  }

  private static String state(Member member, @Nullable Details own, Map<String, String> info) {
    if (own == null) {
      return member.hasFailed() ? "failed" : "no answer";
    } else if (own.equals(Details.LOADING)) {
      return "loading";
    } else if (member.hasFailed()) {
      return "waiting";
    } else if (own.offset < 0
        || info.getOrDefault("cluster_replicas_out_of_sync", "").contains(member.id())) {
      return "not in sync";
    }
    return info.getOrDefault("cluster_leaving_nodes", "").contains(member.id()) ? "leaving" : "ok";
  }

  private static List<String> row(
      Member member, Map<String, @Nullable Details> details, Map<String, String> info) {
    Details own = details.get(member.id());
    Details primary = details.get(member.primary());
    String lag =
        own == null || primary == null || own.offset < 0 || primary.offset < 0
            ? ""
            : Math.max(0, primary.offset - own.offset) + " B";
    return List.of(
        member.id().substring(0, Math.min(ID_SHOWN, member.id().length())),
        own == null ? "" : own.commit,
        member.address(),
        member.isWitness() ? "witness" : member.isPrimary() ? "primary" : "  replica",
        state(member, own, info),
        member.isPrimary() ? Integer.toString(member.slots().cardinality()) : "",
        own == null ? "" : own.keys,
        lag,
        own == null ? "" : own.moves);
  }

  private void print(List<List<String>> rows, List<String> hiddenColumns) {
    int columns = rows.getFirst().size();
    int[] widths = new int[columns];
    for (List<String> row : rows) {
      for (int i = 0; i < columns; i++) {
        widths[i] = Math.max(widths[i], row.get(i).length());
      }
    }
    for (List<String> row : rows) {
      StringBuilder line = new StringBuilder();
      for (int i = 0; i < columns; i++) {
        if (!hiddenColumns.contains(rows.getFirst().get(i))) {
          line.append(row.get(i)).append(" ".repeat(widths[i] - row.get(i).length() + 2));
        }
      }
      out.println(line.toString().stripTrailing());
    }
  }

  /** Parses the {@code name:value} lines of an INFO-style reply. */
  private static Map<String, String> fields(String text) {
    Map<String, String> fields = new HashMap<>();
    text.lines()
        .filter(line -> line.indexOf(':') > 0)
        .forEach(
            line ->
                fields.put(
                    line.substring(0, line.indexOf(':')), line.substring(line.indexOf(':') + 1)));
    return fields;
  }
}
