package io.hydrion.cli;

import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows the nodes of a cluster as a table, or makes one leave. */
@Command(
    name = "cluster",
    sortOptions = false,
    description = {
      "status: shows the nodes of a cluster, with their slots, and slots on their way.",
      "leave: the server gives its slots to the other nodes, and leaves the cluster."
    })
public final class ClusterAdmin extends Tool {
  private static final int TIMEOUT_MILLIS = 5000;

  private static final int ID_SHOWN = 8;

  @Parameters(index = "0", paramLabel = "status|leave")
  private String task = "";

  @Option(names = "--host", description = "of any node; default: ${DEFAULT-VALUE}")
  private String host = "127.0.0.1";

  @Option(names = "--port", description = "default: ${DEFAULT-VALUE}")
  private int port = 6379;

  @Option(names = "--password", description = "default: $HYDRION_REQUIREPASS")
  private @Nullable String password = System.getenv("HYDRION_REQUIREPASS");

  @Mixin private TlsOptions tls = new TlsOptions();

  public ClusterAdmin(PrintStream out) {
    super(out);
  }

  @Override
  @Nullable String validate() {
    return task.equals("status") || task.equals("leave") ? tls.validate() : "no task " + task;
  }

  @Override
  int run() {
    try {
      return task.equals("leave") ? leave() : status();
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
  private record Details(String keys, long offset, String moves) {}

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
      out.println(info.get("cluster_problem_" + i));
    }
  }

  private @Nullable Details details(Line line, Map<String, Line> byId) {
    try (RespConnection node =
        new RespConnection(line.host, line.port, tls, password, TIMEOUT_MILLIS)) {
      String keys = node.call("DBSIZE");
      Map<String, String> role = fields(node.call("INFO", "replication"));
      String offset =
          role.getOrDefault("slave_repl_offset", role.getOrDefault("master_repl_offset", "0"));
      return new Details(
          keys, Long.parseLong(offset), moves(fields(node.call("CLUSTER", "MOVES")), byId));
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
