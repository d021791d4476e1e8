package io.hydrion.command.info;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.Help;
import io.hydrion.command.NodeReplies;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.HeavyHitters;
import io.hydrion.execution.metrics.HotKeys;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.ProcessStats.CpuTime;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * HOTKEYS: the keys that cost the most CPU time and network traffic. A client whose commands are
 * forwarded to other nodes gets those of the whole cluster.
 */
public final class HotKeysCommands {
  private static final int METRICS_MAX = 2;
  private static final int COUNT_DEFAULT = 10;
  private static final int COUNT_MAX = 64;
  private static final int SECONDS_MAX = 1_000_000;
  private static final int NODE_TIMEOUT_SECONDS = 10;

  private final Telemetry telemetry;
  private final Supplier<@Nullable Cluster> currentCluster;

  public HotKeysCommands(Telemetry telemetry, Supplier<@Nullable Cluster> currentCluster) {
    this.currentCluster = currentCluster;
    this.telemetry = telemetry;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    CommandDefinition container =
        row("HOTKEYS", -2, "server", "8.6.0", 0)
            .summary("Finds the hot keys, by CPU time or network traffic.")
            .container();
    container
        .sub("GET", 2, "8.6.0", ADMIN | NOSCRIPT)
        .trait(CommandTrait.MONITORING)
        .audit(AuditPolicy.NONE)
        .complexity("O(K), K = keys returned")
        .summary("Returns the hot keys, and totals.")
        .run(onAllNodes((request, out) -> write(hotKeys().report(), out), this::merge));
    container.help("8.6.1").run(Help::subcommands);
    container
        .sub("RESET", 2, "8.6.0", ADMIN | NOSCRIPT)
        .complexity("O(1)")
        .summary("Drops the results.")
        .run(onAllNodes(this::reset, HotKeysCommands::okIfAny));
    container
        .sub("START", -2, "8.6.0", ADMIN | NOSCRIPT)
        .syntax(
            "metrics=<METRICS count:integer [CPU] [NET]> [COUNT k:integer]"
                + " [DURATION seconds] [SAMPLE ratio:integer]"
                + " slots=[SLOTS count:integer slot [slot ...]]")
        .complexity("O(1)")
        .summary("Starts tracking hot keys.")
        .run(onAllNodes(this::start, HotKeysCommands::okIfAny));
    container
        .sub("STOP", 2, "8.6.0", ADMIN | NOSCRIPT)
        .complexity("O(1)")
        .summary("Stops tracking and keeps the results.")
        .run(onAllNodes(this::stop, HotKeysCommands::okIfAny));
    return List.of(container);
  }

  /**
   * Returns a handler that sends a proxy's client's command to all nodes.
   *
   * @param combine gets the primaries' replies, except nil, unless a node has replied an error
   */
  private CommandHandler onAllNodes(
      CommandHandler local, BiConsumer<List<Object>, RespWriter> combine) {
    return (request, out) -> {
      Cluster cluster = currentCluster.get();
      if (cluster == null
          || cluster.view().topology().nodes().size() < 2
          || !cluster.proxy().serves(request.session())
          || !request.suspension().mayBlock()) {
        local.handle(request, out);
        return;
      }
      RespWriter command = new RespWriter();
      request.writeTo(command);
      byte[] bytes = command.toBytes();
      NodeReplies nodes = new NodeReplies(request, cluster, NODE_TIMEOUT_SECONDS);
      cluster.view().topology().nodes().stream()
          .filter(node -> !node.hasFailed() && !node.info().isWitness())
          .forEach(node -> nodes.ask(node, bytes));
      nodes.await(request, (again, reply) -> combine.accept(ofPrimaries(nodes), reply));
    };
  }

