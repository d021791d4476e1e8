package io.hydrion.engine;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.MAXCLIENTS;

import io.hydrion.config.Settings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Limits {@code maxclients} so that enough file descriptors remain for the server's own use. */
final class FileLimit {
  private static final Logger LOG = LoggerFactory.getLogger(FileLimit.class);

  /**
   * The minimum number of file descriptors reserved for jars, logs, snapshots, event segments, the
   * disk tier, other nodes and replicas.
   */
  private static final int RESERVED_MIN = 256;

  private static final int RESERVED_MAX = 2048;

  /** The file descriptors per I/O thread: three each for a RESP and an HTTP event loop. */
  private static final int PER_THREAD = 6;

  private FileLimit() {}

  /**
   * Lowers maxclients to fit the file descriptor limit, and refuses higher values from now on.
   *
   * @param limit how many descriptors the process may have
   * @throws io.hydrion.config.ConfigException when that leaves none for clients
   */
  static void apply(Settings settings, long limit) {
    long reserved =
        Math.clamp(limit / 8, RESERVED_MIN, RESERVED_MAX)
            + (long) PER_THREAD * settings.ioThreads();
    // Allow two file descriptors per proxy client, which may have a dedicated connection to another
    // node.
    int perClient = settings.get(CLUSTER_ENABLED) && settings.get(CLUSTER_PROXY_PORT) != 0 ? 2 : 1;
    long most = (limit - reserved) / perClient;
    if (most < 1) {
      throw MAXCLIENTS.error(
          "Your current 'ulimit -n' of %d is not enough for the server to start. Please increase your open file limit to at least %d."
              .formatted(limit, reserved + perClient));
    } else if (settings.get(MAXCLIENTS) > most) {
      LOG.warn(
          "Current maximum open files is {}. maxclients has been reduced to {} to compensate for"
              + " low ulimit. If you need higher maxclients increase 'ulimit -n'.",
          limit,
          most);
      settings.update(MAXCLIENTS, Long.toString(most));
    }
    settings.onChange(
        MAXCLIENTS,
        changed ->
            settings.get(MAXCLIENTS) <= most
                ? null
                : "The operating system is not able to handle the specified number of clients, try"
                    + " with "
                    + most);
  }
}
