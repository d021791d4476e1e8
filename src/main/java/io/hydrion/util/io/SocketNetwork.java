package io.hydrion.util.io;

import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import org.jspecify.annotations.Nullable;

/** The real network: blocking TCP sockets, used by virtual threads. */
public final class SocketNetwork implements Network {
  private static final int PORT_MAX = 65_535;

  /** Turns a connected socket into an encrypted one. */
  @FunctionalInterface
  public interface Handshake {
    Socket secure(Socket socket, String host) throws IOException;
  }

  private final @Nullable Handshake tls;
  private final boolean isServer;

  /** Creates a network that opens unencrypted connections, for command-line tools. */
  public SocketNetwork() {
    this(null, false);
  }

  /** Creates a network that opens TLS connections, for command-line tools. */
  public SocketNetwork(Handshake tls) {
    this(tls, false);
  }

  private SocketNetwork(@Nullable Handshake tls, boolean isServer) {
    this.tls = tls;
    this.isServer = isServer;
  }

  /**
   * Creates a network for a server, which limits the duration and number of its DNS lookups, unlike
   * the command-line tools.
   *
   * @param tls null for unencrypted connections
   */
  public static SocketNetwork forServer(@Nullable Handshake tls) {
    return new SocketNetwork(tls, true);
  }

  @Override
  public Link connect(String host, int port, int timeoutMillis) throws IOException {
    if (host.isEmpty()) { // Java would resolve an empty host name to localhost.
      throw new UnknownHostException("no host");
    }
    if (port < 0 || port > PORT_MAX) {
      throw new IOException("invalid port: " + port);
    }
    if (port == 0) {
      throw new ConnectException("cannot connect to port 0");
    }
    InetAddress ip =
        isServer
            ? NameResolver.await(NameResolver.SYSTEM.resolve(host), timeoutMillis)
            : InetAddress.getByName(host);
    Socket socket = new Socket();
    try {
      socket.connect(new InetSocketAddress(ip, port), timeoutMillis);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(timeoutMillis);
      Socket data = tls == null ? socket : tls.secure(socket, host);
      return new SocketLink(socket, data, timeoutMillis);
    } catch (IOException | RuntimeException e) {
      socket.close();
      throw e;
    }
  }

  private static final class SocketLink implements Link {
    /** How much is written at a time; the timeout applies to each such chunk. */
    private static final int CHUNK = 128 * 1024;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;
    private final WriteTimeout timeout;
    private final boolean isEncrypted;

    /**
     * Creates a connection that reads and writes through {@code data}, which may be a TLS socket.
     * Closing it closes only the underlying {@code socket}, because closing a TLS socket would wait
     * for a blocked write.
     */
    SocketLink(Socket socket, Socket data, int timeoutMillis) throws IOException {
      this.socket = socket;
      in = data.getInputStream();
      out = data.getOutputStream();
      timeout = new WriteTimeout(Clock.system(), timeoutMillis, this::close);
      isEncrypted = !data.equals(socket);
    }

    @Override
    public boolean isEncrypted() {
      return isEncrypted;
    }

    @Override
    public void write(byte[] a, int off, int len) throws IOException {
      for (int at = off; at < off + len; at += CHUNK) {
        timeout.beginWrite();
        try {
          out.write(a, at, Math.min(CHUNK, off + len - at));
        } finally {
          timeout.endWrite();
        }
      }
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      return in.read(into, off, len);
    }

    @Override
    public void setReadTimeout(int millis) throws IOException {
      socket.setSoTimeout(millis);
    }

    @Override
    public SocketAddress localAddress() {
      return socket.getLocalSocketAddress();
    }

    @Override
    public SocketAddress remoteAddress() {
      return socket.getRemoteSocketAddress();
    }

    @Override
    public void abort() {
      try {
        socket.setSoLinger(true, 0);
      } catch (IOException e) {
        // The socket has already been closed or reset.
      }
      close();
    }

    @Override
    public void close() {
      timeout.close();
      try {
        socket.close();
      } catch (IOException e) {
        // The socket is closed despite the exception.
      }
    }
  }
}
