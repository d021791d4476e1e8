package io.hydrion.command.info;

import static io.hydrion.config.Directives.LATENCY_MONITOR_THRESHOLD;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.LatencyMonitor;
import io.hydrion.execution.metrics.PauseLog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** Human-readable reports of the latency monitor. */
final class LatencyReport {
  private static final int COLUMNS_MAX = 80;
  private static final int ROWS = 4;
  private static final int CAUSES_MAX = 3;
  private static final int RECENT_SECONDS = 300;

  private LatencyReport() {}

  static String doctor(ServerContext context) {
    Map<String, LatencyMonitor.Series> all = context.telemetry().latency().all();
    long threshold = context.settings().get(LATENCY_MONITOR_THRESHOLD);
    String scope =
        threshold > 0
            ? "Commands are recorded here if they take at least " + threshold + " ms."
            : "Commands are recorded here only after CONFIG SET latency-monitor-threshold"
                + " <milliseconds>.";
    scope += " INFO.SLOW shows the pauses, slow commands, hot keys and large keys of all nodes.\n";
    if (all.isEmpty()) {
      return "No delay has been recorded.\n" + scope;
    }
    StringBuilder text = new StringBuilder("Recorded delays:\n\n");
    long now = context.clock().millis() / 1000;
    int number = 1;
    for (Map.Entry<String, LatencyMonitor.Series> entry : all.entrySet()) {
      List<LatencyMonitor.Sample> samples = entry.getValue().samples();
      double mean = samples.stream().mapToLong(LatencyMonitor.Sample::millis).average().orElse(0);
      long span = samples.getLast().seconds() - samples.getFirst().seconds();
      text.append(number++).append(". ").append(entry.getKey()).append(": ");
      text.append(samples.size()).append(samples.size() == 1 ? " delay" : " delays");
      text.append(" of ").append(Math.round(mean)).append(" ms on average");
      if (samples.size() > 1) {
        text.append(", one every ").append(span / (samples.size() - 1)).append(" s");
      }
      text.append("; the worst took ").append(entry.getValue().maxMillis()).append(" ms.\n");
      samples.stream()
          .filter(sample -> !sample.cause().isEmpty())
          .sorted(Comparator.comparingLong(LatencyMonitor.Sample::millis).reversed())
          .limit(CAUSES_MAX)
          .forEach(sample -> text.append("   ").append(describe(sample, now)).append('\n'));
    }
    text.append("\nWhat to look at:\n\n");
    all.keySet().stream()
        .flatMap(event -> advice(event).stream())
        .distinct()
        .forEach(advice -> text.append("- ").append(advice).append('\n'));
    return text.append('\n').append(scope).toString();
  }

  private static List<String> advice(String event) {
    String slowLog =
        "SLOWLOG GET names the commands that took long; set slowlog-log-slower-than low enough to"
            + " catch them.";
    String walks =
        "Commands that walk whole keyspaces or big values take time in proportion to their size;"
            + " prefer the SCAN family to KEYS, SMEMBERS and HGETALL.";
    return switch (event) {
      case "command" -> List.of(slowLog, walks);
      case "fast-command" ->
          List.of(
              slowLog,
              walks,
              "Fast commands that are slow point at the machine or the garbage collector:"
                  + " INFO.SLOW PAUSES lists the pauses of the process.");
      case "cpu-throttling" -> List.of("Raise the CPU limit of the container, or remove it.");
      case "event-loop-stall" ->
          List.of(
              "The other clients of that event loop had to wait. INFO.SLOW COMMANDS names slow"
                  + " commands and their users.");
      case "gc-pause" ->
          List.of(
              "Garbage collections take long if the process lacks CPU or memory. Check"
                  + " heap_used in INFO memory, and that the machine does not swap.");
      case "process-pause" ->
          List.of(
              "Check the machine: other busy processes, swap, and snapshots or migrations of a"
                  + " virtual machine.");
      case "expire-cycle" ->
          List.of("Many keys expire at the same time; add random jitter to their TTLs.");
      case "eviction-cycle" ->
          List.of("Memory is at maxmemory and writes come faster than keys can be evicted.");
      default -> List.of("LATENCY HISTORY " + event + " has the times.");
    };
  }

  /**
   * Returns a warning for each latency monitor event that has had a spike in the last five minutes.
   * Short pauses do not count, since they are recorded without anybody asking.
   */
  static List<HealthWarning> warnings(ServerContext context) {
    List<HealthWarning> found = new ArrayList<>();
    long now = context.clock().millis() / 1000;
    for (var entry : context.telemetry().latency().all().entrySet()) {
      String event = entry.getKey();
      long least = PauseLog.isPause(event) ? PauseLog.LONG_MILLIS : 0;
      entry.getValue().samples().reversed().stream()
          .filter(sample -> now - sample.seconds() < RECENT_SECONDS && sample.millis() >= least)
          .findFirst()
          .map(
              last ->
                  HealthWarning.warning(
                      "latency",
                      "The event " + event + " took " + describe(last, now),
                      String.join(" ", advice(event))))
          .ifPresent(found::add);
    }
    return found;
  }

  private static String describe(LatencyMonitor.Sample sample, long nowSeconds) {
    String cause = sample.cause().isEmpty() ? "" : ": " + sample.cause();
    return "%s ms, %s ago%s.".formatted(sample.millis(), age(nowSeconds - sample.seconds()), cause);
  }

  /**
   * Draws spikes as columns, oldest first: the higher the column, the longer the delay. The age of
   * each spike is written vertically below its column.
   */
  static String graph(String event, LatencyMonitor.Series series, long nowSeconds) {
    List<LatencyMonitor.Sample> all = series.samples();
    List<LatencyMonitor.Sample> shown =
        all.subList(Math.max(0, all.size() - COLUMNS_MAX), all.size());
    long high = shown.stream().mapToLong(LatencyMonitor.Sample::millis).max().orElse(0);
    long low = shown.stream().mapToLong(LatencyMonitor.Sample::millis).min().orElse(0);
    StringBuilder text = new StringBuilder(event);
    text.append(" - high ").append(high).append(" ms, low ").append(low);
    text.append(" ms (all time high ").append(series.maxMillis()).append(" ms)\n");
    text.append("-".repeat(COLUMNS_MAX)).append('\n');
    String marks = "_o#";
    int steps = ROWS * marks.length();
    for (int row = ROWS - 1; row >= 0; row--) {
      for (LatencyMonitor.Sample sample : shown) {
        long range = Math.max(1, high - low);
        int step = (int) Math.min(steps - 1, (sample.millis() - low) * steps / range);
        int mark = step - row * marks.length();
        text.append(mark < 0 ? ' ' : mark < marks.length() ? marks.charAt(mark) : '|');
      }
      text.append('\n');
    }
    text.append('\n');
    List<String> ages = shown.stream().map(sample -> age(nowSeconds - sample.seconds())).toList();
    int longest = ages.stream().mapToInt(String::length).max().orElse(0);
    for (int i = 0; i < longest; i++) {
      for (String age : ages) {
        text.append(i < age.length() ? age.charAt(i) : ' ');
      }
      text.append('\n');
    }
    return text.toString();
  }

  private static String age(long seconds) {
    if (seconds < 60) {
      return seconds + "s";
    } else if (seconds < 3600) {
      return seconds / 60 + "m";
    }
    return seconds < 86400 ? seconds / 3600 + "h" : seconds / 86400 + "d";
  }
}
