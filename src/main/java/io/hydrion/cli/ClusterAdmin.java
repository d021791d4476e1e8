package io.hydrion.cli;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows the nodes of a cluster as a table, makes one leave, or repairs the cluster. */
@Command(
    name = "cluster",
    sortOptions = false,
    description = {
      "status: shows the nodes of a cluster, with their slots, and slots on their way.",
      "leave: the server gives its slots to the other nodes, and leaves the cluster.",
      "recover: goes on with the nodes that answer, also if they are no majority. Replicas replace"
          + " lost primaries. First make sure that the other nodes are stopped.",
      "reimport: sends the keys and events of a FILE that a node has set aside to the cluster."
    })
public final class ClusterAdmin extends Tool {
  private static final int TIMEOUT_MILLIS = 5000;

  private static final int RESTORE_MILLIS = 60_000;

  private static final int SETTLE_POLLS = 200;
  private static final long POLL_NANOS = 100_000_000;

  /** Marks the problem that is about the node that reports it. */
  private static final String SET_ASIDE = "cluster-set-aside";

  private static final int ID_SHOWN = 8;

  @Parameters(index = "0", paramLabel = "status|leave|recover|reimport")
  private String task = "";

  @Parameters(index = "1", arity = "0..1", paramLabel = "FILE")
  private @Nullable Path file;

  @Option(names = "--host", description = "of any node; default: ${DEFAULT-VALUE}")
  private String host = "127.0.0.1";

  @Option(names = "--port", description = "default: ${DEFAULT-VALUE}")
  private int port = 6379;

  @Option(names = "--password", description = "default: $HYDRION_REQUIREPASS")
  private @Nullable String password = System.getenv("HYDRION_REQUIREPASS");

  @Option(
      names = "--forget",
      description = "with recover: removes the lost nodes; slots without a copy are served empty")
  private boolean forgets;

  @Option(
      names = "--match",
      paramLabel = "PATTERN",
      description = "with reimport: only these keys and streams")
  private String pattern = "*";

  @Option(names = "--replace", description = "with reimport: overwrites keys that the cluster has")
  private boolean replaces;

  @Mixin private KeyFileOption keyFile = new KeyFileOption();

  @Mixin private TlsOptions tls = new TlsOptions();

  public ClusterAdmin(PrintStream out) {
    super(out);
  }

  @Override
  @Nullable String validate() {
    if (!List.of("status", "leave", "recover", "reimport").contains(task)) {
      return "no task " + task;
    } else if (task.equals("reimport") == (file == null)) {
      return "reimport needs a FILE, and other tasks take none";
    }
    return forgets && !task.equals("recover") ? "--forget belongs to recover" : tls.validate();
  }

  @Override
  int run() {
    try {
      return switch (task) {
        case "leave" -> leave();
        case "recover" -> recover();
        case "reimport" -> reimport(requireNonNull(file));
        default -> status();
      };
    } catch (IOException e) {
      out.println(host + ":" + port + ": " + e.getMessage());
      return 1;
    }
  }

  private int leave() throws IOException {
    try (RespConnection node = new RespConnection(host, port, tls, password, Integer.MAX_VALUE)) {
      out.println(node.call("CLUSTER", "LEAVE"));
      return 0;
    }
  }

  private int recover() throws IOException {
    try (RespConnection node = new RespConnection(host, port, tls, password, Integer.MAX_VALUE)) {
      if (forgets) {
        node.call("CLUSTER", "RECOVER", "FORGET");
      } else {
        node.call("CLUSTER", "RECOVER");
      }
      for (int i = 0; i < SETTLE_POLLS && !isSettled(fields(node.call("CLUSTER", "INFO"))); i++) {
        LockSupport.parkNanos(POLL_NANOS);
      }
    }
    return status();
  }

  /** Whether the leader's report, which comes once a second, fits the state of the slots. */
  private static boolean isSettled(Map<String, String> info) {
    String problem = info.getOrDefault("cluster_problem_0", "");
    return "0".equals(info.get("cluster_slots_fail"))
        ? "ok".equals(info.get("cluster_state")) && problem.isEmpty()
        : problem.contains("are down");
  }

  private int reimport(Path from) {
    try (Reimport to =
        new Reimport(
            (name, number) -> new RespConnection(name, number, tls, password, RESTORE_MILLIS),
            host + ":" + port,
            pattern,
            replaces)) {
      try {
        to.read(keyFile.open(new FileDisk(), List.of(from)), from);
        return 0;
      } catch (IOException e) {
        out.println("The import has stopped, and can be repeated: " + OsErrors.textWithFile(e));
        return 1;
      } finally {
        to.report(out);
      }
    }
  }

  // ---- status

  /** A line of CLUSTER NODES. */
  private record Line(
      String id,
      String host,
      int port,
      boolean isPrimary,
      boolean hasFailed,
      String primary,
      int slots) {
    static Line of(String text) {
      String[] words = text.split(" ", -1);
      String address = words[1].substring(0, words[1].indexOf('@'));
      int colon = address.lastIndexOf(':');
      int slots = 0;
      for (int i = 8; i < words.length && !words[i].startsWith("["); i++) {
        String[] ends = words[i].split("-", -1);
        slots += Integer.parseInt(ends[ends.length - 1]) - Integer.parseInt(ends[0]) + 1;
      }
      return new Line(
          words[0],
          address.substring(0, colon),
          Integer.parseInt(address.substring(colon + 1)),
          words[2].contains("master"),
          words[2].contains("fail"),
          words[3],
          slots);
    }

    String address() {
      return host + ":" + port;
    }
  }

