package io.hydrion.testing;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A Hydrion and a real Redis, both empty and with the same settings. */
public final class SideBySide implements AutoCloseable {
  public final int redisPort;
  private final Hydrion hydrion;
  private final RealRedis redis;

  private SideBySide(Hydrion hydrion, RealRedis redis, int redisPort) {
    this.hydrion = hydrion;
    this.redis = redis;
    this.redisPort = redisPort;
  }

  public int hydrionPort() {
    return hydrion.port();
  }

  /** Starts a Hydrion server and a real Redis. */
  public static SideBySide start(Path directory) throws Exception {
    return start(directory, Config.builder(), List.of());
  }

  /** Starts Hydrion and a real Redis with the AOF enabled, each in its own subdirectory. */
  public static SideBySide startLogging(Path directory) throws Exception {
    Path own = Files.createDirectories(directory.resolve("hydrion"));
    Config.Builder config = Config.builder().dir(own);
    config.set("appendonly", "yes").set("aof-checksums", "no").set("save", "");
    Path theirs = Files.createDirectories(directory.resolve("redis"));
    return start(theirs, config, List.of("--appendonly", "yes", "--appendfsync", "no"));
  }

  private static SideBySide start(Path directory, Config.Builder config, List<String> more)
      throws Exception {
    int port = TestPorts.free();
    List<String> arguments = new ArrayList<>(more);
    arguments.addAll(List.of("--port", Integer.toString(port), "--bind", "127.0.0.1"));
    arguments.addAll(List.of("--save", "", "--enable-debug-command", "yes"));
    arguments.addAll(List.of("--enable-protected-configs", "yes"));
    RealRedis redis = RealRedis.start(directory, port, arguments.toArray(String[]::new));
    try {
      config.port(0).bind("127.0.0.1").set("shards", "4");
      config.set("enable-debug-command", "yes").set("enable-protected-configs", "yes");
      return new SideBySide(Hydrion.start(config.build()), redis, port);
    } catch (Throwable e) {
      redis.close();
      throw e;
    }
  }

  public static void close(@Nullable SideBySide servers) throws Exception {
    if (servers != null) {
      servers.close();
    }
  }

  @Override
  public void close() throws Exception {
    hydrion.close();
    redis.close();
  }
}
