package io.hydrion;

import static io.hydrion.config.Directives.MASTERAUTH;
import static io.hydrion.config.Directives.REQUIREPASS;
import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.engine.Server;
import io.hydrion.security.tls.SelfSignedCertificate;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.OffsetClock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Servers for a test, within this process: one, a primary with replicas, or a cluster. They listen
 * on free ports of the loopback interface, and keep their files in a temporary directory. The test
 * can advance their clock, kill a primary and cut connections.
 *
 * <pre>{@code
 * try (var cluster = LocalDeployment.builder().shards(3).replicas(1).start()) {
 *   cluster.primary().client().set("a", "1");
 *   cluster.killPrimary("a");
 *   cluster.primary().client().get("a");
 * }
 * }</pre>
 *
 * <p>The nodes of a cluster agree by calling each other, so they need no further dependency, and a
 * failover takes no timeout. Clients, replication and forwarding use real sockets. Thread-safe.
 */
public final class LocalDeployment implements AutoCloseable {
  private static final String HOST = "127.0.0.1";
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final long POLL_NANOS = 1_000_000;

  private final List<String> directives;
  private final int replicaCount;
  private final Path directory;
  private final @Nullable SelfSignedCertificate certificate;
  private final @Nullable LocalQuorum quorum;
  private final String secret = Node.randomId(Server.randomGenerator());
  private final OffsetClock clock = new OffsetClock();
  private final List<Hydrion> servers = new ArrayList<>();
  private final List<Killed> killed = new ArrayList<>();
  private final List<String> addresses = new ArrayList<>();

  /** The ports of the first server. Outside a cluster, they are always the primary's. */
  private int firstPort;

  private int firstTlsPort;

  /**
   * @param id empty outside a cluster
   * @param slot one of its shard
   */
  private record Killed(String id, int slot, int port, int tlsPort) {}

  private LocalDeployment(Builder builder) throws IOException {
    directives = List.copyOf(builder.directives);
    replicaCount = builder.replicas;
    directory = Files.createTempDirectory("hydrion");
    certificate = builder.hasTls ? new SelfSignedCertificate(directory) : null;
    quorum = builder.shards > 0 ? new LocalQuorum() : null;
  }

  /** Starts from one server without TLS. */
  public static Builder builder() {
    return new Builder();
  }

  /** Describes a deployment. Not thread-safe. */
  public static final class Builder {
    private final List<String> directives = new ArrayList<>();
    private int shards;
    private int replicas;
    private boolean hasTls;

    private Builder() {}

    /**
     * Makes it a cluster.
     *
     * @param count how many primaries share the slots evenly; 0: no cluster
     */
    @CanIgnoreReturnValue
    public Builder shards(int count) {
      if (count < 0 || count > Slots.COUNT) {
        throw new IllegalArgumentException("shards: " + count);
      }
      shards = count;
      return this;
    }

    /**
     * Gives each primary replicas.
     *
     * @param count how many for each
     */
    @CanIgnoreReturnValue
    public Builder replicas(int count) {
      if (count < 0) {
        throw new IllegalArgumentException("replicas: " + count);
      }
      replicas = count;
      return this;
    }

    /**
     * Gives each server a {@link Hydrion#tlsPort} as well, with a new certificate for {@code
     * localhost} and {@code 127.0.0.1}. Clients need none of their own.
     *
     * @param isOn whether to
     */
    @CanIgnoreReturnValue
    public Builder tls(boolean isOn) {
      hasTls = isOn;
      return this;
    }

    /**
     * Adds directives for all servers. Relative paths are within a server's temporary directory.
     *
     * @param lines as in a configuration file
     */
    @CanIgnoreReturnValue
    public Builder directives(String... lines) {
      directives.addAll(List.of(lines));
      return this;
    }