  /** The details that a node reports; null if it does not respond. */
  private record Details(String keys, long offset, String moves, Map<String, String> info) {}

  private int status() throws IOException {
    Map<String, String> info;
    List<Line> lines;
    try (RespConnection any = new RespConnection(host, port, tls, password, TIMEOUT_MILLIS)) {
      info = fields(any.call("CLUSTER", "INFO"));
      lines = any.call("CLUSTER", "NODES").lines().map(Line::of).toList();
    }
    Map<String, Line> byId = new HashMap<>();
    Map<String, @Nullable Details> details = new HashMap<>();
    lines.forEach(line -> byId.put(line.id, line));
    for (Line line : lines) {
      details.put(line.id, details(line, byId));
    }
    List<List<String>> rows = new ArrayList<>();
    rows.add(List.of("node", "address", "role", "state", "slots", "keys", "lag", "moves"));
    for (Line primary : lines) {
      if (primary.isPrimary) {
        rows.add(row(primary, details, byId));
        for (Line replica : lines) {
          if (replica.primary.equals(primary.id)) {
            rows.add(row(replica, details, byId));
          }
        }
      }
    }
    print(rows);
    boolean isUp = "ok".equals(info.get("cluster_state"));
    out.println(isUp ? "All slots are served." : "The cluster is down.");
    printHealth(info, byId);
    for (Line line : lines) {
      if (details.get(line.id) instanceof Details own) {
        printSetAside(line, own.info);
      }
    }
    return isUp ? 0 : 1;
  }

  private void printHealth(Map<String, String> info, Map<String, Line> byId) {
    Line leader = byId.get(info.getOrDefault("cluster_leader", ""));
    if (leader != null) {
      out.println(
          "The leader is %s. The voters are %s."
              .formatted(
                  leader.address(),
                  Arrays.stream(info.getOrDefault("cluster_voters", "").split(","))
                      .map(id -> byId.get(id) instanceof Line voter ? voter.address() : id)
                      .collect(Collectors.joining(", "))));
      out.println(
          "Replicas in sync: %s. Further failures that the voters can take: %s; the weakest shard: %s."
              .formatted(
                  info.get("cluster_replicas_in_sync"),
                  info.get("cluster_quorum_tolerance"),
                  info.get("cluster_shard_tolerance")));
    }
    for (int i = 0; info.containsKey("cluster_problem_" + i); i++) {
      String problem = info.getOrDefault("cluster_problem_" + i, "");
      if (!problem.contains(SET_ASIDE)) {
        out.println(problem);
      }
    }
  }

  /** Each node knows only of its own files. */
  private void printSetAside(Line node, Map<String, String> info) {
    String files = info.getOrDefault("cluster_set_aside_files", "0");
    if (!files.equals("0")) {
      out.println(
          "%s has set data aside that the cluster may lack (files: %s). See its log, and hydrion cluster reimport."
              .formatted(node.address(), files));
    }
    info.values().stream()
        .filter(problem -> problem.contains(SET_ASIDE))
        .forEach(problem -> out.println(node.address() + ": " + problem));
  }

  private @Nullable Details details(Line line, Map<String, Line> byId) {
    try (RespConnection node =
        new RespConnection(line.host, line.port, tls, password, TIMEOUT_MILLIS)) {
      String keys = node.call("DBSIZE");
      Map<String, String> role = fields(node.call("INFO", "replication"));
      String offset =
          role.getOrDefault("slave_repl_offset", role.getOrDefault("master_repl_offset", "0"));
      return new Details(
          keys,
          Long.parseLong(offset),
          moves(fields(node.call("CLUSTER", "MOVES")), byId),
          fields(node.call("CLUSTER", "INFO")));
    } catch (IOException e) {
      return null;
    }
  }

  private static String moves(Map<String, String> fields, Map<String, Line> byId) {
    List<String> moves = new ArrayList<>();
    String leaving = fields.getOrDefault("slots_leaving", "0");
    if (!leaving.equals("0")) {
      Line to = byId.get(fields.getOrDefault("leaving_to", ""));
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

  private static List<String> row(
      Line line, Map<String, @Nullable Details> details, Map<String, Line> byId) {
    Details own = details.get(line.id);
    Details primary = byId.containsKey(line.primary) ? details.get(line.primary) : null;
    String lag =
        own == null || primary == null ? "" : Math.max(0, primary.offset - own.offset) + " B";
    return List.of(
        line.id.substring(0, Math.min(ID_SHOWN, line.id.length())),
        line.address(),
        line.isPrimary ? "primary" : "  replica",
        line.hasFailed ? "failed" : own == null ? "no answer" : "ok",
        line.isPrimary ? Integer.toString(line.slots) : "",
        own == null ? "" : own.keys,
        lag,
        own == null ? "" : own.moves);
  }

  private void print(List<List<String>> rows) {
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
        line.append(row.get(i)).append(" ".repeat(widths[i] - row.get(i).length() + 2));
      }
      out.println(line.toString().stripTrailing());
    }
  }

  /** The lines {@code name:value} of a reply. */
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
