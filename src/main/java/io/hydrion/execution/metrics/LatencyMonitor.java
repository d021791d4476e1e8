package io.hydrion.execution.metrics;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The latency monitor: for each kind of event, the spikes above latency-monitor-threshold, or the
 * pauses of the {@link PauseLog}. Thread-safe.
 */
public final class LatencyMonitor {
  private static final int SAMPLES_MAX = 160;

  /**
   * The highest latency spike within one second.
   *
   * @param cause empty unless it is a pause
   */
  public record Sample(long seconds, long millis, String cause) {}

  /** The latency spikes recorded for one kind of event. */
  public record Series(List<Sample> samples, long maxMillis) {}

  private static final class Events {
    final Deque<Sample> samples = new ArrayDeque<>();
    long max;
  }

  private final Map<String, Events> byEvent = new TreeMap<>();

  /** Records a spike. */
  public synchronized void add(String event, Sample sample) {
    Events events = byEvent.computeIfAbsent(event, name -> new Events());
    events.max = Math.max(events.max, sample.millis);
    Sample last = events.samples.peekLast();
    if (last != null && last.seconds() == sample.seconds) {
      if (sample.millis > last.millis()) {
        events.samples.removeLast();
        events.samples.addLast(sample);
      }
      return;
    }
    events.samples.addLast(sample);
    if (events.samples.size() > SAMPLES_MAX) {
      events.samples.removeFirst();
    }
  }

  /** All events and their spikes, oldest first. */
  public synchronized Map<String, Series> all() {
    Map<String, Series> copy = new TreeMap<>();
    byEvent.forEach(
        (event, events) ->
            copy.put(event, new Series(new ArrayList<>(events.samples), events.max)));
    return copy;
  }

  /** Removes an event's spikes; false when it has none. */
  public synchronized boolean reset(String event) {
    return byEvent.remove(event) != null;
  }

  /** Removes all spikes, and returns how many events had some. */
  public synchronized int resetAll() {
    int count = byEvent.size();
    byEvent.clear();
    return count;
  }
}
