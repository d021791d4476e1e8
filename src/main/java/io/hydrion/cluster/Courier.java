package io.hydrion.cluster;

import io.hydrion.session.Outlet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends commands to other nodes, and returns their replies. Thread-safe. */
public interface Courier {
  /**
   * Sends commands, after those that were sent before for the same client.
   *
   * @param caller the client on whose behalf they run
   * @param isAlone whether they may block, and so need a dedicated connection, which is closed when
   *     the client disconnects
   * @param count the number of commands; only the reply to the last one is returned
   * @param then gets the reply, on any thread; null: the node cannot be reached, or the connection
   *     has broken, and the commands may have run
   */
  void send(
      Caller caller,
      NodeInfo to,
      boolean isAlone,
      byte[] commands,
      int count,
      Consumer<byte @Nullable []> then);

  /** Called when a client disconnects. */
  void forget(Outlet outlet);

  /** Closes the connections to a node; commands that wait on them get no reply. */
  void disconnect(NodeInfo node);
}
