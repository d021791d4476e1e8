package io.hydrion.reference;

import static io.hydrion.reference.Page.quoted;

import io.hydrion.execution.metrics.MetricFamily;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Generates the reference page of the Prometheus metrics. */
final class MetricsPage {
  private MetricsPage() {}

  static String page() throws IOException, ReflectiveOperationException {
    Page page =
        new Page("Metrics", "the constants of type MetricFamily")
            .paragraph(
                """
                `GET /metrics` on the HTTP port has these metrics for Prometheus. They are named as redis_exporter names
                them, so its dashboards work; `jvm_*` have the names of Prometheus's Java client. [Monitoring](../operate/monitoring.md) says which ones to watch.

                Those of replicas, clusters, stores and the GPU appear only where they apply. `redis_store_*` have the label
                `store`. Most metrics are also fields of INFO or STORE.INFO, without `redis_`; the last column has the name
                of the field where it differs.
                """)
            .table("metric", "type", "meaning", "field");
    List<String> unused = new ArrayList<>();
    for (MetricFamily metric : declared()) {
      String name = quoted(metric.prometheusName());
      if (metric.help().startsWith("Always 0")) {
        unused.add(name);
      } else {
        page.row(
            name,
            metric.type().name().toLowerCase(Locale.ROOT),
            metric.help(),
            metric.field().equals(metric.exportedName()) ? "" : quoted(metric.field()));
      }
    }
    return page.heading(2, "Always 0")
        .paragraph("These exist only for dashboards that were made for Redis:")
        .paragraph(String.join(",\n", unused))
        .toString();
  }

  /** Finds the {@code MetricFamily} constants of all classes. */
  private static List<MetricFamily> declared() throws IOException, ReflectiveOperationException {
    List<MetricFamily> metrics = new ArrayList<>();
    for (Map.Entry<String, String> source : Sources.read().entrySet()) {
      if (source.getValue().contains("MetricFamily") && !source.getKey().endsWith("-info")) {
        for (Field field : Class.forName(source.getKey()).getDeclaredFields()) {
          if (Modifier.isStatic(field.getModifiers())
              && MetricFamily.class.isAssignableFrom(field.getType())) {
            field.setAccessible(true);
            metrics.add((MetricFamily) field.get(null));
          }
        }
      }
    }
    metrics.sort(Comparator.comparing(MetricFamily::prometheusName));
    return metrics;
  }
}
