package io.hydrion.command.server;

import static io.hydrion.config.Directives.IP_ALLOW;
import static io.hydrion.config.Directives.IP_DENY;
import static io.hydrion.config.Directives.SHARDS;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.SharedState;
import io.hydrion.command.Help;
import io.hydrion.command.Offload;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.text.ConfigText;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The CONFIG command, which reads and changes settings at runtime. */
public final class ConfigCommands {
  private final Runnable resetStatistics;
  private final Consumer<Session> closeDenied;
  private final Supplier<@Nullable Cluster> currentCluster;
  private final Supplier<@Nullable SharedState> sharedState;

  /**
   * @param closeDenied closes all clients from addresses that are not allowed, except the given one
   */
  public ConfigCommands(
      Runnable resetStatistics,
      Consumer<Session> closeDenied,
      Supplier<@Nullable Cluster> currentCluster,
      Supplier<@Nullable SharedState> sharedState) {
    this.resetStatistics = resetStatistics;
    this.closeDenied = closeDenied;
    this.currentCluster = currentCluster;
    this.sharedState = sharedState;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(config());
  }

  private CommandDefinition config() {
    CommandDefinition container =
        row("CONFIG", -2, "server", "2.0.0", 0).summary("Manages the configuration.").container();
    container
        .sub("GET", -3, "2.0.0", ADMIN | NOSCRIPT | LOADING | STALE, "parameter=<parameter> [...]")
        .trait(CommandTrait.MONITORING)
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = parameters")
        .summary("Returns the parameters that match the given patterns.")
        .history("7.0.0", "takes several patterns")
        .run(ConfigCommands::get);
    container.help("5.0.0").run(Help::subcommands);
    container
        .sub("RESETSTAT", 2, "2.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .summary("Resets the statistics of INFO.")
        .run(this::resetStat);
    container
        .sub("REWRITE", 2, "2.8.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .summary("Writes the current configuration to the configuration file.")
        .run((request, out) -> reply(request.settings().rewrite(), out));
    container
        .sub("SET", -4, "2.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax("parameter value [parameter value ...]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .audit(AuditPolicy.WITH_DIRECTIVES)
        .complexity("O(N), N = parameters")
        .summary("Changes parameters at runtime, either all or none of them.")
        .history("7.0.0", "takes several parameters")
        .run(this::set);
    container
        .sub("SOURCES", -3, "8.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax("parameter=<parameter> [...]")
        .trait(CommandTrait.MONITORING)
        .complexity("O(N), N = parameters")
        .summary("Tells where the values of the parameters that match the patterns come from.")
        .run(ConfigCommands::sources);
    return container;
  }

  private static List<String> arguments(Request request) {
    List<String> arguments = new ArrayList<>();
    for (int i = 2; i < request.argc(); i++) {
      arguments.add(ConfigText.fromByteString(request.text(i)));
    }
    return arguments;
  }

  private static void get(Request request, RespWriter out) {
    List<String> found = request.settings().get(arguments(request));
    out.map(found.size() / 2);
    found.forEach(text -> out.bulk(ConfigText.toByteString(text)));
  }

  /**
   * Replies with the source of each matching setting. Values are omitted, because a user who may
   * not run CONFIG GET must not see them.
   */
  private static void sources(Request request, RespWriter out) {
    List<Settings.Source> found = request.settings().sources(arguments(request));
    out.array(found.size());
    for (Settings.Source each : found) {
      out.map(5);
      Stream.of(
              "name",
              each.name(),
              "source",
              each.source(),
              "location",
              each.location(),
              "default",
              each.defaultValue(),
              "mutable")
          .forEach(text -> out.bulk(ConfigText.toByteString(text)));
      out.integer(each.isMutable() ? 1 : 0);
    }
  }

  private void resetStat(Request request, RespWriter out) {
    resetStatistics.run();
    out.ok();
  }

  private void set(Request request, RespWriter out) {
    boolean filtersAddresses = false;
    boolean restripes = false;
    for (int i = 2; i + 1 < request.argc(); i += 2) {
      Directive<?> directive = Directive.find(request.text(i));
      filtersAddresses |= directive == IP_ALLOW || directive == IP_DENY;
      restripes |= directive == SHARDS;
      if (directive != null && directive.sensitive()) {
        request.redact(i + 1);
      }
    }
    List<String> pairs = arguments(request);
    Cluster cluster = currentCluster.get();
    boolean wasAnnouncing = cluster != null && cluster.membership().isAnnouncing();
    Supplier<@Nullable String> change =
        () -> request.settings().set(pairs, request.session().addresses().isLoopback(), false);
    if (restripes && request.isNested()) {
      throw new CommandError("ERR shards cannot be changed inside a transaction");
    }
    // A running script or transaction keeps the settings with which it began.
    String error = request.locks().betweenCommands(change);
    if (error == null && filtersAddresses) {
      closeDenied.accept(request.session());
    }
    SharedState shared = sharedState.get();
    Map<String, String> entries =
        shared == null || error != null ? Map.of() : shared.entries(pairs, request.session());
    if (shared != null && !entries.isEmpty()) {
      Offload.replyOk(request, out, () -> shared.publish(entries));
    } else if (error == null
        && cluster != null
        && !wasAnnouncing
        && cluster.membership().isAnnouncing()
        && request.suspension().mayBlock()) {
      request
          .suspension()
          .await(cluster.membership()::awaitAnnouncement, (set, reply) -> reply.ok());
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