  /** Leaves out the replies of replicas, which count their primaries' writes once more. */
  private static List<Object> ofPrimaries(NodeReplies nodes) {
    List<Object> replies = new ArrayList<>();
    nodes.forEach(
        (node, reply) -> {
          if (reply instanceof RespReader.ReplyError error) {
            throw new CommandError(error.message());
          } else if (reply != null && node.isPrimary()) {
            replies.add(reply);
          }
        });
    return replies;
  }

  private static void okIfAny(List<Object> replies, RespWriter out) {
    if (replies.isEmpty()) {
      out.nil();
    } else {
      out.ok();
    }
  }

  /** Adds up the nodes' replies to HOTKEYS GET, so that the cluster looks like one server. */
  private void merge(List<Object> replies, RespWriter out) {
    List<Map<String, Object>> nodes =
        replies.stream().map(reply -> NodeReplies.fields(((List<?>) reply).getFirst())).toList();
    Function<String, LongSummaryStatistics> all =
        name ->
            nodes.stream()
                .mapToLong(node -> (Long) node.getOrDefault(name, 0L))
                .summaryStatistics();
    HotKeys.Report own = hotKeys().report();
    int count = own == null ? COUNT_MAX : own.options().count();
    write(
        nodes.isEmpty()
            ? null
            : new HotKeys.Report(
                new HotKeys.Options(
                    nodes.getFirst().containsKey("by-cpu-time-us"),
                    nodes.getFirst().containsKey("by-net-bytes"),
                    count,
                    0,
                    (int) all.apply("sample-ratio").getMax()),
                all.apply("tracking-active").getMax() > 0,
                all.apply("collection-start-time-unix-ms").getMin(),
                all.apply("collection-duration-ms").getMax(),
                all.apply("all-commands-all-slots-us").getSum() * 1000,
                all.apply("net-bytes-all-commands-all-slots").getSum(),
                new CpuTime(
                    all.apply("total-cpu-time-user-ms").getSum() / 1e3,
                    all.apply("total-cpu-time-sys-ms").getSum() / 1e3),
                all.apply("total-net-bytes").getSum(),
                top(nodes, "by-cpu-time-us", 1000, count),
                top(nodes, "by-net-bytes", 1, count)),
        out);
  }

  private static List<HeavyHitters.Hitter> top(
      List<Map<String, Object>> nodes, String name, int unit, int count) {
    Map<String, Long> sums = new TreeMap<>();
    for (Map<String, Object> node : nodes) {
      NodeReplies.fields(node.getOrDefault(name, List.of()))
          .forEach((key, sum) -> sums.merge(key, (Long) sum, Long::sum));
    }
    return sums.entrySet().stream()
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .limit(count)
        .map(key -> new HeavyHitters.Hitter(Bytes.of(key.getKey()), key.getValue() * unit, 0))
        .toList();
  }

  private void start(Request request, RespWriter out) {
    HotKeys.Report running = hotKeys().report();
    if (running != null && running.isActive()) {
      throw new CommandError("ERR hotkey tracking session already in progress");
    }
    if (request.argc() < 4 || !request.is(2, "metrics")) {
      throw new CommandError("ERR METRICS parameter is required");
    }
    String error = "METRICS count must be > 0 and <= " + METRICS_MAX;
    requireWithin(request, 3, METRICS_MAX, error);
    int rest = 4 + (int) request.longAt(3);
    int cpu = 0;
    int net = 0;
    for (int i = 4; i < Math.min(rest, request.argc()); i++) {
      cpu += request.is(i, "cpu") ? 1 : 0;
      // Ignore unknown metrics, which newer clients may request.
      net += request.is(i, "net") ? 1 : 0;
    }
    if (cpu > 1 || net > 1) {
      out.error("ERR METRICS " + (cpu > 1 ? "CPU" : "NET") + " defined more than once!");
    } else if (rest > request.argc()) {
      out.error("ERR METRICS count does not match number of metric types provided");
    } else if (cpu + net == 0) {
      out.error("ERR METRICS no valid metrics passed. Supported: CPU|NET");
    } else {
      start(request, out, cpu > 0, net > 0, rest);
    }
  }

