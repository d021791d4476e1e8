package io.hydrion.persistence.log;

import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;

/**
 * A format of the append log, which {@code log-format} chooses by name. Implementations are found
 * by {@link java.util.ServiceLoader}, and keep no state.
 */
public interface PersistenceBackend {
  /** The value of {@code log-format} that chooses this backend. */
  String name();

  /** The folder of its files, relative to {@code dir}. */
  default String directoryName(SettingsView settings) {
    return name();
  }

  /**
   * The log in that folder, which need not exist. Changes no file: a server also asks the backends
   * that it does not use whether they have a log.
   *
   * @param disk encrypts the files if the settings demand that
   */
  LogDirectory directory(Disk disk, SettingsView settings);
}
