package io.hydrion.server;

import io.netty.channel.Channel;
import java.util.HashSet;
import java.util.Set;

/**
 * Pauses the listeners while accepted sockets hold all the file descriptors meant for them.
 * Thread-safe.
 *
 * <p>maxclients alone is not enough, because a socket is also open while it waits for its event
 * loop, and for a while after it has been refused.
 */
public final class AcceptBackpressure {
  private final Set<Channel> paused = new HashSet<>();
  private long socketsMax = Long.MAX_VALUE;
  private long sockets;

  /**
   * Sets the limit, before any listener starts.
   *
   * @param socketsMax how many accepted sockets may be open; each listener may add one more
   */
  public synchronized void limitTo(long socketsMax) {
    this.socketsMax = socketsMax;
  }

  /**
   * Counts a socket until it closes. The listener's thread calls this after it has assigned the
   * socket to an event loop.
   */
  public synchronized void count(Channel listener, Channel socket) {
    if (socket.isOpen()) { // Netty does not report the end of a socket that it could not set up
      if (++sockets >= socketsMax) {
        listener.config().setAutoRead(false);
        paused.add(listener);
      }
      socket.closeFuture().addListener(closed -> release());
    }
  }

  private synchronized void release() {
    if (--sockets < socketsMax) {
      paused.forEach(listener -> listener.config().setAutoRead(true));
      paused.clear();
    }
  }
}
