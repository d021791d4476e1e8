package io.hydrion.command.info;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.LatencyHistogram;
import io.hydrion.execution.metrics.LatencyMonitor;
import io.hydrion.execution.metrics.StatsSnapshot;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.store.Entry;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Diagnostics: LATENCY, MEMORY and MONITOR. */
public final class DiagnosticCommands {
  private final InfoSources sources;

  public DiagnosticCommands(InfoSources sources) {
    this.sources = sources;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        latency(),
        memory(),
        row("MONITOR", 1, "server", "1.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
            .trait(CommandTrait.BINDS_CONNECTION)
            .databases(new DatabaseSpec.All())
            .complexity("O(1), but it slows every command down")
            .summary("Streams every command that the server runs.")
            .run(this::monitor));
  }

  private CommandDefinition latency() {
    int flags = ADMIN | NOSCRIPT | LOADING | STALE;
    String[] tips = {
      "nondeterministic_output", "request_policy:all_nodes", "response_policy:special"
    };
    CommandDefinition container =
        row("LATENCY", -2, "server", "2.8.13", 0)
            .summary("Shows latency spikes and histograms.")
            .container();
    container
        .sub("DOCTOR", 2, "2.8.13", flags)
        .tips(tips)
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Reports on the recorded latency spikes in plain words.")
        .run(
            (request, out) ->
                out.verbatim("txt", Bytes.utf8(LatencyReport.doctor(sources.context()))));
    container
        .sub("GRAPH", 3, "2.8.13", flags, "event")
        .tips(tips)
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Draws a graph of an event's latency spikes.")
        .run(this::latencyGraph);
    container.help("2.8.13").run(Help::subcommands);
    container
        .sub("HISTOGRAM", -2, "7.0.0", flags, "[command [command ...]]")
        .tips(tips)
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = commands with statistics")
        .summary("Returns latency histograms of commands.")
        .run(this::latencyHistogram);
    container
        .sub("HISTORY", 3, "2.8.13", flags, "event")
        .tips(tips)
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Returns the latency spikes of an event with their times.")
        .run(this::latencyHistory);
    container
        .sub("LATEST", 2, "2.8.13", flags)
        .tips(tips)
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Returns the latest latency spike of every event.")
        .run(this::latencyLatest);
    container
        .sub("RESET", -2, "2.8.13", flags, "[event [event ...]]")
        .tips("request_policy:all_nodes", "response_policy:agg_sum")
        .complexity("O(1)")
        .summary("Deletes the latency spikes of some or all events.")
        .run(this::latencyReset);
    return container;
  }

  private CommandDefinition memory() {
    String[] tips = {
      "nondeterministic_output", "request_policy:all_shards", "response_policy:special"
    };
    CommandDefinition container =
        row("MEMORY", -2, "server", "4.0.0", 0).summary("Diagnoses memory use.").container();
    container
        .sub("DOCTOR", 2, "4.0.0", 0)
        .tips(tips)
        .complexity("O(1)")
        .summary("Reports memory problems in plain words.")
        .run((request, out) -> out.verbatim("txt", Bytes.utf8(MemoryReport.doctor(sources))));
    container.help("4.0.0").run(Help::subcommands);
    container
        .sub("MALLOC-STATS", 2, "4.0.0", 0)
        .tips(tips)
        .complexity("depends on how much memory is allocated")
        .summary("Returns the statistics of the allocator.")
        .run((request, out) -> out.verbatim("txt", Bytes.utf8(MemoryReport.allocator(sources))));
    container
        .sub("PURGE", 2, "4.0.0", 0)
        .tips("request_policy:all_shards", "response_policy:all_succeeded")
        .complexity("depends on how much memory is allocated")
        .summary("Returns unused memory to the operating system.")
        .run(this::memoryPurge);
    container
        .sub("STATS", 2, "4.0.0", 0)
        .tips(tips)
        .complexity("O(1)")
        .summary("Returns memory use by purpose.")
        .run(
            (request, out) ->
                MemoryReport.stats(sources, Authorization.visibleDatabases(request), out));
    container
        .sub("USAGE", -3, "4.0.0", READONLY, "key [SAMPLES count]")
        .keys(2, 2, 1, "RO")
        .ignoresValues()
        .complexity("O(N), N = samples")
        .summary("Estimates how many bytes a key and its value use.")
        .run(this::memoryUsage);
    return container;
  }