    /**
     * Starts the servers, and returns when all slots are served and all replicas follow.
     *
     * @throws ConfigException when a directive is invalid
     * @throws UncheckedIOException when a port or a file cannot be opened
     */
    public LocalDeployment start() {
      LocalDeployment deployment;
      try {
        deployment = new LocalDeployment(this);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      boolean isFormed = false;
      try {
        deployment.form(Math.max(1, shards), replicas);
        isFormed = true;
        return deployment;
      } finally {
        if (!isFormed) {
          deployment.close();
        }
      }
    }
  }

  private synchronized void form(int shards, int replicas) {
    for (int shard = 0; shard < shards; shard++) {
      Hydrion primary = launch(0, 0);
      BitSet slots = new BitSet();
      slots.set(Slots.COUNT * shard / shards, Slots.COUNT * (shard + 1) / shards);
      assign(slots, primary);
      for (int i = 0; i < replicas; i++) {
        follow(launch(0, 0), primary);
      }
    }
    firstPort = servers.getFirst().port();
    firstTlsPort = servers.getFirst().tlsPort();
    for (Hydrion server : isCluster() ? servers : servers.subList(0, 1)) {
      addresses.add(HOST + ":" + (hasTls() ? server.tlsPort() : server.port()));
    }
    awaitReplicas();
  }

  /** Starts a server on these ports; 0 picks a free one. */
  private Hydrion launch(int port, int tlsPort) {
    try {
      Config.Builder config =
          Config.builder()
              .baseDirectory(Files.createTempDirectory(directory, "server"))
              .port(port)
              .bind(HOST)
              .set("repl-diskless-sync-delay", "0")
              .set("search-timeout", "0"); // or tests would fail on a busy machine
      if (isCluster()) {
        config
            .set("cluster-enabled", "yes")
            .set("cluster-rebalance", "no")
            .set("cluster-secret", secret);
      }
      if (certificate != null) {
        config
            .set("tls-port", Integer.toString(tlsPort != 0 ? tlsPort : freePort()))
            .set("tls-cert-file", certificate.file().toString())
            .set("tls-key-file", certificate.keyFile().toString())
            .set("tls-ca-cert-file", certificate.file().toString())
            .set("tls-auth-clients", "no");
      }
      directives.forEach(config::line);
      servers.add(
          new Hydrion(
              Server.start(
                  config.build(), clock, Server.randomGenerator(), new FileDisk(), quorum)));
      return servers.getLast();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(HOST))) {
      return socket.getLocalPort();
    }
  }

  private void assign(BitSet slots, Hydrion primary) {
    if (isCluster()) {
      change(new TopologyChange.Assign(slots, id(primary), true));
    }
  }

  private void follow(Hydrion replica, Hydrion primary) {
    if (isCluster()) {
      change(new TopologyChange.Replicate(id(replica), id(primary)));
      return;
    }
    String password = password();
    if (password != null && replica.server.settings().getOrNull(MASTERAUTH) == null) {
      call(replica, "CONFIG", "SET", "masterauth", password);
    }
    call(replica, "REPLICAOF", HOST, Integer.toString(primary.port()));
  }

  /** Whether the servers are the nodes of a cluster. */
  public boolean isCluster() {
    return quorum != null;
  }

  /** Whether {@link #addresses} are those for TLS. */
  public boolean hasTls() {
    return certificate != null;
  }

  /**
   * Where clients connect, as {@code host:port}: the primary, or all nodes of a cluster. The list
   * never changes, also when servers are killed.
   */
  public synchronized List<String> addresses() {
    return List.copyOf(addresses);
  }

  /**
   * The value of {@code requirepass}; null when there is none.
   *
   * @throws IllegalStateException when all servers have been killed
   */
  public @Nullable String password() {
    return primary().server.settings().getOrNull(REQUIREPASS);
  }

  /**
   * The PEM file of the certificate that clients must trust.
   *
   * @throws IllegalStateException without {@link Builder#tls}
   */
  public Path certificateFile() {
    return certificate().file();
  }

  /**
   * A context for clients, which trusts the servers' certificate.
   *
   * @throws IllegalStateException without {@link Builder#tls}
   */
  public SSLContext sslContext() {
    return certificate().trustingContext();
  }

