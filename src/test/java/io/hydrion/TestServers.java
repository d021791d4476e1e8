package io.hydrion;

import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.config.Config;
import io.hydrion.config.Directives;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.engine.Modules;
import io.hydrion.engine.Server;
import io.hydrion.memory.NativeMemory;
import io.hydrion.module.ServerModule;
import io.hydrion.persistence.log.Journal;
import io.hydrion.server.Backend;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Starts embedded servers with injected test dependencies, such as the clock and the disk. */
public final class TestServers {
  private TestServers() {}

  public static Hydrion start(Config config, Clock clock, RandomGenerator random, Disk disk) {
    return new Hydrion(Server.start(config, clock, random, disk, null));
  }

  public static Hydrion start(Config config, Clock clock, @Nullable MetadataQuorum quorum) {
    return new Hydrion(
        Server.start(config, clock, Server.randomGenerator(), new FileDisk(), quorum));
  }

  /** Starts a server whose files are subject to the rules of Windows. */
  public static Hydrion start(Config config) {
    return start(config, new WindowsDisk());
  }

  public static Hydrion start(Config config, Disk disk) {
    return start(config, Clock.system(), Server.randomGenerator(), disk);
  }

  /** Starts a server that keeps its keys on the heap. All other test servers use native memory. */
  public static Hydrion startOnHeap(Config config) {
    return new Hydrion(
        Server.start(
            config,
            Modules.ALL,
            Clock.system(),
            Server.randomGenerator(),
            new FileDisk(),
            null,
            null));
  }

  public static Hydrion start(
      Config config, List<ServerModule> modules, @Nullable MetadataQuorum quorum) {
    return new Hydrion(
        Server.start(
            config,
            modules,
            Clock.system(),
            Server.randomGenerator(),
            new FileDisk(),
            quorum,
            null));
  }

  public static Hydrion start(Config config, List<ServerModule> modules, Clock clock, Disk disk) {
    return new Hydrion(
        Server.start(
            config, modules, clock, new SplittableRandom(1), disk, null, NativeMemory.open()));
  }

  public static Hydrion start(Config config, MetadataQuorum quorum) {
    return new Hydrion(
        Server.start(config, Clock.system(), Server.randomGenerator(), new FileDisk(), quorum));
  }

  /** Starts a process in a directory, with all its output in a file. */
  static Process startProcess(List<String> command, Path directory, Path out) throws IOException {
    return new ProcessBuilder(command)
        .directory(directory.toFile())
        .redirectErrorStream(true)
        .redirectOutput(out.toFile())
        .start();
  }

  public static Settings settings(Hydrion server) {
    return server.server.settings();
  }

  public static Engine engine(Hydrion server) {
    return server.server.engine();
  }

  public static Journal journal(Hydrion server) {
    return EngineParts.journal(engine(server));
  }

  public static Backend backend(Hydrion server) {
    return engine(server).backend();
  }

  /** Sets {@code cluster-proxy-port} to a free port. */
  public static Config.Builder withProxyPort(Config.Builder config) {
    return config.set("cluster-proxy-port", Integer.toString(TestPorts.free()));
  }

  public static int proxyPort(Hydrion server) {
    return backend(server).settings().get(Directives.CLUSTER_PROXY_PORT);
  }
}
