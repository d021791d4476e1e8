package io.hydrion.execution.metrics;

/**
 * The name, type and meaning of a metric. Those of the core are the constants of {@link Metric}.
 */
public interface MetricFamily {
  /** The metric types of Prometheus. */
  enum Type {
    GAUGE,
    COUNTER,
    SUMMARY
  }

  /** Its name in INFO. */
  String field();

  /** Its name for Prometheus, which gets the prefix {@code redis_}. */
  String exportedName();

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

  /** A metric that is no constant of {@link Metric}. */
  record Declared(String field, String exportedName, Type type, String help)
      implements MetricFamily {}
}
