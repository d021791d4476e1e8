package io.hydrion.config;

import static io.hydrion.config.Directives.ACLFILE;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.LOGFILE;
import static io.hydrion.config.Directives.PIDFILE;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.UNIXSOCKET;

import io.hydrion.util.Bytes;
import io.hydrion.util.io.PidFile;
import io.hydrion.util.io.RedisProcess;
import io.hydrion.util.io.UnixSockets;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a server away from the files of a running Redis, which it would replace or delete if it
 * were started with the same configuration file.
 */
public final class FilesInUse {
  /*
   * Some files reveal that a Redis is using them: the data directory is its working directory, the
   * PID file and the last lines of its server log contain its PID, and its socket accepts
   * connections. The ACL file reveals nothing, nor does the directory of a process that the OS
   * hides from us. These count as in use if our configuration file names them and a Redis appears
   * to run with that file. The port in its process title is the only sign of that where Redis
   * cannot write its PID file. A wrong match refuses a start, while a missed one would lose data.
   */

  private static final List<Directive<String>> FILES =
      List.of(PIDFILE, UNIXSOCKET, LOGFILE, ACLFILE);
  private static final int LOG_TAIL_BYTES = 4096;

  private final Settings settings;

  /** One line of the error message for each directive that conflicts with a running server. */
  private final Map<String, String> conflicts = new TreeMap<>();

  private boolean isInferred;

  FilesInUse(Settings settings, List<RedisProcess> running) {
    this.settings = settings;
    running.forEach(this::findObserved);
    forEachUserOf(settings.file(), running, this::findConfigured);
  }

  /**
   * Finds the running Redis processes that appear to use this configuration file, and passes each
   * to the action together with the file's parsed settings.
   */
  private static void forEachUserOf(
      @Nullable Path file,
      List<RedisProcess> running,
      BiConsumer<RedisProcess, ConfigLoader> action) {
    if (!running.isEmpty() && file != null && Files.isRegularFile(file)) {
      Path base = Path.of("").toAbsolutePath();
      ConfigLoader alone = new ConfigLoader(base, true);
      try {
        alone.file(file.toString(), null);
      } catch (ConfigException e) {
        // The file was edited after startup and no longer parses. Use the values read before the
        // error.
      }
      running.stream()
          .filter(redis -> runsWith(redis, file, alone, base))
          .forEach(redis -> action.accept(redis, alone));
    }
  }

  /** Fails if CONFIG REWRITE would replace the configuration file of a running Redis. */
  static void checkRewrite(Path file) throws IOException {
    List<RedisProcess> users = new ArrayList<>();
    forEachUserOf(file, RedisProcess.all(), (redis, values) -> users.add(redis));
    if (!users.isEmpty()) {
      throw new IOException(
          "it is used by " + name(users.getFirst()) + "; start Hydrion with a copy");
    }
  }

  /**
   * Checks the settings of a server that is about to start.
   *
   * @throws ConfigException with the options to change
   */
  public static void checkStart(Settings settings) {
    boolean hasFiles = !settings.isDirectoryTemporary() || settings.file() != null;
    FilesInUse files = new FilesInUse(settings, hasFiles ? RedisProcess.all() : List.of());
    Path socket = files.path(UNIXSOCKET);
    if (socket != null && UnixSockets.isInUse(socket)) {
      files.add(UNIXSOCKET, socket, "another server");
    }
    files.requireNone();
  }

  /** As {@link #checkStart}, for a server that may already be listening on its socket. */
  public static void checkConfiguration(Settings settings) {
    new FilesInUse(settings, RedisProcess.all()).requireNone();
  }

  /** Why CONFIG SET must not move a server to the directory in its settings; null if it may. */
  public static @Nullable String refuseDirectory(Settings settings) {
    return RedisProcess.all().stream()
            .anyMatch(redis -> isSame(redis.directory(), settings.get(DIR)))
        ? "Changing directory: another server uses this directory"
        : null;
  }

