package io.hydrion.config.value;

/** The values of {@code logfile-format}. */
public enum LogFormat {
  /** Plain-text log lines in Redis's format. */
  PLAIN,
  /** JSON lines in the Elastic Common Schema. */
  ECS
}
