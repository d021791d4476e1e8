package io.hydrion.execution.metrics;

import java.util.function.Consumer;

/**
 * A section of INFO, whose metrics also go to Prometheus.
 *
 * @param title such as {@code Stats}; in lower case it selects the section. Sections with the same
 *     title are merged.
 */
public record InfoSection(String title, Shown shown, Consumer<MetricSink> report) {
  /** When INFO includes a section that was not requested by name. */
  public enum Shown {
    BY_DEFAULT,
    WITH_ALL,
    ON_REQUEST
  }

  /** Whether an argument of INFO, in lower case, asks for this section. */
  public boolean isSelectedBy(String word) {
    return switch (word) {
      case "default" -> shown == Shown.BY_DEFAULT;
      case "all", "everything" -> shown != Shown.ON_REQUEST;
      default -> title.equalsIgnoreCase(word);
    };
  }
}
