package io.hydrion.durability;

import static io.hydrion.config.Directives.DIR;

import io.hydrion.config.Settings;
import io.hydrion.persistence.aof.AofBackend;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.persistence.log.PersistenceBackends;
import io.hydrion.persistence.wal.WalBackend;
import io.hydrion.util.io.Disk;
import java.io.IOException;

/**
 * Keeps a server without a plug-in from overlooking that plug-in's append log. An empty file such
 * as {@code deflate.log-format} tells of the log.
 */
final class PlugInLogs {
  private static final String SUFFIX = ".log-format";

  private PlugInLogs() {}

  /** Records that a backend is about to write a log, unless every server knows its format. */
  static void mark(Disk disk, Settings settings, PersistenceBackend backend) throws IOException {
    if (!(backend instanceof AofBackend || backend instanceof WalBackend)) {
      disk.append(settings.resolve(backend.name() + SUFFIX)).close();
      disk.syncDirectory(settings.get(DIR));
    }
  }

  /** Fails if a plug-in that is not on the class path has written a log. */
  static void requireKnown(Disk disk, Settings settings) throws IOException {
    for (String file : disk.list(settings.get(DIR))) {
      if (file.endsWith(SUFFIX)
          && PersistenceBackends.ALL.stream().noneMatch(it -> file.equals(it.name() + SUFFIX))) {
        throw new IOException(
            "There is an append log in the format '%s'. Add its plug-in to the class path, or delete %s to give up its data"
                .formatted(file.substring(0, file.length() - SUFFIX.length()), file));
      }
    }
  }
}
