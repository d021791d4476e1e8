package io.hydrion.execution.metrics;

import io.hydrion.util.time.Clock;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the times during which the process or an event loop could not serve its clients, and
 * passes them to the latency monitor. Thread-safe.
 */
public final class PauseLog {
  private static final Logger LOG = LoggerFactory.getLogger(PauseLog.class);

  /** A pause of this length is also a health warning, and a line in the server log. */
  public static final long LONG_MILLIS = 1000;

  /** The server log gets one line for each kind of pause in this time. */
  private static final long QUIET_SECONDS = 60;

  /** The kinds of pauses, which are events of the latency monitor. */
  public enum Kind {
    THROTTLING("cpu-throttling"),
    LOOP("event-loop-stall"),
    COLLECTION("gc-pause"),
    PROCESS("process-pause");

    public final String event;

    Kind(String event) {
      this.event = event;
    }
  }

  private final LatencyMonitor latency;
  private final Clock clock;
  private final long[] counts = new long[Kind.values().length];
  private final long[] totalMillis = new long[counts.length];
  private final long[] quietUntilSeconds = new long[counts.length];

  PauseLog(LatencyMonitor latency, Clock clock) {
    this.latency = latency;
    this.clock = clock;
  }

  /** Whether an event of the latency monitor is a kind of pause. */
  public static boolean isPause(String event) {
    return Arrays.stream(Kind.values()).anyMatch(kind -> kind.event.equals(event));
  }

  /** Records a pause that has just ended. Its cause must contain no data of users. */
  public synchronized void add(Kind kind, long nanos, String cause) {
    long millis = TimeUnit.NANOSECONDS.toMillis(nanos);
    long seconds = clock.millis() / 1000;
    counts[kind.ordinal()]++;
    totalMillis[kind.ordinal()] += millis;
    latency.add(kind.event, new LatencyMonitor.Sample(seconds, millis, cause));
    if (millis >= LONG_MILLIS && seconds >= quietUntilSeconds[kind.ordinal()]) {
      quietUntilSeconds[kind.ordinal()] = seconds + QUIET_SECONDS;
      LOG.warn("Clients had to wait for {} ms ({}): {}", millis, kind.event, cause);
    }
  }

  /** Reports the number and the total duration of the pauses since the start. */
  public synchronized void report(MetricSink out) {
    for (Kind kind : Kind.values()) {
      String[] labels = {"event_name", kind.event};
      out.sample(Metric.PAUSES_TOTAL, counts[kind.ordinal()], labels);
      out.sample(Metric.PAUSE_SECONDS_TOTAL, totalMillis[kind.ordinal()] / 1e3, labels);
    }
  }
}
