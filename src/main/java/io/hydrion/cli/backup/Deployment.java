package io.hydrion.cli.backup;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A server, a replication group or a cluster, and how to log in to its nodes. Thread-safe. */
public final class Deployment {
  private static final int TIMEOUT_MILLIS = 60_000;

  /** The timeout for fetching the slot map from a node when other nodes could be asked instead. */
  private static final int MAP_MILLIS = 5000;

  private final Network network;
  private final @Nullable String user;
  private final @Nullable String password;
  private final Member named;
  private final SentinelOptions sentinel;

  /**
   * The node that most recently supplied the slot map; initially the node that the user specified.
   */
  private volatile Member mapSource;

  /** The nodes to ask for the slot map if {@link #mapSource} is unreachable. */
  private volatile List<Member> known = List.of();

  /**
   * @param host the host of any node of the deployment, or of a Sentinel
   * @param port the port of that node or Sentinel
   */
  public Deployment(
      Network network, String host, int port, @Nullable String user, @Nullable String password) {
    this(network, host, port, user, password, new SentinelOptions(null, null));
  }

  public Deployment(
      Network network,
      String host,
      int port,
      @Nullable String user,
      @Nullable String password,
      SentinelOptions sentinel) {
    this.network = network;
    this.sentinel = sentinel;
    named = Member.alone(host, port);
    mapSource = named;
    this.user = user;
    this.password = password;
  }

  public static Deployment of(ConnectionOptions options) throws IOException {
    return new Deployment(
        options.network(), options.host, options.port, options.user, options.password);
  }

  /** The user name for logging in, as a string with one character per UTF-8 byte. */
  String user() {
    return user == null ? "default" : Bytes.string(Bytes.utf8(user));
  }

  /**
   * Connects to a node. The connection stops waiting for replies once a failover has replaced the
   * node.
   */
  NodeClient connect(Member node) throws IOException {
    return connect(node, TIMEOUT_MILLIS, () -> isReplaced(node));
  }

  private Network.Link open(Member node, int timeoutMillis) throws IOException {
    try {
      return network.connect(node.host(), node.port(), timeoutMillis);
    } catch (IOException e) {
      throw new IOException("cannot connect to " + node.address() + ": " + OsErrors.text(e), e);
    }
  }

  private NodeClient connect(Member node, int timeoutMillis, BooleanSupplier isReplaced)
      throws IOException {
    NodeClient client =
        new NodeClient(open(node, timeoutMillis), node.address(), timeoutMillis, isReplaced);
    try {
      if (node.equals(named) && sentinel.password() != null) {
        client.call("AUTH", Bytes.utf8(sentinel.password()));
      } else if ((user != null || password != null)
          && client.attempt("AUTH", user(), Bytes.utf8(password == null ? "" : password))
              instanceof ReplyError error
          && !client.isSentinel()) { // many Sentinels need no login, although their servers do
        throw client.refusal("AUTH", error);
      }
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }

  private boolean isReplaced(Member node) {
    try {
      return map(known.stream().filter(other -> !other.id().equals(node.id())).toList())
          .nodes()
          .stream()
          .anyMatch(now -> now.id().equals(node.id()) && now.hasFailed() && now.slots().isEmpty());
    } catch (IOException e) {
      return false; // no other node is reachable to confirm a failover
    }
  }

  /** Fetches the deployment's current nodes and slot assignment. */
  ShardMap map() throws IOException {
    return map(Stream.concat(Stream.of(mapSource), known.stream()).toList());
  }

  /** Returns the slot map from the first candidate node that answers. */
  private ShardMap map(List<Member> candidates) throws IOException {
    int timeoutMillis = known.size() > 1 ? MAP_MILLIS : TIMEOUT_MILLIS;
    IOException failure = null;
    for (Member node : candidates) {
      try (NodeClient client = connect(node, timeoutMillis, () -> false)) {
        if (!node.equals(named) || !client.isSentinel()) {
          return readMap(client, node);
        }
        Member primary = sentinel.findPrimary(client);
        try (NodeClient server = connect(primary, timeoutMillis, () -> false)) {
          if (!"master".equals(server.fields("INFO", "replication").get("role"))) {
            throw new IOException(
                "the Sentinel names " + primary.address() + ", which is not a primary now");
          }
          return readMap(server, primary);
        }
      } catch (IOException e) {
        failure = failure == null ? e : failure;
      }
    }
    throw failure == null ? new IOException("there is no other node") : failure;
  }

  private ShardMap readMap(NodeClient client, Member node) throws IOException {
    ShardMap map = ShardMap.of(client, node.host(), node.port());
    if (!map.isStandalone()) {
      known = map.nodes();
      mapSource = node;
    }
    return map;
  }
}
