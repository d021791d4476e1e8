package io.hydrion.execution.metrics;

/** Receives the state of a server; INFO takes the fields, and Prometheus the samples. */
public interface MetricSink {
  /** The fields that follow belong to this section. */
  default void section(String title) {}

  /** A field of INFO that is no metric. */
  default void field(String name, Object value) {}

  /**
   * A sample that is no field of INFO.
   *
   * @param value a number, or its text
   * @param labels name, value, name, value
   */
  default void sample(MetricFamily metric, Object value, String... labels) {}

  /** The totals of a summary, after its quantiles. */
  default void totals(MetricFamily metric, long sum, long count, String... labels) {}

  /** A metric that is both a field and a sample. */
  default void put(MetricFamily metric, Object value) {
    field(metric.field(), value);
    sample(metric, value);
  }

  /** Whether something has worked: ok or err, 1 or 0. */
  default void status(MetricFamily metric, boolean isOk) {
    field(metric.field(), isOk ? "ok" : "err");
    sample(metric, isOk ? 1 : 0);
  }
}
