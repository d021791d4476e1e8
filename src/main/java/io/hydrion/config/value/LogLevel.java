package io.hydrion.config.value;

/** The minimum level of log messages. */
public enum LogLevel {
  DEBUG,
  VERBOSE,
  NOTICE,
  WARNING,
  ERROR,
  NOTHING
}
