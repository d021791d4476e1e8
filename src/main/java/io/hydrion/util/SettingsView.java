package io.hydrion.util;

import java.nio.file.Path;

/** What a plug-in sees of a server's settings. Thread-safe. */
public interface SettingsView {
  /**
   * The current value of a directive, as CONFIG GET shows it.
   *
   * @throws IllegalArgumentException when there is no such directive
   */
  String text(String directive);

  /** A path of the configuration, made absolute against {@code dir}. */
  Path resolve(String path);
}
