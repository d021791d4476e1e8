package io.hydrion.config;

import org.jspecify.annotations.Nullable;

/**
 * The position of a statement in the configuration.
 *
 * @param source what it was read from: "configuration file", "standard input", "environment",
 *     "command line" or "builder"
 * @param file the file's path, if the source is a file
 * @param line its line, starting at 1; 0 if the source has no lines
 * @param text the statement as it was written
 */
public record Origin(String source, @Nullable String file, int line, String text) {
  /** The file, with the line if it has lines; empty if the source is no file. */
  String location() {
    return file == null ? "" : file + (line > 0 ? ":" + line : "");
  }

  /** An error in the statement at this position. */
  public ConfigException error(String message) {
    return new ConfigException(message, this, null);
  }
}
