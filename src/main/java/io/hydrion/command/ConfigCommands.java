package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.SharedState;
import io.hydrion.config.ConfigText;
import io.hydrion.config.Directive;
import io.hydrion.engine.Engine;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.protocol.RespWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** CONFIG: the configuration at runtime. */
final class ConfigCommands {
  private final Engine engine;

  ConfigCommands(Engine engine) {
    this.engine = engine;
  }

  /** The rows of the family. */
  List<Row> table() {
    return List.of(config());
  }

  private Row config() {
    Row c =
        row("CONFIG", -2, "server", "2.0.0", 0, "")
            .complexity("by subcommand")
            .summary("Manages the configuration.")
            .container();
    c.sub("GET", -3, "2.0.0", ADMIN | NOSCRIPT | LOADING | STALE, "parameter=<parameter> [...]")
        .complexity("O(N), N = parameters")
        .summary("Returns the parameters that match the given patterns.")
        .history("7.0.0", "takes several patterns")
        .run(ConfigCommands::get);
    c.sub("HELP", 2, "5.0.0", LOADING | STALE, "")
        .complexity("O(1)")
        .summary("Lists the subcommands.")
        .run(ConfigCommands::help);
    c.sub("RESETSTAT", 2, "2.0.0", ADMIN | NOSCRIPT | LOADING | STALE, "")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .summary("Resets the statistics of INFO.")
        .run(this::resetStat);
    c.sub("REWRITE", 2, "2.8.0", ADMIN | NOSCRIPT | LOADING | STALE, "")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .summary("Writes the current configuration to the configuration file.")
        .run((q, out) -> reply(q.settings().rewrite(), out));
    c.sub(
            "SET",
            -4,
            "2.0.0",
            ADMIN | NOSCRIPT | LOADING | STALE,
            "parameter value [parameter value ...]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = parameters")
        .summary("Changes parameters at runtime, either all or none of them.")
        .history("7.0.0", "takes several parameters")
        .run(this::set);
    return c;
  }

  private static List<String> arguments(Request q) {
    List<String> arguments = new ArrayList<>();
    for (int i = 2; i < q.argc(); i++) {
      arguments.add(ConfigText.fromByteString(q.text(i)));
    }
    return arguments;
  }

  private static void get(Request q, RespWriter out) {
    List<String> found = q.settings().get(arguments(q));
    out.map(found.size() / 2);
    found.forEach(text -> out.bulk(ConfigText.toByteString(text)));
  }

  private static void help(Request q, RespWriter out) {
    Help.reply(
        out,
        "CONFIG",
        """
        GET <pattern>
            Returns the parameters that match a glob pattern.
        SET <directive> <value>
            Changes a parameter.
        RESETSTAT
            Resets the statistics of INFO.
        REWRITE
            Writes the current configuration to the configuration file.
        """);
  }

  private void resetStat(Request q, RespWriter out) {
    engine.resetStatistics();
    out.ok();
  }

  private void set(Request q, RespWriter out) {
    for (int i = 2; i + 1 < q.argc(); i += 2) {
      Directive directive = Directive.find(q.text(i));
      if (directive != null && directive.sensitive()) {
        q.redact(i + 1);
      }
    }
    List<String> pairs = arguments(q);
    Cluster cluster = engine.cluster();
    boolean wasAnnouncing = cluster != null && cluster.isAnnouncing();
    String error = q.settings().set(pairs, q.session().isLocal(), false);
    SharedState shared = engine.shared();
    Map<String, String> entries =
        shared == null || error != null ? Map.of() : shared.entries(pairs);
    if (shared != null && !entries.isEmpty()) {
      ClusterCommands.change(q, out, () -> shared.publish(entries));
    } else if (error == null
        && cluster != null
        && !wasAnnouncing
        && cluster.isAnnouncing()
        && q.mayBlock()) {
      q.await(cluster::awaitAnnouncement, (set, reply) -> reply.ok());
    } else {
      reply(error, out);
    }
  }

  private static void reply(@Nullable String error, RespWriter out) {
    if (error == null) {
      out.ok();
    } else {
      out.error(error);
    }
  }
}