  private SelfSignedCertificate certificate() {
    if (certificate == null) {
      throw new IllegalStateException("the deployment has no TLS");
    }
    return certificate;
  }

  /** The servers that are running, oldest first. They belong to the deployment: close none. */
  public synchronized List<Hydrion> servers() {
    return List.copyOf(servers);
  }

  /**
   * The primary; in a cluster the oldest one, whose {@link Hydrion#client} reaches all keys.
   *
   * @throws IllegalStateException when all have been killed
   */
  public synchronized Hydrion primary() {
    return servers.stream()
        .filter(server -> role(server).isPrimary())
        .findFirst()
        .orElseThrow(() -> new IllegalStateException("no primary is running"));
  }

  /**
   * The primary that serves a key.
   *
   * @param key as UTF-8; it need not exist
   * @throws IllegalStateException when it has been killed, and had no replica
   */
  public synchronized Hydrion primary(String key) {
    byte[] bytes = Bytes.utf8(key);
    Hydrion primary = primaryOf(Slots.of(bytes, 0, bytes.length));
    if (primary == null) {
      throw new IllegalStateException("no primary of " + key + " is running");
    }
    return primary;
  }

  private @Nullable Hydrion primaryOf(int slot) {
    if (quorum == null) {
      return servers.isEmpty() ? null : primary();
    }
    Node owner = quorum.topology().owner(slot);
    return servers.stream()
        .filter(server -> owner != null && id(server).equals(owner.id()))
        .findFirst()
        .orElse(null);
  }

  /**
   * The replicas that are running.
   *
   * @param primary the server that they follow
   */
  public synchronized List<Hydrion> replicas(Hydrion primary) {
    return servers.stream().filter(server -> role(server).follows(primary)).toList();
  }

  /**
   * Waits until all replicas have all that has been written so far.
   *
   * @throws IllegalStateException when that takes more than a minute
   */
  public synchronized void awaitReplicas() {
    long began = System.nanoTime();
    for (Hydrion primary : servers) {
      long offset = role(primary).offset();
      for (Hydrion replica : replicas(primary)) {
        while (role(replica).offset() < offset) {
          if (System.nanoTime() - began > TIMEOUT.toNanos()) {
            throw new IllegalStateException("the replica on port " + replica.port() + " lags");
          }
          LockSupport.parkNanos(POLL_NANOS);
        }
      }
    }
  }

