package io.hydrion;

import io.hydrion.cluster.Cluster;
import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Directives;
import io.hydrion.config.ShutdownOption;
import io.hydrion.engine.CheckpointService;
import io.hydrion.engine.Engine;
import io.hydrion.engine.Server;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A running server. Several can run in one process; each has its own keys, port and threads, which
 * are released when it is closed. Closing also deletes its files, unless a {@code dir} was
 * configured.
 *
 * <pre>{@code
 * try (Hydrion server = Hydrion.start()) {
 *   new Jedis("localhost", server.port()).set("a", "1");
 *   server.client().get("a");
 * }
 * }</pre>
 */
public final class Hydrion implements AutoCloseable {
  final Server server;
  final CheckpointService checkpoints;
  private final Store store;
  private @Nullable HydrionClient client;
  private @Nullable HydrionClient ownClient;

  Hydrion(Server server) {
    this.server = server;
    checkpoints = new CheckpointService(server.engine());
    boolean isNode = server.settings().get(Directives.CLUSTER_ENABLED);
    store = new Store(server.engine().directAccess(), isNode ? this::ownClient : null);
  }

  /** Starts a server with default settings on a free port of the loopback interface. */
  public static Hydrion start() {
    return start(Config.builder().port(0).bind("127.0.0.1").build());
  }

  /**
   * Starts a server, and returns once it has loaded its data.
   *
   * @throws UncheckedIOException when a port or a file cannot be opened
   * @throws ConfigException when the configuration requests something that does not exist
   */
  public static Hydrion start(Config config) {
    return start(config, Clock.system());
  }

  /** As {@link #start(Config)}, with the caller's clock. */
  public static Hydrion start(Config config, Clock clock) {
    return start(config, clock, Server.randomGenerator());
  }

  /** As {@link #start(Config)}, with the caller's clock and source of randomness. */
  public static Hydrion start(Config config, Clock clock, RandomGenerator random) {
    return new Hydrion(Server.start(config, clock, random, new FileDisk(), null));
  }

  /** The port for RESP clients; 0 when there is none. */
  public int port() {
    return server.port();
  }

  /** The port for RESP clients with TLS; 0 when there is none. */
  public int tlsPort() {
    return server.settings().get(Directives.TLS_PORT);
  }

  /** The port for HTTP; 0 when there is none. */
  public int httpPort() {
    return server.httpPort();
  }

  /** The port for other nodes of the cluster; 0 when there is none. */
  public int clusterPort() {
    return server.clusterPort();
  }

  /** Direct access to the keys of database 0, without commands. */
  public Store store() {
    return store;
  }

  /**
   * Returns the client for internal calls. It is separate from the shared {@link #client}, which
   * the application may have left blocked or in a transaction.
   */
  private synchronized HydrionClient ownClient() {
    ownClient = connected(ownClient);
    return ownClient;
  }

  /** Creates a shared client on its first use, and connects it again if it has been closed. */
  private HydrionClient connected(@Nullable HydrionClient shared) {
    if (shared == null) {
      return newClient();
    }
    if (shared.isClosed() && !server.isStopRequested()) {
      shared.reset();
    }
    return shared;
  }

  Engine engine() {
    return server.engine();
  }

  /** This server as a node. It must belong to a cluster or a replication group. */
  Cluster node() {
    return Objects.requireNonNull(engine().cluster());
  }

  String nodeId() {
    return node().id();
  }

  synchronized void resetClient() {
    if (client != null) {
      client.reset();
    }
  }

  /**
   * A client shared by all callers; {@link #newClient} creates a separate one. If it has been
   * closed, for example by CLIENT KILL, this method gives it a new connection.
   */
  public synchronized HydrionClient client() {
    client = connected(client);
    return client;
  }

  /** Creates a client with its own database, transaction and subscriptions; close it after use. */
  public HydrionClient newClient() {
    return new HydrionClient(server.engine().backend());
  }

  /** Waits for SHUTDOWN, {@link #requestStop} or {@link #close}. */
  public void awaitStopRequest() throws InterruptedException {
    server.awaitStopRequest();
  }

  /**
   * Stops the server like SHUTDOWN with these options.
   *
   * @return false when the server keeps running because data could not be saved
   */
  public boolean requestStop(Set<ShutdownOption> options) {
    return server.requestStop(options);
  }

  /** Closes all connections and stops all threads. */
  @Override
  public synchronized void close() {
    if (client != null) {
      client.close();
    }
    if (ownClient != null) {
      ownClient.close();
    }
    server.close();
  }
}
