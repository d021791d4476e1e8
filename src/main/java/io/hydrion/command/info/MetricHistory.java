package io.hydrion.command.info;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.metrics.LatencyHistogram;
import io.hydrion.execution.metrics.StatsCollector;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.replication.Replica;
import io.hydrion.util.Bytes;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.stream.IntStream;

/** Samples of the main metrics over the last hour, for INFO.HISTORY. Thread-safe. */
public final class MetricHistory {
  /*
   * The samples stay in memory, outside the budget. In keys, they would be replicated and evicted.
   */

  public static final int PERIOD_MILLIS = 2000;

  private static final int SAMPLES_MAX = 3_600_000 / PERIOD_MILLIS;

  /** Marks a metric that is missing from a sample. */
  private static final long NONE = -1;

  /**
   * The metrics in a sample. Each constant's lower-case name is its name in the INFO.HISTORY reply.
   */
  private enum Column {
    TIME,
    MILLIS,
    /**
     * The number of commands, excluding {@link #MONITORING} commands, which the latency percentiles
     * also exclude.
     */
    COMMANDS,
    /**
     * The number of monitoring commands, such as INFO, from any client; see {@link
     * CommandTrait#MONITORING}.
     */
    MONITORING,
    HITS,
    MISSES,
    EVICTED,
    EXPIRED,
    ERRORS,
    OOM_ERRORS,
    NET_IN,
    NET_OUT,
    P50_NS,
    P99_NS,
    CLIENTS,
    KEYS,
    MEMORY_LIMIT,
    MEMORY_CHARGED,
    MEMORY_KEYS,
    MEMORY_REPLICATION,
    MEMORY_CLIENTS,
    MEMORY_QUERIES,
    MEMORY_EVENTS,
    MEMORY_OTHER,
    LAG_BYTES
  }

  /** One point of the metrics history, with a value for each {@link Column}. */
  private static final class Sample {
    private final long[] values = new long[Column.values().length];

    long get(Column column) {
      return values[column.ordinal()];
    }

    void set(Column column, long value) {
      values[column.ordinal()] = value;
    }
  }

  private final InfoSources sources;
  private final Deque<Sample> samples = new ArrayDeque<>();

  /** The values of the cumulative counters at the previous sample. */
  private final Sample counters = new Sample();

  private LatencyHistogram latencies = LatencyHistogram.EMPTY;

  public MetricHistory(InfoSources sources) {
    this.sources = sources;
  }

  /** Adds a sample of what has happened since the last one. */
  public synchronized void sample() {
    ServerContext context = sources.context();
    Sample sample = new Sample();
    long now = context.clock().millis();
    sample.set(Column.TIME, now);
    count(sample, Column.MILLIS, sources.metrics().uptimeMillis(context.clock().nanos()));
    traffic(sample, context.telemetry().counters());
    count(sample, Column.EVICTED, sources.eviction().evictedKeys());
    count(sample, Column.ERRORS, context.telemetry().errors().total());
    count(sample, Column.OOM_ERRORS, context.telemetry().errors().total("OOM"));
    sample.set(Column.CLIENTS, context.sessions().size());
    sample.set(
        Column.KEYS,
        IntStream.range(0, context.keyspace().databases())
            .mapToLong(context.keyspace()::size)
            .sum());
    memory(sample, context.budget());
    sample.set(Column.LAG_BYTES, lag());
    while (!samples.isEmpty() && samples.getLast().get(Column.TIME) >= now) {
      samples.removeLast(); // drop future samples after the clock was set back
    }
    if (samples.size() == SAMPLES_MAX) {
      samples.removeFirst();
    }
    samples.addLast(sample);
  }

  /** Discards the metrics history, so that the next sample covers only new activity. */
  public synchronized void clear() {
    sample();
    samples.clear();
  }

  /**
   * Records a counter's increase since the last sample. A decrease means that the counter was
   * reset.
   */
  private void count(Sample sample, Column column, long total) {
    long before = counters.get(column);
    sample.set(column, total < before ? total : total - before);
    counters.set(column, total);
  }

  private void traffic(Sample sample, StatsCollector stats) {
    BitSet load = new BitSet();
    BitSet monitoring = new BitSet();
    for (CommandSpec command : sources.context().commands().all()) {
      (command.has(CommandTrait.MONITORING) ? monitoring : load).set(command.id());
    }
    count(sample, Column.COMMANDS, stats.sinceStart(thread -> thread.callsOf(load)));
    count(sample, Column.MONITORING, stats.sinceStart(thread -> thread.callsOf(monitoring)));
    count(sample, Column.HITS, stats.sinceStart(thread -> thread.keyspaceHits));
    count(sample, Column.MISSES, stats.sinceStart(thread -> thread.keyspaceMisses));
    count(sample, Column.EXPIRED, stats.sinceStart(thread -> thread.expiredKeys));
    count(sample, Column.NET_IN, stats.sinceStart(thread -> thread.netInputBytes));
    count(sample, Column.NET_OUT, stats.sinceStart(thread -> thread.netOutputBytes));
    LatencyHistogram recent = LatencyHistogram.EMPTY;
    if (sample.get(Column.COMMANDS) > 0) {
      LatencyHistogram before = latencies;
      latencies = stats.latenciesSinceStart(load);
      recent = latencies.minus(before);
    }
    sample.set(Column.P50_NS, recent.total() > 0 ? recent.percentileNanos(50) : NONE);
    sample.set(Column.P99_NS, recent.total() > 0 ? recent.percentileNanos(99) : NONE);
  }

  private static void memory(Sample sample, MemoryBudget budget) {
    sample.set(Column.MEMORY_LIMIT, budget.limit());
    sample.set(Column.MEMORY_CHARGED, budget.data());
    for (Part part : Part.values()) {
      Column column =
          switch (part) {
            case KEYS -> Column.MEMORY_KEYS;
            case BACKLOG, REPLICAS -> Column.MEMORY_REPLICATION;
            case CLIENTS, HTTP, UNAUTHENTICATED, WAITING, COMMANDS, RETAINED ->
                Column.MEMORY_CLIENTS;
            case QUERIES -> Column.MEMORY_QUERIES;
            case EVENTS, APPENDS -> Column.MEMORY_EVENTS;
            default -> Column.MEMORY_OTHER;
          };
      sample.set(column, sample.get(column) + budget.bytes(part));
    }
  }

  private long lag() {
    long offset = sources.replication().history().offset();
    return sources.replication().replicas().connected().stream()
        .filter(Replica::isOnline)
        .mapToLong(replica -> Math.max(0, offset - replica.acknowledged()))
        .max()
        .orElse(NONE);
  }

  private synchronized List<Sample> after(long millis) {
    return samples.stream().filter(sample -> sample.get(Column.TIME) > millis).toList();
  }

  /** Returns the number of OOM errors in the samples after the given time. */
  long oomErrors(long sinceMillis) {
    return after(sinceMillis).stream().mapToLong(sample -> sample.get(Column.OOM_ERRORS)).sum();
  }

  /** Writes the samples after the given time, as one array per metric. */
  public void writeTo(RespWriter out, long sinceMillis) {
    List<Sample> shown = after(sinceMillis);
    out.map(Column.values().length);
    for (Column column : Column.values()) {
      out.bulk(Bytes.lower(column.name()));
      out.array(shown.size());
      for (Sample sample : shown) {
        if (sample.get(column) == NONE) {
          out.nil();
        } else {
          out.integer(sample.get(column));
        }
      }
    }
  }
}
