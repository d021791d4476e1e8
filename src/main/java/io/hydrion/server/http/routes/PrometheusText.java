package io.hydrion.server.http.routes;

import io.hydrion.metrics.Metric;
import io.hydrion.metrics.MetricSink;
import io.hydrion.util.text.Printable;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Metrics in Prometheus's text format, each with all its samples in one place. */
final class PrometheusText implements MetricSink {
  private final Map<Metric, StringBuilder> metrics = new EnumMap<>(Metric.class);

  /** Peers choose some labels, and a series that occurs twice makes the whole text invalid. */
  private final Set<String> series = new HashSet<>();

  @Override
  public void sample(Metric metric, Object value, String... labels) {
    add(metric, "", value, labels);
  }

  @Override
  public void totals(Metric metric, long sum, long count, String... labels) {
    add(metric, "_sum", sum, labels);
    add(metric, "_count", count, labels);
  }

  private static StringBuilder head(Metric metric) {
    String type = metric.type.name().toLowerCase(Locale.ROOT);
    return new StringBuilder("# HELP " + metric.prometheusName + " " + metric.help + "\n")
        .append("# TYPE " + metric.prometheusName + " " + type + "\n");
  }

  private void add(Metric metric, String suffix, Object value, String... labels) {
    StringBuilder text = new StringBuilder(metric.prometheusName).append(suffix);
    for (int i = 0; i < labels.length; i += 2) {
      text.append(i == 0 ? '{' : ',').append(labels[i]).append("=\"");
      text.append(escaped(labels[i + 1])).append('"');
    }
    String name = text.append(labels.length == 0 ? " " : "} ").toString();
    if (series.add(name)) {
      metrics.computeIfAbsent(metric, PrometheusText::head).append(name).append(value).append('\n');
    }
  }

  private static String escaped(String label) {
    return Printable.line(label.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n"));
  }

  @Override
  public String toString() {
    return String.join("", metrics.values());
  }
}
