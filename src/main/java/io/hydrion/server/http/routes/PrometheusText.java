package io.hydrion.server.http.routes;

import java.util.Map;
import java.util.TreeMap;

/** Metrics in Prometheus's text format, each with all its samples in one place. */
final class PrometheusText {
  private static final String PREFIX = "redis_";

  private final Map<String, StringBuilder> metrics = new TreeMap<>();

  /**
   * Adds a sample of a gauge.
   *
   * @param labels name, value, name, value
   */
  void gauge(String name, String value, String... labels) {
    sample(name, "gauge", "", value, labels);
  }

  /** Adds a sample of a counter. */
  void counter(String name, String value, String... labels) {
    sample(name, "counter", "", value, labels);
  }

  /**
   * Adds a sample of a histogram or a summary.
   *
   * @param suffix {@code _sum}, {@code _count}, {@code _bucket}, or nothing for a quantile
   */
  void sample(String name, String type, String suffix, String value, String... labels) {
    StringBuilder text =
        metrics.computeIfAbsent(
            name, any -> new StringBuilder("# TYPE " + PREFIX + name + " " + type + "\n"));
    text.append(PREFIX).append(name).append(suffix);
    for (int i = 0; i < labels.length; i += 2) {
      text.append(i == 0 ? '{' : ',').append(labels[i]).append("=\"");
      text.append(escaped(labels[i + 1])).append('"');
    }
    text.append(labels.length == 0 ? " " : "} ").append(value).append('\n');
  }

  private static String escaped(String label) {
    return label.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
  }

  @Override
  public String toString() {
    return String.join("", metrics.values());
  }
}
