package io.hydrion.execution.metrics;

/** Receives the state of a server; INFO takes the fields, and Prometheus the samples. */
public interface MetricSink {
  /** The fields that follow belong to this section. */
  default void section(String title) {}

  /** Reports an INFO field that is not exported to Prometheus. */
  default void field(String name, Object value) {}

  /**
   * Reports a Prometheus sample that does not appear in INFO.
   *
   * @param value a number, or its text
   * @param labels alternating label names and values
   */
  default void sample(MetricFamily metric, Object value, String... labels) {}

  /** Whether the reader has some access to a key, so that a label may show its name. */
  default boolean mayName(int database, byte[] key) {
    return false;
  }

  /** Whether a label may show the name of an ACL user to the reader. */
  default boolean mayNameUser(String user) {
    return false;
  }

  /** Reports a cumulative bucket of a Prometheus histogram. The label {@code le} is its bound. */
  default void bucket(MetricFamily metric, long count, String... labels) {}

  /** Reports the sum and count of a Prometheus summary or histogram, after its other samples. */
  default void totals(MetricFamily metric, Number sum, long count, String... labels) {}

  /** Reports a metric both as an INFO field and as a Prometheus sample. */
  default void put(MetricFamily metric, Object value) {
    field(metric.field(), value);
    sample(metric, value);
  }

  /** Reports a status, as ok or err in INFO and as 1 or 0 for Prometheus. */
  default void status(MetricFamily metric, boolean isOk) {
    field(metric.field(), isOk ? "ok" : "err");
    sample(metric, isOk ? 1 : 0);
  }
}