  private void findObserved(RedisProcess redis) {
    if (isSame(redis.directory(), settings.get(DIR))) {
      add(DIR, settings.get(DIR), name(redis));
    }
    Path pidFile = path(PIDFILE);
    if (pidFile != null && new PidFile(pidFile).read() == redis.pid()) {
      add(PIDFILE, pidFile, name(redis));
    }
    Path file = path(LOGFILE);
    if (file != null && ("\n" + tail(file)).contains("\n" + redis.pid() + ":")) {
      add(LOGFILE, file, name(redis));
    }
  }

  /**
   * Whether a Redis appears to have been started with a configuration file.
   *
   * @param alone the values of that file, without our own options
   * @param base the directory that applies if the file sets no absolute {@code dir}
   */
  private static boolean runsWith(RedisProcess redis, Path file, ConfigLoader alone, Path base) {
    Path directory = alone.get(DIR);
    Path actual = redis.directory();
    if (actual != null && !isSame(actual, directory) && !isSame(base, directory)) {
      return false;
    }
    return new PidFile(directory.resolve(alone.get(PIDFILE))).read() == redis.pid()
        || redis.words().contains(file.toAbsolutePath().toString())
        || Stream.of(PORT, TLS_PORT)
            .filter(port -> alone.isGiven(port) && alone.get(port) != 0)
            .map(port -> ":" + alone.get(port))
            .anyMatch(end -> redis.words().stream().anyMatch(word -> word.endsWith(end)));
  }

  private void findConfigured(RedisProcess redis, ConfigLoader alone) {
    int observed = conflicts.size();
    Path directory = Objects.requireNonNullElse(redis.directory(), alone.get(DIR));
    if (isSame(directory, settings.get(DIR))) {
      add(DIR, settings.get(DIR), name(redis));
    }
    for (Directive<String> directive : FILES) {
      Path own = path(directive);
      if (own != null
          && (directive == UNIXSOCKET || (Files.isRegularFile(own) && !own.startsWith("/dev")))
          && isSame(directory.resolve(alone.get(directive)), own)) {
        add(directive, own, name(redis));
      }
    }
    isInferred |= conflicts.size() > observed;
  }

  private static String name(RedisProcess redis) {
    return "the Redis or Valkey with process ID " + redis.pid();
  }

  private @Nullable Path path(Directive<String> directive) {
    String name = settings.get(directive);
    return name.isEmpty() ? null : settings.resolveExternal(name);
  }

  private void add(Directive<?> directive, Path path, String user) {
    String remedy = directive == ACLFILE ? "; use a copy" : "";
    conflicts.putIfAbsent(
        directive.name(), "  --%s: %s is used by %s%s".formatted(directive, path, user, remedy));
  }

  void requireNone() {
    if (!conflicts.isEmpty()) {
      throw new ConfigException(
          "Hydrion would replace or delete the files of a running server."
              + " Give it paths of its own with these options:\n"
              + String.join("\n", conflicts.values())
              + (isInferred
                  ? "\n"
                      + "If that server does not use this configuration file, change port and"
                      + " pidfile in the file."
                  : ""));
    }
  }

  private static boolean isSame(@Nullable Path theirs, Path own) {
    try {
      return theirs != null && Files.isSameFile(theirs, own);
    } catch (IOException missing) {
      return false;
    }
  }

  private static String tail(Path log) {
    if (!Files.isRegularFile(log) || log.startsWith("/dev")) {
      return "";
    }
    try (RandomAccessFile file = new RandomAccessFile(log.toFile(), "r")) {
      byte[] tail = new byte[LOG_TAIL_BYTES];
      file.seek(Math.max(0, file.length() - tail.length));
      return Bytes.string(tail, 0, Math.max(0, file.read(tail)));
    } catch (IOException unreadable) {
      return "";
    }
  }
}
