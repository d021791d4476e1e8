package io.hydrion.util.io;

import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;

/** Connections to other servers. Thread-safe. */
@FunctionalInterface
public interface Network {
  /**
   * Connects to a server, resolving its name if necessary.
   *
   * @param timeoutMillis the timeout for connecting, and for each later read or write
   * @throws java.net.ConnectException when the connection is refused
   */
  Link connect(String host, int port, int timeoutMillis) throws IOException;

  /** A connection to a server, for one thread at a time. Any thread may close it. */
  interface Link extends Closeable {
    void write(byte[] a, int off, int len) throws IOException;

    /** Waits for bytes and returns how many have been read; -1 at the end. */
    int read(byte[] into, int off, int len) throws IOException;

    /** Sets how long further reads may wait before they throw a SocketTimeoutException. */
    void setReadTimeout(int millis) throws IOException;

    default boolean isEncrypted() {
      return false;
    }

    /** The local address. */
    SocketAddress localAddress();

    /** The server's address. */
    SocketAddress remoteAddress();

    /**
     * Closes the connection with a reset. That discards unsent bytes, and frees the local port at
     * once, which {@link #close} leaves in TIME_WAIT for a minute.
     */
    default void abort() {
      close();
    }

    @Override
    void close();
  }
}
