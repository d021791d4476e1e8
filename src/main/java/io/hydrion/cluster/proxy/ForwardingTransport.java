package io.hydrion.cluster.proxy;

import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.util.Bytes;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends commands to other nodes, and returns their replies. Thread-safe. */
public interface ForwardingTransport {
  /** The error for commands that have not run, because their node cannot be reached. */
  String UNREACHABLE = "CLUSTERDOWN The node that has the key cannot be reached";

  /**
   * The error reply for commands that were never written to a connection, and so have certainly not
   * run.
   */
  OwnedBytes NOT_SENT = OwnedBytes.wrap(Bytes.of("-" + UNREACHABLE + "\r\n"));

  /** Sends commands to one other node. */
  interface Sender {
    /**
     * Sends commands, in order with the same client's earlier commands on this sender.
     *
     * @param caller the client on whose behalf they run
     * @param epoch the epoch of the topology used to route them, or 0 if none was used
     * @param commands the encoded commands, borrowed until the reply arrives; the reply uses a
     *     pooled buffer only if they do
     * @param count the number of commands; only the last one's reply is returned
     * @param then receives the reply, on any thread: {@link #NOT_SENT} if the commands have not
     *     run, or null if the connection broke and they may have run
     */
    void send(
        ForwardedClient caller,
        long epoch,
        OwnedBytes commands,
        int count,
        Consumer<@Nullable OwnedBytes> then);

    /**
     * Sends commands like the overload that takes {@link OwnedBytes}, but with plain, unpooled
     * arrays.
     */
    default void send(
        ForwardedClient caller,
        long epoch,
        byte[] commands,
        int count,
        Consumer<byte @Nullable []> then) {
      send(
          caller,
          epoch,
          OwnedBytes.wrap(commands),
          count,
          reply -> then.accept(reply == null ? null : reply.toBytes()));
    }
  }

  /** A connection to another node; it does not reconnect. */
  interface Link extends Sender {
    /** The connection's CLIENT ID on the other node; 0 until it is established. */
    long clientId();

    boolean isClosed();

    /**
     * Closes the sending side once the earlier commands have been sent. The other node treats that
     * as its client's departure, and still replies to what it completes.
     */
    void endOutput();

    void close();
  }

  /**
   * Returns a pooled sender for commands that leave no state in their connection. Other clients
   * never queue behind more than a few of them.
   *
   * @param isConstantTime whether the commands take constant time; if not, no other client queues
   *     behind them
   */
  Sender pooled(ForwardedClient caller, Node to, boolean isConstantTime);

  /** Returns a connection to another node that only this client uses. */
  Link dedicated(ForwardedClient caller, Node to);

  /** Returns the sender for pub/sub messages, which keeps the messages of all clients in order. */
  Sender forMessages(Node to);

  /** A new connection in RESP3, whose push messages go to a consumer on an event loop. */
  Link listen(Node to, Consumer<byte[]> pushes);

  /**
   * Called when a client disconnects. Closes the forwarding connections on which only that client
   * is waiting.
   */
  void forget(ClientOutput output);

  /**
   * Closes the sending side of the pooled connections on which only clients wait that have left.
   * The other node treats that as their departure, and still replies to what it completes.
   */
  void tellDeparture(ClientOutput output);

  /**
   * Checks that a node is still reachable, if a connection to it has waited in silence since the
   * last call. After two failures in a row, it is {@linkplain #disconnect disconnected}.
   */
  void probe(Node node);

  /** Closes the connections to a node; commands that wait on them get no reply. */
  void disconnect(Node node);
}