  private void latencyGraph(Request request, RespWriter out) {
    LatencyMonitor.Series series =
        sources.context().telemetry().latency().all().get(request.text(2));
    if (series == null) {
      throw new CommandError("ERR No samples available for event '" + request.text(2) + "'");
    }
    long now = request.clock().millis() / 1000;
    out.verbatim("txt", Bytes.utf8(LatencyReport.graph(request.text(2), series, now)));
  }

  private void latencyHistogram(Request request, RespWriter out) {
    StatsSnapshot totals = sources.context().telemetry().counters().totals();
    Map<String, LatencyHistogram> found = new LinkedHashMap<>();
    if (request.argc() == 2) {
      sources.context().commands().all().forEach(command -> addCounts(totals, command, found));
    }
    for (int i = 2; i < request.argc(); i++) {
      CommandSpec command = sources.context().commands().find(request.text(i));
      if (command != null) {
        addCounts(totals, command, found);
        command.subcommands().values().forEach(sub -> addCounts(totals, sub, found));
      }
    }
    out.map(found.size());
    found.forEach(
        (name, counts) -> {
          out.bulk(name);
          out.map(2);
          out.bulk("calls");
          out.integer(counts.total());
          out.bulk("histogram_usec");
          List<Long> steps = new ArrayList<>();
          counts.cumulative(
              (micros, calls) -> {
                steps.add(micros);
                steps.add(calls);
              });
          out.map(steps.size() / 2);
          steps.forEach(out::integer);
        });
  }

  private static void addCounts(
      StatsSnapshot totals, CommandSpec command, Map<String, LatencyHistogram> to) {
    LatencyHistogram counts = totals.latencies(command);
    if (counts != null) {
      to.put(command.fullName(), counts);
    }
  }

  private void latencyHistory(Request request, RespWriter out) {
    LatencyMonitor.Series series =
        sources.context().telemetry().latency().all().get(request.text(2));
    if (series == null) {
      out.array(0);
      return;
    }
    out.array(series.samples().size());
    for (LatencyMonitor.Sample sample : series.samples()) {
      out.array(2);
      out.integer(sample.seconds());
      out.integer(sample.millis());
    }
  }

  private void latencyLatest(Request request, RespWriter out) {
    Map<String, LatencyMonitor.Series> all = sources.context().telemetry().latency().all();
    out.array(all.size());
    all.forEach(
        (event, series) -> {
          LatencyMonitor.Sample last = series.samples().getLast();
          out.array(4);
          out.bulk(event);
          out.integer(last.seconds());
          out.integer(last.millis());
          out.integer(series.maxMillis());
        });
  }

  private void latencyReset(Request request, RespWriter out) {
    LatencyMonitor latency = sources.context().telemetry().latency();
    long forgotten = request.argc() == 2 ? latency.resetAll() : 0;
    for (int i = 2; i < request.argc(); i++) {
      forgotten += latency.reset(request.text(i)) ? 1 : 0;
    }
    out.integer(forgotten);
  }

  /**
   * Implements MEMORY PURGE. It replies immediately, and free memory is returned to the OS within
   * seconds.
   */
  private void memoryPurge(Request request, RespWriter out) {
    sources.reclaimer().purge();
    out.ok();
  }

  private void memoryUsage(Request request, RespWriter out) {
    for (int i = 3; i < request.argc(); i++) {
      if (!request.is(i, "samples") || i + 1 >= request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      i++;
      if (request.integer(i) < 0) {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    Entry entry = request.key(2);
    if (!request.db().peek(entry)) {
      out.nil();
      return;
    }
    out.integer(request.db().partition(entry).bytesOf(entry));
  }

  private void monitor(Request request, RespWriter out) {
    if (request.session().isInTransaction()) {
      out.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
    } else if (!request.session().modes().isMonitor) {
      sources.context().telemetry().monitors().add(request.session());
      out.ok();
    }
  }
}
