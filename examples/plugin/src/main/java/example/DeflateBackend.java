package example;

import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;

/** {@code log-format deflate}: an append log whose writes are compressed. */
public final class DeflateBackend implements PersistenceBackend {
  @Override
  public String name() {
    return "deflate";
  }

  @Override
  public LogDirectory directory(Disk disk, SettingsView settings) {
    return new DeflateDirectory(disk, settings.resolve(directoryName(settings)));
  }
}
