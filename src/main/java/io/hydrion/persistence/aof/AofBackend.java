package io.hydrion.persistence.aof;

import static io.hydrion.config.Directives.AOF_CHECKSUMS;
import static io.hydrion.config.Directives.APPENDDIRNAME;
import static io.hydrion.config.Directives.APPENDFILENAME;

import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.Disk;

/** The persistence backend for {@code log-format aof}. */
public final class AofBackend implements PersistenceBackend {
  @Override
  public String name() {
    return "aof";
  }

  @Override
  public String directoryName(SettingsView settings) {
    return settings.text(APPENDDIRNAME.name());
  }

  @Override
  public LogDirectory directory(Disk disk, SettingsView settings) {
    LogDirectory directory =
        new AofDirectory(
            disk,
            settings.resolve(""),
            directoryName(settings),
            settings.text(APPENDFILENAME.name()),
            settings.text(AOF_CHECKSUMS.name()).equals("yes"));
    directory.configure(settings);
    return directory;
  }
}
