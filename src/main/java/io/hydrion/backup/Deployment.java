package io.hydrion.backup;

import io.hydrion.backup.ShardMap.Member;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A server or a cluster, and how to log in to its nodes. Thread-safe. */
public final class Deployment {
  private static final int TIMEOUT_MILLIS = 60_000;

  private final Network network;
  private final String host;
  private final int port;
  private final @Nullable String user;
  private final @Nullable String password;

  /** Who to ask when the first node is gone. */
  private volatile List<Member> known = List.of();

  /**
   * @param host and port: of any node
   */
  public Deployment(
      Network network, String host, int port, @Nullable String user, @Nullable String password) {
    this.network = network;
    this.host = host;
    this.port = port;
    this.user = user;
    this.password = password;
  }

  /** The user that it logs in as, with a character for each byte. */
  String user() {
    return user == null ? "default" : Bytes.string(Bytes.utf8(user));
  }

  NodeClient connect(Member node) throws IOException {
    return connect(node.host(), node.port());
  }

  private NodeClient connect(String toHost, int toPort) throws IOException {
    String address = toHost + ":" + toPort;
    NodeClient client;
    try {
      client = new NodeClient(network.connect(toHost, toPort, TIMEOUT_MILLIS), address);
    } catch (IOException e) {
      throw new IOException("cannot connect to " + address + ": " + OsErrors.text(e), e);
    }
    try {
      if (user != null || password != null) {
        client.call("AUTH", user(), Bytes.utf8(password == null ? "" : password));
      }
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }

  /** Asks for the current nodes. */
  ShardMap map() throws IOException {
    try {
      return map(host, port);
    } catch (IOException failure) {
      for (Member other : known) {
        try {
          return map(other.host(), other.port());
        } catch (IOException e) {
          failure.addSuppressed(e);
        }
      }
      throw failure;
    }
  }

  private ShardMap map(String ofHost, int ofPort) throws IOException {
    try (NodeClient client = connect(ofHost, ofPort)) {
      ShardMap map = ShardMap.of(client, ofHost, ofPort);
      if (map.isCluster()) {
        known = map.nodes();
      }
      return map;
    }
  }
}
