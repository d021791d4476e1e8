package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.ConfigChange;
import io.hydrion.command.Help;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.text.ConfigText;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The CONFIG command, which reads and changes settings at runtime. */
public final class ConfigCommands {
  private final Runnable resetStatistics;
  private final Consumer<Session> closeDenied;
  private final Supplier<@Nullable Cluster> currentCluster;

  /**
   * @param closeDenied closes all clients from addresses that are not allowed, except the given one
   */
  public ConfigCommands(
      Runnable resetStatistics,
      Consumer<Session> closeDenied,
      Supplier<@Nullable Cluster> currentCluster) {
    this.resetStatistics = resetStatistics;
    this.closeDenied = closeDenied;
    this.currentCluster = currentCluster;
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
        .run((request, out) -> out.okOr(request.settings().rewrite()));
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
    container
        .sub("UNSET", -3, "8.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax("parameter=<parameter> [...]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .audit(AuditPolicy.WITH_DIRECTIVE_NAMES)
        .complexity("O(N), N = parameters")
        .summary("Undoes CONFIG SET, so that the configuration holds again.")
        .run((request, out) -> change().unset(request, out, arguments(request)));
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
    for (int i = 2; i + 1 < request.argc(); i += 2) {
      Directive<?> directive = Directive.find(request.text(i));
      if (directive != null && directive.sensitive()) {
        request.redact(i + 1);
      }
    }
    change().set(request, out, arguments(request));
  }

  private ConfigChange change() {
    return new ConfigChange(currentCluster.get(), closeDenied);
  }
}
