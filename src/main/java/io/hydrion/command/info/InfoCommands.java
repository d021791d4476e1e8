package io.hydrion.command.info;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.cluster.SentinelCommands;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.List;

/** INFO: the state and statistics of the server. */
public final class InfoCommands {
  private final InfoSources sources;
  private final MetricHistory history;

  public InfoCommands(InfoSources sources, MetricHistory history) {
    this.history = history;
    this.sources = sources;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("INFO", -1, "server", "1.0.0", LOADING | STALE, "[section [section ...]]")
            .acl("dangerous")
            .tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special")
            .trait(CommandTrait.MONITORING)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .trait(CommandTrait.REMOTELY_CALLABLE)
            .complexity("O(1)")
            .trait(CommandTrait.SENTINEL)
            .summary("Returns information about the server, in sections.")
            .history("7.0.0", "takes several sections")
            .run(this::info),
        row("INFO.HISTORY", -1, "server", "1.0.0", LOADING | STALE)
            .syntax("[SINCE unix-time-milliseconds]")
            .acl("dangerous")
            .tips("nondeterministic_output")
            .trait(CommandTrait.MONITORING)
            .trait(CommandTrait.REMOTELY_CALLABLE)
            .complexity("O(N), N = samples")
            .summary("Returns the traffic, latency and memory use of the last hour.")
            .run(this::history),
        row("INFO.WARNINGS", 1, "server", "1.0.0", LOADING | STALE)
            .acl("dangerous")
            .tips("nondeterministic_output")
            .trait(CommandTrait.MONITORING)
            .trait(CommandTrait.REMOTELY_CALLABLE)
            .complexity("O(N), N = stores and replicas")
            .summary("Returns what is wrong with the server, each problem with its remedy.")
            .run(
                (request, out) ->
                    new HealthReport(sources, history, Authorization.visibleDatabases(request))
                        .writeTo(out)));
  }

  private void history(Request request, RespWriter out) {
    if (request.argc() != 1 && !(request.argc() == 3 && request.is(1, "since"))) {
      throw new CommandError(Errors.SYNTAX);
    }
    history.writeTo(out, request.argc() == 1 ? Long.MIN_VALUE : request.integer(2));
  }

  private void info(Request request, RespWriter out) {
    List<String> wanted = new ArrayList<>(request.argc() == 1 ? List.of("default") : List.of());
    for (int i = 1; i < request.argc(); i++) {
      wanted.add(Bytes.lower(request.text(i, 64)));
    }
    InfoText info = new InfoText();
    if (request.session().isSentinel()) {
      SentinelCommands.info(sources.cluster().get(), request.settings()).stream()
          .filter(section -> wanted.stream().anyMatch(section::isSelectedBy))
          .forEach(
              section -> {
                info.section(section.title());
                section.report().accept(info);
              });
    } else {
      new InfoSections(sources, Authorization.visibleDatabases(request), info).report(wanted);
    }
    out.verbatim("txt", Bytes.of(info.text.toString()));
  }

  /** Builds the text of an INFO reply, with one character per byte. */
  private static final class InfoText implements MetricSink {
    final StringBuilder text = new StringBuilder(8192);

    @Override
    public void section(String title) {
      text.append(text.isEmpty() ? "# " : "\r\n# ").append(title).append("\r\n");
    }

    @Override
    public void field(String name, Object value) {
      Object shown =
          value instanceof Number
              ? value
              : Bytes.string(Bytes.utf8(Printable.line(value.toString())));
      text.append(name).append(':').append(shown).append("\r\n");
    }
  }
}
