package io.hydrion.config.value;

/** The values of {@code logfile-format}. */
public enum LogFormat {
  /** Lines like Redis's. */
  PLAIN,
  /** JSON lines in the Elastic Common Schema. */
  ECS
}
