package io.hydrion.persistence.wal;

import static io.hydrion.config.Directives.WAL_CHECKPOINTS;
import static io.hydrion.config.Directives.WAL_DIRNAME;

import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;

/** The persistence backend for {@code log-format wal}. */
public final class WalBackend implements PersistenceBackend {
  @Override
  public String name() {
    return "wal";
  }

  @Override
  public String directoryName(SettingsView settings) {
    return settings.text(WAL_DIRNAME.name());
  }

  @Override
  public LogDirectory directory(Disk disk, SettingsView settings) {
    return new WalDirectory(
        disk,
        settings.resolve(directoryName(settings)),
        Integer.parseInt(settings.text(WAL_CHECKPOINTS.name())));
  }
}
