package io.hydrion.execution.metrics;

import static io.hydrion.execution.metrics.MetricFamily.Type.GAUGE;
import static io.hydrion.execution.metrics.MetricFamily.Type.SUMMARY;

import io.hydrion.util.Bytes;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;

/** The metrics of the JVM, under the names that Prometheus's Java client gives them. */
public enum JvmMetric implements MetricFamily {
  JVM_GC_COLLECTION_SECONDS(SUMMARY, "Number and duration of garbage collections, by gc"),
  JVM_MEMORY_USED_BYTES(GAUGE, "Memory that the JVM uses, by area: heap or nonheap"),
  JVM_MEMORY_COMMITTED_BYTES(GAUGE, "Memory that the JVM has taken from the system, by area"),
  JVM_MEMORY_MAX_BYTES(GAUGE, "The limit of the JVM's memory, by area; -1: none"),
  JVM_THREADS_CURRENT(GAUGE, "Threads, without virtual ones");

  private final Type type;
  private final String help;

  JvmMetric(Type type, String help) {
    this.type = type;
    this.help = help;
  }

  /** Reports the current values, for Prometheus only. */
  public static void report(MetricSink out) {
    for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
      out.totals(
          JVM_GC_COLLECTION_SECONDS,
          collector.getCollectionTime() / 1e3,
          collector.getCollectionCount(),
          "gc",
          collector.getName());
    }
    report(out, "heap", ManagementFactory.getMemoryMXBean().getHeapMemoryUsage());
    report(out, "nonheap", ManagementFactory.getMemoryMXBean().getNonHeapMemoryUsage());
    out.sample(JVM_THREADS_CURRENT, ManagementFactory.getThreadMXBean().getThreadCount());
  }

  private static void report(MetricSink out, String area, MemoryUsage usage) {
    out.sample(JVM_MEMORY_USED_BYTES, usage.getUsed(), "area", area);
    out.sample(JVM_MEMORY_COMMITTED_BYTES, usage.getCommitted(), "area", area);
    out.sample(JVM_MEMORY_MAX_BYTES, usage.getMax(), "area", area);
  }

  @Override
  public String field() {
    return Bytes.lower(name());
  }

  @Override
  public String exportedName() {
    return field();
  }

  @Override
  public String prometheusName() {
    return field();
  }

  @Override
  public Type type() {
    return type;
  }

  @Override
  public String help() {
    return help;
  }
}
