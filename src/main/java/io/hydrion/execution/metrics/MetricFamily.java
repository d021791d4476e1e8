package io.hydrion.execution.metrics;

/**
 * The name, type and meaning of a metric. Those of the core are the constants of {@link Metric}.
 */
public interface MetricFamily {
  /** The metric types of Prometheus. */
  enum Type {
    GAUGE,
    COUNTER,
    SUMMARY,
    HISTOGRAM
  }

  /** Returns the metric's field name in INFO. */
  String field();

  /** Returns the metric's Prometheus name, without the {@code redis_} prefix. */
  String exportedName();

  /** Returns the metric's whole Prometheus name. */
  default String prometheusName() {
    return "redis_" + exportedName();
  }

  Type type();

  String help();

  /** A value that goes up and down. */
  static MetricFamily gauge(String field, String help) {
    return new Declared(field, field, Type.GAUGE, help);
  }

  /** A value that only grows. For Prometheus, its name ends in {@code _total}. */
  static MetricFamily counter(String field, String help) {
    return new Declared(field, field + "_total", Type.COUNTER, help);
  }

  /** A metric declared outside the {@link Metric} enum. */
  record Declared(String field, String exportedName, Type type, String help)
      implements MetricFamily {}
}