  private void start(Request request, RespWriter out, boolean cpu, boolean net, int from) {
    int count = COUNT_DEFAULT;
    int ratio = 1;
    long seconds = 0;
    for (int i = from; i < request.argc(); i += 2) {
      boolean hasValue = i + 1 < request.argc();
      if (hasValue && request.is(i, "count")) {
        requireWithin(request, i + 1, COUNT_MAX, "COUNT must be between 1 and " + COUNT_MAX);
        count = (int) request.longAt(i + 1);
      } else if (hasValue && request.is(i, "duration")) {
        String error = "DURATION must be between 1 and " + SECONDS_MAX;
        requireWithin(request, i + 1, SECONDS_MAX, error);
        seconds = request.longAt(i + 1);
      } else if (hasValue && request.is(i, "sample")) {
        requireWithin(request, i + 1, Integer.MAX_VALUE, "SAMPLE ratio must be positive");
        ratio = (int) request.longAt(i + 1);
      } else if (hasValue && request.is(i, "slots")) {
        throw new CommandError("ERR SLOTS parameter cannot be used in non-cluster mode");
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (hotKeys().start(new HotKeys.Options(cpu, net, count, seconds * 1000, ratio))) {
      out.ok();
    } else {
      out.error("ERR hotkey tracking session already in progress");
    }
  }

  private HotKeys hotKeys() {
    return telemetry.hotKeys();
  }

  /** Throws the given error unless the argument is an integer from 1 to {@code most}. */
  private static void requireWithin(Request request, int i, long most, String error) {
    boolean within = request.isLong(i) && request.longAt(i) >= 1 && request.longAt(i) <= most;
    if (!within) {
      throw new CommandError("ERR " + error);
    }
  }

  private void stop(Request request, RespWriter out) {
    if (hotKeys().stop()) {
      out.ok();
    } else {
      out.nil();
    }
  }

  private void reset(Request request, RespWriter out) {
    if (hotKeys().reset()) {
      out.ok();
    } else {
      out.error("ERR hotkey tracking session in progress, stop tracking first");
    }
  }

  private static void write(HotKeys.@Nullable Report report, RespWriter out) {
    if (report == null) {
      out.nil();
      return;
    }
    boolean cpu = report.options().cpu();
    boolean net = report.options().net();
    out.array(1);
    out.map(7 + (cpu ? 3 : 0) + (net ? 2 : 0));
    number(out, "tracking-active", report.isActive() ? 1 : 0);
    number(out, "sample-ratio", report.options().sampleRatio());
    out.bulk("selected-slots");
    out.array(1);
    out.array(2);
    out.integer(0);
    out.integer(Slots.COUNT - 1);
    number(out, "all-commands-all-slots-us", report.nanos() / 1000);
    number(out, "net-bytes-all-commands-all-slots", report.bytes());
    number(out, "collection-start-time-unix-ms", report.startMillis());
    number(out, "collection-duration-ms", report.millis());
    if (cpu) {
      number(out, "total-cpu-time-user-ms", Math.round(report.cpuTime().user() * 1000));
      number(out, "total-cpu-time-sys-ms", Math.round(report.cpuTime().system() * 1000));
    }
    if (net) {
      number(out, "total-net-bytes", report.sampledBytes());
    }
    if (cpu) {
      keys(out, "by-cpu-time-us", report.byNanos(), 1000);
    }
    if (net) {
      keys(out, "by-net-bytes", report.byBytes(), 1);
    }
  }

  private static void number(RespWriter out, String name, long value) {
    out.bulk(name);
    out.integer(value);
  }

  private static void keys(RespWriter out, String name, List<HeavyHitters.Hitter> keys, int unit) {
    out.bulk(name);
    out.array(2L * keys.size());
    for (HeavyHitters.Hitter heavy : keys) {
      out.bulk(heavy.key());
      out.integer(heavy.sum() / unit);
    }
  }
}
