package io.hydrion.cli;

import io.hydrion.config.Config;
import io.hydrion.engine.Server;
import io.hydrion.tool.RespConnection;
import io.hydrion.util.Slots;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.SocketNetwork;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** The temporary in-process servers of {@link Demo}. Clients connect to the first server. */
final class DemoServers implements AutoCloseable {
  static final String HOST = "127.0.0.1";

  private static final int SHARDS = 3;
  private static final int TIMEOUT_MILLIS = 60_000;
  private static final long PAUSE_MILLIS = 100;

  private final BooleanSupplier isSignalled;
  private final Path folder = Files.createTempDirectory("hydrion-demo");
  private final List<Server> servers = new ArrayList<>();
  private int port;

  DemoServers(BooleanSupplier isSignalled) throws IOException {
    this.isSignalled = isSignalled;
  }

  /** Starts a primary and its replica. Port 0 picks a free port. */
  void startPair(int clientPort, int httpPort) throws IOException {
    port = start(config().port(clientPort).httpPort(httpPort)).port();
    Server replica = start(config().set("replicaof", HOST, Integer.toString(port)));
    await(replica, "master_link_status:up", "INFO", "replication");
  }

  /**
   * Starts a cluster with one replica per primary. Clients connect to the proxy port, which serves
   * all keys.
   */
  void startCluster(int clientPort, int httpPort) throws IOException {
    port = clientPort == 0 ? freePort() : clientPort;
    Server first =
        start(node(0).httpPort(httpPort).set("cluster-proxy-port", Integer.toString(port)));
    for (int i = 1; i < 2 * SHARDS; i++) {
      start(node(i));
    }
    for (int i = 0; i < 2 * SHARDS; i++) {
      Server node = servers.get(i);
      if (i > 0) {
        await(node, "OK", "CLUSTER", "MEET", HOST, first.port(), first.clusterPort());
      }
      if (i < SHARDS) {
        int end = Slots.COUNT * (i + 1) / SHARDS;
        await(node, "OK", "CLUSTER", "ADDSLOTSRANGE", Slots.COUNT * i / SHARDS, end - 1);
      } else {
        String primary = await(servers.get(i - SHARDS), "", "CLUSTER", "MYID");
        await(node, "OK", "CLUSTER", "REPLICATE", primary);
      }
    }
    for (Server node : servers) {
      await(node, "cluster_state:ok", "CLUSTER", "INFO");
    }
    await(first, "cluster_shard_tolerance:1", "CLUSTER", "INFO");
  }

  private Config.Builder config() throws IOException {
    return Config.builder()
        .bind(HOST)
        .port(0)
        .dir(Files.createDirectory(folder.resolve(Integer.toString(servers.size()))))
        .set("save", "")
        .set("maxmemory", "128mb")
        .set("maxmemory-policy", "allkeys-lru")
        .set("repl-diskless-sync-delay", "0")
        .set("slowlog-log-slower-than", "2000");
  }

  /**
   * Returns the configuration of the demo's cluster node with this index. Primaries have the lowest
   * indexes, and each replica is placed in the zone after its primary's.
   */
  private Config.Builder node(int index) throws IOException {
    return config()
        .set("cluster-enabled", "yes")
        // The timeout must outlast a JVM pause, which stalls all demo nodes at once.
        .set("cluster-node-timeout", "5000")
        .set("cluster-zone", "zone-" + (1 + (index + index / SHARDS) % SHARDS));
  }

  private Server start(Config.Builder config) {
    servers.add(
        Server.start(
            config.build(), Clock.system(), Server.randomGenerator(), new FileDisk(), null));
    return servers.getLast();
  }

  private static int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(HOST))) {
      return socket.getLocalPort();
    }
  }

  /**
   * Retries a command until its reply contains {@code wanted}. Retries are needed because a cluster
   * rejects changes during a leader election.
   */
  private String await(Server server, String wanted, Object... command) throws IOException {
    String reply = "";
    try (RespConnection client = open(server.port())) {
      for (int i = 0; i < TIMEOUT_MILLIS / PAUSE_MILLIS; i++) {
        try {
          reply = client.call(command);
          if (reply.contains(wanted)) {
            return reply;
          }
        } catch (IOException e) {
          reply = String.valueOf(e.getMessage());
        }
        if (!pause()) {
          throw new IOException("The demo was stopped before it was ready.");
        }
      }
    }
    throw new IOException(
        "The demo did not start. %s replies: %s".formatted(List.of(command), reply));
  }

  /**
   * Clears the metrics history, so that the initial data load does not dwarf the regular traffic in
   * the console's charts.
   */
  void clearHistories() {
    servers.forEach(server -> server.engine().history().clear());
  }

  /** Sleeps briefly. Returns false if the demo is shutting down. */
  boolean pause() {
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(PAUSE_MILLIS));
    return !isSignalled.getAsBoolean() && !servers.getFirst().isStopRequested();
  }

  int port() {
    return port;
  }

  int httpPort() {
    return servers.getFirst().httpPort();
  }

  /** Opens a client connection and names it with CLIENT SETNAME. */
  RespConnection connect(String name) throws IOException {
    RespConnection client = open(port);
    try {
      client.call("CLIENT", "SETNAME", name);
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }

  private static RespConnection open(int serverPort) throws IOException {
    return RespConnection.open(new SocketNetwork(), HOST, serverPort, null, null, TIMEOUT_MILLIS);
  }

  /** Stops the servers, and deletes their files. */
  @Override
  public void close() throws IOException {
    // Close the servers in parallel: each node takes a while to stop, and no handover is needed.
    try (ExecutorService closing = Executors.newCachedThreadPool()) {
      servers.forEach(server -> closing.execute(server::close));
    } finally {
      FileDisk.deleteTree(folder);
    }
  }
}
