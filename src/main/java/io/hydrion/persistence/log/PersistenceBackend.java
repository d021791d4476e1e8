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

  /** Returns the directory for this backend's files, relative to {@code dir}. */
  default String directoryName(SettingsView settings) {
    return name();
  }

  /**
   * Returns a handle for this backend's append log, which need not exist. Must not change any file,
   * because a server also asks the backends that it does not use whether they have a log.
   *
   * @param disk encrypts the files if the settings demand that
   */
  LogDirectory directory(Disk disk, SettingsView settings);
}
