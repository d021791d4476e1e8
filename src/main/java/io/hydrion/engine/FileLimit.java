package io.hydrion.engine;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.MAXCLIENTS;

import io.hydrion.config.Settings;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.ClientMemory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits {@code maxclients} so that enough file descriptors and heap remain for the server's own
 * use.
 */
final class FileLimit {
  private static final Logger LOG = LoggerFactory.getLogger(FileLimit.class);

  /**
   * The minimum number of file descriptors reserved for jars, logs, snapshots, event segments, the
   * disk tier, other nodes and replicas. A server without clients has about 190 during its warm-up.
   */
  private static final int RESERVED_MIN = 384;

  private static final int RESERVED_MAX = 2048;

  /** The file descriptors per I/O thread: three each for a RESP and an HTTP event loop. */
  private static final int PER_THREAD = 6;

  /** How many sockets a full server can still accept in order to refuse them. */
  private static final int REFUSALS = 16;

  /** Idle connections may take this fraction (one nth) of the heap. */
  private static final int HEAP_SHARE = 6;

  private FileLimit() {}

  /**
   * Lowers maxclients to fit the file descriptor limit and the heap, and refuses higher values from
   * now on.
   *
   * @param limit how many descriptors the process may have
   * @param heapBytes the maximum size of the heap
   * @return how many accepted sockets may be open
   * @throws io.hydrion.config.ConfigException when that leaves none for clients
   */
  static long apply(Settings settings, long limit, long heapBytes) {
    long byFiles = (limit - reserved(settings, limit)) / perClient(settings);
    long most = Math.min(byFiles, heapBytes / HEAP_SHARE / ClientMemory.CLIENT_BYTES);
    if (most < 1) {
      throw MAXCLIENTS.error(
          "Your current 'ulimit -n' of %s is not enough for the server to start. Please increase your open file limit to at least %s."
              .formatted(limit, reserved(settings, limit) + perClient(settings)));
    } else if (settings.get(MAXCLIENTS) > most) {
      if (most == byFiles) {
        LOG.warn(
            "Current maximum open files is {}. maxclients has been reduced to {} to compensate for"
                + " low ulimit. If you need higher maxclients increase 'ulimit -n'.",
            limit,
            most);
      } else {
        LOG.warn(
            "maxclients has been reduced to {}, because the heap has only {} MB. If you need more"
                + " clients, give the server more memory.",
            most,
            heapBytes >> 20);
      }
      settings.update(MAXCLIENTS, Long.toString(most));
    }
    settings.setCheck(
        MAXCLIENTS,
        wanted ->
            wanted <= most
                ? null
                : (most == byFiles ? "The operating system" : "The heap")
                    + " is not able to handle the specified number of clients, try with "
                    + most);
    return most + AdmissionControl.RESERVED_CONNECTIONS + REFUSALS;
  }

  private static long reserved(Settings settings, long limit) {
    return Math.clamp(limit / 8, RESERVED_MIN, RESERVED_MAX)
        + (long) PER_THREAD * settings.ioThreads();
  }

  /** A proxy client needs two descriptors if it has a dedicated connection to another node. */
  private static int perClient(Settings settings) {
    return settings.get(CLUSTER_ENABLED) && settings.get(CLUSTER_PROXY_PORT) != 0 ? 2 : 1;
  }
}
