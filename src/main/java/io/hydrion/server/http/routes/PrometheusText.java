package io.hydrion.server.http.routes;

import io.hydrion.execution.metrics.MetricFamily;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.security.acl.User;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/** Metrics in Prometheus's text format, each with all its samples in one place. */
final class PrometheusText implements MetricSink {
  private final Map<String, StringBuilder> metrics = new LinkedHashMap<>();

  /**
   * The series written so far, used to skip duplicates. Peers control some label values, and a
   * duplicate series would invalidate the whole Prometheus response.
   */
  private final Set<String> series = new HashSet<>();

  private final User reader;
  private final boolean mayListUsers;

  PrometheusText(User reader, boolean mayListUsers) {
    this.reader = reader;
    this.mayListUsers = mayListUsers;
  }

  @Override
  public boolean mayNameUser(String user) {
    return mayListUsers || user.equals(reader.name());
  }

  @Override
  public boolean mayName(int database, byte[] key) {
    return reader.rules().allowKey(database, key);
  }

  @Override
  public void sample(MetricFamily metric, Object value, String... labels) {
    add(metric, "", value, labels);
  }

  @Override
  public void bucket(MetricFamily metric, long count, String... labels) {
    add(metric, "_bucket", count, labels);
  }

  @Override
  public void totals(MetricFamily metric, Number sum, long count, String... labels) {
    add(metric, "_sum", sum, labels);
    add(metric, "_count", count, labels);
  }

  private static StringBuilder head(String name, MetricFamily metric) {
    return new StringBuilder("# HELP " + name + " " + metric.help() + "\n")
        .append("# TYPE " + name + " " + Bytes.lower(metric.type().name()) + "\n");
  }

  private void add(MetricFamily metric, String suffix, Object value, String... labels) {
    String family = metric.prometheusName();
    StringBuilder text = new StringBuilder(family).append(suffix);
    for (int i = 0; i < labels.length; i += 2) {
      text.append(i == 0 ? '{' : ',').append(labels[i]).append("=\"");
      text.append(escaped(labels[i + 1])).append('"');
    }
    String name = text.append(labels.length == 0 ? " " : "} ").toString();
    if (series.add(name)) {
      metrics
          .computeIfAbsent(family, any -> head(family, metric))
          .append(name)
          .append(value)
          .append('\n');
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
