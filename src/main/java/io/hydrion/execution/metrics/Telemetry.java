package io.hydrion.execution.metrics;

import static io.hydrion.config.Directives.LATENCY_MONITOR_THRESHOLD;

import io.hydrion.config.Settings;
import io.hydrion.execution.metrics.CommandLog.Kind;
import io.hydrion.execution.pubsub.MessageSender;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.time.Clock;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Everything that observes running commands: statistics, command logs, latency monitor, MONITOR
 * clients. Thread-safe.
 */
public final class Telemetry {
  private final Settings settings;
  private final Clock clock;
  private final StatsCollector counters;
  private final Monitors monitors;
  private final HotKeys hotKeys;
  private final ErrorStats errors = new ErrorStats();
  private final Map<Kind, CommandLog> logs = new EnumMap<>(Kind.class);
  private final LatencyMonitor latency = new LatencyMonitor();
  private final PauseLog pauses;
  private final UserStats users;
  private final Map<Thread, LoopWatch> loops = new ConcurrentHashMap<>();

  public Telemetry(
      Settings settings,
      Clock clock,
      StatsCollector counters,
      Monitors monitors,
      HotKeys hotKeys,
      UserStats users) {
    this.users = users;
    pauses = new PauseLog(latency, clock);
    this.settings = settings;
    this.clock = clock;
    this.counters = counters;
    this.monitors = monitors;
    this.hotKeys = hotKeys;
    for (Kind kind : Kind.values()) {
      logs.put(kind, new CommandLog(settings, kind));
    }
  }

  public StatsCollector counters() {
    return counters;
  }

  public ErrorStats errors() {
    return errors;
  }

  public CommandLog log(Kind kind) {
    return Objects.requireNonNull(logs.get(kind));
  }

  public LatencyMonitor latency() {
    return latency;
  }

  public PauseLog pauses() {
    return pauses;
  }

  public UserStats users() {
    return users;
  }

  /** Has the stalls of the calling thread recorded, unless it already has a watch. */
  public void watchCurrentThread(LoopWatch watch) {
    loops.putIfAbsent(Thread.currentThread(), watch);
  }

  Map<Thread, LoopWatch> loops() {
    return loops;
  }

  public Monitors monitors() {
    return monitors;
  }

  public HotKeys hotKeys() {
    return hotKeys;
  }

  /** Reports an individually timed command to the slow log and the latency monitor. */
  public void ran(
      CommandSpec command, Arguments arguments, Session by, long nowMillis, long elapsedNanos) {
    if (!command.has(CommandFlags.SKIP_SLOWLOG)) {
      log(Kind.SLOW).add(arguments, by, nowMillis, elapsedNanos / 1000);
    } else if (command.has(CommandTrait.MONITORING)) {
      return; // a report that takes its time to measure has delayed nobody
    }
    took(command.has(CommandFlags.FAST) ? "fast-command" : "command", elapsedNanos);
  }

  /** Records the lengths of a command's request and reply, in bytes. */
  public void recordSizes(
      CommandSpec command,
      Arguments arguments,
      Session by,
      long nowMillis,
      long request,
      long reply) {
    if (!command.has(CommandFlags.SKIP_SLOWLOG)) {
      log(Kind.LARGE_REQUEST).add(arguments, by, nowMillis, request);
      log(Kind.LARGE_REPLY).add(arguments, by, nowMillis, reply);
    }
  }

  /** Records the duration of an event of the latency monitor. */
  public void took(String event, long elapsedNanos) {
    long threshold = settings.get(LATENCY_MONITOR_THRESHOLD);
    long millis = elapsedNanos / 1_000_000;
    if (threshold > 0 && millis >= threshold) {
      latency.add(event, new LatencyMonitor.Sample(clock.millis() / 1000, millis, ""));
    }
  }

  /** Shows a command to MONITOR clients. */
  public void feedMonitors(
      MessageSender messenger, CommandSpec command, Arguments arguments, Session by, int database) {
    monitors.feed(messenger, arguments, by, database, command);
  }
}
