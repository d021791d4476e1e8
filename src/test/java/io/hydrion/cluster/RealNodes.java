package io.hydrion.cluster;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.testing.KeptServers;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * The base class for tests of nodes with a real cluster bus and real files. A node that is
 * restarted under the same name reuses its directory.
 */
abstract class RealNodes {
  final List<Hydrion> servers = new ArrayList<>();
  private final String[] settings;
  @TempDir Path directory;

  /**
   * @param settings the directives for all nodes, as alternating names and values
   */
  RealNodes(String... settings) {
    this.settings = settings;
  }

  @AfterEach
  void closeAll() {
    servers.parallelStream().forEach(Hydrion::close);
  }

  Hydrion start(String name) throws IOException {
    return start(name, "");
  }

  Hydrion start(String name, String seeds) throws IOException {
    return start(name, new FileDisk(), "cluster-seeds", seeds);
  }

  Hydrion start(String name, Disk disk, String... more) throws IOException {
    Path home = Files.createDirectories(directory.resolve(name));
    List<String> all =
        new ArrayList<>(List.of("cluster-enabled", "yes", "repl-diskless-sync-delay", "0"));
    all.addAll(List.of(settings));
    servers.add(
        TestServers.start(KeptServers.config(home, more, all.toArray(String[]::new)), disk));
    return servers.getLast();
  }
}
