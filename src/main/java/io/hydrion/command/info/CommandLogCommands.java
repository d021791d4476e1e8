package io.hydrion.command.info;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.CommandLog;
import io.hydrion.execution.metrics.CommandLog.Kind;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import java.util.List;

/** The COMMANDLOG command, and SLOWLOG, which is Redis's interface to the log of slow commands. */
public final class CommandLogCommands {
  private static final int SLOWLOG_DEFAULT = 10;

  private final Telemetry telemetry;

  public CommandLogCommands(Telemetry telemetry) {
    this.telemetry = telemetry;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(commandlog(), slowlog());
  }

  private CommandDefinition commandlog() {
    CommandDefinition container =
        row("COMMANDLOG", -2, "server", "8.1.0", 0)
            .summary("Manages the logs of slow commands, large requests and large replies.")
            .container();
    container
        .sub("GET", 4, "8.1.0", ADMIN | LOADING | STALE, "count type")
        .tips("request_policy:all_nodes", "nondeterministic_output")
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = entries returned")
        .summary("Returns the newest entries of a log.")
        .run(this::get);
    container.help("8.1.0").run(Help::subcommands);
    container
        .sub("LEN", 3, "8.1.0", ADMIN | LOADING | STALE, "type")
        .tips("request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output")
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Counts the entries of a log.")
        .run(this::length);
    container
        .sub("RESET", 3, "8.1.0", ADMIN | LOADING | STALE, "type")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = entries")
        .summary("Clears a log.")
        .run(this::reset);
    return container;
  }

  private CommandDefinition slowlog() {
    CommandDefinition container =
        row("SLOWLOG", -2, "server", "2.2.12", 0).summary("Manages the slow log.").container();
    container
        .sub("GET", -2, "2.2.12", ADMIN | LOADING | STALE, "[count]")
        .tips("request_policy:all_nodes", "nondeterministic_output")
        .trait(CommandTrait.MONITORING)
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = entries returned")
        .summary("Returns the newest entries of the slow log.")
        .history("4.0.0", "address and name of the client in each entry")
        .run(this::slowlogGet);
    container.help("6.2.0").run(Help::subcommands);
    container
        .sub("LEN", 2, "2.2.12", ADMIN | LOADING | STALE)
        .tips("request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output")
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Counts the entries of the slow log.")
        .run((request, out) -> out.integer(log(Kind.SLOW).size()));
    container
        .sub("RESET", 2, "2.2.12", ADMIN | LOADING | STALE)
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = entries")
        .summary("Clears the slow log.")
        .run((request, out) -> clear(log(Kind.SLOW), out));
    return container;
  }

  private CommandLog log(Kind kind) {
    return telemetry.log(kind);
  }

  /** Returns the command log that an argument names, or throws if there is no such log. */
  private CommandLog log(Request request, int i) {
    for (Kind kind : Kind.values()) {
      if (request.is(i, kind.label())) {
        if (kind == Kind.SLOW && request.worker().context().commands().isRenamed("slowlog")) {
          throw new CommandError("ERR the slow log is hidden by rename-command");
        }
        return log(kind);
      }
    }
    throw new CommandError(
        "ERR type should be one of the following: slow, large-request, large-reply");
  }

  private void get(Request request, RespWriter out) {
    requireCount(request);
    CommandLog log = log(request, 3);
    reply(log.newest(request.longAt(2)), out);
  }

  private static void requireCount(Request request) {
    if (request.isLong(2) && request.longAt(2) >= -1) {
      return;
    }
    throw new CommandError("ERR count should be greater than or equal to -1");
  }

  private static void reply(List<CommandLog.Item> items, RespWriter out) {
    out.array(items.size());
    for (CommandLog.Item item : items) {
      out.array(6);
      out.integer(item.id());
      out.integer(item.seconds());
      out.integer(item.value());
      out.array(item.arguments().size());
      item.arguments().forEach(out::bulk);
      out.bulk(item.address());
      out.bulk(item.name());
    }
  }

  private void length(Request request, RespWriter out) {
    CommandLog log = log(request, 2);
    out.integer(log.size());
  }

  private void reset(Request request, RespWriter out) {
    CommandLog log = log(request, 2);
    clear(log, out);
  }

  private static void clear(CommandLog log, RespWriter out) {
    log.clear();
    out.ok();
  }

  private void slowlogGet(Request request, RespWriter out) {
    if (request.argc() > 3) {
      out.error(
          "ERR unknown subcommand or wrong number of arguments for '"
              + request.text(1)
              + "'. Try SLOWLOG HELP.");
    } else if (request.argc() == 2) {
      reply(log(Kind.SLOW).newest(SLOWLOG_DEFAULT), out);
    } else {
      requireCount(request);
      reply(log(Kind.SLOW).newest(request.longAt(2)), out);
    }
  }
}
