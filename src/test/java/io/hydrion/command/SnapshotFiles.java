package io.hydrion.command;

import static io.hydrion.command.KeptServers.run;

import io.hydrion.Hydrion;
import io.hydrion.engine.Engine;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.store.Entry;
import io.hydrion.util.Disk;
import io.hydrion.util.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/** Writes snapshots of a server into folders of a directory, and loads them again. */
record SnapshotFiles(Engine engine, Path directory) {
  /** Nobody asks how keys have been used. */
  static final Snapshot.Usage USAGE =
      new Snapshot.Usage() {
        @Override
        public long idleSeconds(Entry e) {
          return -1;
        }

        @Override
        public int frequency(Entry e) {
          return -1;
        }
      };

  Snapshot begin() {
    return Objects.requireNonNull(Snapshot.begin(engine.keyspace(), true, USAGE, () -> {}));
  }

  Path write(Snapshot snapshot, String name) {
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

  String digest(Path of) {
    try (Hydrion server = Hydrion.start(KeptServers.config(of), engine.clock())) {
      return run(server.client(), "DEBUG", "DIGEST");
    }
  }
}