  /**
   * Moves the wall clock of all servers forward, so that keys and fields expire. It goes on running
   * from there. The timeouts of blocking commands do not get shorter.
   *
   * @param duration not negative
   */
  public void advanceClock(Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException("negative: " + duration);
    }
    clock.advance(duration);
  }

  /**
   * Closes the RESP connections of all clients at once, without pending replies. They may connect
   * again. Replicas and {@link HydrionClient}s stay connected.
   */
  public synchronized void cutConnections() {
    servers.forEach(server -> server.server.cutConnections());
  }

  /**
   * Kills {@link #primary()}; see {@link #killPrimary(String)}.
   *
   * @throws IllegalStateException when all have been killed
   */
  public synchronized void killPrimary() {
    kill(primary());
  }

  /**
   * Stops the primary of a key without a hand-over, and returns when a replica has taken its place.
   * The replica has all that was written before the call. Without one, the keys are lost, and are
   * not served until {@link #reset}.
   *
   * <p>In a cluster, the primary's port stays closed, and clients must read the new slot map.
   * Otherwise the replica takes over the port, like the endpoint of a managed service.
   *
   * @param key as UTF-8; it need not exist
   * @throws IllegalStateException when it has been killed, and had no replica
   */
  public synchronized void killPrimary(String key) {
    kill(primary(key));
  }

  private void kill(Hydrion primary) {
    awaitReplicas();
    List<Hydrion> replicas = replicas(primary);
    String id = quorum == null ? "" : id(primary);
    int slot = quorum == null ? 0 : quorum.topology().slots(id).nextSetBit(0);
    Killed gone = new Killed(id, Math.max(0, slot), primary.port(), primary.tlsPort());
    killed.add(gone);
    servers.remove(primary);
    primary.server.cutConnections();
    primary.close();
    if (isCluster()) {
      change(new TopologyChange.Failed(id, true));
    }
    if (replicas.isEmpty()) {
      return;
    }
    Hydrion next = replicas.getFirst();
    if (isCluster()) {
      call(next, "CLUSTER", "FAILOVER", "FORCE");
    } else {
      call(next, "REPLICAOF", "NO", "ONE");
      call(next, "CONFIG", "SET", "port", "" + gone.port(), "tls-port", "" + gone.tlsPort());
    }
  }

  /**
   * Prepares the deployment for the next test: replaces the servers that were killed, deletes all
   * keys, ends pauses and what the shared clients have left open, and sets the clock back to the
   * system's. Settings, users, stores and scripts stay.
   *
   * @throws IllegalStateException when a node of a cluster has been shut down or closed
   */
  public synchronized void reset() {
    if (servers.stream().anyMatch(server -> server.server.isStopRequested())
        || (!isCluster() && servers.stream().noneMatch(server -> role(server).isPrimary()))) {
      restart();
    }
    for (Hydrion server : servers) {
      call(server, "CLIENT", "UNPAUSE");
      server.resetClient();
    }
    for (Killed gone : killed.reversed()) {
      Hydrion primary = primaryOf(gone.slot());
      if (primary == null) {
        BitSet slots = quorum == null ? new BitSet() : quorum.topology().slots(gone.id());
        assign(slots, launch(gone.port(), gone.tlsPort()));
      } else {
        follow(isCluster() ? launch(gone.port(), gone.tlsPort()) : launch(0, 0), primary);
      }
    }
    if (isCluster()) {
      killed.forEach(gone -> change(new TopologyChange.Forget(gone.id())));
    }
    killed.clear();
    clock.reset();
    call(primary(), "FLUSHALL");
    awaitReplicas();
  }

  /** Replaces all servers, after a test has stopped one or left no primary. */
  private void restart() {
    if (isCluster()) {
      throw new IllegalStateException("a test has stopped a node: use killPrimary for that");
    }
    servers.reversed().forEach(Hydrion::close);
    servers.clear();
    killed.clear();
    Hydrion primary = launch(firstPort, firstTlsPort);
    for (int i = 0; i < replicaCount; i++) {
      follow(launch(0, 0), primary);
    }
  }

  /** Stops all servers, and deletes their files. */
  @Override
  public synchronized void close() {
    servers.reversed().forEach(Hydrion::close); // replicas first: they would miss their primaries
    servers.clear();
    FileDisk.deleteTemporary(directory);
  }

  private void change(TopologyChange change) {
    var unused = requireNonNull(quorum).propose(change).join();
  }

  private static String id(Hydrion node) {
    return Bytes.string((byte[]) requireNonNull(call(node, "CLUSTER", "MYID")));
  }

  /**
   * @param primaryPort 0 on a primary
   * @param offset in the stream of changes; negative on a replica without a link
   */
  private record Role(long primaryPort, long offset) {
    boolean isPrimary() {
      return primaryPort == 0;
    }

    boolean follows(Hydrion primary) {
      return !isPrimary() && (primaryPort == primary.port() || primaryPort == primary.tlsPort());
    }
  }

  private static Role role(Hydrion server) {
    List<?> role = (List<?>) requireNonNull(call(server, "ROLE"));
    return role.get(1) instanceof Long offset
        ? new Role(0, offset)
        : new Role((Long) role.get(2), (Long) role.get(4));
  }

  /** Not on the shared client, which may be in a transaction or blocked. */
  @CanIgnoreReturnValue
  private static @Nullable Object call(Hydrion server, String... command) {
    return server.ownClient().call(command);
  }
}
