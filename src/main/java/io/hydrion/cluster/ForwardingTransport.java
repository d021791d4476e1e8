package io.hydrion.cluster;

import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.session.ClientOutput;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends commands to other nodes, and returns their replies. Thread-safe. */
public interface ForwardingTransport {
  /** A connection to another node; it does not reconnect. */
  interface Link {
    /**
     * Sends commands, after those that were sent before.
     *
     * @param caller the client on whose behalf they run
     * @param epoch that of the topology which has routed them; 0: none has
     * @param count the number of commands; only the reply to the last one is returned
     * @param then gets the reply, on any thread; null: the node cannot be reached, or the
     *     connection has broken, and the commands may have run
     */
    void send(
        ForwardedClient caller,
        long epoch,
        byte[] commands,
        int count,
        Consumer<byte @Nullable []> then);

    /** The connection's CLIENT ID on the other node; 0 until it is established. */
    long clientId();

    boolean isClosed();
  }

  /**
   * The connection that carries a client's commands to a node.
   *
   * @param isDedicated whether no other client may use it; it is then closed when the client
   *     disconnects
   */
  Link link(ForwardedClient caller, NodeInfo to, boolean isDedicated);

  /** Called when a client disconnects. */
  void forget(ClientOutput output);

  /** Closes the connections to a node; commands that wait on them get no reply. */
  void disconnect(NodeInfo node);
}
