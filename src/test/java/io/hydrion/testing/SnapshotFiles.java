package io.hydrion.testing;

import static io.hydrion.testing.KeptServers.run;

import io.hydrion.Hydrion;
import io.hydrion.engine.Engine;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.store.Entry;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/** Writes snapshots of a server into folders of a directory, and loads them again. */
public record SnapshotFiles(Engine engine, Path directory) {
  /**
   * Key usage data that reports no idle times or access frequencies, which these tests do not need.
   */
  public static final Snapshot.Usage USAGE =
      new Snapshot.Usage() {
        @Override
        public long idleSeconds(int database, Entry entry) {
          return -1;
        }

        @Override
        public int frequency(int database, Entry entry) {
          return -1;
        }
      };

  public Snapshot begin() {
    return Objects.requireNonNull(
        Snapshot.begin(engine.context().keyspace(), true, USAGE, () -> {}));
  }

  public Path write(Snapshot snapshot, String name) {
    try {
      Path path = Files.createDirectories(directory.resolve(name)).resolve("dump.rdb");
      try (Disk.Output output = new FileDisk().create(path)) {
        RdbFileWriter writer = new RdbFileWriter(output, true);
        writer.head(snapshot.version());
        snapshot.write(writer);
        writer.finish();
      }
      return path.getParent();
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  public String digest(Path of) {
    try (Hydrion server = Hydrion.start(KeptServers.config(of), engine.context().clock())) {
      return run(server.client(), "DEBUG", "DIGEST");
    }
  }
}
